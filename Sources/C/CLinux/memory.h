// mlock2(2), which glibc declares for GNU sources only.
#pragma once
#include <linux/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

// Locks a range of memory. With `on_fault` each page is locked when it is first used; otherwise all are read now.
static inline int lbd_lock_memory(unsigned long start, unsigned long length, _Bool on_fault) {
    if (syscall(SYS_mlock2, start, length, MLOCK_ONFAULT) != 0) return -1;
    // A plain lock would make a private copy of each writable page. It remains for kernels before 5.14.
    if (on_fault || syscall(SYS_madvise, start, length, MADV_POPULATE_READ) == 0) return 0;
    return (int)syscall(SYS_mlock2, start, length, 0);
}

// mlock2(2), which glibc declares for GNU sources only.
#pragma once
#include <linux/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

// Locks a range of memory. With `on_fault` each page is locked when it is first used; otherwise all are read now.
static inline int lbd_lock_memory(unsigned long start, unsigned long length, _Bool on_fault) {
    return (int)syscall(SYS_mlock2, start, length, on_fault ? MLOCK_ONFAULT : 0);
}

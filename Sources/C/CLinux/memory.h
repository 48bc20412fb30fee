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

// Unmaps the pages of a range until they are used again. A change to a page would be lost.
static inline void lbd_drop_pages(unsigned long start, unsigned long length) {
    syscall(SYS_madvise, start, length, MADV_DONTNEED);
}

// The bounds of what the daemon never uses, from debian/unlocked.lds. Both are null in a program linked without it.
extern const char lbd_unlocked_start __attribute__((weak)), lbd_unlocked_end __attribute__((weak));
static inline unsigned long lbd_unlocked_start_address(void) { return (unsigned long)&lbd_unlocked_start; }
static inline unsigned long lbd_unlocked_end_address(void) { return (unsigned long)&lbd_unlocked_end; }

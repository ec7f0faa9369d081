#include "base/condition.h"

#include <errno.h>
#include <limits.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"

bool rq_condition_wait(rq_condition *c, pthread_mutex_t *mutex, uint64_t until_us) {
        const bool is_timed = until_us != RQ_CONDITION_FOREVER;
        const uint64_t now_us = is_timed ? rq_clock_mono_us() : 0, left_us = until_us > now_us ? until_us - now_us : 0;
        /* The kernel's timespec of this call, whatever size time_t has. */
        const long left[2] = { (long) (left_us / 1000000), (long) (left_us % 1000000 * 1000) };
        /* Read under the mutex: the kernel doesn't let the thread sleep if a signal has come since. */
        const uint32_t seen = atomic_load(&c->signals);
        (void) pthread_mutex_unlock(mutex);
        const bool timed_out = syscall(SYS_futex, &c->signals, FUTEX_WAIT_PRIVATE, seen, is_timed ? left : NULL) < 0 &&
                               errno == ETIMEDOUT;
        (void) pthread_mutex_lock(mutex);
        return !timed_out;
}

static void wake(rq_condition *c, int count) {
        (void) atomic_fetch_add(&c->signals, 1);
        (void) syscall(SYS_futex, &c->signals, FUTEX_WAKE_PRIVATE, count);
}

void rq_condition_signal(rq_condition *c) { wake(c, 1); }
void rq_condition_broadcast(rq_condition *c) { wake(c, INT_MAX); }

/* Only this file reads the kernel's clocks. */
#ifndef RQ_BASE_CLOCK_H
#define RQ_BASE_CLOCK_H

#include <stdint.h>
#include <time.h>

/* Monotonic, for deadlines and durations. It counts the time in which the machine is suspended (CLOCK_BOOTTIME):
 * a leader that slept has no lease any more, and a request no time left. */
uint64_t rq_clock_mono_us(void);
uint64_t rq_clock_mono_ns(void);

/* The same moment for pthread_cond_timedwait() with CLOCK_MONOTONIC, the only such clock that it
 * takes. If until_us is past, it is now. */
struct timespec rq_clock_wait_time(uint64_t until_us);

/* The CPU time that the calling thread has used. A system call. */
uint64_t rq_clock_thread_cpu_us(void);

/* Wall clock (CLOCK_REALTIME): microseconds since 1970-01-01 UTC. */
uint64_t rq_clock_wall_us(void);

#endif

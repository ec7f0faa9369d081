/* A condition variable for threads that are woken for each request. The C library's marks the mutex as contended
 * after each wait, which costs the next unlock a system call. A zeroed object is ready, and needs no destructor. */
#ifndef RQ_BASE_CONDITION_H
#define RQ_BASE_CONDITION_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

typedef struct rq_condition { _Atomic uint32_t signals; } rq_condition;

#define RQ_CONDITION_FOREVER UINT64_MAX

/* Releases the mutex while it waits. It may return early, so the caller checks its predicate again.
 * until_us: of rq_clock_mono_us(). False: that time has come. */
bool rq_condition_wait(rq_condition *c, pthread_mutex_t *mutex, uint64_t until_us);

/* To be called after the predicate was changed under the mutex, which need not be held any longer. Each makes a system
 * call, even if nobody waits. */
void rq_condition_signal(rq_condition *c);
void rq_condition_broadcast(rq_condition *c);

#endif

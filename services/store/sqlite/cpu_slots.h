/* Bounds how many reader threads compute at once, so that the event loops, consensus and the writers get the CPU
 * (docs/internals/sharing.md#cpu).
 *
 * A job's first millisecond of CPU time is free. After that it runs only while it holds a slot, for one time slice, and
 * slots go to the databases in turn. One database can hold them all; its neighbors then share one more. */
#ifndef RQ_STORE_CPU_SLOTS_H
#define RQ_STORE_CPU_SLOTS_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "share/fair_queue.h"

/* All members are private. It must not move. */
typedef struct cpu_slots {
        uint32_t count;
        uint64_t overdue_us;
        atomic_uint waiting_count;
        pthread_mutex_t mutex;
        rq_list running;
        fair_queue waiting;
} cpu_slots;

enum { CPU_SLOTS_OVERDUE_US = 500 * 1000 };

/* count > 0. A job that hasn't yielded for overdue_us, as in a function of an extension, loses its slot. */
void cpu_slots_init(cpu_slots *s, uint32_t count, uint64_t overdue_us);
/* No job may be left. */
void cpu_slots_done(cpu_slots *s);

/* Any thread. How many jobs wait for a slot. */
uint32_t cpu_slots_waiting(const cpu_slots *s);
/* Any thread, after it has set a job's stop flag: ends that job's wait. */
void cpu_slots_wake(cpu_slots *s, const atomic_bool *stop);

/* The calling thread runs a job of this database from begin to end. stop is borrowed until then. */
void cpu_job_begin(cpu_slots *s, uint64_t database, const atomic_bool *stop);
void cpu_job_end(void);

/* The others never wait on a thread without a job. */

/* Waits for a slot if the time slice is over, but not beyond deadline_us (UINT64_MAX: none) or a stop. Call it often,
 * and with no mutex held. */
void cpu_job_yield(uint64_t deadline_us);

/* For SQLite's callbacks, on any thread: yields, and returns whether *stop is set or the deadline has passed. */
bool cpu_job_must_stop(const atomic_bool *stop, uint64_t deadline_us);

/* Whether the job holds a slot while others wait. */
bool cpu_job_is_awaited(void);
/* Lends the slot while the job waits for the disk or its client. cpu_job_resume() doesn't wait, so more jobs than slots
 * may run until their slices end. Both may be called with a mutex held. */
void cpu_job_pause(void);
void cpu_job_resume(void);

#endif

#include "sqlite/cpu_slots.h"

#include "base/assert.h"
#include "base/clock.h"

enum {
        /* Reading the thread's CPU time is a system call, which shorter jobs don't need. */
        UNMEASURED_US  = 250,
        FIRST_SLICE_US = 750,
        SLICE_US       = 3000,
};

typedef struct cpu_job {
        cpu_slots *slots; /* NULL: the thread has no job */
        uint64_t database;
        const atomic_bool *stop;
        uint64_t check_us;         /* the slice cannot end before this time */
        uint64_t slice_end_cpu_us; /* 0: not measured yet */
        bool has_slot;

        /* Under the mutex. */
        pthread_cond_t *changed; /* while it waits */
        fair_entry waiting;
        rq_list running;
        uint64_t overdue_us;
} cpu_job;

static _Thread_local cpu_job job;

void cpu_slots_init(cpu_slots *s, uint32_t count, uint64_t overdue_us) {
        rq_assert(count > 0);
        *s = (cpu_slots) { .count = count, .overdue_us = overdue_us };
        (void) pthread_mutex_init(&s->mutex, NULL);
        rq_list_init(&s->running);
        fair_queue_init(&s->waiting);
}

void cpu_slots_done(cpu_slots *s) {
        rq_assert(rq_list_empty(&s->running));
        fair_queue_done(&s->waiting);
        (void) pthread_mutex_destroy(&s->mutex);
}

uint32_t cpu_slots_waiting(const cpu_slots *s) { return atomic_load_explicit(&s->waiting_count, memory_order_relaxed); }

void cpu_slots_wake(cpu_slots *s, const atomic_bool *stop) {
        (void) pthread_mutex_lock(&s->mutex);
        for (fair_entry *e = fair_queue_next(&s->waiting, NULL); e != NULL; e = fair_queue_next(&s->waiting, e)) {
                const cpu_job *j = RQ_LIST_ENTRY(e, cpu_job, waiting);
                if (j->stop == stop)
                        (void) pthread_cond_signal(j->changed);
        }
        (void) pthread_mutex_unlock(&s->mutex);
}

/* --- under the mutex --------------------------------------------------------------- */

static bool may_run(void *now_us, fair_entry *oldest) {
        const cpu_job *j = RQ_LIST_ENTRY(oldest, cpu_job, waiting);
        const cpu_slots *s = j->slots;
        uint32_t all = 0, own = 0;
        for (rq_list *node = s->running.next; node != &s->running; node = node->next) {
                const cpu_job *other = RQ_LIST_ENTRY(node, cpu_job, running);
                if (*(const uint64_t *) now_us < other->overdue_us) {
                        all++;
                        own += other->database == j->database;
                }
        }
        return own < s->count && all <= s->count;
}

static void add_running(cpu_job *j, uint64_t now_us) {
        rq_list_append(&j->slots->running, &j->running);
        j->overdue_us = now_us + j->slots->overdue_us;
}

static void grant(cpu_slots *s) {
        uint64_t now_us = rq_clock_mono_us();
        for (fair_entry *e; (e = fair_queue_pop(&s->waiting, may_run, &now_us)) != NULL;) {
                cpu_job *j = RQ_LIST_ENTRY(e, cpu_job, waiting);
                add_running(j, now_us);
                (void) pthread_cond_signal(j->changed);
        }
        atomic_store_explicit(&s->waiting_count, (unsigned) s->waiting.count, memory_order_relaxed);
}

static void wait_for_grant(cpu_slots *s, uint64_t deadline_us) {
        grant(s);
        while (fair_entry_is_queued(&job.waiting) && !atomic_load(job.stop)) {
                const uint64_t now_us = rq_clock_mono_us();
                if (now_us >= deadline_us)
                        return;
                const uint64_t left_us = deadline_us - now_us;
                const struct timespec until = rq_clock_wait_time(now_us + (left_us < s->overdue_us ? left_us
                                                                                                   : s->overdue_us));
                if (pthread_cond_timedwait(job.changed, &s->mutex, &until) != 0)
                        grant(s);
        }
}

/* --- the job's thread -------------------------------------------------------------- */

static void await_turn(uint64_t deadline_us) {
        cpu_slots *s = job.slots;
        pthread_cond_t changed;
        pthread_condattr_t attributes;
        (void) pthread_condattr_init(&attributes);
        (void) pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
        (void) pthread_cond_init(&changed, &attributes);
        (void) pthread_condattr_destroy(&attributes);

        (void) pthread_mutex_lock(&s->mutex);
        rq_list_remove(&job.running);
        job.changed = &changed;
        fair_queue_push(&s->waiting, &job.waiting, job.database);
        wait_for_grant(s, deadline_us);
        job.has_slot = !fair_entry_is_queued(&job.waiting);
        job.changed = NULL;
        fair_queue_remove(&s->waiting, &job.waiting);
        atomic_store_explicit(&s->waiting_count, (unsigned) s->waiting.count, memory_order_relaxed);
        (void) pthread_mutex_unlock(&s->mutex);
        (void) pthread_cond_destroy(&changed);
}

void cpu_job_begin(cpu_slots *s, uint64_t database, const atomic_bool *stop) {
        rq_assert(job.slots == NULL);
        job = (cpu_job) { .slots = s, .database = database, .stop = stop,
                          .check_us = rq_clock_mono_us() + UNMEASURED_US };
        rq_list_init(&job.running);
}

void cpu_job_end(void) {
        cpu_job_pause();
        job = (cpu_job) {0};
}

void cpu_job_yield(uint64_t deadline_us) {
        if (job.slots == NULL || rq_clock_mono_us() < job.check_us)
                return;
        const uint64_t cpu_us = rq_clock_thread_cpu_us();
        if (job.slice_end_cpu_us == 0) {
                job.slice_end_cpu_us = cpu_us + FIRST_SLICE_US;
        } else if (cpu_us >= job.slice_end_cpu_us) {
                await_turn(deadline_us);
                job.slice_end_cpu_us = cpu_us + SLICE_US;
        }
        job.check_us = rq_clock_mono_us() + (job.slice_end_cpu_us - cpu_us);
}

bool cpu_job_must_stop(const atomic_bool *stop, uint64_t deadline_us) {
        cpu_job_yield(deadline_us);
        return atomic_load_explicit(stop, memory_order_relaxed) ||
               (deadline_us != UINT64_MAX && rq_clock_mono_us() >= deadline_us);
}

bool cpu_job_is_awaited(void) { return job.has_slot && cpu_slots_waiting(job.slots) > 0; }

void cpu_job_pause(void) {
        if (!job.has_slot)
                return;
        (void) pthread_mutex_lock(&job.slots->mutex);
        rq_list_remove(&job.running);
        grant(job.slots);
        (void) pthread_mutex_unlock(&job.slots->mutex);
}

void cpu_job_resume(void) {
        if (!job.has_slot)
                return;
        (void) pthread_mutex_lock(&job.slots->mutex);
        add_running(&job, rq_clock_mono_us());
        (void) pthread_mutex_unlock(&job.slots->mutex);
}

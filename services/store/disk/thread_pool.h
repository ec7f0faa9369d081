/* Threads that run tasks, for work that every open database has. A task is never run by two threads at a time, and
 * ready tasks run in turn. Threads are added while tasks wait, up to a limit, and stay until the pool is freed.
 * Any thread may call. */
#ifndef RQ_STORE_THREAD_POOL_H
#define RQ_STORE_THREAD_POOL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/list.h"

enum { THREAD_POOL_THREADS_MAX = 16 };
#define POOL_TASK_SLEEP UINT32_MAX

typedef struct thread_pool thread_pool;

typedef struct thread_pool_options {
        const char *name;       /* static; at most 15 bytes */
        uint32_t threads_max;   /* 1 to THREAD_POOL_THREADS_MAX */
        size_t stack_bytes;     /* 0: the default */
        void (*on_start)(void); /* called by each thread first; may be NULL */
} thread_pool_options;

/* Starts the first thread. Errors: RQ_ENOMEM. */
rq_err thread_pool_new(const thread_pool_options *options, thread_pool **ret_pool);
thread_pool *thread_pool_free(thread_pool *p); /* all tasks must be stopped */

uint32_t thread_pool_threads(thread_pool *p);
uint64_t thread_pool_cpu_ns(thread_pool *p); /* of all its threads */

/* Embedded in its owner, which sets the first three members and zeroes the others. */
typedef struct pool_task {
        thread_pool *pool;
        /* Returns the milliseconds until it is to run again, or POOL_TASK_SLEEP. */
        uint32_t (*run)(void *arg);
        void *arg;

        rq_list node;
        enum { TASK_ASLEEP, TASK_TIMED, TASK_READY, TASK_RUNNING } phase;
        bool again, stopped;
        uint64_t due_us;
} pool_task;

/* The task runs soon. If it is running, it runs once more. */
void pool_task_wake(pool_task *task);
/* The task must be asleep. */
void pool_task_wake_in(pool_task *task, uint32_t ms);
/* Waits until the task isn't running. It never runs again. Accepts a task without a pool. */
void pool_task_stop(pool_task *task);

#endif

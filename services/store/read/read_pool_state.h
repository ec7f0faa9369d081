/* Private to read_pool.c and read_output.c. */
#ifndef RQ_STORE_READ_POOL_STATE_H
#define RQ_STORE_READ_POOL_STATE_H

#include <pthread.h>

#include "ipc/ipc_window.h"
#include "read/read_pool.h"
#include "sqlite/cpu_slots.h"

struct read_worker {
        struct read_worker *next, *next_idle, *next_ended;
        read_pool *pool;
        pthread_t thread;
        pthread_cond_t changed; /* signalled for a job, for credit, and at the end */
        db_reader *borrowed;    /* from the cache of the job's database; set under the mutex */
        read_job *job;
        read_event *piece;      /* an event with room for one piece, which its reader fills */
        ipc_window window;      /* pieces of a file are written there instead; without data: there is none */
        int window_fd;          /* until the first piece takes it along */
        uint32_t window_at;     /* where the next piece goes */
        uint64_t waits_since_us; /* since when it waits for credit; 0: it doesn't */
        uint64_t waited_us;      /* how long it waited before that, in this job */
        bool idle;
};

struct read_pool {
        read_runner runner;
        rq_wake *wake;
        uint32_t threads_max, cpus;
        cpu_slots slots;

        /* Under the mutex. */
        pthread_mutex_t mutex;
        pthread_cond_t settled; /* signalled when a thread has ended, or an event has come */
        read_worker *all;
        read_worker *idle;   /* the thread that was busy last is on top, since its caches are warm */
        read_worker *ended;  /* threads to be joined */
        uint32_t closing;    /* threads that end, and aren't in ended yet */
        fair_queue queue;    /* of jobs, by database */
        read_event *event_first, *event_last;
        read_pool_stats stats;
        bool quit;
};

/* Both under the mutex. */

/* Adds an event for the loop. */
void read_pool_push(read_pool *p, read_event *e);
/* Waits for w->changed, and lends the CPU slot meanwhile. False: the time has passed. */
bool read_worker_wait(read_worker *w, uint64_t until_us);

#endif

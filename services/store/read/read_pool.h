/* The reader threads. The pool queues jobs, runs each on a thread, and passes its output to the loop as events, within
 * the job's credit. What a job does is the runner's concern (read_job.h). There are as many threads as are needed,
 * within a limit, and an idle one ends after a while. A job borrows a connection from its database.
 * Databases share the threads (RESOURCE_READER_THREADS), and their waiting jobs are served in turn.
 * A job whose client is slow waits for credit, and holds its thread meanwhile.
 *
 * read_pool_*() are the loop's, read_worker_*() the runner's. */
#ifndef RQ_STORE_READ_POOL_H
#define RQ_STORE_READ_POOL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "database/database.h"
#include "loop/loop.h"
#include "read/db_read.h"
#include "read/reader_cache.h"
#include "share/fair_queue.h"
#include "share/global_quota.h"
#include "store.pb-c.h"

enum {
        READ_PIECE_BYTES_MAX  = 64 * 1024,
        READ_WINDOW_PARTS     = 4, /* of a window, which are written in turn */
        READ_STARVED_US       = 30 * 1000 * 1000, /* a read without credit for so long is given up */
        /* While others of its database wait, and that may have no more threads, a read that waits for
         * credit has to make room. It is ended when it has waited for credit so long in all. That
         * time falls from MAX to MIN while the others wait. */
        READ_PATIENCE_US_MAX  = 1000 * 1000,
        READ_PATIENCE_US_MIN  = 100 * 1000,
};

typedef struct read_pool read_pool;
typedef struct read_worker read_worker; /* one of its threads */

/* Embedded in the owner's request. The request stays until the job's last event was taken, or until
 * read_pool_cancel() said that none will come. */
typedef struct read_job {
        database *database;     /* it runs until the job has ended */
        reader_cache *readers;  /* of that database */
        const Rq__Request *query; /* borrowed until then */
        struct archive_job *archive; /* if the query exports an archive; else NULL */
        uint64_t credit;        /* bytes that may be sent; read_pool_credit() adds to them */
        uint64_t credited;      /* how often it has */
        uint64_t asked_us;      /* when the request came */
        /* The rest is the pool's own. */
        fair_entry turn;
        quota_hold thread;
        read_worker *worker;
        uint64_t queued_us;
        atomic_bool stop;
        bool starved;
        bool crowded; /* it is starved to make room for others */
} read_job;

typedef enum read_event_kind {
        READ_PIECE,      /* more will come */
        READ_LAST,       /* the end of the answer, possibly empty */
        READ_NEEDS_LOG,
        READ_NEEDS_LOCK,
        READ_FAILED,     /* text: why; part of the answer may have been sent */
        READ_INVALID,    /* likewise, and the statement is to blame */
        READ_DENIED,     /* likewise, and it lacks a privilege */
        READ_STARVED,    /* it had no credit for READ_STARVED_US, or made room for others */
        READ_STOPPED,    /* after read_pool_cancel() */
        READ_BUSY,       /* text: why nothing was done for now */
        READ_NOT_FOUND,  /* text: no history is kept, or there is no such branch */
        READ_GONE,       /* text: why this node doesn't have the past state */
        READ_FULL,       /* text: why the size limit refuses a branch's write */
        READ_NO_TRANSACTION, /* text: why there is no such transaction any more */
        READ_DAMAGED,    /* text: the damage that it has met; part of the answer may have been sent */
} read_event_kind;

typedef struct read_event {
        struct read_event *next;
        read_job *job;
        read_event_kind kind;
        uint64_t index;
        result_status status; /* of READ_LAST */
        bool in_window;  /* READ_PIECE: its bytes are in the request's window, at window_at */
        uint32_t window_at;
        int window_fd;   /* this piece is the window's first one: the descriptor to hand over; -1 */
        size_t size;
        uint8_t bytes[]; /* JSON, or the text of a failure */
} read_event;
/* bytes: copied. NULL: memory is out. */
read_event *read_event_new(read_job *job, read_event_kind kind, uint64_t index, rq_bytes bytes);
void read_event_free(read_event *e); /* closes window_fd, if nobody has taken it */

/* --- on a reader thread ------------------------------------------------------------------------ */

/* Runs a job and returns its last event. NULL: it was stopped, or memory is out. */
typedef read_event *(*read_runner)(read_worker *w, read_job *job);

/* Borrows a connection until the job ends. Cancelling the job interrupts it. NULL: it cannot be opened, which is
 * logged. */
db_reader *read_worker_connection(read_worker *w);

/* A db_read_send and a db_read_room, whose argument is the worker. Both may wait for credit. Nothing is sent while
 * damage_was_met(). */
bool read_worker_send(void *worker, uint64_t index, rq_bytes bytes);
void *read_worker_room(void *worker, size_t *ret_size);

/* Makes read_worker_room() return shared memory, if the credit suits that. Otherwise chunks go through the socket. */
void read_worker_open_window(read_worker *w);
/* Frees what read_worker_room() and read_worker_open_window() took. */
void read_worker_free_room(read_worker *w);

/* Sends the rest of a result and returns READ_LAST. NULL: the job was stopped, or memory is out. */
read_event *read_worker_finish(read_worker *w, uint64_t index, rq_bytes json, const result_status *status);

/* --- on the loop ------------------------------------------------------------------------------- */

/* Starts one thread. A process has one pool. threads_max > 0, without the reserve. wake is signalled when there
 * are events. Errors: RQ_ENOMEM, or that of pthread_create(). */
rq_err read_pool_new(read_runner runner, uint32_t threads_max, rq_wake *wake, read_pool **ret_pool);

/* Interrupts what runs, and waits for it. Events that weren't taken are dropped. */
read_pool *read_pool_free(read_pool *p);

/* Ends all jobs, running and queued ones. Each gets a last event. */
void read_pool_interrupt(read_pool *p);

/* The same for the jobs of one database. */
void read_pool_interrupt_database(read_pool *p, const database *d);

/* Waits until there is an event. False: there is none, and no job runs or is queued. */
bool read_pool_settle(read_pool *p);

/* True: the job waits for a thread, so read_pool_tend() is to be called. */
bool read_pool_submit(read_pool *p, read_job *job);

/* Runs a query here and now, if it is known to be quick, and its database has an idle
 * connection. True: answer was called with the whole answer, in borrowed bytes.
 * False: nothing was done, so submit the job. */
typedef void (*read_answer)(void *arg, uint64_t index, rq_bytes json, const result_status *status);
bool read_pool_try(read_pool *p, const read_job *job, read_answer answer, void *arg);

void read_pool_credit(read_pool *p, read_job *job, uint64_t bytes);

/* True: the job is out of the pool, and no event of it will come. False: its last event is
 * READ_STOPPED, or was on its way already. */
bool read_pool_cancel(read_pool *p, read_job *job);

/* Events so far, oldest first, linked by next; the caller frees each. */
read_event *read_pool_take(read_pool *p);

/* Adds a thread if jobs wait because all threads have been busy for long. If a database may have no more
 * threads, it ends those of its reads that wait for their clients. To be called every READ_TEND_US while it
 * returns true. */
enum { READ_TEND_US = 5000 };
bool read_pool_tend(read_pool *p);

typedef struct read_pool_stats {
        uint32_t threads, threads_max, idle, queued;
        uint64_t requests, waits; /* jobs that threads ran; those of them that had to wait for a thread */
        uint64_t here;            /* jobs that read_pool_try() answered */
        uint64_t wait_us;         /* the sum of these waits */
        uint64_t idle_closed, crowded_out;
} read_pool_stats;
void read_pool_stats_get(read_pool *p, read_pool_stats *ret_stats);

#endif

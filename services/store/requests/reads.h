/* Requests, from their arrival to the last piece of their answer: waiting for an index,
 * running on the pool, credits, cancelling. */
#ifndef RQ_STORE_READS_H
#define RQ_STORE_READS_H

#include "base/histogram.h"
#include "database/database.h"
#include "loop/loop.h"
#include "read/read_pool.h"
#include "registry/router.h"
#include "requests/gateways.h"

typedef struct reads reads;

/* The default database must be running. Errors: those of read_pool_new. */
rq_err reads_new(rq_loop *loop, router *databases, uint32_t threads_max, reads **ret_reads);
reads *reads_free(reads *r); /* to be called before router_free() */

typedef struct read_ask {
        uint64_t request_id;
        rq_bytes query;        /* copied */
        uint64_t index;        /* the index that must be applied first, beside the query's own min_index */
        uint64_t timeout_us;   /* how long to wait for that; 0: as long as the query says */
        bool ordered; /* index comes from consensus, so that the read needn't wait until consensus has spoken */
        bool may_be_lowered;   /* reads_lower() applies to it, if the query allows that */
} read_ask;

/* Starts a read. It answers the gateway itself, also with a refusal. A second read under the same
 * id is dropped. Errors: RQ_EPROTO (the query can't be decoded). */
rq_err reads_start(reads *r, gateway *gw, const read_ask *ask);
void reads_credit(reads *r, request *req, uint64_t bytes);
void reads_cancel(reads *r, request *req);
/* The same because its gateway is gone, which can then not roll back the transaction of a step. */
void reads_orphan(reads *r, request *req);

/* The router, or any database, has moved on. Continues the reads that wait for the catalog or for all databases. */
void reads_routed(reads *r);
/* This database has applied something. Its mirrors continue at the next reads_routed(). */
void reads_applied(reads *r, uint64_t number);

/* For horizon.h. Reads are numbered as they arrive, starting from a random number. */
uint64_t reads_last_number(const reads *r);
uint64_t reads_next_number(reads *r); /* takes one, which no read will have */
/* Whether a read of that database with a number above `after` waits for an index that reads_lower() could lower. */
bool reads_await_horizon(const reads *r, uint64_t database_number, uint64_t after);
bool reads_await_readiness(const reads *r, uint64_t database_number); /* likewise, for /readyz */
/* The handler is called when such a read begins to wait. NULL: none. */
typedef void reads_wait_handler(void *arg, uint64_t database_number);
void reads_on_wait(reads *r, reads_wait_handler *handler, void *arg);

typedef struct reads_horizon {
        uint64_t database;
        uint64_t after, until; /* it is valid for reads of that database with numbers in (after, until] */
        uint64_t visible;      /* the highest index that those with Request.wait VISIBLE still wait for */
        uint64_t readiness;    /* the same for READINESS */
        uint64_t survey, sync; /* and for READINESS and SYNC of the node, if it is another database than theirs */
} reads_horizon;
/* Lowers the index that waiting reads need, never below a query's min_index, and runs those that are ready then. */
void reads_lower(reads *r, const reads_horizon *h);
/* Refuses the waiting reads of that database with Request.wait READINESS. */
void reads_refuse_readiness(reads *r, uint64_t database_number, const char *why);

/* Tells what was committed when consensus first spoke in this run. No read runs before that is
 * applied (hazard 19). */
void reads_commit_known(reads *r, uint64_t commit_index);

/* From now on no read is served without a word of consensus, however long that takes. */
void reads_never_alone(reads *r);
/* Undoes that: the usual wait for consensus begins now. */
void reads_alone_soon(reads *r);

/* full: there is no space for the next entry. Reads that wait for it, and new ones that would, are
 * refused at once. */
void reads_disk_full(reads *r, bool full);

/* This database isn't that of the node's log. Reads that wait and reads that come are refused with
 * why (static text), until a call with NULL. Reads that run go on. */
void reads_refuse(reads *r, const char *why);

/* Interrupts the running reads of all databases, and waits for them. */
void reads_end_running(reads *r);

/* To be called about each second: looks after the threads of the pool, and after mirrors whose database was dropped,
 * replaced or damaged. */
void reads_tick(reads *r);

/* Refuses the reads that wait, and those that come from now on. Reads that run go on. */
void reads_stop(reads *r);
/* Interrupts the reads that run. */
void reads_interrupt(reads *r);
uint32_t reads_count(const reads *r); /* not yet answered */

typedef struct reads_stats {
        read_pool_stats pool;
        uint64_t started, refused, cancelled, failed, starved, sent_bytes;
        uint32_t count, waiting;
} reads_stats;
const rq_histogram *reads_took(const reads *r); /* from their arrival to the end of their answer */
void reads_stats_get(reads *r, reads_stats *ret_stats);

#endif

/* Checks all pages and indexes of one database at full speed, on another thread. All calls are the loop's. */
#ifndef RQ_STORE_INSPECTION_H
#define RQ_STORE_INSPECTION_H

#include "registry/router.h"

/* What all inspections share. The owner sets the first two members, and frees the pool. */
typedef struct inspectors {
        router *router;
        rq_wake *wake;     /* signalled whenever inspection_poll() may have news */
        thread_pool *pool; /* made when it is first needed */
} inspectors;

/* {0} has ended. */
typedef struct inspection {
        inspectors *shared;
        uint64_t index;
        database_use use;
        database *db; /* NULL until the use has entered */
        /* Called in place of any further result, when the database must be left. It must call inspection_end(). */
        void (*on_lost)(struct inspection *i);
        pool_task task;
        atomic_bool stop, is_done;
        rq_err result;
} inspection;

/* The check begins when the database has all of its entries up to index. Errors: those of registry_use(). */
rq_err inspection_begin(inspection *i, inspectors *shared, uint64_t number, uint64_t index,
                        void (*on_lost)(inspection *i));
/* RQ_OK: the database is sound, and stays entered. RQ_EAGAIN: not known yet. RQ_ECORRUPT: it is damaged, and its damage
 * record says how. Other errors: it couldn't be checked. */
rq_err inspection_poll(inspection *i);
/* Stops the check, and releases the database. */
void inspection_end(inspection *i);

#endif

/* fetch_database() on a thread, with a limit on its time. Calls are the loop's. */
#ifndef RQ_BACKUP_FETCH_THREAD_H
#define RQ_BACKUP_FETCH_THREAD_H

#include "location/choice.h"
#include "loop/loop.h"

typedef struct fetch_thread fetch_thread;

typedef struct fetch_result {
        rq_err error;
        const char *key;       /* of the object that it was, if one was found */
        const char *problem;   /* one line; "": it went well */
        const char *warning;   /* of backup_choose(), or "" */
        fetched fetched;
} fetch_result;

/* Which backup to fetch: one of the two is set. */
typedef struct fetch_wish {
        const choice_request *choice;
        const char *name; /* it must be among those that a restore finds */
} fetch_wish;

/* source->store isn't used: the thread has one of its own. source->key is the configured name.
 * path: where the database file comes to be. All is borrowed until it is freed. on_done: once, then only
 * fetch_thread_free() may follow, not from there. */
rq_err fetch_thread_new(rq_loop *loop, const fetch_source *source, const char *path, fetch_wish wish,
                        uint64_t timeout_us, void (*on_done)(void *arg, const fetch_result *result), void *arg,
                        fetch_thread **ret_thread);
void fetch_thread_stop(fetch_thread *t);          /* it ends soon, with RQ_ECANCELED */
fetch_thread *fetch_thread_free(fetch_thread *t); /* the same, and waits for that */

#endif

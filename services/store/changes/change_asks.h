/* Answers those who ask for changes, on a thread of its own. An ask gets one answer: at once if
 * there is anything for it, else when there is, or when its time has passed.
 *
 * All calls are the loop's. */
#ifndef RQ_STORE_CHANGE_ASKS_H
#define RQ_STORE_CHANGE_ASKS_H

#include "changes/change_json.h"
#include "changes/change_log.h"
#include "changes/change_sums.h"
#include "loop/loop.h"

typedef struct change_asks change_asks;

/* An ask, and later its answer. The caller makes it with calloc(), and gets it back. */
typedef struct change_ask {
        struct change_ask *next;
        /* The caller's own. */
        void *asker;

        bool of_branch;           /* it reads not the database's changes, */
        change_log *branch;       /* but these, which it frees; NULL: there is no such branch */
        change_cursor from;       /* index 0: from the oldest one on; then where to go on */
        bool newest;              /* only tells where to go on */
        _Atomic uint64_t until_us; /* monotonic: an answer comes by then. The caller may still bring it forward */
        change_filter filter;     /* its tables are what change_ask_add_table() was given */
        enum change_form {
                CHANGES_AS_LINES,
                CHANGES_SUMMED,       /* change_sums.h; all of them in one answer */
                CHANGES_BY_STEP,      /* `step` reads them */
        } form;
        /* Does a bounded amount of work for the ask, on the thread. True: the ask is answered. */
        bool (*step)(struct change_ask *ask);
        void *step_arg;
        change_sums *sums;        /* so far */
        rq_buf tables, names;
        rq_buf rights;            /* what filter.reader borrows */

        enum change_answer { CHANGES_READ, CHANGES_OFF, CHANGES_GONE, CHANGES_INTERRUPTED } answer;
        rq_buf lines;
        change_log_span span;
        change_place place;       /* of from, as far as it is known */
        bool reads_on;            /* it is to read more, after the others */
} change_ask;
rq_err change_ask_add_table(change_ask *ask, rq_bytes name); /* copied. Errors: RQ_ENOMEM */
void change_ask_settle_tables(change_ask *ask);              /* puts them into the filter */
void change_ask_free(change_ask *ask);

/* wake is signalled when there are answers. Errors: RQ_ENOMEM. */
rq_err change_asks_new(change_log *log, rq_wake *wake, change_asks **ret_asks);
/* Ends the thread. Open asks are answered without lines, and `from` says where to continue (index 0: as was asked).
 * Those that have not yet read all existing changes get CHANGES_INTERRUPTED. */
void change_asks_stop(change_asks *asks);
/* If all asks only wait for new changes, gives them back unanswered, and returns true. They can be added again. */
bool change_asks_withdraw(change_asks *asks);
change_asks *change_asks_free(change_asks *asks); /* accepts NULL, returns NULL */

void change_asks_add(change_asks *asks, change_ask *take_ask);
/* Entries were applied, or time has passed. */
void change_asks_look(change_asks *asks);
/* The answers so far, linked by next; NULL: none. */
change_ask *change_asks_take(change_asks *asks);

#endif

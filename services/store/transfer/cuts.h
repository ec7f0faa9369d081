/* A cut is the state of several databases as of one log entry (docs/internals/backups.md#archives). It costs nothing
 * for a database until that is written: its writer then ends the transaction at the cut's entry, and holds that state
 * before it continues. All databases of a store share one `cuts`. Thread-safe; a NULL `cuts` has no cut. */
#ifndef RQ_STORE_CUTS_H
#define RQ_STORE_CUTS_H

#include "transfer/held_state.h"

enum { CUTS_MAX = 4, CUT_KEPT_OPEN_MAX = 12 };

#define CUT_IS_BEHIND                                                                                                  \
        "a database is ahead of the applied log, as after a snapshot or a crash: try again when the node follows a "   \
        "leader, or back up each database separately"

typedef struct cuts cuts;
typedef struct cut cut;

cuts *cuts_new(void); /* NULL: memory is out */
cuts *cuts_free(cuts *all); /* after all cuts have ended */

/* No writer may have been given an entry above the index. numbers: of the databases, rising; they are copied.
 * vacuumed: for copies of those that close. Errors: RQ_EFULL, RQ_ENOMEM. */
rq_err cut_begin(cuts *all, uint64_t index, const uint64_t *numbers, size_t count, bool vacuumed, cut **ret_cut);
cut *cut_end(cut *c);

/* Takes a database's state out of the cut, once. The database runs, and has applied its entries up to the cut's.
 * `state` is its position at any time since then. */
void cut_take(cut *c, uint64_t number, files *f, const store_state *state, held_state *ret_state);

/* For a writer, before each transaction. Returns the beginning of `records` that the transaction may include. */
rq_bytes cuts_before_write(cuts *all, uint64_t number, files *f, const store_state *state, rq_bytes records);

/* Whether the database should stay open, because copying its held state would take long. */
bool cuts_keep_open(cuts *all, uint64_t number);
/* To be called when the writer has ended, before the files close. Copies the held states if may_block is set, and loses
 * them otherwise. */
void cuts_before_close(cuts *all, uint64_t number, files *f, bool may_block);

#endif

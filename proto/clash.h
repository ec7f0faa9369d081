/* The messages of TRANSACTION_CONFLICT and NOT_COMMITTED (error_code.h). They can't be reworded: idempotency records
 * contain them, and a gateway of version 0.3 searches for them. */
#ifndef RQ_PROTO_CLASH_H
#define RQ_PROTO_CLASH_H

#define CLASH_TEXT                                                                                                     \
        "database is locked: another write has changed what this transaction has read or written, nothing of it was "  \
        "done, try it again"
#define SETTINGS_CLASH_TEXT                                                                                            \
        CLASH_TEXT ". Cause: foreign keys, undo history or the change stream were switched on or off during the "      \
                   "transaction"
/* The gateway adds this sentence to CLASH_TEXT. No record of the store contains it. */
#define OVERTAKEN_CAUSE                                                                                                \
        "It was too slow after its first insert, and lost its place in the commit queue: shorten it, or use "          \
        "BEGIN EXCLUSIVE"
#define NOTHING_DONE_TEXT "nothing was done under this key, and nothing will be"

#endif

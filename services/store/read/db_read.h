/* Runs one query request on a read connection, all of it in one read transaction, and writes its
 * answer. Synchronous. Knows neither threads nor messages. */
#ifndef RQ_STORE_DB_READ_H
#define RQ_STORE_DB_READ_H

#include <stdatomic.h>
#include <stdbool.h>

#include "apply/applier.h"
#include "base/bytes.h"
#include "base/err.h"
#include "result.h"
#include "storage/files.h"
#include "store.pb-c.h"

typedef struct db_reader db_reader;

/* Any thread may make a reader; then one thread at a time uses it. a: tells which index a read saw.
 * Errors: those of files_open_reader. */
rq_err db_reader_new(files *f, const applier *a, db_reader **ret_reader);

/* A reader of a past state or a branch, which outlives it. index: what its answers say that they saw. */
struct past_db;
rq_err db_reader_new_past(files *f, const applier *a, struct past_db *of, uint64_t index, db_reader **ret_reader);
db_reader *db_reader_free(db_reader *r);

/* Gets a piece of the answer while the query runs, if there is much JSON. The bytes are borrowed.
 * It may block. False: stop. */
typedef bool (*db_read_send)(void *arg, uint64_t index, rq_bytes json);

typedef enum db_read_outcome {
        DB_READ_DONE,      /* the rest of the answer is in db_reader_json() */
        DB_READ_STOPPED,   /* by send or by *stop */
        DB_READ_NEEDS_LOG, /* request_mode, and a statement isn't readonly: nothing was run */
        DB_READ_NEEDS_VIEW, /* likewise for a read-only user's temporary tables or settings */
        DB_READ_FAILED,    /* db_reader_problem() says why */
        DB_READ_INVALID,   /* likewise, and the statement is to blame */
        DB_READ_DENIED,    /* likewise, and the statement of an export lacks a privilege */
} db_read_outcome;

/* Gives room for the next piece, which is written there so that it needn't be copied. send() then
 * gets the piece, from the beginning of that room. It may block. NULL: stop. The room is valid until
 * the next call of either function. */
typedef void *(*db_read_room)(void *arg, size_t *ret_size);

/* Runs the query. It looks at *stop now and then; db_reader_interrupt() makes that sooner.
 * *ret_index: an upper bound of the index that the read saw (hazard 21). */
db_read_outcome db_reader_run(db_reader *r, const Rq__Request *query, const atomic_bool *stop,
                              db_read_send send, void *arg, uint64_t *ret_index);

/* Sets where pieces of files are put. NULL, as at the beginning: the reader has a place of its own. */
void db_reader_set_room(db_reader *r, db_read_room room);

/* Says how long the next query has waited already, for the journal. */
void db_reader_set_waited(db_reader *r, uint64_t waited_us);

/* For PRAGMA data_version in a past state or a branch. */
void db_reader_set_changed_index(db_reader *r, uint64_t index);

/* Runs the query on a thread that may not wait. True: db_reader_json() has the whole answer, of at
 * most bytes_max, and *ret_index is set. False: the query isn't known to be quick, or wasn't after
 * all, and nothing came of it. At the worst that took about DB_TRY_US. */
enum { DB_TRY_US = 200 };
bool db_reader_try(db_reader *r, const Rq__Request *query, size_t bytes_max, uint64_t *ret_index);

/* Borrowed until the next run. */
rq_bytes db_reader_json(const db_reader *r);
const result_status *db_reader_status(const db_reader *r);
const char *db_reader_problem(const db_reader *r);

/* Ends soon what runs now. Any thread, while the reader lives. */
void db_reader_interrupt(db_reader *r);

#endif

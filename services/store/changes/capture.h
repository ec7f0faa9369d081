/* Records the changes of rows that the writer's connection makes, and appends them to the change
 * log. Whatever SQLite undoes in the file is undone here, too: statements that fail, savepoints,
 * transactions. One thread: the writer's. */
#ifndef RQ_STORE_CAPTURE_H
#define RQ_STORE_CAPTURE_H

#include <sqlite3.h>
#include <stdbool.h>

#include "changes/change_items.h"
#include "changes/change_log.h"

typedef struct capture capture;

/* log outlives the capture. Errors: RQ_ENOMEM. */
rq_err capture_new(change_log *log, capture **ret_capture);
capture *capture_free(capture *c); /* accepts NULL, returns NULL */

/* Listens to this connection from now on; NULL: to none. Statements that were prepared before may
 * empty a table without a word: the caller drops them. */
void capture_attach(capture *c, sqlite3 *db);

/* Whether DELETE without WHERE takes as few steps on this connection as it does without a capture. Version 0.2 counts
 * steps for each row. It holds for statements that are prepared from now on. */
void capture_clear_at_once(sqlite3 *db, bool at_once);

/* What follows is of this entry. */
void capture_entry(capture *c, uint64_t index, uint64_t clock_us);
/* That entry, which has no changes yet, is an undo or applies a branch. */
void capture_origin(capture *c, const change_origin *origin);

/* The rows that change from now on get this CHANGE_CROSSING; 0: none. */
void capture_crossing(capture *c, uint64_t name);

/* SQL of this entry has changed the schema. */
void capture_schema(capture *c, const char *sql);
/* The rows of this table are others now, and nothing tells which; "": of all tables. */
void capture_reload(capture *c, const char *table);
/* Records a CHANGE_STATE, if they are enabled. Version 0.4 can't read them. */
void capture_state(capture *c, omission_kind kind, const char *name, const char *detail);
void capture_enable_state(capture *c, bool enabled);
/* Records the rows of a table as inserted. */
void capture_rows(capture *c, const char *table);

/* Writes what isn't in the log's file yet. To be called before each COMMIT. goes_on: the entry at
 * hand may have more changes. Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, also of before. */
rq_err capture_write(capture *c, bool goes_on);
/* SQLite is about to commit, and no savepoint is left. To be called by the commit hook. */
void capture_commits(capture *c);
/* A COMMIT is done: no rollback takes back what is recorded so far. */
void capture_committed(capture *c);
/* What went wrong since the last capture_abandon(). */
rq_err capture_failure(const capture *c);
/* While skip is set, rows are not recorded. capture_has_skipped(): one was left out since the last capture_abandon(),
 * so the caller must drop the changes instead of publishing them. */
void capture_skip_rows(capture *c, bool skip);
bool capture_has_skipped(const capture *c);

/* All entries up to this one are committed. */
void capture_publish(capture *c, uint64_t index);
/* Forgets what wasn't published: those entries are applied again. */
void capture_abandon(capture *c);

#endif

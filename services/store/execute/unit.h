/* Units: what of a request is undone together. Alone, an entry has a transaction for each unit. In a batch its units
 * are savepoints in a transaction that it shares with other entries. */
#ifndef RQ_STORE_UNIT_H
#define RQ_STORE_UNIT_H

#include "execute/request_run.h"

/* Whether the machine is to blame for this code, and not the statement. Then r->error says how, or has an earlier
 * error. */
bool unit_blames_machine(request_run *r, int code);

/* Behind false nothing may run, since it would be in nobody's transaction: run_next_of() says what comes next. */
bool unit_begin(request_run *r);
/* keep: what the unit did is to stay. False: it doesn't. If it should have, run_next_of() says whether the machine or
 * the batch is the reason; else the end itself failed, which is an outcome: */
bool unit_end(request_run *r, bool keep);
extern const char unit_end_failed[]; /* for the client */
/* The part of unit_end() that concerns the request's pragmas and dropped tables. */
void unit_end_settings(request_run *r, bool kept);
/* After a rollback, gives PRAGMA foreign_keys its earlier value. */
void unit_revert_keys(request_run *r, keys_choice keys);
/* After a statement. Outside of a transaction, defer_foreign_keys lasts until one uses the database, as in SQLite.
 * Units begin and end elsewhere than SQLite's transactions would. */
void unit_follow_deferral(request_run *r, bool was_deferred, bool has_used_database);
/* Ends the transaction that SQLite has open, with all that is in it. */
void unit_roll_back(request_run *r);

bool unit_misses_keys(const entry_context *c);
/* Why foreign keys forbid a commit now, or NULL. It may run SQL. If that sets r->error, there is a problem, too. */
const char *unit_keys_problem(request_run *r);

/* Savepoints of the request's own, by number, in a transaction that it has begun. */
bool unit_at_savepoint(request_run *r, const char *words, uint32_t number);
void unit_undo_to_savepoint(request_run *r, uint32_t number);

/* Around each statement of such a transaction. */
void unit_begin_statement(request_run *r);
void unit_end_statement(request_run *r, bool keep);

#endif

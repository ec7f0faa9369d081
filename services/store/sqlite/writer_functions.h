/* SQL functions and limits whose results come from the entry (hazards 3, 4, 6, 8, 36): random(),
 * randomblob(), changes(), total_changes(), last_insert_rowid(), the step budget, and ids behind
 * the largest rowid. Functions that would tell one node from another fail. */
#ifndef RQ_STORE_WRITER_FUNCTIONS_H
#define RQ_STORE_WRITER_FUNCTIONS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/keyed_hash.h"
#include "base/rng.h"
#include "session_notes.h"
#include "sqlite/pulse.h"
#include "sqlite/text_functions.h"
#include "sqlite/write_budget.h"

typedef struct writer_functions {
        sqlite3_int64 (*draw_rowid)(void *w); /* must be the first member: packaging/sqlite/02-rowids.patch */
        sqlite3 *db;
        uint64_t seed, statement_number;
        rq_rng rng;
        bool hides_seed;               /* SQL_RULES_0_5: random() doesn't reveal the seed */
        bool has_hidden_seed;          /* rng was seeded that way for the running statement */
        uint64_t draws;                /* by writer_functions_draw(), in the running statement */
        uint64_t steps, step_budget;   /* of the entry; budget 0: no limit */
        uint32_t step_surcharge;       /* each step of the running statement counts as so many more */
        uint64_t peak_steps;           /* the most that steps was after a statement; the caller resets it */
        sqlite3_stmt *no_change;       /* a statement that changes no row: running it sets SQLite's changes() to 0.
                                        * NULL: packaging/sqlite/17-set-changes.patch does */
        int64_t changes;               /* of the last statement of this entry that changes rows */
        int64_t total_changes_base;    /* SQLite's count when the entry began, */
        int64_t total_changes_before;  /* and when the running statement began */
        int64_t last_insert_id;        /* the last id inserted in this entry before the running statement; 0: none */
        int64_t total_changes;         /* behind the last statement; before the first one what the session has */
        int64_t total_changes_session; /* likewise, when the entry began */
        uint32_t unknown;              /* which of them the session has lost */
        bool has_changed;              /* a statement of this entry has set changes */
        bool budget_exhausted;
        bool allows_local;             /* sqlite_version() and the like work: execute/local_statements.h */
        int (*stops)(void *arg);       /* asked often; nonzero ends the statement. May be NULL */
        void *stops_arg;
        bool is_watched;               /* stops is asked within instructions, too. Never for log entries */
        pulse *pulse;                  /* is told of the statements' progress; NULL: nobody is */
        bool counting;                 /* the running statement is the entry's, not one of ours */
        bool rowid_max_refused; /* the largest rowid is refused in a table without AUTOINCREMENT; true at first */
        bool rowid_max_used;
        bool knows_lowest_id;          /* SQL_RULES_0_3: the id -9223372036854775808 counts as inserted */
        bool counts_patterns;          /* SQL_RULES_0_3: what LIKE and GLOB compare counts as steps */
        bool has_lowest_id;            /* it is the last one that was inserted */
        text_functions text;
        write_budget bytes;            /* of the request, or of all steps of a transaction */
} writer_functions;

/* Registers everything on db; w must stay where it is. with_table: for entries below SQL_RULES_0_3, which find an empty
 * table of ours in the schema temp. */
rq_err writer_functions_install(writer_functions *w, sqlite3 *db, bool with_table);

/* NULL: db only reads. */
writer_functions *writer_functions_of(sqlite3 *db);

/* The running statement's next random bits. They reveal neither the seed nor other bits. */
rq_hash128 writer_functions_draw(writer_functions *w, uint64_t salt);

/* Whether that table is there, although later entries don't need it. */
bool writer_functions_have_table(const writer_functions *w);

void writer_functions_done(writer_functions *w);

/* Ends everything in the schema temp, of whatever kind; without with_table our own table, too. To be called outside any
 * transaction, while no statement runs. Errors: RQ_ENOMEM, RQ_EIO. */
rq_err writer_functions_end_temporary(writer_functions *w, bool with_table);

void writer_functions_begin_entry(writer_functions *w, uint64_t seed, uint64_t step_budget);
/* To be called next, if the entry has a session: its numbers go on from these notes. Without a session they are 0. */
void writer_functions_go_on_from(writer_functions *w, const session_notes *notes);
/* Notes the numbers as they are now. */
void writer_functions_note(const writer_functions *w, session_notes *notes);
/* Begins another request of the same entry. This one has its own seed and step budget, and sees what the requests
 * before it changed and inserted last. */
void writer_functions_go_on(writer_functions *w, uint64_t seed, uint64_t step_budget);
/* While this is on, w->stops also interrupts functions and the parser (database/sql_watch.h). It is on while a
 * statement runs. Our own savepoints must not be watched. */
void writer_functions_watch(const writer_functions *w, bool on);
/* To be called before each run of a statement. Resets SQLite's counters of stmt, too. uses_changes: the statement
 * calls changes() somewhere. */
void writer_functions_begin_statement(writer_functions *w, sqlite3_stmt *stmt, bool uses_changes);
/* To be called after the run, however it ended. */
void writer_functions_end_statement(writer_functions *w);
/* Leaves nothing of the entry's budget, and makes the running statement one that has inserted and changed nothing.
 * So it makes no difference whether the statement ran or wasn't even begun. */
void writer_functions_exhaust(writer_functions *w);
/* To be called after a statement that changes rows: this is changes() from now on. */
void writer_functions_changed(writer_functions *w, int64_t changes);
/* That statement fails after all, as at SQLite's own commit: its rows don't count. */
void writer_functions_undone(writer_functions *w);
/* To be called after the run: did the statement insert a row? Then *ret_id is its rowid. */
bool writer_functions_inserted(writer_functions *w, int64_t *ret_id);

#endif

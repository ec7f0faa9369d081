/* Says what a statement may do, and notes what it does, while SQLite prepares it on one connection
 * (docs/sql.md). Part of statements.h; knows neither the statement's text nor what is prepared
 * already. SQLite asks about each table, function and pragma that the statement uses. */
#ifndef RQ_STORE_AUTHORIZER_H
#define RQ_STORE_AUTHORIZER_H

#include <sqlite3.h>
#include <stdbool.h>

#include "base/err.h"
#include "core/pragmas.h"
#include "core/transaction_stack.h"
#include "sqlite/needs.h"
#include "sqlite/statements.h"

enum { REFUSAL_BYTES = 1024 };

/* What one statement does. */
typedef struct statement_traits {
        bool ddl, inserts, changes, uses_changes, writes_statistics, analyzes;
        bool writes_temporary, makes_temporary, is_void;
        bool skews; /* it may leave SQLite with other estimates than a restart would bring */
        bool lengthy; /* it may not run on the loop */
        bool calls, reads_page; /* it calls a function; it reads sqlite_schema.rootpage */
        bool reads_schema;  /* also through a pragma */
        bool asks_pragma, asks_data_version, finds_tables;
        commit_check check; /* the authorizer sets it for a pragma, statements.c for the rest */
        bool reads_rows, may_flush, is_private; /* only with allows_local; see statement */
        bool sets_header;   /* user_version or application_id */
        bool reads_answers; /* it reads the idempotency records */
        bool asks_journal_mode; /* it asks for the journal mode, and sets none */
        control_kind control;
        char savepoint[SAVEPOINT_NAME_MAX + 1];
        request_setting setting;
        bool setting_on;
        /* For a PRAGMA that SQLite isn't to carry out: SQL that answers it; "": there is none. */
        char instead[PRAGMA_TEXT_BYTES];
} statement_traits;

typedef struct authorizer {
        statements_rules rules;
        uint32_t level;    /* of SQL, whose rules hold (record.h): authorizer_set_level() */
        uint32_t followed_level; /* statements_follow_level() */
        bool has_settings; /* a reader has those of a session: to make one isn't nothing, even the usual one */
        bool shows_pages;  /* to be true while a statement is prepared that stores nothing */
        bool allows_local; /* to be true while a local statement is prepared, and runs */
        bool hides_answers; /* a reader's client may not read the idempotency records */
        bool restricted;    /* the client has rights (rights.h), so needs are recorded */
        /* A client's statement is running: SQLite may prepare it again, and its virtual tables prepare statements of
         * their own. The others are its reads_answers, and has_barriers of its needs. */
        bool running, running_reads_answers, running_has_barriers;
        /* Of the statement that was prepared last: */
        statement_traits seen;
        needs_recorder recorder; /* if restricted */
        bool refused;      /* it may not run: why is in refusal, */
        bool missing;      /* and for a client of version 0.1 what it names doesn't exist */
        bool is_write;     /* or it is a write on a connection that reads */
        bool needs_view;   /* or it would change such a connection's temporary tables or settings */
        bool needs_local;  /* or it uses what only allows_local allows */
        char refusal[REFUSAL_BYTES];
        bool skewed;       /* a statement skews; stays true until the owner sets it back */
        /* Its own: */
        const struct extensions *extensions;
        bool foreign_keys; /* as the connection enforces them */
        bool preparing;
        bool moves_page;   /* the last question was an UPDATE of sqlite_schema.rootpage */
} authorizer;

/* Begins to answer for db, by the rules of this build, and takes the modules of virtual tables from
 * it that aren't listed. e may be NULL. a and e stay where they are until db is closed or has
 * another authorizer. Errors: RQ_ENOMEM. */
rq_err authorizer_init(authorizer *a, sqlite3 *db, statements_rules rules, const struct extensions *e);
void authorizer_done(authorizer *a, sqlite3 *db);

/* To be called between two statements. */
void authorizer_set_level(authorizer *a, sqlite3 *db, uint32_t level);

/* To be called around sqlite3_prepare(). Outside of the two everything is allowed: it is a statement
 * of our own, or one that SQLite prepares anew. The exception is private tables, while `running` is set. */
void authorizer_begin(authorizer *a);
void authorizer_end(authorizer *a);

#endif

/* The statements of one connection: a bounded cache of prepared ones by their SQL text (LRU), and
 * what the authorizer learned when each was prepared. One thread uses one cache. */
#ifndef RQ_STORE_STATEMENTS_H
#define RQ_STORE_STATEMENTS_H

#include <sqlite3.h>
#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "core/pragmas.h"
#include "core/transaction_stack.h"
#include "sqlite/statement_figures.h"

typedef struct statements statements;

/* What a user without the permission execute is told of a statement that writes. */
#define STATEMENTS_READS_ONLY "not authorized: this user may read only, the permission execute is missing"
/* What /db/query says of it, in rqlite's words. */
#define STATEMENTS_IN_QUERY "attempt to change database via query operation"

/* Which rules the authorizer applies (docs/sql.md). */
typedef enum statements_rules {
        STATEMENTS_WRITER, /* an allow list: only what is equal on all nodes */
        STATEMENTS_PRIVATE_WRITER, /* the same on a view or a branch, whose local statements have a reader's modules */
        STATEMENTS_READER, /* nothing that changes the database or the connection's state */
} statements_rules;

struct extensions;

/* Installs the authorizer on db. On a writer it allows only functions that are listed. e: the
 * extensions that are loaded into db, or NULL. db and e outlive the statements. Errors: RQ_ENOMEM. */
rq_err statements_new(sqlite3 *db, statements_rules rules, const struct extensions *e, statements **ret);
/* From now on a writer's statements are prepared by the rules of this level, that of their entry
 * (record.h). Before the first call, and on readers always, the rules of this build hold. */
void statements_set_level(statements *s, uint32_t level);

/* The part of a level that an open transaction must share with its commit: whether sqlite_schema lists the table of
 * idempotency records, the rules for pragmas, what a commit checks, how ALTER COLUMN converts values, and whether
 * INSERT may copy a missing column. At first it is that of this build. */
void statements_follow_level(statements *s, uint32_t level);
uint32_t statements_followed_level(const statements *s);
/* For PRAGMA data_version: the last entry that has changed what the next statements see. It may be an earlier one, but
 * never a later one, or a client would cache old rows under the new version. */
void statements_set_changed_index(statements *s, uint64_t index);
/* Whether the database enforces foreign keys, for judging PRAGMA foreign_keys. It starts as on the connection. */
void statements_set_foreign_keys(statements *s, bool enforced);
/* Drops what is prepared: a reader's connection has the settings of a session from now on, or not any more. */
void statements_note_settings(statements *s, bool has_settings);
/* Whether a reader refuses statements on the idempotency records (execute/kept_answers.h). At first it does not. */
void statements_hide_answers(statements *s, bool hides);
/* From now on statements_prepare() denies what these rights (rights.h) don't allow. They are borrowed until the next
 * call. Empty, as at first: there are no restrictions. */
void statements_set_rights(statements *s, rq_bytes encoded);
rq_bytes statements_rights(const statements *s);
/* For what SQLite doesn't prepare. Returns NULL if the rights have these privileges on the table (NULL: on the
 * database), or else a denial for the client, which is valid until the next denial. */
const char *statements_denial(statements *s, const char *table, unsigned privileges);
/* The same for a write with constraints switched off. */
const char *statements_denial_of_relaxing(statements *s);
/* The same for vector_top_k(), which is about to read this table for the statement that runs on db. */
const char *statements_search_denial(sqlite3 *db, const char *table);
/* Counts what is prepared from now on in these figures, which outlive the statements. */
void statements_count_in(statements *s, statement_figures *figures);
statements *statements_free(statements *s); /* finalizes all of them; to be called before sqlite3_close */

typedef struct statement {
        sqlite3_stmt *stmt;   /* NULL: nothing to run (blank or comment) */
        bool readonly;        /* changes nothing, or only EXPLAINs */
        bool inserts;         /* INSERT or REPLACE at the top level */
        bool changes_rows;    /* INSERT, UPDATE, DELETE; false: DDL and others, 0 changes */
        bool calls;           /* any function. Some write even in a SELECT, as optimize() of FTS3 does */
        bool uses_changes;    /* calls changes() */
        bool finds_tables;    /* it looks tables up while it runs, as pragma_table_info() does */
        bool analyzes;        /* ANALYZE */
        bool changes_schema;  /* DDL, ANALYZE, REINDEX */
        bool sets_header;     /* PRAGMA user_version or application_id, with a value */
        bool makes_vector_index; /* CREATE INDEX with libsql_vector_idx(), not the form that the schema stores */
        bool writes_temporary; /* it changes the schema temp (tables, triggers...) or rows there, */
        bool makes_temporary; /* and creates something there */
        bool is_void;         /* CREATE … IF NOT EXISTS or DROP … IF EXISTS that has found nothing to do */
        commit_check check;
        /* Of statements_prepare_local(): */
        bool reads_rows;      /* of a table, except for the schema */
        bool may_flush;       /* it uses a virtual table in a way that may write what that holds back */
        bool is_private;      /* the writer cannot run it: it uses dbstat, or a nondeterministic extension */
        bool brief;           /* it calls only functions that are brief (core/allowed.h) */
        /* BEGIN, SAVEPOINT and the like: the statement must not be stepped, the caller does what it
         * means. */
        control_kind control;
        const char *savepoint; /* the savepoint's name, else ""; borrowed as stmt is */
        /* A PRAGMA that makes this setting for the request: it must not be stepped either. */
        request_setting setting;
        bool setting_on;
        statement_figure *figure; /* where its runs are counted; NULL: nowhere */
        /* It couldn't be prepared: a text for the client, valid until the next call; stmt is NULL. */
        const char *problem;
        const uint8_t *place; /* where that is in the text, or NULL: SQLite doesn't say */
        int code;             /* SQLite's primary code of that problem (SQLITE_AUTH: refused by our rules) */
        int extended_code;    /* and its extended code */
        bool is_write;        /* the problem is that it writes, and this connection reads */
        bool needs_view;      /* the problem is that a reader has no temporary tables or settings of its own */
        bool needs_local;     /* the problem is something that statements_prepare_local() allows */
        bool denied;          /* the problem is a missing privilege, and valid until the next denial */
} statement;

/* Prepares the first statement of sql. *ret_rest is what follows it, up to the first NUL, which
 * ends the text. The statement is borrowed until statements_release(), which resets it and clears
 * its bindings. Errors: RQ_ENOMEM, for a real lack of memory. Everything that a client can cause is
 * in ret->problem, with RQ_OK. */
rq_err statements_prepare(statements *s, rq_bytes sql, statement *ret, rq_bytes *ret_rest);
/* The same, but the statement may use what differs between nodes, such as sqlite_version(). The caller sees to it that
 * no replicated data depends on it (execute/local_statements.h). It isn't cached. */
rq_err statements_prepare_local(statements *s, rq_bytes sql, statement *ret, rq_bytes *ret_rest);
/* Prepares a copy of st that reads NULL for each page number. The caller finalizes it. Returns SQLite's code. */
int statements_prepare_without_pages(statements *s, const statement *st, sqlite3_stmt **ret);
void statements_release(statements *s, statement *st);
/* Between prepare and release: whether the store runs SQL of its own, which may read its private tables. */
void statements_run_own(statements *s, bool is_own);

/* Tells how long the statement took, and which index the connection's schema had then. That makes
 * the statement trusted, or not. To be called between prepare and release. */
void statements_ran(statements *s, const statement *st, uint64_t took_us, uint64_t index);

/* From begin to end, statements_prepare() finds only trusted statements, and fails with RQ_EAGAIN
 * for others. A trusted statement is prepared, was quick when it ran last, and ran with the schema
 * of schema_index. failed: one of them wasn't quick this time. It must then be quick more often
 * until it is trusted again. */
void statements_trusted_begin(statements *s, uint64_t schema_index);
void statements_trusted_end(statements *s, bool failed);
bool statements_is_trusted(statements *s, rq_bytes sql, uint64_t schema_index);

/* Drops every prepared statement, because the schema has changed or was rolled back. SQLite itself
 * would prepare a cached one anew, past our rules. */
void statements_forget(statements *s);

/* Whether a statement was prepared since the last call that may change SQLite's estimates: it drops
 * something, alters a table, or creates an index. */
bool statements_take_skewed(statements *s);

/* Lets the text of a dump write what is otherwise refused: statistics. */
void statements_allow_own_tables(statements *s, bool allowed);

/* Whether a text has a "disallowed pragma" (core/pragmas.h), by the rules of the entry's level.
 * Then the whole request is refused. Only looks at the text. */
bool statements_pragma_disallowed(const statements *s, rq_bytes sql);

/* Whether there is nothing to run in sql, only blanks, comments and semicolons. Only looks at the
 * text. */
bool statements_blank(rq_bytes sql);

#endif

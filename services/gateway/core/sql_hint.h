/* What a statement's first word tells of it. This is no parser: the store decides what a statement
 * is. A wrong hint costs a detour, never a wrong answer. */
#ifndef RQ_GATEWAY_SQL_HINT_H
#define RQ_GATEWAY_SQL_HINT_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/sql_begin.h"
#include "id_floor.h"

/* Whether the statement may be a read: it begins with SELECT, VALUES, WITH, EXPLAIN or PRAGMA, or
 * has nothing but blanks and comments. */
bool sql_may_be_read(rq_bytes sql);

/* Whether it has nothing but blanks, comments and semicolons. */
bool sql_is_empty(rq_bytes sql);

/* Whether it is such a statement that can be neither a write nor a question about the connection's
 * settings. */
bool sql_is_plain_read(rq_bytes sql);
/* Whether that holds for every statement of the text. */
bool sql_only_reads(rq_bytes sql);
/* Whether one of its statements is neither a query nor a pragma. */
bool sql_has_write(rq_bytes sql);

/* Whether the text begins with a disallowed pragma (base/sql_pragma.h). The store finds those that come later. */
bool sql_is_refused_pragma(rq_bytes sql);

/* Pragmas that hold for a connection, and so for a client that believes to have one. Their order is
 * part of Hrana's batons. */
typedef enum sql_setting {
        SQL_FOREIGN_KEYS,
        SQL_IGNORE_CHECKS,
        SQL_LEGACY_ALTER,
        SQL_RECURSIVE_TRIGGERS,
        SQL_SETTINGS
} sql_setting;

typedef enum sql_setting_act { SQL_SETS_OFF, SQL_SETS_ON, SQL_ASKS } sql_setting_act;

/* Which of these pragmas the text is. SQL_SETTINGS: it is none, has an unusual form, or is not alone. The store runs
 * such a text, and returns the setting in the session state. */
sql_setting sql_setting_of(rq_bytes sql, sql_setting_act *ret_act);
/* The first gives SQL that makes the setting, the second SQL that answers what SQLite would if it
 * were made. */
const char *sql_setting_text(sql_setting setting, bool on);
const char *sql_setting_answer(sql_setting setting, bool on);

/* What a statement does to its transaction, by its first words. A text of several statements is
 * left to the store: SQL_STAYS. */
typedef enum sql_move { SQL_STAYS, SQL_BEGIN, SQL_COMMIT, SQL_ROLLBACK, SQL_SAVEPOINT, SQL_RELEASE,
                        SQL_ROLLBACK_TO } sql_move;

/* ret_name: the savepoint's, in its quotes if it has some; else empty. */
sql_move sql_move_of(rq_bytes sql, rq_bytes *ret_name);
/* Whether the text is one COMMIT or ROLLBACK. */
bool sql_ends_transaction(rq_bytes sql);

/* The first tables that statements insert into, and how many rows they list. {0} is empty. */
typedef struct insert_plan {
        size_t count;
        struct { uint32_t table, rows; } inserts[ID_FLOORS_MAX];
        bool changes_schema; /* one of the texts begins with CREATE, ALTER or DROP */
} insert_plan;
void insert_plan_add(insert_plan *plan, rq_bytes sql);

/* Equal for texts whose beginnings differ only in their literals. */
uint32_t sql_shape_hash(rq_bytes sql);

/* Walks the statements of a text, but for those within a trigger: {.rest = text}. */
typedef struct sql_walk {
        rq_bytes rest;
} sql_walk;

/* The next one: the text from it on, and as sql_move_of(). false: there is none. */
bool sql_next_statement(sql_walk *walk, rq_bytes *ret_at, sql_move *ret_move, rq_bytes *ret_name);

/* Whether the text is one INSERT, REPLACE, UPDATE or DELETE. It makes nothing, and begins or ends no transaction. */
bool sql_only_changes_rows(rq_bytes sql);

/* Whether the text says TEMP or TEMPORARY, and any of its statements can create something. If the word means nothing
 * there, the text takes a detour. */
bool sql_may_make_temporary(rq_bytes sql);

/* Whether the word, of at least four letters, occurs anywhere, in any case, even in a string or a longer word. */
bool sql_mentions(rq_bytes sql, const char *word);

#endif

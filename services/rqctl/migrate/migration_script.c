/* The request is plain SQL, so every check is atomic with the file, and needs nothing of the node.
 *
 * SQLite has RAISE only in triggers. An assertion is therefore a SELECT that passes an invalid path to json_extract()
 * for each offending row. The error quotes that path, which names the table. */
#include "migrate/migration_script.h"

#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/json_text.h"
#include "base/sql_pragma.h"
#include "base/sql_scan.h"
#include "base/sql_split.h"
#include "client/core/statements.h"
#include "client/show/value.h"

#define ASSERTION_MARK "rq assertion: "
#define FAIL_WITH(table) "SELECT json_extract('{}', '" ASSERTION_MARK "' || " table ") "

typedef struct builder {
        migration_script *script;
        const migration_rules *rules;
        size_t offset;         /* of the current statement, or of the problem */
        size_t begin_offset;   /* of the file's open BEGIN, or SIZE_MAX */
        bool holds_keys_off;   /* until the file ends */
        bool has_control;      /* a BEGIN or COMMIT */
        bool leaves_wrapper;   /* the first of these is a COMMIT, of the transaction that sqlx begins for a file */
        bool has_renamed;
        rq_buf dropped;        /* since then: the names, as literals that each follow a comma */
        size_t dropped_offset; /* of the last of these statements */
        rq_err error;
} builder;

static void add(builder *b, step_kind kind, rq_bytes sql) {
        rq_buf *body = &b->script->body;
        const migration_step step = { .kind = kind, .offset = b->offset };
        if (b->error < 0)
                return;
        body->size -= body->size > 0; /* the closing bracket */
        b->error = rq_buf_append_text(body, body->size > 0 ? "," : "[") ?: json_text_append(body, sql)
                           ?: rq_buf_append_text(body, "]") ?: rq_buf_append(&b->script->steps, &step, sizeof step);
}

__attribute__((format(printf, 3, 4))) static void add_sql(builder *b, step_kind kind, const char *format, ...) {
        char *sql = NULL;
        va_list args;
        va_start(args, format);
        const int size = vasprintf(&sql, format, args);
        va_end(args);
        if (size < 0) {
                b->error = RQ_ENOMEM;
                return;
        }
        add(b, kind, rq_bytes_text(sql));
        free(sql);
}

/* Returns a string literal that lives in the buffer. */
static const char *quote(builder *b, rq_bytes text, rq_buf *literal) {
        b->error = b->error ?: value_append_quoted(literal, text, '\'') ?: rq_buf_append(literal, "", 1);
        return b->error < 0 ? "" : (const char *) literal->data;
}

/* A rebuild that renames the old table first takes its children's foreign keys along, and then drops their parent. */
static void add_dangling_check(builder *b) {
        b->offset = b->dropped_offset;
        if (b->dropped.size > 0)
                b->error = b->error ?: rq_buf_printf(&b->script->leftovers,
                        "SELECT s.type, substr(s.name, 1, 200) AS name, d.value AS dropped FROM json_each(json_array("
                        "%s)) AS d, main.sqlite_schema AS s WHERE s.type IN ('trigger', 'view') AND instr(lower(s.sql)"
                        ", lower(format('\"%%w\"', d.value))) AND d.value COLLATE NOCASE NOT IN (SELECT name FROM "
                        "main.sqlite_schema) LIMIT 20", (const char *) b->dropped.data + 1);
        if (b->dropped.size > 0 && !b->rules->is_allowed)
                add_sql(b, STEP_NO_DANGLING,
                        FAIL_WITH("t.name") "FROM main.sqlite_schema AS t, pragma_foreign_key_list(t.name, 'main') AS "
                        "k WHERE t.type = 'table' AND k.\"table\" COLLATE NOCASE IN (%s) AND k.\"table\" COLLATE "
                        "NOCASE NOT IN (SELECT name FROM main.sqlite_schema)", (const char *) b->dropped.data + 1);
        rq_buf_done(&b->dropped);
        b->offset = SIZE_MAX;
}

/* Whether a short text matches a shell pattern, ignoring case. */
static bool matches(rq_bytes text, const char *pattern) {
        char copy[512];
        if (text.size == 0 || text.size >= sizeof copy)
                return false;
        (void) snprintf(copy, sizeof copy, "%.*s", (int) text.size, (const char *) text.data);
        return fnmatch(pattern, copy, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* The pragma's value as a string literal, or "". */
static const char *quote_value(builder *b, const sql_pragma *pragma, rq_buf *literal) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const rq_bytes value = pragma->value;
        for (size_t i = 0; i < value.size && b->error >= 0; i += value.data[i] == (uint8_t) pragma->value_quote ? 2 : 1)
                b->error = rq_buf_append(&text, value.data + i, 1);
        return text.size > 0 ? quote(b, rq_buf_bytes(&text), literal) : "";
}

static const char *add_pragma(builder *b, rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf literal = {0};
        sql_pragma pragma;
        if (!sql_pragma_read(sql, &pragma))
                return "invalid PRAGMA. Write PRAGMA name = value, and end it with a semicolon";
        if (sql_word_is(pragma.name, "foreign_key_check")) {
                add_sql(b, STEP_NO_VIOLATIONS, FAIL_WITH("\"table\"") "FROM pragma_foreign_key_check(%s)",
                        quote_value(b, &pragma, &literal));
        } else if (matches(pragma.name, "?(defer_)foreign_keys") && pragma.has_value) {
                const sql_boolean value = sql_pragma_boolean(pragma.value);
                if (value == SQL_BOOLEAN_UNKNOWN)
                        return "this PRAGMA takes ON or OFF";
                const bool is_keys = sql_word_is(pragma.name, "foreign_keys"), on = value == SQL_BOOLEAN_ON;
                if (is_keys && b->holds_keys_off)
                        return NULL;
                b->holds_keys_off |= is_keys && !on && b->rules->keeps_keys_off;
                /* Nodes before version 0.7 read some numbers differently. */
                add_sql(b, STEP_OF_FILE, "PRAGMA %sforeign_keys = %s", is_keys ? "" : "defer_", on ? "ON" : "OFF");
        } else if (sql_word_is(pragma.name, "query_only")) {
                return "a migration cannot contain PRAGMA query_only. Remove it";
        } else if (!statement_tunes(sql)) {
                add(b, STEP_OF_FILE, sql);
        }
        return NULL;
}

/* A BEGIN or COMMIT that lacks its semicolon must not absorb the next statement. */
static const char *absorb(builder *b, rq_bytes sql, bool begins) {
        rq_bytes word = {0};
        for (size_t at = sql_scan_skip_word(sql, 0);
             (at = sql_scan_skip_space(sql, at)) < sql.size && sql.data[at] != ';'; at += word.size) {
                const bool may_be_name = sql_word_is(word, "transaction");
                word = sql_scan_name(sql, at);
                const bool is_name = may_be_name && word.size > 0 && !sql_hides_statement(word);
                if (!is_name && !matches(word, "@(deferred|immediate|exclusive|concurrent|transaction)"))
                        return "unexpected text after BEGIN or COMMIT. Is a semicolon missing?";
        }
        b->leaves_wrapper |= !RQ_TAKE(b->has_control, true) && !begins;
        b->begin_offset = begins && !b->leaves_wrapper ? b->offset : SIZE_MAX;
        return NULL;
}

static const char *add_statement(builder *b, rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf table = {0}, name = {0};
        const rq_bytes word = rq_bytes_of(sql.data, sql_scan_skip_word(sql, 0));
        switch (statement_kind_of(sql)) {
        case STATEMENT_EMPTY: return NULL;
        case STATEMENT_BEGIN: return absorb(b, sql, true);
        case STATEMENT_COMMIT: return absorb(b, sql, false);
        case STATEMENT_ROLLBACK: return "a migration cannot contain ROLLBACK. Use a savepoint, or --dry-run";
        default: break;
        }
        if (sql.data[0] == '.' || sql.data[0] == '\\')
                return "a migration cannot contain shell commands, only SQL";
        if (sql_word_is(word, "vacuum"))
                return b->rules->is_allowed ? NULL : "VACUUM cannot run in a migration's transaction. Use rqsql "
                        "--databases PATTERN --write VACUUM; --allow with this file's name leaves the statement out";
        if (sql_word_is(word, "pragma"))
                return add_pragma(b, sql);
        const bool drops = statement_drops_table(sql, &table);
        b->has_renamed |= sql_word_is(word, "alter") && matches(sql, "*rename+([[:space:]])to*");
        if (drops && b->has_renamed) {
                const char *literal = quote(b, rq_buf_bytes(&table), &name);
                b->error = b->error ?: rq_buf_printf(&b->dropped, ",%s", literal);
                b->dropped_offset = b->offset;
        }
        add(b, STEP_OF_FILE, sql);
        return NULL;
}

/* Concatenating files leaves byte order marks between statements, which SQLite takes for blanks. */
static size_t skip_to_statement(rq_bytes text, size_t at) {
        while ((at = sql_scan_skip_space(text, at)) + 3 <= text.size && memcmp(text.data + at, "\xEF\xBB\xBF", 3) == 0)
                at += 3;
        return at;
}

static const char *add_check(builder *b, rq_bytes sql) {
        sql.size -= sql.data[sql.size - 1] == ';';
        if (sql.size > 0)
                add_sql(b, STEP_CHECK, FAIL_WITH("''") "WHERE (%.*s\n) IS NOT TRUE", (int) sql.size, sql.data);
        return NULL;
}

static const char *add_statements(builder *b, rq_bytes text, const char *(*add_one)(builder *b, rq_bytes sql)) {
        for (size_t at = 0; (at = skip_to_statement(text, at)) < text.size;) {
                rq_bytes sql = rq_bytes_of(text.data + at, text.size - at);
                sql.size = sql_split_first(sql);
                b->offset = at;
                const char *problem = add_one(b, sql);
                if (problem != NULL)
                        return problem;
                at += sql.size;
        }
        b->offset = b->begin_offset;
        return b->begin_offset != SIZE_MAX ? "this BEGIN has no COMMIT. Is the file complete?" : NULL;
}

static const char *add_text(builder *b, const migration_text *text, bool enforces) {
        b->offset = b->begin_offset = SIZE_MAX;
        /* Also exempts the file from a guard against cascades (docs/internals/sessions.md#cascade-guard). */
        add_sql(b, STEP_OWN, "PRAGMA foreign_keys = %s", enforces ? "ON" : "OFF");
        return add_statements(b, rq_buf_bytes(&text->checks), add_check)
                ?: add_statements(b, rq_buf_bytes(&text->up), add_statement);
}

rq_err migration_script_check(const migration_rules *rules, migration_text *text) {
        RQ_CLEANUP(migration_script_done) migration_script script = {0};
        builder b = { .script = &script, .rules = rules };
        const char *problem = text->problem == NULL ? add_text(&b, text, false) : NULL;
        rq_buf_done(&b.dropped);
        if (b.error < 0 || problem == NULL)
                return b.error;
        return migration_text_refuse(text, migration_line_at(rq_buf_bytes(&text->up), b.offset), "%s", problem);
}

rq_err migration_script_begin(migration_script *script, size_t row_count) {
        builder b = { .script = script, .offset = SIZE_MAX };
        if (row_count == 0)
                add_sql(&b, STEP_OWN, "CREATE TABLE IF NOT EXISTS rq_migrations(id INTEGER PRIMARY KEY, version TEXT "
                        "NOT NULL, name TEXT NOT NULL, sha256 TEXT NOT NULL, applied_at TEXT NOT NULL)");
        add_sql(&b, STEP_IS_NEXT, FAIL_WITH("n") "FROM (SELECT count(*) AS n FROM main.rq_migrations) WHERE n <> %zu",
                row_count);
        return b.error;
}

rq_err migration_script_add(migration_script *script, const migration_rules *rules, const migration_text *text,
                            bool enforces) {
        builder b = { .script = script, .rules = rules };
        const char *problem = add_text(&b, text, enforces);
        rq_assert(text->problem == NULL && problem == NULL);
        add_dangling_check(&b);
        return b.error;
}

rq_err migration_script_record(migration_script *script, const migration_record *record) {
        RQ_CLEANUP(rq_buf_done) rq_buf version = {0}, name = {0};
        builder b = { .script = script, .offset = SIZE_MAX };
        add_sql(&b, STEP_OWN, "INSERT INTO main.rq_migrations(version, name, sha256, applied_at) VALUES(%s, %s, '%s', "
                "strftime('%%Y-%%m-%%dT%%H:%%M:%%SZ'))", quote(&b, rq_bytes_text(record->version), &version),
                quote(&b, rq_bytes_text(record->name), &name), record->sha256);
        return b.error;
}

void migration_script_done(migration_script *script) {
        rq_buf_done(&script->body);
        rq_buf_done(&script->steps);
        rq_buf_done(&script->leftovers);
}

migration_step migration_script_step(const migration_script *script, size_t index) {
        migration_step step = { .kind = STEP_OWN, .offset = SIZE_MAX };
        if (index < script->steps.size / sizeof step)
                memcpy(&step, script->steps.data + index * sizeof step, sizeof step);
        return step;
}

bool migration_assertion_failed(migration_step step, rq_bytes error, rq_bytes *ret_table) {
        const uint8_t *mark = memmem(error.data, error.size, ASSERTION_MARK, strlen(ASSERTION_MARK));
        if (step.kind < STEP_IS_NEXT || mark == NULL)
                return false;
        const uint8_t *table = mark + strlen(ASSERTION_MARK), *end = error.data + error.size;
        *ret_table = rq_bytes_of(table, (size_t) (end - table) - (end[-1] == '\''));
        return true;
}

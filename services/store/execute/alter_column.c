#include "execute/alter_column.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"
#include "changes/capture.h"
#include "feature_levels.h"

typedef struct change {
        entry_context *c;
        sqlite3 *db;
        char *problem;
        const char *table, *column; /* without quotes */
        bool enforces_keys;         /* foreign keys were enforced when the statement began */
        bool converts;              /* the type or the collation changes, so rows may get other values */
} change;

/* What a column is. The texts are ours to free. */
typedef struct column_facts {
        char *type, *collation, *shape; /* shape: keys, indexes and columns of the whole table */
        char *default_sql;              /* NULL: the column is generated */
        int is_key, counts;             /* counts: AUTOINCREMENT */
} column_facts;

static void free_facts(column_facts *f) {
        sqlite3_free(f->type);
        sqlite3_free(f->collation);
        sqlite3_free(f->shape);
        sqlite3_free(f->default_sql);
}

__attribute__((format(printf, 2, 3)))
static int refuse(change *a, const char *format, ...) {
        va_list args;
        va_start(args, format);
        (void) vsnprintf(a->problem, ALTER_PROBLEM_BYTES, format, args);
        va_end(args);
        return SQLITE_ERROR;
}

static int failed(change *a) {
        (void) snprintf(a->problem, ALTER_PROBLEM_BYTES, "%s", sqlite3_errmsg(a->db));
        return sqlite3_extended_errcode(a->db);
}

static int run(change *a, char *take_sql) {
        const int code = take_sql != NULL ? sqlite3_exec(a->db, take_sql, NULL, NULL, NULL) : SQLITE_NOMEM;
        sqlite3_free(take_sql);
        return code == SQLITE_OK ? SQLITE_OK : code == SQLITE_NOMEM ? code : failed(a);
}

/* The first value of a query; *ret_text NULL: there is none. */
static int ask(change *a, char *take_sql, char **ret_text) {
        sqlite3_stmt *stmt = NULL;
        int code = take_sql != NULL ? sqlite3_prepare_v2(a->db, take_sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        sqlite3_free(take_sql);
        *ret_text = NULL;
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        if (code == SQLITE_ROW && sqlite3_column_type(stmt, 0) != SQLITE_NULL) {
                *ret_text = sqlite3_mprintf("%s", sqlite3_column_text(stmt, 0));
                code = *ret_text != NULL ? SQLITE_ROW : SQLITE_NOMEM;
        }
        if (code != SQLITE_ROW && code != SQLITE_DONE && code != SQLITE_NOMEM)
                code = failed(a);
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_ROW || code == SQLITE_DONE ? SQLITE_OK : code;
}

/* --- what may not change ------------------------------------------------------------------ */

static int learn(change *a, const char *schema, column_facts *ret) {
        const char *type = NULL, *collation = NULL;
        int not_null = 0;
        if (sqlite3_table_column_metadata(a->db, schema, a->table, a->column, &type, &collation, &not_null,
                                          &ret->is_key, &ret->counts) != SQLITE_OK)
                return failed(a);
        ret->type = sqlite3_mprintf("%s", type != NULL ? type : "");
        ret->collation = sqlite3_mprintf("%s", collation != NULL ? collation : "");
        if (ret->type == NULL || ret->collation == NULL)
                return SQLITE_NOMEM;
        const int code = ask(a, sqlite3_mprintf("SELECT coalesce(dflt_value, 'NULL') FROM pragma_table_info(%Q, %Q) "
                                                "WHERE name = %Q COLLATE NOCASE", a->table, schema, a->column),
                             &ret->default_sql);
        if (code != SQLITE_OK)
                return code;
        return ask(a,
                   sqlite3_mprintf("SELECT (SELECT json_group_array(json_array(name, pk, hidden) ORDER BY cid) "
                                   "FROM pragma_table_xinfo(%Q, %Q)) || (SELECT json_group_array(json_array(origin, "
                                   "(SELECT json_group_array(json_array(cid, \"desc\") ORDER BY seqno) "
                                   "FROM pragma_index_xinfo(i.name, %Q) WHERE key)) ORDER BY seq) "
                                   "FROM pragma_index_list(%Q, %Q) i WHERE origin <> 'c') || "
                                   "(SELECT json_array(wr, strict) FROM pragma_table_list(%Q) WHERE schema = %Q)",
                                   a->table, schema, schema, a->table, schema, a->table, schema),
                   &ret->shape);
}

/* Makes the new table beside the old one, to see what SQLite takes it for. Nothing of that stays. */
static int compare(change *a, rq_bytes body, const column_facts *before, column_facts *ret_after) {
        int code = run(a, sqlite3_mprintf("SAVEPOINT \"rq:alter\"; CREATE TEMP TABLE \"%w\"%.*s", a->table,
                                          (int) body.size, (const char *) body.data));
        if (code == SQLITE_OK)
                code = learn(a, "temp", ret_after);
        if (sqlite3_get_autocommit(a->db) == 0)
                (void) sqlite3_exec(a->db, "ROLLBACK TO \"rq:alter\"; RELEASE \"rq:alter\"", NULL, NULL, NULL);
        if (code != SQLITE_OK)
                return code;
        if (strcmp(before->shape, ret_after->shape) != 0 || before->counts != ret_after->counts)
                return refuse(a, "ALTER COLUMN can't change keys, UNIQUE, AUTOINCREMENT or GENERATED: make a new "
                                 "table, and copy the rows");
        if (before->is_key && (strcasecmp(before->type, ret_after->type) != 0 ||
                               strcasecmp(before->collation, ret_after->collation) != 0))
                return refuse(a, "ALTER COLUMN can't change type or collation of a primary key: make a new table, and "
                                 "copy the rows");
        return SQLITE_OK;
}

/* --- the change ---------------------------------------------------------------------------- */

static int write_schema(change *a, rq_bytes sql) {
        char *version;
        int code = ask(a, sqlite3_mprintf("PRAGMA main.schema_version"), &version);
        (void) sqlite3_db_config(a->db, SQLITE_DBCONFIG_DEFENSIVE, 0, NULL);
        (void) sqlite3_db_config(a->db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, 1, NULL);
        if (code == SQLITE_OK)
                code = run(a, sqlite3_mprintf("UPDATE main.sqlite_schema SET sql = '%.*q' WHERE type = 'table' AND "
                                              "name = %Q COLLATE NOCASE",
                                              (int) sql.size, (const char *) sql.data, a->table));
        /* By its number other connections notice the change. */
        if (code == SQLITE_OK)
                code = run(a, sqlite3_mprintf("PRAGMA main.schema_version = %lld", strtoll(version, NULL, 10) + 1));
        (void) sqlite3_db_config(a->db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, 0, NULL);
        (void) sqlite3_db_config(a->db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
        sqlite3_free(version);
        a->c->analyzed = true; /* a rollback reads the schema anew */
        entry_reload_schema(a->c);
        return code;
}

/* A row that predates ADD COLUMN doesn't store the column. SQLite computes its value from the schema's default and
 * type, and SQL cannot tell such a row from the others. So every row is written before either changes.
 *
 * That stores the other columns' defaults, too, and may round one (REAL DEFAULT 9007199254740993). They are all
 * assigned, so that their indexes follow. CHECKs are ignored: the new definition may relax one that a row violates. */
static int store_values(change *a) {
        char *assignments = NULL, *ignores_checks = NULL;
        int code = ask(a, sqlite3_mprintf("SELECT group_concat(printf('\"%%w\" = \"%%w\"', name, name)) "
                                          "FROM pragma_table_info(%Q, 'main') WHERE pk = 0", a->table), &assignments);
        if (code == SQLITE_OK)
                code = ask(a, sqlite3_mprintf("PRAGMA ignore_check_constraints"), &ignores_checks);
        if (code == SQLITE_OK) {
                code = run(a, sqlite3_mprintf("PRAGMA ignore_check_constraints = 1; UPDATE OR ABORT main.\"%w\" SET %s",
                                              a->table, assignments));
                const int restored = run(a, sqlite3_mprintf("PRAGMA ignore_check_constraints = %s", ignores_checks));
                code = code != SQLITE_OK ? code : restored;
        }
        sqlite3_free(assignments);
        sqlite3_free(ignores_checks);
        return code;
}

/* Gives each value the new type, which the schema already has. The UPDATE finds a row's index entries by the new
 * definition, so the indexes are rebuilt first. A REAL column stores 5.0 as the integer 5, and only its type made that
 * a real again. */
static int convert_values(change *a, const char *old_type) {
        return run(a, sqlite3_mprintf("REINDEX main.\"%w\"; UPDATE OR ABORT main.\"%w\" SET \"%w\" = CASE WHEN "
                                      "typeof(CAST(0 AS %Q)) = 'real' AND typeof(\"%w\") = 'integer' "
                                      "THEN CAST(\"%w\" AS REAL) ELSE \"%w\" END",
                                      a->table, a->table, a->column, old_type, a->column, a->column, a->column));
}

/* Counts the rows without a parent in the tables that reference the column. */
static int count_orphans(change *a, long long *ret_count) {
        char *count;
        const int code = ask(a, sqlite3_mprintf(
                "SELECT count(*) FROM (SELECT DISTINCT s.name FROM main.sqlite_schema s, "
                "pragma_foreign_key_list(s.name, 'main') k WHERE s.type = 'table' AND k.\"table\" = %Q COLLATE NOCASE "
                "AND k.\"to\" = %Q COLLATE NOCASE) child CROSS JOIN pragma_foreign_key_check(child.name, 'main') v "
                "WHERE v.parent = %Q COLLATE NOCASE", a->table, a->column, a->table), &count);
        if (count != NULL)
                *ret_count = strtoll(count, NULL, 10);
        sqlite3_free(count);
        return code;
}

/* Another type or collation changes which values are equal, so a referencing row can lose its parent. */
static int check_children(change *a, long long orphans_before) {
        long long orphans = 0;
        const int code = count_orphans(a, &orphans);
        if (code != SQLITE_OK || orphans <= orphans_before)
                return code;
        return refuse(a, "FOREIGN KEY constraint failed: with the new definition of \"%.100s\", rows that reference it "
                         "would have no parent. Update those rows first", a->column);
}

static int redefine(change *a, rq_bytes sql, const column_facts *before, const column_facts *after) {
        if (before->default_sql == NULL)
                return refuse(a, "ALTER COLUMN can't change a generated column: make a new table, and copy the rows");
        long long orphans = -1;
        int code = a->converts && a->enforces_keys ? count_orphans(a, &orphans) : SQLITE_OK;
        if (code == SQLITE_ERROR) /* "foreign key mismatch": SQLite cannot check that table, before or after */
                code = SQLITE_OK;
        /* ADD COLUMN cannot add a key, so every row stores those. */
        if (code == SQLITE_OK && !before->is_key &&
            (a->converts || strcmp(before->default_sql, after->default_sql) != 0))
                code = store_values(a);
        if (code == SQLITE_OK)
                code = write_schema(a, sql);
        if (code == SQLITE_OK && a->converts)
                code = convert_values(a, before->type);
        return code == SQLITE_OK && orphans >= 0 ? check_children(a, orphans) : code;
}

/* For entries below SQL_RULES_0_7. It misses the rows that predate the column if the default has another value as an
 * expression, as in TEXT DEFAULT 2.50, and it converts the real 5.0 like the integer 5. */
static int redefine_as_0_6(change *a, rq_bytes sql, const column_facts *before) {
        int code = run(a, sqlite3_mprintf("UPDATE OR ABORT main.\"%w\" SET \"%w\" = \"%w\" WHERE \"%w\" IS (%s)",
                                          a->table, a->column, a->column, a->column, before->default_sql ?: "NULL"));
        if (code == SQLITE_OK)
                code = write_schema(a, sql);
        if (code == SQLITE_OK && a->converts)
                code = run(a, sqlite3_mprintf("REINDEX main.\"%w\"; UPDATE OR ABORT main.\"%w\" SET \"%w\" = \"%w\"",
                                              a->table, a->table, a->column, a->column));
        return code;
}

/* A dump of the table could not be loaded with a row that breaks its definition. */
static int check_rows(change *a) {
        char *said;
        int code = ask(a, sqlite3_mprintf("PRAGMA main.quick_check(%Q)", a->table), &said);
        if (code == SQLITE_OK && said != NULL && strcmp(said, "ok") != 0)
                code = refuse(a, "a row breaks the new definition of \"%.100s\": %.200s", a->column, said);
        sqlite3_free(said);
        if (code != SQLITE_OK || !a->enforces_keys)
                return code;
        code = ask(a, sqlite3_mprintf("SELECT 1 FROM pragma_foreign_key_check(%Q, 'main')", a->table), &said);
        if (code == SQLITE_OK && said != NULL)
                code = refuse(a, "a row breaks the new definition of \"%.100s\": FOREIGN KEY constraint failed",
                              a->column);
        sqlite3_free(said);
        return code;
}

static int apply(change *a, rq_bytes create, rq_bytes old, size_t body, const sql_alter *alter) {
        RQ_CLEANUP(free_facts) column_facts before = {0};
        RQ_CLEANUP(free_facts) column_facts after = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        const size_t behind = (size_t) (old.data - create.data) + old.size;
        if (rq_buf_append(&sql, create.data, (size_t) (old.data - create.data)) < 0 ||
            rq_buf_append_bytes(&sql, alter->definition) < 0 ||
            rq_buf_append(&sql, create.data + behind, create.size - behind) < 0)
                return SQLITE_NOMEM;
        int code = learn(a, "main", &before);
        if (code == SQLITE_OK)
                code = compare(a, rq_bytes_of(sql.data + body, sql.size - body), &before, &after);
        if (code != SQLITE_OK)
                return code;
        a->converts = strcasecmp(before.type, after.type) != 0 || strcasecmp(before.collation, after.collation) != 0;
        code = statements_followed_level(a->c->statements) >= SQL_RULES_0_7
                       ? redefine(a, rq_buf_bytes(&sql), &before, &after)
                       : redefine_as_0_6(a, rq_buf_bytes(&sql), &before);
        return code == SQLITE_OK ? check_rows(a) : code;
}

/* Finds the table, and the column in its text. */
static int change_table(change *a, const sql_alter *alter) {
        char *create;
        rq_bytes old;
        size_t body;
        int code = ask(a, sqlite3_mprintf("SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND name = %Q "
                                          "COLLATE NOCASE AND name NOT LIKE 'sqlite\\_%%' ESCAPE '\\'", a->table),
                       &create);
        if (code == SQLITE_OK && create == NULL)
                code = refuse(a, "no such table: %.100s", a->table);
        else if (code == SQLITE_OK && strncasecmp(create, "CREATE VIRTUAL", 14) == 0)
                code = refuse(a, "virtual tables may not be altered");
        else if (code == SQLITE_OK && !sql_alter_find(rq_bytes_text(create), a->column, &old, &body))
                code = refuse(a, "no such column: \"%.100s\"", a->column);
        else if (code == SQLITE_OK)
                code = apply(a, rq_bytes_text(create), old, body, alter);
        sqlite3_free(create);
        return code;
}

/* The rows must fit the new type if a vector index is on the column. */
static int change_table_with_vectors(change *a, const sql_alter *alter) {
        vector_guard *guard = &a->c->vectors;
        vector_guard_begin(guard, VECTOR_WATCH_INDEXES);
        int code = change_table(a, alter);
        if (code != SQLITE_OK) {
                (void) vector_guard_cancel(guard);
                return code;
        }
        code = vector_guard_end(guard);
        if (code != SQLITE_OK)
                (void) refuse(a, "%s", guard->problem);
        return code;
}

static void record(const change *a, const sql_alter *alter) {
        char *text = sqlite3_mprintf("%.*s", (int) alter->text.size, (const char *) alter->text.data);
        capture_schema(a->c->capture, text != NULL ? text : "ALTER TABLE");
        if (a->converts)
                capture_reload(a->c->capture, a->table);
        sqlite3_free(text);
}

static int set(sqlite3 *db, int option, int value) {
        int before = 0;
        (void) sqlite3_db_config(db, option, -1, &before);
        (void) sqlite3_db_config(db, option, value, NULL);
        return before;
}

int alter_column(entry_context *c, const sql_alter *alter, char problem[static ALTER_PROBLEM_BYTES]) {
        RQ_CLEANUP(rq_buf_done) rq_buf table = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf column = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf new_name = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf schema = {0};
        change a = { .c = c, .db = c->db, .problem = problem };
        problem[0] = '\0';
        c->functions.bytes.is_exceeded = false;
        if (sql_alter_name(alter->table, &table) < 0 || sql_alter_name(alter->column, &column) < 0 ||
            sql_alter_name(alter->new_name, &new_name) < 0 || sql_alter_name(alter->schema, &schema) < 0)
                return SQLITE_NOMEM;
        a.table = (const char *) table.data;
        a.column = (const char *) column.data;
        if (schema.size > 1 && strcasecmp((const char *) schema.data, "main") != 0)
                return refuse(&a, "ALTER COLUMN ... TO is not available for temporary tables");
        if (!alter->is_closed)
                return refuse(&a, "the definition of \"%.100s\" isn't that of one column", a.column);
        if (strcasecmp(a.column, (const char *) new_name.data) != 0)
                return refuse(&a, "ALTER COLUMN doesn't rename: ALTER TABLE \"%.100s\" RENAME COLUMN \"%.100s\" TO "
                                  "\"%.100s\"", a.table, a.column, (const char *) new_name.data);
        if (c->capture != NULL) /* rows are written that are as they were */
                capture_attach(c->capture, NULL);
        const int triggers = set(c->db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0);
        a.enforces_keys = set(c->db, SQLITE_DBCONFIG_ENABLE_FKEY, 0) != 0;
        const int64_t changes = sqlite3_total_changes64(c->db);
        write_budget_begin_statement(&c->functions.bytes, c->db);
        int code = change_table_with_vectors(&a, alter);
        write_budget_end_statement(&c->functions.bytes, c->db);
        if (code == SQLITE_TOOBIG && c->functions.bytes.is_exceeded) {
                (void) snprintf(problem, ALTER_PROBLEM_BYTES, "%s", write_budget_text);
                code = SQLITE_FULL;
        }
        c->functions.total_changes_base += sqlite3_total_changes64(c->db) - changes; /* the client hasn't made them */
        (void) set(c->db, SQLITE_DBCONFIG_ENABLE_TRIGGER, triggers);
        (void) set(c->db, SQLITE_DBCONFIG_ENABLE_FKEY, a.enforces_keys);
        if (c->capture != NULL)
                capture_attach(c->capture, c->db);
        if (c->capture != NULL && code == SQLITE_OK)
                record(&a, alter);
        return code;
}

/* --- ADD COLUMN ---------------------------------------------------------------------------- */

/* In a table with rows, SQLite accepts only a constant as the default. So evaluating it changes nothing. */
static int check_default(change *a) {
        char *query = NULL, *rounded = NULL;
        int code = ask(a, sqlite3_mprintf(
                "SELECT format('SELECT v FROM (SELECT CAST((%%s\n) AS NUMERIC) AS v) WHERE typeof(CAST(0 AS %%Q)) = "
                "''real'' AND typeof(v) = ''integer'' AND v <> CAST(v AS REAL)', coalesce(dflt_value, 0), type) "
                "FROM pragma_table_xinfo(%Q) WHERE EXISTS (SELECT 1 FROM \"%w\") ORDER BY cid DESC LIMIT 1",
                a->table, a->table), &query);
        if (query != NULL)
                code = ask(a, query, &rounded);
        if (code == SQLITE_ERROR) /* the default is a bare word, which counts as text */
                code = SQLITE_OK;
        if (rounded != NULL)
                code = refuse(a, "a REAL column cannot store the default %s exactly. Write it as %s.0 to accept "
                                 "rounding, or use an INTEGER column", rounded, rounded);
        sqlite3_free(rounded);
        return code;
}

int alter_check_added_column(entry_context *c, rq_bytes sql, char problem[static ALTER_PROBLEM_BYTES]) {
        RQ_CLEANUP(rq_buf_done) rq_buf table = {0};
        sql_table_change added;
        if (!sql_table_change_read(sql, &added) || added.kind != SQL_ADDS_COLUMN)
                return SQLITE_OK;
        if (sql_alter_name(added.table, &table) < 0)
                return SQLITE_NOMEM;
        return check_default(&(change) { .db = c->db, .problem = problem, .table = (const char *) table.data });
}

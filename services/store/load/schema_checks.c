#include "load/schema_checks.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "core/sql_expressions.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/extensions.h"
#include "sqlite/sqlite_memory.h"
#include "sqlite/vector_functions.h"
#include "storage/view.h"

enum {
        NAME_BYTES       = 64,
        MEMORY_BYTES_MAX = 32 * 1024 * 1024, /* for one object: views of views grow exponentially */
        BUDGET_MS_MIN    = 100,              /* for reading rows, while the database's writes wait */
        BUDGET_MS_MAX    = 2000,
        NS_PER_MS        = 1000 * 1000,
        STEPS_PER_LOOK   = 1000,             /* at the clock */
};

#define AND_OTHERS  " and others"
#define REGEXP_NULL "NULL REGEXP x is 0 in rq, but NULL in sqlite3, Django and Turso Database"
#define ALLOW_NULL  "write v IS NULL OR v REGEXP x"
#define UUID_TEXT   "uuid4() and uuid7() return text in rq, not BLOBs as in Turso Database"
#define UUID_REMEDY "; use a default such as (uuid_blob(uuid7()))"

/* The state of one check. */
typedef struct inspection {
        sqlite3 *db;
        const extensions *extensions;
        uint64_t deadline_ns;
        char found[LOAD_WARNING_BYTES]; /* names, separated by commas */
        size_t found_bytes_max;         /* that the warning has space for */
        bool has_others, gave_up;
        bool null_is_false; /* for on_regexp() */
} inspection;

static void report(inspection *in, const char *name) {
        const size_t size = strlen(in->found), name_size = strlen(name);
        for (const char *p = in->found; (p = strstr(p, name)) != NULL && *p != '\0'; p++)
                if ((p == in->found || p[-1] == ' ') && (p[name_size] == ',' || p[name_size] == '\0'))
                        return;
        in->has_others |= size > 0 && size + sizeof ", " + name_size > in->found_bytes_max;
        if (!in->has_others)
                (void) snprintf(in->found + size, in->found_bytes_max - size, "%s%s", size > 0 ? ", " : "", name);
}

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }
static void free_sql(char **sql) { sqlite3_free(*sql); }

static int on_progress(void *arg) {
        const inspection *in = arg;
        return rq_clock_mono_ns() > in->deadline_ns;
}

/* Takes the SQL, which may be NULL. Returns the code of the first step. After the deadline, only short statements
 * finish. */
static int run(inspection *in, char *take_sql) {
        RQ_CLEANUP(free_sql) char *sql = take_sql;
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        int code = sql != NULL ? sqlite3_prepare_v2(in->db, sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        sqlite3_progress_handler(in->db, STEPS_PER_LOOK, on_progress, in);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        sqlite3_progress_handler(in->db, 0, NULL, NULL);
        return code & 0xff;
}

/* Returns the text that a query with one parameter yields, or NULL. */
static char *ask_about(sqlite3 *db, const char *parameter, const char *sql) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        const bool has_text = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL) == SQLITE_OK &&
                              sqlite3_bind_text(stmt, 1, parameter, -1, SQLITE_STATIC) == SQLITE_OK &&
                              sqlite3_step(stmt) == SQLITE_ROW && sqlite3_column_type(stmt, 0) == SQLITE_TEXT;
        return has_text ? sqlite3_mprintf("%s", sqlite3_column_text(stmt, 0)) : NULL;
}

/* --- functions that rq lacks ------------------------------------------------------- */

static void never_called(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) context;
        (void) count;
        (void) values;
}

/* SQLite reports one function at a time, so each one gets a placeholder before the next attempt. */
static void compile(inspection *in, const char *format, const char *table, const char *columns) {
        RQ_CLEANUP(free_sql) char *sql = sqlite3_mprintf(format, table, columns);
        char name[NAME_BYTES], call[NAME_BYTES + 2];
        while (sql != NULL && !in->has_others && !in->gave_up) {
                sqlite3_stmt *stmt = NULL;
                in->gave_up = sqlite3_prepare_v2(in->db, sql, -1, &stmt, NULL) == SQLITE_NOMEM;
                (void) sqlite3_finalize(stmt);
                const char *error = sqlite3_errmsg(in->db);
                if (sscanf(error, "no such function: %63[^(]", name) != 1 &&
                    sscanf(error, "unknown function: %63[^(]", name) != 1)
                        break;
                const size_t size = strlen(in->found);
                (void) sqlite3_create_function_v2(in->db, name, -1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, NULL,
                                                  never_called, NULL, NULL, NULL);
                (void) snprintf(call, sizeof call, "%s()", name);
                report(in, call);
                if (strlen(in->found) == size) /* the placeholder has not helped */
                        break;
        }
}

/* SQLite accepts unknown functions in defaults, triggers and views, and fails only when they are used. Together, these
 * statements compile every expression and trigger of a table or view. */
static void inspect_calls(inspection *in, const char *table, const char *unused) {
        static const char sql[] = "SELECT group_concat(printf('\"%w\" = NULL', name)) FROM pragma_table_info(?1)";
        (void) unused;
        compile(in, "SELECT * FROM \"%w\"", table, NULL);
        compile(in, "INSERT INTO \"%w\" DEFAULT VALUES", table, NULL);
        compile(in, "DELETE FROM \"%w\"", table, NULL);
        RQ_CLEANUP(free_sql) char *columns = in->gave_up ? NULL : ask_about(in->db, table, sql);
        if (columns != NULL)
                compile(in, "UPDATE \"%w\" SET %s", table, columns);
}

/* --- functions of extensions ------------------------------------------------------- */

static void inspect_extension_calls(inspection *in, const char *unused, const char *sql) {
        const char *function, *file;
        char call[LOAD_WARNING_BYTES];
        (void) unused;
        for (size_t at = 0; extensions_next_refused(in->extensions, &at, &function, &file);) {
                if (!sql_expressions_call(rq_bytes_text(sql), function))
                        continue;
                (void) snprintf(call, sizeof call, "%s() of %s", function, file);
                report(in, call);
        }
}

/* --- UUIDs as BLOBs ---------------------------------------------------------------- */

static void inspect_uuid_defaults(inspection *in, const char *table, const char *unused) {
        static const char sql[] = "SELECT name, type LIKE '%BLOB%', rtrim(substr(call, 1, instr(call, '(') - 1)) FROM "
                                  "(SELECT *, ltrim(lower(dflt_value), '( ') AS call FROM pragma_table_info(?1))";
        RQ_CLEANUP(finalize) sqlite3_stmt *columns = NULL;
        char name[LOAD_WARNING_BYTES];
        (void) unused;
        if (sqlite3_prepare_v2(in->db, sql, -1, &columns, NULL) != SQLITE_OK ||
            sqlite3_bind_text(columns, 1, table, -1, SQLITE_STATIC) != SQLITE_OK)
                return;
        while (sqlite3_step(columns) == SQLITE_ROW) {
                const char *column = (const char *) sqlite3_column_text(columns, 0),
                           *function = (const char *) sqlite3_column_text(columns, 2) ?: "";
                if (column == NULL || !bundled_functions_have(function, in->extensions) ||
                    (strcmp(function, "uuid") != 0 && strcmp(function, "uuid4") != 0 && strcmp(function, "uuid7") != 0))
                        continue;
                if (sqlite3_column_int(columns, 1) == 0 &&
                    run(in, sqlite3_mprintf("SELECT 1 FROM (SELECT \"%w\" AS id FROM \"%w\" LIMIT 100) "
                                            "WHERE typeof(id) = 'blob'", column, table)) != SQLITE_ROW)
                        continue;
                (void) snprintf(name, sizeof name, "%s.%s", table, column);
                report(in, name);
        }
}

/* --- REGEXP and NULL --------------------------------------------------------------- */

/* Stands in for REGEXP. Every text matches, and NULL has the result of either engine. */
static void on_regexp(sqlite3_context *context, int count, sqlite3_value **values) {
        const inspection *in = sqlite3_user_data(context);
        rq_assert(count == 2);
        const bool has_null =
                sqlite3_value_type(values[0]) == SQLITE_NULL || sqlite3_value_type(values[1]) == SQLITE_NULL;
        if (!has_null || in->null_is_false)
                sqlite3_result_int(context, !has_null);
}

/* Evaluates each CHECK, or each generated column, in both ways, for a row that has NULL wherever it may. */
static void inspect_regexp_null(inspection *in, const char *table, const char *sql, bool of_checks) {
        static const char row_sql[] = "SELECT group_concat(printf('%s AS \"%w\"', iif(\"notnull\" OR pk, '1', 'NULL'), "
                                      "name)) FROM pragma_table_xinfo(?1)";
        RQ_CLEANUP(free_sql) char *row = ask_about(in->db, table, row_sql);
        sql_expression e;
        for (size_t at = 0; row != NULL && sql_expressions_next_regexp(rq_bytes_text(sql), &at, &e);) {
                if (e.is_check != of_checks)
                        continue;
                int codes[2];
                for (int i = 0; i < 2; i++) {
                        in->null_is_false = i == 1;
                        codes[i] = run(in, sqlite3_mprintf("SELECT 1 FROM (SELECT %s) AS \"%w\" WHERE %.*s IS %s", row,
                                                           table, (int) e.text.size, (const char *) e.text.data,
                                                           e.is_check ? "FALSE" : "NULL"));
                }
                if (codes[0] != codes[1] && (!of_checks || codes[1] == SQLITE_ROW))
                        report(in, table);
        }
}

static void inspect_regexp_checks(inspection *in, const char *table, const char *sql) {
        inspect_regexp_null(in, table, sql, true);
}

static void inspect_regexp_columns(inspection *in, const char *table, const char *sql) {
        inspect_regexp_null(in, table, sql, false);
}

/* False: an extension's REGEXP applies, or memory is out. */
static bool replace_regexp(inspection *in) {
        static const char *const names[] = { "regexp", "regexp_like" };
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                if (!bundled_functions_have(names[i], in->extensions) ||
                    sqlite3_create_function_v2(in->db, names[i], 2, SQLITE_UTF8, in, on_regexp, NULL, NULL, NULL) !=
                            SQLITE_OK)
                        return false;
        return true;
}

/* --- all checks -------------------------------------------------------------------- */

typedef struct schema_check {
        const char *objects;             /* a condition on sqlite_schema AS s */
        bool (*prepare)(inspection *in); /* may be NULL. False: the check doesn't apply */
        void (*inspect)(inspection *in, const char *name, const char *sql);
        const char *before, *after;      /* the warning, around the reported names */
} schema_check;

/* The check that reads rows comes first, because the last three replace functions of the connection. */
static const schema_check checks[] = {
        { .objects = "type = 'table' AND rootpage > 0 AND sql LIKE '%uuid%'",
          .inspect = inspect_uuid_defaults,
          .before = UUID_TEXT ", so new rows get text in ",
          .after = UUID_REMEDY },
        { .objects = "type IN ('table', 'trigger') AND sql NOT LIKE 'CREATE VIRTUAL%'",
          .inspect = inspect_extension_calls,
          .before = "the schema calls nondeterministic extension functions, which fail in writes: ",
          .after = "; replace them, or remove an extension that hides a built-in function" },
        { .objects = "type = 'view' OR (type = 'table' AND rootpage > 0)",
          .inspect = inspect_calls,
          .before = "the schema calls functions that rq lacks: ",
          .after = "; replace them, or add an extension" },
        { .objects = "type = 'table' AND rootpage > 0 AND sql LIKE '%regexp%'",
          .prepare = replace_regexp,
          .inspect = inspect_regexp_checks,
          .before = REGEXP_NULL ", so rows with NULL will be rejected by a CHECK of ",
          .after = "; " ALLOW_NULL },
        { .objects = "type = 'table' AND rootpage > 0 AND sql LIKE '%regexp%'",
          .prepare = replace_regexp,
          .inspect = inspect_regexp_columns,
          .before = REGEXP_NULL ", which changes a generated column of ",
          .after = "; write iif(v IS NULL, NULL, v REGEXP x)" },
};

static void run_check(inspection *in, const schema_check *check, load_warnings *warnings) {
        RQ_CLEANUP(free_sql) char *sql = sqlite3_mprintf("SELECT name, sql FROM sqlite_schema AS s WHERE %s",
                                                         check->objects);
        RQ_CLEANUP(rq_buf_done) rq_buf objects = {0};
        sqlite3_stmt *stmt = NULL;
        const size_t fixed_bytes = strlen(check->before) + strlen(AND_OTHERS) + strlen(check->after);
        rq_assert(fixed_bytes < LOAD_WARNING_BYTES);
        *in = (inspection) { .db = in->db, .extensions = in->extensions, .deadline_ns = in->deadline_ns,
                             .found_bytes_max = LOAD_WARNING_BYTES - fixed_bytes };
        /* The list is read first, because a new function would end a running query. */
        rq_err r = sql != NULL && sqlite3_prepare_v2(in->db, sql, -1, &stmt, NULL) == SQLITE_OK ? RQ_OK : RQ_ENOMEM;
        while (r >= 0 && sqlite3_step(stmt) == SQLITE_ROW) {
                for (int i = 0; i < 2 && r >= 0; i++) {
                        const char *text = (const char *) sqlite3_column_text(stmt, i) ?: "";
                        r = rq_buf_append(&objects, text, strlen(text) + 1);
                }
        }
        (void) sqlite3_finalize(stmt);
        if (r < 0 || (check->prepare != NULL && !check->prepare(in)))
                return;
        for (size_t at = 0; at < objects.size && !in->has_others && !in->gave_up;) {
                const char *name = (const char *) objects.data + at, *text = name + strlen(name) + 1;
                sqlite_memory_limit(MEMORY_BYTES_MAX);
                check->inspect(in, name, text);
                sqlite_memory_limit(0);
                at += strlen(name) + strlen(text) + 2;
        }
        if (in->found[0] != '\0')
                load_warn(warnings, "%s%s%s%s", check->before, in->found, in->has_others ? AND_OTHERS : "",
                          check->after);
}

static void run_checks(sqlite3 *db, const extensions *e, uint64_t budget_ms, load_warnings *warnings) {
        inspection in = { .db = db, .extensions = e, .deadline_ns = rq_clock_mono_ns() + budget_ms * NS_PER_MS };
        if (bundled_functions_install(db, e) < 0 || vector_functions_install(db) < 0)
                return;
        for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++)
                run_check(&in, &checks[i], warnings);
}

void schema_checks_of_file(files *f, const char *path, load_warnings *warnings) {
        sqlite3 *db = NULL;
        if (sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL) == SQLITE_OK &&
            extensions_load(files_extensions(f), db) >= 0)
                run_checks(db, files_extensions(f), BUDGET_MS_MAX, warnings);
        (void) sqlite3_close(db);
}

/* A small migration of a large database gets little time. */
void schema_checks_of_sql(files *f, uint64_t load_ns, load_warnings *warnings) {
        const uint64_t budget_ms = BUDGET_MS_MIN + load_ns / NS_PER_MS;
        view *copy;
        if (view_new(f, &copy) < 0)
                return;
        run_checks(view_connection(copy), files_extensions(f), budget_ms < BUDGET_MS_MAX ? budget_ms : BUDGET_MS_MAX,
                   warnings);
        (void) view_free(copy);
}

/* Whether a constraint of this name uses REGEXP. */
static bool is_regexp_constraint(sqlite3 *db, rq_bytes name) {
        static const char query[] = "SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND sql LIKE '%regexp%'";
        const size_t reach = name.size + sizeof "\" CHECK   "; /* from the name to its expression */
        RQ_CLEANUP(finalize) sqlite3_stmt *tables = NULL;
        sql_expression e;
        if (sqlite3_prepare_v2(db, query, -1, &tables, NULL) != SQLITE_OK)
                return false;
        while (sqlite3_step(tables) == SQLITE_ROW) {
                const rq_bytes sql = rq_bytes_text((const char *) sqlite3_column_text(tables, 0) ?: "");
                for (size_t at = 0; sql_expressions_next_regexp(sql, &at, &e);) {
                        const size_t offset = (size_t) (e.text.data - sql.data), size = offset < reach ? offset : reach;
                        if (e.is_check && memmem(e.text.data - size, size, name.data, name.size) != NULL)
                                return true;
                }
        }
        return false;
}

/* Whether the error is about text in a BLOB column of a STRICT table, and that table or the statement makes UUIDs. */
static bool is_uuid_in_blob(sqlite3 *db, const char *error) {
        static const char query[] = "SELECT name FROM main.sqlite_schema WHERE type = 'table' AND "
                                    "instr(?1, 'cannot store TEXT value in BLOB column ' || name || '.') AND "
                                    "replace(lower(sql || ?1), 'uuid_blob(uuid', '') GLOB '*uuid[47(][()]*'";
        RQ_CLEANUP(free_sql) char *found = ask_about(db, error, query);
        return found != NULL;
}

void schema_checks_explain(sqlite3 *db, const char *error, load_warnings *warnings) {
        static const char failed[] = "CHECK constraint failed: ";
        const char *check = strstr(error, failed);
        if (is_uuid_in_blob(db, error))
                load_warn(warnings, UUID_TEXT UUID_REMEDY);
        if (check == NULL)
                return;
        check += strlen(failed); /* its name, or else its expression */
        const rq_bytes name = rq_bytes_of(check, (size_t) ((strstr(check, ", in: ") ?: strchr(check, '\0')) - check));
        if (strcasestr(check, "regexp") != NULL || is_regexp_constraint(db, name))
                load_warn(warnings, REGEXP_NULL ", so rows with NULL will be rejected; to allow them, " ALLOW_NULL);
}

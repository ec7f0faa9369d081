#include "sqlite/authorizer.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "core/allowed.h"
#include "core/pragmas.h"
#include "record.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/extensions.h"
#include "sqlite/sqlite_uses.h"

static const char temp_refused[] = "temporary tables, views, triggers and indexes last until their request ends: send "
                                   "them to /db/request, with the statements that use them, or in a session";
static const char nothing[] = "PRAGMA rq_nothing"; /* SQLite doesn't know it, and does nothing */

__attribute__((format(printf, 2, 3)))
static int refuse(authorizer *a, const char *format, ...) {
        if (!a->refused) {
                va_list args;
                va_start(args, format);
                (void) vsnprintf(a->refusal, sizeof a->refusal, format, args);
                va_end(args);
        }
        a->refused = true;
        return SQLITE_DENY;
}

static bool is_schema_table(const char *table) {
        return strncasecmp(table, "sqlite_", 7) == 0 && strcasecmp(table, "sqlite_sequence") != 0;
}

static bool is_answers(const char *table) { return strncasecmp(table, "sqlite_rq", 9) == 0; }

static bool is_temp(const char *schema) { return schema != NULL && strcasecmp(schema, "temp") == 0; }

/* Judges the use of the schema temp, whose tables belong to the request (applier_entry.c). */
static int on_temporary(authorizer *a, bool makes) {
        a->needs_view = a->rules == STATEMENTS_READER;
        if (a->rules == STATEMENTS_READER || a->level < SQL_RULES_0_2)
                return refuse(a, "%s", temp_refused);
        a->seen.writes_temporary = a->seen.ddl = true;
        a->seen.makes_temporary |= makes;
        return SQLITE_OK;
}

/* Judges a change of rows. SQLite doesn't report CREATE TRIGGER temp.x as a temporary trigger, but
 * it reports the write to that schema. ALTER TABLE updates that schema, too, for objects that could
 * depend on the table. */
static int on_change(authorizer *a, bool insert, const char *table, const char *schema, const char *trigger) {
        if (a->level >= SQL_RULES_0_2 && is_answers(table))
                return refuse(a, "%s is the node's own: it has the answers to writes with an Idempotency-Key", table);
        if (a->level >= SQL_RULES_0_2 && is_temp(schema)) {
                a->seen.writes_temporary |= insert || !is_schema_table(table);
                a->seen.makes_temporary |= insert && is_schema_table(table);
        }
        if (strncasecmp(table, "sqlite_stat", 11) == 0)
                a->seen.writes_statistics = true;
        if (trigger == NULL && !is_schema_table(table)) {
                a->seen.changes = true;
                a->seen.inserts |= insert;
        }
        return SQLITE_OK;
}

/* Judges a pragma in a write, by the rules of version 0.1. */
static int on_pragma_1(authorizer *a, const char *name, const char *value) {
        switch (pragma_first(name)) {
        case FIRST_STORES:
        case FIRST_READS_NAMED:
                return SQLITE_OK;
        case FIRST_READS:
                if (value == NULL)
                        return SQLITE_OK;
                return refuse(a, "PRAGMA %s can't be set", name);
        case FIRST_FOREIGN_KEYS:
                if (value == NULL)
                        return SQLITE_OK;
                bool on = strcasecmp(value, "on") == 0 || strcasecmp(value, "true") == 0 ||
                          strcasecmp(value, "yes") == 0 || strcmp(value, "1") == 0;
                if (on == a->foreign_keys)
                        return SQLITE_OK;
                return refuse(a,
                              "PRAGMA foreign_keys is fixed when a cluster is founded, and this one was %s -fk: found "
                              "another one %s it and load the data there (/db/backup, /db/load)",
                              on ? "without" : "with", on ? "with" : "without");
        case FIRST_REFUSED:
                break;
        }
        if (strcasecmp(name, "defer_foreign_keys") == 0)
                return refuse(a, "PRAGMA defer_foreign_keys is not available: declare the constraint DEFERRABLE "
                                 "INITIALLY DEFERRED");
        if (strcasecmp(name, "writable_schema") == 0) /* sqlite3 writes this into its dumps before virtual tables */
                return refuse(a, "PRAGMA writable_schema is not available in a write: instead of a dump with virtual "
                                 "tables (FTS, R-Tree) load the database file itself");
        return refuse(a, "PRAGMA %s is not available in a write: it is not replicated", name);
}

static int on_pragma(authorizer *a, const char *name, const char *value, const char *schema) {
        const bool reads = a->rules == STATEMENTS_READER;
        if (a->level < SQL_RULES_0_2)
                return on_pragma_1(a, name, value);
        pragma_verdict verdict = pragma_judge(name, value, reads, a->foreign_keys, a->followed_level);
        if (!a->seen.asks_pragma) /* later ones are those of virtual tables */
                a->seen.check = pragma_commit_check(name);
        a->seen.asks_pragma = true;
        a->needs_view = reads && (a->has_settings || verdict.act == PRAGMA_DENY) &&
                        verdict.setting != SETTING_DEFER_FOREIGN_KEYS &&
                        pragma_judge(name, value, false, a->foreign_keys, a->followed_level).act == PRAGMA_SET;
        if (a->needs_view && a->has_settings)
                return refuse(a, "PRAGMA %s=%.20s changes the session, which only who may write can do", name, value);
        switch (verdict.act) {
        case PRAGMA_RUN:
                if (!reads && value != NULL && is_temp(schema) && pragma_first(name) == FIRST_STORES)
                        return on_temporary(a, true);
                a->seen.sets_header = value != NULL && pragma_first(name) == FIRST_STORES;
                a->seen.asks_journal_mode = value == NULL && strcasecmp(name, "journal_mode") == 0;
                return SQLITE_OK;
        case PRAGMA_DENY:
                a->is_write = verdict.is_write;
                return refuse(a, "%s", verdict.text);
        case PRAGMA_SET:
                a->seen.setting = verdict.setting;
                a->seen.setting_on = verdict.on;
                (void) strcpy(a->seen.instead, nothing);
                break;
        case PRAGMA_PASS:
                (void) strcpy(a->seen.instead, verdict.text[0] != '\0' ? verdict.text : nothing);
                break;
        }
        return SQLITE_IGNORE;
}

/* Whether this is a function that SQLite has for ALTER TABLE, and that nobody else can call. */
static bool is_of_alter(const char *name) {
        return strncasecmp(name, "sqlite_", 7) == 0 && allowed_alter_function(name);
}

static int on_function(authorizer *a, const char *name) {
        if (a->rules == STATEMENTS_READER) {
                a->seen.lengthy |= !allowed_brief_function(name);
                if (strcasecmp(name, "load_extension") == 0 || strcasecmp(name, "fts3_tokenizer") == 0)
                        return refuse(a, "function %s is not available", name);
                return SQLITE_OK;
        }
        a->seen.calls = true;
        a->seen.may_flush |= a->allows_local && strcasecmp(name, "optimize") == 0;
        a->seen.uses_changes |= strcasecmp(name, "changes") == 0;
        /* A quick step can interrupt the others, but neither an extension nor the compiler of patterns. */
        const bool is_extension = extensions_has(a->extensions, name, a->level);
        a->seen.lengthy |= is_extension || strncasecmp(name, "regexp", 6) == 0;
        if (allowed_function(name) || is_extension ||
            (a->level >= SQL_RULES_0_2 && is_of_alter(name)) || bundled_functions_have(name, a->extensions))
                return SQLITE_OK;
        const bool is_vector = allowed_is_vector_function(name);
        if (is_vector || allowed_is_newer_function(name)) {
                if (a->level >= (is_vector ? SQL_RULES_0_3 : SQL_RULES_0_2))
                        return SQLITE_OK;
                a->missing = true; /* as the older version failed, before it asked */
                return refuse(a, "no such function: %s, until all nodes of the cluster have version %s", name,
                              is_vector ? "0.3" : "0.2");
        }
        const bool is_private = extensions_define(a->extensions, name),
                   is_local = is_private || allowed_is_local_function(name);
        if (is_local && a->allows_local) {
                a->seen.is_private |= is_private;
                return SQLITE_OK;
        }
        a->needs_local = is_local;
        return refuse(a, "function %s is not available in a write: its result may differ between nodes", name);
}

/* pragma_optimize would run ANALYZE. */
static bool only_shows(const char *pragma) {
        return pragma_judge(pragma, NULL, false, false, RECORD_FEATURE_LEVEL).act == PRAGMA_RUN;
}

static bool is_local_in_write(const authorizer *a, const char *table) {
        if (a->rules != STATEMENTS_WRITER || strncasecmp(table, "pragma_", 7) != 0)
                return false;
        if (a->allows_local && only_shows(table + 7))
                return false;
        const pragma_of_first how = pragma_first(table + 7);
        return how != FIRST_READS_NAMED && how != FIRST_STORES;
}

/* The same where older levels didn't look. A user's own table may begin with pragma_, too. */
static bool is_local_pragma(const authorizer *a, const char *table) {
        return a->level >= SQL_RULES_0_5 && is_local_in_write(a, table) && pragma_is_known(table + 7);
}

static int on_read(authorizer *a, const char *table) {
        if (strcasecmp(table, "sqlite_dbpage") == 0) {
                a->missing = true;
                return refuse(a, "no such table: %s", table);
        }
        const bool is_pragma = strncasecmp(table, "pragma_", 7) == 0;
        a->seen.reads_schema |= is_pragma ? pragma_commit_check(table + 7) != COMMIT_CHECKS_NOTHING
                                          : is_schema_table(table);
        a->seen.finds_tables |= is_pragma || strcasecmp(table, "vector_top_k") == 0;
        if (strcasecmp(table, "vector_top_k") == 0) {
                a->seen.lengthy = true;
                a->missing = a->rules == STATEMENTS_WRITER && a->level < SQL_RULES_0_3;
                return a->missing ? refuse(a, "no such table: %s, until all nodes of the cluster have version 0.3",
                                           table)
                                  : SQLITE_OK;
        }
        a->seen.lengthy |= extensions_module(a->extensions, table) != EXTENSION_MODULE_NONE;
        if (a->restricted && is_answers(table))
                return refuse(a, "not authorized: %s holds the results of all users' writes, and no privilege allows "
                              "reading it", table);
        /* A refused read is retried through the log. There the message must not depend on the user. */
        if (a->rules == STATEMENTS_WRITER && a->level >= SQL_RULES_0_4 && is_answers(table))
                return refuse(a, "reading %s needs the permission backup, and is not allowed in a write or a "
                              "transaction", table);
        if (a->rules == STATEMENTS_WRITER && a->level >= SQL_RULES_0_2 && is_answers(table))
                return refuse(a, "%s can't be read in a write: words of errors may differ between nodes", table);
        if (a->hides_answers && is_answers(table))
                return refuse(a, "%s holds the results of all users' writes: reading it needs the permission backup",
                              table);
        a->seen.reads_answers |= is_answers(table);
        if (a->rules == STATEMENTS_WRITER && a->level < SQL_RULES_0_2 &&
            extensions_module(a->extensions, table) != EXTENSION_MODULE_NONE) {
                a->missing = true; /* as version 0.1 answered */
                return refuse(a, "no such table: %s", table);
        }
        if (!is_local_in_write(a, table))
                return SQLITE_OK;
        a->needs_local = only_shows(table + 7);
        return refuse(a, "%s is not available in a write: its content may differ between nodes", table);
}

/* Notes what a local statement reads. For other statements, a private writer hides the modules that the real one
 * lacks. flags: of the use. */
static int on_local_read(authorizer *a, const char *table, int flags) {
        const bool is_function = (flags & USE_EPONYMOUS) != 0,
                   is_private = is_function && (strcasecmp(table, "dbstat") == 0 ||
                                                extensions_module(a->extensions, table) == EXTENSION_MODULE_LOCAL);
        if (is_private && !a->allows_local) {
                a->missing = a->needs_local = true;
                return refuse(a, "no such table: %s", table);
        }
        if (!a->allows_local)
                return SQLITE_OK;
        const bool is_passive = is_private || (is_function && (strncasecmp(table, "json", 4) == 0 ||
                                                               (strncasecmp(table, "pragma_", 7) == 0 &&
                                                                strcasestr(table, "_check") == NULL)));
        a->seen.is_private |= is_private;
        a->seen.may_flush |= (is_function || (flags & USE_VIRTUAL) != 0) && !is_passive;
        a->seen.reads_rows |= !is_passive && (flags & USE_VIEW) == 0 && !is_schema_table(table);
        return SQLITE_OK;
}

static int on_create_virtual(authorizer *a, const char *module) {
        if (a->rules == STATEMENTS_WRITER && a->level < SQL_RULES_0_2 && strcasecmp(module, "geopoly") == 0) {
                a->missing = true; /* as version 0.1 answered */
                return refuse(a, "no such module: %s", module);
        }
        if (a->rules == STATEMENTS_WRITER && !allowed_module(module)) {
                extension_module found = a->level < SQL_RULES_0_2 ? EXTENSION_MODULE_NONE
                                                                : extensions_module(a->extensions, module);
                if (found == EXTENSION_MODULE_LOCAL)
                        return refuse(a,
                                      "virtual table module %s is not available in a write: it shows files of one node",
                                      module);
                if (found == EXTENSION_MODULE_NONE)
                        return refuse(a, "virtual table module %s is not available", module);
        }
        a->seen.ddl = true;
        return SQLITE_OK;
}

/* Notes a savepoint. The statement itself is never run, since the connection has savepoints of
 * ours. */
static int on_savepoint(authorizer *a, const char *word, const char *name) {
        if (strlen(name) > SAVEPOINT_NAME_MAX)
                return refuse(a, "the name of a savepoint is longer than %d bytes", SAVEPOINT_NAME_MAX);
        a->seen.control = strcmp(word, "BEGIN") == 0 ? CONTROL_SAVEPOINT :
                          strcmp(word, "RELEASE") == 0 ? CONTROL_RELEASE : CONTROL_ROLLBACK_TO;
        (void) strcpy(a->seen.savepoint, name);
        return SQLITE_OK;
}

/* Whether a statement reads a page number, sqlite_schema.rootpage (hazard 11). Statements that
 * store something, or could fail by it, read NULL instead. That also holds when SQLite itself
 * prepares a statement anew. SQLite needs the real number only to drop a table. Then it uses an
 * UPDATE of this column, which nobody else can do. A local statement sees it, since dbstat finds the tables by it. */
static bool is_page_number(authorizer *a, int action, const char *table, const char *column) {
        const bool is_it = (action == SQLITE_READ || action == SQLITE_UPDATE) && column != NULL &&
                           strcasecmp(column, "rootpage") == 0 && is_schema_table(table);
        const bool is_own = a->moves_page;
        a->moves_page = is_it && action == SQLITE_UPDATE;
        a->seen.reads_page |= is_it;
        return is_it && action == SQLITE_READ && !is_own && !a->shows_pages && !a->allows_local &&
               a->rules == STATEMENTS_WRITER && a->level >= SQL_RULES_0_2;
}

/* SQLite's estimates depend on what was dropped. And whenever it parses a CREATE INDEX, it raises its estimate of a
 * small table: also if the statement fails, and for each index that an ALTER TABLE looks at. */
static void note_skew(authorizer *a, int action, const char *name) {
        const bool drops = action == SQLITE_DROP_INDEX || action == SQLITE_DROP_TABLE || action == SQLITE_DROP_VIEW ||
                           action == SQLITE_DROP_VTABLE;
        const bool parses_index = action == SQLITE_ALTER_TABLE ||
                                  (action == SQLITE_CREATE_INDEX && strncmp(name, "sqlite_autoindex_", 17) != 0);
        if (drops || (parses_index && a->level >= SQL_RULES_0_3))
                a->seen.skews = a->skewed = true;
}

/* A running statement could reach a table that on_read() refuses: through a view that was redefined after the statement
 * was cached, or as the content of a full-text table. */
static bool is_indirect_private_read(const authorizer *a, int action, const char *table) {
        if (action != SQLITE_READ || !a->running || a->level < SQL_RULES_0_4)
                return false;
        return strcasecmp(table, "sqlite_dbpage") == 0 || (is_answers(table) && !a->running_reads_answers) ||
               is_local_pragma(a, table);
}

static int authorize(void *arg, int action, const char *first, const char *second, const char *schema,
                     const char *trigger) {
        authorizer *a = arg;
        if (is_page_number(a, action, first, second))
                return SQLITE_IGNORE;
        /* This is the store's own transaction control, which SQLite prepares anew after a change of the schema, or a
         * statement that a virtual table runs for itself. */
        if (!a->preparing)
                return is_indirect_private_read(a, action, first) ? SQLITE_DENY : SQLITE_OK;
        switch (action) {
        case SQLITE_TRANSACTION:
                a->seen.control = strcmp(first, "BEGIN") == 0    ? CONTROL_BEGIN
                                  : strcmp(first, "COMMIT") == 0 ? CONTROL_COMMIT
                                                                 : CONTROL_ROLLBACK;
                return SQLITE_OK;
        case SQLITE_SAVEPOINT:
                return on_savepoint(a, first, second);
        case SQLITE_ATTACH:
                return refuse(a, "ATTACH is not available: query each database at its own URL");
        case SQLITE_DETACH:
                return refuse(a, "DETACH is not available: no database can be attached");
        case SQLITE_CREATE_TEMP_INDEX:
        case SQLITE_CREATE_TEMP_TABLE:
        case SQLITE_CREATE_TEMP_TRIGGER:
        case SQLITE_CREATE_TEMP_VIEW:
                return on_temporary(a, true);
        case SQLITE_DROP_TEMP_INDEX:
        case SQLITE_DROP_TEMP_TABLE:
        case SQLITE_DROP_TEMP_TRIGGER:
        case SQLITE_DROP_TEMP_VIEW:
                return on_temporary(a, false);
        case SQLITE_CREATE_VTABLE:
                if (is_temp(schema) && on_temporary(a, true) != SQLITE_OK)
                        return SQLITE_DENY;
                return on_create_virtual(a, second);
        case SQLITE_ANALYZE:
                if (a->level >= SQL_RULES_0_2 && is_temp(schema) && on_temporary(a, false) != SQLITE_OK)
                        return SQLITE_DENY;
                a->seen.analyzes = true;
                a->seen.ddl = true;
                return SQLITE_OK;
        case SQLITE_ALTER_TABLE:
                if (a->level >= SQL_RULES_0_2 && is_temp(first))
                        return on_temporary(a, false);
                a->seen.ddl = true;
                note_skew(a, action, first);
                return SQLITE_OK;
        case SQLITE_CREATE_INDEX:
        case SQLITE_CREATE_TABLE:
        case SQLITE_CREATE_TRIGGER:
        case SQLITE_CREATE_VIEW:
        case SQLITE_DROP_INDEX:
        case SQLITE_DROP_TABLE:
        case SQLITE_DROP_TRIGGER:
        case SQLITE_DROP_VIEW:
        case SQLITE_DROP_VTABLE:
        case SQLITE_REINDEX:
                if (is_temp(schema))
                        return on_temporary(a, action != SQLITE_DROP_INDEX && action != SQLITE_DROP_TABLE);
                a->seen.ddl = true;
                note_skew(a, action, first);
                return SQLITE_OK;
        case SQLITE_INSERT:
        case SQLITE_UPDATE:
        case SQLITE_DELETE:
                return on_change(a, action == SQLITE_INSERT, first, schema, trigger);
        case SQLITE_PRAGMA:
                return on_pragma(a, first, second, schema);
        case SQLITE_FUNCTION:
                return on_function(a, second);
        case SQLITE_READ:
                return on_read(a, first);
        case SQLITE_SELECT:
        case SQLITE_RECURSIVE:
                return SQLITE_OK;
        default:
                return refuse(a, "not available");
        }
}

/* authorize() doesn't hear of a table that is copied in bulk, or only joined by NATURAL or USING. */
static int on_use(void *arg, int use, const char *name, const char *second, int flags) {
        authorizer *a = arg;
        const bool guards = a->level >= SQL_RULES_0_5 || a->restricted;
        if (guards && !a->preparing && use == USE_READ && is_indirect_private_read(a, SQLITE_READ, name))
                return SQLITE_DENY;
        if (!a->preparing) /* SQLite prepares a statement again if its plan depends on a parameter */
                return a->running && a->running_has_barriers && needs_is_view_read(use, flags) ? USE_BARRIER
                                                                                               : SQLITE_OK;
        if (guards) {
                if ((use == USE_UPDATE || use == USE_DELETE) && is_answers(name)) /* this message comes first */
                        (void) on_change(a, false, name, NULL, NULL);
                if (use == USE_READ &&
                    (is_answers(name) || strcasecmp(name, "sqlite_dbpage") == 0 || is_local_pragma(a, name)) &&
                    on_read(a, name) != SQLITE_OK)
                        return SQLITE_DENY;
        }
        if (use == USE_READ && a->rules == STATEMENTS_WRITER && on_local_read(a, name, flags) != SQLITE_OK)
                return SQLITE_DENY;
        return a->restricted ? needs_note(&a->recorder, use, name, second, flags) : SQLITE_OK;
}

rq_err authorizer_init(authorizer *a, sqlite3 *db, statements_rules rules, const extensions *e) {
        int on = 0;
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &on);
        /* A virtual table whose module isn't listed can't even be made. */
        if (sqlite3_drop_modules(db, extensions_kept_modules(e, rules != STATEMENTS_WRITER)) != SQLITE_OK)
                return RQ_ENOMEM;
        if (rules == STATEMENTS_PRIVATE_WRITER) {
                (void) sqlite3_create_module(db, "sqlite_dbpage", NULL, NULL);
                rules = STATEMENTS_WRITER;
        }
        *a = (authorizer) { .rules = rules, .level = RECORD_FEATURE_LEVEL, .followed_level = RECORD_FEATURE_LEVEL,
                            .recorder.level = RECORD_FEATURE_LEVEL, .extensions = e, .foreign_keys = on != 0 };
        (void) sqlite3_set_authorizer(db, authorize, a);
        rq_sqlite_use_hook(db, on_use, a);
        return RQ_OK;
}

void authorizer_done(authorizer *a, sqlite3 *db) {
        (void) sqlite3_set_authorizer(db, NULL, NULL);
        rq_sqlite_use_hook(db, NULL, NULL);
        needs_recorder_done(&a->recorder);
}

void authorizer_set_level(authorizer *a, sqlite3 *db, uint32_t level) {
        /* This expires all prepared statements. Otherwise those of virtual tables would keep the old rules on this
         * node, but not on one that has restarted. */
        if ((a->level < SQL_RULES_0_4) != (level < SQL_RULES_0_4) ||
            (a->level < SQL_RULES_0_5) != (level < SQL_RULES_0_5))
                (void) sqlite3_set_authorizer(db, authorize, a);
        a->level = level;
}

void authorizer_begin(authorizer *a) {
        a->preparing = true;
        a->refused = a->missing = a->is_write = a->needs_view = a->needs_local = false;
        a->seen = (statement_traits) {0};
}

void authorizer_end(authorizer *a) { a->preparing = false; }

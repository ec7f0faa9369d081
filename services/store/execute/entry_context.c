#include "execute/entry_context.h"

#include <string.h>

#include "base/assert.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/connection.h"
#include "sqlite/extensions.h"
#include "sqlite/keep_bugs.h"
#include "sqlite/math_functions.h"
#include "sqlite/vector_search.h"
#include "storage/files.h"

enum {
        SPILL_BYTES_DEFAULT = 1024 * 1024,
        OLD_PATTERN_BYTES   = 1000, /* of LIKE and GLOB, before version 0.3 */
};

static rq_err prepare(sqlite3 *db, const char *sql, sqlite3_stmt **ret) {
        return sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, ret, NULL) == SQLITE_OK ? RQ_OK : RQ_ENOMEM;
}

/* Called by SQLite before a commit. If it doesn't return 0, SQLite rolls back instead. */
static int on_commit(void *arg) {
        const entry_context *c = arg;
        if (c->capture != NULL)
                capture_commits(c->capture);
        if (c->home.is_view && sqlite3_txn_state(c->db, "main") == SQLITE_TXN_WRITE)
                return 1;
        return !c->committing || entry_failure(c) < 0;
}

void entry_announce(entry_context *c) { atomic_store(&c->hi, c->index); }

static void on_copy_commit(void *c) { entry_announce(c); }
db_copy_hook entry_announcer(entry_context *c) { return (db_copy_hook) { .before_commit = on_copy_commit, .arg = c }; }

int entry_commit(entry_context *c) {
        entry_announce(c);
        if (c->capture != NULL) /* on_commit() sees it if that fails */
                (void) capture_write(c->capture, true);
        c->committing = true;
        (void) sqlite3_step(c->commit);
        c->committing = false;
        const int code = sqlite3_reset(c->commit);
        if (code == SQLITE_OK && c->capture != NULL)
                capture_committed(c->capture);
        return code;
}

static rq_err failure_of_files(void *f) { return files_failure(f, false); }
static void set_clock_of_files(void *f, uint64_t clock_us) { files_set_entry_clock(f, clock_us); }

rq_err entry_context_init(entry_context *c, sqlite3 *db, files *f, const obstacle *o, const entry_options *options) {
        const entry_home home = {
                .failure = failure_of_files, .set_clock = set_clock_of_files, .arg = f,
                .extensions = files_extensions(f), .damage = files_damage(f),
        };
        const rq_err r = entry_context_init_at(c, db, &home, o, options);
        return r < 0 ? r : connection_error(regexp_set_rules(db, &c->regexp));
}

rq_err entry_context_init_at(entry_context *c, sqlite3 *db, const entry_home *home, const obstacle *o,
                             const entry_options *options) {
        c->db = db;
        c->home = *home;
        c->has_temporary = false;
        c->settings = (request_settings) { .db = db };
        c->io = options->io != NULL ? options->io : &files_io_kernel;
        c->spill_bytes = options->spill_bytes > 0 ? options->spill_bytes : SPILL_BYTES_DEFAULT;
        c->spill_dir_fd = options->spill_dir_fd;
        c->obstacle = o;
        c->disk_uuid = options->disk_uuid;
        c->temporaries = options->temporaries;
        c->analyzed = c->schema_of_transaction = false;
        rq_err r = writer_functions_install(&c->functions, db, !home->is_view && !home->is_branch);
        if (r >= 0)
                r = math_functions_install(db, &c->level, home->extensions);
        if (r >= 0)
                r = vector_search_install(db, &c->level);
        c->vectors = (vector_guard) { .db = db };
        (void) sqlite3_commit_hook(db, on_commit, c);
        if (r >= 0)
                r = prepare(db, "BEGIN", &c->begin);
        if (r >= 0)
                r = prepare(db, "COMMIT", &c->commit);
        if (r >= 0)
                r = prepare(db, "ROLLBACK", &c->rollback);
        if (r >= 0)
                r = prepare(db, "SAVEPOINT unit", &c->savepoint);
        if (r >= 0)
                r = prepare(db, "RELEASE unit", &c->release);
        if (r >= 0)
                r = prepare(db, "ROLLBACK TO unit", &c->rollback_to);
        if (r >= 0)
                r = prepare(db, "SAVEPOINT \"rq:0\"", &c->begin_statement);
        if (r >= 0)
                r = prepare(db, "RELEASE \"rq:0\"", &c->end_statement);
        if (r >= 0)
                r = statements_new(db, home->is_view || home->is_branch ? STATEMENTS_PRIVATE_WRITER : STATEMENTS_WRITER,
                                   home->extensions, &c->statements);
        if (r < 0)
                return r;
        c->figures = options->figures;
        c->database = options->database;
        statements_count_in(c->statements, c->figures);
        c->level = 0;
        c->json = json_writer_new();
        c->arena = rq_arena_new();
        return c->json == NULL || c->arena == NULL ? RQ_ENOMEM : RQ_OK;
}

void entry_context_done(entry_context *c) {
        if (c->db != NULL)
                (void) sqlite3_commit_hook(c->db, NULL, NULL);
        if (c->db != NULL && regexp_rules_of(c->db) == &c->regexp)
                (void) regexp_set_rules(c->db, NULL);
        c->db = NULL;
        c->statements = statements_free(c->statements);
        c->old_sqlite = sqlite_3_40_free(c->old_sqlite);
        writer_functions_done(&c->functions);
        vector_guard_done(&c->vectors);
        kept_answers_done(&c->kept);
        transaction_stack_ended(&c->open);
        dropped_parents_keep(&c->dropped, 0);
        rq_buf_done(&c->failure_text);
        sqlite3_stmt **own[] = { &c->begin, &c->commit, &c->rollback, &c->savepoint, &c->release, &c->rollback_to,
                                 &c->begin_statement, &c->end_statement };
        for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
                (void) sqlite3_finalize(*own[i]);
                *own[i] = NULL;
        }
        c->json = json_writer_free(c->json);
        c->arena = rq_arena_free(c->arena);
        sql_insert_done(&c->row);
}

void entry_follow_level(entry_context *c, uint32_t level) {
        c->rules = sql_rules_at(level);
        rq_sqlite_keep_children(c->db, c->rules.drops_keep_other_tables);
        c->functions.hides_seed = level >= SQL_RULES_0_5;
        c->open.is_unlimited = level >= SQL_RULES_0_6;
        rq_sqlite_keep_bugs(c->db, level < SQL_RULES_0_7);
        c->settings.has_old_rules = level < SQL_RULES_0_7;
        statements_follow_level(c->statements, level);
}

rq_err entry_set_level(entry_context *c, uint32_t level) {
        if (c->level == level)
                return RQ_OK;
        rq_assert(level < SQL_RULES_0_2 || c->old_sqlite == NULL);
        c->functions.text.old_rules = level < SQL_RULES_0_2;
        c->functions.rowid_max_refused = level < SQL_RULES_0_2;
        c->functions.knows_lowest_id = level >= SQL_RULES_0_3;
        c->functions.counts_patterns = level >= SQL_RULES_0_3;
        atomic_store(&c->regexp.is_legacy, level < SQL_RULES_0_6);
        c->vectors.is_on = level >= SQL_RULES_0_4;
        (void) sqlite3_limit(c->db, SQLITE_LIMIT_LIKE_PATTERN_LENGTH,
                             level >= SQL_RULES_0_3 ? CONNECTION_PATTERN_BYTES : OLD_PATTERN_BYTES);
        capture_clear_at_once(c->db, level >= SQL_RULES_0_3);
        statements_set_level(c->statements, level);
        if (level < SQL_RULES_0_2 && c->old_sqlite == NULL && sqlite_3_40_begin(c->db, &c->old_sqlite) < 0)
                return RQ_ENOMEM;
        entry_follow_level(c, level);
        if (level >= SQL_RULES_0_5 && c->level < SQL_RULES_0_5) {
                const bool is_writer = !c->home.is_view && !c->home.is_branch;
                extensions_refuse_nondeterministic(c->home.extensions, c->db,
                                                   is_writer ? NULL : &c->functions.allows_local);
                if (bundled_functions_install(c->db, c->home.extensions) < 0)
                        return RQ_ENOMEM;
                if (is_writer)
                        entry_reload_schema(c); /* its expressions were resolved without these functions */
        }
        c->level = level;
        return RQ_OK;
}

void entry_set_foreign_keys(entry_context *c, bool enforced) {
        request_settings_set_database(&c->settings, enforced);
        statements_set_foreign_keys(c->statements, enforced);
}

bool entry_forbid_growth(entry_context *c, bool forbids) {
        rq_assert(c->home.is_view || c->home.is_branch);
        /* SQLite raises a lower maximum to the current number of pages. */
        return sqlite3_exec(c->db, forbids ? "PRAGMA max_page_count=1" : "PRAGMA max_page_count=4294967294", NULL, NULL,
                            NULL) == SQLITE_OK;
}

const struct extensions *entry_extensions(const entry_context *c) {
        return c->level < SQL_RULES_0_2 ? NULL : c->home.extensions;
}

/* Reads the schema anew. The planner's statistics are read with it, and a rollback leaves them as
 * ANALYZE had set them. The savepoint lets virtual tables write what they hold back. Amid a
 * transaction SQLite forgets here that the schema was changed, and wouldn't read it anew after a
 * rollback. */
void entry_reload_schema(entry_context *c) {
        const bool in_transaction = sqlite3_get_autocommit(c->db) == 0;
        c->schema_of_transaction = in_transaction;
        (void) sqlite3_exec(c->db,
                            in_transaction ? "SAVEPOINT reload; RELEASE reload; PRAGMA writable_schema=RESET"
                                           : "PRAGMA writable_schema=RESET",
                            NULL, NULL, NULL);
}

void entry_ended(entry_context *c) {
        if (statements_take_skewed(c->statements))
                entry_reload_schema(c);
}

void entry_committed(entry_context *c) { c->analyzed = c->schema_of_transaction = false; }

void entry_rolled_back(entry_context *c) {
        if (c->analyzed || c->schema_of_transaction)
                entry_reload_schema(c);
        c->analyzed = false;
}

static rq_err end_temporary(entry_context *c, bool with_table) {
        c->has_temporary = false;
        statements_forget(c->statements);
        c->committing = true;
        rq_err r = writer_functions_end_temporary(&c->functions, with_table);
        c->committing = false;
        return r;
}

rq_err entry_end_temporary(entry_context *c) { return c->has_temporary ? end_temporary(c, true) : RQ_OK; }

rq_err entry_end_table(entry_context *c) { return end_temporary(c, false); }

#include "sqlite/writer_functions.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "database/sql_watch.h"
#include "sqlite/value_steps.h"
#include "sqlite/vector_functions.h"

extern void rq_sqlite_set_changes(sqlite3 *db, sqlite3_int64 changes);

enum {
        STEPS_PER_CALL = 1000, /* steps of SQLite's virtual machine between two looks at the budget */
        RANDOMBLOB_BYTES_MAX = 1000000000,
};

/* Two values that SQLite's last rowid gets here: the running statement has inserted nothing, or it has inserted the
 * lowest rowid. on_update() tells them apart. */
#define NOTHING_INSERTED INT64_MIN
#define LOWEST_INSERTED (INT64_MIN + 1)

static writer_functions *self(sqlite3_context *context) { return sqlite3_user_data(context); }

static const char client_data_name[] = "rq:rowid"; /* as in packaging/sqlite/02-rowids.patch */

writer_functions *writer_functions_of(sqlite3 *db) { return sqlite3_get_clientdata(db, client_data_name); }

rq_hash128 writer_functions_draw(writer_functions *w, uint64_t salt) {
        uint8_t input[24];
        rq_put_u64(input, w->statement_number);
        rq_put_u64(input + 8, w->draws++);
        rq_put_u64(input + 16, salt);
        return rq_keyed_hash(&(rq_hash_key) { .low = w->seed }, rq_bytes_of(input, sizeof input));
}

/* The generator can be run backwards from any of its numbers, and the entry's seed also determines the UUIDs. */
static rq_rng *generator(writer_functions *w) {
        if (w->hides_seed && !w->has_hidden_seed) {
                w->rng = rq_rng_seeded(writer_functions_draw(w, 0).low);
                w->has_hidden_seed = true;
        }
        return &w->rng;
}

static void reset_draws(writer_functions *w) {
        w->draws = 0;
        w->has_hidden_seed = false;
}

static void on_random(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        sqlite3_result_int64(context, (int64_t) rq_rng_next(generator(self(context))));
}

/* Gives SQLite the id of a new row in a table that has the largest one. SQLite asks until it gets
 * an id that is free. */
static sqlite3_int64 on_draw_rowid(void *w) { return (sqlite3_int64) rq_rng_next(generator(w)); }

static void on_randomblob(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        int64_t size = sqlite3_value_int64(values[0]);
        if (size < 1)
                size = 1; /* as SQLite's own */
        if (size > RANDOMBLOB_BYTES_MAX) {
                sqlite3_result_error_toobig(context);
                return;
        }
        uint8_t *bytes = sqlite3_malloc64((sqlite3_uint64) size);
        if (bytes == NULL) {
                sqlite3_result_error_nomem(context);
                return;
        }
        rq_rng *rng = generator(self(context));
        for (int64_t i = 0; i < size; i++)
                bytes[i] = (uint8_t) (rq_rng_next(rng) >> 24);
        sqlite3_result_blob64(context, bytes, (sqlite3_uint64) size, sqlite3_free);
}

static int64_t total_changes(const writer_functions *w) {
        return w->total_changes_session + sqlite3_total_changes64(w->db) - w->total_changes_base;
}

/* False: its session has lost the number, and an old one would be wrong. */
static bool is_known(sqlite3_context *context, uint32_t number) {
        const bool lost = (self(context)->unknown & number) != 0;
        if (lost)
                sqlite3_result_error(context, SESSION_NUMBERS_LOST, -1);
        return !lost;
}

static void on_changes(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        /* SQLite's number may be that of an earlier entry, or of a full-text table's own
         * statements, until a trigger of this statement changes a row. */
        writer_functions *w = self(context);
        if (!is_known(context, SESSION_LOST_CHANGES))
                return;
        const int64_t now = sqlite3_changes64(w->db);
        const bool untouched = sqlite3_total_changes64(w->db) == w->total_changes_before;
        const bool is_first = w->no_change != NULL && now == 0 && !w->has_changed;
        sqlite3_result_int64(context, untouched || is_first ? w->changes : now);
}

static void on_total_changes(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        if (is_known(context, SESSION_LOST_TOTAL))
                sqlite3_result_int64(context, total_changes(self(context)));
}

/* Whether the running statement has inserted a row. */
static bool find_inserted(const writer_functions *w, int64_t *ret_id) {
        const int64_t id = sqlite3_last_insert_rowid(w->db);
        if (id == NOTHING_INSERTED)
                return false;
        *ret_id = id == LOWEST_INSERTED && w->has_lowest_id ? INT64_MIN : id;
        return true;
}

static void on_last_insert_rowid(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        writer_functions *w = self(context);
        int64_t id = w->last_insert_id;
        if (find_inserted(w, &id) || is_known(context, SESSION_LOST_ID))
                sqlite3_result_int64(context, id);
}

static void on_local(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        sqlite3_result_error(context, "not available in a write: its result may differ between nodes", -1);
}

/* The authorizer doesn't see the functions of a DEFAULT, so these check for themselves. */
static bool refuses_local(sqlite3_context *context) {
        if (!self(context)->allows_local)
                on_local(context, 0, NULL);
        return !self(context)->allows_local;
}

static void on_version(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        if (!refuses_local(context))
                sqlite3_result_text(context, sqlite3_libversion(), -1, SQLITE_STATIC);
}

static void on_source_id(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        if (!refuses_local(context))
                sqlite3_result_text(context, sqlite3_sourceid(), -1, SQLITE_STATIC);
}

static void on_fts5_source_id(sqlite3_context *context, int count, sqlite3_value **values) {
        char text[128];
        (void) count;
        (void) values;
        if (!refuses_local(context))
                sqlite3_result_text(context, sqlite3_snprintf(sizeof text, text, "fts5: %s", sqlite3_sourceid()), -1,
                                    SQLITE_TRANSIENT);
}

static void on_option_get(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        if (!refuses_local(context))
                sqlite3_result_text(context, sqlite3_compileoption_get(sqlite3_value_int(values[0])), -1,
                                    SQLITE_STATIC);
}

static void on_option_used(sqlite3_context *context, int count, sqlite3_value **values) {
        const char *name = (const char *) sqlite3_value_text(values[0]);
        (void) count;
        if (!refuses_local(context) && name != NULL)
                sqlite3_result_int(context, sqlite3_compileoption_used(name));
}

static int on_progress(void *arg) {
        writer_functions *w = arg;
        pulse_beat(w->pulse);
        if (!w->counting)
                return 0; /* our own savepoints, and what virtual tables do for them, must not be interrupted */
        w->steps += STEPS_PER_CALL * (1 + (uint64_t) w->step_surcharge);
        if (w->stops != NULL && w->stops(w->stops_arg))
                return 1;
        if (w->step_budget == 0 || w->steps <= w->step_budget)
                return 0;
        w->budget_exhausted = true;
        return 1;
}

static bool has_autoincrement(sqlite3 *db, const char *table) {
        /* If the rowid has a column of its own, that column carries the flag. */
        sqlite3_stmt *stmt = NULL;
        bool found = false;
        if (sqlite3_prepare_v2(db, "SELECT name FROM pragma_table_info(?) WHERE pk = 1", -1, &stmt, NULL) ==
            SQLITE_OK) {
                (void) sqlite3_bind_text(stmt, 1, table, -1, SQLITE_STATIC);
                int autoincrement = 0;
                if (sqlite3_step(stmt) == SQLITE_ROW &&
                    sqlite3_table_column_metadata(db, "main", table, (const char *) sqlite3_column_text(stmt, 0),
                                                  NULL, NULL, NULL, NULL, &autoincrement) == SQLITE_OK)
                        found = autoincrement != 0;
        }
        (void) sqlite3_finalize(stmt);
        return found;
}

/* Called for each changed row. After the largest rowid, an unchanged SQLite draws ids from its own
 * random source, which differs between nodes (hazard 8). */
static void on_update(void *arg, int operation, const char *schema, const char *table, sqlite3_int64 rowid) {
        writer_functions *w = arg;
        (void) schema;
        if (w->rowid_max_refused && rowid == INT64_MAX && operation != SQLITE_DELETE &&
            !has_autoincrement(w->db, table))
                w->rowid_max_used = true;
        if (operation == SQLITE_INSERT && rowid <= LOWEST_INSERTED && w->knows_lowest_id) {
                w->has_lowest_id = rowid == INT64_MIN;
                /* A trigger's row doesn't count if the statement itself has inserted another one: SQLite puts that
                 * row's id back when the trigger ends. */
                if (w->has_lowest_id && sqlite3_last_insert_rowid(w->db) == INT64_MIN)
                        sqlite3_set_last_insert_rowid(w->db, LOWEST_INSERTED);
        }
}

bool writer_functions_have_table(const writer_functions *w) {
        return w->no_change != NULL;
}

/* Opens the temporary database, so that PRAGMA database_list names it from the start, and it has a page to copy. */
static rq_err open_temporary(const writer_functions *w) {
        return sqlite3_exec(w->db, "PRAGMA temp.user_version=0", NULL, NULL, NULL) == SQLITE_OK ? RQ_OK : RQ_ENOMEM;
}

/* Makes an empty table with a name that nobody uses. */
static rq_err make_nothing(writer_functions *w) {
        bool made = sqlite3_exec(w->db, "CREATE TEMP TABLE \"rq:nothing\"(x)", NULL, NULL, NULL) == SQLITE_OK &&
                    sqlite3_prepare_v3(w->db, "DELETE FROM temp.\"rq:nothing\" WHERE x = 0", -1,
                                       SQLITE_PREPARE_PERSISTENT, &w->no_change, NULL) == SQLITE_OK;
        return made ? RQ_OK : RQ_ENOMEM;
}

rq_err writer_functions_install(writer_functions *w, sqlite3 *db, bool with_table) {
        static const struct {
                const char *name;
                int arguments;
                void (*call)(sqlite3_context *, int, sqlite3_value **);
        } functions[] = {
                { "random", 0, on_random },
                { "randomblob", 1, on_randomblob },
                { "changes", 0, on_changes },
                { "total_changes", 0, on_total_changes },
                { "last_insert_rowid", 0, on_last_insert_rowid },
                { "sqlite_version", 0, on_version },
                { "sqlite_source_id", 0, on_source_id },
                { "sqlite_compileoption_get", 1, on_option_get },
                { "sqlite_compileoption_used", 1, on_option_used },
                { "fts5_source_id", 0, on_fts5_source_id },
                { "load_extension", 1, on_local },
                { "load_extension", 2, on_local },
        };
        *w = (writer_functions) {
                .draw_rowid = on_draw_rowid, .db = db, .rowid_max_refused = true, .text = { .steps = &w->steps }
        };
        if (sqlite3_set_clientdata(db, client_data_name, w, NULL) != SQLITE_OK)
                return RQ_ENOMEM;
        for (size_t i = 0; i < sizeof functions / sizeof functions[0]; i++)
                /* INNOCUOUS: defaults, triggers and views may call them. They aren't DETERMINISTIC,
                 * since SQLite would then compute random() only once (hazard 8). */
                if (sqlite3_create_function_v2(db, functions[i].name, functions[i].arguments,
                                               SQLITE_UTF8 | SQLITE_INNOCUOUS, w, functions[i].call, NULL, NULL,
                                               NULL) != SQLITE_OK)
                        return RQ_ENOMEM;
        rq_err r = text_functions_install(db, &w->text);
        if (r >= 0)
                r = vector_functions_install(db);
        if (r < 0)
                return r;
        r = with_table ? make_nothing(w) : open_temporary(w);
        if (r < 0)
                return r;
        sqlite3_progress_handler(db, STEPS_PER_CALL, on_progress, w);
        (void) sqlite3_update_hook(db, on_update, w);
        return RQ_OK;
}

void writer_functions_go_on(writer_functions *w, uint64_t seed, uint64_t step_budget) {
        w->seed = seed;
        reset_draws(w);
        w->steps = 0;
        w->step_budget = step_budget;
        w->budget_exhausted = false;
        w->rowid_max_used = false;
}

void writer_functions_begin_entry(writer_functions *w, uint64_t seed, uint64_t step_budget) {
        writer_functions_go_on(w, seed, step_budget);
        w->statement_number = 0;
        w->bytes.stored_bytes = w->bytes.is_exceeded = 0;
        writer_functions_go_on_from(w, &(session_notes) {0});
}

void writer_functions_go_on_from(writer_functions *w, const session_notes *notes) {
        w->last_insert_id = notes->last_insert_id;
        w->changes = notes->changes;
        w->has_changed = false;
        w->total_changes = w->total_changes_session = notes->total_changes;
        w->unknown = notes->unknown;
}

void writer_functions_note(const writer_functions *w, session_notes *notes) {
        notes->last_insert_id = w->last_insert_id;
        notes->changes = w->changes;
        notes->total_changes = w->total_changes;
        notes->unknown = w->unknown;
}

void writer_functions_changed(writer_functions *w, int64_t changes) {
        w->changes = changes;
        w->has_changed = true;
        w->unknown &= ~(uint32_t) SESSION_LOST_CHANGES;
}

void writer_functions_undone(writer_functions *w) {
        w->total_changes_base += w->changes;
        w->total_changes -= w->changes;
        w->changes = 0;
}

void writer_functions_done(writer_functions *w) {
        (void) sqlite3_finalize(w->no_change);
        w->no_change = NULL;
}

rq_err writer_functions_end_temporary(writer_functions *w, bool with_table) {
        const bool makes_table = w->no_change != NULL && with_table;
        writer_functions_done(w);
        /* SQLite drops its temporary database when it is told to keep it elsewhere. */
        if (sqlite3_exec(w->db, "PRAGMA temp_store=MEMORY; PRAGMA temp_store=FILE", NULL, NULL, NULL) != SQLITE_OK)
                return RQ_EIO;
        return makes_table ? make_nothing(w) : open_temporary(w);
}

void writer_functions_watch(const writer_functions *w, bool on) {
        if (!w->is_watched)
                return;
        rq_sqlite_watch(on ? w->stops : NULL, w->stops_arg);
        if (on) /* asks at once: a request may have a million statements, each too short to ask */
                (void) rq_sqlite_stops(UINT_MAX);
}

void writer_functions_begin_statement(writer_functions *w, sqlite3_stmt *stmt, bool uses_changes) {
        /* SQLite never has the number that a session brings along, though its own may be equal by chance. */
        if (uses_changes && w->no_change == NULL) {
                rq_sqlite_set_changes(w->db, w->changes);
        } else if (uses_changes && sqlite3_changes64(w->db) != (w->has_changed ? w->changes : 0)) {
                (void) sqlite3_step(w->no_change);
                (void) sqlite3_reset(w->no_change);
        }
        /* This isn't done when the entry begins: its first savepoint lets full-text tables write
         * what an earlier entry gave them. */
        w->total_changes_before = sqlite3_total_changes64(w->db);
        if (w->statement_number == 0)
                w->total_changes_base = w->total_changes_before;
        w->rng = rq_rng_seeded(rq_hash_mix(rq_hash_mix(0, w->seed), w->statement_number++));
        reset_draws(w);
        /* A statement from the cache remembers how many steps it has taken in its life, and SQLite
         * counts on from there. */
        (void) sqlite3_stmt_status(stmt, SQLITE_STMTSTATUS_VM_STEP, 1);
        sqlite3_set_last_insert_rowid(w->db, NOTHING_INSERTED);
        w->rowid_max_used = false;
        value_steps_count(!w->text.old_rules);
        value_steps_count_patterns(w->counts_patterns);
        w->counting = true;
        w->step_surcharge = 0;
        write_budget_begin_statement(&w->bytes, w->db);
        pulse_begin(w->pulse);
        writer_functions_watch(w, true);
}

void writer_functions_end_statement(writer_functions *w) {
        writer_functions_watch(w, false);
        pulse_end(w->pulse);
        write_budget_end_statement(&w->bytes, w->db);
        if (w->steps > w->peak_steps)
                w->peak_steps = w->steps;
        w->counting = false;
        w->total_changes = total_changes(w);
}

void writer_functions_exhaust(writer_functions *w) {
        w->counting = false;
        w->budget_exhausted = true;
        w->steps = w->step_budget + 1;
        write_budget_end_statement(&w->bytes, w->db);
        w->bytes.stored_bytes = w->bytes.stored_before;
        if (w->text.old_rules)
                return;
        /* From now on each statement ends at its next full thousand of steps. Full-text tables have statements of
         * their own, whose counts go on from earlier entries and differ between nodes: so they begin anew. */
        for (sqlite3_stmt *own = sqlite3_next_stmt(w->db, NULL); own != NULL; own = sqlite3_next_stmt(w->db, own))
                (void) sqlite3_stmt_status(own, SQLITE_STMTSTATUS_VM_STEP, 1);
        sqlite3_set_last_insert_rowid(w->db, NOTHING_INSERTED);
        w->total_changes_base += sqlite3_total_changes64(w->db) - w->total_changes_before;
        w->total_changes = total_changes(w);
}

bool writer_functions_inserted(writer_functions *w, int64_t *ret_id) {
        int64_t id;
        if (!find_inserted(w, &id))
                return false;
        w->last_insert_id = id;
        w->unknown &= ~(uint32_t) SESSION_LOST_ID;
        *ret_id = id;
        return true;
}

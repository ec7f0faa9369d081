#include "apply/applier.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "apply/applier_parts.h"
#include "apply/load_record.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "compare/digester.h"
#include "core/marker.h"
#include "disk/damage.h"
#include "disk/files_io.h"
#include "disk/free_room.h"
#include "disk/wal_index.h"
#include "history/history.h"
#include "kept_answer.h"
#include "load/load_staging.h"
#include "load/load_swap.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "record.h"
#include "sqlite/connection.h"
#include "sqlite/level_rise.h"

enum {
        BATCH_ENTRIES_MAX   = 4096,
        BATCH_TIME_US       = 20000, /* then commit, so that clients and readers see progress */
        YIELD_AFTER_US      = 100 * 1000,      /* after the batch time, a running entry yields to those before it */
        YIELD_WITHIN_US     = 2 * 1000 * 1000, /* if noticed later than that, too much work would be repeated */
        UNCERTAIN_STEPS     = 200 * 1000,      /* see is_near_budget() */
        BATCH_RECORD_BYTES  = 8 * 1024 * 1024,
        OTHERS_ROOM_BYTES   = 4 * 1024 * 1024, /* with so much free, most entries find room */
        ROOM_AGAIN_US       = 5 * 1000 * 1000, /* for limits that the free space doesn't show */
};

void apply_output_done(apply_output *out) {
        for (size_t i = 0; i < out->count; i++)
                rq_closep(&out->results[i].spill_fd);
        (void) sqlite3_close(out->fork_reader);
        free(out->results);
        rq_buf_done(&out->json);
        *out = (apply_output) {0};
}

/* Drops the answers of a batch that is undone. */
static void drop_answers(batch *b) {
        for (size_t i = b->results; i < b->out->count; i++)
                rq_closep(&b->out->results[i].spill_fd);
        b->out->count = b->results;
        b->out->json.size = b->json_size;
}

rq_err apply_output_add(apply_output *out, const apply_result *result) {
        if (out->count == out->capacity) {
                size_t capacity = out->capacity == 0 ? 64 : out->capacity * 2;
                apply_result *results = realloc(out->results, capacity * sizeof *results);
                if (results == NULL)
                        return RQ_ENOMEM;
                out->results = results;
                out->capacity = capacity;
        }
        out->results[out->count++] = *result;
        return RQ_OK;
}

/* --- opening ------------------------------------------------------------------ */

static void attach_changes(applier *a, sqlite3 *db) {
        if (a->changes.capture != NULL)
                capture_attach(a->changes.capture, db);
        a->entry.capture = a->changes.capture;
}

/* Virtual tables run statements of their own, whose counted steps depend on the connection's history: by up to a
 * thousand for each statement. An entry that gets so near its budget is therefore run again on a new connection. */
static bool is_near_budget(const applier *a, uint64_t steps) {
        return a->yield.step_budget != 0 && steps + UNCERTAIN_STEPS > a->yield.step_budget;
}

/* Whether the connection may hold the state of a virtual table. */
static bool has_virtual_tables(applier *a) {
        static const char sql[] = "SELECT NOT EXISTS (SELECT 1 FROM main.sqlite_schema WHERE type = 'table' AND "
                                  "ifnull(rootpage, 0) = 0)";
        const uint64_t schema_index = applier_schema_index(a);
        if (!a->virtual.found && (!a->virtual.is_known || a->virtual.schema_index != schema_index))
                a->virtual.found = connection_get_number(a->entry.db, sql) == 0; /* also after an error */
        a->virtual.is_known = true;
        a->virtual.schema_index = schema_index;
        return a->virtual.found;
}

/* Only a recovery could undo the commits of an entry that makes several. */
static bool must_abandon(const applier *a) {
        const uint64_t at_us = atomic_load_explicit(&a->abandon_us, memory_order_relaxed);
        return at_us != 0 && applier_running_index(a) != 0 && !applier_may_take_long(a) &&
               applier_hi(a) <= a->state.index && rq_clock_mono_us() >= at_us;
}

void applier_abandon_at(applier *a, uint64_t at_us) { atomic_store(&a->abandon_us, at_us); }
bool applier_has_abandoned(const applier *a) { return a->entry.abandoned; }

/* Interrupts a long entry that shares its transaction with earlier ones, so that those are committed first. Other
 * nodes may have acknowledged them already, and reads here would wait for the long entry
 * (docs/internals/reads.md#horizon). */
static int yields(void *arg) {
        applier *a = arg;
        a->entry.abandoned |= must_abandon(a);
        if (a->entry.abandoned)
                return true;
        if (a->yield.from_us != 0 && !a->entry.yielded) {
                const uint64_t now_us = rq_clock_mono_us();
                a->entry.yielded = now_us >= a->yield.from_us && now_us < a->yield.from_us + YIELD_WITHIN_US;
        }
        a->entry.yielded |= is_near_budget(a, a->entry.functions.steps);
        return a->entry.yielded;
}

static bool enforces_foreign_keys(const applier *a, const store_state *state) {
        return foreign_keys_enforced(state->foreign_keys, files_foreign_keys(a->files));
}

/* The history of a new database begins with its first write, which is no switch. */
static bool changes_settings(const applier *a, const store_state *next) {
        return enforces_foreign_keys(a, &a->state) != enforces_foreign_keys(a, next) ||
               a->state.changes_from != next->changes_from ||
               (a->state.history != next->history && a->state.feature_level >= SQL_RULES_0_3);
}

/* Gives the connection, and readers, the setting of a->state. */
static void follow_foreign_keys(applier *a) {
        const bool enforced = enforces_foreign_keys(a, &a->state);
        entry_set_foreign_keys(&a->entry, enforced);
        a->entry.has_switched_keys = a->state.foreign_keys.switched;
        atomic_store(&a->foreign_keys, enforced);
}

static rq_err take_connection(applier *a, sqlite3 *db) {
        attach_changes(a, db);
        a->virtual.is_known = a->virtual.found = false;
        const applier_options *o = &a->options;
        const entry_options options = { .io = o->io, .spill_bytes = o->spill_bytes, .spill_dir_fd = o->spill_dir_fd,
                                        .figures = o->figures, .disk_uuid = o->disk_uuid,
                                        .temporaries = o->temporaries, .database = o->number };
        const rq_err r = entry_context_init(&a->entry, db, a->files, &a->obstacle, &options);
        if (r >= 0)
                follow_foreign_keys(a);
        a->entry.functions.stops = yields;
        a->entry.functions.stops_arg = a;
        return r;
}

void applier_drop_changes(applier *a) { row_changes_drop(&a->changes, &a->state); }
struct change_log *applier_changes(const applier *a) { return a->changes.log; }

static int run(sqlite3_stmt *stmt) {
        (void) sqlite3_step(stmt);
        return sqlite3_reset(stmt);
}

/* Opens a new connection for the writer. A failure may strike SQLite amid a virtual table's work, and SQLite may
 * roll back before the table hears of it. FTS5 then goes on with counts that it has marked as read but hasn't read.
 * After that a connection's memory is worth nothing. */
static rq_err renew_connection(applier *a) {
        sqlite3 *db = a->entry.db; /* NULL: the last try ended amid this function */
        if (db != NULL && !sqlite3_get_autocommit(db) && run(a->entry.rollback) != SQLITE_OK)
                return RQ_ENOMEM; /* SQLite may have to prepare ROLLBACK anew */
        entry_context_done(&a->entry);
        if (a->changes.capture != NULL)
                capture_attach(a->changes.capture, NULL);
        rq_err r = files_renew_writer(a->files, &db);
        if (r >= 0)
                r = take_connection(a, db);
        if (r < 0)
                return files_io_may_pass(r);
        a->suspect = false;
        return RQ_OK;
}

/* Shows readers where the database stands. */
static void show_state(applier *a, const store_state *state) {
        uint64_t halves[2];
        memcpy(halves, state->database_id.bytes, sizeof halves);
        atomic_store_explicit(&a->database_id[0], halves[0], memory_order_relaxed);
        atomic_store_explicit(&a->database_id[1], halves[1], memory_order_relaxed);
        atomic_store_explicit(&a->level, state->feature_level, memory_order_relaxed);
        files_set_level(a->files, state->feature_level);
        atomic_store_explicit(&a->changed_index, store_state_changed_index(state), memory_order_release);
        atomic_store(&a->lo, state->index);
}

/* An estimate that is too large only refuses writes sooner, so a failure leaves the free pages in. */
static void measure(applier *a) {
        files_stats sizes;
        files_stats_get(a->files, &sizes);
        const int free_pages = connection_get_number(a->entry.db, "PRAGMA freelist_count");
        const int page_size = free_pages > 0 ? connection_get_number(a->entry.db, "PRAGMA page_size") : 0;
        const uint64_t unused = page_size > 0 ? (uint64_t) free_pages * (uint64_t) page_size : 0;
        atomic_store(&a->used_bytes, unused < sizes.database_bytes ? sizes.database_bytes - unused : 0);
}

rq_err applier_new(files *f, const store_state *state, const applier_options *options, applier **ret) {
        applier *a = calloc(1, sizeof *a);
        const files_io *io = options->io != NULL ? options->io : &files_io_kernel;
        const change_log_options changes = { .io = io, .store_fd = options->spill_dir_fd,
                                             .bytes_max = options->changes_bytes_max };
        sqlite3 *db = NULL;
        if (a == NULL)
                return RQ_ENOMEM;
        a->files = f;
        a->state = *state;
        a->options = *options;
        a->too_large_log = (rq_log_limit) { .interval_ms = 10000, .burst = 3 };
        a->changes.history_bytes_max = options->history_changes_bytes_max;
        atomic_store(&a->entry.hi, state->index);
        atomic_store(&a->written_index, store_state_changed_index(state));
        show_state(a, state);

        rq_err r = obstacle_open(&a->obstacle, io, options->spill_dir_fd, files_notes(f), state->index,
                                 options->skip_index);
        if (r >= 0)
                r = files_open_writer(f, &db);
        if (r >= 0)
                r = row_changes_open(&a->changes, f, state, &changes);
        if (r >= 0)
                r = take_connection(a, db);
        if (r >= 0)
                r = load_staging_new(sqlite3_db_filename(db, "main"), &a->staging);
        if (r < 0) {
                (void) applier_free(a);
                return r;
        }
        a->obstacle.after_crash |= options->after_crash;
        applier_finish_forgetting(a);
        if (options->named)
                measure(a);
        *ret = a;
        return RQ_OK;
}

void applier_resume(applier *a) {
        if (a->options.named)
                files_adopt_thread(a->files);
        if (a->holds_for_forks && atomic_load(&a->forks) == 0) {
                a->holds_for_forks = false;
                files_hold(a->files, a->load.open);
        }
}

void applier_fork_ended(applier *a) { (void) atomic_fetch_sub(&a->forks, 1); }
bool applier_after_crash(const applier *a) { return a->obstacle.after_crash; }
bool applier_is_loading(const applier *a) { return atomic_load(&a->loading); }
uint64_t applier_used_bytes(const applier *a) { return atomic_load(&a->used_bytes); }

const load_watch *applier_load_watch(const applier *a) { return &a->load_watch; }

uint64_t applier_running_index(const applier *a) {
        return atomic_load_explicit(&a->entry.running_index, memory_order_relaxed);
}
bool applier_may_take_long(const applier *a) {
        return atomic_load_explicit(&a->entry.may_take_long, memory_order_relaxed);
}
const struct pulse *applier_pulse(const applier *a) { return &a->entry.pulse; }
uint64_t applier_database(const applier *a) { return a->options.number; }
struct statement_figures *applier_figures(const applier *a) { return a->options.figures; }
struct temporaries *applier_temporaries(const applier *a) { return a->options.temporaries; }
const struct rowid_conflicts *applier_rowid_conflicts(const applier *a) { return &a->entry.rowid_conflicts; }

applier *applier_free(applier *a) {
        if (a == NULL)
                return NULL;
        a->staging = load_staging_free(a->staging);
        entry_context_done(&a->entry);
        row_changes_close(&a->changes, a->state.index);
        obstacle_done(&a->obstacle);
        free(a);
        return NULL;
}

/* --- transactions --------------------------------------------------------------- */

static void roll_back(applier *a) {
        statements_forget(a->entry.statements); /* a change of schema may be undone */
        if (!sqlite3_get_autocommit(a->entry.db))
                (void) run(a->entry.rollback);
        entry_rolled_back(&a->entry);
}

static rq_err begin(applier *a) {
        return run(a->entry.begin) == SQLITE_OK ? RQ_OK : files_failure(a->files, true) ?: RQ_EIO;
}

db_verify_rules applier_rules_of_files(applier *a) {
        return (db_verify_rules) { .extensions = entry_extensions(&a->entry),
                                  .pulse = &a->entry.pulse,
                                  .any_function = a->entry.level >= SQL_RULES_0_2,
                                  .may_rebuild = a->entry.level >= SQL_RULES_0_2,
                                  .any_column = a->entry.level >= SQL_RULES_0_5,
                                  .bundled_functions = a->entry.level >= SQL_RULES_0_5,
                                  .corrected_regexp = a->entry.level >= SQL_RULES_0_6,
                                  .any_rowid = !a->entry.functions.rowid_max_refused };
}

/* Commits the batch, and tells readers. An open load holds checkpoints back, since a start would find its chunks in
 * no file. So does a fork, whose copy a start may have to make again. */
static rq_err commit(applier *a, const batch *b) {
        const store_state *next = &b->next;
        const load_progress *load = &b->load;
        a->entry.index = next->index;
        rq_err ready = b->forgets ? applier_will_forget(a, next->index) : RQ_OK;
        if (ready >= 0)
                ready = row_changes_write(&a->changes, &a->state, next);
        if (ready < 0) {
                roll_back(a);
                return files_io_may_pass(ready);
        }
        entry_announce(&a->entry);
        if (!sqlite3_get_autocommit(a->entry.db) && entry_commit(&a->entry) != SQLITE_OK) {
                rq_err r = entry_failure(&a->entry);
                (void) files_failure(a->files, true);
                row_changes_failed(&a->changes);
                if (r >= 0) { /* no system call has failed, so the entries themselves are the reason */
                        r = RQ_ECORRUPT;
                        a->unexplained_index = next->index;
                }
                roll_back(a);
                atomic_store(&a->entry.hi, a->state.index);
                return r;
        }
        const bool has_new_settings = changes_settings(a, next);
        a->state = *next;
        if (row_changes_committed(&a->changes, &a->state)) {
                statements_forget(a->entry.statements); /* the old ones may empty a table without recording it */
                attach_changes(a, a->entry.db);
        }
        if (b->forgets)
                applier_forget(a);
        if (b->switches_keys)
                follow_foreign_keys(a);
        if (b->switches_keys && next->index > 1) {
                files_checkpoint_soon(a->files); /* snapshots are made of checkpoints */
                rq_log_notice("Foreign keys are %s after log entry %" PRIu64,
                              next->foreign_keys.enforced ? "enforced" : "not enforced", next->index);
        }
        if (has_new_settings)
                atomic_store(&a->settings_index, next->index);
        const bool load_ended = a->load.open && !load->open;
        if (!load->open) {
                load_staging_end(a->staging);
        } else if (load->is_whole) {
                const db_verify_rules rules = applier_rules_of_files(a);
                load_staging_check(a->staging, load, a->obstacle.after_crash ? NULL : &rules);
        }
        load_watch_note(&a->load_watch, &a->load, load, rq_clock_mono_us());
        a->load = *load;
        atomic_store_explicit(&a->loading, load->open, memory_order_release);
        if (b->forks) {
                (void) atomic_fetch_add(&a->forks, 1);
                a->holds_for_forks = true;
        }
        files_hold(a->files, load->open || a->holds_for_forks);
        if (load_ended) /* so that the log can drop the load's pieces */
                files_checkpoint_soon(a->files);
        entry_committed(&a->entry);
        files_committed(a->files, &a->state);
        if (b->written_index != 0)
                atomic_store(&a->written_index, b->written_index);
        show_state(a, next);
        return RQ_OK;
}

/* --- records -------------------------------------------------------------------- */

/* Reads the next record, which must follow `state`, and be of the same database. */
static rq_err read_record(const applier *a, rq_bytes bytes, const store_state *state, record *ret) {
        record rec;
        rq_err r = record_decode(bytes, &rec.header, &rec.body);
        if (r < 0)
                return r == RQ_EAGAIN ? RQ_EPROTO : r;
        /* After a recovery, a jump may begin before the last entries of a database, which the log has lost. */
        if (rec.header.index <= state->index ||
            (!a->options.named && record_previous_index(&rec.header) > state->index))
                return RQ_EPROTO;
        if (!rq_uuid_is_zero(&state->database_id) && !rq_uuid_equal(&state->database_id, &rec.header.database_id))
                return RQ_EDIVERGED;
        if (rec.header.feature_level > RECORD_FEATURE_LEVEL)
                return RQ_EVERSION;
        bool known = rec.header.kind == RECORD_NOOP || rec.header.kind == RECORD_SQL ||
                     rec.header.kind == RECORD_BARRIER || rec.header.kind == RECORD_LOAD_CHUNK ||
                     rec.header.kind == RECORD_ABORT_GROUP || rec.header.kind == RECORD_CONTROL;
        if (!known && (rec.header.flags & RECORD_CRITICAL) != 0)
                return RQ_EVERSION;
        rec.size = RECORD_HEADER_BYTES + rec.body.size;
        *ret = rec;
        return RQ_OK;
}

static void advance(const applier *a, batch *b, const record *rec, const entry_outcome *outcome) {
        store_state *state = &b->next;
        const bool marked = outcome_mark_is_due(rec->header.index, rec->header.clock_us, state->clock_us);
        if ((rec->header.kind == RECORD_SQL && outcome->changes != CHANGES_DELIVERED) ||
            rec->header.kind == RECORD_LOAD_CHUNK)
                b->written_index = rec->header.index;
        if (b->written_index == rec->header.index ||
            (record_is_marker(&rec->header) && !a->options.named && marker_outcome(&rec->header) != MARKER_NO_CHANGE))
                state->idle_entries = 0;
        else
                state->idle_entries += rec->header.index - state->index;
        state->index = rec->header.index;
        state->term = rec->header.term;
        state->clock_us = rec->header.clock_us;
        state->follows_reset = marker_follows_reset(&rec->header);
        if (rec->header.feature_level > state->feature_level)
                state->feature_level = rec->header.feature_level;
        if (!a->options.named || !record_is_marker(&rec->header)) /* nodes differ in the markers of a named one */
                state->outcome_hash = rq_hash_mix(rq_hash_mix(state->outcome_hash, rec->header.index), outcome->hash);
        if (outcome->changes == CHANGES_OFF)
                state->changes_from = 0;
        else if (outcome->changes == CHANGES_ON && state->changes_from == 0)
                state->changes_from = rec->header.index;
        if (outcome->history == RQ__HISTORY_SWITCH__HISTORY_ON || outcome->history == RQ__HISTORY_SWITCH__HISTORY_OFF)
                state->history = outcome->history == RQ__HISTORY_SWITCH__HISTORY_ON;
        b->forgets = outcome->history == RQ__HISTORY_SWITCH__HISTORY_FORGET;
        state->database_id = rec->header.database_id;
        if (marked)
                outcome_marks_add(&b->marks, (outcome_mark) { .index = state->index, .hash = state->outcome_hash });
}

/* Marks count once their transaction is committed. */
static void keep_marks(batch *b) {
        for (size_t i = 0; i < b->marks.count; i++)
                outcome_marks_add(&b->out->marks, b->marks.v[i]);
}

/* --- what can't be applied -------------------------------------------------------- */

static bool is_stuck_at(applier *a, const record *rec) {
        if (!obstacle_is_at(&a->obstacle, rec->header.index))
                return false;
        if (a->told_index != rec->header.index)
                applier_log_write(a, rec, LOG_ERR, RQ_MSG_ENTRY_OBSTACLE,
                            a->obstacle.held
                                    ? "finds no room on the disk of any node, and isn't tried again: all leave it out"
                                    : "has ended this service twice, or failed as if the machine was broken. It "
                                      "isn't tried again: if no node can apply it, all leave it out, else this one "
                                      "gets the database of a node that has");
        a->told_index = rec->header.index;
        return true;
}

/* --- batches -------------------------------------------------------------------- */

/* Makes the changes that a higher SQL level needs in the database, as a part of the entry that brings that level. */
static rq_err rise(applier *a, const record *rec, const batch *b, bool *ret_changed) {
        const uint32_t from = b->next.feature_level, to = a->entry.level;
        const bool has_new_sqlite = from < SQL_RULES_0_2 && to >= SQL_RULES_0_2;
        bool has_new_regexp = false;
        sqlite3 *db = a->entry.db;
        int code = from == SQL_RULES_0_5 && to >= SQL_RULES_0_6 ? level_rise_needs_regexp(db, &has_new_regexp)
                                                                : SQLITE_OK;
        if (code == SQLITE_OK && (has_new_sqlite || has_new_regexp)) {
                const int64_t changes = sqlite3_total_changes64(db);
                atomic_store(&a->entry.schema_index, rec->header.index);
                const rq_err r = b->alone ? begin(a) : RQ_OK;
                if (r < 0)
                        return r;
                code = has_new_sqlite ? level_rise(db) : level_rise_regexp(db);
                *ret_changed = has_new_regexp && sqlite3_total_changes64(db) != changes;
                if (code == SQLITE_OK && b->alone)
                        code = entry_commit(&a->entry);
        }
        if (code == SQLITE_OK)
                return RQ_OK;
        const rq_err r = files_failure(a->files, false);
        return r < 0 ? r : connection_error(code);
}

/* The level by whose rules a record is run. A leader that hasn't met all members yet may stamp a
 * lower level than the leader before it. */
static uint32_t level_of(const record *rec, const store_state *state) {
        return rec->header.feature_level > state->feature_level ? rec->header.feature_level : state->feature_level;
}

static void switch_foreign_keys(applier *a, const record *rec, batch *b, bool on) {
        if (a->changes.capture != NULL && on != enforces_foreign_keys(a, &b->next))
                capture_state(a->changes.capture, OMITTED_SETTING, "foreign_keys",
                              on ? "foreign-keys off" : "foreign-keys on");
        foreign_keys_switch(&b->next.foreign_keys, files_foreign_keys(a->files), on);
        atomic_store(&a->entry.schema_index, rec->header.index);
        b->switches_keys = true;
}

/* Nothing precedes a cluster's first record, so there is no change to report. */
static void take_initial_keys(const applier *a, const record *rec, batch *b) {
        const record_keys keys = rec->header.flags & RECORD_KEYS_MASK;
        if (keys == RECORD_KEYS_STAY || rec->header.index != 1 || a->options.named)
                return;
        foreign_keys_switch(&b->next.foreign_keys, files_foreign_keys(a->files), keys != RECORD_KEYS_OFF);
        b->next.foreign_keys.is_default = keys == RECORD_KEYS_BY_DEFAULT;
        b->switches_keys = true;
}

/* Applies one record inside the transaction at hand, or, if alone, with transactions of its own.
 * Keeps its result. RQ_ECANCELED: a statement has ended the transaction, so the record must run alone. */
static rq_err apply_record(applier *a, const record *rec, batch *b) {
        entry_outcome outcome = {0};
        rq_err r = entry_set_level(&a->entry, level_of(rec, &b->next));
        if (record_is_marker(&rec->header)) {
                outcome.hash = marker_outcome(&rec->header);
                b->forks = marker_forks(&rec->header);
        } else if (obstacle_is_left_out(&a->obstacle, rec->header.index)) {
                applier_log_write(a, rec, LOG_ERR, RQ_MSG_ENTRY_OBSTACLE,
                                  "is left out, on all nodes, since none can apply it");
        }
        obstacle_try(&a->obstacle, rec->header.index);
        if (a->changes.capture != NULL) {
                capture_entry(a->changes.capture, rec->header.index, rec->header.clock_us);
                capture_enable_state(a->changes.capture, a->entry.level >= SQL_RULES_0_5);
        }
        if (r >= 0 && a->entry.level >= SQL_RULES_0_3 && b->next.feature_level < SQL_RULES_0_3 &&
            a->options.new_keeps_history)
                r = applier_look_if_new(a, &b->next.history);
        bool rise_changed = false;
        if (r >= 0 && a->entry.level > b->next.feature_level)
                r = rise(a, rec, b, &rise_changed);
        if (r >= 0)
                r = applier_set_budget(a, rec, b);
        if (r < 0)
                return r;
        if (rec->header.kind == RECORD_LOAD_CHUNK || rec->header.kind == RECORD_ABORT_GROUP)
                r = load_record_apply(a, rec, b, &outcome);
        else if (a->options.named && record_is_marker(&rec->header) && marker_outcome(&rec->header) == MARKER_ENDS_LOAD)
                b->load.open = false;
        else
                load_other_entry(&b->load, rec->header.clock_us);
        statements_set_changed_index(a->entry.statements, store_state_changed_index(&b->next));
        if (rec->header.kind == RECORD_SQL)
                r = entry_run(&a->entry, &rec->header, rec->body, b->alone, b->wanted, b->wanted_arg, &b->out->json,
                              &outcome);
        if (r == RQ_ECORRUPT)
                a->unexplained_index = rec->header.index;
        if (r >= 0)
                r = applier_check_budget(a, rec, b);
        if (r < 0)
                return r;
        entry_ended(&a->entry);
        if (outcome.has_result) {
                r = apply_output_add(b->out, &outcome.result);
                if (r < 0) {
                        rq_closep(&outcome.result.spill_fd);
                        return r;
                }
        }
        if (outcome.foreign_keys != RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_STAY)
                switch_foreign_keys(a, rec, b, outcome.foreign_keys == RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_ON);
        take_initial_keys(a, rec, b);
        if (rise_changed)
                b->written_index = rec->header.index;
        advance(a, b, rec, &outcome);
        return RQ_OK;
}

/* Puts the loaded file in the place of the database. Readers see the old one until the files are
 * opened anew, and learn no other index before. If it can't be, the file is copied. */
static rq_err swap_or_copy(applier *a, const batch *b) {
        rq_err told = a->changes.capture != NULL ? capture_write(a->changes.capture, false) : RQ_OK;
        if (told >= 0 && a->changes.capture != NULL) /* the next start finds the load applied, and that it is told */
                told = change_log_sync(a->changes.log, b->next.index);
        if (told < 0)
                return files_io_may_pass(told);
        a->staged = false;
        /* A swap is durable at once. And only a commit turns a change that could not be recorded into a gap. */
        if (a->holds_for_forks || (a->changes.capture != NULL && change_log_is_too_large(a->changes.log))) {
                load_swap_undo(a->files, load_staging_path(a->staging));
        } else if (load_swap_commit(a->files, &b->next, load_staging_path(a->staging))) {
                a->state = b->next;
                a->load = b->load;
                load_staging_end(a->staging);
                return RQ_OK;
        }
        if (files_broken(a->files))
                return RQ_EIO;
        char problem[LOAD_PROBLEM_BYTES] = "";
        const db_copy_hook hook = entry_announcer(&a->entry);
        rq_err r = load_staging_replace(a->staging, a->entry.db, entry_extensions(&a->entry), &hook, problem);
        /* Pages of the same size are copied as they are, so the content can't be to blame. */
        return r < 0 ? r : problem[0] != '\0' ? RQ_EIO : commit(a, b);
}

/* Nothing of the batch has run yet. */
static void begin_batch(applier *a, batch *b) {
        b->applied = b->bytes = 0;
        b->alone_after = SIZE_MAX;
        b->next = a->state;
        b->load = a->load;
        b->forgets = b->switches_keys = b->forks = false;
        b->marks.count = 0;
        b->results = b->out->count;
        b->json_size = b->out->json.size;
        (void) files_failure(a->files, true);
        if (a->changes.capture != NULL)
                capture_abandon(a->changes.capture);
}

/* Whether the writer needs a new connection. A connection that has answered as an old SQLite can't change back, so
 * the first entry of SQL_RULES_0_2 gets another one. */
static bool needs_new_sqlite(const applier *a, const batch *b, const record *rec) {
        return a->entry.old_sqlite != NULL && level_of(rec, &b->next) >= SQL_RULES_0_2;
}

/* A connection keeps the bundled functions, and a batch may run twice. So their first entry begins a batch. */
static bool adds_functions(const batch *b, const record *rec) {
        return b->next.feature_level < SQL_RULES_0_5 && b->applied > 0 && rec->header.feature_level >= SQL_RULES_0_5;
}

static bool ends_table(const applier *a, const batch *b, const record *rec) {
        return writer_functions_have_table(&a->entry.functions) && level_of(rec, &b->next) >= SQL_RULES_0_3;
}

/* Replaces the connection, or ends its table, between two batches. */
static rq_err raise_connection(applier *a, const batch *b) {
        record first;
        if (a->entry.old_sqlite == NULL && !writer_functions_have_table(&a->entry.functions))
                return RQ_OK;
        rq_err r = read_record(a, b->records, &a->state, &first);
        if (r >= 0 && needs_new_sqlite(a, b, &first))
                r = renew_connection(a);
        return r >= 0 && ends_table(a, b, &first) ? entry_end_table(&a->entry) : r;
}

/* Whether the connection's history could decide if the record stays within its step budget. */
static bool steps_are_uncertain(applier *a, const batch *b, const record *rec) {
        return level_of(rec, &b->next) >= SQL_RULES_0_4 && rec->header.step_budget != 0 &&
               (rec->header.kind == RECORD_SQL || rec->header.kind == RECORD_LOAD_CHUNK) && has_virtual_tables(a);
}

/* Applies the first record, which can't share a transaction, with transactions of its own. */
static rq_err apply_alone(applier *a, batch *b) {
        record rec;
        begin_batch(a, b);
        b->alone = true;
        rq_err r = read_record(a, b->records, &a->state, &rec);
        if (r >= 0 && steps_are_uncertain(a, b, &rec)) /* it can't be run again after its first commit */
                r = renew_connection(a);
        if (r >= 0)
                r = raise_connection(a, b);
        if (r < 0)
                return r;
        a->entry.index = rec.header.index;
        r = apply_record(a, &rec, b);
        rq_assert(r != RQ_ECANCELED);
        /* A failure may also be one that no statement has reported. A virtual table may swallow an
         * error, or report another one, and the entry would have an outcome of its own here. */
        if (r >= 0)
                r = entry_failure(&a->entry);
        if (r >= 0)
                r = a->staged ? swap_or_copy(a, b) : commit(a, b);
        if (r < 0) {
                if (a->staged)
                        load_swap_undo(a->files, load_staging_path(a->staging));
                a->staged = false;
                roll_back(a);
                files_undo_commits(a->files);
                if (!files_broken(a->files))
                        atomic_store(&a->entry.hi, a->state.index);
                drop_answers(b);
                return r;
        }
        keep_marks(b);
        b->applied = 1;
        b->bytes = rec.size;
        return RQ_OK;
}

/* Like apply_record(), but from yield_us on (0: never) the record is interrupted, with RQ_ECANCELED. Whatever SQLite
 * made of the interruption is no outcome. An entry yields only once. It is also cancelled near an uncertain budget. */
static rq_err apply_or_yield(applier *a, const record *rec, batch *b, uint64_t yield_us) {
        a->yield.from_us = rec->header.index != a->yield.index ? yield_us : 0;
        a->yield.step_budget = steps_are_uncertain(a, b, rec) ? rec->header.step_budget : 0;
        a->entry.functions.peak_steps = 0;
        const rq_err r = apply_record(a, rec, b);
        const bool is_uncertain =
                r >= 0 && rec->header.kind == RECORD_SQL && is_near_budget(a, a->entry.functions.peak_steps);
        a->yield.from_us = a->yield.step_budget = 0;
        if (!a->entry.yielded && !is_uncertain)
                return r;
        a->entry.yielded = false;
        a->yield.index = rec->header.index;
        a->unexplained_index = 0;
        a->suspect = true; /* the interruption may have struck inside a virtual table */
        return RQ_ECANCELED;
}

/* Runs records until the transaction is full; at most `limit`, and fewer if they take long and may_stop_early.
 * RQ_ECANCELED: the record behind those has ended the transaction. RQ_EBUSY: nothing has run. */
static rq_err run_records(applier *a, batch *b, size_t limit, bool may_stop_early) {
        const uint64_t until_us = rq_clock_mono_us() + BATCH_TIME_US;
        while (b->applied < limit && b->bytes < b->records.size && b->bytes < BATCH_RECORD_BYTES) {
                record rec;
                const rq_bytes rest = rq_bytes_of(b->records.data + b->bytes, b->records.size - b->bytes);
                rq_err r = read_record(a, rest, &b->next, &rec);
                if (r < 0) /* the records before it are good; the next call meets this one first */
                        return b->applied > 0 ? RQ_OK : r;
                if (is_stuck_at(a, &rec))
                        return b->applied > 0 ? RQ_OK : RQ_EBUSY;
                if (needs_new_sqlite(a, b, &rec) || ends_table(a, b, &rec) || adds_functions(b, &rec))
                        return RQ_OK;
                r = apply_or_yield(a, &rec, b, may_stop_early && b->applied > 0 ? until_us + YIELD_AFTER_US : 0);
                if (r < 0)
                        return r;
                /* The state right before a change of the schema is one that somebody may want back. */
                const bool is_landmark = a->state.history && applier_schema_index(a) == rec.header.index;
                if (is_landmark && b->applied > 0)
                        return RQ_ECANCELED;
                b->applied++;
                b->bytes += rec.size;
                if (b->forks)
                        return RQ_OK;
                /* The entry asks for a digest of the content right behind it, so it ends the transaction. */
                if (rec.header.kind == RECORD_DIGEST) {
                        a->digest = rec.body;
                        return RQ_OK;
                }
                /* Changes are recorded from here on, or no more, or anew; or the connection is to change. */
                if (b->next.changes_from != a->state.changes_from || b->next.history != a->state.history ||
                    b->forgets || b->switches_keys || is_landmark)
                        return RQ_OK;
                if (may_stop_early && rq_clock_mono_us() > until_us)
                        return RQ_OK;
        }
        return RQ_OK;
}

/* Applies as many of the records as one transaction may hold. If one of them ends the transaction by itself (OR
 * ROLLBACK and the like), the records before it are undone, too. Then nothing is applied, and b->alone_after says
 * it. */
static rq_err apply_batch(applier *a, batch *b, size_t limit, bool may_stop_early) {
        begin_batch(a, b);
        a->digest = (rq_bytes) {0};
        rq_err r = raise_connection(a, b);
        if (r >= 0)
                r = begin(a);
        if (r < 0)
                return r; /* nothing has run, and there may be no connection on which to roll back */
        r = run_records(a, b, limit, may_stop_early);
        if (r == RQ_EBUSY) {
                roll_back(a);
                return r;
        }
        bool gone = r == RQ_ECANCELED;
        if (r >= 0 || gone) /* as in apply_alone(); a failure may also be why the transaction is gone */
                r = entry_failure(&a->entry);
        if (r >= 0 && !gone)
                r = commit(a, b);
        if (r == RQ_ECORRUPT && b->applied == 1 &&
            a->unexplained_index == b->next.index) { /* a virtual table wrote only at COMMIT, and couldn't: */
                r = RQ_OK;                           /* in a transaction of its own, that is the entry's outcome */
                b->applied = 0;
                gone = true;
        }
        if (r < 0 || gone) {
                roll_back(a);
                drop_answers(b);
                if (r >= 0)
                        b->alone_after = b->applied;
                return r;
        }
        keep_marks(b);
        return RQ_OK;
}

/* Applies one transaction's worth of records. */
static rq_err run_once(applier *a, batch *b, size_t limit) {
        rq_err r = a->suspect ? renew_connection(a) : RQ_OK;
        if (r >= 0)
                r = apply_batch(a, b, limit, true);
        /* An outcome may not depend on the borders of batches (hazard 1). So the records before that one are applied
         * first, as if it weren't there, and then the record alone. Records that went well once do so again; if not,
         * one record fewer is tried. */
        while (r >= 0 && b->alone_after != SIZE_MAX) {
                a->counters.redone++;
                r = a->suspect ? renew_connection(a) : RQ_OK;
                if (r >= 0)
                        r = b->alone_after > 0 ? apply_batch(a, b, b->alone_after, false) : apply_alone(a, b);
        }
        obstacle_rest(&a->obstacle);
        return r;
}

/* Makes the WAL small. SQLite cuts it only when a commit begins it anew, so this makes a commit that changes
 * nothing. */
static void begin_wal_anew(applier *a) {
        sqlite3 *db = a->entry.db;
        char sql[64];
        a->entry.index = a->state.index; /* readers learn it; after a start nothing has set it yet */
        const int limit = connection_get_number(db, "PRAGMA journal_size_limit");
        (void) snprintf(sql, sizeof sql, "PRAGMA user_version=%d", connection_get_number(db, "PRAGMA user_version"));
        (void) sqlite3_exec(db, "PRAGMA journal_size_limit=0", NULL, NULL, NULL);
        if (begin(a) >= 0) {
                if (sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK && entry_commit(&a->entry) == SQLITE_OK)
                        files_committed(a->files, &a->state);
                else
                        roll_back(a);
        }
        (void) snprintf(sql, sizeof sql, "PRAGMA journal_size_limit=%d", limit);
        (void) sqlite3_exec(db, sql, NULL, NULL, NULL);
}

void applier_rest(applier *a) {
        if (!a->suspect && files_wal_is_large(a->files) && files_wal_may_begin_anew(a->files))
                begin_wal_anew(a);
}

rq_err applier_empty_wal(applier *a, bool *ret_made) {
        *ret_made = false;
        rq_err r = a->suspect ? renew_connection(a) : RQ_OK;
        if (r >= 0)
                r = files_make_room(a->files, &a->state);
        if (r < 0 || files_wal_position(a->files).frames <= 1) /* a WAL that has begun anew here has one frame */
                return r;
        if (!files_wal_may_begin_anew(a->files))
                return a->load.open ? RQ_OK : RQ_EAGAIN;
        if (a->changes.capture != NULL)
                capture_abandon(a->changes.capture); /* an error of the recording would refuse the commit */
        begin_wal_anew(a);
        *ret_made = files_wal_position(a->files).frames <= 1;
        return RQ_OK;
}

static uint64_t next_index(const applier *a, rq_bytes records) {
        return records.size >= RECORD_HEADER_BYTES ? record_peek_index(records.data) : a->state.index + 1;
}

/* To be called after each try. Finds out whether the entry needs more disk than there is, where others would find
 * room. That is so only if it has failed by itself, without an answer that took room from it, and after a checkpoint
 * (`emptied`), when the WAL holds no room. before: what was free when the try began. Log and WAL may have taken that
 * meanwhile, and given it back. */
static void look_at_room(applier *a, rq_bytes records, rq_err r, bool alone, bool emptied, uint64_t before) {
        const uint64_t next = next_index(a, records);
        char text[200];
        record rec;
        if (r != RQ_ENOSPC || files_broken(a->files)) {
                a->full_index = a->large.index = 0;
                a->entry.disk_full = false;
                return;
        }
        a->large.room = free_room(a->options.spill_dir_fd);
        a->large.again_us = rq_clock_mono_us() + ROOM_AGAIN_US;
        const bool by_itself = alone && emptied && a->full_index == next && a->entry.disk_full,
                   large = by_itself && a->large.room >= OTHERS_ROOM_BYTES && before >= OTHERS_ROOM_BYTES;
        if (large && a->large.index != next && read_record(a, records, &a->state, &rec) >= 0) {
                (void) snprintf(text, sizeof text,
                                "needs more disk than the %" PRIu64 " MiB that are free here. All writes of this node "
                                "wait until there is more; if no node has it, all leave this one out",
                                a->large.room >> 20);
                applier_log_write(a, &rec, LOG_ERR, RQ_MSG_ENTRY_OBSTACLE, text);
        }
        a->large.index = large ? next : 0;
        a->entry.disk_full = a->full_index == next;
        a->full_index = next;
        obstacle_try_alone(&a->obstacle, next);
}

/* Whether another try would only fill the disk. */
static bool still_lacks_room(const applier *a, uint64_t next) {
        return a->large.index == next && !obstacle_is_at(&a->obstacle, next) &&
               !obstacle_is_left_out(&a->obstacle, next) &&
               free_room(a->options.spill_dir_fd) < a->large.room + OTHERS_ROOM_BYTES &&
               rq_clock_mono_us() < a->large.again_us;
}

/* Version 0.4 has no marks for a named database, and compares its outcomes as a part of its rows. */
static uint64_t outcomes_for_digest(const applier *a) {
        return a->options.named && a->state.feature_level < SQL_RULES_0_5 ? a->state.outcome_hash : 0;
}

/* A damaged page is this node's own fault, so it is neither an outcome nor a poison entry. A virtual table may have
 * hidden it from the entry that met it. So the batch runs again entry by entry, which commits those before that one. */
static bool retries_after_damage(applier *a, const batch *b, bool was_alone) {
        a->suspect = true;
        a->alone_count = b->applied + 1;
        return !was_alone && !files_broken(a->files);
}

rq_err applier_run(applier *a, rq_bytes records, applier_wanted wanted, void *wanted_arg,
                   apply_output *out, size_t *ret_applied, size_t *ret_bytes) {
        rq_err r;
        bool again;
        batch b;
        const uint64_t next = next_index(a, records);
        if (still_lacks_room(a, next))
                return RQ_ENOSPC;
        if (a->options.named && next > a->state.index + 1)
                history_skip_to(files_history(a->files), next - 1);
        /* An entry may fail as only a broken machine makes it fail. Then it is tried again by itself, before the
         * other nodes are asked what they made of it. */
        do {
                const bool alone = obstacle_wants_alone(&a->obstacle, next) || a->alone_count > 0;
                bool stuck = false, emptied = false;
                const uint64_t room = a->full_index != 0 ? free_room(a->options.spill_dir_fd) : 0;
                a->unexplained_index = 0;
                b = (batch) { .records = records, .wanted = wanted, .wanted_arg = wanted_arg, .out = out };
                (void) damage_was_met(true);
                room_loan loan;
                applier_borrow_room(a, records, &loan);
                r = run_once(a, &b, alone ? 1 : BATCH_ENTRIES_MAX);
                applier_return_room(a, &loan, r);
                if (r < 0 && damage_was_met(true)) {
                        again = retries_after_damage(a, &b, alone);
                        r = RQ_ECORRUPT;
                        continue;
                }
                again = r == RQ_ECORRUPT && a->unexplained_index != 0 && !files_broken(a->files);
                if (r < 0 && r != RQ_EBUSY)
                        a->suspect = true;
                row_changes_tried(&a->changes, r);
                if (r == RQ_ENOSPC && !files_broken(a->files)) {
                        emptied = applier_make_room(a, &again) >= 0;
                        if (again)
                                continue;
                }
                look_at_room(a, records, r, alone, emptied, room);
                if (r == RQ_ECORRUPT && a->unexplained_index != 0) {
                        damage_report(files_damage(a->files), DAMAGE_SUSPECTED, "a write has failed without a cause");
                        rq_err noted = obstacle_failed(&a->obstacle, a->unexplained_index, alone, &stuck);
                        if (noted < 0)
                                return noted;
                }
        } while (again);
        if (r < 0)
                return r;
        a->alone_count -= a->alone_count > 0;
        if (a->digest.size > 0 && a->options.digester != NULL)
                digester_begin(a->options.digester, a->state.index, outcomes_for_digest(a), a->digest);
        out->forks = b.forks;
        if (b.forks)
                (void) files_open_snapshot(a->files, &out->fork_reader);
        if (a->options.named && !files_swapped(a->files))
                measure(a);
        a->counters.batches++;
        a->counters.entries += b.applied;
        out->state = a->state;
        out->replaced = files_swapped(a->files);
        out->checkpoint_index = files_checkpoint_index(a->files);
        out->shortage = load_staging_take_shortage(a->staging);
        *ret_applied = b.applied;
        *ret_bytes = b.bytes;
        return RQ_OK;
}

rq_err applier_leave_out(applier *a, uint64_t index, bool for_room) {
        return index > a->state.index ? obstacle_leave_out(&a->obstacle, index, for_room) : RQ_OK;
}
uint64_t applier_large_index(const applier *a) { return a->large.index; }
void applier_hold(applier *a, uint64_t index) {
        if (index == a->large.index)
                (void) obstacle_hold(&a->obstacle, index);
}
bool applier_is_held(const applier *a) { return a->obstacle.held; }
uint64_t applier_stuck_index(const applier *a) { return a->obstacle.stuck_index; }

const store_state *applier_state(const applier *a) { return &a->state; }
uint64_t applier_hi(const applier *a) { return atomic_load(&a->entry.hi); }
uint64_t applier_lo(const applier *a) { return atomic_load(&a->lo); }
uint64_t applier_written_index(const applier *a) { return atomic_load(&a->written_index); }
uint64_t applier_changed_index(const applier *a) { return atomic_load(&a->changed_index); }

rq_uuid applier_database_id(const applier *a) {
        const uint64_t halves[2] = { atomic_load(&a->database_id[0]), atomic_load(&a->database_id[1]) };
        rq_uuid id;
        memcpy(id.bytes, halves, sizeof id.bytes);
        return id;
}

uint64_t applier_schema_index(const applier *a) { return atomic_load(&a->entry.schema_index); }

uint32_t applier_level(const applier *a) { return atomic_load(&a->level); }
uint64_t applier_settings_index(const applier *a) { return atomic_load(&a->settings_index); }
bool applier_foreign_keys(const applier *a) { return atomic_load(&a->foreign_keys); }

void applier_stats_get(const applier *a, applier_stats *ret_stats) {
        *ret_stats = (applier_stats) {
                .entries = atomic_load(&a->counters.entries),
                .statements = atomic_load(&a->entry.statement_count),
                .errors = atomic_load(&a->entry.error_count),
                .batches = atomic_load(&a->counters.batches),
                .batches_redone = atomic_load(&a->counters.redone),
                .transactions = atomic_load(&a->entry.transaction_count),
        };
}

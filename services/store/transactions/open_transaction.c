#include "transactions/open_transaction_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/rng.h"
#include "disk/damage.h"
#include "disk/room_loan.h"
#include "execute/crash.h"
#include "execute/temporaries.h"
#include "record.h"
#include "request.h"
#include "sqlite/connection.h"
#include "sqlite/cpu_slots.h"
#include "sqlite/extensions.h"
#include "sqlite/stmt_describe.h"
#include "sqlite/temporary_image.h"
#include "user_hash.h"
#include "wire.h"

enum { KEPT_BYTES = 1024 * 1024, FLUSH_BYTES = 32 * 1024 };
enum { STATEMENTS_FIELD = 16, MODE_FIELD = 18, STEPS_FIELD = 21, SESSION_FIELD = 23, TEMPORARY_FIELD = 24 };
enum { PRINCIPAL_FIELD = 4, FOREIGN_KEYS_FIELD = 27 };
enum { ONCE_ANSWER_BYTES_MAX = 64 * 1024 * 1024 };

static rq_err failure(void *arg) { return view_failure(arg); }
static void set_clock(void *arg, uint64_t clock_us) { view_set_clock(arg, clock_us); }

static int stops(void *arg) {
        const open_transaction *t = arg;
        return t->stop != NULL && cpu_job_must_stop(t->stop, t->deadline_us);
}

static void free_one(open_transaction **t) { *t = open_transaction_free(*t); }

rq_err open_transaction_new(files *f, const applier *a, atomic_uint *held_count, open_transaction **ret) {
        const entry_options options = { .spill_dir_fd = -1, .figures = applier_figures(a),
                                        .database = applier_database(a) };
        RQ_CLEANUP(free_one) open_transaction *t = calloc(1, sizeof *t);
        if (t == NULL)
                return RQ_ENOMEM;
        t->applier = a;
        t->folder_fd = files_folder_fd(f);
        t->tables = (session_tables) { .context = &t->context, .all = applier_temporaries(a),
                                       .held_count = held_count };
        t->schema_index = applier_lo(a); /* the connection reads a schema that is at least as new */
        rq_err r = view_new(f, &t->view);
        if (r < 0)
                return r;
        const entry_home home = {
                .failure = failure, .set_clock = set_clock, .arg = t->view, .is_view = true,
                .extensions = files_extensions(f), .damage = files_damage(f),
        };
        t->prepared = true;
        r = entry_context_init_at(&t->context, view_connection(t->view), &home, &t->nothing, &options);
        if (r >= 0)
                r = entry_set_level(&t->context, RECORD_FEATURE_LEVEL);
        if (r < 0)
                return r;
        entry_set_foreign_keys(&t->context, applier_foreign_keys(a));
        t->context.functions.stops = stops;
        t->context.functions.stops_arg = t;
        t->context.functions.is_watched = true;
        view_end(t->view);
        *ret = RQ_TAKE(t, NULL);
        return RQ_OK;
}

open_transaction *open_transaction_free(open_transaction *t) {
        if (t == NULL)
                return NULL;
        open_transaction_roll_back(t);
        if (t->prepared)
                entry_context_done(&t->context);
        (void) view_free(t->view);
        rq_buf_done(&t->entry);
        rq_buf_done(&t->before_writes);
        rq_buf_done(&t->rules.rights);
        session_tables_done(&t->tables);
        free(t);
        return NULL;
}

/* --- fields of the entry (protobuf) ------------------------------------------------------- */

static size_t put_varint(uint8_t *to, uint64_t v) {
        size_t n = 0;
        for (; v >= 0x80; v >>= 7)
                to[n++] = (uint8_t) (v | 0x80);
        to[n++] = (uint8_t) v;
        return n;
}

static rq_err put_number(rq_buf *out, uint32_t field, uint64_t value) {
        uint8_t bytes[20];
        size_t n = put_varint(bytes, field << 3);
        n += put_varint(bytes + n, value);
        return rq_buf_append(out, bytes, n);
}

static rq_err put_message(rq_buf *out, uint32_t field, const ProtobufCMessage *message) {
        const size_t size = protobuf_c_message_get_packed_size(message);
        uint8_t head[20];
        size_t n = put_varint(head, field << 3 | 2);
        n += put_varint(head + n, size);
        rq_err r = rq_buf_append(out, head, n);
        if (r >= 0)
                r = rq_buf_reserve(out, size);
        if (r >= 0)
                out->size += protobuf_c_message_pack(message, out->data + out->size);
        return r;
}

/* --- beginning, and the end ---------------------------------------------------------- */

static transaction_outcome break_off(open_transaction *t, const char *problem) {
        (void) snprintf(t->problem, sizeof t->problem, "%s", problem);
        open_transaction_roll_back(t);
        return TRANSACTION_BROKEN;
}

/* Keeps the view's snapshot. */
static void undo_steps(open_transaction *t) {
        t->stop = NULL;
        session_tables_leave(&t->tables, !t->schema_changed && !t->suspect && t->run.error >= 0);
        t->run.error = RQ_OK;
        t->run.digests = false;
        t->run.json = NULL;
        /* ROLLBACK TO the savepoint would write all old pages once more. */
        if (!sqlite3_get_autocommit(t->context.db))
                (void) sqlite3_exec(t->context.db, "ROLLBACK", NULL, NULL, NULL);
        (void) request_run_end(&t->run, false);
        t->suspect |= t->run.error < 0; /* it may still have temporary tables or settings */
        const bool skewed = statements_take_skewed(t->context.statements); /* hazard 7 */
        if (t->schema_changed || skewed)
                statements_forget(t->context.statements);
        if (skewed)
                entry_reload_schema(&t->context);
        t->schema_changed = false;
        entry_rolled_back(&t->context);
        if (t->savepoints.amount > 0)
                global_quota_release(&t->savepoints);
        t->entry.size = 0;
        t->once = t->needs_replay = false;
}

void open_transaction_roll_back(open_transaction *t) {
        if (!t->begun)
                return;
        t->begun = false;
        undo_steps(t);
        view_end(t->view);
}

bool open_transaction_rest(open_transaction *t) {
        static const json_options none = {0};
        open_transaction_roll_back(t);
        json_begin(t->context.json, &none); /* this frees its last answer, if that was large */
        /* Of a large statement SQLite keeps as much as we do, in the text of an error. */
        return !t->suspect && !damage_was_met(false) && t->entry.capacity <= KEPT_BYTES;
}

static rq_err start_on_view(open_transaction *t) {
        t->clock_us = t->vm_steps = t->spent_us = 0;
        t->entry.size = 0;
        t->answer_is_entry = t->commits_setting = false;
        t->notes = (session_notes) {0};
        t->run = (request_run) { .c = &t->context, .alone = true, .spill_fd = -1, .schema_index = t->schema_index };
        writer_functions_begin_entry(&t->context.functions, 0, 0);
        if (!request_run_begin(&t->run)) {
                const rq_err r = view_failure(t->view);
                open_transaction_roll_back(t);
                return r < 0 ? r : RQ_EIO;
        }
        return RQ_OK;
}

rq_err open_transaction_begin(open_transaction *t) {
        open_transaction_roll_back(t);
        view_forgive(t->view);
        const uint64_t applied_index = applier_lo(t->applier);
        t->settings_index = applier_settings_index(t->applier);
        statements_set_changed_index(t->context.statements, applier_changed_index(t->applier));
        rq_err r = view_begin(t->view);
        if (r < 0)
                return r;
        /* Everything that the transaction sees was about to be committed before now (hazard 21). */
        t->index = applier_hi(t->applier);
        if (applier_schema_index(t->applier) > t->schema_index) {
                entry_reload_schema(&t->context); /* statistics, too */
                entry_set_foreign_keys(&t->context, applier_foreign_keys(t->applier));
                statements_forget(t->context.statements);
        }
        t->schema_index = applied_index;
        t->begun = true;
        t->may_try = true;
        t->is_concurrent = false;
        return start_on_view(t);
}

rq_err open_transaction_rewind(open_transaction *t) {
        undo_steps(t);
        view_forgive(t->view);
        return start_on_view(t);
}

/* --- what it becomes ------------------------------------------------------------------ */

static rq_err note_step(open_transaction *t, const Rq__Request *query, uint64_t seed) {
        Rq__TransactionStep step = RQ__TRANSACTION_STEP__INIT;
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < query->n_statements; i++)
                r = put_message(&t->entry, STATEMENTS_FIELD, &query->statements[i]->base);
        step.statements = (uint32_t) query->n_statements;
        step.clock_us = t->clock_us;
        step.seed = seed;
        step.answers = t->run.answers;
        step.denials = t->run.denials;
        step.atomic = t->run.is_atomic_step;
        step.before_writes = (void *) t->before_writes.data;
        step.n_before_writes = t->before_writes.size / sizeof(uint64_t);
        Rq__IdFloor floors[ID_FLOORS_MAX], *used[ID_FLOORS_MAX];
        step.floors = used;
        for (size_t i = 0; i < t->ids.count; i++) {
                floors[i] = (Rq__IdFloor) RQ__ID_FLOOR__INIT;
                floors[i].table = t->ids.floors[i].table;
                floors[i].id = t->ids.to_record[i];
                if (t->ids.generated[i].count > 0)
                        used[step.n_floors++] = &floors[i];
        }
        return r < 0 ? r : put_message(&t->entry, STEPS_FIELD, &step.base);
}

/* --- steps ------------------------------------------------------------------------------ */

static bool flush(void *arg, json_writer *w) {
        open_transaction *t = RQ_LIST_ENTRY(arg, open_transaction, run);
        const Rq__Request *q = t->query;
        rq_bytes bytes = json_bytes(w);
        const bool is_held = t->once || t->run.undo.is_set; /* errors may replace these results */
        t->rows++;
        if (is_held && bytes.size > ONCE_ANSWER_BYTES_MAX)
                t->over = "the answer is larger than 64 MiB: use LIMIT";
        else if ((q->max_rows > 0 && t->rows > q->max_rows) ||
            (q->max_bytes > 0 && t->bytes_sent + bytes.size > q->max_bytes))
                t->over =
                        "the answer has more rows or bytes than -max-answer-rows and -max-answer-size allow: use LIMIT";
        else if (bytes.size >= FLUSH_BYTES && !is_held) {
                t->bytes_sent += bytes.size;
                t->gave_up = !t->send(t->send_arg, t->index, bytes);
                json_reset_bytes(w);
        }
        return t->over == NULL && !t->gave_up && !json_failed(w);
}

/* --- the session's temporary tables ------------------------------------------------------- */

/* From the first temporary table on, the session's notes have a number for them. */
static void number_temporary(open_transaction *t) {
        if (t->notes.temporary == 0 && t->tables.all != NULL)
                t->notes.temporary = temporaries_add(t->tables.all, t->context.database,
                                                     statements_rights(t->context.statements), &t->tables.version);
}

static rq_err keep_temporary(open_transaction *t) {
        return session_tables_save(&t->tables, t->notes.temporary, t->clock_us);
}

/* Whether the request is one INSERT, UPDATE or DELETE that cannot see them. Its entry goes without them then, which
 * spares every node two passes over the schema. An extension might find tables in any way. */
static bool ignores_temporary(const open_transaction *t, const Rq__Request *query) {
        uint32_t crc32c;
        return t->run.stopped_at_rows && query->n_statements == 1 && t->tables.image.size > 0 &&
               extensions_at(t->context.home.extensions, 0, &crc32c) == NULL &&
               !session_tables_may_concern(&t->tables, query->statements[0]);
}

/* For the entry: all nodes run it with the tables that were there before it. */
static rq_err put_temporary(const open_transaction *t, rq_buf *out) {
        Rq__Temporary message = RQ__TEMPORARY__INIT;
        message.image = (ProtobufCBinaryData) { t->tables.image.size, t->tables.image.data };
        message.id = t->notes.temporary;
        message.version = t->tables.version;
        return message.id != 0 ? put_message(out, TEMPORARY_FIELD, &message.base) : RQ_OK;
}

/* --- the session ---------------------------------------------------------------------------- */

const char *open_transaction_begin_entry(open_transaction *t, const Rq__Session *session) {
        static const char no_memory[] = "out of memory";
        rq_err r = RQ_OK;
        if (session != NULL) {
                if (!session_notes_read(rq_bytes_of(session->notes.data, session->notes.len), &t->notes))
                        return SESSION_NOTES_UNREADABLE;
                t->run.notes = &t->notes;
                r = session_tables_enter(&t->tables, t->notes.temporary);
                if (r == RQ_ENOENT)
                        return TEMPORARIES_GONE_TEXT;
                request_run_enter_session(&t->run);
                if (r >= 0)
                        r = put_message(&t->entry, SESSION_FIELD, &session->base);
        }
        if (r >= 0)
                r = put_number(&t->entry, MODE_FIELD, RQ__SQL_MODE__SQL_REQUEST);
        return r < 0 || t->run.error < 0 ? no_memory : NULL;
}

/* Whether the request is to be done as a whole or not at all, and has failed. */
static bool is_undone(const open_transaction *t) {
        return (t->run.transaction || t->run.asks_atomic) && t->run.failed;
}

static void put_session(open_transaction *t) {
        char text[SESSION_NOTES_BYTES];
        if (t->run.notes == NULL)
                return;
        request_run_note_session(&t->run, t->once && !is_undone(t)); /* a transaction may end without a response */
        if (t->once && !is_undone(t) && t->context.has_temporary && temporary_image_is_empty(t->context.db))
                t->notes.temporary = 0;
        else if (t->context.has_temporary)
                number_temporary(t);
        session_notes_write(&t->notes, text);
        json_put_session(t->context.json, text);
}

/* A database reaches the cluster's level only with its next write, which may be this commit. */
static uint32_t feature_level_of(const open_transaction *t, const Rq__Request *query) {
        const uint32_t applied = applier_level(t->applier), next = query->interactive->feature_level;
        return applied > next ? applied : next;
}

static void run_step(open_transaction *t, const Rq__Request *query, uint64_t seed) {
        const json_options options = stmt_rows_options(query->render, query->error_codes);
        /* The step's texts run in the same way as those of an entry. */
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        entry.n_statements = query->n_statements;
        entry.statements = query->statements;
        entry.mode = RQ__SQL_MODE__SQL_REQUEST;
        entry.render = query->render;
        entry.user = user_hash_of(request_user(query));
        request_run *r = &t->run;
        r->entry = &entry;
        r->count = query->n_statements;
        r->json = t->context.json;
        r->flush = flush;
        r->digests = true;
        r->time_us = t->cluster_time_us;
        r->no_writes = write_refusal_of(query);
        r->is_read_only = query->interactive->is_read_only;
        r->answers = 0;
        t->before_writes.size = 0;
        r->duplicates.recorded = t->is_concurrent && feature_level_of(t, query) >= SQL_RULES_0_7 ? &t->before_writes
                                                                                                 : NULL;
        r->writes = r->needs_log = r->inserted = false;
        r->only_temporary = t->once && r->no_writes == NULL;
        r->transaction = t->once && query->transaction;
        t->context.exhausted_index = UINT64_MAX; /* this was about the step before */
        entry_follow_level(&t->context, feature_level_of(t, query));
        const bool is_atomic = query->atomic && t->context.rules.requests_are_atomic;
        r->asks_atomic = is_atomic && t->once;
        r->is_atomic_step = is_atomic && !t->once;
        writer_functions_go_on(&t->context.functions, seed, query->interactive->step_budget);
        write_budget_set(&t->context.functions.bytes,
                         feature_level_of(t, query) >= WRITE_BUDGET_LEVEL ? applier_size_limit(t->applier) : 0,
                         applier_used_bytes(t->applier));
        view_set_clock(t->view, t->clock_us);
        json_begin(r->json, &options);
        crash_reading(query->n_statements > 0 ? query : NULL);
        id_floors_begin(&t->ids, t->context.db, query->interactive->floors, query->interactive->n_floors);
        t->request_problem = NULL;
        if (t->once && !r->only_temporary) /* it can't become an entry, so its BEGIN and COMMIT run here, too */
                t->request_problem = request_run_nested(r);
        else
                request_run_step(r);
        id_floors_end(t->context.db);
        crash_reading(NULL);
        t->vm_steps += t->context.functions.steps;
        if (r->schema_changed)
                statements_forget(t->context.statements);
        t->schema_changed |= r->schema_changed;
        r->schema_changed = false;
        r->entry = NULL;
}

/* Savepoints stay in memory between the steps. They count in whole MiB, so most transactions take no share. */
static bool charge_savepoints(open_transaction *t) {
        const uint64_t bytes = transaction_stack_bytes(&t->context.open) >> 20 << 20;
        return bytes == t->savepoints.amount ||
               global_quota_take(RESOURCE_READ_MEMORY, &t->savepoints, t->context.database, bytes);
}

static transaction_outcome outcome_of_step(open_transaction *t, const Rq__Request *query, uint64_t seed) {
        const bool stopped = atomic_load(t->stop), late = rq_clock_mono_us() >= t->deadline_us;
        if (damage_was_met(false))
                return break_off(t, "the transaction was rolled back: it has met a damaged page");
        if (stopped || t->gave_up) {
                open_transaction_roll_back(t);
                return TRANSACTION_STOPPED;
        }
        if (late || t->over != NULL)
                return break_off(t, late ? "the step took longer than db_timeout: the transaction was rolled back"
                                         : t->over);
        if (view_failure(t->view) == RQ_ETOOBIG)
                return break_off(t, "the transaction has changed more than twice the database's size limit, and the "
                                    "disk is low on free space: it was rolled back");
        if (t->run.error < 0 || json_failed(t->context.json)) {
                char problem[TRANSACTION_PROBLEM_BYTES];
                (void) snprintf(problem, sizeof problem, "the transaction was rolled back: %s",
                                rq_err_text(t->run.error < 0 ? t->run.error : RQ_ENOMEM));
                return break_off(t, problem);
        }
        if (t->request_problem != NULL)
                json_note_cause(t->context.json, t->run.request_code);
        json_end(t->context.json, t->request_problem);
        put_session(t);
        if (t->once)
                return TRANSACTION_GOES_ON;
        if (!request_run_is_open(&t->run)) { /* OR ROLLBACK */
                open_transaction_roll_back(t);
                return TRANSACTION_OVER;
        }
        if (query->n_statements > 0 && !t->run.is_local_step && note_step(t, query, seed) < 0)
                return break_off(t, "out of memory: the transaction was rolled back");
        if (t->entry.size > TRANSACTION_STATEMENTS_BYTES_MAX)
                return break_off(t, "the transaction's statements are larger than 64 MiB together: it was rolled back. "
                                    "Use several, or /db/load");
        if (t->context.open.depth + t->savepoints.amount > 0 && !charge_savepoints(t))
                return break_off(t, "the transaction's savepoints need more memory than its database has left of "
                                    "-max-read-memory: it was rolled back. RELEASE those that are no longer needed");
        if (view_bytes(t->view) > TRANSACTION_CHANGES_BYTES_MAX)
                return break_off(t, "the transaction has changed more than 4 GiB: it was rolled back. Use several");
        return TRANSACTION_GOES_ON;
}

/* Describes statements. That changes nothing, so it is no step. */
static transaction_outcome describe(open_transaction *t, const Rq__Request *query) {
        const json_options options = stmt_rows_options(query->render, query->error_codes);
        rq_err r = RQ_OK;
        t->ids.count = 0;
        json_begin(t->context.json, &options);
        for (size_t i = 0; r >= 0 && i < query->n_statements; i++)
                r = stmt_describe(t->context.statements,
                                  rq_bytes_of(query->statements[i]->sql.data, query->statements[i]->sql.len),
                                  t->context.json);
        json_end(t->context.json, NULL);
        return r >= 0 && !json_failed(t->context.json) ? TRANSACTION_GOES_ON
                                                       : break_off(t, "out of memory: the transaction was rolled back");
}

void open_transaction_execute(open_transaction *t, const Rq__Request *query, const step_io *io) {
        const uint64_t start_us = rq_clock_mono_us();
        t->query = query;
        t->stop = io->stop;
        t->send = io->send;
        t->send_arg = io->arg;
        t->deadline_us = io->timeout_us == 0 ? UINT64_MAX : start_us + io->timeout_us;
        t->rows = t->bytes_sent = 0;
        t->over = NULL;
        t->gave_up = false;
        t->run.counting = io->counting;
        t->run.user = request_user(query);
        view_forgive(t->view);
        room_loan loan;
        room_loan_begin(&loan, t->folder_fd);
        view_leave_free(t->view, applier_size_limit(t->applier) != 0 ? room_loan_bytes_to_leave(&loan) : 0);
        run_step(t, query, t->seed);
        view_leave_free(t->view, 0);
        room_loan_end(&loan, view_failure(t->view) == RQ_ENOSPC);
        t->suspect |= view_failure(t->view) < 0;
        t->spent_us += rq_clock_mono_us() - start_us;
}

transaction_outcome open_transaction_conclude(open_transaction *t) {
        t->suspect |= t->run.error < 0;
        t->may_try &= !t->run.failed; /* the entry lacks what may have caused the failure, such as as_query */
        t->may_try &= !t->run.bars_writes; /* a replay would give other values */
        const transaction_outcome outcome = outcome_of_step(t, t->query, t->seed);
        t->stop = NULL;
        t->query = NULL;
        return outcome;
}

bool open_transaction_has_rules_of(const open_transaction *t, const Rq__Request *query) {
        return t->rules.feature_level == feature_level_of(t, query) &&
               rq_bytes_equal(rq_buf_bytes(&t->rules.rights), request_rights(query));
}

const char *open_transaction_enter(open_transaction *t, const Rq__Request *query) {
        statements_set_rights(t->context.statements, request_rights(query));
        t->is_concurrent |= query->interactive->is_concurrent;
        if (t->entry.size > 0) {
                t->may_try &= open_transaction_has_rules_of(t, query);
                return NULL;
        }
        t->rules.feature_level = feature_level_of(t, query);
        t->rules.rights.size = 0;
        t->may_try &= rq_buf_append_bytes(&t->rules.rights, request_rights(query)) >= 0;
        return open_transaction_begin_entry(t, query->session);
}

void open_transaction_advance_clock(open_transaction *t, const Rq__Request *query) {
        if (t->seed == 0)
                rq_random_bytes(&t->seed, sizeof t->seed);
        const uint64_t now_us = step_time_us(query->interactive);
        t->clock_us = now_us > t->clock_us ? now_us : t->clock_us + 1;
        t->seed = rq_hash_mix(t->seed, t->clock_us);
        t->cluster_time_us = query->interactive->cluster_time_us;
}

transaction_outcome open_transaction_run(open_transaction *t, const Rq__Request *query, const atomic_bool *stop,
                                         transaction_send send, void *arg) {
        const char *problem = open_transaction_restore(t) ?: open_transaction_enter(t, query);
        if (problem != NULL)
                return break_off(t, problem);
        if (query->render != NULL && query->render->describe)
                return describe(t, query);
        open_transaction_advance_clock(t, query);
        open_transaction_execute(t, query, &(step_io) { stop, send, arg, query->db_timeout_us, COUNT_ALL });
        return open_transaction_conclude(t);
}

/* The text of a statement may say more than one thing: what was done for nothing is undone with the view. */
transaction_outcome open_transaction_once(open_transaction *t, const Rq__Request *query, const atomic_bool *stop) {
        t->once = true;
        const transaction_outcome outcome = open_transaction_run(t, query, stop, NULL, NULL);
        t->answer_is_entry = false;
        if (outcome != TRANSACTION_GOES_ON || (query->render != NULL && query->render->describe))
                return outcome;
        /* The view is one transaction. A statement that ends it (OR ROLLBACK) has undone the statements before it,
         * and the later ones haven't run. Only in an entry does each stand for itself. */
        const bool ended = request_run_lost_nest(&t->run);
        if (ended && !t->run.again_alone &&
            (query->transaction || (query->n_statements == 1 && t->run.prepared_count == 1))) {
                open_transaction_roll_back(t);
                return outcome;
        }
        /* An atomic request that fails here has run as independent statements, which is right if it is only one. */
        const bool is_several = query->n_statements > 1 || t->run.prepared_count > 1;
        t->run.needs_log |= t->run.only_temporary && t->run.asks_atomic && t->run.failed && is_several;
        if (!ended && !t->run.needs_log && sqlite3_txn_state(t->context.db, "main") != SQLITE_TXN_WRITE)
                return is_undone(t) || keep_temporary(t) >= 0 ? outcome
                                                              : break_off(t, "out of memory: nothing was done");
        if (request_reads_only(query)) /* an entry would run its writes, too */
                return break_off(t, "a statement has failed and ended the request: send the statements one by one");
        rq_buf field = {0};
        number_temporary(t);
        const rq_err r = ignores_temporary(t, query) ? RQ_OK : put_temporary(t, &field);
        open_transaction_roll_back(t);
        rq_buf_done(&t->entry);
        t->entry = field;
        t->answer_is_entry = true;
        return r < 0 ? break_off(t, "out of memory: nothing was done") : TRANSACTION_OVER;
}

/* Idempotency records come and go, and no trial sees them, so they don't count as data. */
static bool data_exceeds(sqlite3 *db, uint64_t pages, uint64_t page_bytes, uint64_t bytes_max) {
        const uint32_t free_pages = (uint32_t) connection_get_number(db, "PRAGMA freelist_count");
        const uint64_t used_bytes = (pages - free_pages) * page_bytes;
        return used_bytes > bytes_max && used_bytes - bytes_max > kept_answers_estimate_bytes(db);
}

size_verdict open_transaction_trial(open_transaction *t, const Rq__Request *query, uint64_t data_bytes_max,
                                    const atomic_bool *stop) {
        entry_context *c = &t->context;
        const uint64_t pages = (uint32_t) connection_get_number(c->db, "PRAGMA page_count"),
                       page_bytes = (uint32_t) connection_get_number(c->db, "PRAGMA page_size");
        const int schema = connection_get_number(c->db, "PRAGMA schema_version");
        const bool must_be_void = data_exceeds(c->db, pages, page_bytes, data_bytes_max);
        entry_trial trial = {0};
        open_transaction_advance_clock(t, query);
        const record_header header = { .index = t->index + 1, .clock_us = t->clock_us, .seed = t->seed,
                                       .step_budget = query->interactive->step_budget };
        entry_follow_level(c, feature_level_of(t, query));
        write_budget_set(&c->functions.bytes, applier_size_limit(t->applier), pages * page_bytes);
        t->stop = stop;
        t->deadline_us = UINT64_MAX;
        if (pages > 0 && page_bytes > 0 && entry_forbid_growth(c, true))
                trial = entry_try(c, &header, t->cluster_time_us,
                                  rq_bytes_of(query->trial_entry.data, query->trial_entry.len));
        t->stop = NULL;
        t->schema_changed |= trial.changes_schema;
        const bool fits = trial.fits && !(trial.has_failed && query->transaction),
                   is_void = !trial.has_failed && !trial.changes_rows &&
                             connection_get_number(c->db, "PRAGMA schema_version") == schema;
        t->suspect |= !entry_forbid_growth(c, false) || view_failure(t->view) < 0;
        open_transaction_roll_back(t);
        return (size_verdict) { .passes = fits && (is_void || !must_be_void) && !t->suspect && !atomic_load(stop),
                                .file_bytes = pages * page_bytes };
}

/* --- the commit ---------------------------------------------------------------------------- */

/* Makes the entry a conflict if a setting has changed since the transaction began. For a switch that this node has
 * applied, it adds a step that can't succeed, which nodes of all versions reject alike: an empty step has the digest 0.
 * Foreign keys decide what the statements do, so they are also compared at the entry's position in the log. */
static rq_err put_settings(open_transaction *t) {
        Rq__TransactionStep impossible = RQ__TRANSACTION_STEP__INIT;
        impossible.clock_us = t->clock_us;
        impossible.answers = 1;
        const rq_err r = put_number(&t->entry, FOREIGN_KEYS_FIELD,
                                    entry_foreign_keys(&t->context) ? RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_ON
                                                                    : RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_OFF);
        if (r < 0 || applier_settings_index(t->applier) == t->settings_index)
                return r;
        return put_message(&t->entry, STEPS_FIELD, &impossible.base);
}

/* The entry runs all steps again, with the rights of the commit. */
static rq_err end_entry(open_transaction *t, rq_bytes principal) {
        rq_err r = put_settings(t);
        if (r >= 0)
                r = rq_buf_reserve(&t->entry, 1 + WIRE_VARINT_BYTES_MAX + principal.size);
        if (r < 0)
                return r;
        uint8_t *end = wire_put_bytes(t->entry.data + t->entry.size, PRINCIPAL_FIELD, principal.data, principal.size);
        t->entry.size = (size_t) (end - t->entry.data);
        return put_temporary(t, &t->entry);
}

transaction_outcome open_transaction_commit(open_transaction *t, const Rq__Request *query) {
        const char *problem = open_transaction_restore(t);
        if (problem != NULL)
                return break_off(t, problem);
        const json_options options = stmt_rows_options(query->render, query->error_codes);
        const bool changed = sqlite3_txn_state(t->context.db, "main") == SQLITE_TXN_WRITE;
        const bool is_barred = changed && t->run.bars_writes; /* a temporary trigger has written */
        problem = is_barred ? write_after_local_read.text : request_run_keys_problem(&t->run);
        if (t->run.error < 0)
                return break_off(t, "cannot check the foreign keys: the transaction was rolled back");
        if (problem != NULL) {
                json_begin(t->context.json, &options);
                json_note_code(t->context.json, is_barred ? ERROR_SQLITE_READONLY : ERROR_SQLITE_CONSTRAINT_FOREIGNKEY);
                json_error_result(t->context.json, problem, false);
                json_end(t->context.json, NULL);
                t->answer_is_entry = false;
                t->ids.count = 0;
                return json_failed(t->context.json) ? break_off(t, "out of memory: the transaction was rolled back")
                                                    : TRANSACTION_GOES_ON;
        }
        /* Errors: the client would be told that all is kept. */
        if ((changed ? end_entry(t, request_rights(query)) : keep_temporary(t)) < 0)
                return break_off(t, "out of memory: the transaction was rolled back");
        const session_notes reported = t->notes;
        request_run_note_session(&t->run, true);
        t->commits_setting = !changed && (t->notes.said != reported.said || t->notes.on != reported.on);
        rq_buf entry = t->entry;
        t->entry = (rq_buf) {0};
        open_transaction_roll_back(t);
        rq_buf_done(&t->entry);
        t->entry = entry;
        if (!changed)
                t->entry.size = 0;
        t->answer_is_entry = true;
        return TRANSACTION_OVER;
}

rq_bytes open_transaction_answer(const open_transaction *t) {
        return t->answer_is_entry ? rq_buf_bytes(&t->entry) : json_bytes(t->context.json);
}

result_status open_transaction_status(const open_transaction *t) {
        result_status status = { .transaction = t->entry.size > 0 ? TX_PREPARED : TX_COMMITTED };
        if (t->commits_setting)
                session_notes_write(&t->notes, status.session);
        if (t->answer_is_entry)
                return status;
        status = *json_status(t->context.json);
        status.transaction = t->begun ? TX_OPEN : TX_ABORTED;
        status.savepoint_moves = t->run.savepoint_moves;
        status.floor_count = t->ids.count;
        for (size_t i = 0; i < t->ids.count; i++) /* an upsert or OR IGNORE may not have used its id */
                status.generated[i] = (id_range) { t->ids.generated[i].first,
                                                   t->run.inserted ? t->ids.generated[i].count : 0 };
        return status;
}

const char *open_transaction_problem(const open_transaction *t) { return t->problem; }
uint64_t open_transaction_held_temporary(const open_transaction *t) { return t->tables.held_id; }
uint64_t open_transaction_index(const open_transaction *t) { return t->index; }

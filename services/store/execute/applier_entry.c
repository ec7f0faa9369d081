#include "execute/applier_entry.h"

#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "access.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/json_text.h"
#include "changes/sqlite_rows.h"
#include "clash.h"
#include "core/marker.h"
#include "core/result_queue.h"
#include "disk/free_room.h"
#include "execute/atomic_request.h"
#include "execute/cascade_guard.h"
#include "execute/kept_answers.h"
#include "execute/request_run.h"
#include "load_chunk.h"
#include "log/log.h"
#include "log_entry.pb-c.h"
#include "sql_rules.h"
#include "sqlite/connection.h"
#include "sqlite/id_floors.h"
#include "sqlite/stmt_rows.h"
#include "sqlite/temporary_image.h"

/* --- transactions of several requests ------------------------------------------------ */

/* A foreign key action changes no statement's result, so the digests of the steps can't reveal a switch. Before
 * the first switch, the setting is this node's -fk, which must not decide an outcome. */
static bool has_same_foreign_keys(const request_run *r) {
        const Rq__ForeignKeysSwitch then = r->entry->steps_foreign_keys;
        return r->c->level < SQL_RULES_0_5 || !r->c->has_switched_keys ||
               then == RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_STAY ||
               (then == RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_ON) == entry_foreign_keys(r->c);
}

static const char clash[] = CLASH_TEXT, settings_clash[] = SETTINGS_CLASH_TEXT;

/* A node that has seen a switch ends the transaction with a step that can't succeed (open_transaction.c). */
static const char *conflict_text(const request_run *r) {
        const Rq__TransactionStep *last = r->entry->steps[r->entry->n_steps - 1];
        const bool spans_switch = (last->statements == 0 && last->answers != 0) || !has_same_foreign_keys(r);
        return r->c->level >= SQL_RULES_0_5 && spans_switch ? settings_clash : clash;
}

/* Runs an entry that was a transaction of several requests. Its client has seen their answers. So either all steps
 * come to the same answers, or nothing of the transaction is kept. Returns a problem, or NULL. */
static const char *run_steps(request_run *r, const record_header *header) {
        const entry_home *home = &r->c->home;
        bool same = has_same_foreign_keys(r), denied = false, is_too_large = false;
        r->digests = true;
        if (!request_run_begin(r))
                return NULL;
        for (; same && r->group < r->entry->n_steps; r->group++, r->first += r->count) {
                const Rq__TransactionStep *step = r->entry->steps[r->group];
                home->set_clock(home->arg, step->clock_us);
                (r->group == 0 ? writer_functions_begin_entry : writer_functions_go_on)(&r->c->functions, step->seed,
                                                                                        header->step_budget);
                if (r->group == 0)
                        request_run_enter_session(r);
                r->count = step->statements;
                r->is_atomic_step = step->atomic && r->c->rules.requests_are_atomic;
                r->answers = 0;
                r->inserted = false;
                r->met_write_budget = false;
                id_floors floors;
                id_floors_begin(&floors, r->c->db, step->floors, r->c->level >= ID_FLOORS_LEVEL ? step->n_floors : 0);
                if (r->c->level >= SQL_RULES_0_7)
                        r->duplicates = duplicate_keys_of_step(step, &floors);
                request_run_step(r);
                id_floors_end(r->c->db);
                r->duplicates.floors = NULL;
                if (r->error < 0 || r->again_alone) {
                        request_run_abandon(r);
                        return NULL;
                }
                same = request_run_is_open(r) && r->answers == step->answers && !r->duplicates.is_found;
                denied = !same && r->denials > step->denials; /* a privilege was revoked since the step */
                is_too_large = !same && r->met_write_budget; /* the view's budget is only an estimate */
                if (!same && r->inserted)
                        rowid_conflicts_note(&r->c->rowid_conflicts, r->entry->statements + r->first, r->count,
                                             step->clock_us);
        }
        if (same) /* else its client goes on with what it was told before */
                request_run_note_session(r, true);
        const char *problem = request_run_end(r, same);
        if (problem != NULL) /* a foreign key is violated */
                (void) request_run_end(r, false);
        if (same && problem == NULL)
                return NULL;
        if (r->is_read_only) { /* after a conflict, its client would try again */
                request_run_count(r, SQLITE_READONLY, 0, 0);
                return request_run_fail(r, ERROR_SQLITE_READONLY, write_to_read_only.text);
        }
        if (denied) {
                request_run_count(r, SQLITE_AUTH, 0, 0);
                return request_run_fail(r, ERROR_SQLITE_AUTH, r->denial);
        }
        if (is_too_large) {
                request_run_count(r, SQLITE_FULL, 0, 0);
                return request_run_fail(r, ERROR_WRITE_TOO_LARGE, write_budget_text);
        }
        if (r->duplicates.message != NULL && conflict_text(r) == clash) {
                request_run_count(r, SQLITE_CONSTRAINT, 0, 0);
                return request_run_fail(r, r->duplicates.code, r->duplicates.message);
        }
        request_run_count(r, SQLITE_BUSY, 0, 0);
        return request_run_fail(r, ERROR_TRANSACTION_CONFLICT, conflict_text(r));
}

/* Whether the groups, or the steps, share all statements among them. If not, the entry was made so,
 * and is so on every node. */
static bool groups_fit(const Rq__SqlEntry *entry) {
        uint64_t count = 0;
        for (size_t i = 0; i < entry->n_groups; i++)
                count += entry->groups[i]->statements;
        for (size_t i = 0; i < entry->n_steps; i++)
                count += entry->steps[i]->statements;
        return (entry->n_groups == 0 && entry->n_steps == 0) || count == entry->n_statements;
}

/* --- writes with a key: execute/kept_answers.h ------------------------------------------ */

static rq_bytes usable_key(const entry_context *c, ProtobufCBinaryData key) {
        return c->level >= SQL_RULES_0_2 && key.len <= KEPT_KEY_BYTES_MAX ? rq_bytes_of(key.data, key.len)
                                                                        : (rq_bytes) {0};
}

static rq_bytes key_of(const entry_context *c, const Rq__SqlEntry *entry) {
        return entry->idempotency != NULL && entry->n_groups == 0 ? usable_key(c, entry->idempotency->session)
                                                                  : (rq_bytes) {0};
}

/* The key of the entry's transaction, if the client gave a key of its own. */
static rq_bytes second_key_of(const entry_context *c, const Rq__SqlEntry *entry) {
        return c->level >= SESSIONS_LEVEL && key_of(c, entry).size > 0
                       ? usable_key(c, entry->idempotency->transaction)
                       : (rq_bytes) {0};
}

static rq_bytes told_before(const Rq__SqlEntry *entry) {
        const Rq__IdempotencyKey *key = entry->idempotency;
        return key != NULL ? rq_bytes_of(key->before.data, key->before.len) : (rq_bytes) {0};
}

static key_use use_of(const Rq__SqlEntry *entry) {
        const Rq__IdempotencyKey *key = entry->idempotency;
        return key != NULL ? (key_use) { .user = key->user, .request = key->request } : (key_use) {0};
}

/* No client can make these statements fail. If one does, the machine has a problem. */
static rq_err trouble_of(const entry_context *c, int code) {
        const rq_err failure = entry_failure(c);
        return code == SQLITE_OK ? RQ_OK : failure < 0 ? failure : connection_error(code);
}

/* Appends a result that has only an error of the request as a whole, in the form that json_end() gives it. */
static rq_err put_request_error(rq_buf *out, json_options form, error_code code, const char *text) {
        rq_err r = rq_buf_append_text(out, "{\"results\":[");
        if (r >= 0 && form.repeats_error && !form.typed)
                r = form.codes ? rq_buf_printf(out, "{\"error\":\"%s\",\"code\":\"%s\"}", text, error_code_name(code))
                               : rq_buf_printf(out, "{\"error\":\"%s\"}", text);
        if (r >= 0)
                r = rq_buf_printf(out, "],\"error\":\"%s\"", text);
        if (r < 0 || !form.codes)
                return r;
        if (!form.typed)
                return rq_buf_printf(out, ",\"code\":\"%s\"", error_code_name(code));
        const error_code general = error_code_effect(code) == EFFECT_APPLIED ? code : ERROR_SQLITE_ERROR;
        return rq_buf_printf(out, ",\"code\":\"%s\",\"extended_code\":\"%s\"", error_code_name(general),
                             error_code_name(code));
}

static json_options form_of(const Rq__SqlEntry *entry) {
        json_options form = stmt_rows_options(entry->render, entry->error_codes);
        form.repeats_error = entry->n_steps == 0;
        return form;
}

/* Why a stored answer isn't given again: returns the text, or NULL if it is. Another attempt at a transaction may have
 * told its client something else than the one that was kept: it clashes with that. */
static const char *why_not_again(const Rq__SqlEntry *entry, rq_bytes kept, error_code *ret_code) {
        rq_bytes before, answer;
        kept_answer_split(kept, &before, &answer);
        *ret_code = ERROR_RESULT_LOST;
        if (key_use_is_foreign(kept_answer_use(kept), use_of(entry))) {
                *ret_code = ERROR_KEY_OF_OTHER_USER;
                return KEPT_OF_OTHER_USER_TEXT;
        }
        if (entry->n_steps > 0 && !rq_bytes_equal(before, told_before(entry))) {
                const error_code first = result_status_of_document(answer).request_error;
                if (first == ERROR_DISK_FULL || first == ERROR_WRITE_SKIPPED || error_code_is_lost_race(first))
                        return NULL;
                const bool was_done = first != ERROR_NOT_COMMITTED;
                *ret_code = was_done ? ERROR_ALREADY_APPLIED : ERROR_TRANSACTION_CONFLICT;
                return was_done ? "done before under this key: send it again with the same key for its answers"
                                : CLASH_TEXT;
        }
        return answer.size == 0 ? KEPT_TOO_LARGE_TEXT : NULL;
}

/* Gives the first answer again. */
static rq_err answer_again(const Rq__SqlEntry *entry, rq_bytes kept, rq_buf *results, apply_result *result) {
        rq_bytes before, answer;
        error_code code;
        const char *problem = why_not_again(entry, kept, &code);
        kept_answer_split(kept, &before, &answer);
        result->status = problem != NULL ? (result_status) { .error = code, .request_error = code }
                                         : result_status_of_document(answer);
        result->status.first_request = code == ERROR_KEY_OF_OTHER_USER ? 0 : kept_answer_use(kept).request;
        result->offset = results->size;
        result->spill_fd = -1;
        const rq_err r = problem != NULL ? put_request_error(results, form_of(entry), code, problem)
                                         : rq_buf_append_bytes(results, answer);
        result->size = results->size - result->offset;
        return r;
}

/* Whether errors in an idempotency record carry codes. Nodes compare these records, and version 0.3 writes none. */
static bool keeps_codes(const request_run *r) { return r->entry->error_codes && r->c->level >= SQL_RULES_0_4; }

rq_err entry_find_kept(entry_context *c, rq_bytes key, key_use use, uint64_t clock_us, rq_buf *answer,
                       key_use *ret_first) {
        static const json_options form = { .codes = true };
        RQ_CLEANUP(rq_buf_done) rq_buf kept = {0};
        rq_bytes before, json;
        bool found = false;
        if (c->level < SQL_RULES_0_2)
                return RQ_OK;
        const rq_err r = trouble_of(c, kept_answers_find(&c->kept, c->db, key, clock_us, &kept, &found));
        if (r < 0 || !found)
                return r;
        *ret_first = kept_answer_use(rq_buf_bytes(&kept));
        if (key_use_is_foreign(*ret_first, use))
                return put_request_error(answer, form, ERROR_KEY_OF_OTHER_USER, KEPT_OF_OTHER_USER_TEXT);
        kept_answer_split(rq_buf_bytes(&kept), &before, &json);
        return json.size > 0 ? rq_buf_append_bytes(answer, json)
                             : put_request_error(answer, form, ERROR_RESULT_LOST, KEPT_TOO_LARGE_TEXT);
}

/* Keeps an answer in the transaction of its write. If the write ran alone, the answer follows in a transaction of
 * its own. */
rq_err entry_keep(entry_context *c, bool alone, const kept_record *kept) {
        RQ_CLEANUP(rq_buf_done) rq_buf value = {0};
        const bool by_end = c->level >= SQL_RULES_0_3;
        kept_time time = { .clock_us = kept->clock_us, .keep_s = by_end ? kept->keep_s : 0, .by_end = by_end };
        int code = SQLITE_OK;
        if (c->level < SQL_RULES_0_2)
                return RQ_OK;
        if (c->level >= SQL_RULES_0_4) {
                time.index = kept->index;
                time.until_us = kept->until_us;
                time.only_until = kept->only_until;
        }
        const key_use use = c->level >= SQL_RULES_0_4 ? kept->use : (key_use) {0};
        const rq_err r = kept_answer_join(&value, use, kept->before, kept->answer);
        if (r < 0)
                return r;
        if (alone) {
                (void) sqlite3_step(c->begin);
                code = sqlite3_reset(c->begin);
        }
        if (code == SQLITE_OK)
                code = kept_answers_keep(&c->kept, c->db, kept->key, &time, rq_buf_bytes(&value));
        if (code == SQLITE_OK && alone)
                code = entry_commit(c);
        return trouble_of(c, code);
}

/* The last clock at which the entry may run; 0: any. */
static uint64_t deadline_of(const entry_context *c, const Rq__IdempotencyKey *key) {
        const uint64_t most_us = INT64_MAX / 2;
        return c->level < SQL_RULES_0_4 ? 0 : key->deadline_us < most_us ? key->deadline_us : most_us;
}

static rq_bytes answer_to_keep(const request_run *r) {
        if (r->brief_answer != NULL)
                return json_bytes(r->brief_answer);
        return r->spill_fd < 0 && !r->lost ? json_bytes(r->c->json) : (rq_bytes) {0};
}

/* A write that was skipped for lack of space has filled every disk, and the proxy may have sent it again meanwhile. So
 * its error is kept until its deadline, if that is near. After that the key runs again, since there may be space. */
static bool keeps_skip(const entry_context *c, const Rq__IdempotencyKey *key, uint64_t clock_us) {
        const uint64_t deadline_us = deadline_of(c, key), near_us = UINT64_C(3600) * 1000 * 1000;
        return c->level >= WRITE_BUDGET_LEVEL && deadline_us != 0 && deadline_us <= clock_us + near_us;
}

/* Keeps the answer for the write's key, and for longer than the fence of its request. */
static rq_err keep_for_key(entry_context *c, const request_run *r, rq_bytes key, uint64_t clock_us) {
        const Rq__IdempotencyKey *fields = r->entry->idempotency;
        const uint64_t deadline_us = deadline_of(c, fields);
        const bool is_skip = obstacle_is_too_large(c->obstacle, r->index) && keeps_skip(c, fields, clock_us);
        const kept_record record = {
                .key = key, .use = use_of(r->entry), .clock_us = clock_us, .keep_s = fields->keep_s, .index = r->index,
                .until_us = deadline_us == 0 ? 0 : deadline_us + 1 + KEPT_ORDER_US,
                .only_until = deadline_us != 0 && (fields->ends_at_deadline || (is_skip && key.data[0] != '\0')),
                .before = told_before(r->entry), .answer = answer_to_keep(r),
        };
        return entry_keep(c, r->alone, &record);
}

/* A client may ask for a transaction's outcome by its id after the client's own key has expired. */
static rq_err keep_for_transaction(entry_context *c, const request_run *r, rq_bytes key, uint64_t clock_us) {
        kept_record record = { .key = key, .clock_us = clock_us, .index = r->index, .answer = answer_to_keep(r) };
        if (c->level < SQL_RULES_0_4) {
                record.keep_s = r->entry->idempotency->keep_s;
                record.before = told_before(r->entry);
        }
        return entry_keep(c, r->alone, &record);
}

/* --- deadlines and fences: docs/internals/retries.md#deadlines ------------------------------------------ */

static bool is_fence(const entry_context *c, const Rq__SqlEntry *entry) {
        return key_of(c, entry).size > 0 && entry->idempotency->fences && deadline_of(c, entry->idempotency) != 0;
}

/* Sets *ret_refusal if the entry, whose key has no record, comes after its deadline or after a later attempt. */
static rq_err check_attempt(entry_context *c, const Rq__SqlEntry *entry, uint64_t clock_us, error_code *ret_refusal) {
        const Rq__IdempotencyKey *fields = entry->idempotency;
        const uint64_t deadline_us = deadline_of(c, fields);
        if (deadline_us != 0 && clock_us > deadline_us) {
                *ret_refusal = ERROR_DEADLINE_PASSED;
                return RQ_OK;
        }
        if (deadline_us == 0 || (fields->attempt == 0 && !fields->fences))
                return RQ_OK;
        RQ_CLEANUP(rq_buf_done) rq_buf fence = {0};
        uint8_t room[KEPT_KEY_BYTES_MAX];
        bool found;
        const rq_bytes key = kept_fence_key(room, key_of(c, entry), deadline_us, fields->user);
        const rq_err r = trouble_of(c, kept_answers_find(&c->kept, c->db, key, clock_us, &fence, &found));
        if (r >= 0 && fence.size == KEPT_FENCE_BYTES && rq_get_u32(fence.data) > fields->attempt)
                *ret_refusal = ERROR_SUPERSEDED;
        return r;
}

static rq_err keep_fence(entry_context *c, const request_run *r, rq_bytes key, uint64_t clock_us) {
        uint8_t attempt[KEPT_FENCE_BYTES];
        rq_put_u32(attempt, r->entry->idempotency->attempt);
        const kept_record record = { .key = key, .clock_us = clock_us, .index = r->index, .only_until = true,
                                     .until_us = deadline_of(c, r->entry->idempotency) + 1,
                                     .answer = rq_bytes_of(attempt, sizeof attempt) };
        return entry_keep(c, r->alone, &record);
}

static rq_err answer_refused(const Rq__SqlEntry *entry, error_code code, rq_buf *results, apply_result *result) {
        result->status = (result_status) { .error = code, .request_error = code };
        result->offset = results->size;
        result->spill_fd = -1;
        const rq_err r = put_request_error(results, form_of(entry), code,
                                           code == ERROR_STALE_RIGHTS ? ACCESS_STALE_TEXT
                                           : code == ERROR_SUPERSEDED ? KEPT_SUPERSEDED_TEXT
                                                                      : KEPT_LATE_TEXT);
        result->size = results->size - result->offset;
        return r;
}

/* Decides whether an entry with a key runs. It doesn't if *ret_again, with the record in `kept`, or if *ret_refusal. */
static rq_err admit(entry_context *c, const Rq__SqlEntry *entry, uint64_t clock_us, rq_buf *kept, bool *ret_again,
                    error_code *ret_refusal) {
        const rq_bytes key = key_of(c, entry), second_key = second_key_of(c, entry);
        rq_err r = RQ_OK;
        if (!is_fence(c, entry))
                r = trouble_of(c, kept_answers_find(&c->kept, c->db, key, clock_us, kept, ret_again));
        if (r >= 0 && !*ret_again && second_key.size > 0)
                r = trouble_of(c, kept_answers_find(&c->kept, c->db, second_key, clock_us, kept, ret_again));
        return r < 0 || *ret_again ? r : check_attempt(c, entry, clock_us, ret_refusal);
}

/* --- several requests in an entry ------------------------------------------------------ */

static key_use use_of_group(const request_run *r) {
        const Rq__SqlGroup *group = r->entry->groups[r->group];
        return (key_use) { .user = group->user, .request = group->request };
}

static void take_error(const json_t *from, char problem[static RUN_PROBLEM_BYTES]) {
        const char *text = json_string_value(json_object_get(from, "error"));
        if (text != NULL && problem[0] == '\0')
                (void) snprintf(problem, RUN_PROBLEM_BYTES, "%s", text);
}

/* Finds the first error of a kept answer, which is all that the client of such a request is told. The answer may
 * come from /db/execute without a queue. */
static rq_err find_first_problem(request_run *run, rq_bytes key, uint64_t clock_us, bool *ret_found,
                                 char problem[static RUN_PROBLEM_BYTES]) {
        RQ_CLEANUP(rq_buf_done) rq_buf answer = {0};
        key_use first = {0};
        const key_use use = use_of_group(run);
        rq_err r = entry_find_kept(run->c, key, use, clock_us, &answer, &first);
        if (r >= 0 && !key_use_is_foreign(first, use) && key_use_requests_differ(first.request, use.request))
                r = rq_buf_printf(run->reused, "%s%zu", run->reused->size > 0 ? "," : "", run->group);
        *ret_found = answer.size > 0;
        if (r >= 0 && *ret_found)
                r = rq_buf_append_text(&answer, "}");
        if (r < 0 || !*ret_found)
                return r;
        json_t *document = json_loadb((const char *) answer.data, answer.size, JSON_ALLOW_NUL, NULL);
        const json_t *results = json_object_get(document, "results"), *result;
        size_t i;
        json_array_foreach(results, i, result)
                take_error(result, problem);
        take_error(document, problem);
        json_decref(document);
        run->first_code = result_status_of_document(rq_buf_bytes(&answer)).error;
        return RQ_OK;
}

/* Keeps the first error, if there is one, in the form of a whole answer. */
static rq_err keep_first_problem(const request_run *r, rq_bytes key, uint64_t clock_us, const char *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf answer = {0};
        rq_err e = rq_buf_append_text(&answer, problem[0] != '\0' ? "{\"results\":[{\"error\":" : "{\"results\":[");
        if (e >= 0 && problem[0] != '\0')
                e = json_text_append(&answer, rq_bytes_text(problem));
        if (e >= 0 && problem[0] != '\0' && keeps_codes(r))
                e = rq_buf_printf(&answer, ",\"code\":\"%s\"", error_code_name(r->first_code));
        if (e >= 0)
                e = rq_buf_append_text(&answer, problem[0] != '\0' ? "}]" : "]");
        const kept_record kept = { .key = key, .use = use_of_group(r), .clock_us = clock_us,
                                   .keep_s = r->entry->groups[r->group]->keep_s, .answer = rq_buf_bytes(&answer) };
        return e < 0 ? e : entry_keep(r->c, r->alone, &kept);
}

static void settle_guards(request_run *r) {
        if (r->error >= 0 && !r->again_alone)
                r->error = cascade_guard_settle(r);
}

static void run_group(request_run *r, const record_header *header, const Rq__SqlGroup *group) {
        const uint64_t seed = r->group == 0 ? header->seed : rq_hash_mix(header->seed, r->group);
        r->transaction = group->transaction;
        r->asks_atomic = group->atomic;
        const ProtobufCBinaryData principal = group->principal.len > 0 ? group->principal : r->entry->principal;
        statements_set_rights(r->c->statements, rq_bytes_of(principal.data, principal.len));
        writer_functions_begin_entry(&r->c->functions, seed, header->step_budget);
        const char *problem = request_run_all(r);
        if (problem != NULL)
                request_run_problem(r, r->request_code, problem);
        settle_guards(r);
}

static void answer_group_error(json_writer *answer, error_code code, const char *problem) {
        json_note_cause(answer, code);
        json_error_result(answer, problem, false);
}

/* Runs an entry of several requests. The answer has a result for each of them. answer: NULL if
 * nobody waits. */
static void run_groups(request_run *r, const record_header *header, json_writer *answer) {
        const uint64_t time_us = marker_cluster_time_us(header);
        char first_problem[RUN_PROBLEM_BYTES];
        r->first_problem = first_problem;
        for (; r->group < r->entry->n_groups && r->error >= 0 && !r->again_alone; r->group++) {
                const Rq__SqlGroup *group = r->entry->groups[r->group];
                const rq_bytes key = usable_key(r->c, group->key);
                bool again = false;
                first_problem[0] = '\0';
                r->count = group->statements;
                if (key.size > 0)
                        r->error = find_first_problem(r, key, time_us, &again, first_problem);
                if (r->error >= 0 && !again)
                        run_group(r, header, group);
                if (r->error >= 0 && !r->again_alone && !again && key.size > 0)
                        r->error = keep_first_problem(r, key, time_us, first_problem);
                if (answer != NULL && first_problem[0] != '\0')
                        answer_group_error(answer, r->first_code, first_problem);
                else if (answer != NULL)
                        json_empty_result(answer, false);
                r->first += r->count;
        }
        r->first_problem = NULL;
}

const char *entry_skipped(const entry_context *c, uint64_t index) {
        if (obstacle_is_too_large(c->obstacle, index))
                return "not done: no node has enough free disk for this write, and it was left out on all of them";
        if (obstacle_is_left_out(c->obstacle, index))
                return "not done: this write ends the database service on every node, and was left out on all of them";
        if (index != c->obstacle->skip_index)
                return NULL;
        rq_log_warning("The write at index %" PRIu64 " is not done, as -skip-entry says", index);
        return "not done: the operator has skipped this write (-skip-entry)";
}

static void summarize_user(rq_bytes principal, entry_summary *s) {
        const rq_bytes name = principal.size > 0 ? access_subject_name(rights_decode(principal).user) : principal;
        if (name.size > 0)
                (void) snprintf(s->user, sizeof s->user, "%.*s", (int) name.size, (const char *) name.data);
}

void entry_summarize(entry_context *c, uint8_t kind, rq_bytes body, entry_summary *ret_summary) {
        char one[SQL_SHAPE_BYTES_MAX], *shape = ret_summary->shape;
        size_t used = 0;
        load_chunk chunk;
        rq_bytes data;
        *ret_summary = (entry_summary) {0};
        if (kind == RECORD_LOAD_CHUNK && load_chunk_decode(body, &chunk, &data) >= 0)
                summarize_user(chunk.principal, ret_summary);
        rq_arena_reset(c->arena);
        const Rq__SqlEntry *entry =
                kind == RECORD_SQL ? rq__sql_entry__unpack(rq_arena_allocator(c->arena), body.size, body.data) : NULL;
        if (entry == NULL)
                return;
        const bool has_own = entry->n_groups == 1 && entry->groups[0]->principal.len > 0;
        const ProtobufCBinaryData principal = has_own ? entry->groups[0]->principal : entry->principal;
        summarize_user(rq_bytes_of(principal.data, principal.len), ret_summary);
        for (size_t i = 0; i < entry->n_statements && used + 1 < SQL_SHAPE_BYTES_MAX; i++) {
                sql_shape(rq_bytes_of(entry->statements[i]->sql.data, entry->statements[i]->sql.len), one);
                const int size = snprintf(shape + used, SQL_SHAPE_BYTES_MAX - used, "%s%s", used > 0 ? "; " : "", one);
                used += size > 0 ? (size_t) size : 0;
        }
}

/* Answers a skipped entry. Returns the problem of its one request; NULL if it has groups, whose
 * answers then have it each. */
static const char *skip(request_run *r, const char *skipped, json_writer *answer) {
        const error_code code = obstacle_is_too_large(r->c->obstacle, r->index) ? ERROR_DISK_FULL : ERROR_WRITE_SKIPPED;
        request_run_count(r, SQLITE_INTERRUPT, 0, 0);
        if (r->entry->n_groups == 0)
                return request_run_fail(r, code, skipped);
        for (size_t i = 0; i < r->entry->n_groups && answer != NULL; i++)
                answer_group_error(answer, code, skipped);
        return NULL;
}

/* --- entries -------------------------------------------------------------------- */

/* Whether a gateway waits for the answer that may be this node's. */
static bool origin_of(const entry_context *c, const Rq__SqlEntry *entry, apply_result *result) {
        const Rq__Origin *origin = entry->origin;
        if (origin == NULL || origin->incarnation.len != RQ_UUID_BYTES)
                return false;
        memcpy(result->gateway.bytes, origin->incarnation.data, RQ_UUID_BYTES);
        if (c->disk_uuid == NULL || rq_uuid_is_zero(c->disk_uuid) || origin->disk_uuid.len != RQ_UUID_BYTES)
                return true;
        result->own = memcmp(c->disk_uuid->bytes, origin->disk_uuid.data, RQ_UUID_BYTES) == 0;
        return result->own;
}

/* Takes the notes of the entry's session. False: they aren't such, which is an outcome. */
static bool take_session(const entry_context *c, const Rq__SqlEntry *entry, request_run *r, session_notes *notes) {
        if (entry->session == NULL || entry->n_groups > 0 || c->level < SESSIONS_LEVEL)
                return true;
        if (!session_notes_read(rq_bytes_of(entry->session->notes.data, entry->session->notes.len), notes))
                return false;
        r->notes = notes;
        return true;
}

static void end_answer(const request_run *r, json_writer *json, const char *problem) {
        char text[SESSION_NOTES_BYTES];
        json_note_cause(json, r->request_code);
        json_end(json, problem);
        if (r->notes == NULL)
                return;
        r->notes->index = r->index;
        session_notes_write(r->notes, text);
        json_put_session(json, text);
}

static void begin_answer(const request_run *r, json_writer *json) {
        const bool codes = r->entry->idempotency != NULL ? keeps_codes(r) : r->entry->error_codes;
        json_options options = stmt_rows_options(r->entry->render, codes);
        options.timings = options.timings &&
                          r->entry->idempotency == NULL; /* a kept answer must be the same everywhere */
        options.is_lossy = !r->c->rules.results_keep_values;
        options.repeats_error = r->c->rules.requests_are_atomic && r->entry->n_steps == 0;
        json_begin(json, &options);
}

/* An idempotency record without an answer says that its write was applied. So if the answer of a request that was
 * rolled back is too large to be kept, the record gets a brief one. */
static rq_err shorten_rollback(request_run *r, const char *problem) {
        const rq_bytes answer = answer_to_keep(r);
        if (!r->is_rolled_back || (answer.size > 0 && kept_answer_fits(told_before(r->entry), answer)))
                return RQ_OK;
        if ((r->brief_answer = json_writer_new()) == NULL)
                return RQ_ENOMEM;
        begin_answer(r, r->brief_answer);
        atomic_request_answer_briefly(r, problem, r->brief_answer);
        end_answer(r, r->brief_answer, problem);
        return json_failed(r->brief_answer) ? RQ_ENOMEM : RQ_OK;
}

/* False: the disk has no room for it, or fails. */
static bool write_out(request_run *r, rq_bytes bytes) {
        const entry_context *c = r->c;
        if (c->disk_full || free_room(c->spill_dir_fd) < FREE_ROOM_LOG_BYTES + bytes.size)
                return false;
        const uint64_t budget = (uint64_t) c->functions.bytes.bytes_max;
        if (budget != 0 && r->spilled > budget && !free_room_lets_branch_grow(c->spill_dir_fd, r->spilled, bytes.size))
                return false;
        if (r->spill_fd < 0)
                r->spill_fd = files_io_open_unnamed(c->io, c->spill_dir_fd);
        if (r->spill_fd < 0 || files_io_write_at(c->io, r->spill_fd, bytes.data, bytes.size, r->spilled) < 0)
                return false;
        r->spilled += bytes.size;
        return true;
}

/* No database depends on an answer. If it can't be written, it is lost, and the entry goes on. */
static bool spill(void *arg, json_writer *w) {
        request_run *r = arg;
        const rq_bytes bytes = json_bytes(w);
        if (!r->lost && bytes.size < r->c->spill_bytes)
                return true;
        if (!r->lost && !write_out(r, bytes)) {
                r->lost = true;
                rq_closep(&r->spill_fd);
        }
        json_reset_bytes(w);
        return true;
}

/* Takes the place of spill() where the answer is only kept for its key: a large answer is dropped. */
static bool drop_large(void *arg, json_writer *w) {
        request_run *r = arg;
        r->lost = r->lost || json_bytes(w).size > KEPT_ANSWER_BYTES_MAX;
        if (r->lost)
                json_reset_bytes(w);
        return true;
}

/* Moves the answer from the JSON writer to the batch's output, or to the end of its spill file. */
static rq_err keep_answer(request_run *r, json_writer *json, rq_buf *results, apply_result *result) {
        result->status = *json_status(json);
        if (r->spill_fd >= 0) {
                size_t limit = r->c->spill_bytes;
                r->c->spill_bytes = 0; /* so that spill() writes whatever is left */
                (void) spill(r, json);
                r->c->spill_bytes = limit;
        }
        if (r->lost) {
                result->spill_fd = RESULT_LOST;
                return RQ_OK;
        }
        if (r->spill_fd >= 0) {
                result->size = r->spilled;
                result->spill_fd = RQ_TAKE(r->spill_fd, -1);
                return RQ_OK;
        }
        rq_bytes bytes = json_bytes(json);
        result->offset = results->size;
        result->spill_fd = -1;
        rq_err e = rq_buf_append_bytes(results, bytes);
        if (e >= 0 && r->reused->size > 0)
                e = rq_buf_printf(results, ",\"reused\":[%.*s]", (int) r->reused->size,
                                  (const char *) r->reused->data);
        result->size = results->size - result->offset;
        return e;
}

/* --- changes of rows ---------------------------------------------------------------------- */

/* Lets full-text tables write what they hold back. Otherwise these changes would be told as those of the next entry
 * of the batch, or of none. False: a table can't write, and the entry is to run alone. */
static bool write_held_back(entry_context *c) {
        if (c->capture == NULL || !rq_sqlite_writes_virtual(c->db))
                return true;
        (void) sqlite3_step(c->savepoint);
        if (sqlite3_reset(c->savepoint) != SQLITE_OK)
                return false;
        (void) sqlite3_step(c->release);
        return sqlite3_reset(c->release) == SQLITE_OK;
}

static changes_switch switch_of(const entry_context *c, const Rq__SqlEntry *entry, uint64_t index) {
        if (entry->changes == NULL || c->level < SQL_RULES_0_2 || entry_skipped(c, index) != NULL)
                return CHANGES_STAY;
        return entry->changes->delivered.len > 0 ? CHANGES_DELIVERED : entry->changes->on ? CHANGES_ON : CHANGES_OFF;
}

static bool switches_foreign_keys(const entry_context *c, const Rq__SqlEntry *entry) {
        return entry->foreign_keys != RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_STAY && c->level >= SQL_RULES_0_4;
}

static rq_err keep_delivered(entry_context *c, const request_run *r) {
        const ProtobufCBinaryData place = r->entry->changes->delivered;
        const rq_bytes key = rq_bytes_of(KEPT_DELIVERED_KEY, sizeof KEPT_DELIVERED_KEY - 1);
        return entry_keep(c, r->alone,
                          &(kept_record) { .key = key, .clock_us = KEPT_FOREVER,
                                           .answer = rq_bytes_of(place.data, place.len) });
}

/* --- all of it -------------------------------------------------------------------------- */

/* Makes the temporary tables of the session those that the entry brings along. False: nothing may run: r->error,
 * r->again_alone or *ret_problem say why. */
static bool enter_temporary(request_run *r, const char **ret_problem) {
        const Rq__Temporary *t = r->entry->temporary;
        *ret_problem = NULL;
        if (t == NULL || r->notes == NULL)
                return true;
        if (!r->alone && !r->is_nested) { /* only outside a transaction can they be ended */
                r->again_alone = true;
                return false;
        }
        r->temporary = t;
        if (t->image.len == 0)
                return true;
        statements_forget(r->c->statements); /* a name may mean another table now */
        const rq_err e = temporary_image_put(r->c->db, rq_bytes_of(t->image.data, t->image.len));
        if (e == RQ_EPROTO)
                *ret_problem = request_run_fail(r, ERROR_SESSION_EXPIRED,
                                                "the temporary tables of this session can't be read: begin a new one");
        else if (e < 0)
                r->error = files_io_may_pass(e);
        else
                r->c->has_temporary = true;
        return e >= 0;
}

/* Runs the entry. Returns a problem of the entry as a whole, or NULL. json: NULL if nobody wants
 * the answer. */
static const char *run_entry(request_run *r, const record_header *header, json_writer *json) {
        const Rq__SqlEntry *entry = r->entry;
        const char *skipped = entry_skipped(r->c, header->index), *problem;
        if (skipped != NULL)
                return skip(r, skipped, json);
        if (!enter_temporary(r, &problem))
                return problem;
        if (entry->n_groups > 0) {
                run_groups(r, header, json);
                return NULL;
        }
        if (entry->n_steps > 0) {
                problem = run_steps(r, header);
                if (problem == NULL && json != NULL)
                        json_empty_result(json, false);
                return problem;
        }
        if ((entry->changes != NULL && r->c->level >= SQL_RULES_0_2) ||
            (entry->history != RQ__HISTORY_SWITCH__HISTORY_STAYS && r->c->level >= SQL_RULES_0_3) ||
            switches_foreign_keys(r->c, entry)) {
                if (json != NULL)
                        json_empty_result(json, false);
                return NULL;
        }
        if (entry->n_statements == 0 && is_fence(r->c, entry))
                return NULL;
        if (entry->n_statements == 0 && key_of(r->c, entry).size > 0)
                /* The entry only asks what was done under its key. From now on this is the answer. */
                return request_run_fail(r, ERROR_NOT_COMMITTED, NOTHING_DONE_TEXT);
        r->json = json;
        writer_functions_begin_entry(&r->c->functions, header->seed, header->step_budget);
        return request_run_all(r);
}

entry_trial entry_try(entry_context *c, const record_header *header, uint64_t time_us, rq_bytes body) {
        RQ_CLEANUP(rq_buf_done) rq_buf kept = {0};
        rq_arena_reset(c->arena);
        const Rq__SqlEntry *entry = rq__sql_entry__unpack(rq_arena_allocator(c->arena), body.size, body.data);
        error_code refusal = ERROR_NONE;
        bool again = false;
        if (entry == NULL || entry->n_groups > 0 || !groups_fit(entry) ||
            (key_of(c, entry).size > 0 && admit(c, entry, time_us, &kept, &again, &refusal) < 0) || again)
                return (entry_trial) { .fits = again };

        session_notes notes = {0};
        request_run r = { .c = c, .entry = entry, .is_nested = true, .spill_fd = -1, .count = entry->n_statements,
                          .transaction = entry->transaction, .asks_atomic = entry->atomic, .time_us = time_us,
                          .counting = COUNT_REPEAT };
        c->exhausted_index = UINT64_MAX;
        c->home.set_clock(c->home.arg, header->clock_us);
        statements_set_rights(c->statements, rq_bytes_of(entry->principal.data, entry->principal.len));
        const bool is_whole = take_session(c, entry, &r, &notes) && run_entry(&r, header, NULL) == NULL && !r.failed;
        statements_set_rights(c->statements, (rq_bytes) {0});
        rq_arena_reset(c->arena);
        return (entry_trial) { .fits = request_run_has_fit(&r), .has_failed = !is_whole, .changes_rows = r.changes_rows,
                               .changes_schema = r.schema_changed };
}

/* One stale group refuses the whole entry, so that the gateway can resend the others in their order. */
static bool has_stale_rights(const Rq__SqlEntry *entry) {
        for (size_t i = 0; i < entry->n_groups; i++)
                if (marker_rights_are_stale(entry->groups[i]->principal.data, entry->groups[i]->principal.len))
                        return true;
        return marker_rights_are_stale(entry->principal.data, entry->principal.len);
}

rq_err entry_run(entry_context *c, const record_header *header, rq_bytes body, bool alone,
                 applier_wanted wanted, void *wanted_arg, rq_buf *results, entry_outcome *ret_outcome) {
        rq_arena_reset(c->arena);
        Rq__SqlEntry *entry = rq__sql_entry__unpack(rq_arena_allocator(c->arena), body.size, body.data);
        if (entry == NULL || !groups_fit(entry)) {
                /* Its checksum is right, so the entry was made so, and is so on every node. */
                *ret_outcome = (entry_outcome) { .hash = rq_hash_mix(0, SQLITE_FORMAT) };
                return RQ_OK;
        }

        RQ_CLEANUP(rq_buf_done) rq_buf kept = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf reused = {0};
        entry_outcome outcome = {0};
        const rq_bytes key = key_of(c, entry), second_key = second_key_of(c, entry);
        session_notes notes = {0};
        bool again = false;
        const bool is_own = origin_of(c, entry, &outcome.result),
                   asked = is_own && (wanted == NULL || wanted(wanted_arg, &outcome.result.gateway));
        const bool answered = asked || key.size > 0;
        request_run r = {
                .c = c, .entry = entry, .flush = asked ? spill : drop_large, .alone = alone, .spill_fd = -1,
                .index = header->index, .count = entry->n_statements, .transaction = entry->transaction,
                .asks_atomic = entry->atomic, .time_us = marker_cluster_time_us(header), .reused = &reused,
                .counting = is_own && entry->n_steps > 0 ? COUNT_REPEAT : COUNT_ALL,
                .is_read_only = marker_is_read_only(header) && entry->n_groups == 0, /* those were acknowledged */
        };
        error_code refusal = has_stale_rights(entry) ? ERROR_STALE_RIGHTS : ERROR_NONE;
        const uint64_t time_us = marker_cluster_time_us(header);
        rq_err e = key.size > 0 && refusal == ERROR_NONE ? admit(c, entry, time_us, &kept, &again, &refusal) : RQ_OK;
        if (e < 0)
                return e;

        if (!again && refusal == ERROR_NONE) {
                c->home.set_clock(c->home.arg, header->clock_us);
                c->clock_us = header->clock_us;
                if (answered)
                        begin_answer(&r, c->json);
                atomic_store_explicit(&c->running_index, header->index, memory_order_relaxed);
                statements_set_rights(c->statements, rq_bytes_of(entry->principal.data, entry->principal.len));
                const char *problem = take_session(c, entry, &r, &notes)
                                              ? run_entry(&r, header, answered ? c->json : NULL)
                                              : request_run_fail(&r, ERROR_INVALID_REQUEST, SESSION_NOTES_UNREADABLE);
                if (r.notes != NULL)
                        settle_guards(&r);
                /* Nothing was done, and the client may try again under its own key. */
                const bool nothing_done = (problem != NULL && error_code_is_lost_race(r.request_code)) ||
                                          (obstacle_is_too_large(c->obstacle, header->index) && key.size > 0 &&
                                           !keeps_skip(c, entry->idempotency, time_us)),
                           may_come_again = nothing_done && key.size > 0 && key.data[0] != '\0';
                atomic_store_explicit(&c->running_index, 0, memory_order_relaxed);
                statements_set_rights(c->statements, (rq_bytes) {0}); /* loads share the connection */
                if (r.schema_changed)
                        statements_forget(c->statements);
                e = r.error < 0 ? r.error : r.again_alone ? RQ_ECANCELED : RQ_OK;
                if (e >= 0 && answered) {
                        end_answer(&r, c->json, problem);
                        e = json_failed(c->json) ? RQ_ENOMEM : RQ_OK;
                }
                if (e >= 0 && key.size > 0)
                        e = shorten_rollback(&r, problem);
                if (e >= 0 && key.size > 0 && !may_come_again)
                        e = (is_fence(c, entry) ? keep_fence : keep_for_key)(c, &r, key, time_us);
                if (e >= 0 && second_key.size > 0)
                        e = keep_for_transaction(c, &r, second_key, time_us);
                if (entry->history != RQ__HISTORY_SWITCH__HISTORY_STAYS && c->level >= SQL_RULES_0_3 &&
                    entry_skipped(c, header->index) == NULL)
                        outcome.history = entry->history;
                if (switches_foreign_keys(c, entry) && entry_skipped(c, header->index) == NULL) {
                        outcome.foreign_keys = entry->foreign_keys;
                        r.hash = rq_hash_mix(r.hash, entry->foreign_keys);
                }
                outcome.changes = switch_of(c, entry, header->index);
                if (e >= 0 && outcome.changes == CHANGES_DELIVERED)
                        e = keep_delivered(c, &r);
                if (e >= 0 && !alone && !write_held_back(c))
                        e = RQ_ECANCELED;
        }
        if (asked && refusal != ERROR_NONE)
                e = answer_refused(entry, refusal, results, &outcome.result);
        else if (e >= 0 && asked)
                e = again ? answer_again(entry, rq_buf_bytes(&kept), results, &outcome.result)
                          : keep_answer(&r, c->json, results, &outcome.result);
        rq_closep(&r.spill_fd);
        (void) json_writer_free(r.brief_answer);
        if (e < 0)
                return e;
        outcome.has_result = asked;
        outcome.result.request_id = asked ? entry->origin->request_id : 0;
        outcome.result.index = header->index;
        outcome.hash = refusal == ERROR_STALE_RIGHTS ? rq_hash_mix(0, SQLITE_AUTH) : r.hash;
        *ret_outcome = outcome;
        return RQ_OK;
}

/* What the HTTP API promises. No write is applied twice. A success is applied, and a refusal never is. Reads are
 * linearizable. Every request ends in time. In the calm phase, nothing fails and the write lock prevents conflicts. */
#include <inttypes.h>
#include <string.h>

#include "world.h"

/* Far above what a request takes that waits for no timeout, and below the shortest such timeout in that phase. */
enum { ALONE_US = LOCK_TIMEOUT_US / 12, CALM_US = LOCK_TIMEOUT_US * 4 / 5 };

static const char *code_of(const sim_call *c) { return c->error != ERROR_NONE ? error_code_name(c->error) : "no code"; }

void check_row_added(world *w, const table_row *row, int64_t count) {
        sim_call *c = calls_find(w, row->request);
        sim_job *job = c->job;
        const bool is_step = job->kind == JOB_TRANSACTION;
        if (c->row_id != 0 || (job->applied_call != 0 && !is_step))
                world_fail(w, "once", "request %" PRIu64 " is applied at %" PRIu64 ", but request %" PRIu64
                           " has done that write", row->request, row->index, job->applied_call);
        if (c->state == CALL_REFUSED)
                world_fail(w, "refusals", "request %" PRIu64 " was refused (%s), and is applied at %" PRIu64,
                           row->request, code_of(c), row->index);
        if (is_step && (job->open_commits == 0 || job->is_aborted))
                world_fail(w, "refusals", "transaction %" PRIu64 " is applied at %" PRIu64
                           ", but its client knows that it was not committed", job->first_call, row->index);
        c->row_id = row->id;
        c->row_count = count;
        job->applied_call = row->request;
}

/* A floor that skips the ids of earlier members is too high if one of these commits before the step runs. A later
 * member may then get the same id, and conflict. */
void check_relative_floor(world *w, sql_statement insert, int64_t rows) {
        const sim_call *c = calls_find(w, insert.request);
        w->gateways.has_skewed_floor[insert.table] |= c->job->is_calm && rows > c->rows_before;
}

void check_response_form(world *w, const sim_call *c, unsigned status, const char *body) {
        const bool is_expected = c->error == ERROR_NONE
                                         ? status == 200 && strstr(body, "\"error\"") == NULL
                                         : c->error != ERROR_INTERNAL && c->error != ERROR_INVALID_REQUEST;
        if (!is_expected || (status == 503 && c->state != CALL_REFUSED && c->role != CALL_COMMIT))
                world_fail(w, "responses", "request %" PRIu64 " gets %u (%s): %s", c->socket.number, status, code_of(c),
                           body);
}

static void learn_rows(world *w, unsigned table, int64_t count) {
        if (count > w->gateways.known_rows[table])
                w->gateways.known_rows[table] = count;
}

/* told: has reported the row of `wrote`. */
static void check_applied(world *w, const sim_call *told, const sim_call *wrote) {
        if (wrote == NULL || wrote->row_id == 0 || (told->value >= 0 && told->value != wrote->row_id))
                world_fail(w, "results", "request %" PRIu64 " is acknowledged with id %" PRId64 ", but has no such row",
                           told->socket.number, told->value);
        else
                learn_rows(w, wrote->statement.table, wrote->row_count);
}

static void check_committed(world *w, const sim_job *job) {
        const sim_call *c;
        for (uint64_t number = job->first_call; (c = calls_find(w, number)) != NULL; number++)
                if (c->job == job && c->statement.kind == SQL_INSERT && c->state == CALL_SUCCEEDED)
                        check_applied(w, c, c);
}

static void check_count(world *w, const sim_call *c) {
        const unsigned table = c->statement.table;
        const int64_t rows = database_view_at(&w->gateways.database, UINT64_MAX).count[table];
        if (c->value < 0 || c->value > rows || (c->value < c->floor && !c->may_be_stale))
                world_fail(w, "linearizability", "request %" PRIu64 " counts %" PRId64 " rows, but %" PRId64
                           " were known when it was sent, and %" PRId64 " exist", c->socket.number, c->value, c->floor,
                           rows);
        learn_rows(w, table, c->value);
}

static void check_success(world *w, const sim_call *c) {
        const sim_job *job = c->job;
        if (c->role == CALL_COMMIT)
                check_committed(w, job);
        else if (c->statement.kind == SQL_COUNT && c->role != CALL_STEP)
                check_count(w, c);
        else if (c->role == CALL_ALONE && (job->kind != JOB_QUEUED || job->waits))
                check_applied(w, c, calls_find(w, job->applied_call));
}

/* A refused commit says nothing about an earlier one, unless it reports the transaction's outcome. */
static void check_refusal(world *w, const sim_call *c) {
        sim_job *job = c->job;
        if (c->role == CALL_COMMIT) {
                job->open_commits--;
                job->is_aborted |= c->error == ERROR_NOT_COMMITTED || c->error == ERROR_TRANSACTION_CONFLICT ||
                                   c->error == ERROR_NO_TRANSACTION;
        }
        const bool denies_job = c->role == CALL_COMMIT && (job->open_commits == 0 || job->is_aborted);
        if (denies_job ? job->applied_call != 0 : c->row_id != 0)
                world_fail(w, "refusals", "request %" PRIu64 " is refused (%s), but was applied", c->socket.number,
                           code_of(c));
}

static void check_calm(world *w, const sim_call *c) {
        const uint64_t taken_us = (w->now_us - c->sent_us) * w->tuning.pace;
        const bool is_excused = c->job->mode == BEGIN_CONCURRENT && w->gateways.has_skewed_floor[c->job->table];
        if (c->error == ERROR_TRANSACTION_CONFLICT && !c->job->may_conflict && !is_excused)
                world_fail(w, "lock", "transaction %" PRIu64 " conflicts, although nothing went wrong",
                           c->job->first_call);
        if (c->state != CALL_SUCCEEDED && c->error != ERROR_TRANSACTION_CONFLICT)
                world_fail(w, "progress", "request %" PRIu64 " fails (%s), although nothing went wrong",
                           c->socket.number, code_of(c));
        if (taken_us > (w->gateways.phase == PHASE_ALONE ? ALONE_US : CALM_US))
                world_fail(w, "lock", "request %" PRIu64 " takes %" PRIu64 " ms, although nothing went wrong",
                           c->socket.number, taken_us / 1000);
}

void check_call_ended(world *w, const sim_call *c) {
        w->gateways.outcomes[c->state]++;
        w->gateways.conflicts += c->error == ERROR_TRANSACTION_CONFLICT;
        if (c->state == CALL_SUCCEEDED || (c->state == CALL_RESULT_LOST && c->role == CALL_ALONE))
                check_success(w, c);
        else if (c->state == CALL_REFUSED)
                check_refusal(w, c);
        if (c->job->is_calm && gateways_are_calm(w))
                check_calm(w, c);
}

/* The chunks of a load have time limits of their own. */
void check_call_overdue(world *w, const sim_call *c) {
        if (c->socket.n->process.paused_until_us < c->sent_us && c->socket.transport != NULL &&
            c->job->kind != JOB_LOAD)
                world_fail(w, "deadlines", "request %" PRIu64 " with a timeout of %" PRIu64 " ms has not ended",
                           c->socket.number, c->timeout_us / 1000);
}

/* A queued write that was acknowledged without waiting may be lost, but only to a fault. */
void check_calls_at_end(world *w) {
        const sim_call *c;
        for (uint64_t number = 1; gateways_are_calm(w) && (c = calls_find(w, number)) != NULL; number++)
                if (c->job->is_calm && c->job->kind == JOB_QUEUED)
                        check_applied(w, c, c);
}

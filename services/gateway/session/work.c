#include "session/work.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "base/sql_scan.h"
#include "clash.h"
#include "json/json_tree.h"
#include "messages/statement.h"
#include "request/reasons.h"
#include "request/tally.h"
#include "routing_hint.h"
#include "result_outline.h"
#include "session/cut.h"
#include "session/plan.h"
#include "session/savepoints.h"

static void check(session_work *w, rq_err r) { w->no_memory |= r < 0; }

static bool is_followed(const session_work *w) {
        return !w->protocol->is_stateless && (w->protocol->is_followed == NULL || w->protocol->is_followed(w));
}

/* --- responses ------------------------------------------------------------------------ */

static const struct {
        error_code code, error;
        const char *text;
} failures[] = {
        [DO_FAIL_NO_COMMIT] = { ERROR_SQLITE_ERROR, ERROR_SQLITE_ERROR, "cannot commit - no transaction is active" },
        [DO_FAIL_NO_ROLLBACK] = { ERROR_SQLITE_ERROR, ERROR_SQLITE_ERROR,
                                  "cannot rollback - no transaction is active" },
        [DO_FAIL_NESTED] = { ERROR_SQLITE_ERROR, ERROR_SQLITE_ERROR,
                             "cannot start a transaction within a transaction" },
        [DO_FAIL_ABORTED] = { ERROR_SQLITE_ABORT, ERROR_NO_TRANSACTION,
                              "this transaction is over, and nothing of it was kept: roll it back, and begin again" },
        [DO_FAIL_NOT_COMMITTED] = { ERROR_SQLITE_ABORT, ERROR_NOT_COMMITTED,
                                    "nothing of this transaction was kept: begin it again" },
        [DO_FAIL_COMMITTED] = { ERROR_SQLITE_ERROR, ERROR_ALREADY_APPLIED,
                                "cannot rollback - the transaction was committed" },
        [DO_FAIL_UNKNOWN] = { ERROR_OUTCOME_UNKNOWN, ERROR_OUTCOME_UNKNOWN,
                              "nobody can say yet whether the transaction was kept: send COMMIT or ROLLBACK, whose "
                              "answer will tell" },
};

static error_code code_of(const call_result *done) {
        if (done->fields.error == ERROR_RESULT_LOST)
                return ERROR_RESULT_LOST;
        if (done->ended && (done->status == 404 || done->status == 500))
                return ERROR_SQLITE_ABORT;
        switch (done->status) {
        case 401:
        case 403:
                return ERROR_SQLITE_AUTH;
        case 503:
                return ERROR_SQLITE_BUSY;
        case 413:
                return ERROR_SQLITE_TOOBIG;
        case 504:
                if (done->fields.error == ERROR_NOT_COMMITTED)
                        return ERROR_SQLITE_ABORT;
                return done->fields.error == ERROR_TIMEOUT ? ERROR_SQLITE_INTERRUPT : ERROR_OUTCOME_UNKNOWN;
        default:
                return ERROR_SQLITE_ERROR;
        }
}

/* Whether a commit has met a conflict, or a duplicate key that its statement had not met. */
static bool has_lost_race(const session_work *w, const call_result *done) {
        return (w->kind == CALL_COMMIT || w->kind == CALL_RESOLVE) &&
               error_code_is_lost_race(done->fields.request_error);
}

/* The document may have been written for another protocol, so only its message is used. That may contain any name. */
static void report_lost_race(session_work *w, session_result *result) {
        const error_code error = result->call->fields.request_error;
        const rq_bytes message = result_outline_of(result->call->document).request.message;
        char problem[JSON_TREE_PROBLEM_BYTES];
        const json_node *text = NULL;
        rq_arena *arena = message.size > 0 ? rq_arena_new() : NULL;
        const bool is_read = arena != NULL &&
                             json_tree_read(arena, rq_bytes_of(message.data - 1, message.size + 2), &text,
                                            problem) >= 0 && problem[0] == '\0';
        const bool is_conflict = error == ERROR_TRANSACTION_CONFLICT;
        result->refusal = is_read ? (const char *) text->text.data : is_conflict ? CLASH_TEXT : "constraint failed";
        result->code = is_conflict ? ERROR_SQLITE_BUSY : ERROR_SQLITE_CONSTRAINT;
        result->error = error;
        w->reason = w->reason ?: result->call->advice;
        tally_failure(w->client, error);
        w->protocol->on_result(w, result);
        (void) rq_arena_free(arena);
}

/* A node puts a transaction that it does not know in doubt. Running it again fails in the same way, if the cause is a
 * load balancer. */
static bool may_be_misrouted(const session_work *w, session_action action, const call_result *done) {
        return (action == DO_FAIL_ABORTED && w->session->phase == PHASE_IN_DOUBT) ||
               (action == DO_FAIL_NOT_COMMITTED && done != NULL);
}

static void run(session_work *w, rq_bytes sql, bool may_cut);

/* done: NULL if the action follows a command, and is not DO_REPORT. */
static void respond(session_work *w, session_action action, const call_result *done) {
        session_result result = { .call = done, .is_partial = w->part > 0 };
        char text[512];
        if (action > DO_REPORT) {
                (void) snprintf(text, sizeof text, "%s%s", failures[action].text,
                                may_be_misrouted(w, action, done) ? ". " ROUTING_HINT_WITH_URL : "");
                result.refusal = text;
                result.code = failures[action].code;
                result.error = failures[action].error;
                result.status = action == DO_FAIL_UNKNOWN ? 504 : 0;
        } else if (action == DO_REPORT && done->status != 200) {
                result.refusal = call_failure_text(done, text, sizeof text);
                result.code = code_of(done);
                result.error = done->fields.error;
                result.status = done->status;
        } else if (action == DO_REPORT && has_lost_race(w, done)) {
                report_lost_race(w, &result);
                return;
        } else if (w->rest.size > 0 && (action == DO_SUCCEED || done->fields.error == ERROR_NONE)) {
                w->text = RQ_TAKE(w->rest, (rq_bytes) {0});
                w->part++;
                run(w, w->text, true);
                return;
        } else if (action == DO_REPORT) {
                result.document = result_without_session(done->document, &done->fields);
                if (done->fields.error != ERROR_NONE && w->reason == NULL)
                        w->reason = reason_of_result(done->fields.error, done->document, rq_buf_bytes(&w->statements));
        }
        if (result.refusal != NULL || (action == DO_REPORT && done->fields.error != ERROR_NONE))
                tally_failure(w->client, result.refusal != NULL ? result.error : done->fields.error);
        w->protocol->on_result(w, &result);
}

void session_refuse(session_work *w, const char *text, error_code code) {
        tally_failure(w->client, code);
        w->protocol->on_result(w, &(session_result) { .refusal = text, .code = code, .error = code });
}

/* --- outcomes of calls ------------------------------------------------------------------ */

static session_event outcome_of(const session_work *w, const call_result *done) {
        const bool failed = done->fields.error != ERROR_NONE;
        const bool may_have_run = done->fields.error == ERROR_OUTCOME_UNKNOWN;
        if (done->status == 504 && !done->ended &&
            (!w->protocol->is_stateless || (w->kind == CALL_RUN && may_have_run)))
                return ON_TIMEOUT;
        if (done->unknown || (done->via_log && may_have_run))
                return ON_UNKNOWN;
        if (done->status != 200)
                return !done->ended ? ON_REFUSED : done->status == 404 ? ON_NOT_FOUND : ON_BROKEN;
        if (done->ended)
                return failed ? ON_ENDED_FAILED : ON_ENDED_OK;
        return failed ? ON_FAILED : ON_OK;
}

static void track_savepoint(session_work *w, sql_move move, rq_bytes name) {
        if (move == SQL_SAVEPOINT)
                check(w, savepoints_add(&w->session->savepoints, name));
        else
                savepoints_end(&w->session->savepoints, name, move == SQL_ROLLBACK_TO);
}

static bool moves_savepoint(sql_move move) {
        return move == SQL_SAVEPOINT || move == SQL_RELEASE || move == SQL_ROLLBACK_TO;
}

/* Savepoints matter only in a transaction that one of them began: releasing that one commits. The store says how many
 * of a script's savepoint statements have succeeded. */
static void track_savepoints(session_work *w, const call_result *done, session_event outcome) {
        const session *s = w->session;
        if (s->savepoints.size == 0 && s->phase != PHASE_STARTING_BY_SAVEPOINT)
                return;
        uint32_t left = moves_savepoint(w->move) ? outcome == ON_OK : done->fields.savepoint_moves;
        sql_walk walk = { .rest = w->sql };
        rq_bytes at, name;
        for (sql_move move; left > 0 && sql_next_statement(&walk, &at, &move, &name); left -= moves_savepoint(move))
                if (moves_savepoint(move))
                        track_savepoint(w, move, name);
}

/* Whether the failure of a step has cost the transaction, although its code says to resend the request, or that the
 * outcome is unknown. To be called after the transition. */
static bool needs_rerun(const session_work *w, const call_result *done, session_event outcome) {
        const session_phase phase = w->session->phase;
        const error_effect effect = error_code_effect(done->fields.error);
        if (done->status == 200 || (phase != PHASE_ABORTED && phase != PHASE_COMMIT_FAILED))
                return false;
        if (!w->protocol->is_stateless)
                return effect == EFFECT_RETRY || effect == EFFECT_UNKNOWN;
        /* No phase keeps the next request from the store. A request that begins a transaction can be resent. */
        return w->kind != CALL_BEGIN && (effect == EFFECT_RETRY || outcome == ON_TIMEOUT);
}

static void complete_step(session_work *w, const call_result *done, session_event outcome) {
        session *s = w->session;
        if (outcome == ON_NOT_FOUND && done->fields.error == ERROR_OUTCOME_UNKNOWN)
                call_discard(s->gw, s->database, &s->transaction); /* the link broke: the store may still have it */
        const session_action action = session_fire(s, outcome);
        const bool may_live = w->protocol->is_stateless && w->kind == CALL_RUN && (done->may_live || s->may_live);
        if (!may_live && !needs_rerun(w, done, outcome)) {
                respond(w, action, done);
                return;
        }
        char cause[384], text[512];
        (void) snprintf(text, sizeof text, "%s. %s", call_failure_text(done, cause, sizeof cause),
                        may_live ? "The transaction will be rolled back when the store responds again: run it again "
                                   "from the beginning"
                                 : "The transaction was rolled back: run it again from the beginning");
        call_result lost = *done;
        lost.status = may_live ? 504 : done->status;
        lost.document = rq_bytes_text(text);
        lost.fields.error = lost.fields.request_error = may_live ? ERROR_OUTCOME_UNKNOWN : ERROR_NOT_COMMITTED;
        respond(w, action, &lost);
}

static bool has_failed_in_own_transaction(const call_result *done) {
        return done->status == 200 && done->fields.request_error == ERROR_TRANSACTION_LEFT_OPEN &&
               done->fields.error != ERROR_TRANSACTION_LEFT_OPEN;
}

static void complete(session_work *w, const call_result *done) {
        session *s = w->session;
        const session_event outcome = outcome_of(w, done);
        const bool is_step = call_is_step(w->kind);
        if (done->status == 200 && !has_lost_race(w, done)) /* else the state is what the client has seen */
                session_update_state(s, done->fields.session);
        else if (!is_step && done->via_log && (done->status == 504 || done->status == 500))
                session_lose_counters(s);
        if ((outcome == ON_OK || outcome == ON_FAILED) && (w->kind == CALL_BEGIN || w->kind == CALL_RUN))
                track_savepoints(w, done, outcome);
        if (is_step) {
                complete_step(w, done, outcome);
        } else if (w->protocol->awaits_rollback && has_failed_in_own_transaction(done)) {
                s->transaction = session_transaction_id_new();
                respond(w, session_fire(s, ON_LEFT_OPEN), done);
        } else {
                respond(w, DO_REPORT, done);
        }
}

static void resume_unless_waiting(session_work *w) {
        if (!w->in_call_start && !w->waiting)
                w->protocol->resume(w);
}

static void on_call_done(void *arg, const call_result *done) {
        session_work *w = arg;
        w->session->database = w->client->params.database;
        if (w->protocol->after_call != NULL)
                check(w, w->protocol->after_call(w, done));
        w->waiting = false;
        complete(w, done);
        resume_unless_waiting(w);
}

/* --- calls --------------------------------------------------------------------------- */

bool session_scan(session_work *w, const scanning *s) {
        w->waiting = w->is_scanning = scanning_start(w->client, s);
        return w->waiting;
}

void session_scan_done(session_work *w) { w->waiting = w->is_scanning = false; }

/* Whether a later statement can use the state that this one leaves. */
static bool is_remembered(const session_work *w) {
        return !node_view_lacks_sessions(&w->session->gw->node) && is_followed(w);
}

static bool needs_state(const session_work *w, const call *c) {
        if (c->kind == CALL_TEMPORARY)
                return true;
        if (c->describe || (c->kind != CALL_REQUEST && c->kind != CALL_BEGIN))
                return false;
        return w->session->state[0] != '\0' || is_remembered(w);
}

/* Members before version 0.3 know no session state: they get the settings as statements. */
static void put_settings(session_work *w) {
        const session *s = w->session;
        const node_view *node = &s->gw->node;
        for (unsigned i = 0; i < SQL_SETTINGS && (!node->known || node_view_lacks_sessions(node)); i++) {
                if ((s->settings & 1u << i) == 0)
                        continue;
                const char *pragma = sql_setting_text((sql_setting) i, (s->settings_on & 1u << i) != 0);
                check(w, statement_put(&w->statements, rq_bytes_text(pragma)));
                w->settings++;
        }
}

static void fill_call(session_work *w, call *c) {
        const session *s = w->session;
        if (c->kind != CALL_REQUEST)
                c->transaction = s->transaction;
        c->statements = rq_buf_bytes(&w->statements);
        c->buffer = &w->statements;
        c->typed = w->protocol->typed;
        c->key = w->key;
        c->is_plain_read = w->only_reads && !w->has_url && c->kind == CALL_REQUEST && c->may_be_read;
        c->in_session = needs_state(w, c);
        c->session = rq_bytes_text(s->state);
}

/* If such a request's client has gone, nobody would release the write lock that it takes. */
static bool may_leave_open(session_work *w) {
        return w->has_url || w->protocol->is_self_contained == NULL || !w->protocol->is_self_contained(w);
}

static void refuse_call(session_work *w, call_kind kind, const char *text, error_code code) {
        if (call_is_step(kind))
                (void) session_fire(w->session, ON_REFUSED);
        session_refuse(w, text, code);
}

static void send_call(session_work *w, call *c) {
        session *s = w->session;
        call_result supplied;
        const call_kind kind = w->kind = c->kind;
        fill_call(w, c);
        int r = w->no_memory ? RQ_ENOMEM : RQ_OK;
        if (r >= 0 && w->protocol->before_call != NULL)
                r = w->protocol->before_call(w, c, &supplied);
        if (r < 0)
                refuse_call(w, kind, "out of memory", ERROR_SQLITE_NOMEM);
        if (r > 0)
                complete(w, &supplied);
        if (r != 0)
                return;
        if (kind == CALL_COMMIT) {
                s->commit_key.size = 0;
                check(w, rq_buf_append_bytes(&s->commit_key, c->key));
        } else if (kind == CALL_RESOLVE) { /* members before version 0.3 know a transaction by one key only */
                c->key = node_view_lacks_sessions(&s->gw->node) ? rq_buf_bytes(&s->commit_key) : (rq_bytes) {0};
        }
        const bool is_write = kind == CALL_COMMIT || kind == CALL_RESOLVE ||
                              (!call_is_step(kind) && !c->may_be_read && w->client->may_write);
        if (is_write && w->client->conn != NULL) /* a half-closed client still gets the outcome */
                http_conn_keep_on_eof(w->client->conn);
        if ((kind == CALL_BEGIN || kind == CALL_RUN) && w->client->conn != NULL && may_leave_open(w))
                http_conn_detect_close(w->client->conn);
        const bool was_in_call_start = w->in_call_start;
        w->waiting = w->in_call_start = true;
        session_call_start(w->client, c, on_call_done, w);
        w->in_call_start = was_in_call_start;
}

static void scan_for_temporary(rq_bytes statements, void *state) {
        call *c = state;
        if (plan_may_make_temporary(statements))
                c->kind = CALL_TEMPORARY;
}

static void on_temporary_known(void *arg, void *state) {
        session_work *w = arg;
        session_scan_done(w);
        send_call(w, state);
        resume_unless_waiting(w);
}

/* Temporary tables are at this node's store, which runs whatever needs them. A statement that creates one for no later
 * statement takes the usual route, and is refused. */
static void start_call(session_work *w, call_kind kind, call *c) {
        w->session->database = w->client->params.database;
        c->kind = kind;
        if (kind == CALL_REQUEST || kind == CALL_BEGIN || kind == CALL_RUN) {
                const rq_err r = w->text.size > 0 ? statement_put(&w->statements, w->text) : w->protocol->put(w);
                if (r == RQ_EAGAIN) {
                        refuse_call(w, kind, "nothing was done, try again: the node is starting", ERROR_SQLITE_BUSY);
                        return;
                }
                check(w, r);
        }
        if (kind == CALL_REQUEST && session_has_temporary(rq_bytes_text(w->session->state))) {
                c->kind = CALL_TEMPORARY;
        } else if (kind == CALL_REQUEST && !c->describe && !c->reads_only && !w->no_memory &&
                   !w->client->op->request.as_query && is_remembered(w)) {
                if (w->statements.size > SCANNING_LOOP_BYTES_MAX &&
                    session_scan(w, &(scanning) { .input = &w->statements, .state = c, .state_bytes = sizeof *c,
                                                  .scan = scan_for_temporary, .done = on_temporary_known, .arg = w }))
                        return;
                scan_for_temporary(rq_buf_bytes(&w->statements), c);
        }
        send_call(w, c);
}

/* --- commands ------------------------------------------------------------------------ */

/* Some programs open a connection for each statement, and expect BEGIN or PRAGMA foreign_keys=OFF to hold for the next
 * one. An error stops them before they drop anything. */
static void refuse_without_effect(session_work *w, const char *what) {
        char text[256];
        (void) snprintf(text, sizeof text,
                        "%s would be for no statement, since its stream ends with this request: send it together with "
                        "the statements that it is for, or connect to a session's URL (POST /session)", what);
        session_refuse(w, text, ERROR_SQLITE_ERROR);
}

/* Fires a command, and performs its action. c: the options of the call, if one is made. */
static void dispatch(session_work *w, session_event command, call c, bool with_settings) {
        static const call_kind kinds[] = {
                [DO_AUTOCOMMIT] = CALL_REQUEST, [DO_START] = CALL_BEGIN,   [DO_START_LOCKED] = CALL_BEGIN,
                [DO_START_NEW] = CALL_BEGIN,    [DO_RUN] = CALL_RUN,       [DO_COMMIT] = CALL_COMMIT,
                [DO_ROLLBACK] = CALL_ROLLBACK,  [DO_RESOLVE] = CALL_RESOLVE,
        };
        session *s = w->session;
        if (!w->client->may_write && (command == ON_COMMIT || command == ON_ROLLBACK))
                (void) session_fire(s, ON_READ_ONLY);
        const session_action action = session_fire(s, command);
        if (action == DO_DEFER || action == DO_START_NEW) {
                if (!is_followed(w)) {
                        (void) session_fire(s, ON_REFUSED);
                        refuse_without_effect(w, "this beginning of a transaction");
                        return;
                }
                s->transaction = session_transaction_id_new();
                s->mode = c.mode;
        }
        if (action == DO_DEFER || action >= DO_SUCCEED) {
                respond(w, action == DO_DEFER ? DO_SUCCEED : action, NULL);
                return;
        }
        w->statements.size = w->settings = 0;
        if (kinds[action] == CALL_BEGIN || (action == DO_AUTOCOMMIT && with_settings))
                put_settings(w);
        c.writes |= action == DO_START_LOCKED;
        c.mode = s->mode;
        if (s->mode == SQL_BEGINS_READ_ONLY && (action == DO_START || action == DO_RUN))
                c = (call) { .reads_only = true, .may_be_read = true, .describe = c.describe };
        start_call(w, kinds[action], &c);
}

/* Below the level of concurrent transactions all writers are alike, and older nodes know only one such baton. */
static sql_begin_mode supported_mode(const session_work *w, sql_begin_mode mode) {
        const node_view *node = &w->session->gw->node;
        return sql_begins_to_write(mode) && node->known && node->feature_level < ID_FLOORS_LEVEL ? SQL_BEGINS_IMMEDIATE
                                                                                                 : mode;
}

static session_event command_of(const session_work *w, rq_bytes savepoint, sql_begin_mode mode) {
        switch (w->move) {
        case SQL_BEGIN:
                return sql_begins_to_write(mode) ? ON_BEGIN_IMMEDIATE : ON_BEGIN;
        case SQL_COMMIT:
                return ON_COMMIT;
        case SQL_ROLLBACK:
                return ON_ROLLBACK;
        case SQL_SAVEPOINT:
                return ON_SAVEPOINT;
        case SQL_RELEASE:
                return savepoints_is_oldest(&w->session->savepoints, savepoint) ? ON_COMMIT : ON_STATEMENT;
        default:
                return ON_STATEMENT;
        }
}

/* Whether PRAGMA foreign_keys must go through the log, to start or end a guard against cascades
 * (docs/internals/sessions.md#cascade-guard). The client may drop the session without a word, and send its next
 * statement to any node. */
static bool changes_guard(const session_work *w, bool on) {
        const session *s = w->session;
        const unsigned bit = 1U << SQL_FOREIGN_KEYS;
        if (!w->client->may_write || (s->gw->node.known && s->gw->node.feature_level < SQL_RULES_0_6))
                return false;
        if (on)
                return session_has_guard(s);
        const bool is_off = (s->settings & ~s->settings_on & bit) != 0;
        return !is_off && !s->keys_were_off && !w->has_url && is_followed(w);
}

static void change_setting(session_work *w, sql_setting setting, bool on) {
        session *s = w->session;
        if ((s->settings & 1u << setting) == 0 && session_differs(s, setting, on) && !is_followed(w)) {
                refuse_without_effect(w, sql_setting_text(setting, on));
                return;
        }
        w->sequel = w->sequel == SEQUEL_NONE ? SEQUEL_SETTING : w->sequel;
        if (setting == SQL_FOREIGN_KEYS && changes_guard(w, on)) {
                dispatch(w, ON_STATEMENT, (call) { .is_setting = true }, false); /* its result has the setting */
                return;
        }
        session_set(s, setting, on);
        dispatch(w, ON_SETTING, (call) {0}, false);
}

static void on_keys_known(void *arg, const call_result *done) {
        session_work *w = arg;
        w->waiting = false;
        w->session->keys_were_off = done->status == 200 && done->fields.error == ERROR_NONE;
        if (done->status != 200 && !is_followed(w))
                respond(w, DO_REPORT, done);
        else
                change_setting(w, SQL_FOREIGN_KEYS, false);
        resume_unless_waiting(w);
}

/* PRAGMA foreign_keys=OFF for no statement is harmless unless the database enforces them, which only the store knows.
 * It accepts the pragma in a read exactly if that changes nothing. The protocol doesn't see this call. */
static void turn_keys_off(session_work *w) {
        RQ_CLEANUP(rq_buf_done) rq_buf pragma = {0};
        if (statement_put(&pragma, rq_bytes_text(sql_setting_text(SQL_FOREIGN_KEYS, false))) < 0) {
                session_refuse(w, "out of memory", ERROR_SQLITE_NOMEM);
                return;
        }
        const call c = { .kind = CALL_REQUEST, .statements = rq_buf_bytes(&pragma), .may_be_read = true,
                         .reads_only = true };
        const bool was_in_call_start = w->in_call_start;
        w->kind = CALL_REQUEST;
        w->waiting = w->in_call_start = true;
        session_call_start(w->client, &c, on_keys_known, w);
        w->in_call_start = was_in_call_start;
}

/* Switching constraints off needs the privilege schema. The store words the denial, and checks each write again.
 * For foreign keys it checks only the writes (docs/internals/access.md#what-sql-needs). */
static bool lacks_privilege(const session_work *w, sql_setting setting, sql_setting_act act) {
        const database_rights *there = w->client->rights;
        const bool relaxes = setting != SQL_RECURSIVE_TRIGGERS && setting != SQL_FOREIGN_KEYS && act == SQL_SETS_ON;
        return relaxes && there != NULL && (rights_on_database(&there->now) & PRIVILEGE_SCHEMA) == 0;
}

/* PRAGMA foreign_keys and the like. Outside of a transaction the session handles them, and this returns true. Inside
 * of one the store does, and says what they have left. Members before version 0.3 cannot say that. */
static bool run_setting(session_work *w, sql_setting setting, sql_setting_act act) {
        session *s = w->session;
        const bool was_set = (s->settings & 1u << setting) != 0, on = act == SQL_SETS_ON;
        if (setting == SQL_SETTINGS || (act == SQL_ASKS && !was_set) || lacks_privilege(w, setting, act))
                return false;
        if (session_in_transaction(s)) {
                if (act != SQL_ASKS && phase_is_active(s->phase) && node_view_lacks_sessions(&s->gw->node))
                        session_set(s, setting, on);
                return false;
        }
        if (act == SQL_ASKS) {
                w->text = rq_bytes_text(sql_setting_answer(setting, (s->settings_on & 1u << setting) != 0));
                dispatch(w, ON_STATEMENT, (call) { .may_be_read = true }, false);
        } else if (setting == SQL_FOREIGN_KEYS && !on) {
                turn_keys_off(w);
        } else {
                change_setting(w, setting, on);
        }
        return true;
}

static void run_planned(session_work *w, const text_plan *plan) {
        const session *s = w->session;
        w->move = plan->move;
        if (run_setting(w, plan->setting, plan->act))
                return;
        if (plan->is_mistyped) {
                session_refuse(w, plan->begin_error, ERROR_SQLITE_ERROR);
                return;
        }
        w->sequel = w->sequel == SEQUEL_SETTING ? SEQUEL_NONE : w->sequel;
        const bool may_write = w->client->may_write,
                   needs_pragmas = s->settings != 0 && node_view_lacks_sessions(&s->gw->node) && !plan->is_plain_read;
        const call c = { .may_be_read = plan->may_be_read && !needs_pragmas,
                         .writes = w->move == SQL_STAYS && !plan->may_be_read,
                         .mode = supported_mode(w, plan->mode) };
        dispatch(w, command_of(w, plan->savepoint, c.mode), c, may_write && !c.may_be_read);
}

/* A text, and the result of scanning it. */
typedef struct text_scan {
        rq_bytes sql;
        bool may_cut, is_inside;
        rq_bytes first, rest; /* empty: it is not cut */
        bool hides_commit;    /* it cannot be cut, and one of its statements is the RELEASE that commits */
        const char *hidden;   /* sql_scan_find_hidden() */
        text_plan plan;       /* of the first part */
} text_scan;

static void scan_text(text_scan *t, rq_bytes sql, rq_bytes savepoints) {
        const bool is_cut = t->may_cut && cut_text(sql, t->is_inside, savepoints, &t->first, &t->rest);
        t->hides_commit = !t->may_cut && cut_is_at_release(sql, savepoints);
        t->hidden = sql_scan_find_hidden(sql);
        plan_text(is_cut ? t->first : sql, &t->plan);
}

static void run_scanned(session_work *w, const text_scan *t) {
        if (t->hidden != NULL) {
                session_refuse(w, t->hidden, ERROR_SQLITE_ERROR);
                return;
        }
        if (t->hides_commit) { /* the store rejects such a COMMIT, but doesn't know which RELEASE is one */
                session_refuse(w, "this text of several statements would end the transaction that SAVEPOINT has begun: "
                               "send its RELEASE separately", ERROR_SQLITE_ERROR);
                return;
        }
        w->sql = t->sql;
        if (t->rest.size > 0) {
                w->sequel = t->is_inside ? SEQUEL_NONE : SEQUEL_TRANSACTION;
                w->text = w->sql = t->first;
                w->rest = t->rest;
        }
        run_planned(w, &t->plan);
}

/* The thread gets a copy of the text, followed by the session's savepoints, because the client may leave first. */
static void scan_copy(rq_bytes copy, void *state) {
        text_scan *t = state;
        const size_t size = t->sql.size;
        scan_text(t, rq_bytes_of(copy.data, size), rq_bytes_of(copy.data + size, copy.size - size));
}

static rq_bytes in_original(const text_scan *t, const rq_buf *copy, rq_bytes part) {
        return part.size > 0 ? rq_bytes_of(t->sql.data + (part.data - copy->data), part.size) : (rq_bytes) {0};
}

static void on_copy_scanned(void *arg, void *state) {
        session_work *w = arg;
        text_scan *t = state;
        session_scan_done(w);
        t->first = in_original(t, &w->statements, t->first);
        t->rest = in_original(t, &w->statements, t->rest);
        t->plan.savepoint = in_original(t, &w->statements, t->plan.savepoint);
        run_scanned(w, t); /* its call reuses the copy's memory */
        rq_buf_done(&w->statements);
        resume_unless_waiting(w);
}

/* False: out of memory. */
static bool scan_on_thread(session_work *w, const text_scan *t, rq_bytes savepoints) {
        w->statements.size = 0;
        return rq_buf_reserve(&w->statements, t->sql.size + savepoints.size) >= 0 &&
               rq_buf_append_bytes(&w->statements, t->sql) >= 0 &&
               rq_buf_append_bytes(&w->statements, savepoints) >= 0 &&
               session_scan(w, &(scanning) { .input = &w->statements, .state = t, .state_bytes = sizeof *t,
                                             .scan = scan_copy, .done = on_copy_scanned, .arg = w });
}

static void run(session_work *w, rq_bytes sql, bool may_cut) {
        const rq_bytes savepoints = rq_buf_bytes(&w->session->savepoints);
        const bool is_inside = session_in_transaction(w->session);
        text_scan t = { .sql = sql, .may_cut = may_cut && (is_inside || is_followed(w)), .is_inside = is_inside };
        if (sql.size > SCANNING_LOOP_BYTES_MAX && scan_on_thread(w, &t, savepoints))
                return;
        scan_text(&t, sql, savepoints);
        run_scanned(w, &t);
}

static void begin_statement(session_work *w) {
        w->sql = w->text = w->rest = (rq_bytes) {0};
        w->move = SQL_STAYS;
        w->part = 0;
        w->sequel = w->sequel == SEQUEL_TRANSACTION ? SEQUEL_NONE : w->sequel;
}

void session_run(session_work *w, rq_bytes sql, bool may_cut) {
        begin_statement(w);
        run(w, sql, may_cut);
}

void session_run_together(session_work *w, call options) {
        const bool may_write = w->client->may_write && !options.reads_only;
        begin_statement(w);
        w->sequel = SEQUEL_NONE;
        options.may_be_read |= options.reads_only;
        dispatch(w, ON_STATEMENT, options, may_write);
}

void session_command(session_work *w, session_event command) {
        const bool describe = command == ON_DESCRIBE;
        begin_statement(w);
        dispatch(w, command, (call) { .may_be_read = describe, .describe = describe }, false);
}

void session_work_init(session_work *w, const session_protocol *protocol, session *s, exchange *client) {
        *w = (session_work) { .protocol = protocol, .session = s, .client = client };
        client->op->share = &w->share;
}

/* Earlier statements of the request may have run, so a later COMMIT must not succeed. */
static void abandon_scan(session *s) {
        if (!phase_is_active(s->phase))
                return;
        if (s->phase == PHASE_OPEN && !s->gw->stopping)
                call_discard(s->gw, s->database, &s->transaction);
        (void) session_fire(s, ON_STATEMENT);
        (void) session_fire(s, ON_ABANDON);
}

void session_work_done(session_work *w) {
        response_release(w->client->gw, &w->share);
        if (w->is_scanning) {
                session_scan_done(w);
                abandon_scan(w->session);
        } else if (RQ_TAKE(w->waiting, false)) {
                if (!session_call_cancel(w->client, !w->session->gw->stopping) && !call_is_step(w->kind))
                        session_lose_counters(w->session);
                (void) session_fire(w->session, ON_ABANDON);
        }
        rq_buf_done(&w->statements);
}

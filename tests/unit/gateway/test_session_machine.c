/* The session's transition table, compared with a model that has no table: a few independent facts about the
 * transaction, and the rules of docs/http-api.md as code. Every reachable state meets every event. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "session/machine.h"

typedef struct model {
        bool begun;            /* the client believes that it is in a transaction */
        bool started;          /* the store has been asked to open it */
        bool wants_lock;       /* BEGIN IMMEDIATE, until the transaction is started */
        bool lost;
        bool maybe_committed;
        bool commit_failed;    /* the last command was a COMMIT that failed and ended the transaction */
        session_action step;   /* the call in progress; DO_INVALID: none */
        bool asks_to_commit;   /* with DO_RESOLVE */
} model;

typedef struct prediction {
        model next;
        session_action action;
        bool discards;
} prediction;

static const model idle = {0}, open = { .begun = true, .started = true }, aborted = { .begun = true, .lost = true },
                   in_doubt = { .begun = true, .lost = true, .maybe_committed = true },
                   commit_failed = { .commit_failed = true };

static prediction then(model next, session_action action) { return (prediction) { .next = next, .action = action }; }

static prediction calls(model m, session_action step) {
        m.step = step;
        return then(m, step);
}

static bool begins(session_event e) { return e == ON_BEGIN || e == ON_BEGIN_IMMEDIATE; }
static bool ends(session_event e) { return e == ON_COMMIT || e == ON_ROLLBACK; }

static prediction command_outside(model m, session_event e) {
        if (begins(e))
                return then((model) { .begun = true, .wants_lock = e == ON_BEGIN_IMMEDIATE }, DO_DEFER);
        if (e == ON_SAVEPOINT)
                return calls(idle, DO_START_NEW);
        if (e == ON_COMMIT)
                return then(idle, DO_FAIL_NO_COMMIT);
        if (e == ON_ROLLBACK)
                return then(idle, m.commit_failed ? DO_SUCCEED : DO_FAIL_NO_ROLLBACK);
        return then(idle, e == ON_SETTING ? DO_SUCCEED : DO_AUTOCOMMIT);
}

static prediction command_after_loss(model m, session_event e) {
        if (m.maybe_committed && begins(e))
                return command_outside(idle, e);
        if (!ends(e))
                return then(m, DO_FAIL_ABORTED);
        if (!m.maybe_committed)
                return e == ON_COMMIT ? then(commit_failed, DO_FAIL_NOT_COMMITTED) : then(idle, DO_SUCCEED);
        m.asks_to_commit = e == ON_COMMIT;
        return calls(m, DO_RESOLVE);
}

static prediction command(model m, session_event e) {
        if (!m.begun)
                return command_outside(m, e);
        if (e == ON_DESCRIBE && !m.started)
                return then(m, DO_AUTOCOMMIT);
        if (m.lost)
                return command_after_loss(m, e);
        if (begins(e))
                return then(m, DO_FAIL_NESTED);
        if (m.started)
                return calls(m, e == ON_COMMIT ? DO_COMMIT : e == ON_ROLLBACK ? DO_ROLLBACK : DO_RUN);
        if (ends(e))
                return then(idle, DO_SUCCEED);
        prediction p = calls(open, DO_START);
        p.action = m.wants_lock ? DO_START_LOCKED : DO_START;
        return p;
}

/* An outcome, fact by fact. */
typedef struct facts {
        bool has_result, has_error, ended, silent;
} facts;

static facts facts_of(session_event e) {
        return (facts) {
                .has_result = e == ON_OK || e == ON_FAILED || e == ON_ENDED_OK || e == ON_ENDED_FAILED,
                .has_error = e != ON_OK && e != ON_ENDED_OK,
                .ended = e == ON_ENDED_OK || e == ON_ENDED_FAILED || e == ON_NOT_FOUND || e == ON_BROKEN,
                .silent = e == ON_TIMEOUT || e == ON_UNKNOWN,
        };
}

static prediction after_statement(model m, facts f) {
        prediction p = { .next = open, .action = DO_REPORT, .discards = f.silent };
        if (m.step == DO_START_NEW) { /* a SAVEPOINT that fails begins nothing */
                p.next = f.has_error || f.ended ? idle : open;
                p.discards |= f.has_result && f.has_error && !f.ended;
        } else if (f.has_result) {
                p.next = f.ended ? idle : open;
        } else if (f.ended || f.silent || m.step == DO_START) {
                p.next = aborted;
        }
        return p;
}

static prediction after_commit(session_event e, facts f) {
        if (f.silent)
                return (prediction) { .next = in_doubt, .action = DO_FAIL_UNKNOWN, .discards = e == ON_TIMEOUT };
        if (!f.ended)
                return then(open, DO_REPORT);
        return f.has_error ? then(commit_failed, DO_REPORT) : then(idle, DO_SUCCEED);
}

static prediction after_question(model m, session_event e, facts f) {
        if (e == ON_BROKEN)
                return then(in_doubt, DO_FAIL_UNKNOWN);
        if (!f.ended)
                return then(in_doubt, f.silent ? DO_FAIL_UNKNOWN : DO_REPORT);
        const bool committed = !f.has_error;
        const model next = m.asks_to_commit && !committed ? commit_failed : idle;
        if (committed == m.asks_to_commit)
                return then(next, DO_SUCCEED);
        return then(next, committed ? DO_FAIL_COMMITTED : DO_FAIL_NOT_COMMITTED);
}

static prediction outcome(model m, session_event e) {
        const facts f = facts_of(e);
        if (m.step == DO_COMMIT)
                return after_commit(e, f);
        if (m.step == DO_RESOLVE)
                return after_question(m, e, f);
        if (m.step != DO_ROLLBACK)
                return after_statement(m, f);
        return (prediction) { .next = idle, .action = f.ended || !f.has_error ? DO_SUCCEED : DO_REPORT,
                              .discards = f.silent };
}

static prediction predict(model m, session_event e) {
        const bool busy = m.step != DO_INVALID;
        if (e == ON_RESET)
                return (prediction) { .next = m.commit_failed ? m : idle, .action = DO_NOTHING, .discards = m.started };
        if (e == ON_READ_ONLY)
                return then(m.maybe_committed && !busy ? aborted : m, DO_NOTHING);
        if (e == ON_ABANDON && (m.step == DO_COMMIT || m.step == DO_RESOLVE))
                return then(in_doubt, DO_NOTHING);
        if (e == ON_ABANDON)
                return then(!busy ? m : m.step == DO_ROLLBACK ? idle : aborted, DO_NOTHING);
        if (e == ON_LEFT_OPEN)
                return m.begun || m.commit_failed || busy ? then(m, DO_INVALID) : then(aborted, DO_REPORT);
        if (e <= ON_ROLLBACK)
                return busy ? then(m, DO_INVALID) : command(m, e);
        if (busy)
                return outcome(m, e);
        return e == ON_REFUSED && m.begun && !m.started && !m.lost ? then(idle, DO_REPORT) : then(m, DO_INVALID);
}

static bool models_equal(model a, model b) {
        return a.begun == b.begun && a.started == b.started && a.wants_lock == b.wants_lock && a.lost == b.lost &&
               a.maybe_committed == b.maybe_committed && a.commit_failed == b.commit_failed && a.step == b.step &&
               a.asks_to_commit == b.asks_to_commit;
}

/* If each phase always corresponds to the same state of the model, the two agree on sequences of any length. */
static void the_table_agrees_with_the_model(void **state) {
        model of_phase[PHASE_COUNT] = { [PHASE_IDLE] = idle };
        bool reached[PHASE_COUNT] = { [PHASE_IDLE] = true };
        session_phase queue[PHASE_COUNT] = { PHASE_IDLE };
        size_t count = 1;
        (void) state;
        for (size_t i = 0; i < count; i++) {
                const session_phase phase = queue[i];
                const model m = of_phase[phase];
                assert_int_equal(phase_has_transaction(phase), m.begun);
                assert_int_equal(phase_is_active(phase), m.begun && !m.lost);
                for (session_event e = 0; e < SESSION_EVENT_COUNT; e++) {
                        const session_transition t = session_transition_of(phase, e);
                        const prediction p = predict(m, e);
                        assert_in_range(t.next, 0, PHASE_COUNT - 1);
                        if (!reached[t.next]) {
                                reached[t.next] = true;
                                of_phase[t.next] = p.next;
                                queue[count++] = t.next;
                        }
                        if (t.action != p.action || t.discards != p.discards || !models_equal(of_phase[t.next], p.next))
                                fail_msg("phase %d, event %d: next phase %d, action %d; model: action %d",
                                         phase, e, t.next, t.action, p.action);
                }
        }
        assert_int_equal(count, PHASE_COUNT);
}

/* The statements that follow the loss of a transaction were meant to be part of it. */
static void no_statement_of_a_transaction_runs_by_itself(void **state) {
        (void) state;
        for (session_phase phase = 0; phase < PHASE_COUNT; phase++)
                for (session_event e = 0; e < SESSION_EVENT_COUNT && phase_has_transaction(phase); e++)
                        assert_true(e == ON_DESCRIBE || session_transition_of(phase, e).action != DO_AUTOCOMMIT);
        for (session_event e = ON_OK; e <= ON_ABANDON; e++) {
                const bool ended_by_statement = e == ON_ENDED_OK || e == ON_ENDED_FAILED;
                assert_true(ended_by_statement || phase_has_transaction(session_transition_of(PHASE_STARTING, e).next));
                assert_true(ended_by_statement || phase_has_transaction(session_transition_of(PHASE_RUNNING, e).next));
        }
}

static void only_a_confirmed_commit_succeeds(void **state) {
        (void) state;
        for (session_event e = 0; e < SESSION_EVENT_COUNT; e++) {
                const bool confirmed = e == ON_ENDED_OK;
                assert_int_equal(session_transition_of(PHASE_COMMITTING, e).action == DO_SUCCEED, confirmed);
                assert_int_equal(session_transition_of(PHASE_RESOLVING_COMMIT, e).action == DO_SUCCEED, confirmed);
                assert_int_not_equal(session_transition_of(PHASE_ABORTED, e).action, DO_COMMIT);
                assert_int_not_equal(session_transition_of(PHASE_IN_DOUBT, e).action, DO_SUCCEED);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_table_agrees_with_the_model),
                cmocka_unit_test(no_statement_of_a_transaction_runs_by_itself),
                cmocka_unit_test(only_a_confirmed_commit_succeeds),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

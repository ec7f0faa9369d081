/* Guards against cascades after a lost PRAGMA foreign_keys=OFF (docs/internals/sessions.md#cascade-guard): what depends
 * on the log's clock and feature level. tests/system/session/safeguards.py has the rest. */
#include "entries.h"

#include "execute/cascade_guard.h"
#include "session_notes.h"

#define NEW_SESSION "-0-0-0-0-0-0-0-0"
#define GUARD_US (CASCADE_GUARD_S * UINT64_C(1000000))

static bool fails(bench *b, const char *sql, const char *session, char ret_session[static SESSION_NOTES_BYTES]) {
        entry_of(b, &(const request) { .sql = { sql, NULL }, .session = session });
        assert_int_equal(run_queued(b, 0), RQ_OK);
        memcpy(ret_session, b->out.results[0].status.session, SESSION_NOTES_BYTES);
        char *answer = answers(b);
        const bool has_failed = strstr(answer, "\"error\"") != NULL;
        free(answer);
        return has_failed;
}

static void succeed(bench *b, const char *sql, const char *session) {
        char ignored[SESSION_NOTES_BYTES];
        assert_false(fails(b, sql, session, ignored));
}

static bool is_guarded(bench *b) {
        char ignored[SESSION_NOTES_BYTES];
        return fails(b, "UPDATE parent SET id = id + 1", NULL, ignored);
}

static bench *with_tables(uint32_t feature_level) {
        bench *b = bench_new();
        b->foreign_keys = true;
        b->feature_level = feature_level;
        bench_open(b);
        succeed(b, "CREATE TABLE parent(id INTEGER PRIMARY KEY); INSERT INTO parent VALUES(1);"
                   "CREATE TABLE child(parent PRIMARY KEY REFERENCES parent ON UPDATE CASCADE) WITHOUT ROWID;"
                   "INSERT INTO child VALUES(1)", NULL);
        return b;
}

static void test_a_guard_expires(void **state) {
        bench *b = with_tables(0);
        const uint64_t start_us = b->clock_us;
        (void) state;
        succeed(b, "PRAGMA foreign_keys=OFF", NEW_SESSION);
        b->clock_us = start_us + GUARD_US - 1;
        assert_true(is_guarded(b));
        b->clock_us = start_us + GUARD_US;
        assert_false(is_guarded(b));
        bench_free(b);
}

static void test_a_guard_from_a_wrong_clock_is_ignored(void **state) {
        bench *b = with_tables(0);
        (void) state;
        b->clock_us += 1000 * GUARD_US;
        succeed(b, "PRAGMA foreign_keys=OFF", NEW_SESSION);
        b->clock_us -= 1000 * GUARD_US;
        assert_false(is_guarded(b));
        bench_free(b);
}

static void test_a_full_list_loses_no_guard(void **state) {
        enum { SESSIONS = 100 };
        char sessions[SESSIONS][SESSION_NOTES_BYTES];
        bench *b = with_tables(0);
        (void) state;
        for (size_t i = 0; i < SESSIONS; i++)
                assert_false(fails(b, "PRAGMA foreign_keys=OFF", NEW_SESSION, sessions[i]));
        for (size_t i = 1; i < SESSIONS; i++)
                succeed(b, "PRAGMA foreign_keys=ON", sessions[i]);
        assert_true(is_guarded(b));
        b->clock_us += GUARD_US;
        assert_false(is_guarded(b));
        bench_free(b);
}

static void test_older_entries_keep_their_outcome(void **state) {
        char session[SESSION_NOTES_BYTES];
        session_notes notes;
        bench *b = with_tables(SQL_RULES_0_5);
        (void) state;
        assert_false(fails(b, "PRAGMA foreign_keys=OFF", NEW_SESSION, session));
        assert_true(session_notes_read(rq_bytes_text(session), &notes));
        assert_int_equal(notes.guard, 0);
        assert_false(is_guarded(b));
        succeed(b, "BEGIN TRANSACTION READONLY; DELETE FROM child; COMMIT", NULL);
        succeed(b, "PRAGMA query_only=0x1", NULL);
        bench_free(b);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_guard_expires),
                cmocka_unit_test(test_a_guard_from_a_wrong_clock_is_ignored),
                cmocka_unit_test(test_a_full_list_loses_no_guard),
                cmocka_unit_test(test_older_entries_keep_their_outcome),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

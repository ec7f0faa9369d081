/* The state of sessions, as the text that clients hold, and send back as they like. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include "session_notes.h"

static void test_they_come_back(void **state) {
        (void) state;
        const session_notes notes = { .epoch = UINT64_MAX, .index = UINT64_MAX, .last_insert_id = INT64_MIN,
                                      .changes = INT64_MAX, .total_changes = INT64_MAX / 2, .said = UINT16_MAX,
                                      .on = 0x3f, .guard = SESSION_GUARD_MAX, .unknown = SESSION_LOST_ALL };
        session_notes back;
        char text[SESSION_NOTES_BYTES];
        session_notes_write(&notes, text);
        assert_true(session_notes_read(rq_bytes_text(text), &back));
        /* The padding before `temporary` is indeterminate. */
        assert_memory_equal(&back, &notes, offsetof(session_notes, unknown) + sizeof notes.unknown);
        assert_int_equal(back.temporary, notes.temporary);
}

/* They are in the log then, and each node reckons with them. */
static void test_what_clients_make_up(void **state) {
        (void) state;
        session_notes back;
        static const char *const bad[] = {
                "", "-", "x", "-0-0-0-0-0-0-0", "-0-0-0-0-0-0-0-", "-0-0-0-0-0-0-0-0-", "-0-0-0-0-0-0-0-0-0",
                "-0-0-0-0-0-0-0-8", "-0-0-0-0-0-10000-0-0", "-0-0-0-0-0-0-10000-0", "-00000000000000000-0-0-0-0-0-0-0",
                "-0-0-0-0-7fffffffffffffff-0-0-0", "-0-0-0-0-8000000000000000-0-0-0", "-0-0-0-0-0-0-0- 0",
        };
        assert_true(session_notes_read(rq_bytes_text("-0-0-0-0-0-0-0-0"), &back));
        for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
                assert_false(session_notes_read(rq_bytes_text(bad[i]), &back));
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_they_come_back),
                                            cmocka_unit_test(test_what_clients_make_up) };
        return cmocka_run_group_tests_name("session notes", tests, NULL, NULL);
}

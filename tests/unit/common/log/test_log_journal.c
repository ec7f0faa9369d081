/* A journald that hangs stops nobody, and gets what comes after it goes on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <cmocka.h>

#include "base/clock.h"
#include "log/log_journal.h"

static char dir[64], path[96];

/* A socket in the place of journald. */
static int listen_here(void) {
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        (void) unlink(path);
        (void) snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
        assert_int_equal(bind(fd, (const struct sockaddr *) &address, sizeof address), 0);
        return fd;
}

static int set_up(void **state) {
        (void) state;
        (void) snprintf(dir, sizeof dir, "/tmp/rq-test-journal-XXXXXX");
        assert_non_null(mkdtemp(dir));
        (void) snprintf(path, sizeof path, "%s/socket", dir);
        return 0;
}

static int tear_down(void **state) {
        (void) state;
        (void) unlink(path);
        return rmdir(dir);
}

static void test_fields_arrive_whole(void **state) {
        static const char *const fields[] = { "MESSAGE=two\nlines", "PRIORITY=6", "not a field" };
        static const char expected[] = "MESSAGE\n\x09\0\0\0\0\0\0\0two\nlines\nPRIORITY=6\n";
        char got[128];
        log_journal j;
        (void) state;
        const int fd = listen_here();
        log_journal_open(&j, path);
        assert_int_equal(log_journal_send(&j, fields, 3), LOG_JOURNAL_SENT);
        assert_int_equal(recv(fd, got, sizeof got, MSG_DONTWAIT), sizeof expected - 1);
        assert_memory_equal(got, expected, sizeof expected - 1);
        log_journal_close(&j);
        (void) close(fd);
}

static void test_who_has_something_to_say_goes_on(void **state) {
        static const char *const fields[] = { "MESSAGE=once more" };
        char got[128];
        log_journal j;
        (void) state;
        const int fd = listen_here();
        log_journal_open(&j, path);
        const uint64_t began_us = rq_clock_mono_us();
        unsigned sent = 0;
        while (log_journal_send(&j, fields, 1) == LOG_JOURNAL_SENT)
                sent++;
        for (int i = 0; i < 1000; i++)
                assert_int_equal(log_journal_send(&j, fields, 1), LOG_JOURNAL_LOST);
        assert_true(rq_clock_mono_us() - began_us < 50000000); /* 100 s, if each waited */
        assert_int_equal(j.lost, 1001);
        for (; sent > 0; sent--)
                assert_true(recv(fd, got, sizeof got, MSG_DONTWAIT) > 0);
        assert_int_equal(log_journal_send(&j, fields, 1), LOG_JOURNAL_SENT);
        log_journal_close(&j);
        (void) close(fd);
}

static void test_another_journald_is_found(void **state) {
        static const char *const fields[] = { "MESSAGE=hello" };
        char got[128];
        log_journal j;
        (void) state;
        int fd = listen_here();
        log_journal_open(&j, path);
        assert_int_equal(log_journal_send(&j, fields, 1), LOG_JOURNAL_SENT);
        (void) close(fd);
        assert_int_equal(log_journal_send(&j, fields, 1), LOG_JOURNAL_NONE);
        fd = listen_here();
        assert_int_equal(log_journal_send(&j, fields, 1), LOG_JOURNAL_SENT);
        assert_true(recv(fd, got, sizeof got, MSG_DONTWAIT) > 0);
        log_journal_close(&j);
        (void) close(fd);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_fields_arrive_whole, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_who_has_something_to_say_goes_on, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_another_journald_is_found, set_up, tear_down),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

/* objects/http_exchange.c with a server that takes connections and requests, and stays silent, or nearly. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "objects/http_exchange.h"
#include "seed.h"

typedef struct silence {
        int fd; /* what the kernel accepts by itself stays in its queue */
        char url[64];
        atomic_bool cancelled;
        http_client client;
        unsigned tries;
} silence;

static int setup(void **state) {
        silence *s = calloc(1, sizeof *s);
        struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        socklen_t size = sizeof at;
        assert_non_null(s);
        s->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(bind(s->fd, (struct sockaddr *) &at, sizeof at), 0);
        assert_int_equal(listen(s->fd, 16), 0);
        assert_int_equal(getsockname(s->fd, (struct sockaddr *) &at, &size), 0);
        (void) snprintf(s->url, sizeof s->url, "http://127.0.0.1:%u/b/k", ntohs(at.sin_port));
        assert_int_equal(http_client_open(&s->client, &s->cancelled, NULL), RQ_OK);
        s->client.direct = true;
        *state = s;
        return 0;
}

static int teardown(void **state) {
        silence *s = *state;
        http_client_close(&s->client);
        (void) close(s->fd);
        free(s);
        return 0;
}

static rq_err one_try(void *arg, rq_buf *headers) {
        silence *s = arg;
        (void) headers;
        return s->tries++ == 0 ? RQ_OK : RQ_EACCES;
}

static void test_patience_ends(void **state) {
        silence *s = *state;
        http_exchange x = { .method = "PUT", .url = s->url, .body = rq_bytes_text("body"), .make_headers = one_try,
                            .make_headers_arg = s };
        const uint64_t begin_us = rq_clock_mono_us();
        s->client.patience_s = 1;
        assert_int_equal(http_exchange_run(&s->client, &x), RQ_EACCES); /* of the second try: silence is worth one */
        assert_int_equal(s->tries, 2);
        assert_true(rq_clock_mono_us() - begin_us >= 900 * 1000);
        http_exchange_done(&x);
}

/* Amazon's answer while it puts parts together: the headers, then a blank now and then. */
static void *answer_slowly(void *arg) {
        static const char head[] = "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n";
        char request[4096];
        const int fd = accept(*(int *) arg, NULL, NULL);
        (void) !recv(fd, request, sizeof request, 0);
        (void) !send(fd, head, sizeof head - 1, MSG_NOSIGNAL);
        for (int i = 0; i < 12; i++) {
                (void) usleep(250 * 1000);
                (void) !send(fd, " ", 1, MSG_NOSIGNAL);
        }
        (void) !send(fd, "<Done/>", 7, MSG_NOSIGNAL);
        (void) close(fd);
        return NULL;
}

static void test_a_blank_is_a_sign_of_life(void **state) {
        silence *s = *state;
        pthread_t thread;
        http_exchange x = { .method = "POST", .url = s->url, .body = rq_bytes_text("body") };
        assert_int_equal(pthread_create(&thread, NULL, answer_slowly, &s->fd), 0);
        s->client.patience_s = 2; /* less than it takes */
        assert_int_equal(http_exchange_run(&s->client, &x), RQ_OK);
        (void) pthread_join(thread, NULL);
        assert_int_equal(x.tries, 1);
        assert_string_equal((const char *) x.response.body.data, "            <Done/>");
        http_exchange_done(&x);
}

static void *cancel_soon(void *arg) {
        (void) usleep(300 * 1000);
        atomic_store((atomic_bool *) arg, true);
        return NULL;
}

static void test_who_cancels_waits_for_a_moment_only(void **state) {
        silence *s = *state;
        pthread_t thread;
        http_exchange x = { .method = "GET", .url = s->url };
        const uint64_t begin_us = rq_clock_mono_us();
        assert_int_equal(pthread_create(&thread, NULL, cancel_soon, &s->cancelled), 0);
        assert_int_equal(http_exchange_run(&s->client, &x), RQ_ECANCELED);
        s->client.hurry = true; /* and what is tidied up then, too */
        assert_int_equal(http_exchange_run(&s->client, &x), RQ_ETIMEOUT);
        assert_true(!test_timed() || rq_clock_mono_us() - begin_us < 20 * 1000 * 1000);
        (void) pthread_join(thread, NULL);
        http_exchange_done(&x);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_patience_ends, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_blank_is_a_sign_of_life, setup, teardown),
                cmocka_unit_test_setup_teardown(test_who_cancels_waits_for_a_moment_only, setup, teardown),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A small packed file that holds a great many lines: who loads it doesn't keep the gateway from the others. */
#include "harness.h"
#include "seed.h"

#include <zstd.h>

enum { FRAME_BYTES = 1024 * 1024, FRAMES = 4, OTHERS = 4 };

/* One row, and 4 MiB of empty lines behind it. */
static rq_buf long_file(void) {
        static const char rows[] = "a,b\n1,2\n";
        char *lines = malloc(FRAME_BYTES);
        rq_buf file = {0};
        assert_non_null(lines);
        memset(lines, '\n', FRAME_BYTES);
        for (int i = 0; i <= FRAMES; i++) {
                assert_int_equal(rq_buf_reserve(&file, ZSTD_compressBound(FRAME_BYTES)), RQ_OK);
                size_t size = ZSTD_compress(file.data + file.size, file.capacity - file.size, i == 0 ? rows : lines,
                                            i == 0 ? strlen(rows) : FRAME_BYTES, 1);
                assert_false(ZSTD_isError(size));
                file.size += size;
        }
        free(lines);
        return file;
}

static void test_others_are_served(void **state) {
        harness *h = harness_new(NULL);
        client *loader = client_new(h), *other = client_new(h);
        rq_buf file = long_file();
        const struct timeval limit = { .tv_sec = 120 }; /* on a busy machine */
        char head[128];
        (void) state;
        (void) setsockopt(loader->fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
        (void) snprintf(head, sizeof head, "POST /db/load?table=t HTTP/1.1\r\nHost: x\r\nContent-Length: %zu\r\n\r\n",
                        file.size);
        client_send(loader, head);
        client_send_bytes(loader, file.data, file.size);
        for (int i = 0; i < OTHERS; i++) {
                client_request(other, "GET", "/db/sql?q=SELECT%201", "", NULL);
                reply r = client_reply(other);
                assert_int_equal(r.status, 200);
                reply_done(&r);
        }
        struct pollfd answer = { .fd = loader->fd, .events = POLLIN };
        assert_int_equal(poll(&answer, 1, 0), 0); /* it is at work still */
        reply r = client_reply(loader);
        assert_int_equal(r.status, 200);
        assert_string_equal(reply_text(&r), "{\"results\":[]}");
        reply_done(&r);
        rq_buf_done(&file);
        client_free(loader);
        client_free(other);
        harness_free(h);
}

static void be_impatient(harness *h) { h->config.http_idle_timeout_us = 2000000; }

/* A client that sends a byte now and then holds one of the few places: not for ever. */
static void test_a_slow_client_is_left(void **state) {
        harness *h = harness_new(be_impatient);
        client *c = client_new(h);
        struct pollfd end = { .fd = c->fd, .events = POLLIN };
        (void) state;
        client_send(c, "POST /db/load?table=t HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\na,b\n");
        for (int i = 0; i < 200; i++) /* enough to tell what file it is */
                client_send(c, "1,2\n");
        for (int i = 0; i < (test_timed() ? 300 : 3000) && poll(&end, 1, 20) == 0; i++)
                client_send(c, "1");
        assert_int_equal(poll(&end, 1, 0), 1);
        client_free(c);
        harness_free(h);
}

static void job_has_ended_one(harness *h, const void *ret_there) {
        *(bool *) (uintptr_t) ret_there = h->fake.loads_ended == 1;
}

typedef struct chunk_failure { uint64_t number; unsigned outcome, reason; } chunk_failure;

static void job_fail(harness *h, const void *arg) {
        const chunk_failure *f = arg;
        h->fake.chunk_fails.number = f->number;
        h->fake.chunk_fails.outcome = f->outcome;
        h->fake.chunk_fails.reason = f->reason;
}

/* The next load would find it under way, and no checkpoint would be made. */
static void test_the_stores_hear_of_the_end(void **state) {
        enum { TEXT_BYTES = 1536 * 1024 }; /* two pieces */
        static const chunk_failure failures[] = {
                { .number = 1, .outcome = FAILED_UNKNOWN },
                { .number = 2, .outcome = FAILED_REFUSED, .reason = FAILED_NO_LEADER },
        };
        char *text = malloc(TEXT_BYTES), head[128];
        (void) state;
        assert_non_null(text);
        memset(text, '\n', TEXT_BYTES);
        memcpy(text, "SELECT 1;", 9);
        (void) snprintf(head, sizeof head, "POST /db/load HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n",
                        TEXT_BYTES);
        for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
                harness *h = harness_new(NULL);
                harness_do(h, job_fail, &failures[i]);
                client *c = client_new(h);
                client_send(c, head);
                client_send_bytes(c, text, TEXT_BYTES);
                reply r = client_reply(c);
                assert_int_equal(r.status, 503);
                assert_non_null(strstr(reply_text(&r), "nothing was loaded"));
                assert_string_equal(reply_header(&r, "X-Rq-Error"), i == 0 ? "LOAD_ABORTED" : "NO_LEADER");
                harness_wait(h, job_has_ended_one);
                reply_done(&r);
                client_free(c);
                harness_free(h);
        }
        free(text);
}

static void test_a_last_chunk_in_doubt(void **state) {
        harness *h = harness_new(NULL);
        (void) state;
        harness_do(h, job_fail, &(chunk_failure) { .number = 1, .outcome = FAILED_UNKNOWN });
        reply r = ask(h, "POST", "/db/load", "SELECT 1;");
        assert_int_equal(r.status, 504);
        assert_string_equal(reply_header(&r, "X-Rq-Error"), "OUTCOME_UNKNOWN");
        reply_done(&r);
        harness_free(h);
}

static void keep_chunks(harness *h) { h->fake.keeps_chunks = true; }

static void job_has_chunk(harness *h, const void *ret_there) {
        *(bool *) (uintptr_t) ret_there = h->fake.chunks > 0;
}

/* A piece is on its way, and the client is gone or not. The sanitizer looks whether all of the load is freed. */
static void test_the_gateway_ends_amid_a_load(void **state) {
        enum { TEXT_BYTES = LOAD_CHUNK_DATA_BYTES + 1000 };
        char *text = malloc(TEXT_BYTES);
        (void) state;
        assert_non_null(text);
        memset(text, '\n', TEXT_BYTES);
        for (int goes = 0; goes < 2; goes++) {
                harness *h = harness_new(keep_chunks);
                client *c = client_new(h);
                client_send(c, "POST /db/load HTTP/1.1\r\nHost: x\r\nContent-Length: 9000000\r\n\r\nSELECT 1;");
                client_send_bytes(c, text, TEXT_BYTES);
                harness_wait(h, job_has_chunk);
                if (goes)
                        client_free(c);
                harness_free(h);
                if (!goes)
                        client_free(c);
        }
        free(text);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_others_are_served),
                                            cmocka_unit_test(test_a_slow_client_is_left),
                                            cmocka_unit_test(test_the_stores_hear_of_the_end),
                cmocka_unit_test(test_a_last_chunk_in_doubt),
                                            cmocka_unit_test(test_the_gateway_ends_amid_a_load) };
        return cmocka_run_group_tests_name("load_turns", tests, NULL, NULL);
}

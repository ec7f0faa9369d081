/* The proxy's functions on texts: targets, header lines, URLs, JSON and change events. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "cluster/local_read.h"
#include "core/change_event.h"
#include "core/header_lines.h"
#include "core/json_peek.h"
#include "core/node_url.h"
#include "core/query.h"
#include "core/request_head.h"
#include "core/sql_effect.h"
#include "core/traffic.h"
#include "server/http_method.h"

#define T(text) rq_bytes_text(text)
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ID "0123456789abcdef0123456789abcdef"

static void assert_text(rq_bytes found, const char *expected) {
        if (!rq_bytes_equal(found, T(expected)))
                fail_msg("\"%.*s\" instead of \"%s\"", (int) found.size, found.data, expected);
}

static void test_paths_are_classified(void **state) {
        static const struct { unsigned method; const char *target; traffic_kind kind; traffic_state state; } cases[] = {
                { METHOD_POST, "/db/execute?queue", TRAFFIC_WRITE, STATE_NONE },
                { METHOD_POST, "/db/%65xecute/more", TRAFFIC_WRITE, STATE_NONE },
                { METHOD_POST, "HTTP://host:1/db/request", TRAFFIC_WRITE, STATE_NONE },
                { METHOD_GET, "/db/query?q=1", TRAFFIC_READ, STATE_NONE },
                { METHOD_POST, "/", TRAFFIC_WRITE, STATE_NONE },
                { METHOD_GET, "/", TRAFFIC_LOOKUP, STATE_NONE },
                { METHOD_OPTIONS, "/db/execute", TRAFFIC_LOOKUP, STATE_NONE },
                { METHOD_POST, "/db/tx/", TRAFFIC_TX_BEGIN, STATE_NONE },
                { METHOD_POST, "/db/tx/" ID, TRAFFIC_TX_STEP, STATE_TRANSACTION },
                { METHOD_POST, "/db/tx/" ID "%2Fcommi%74", TRAFFIC_TX_COMMIT, STATE_TRANSACTION },
                { METHOD_DELETE, "/db/tx/" ID, TRAFFIC_TX_ROLLBACK, STATE_TRANSACTION },
                { METHOD_POST, "/session", TRAFFIC_SESSION_NEW, STATE_NONE },
                { METHOD_DELETE, "/session/" ID "/", TRAFFIC_SESSION_END, STATE_SESSION_URL },
                { METHOD_POST, "/session/" ID "/", TRAFFIC_WRITE, STATE_SESSION_URL },
                { METHOD_POST, "/session/" ID "%2fv2/pipeline", TRAFFIC_HRANA_PIPELINE, STATE_SESSION_URL },
                { METHOD_POST, "/db/request?session=t" ID "-1-0-0", TRAFFIC_WRITE, STATE_SESSION_TRANSACTION },
                { METHOD_POST, "/db/request?session", TRAFFIC_WRITE, STATE_NONE },
                { METHOD_POST, "/db/execute?%62ranch=b", TRAFFIC_WRITE, STATE_BRANCH },
                { METHOD_POST, "/db/branches/b/apply", TRAFFIC_ADMINISTRATION, STATE_BRANCH },
                { METHOD_GET, "/db/changes?from=1", TRAFFIC_CHANGES, STATE_NONE },
                { METHOD_PUT, "/db/changes", TRAFFIC_ADMINISTRATION, STATE_NONE },
                { METHOD_PUT, "/db/load?table=t", TRAFFIC_UPLOAD, STATE_NONE },
                { METHOD_GET, "/db/backup", TRAFFIC_DOWNLOAD, STATE_NONE },
                { METHOD_POST, "/proxy/status", TRAFFIC_PROXY_UNKNOWN, STATE_NONE },
                { METHOD_OTHER, "", TRAFFIC_ADMINISTRATION, STATE_NONE },
        };
        (void) state;
        for (size_t i = 0; i < COUNT(cases); i++) {
                const traffic t = traffic_classify(cases[i].method, T(cases[i].target), false);
                if (t.kind != cases[i].kind || t.state != cases[i].state)
                        fail_msg("%s: kind %d, state %d", cases[i].target, t.kind, t.state);
        }
        const traffic t = traffic_classify(METHOD_GET, T("/session/" ID "/?timeout=1m%330s"), true);
        assert_int_equal(t.kind, TRAFFIC_HRANA_SOCKET);
        assert_text(t.prefix, "/session/" ID);
        assert_int_equal(t.timeout_us, 90 * 1000 * 1000);
        assert_int_equal(t.state_key, traffic_session_url_key(t.prefix));
        const traffic named = traffic_classify(METHOD_GET, T("/databases/shop//session/" ID "/"), true);
        assert_text(named.prefix, "/databases/shop//session/" ID);
        assert_int_equal(t.state_key, traffic_session_url_key(named.prefix));
        assert_text(traffic_classify(METHOD_GET, T("/databases/shop"), true).prefix, "/databases/shop");
        assert_int_equal(traffic_classify(METHOD_GET, T("//%64atabases/shop/"), true).kind, TRAFFIC_LOOKUP);
        assert_int_equal(traffic_classify(METHOD_POST, T("/databases/db/db/execute"), false).kind, TRAFFIC_WRITE);
        assert_int_equal(traffic_classify(METHOD_PUT, T("/databases/shop?pretty"), false).kind, TRAFFIC_CATALOG);
        assert_int_equal(traffic_classify(METHOD_POST, T("/databases/a/fork/b"), false).kind, TRAFFIC_CATALOG);
        assert_int_equal(traffic_classify(METHOD_POST, T("/databases/a/undrop"), false).kind, TRAFFIC_ADMINISTRATION);
        /* A lost transaction must not be reached by another spelling of its name. */
        assert_int_equal(traffic_classify(METHOD_POST, T("/db/tx/%41b/commit"), false).state_key,
                         traffic_state_key(STATE_TRANSACTION, T("aB")));
}

static uint64_t database_of(const char *method, const char *target, const char *namespace) {
        return traffic_database_key(method, T(target), T(namespace));
}

static void test_whose_position(void **state) {
        static const char *const of_a[] = {
                "/databases/a/db/query?q=/fork/b", "/d%61tabases/%61%2fdb/execute", "/databases/a//v3/pipeline",
                "/databases/a/session/1/db/query", "/databases/a/db/tx/1/commit", "/databases/a", "/databases/a/undrop",
                "/databases/b/fork/a?as_of=1", "/v1/namespaces/a/create", "/v1/namespaces/a", "/v1/namespaces/b/fork/a",
        };
        static const char *const of_none[] = {
                "/databases", "/access/users/u", "/databases/a/access/me", "/databases/a/purge",
                "/databases/a/size-limit",
        };
        const uint64_t a = database_of("POST", "/db/execute", "a"), unnamed = database_of("POST", "/", "");
        (void) state;
        assert_true(a != 0 && unnamed != 0 && a != unnamed && a != database_of("POST", "/db/execute", "b"));
        assert_int_equal(database_of("POST", "/db/query", "default"), unnamed);
        assert_int_equal(database_of("GET", "/databases/default/db/query", ""), unnamed);
        assert_int_equal(database_of("GET", "/databases/a?pretty", ""), 0);
        assert_int_equal(database_of("POST", "/v1/namespaces/a/create", "b"), a);
        for (size_t i = 0; i < sizeof of_a / sizeof of_a[0]; i++)
                assert_int_equal(database_of("POST", of_a[i], ""), a);
        for (size_t i = 0; i < sizeof of_none / sizeof of_none[0]; i++)
                assert_int_equal(database_of("POST", of_none[i], "a"), 0);
}

static void assert_head(request_head head, const char *target, const char *expected) {
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        bool has_own_epoch;
        head.target = T(target);
        assert_int_equal(request_head_write(&head, &out, &has_own_epoch), RQ_OK);
        assert_true(out.size >= strlen(expected));
        assert_text(rq_bytes_of(out.data, strlen(expected)), expected);
}

static void test_heads(void **state) {
        const lineage position = { .is_known = true, .own.epoch = 0xab, .positions.evicted = 7 };
        request_head head = { .method = "POST", .fields = T("A: b\r\n"), .host = "n:1", .position = &position,
                              .key = "k", .deadline_us = 5, .attempt = 2, .body_bytes = 3 };
        char key[REQUEST_KEY_BYTES];
        (void) state;
        assert_head(head, "/p?redirect&&x=%20",
                    "POST /p?x=%20&min_index=00000000000000ab.7 HTTP/1.1\r\nA: b\r\nHost: n:1\r\nIdempotency-Key: k\r\n"
                    "X-Rq-Deadline: 5\r\nX-Rq-Attempt: 2\r\nContent-Length: 3\r\n\r\n");
        assert_head(head, "/p?min_index=6", "POST /p?min_index=00000000000000ab.7 ");
        assert_head(head, "/p?min_index=8", "POST /p?min_index=8 ");
        assert_head(head, "/p?min_index=00000000000000ac.1", "POST /p?min_index=00000000000000ac.1 ");
        assert_head(head, "/p?min_index=x", "POST /p?min_index=x ");
        assert_head(head, "/p?as_of=1", "POST /p?as_of=1 ");
        head.position = NULL;
        head.keeps_key = true;
        assert_head(head, "", "POST /?key_timeout=24h ");
        assert_head(head, "/p?key_timeout=1m", "POST /p?key_timeout=1m ");
        request_key_write(0x010203040506, (const uint8_t *) "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff", key);
        assert_string_equal(key, "01020304-0506-7fff-bfff-ffffffffffff");
}

static void test_header_lines_and_numbers(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf lines = {0};
        uint64_t number;
        (void) state;
        assert_int_equal(rq_buf_append_text(&lines, "X-A: 1\r\nEmpty: \r\nx-a:  2: 3 \r\nX-AB: 4\r\n"), RQ_OK);
        assert_text(header_value(rq_buf_bytes(&lines), "x-a"), "2: 3");
        header_remove(&lines, "x-a");
        assert_text(rq_buf_bytes(&lines), "Empty: \r\nX-AB: 4\r\n");
        assert_true(query_number(T("18446744073709551615"), &number) && number == UINT64_MAX);
        assert_false(query_number(T("18446744073709551616"), &number) || query_number(T(""), &number));
}

static void test_urls(void **state) {
        static const char *const good[][2] = {
                { "DB1", "http://db1:4001" }, { " db1:80/ ", "http://db1:80" }, { "HTTPS://db1/", "https://db1:443" },
                { "http://[::1]:4001", "http://[::1]:4001" }, { "rq_0.rq", "http://rq_0.rq:4001" },
                { "[fe80::1%eth0]", "http://[fe80::1%eth0]:4001" },
        };
        static const char *const bad[] = { "", ":4001", "libsql://db1", "http://u:p@db1", "db1/db/execute", "db1?a",
                                           "db1:0", "db1:65536", "db1:", "::1", "[::1", "d\r\nb", "unix:/run/rq",
                                           "[db1%]" };
        node_url url, source;
        (void) state;
        for (size_t i = 0; i < COUNT(good); i++) {
                assert_null(node_url_parse(T(good[i][0]), false, &url));
                assert_string_equal(url.text, good[i][1]);
        }
        for (size_t i = 0; i < COUNT(bad); i++)
                if (node_url_parse(T(bad[i]), false, &url) == NULL)
                        fail_msg("%s is accepted", bad[i]);
        assert_null(node_url_parse(T("db1"), true, &source));
        assert_null(node_url_parse(T("https://db2"), false, &url));
        assert_null(node_url_check_advertised(&url, &source));
        assert_null(node_url_parse(T("db2"), false, &url));
        assert_non_null(node_url_check_advertised(&url, &source));
        assert_null(node_url_parse(T("https://localhost"), false, &url));
        assert_non_null(node_url_check_advertised(&url, &source));
        assert_false(host_is_loopback("127.example.com"));
}

static void test_json(void **state) {
        static const char *const one[] = { "[\"COMMIT\"]", "[ [\"INSERT x;\", \";\", {\"a\":[1,2]}] ]\n" };
        static const char *const more[] = { "", "[]", "COMMIT", "[\"a\",\"b\"]", "[\"a; b\"]", "[\"a\\u003Bb\"]",
                                            "[[\"a\"],[\"b\"]]", "[\"a\"];[b]", "[\"a" };
        (void) state;
        assert_text(json_peek_member(T("{\"r\":[{\"s\":\"no\"},\"\\\"s\\\":\\\\\"],\"x\":\"s\", \"s\": \"yes\"}"),
                                     "s"), "yes");
        assert_text(json_peek_member(T("{\"r\":{\"s\":\"no\"},\"s\":1}"), "s"), "");
        for (size_t i = 0; i < COUNT(one); i++)
                assert_true(json_peek_is_one_statement(T(one[i])));
        for (size_t i = 0; i < COUNT(more); i++)
                if (json_peek_is_one_statement(T(more[i])))
                        fail_msg("%s counts as one statement", more[i]);
}

/* The results end with whatever could mislead a walk from the end. */
static void test_members_after_large_results(void **state) {
        rq_buf text = {0};
        (void) state;
        assert_int_equal(rq_buf_append_text(&text, "{\"results\":["), RQ_OK);
        for (int i = 0; i < 20000; i++)
                assert_int_equal(rq_buf_append_text(&text, "{\"t\":\"no\",\"v\":[\"],\\\"t\\\":\\\\\"]},"), RQ_OK);
        assert_int_equal(rq_buf_append_text(&text, "{}],\"s\": \"yes\",\"error\":\""), RQ_OK);
        for (int i = 0; i < 100000; i++)
                assert_int_equal(rq_buf_append_text(&text, "\\\"],"), RQ_OK);
        assert_int_equal(rq_buf_append_text(&text, "\",\"w\":[\"a\",\"b\"],\"u\":\"last\"}\n"), RQ_OK);
        assert_text(json_peek_member(rq_buf_bytes(&text), "s"), "yes");
        assert_text(json_peek_member(rq_buf_bytes(&text), "u"), "last");
        assert_text(json_peek_member(rq_buf_bytes(&text), "t"), "");
        rq_buf_done(&text);
}

static void test_change_events(void **state) {
        static const char *const cases[][3] = {
                { "data: {\"index\":7}\nid: 7.2\n\n", "7.2", "{\"index\":7}\n" },
                { "id: 8\n\n", "8", "{\"index\":8,\"events\":[]}\n" },
                { "id: 8.1\n\n", "8.1", "" },
                { "retry: 1000\n\n", "", "" },
        };
        char heartbeat[CHANGE_HEARTBEAT_BYTES];
        (void) state;
        for (size_t i = 0; i < COUNT(cases); i++) {
                const rq_bytes text = T(cases[i][0]);
                const change_event event = change_event_parse(text);
                assert_text(event.id, cases[i][1]);
                assert_text(change_event_line(&event, heartbeat), cases[i][2]);
                for (size_t cut = 1; cut < text.size; cut++) {
                        assert_int_equal(change_event_end(rq_bytes_of(text.data, cut), false), 0);
                        assert_int_equal(change_event_end(T(cases[i][0] + cut), text.data[cut - 1] == '\n'),
                                         text.size - cut);
                }
        }
        assert_true(change_event_parse(T("event: error\ndata: {}\n\n")).is_error);
}

static void test_sql_that_writes_nothing(void **state) {
        static const char *const reads[] = { "", "select 1;;", "/* delete */ VALUES(1) -- ; drop", "SELECT 'a;b', :a",
                                             "WITH x AS (SELECT replace(\"update\", 1, 2)) SELECT 1; SELECT 2",
                                             "PRAGMA foreign_keys = ON", "pragma main.table_info('t'); SELECT 1" };
        static const char *const others[] = { "INSERT INTO t SELECT 1", "SELECT 1; DROP TABLE t", "PRAGMA x=1",
                                              "WITH x AS (SELECT 1) REPLACE INTO t SELECT 1", "RELEASE a",
                                              "with x as (select 1)delete from t", "WITH x AS (SELECT 1) UPDATE t",
                                              "SELECT $a('); DROP TABLE t; --'", "BEGIN; VACUUM",
                                              "PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys; DROP TABLE t" };
        (void) state;
        for (size_t i = 0; i < COUNT(reads); i++)
                assert_true(sql_writes_nothing(T(reads[i]), true));
        for (size_t i = 0; i < COUNT(others); i++)
                assert_false(sql_writes_nothing(T(others[i]), false));
        assert_true(sql_writes_nothing(T("BEGIN; SELECT 1; COMMIT"), false));
        assert_false(sql_writes_nothing(T("SELECT 1; END"), true));
}

static void test_local_reads(void **state) {
        static const char *const reads[] = { "[\"SELECT 1\",[\"SELECT ?\",99999999999999999999]]",
                                             "{\"stmt\":{\"sql\":\"SELECT 1\"}}",
                                             "{\"batch\":{\"steps\":[{\"stmt\":{\"sql\":\"SELECT 1\"}}]}}" };
        static const char *const others[] = { "", "[]", "[[]]", "{}", "[1]", "[\"SELECT 1\"", "{\"stmt\":7}",
                                              "[\"SELECT 1\",[\"DELETE FROM t\"]]", "[\"BEGIN\"]" };
        (void) state;
        for (size_t i = 0; i < COUNT(reads); i++)
                assert_true(local_read_is_body(T(reads[i])));
        for (size_t i = 0; i < COUNT(others); i++)
                assert_false(local_read_is_body(T(others[i])));
        assert_true(local_read_is_asked(T("level=N%6fne"), T("X-Rq-Read-Level: weak\r\n"), false));
        assert_true(local_read_is_asked(T("level="), T("X-Rq-Read-Level: auto\r\n"), false));
        assert_true(local_read_is_asked(T(""), T(""), true));
        assert_false(local_read_is_asked(T("level=nome"), T(""), true));
        assert_false(local_read_is_asked(T(""), T("X-Rq-Read-Level: weak\r\n"), true));
        assert_false(local_read_is_asked(T("transaction"), T(""), true));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_paths_are_classified), cmocka_unit_test(test_whose_position),
                cmocka_unit_test(test_heads), cmocka_unit_test(test_sql_that_writes_nothing),
                cmocka_unit_test(test_header_lines_and_numbers), cmocka_unit_test(test_urls),
                cmocka_unit_test(test_json), cmocka_unit_test(test_members_after_large_results),
                cmocka_unit_test(test_change_events), cmocka_unit_test(test_local_reads),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

/* discovery: the settings of -disco-config, as rqlite's users write them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "config/disco_config.h"

static disco_config *read;
static rq_buf problem;

static rq_err load(const char *mode, const char *text) {
        char *words[] = { (char *) (uintptr_t) "rq-discovery", (char *) (uintptr_t) "-disco-mode",
                          (char *) (uintptr_t) mode, (char *) (uintptr_t) "-disco-config", (char *) (uintptr_t) text,
                          (char *) (uintptr_t) "-bootstrap-expect", (char *) (uintptr_t) (mode[0] == 'd' ? "3" : "0"),
                          (char *) (uintptr_t) "d", NULL };
        rq_config *config = NULL;
        rq_config_action action;
        rq_buf flags = {0};
        read = disco_config_free(read);
        rq_buf_done(&problem);
        assert_int_equal(rq_config_load("rq-discovery", 8, words, &config, &action, &flags), RQ_OK);
        const rq_err r = disco_config_read(config, &read, &problem);
        (void) rq_config_free(config);
        rq_buf_done(&flags);
        return r;
}

static void loads(const char *mode, const char *text) { assert_int_equal(load(mode, text), RQ_OK); }

static void refused(const char *mode, const char *text, const char *says) {
        assert_int_equal(load(mode, text), RQ_ECONFIG);
        if (strstr((const char *) problem.data, says) == NULL)
                fail_msg("%s: %s", text, (const char *) problem.data);
}

static void names(void **state) {
        (void) state;
        loads("dns", "");
        assert_string_equal(read->name, "rqlite");
        assert_string_equal(read->port, "4002"); /* this node's own */
        loads("dns", " {\"Name\": \"db.example\", \"port\": 5002}");
        assert_string_equal(read->name, "db.example");
        assert_string_equal(read->port, "5002");
        loads("dns-srv", "{\"name\": \"db.example\", \"service\": \"raft\"}");
        assert_string_equal(read->service, "raft");
        refused("dns", "{\"port\": 70000}", "port");
        refused("dns", "{\"name\": 7}", "\"name\" must be text");
        refused("dns", "{\"name\": \"a\",}", "no comma before a closing bracket");
        refused("dns", "/no/such/file", "cannot read -disco-config /no/such/file");
}

static void servers(void **state) {
        (void) state;
        (void) setenv("DISCO_TOKEN", "s3\"cret", 1);
        loads("consul-kv", "");
        assert_string_equal(read->servers, "http://localhost:8500");
        assert_string_equal(read->prefix, "rqlite");
        loads("consul-kv", "{\"address\": \"c:1\", \"scheme\": \"https\", \"token\": \"$DISCO_TOKEN\", "
                           "\"basic_auth\": {\"username\": \"u\", \"password\": \"p\"}, "
                           "\"tls_config\": {\"ca_file\": \"/ca.pem\"}}");
        assert_string_equal(read->servers, "https://c:1");
        assert_string_equal(read->token, "s3\"cret");
        assert_string_equal(read->user, "u");
        assert_string_equal(read->ca_file, "/ca.pem");
        assert_null(read->warning);
        refused("consul-kv", "{\"address\": \"http://c:1\"}", "should not contain HTTP or HTTPS");
        refused("consul-kv", "{\"tls_config\": {\"cert_file\": \"c\"}}", "key_file");
        loads("etcd-kv", "{\"endpoints\": [\"a:1\", \"https://b:2\"], \"dial-timeout\": 5000000000}");
        assert_string_equal(read->servers, "http://a:1,https://b:2");
        assert_null(read->warning);
        loads("etcd-kv", "{\"endpoints\": [\"a:1\", \"http://b:2\"], \"tls_config\": {\"ca_file\": \"/ca.pem\"}}");
        assert_string_equal(read->servers, "https://a:1,http://b:2");
        loads("etcd-kv", "{\"endpoint\": \"a:1\"}");
        assert_non_null(strstr(read->warning, "endpoint"));
        refused("etcd-kv", "{\"endpoints\": [1]}", "endpoints");
        loads("etcd-kv", "{\"user\": \"$DISCO_NONE\", \"tls_config\": {\"ca_fil\": \"/ca.pem\"}}");
        assert_string_equal(read->warning, "-disco-config: unset variables, which expand to "
                            "nothing: DISCO_NONE; unknown keys: tls_config.ca_fil, user; probably misspelled: "
                            "\"ca_fil\" (did you mean \"ca_file\"?)");
}

/* As editors and people write them. */
static void habits(void **state) {
        static const char *const refusals[][2] = {
                { "{'name': 'a'}", "strings need plain double quotes" },
                { "{\r\n\"name\": \"a\",\r\n}", "-disco-config:3: not valid JSON: no comma before a closing bracket" },
                { "{\n// ours\n\"name\": \"a\"}", "-disco-config:2: not valid JSON: comments are not allowed" },
                { "{\"name\": \"a\"", "not valid JSON" },
                { "{\"name\": \"a\", \"name\": \"b\"}", "the same key twice" },
        };
        (void) state;
        loads("dns", "\xEF\xBB\xBF{\r\n  \"name\": \"db.example\"\r\n}\r\n");
        assert_string_equal(read->name, "db.example");
        for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++)
                refused("dns", refusals[i][0], refusals[i][1]);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(names), cmocka_unit_test(servers), cmocka_unit_test(habits),
        };
        const int code = cmocka_run_group_tests(tests, NULL, NULL);
        (void) disco_config_free(read);
        rq_buf_done(&problem);
        return code;
}

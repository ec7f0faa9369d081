/* The rules between flags: rqlite's, with its words, and ours. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "config/values.h"

enum { UNIX_PATH_BYTES_MAX = 107 }; /* sun_path, without its end */

static bool is_given(const rq_config *config, const char *name) { return rq_config_string(config, name)[0] != '\0'; }

static bool is_unspecified(const char *host) {
        struct in6_addr any6;
        struct in_addr any4;
        if (host[0] == '\0')
                return true;
        if (inet_pton(AF_INET, host, &any4) == 1)
                return any4.s_addr == INADDR_ANY;
        return inet_pton(AF_INET6, host, &any6) == 1 && IN6_IS_ADDR_UNSPECIFIED(&any6);
}

static bool has_scheme(const char *address) {
        return strncasecmp(address, "http://", 7) == 0 || strncasecmp(address, "https://", 8) == 0;
}

/* Refuses a flag that would have no effect: most likely a certificate was forgotten. */
static rq_err check_node_tls(const rq_config *c, rq_buf *problem) {
        static const char *const texts[] = { "node-ca-cert", "node-verify-server-name", "node-verify-common-name" };
        static const char *const switches[] = { "node-no-verify", "node-verify-client", "node-tls-transition" };
        if (is_given(c, "node-cert"))
                return RQ_OK;
        for (size_t i = 0; i < 3; i++) {
                if (is_given(c, texts[i]))
                        return complain(problem, "-%s requires -node-cert and -node-key", texts[i]);
                if (rq_config_bool(c, switches[i]))
                        return complain(problem, "-%s requires -node-cert and -node-key", switches[i]);
        }
        return RQ_OK;
}

static rq_err check_http_tls(const rq_config *c, rq_buf *problem) {
        if (is_given(c, "http-cert"))
                return RQ_OK;
        if (is_given(c, "http-ca-cert"))
                return complain(problem, "-http-ca-cert requires -http-cert and -http-key");
        if (rq_config_bool(c, "http-verify-client"))
                return complain(problem, "-http-verify-client requires -http-cert and -http-key");
        return RQ_OK;
}

static rq_err check_tls(const rq_config *c, rq_buf *problem) {
        static const char *const prefixes[] = { "http", "node", "otlp" };
        char cert[64], key[64], name[64], client[64];
        for (size_t i = 0; i < 3; i++) {
                (void) snprintf(cert, sizeof cert, "%s-cert", prefixes[i]);
                (void) snprintf(key, sizeof key, "%s-key", prefixes[i]);
                if (is_given(c, cert) != is_given(c, key))
                        return complain(problem, "either both -%s and -%s must be set, or neither", cert, key);
        }
        for (size_t i = 0; i < 2; i++) {
                (void) snprintf(name, sizeof name, "%s-verify-common-name", prefixes[i]);
                (void) snprintf(client, sizeof client, "%s-verify-client", prefixes[i]);
                if (is_given(c, name) && !rq_config_bool(c, client))
                        return complain(problem, "-%s requires -%s", name, client);
        }
        rq_err r = check_http_tls(c, problem);
        return r < 0 ? r : check_node_tls(c, problem);
}

static rq_err check_unix_socket(const char *path, rq_buf *problem) {
        if (path[0] != '/')
                return complain(problem,
                                "HTTP bind address not valid (unix:%s); the path of a unix socket begins with /", path);
        if (strlen(path) > UNIX_PATH_BYTES_MAX)
                return complain(problem,
                                "HTTP bind address not valid (unix:%s); the path of a unix socket has at most %d bytes",
                                path, UNIX_PATH_BYTES_MAX);
        return RQ_OK;
}

/* Whether one of those before at is the same. Port 0 is another one each time. */
static bool is_there_before(const char *list, size_t at, const char *address) {
        char other[RQ_ADDRESS_BYTES_MAX];
        size_t size = strlen(address);
        if (size > 2 && strcmp(address + size - 2, ":0") == 0)
                return false;
        for (size_t before = 0; rq_address_next(list, &before, other) && before < at;)
                if (strcmp(address, other) == 0)
                        return true;
        return false;
}

static rq_err check_http_addresses(const rq_config *c, rq_buf *problem) {
        const char *list = rq_config_string(c, "http-addr"), *raft = rq_config_string(c, "raft-addr");
        const char *mode = rq_config_string(c, "http-unix-mode"), *path;
        char address[RQ_ADDRESS_BYTES_MAX], host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        rq_err r = RQ_OK;

        if (strspn(mode, "01234567") != strlen(mode) || mode[0] == '\0' || strtoul(mode, NULL, 8) > 0777)
                return complain(problem, "-http-unix-mode: \"%s\" is not an octal mode, such as 0660", mode);
        if (list[0] == '\0')
                return complain(problem, "HTTP bind address not valid (empty); it must be host:port or unix:/path");
        for (size_t at = 0; r == RQ_OK && rq_address_next(list, &at, address);) {
                if (is_there_before(list, at, address))
                        r = complain(problem, "-http-addr names %s twice", address);
                else if (rq_address_is_unix(address, &path))
                        r = check_unix_socket(path, problem);
                else if (strcmp(address, raft) == 0)
                        r = complain(problem, "HTTP and Raft addresses must differ (both are %s)", address);
                else if (has_scheme(address))
                        r = complain(problem, "HTTP options should not include protocol (http:// or https://)");
                else if (rq_address_split(address, host, port) < 0)
                        r = complain(problem, "HTTP bind address not valid (%s); it must be host:port", address);
        }
        return r;
}

static rq_err check_self_url(const rq_config *c, rq_buf *problem) {
        const char *url = rq_config_string(c, "http-self-url"), *scheme_end = strstr(url, "://");
        if (url[0] == '\0')
                return RQ_OK;
        if (!has_scheme(url) || scheme_end[3] == '\0' || strpbrk(scheme_end + 3, "/?#@ \t\r\n") != NULL)
                return complain(problem, "-http-self-url: \"%s\" is not a URL such as https://db1.example:4001", url);
        if (rq_config_string(c, "http-cert")[0] != '\0' && strncasecmp(url, "http:", 5) == 0)
                return complain(problem, "-http-self-url must begin with https://, as this node has a -http-cert");
        return RQ_OK;
}

static rq_err check_addresses(const rq_config *c, rq_buf *problem) {
        const char *raft = rq_config_string(c, "raft-addr");
        const char *http_adv = rq_config_http_adv_addr(c), *raft_adv = rq_config_raft_adv_addr(c);
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];

        rq_err r = check_http_addresses(c, problem);
        if (r >= 0)
                r = check_self_url(c, problem);
        if (r < 0)
                return r;
        if (has_scheme(http_adv))
                return complain(problem, "HTTP options should not include protocol (http:// or https://)");
        if (http_adv[0] == '\0')
                return complain(problem,
                                "-http-addr has only unix sockets: set -http-adv-addr to the address that other nodes "
                                "give to clients");
        if (rq_address_split(http_adv, host, port) < 0)
                return complain(problem, "HTTP advertised HTTP address not valid (%s); it must be host:port", http_adv);
        if (is_unspecified(host))
                return complain(
                        problem,
                        "advertised HTTP address is not routable (%s), specify it via -http-addr or -http-adv-addr",
                        host[0] != '\0' ? host : http_adv);
        if (strrchr(raft, ':') == NULL)
                return complain(problem, "raft bind address not valid (%s); it must be host:port", raft);
        if (rq_address_split(raft, host, port) < 0 || strcmp(port, "0") == 0)
                return complain(problem, "raft bind port not valid (%s); it must be host:port with a number", raft);
        if (strrchr(raft_adv, ':') == NULL)
                return complain(problem, "raft advertised address not valid (%s); it must be host:port", raft_adv);
        if (rq_address_split(raft_adv, host, port) < 0 || strcmp(port, "0") == 0)
                return complain(problem, "raft advertised port is not valid (%s); it must be host:port with a number",
                                raft_adv);
        if (is_unspecified(host))
                return complain(
                        problem,
                        "advertised Raft address is not routable (%s), specify it via -raft-addr or -raft-adv-addr",
                        host[0] != '\0' ? host : raft_adv);
        if (strcmp(http_adv, raft_adv) == 0)
                return complain(problem, "advertised HTTP and Raft addresses must differ (both are %s)", http_adv);
        return RQ_OK;
}

/* Bytes of the UTF-8 character at p that a line of a log, JSON and a shell can show; 0: none. */
static size_t shown_character(const unsigned char *p) {
        if (p[0] < 0x80)
                return p[0] >= 0x20 && p[0] != 0x7f;
        size_t size = p[0] >= 0xf0 ? 4 : p[0] >= 0xe0 ? 3 : 2;
        for (size_t i = 1; i < size; i++)
                if (p[i] >> 6 != 2) /* also the NUL at the end */
                        return 0;
        bool overlong = p[0] < 0xc2 || (p[0] == 0xe0 && p[1] < 0xa0) || (p[0] == 0xf0 && p[1] < 0x90);
        bool surrogate = p[0] == 0xed && p[1] >= 0xa0, beyond = p[0] > 0xf4 || (p[0] == 0xf4 && p[1] >= 0x90);
        return overlong || surrogate || beyond ? 0 : size;
}

static rq_err check_node_id(const rq_config *c, rq_buf *problem) {
        const char *id = rq_config_node_id(c);
        if (strlen(id) > RQ_NODE_ID_BYTES_MAX)
                return complain(problem, "-node-id: longer than %d bytes", RQ_NODE_ID_BYTES_MAX);
        for (size_t at = 0, size; id[at] != '\0'; at += size)
                if ((size = shown_character((const unsigned char *) id + at)) == 0)
                        return complain(problem, "-node-id: byte %zu is a control character, or not UTF-8", at + 1);
        return RQ_OK;
}

static rq_err check_times(const rq_config *c, rq_buf *problem) {
        if (rq_config_duration_us(c, "raft-leader-lease-timeout") > rq_config_duration_us(c, "raft-heartbeat-timeout"))
                return complain(problem, "-raft-leader-lease-timeout must not be more than -raft-heartbeat-timeout");
        return RQ_OK;
}

typedef struct join_list { size_t count; bool advertised, bound; } join_list; /* which of our addresses it has */

/* rqlite's rules, which are mild: what is no address is found when it is tried. */
static rq_err check_join_list(const rq_config *c, join_list *ret_list, rq_buf *problem) {
        char address[RQ_ADDRESS_BYTES_MAX];
        join_list list = {0};
        for (size_t at = 0; rq_address_next(rq_config_string(c, "join"), &at, address); list.count++) {
                if (strrchr(address, ':') == NULL)
                        return complain(problem, "%s is an invalid join address; it must be host:port", address);
                list.advertised = list.advertised || strcmp(address, rq_config_raft_adv_addr(c)) == 0;
                list.bound = list.bound || strcmp(address, rq_config_string(c, "raft-addr")) == 0;
        }
        if ((list.advertised || list.bound) && rq_config_int(c, "bootstrap-expect") == 0)
                return complain(problem,
                                "node cannot join with itself unless bootstrapping: take this node's own address %s "
                                "out of -join, or set -bootstrap-expect as on the other nodes",
                                list.advertised ? rq_config_raft_adv_addr(c) : rq_config_string(c, "raft-addr"));
        *ret_list = list;
        return RQ_OK;
}

/* Every address can be called, and stands there once. */
static rq_err check_founders(const rq_config *c, rq_buf *problem) {
        char address[RQ_ADDRESS_BYTES_MAX], other[RQ_ADDRESS_BYTES_MAX], host[RQ_HOST_BYTES_MAX],
                port[RQ_PORT_BYTES_MAX];
        for (size_t at = 0, place = 0; rq_address_next(rq_config_string(c, "join"), &at, address); place++) {
                if (rq_address_split(address, host, port) < 0 || strcmp(port, "0") == 0 || is_unspecified(host))
                        return complain(
                                problem,
                                "%s is an invalid join address; it must be host:port, as the node advertises it",
                                address);
                for (size_t before = 0, i = 0;
                     i < place && rq_address_next(rq_config_string(c, "join"), &before, other); i++)
                        if (strcmp(address, other) == 0)
                                return complain(problem, "-join names %s twice", address);
        }
        return RQ_OK;
}

/* Ours: who founds a cluster is said by every founder, and the same by all.
 * Otherwise two clusters could form. */
static rq_err check_founding(const rq_config *c, const join_list *list, rq_buf *problem) {
        long long expect = rq_config_int(c, "bootstrap-expect");
        if (expect == 0)
                return RQ_OK; /* joins a running cluster: what is no address is found when it is tried */
        if (expect > 1 && list->count == 0)
                return complain(problem, "-bootstrap-expect %lld needs -join with the Raft addresses of all %lld nodes",
                                expect, expect);
        if (list->count == 0)
                return RQ_OK;
        rq_err r = check_founders(c, problem);
        if (r < 0)
                return r;
        if (list->count != (size_t) expect)
                return complain(problem,
                                "-join names %zu node%s, -bootstrap-expect says %lld: it must name every node of the "
                                "new cluster, this one too. For a node that was replaced, replace its address",
                                list->count, list->count == 1 ? "" : "s", expect);
        /* Above one: a further node, with the founders' own flags; it joins what they have founded. */
        if (expect == 1 && !list->advertised && !list->bound)
                return complain(problem, "-join must name this node, too, as it advertises itself: %s",
                                rq_config_raft_adv_addr(c));
        return RQ_OK;
}

static rq_err check_forming(const rq_config *c, rq_buf *problem) {
        static const char *const modes[] = { "consul-kv", "etcd-kv", "dns", "dns-srv" };
        const char *mode = rq_config_string(c, "disco-mode");
        bool voter = !rq_config_bool(c, "raft-non-voter"), known = mode[0] == '\0';
        join_list list = {0};
        int64_t expect = rq_config_int(c, "bootstrap-expect");

        if (expect > 0 && !voter)
                return complain(problem, "bootstrapping only applicable to voting nodes");
        if (is_given(c, "join")) {
                rq_err r = check_join_list(c, &list, problem);
                if (r < 0)
                        return r;
                if (expect == 0 && is_given(c, "auto-restore"))
                        return complain(problem, "auto-restoring cannot be used when joining a cluster");
                if (mode[0] != '\0')
                        return complain(problem, "disco mode cannot be used when also explicitly joining a cluster");
        }
        for (size_t i = 0; i < 4; i++)
                known = known || strcmp(mode, modes[i]) == 0;
        if (!known)
                return complain(problem, "disco mode must be one of consul-kv, etcd-kv, dns, or dns-srv");
        if (strstr(mode, "-kv") != NULL && expect > 0)
                return complain(problem, "bootstrapping not applicable when using %s", mode);
        if (strncmp(mode, "dns", 3) == 0 && expect == 0 && voter)
                return complain(problem, "bootstrap-expect value required when using %s with a voting node", mode);
        if (is_given(c, "cdc-config") && !voter)
                return complain(problem, "CDC cannot be enabled on non-voting nodes");
        /* A node that finds others in another way isn't told to name them all, which the rules above forbid. */
        return mode[0] != '\0' ? RQ_OK : check_founding(c, &list, problem);
}

static rq_err check_witness(const rq_config *c, rq_buf *problem) {
        static const char *const needs_database[] = { "auto-backup", "auto-restore", "cdc-config", "otlp-endpoint" };
        if (!rq_config_bool(c, "witness"))
                return RQ_OK;
        if (rq_config_bool(c, "raft-non-voter"))
                return complain(problem, "-witness cannot be used with -raft-non-voter: a witness must vote");
        if (is_given(c, "disco-mode"))
                return complain(problem, "-witness cannot be used with -disco-mode: name the full nodes in -join");
        for (size_t i = 0; i < sizeof needs_database / sizeof needs_database[0]; i++)
                if (is_given(c, needs_database[i]))
                        return complain(problem, "-witness cannot be used with -%s: a witness has no database and no "
                                        "HTTP. Set it on the full nodes", needs_database[i]);
        return RQ_OK;
}

static rq_err check_metrics(const rq_config *c, rq_buf *problem) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        const char *endpoint = rq_config_string(c, "otlp-endpoint");
        bool tls = is_given(c, "otlp-ca-cert") || is_given(c, "otlp-cert") || rq_config_bool(c, "otlp-no-verify");
        if (endpoint[0] == '\0') {
                if (tls || rq_config_bool(c, "otlp-insecure"))
                        return complain(problem, "OTLP options require -otlp-endpoint");
                return RQ_OK;
        }
        if (strstr(endpoint, "://") != NULL)
                return complain(problem, "-otlp-endpoint must not include a protocol scheme");
        if (rq_address_split(endpoint, host, port) < 0)
                return complain(problem, "-otlp-endpoint is not a valid address");
        if (rq_config_duration_us(c, "otlp-interval") <= 0)
                return complain(problem, "-otlp-interval must be greater than zero");
        if (rq_config_bool(c, "otlp-insecure") && tls)
                return complain(problem, "-otlp-insecure cannot be used with other OTLP TLS options");
        return RQ_OK;
}

/* Warnings, not refusals: a node's role can change while it runs. */
rq_err rq_config_misplaced(const rq_config *c, const char *program, rq_buf *text) {
        const bool is_replica = rq_config_bool(c, "raft-non-voter");
        const char *level = rq_config_string(c, "read-level");
        const struct { const char *name; bool applies; const char *only; } rows[] = {
                { "raft-priority", !is_replica && !rq_config_bool(c, "witness"), "on a voter that is not a witness" },
                { "raft-contact-interval", is_replica, "on a read replica" },
                { "read-freshness", strcasecmp(level, "none") == 0 || strcasecmp(level, "auto") == 0,
                  "with -read-level none or auto" },
        };
        const uint32_t users = config_users_of(program);
        rq_err r = RQ_OK;
        for (size_t i = 0; i < sizeof rows / sizeof rows[0] && r >= 0; i++) {
                const size_t flag = flag_index(rows[i].name);
                if (!rows[i].applies && !config_has_default(c, flag) &&
                    (users == 0 || (rq_flag_at(flag)->used_by & users) != 0))
                        r = rq_buf_printf(text, "%s-%s applies only %s", text->size > 0 ? "; " : "", rows[i].name,
                                          rows[i].only);
        }
        return r;
}

rq_err config_check_rules(const rq_config *c, rq_buf *problem) {
        static rq_err (*const checks[])(const rq_config *c, rq_buf *problem) = {
                check_tls, check_addresses, check_node_id, check_times, check_witness, check_forming, check_metrics,
        };
        for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++) {
                rq_err r = checks[i](c, problem);
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}

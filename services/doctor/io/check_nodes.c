#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/health.h"
#include "io/checks.h"
#include "io/http_get.h"

enum { NODES_MAX = 32, VERSION_BYTES = 64, NAME_BYTES = 128 };

/* A node's report of itself. */
typedef struct node_report {
        char name[NAME_BYTES], version[VERSION_BYTES], sqlite[VERSION_BYTES], leader[NAME_BYTES];
        int64_t clock_us; /* ahead of ours */
        bool answered, has_clock;
        bool may_hide;    /* another read replica, whose HTTP port may be behind NAT */
        json_t *members;  /* if it leads: what it knows of each member */
} node_report;

static const char *text_of(json_t *object, const char *key) {
        const char *text = json_string_value(json_object_get(object, key));
        return text != NULL ? text : "";
}

/* NULL: told as a finding, unless it does not respond and if_not is FINDING_OK. */
static json_t *get_json(findings *f, const char *check, const http_user *user, const char *url, const char *way,
                        const char *who, finding_state if_not, bool *ret_answered) {
        char problem[HTTP_GET_PROBLEM_BYTES];
        http_got got = {0};
        rq_err r = http_get(url, way, user, &got, problem);
        json_t *json = r == RQ_OK && got.status == 200
                               ? json_loadb((const char *) got.body.data, got.body.size, 0, NULL)
                               : NULL;
        rq_buf_done(&got.body);
        *ret_answered = r == RQ_OK || r == RQ_EACCES || r == RQ_ECONFIG || r == RQ_ETLS;
        if (r == RQ_EACCES)
                finding_remedy(findings_add(f, check, FINDING_UNKNOWN,
                                            "%s requires a client certificate: cannot request %s", who, url),
                               "pass --client-cert FILE --client-key FILE");
        else if (r == RQ_ECONFIG) /* it is there, and that is what counts */
                finding_remedy(findings_add(f, check, FINDING_OK,
                                            "%s responds; its version and clock were not checked, because its "
                                            "certificate is not trusted here",
                                            who),
                               "pass --ca-cert FILE, the CA of the nodes' HTTPS certificates");
        else if (r == RQ_ETLS)
                finding_remedy(findings_add(f, check, FINDING_WARNING, "%s cannot be queried: %s", who, problem),
                               HTTP_GET_DATES_REMEDY);
        else if (r == RQ_EINVAL)
                finding_remedy(findings_add(f, check, FINDING_UNKNOWN, "%s cannot be queried: %s", who, problem),
                               HTTP_GET_FILES_REMEDY);
        else if (r < 0 && if_not == FINDING_OK)
                return NULL;
        else if (r < 0)
                finding_remedy(findings_add(f, check, if_not, "%s is not responding at %s: %s", who, url, problem),
                               "check that it is running, and that its HTTP port is reachable from here");
        else if (got.status == 401)
                finding_remedy(findings_add(f, check, FINDING_UNKNOWN, "%s requires %s user: cannot request %s", who,
                                            user->name_password[0] != '\0' ? "another" : "a", url),
                               "pass --credentials FILE, with a line name:password for a user with the \"status\" "
                               "permission");
        else if (json == NULL)
                (void) findings_add(f, check, FINDING_UNKNOWN, "%s returns status %ld for %s", who, got.status, url);
        return json;
}

/* "2026-01-31T12:00:00.123456Z"; false: something else. */
static bool read_time(const char *text, int64_t *ret_us) {
        struct tm tm = {0};
        const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
        double fraction = 0;
        char zone[2] = "";
        if (rest == NULL || (sscanf(rest, "%lf%1[Z]", &fraction, zone) != 2 && strcmp(rest, "Z") != 0))
                return false;
        *ret_us = (int64_t) timegm(&tm) * 1000000 + (int64_t) (fraction * 1000000);
        return true;
}

static void ask_node(findings *f, const http_user *user, const char *status_url, const char *way, node_report *n) {
        int64_t begun_us = (int64_t) rq_clock_wall_us(), time_us;
        RQ_CLEANUP(json_decrefp)
        json_t *status = get_json(f, "nodes", user, status_url, way, n->name,
                                  n->may_hide ? FINDING_OK : FINDING_WARNING, &n->answered);
        if (status == NULL)
                return;
        int64_t middle_us = begun_us + ((int64_t) rq_clock_wall_us() - begun_us) / 2;
        (void) snprintf(n->version, sizeof n->version, "%s", text_of(json_object_get(status, "build"), "version"));
        (void) snprintf(n->sqlite, sizeof n->sqlite, "%s",
                        text_of(json_object_get(json_object_get(status, "store"), "sqlite3"), "version"));
        (void) snprintf(n->leader, sizeof n->leader, "%s",
                        text_of(json_object_get(json_object_get(status, "store"), "leader"), "node_id"));
        if (strcmp(n->leader, n->name) == 0)
                n->members = json_incref(json_object_get(json_object_get(status, "store"), "nodes"));
        if (read_time(text_of(json_object_get(status, "node"), "current_time"), &time_us)) {
                n->has_clock = true;
                n->clock_us = time_us - middle_us;
        }
}

static void check_versions(findings *f, const node_report *nodes, size_t count) {
        const node_report *first = NULL;
        char text[400] = "";
        size_t used = 0;
        bool same = true, same_sqlite = true;
        for (size_t i = 0; i < count; i++) {
                if (nodes[i].version[0] == '\0')
                        continue;
                if (first == NULL)
                        first = &nodes[i];
                same = same && strcmp(first->version, nodes[i].version) == 0;
                same_sqlite = same_sqlite && strcmp(first->sqlite, nodes[i].sqlite) == 0;
                if (used < sizeof text)
                        used += (size_t) snprintf(text + used, sizeof text - used, "%s%s %s (SQLite %s)",
                                                  used > 0 ? ", " : "", nodes[i].name, nodes[i].version,
                                                  nodes[i].sqlite);
        }
        if (first == NULL)
                return;
        finding *found = findings_add(f, "versions", same && same_sqlite ? FINDING_OK : FINDING_WARNING, "%s", text);
        if (!same) /* SQLite comes with rq */
                finding_remedy(found, "finish the upgrade: all nodes should run the same version");
        else if (!same_sqlite)
                finding_remedy(found,
                               "build all nodes with the same SQLite version: versions can compute different results");
}

static void check_clocks(findings *f, const node_report *nodes, size_t count) {
        for (size_t i = 0; i < count; i++) {
                if (!nodes[i].has_clock)
                        continue;
                finding_state state = HEALTH_AS(clock_off, rq_health_of_clock(nodes[i].clock_us));
                if (state == FINDING_OK)
                        continue;
                finding *found = findings_add(f, "clock", state, "the clock of %s differs from this one by %.1f s",
                                              nodes[i].name, (double) nodes[i].clock_us / 1000000);
                finding_value(found, "difference_us", nodes[i].clock_us);
                finding_remedy(found, "synchronize the clocks of all nodes (chronyd, systemd-timesyncd)");
        }
}

static bool leader_reaches(const node_report *nodes, size_t count, const char *name) {
        json_t *member;
        size_t at;
        for (size_t i = 0; i < count; i++)
                json_array_foreach(nodes[i].members, at, member)
                        if (strcmp(text_of(member, "id"), name) == 0)
                                return json_is_true(json_object_get(member, "reachable"));
        return false;
}

/* A broken way between two followers costs nothing until one of them leads. */
static void check_reach(findings *f, json_t *node, const node_report *nodes, size_t count) {
        if (json_is_true(json_object_get(node, "reachable")))
                return;
        const bool is_led = leader_reaches(nodes, count, text_of(node, "id"));
        finding *found = findings_add(f, "nodes", is_led ? FINDING_WARNING : CRITICAL_AS(member_away),
                                      "%s at %s cannot be reached by this node%s: %s", text_of(node, "id"),
                                      text_of(node, "addr"), is_led ? ", although the leader reaches it" : "",
                                      text_of(node, "error"));
        finding_remedy(found,
                       "check that it is running, and that its Raft port is reachable. Writes fail if a majority is "
                       "down");
}

/* One of /nodes?ver=2; the report's name is set in any case. */
static void check_member(findings *f, const rq_config *config, const http_user *user, const own_node *own, json_t *node,
                         node_report *n, bool *ret_leader) {
        char url[OWN_NODE_URL_BYTES];
        (void) snprintf(n->name, sizeof n->name, "%s", text_of(node, "id"));
        *ret_leader = *ret_leader || json_is_true(json_object_get(node, "leader"));
        if (!json_is_true(json_object_get(node, "reachable")))
                return;
        n->answered = json_is_true(json_object_get(node, "witness")); /* it has no HTTP */
        if (strcmp(n->name, rq_config_node_id(config)) == 0) {
                own_node_url(config, own, "/status", url);
                ask_node(f, user, url, own->way, n);
        } else if (text_of(node, "api_addr")[0] != '\0') {
                (void) snprintf(url, sizeof url, "%s/status", text_of(node, "api_addr"));
                ask_node(f, user, url, "", n);
        }
}

/* This node hears of no leader. Do others? */
static finding *check_leaderless(findings *f, const rq_config *config, const node_report *nodes, size_t count,
                                 size_t answered, size_t members) {
        for (size_t i = 0; i < count; i++) {
                if (nodes[i].leader[0] == '\0' || strcmp(nodes[i].leader, rq_config_node_id(config)) == 0)
                        continue;
                finding *found = findings_add(
                        f, "cluster", CRITICAL_AS(no_leader),
                        "%zu of %zu members respond; the leader is %s, according to %s, but it cannot reach this node",
                        answered, members,
                        nodes[i].leader, nodes[i].name);
                finding_remedy(found,
                               "it connects to this node at %s: check that this port is reachable from there and, with "
                               "-node-cert, that the certificate is valid for this host. The log of %s shows the cause",
                               rq_config_raft_adv_addr(config), nodes[i].leader);
                return found;
        }
        return findings_add(f, "cluster", CRITICAL_AS(no_leader),
                            "%zu of %zu members respond, and there is no leader: writes are blocked", answered,
                            members);
}

static bool is_other_replica(const rq_config *config, json_t *node) {
        return !json_is_true(json_object_get(node, "voter")) && !json_is_true(json_object_get(node, "witness")) &&
               strcmp(text_of(node, "id"), rq_config_node_id(config)) != 0;
}

/* Queries replicas until one doesn't respond, because each such attempt takes seconds. Returns how many are reachable.
 * Adds to reports and *count. */
static size_t check_replicas(findings *f, const rq_config *config, const http_user *user, const own_node *own,
                             json_t *list, node_report reports[static NODES_MAX], size_t *count) {
        const char *first_offline = NULL;
        size_t i, reachable = 0, offline = 0;
        bool asks = true, leads = false;
        json_t *node;
        json_array_foreach(list, i, node) {
                if (!is_other_replica(config, node))
                        continue;
                if (!json_is_true(json_object_get(node, "reachable"))) {
                        first_offline = offline++ == 0 ? text_of(node, "id") : first_offline;
                        continue;
                }
                reachable++;
                if (!asks || *count == NODES_MAX)
                        continue;
                node_report *n = &reports[(*count)++];
                n->may_hide = true;
                check_member(f, config, user, own, node, n, &leads);
                asks = n->answered;
        }
        if (offline > 0)
                finding_remedy(findings_add(f, "nodes", FINDING_WARNING, "read replicas are offline: %zu, such as %s",
                                            offline, first_offline),
                               "rqctl status lists them. A replica catches up by itself when it reconnects");
        return reachable;
}

void check_nodes(findings *f, const rq_config *config, const http_user *user, const own_node *own) {
        node_report reports[NODES_MAX] = {0};
        char url[OWN_NODE_URL_BYTES], who[NAME_BYTES];
        bool leader = false, answers;
        size_t count = 0;
        json_t *node;
        own_node_url(config, own, "/nodes?ver=2&nonvoters", url);
        (void) snprintf(who, sizeof who, "this node (%s)", rq_config_node_id(config));
        RQ_CLEANUP(json_decrefp)
        json_t *root = get_json(f, "nodes", user, url, own->way, who, CRITICAL_AS(node_down), &answers);
        if (root == NULL)
                return;
        json_t *list = json_object_get(root, "nodes");
        const size_t members = json_array_size(list);
        size_t answered = 0, at;
        json_array_foreach(list, at, node)
                if (!is_other_replica(config, node) && count < NODES_MAX) {
                        check_member(f, config, user, own, node, &reports[count], &leader);
                        answered += reports[count++].answered;
                }
        json_array_foreach(list, at, node)
                if (!is_other_replica(config, node))
                        check_reach(f, node, reports, count);
        answered += check_replicas(f, config, user, own, list, reports, &count);
        finding *found = leader ? findings_add(f, "cluster", FINDING_OK,
                                               "%zu of %zu members respond, and there is a leader",
                                               answered, members)
                                : check_leaderless(f, config, reports, count, answered, members);
        finding_value(found, "members", (int64_t) members);
        finding_value(found, "answering", (int64_t) answered);
        check_versions(f, reports, count);
        check_clocks(f, reports, count);
        for (size_t i = 0; i < count; i++)
                json_decref(reports[i].members);
}

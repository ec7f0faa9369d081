/* Commands for one node of the cluster: make it a voter, or drain it. */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/json_text.h"
#include "client/commands/cluster.h"
#include "client/show/text.h"
#include "cluster/pod.h"
#include "setup/new_cluster.h"
#include "task/documents.h"
#include "task/tasks.h"

enum {
        LOOK_MS = 500,
        NODES_WAIT_MS = 5000, /* for the check before a leadership transfer */
        /* Of a pod that stops, since it was told to. Kubernetes kills it after a minute and a half (its
         * terminationGracePeriodSeconds), and the node's own stop takes some seconds. */
        POD_NOTICE_US  = 10 * 1000000, /* until then clients may still be sent here */
        POD_DRAINED_US = 40 * 1000000, /* work that lasts longer is cut off */
        POD_REMOVED_US = 60 * 1000000, /* the cluster has had the time to let the node go */
        POD_ANSWER_MS  = 15 * 1000,    /* a node that hangs longer doesn't answer any more */
};

static void put_node(const json_value *n, bool all, rq_buf *row) {
        const bool leads = document_is_true(json_member(n, "leader"));
        (void) rq_buf_append_text(row, "[");
        cell_put(row, json_member(n, "id"));
        cell_put_text(row, leads                                         ? "leader"
                           : document_is_true(json_member(n, "witness")) ? "witness"
                           : document_is_true(json_member(n, "voter"))   ? "voter"
                                                                         : "replica");
        cell_put(row, json_member(n, "addr"));
        cell_put_address(row, json_member(n, "api_addr"), all);
        cell_put(row, json_member(n, "reachable"));
        cell_put(row, json_member(n, all ? "time" : "time_s"));
        (void) rq_buf_append_text(row, "]");
}

void control_nodes(control *c, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        const json_value *root = NULL;
        const bool all = c->s.style.form == ROWS_JSON;
        (void) count, (void) words;
        if (!document_ask(&c->s.http, "GET", "nodes?ver=2&nonvoters", &answer, &tree, &root)) {
                document_refused(c, &answer);
                return;
        }
        const json_value *nodes = json_member(root, "nodes");
        for (const json_value *n = nodes != NULL ? nodes->first : NULL; n != NULL; n = n->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
                put_node(n, all, &row);
                (void) rq_buf_append_text(&rows, rows.size > 0 ? "," : "");
                (void) rq_buf_append_bytes(&rows, rq_buf_bytes(&row));
        }
        table_show(c,
                   all ? "[\"node\",\"role\",\"raft_address\",\"address\",\"reachable\",\"seconds\"]"
                       : "[\"node\",\"role\",\"Raft address\",\"HTTP address\",\"reachable\",\"round trip\"]",
                   rq_buf_bytes(&rows));
}

static bool wait_a_moment(void) {
        return !http_cancelled && nanosleep(&(struct timespec) { .tv_nsec = LOOK_MS * 1000000L }, NULL) == 0;
}

static void change_role(control *c, const char *node, const char *path, const char *role) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        if (rq_buf_append_text(&body, "{\"id\":") < 0 || json_text_append(&body, rq_bytes_text(node)) < 0 ||
            rq_buf_append_text(&body, "}") < 0) {
                session_error(&c->s, "out of memory");
                return;
        }
        http_send(&c->s.http,
                  &(http_request) { .method = "POST",
                                    .path = rq_bytes_text(path),
                                    .type = "application/json",
                                    .body = rq_buf_bytes(&body) },
                  &answer);
        if (answer.status == 200)
                control_done(c, "%s is a %s.", node, role);
        else
                session_refused(&c->s, &answer, false);
}

void control_promote(control *c, int count, char **words) {
        (void) count;
        change_role(c, words[1], "promote", "voter");
}

/* The node that responds may still list the demoted one as a voter. Silent without the permission for /nodes. */
static void warn_if_fragile(control *c, const char *demoted) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        unsigned voters = 0, reachable = 0;
        if (!document_ask(&c->s.http, "GET", "nodes?ver=2&timeout=2s", &answer, &tree, &root))
                return;
        const json_value *nodes = json_member(root, "nodes");
        for (const json_value *n = nodes != NULL ? nodes->first : NULL; n != NULL; n = n->next)
                if (!document_is(json_member(n, "id"), demoted)) {
                        voters++;
                        reachable += document_is_true(json_member(n, "reachable"));
                }
        if (voters > 0 && reachable <= voters / 2 + 1)
                session_warning(&c->s, "the cluster now tolerates no voter failure (voters: %u, reachable: %u). %s",
                                voters, reachable, reachable < voters ? "Start the voters that are down"
                                                                      : "Use at least three: rqctl node promote NODE");
}

void control_demote(control *c, int count, char **words) {
        (void) count;
        change_role(c, words[1], "demote", "read replica");
        if (!c->s.failed)
                warn_if_fragile(c, words[1]);
}

/* NULL after a message. The node lives as long as answer and tree. */
static const json_value *find_node(control *c, const char *name, http_answer *answer, answer_tree *tree) {
        const json_value *root = NULL;
        if (!document_ask(&c->s.http, "GET", "nodes?ver=2&nonvoters", answer, tree, &root)) {
                document_refused(c, answer);
                return NULL;
        }
        const json_value *nodes = json_member(root, "nodes"), *n = nodes != NULL ? nodes->first : NULL;
        while (n != NULL && !document_is(json_member(n, "id"), name))
                n = n->next;
        if (n == NULL)
                session_error_with_code(&c->s, ERROR_NOT_FOUND, "the cluster has no node %s", name);
        return n;
}

/* The API has no error for a node that isn't there, as rqlite's: a typing error would pass for a removal. */
void control_remove(control *c, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        if (find_node(c, words[1], &answer, &tree) == NULL)
                return;
        command_remove(&c->s, count, words);
        if (c->s.failed)
                return;
        control_done(c, "The node has left the cluster.");
        secure_cluster_forget_node(&c->s, words[1]);
}

/* Whether the node that http names reports that it can't reach the member. If it does and knows a leader,
 * *ret_leader is the leader's HTTP address, for free(). ret_leader may be NULL. */
static bool reports_unreachable(http_client http, const char *name, char **ret_leader) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL, *leader = NULL;
        bool is_unreachable = false;
        http.timeout_ms = NODES_WAIT_MS;
        if (!document_ask(&http, "GET", "nodes?ver=2&nonvoters&timeout=2s", &answer, &tree, &root))
                return false;
        const json_value *nodes = json_member(root, "nodes");
        for (const json_value *n = nodes != NULL ? nodes->first : NULL; n != NULL; n = n->next) {
                if (document_is(json_member(n, "id"), name))
                        is_unreachable = !document_is_true(json_member(n, "reachable"));
                if (document_is_true(json_member(n, "leader")))
                        leader = json_member(n, "api_addr");
        }
        if (is_unreachable && leader != NULL && ret_leader != NULL)
                *ret_leader = strndup((const char *) leader->text.data, leader->text.size);
        return is_unreachable;
}

/* A transfer to a node that is down pauses writes until it times out. Only the leader's view counts: without it, the
 * transfer is attempted. */
void control_transfer(control *c, int count, char **words) {
        RQ_CLEANUP(rq_freep) char *leader = NULL;
        if (count > 1 && reports_unreachable(c->s.http, words[1], &leader) && leader != NULL &&
            reports_unreachable(http_to_node(&c->s.http, leader), words[1], NULL)) {
                session_error_with_code(&c->s, ERROR_UNAVAILABLE,
                                        "leadership was not transferred: the leader cannot reach %s. Start that node, "
                                        "or choose another one (rqctl nodes)",
                                        words[1]);
                return;
        }
        command_stepdown(&c->s, count, words);
        if (!c->s.failed)
                control_done(c, "Leadership was transferred.");
}

/* *ret_http: the client for this node, or for the one that is asked anyway if name is NULL. *ret_address is for free().
 */
static bool reach_node(control *c, const char *name, http_client *ret_http, char **ret_address) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        *ret_http = c->s.http;
        if (name == NULL && c->s.http.hosts_are_implied && c->s.http.host_count > 1) {
                session_error(&c->s, "name the node: the profile %s lists several", c->s.profile.path);
                return false;
        }
        if (name == NULL)
                return true;
        const json_value *n = find_node(c, name, &answer, &tree), *place = json_member(n, "api_addr");
        if (json_member(n, "witness") != NULL)
                session_error(&c->s, "%s is a witness, which has no database and no HTTP", name);
        else if (n != NULL && (place == NULL || place->text.size == 0))
                session_error(&c->s, "the HTTP address of %s is unknown", name);
        if (n == NULL || place == NULL || place->text.size == 0)
                return false;
        *ret_address = strndup((const char *) place->text.data, place->text.size);
        *ret_http = http_to_node(&c->s.http, *ret_address != NULL ? *ret_address : "");
        return true;
}

static unsigned number_of(const json_value *root, const char *name) {
        const json_value *value = json_member(root, name);
        char text[24] = "";
        if (value != NULL)
                (void) snprintf(text, sizeof text, "%.*s", (int) value->text.size, (const char *) value->text.data);
        return (unsigned) strtoul(text, NULL, 10);
}

static void clear_progress(void) {
        if (isatty(STDERR_FILENO))
                (void) fputs("\r\033[K", stderr);
}

/* One look. Returns whether it goes on. */
static bool look(control *c, http_client *http, const char *method, bool *ret_leads) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        const bool answered = document_ask(http, method, "drain", &answer, &tree, &root);
        clear_progress();
        if (!answered) {
                if (!http_cancelled)
                        document_refused(c, &answer);
                return false;
        }
        *ret_leads = document_is_true(json_member(root, "leader"));
        if (document_is_true(json_member(root, "drained")))
                return false;
        if (!document_is_true(json_member(root, "draining"))) {
                if (strcmp(method, "GET") == 0)
                        session_error(&c->s,
                                      "the node is accepting requests again: it was restarted or undrained. Drain it "
                                      "again before you stop it");
                return false;
        }
        if (isatty(STDERR_FILENO))
                (void) fprintf(stderr, "%s%u requests and %u transactions in progress",
                               *ret_leads ? "still the leader, " : "", number_of(root, "requests"),
                               number_of(root, "transactions"));
        return true;
}

/* Asks until the cluster has let the node go: while others leave, too, it may have to wait, or another node to lead. */
static void leave(control *c, const char *name, uint64_t end_us) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        if (rq_buf_append_text(&body, "{\"id\":") < 0 || json_text_append(&body, rq_bytes_text(name)) < 0 ||
            rq_buf_append_text(&body, "}") < 0) {
                session_error(&c->s, "out of memory");
                return;
        }
        const http_request request = { .method = "DELETE", .path = rq_bytes_text("remove"), .type = "application/json",
                                       .body = rq_buf_bytes(&body) };
        for (;;) {
                RQ_CLEANUP(http_answer_done) http_answer answer = {0};
                http_send(&c->s.http, &request, &answer);
                if (answer.status == 200) {
                        control_done(c, "%s has left the cluster.", name);
                        return;
                }
                if (answer.status == 401 || rq_clock_mono_us() >= end_us || !wait_a_moment()) {
                        session_refused(&c->s, &answer, false);
                        return;
                }
        }
}

/* The node of this pod, which ends as soon as this program does. So whatever fails, the service gets its time to send
 * clients elsewhere. */
static void drain_pod(control *c) {
        const uint64_t begin_us = rq_clock_mono_us();
        const char *name = pod_name(c), *method = "POST";
        bool leads;
        if (name == NULL)
                return;
        c->s.http.timeout_ms = POD_ANSWER_MS;
        while (look(c, &c->s.http, method, &leads) && rq_clock_mono_us() - begin_us < POD_DRAINED_US && wait_a_moment())
                method = "GET";
        while (rq_clock_mono_us() - begin_us < POD_NOTICE_US && wait_a_moment()) {}
        if (!http_cancelled && pod_is_dismissed(c, name))
                leave(c, name, begin_us + POD_REMOVED_US);
}

void control_drain(control *c, int count, char **words) {
        RQ_CLEANUP(rq_freep) char *address = NULL;
        const char *name = count > 1 ? words[1] : NULL;
        http_client http;
        bool leads = false;
        if (c->pod && name == NULL) {
                drain_pod(c);
                return;
        }
        if (c->pod)
                session_error(&c->s, "--pod applies to this pod's node: omit %s", name);
        if (c->pod || !reach_node(c, name, &http, &address))
                return;
        const char *method = "POST";
        while (look(c, &http, method, &leads) && wait_a_moment())
                method = "GET";
        clear_progress();
        if (http_cancelled)
                (void) fputs("The node stays drained until it restarts, or until you run rqctl node undrain.\n",
                             stderr);
        else if (!c->s.failed)
                control_done(c, "%s can be stopped now.%s", name != NULL ? name : "The node",
                             leads ? " No other node can lead: the database will be unavailable." : "");
}

void control_undrain(control *c, int count, char **words) {
        RQ_CLEANUP(rq_freep) char *address = NULL;
        http_client http;
        bool leads;
        if (reach_node(c, count > 1 ? words[1] : NULL, &http, &address) && !look(c, &http, "DELETE", &leads) &&
            !c->s.failed)
                control_done(c, "%s is accepting requests again.", count > 1 ? words[1] : "The node");
}

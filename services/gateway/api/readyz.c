/* /readyz: one line for each check, in order, up to the first that fails. */
#include <ctype.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/hex.h"
#include "cluster/backend.h"
#include "cluster/database_names.h"
#include "cluster/idempotency.h"
#include "json/run_file.h"
#include "request/endpoint.h"

#define NODE_OK   "[+]node ok"
#define LEADER_OK NODE_OK "\n[+]leader ok"
#define STORE_OK  LEADER_OK "\n[+]store ok"
#define LOCAL_NOT_OK NODE_OK "\n[+]local reads not ok: "

enum { READY_WAIT_MS = 5000, LOOK_AGAIN_US = 10 * 1000 };

enum { FIELDS_BYTES = 420 + 2 * 3 * NODE_TEXT_BYTES }; /* with two percent-encoded ids */

static char *put_id(char *p, const char *name, const char *id) {
        if (id[0] == '\0')
                return p;
        p = stpcpy(p, name);
        for (const unsigned char *c = (const unsigned char *) id; *c != '\0'; c++) {
                if (isalnum(*c) || strchr("-._~", *c) != NULL)
                        *p++ = (char) *c;
                else
                        p += snprintf(p, 4, "%%%02X", *c);
        }
        return stpcpy(p, "\r\n");
}

/* The header fields by which a proxy identifies the cluster, chooses a node and computes deadlines. */
static const char *describe_node(const gateway *gw, const char *health, char fields[static FIELDS_BYTES]) {
        const node_view *node = &gw->node;
        char id[2 * RQ_UUID_BYTES + 1];
        if (!node->known || rq_uuid_is_zero(&node->database_id))
                return NULL;
        rq_hex_write(node->database_id.bytes, RQ_UUID_BYTES, id);
        const int size = snprintf(fields, FIELDS_BYTES,
                                  "X-Rq-Cluster: %s\r\nX-Rq-Epoch: %016llx\r\nX-Rq-Clock: %llu\r\n"
                                  "X-Rq-Health: %s\r\nX-Rq-Users: %llu\r\nX-Rq-Drops: %llu\r\n%s",
                                  id, (unsigned long long) node->epoch,
                                  (unsigned long long) idempotency_published_clock_us(gw), health,
                                  (unsigned long long) access_users_stamp(gw->access),
                                  (unsigned long long) database_drops_stamp(gw),
                                  idempotency_has_deadlines(gw) ? "X-Rq-Features: deadlines\r\n" : "");
        char *p = put_id(put_id(fields + size, "X-Rq-Node: ", node->node_id), "X-Rq-Leader: ", node->leader_id);
        p = put_id(p, "X-Rq-Role: ", node->role == ROLE_LEARNER && !node->catching_up ? "replica" : "voter");
        if (gw->config->read_default.is_set)
                (void) put_id(p, "X-Rq-Read-Level: ", read_level_name(gw->config->read_default.level));
        return fields;
}

static const char *health_of(const exchange *ex, error_code error) {
        if (error == ERROR_NONE || error == ERROR_STOPPING)
                return error == ERROR_NONE ? "ready" : "draining";
        const failure_reason reason = ex->op->outcome.reason;
        return reason == FAILED_TIMEOUT || reason == FAILED_OVERLOADED ? "busy" : "unready";
}

/* ERROR_NONE: the node is ready. */
static void answer(exchange *ex, error_code error, const char *lines, rq_bytes more) {
        char fields[FIELDS_BYTES];
        const http_head head = { .status = error == ERROR_NONE ? 200 : 503, .error = error, .content_type = API_TEXT,
                                 .fields = describe_node(ex->gw, health_of(ex, error), fields) };
        api_respond(ex, &head, rq_bytes_text(lines), more);
}

/* Answers if the leader that was known can't be asked, or leads no more. False: something else is
 * wrong, or nothing. */
static bool answer_without_leader(exchange *ex, unsigned status) {
        const failure_reason reason = ex->op->outcome.reason;
        if (status == 200 || (reason != FAILED_NO_LEADER && reason != FAILED_NOT_LEADER))
                return false;
        answer(ex, ERROR_NO_LEADER, NODE_OK "\n[+]leader not contactable: leader not found", (rq_bytes) {0});
        return true;
}

/* The node's readiness is checked in the default database, whose damage doesn't concern the others. */
static bool has_passed(const exchange *ex, unsigned status) {
        if (status == 200)
                return ex->op->outcome.status.error == ERROR_NONE;
        return ex->op->outcome.reason == FAILED_DATABASE_DAMAGED && ex->params.database == DEFAULT_DATABASE;
}

static void on_db_checked(exchange *ex, unsigned status, rq_bytes result) {
        if (answer_without_leader(ex, status))
                return;
        bool synced = ex->params.sync, good = has_passed(ex, status);
        RQ_CLEANUP(rq_buf_done) rq_buf more = {0};
        bool complete = good || rq_buf_append_bytes(&more, result) >= 0;
        rq_bytes why = rq_buf_bytes(&more);
        if (good)
                answer(ex, ERROR_NONE, synced ? STORE_OK "\n[+]sync ok\n[+]db ok" : STORE_OK "\n[+]db ok",
                       (rq_bytes) {0});
        else
                answer(ex, ERROR_UNAVAILABLE,
                       synced ? STORE_OK "\n[+]sync ok\n[+]db not ok: " : STORE_OK "\n[+]db not ok: ",
                       complete ? why : (rq_bytes) { 0 });
}

/* Answers for the checks sync and db. They are one read here: a read that waited for what a
 * majority has committed shows both. */
static void on_sync_checked(exchange *ex, unsigned status, rq_bytes result) {
        if (status == 200 || has_passed(ex, status)) {
                on_db_checked(ex, status, result);
                return;
        }
        if (answer_without_leader(ex, status))
                return;
        RQ_CLEANUP(rq_buf_done) rq_buf more = {0};
        bool complete = rq_buf_append_bytes(&more, result) >= 0;
        answer(ex, ERROR_UNAVAILABLE, STORE_OK "\n[+]sync ", complete ? rq_buf_bytes(&more) : (rq_bytes) {0});
}

/* Reads through consensus and the store: a node whose services hang, whose writer is stuck, or that is far behind the
 * others isn't ready. One that works on a long write, like all others, is. */
static void check_db(exchange *ex) {
        if (ex->state == EX_HELD)
                exchange_end_wait(ex);
        operation_prepare(ex)->horizon = HORIZON_READINESS;
        if (ex->params.sync) {
                backend_start_internal(ex, WAY_READ, READ_LINEARIZABLE, "SELECT 1", on_sync_checked);
                return;
        }
        if (!ex->params.has_timeout)
                ex->deadline_us = rq_clock_mono_us() + READY_WAIT_MS * 1000;
        backend_start_internal(ex, WAY_READ, READ_WEAK, "SELECT 1", on_db_checked);
}

/* Whether an operator may go on to the next node. A node that has just joined, and counts in no
 * majority yet, is no reason to. */
static bool is_ready(const node_view *node) { return node->ready && !node->catching_up; }

/* With -cdc-config the first write behind a 200 is to be among the changes that are sent. Only a node that has just
 * been started waits for that, and not for long: it serves without rq-cdc, too. */
static bool awaits_changes(const gateway *gw) {
        if (!gw->config->sends_changes || gw->node.role != ROLE_LEADER ||
            rq_clock_mono_us() > gw->started_mono_us + READY_WAIT_MS * 1000)
                return false;
        json_t *told = run_file_json(gw->run_dir_fd, "cdc.json");
        const bool settled = json_is_true(json_object_get(told, "is_settled"));
        json_decref(told);
        return !settled;
}

static void go_on(exchange *ex) {
        static const exchange_wait a_moment = { .on_deadline = go_on };
        rq_list_remove(&ex->waiting);
        if (awaits_changes(ex->gw) && rq_clock_mono_us() < ex->deadline_us)
                exchange_hold(ex, &a_moment, LOOK_AGAIN_US);
        else
                check_db(ex);
}

static void answer_no_leader(exchange *ex) {
        const char *why = ex->gw->node.left_behind;
        answer(ex, ERROR_NO_LEADER,
               why[0] != '\0' ? NODE_OK "\n[+]leader does not exist: " : NODE_OK "\n[+]leader does not exist",
               rq_bytes_text(why));
}

static void on_node_state(exchange *ex) {
        const node_view *node = &ex->gw->node;
        if (!leader_is_known(ex->gw))
                answer_no_leader(ex);
        else if (is_ready(node))
                go_on(ex);
}

static void on_deadline(exchange *ex) {
        answer(ex, ERROR_UNAVAILABLE, LEADER_OK "\n[+]store not ready", (rq_bytes) {0});
}

static void on_local_checked(exchange *ex, unsigned status, rq_bytes result) {
        RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
        if (has_passed(ex, status)) {
                answer(ex, ERROR_NONE, NODE_OK "\n[+]local reads ok", (rq_bytes) {0});
                return;
        }
        (void) rq_buf_append_bytes(&why, result);
        answer(ex, ERROR_UNAVAILABLE, LOCAL_NOT_OK, rq_buf_bytes(&why));
}

/* Whether this node serves reads at level none. It sends nothing to another node. */
static void check_local_reads(exchange *ex) {
        const gateway *gw = ex->gw;
        const access_copy *copy = &gw->access_copy;
        if (gw->drain.on)
                answer(ex, ERROR_STOPPING, LOCAL_NOT_OK "this node is being drained", (rq_bytes) {0});
        else if (gw->restore.holds)
                answer(ex, ERROR_UNAVAILABLE, LOCAL_NOT_OK RESTORE_WAIT_TEXT, (rq_bytes) {0});
        else if (!gw->node.known)
                answer(ex, ERROR_UNAVAILABLE, LOCAL_NOT_OK "rq-consensus does not answer", (rq_bytes) {0});
        else if (copy->is_new && !copy->was_confirmed)
                answer(ex, ERROR_UNAVAILABLE, LOCAL_NOT_OK "this node has yet to copy the data", (rq_bytes) {0});
        else if (access_copy_state(copy, rq_clock_mono_us()) == COPY_STALE)
                answer(ex, ERROR_UNAVAILABLE, LOCAL_NOT_OK "no leader has confirmed the users and tokens within "
                                              "-access-staleness", (rq_bytes) {0});
        else
                backend_start_internal(ex, WAY_QUERY, READ_NONE, "SELECT 1", on_local_checked);
}

static void complete(exchange *ex) {
        static const exchange_wait until_ready = { .on_deadline = on_deadline, .on_node_state = on_node_state };
        const node_view *node = &ex->gw->node;
        ex->gw->metrics.http.num_readyz++;
        if (ex->params.local) {
                check_local_reads(ex);
        } else if (ex->params.noleader) {
                answer(ex, ERROR_NONE, NODE_OK, (rq_bytes) {0});
        } else if (!leader_is_known(ex->gw)) {
                answer_no_leader(ex);
        } else if (ex->gw->drain.on) {
                answer(ex, ERROR_STOPPING, LEADER_OK "\n[+]store not ready: this node is being drained",
                       (rq_bytes) {0});
        } else if (ex->gw->restore.holds) {
                answer(ex, ERROR_UNAVAILABLE, LEADER_OK "\n[+]store not ready: " RESTORE_WAIT_TEXT, (rq_bytes) {0});
        } else if (is_ready(node)) {
                go_on(ex);
        } else {
                /* A leader was just found, or this node was taken in, and it is about to be ready.
                 * A client that has seen so in /status expects to see it here, too. */
                uint64_t limit_us = READY_WAIT_MS * 1000, patience_us = exchange_timeout_us(ex);
                exchange_hold(ex, &until_ready, patience_us < limit_us ? patience_us : limit_us);
        }
}

const endpoint_functions readyz_endpoint = { .complete = complete };

#include "setup/readiness.h"

#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "task/reply.h"

enum { POLL_MS = 200, REQUEST_MS = 10000, NOTICE_MS = 10000 };

http_client readiness_client(const control *c, const cluster_member *node) {
        http_client http = http_to_node(&c->s.http, node->http_address);
        http.scheme = "https";
        http.timeout_ms = REQUEST_MS;
        return http;
}

/* A witness serves no HTTP, and a replica may be behind NAT, so a voter reports on them. */
static bool has_joined(const control *c, const cluster_members *members, const cluster_member *node) {
        const char *path = node->is_replica ? "nodes?ver=2&nonvoters&timeout=2s" : "nodes?ver=2&timeout=2s";
        for (size_t i = 0; i < members->count; i++) {
                RQ_CLEANUP(reply_done) reply r = {0};
                http_client http = readiness_client(c, &members->all[i]);
                if (!cluster_member_is_for_clients(&members->all[i]) ||
                    !document_ask(&http, "GET", path, &r.answer, &r.tree, &r.root))
                        continue;
                for (const json_value *n = document_first(r.root, "nodes"); n != NULL; n = n->next)
                        if (document_is(json_member(n, "id"), node->id))
                                return document_is_true(json_member(n, "reachable"));
        }
        return false;
}

bool readiness_check(control *c, const cluster_members *members, const cluster_member *node, const char *path,
                     char why[static HTTP_PROBLEM_BYTES]) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_client http = readiness_client(c, node);
        (void) snprintf(why, HTTP_PROBLEM_BYTES, node->is_replica ? "it is not connected to the voters"
                                                                  : "the other members do not reach it");
        if (node->is_witness || node->is_unaddressed)
                return has_joined(c, members, node);
        http_send(&http, &(http_request) { .method = "GET", .path = rq_bytes_text(path) }, &answer);
        if (answer.status == 0 && node->is_replica && node->is_packaged && has_joined(c, members, node))
                return true;
        if (answer.status == 401 || answer.status == 403)
                session_refused(&c->s, &answer, false);
        const char *failed_check = rq_buf_append(&answer.body, "", 1) >= 0
                                           ? strrchr((const char *) answer.body.data, ']') : NULL;
        (void) snprintf(why, HTTP_PROBLEM_BYTES, "%s", answer.status == 0     ? answer.problem
                                                       : failed_check != NULL ? failed_check + 1
                                                                              : http_reason(answer.status));
        why[strcspn(why, "\n")] = '\0';
        return answer.status == 200;
}

static void report_timeout(control *c, const cluster_member *n, const char *why) {
        if (n->is_packaged && n->is_replica)
                session_error(&c->s, "%s is installed, but not ready: %s. It must reach the voters' Raft ports. See "
                              "rqctl doctor and rqctl logs on %s. Then run this command again", n->id, why, n->host);
        else if (n->is_packaged)
                session_error(&c->s, "%s is installed, but not ready: %s. All nodes must be running and reach %s, and "
                              "this machine must reach %s. See rqctl doctor and rqctl logs on %s. Then run this "
                              "command again", n->id, why, n->raft_address, n->http_address, n->host);
        else
                session_error(&c->s, "%s is not ready: %s. Start the nodes on this machine with rqctl start, or "
                              "yourself, as in: rqd -config %s/rq.conf %s/data", n->id, why, n->directory,
                              n->directory);
}

readiness_timer readiness_timer_start(uint64_t wait_us) {
        const uint64_t now_us = rq_clock_mono_us();
        return (readiness_timer) { .deadline_us = now_us + wait_us, .notice_us = now_us + NOTICE_MS * UINT64_C(1000) };
}

bool readiness_timer_pause(readiness_timer *timer, control *c, const char *id, const char *why) {
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us >= timer->deadline_us)
                return false;
        if (now_us >= timer->notice_us) {
                control_done(c, "Waiting for %s: %s", id, why);
                timer->notice_us = now_us + NOTICE_MS * UINT64_C(1000);
        }
        (void) fflush(c->s.out);
        (void) nanosleep(&(struct timespec) { .tv_nsec = POLL_MS * 1000000L }, NULL);
        return true;
}

bool readiness_wait(control *c, const cluster_members *members, const cluster_member *const *nodes, size_t count) {
        readiness_timer timer = readiness_timer_start(control_wait_us(c));
        char why[HTTP_PROBLEM_BYTES], notice[HTTP_PROBLEM_BYTES + 64];
        for (size_t ready = 0; ready < count && !c->s.failed && !http_cancelled;) {
                const cluster_member *node = nodes[ready];
                if (readiness_check(c, members, node, "readyz", why)) {
                        control_done(c, "%s %s.", node->id, node->is_unaddressed ? "has joined" : "is ready");
                        (void) fflush(c->s.out);
                        ready++;
                        continue;
                }
                (void) snprintf(notice, sizeof notice, "%s%s", why,
                                node->is_packaged ? "" : ". A node on this machine is started by rqctl start");
                if (!readiness_timer_pause(&timer, c, node->id, notice))
                        report_timeout(c, node, why);
        }
        return !c->s.failed && !http_cancelled;
}

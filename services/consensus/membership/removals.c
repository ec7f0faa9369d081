#include "membership/removals.h"

#include <stdio.h>

#include "base/clock.h"
#include "context/replies.h"
#include "context/waiters.h"
#include "log/log_fields.h"

enum { ASK_INTERVAL_US = 100000 };

struct removals {
        node_context *node;
        struct steering *steering;

        waiters waiting;   /* gateway 0: this node itself leaves */
        char node_ids[WAITERS_MAX][MEMBERSHIP_NODE_MAX + 1];
        peer_type types[WAITERS_MAX];
};

static void end(node_context *node, waiter *w, rq_remove_outcome outcome, const char *text) {
        w->waits = false;
        if (w->gateway != 0)
                replies_send_removed(node, w->gateway, w->request_id, outcome, text);
        else if (outcome == REMOVE_OUTCOME_DONE)
                rq_log_event(LOG_NOTICE, RQ_MSG_REMOVED,
                             "This node has left the cluster (-raft-cluster-remove-shutdown)");
        else
                (void) rq_log_error(RQ_ETIMEOUT, "This node stops without having left the cluster: %s",
                                    text[0] != '\0' ? text : "no leader has answered in time");
}

static bool add(struct removals *r, uint32_t gateway, uint64_t request_id, const char *node_id, peer_type type,
                uint64_t deadline_us) {
        const int place = waiters_add(&r->waiting, gateway, request_id, deadline_us);
        if (place < 0)
                return false;
        r->waiting.v[place].look_us = 0;
        (void) snprintf(r->node_ids[place], sizeof r->node_ids[place], "%s", node_id);
        r->types[place] = type;
        node_wake(r->node);
        return true;
}

void removals_add(struct removals *r, uint32_t gateway, uint64_t request_id, const char *node_id, peer_type type,
                  uint64_t deadline_us) {
        if (node_leader(r->node) == 0)
                replies_send_removed(r->node, gateway, request_id, REMOVE_OUTCOME_NO_LEADER, "");
        else if (!add(r, gateway, request_id, node_id, type, deadline_us))
                replies_send_removed(r->node, gateway, request_id, REMOVE_OUTCOME_REFUSED,
                                     "too many of these requests at a time");
}

void removals_leave(struct removals *r, uint64_t deadline_us) {
        (void) add(r, 0, 0, r->node->identity.node_id, PEER_REMOVE, deadline_us);
}

bool removals_is_leaving(const struct removals *r) {
        const waiter *v = r->waiting.v;
        for (int i = 0; i < WAITERS_MAX; i++)
                if (v[i].waits && v[i].gateway == 0)
                        return true;
        return false;
}

static peer_remove_result steer(struct removals *r, quorum_request request, const char *node_id, peer_type type,
                                char text[static PEER_TEXT_MAX]) {
        return type == PEER_PROMOTE  ? steering_promote(r->node, node_id, text, PEER_TEXT_MAX)
               : type == PEER_DEMOTE ? steering_demote(r->steering, request, node_id, text, PEER_TEXT_MAX)
                                     : steering_remove(r->steering, request, node_id, text, PEER_TEXT_MAX);
}

static uint16_t minor_of(peer_type type) {
        return type == PEER_PROMOTE ? PEER_MINOR_PROMOTE : type == PEER_DEMOTE ? PEER_MINOR_DEMOTE : PEER_MINOR_REMOVE;
}

static void ask(struct removals *r, waiter *w, const char *node_id, peer_type type) {
        const raft_id leader = node_leader(r->node);
        char text[PEER_TEXT_MAX];
        peers_view view;
        if (node_is_removed(r->node) && type == PEER_REMOVE && strcmp(node_id, r->node->identity.node_id) == 0) {
                end(r->node, w, REMOVE_OUTCOME_DONE, "");
        } else if (leader == r->node->raft_id) {
                const peer_remove_result result = steer(r, (quorum_request) { leader, w->number }, node_id, type, text);
                if (result == PEER_REMOVE_DONE)
                        end(r->node, w, REMOVE_OUTCOME_DONE, "");
                else if (result == PEER_REMOVE_REFUSED)
                        end(r->node, w, REMOVE_OUTCOME_REFUSED, text);
        } else if (leader != 0 && peers_view_of(r->node->peers, leader, &view)) {
                if (view.up && view.protocol_minor < minor_of(type))
                        end(r->node, w, REMOVE_OUTCOME_REFUSED, "the leader runs an older version: upgrade it first");
                else
                        (void) peers_send_change(r->node->peers, type, leader, w->number, node_id); /* again soon */
        }
}

static void step(void *arg) {
        struct removals *r = arg;
        uint64_t now_us = 0;
        for (int i = 0; i < WAITERS_MAX; i++) {
                waiter *w = &r->waiting.v[i];
                if (!w->waits)
                        continue;
                if (now_us == 0)
                        now_us = rq_clock_mono_us();
                if (now_us >= w->deadline_us) {
                        end(r->node, w, REMOVE_OUTCOME_TIMEOUT, "");
                } else if (now_us >= w->look_us) {
                        const uint64_t next_us = now_us + ASK_INTERVAL_US;
                        w->look_us = next_us < w->deadline_us ? next_us : w->deadline_us;
                        ask(r, w, r->node_ids[i], r->types[i]);
                }
        }
}

static uint64_t next_deadline_us(const void *arg) {
        const struct removals *r = arg;
        return waiters_look_us(&r->waiting);
}

void removals_asked(struct removals *r, const peer_remove *remove, rq_bytes node_id) {
        char id[MEMBERSHIP_NODE_MAX + 1], text[PEER_TEXT_MAX];
        (void) snprintf(id, sizeof id, "%.*s", (int) node_id.size, (const char *) node_id.data);
        const quorum_request request = { remove->from, remove->number };
        const peer_remove_result result = steer(r, request, id, remove->type, text);
        (void) peers_send_remove_reply(r->node->peers, remove, result, text);
}

void removals_replied(struct removals *r, const peer_remove_reply *reply, rq_bytes text) {
        char words[PEER_TEXT_MAX + 1];
        for (int i = 0; i < WAITERS_MAX; i++) {
                waiter *w = &r->waiting.v[i];
                if (!w->waits || w->number != reply->is.number)
                        continue;
                (void) snprintf(words, sizeof words, "%.*s", (int) text.size,
                                text.size > 0 ? (const char *) text.data : "");
                if (reply->result == PEER_REMOVE_DONE)
                        end(r->node, w, REMOVE_OUTCOME_DONE, "");
                else if (reply->result == PEER_REMOVE_REFUSED)
                        end(r->node, w, REMOVE_OUTCOME_REFUSED, words);
        }
}

rq_err removals_init(struct removals *r, node_context *node, struct steering *steering) {
        r->node = node;
        r->steering = steering;
        return RQ_OK;
}

const part removals_part = { .size = sizeof(struct removals), .step = step, .deadline_us = next_deadline_us };

#include "links.h"

#include <stdio.h>

#include "alarms/alarm_watch.h"
#include "api/drain.h"
#include "api/pages.h"
#include "base/cleanup.h"
#include "catalog_names.h"
#include "cluster/access_refresh.h"
#include "cluster/backend.h"
#include "cluster/backend_results.h"
#include "cluster/database_names.h"
#include "cluster/join_users.h"
#include "cluster/leader_wait.h"
#include "cluster/queue.h"
#include "cluster/roll_call.h"
#include "cluster/write_locks.h"
#include "consensus.pb-c.h"
#include "core/basic_auth.h"

static rq_err on_access_state(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        Rq__AccessState *state = rq__access_state__unpack(NULL, frame->body.size, frame->body.data);
        (void) link;
        if (state == NULL)
                return RQ_EPROTO;
        if (frame->payload.size > 0)
                http_server_share(gw->http);
        const rq_err r = database_names_announce(gw, state, frame->payload);
        if (r >= 0)
                access_refresh_on_state(gw, state);
        rq__access_state__free_unpacked(state, NULL);
        return r;
}

static void node_changed(gateway *gw) {
        const bool leader_found = leader_note(gw);
        write_locks_on_node_state(gw);
        access_refresh_on_node_state(gw);
        queue_on_node_state(gw, leader_found);
        exchange_tell_node_state(gw);
        pages_on_node_state(gw);
        if (gw->on_node != NULL)
                gw->on_node(gw->on_node_arg);
}

static rq_err on_result(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        RQ_CLEANUP(ipc_window_done) ipc_window window = {0};
        result_header result;
        rq_err r = result_header_decode(frame->body, &result);
        if (r >= 0 && result.last && result.window_bytes > 0)
                r = RQ_EPROTO; /* the window ends with the exchange */
        if (r >= 0 && result.window)
                r = ipc_window_open(ipc_link_take_fd(link), &window);
        if (r < 0)
                return r;
        exchange *ex = exchange_find(&gw->exchanges, frame->request_id);
        if (ex != NULL && ex->state == EX_SENT)
                return backend_on_result(ex, &result, frame->payload, &window);
        gw->metrics.gateway.results_unclaimed++;
        if (!result.last) /* the store would wait for credits */
                backend_cancel(gw, frame->request_id);
        return RQ_OK;
}

static failure_reason reason_of(unsigned reason) {
        const bool is_known = reason <= FAILED_NEEDS_LOCK || reason == FAILED_NO_DATABASE ||
                              reason == FAILED_DATABASE_FULL || reason == FAILED_STALE_RIGHTS ||
                              reason == FAILED_DENIED || reason == FAILED_DATABASE_DAMAGED;
        return is_known ? (failure_reason) reason : FAILED_OTHER;
}

static rq_err on_request_failed(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        Rq__RequestFailed *message = rq__request_failed__unpack(NULL, frame->body.size, frame->body.data);
        if (message == NULL)
                return RQ_EPROTO;
        exchange *ex = exchange_find(&gw->exchanges, frame->request_id);
        if (frame->request_id == 0 && message->reason == RQ__REQUEST_FAILED__REASON__STOPPING) {
                backend_consensus_stops(gw, message->index);
                ipc_link_close(link); /* nothing that is sent from now on would arrive */
        } else if (ex != NULL && (ex->state == EX_SENT || (ex->state == EX_HELD && ex->wait->on_failed != NULL))) {
                const failure f = {
                        /* An outcome that only a newer version knows gets the careful reading. */
                        .outcome = (unsigned) message->outcome <= FAILED_COMMITTED ? (failure_outcome) message->outcome
                                                                                   : FAILED_UNKNOWN,
                        .reason = reason_of(message->reason),
                        .index = message->index,
                        .text = rq_bytes_text(message->text),
                };
                if (ex->state == EX_HELD)
                        ex->wait->on_failed(ex, &f);
                else
                        backend_on_failed(ex, &f);
        }
        rq__request_failed__free_unpacked(message, NULL);
        return RQ_OK;
}

static node_role role_of(Rq__NodeState__Role role) {
        switch (role) {
        case RQ__NODE_STATE__ROLE__LEADER: return ROLE_LEADER;
        case RQ__NODE_STATE__ROLE__FOLLOWER: return ROLE_FOLLOWER;
        case RQ__NODE_STATE__ROLE__CANDIDATE: return ROLE_CANDIDATE;
        case RQ__NODE_STATE__ROLE__LEARNER: return ROLE_LEARNER;
        default: return ROLE_UNKNOWN;
        }
}

static bool fits(const char *text) { return strlen(text) < NODE_TEXT_BYTES; }

static void copy(char to[static NODE_TEXT_BYTES], const char *text) {
        (void) snprintf(to, NODE_TEXT_BYTES, "%s", text);
}

static rq_err on_node_state(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        (void) link;
        Rq__NodeState *message = rq__node_state__unpack(NULL, frame->body.size, frame->body.data);
        if (message == NULL)
                return RQ_EPROTO;
        bool good = message->disk_uuid.len <= RQ_UUID_BYTES && fits(message->node_id) && fits(message->leader_id) &&
                    fits(message->leader_raft_addr) && fits(message->leader_api_addr);
        if (good) {
                node_view *view = &gw->node;
                *view = (node_view) { .known = true,
                                     .ready = message->ready,
                                     .role = role_of(message->role),
                                     .term = message->term,
                                     .members = message->members,
                                     .feature_level = message->feature_level,
                                     .clock_start_us = message->clock_start_us,
                                     .log_clock_start_us = message->log_clock_start_us,
                                     .catching_up = message->catching_up,
                                     .is_sole_voter = message->is_sole_voter || message->members == 1 };
                access_set_clock(gw->access, view->clock_start_us);
                (void) steady_clock_decode(rq_bytes_of(message->clock.data, message->clock.len), &view->clock);
                if (message->database_id.len == RQ_UUID_BYTES)
                        memcpy(view->database_id.bytes, message->database_id.data, RQ_UUID_BYTES);
                view->disk_uuid_size = message->disk_uuid.len;
                if (message->weak_store.len == RQ_UUID_BYTES)
                        memcpy(view->weak_store.bytes, message->weak_store.data, RQ_UUID_BYTES);
                if (message->disk_uuid.len > 0)
                        memcpy(view->disk_uuid, message->disk_uuid.data, message->disk_uuid.len);
                /* The cluster's id changes with a recovery, and the database's doesn't. */
                if (message->cluster_id.len == RQ_UUID_BYTES)
                        view->epoch = rq_get_u64(message->cluster_id.data);
                (void) snprintf(view->left_behind, sizeof view->left_behind, "%s", message->left_behind);
                copy(view->node_id, message->node_id);
                copy(view->leader_id, message->leader_id);
                copy(view->leader_raft_addr, message->leader_raft_addr);
                copy(view->leader_api_addr, message->leader_api_addr);
        }
        rq__node_state__free_unpacked(message, NULL);
        if (!good)
                return RQ_EPROTO;
        backend_consensus_ready(gw);
        drain_note(gw);
        node_changed(gw);
        return RQ_OK;
}

/* Hands a reply to the exchange that waits for it, if it still does. */
static rq_err on_reply(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        exchange *ex = exchange_find(&gw->exchanges, frame->request_id);
        const bool wanted = ex != NULL && ex->state == EX_HELD && ex->wait->reply == frame->type;
        return wanted ? ex->wait->on_reply(ex, link, frame) : RQ_OK;
}

static rq_err on_store_status(void *arg, ipc_link *link, const ipc_frame *frame) {
        if (frame->request_id != LOCK_STORE_PROBE_ID)
                return on_reply(arg, link, frame);
        write_locks_on_store_reply(arg);
        return RQ_OK;
}

static void tell_link_down(gateway *gw, ipc_role role) {
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                if (ex->state == EX_HELD && ex->wait->on_link_down != NULL)
                        ex->wait->on_link_down(ex, role);
}

static void note_process(service_seen *seen, const ipc_link *link) {
        static const rq_uuid none;
        const rq_uuid *now = ipc_link_incarnation(link);
        seen->restarts += memcmp(&seen->incarnation, &none, sizeof none) != 0 &&
                          memcmp(&seen->incarnation, now, sizeof *now) != 0;
        seen->incarnation = *now;
}

static rq_err on_word(void *arg, ipc_link *link, const ipc_frame *frame) {
        return roll_call_take(arg, frame) ? RQ_OK : write_locks_on_frame(arg, link, frame);
}

/* NODE_STATE follows. Until then consensus counts as not there. */
static void on_consensus_up(void *arg, ipc_link *link) {
        note_process(&((gateway *) arg)->seen_consensus, link);
        join_users_tell(arg);
}

static void on_consensus_down(void *arg, ipc_link *link) {
        gateway *gw = arg;
        (void) link;
        gw->node = (node_view) { .feature_level = gw->node.feature_level };
        if (!gw->stopping)
                gateway_log_error(gw, "Lost the connection to rq-consensus");
        backend_consensus_down(gw);
        tell_link_down(gw, IPC_CONSENSUS);
        join_users_on_link_down(gw);
        node_changed(gw);
}

static void on_store_up(void *arg, ipc_link *link) {
        note_process(&((gateway *) arg)->seen_store, link);
        access_refresh_on_store_up(arg, link);
        backend_send_waiting(arg);
}

static void on_store_down(void *arg, ipc_link *link) {
        gateway *gw = arg;
        (void) link;
        if (!gw->stopping)
                gateway_log_error(gw, "Lost the connection to rq-store");
        backend_store_down(gw);
        tell_link_down(gw, IPC_STORE);
}

static void on_backup_up(void *arg, ipc_link *link) {
        (void) arg;
        (void) link;
}

static void on_backup_down(void *arg, ipc_link *link) {
        (void) link;
        tell_link_down(arg, IPC_BACKUP);
}

enum { SMALL_BODY = 16 * 1024, STATUS_BYTES_MAX = 8 * 1024 * 1024 };

static const ipc_rule consensus_rules[] = {
        { IPC_REQUEST_FAILED, IPC_CONSENSUS, SMALL_BODY, 0, on_request_failed },
        { IPC_NODE_STATE, IPC_CONSENSUS, SMALL_BODY, 0, on_node_state },
        { IPC_TRANSFER_DONE, IPC_CONSENSUS, SMALL_BODY, 0, on_reply },
        { IPC_REMOVE_DONE, IPC_CONSENSUS, SMALL_BODY, 0, on_reply },
        { IPC_STATUS, IPC_CONSENSUS, 0, STATUS_BYTES_MAX, on_reply },
        { IPC_TURN, IPC_CONSENSUS, SMALL_BODY, ROLL_MESSAGE_BYTES_MAX, on_word },
        { IPC_HANDOVER, IPC_CONSENSUS, SMALL_BODY, 0, lock_pause_on_frame },
        { IPC_ALARMS, IPC_CONSENSUS, 0, 0, alarm_watch_on_ask },
        { IPC_JOIN_CHECK, IPC_CONSENSUS, SMALL_BODY, BASIC_AUTH_BYTES_MAX, join_users_on_check },
};

static const ipc_rule store_rules[] = {
        { IPC_RESULT, IPC_STORE, SMALL_BODY, IPC_PAYLOAD_BYTES_MAX, on_result },
        { IPC_REQUEST_FAILED, IPC_STORE, SMALL_BODY, 0, on_request_failed },
        { IPC_STATUS, IPC_STORE, 0, STATUS_BYTES_MAX, on_store_status },
        { IPC_CHANGES, IPC_STORE, SMALL_BODY, IPC_PAYLOAD_BYTES_MAX, on_reply },
        { IPC_ACCESS_STATE, IPC_STORE, IPC_BODY_BYTES_MAX, CATALOG_NAMES_BYTES_MAX, on_access_state },
};

static const ipc_rule backup_rules[] = { { IPC_STATUS, IPC_BACKUP, 0, STATUS_BYTES_MAX, on_reply } };

const ipc_handlers gateway_backup_handlers = {
        .rules = backup_rules, .rule_count = sizeof backup_rules / sizeof backup_rules[0],
        .on_up = on_backup_up, .on_down = on_backup_down,
};

const ipc_handlers gateway_consensus_handlers = {
        .rules = consensus_rules, .rule_count = sizeof consensus_rules / sizeof consensus_rules[0],
        .on_up = on_consensus_up, .on_down = on_consensus_down,
};

const ipc_handlers gateway_store_handlers = {
        .rules = store_rules, .rule_count = sizeof store_rules / sizeof store_rules[0],
        .on_up = on_store_up, .on_down = on_store_down, .takes_fds = true,
};

#include "node/from_services.h"

#include "consensus.pb-c.h"
#include "context/replies.h"
#include "context/waiters.h"
#include "log/log.h"

enum { SMALL_BODY_BYTES = 256, ADDRESSES_BYTES_MAX = 8192 + 64 /* the list, and the rest of the body */ };

static rq_err on_transfer(void *arg, ipc_link *link, const ipc_frame *frame) {
        const parts *p = arg;
        /* There is room for one character more than a name has: a name that is too long belongs to no node. */
        char node_id[MEMBERSHIP_NODE_MAX + 2];
        Rq__Transfer *body =
                rq__transfer__unpack(rq_arena_allocator(p->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        (void) snprintf(node_id, sizeof node_id, "%s", body->node_id);
        const transfer_request request = { .node_id = node_id, .waits = body->wait, .is_manual = !body->for_drain };
        const uint64_t deadline_us = request_deadline_us(body->timeout_us);
        rq_arena_reset(p->node->arena);
        handover_add(p->handover, gateways_number(link), frame->request_id, &request, deadline_us);
        return RQ_OK;
}

/* REMOVE, PROMOTE and DEMOTE. */
static rq_err on_remove(void *arg, ipc_link *link, const ipc_frame *frame) {
        const parts *p = arg;
        char node_id[MEMBERSHIP_NODE_MAX + 1];
        Rq__Remove *body = rq__remove__unpack(rq_arena_allocator(p->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const bool fits = strlen(body->node_id) <= MEMBERSHIP_NODE_MAX && body->node_id[0] != '\0';
        (void) snprintf(node_id, sizeof node_id, "%.*s", MEMBERSHIP_NODE_MAX, body->node_id);
        const uint64_t deadline_us = request_deadline_us(body->timeout_us);
        rq_arena_reset(p->node->arena);
        const peer_type type = frame->type == IPC_PROMOTE  ? PEER_PROMOTE
                               : frame->type == IPC_DEMOTE ? PEER_DEMOTE
                                                           : PEER_REMOVE;
        if (fits || type != PEER_REMOVE) /* "": no member has such a name, so it is refused */
                removals_add(p->removals, gateways_number(link), frame->request_id, fits ? node_id : "", type,
                             deadline_us);
        else /* no node has such a name */
                replies_send_removed(p->node, gateways_number(link), frame->request_id, REMOVE_OUTCOME_DONE, "");
        return RQ_OK;
}

static rq_err on_addresses(void *arg, ipc_link *link, const ipc_frame *frame) {
        const parts *p = arg;
        (void) link;
        Rq__Addresses *body =
                rq__addresses__unpack(rq_arena_allocator(p->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        apart_look_soon(p->apart);
        const rq_err r = enrollment_set_addresses(p->enrollment, body->list, body->alone);
        if (r < 0)
                (void) rq_log_error(r, "Cannot look for other nodes at %s", body->list);
        rq_arena_reset(p->node->arena);
        return RQ_OK;
}

static rq_err on_compare(void *arg, ipc_link *link, const ipc_frame *frame) {
        const parts *p = arg;
        (void) link, (void) frame;
        comparison_begin(p->comparison);
        return RQ_OK;
}

/* Defines the handler `name` for a frame that goes to one part. */
#define TO_PART(name, part, function)                                           \
        static rq_err name(void *arg, ipc_link *link, const ipc_frame *frame) { \
                return function(((const parts *) arg)->part, link, frame);      \
        }

TO_PART(on_propose,      requests,      requests_on_propose)
TO_PART(on_read,         requests,      requests_on_read)
TO_PART(on_turn,         relay,         relay_on_word)
TO_PART(on_handover,     priority,      priority_on_gateway)
TO_PART(on_status_get,   status,        status_on_get)
TO_PART(on_log_fetch,    shipping,      shipping_on_fetch)
TO_PART(on_log_shipped,  shipping,      shipping_on_shipped)
TO_PART(on_backup_state, backups,       backups_on_state)
TO_PART(on_alarms,       member_alarms, member_alarms_on_own)
TO_PART(on_join_checked, join_auth,     join_auth_on_checked)
TO_PART(on_credentials,  join_auth,     join_auth_on_credentials)

static const ipc_rule gateway_rules[] = {
        { IPC_PROPOSE,    IPC_GATEWAY | IPC_BACKUP | IPC_CDC, SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_propose },
        { IPC_READ,       IPC_GATEWAY | IPC_BACKUP, SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_read },
        { IPC_TRANSFER,   IPC_GATEWAY | IPC_CDC, MEMBERSHIP_NODE_MAX + SMALL_BODY_BYTES, 0, on_transfer },
        { IPC_REMOVE,     IPC_GATEWAY, MEMBERSHIP_NODE_MAX + SMALL_BODY_BYTES, 0, on_remove },
        { IPC_DEMOTE,     IPC_GATEWAY, MEMBERSHIP_NODE_MAX + SMALL_BODY_BYTES, 0, on_remove },
        { IPC_PROMOTE,    IPC_GATEWAY, MEMBERSHIP_NODE_MAX + SMALL_BODY_BYTES, 0, on_remove },
        { IPC_COMPARE,    IPC_GATEWAY, SMALL_BODY_BYTES, 0, on_compare },
        { IPC_TURN,       IPC_GATEWAY, SMALL_BODY_BYTES, PEER_TURN_WORD_MAX, on_turn },
        { IPC_HANDOVER,   IPC_GATEWAY, SMALL_BODY_BYTES, 0, on_handover },
        { IPC_STATUS_GET, IPC_GATEWAY | IPC_BACKUP | IPC_CDC | IPC_TOOL, SMALL_BODY_BYTES, 0, on_status_get },
        { IPC_ADDRESSES,  IPC_DISCOVERY, ADDRESSES_BYTES_MAX, 0, on_addresses },
        { IPC_LOG_FETCH,   IPC_BACKUP, SMALL_BODY_BYTES, 0, on_log_fetch },
        { IPC_LOG_SHIPPED, IPC_BACKUP, SMALL_BODY_BYTES, 0, on_log_shipped },
        { IPC_BACKUP_STATE, IPC_BACKUP, SMALL_BODY_BYTES, 0, on_backup_state },
        { IPC_ALARMS,     IPC_GATEWAY, 0, PEER_ALARMS_MAX, on_alarms },
        { IPC_JOIN_CHECKED, IPC_GATEWAY, SMALL_BODY_BYTES, 0, on_join_checked },
        { IPC_JOIN_CREDENTIALS, IPC_GATEWAY, 0, PEER_JOIN_CREDENTIALS_MAX, on_credentials },
};

static void on_gateway_up(void *arg, ipc_link *link) {
        const parts *p = arg;
        if (ipc_link_role(link) == IPC_TOOL)
                return; /* a tool asks for the status by itself */
        if (ipc_link_role(link) == IPC_BACKUP)
                shipping_expected(p->shipping);
        if (gateways_add(p->node->gateways, link))
                node_state_send(p->node_state, link);
        else
                ipc_link_close(link);
}

static void on_gateway_down(void *arg, ipc_link *link) {
        const parts *p = arg;
        shipping_down(p->shipping, link);
        backups_down(p->backups, link);
        if (gateways_number(link) == 0)
                return; /* the link is no gateway's, or there was no place for it */
        if (p->node->driver == NULL) { /* the directory couldn't be reopened, and this service ends */
                gateways_remove(p->node->gateways, link);
                return;
        }
        driver_gateway_gone(p->node->driver, gateways_number(link));
        gateways_remove(p->node->gateways, link);
        if (ipc_link_role(link) == IPC_GATEWAY) {
                join_auth_gateway_gone(p->join_auth);
                relay_gateway_gone(p->relay);
        }
}

static void on_turn_end(void *arg, ipc_link *link) {
        const parts *p = arg;
        (void) link;
        node_wake(p->node);
}

ipc_handlers from_services_handlers(parts *p) {
        return (ipc_handlers) {
                .rules = gateway_rules, .rule_count = sizeof gateway_rules / sizeof gateway_rules[0],
                .on_up = on_gateway_up, .on_down = on_gateway_down, .on_turn_end = on_turn_end, .arg = p,
        };
}


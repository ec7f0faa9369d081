#include "dispatch.h"

#include <stdlib.h>

#include "arena.h"
#include "change_readers/change_links.h"
#include "change_readers/change_subscribers.h"
#include "consensus.pb-c.h"
#include "core/snapshot_chunk.h"
#include "disk/state_file.h"
#include "log/log.h"
#include "replication/horizon.h"
#include "replication/relay.h"
#include "replication/repair.h"
#include "replication/stream.h"
#include "snapshots/snapshots.h"
#include "state/access_state.h"
#include "status/status.h"
#include "store.pb-c.h"

enum { SMALL_BODY_BYTES = 256 };

static bool uuid_of(const ProtobufCBinaryData *bytes, rq_uuid *ret_uuid) {
        if (bytes->len != RQ_UUID_BYTES)
                return false;
        memcpy(ret_uuid->bytes, bytes->data, RQ_UUID_BYTES);
        return true;
}

static rq_err on_committed(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        Rq__Committed *m;
        committed_batch batch = {0};
        if (link != s->consensus) /* it comes from the link before this one, which isn't gone yet */
                return RQ_OK;
        m = rq__committed__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL || !uuid_of(&m->stream_id, &batch.stream_id) ||
            (m->disk_uuid.len > 0 && !uuid_of(&m->disk_uuid, &batch.disk_uuid))) {
                rq__committed__free_unpacked(m, NULL);
                return RQ_EPROTO;
        }
        batch.first_index = m->first_index;
        batch.previous_index = m->previous_index;
        batch.previous_term = m->previous_term;
        batch.count = m->count;
        uint64_t commit_index = m->commit_index;
        rq__committed__free_unpacked(m, NULL);
        return store_committed(s, &batch, commit_index, frame->payload);
}

static rq_err on_set_aside(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        Rq__SetAside *m = rq__set_aside__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        if (link == s->consensus)
                store_set_aside(s, m->index, m->own_hash, m->majority_hash);
        rq__set_aside__free_unpacked(m, NULL);
        return RQ_OK;
}

static rq_err on_reseed(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        Rq__Reseed *m = rq__reseed__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        if (link == s->consensus)
                store_reseed(s, m->index, rq_bytes_text(m->reason));
        rq__reseed__free_unpacked(m, NULL);
        return RQ_OK;
}

static rq_err on_leave_out(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        rq_err r = RQ_OK;
        Rq__LeaveOut *m = rq__leave_out__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        const bool heard = link == s->consensus && !s->replacing;
        for (size_t i = 0; i < m->n_indexes && r >= 0 && heard; i++)
                r = registry_leave_out(s->registry, m->indexes[i], i < 32 && (m->for_room >> i & 1) != 0);
        if (m->hold != 0 && heard)
                registry_hold(s->registry, m->hold);
        rq__leave_out__free_unpacked(m, NULL);
        return r;
}

static rq_err on_misfit(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        Rq__Misfit *m = rq__misfit__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        if (link == s->consensus)
                store_misfit(s, rq_bytes_text(m->reason));
        rq__misfit__free_unpacked(m, NULL);
        return RQ_OK;
}

static rq_err on_read_at(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        rq_uuid incarnation;
        Rq__ReadAt *m = rq__read_at__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL || !uuid_of(&m->gateway, &incarnation)) {
                rq__read_at__free_unpacked(m, NULL);
                return RQ_EPROTO;
        }
        const read_ask ask = {
                .request_id = frame->request_id, .query = frame->payload,
                .index = m->index, .timeout_us = m->timeout_us, .ordered = true,
                .may_be_lowered = link == s->consensus,
        };
        rq__read_at__free_unpacked(m, NULL);

        /* If the gateway isn't connected (any more, or yet), it asks again if anybody still waits. */
        gateway *gw = gateway_links_find(&s->gateways, &incarnation);
        return gw == NULL ? RQ_OK : reads_start(s->reads, gw, &ask);
}

static rq_err on_horizon(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        return link == s->consensus ? horizon_on_response(s->horizon, frame) : RQ_OK;
}

static rq_err on_visible(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        return link == s->consensus ? horizon_take_visible(s->horizon, frame) : RQ_OK;
}

static rq_err on_query(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        gateway *gw = gateways_of_link(link);
        const read_ask ask = { .request_id = frame->request_id, .query = frame->payload };
        return gw == NULL ? RQ_OK : reads_start(s->reads, gw, &ask);
}

static rq_err on_credit(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        gateway *gw = gateways_of_link(link);
        Rq__Credit *m = rq__credit__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        uint64_t bytes = m->bytes;
        rq__credit__free_unpacked(m, NULL);

        request *req = gw != NULL ? request_find(gw, frame->request_id) : NULL;
        if (req != NULL && req->kind == REQUEST_READ)
                reads_credit(s->reads, req, bytes);
        else if (req != NULL)
                results_credit(s->results, req, bytes);
        return RQ_OK; /* there is no such result: its last piece is on the way */
}

static rq_err on_cancel(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        gateway *gw = gateways_of_link(link);
        request *req = gw != NULL ? request_find(gw, frame->request_id) : NULL;
        if (req != NULL && req->kind == REQUEST_READ)
                reads_cancel(s->reads, req);
        else if (req != NULL)
                results_cancel(req);
        else
                change_links_cancel(s->change_links, link, frame->request_id);
        return RQ_OK;
}

static rq_err on_checkpoint(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        (void) link;
        (void) frame;
        apply_thread_checkpoint(s->db->writer);
        router_checkpoint(s->router);
        return RQ_OK;
}

static char *statistics_json(store *s, const Rq__StatusGet *get) {
        const catalog_entry *entry = registry_entry(s->registry, get->database);
        statement_figures *figures = statement_figures_open(s->figures, get->database,
                                                            entry != NULL ? entry->name : "");
        char *json = figures != NULL ? statement_figures_json(figures) : NULL;
        if (figures != NULL && get->forget)
                statement_figures_reset(figures);
        statement_figures_close(figures);
        return json;
}

static rq_err on_status_get(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        Rq__StatusGet *m = rq__status_get__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        char *json = m->statements ? statistics_json(s, m)
                     : m->branches ? status_branches_json(s, m->database)
                                   : status_json(s, m->figures, m->database);
        rq__status_get__free_unpacked(m, NULL);
        if (json == NULL)
                return RQ_ENOMEM;
        rq_err r = ipc_link_send(link, IPC_STATUS, frame->request_id, (rq_bytes) {0}, rq_bytes_text(json));
        free(json);
        return r;
}

static void consensus_up(store *s, ipc_link *link) {
        if (s->consensus != NULL) { /* consensus is a new process, or it has lost the link before we did */
                snapshots_link_down(s->snapshots, s->consensus);
                ipc_link_close(s->consensus);
        }
        s->consensus = link;
        horizon_consensus_up(s->horizon);
        commit_stream_reset(&s->stream);
        store_fetch(s);
}

static void consensus_down(store *s, ipc_link *link) {
        if (s->consensus != link)
                return;
        s->consensus = NULL;
        repairs_set_peers(s->repairs, NULL);
        commit_stream_reset(&s->stream);
        snapshots_link_down(s->snapshots, link);
        rq_timer_cancel(&s->refetch);
}

static void gateway_up(store *s, ipc_link *link) {
        gateway *gw;
        if (gateway_links_add(&s->gateways, link, &gw) < 0) {
                ipc_link_close(link);
                return;
        }
        registry_gateway(s->registry, &gw->incarnation, true);
        store_tell_access(s, link);
        results_gateway_up(s->results, gw);
}

static void gateway_down(store *s, ipc_link *link) {
        gateway *gw = gateways_of_link(link);
        request *req;
        if (gw == NULL)
                return;
        while ((req = request_any(gw)) != NULL) {
                if (req->kind == REQUEST_READ)
                        reads_orphan(s->reads, req);
                else
                        results_cancel(req);
        }
        rq_uuid incarnation = gw->incarnation;
        gateway_links_remove(gw);
        if (gateway_links_find(&s->gateways, &incarnation) != NULL)
                return;
        registry_gateway(s->registry, &incarnation, false);
}

enum { ASKING_ROLES = IPC_GATEWAY | IPC_BACKUP | IPC_CDC }; /* who reads, and gets results of writes */

static void on_up(void *arg, ipc_link *link) {
        if (ipc_link_role(link) == IPC_CONSENSUS)
                consensus_up(arg, link);
        else if (ipc_link_role(link) & ASKING_ROLES)
                gateway_up(arg, link);
}

static rq_err on_changes_read(void *arg, ipc_link *link, const ipc_frame *frame) {
        return change_links_read(((store *) arg)->change_links, link, frame);
}

static rq_err on_subscribe(void *arg, ipc_link *link, const ipc_frame *frame) {
        return change_links_subscribe(((store *) arg)->change_links, link, frame);
}

static void on_written(void *arg, ipc_link *link) { change_links_written(((store *) arg)->change_links, link); }

static void on_down(void *arg, ipc_link *link) {
        change_links_down(((store *) arg)->change_links, link);
        if (ipc_link_role(link) == IPC_CONSENSUS) {
                consensus_down(arg, link);
                return;
        }
        if (ipc_link_role(link) == IPC_BACKUP)
                snapshots_link_down(((store *) arg)->snapshots, link);
        if (ipc_link_role(link) & ASKING_ROLES)
                gateway_down(arg, link);
}

/* Frames of snapshots. Of consensus only the present link counts, not the one before it; rq-backup may have several. */
typedef rq_err (*snapshot_handler)(snapshots *n, ipc_link *link, const ipc_frame *frame);

static rq_err on_snapshot(void *arg, ipc_link *link, const ipc_frame *frame) {
        static const snapshot_handler handlers[] = {
                [IPC_SNAPSHOT_OPEN - IPC_SNAPSHOT_OPEN] = snapshots_on_open,
                [IPC_SNAPSHOT_READ - IPC_SNAPSHOT_OPEN] = snapshots_on_read,
                [IPC_SNAPSHOT_CLOSE - IPC_SNAPSHOT_OPEN] = snapshots_on_close,
                [IPC_INSTALL_BEGIN - IPC_SNAPSHOT_OPEN] = snapshots_on_begin,
                [IPC_INSTALL_CHUNK - IPC_SNAPSHOT_OPEN] = snapshots_on_chunk,
                [IPC_INSTALL_COMMIT - IPC_SNAPSHOT_OPEN] = snapshots_on_commit,
        };
        store *s = arg;
        const bool heard = link == s->consensus || ipc_link_role(link) == IPC_BACKUP;
        return heard ? handlers[frame->type - IPC_SNAPSHOT_OPEN](s->snapshots, link, frame) : RQ_OK;
}

static rq_err on_relay(void *arg, ipc_link *link, const ipc_frame *frame) {
        store *s = arg;
        return link == s->consensus ? relay_on_frame(s, frame) : RQ_OK;
}

static const ipc_rule rules[] = {
        { IPC_RELAY,          IPC_CONSENSUS, SMALL_BODY_BYTES,   IPC_PAYLOAD_BYTES_MAX, on_relay },
        { IPC_RELAY_PEERS,    IPC_CONSENSUS, IPC_BODY_BYTES_MAX, 0,                     on_relay },
        { IPC_COPY_CONFIRMED, IPC_CONSENSUS, SMALL_BODY_BYTES,   0,                     on_relay },
        { IPC_COMMITTED,  IPC_CONSENSUS,               SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_committed },
        { IPC_READ_AT,    IPC_CONSENSUS,               SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_read_at },
        { IPC_SET_ASIDE,  IPC_CONSENSUS,               SMALL_BODY_BYTES, 0,                     on_set_aside },
        { IPC_MISFIT,     IPC_CONSENSUS,               SMALL_BODY_BYTES, 0,                     on_misfit },
        { IPC_RESEED,     IPC_CONSENSUS,               SMALL_BODY_BYTES, 0,                     on_reseed },
        { IPC_LEAVE_OUT,  IPC_CONSENSUS,               SMALL_BODY_BYTES, 0,                     on_leave_out },
        { IPC_HORIZON,    IPC_CONSENSUS,               SMALL_BODY_BYTES, 0,                     on_horizon },
        { IPC_VISIBLE,    IPC_CONSENSUS,               SMALL_BODY_BYTES, 0,                     on_visible },
        { IPC_QUERY,      ASKING_ROLES,                SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_query },
        { IPC_CREDIT,     ASKING_ROLES,                SMALL_BODY_BYTES, 0,                     on_credit },
        { IPC_CANCEL,     ASKING_ROLES,                SMALL_BODY_BYTES, 0,                     on_cancel },
        { IPC_CHECKPOINT, IPC_GATEWAY,                 SMALL_BODY_BYTES, 0,                     on_checkpoint },
        { IPC_SNAPSHOT_OPEN,  IPC_CONSENSUS | IPC_BACKUP, SMALL_BODY_BYTES, 0, on_snapshot },
        { IPC_SNAPSHOT_READ,  IPC_CONSENSUS | IPC_BACKUP, SMALL_BODY_BYTES, 0, on_snapshot },
        { IPC_SNAPSHOT_CLOSE, IPC_CONSENSUS | IPC_BACKUP, SMALL_BODY_BYTES, 0, on_snapshot },
        { IPC_INSTALL_BEGIN,  IPC_CONSENSUS, SMALL_BODY_BYTES, STATE_FILE_BYTES_MAX, on_snapshot },
        { IPC_INSTALL_CHUNK,  IPC_CONSENSUS, SMALL_BODY_BYTES, SNAPSHOT_CHUNK_BYTES, on_snapshot },
        { IPC_INSTALL_COMMIT, IPC_CONSENSUS, SMALL_BODY_BYTES, 0, on_snapshot },
        { IPC_CHANGES_READ, ASKING_ROLES | IPC_TOOL, CHANGES_ASK_BYTES_MAX, CHANGES_ASK_BYTES_MAX,
          on_changes_read },
        { IPC_SUBSCRIBE,   IPC_TOOL, CHANGES_TOPIC_BYTES_MAX, 0, on_subscribe },
        { IPC_UNSUBSCRIBE, IPC_TOOL, CHANGES_TOPIC_BYTES_MAX, 0, on_subscribe },
        { IPC_STATUS_GET, IPC_GATEWAY | IPC_CONSENSUS | IPC_BACKUP | IPC_TOOL, SMALL_BODY_BYTES, 0, on_status_get },
};

ipc_handlers dispatch_handlers(store *s) {
        return (ipc_handlers) {
                .rules = rules, .rule_count = sizeof rules / sizeof rules[0],
                .on_up = on_up, .on_down = on_down, .on_written = on_written, .arg = s,
        };
}

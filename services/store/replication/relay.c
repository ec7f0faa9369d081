#include "replication/relay.h"

#include "base/cleanup.h"
#include "feature_levels.h"
#include "replication/outcomes.h"
#include "replication/stream.h"
#include "wire.h"

enum { WITHDRAWS_MARKS_FIELD = 3 };

static bool is_connected(const store *s) {
        return s->consensus != NULL && ipc_link_protocol_minor(s->consensus) >= IPC_MINOR_REPAIR;
}

/* Without a catalog, the stream waits for the default database, so the router could never reach a later image. */
bool relay_replaces_one(const store *s) {
        return router_is_active(s->router) && (s->consensus == NULL || is_connected(s)) &&
               (s->members_level >= REPAIR_LEVEL || s->db->state.feature_level >= REPAIR_LEVEL);
}

static bool replaces_one(void *arg) { return relay_replaces_one(arg); }

/* Until the log has reached the furthest database, the files may have entries of another log. */
static const char *objection(void *arg) {
        const store *s = arg;
        if (s->stopping)
                return "it is stopping";
        if (s->out || s->misfit[0] != '\0' || s->wanted_index != 0)
                return "its own databases are to be replaced";
        return s->commit_index == 0 || router_catalog(s->router)->index < s->furthest.index ? "it is catching up"
                                                                                            : NULL;
}

static void send_to_peer(void *arg, uint64_t peer, rq_bytes payload) {
        const store *s = arg;
        uint8_t packed[16];
        Rq__Relay body = RQ__RELAY__INIT;
        body.peer = peer;
        if (is_connected(s))
                (void) ipc_link_send(s->consensus, IPC_RELAY, 0, rq_bytes_of(packed, rq__relay__pack(&body, packed)),
                                     payload);
}

/* Consensus must not count a copy's marks without knowing its source, so a lost message ends the link. */
void relay_tell_state(store *s, bool withdraws_marks) {
        RQ_CLEANUP(rq_buf_done) rq_buf state = {0};
        uint8_t field[1 + WIRE_VARINT_BYTES_MAX];
        if (!is_connected(s) || s->stream.phase == STREAM_NONE)
                return;
        rq_err r = repairs_describe(s->repairs, &state);
        if (r >= 0 && withdraws_marks)
                r = rq_buf_append(&state, field, (size_t) (wire_put_number(field, WITHDRAWS_MARKS_FIELD, 1) - field));
        if (r >= 0)
                r = ipc_link_send(s->consensus, IPC_REPAIR_STATE, 0, rq_buf_bytes(&state), (rq_bytes) {0});
        if (r < 0)
                ipc_link_close(s->consensus);
}

static void on_change(void *arg) {
        relay_tell_state(arg, false);
        stream_report_soon(arg, true);
}

/* The marks of the previous files would count for the source's lineage, and so could outvote a healthy node. */
static void on_replaced(void *arg, uint64_t number) {
        outcomes_withdraw(arg, number);
        stream_report_soon(arg, true);
}

rq_err relay_on_frame(store *s, const ipc_frame *frame) {
        const ProtobufCMessageDescriptor *descriptor = frame->type == IPC_RELAY ? &rq__relay__descriptor
                                                       : frame->type == IPC_RELAY_PEERS
                                                               ? &rq__relay_peers__descriptor
                                                               : &rq__repaired_copy__descriptor;
        void *body = protobuf_c_message_unpack(descriptor, NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        if (frame->type == IPC_RELAY)
                repairs_on_message(s->repairs, ((const Rq__Relay *) body)->peer, frame->payload);
        else if (frame->type == IPC_RELAY_PEERS)
                repairs_set_peers(s->repairs, RQ_TAKE(body, NULL));
        else
                repairs_confirm(s->repairs, body);
        protobuf_c_message_free_unpacked(body, NULL);
        return RQ_OK;
}

rq_err relay_setup(store *s) {
        const repairs_options options = {
                .loop = rq_service_loop(s->service), .router = s->router, .send = send_to_peer, .objection = objection,
                .replaces_one = replaces_one, .on_change = on_change, .on_replaced = on_replaced, .arg = s,
        };
        return repairs_new(&options, &s->repairs);
}

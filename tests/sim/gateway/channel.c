#include "gateway/channel.h"

#include <stdlib.h>

#include "base/assert.h"
#include "world.h"

enum { DELAY_US = 30, LATE_US = 3000 };

channel_end *channel_peer(const channel_end *end) { return &end->n->channels[end->kind].ends[!end->side]; }

channel_end *channel_end_of(world *w, const event *e) { return &w->nodes[e->node]->channels[e->class_].ends[e->peer]; }

static size_t count_of(const channel_end *end) { return end->inbox.size / sizeof(store_frame *); }
static store_frame **frames_of(const channel_end *end) { return (store_frame **) (void *) end->inbox.data; }

/* Each event takes the first frame, so the order holds whatever the delays are. */
static void plan_read(world *w, const channel_end *end) {
        const bool is_late = !w->healed && world_chance(w, w->gateways.late_frames);
        world_plan(w, DELAY_US + world_random(w, is_late ? LATE_US : DELAY_US),
                   (event) { .type = EVENT_CHANNEL, .node = (uint8_t) end->n->number, .class_ = (uint8_t) end->kind,
                             .peer = (uint8_t) end->side });
}

bool channel_connect(world *w, sim_node *n, channel_kind kind, const rq_uuid *gateway) {
        channel_end *ends = n->channels[kind].ends;
        const bool listens = kind == CHANNEL_STORE ? n->store.up : n->services != NULL;
        if (!listens || ends[SIDE_GATEWAY].is_open || ends[SIDE_SERVICE].is_open)
                return false;
        ends[SIDE_GATEWAY] = (channel_end) { n, kind, SIDE_GATEWAY, true, *gateway, {0}, 0 };
        ends[SIDE_SERVICE] = (channel_end) { n, kind, SIDE_SERVICE, true, {{0}}, {0}, 0 };
        rq_put_u64(ends[SIDE_SERVICE].incarnation.bytes, kind == CHANNEL_STORE ? n->store.incarnation : n->incarnation);
        channel_send(w, &ends[SIDE_GATEWAY], &(ipc_frame) { .type = IPC_HELLO });
        return true;
}

void channel_send(world *w, const channel_end *from, const ipc_frame *frame) {
        channel_end *to = channel_peer(from);
        rq_assert(from->is_open);
        if (!to->is_open)
                return;
        const store_frame *copy = store_frame_new(frame);
        rq_assert(rq_buf_append(&to->inbox, &copy, sizeof(store_frame *)) >= 0);
        plan_read(w, to);
        service_faults_on_frame(w, to->n, frame->type);
}

void channel_write_out(const channel_end *from) { channel_peer(from)->written = count_of(channel_peer(from)); }

static void keep_first(channel_end *end, size_t count) {
        for (size_t i = count; i < count_of(end); i++)
                free(frames_of(end)[i]);
        end->inbox.size = count * sizeof(store_frame *);
}

void channel_close(world *w, channel_end *end, bool is_abrupt) {
        if (!end->is_open)
                return;
        channel_end *peer = channel_peer(end);
        end->is_open = false;
        keep_first(end, 0);
        rq_buf_done(&end->inbox);
        if (!peer->is_open)
                return;
        if (is_abrupt) {
                const size_t count = world_random(w, count_of(peer) + 1);
                keep_first(peer, count > peer->written ? count : peer->written);
        }
        plan_read(w, peer);
}

bool channel_has_unread(const channel_end *end) { return count_of(end) > 0 || !channel_peer(end)->is_open; }

void channel_read(world *w, channel_end *end, channel_taker *take) {
        if (!end->is_open || !channel_has_unread(end))
                return;
        if (count_of(end) == 0) {
                channel_close(w, end, false);
                take(w, end, NULL);
                return;
        }
        store_frame *first = frames_of(end)[0];
        const ipc_frame frame = store_frame_open(first);
        rq_buf_consume(&end->inbox, sizeof(store_frame *));
        end->written -= end->written > 0;
        world_trace(w, (trace_record) { .event = end->side == SIDE_GATEWAY ? TRACE_TO_GATEWAY : TRACE_FROM_GATEWAY,
                                        .node = (uint8_t) end->n->number, .peer = TRACE_NOBODY,
                                        .flag = end->kind == CHANNEL_STORE, .term = frame.type,
                                        .index = frame.request_id,
                                        .count = frame.type == IPC_TURN && frame.payload.size > 0
                                                         ? frame.payload.data[0] : 0 });
        take(w, end, &frame);
        free(first);
}

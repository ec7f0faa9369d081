#include "snapshot/snapshot_out.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "context/origin.h"
#include "log/log_fields.h"
#include "snapshot/snapshot_slots.h"

enum {
        RETRY_US     = 2 * 1000 * 1000,
        PAUSE_S_MAX  = 60,               /* of what a member may ask for beyond that */
        PATIENCE_US  = 60 * 1000 * 1000, /* without a word of the store, or of a member whose log is no longer held */
        OUTAGE_US    = 30 * 60 * 1000 * 1000, /* without a word of a member */
        LOOK_US      = 500 * 1000,
        OFFER_US     = 1000 * 1000,      /* without a reply to an offer: the offer or the reply was lost */
        SILENCE_US   = 5 * 1000 * 1000,  /* likewise while the snapshot runs: another offer asks how far it has got */
        SLOW_BYTE_US = 125,              /* 64 kbit/s: on an intact link, a chunk gets up to this much per byte */
        PACKET_BYTES = 1400,
        MEASURE_US   = 4 * 1000 * 1000,  /* the period in which a transfer's speed is measured */
        SLOW_BYTES   = 4 * 1024 * 1024,  /* fewer in that period: it is slow */
        WINDOW_BYTES_MIN = 2 * PEER_SNAPSHOT_DATA_MAX,
        BODY_BYTES   = 256,
};

typedef enum send_phase {
        SEND_FREE,
        SEND_OPENING,    /* the store makes the image */
        SEND_CONNECTING, /* the connection to the member is being made */
        SEND_OFFERED,    /* the member is to say where to begin */
        SEND_RUNNING,
} send_phase;

typedef struct outgoing {
        send_phase phase;
        raft_id to;
        bool is_replica;
        /* The store's number for it, and that of the first offer. An offer that follows chunks has a higher one, which
         * tells its reply from the replies to those chunks. */
        uint64_t session;
        raft_index min_index;
        bool verified;         /* by the check that allowed it to begin */
        uint64_t heard_us, offered_us;
        peer_snapshot_offer offer;
        rq_buf membership, state;
        uint64_t offset;       /* the member has written everything up to here */
        uint64_t next;         /* the chunks before it were sent */
        uint64_t window_bytes; /* that may be sent beyond offset */
        uint64_t measured_us, measured_offset; /* where the current period began */
        bool is_slow;
} outgoing;

/* A member that has asked for a snapshot, or to which sending one has failed lately. */
typedef struct wish {
        raft_id id;
        bool wanted;
        bool is_slow;          /* its transfer lost its slot */
        raft_index min_index;
        uint64_t after_us;     /* no snapshot is sent before */
        /* The member has got a snapshot, and catches up with what came since. So large may the log
         * get meanwhile. 0: the member needs nothing held. */
        uint64_t held_bytes;
        raft_index match;      /* the member's match index while it catches up, and when that last moved */
        uint64_t moved_us;
} wish;

struct snapshot_sends {
        node_context *node;

        snapshot_source source;
        uint64_t session;
        outgoing sends[SNAPSHOT_SLOTS];
        wish wishes[MEMBERSHIP_COUNT_MAX];
        size_t wish_count;
        /* Of the log when the folder was opened. */
        log_configurations found;
        rq_buf found_members;      /* what those up to driver_members_known() came to; empty: what they say */
        raft_index found_until;    /* where the store was when it came first: up to here that can't change any more */
        bool store_came;
};

/* --- to the store ----------------------------------------------------------- */

static rq_err ask_open(struct snapshot_sends *s, const outgoing *x) {
        uint8_t packed[BODY_BYTES];
        Rq__SnapshotOpen body = RQ__SNAPSHOT_OPEN__INIT;
        body.session = x->session;
        body.min_index = x->min_index;
        body.as_stream = true;
        size_t size = rq__snapshot_open__pack(&body, packed);
        return ipc_link_send(node_store_link(s->node), IPC_SNAPSHOT_OPEN, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

static void tell_store(const struct snapshot_sends *s, ipc_type type, const uint8_t *packed, size_t size) {
        ipc_link *store = node_store_link(s->node);
        if (store != NULL) /* else it has ended everything by itself */
                (void) ipc_link_send(store, type, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

/* Asks the store for more of the image. from UINT64_MAX: the store goes on from where it is. */
static void ask_read(struct snapshot_sends *s, const outgoing *x, uint64_t from) {
        uint8_t packed[BODY_BYTES];
        Rq__SnapshotRead body = RQ__SNAPSHOT_READ__INIT;
        body.session = x->session;
        body.from = from;
        body.until = x->offset + x->window_bytes;
        body.released = x->offset;
        tell_store(s, IPC_SNAPSHOT_READ, packed, rq__snapshot_read__pack(&body, packed));
}

static void ask_close(struct snapshot_sends *s, const outgoing *x) {
        uint8_t packed[BODY_BYTES];
        Rq__SnapshotSession body = RQ__SNAPSHOT_SESSION__INIT;
        body.session = x->session;
        tell_store(s, IPC_SNAPSHOT_CLOSE, packed, rq__snapshot_session__pack(&body, packed));
}

/* --- the list --------------------------------------------------------------- */

/* The place of the snapshot for this member; SNAPSHOT_SLOTS: none is sent to it. */
static size_t place_of(const struct snapshot_sends *s, raft_id id) {
        size_t i = 0;
        while (i < SNAPSHOT_SLOTS && (s->sends[i].phase == SEND_FREE || s->sends[i].to != id))
                i++;
        return i;
}

static outgoing *send_to(struct snapshot_sends *s, raft_id id) {
        const size_t place = place_of(s, id);
        return place < SNAPSHOT_SLOTS ? &s->sends[place] : NULL;
}

static outgoing *send_of(struct snapshot_sends *s, uint64_t session) {
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++)
                if (s->sends[i].phase != SEND_FREE && s->sends[i].session == session)
                        return &s->sends[i];
        return NULL;
}

static const wish *find_wish(const struct snapshot_sends *s, raft_id id) {
        static const wish none = {0};
        for (size_t i = 0; i < s->wish_count; i++)
                if (s->wishes[i].id == id)
                        return &s->wishes[i];
        return &none;
}

/* Valid until the next step. If the list is full of nodes that have left, the last one gives way. */
static wish *wish_of(struct snapshot_sends *s, raft_id id) {
        for (size_t i = 0; i < s->wish_count; i++)
                if (s->wishes[i].id == id)
                        return &s->wishes[i];
        s->wish_count += s->wish_count < MEMBERSHIP_COUNT_MAX;
        s->wishes[s->wish_count - 1] = (wish) { .id = id };
        return &s->wishes[s->wish_count - 1];
}

static bool is_replica(const struct snapshot_sends *s, raft_id id) {
        const member *m = node_find_member(s->node, id);
        return m != NULL && m->stays;
}

/* Ends the sending of a snapshot. retry: it is still needed, but not at once. */
static void end(struct snapshot_sends *s, outgoing *x, bool retry) {
        wish *w = wish_of(s, x->to);
        w->wanted = w->wanted && retry;
        w->after_us = retry ? rq_clock_mono_us() + RETRY_US : 0;
        peers_snapshot_disconnect(s->node->peers, x->to);
        ask_close(s, x);
        rq_buf_done(&x->membership);
        rq_buf_done(&x->state);
        *x = (outgoing) {0};
}

static void give_up(struct snapshot_sends *s, outgoing *x, const char *why) {
        rq_log_event(LOG_WARNING, RQ_MSG_SEED_FAILED,
                     "The snapshot for node \"%s\" was given up at %" PRIu64 " of %" PRIu64 " bytes: %s",
                     node_member_name(s->node, x->to), x->offset, x->offer.bytes, why);
        end(s, x, true);
}

/* How large the log may get while a member catches up: what follows the snapshot is kept until it
 * weighs more than another snapshot would. */
static uint64_t held_bytes(const struct snapshot_sends *s, const outgoing *x) {
        const consensus_config *config = &s->node->o.config;
        const uint64_t with_bytes = config->log_kept_bytes + x->offer.bytes;
        return with_bytes > config->log_held_bytes ? with_bytes : config->log_held_bytes;
}

/* A free slot for this member; NULL: it has to wait. */
static outgoing *take_slot(struct snapshot_sends *s, const member *m, bool is_slow) {
        snapshot_slot slots[SNAPSHOT_SLOTS];
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++) {
                const outgoing *x = &s->sends[i];
                slots[i] = (snapshot_slot) { .is_used = x->phase != SEND_FREE, .is_replica = x->is_replica,
                                             .is_slow = x->is_slow, .offset = x->offset };
        }
        const size_t chosen = snapshot_slots_choose(slots, m->stays, is_slow);
        if (chosen == SNAPSHOT_SLOTS)
                return NULL;
        outgoing *x = &s->sends[chosen];
        if (x->phase != SEND_FREE) {
                rq_log_notice("The snapshot for node \"%s\" is postponed, because node \"%s\" needs its slot",
                              node_member_name(s->node, x->to), m->node_id);
                wish_of(s, x->to)->is_slow = x->is_slow;
                end(s, x, true);
        }
        return x;
}

static void begin(struct snapshot_sends *s, const member *m) {
        const raft_id to = membership_raft_id(&m->disk_uuid);
        const wish w = *find_wish(s, to);
        outgoing *x = take_slot(s, m, w.is_slow);
        if (x == NULL)
                return;
        wish_of(s, to)->held_bytes = 0;
        *x = (outgoing) { .phase = SEND_OPENING,
                          .to = to,
                          .session = ++s->session,
                          .min_index = w.min_index,
                          .is_replica = m->stays,
                          .is_slow = w.is_slow,
                          .window_bytes = WINDOW_BYTES_MIN,
                          .verified = s->source == SOURCE_VERIFIED,
                          .heard_us = rq_clock_mono_us() };
        if (ask_open(s, x) < 0)
                *x = (outgoing) {0};
}

/* --- the step --------------------------------------------------------------- */

bool snapshot_sends_is_needed(const struct snapshot_sends *s, raft_id id) {
        raft_progress_view p;
        return raft_progress_of(node_raft(s->node), id, &p) && (p.state == RAFT_SNAPSHOT || find_wish(s, id)->wanted);
}

void snapshot_sends_set_source(struct snapshot_sends *s, snapshot_source source) { s->source = source; }

static void stop_running(struct snapshot_sends *s, outgoing *x) {
        if (x->phase == SEND_RUNNING)
                x->offer.session = ++s->session;
        x->phase = SEND_CONNECTING;
}

static void send_offer(struct snapshot_sends *s, outgoing *x) {
        const rq_bytes pieces[] = { rq_buf_bytes(&x->membership), rq_buf_bytes(&x->state) };
        stop_running(s, x);
        x->phase = SEND_OFFERED; /* if it can't be sent, it is repeated like a lost one */
        x->offer.term = node_term(s->node);
        x->offered_us = rq_clock_mono_us();
        (void) peers_send_snapshot_offer(s->node->peers, &x->offer, pieces);
}

/* Whether a reply of the member is overdue. Replies come on another connection, which may break by itself. An offer
 * that is repeated arrives after all chunks, so its reply says which of them are really missing. */
static bool is_silent(const struct snapshot_sends *s, const outgoing *x, uint64_t now_us) {
        const uint64_t since_us = x->heard_us > x->offered_us ? x->heard_us : x->offered_us;
        raft_progress_view progress;
        peers_view view;
        if (x->phase < SEND_OFFERED || now_us - since_us <= OFFER_US ||
            !raft_progress_of(node_raft(s->node), x->to, &progress))
                return false;
        uint64_t bytes = x->next > x->offset ? x->next - x->offset : x->membership.size + x->state.size;
        if (bytes > PEER_SNAPSHOT_DATA_MAX)
                bytes = PEER_SNAPSHOT_DATA_MAX;
        /* No packet takes longer than a round trip, so a member on the local network gets no extra time. */
        const uint64_t slowest_us = bytes * SLOW_BYTE_US, by_packets_us = bytes / PACKET_BYTES * progress.round_trip_us,
                       transfer_us = by_packets_us < slowest_us ? by_packets_us : slowest_us;
        const bool is_intact = peers_view_of(s->node->peers, x->to, &view) && view.up && view.since_us <= since_us;
        return now_us - since_us > (x->phase == SEND_OFFERED ? OFFER_US : SILENCE_US) + 2 * progress.round_trip_us +
                                           (is_intact ? transfer_us : 0);
}

static void set_window(outgoing *x, uint64_t bytes) {
        x->window_bytes = bytes < WINDOW_BYTES_MIN             ? WINDOW_BYTES_MIN
                          : bytes > PEER_SNAPSHOT_WINDOW_BYTES ? PEER_SNAPSHOT_WINDOW_BYTES
                                                               : bytes;
}

/* Only what the link carries in one period is queued for it. Other frames may have to wait for that. */
static void measure(outgoing *x, uint64_t now_us) {
        if (x->phase == SEND_OPENING || now_us - x->measured_us < MEASURE_US)
                return;
        const uint64_t bytes = x->offset > x->measured_offset ? x->offset - x->measured_offset : 0;
        x->is_slow = bytes < SLOW_BYTES;
        set_window(x, bytes);
        x->measured_us = now_us;
        x->measured_offset = x->offset;
}

/* An outage is waited out as long as the log continues after the image. */
static uint64_t patience_us(const struct snapshot_sends *s, const outgoing *x) {
        const bool is_useful = x->offer.index >= raft_trail_of(node_raft(s->node))->base_index;
        return x->phase != SEND_OPENING && is_useful ? OUTAGE_US : PATIENCE_US;
}

static void check_running(struct snapshot_sends *s, uint64_t now_us) {
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++) {
                outgoing *x = &s->sends[i];
                if (x->phase == SEND_FREE)
                        continue;
                x->is_replica = is_replica(s, x->to);
                measure(x, now_us);
                if (!snapshot_sends_is_needed(s, x->to))
                        end(s, x, false);
                else if (now_us - x->heard_us > patience_us(s, x))
                        give_up(s, x,
                                x->phase == SEND_OPENING ? "the store doesn't answer" : "the node doesn't answer");
                else if (is_silent(s, x, now_us))
                        send_offer(s, x);
        }
}

static void end_sends(struct snapshot_sends *s, bool retry) {
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++)
                if (s->sends[i].phase != SEND_FREE)
                        end(s, &s->sends[i], retry);
}

static void end_all(struct snapshot_sends *s) {
        end_sends(s, false);
        for (size_t i = 0; i < s->wish_count; i++)
                s->wishes[i].held_bytes = 0;
}

/* Stops holding the log for a member that needs nothing any more that could be dropped, or that
 * doesn't come nearer. */
static void check_catching_up(struct snapshot_sends *s, uint64_t now_us) {
        for (size_t i = 0; i < s->wish_count; i++) {
                wish *w = &s->wishes[i];
                raft_progress_view p;
                if (w->held_bytes == 0)
                        continue;
                if (!raft_progress_of(node_raft(s->node), w->id, &p) ||
                    p.match >= driver_stream(s->node->driver)->checkpoint) {
                        w->held_bytes = 0;
                } else if (p.match > w->match) {
                        w->match = p.match;
                        w->moved_us = now_us;
                } else if (now_us - w->moved_us > OUTAGE_US) {
                        w->held_bytes = 0;
                }
        }
}

/* Forgets the wishes of nodes that aren't members any more, and those that say nothing any more. */
static void forget_wishes(struct snapshot_sends *s, uint64_t now_us) {
        size_t kept = 0;
        for (size_t i = 0; i < s->wish_count; i++) {
                wish *w = &s->wishes[i];
                if (w->after_us <= now_us)
                        w->after_us = 0;
                if (node_find_member(s->node, w->id) != NULL &&
                    (w->after_us != 0 || w->held_bytes != 0 || snapshot_sends_is_needed(s, w->id)))
                        s->wishes[kept++] = *w;
        }
        s->wish_count = kept;
}

/* Whether this leader may send its database. One that isn't that of a majority heals nobody: a
 * member that needs a database gets it from the next leader. */
static bool may_send(const node_context *node) {
        return node_leads(node) && !node->store.out && !node->store.refuted;
}

static void step(void *arg) {
        struct snapshot_sends *s = arg;
        const uint64_t now_us = rq_clock_mono_us();
        if (!may_send(s->node) || s->node->store.damaged) {
                end_all(s);
                return;
        }
        check_running(s, now_us);
        check_catching_up(s, now_us);
        const membership *m = node_members(s->node);
        if (m != NULL)
                forget_wishes(s, now_us);
        /* A snapshot is sent even before an entry of this term is committed: the member that needs
         * it may be needed for that commit. What the store has is committed in any case. */
        const bool able = node_store_link(s->node) != NULL && driver_stream(s->node->driver)->state == STREAM_OPEN &&
                          s->source != SOURCE_WITHHELD;
        for (uint32_t i = 0; able && !node_is_stopping(s->node) && m != NULL && i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (!m->members[i].witness && snapshot_sends_is_needed(s, id) && send_to(s, id) == NULL &&
                    now_us >= find_wish(s, id)->after_us && peers_is_up(s->node->peers, id))
                        begin(s, &m->members[i]);
        }
}

static uint64_t next_deadline_us(const void *arg) {
        const struct snapshot_sends *s = arg;
        bool busy = false;
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++)
                busy |= s->sends[i].phase != SEND_FREE;
        for (size_t i = 0; i < s->wish_count; i++)
                busy |= s->wishes[i].wanted || s->wishes[i].after_us > 0 || s->wishes[i].held_bytes > 0;
        return busy && node_leads(s->node) ? rq_clock_mono_us() + LOOK_US : UINT64_MAX;
}

raft_index snapshot_sends_held(const struct snapshot_sends *s, uint64_t log_bytes, bool for_replicas) {
        raft_index held = UINT64_MAX;
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++) {
                const outgoing *x = &s->sends[i];
                if (x->phase > SEND_OPENING && x->offer.index < held && log_bytes < held_bytes(s, x) &&
                    (for_replicas || !x->is_replica))
                        held = x->offer.index;
        }
        for (size_t i = 0; i < s->wish_count; i++) {
                const wish *w = &s->wishes[i];
                raft_progress_view p;
                if (log_bytes < w->held_bytes && raft_progress_of(node_raft(s->node), w->id, &p) &&
                    p.match < held && (for_replicas || !is_replica(s, w->id)))
                        held = p.match;
        }
        return held;
}

/* --- frames of the store ---------------------------------------------------- */

void snapshot_sends_store_came(struct snapshot_sends *s, raft_index applied) {
        if (!s->store_came)
                s->found_until = applied;
        s->store_came = true;
}

/* Adds the members as the log said them at the start. These count until it is known what is
 * committed by now: until then the store stays where it was, and the driver may remember only a
 * later change, of which the hard state knows that it is committed. */
static bool add_found_membership(const struct snapshot_sends *s, outgoing *x, raft_index index) {
        log_configuration found = log_configurations_at(&s->found, index);
        if (index > s->found_until || found.index == 0)
                return false;
        if (s->found_members.size > 0 && found.index <= driver_members_known(s->node->driver))
                found.body = rq_buf_bytes(&s->found_members);
        x->offer.configuration_index = found.index;
        return rq_buf_append_bytes(&x->membership, found.body) >= 0;
}

/* Adds the members at the image's index: a later change comes with the log. RQ_EAGAIN: the image is
 * older than what this node still remembers. */
static rq_err add_membership(struct snapshot_sends *s, outgoing *x, raft_index index, raft_index *ret_min_index) {
        raft_index at = 0;
        const membership *m = driver_membership_at(s->node->driver, index, &at);
        if (m == NULL && add_found_membership(s, x, index))
                return RQ_OK;
        if (m == NULL) {
                *ret_min_index = at;
                return RQ_EAGAIN;
        }
        if (at == 0) { /* no entry has the members of a recovery before its first leader has appended them */
                (void) driver_membership(s->node->driver, ret_min_index);
                return RQ_EAGAIN;
        }
        x->offer.configuration_index = at;
        return membership_encode(m, &x->membership);
}

static rq_err take_head(struct snapshot_sends *s, outgoing *x, const Rq__SnapshotHead *head, rq_bytes state) {
        if (head->id == NULL || head->id->disk_id.len != RQ_UUID_BYTES)
                return RQ_EPROTO;
        x->offer = (peer_snapshot_offer) {
                .from = s->node->raft_id,
                .to = x->to,
                .session = x->session,
                .index = head->id->index,
                .index_term = head->id->term,
                .digest = head->id->digest,
                .bytes = head->bytes,
                .clock_us = head->clock_us,
                .verified = x->verified,
                .origin = origin_of_copy(s->node),
        };
        memcpy(x->offer.disk_id.bytes, head->id->disk_id.data, RQ_UUID_BYTES);
        x->heard_us = x->measured_us = rq_clock_mono_us();
        raft_index min_index = 0;
        rq_err r = add_membership(s, x, x->offer.index, &min_index);
        if (r == RQ_EAGAIN) {
                wish_of(s, x->to)->min_index = min_index;
                end(s, x, true);
                return RQ_OK;
        }
        if (r >= 0)
                r = rq_buf_append_bytes(&x->state, state);
        if (r >= 0)
                r = peers_snapshot_connect(s->node->peers, x->to);
        if (r < 0) {
                give_up(s, x, rq_err_text(r));
                return RQ_OK;
        }
        x->offer.membership_bytes = (uint32_t) x->membership.size;
        x->phase = SEND_CONNECTING;
        rq_log_notice("Sending a snapshot to node \"%s\": index %" PRIu64 ", %" PRIu64 " bytes",
                      node_member_name(s->node, x->to), x->offer.index, x->offer.bytes);
        return RQ_OK;
}

rq_err snapshot_sends_on_head(struct snapshot_sends *s, const ipc_frame *frame) {
        Rq__SnapshotHead *head = rq__snapshot_head__unpack(NULL, frame->body.size, frame->body.data);
        if (head == NULL)
                return RQ_EPROTO;
        outgoing *x = send_of(s, head->session);
        rq_err r = x != NULL && x->phase == SEND_OPENING ? take_head(s, x, head, frame->payload) : RQ_OK;
        rq__snapshot_head__free_unpacked(head, NULL);
        return r;
}

rq_err snapshot_sends_on_chunk(struct snapshot_sends *s, const ipc_frame *frame) {
        Rq__SnapshotChunk *m = rq__snapshot_chunk__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        outgoing *x = send_of(s, m->session);
        /* The store may have made some before it was told where to continue. */
        if (x != NULL && x->phase == SEND_RUNNING && m->offset == x->next) {
                const peer_snapshot_chunk chunk = {
                        .from = s->node->raft_id,
                        .to = x->to,
                        .session = x->offer.session,
                        .offset = m->offset,
                        .raw_bytes = m->raw_bytes,
                        .crc = m->crc,
                        .packed = m->packed != 0,
                };
                /* A chunk is lost with its connection. Another offer follows when there is a new
                 * one. */
                (void) peers_send_snapshot_chunk(s->node->peers, &chunk, frame->payload);
                x->next += m->raw_bytes;
        }
        rq__snapshot_chunk__free_unpacked(m, NULL);
        return RQ_OK;
}

rq_err snapshot_sends_on_failed(struct snapshot_sends *s, const ipc_frame *frame) {
        Rq__SnapshotFailed *m = rq__snapshot_failed__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        outgoing *x = send_of(s, m->session);
        if (x != NULL)
                give_up(s, x, m->text);
        rq__snapshot_failed__free_unpacked(m, NULL);
        return RQ_OK;
}

void snapshot_sends_store_gone(struct snapshot_sends *s) { end_sends(s, true); }

/* --- frames of the members -------------------------------------------------- */

void snapshot_sends_on_link(struct snapshot_sends *s, raft_id id, bool up) {
        outgoing *x = send_to(s, id);
        if (x == NULL || x->phase == SEND_OPENING)
                return;
        stop_running(s, x);
        if (up)
                send_offer(s, x);
}

static void take_progress(struct snapshot_sends *s, outgoing *x, const peer_snapshot_reply *reply) {
        if (x->phase == SEND_OFFERED && reply->session == x->offer.session) {
                x->phase = SEND_RUNNING;
                x->offset = reply->offset;
                x->next = reply->next;
                ask_read(s, x, x->next);
        } else if (reply->offset >= x->offset) {
                if (!x->is_slow)
                        set_window(x, x->window_bytes + reply->offset - x->offset);
                x->offset = reply->offset;
                if (x->phase == SEND_RUNNING)
                        ask_read(s, x, UINT64_MAX);
        }
}

void snapshot_sends_on_reply(struct snapshot_sends *s, const peer_snapshot_reply *reply) {
        if (reply->phase == PEER_SNAPSHOT_DONE &&
            membership_is_witness(node_members(s->node), reply->from)) { /* of a position */
                driver_snapshot_done(s->node->driver, reply->from, reply->index);
                node_wake(s->node);
                return;
        }
        outgoing *x = send_to(s, reply->from);
        if (x == NULL || x->phase < SEND_OFFERED || reply->session < x->session || reply->session > x->offer.session)
                return;
        x->heard_us = rq_clock_mono_us();
        wish *w = wish_of(s, x->to);
        switch (reply->phase) {
        case PEER_SNAPSHOT_STAGING:
                take_progress(s, x, reply);
                break;
        case PEER_SNAPSHOT_DONE:
                rq_log_notice("Node \"%s\" has the snapshot of index %" PRIu64, node_member_name(s->node, x->to),
                              reply->index);
                driver_snapshot_done(s->node->driver, x->to, reply->index);
                w->wanted = w->is_slow = false;
                w->held_bytes = held_bytes(s, x);
                w->match = 0;
                w->moved_us = x->heard_us;
                end(s, x, false);
                break;
        case PEER_SNAPSHOT_FAILED:
                give_up(s, x, "the node could not take it, see its journal");
                w->after_us += (reply->next < PAUSE_S_MAX ? reply->next : PAUSE_S_MAX) * 1000000;
                break;
        }
        node_wake(s->node);
}

void snapshot_sends_on_wanted(struct snapshot_sends *s, const peer_snapshot_wanted *wanted) {
        if (!node_leads(s->node))
                return;
        /* The member's log may reach min_index already, and this node's store may get there only with the member's
         * acknowledgements. So the log is probed there. If the probe is rejected, the log needs the snapshot too. */
        driver_snapshot_done(s->node->driver, wanted->from, wanted->min_index);
        node_wake(s->node);
        if (send_to(s, wanted->from) != NULL)
                return;
        wish *w = wish_of(s, wanted->from);
        /* The member asks again and again. It doesn't know that an image must be newer for this
         * node's own reasons: see add_membership(). */
        if (!w->wanted || wanted->min_index > w->min_index)
                w->min_index = wanted->min_index;
        w->wanted = true;
}

bool snapshot_sends_view(const struct snapshot_sends *s, raft_id id, uint64_t *ret_offset, uint64_t *ret_bytes) {
        const size_t place = place_of(s, id);
        if (place == SNAPSHOT_SLOTS)
                return false;
        *ret_offset = s->sends[place].offset;
        *ret_bytes = s->sends[place].offer.bytes;
        return true;
}

void snapshot_sends_open(struct snapshot_sends *s, log_configurations *take_found, rq_buf *take_members) {
        s->found = RQ_TAKE(*take_found, (log_configurations) {0});
        s->found_members = RQ_TAKE(*take_members, (rq_buf) {0});
}

void snapshot_sends_close(struct snapshot_sends *s) {
        log_configurations_done(&s->found);
        rq_buf_done(&s->found_members);
        s->found_until = 0;
        s->store_came = false;
}

rq_err snapshot_sends_init(struct snapshot_sends *s, node_context *node) {
        s->node = node;
        rq_random_bytes(&s->session, sizeof s->session);
        s->session >>= 16; /* another run has other numbers, and there is room to count */
        return RQ_OK;
}

static void release(void *arg) {
        struct snapshot_sends *s = arg;
        snapshot_sends_close(s);
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++) {
                rq_buf_done(&s->sends[i].membership);
                rq_buf_done(&s->sends[i].state);
        }
}

const part snapshot_sends_part = {
        .size = sizeof(struct snapshot_sends), .step = step, .deadline_us = next_deadline_us, .done = release,
};

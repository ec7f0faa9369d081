#include "snapshot/snapshot_in.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "context/origin.h"
#include "core/outcomes.h"
#include "log/log_fields.h"
#include "snapshot/rebase.h"
#include "snapshot/reseed.h"
#include "snapshot/snapshot_verdict.h"

enum {
        ASK_US       = 1000 * 1000,      /* between two questions for a snapshot */
        SILENCE_US   = 5 * 1000 * 1000,  /* without a chunk: its sender may have forgotten it, so it is asked for */
        PATIENCE_US  = 90 * 1000 * 1000, /* without a chunk: another sender may begin */
        HAND_OVER_US = 30 * 1000 * 1000, /* between two attempts of a leader with a damaged database */
        BODY_BYTES   = 256,
};

typedef enum receipt_phase {
        RECEIPT_NONE,
        RECEIPT_STAGING,
        RECEIPT_COMMITTING, /* the store makes it the database */
} receipt_phase;

struct snapshot_receipt {
        node_context *node;
        struct snapshot_sends *snapshot_sends;

        receipt_phase phase;
        peer_snapshot_offer offer;
        rq_buf membership, state;
        uint64_t session;        /* this node's number for the exchange with its store */
        uint64_t offset, heard_us, asked_us, handed_over_us;
        raft_id offered;          /* the member that was offered leadership last; 0: none */
        rq_task rebase;
        bool rebase_wanted;
        base_file base;          /* rebase.h: written, and not decided yet; empty: none */
        bool is_origin_due;      /* a snapshot was installed, and the store's FETCH for it hasn't come yet */
        uint32_t origin;         /* of that snapshot */
};

/* --- to the store ----------------------------------------------------------- */

static bool is_misfit(const struct snapshot_receipt *s) {
        return driver_stream(s->node->driver)->state == STREAM_MISFIT;
}
/* Whether the store needs a snapshot, wherever it is in the log. */
static bool needs_any(const struct snapshot_receipt *s) { return is_misfit(s) || s->node->store.damaged; }

static void send_begin(struct snapshot_receipt *s) {
        uint8_t packed[BODY_BYTES];
        Rq__InstallBegin body = RQ__INSTALL_BEGIN__INIT;
        Rq__ImageId id = RQ__IMAGE_ID__INIT;
        if (node_store_link(s->node) == NULL)
                return; /* sent when the store is back */
        id.disk_id = (ProtobufCBinaryData) { .data = s->offer.disk_id.bytes, .len = RQ_UUID_BYTES };
        id.index = s->offer.index;
        id.term = s->offer.index_term;
        id.digest = s->offer.digest;
        body.session = s->session;
        body.id = &id;
        body.bytes = s->offer.bytes;
        body.forward_only = !needs_any(s);
        size_t size = rq__install_begin__pack(&body, packed);
        (void) ipc_link_send(node_store_link(s->node), IPC_INSTALL_BEGIN, 0, rq_bytes_of(packed, size),
                             rq_buf_bytes(&s->state));
}

static void send_commit(struct snapshot_receipt *s) {
        uint8_t packed[BODY_BYTES];
        Rq__SnapshotSession body = RQ__SNAPSHOT_SESSION__INIT;
        body.session = s->session;
        size_t size = rq__snapshot_session__pack(&body, packed);
        if (node_store_link(s->node) != NULL)
                (void) ipc_link_send(node_store_link(s->node), IPC_INSTALL_COMMIT, 0, rq_bytes_of(packed, size),
                                     (rq_bytes) {0});
}

/* --- to the sender ---------------------------------------------------------- */

static void reply(struct snapshot_receipt *s, const peer_snapshot_offer *offer, peer_snapshot_phase phase,
                  uint64_t offset, uint64_t next) {
        const peer_snapshot_reply r = {
                .from = s->node->raft_id,
                .to = offer->from,
                .term = node_term(s->node),
                .session = offer->session,
                .phase = phase,
                .offset = offset,
                .next = next,
                .index = phase == PEER_SNAPSHOT_DONE ? offer->index : 0,
        };
        (void) peers_send_snapshot_reply(s->node->peers, &r);
}

static void ask_for_one(struct snapshot_receipt *s, raft_id leader) {
        const raft *r = node_raft(s->node);
        const raft_index base = raft_trail_of(r)->base_index, store = is_misfit(s)
                                                                              ? s->node->store.last_fetch.wanted
                                                                              : driver_stream(s->node->driver)->applied;
        const peer_snapshot_wanted wanted = {
                .from = s->node->raft_id,
                .to = leader,
                .term = raft_term_of(r),
                .min_index = store > base ? store : base,
        };
        (void) peers_send_snapshot_wanted(s->node->peers, &wanted);
}

/* --- an offer --------------------------------------------------------------- */

static void forget(struct snapshot_receipt *s) {
        rq_buf_done(&s->membership);
        rq_buf_done(&s->state);
        s->phase = RECEIPT_NONE;
}

/* Whether the log has the snapshot's last entry, and so what the store needs behind it. */
static bool log_has(const struct snapshot_receipt *s, raft_index index, raft_term term) {
        const raft_trail *trail = raft_trail_of(node_raft(s->node));
        return index >= trail->base_index && index <= trail->last && raft_trail_term_at(trail, index) == term;
}

static snapshot_verdict judge(const struct snapshot_receipt *s, const peer_snapshot_offer *offer,
                              snapshot_stage stage) {
        const stream *store = driver_stream(s->node->driver);
        const snapshot_facts facts = {
                .index = offer->index,
                .commit = raft_commit_of(node_raft(s->node)),
                .has = log_has(s, offer->index, offer->index_term),
                .misfit = needs_any(s),
                .open = store->state == STREAM_OPEN,
        };
        return snapshot_judge(&facts, stage);
}

static raft_index base_index_of(const struct snapshot_receipt *s) {
        return raft_trail_of(node_raft(s->node))->base_index;
}

/* Tells the sender where to continue with appends: after the snapshot, or after the log's base if that is later. */
static void reply_not_needed(struct snapshot_receipt *s, const peer_snapshot_offer *offer) {
        peer_snapshot_offer own = *offer;
        if (own.index < base_index_of(s))
                own.index = base_index_of(s);
        reply(s, &own, PEER_SNAPSHOT_DONE, 0, 0);
}

/* Whether the log of this witness is to begin anew behind the position. If not, the sender is told where to go on. */
static bool needs_position(struct snapshot_receipt *s, const peer_snapshot_offer *offer) {
        if (!log_has(s, offer->index, offer->index_term) && offer->index > raft_commit_of(node_raft(s->node)))
                return true;
        reply_not_needed(s, offer);
        return false;
}

/* A witness has no store to wait for. */
static void take_position(struct snapshot_receipt *s, const peer_snapshot_offer *offer, rq_bytes members) {
        if (!needs_position(s, offer))
                return;
        base_file_done(&s->base);
        s->base = (base_file) {
                .index = offer->index, .term = offer->index_term, .clock_us = offer->clock_us,
                .database_id = s->node->identity.database_id, .configuration_index = offer->configuration_index,
        };
        if (rq_buf_append_bytes(&s->base.configuration, members) < 0)
                return;
        s->offer = *offer;
        s->phase = RECEIPT_COMMITTING;
        s->rebase_wanted = true;
        rq_task_post(&s->rebase);
}

rq_err snapshot_receipt_on_offer(struct snapshot_receipt *s, const peer_snapshot_offer *offer, rq_bytes payload) {
        membership members;
        const rq_bytes encoded = rq_bytes_of(payload.data, offer->membership_bytes);
        if (membership_decode(encoded, &members) < 0 || s->node->o.config.witness != (offer->bytes == 0))
                return RQ_EPROTO;
        if (!node_is_running(s->node) || s->phase == RECEIPT_COMMITTING || s->rebase_wanted ||
            offer->term < node_term(s->node) || node_leads(s->node))
                return RQ_OK; /* the offer counts as lost, and comes again */
        if (s->node->o.config.witness) {
                take_position(s, offer, encoded);
                return RQ_OK;
        }
        const snapshot_verdict verdict = judge(s, offer, SNAPSHOT_OFFERED);
        /* An earlier leader's snapshot may have been newer. If this leader needs this node to commit, it never gets
         * a newer one, so it has to send entries. */
        if (verdict == SNAPSHOT_NOT_NEEDED || (offer->index < base_index_of(s) && !needs_any(s))) {
                reply_not_needed(s, offer);
                return RQ_OK;
        }
        if (verdict == SNAPSHOT_OF_NO_USE) {
                reply(s, offer, PEER_SNAPSHOT_FAILED, 0, 0);
                return RQ_OK;
        }
        forget(s);
        rq_err r = rq_buf_append_bytes(&s->membership, encoded);
        if (r >= 0)
                r = rq_buf_append(&s->state, payload.data + encoded.size, payload.size - encoded.size);
        if (r < 0)
                return RQ_OK;
        s->offer = *offer;
        s->phase = RECEIPT_STAGING;
        s->session++;
        s->offset = 0;
        s->heard_us = rq_clock_mono_us();
        rq_log_notice("Receiving a snapshot: index %" PRIu64 ", %" PRIu64 " bytes", offer->index, offer->bytes);
        send_begin(s);
        return RQ_OK;
}

void snapshot_receipt_on_chunk(struct snapshot_receipt *s, const peer_snapshot_chunk *chunk, rq_bytes data) {
        uint8_t packed[BODY_BYTES];
        Rq__SnapshotChunk body = RQ__SNAPSHOT_CHUNK__INIT;
        if (s->phase != RECEIPT_STAGING || chunk->from != s->offer.from || chunk->session != s->offer.session ||
            node_store_link(s->node) == NULL)
                return;
        s->heard_us = rq_clock_mono_us();
        body.session = s->session;
        body.offset = chunk->offset;
        body.raw_bytes = chunk->raw_bytes;
        body.crc = chunk->crc;
        body.packed = chunk->packed;
        size_t size = rq__snapshot_chunk__pack(&body, packed);
        (void) ipc_link_send(node_store_link(s->node), IPC_INSTALL_CHUNK, 0, rq_bytes_of(packed, size), data);
}

/* --- what the store says ---------------------------------------------------- */

/* Writes down where the log would go on. This is on disk before the store gives its database up. */
static rq_err write_base(struct snapshot_receipt *s) {
        base_file base = {
                .index = s->offer.index, .term = s->offer.index_term, .clock_us = s->offer.clock_us,
                .database_id = s->node->identity.database_id, .configuration_index = s->offer.configuration_index,
        };
        rq_err r = rq_buf_append_bytes(&base.configuration, rq_buf_bytes(&s->membership));
        if (r >= 0)
                r = base_file_store(s->node->o.io, s->node->o.dir_fd, &base);
        if (r < 0) {
                base_file_done(&base);
                return rq_log_error(r, "Cannot write %s/" BASE_FILE_NAME, s->node->o.dir_path);
        }
        base_file_done(&s->base);
        s->base = base;
        return RQ_OK;
}

static void on_staged(struct snapshot_receipt *s) {
        /* The snapshot took its time. This node may have got ahead of it, by another leader's
         * appends. */
        const snapshot_verdict verdict = judge(s, &s->offer, SNAPSHOT_STAGED);
        if (verdict != SNAPSHOT_WELCOME) {
                rq_log_notice("The snapshot at index %" PRIu64 " isn't installed: this node has got as far by itself",
                              s->offer.index);
                reply(s, &s->offer, verdict == SNAPSHOT_NOT_NEEDED ? PEER_SNAPSHOT_DONE : PEER_SNAPSHOT_FAILED, 0, 0);
                forget(s);
                return;
        }
        /* After a crash during the installation, nobody knows which of the two databases the store has. */
        if ((!s->offer.verified && origin_set(s->node, ORIGIN_UNKNOWN) < 0) || write_base(s) < 0) {
                reply(s, &s->offer, PEER_SNAPSHOT_FAILED, 0, 0);
                forget(s);
                return;
        }
        s->phase = RECEIPT_COMMITTING;
        send_commit(s);
}

static void log_seeded(const struct snapshot_receipt *s) {
        char index[64], peer[MEMBERSHIP_ADDRESS_MAX + 32];
        const member *m = node_find_member(s->node, s->offer.from);
        const char *fields[] = {
                RQ_MSG_SEEDED, rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, s->offer.index),
                rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, m != NULL ? m->raft_addr : ""), NULL,
        };
        rq_log_write(LOG_NOTICE, fields, "Seeded with the database of node \"%s\", at index %" PRIu64,
                     m != NULL ? m->node_id : "?", s->offer.index);
}

static uint32_t origin_of_offer(const struct snapshot_receipt *s) {
        if (s->offer.verified)
                return ORIGIN_NONE;
        if (s->offer.origin != ORIGIN_NONE)
                return s->offer.origin;
        const member *sender = node_find_member(s->node, s->offer.from);
        return sender != NULL ? outcomes_origin_of(sender->node_id) : ORIGIN_UNKNOWN;
}

/* The store is durable at the snapshot. If the log fits, it goes on behind the snapshot. Otherwise
 * the log begins anew, unless it has committed entries beyond the snapshot by now. */
static void on_done(struct snapshot_receipt *s) {
        log_seeded(s);
        s->origin = origin_of_offer(s);
        s->is_origin_due = true;
        switch (judge(s, &s->offer, SNAPSHOT_INSTALLED)) {
        case SNAPSHOT_NOT_NEEDED:
                reply(s, &s->offer, PEER_SNAPSHOT_DONE, 0, 0);
                forget(s);
                break;
        case SNAPSHOT_OF_NO_USE:
                rq_log_warning("The log is ahead of the snapshot at index %" PRIu64
                               " and stays as it is: the store needs a newer one",
                               s->offer.index);
                reply(s, &s->offer, PEER_SNAPSHOT_FAILED, 0, 0);
                forget(s);
                break;
        case SNAPSHOT_WELCOME:
                s->rebase_wanted = true;
                rq_task_post(&s->rebase);
                break;
        }
}

rq_err snapshot_receipt_on_state(struct snapshot_receipt *s, const ipc_frame *frame) {
        Rq__InstallState *m = rq__install_state__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        const bool ours = s->phase != RECEIPT_NONE && m->session == s->session;
        if (ours && m->phase == RQ__INSTALL_STATE__PHASE__STAGING && s->phase == RECEIPT_STAGING) {
                s->offset = m->offset;
                reply(s, &s->offer, PEER_SNAPSHOT_STAGING, m->offset, m->next);
        } else if (ours && m->phase == RQ__INSTALL_STATE__PHASE__STAGED && s->phase == RECEIPT_STAGING) {
                s->offset = m->offset;
                on_staged(s);
        } else if (ours && m->phase == RQ__INSTALL_STATE__PHASE__FAILED) {
                rq_log_event(LOG_WARNING, RQ_MSG_SEED_FAILED, "The snapshot cannot be installed: %s", m->text);
                reply(s, &s->offer, PEER_SNAPSHOT_FAILED, 0, m->pause_s);
                forget(s);
        } else if (ours && m->phase == RQ__INSTALL_STATE__PHASE__DONE && s->phase == RECEIPT_COMMITTING) {
                on_done(s);
        }
        rq__install_state__free_unpacked(m, NULL);
        return RQ_OK;
}

/* The store is gone. What it has staged is gone with it, or has become its database: its next FETCH
 * tells. */
void snapshot_receipt_store_gone(struct snapshot_receipt *s) {
        if (s->phase == RECEIPT_NONE || s->rebase_wanted)
                return;
        reply(s, &s->offer, PEER_SNAPSHOT_FAILED, 0, 0);
        forget(s);
}

/* --- the log follows -------------------------------------------------------- */

/* Whether the log can't go on behind the base, and has nothing committed there that it would lose. */
static bool log_lacks_base(const struct snapshot_receipt *s) {
        return !log_has(s, s->base.index, s->base.term) && s->base.index > raft_commit_of(node_raft(s->node));
}

/* The log continues as it is. With the file, a forced recovery would take the snapshot for an unfinished one. */
static void remove_needless_base(struct snapshot_receipt *s) {
        if (s->base.configuration.size == 0 || s->phase != RECEIPT_NONE || log_lacks_base(s))
                return;
        const rq_err r = base_file_remove(s->node->o.io, s->node->o.dir_fd);
        if (r < 0) /* the next FETCH tries again */
                (void) rq_log_error(r, "Cannot delete %s/" BASE_FILE_NAME, s->node->o.dir_path);
        else
                base_file_done(&s->base);
}

bool snapshot_receipt_on_fetch(struct snapshot_receipt *s, raft_index applied, raft_term term) {
        const base_file *base = &s->base;
        /* Until this FETCH, the marks of the previous database were in use, and must not get the new one's origin. */
        if (RQ_TAKE(s->is_origin_due, false))
                (void) origin_set(s->node, s->origin); /* on failure, a comparison has to verify the database */
        if (s->rebase_wanted)
                return true;
        if (s->phase == RECEIPT_STAGING)
                send_begin(s); /* the store wasn't there, or has lost the snapshot */
        snapshot_sends_store_came(s->snapshot_sends, log_has(s, applied, term) ? applied : 0);
        remove_needless_base(s);
        if (base->configuration.size == 0 || base->index != applied || base->term != term || !log_lacks_base(s))
                return false;
        s->rebase_wanted = true;
        rq_task_post(&s->rebase);
        return true;
}

rq_err snapshot_receipt_finish_rebase(struct snapshot_receipt *s, const rq_uuid *disk_uuid) {
        const consensus_options *o = &s->node->o;
        base_file_done(&s->base);
        return rebase_finish(o->io, o->dir_fd, o->dir_path, disk_uuid, o->config.segment_bytes, &s->base);
}

const base_file *snapshot_receipt_base(const struct snapshot_receipt *s) { return &s->base; }

/* Opens everything of the folder anew, as at a start. Whoever waits for an answer gets one first.
 *
 * Appends may have come since this was planned, and the leader may count on them. Then the log stays as it is. The
 * folder is opened anew all the same, so that the store asks again. */
static void on_rebase(void *arg) {
        struct snapshot_receipt *s = arg;
        const bool told = s->phase == RECEIPT_COMMITTING;
        const peer_snapshot_offer offer = s->offer;
        s->rebase_wanted = false;
        forget(s);
        if (s->node->o.config.witness && !needs_position(s, &offer)) /* appends have come meanwhile */
                return;
        const bool anew = log_lacks_base(s);
        rq_err r = RQ_OK;
        s->node->reopener.close(
                s->node->reopener.arg,
                "this node was brought up to date by a snapshot; the write may or may not have happened");
        if (anew)
                r = rebase_now(s->node->o.io, s->node->o.dir_fd, s->node->o.dir_path, &s->node->identity.disk_uuid,
                               &s->base, s->node->o.config.segment_bytes);
        base_file_done(&s->base);
        s->node->reopener.open(s->node->reopener.arg); /* logs what is wrong if it fails */
        if (r >= 0 && told && s->node->driver != NULL)
                reply(s, &offer, anew ? PEER_SNAPSHOT_DONE : PEER_SNAPSHOT_FAILED, 0, 0);
}

/* --- the step --------------------------------------------------------------- */

/* Opens the stream of a log that fits the store again. A log that began anew (its folder was set
 * aside, and the node has joined again) may have got as far as the store is: then no snapshot has
 * to be sent. */
static void fit_again(struct snapshot_receipt *s) {
        const stream_fetch *fetch = &s->node->store.last_fetch;
        if (!is_misfit(s) || s->phase != RECEIPT_NONE || s->rebase_wanted || fetch->from < 2 ||
            fetch->wanted >= fetch->from || fetch->from - 1 > raft_commit_of(node_raft(s->node)) ||
            !log_has(s, fetch->from - 1, fetch->applied_term))
                return;
        const rq_uuid stream_id = rq_uuid_random();
        if (driver_fetch(s->node->driver, fetch, &stream_id) < 0)
                return;
        rq_log_notice("The log has got as far as the store: entry %" PRIu64 " is in both", fetch->from - 1);
        s->node->state_dirty = true;
        node_wake(s->node);
}

/* The voter to offer leadership to: the next one that is up, in the order of the members. 0: none
 * is up. This node doesn't know whose store fits. Without an order, two nodes whose stores don't
 * fit would hand leadership to each other for ever. */
static raft_id next_voter(struct snapshot_receipt *s) {
        const membership *m = node_members(s->node);
        raft_id first = 0, next = 0;
        bool is_behind = false;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                peers_view view;
                if (!m->members[i].voter || m->members[i].witness || id == s->node->raft_id ||
                    !peers_view_of(s->node->peers, id, &view) || !view.up)
                        continue;
                first = first != 0 ? first : id;
                next = next == 0 && is_behind ? id : next;
                is_behind |= id == s->offered;
        }
        s->offered = next != 0 ? next : first;
        return s->offered;
}

/* Only a leader sends snapshots. This one still serves its other databases, and all voters may have damaged ones, so
 * leadership moves seldom. */
static void hand_over_for_repair(struct snapshot_receipt *s, uint64_t now_us) {
        if (s->handed_over_us != 0 && now_us - s->handed_over_us < HAND_OVER_US)
                return;
        const raft_id to = next_voter(s);
        if (to != 0 && driver_transfer(s->node->driver, to) >= 0)
                s->handed_over_us = now_us;
}

static void step(void *arg) {
        struct snapshot_receipt *s = arg;
        fit_again(s);
        const raft *r = node_raft(s->node);
        const uint64_t now_us = rq_clock_mono_us();
        /* Its sender leads no more, if this node does. */
        if (s->phase == RECEIPT_STAGING && (raft_role_of(r) == RAFT_LEADER || now_us - s->heard_us > PATIENCE_US))
                forget(s);
        if (node_is_unformed(s->node) || !needs_any(s) || now_us - s->asked_us < ASK_US)
                return;
        s->asked_us = now_us;
        const bool is_silent = s->phase == RECEIPT_STAGING && now_us - s->heard_us > SILENCE_US;
        if (node_is_stopping(s->node) || driver_stream(s->node->driver)->foreign ||
            (s->phase != RECEIPT_NONE && !is_silent) || s->rebase_wanted)
                return;
        if (raft_role_of(r) == RAFT_LEADER && !is_misfit(s)) {
                hand_over_for_repair(s, now_us);
        } else if (raft_role_of(r) == RAFT_LEADER) {
                if (raft_transfer_is_under_way(r))
                        return; /* the voter that comes next would else be passed over each time */
                const raft_id to = next_voter(s);
                if (driver_transfer(s->node->driver, to) == RQ_EINVAL &&
                    to == 0) /* another one's store fits; there is no other voter */
                        reseed_make_voter(s->node, 0);
        } else if (raft_leader_of(r) != 0) {
                ask_for_one(s, raft_leader_of(r));
        }
}

static uint64_t next_deadline_us(const void *arg) {
        const struct snapshot_receipt *s = arg;
        if (needs_any(s) && !node_is_unformed(s->node))
                return s->asked_us + ASK_US;
        return s->phase != RECEIPT_NONE ? s->heard_us + PATIENCE_US : UINT64_MAX;
}

raft_index snapshot_receipt_limit_checkpoint(const struct snapshot_receipt *s, raft_index checkpoint) {
        return s->phase != RECEIPT_NONE && s->offer.index < checkpoint ? s->offer.index : checkpoint;
}

bool snapshot_receipt_is_installing(const struct snapshot_receipt *s) {
        return s->phase == RECEIPT_COMMITTING || s->is_origin_due;
}

const char *snapshot_receipt_view(const struct snapshot_receipt *s, uint64_t *ret_offset, uint64_t *ret_bytes) {
        static const char *const texts[] = { "", "receiving", "installing" };
        *ret_offset = s->offset;
        *ret_bytes = s->offer.bytes;
        return texts[s->phase];
}

rq_err snapshot_receipt_init(struct snapshot_receipt *s, node_context *node, struct snapshot_sends *snapshot_sends) {
        s->node = node;
        s->snapshot_sends = snapshot_sends;
        return rq_task_init(&s->rebase, node->o.loop, on_rebase, s);
}

static void release(void *arg) {
        struct snapshot_receipt *s = arg;
        rq_task_done(&s->rebase);
        forget(s);
        base_file_done(&s->base);
}

const part snapshot_receipt_part = {
        .size = sizeof(struct snapshot_receipt), .step = step, .deadline_us = next_deadline_us, .done = release,
};

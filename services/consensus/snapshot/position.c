#include "snapshot/position.h"

#include <fcntl.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/log_release.h"
#include "io/log_segment.h"
#include "peer/peer_seal.h"

enum {
        OFFER_US = 200 * 1000,       /* from one offer to the next: it or its answer may be lost */
        LARGE_US = 10 * 1000 * 1000, /* that the full voters have for a large entry. Then the witness gets it */
};

typedef struct place {
        raft_index index;
        raft_term term;
        uint64_t clock_us;
} place;

struct positions {
        node_context *node;

        uint64_t next_us;
        place large;          /* the large entry that was noted last, ... */
        raft_term large_term; /* ... in this term of this leader, ... */
        uint64_t large_us;    /* ... at this time */
};

static void offer(node_context *node, raft_id to, const place *at, const membership *members,
                  raft_index members_index) {
        RQ_CLEANUP(rq_buf_done) rq_buf encoded = {0};
        if (peer_seal_membership(members, &encoded) < 0)
                return;
        const peer_snapshot_offer said = {
                .from = node->raft_id, .to = to, .term = node_term(node), .session = 1,
                .index = at->index, .index_term = at->term, .clock_us = at->clock_us,
                .configuration_index = members_index, .membership_bytes = (uint32_t) encoded.size,
        };
        (void) peers_send_position(node->peers, &said, rq_buf_bytes(&encoded));
}

static bool is_due(struct positions *pos) {
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us < pos->next_us)
                return false;
        pos->next_us = now_us + OFFER_US;
        return true;
}

/* The log of a restored folder begins without members. So the place is the last entry with members that all full voters
 * have. clock_us is that of an earlier entry, which is enough: the entry that makes the witness a voter comes later. */
static void offer_members(node_context *node, raft_id to, uint64_t clock_us) {
        raft_index index = 0;
        const membership *members = driver_membership_at(node->driver, log_release_of_full_voters(node), &index);
        const raft_trail *trail = raft_trail_of(node_raft(node));
        if (members == NULL || index <= trail->base_index)
                return;
        const place at = { index, raft_trail_term_at(trail, index), clock_us };
        offer(node, to, &at, members, index);
}

/* Offers the place where this leader's log begins. The header of its oldest segment has all of it. */
static void offer_base(node_context *node, raft_id to) {
        const log_io *io = node->o.io;
        const raft_trail *trail = raft_trail_of(node_raft(node));
        char name[SEGMENT_NAME_BYTES];
        uint8_t block[SEGMENT_HEADER_MAX];
        segment_header header;
        membership members;
        size_t size;
        RQ_CLEANUP(rq_closep) int fd =
                io->open(io->arg, node->o.dir_fd, segment_name(trail->base_index + 1, name), O_RDONLY);
        if (fd < 0)
                return;
        const rq_err r = log_io_read(io, fd, block, sizeof block, 0, &size);
        if (r < 0 || segment_header_decode(rq_bytes_of(block, size), &header) < 0 ||
            header.previous_index != trail->base_index || header.previous_term != trail->base_term)
                return; /* it is being dropped just now */
        if (membership_decode(header.configuration.body, &members) < 0) {
                offer_members(node, to, header.clock_us);
                return;
        }
        const place at = { header.previous_index, header.previous_term, header.clock_us };
        offer(node, to, &at, &members, header.configuration.index);
}

static void step(void *arg) {
        struct positions *pos = arg;
        const raft *r = node_raft(pos->node);
        const membership *m = raft_role_of(r) == RAFT_LEADER ? node_members(pos->node) : NULL;
        for (uint32_t i = 0; m != NULL && !pos->node->o.config.witness && i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                raft_progress_view p;
                if (m->members[i].witness && raft_progress_of(r, id, &p) && p.state == RAFT_SNAPSHOT &&
                    peers_is_up(pos->node->peers, id) && is_due(pos))
                        offer_base(pos->node, id);
        }
}

void positions_note_large(struct positions *pos, const uint8_t *record) {
        const raft_term term = node_term(pos->node);
        if (pos->large_term == term && pos->large.index == record_peek_index(record))
                return;
        pos->large = (place) { record_peek_index(record), record_peek_term(record), record_peek_clock_us(record) };
        pos->large_term = term;
        pos->large_us = rq_clock_mono_us();
}

static bool full_voters_are_up(const node_context *node) {
        const membership *m = node_members(node);
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                raft_progress_view p;
                if (!m->members[i].voter || m->members[i].witness || id == node->raft_id)
                        continue;
                if (!peers_is_up(node->peers, id) || !raft_progress_of(node_raft(node), id, &p) ||
                    rq_clock_mono_us() - p.contact_us > 4 * node->o.config.election_us)
                        return false;
        }
        return membership_full_voter_count(m) > 1;
}

/* Whether the entry was committed without the witness, so that both full voters have it. A new leader has no other way
 * to know that of a voter that is down. If the witness does have the entry, it ignores the position. */
static bool was_committed_by_full_voters(const node_context *node, raft_id witness, raft_index index) {
        raft_index members_index;
        const membership *m = driver_membership(node->driver, &members_index);
        const member *one = membership_find(m, witness);
        return members_index < index && !m->joint && one != NULL && one->voter &&
               membership_full_voter_count(m) == 2 && index <= raft_commit_of(node_raft(node));
}

bool positions_hold_back(struct positions *pos, raft_id to, raft_index index) {
        raft_index members_index;
        if (index != pos->large.index || pos->large_term != node_term(pos->node))
                return false;
        if (log_release_of_full_voters(pos->node) < index && !was_committed_by_full_voters(pos->node, to, index))
                return full_voters_are_up(pos->node) && rq_clock_mono_us() - pos->large_us < LARGE_US;
        const membership *members = driver_membership_at(pos->node->driver, index, &members_index);
        if (members == NULL || members_index == 0)
                return false;
        if (is_due(pos))
                offer(pos->node, to, &pos->large, members, members_index);
        return true;
}

rq_err positions_init(struct positions *pos, node_context *node) {
        pos->node = node;
        return RQ_OK;
}

const part positions_part = { .size = sizeof(struct positions), .step = step };

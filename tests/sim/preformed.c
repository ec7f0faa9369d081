#include "preformed.h"

#include "base/assert.h"
#include "base/cleanup.h"
#include "membership/founding.h"
#include "peer/peer_seal.h"
#include "world.h"

enum { TICK_ELECTIONS = 2 };

static void plan_tick(world *w) {
        world_plan(w, TICK_ELECTIONS * w->tuning.election_us, (event) { .type = EVENT_RELIST, .node = TRACE_NOBODY });
}

/* founding_adopt() would make a first segment that a short run never fills. */
static void write_first_entry(const world *w, const log_io *io, const identity *self, rq_bytes record) {
        const log_place_options options = {
                .io = io, .dir_fd = DISK_DIRECTORY_FD, .database_id = self->database_id,
                .configurations = &(log_configurations) {0}, .segment_bytes = w->tuning.segment_bytes,
                .no_thread = true,
        };
        const log_write write = { .first_index = 1, .last_index = 1, .records = record };
        RQ_CLEANUP(log_place_close) log_place place = { .fd = -1 };
        rq_assert(hardstate_create(io, DISK_DIRECTORY_FD, &self->disk_uuid,
                                   &(hardstate) { .term = FOUNDING_TERM }) >= 0);
        rq_assert(log_place_open(&options, &place) >= 0);
        while (log_place_add(&place, &write) == RQ_EAGAIN)
                rq_assert(log_spare_make(place.spare) >= 0);
        rq_assert(log_place_sync(&place) >= 0);
        rq_assert(identity_store(io, DISK_DIRECTORY_FD, self) >= 0);
}

static void write_directory(const world *w, sim_node *n, const rq_uuid *database_id, rq_bytes record) {
        RQ_CLEANUP(rq_buf_done) rq_buf sealed = {0};
        const log_io *io = disk_io(n->disk);
        identity self = { .disk_uuid = n->disk_uuid, .database_id = *database_id };
        memcpy(self.node_id, n->name, sizeof n->name);
        if (n->witness) {
                disk_put(n->disk, FOUNDING_WITNESS_NAME, (rq_bytes) {0});
                rq_assert(peer_seal_records(&(membership_key) {0}, record, &sealed) >= 0);
                record = rq_buf_bytes(&sealed);
        }
        write_first_entry(w, io, &self, record);
}

void preformed_create(world *w) {
        RQ_CLEANUP(rq_buf_done) rq_buf record = {0};
        membership members = { .count = w->founder_count };
        const rq_uuid database_id = rq_uuid_random();
        for (unsigned i = 0; i < w->node_count; i++) {
                sim_node *n = w->nodes[i];
                n->disk_uuid = rq_uuid_random();
                n->id = membership_raft_id(&n->disk_uuid);
                n->durable_term = FOUNDING_TERM;
                members.members[i] = node_member(n);
                members.members[i].voter = true;
        }
        if (w->tuning.witness) {
                peer_seal_make_key(&members);
                checks_add_key(w, &members.key);
        }
        rq_assert(founding_encode(&members, &database_id, 1700000000000000, RECORD_KEYS_STAY, &record) >= 0);
        for (unsigned i = 0; i < w->node_count; i++)
                write_directory(w, w->nodes[i], &database_id, rq_buf_bytes(&record));
        plan_tick(w);
}

rq_err preformed_configure(world *w, sim_node *leader, const membership *target) {
        membership keyed = *target;
        if (!node_runs(leader) || leader->witness) /* it has no key to give */
                return RQ_ENOTLEADER;
        node_enter(w, leader);
        if (membership_witness(&keyed) != NULL)
                peer_seal_make_key(&keyed);
        const rq_err r = driver_configure(leader->driver, &keyed);
        node_wake(node_parts(leader)->node);
        node_leave(w, leader);
        return r;
}

static bool is_listed_by_another(const world *w, const sim_node *n) {
        for (unsigned i = 0; i < w->node_count; i++) {
                const sim_node *other = w->nodes[i];
                if (node_runs(other) && node_is_member(node_parts(other)->node) &&
                    node_find_member(node_parts(other)->node, n->id) != NULL)
                        return true;
        }
        return false;
}

void preformed_on_tick(world *w) {
        sites_enroll(w);
        for (unsigned i = 0; i < w->node_count; i++) {
                sim_node *n = w->nodes[i];
                if (node_runs(n) && node_is_removed(node_parts(n)->node) && is_listed_by_another(w, n)) {
                        node_die(w, n, NODE_KILLED);
                        node_start(w, n);
                }
        }
        plan_tick(w);
}

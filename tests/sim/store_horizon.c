/* Long writes in the model of rq-store, and its side of the read horizon, as in replication/horizon.c. The model
 * requests the horizon as soon as a read waits, so the rule is also tried between ordinary writes.
 *
 * Each entry also belongs to one of the named databases, whose writers take their own time. A read that waits requests
 * the horizon of one of these too, and that must cover what any store had applied of that database. */
#include "base/assert.h"
#include "base/checksum.h"
#include "consensus.pb-c.h"
#include "ports/ports.h"

enum { LONG_WRITE_ONE_IN = 24, LONG_WRITE_US_MAX = 2500 * 1000, NAMED_LONG_ONE_IN = 8 };

typedef struct queued_entry { raft_index index; uint64_t done_us; } queued_entry;

/* The same entries are long on all nodes, but each node takes its own time: from none to many elections. */
uint64_t store_long_write_us(world *w, const sim_node *n, rq_bytes records) {
        if (!w->tuning.long_writes || w->healed || n->store.busy_until_us > w->now_us + w->tuning.election_us)
                return 0;
        for (size_t at = 0; at < records.size; at += record_peek_bytes(records.data + at)) {
                const uint64_t dice = rq_hash_mix(w->o.seed, record_peek_index(records.data + at));
                if (dice % LONG_WRITE_ONE_IN != 0)
                        continue;
                const uint64_t longest_us = w->tuning.election_us * (dice / LONG_WRITE_ONE_IN % 3 == 0 ? 12 : 1);
                const uint64_t us = world_chance(w, 200) ? world_random(w, longest_us / 4)
                                                         : longest_us / 2 + world_random(w, longest_us / 2);
                return us < LONG_WRITE_US_MAX ? us : LONG_WRITE_US_MAX;
        }
        return 0;
}

/* --- named databases: number i + 1 is store.named[i] ---------------------------- */

static unsigned named_of(const world *w, raft_index index) {
        return (unsigned) (rq_hash_mix(~w->o.seed, index) % STORE_NAMED);
}

static bool is_skipped(const world *w, raft_index index) {
        return index <= checks_commit(w) && checks_committed(w, index)->kind == SHADOW_FILLER;
}

static raft_index last_entry_of(const world *w, unsigned named, raft_index up_to) {
        while (up_to > 0 && (named_of(w, up_to) != named || is_skipped(w, up_to)))
                up_to--;
        return up_to;
}

/* Applies the entries whose time has come. Nothing depends on them until somebody looks, so they need no events. */
static void catch_up(world *w, sim_node *n, unsigned named) {
        store_named *d = &n->store.named[named];
        const queued_entry *queue = (const queued_entry *) (const void *) d->queue.data;
        size_t done = 0;
        for (; done < d->queue.size / sizeof *queue && queue[done].done_us <= w->now_us; done++)
                if (d->applied < queue[done].index)
                        d->applied = queue[done].index;
        if (done > 0)
                rq_buf_consume(&d->queue, done * sizeof *queue);
        if (w->clients.named_seen[named] < d->applied)
                w->clients.named_seen[named] = d->applied;
}

void store_route(world *w, sim_node *n, rq_bytes records) {
        for (size_t at = 0; at < records.size && w->tuning.long_writes; at += record_peek_bytes(records.data + at)) {
                const raft_index index = record_peek_index(records.data + at);
                queued_entry entry = { .index = index, .done_us = w->now_us + 1 };
                if (world_random(w, NAMED_LONG_ONE_IN) == 0)
                        entry.done_us += world_random(w, w->tuning.election_us);
                if (n->store.up)
                        rq_assert(rq_buf_append(&n->store.named[named_of(w, index)].queue, &entry, sizeof entry) >= 0);
        }
}

void store_close_named(world *w, sim_node *n) {
        for (unsigned i = 0; i < STORE_NAMED; i++) {
                catch_up(w, n, i);
                n->store.named[i].applied = 0;
                n->store.named[i].queue.size = 0;
        }
}

void store_named_floors(world *w, raft_index ret_floors[static STORE_NAMED]) {
        for (unsigned i = 0; i < STORE_NAMED && w->tuning.long_writes; i++) {
                for (unsigned node = 0; node < w->node_count; node++)
                        catch_up(w, w->nodes[node], i);
                const raft_index by_all = last_entry_of(w, i, w->clients.seen);
                ret_floors[i] = by_all > w->clients.named_seen[i] ? by_all : w->clients.named_seen[i];
        }
}

/* --- the horizon ---------------------------------------------------------------- */

void store_request_horizon(world *w, sim_node *n) {
        Rq__Horizon body = RQ__HORIZON__INIT;
        if (!w->tuning.long_writes || n->store.reads.size == 0)
                return;
        port_store_send(w, n, IPC_HORIZON, n->store.read_count, &body.base, (rq_bytes) {0});
        body.database = 1 + world_random(w, STORE_NAMED);
        port_store_send(w, n, IPC_HORIZON, n->store.read_count, &body.base, (rq_bytes) {0});
}

void store_on_horizon(world *w, sim_node *n, uint64_t token, rq_bytes packed) {
        store_read *list = (store_read *) (void *) n->store.reads.data;
        Rq__Horizon *body = rq__horizon__unpack(NULL, packed.size, packed.data);
        rq_assert(body != NULL && body->database <= STORE_NAMED);
        for (size_t i = 0; i < n->store.reads.size / sizeof *list; i++) {
                const sim_request *r = clients_request(w, list[i].request);
                if (list[i].number > token || list[i].link_number != n->store.link.number ||
                    r->level == DRIVER_READ_STRONG || r->freshness_us != 0 || list[i].index <= body->bound)
                        continue;
                check_horizon(w, list[i].request, r, body->database, body->bound);
                if (body->database != 0)
                        continue;
                list[i].index = body->bound;
                w->clients.horizon_reads += body->bound <= n->store.now.applied;
        }
        rq__horizon__free_unpacked(body, NULL);
        store_serve_reads(w, n);
}

/* A named database reports its own last entry, which may be below or above the position of the default database. */
void store_on_visible(world *w, sim_node *n, uint64_t token, rq_bytes packed) {
        Rq__Horizon *asked = rq__horizon__unpack(NULL, packed.size, packed.data), body = RQ__HORIZON__INIT;
        rq_assert(asked != NULL && asked->database <= STORE_NAMED);
        body.reached = n->store.now.applied;
        if (asked->database != 0) {
                const unsigned named = (unsigned) asked->database - 1;
                catch_up(w, n, named);
                body.reached = last_entry_of(w, named, body.reached);
                if (body.reached < n->store.named[named].applied)
                        body.reached = n->store.named[named].applied;
        }
        rq__horizon__free_unpacked(asked, NULL);
        body.bound = n->store.reopening || !n->store.asked ? UINT64_MAX : body.reached;
        port_store_send(w, n, IPC_VISIBLE, token, &body.base, (rq_bytes) {0});
}

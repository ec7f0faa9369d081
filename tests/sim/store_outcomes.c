/* What entries come to, and what stores say of it, so that nodes compare (docs/internals/repair.md#comparison). In some
 * seeds some writes come to something else on one node, as with another processor: to another value, and every other
 * time the write itself says something else, too. */
#include "base/assert.h"
#include "base/checksum.h"
#include "digest_entry.h"
#include "ports/ports.h"

enum { MARK_ENTRIES = 16, MARKED_DATABASES = 3, ODD_WRITES = 24, RESTART_US = 5000 };

static uint64_t dice_of(const world *w, uint64_t request) { return rq_hash_mix(w->o.seed + 1, request); }

/* Until it has another node's database: then its cause counts as removed. So it does after healing if its database has
 * spread, because no majority may be left to refute it. */
static bool comes_out_odd(const world *w, const sim_node *n, uint64_t request) {
        return w->tuning.differing && !n->store.cured && !(w->healed && w->checks.spread) &&
               rq_hash_mix(w->o.seed, 3) % w->founder_count == n->number && dice_of(w, request) % ODD_WRITES == 0;
}

static uint64_t content_of(const world *w, const store_state *s, uint64_t database) {
        uint64_t hash = 1 + (w->o.mode != WORLD_REPAIR || database == TENANT ? repairs_corruption(w, s) : 0);
        for (size_t i = 0; i < STORE_REGISTERS; i++)
                hash = rq_hash_mix(hash, s->registers[i]);
        return hash | 1;
}

bool store_has_odd_value(const store_state *s) {
        bool is_odd = false;
        for (size_t i = 0; i < STORE_REGISTERS; i++)
                is_odd |= (s->registers[i] & STORE_ODD_VALUE) != 0;
        return is_odd;
}

bool store_differs(const world *w, const store_state *s) {
        return s->outcomes_differ || repairs_corruption(w, s) != 0 || store_has_odd_value(s);
}

void store_come_to(world *w, sim_node *n, const record_header *header, const request_body *write) {
        store *s = &n->store;
        uint64_t said = write != NULL;
        if (write != NULL) {
                const bool odd = comes_out_odd(w, n, write->number);
                s->now.registers[write->place] = write->number | (odd ? STORE_ODD_VALUE : 0);
                s->now.odd |= odd;
                if (odd && dice_of(w, write->number) / ODD_WRITES % 2 == 0) {
                        s->now.outcomes_differ = true;
                        said = 2;
                }
        }
        s->now.outcomes = rq_hash_mix(s->now.outcomes, said);
        const bool is_of_tenant = w->o.mode == WORLD_REPAIR && header->index % MARKED_DATABASES == TENANT;
        /* In half of the seeds, only a comparison of rows finds a wrong tenant. */
        const uint64_t error = is_of_tenant && w->o.seed % 2 == 0 ? repairs_corruption(w, &s->now) : 0;
        if (w->tuning.compares && header->index % MARK_ENTRIES == 0 && !(is_of_tenant && s->tenant.is_stopped))
                outcome_marks_add(&s->marks, (outcome_mark) { header->index, s->now.outcomes ^ error });
}

/* Each database is one piece. */
void store_digest(world *w, sim_node *n, raft_index index, uint64_t database, rq_bytes entry) {
        Rq__Digest body = RQ__DIGEST__INIT;
        digest_entry asked;
        rq_assert(digest_entry_decode(entry, &asked) >= 0);
        if (database == TENANT && n->store.tenant.is_stopped)
                return;
        body.index = index;
        body.database = database;
        body.next_database = w->o.mode == WORLD_REPAIR && database < TENANT ? TENANT : 0;
        body.hash = content_of(w, &n->store.now, database);
        body.rows = 1;
        body.end = true;
        body.tag = asked.tag;
        outcome_marks_add(&n->store.digests, (outcome_mark) { .index = index, .hash = body.hash });
        port_store_send(w, n, IPC_DIGEST, 0, &body.base, (rq_bytes) {0});
}

void store_report(world *w, sim_node *n) {
        enum { MARKS_MAX = 64 };
        store *s = &n->store;
        Rq__OutcomeMark marks[MARKS_MAX], *pointers[MARKS_MAX];
        Rq__Applied body = RQ__APPLIED__INIT;
        body.applied_index = s->now.applied;
        body.checkpoint_index = w->tuning.compaction ? s->checkpoint.applied : 0;
        body.taken_index = w->o.mode == WORLD_REPAIR ? s->now.applied : 0; /* the store has a catalog */
        body.marks = pointers;
        for (size_t i = 0; i < s->marks.count && body.n_marks < MARKS_MAX; i++) {
                if (s->marks.v[i].index <= s->marks_told)
                        continue;
                Rq__OutcomeMark *mark = pointers[body.n_marks] = &marks[body.n_marks];
                rq__outcome_mark__init(mark);
                mark->index = s->marks_told = s->marks.v[i].index;
                mark->hash = s->marks.v[i].hash;
                mark->database = mark->index % MARKED_DATABASES; /* they share the one running hash */
                body.n_marks++;
        }
        world_trace(w, (trace_record) { .event = TRACE_APPLIED, .node = (uint8_t) n->number, .peer = TRACE_NOBODY,
                                        .index = s->now.applied });
        port_store_send(w, n, IPC_APPLIED, 0, &body.base, (rq_bytes) {0});
}

static bool has_said(const store *s, raft_index index, uint64_t hash) {
        uint64_t found;
        return (outcome_marks_find(&s->marks, index, &found) && found == hash) ||
               (outcome_marks_find(&s->digests, index, &found) && found == hash);
}

/* Without a catalog the process ends, and the next one begins with nothing. */
void store_set_aside(world *w, sim_node *n, raft_index index, uint64_t own, uint64_t majority) {
        if (n->store.reopening || own == majority || !has_said(&n->store, index, own))
                return;
        check_set_aside(w, n);
        if (w->o.mode == WORLD_REPAIR) {
                repairs_stop_tenant(w, n, true);
                return;
        }
        store_die(w, n, false);
        store_lose(w, n, index, "its database is set aside");
        n->store.cured = true;
        world_plan(w, 500 + world_random(w, RESTART_US),
                   (event) { .type = EVENT_STORE_START, .node = (uint8_t) n->number });
}

/* Steps of the core, and how staged entries get into the log. */
#include <stdlib.h>

#include "access_record.h"
#include "base/assert.h"
#include "catalog.h"
#include "core/driver_state.h"
#include "database_record.h"
#include "index_jump.h"
#include "load_chunk.h"
#include "raft/raft_check.h"
#include "session_notes.h"

bool driver_takes(uint8_t kind) { return record_kind_info_of(kind)->proposers == PROPOSED_BY_CLIENTS; }

void driver_set_now(driver *d, uint64_t now_us) {
        if (now_us > d->now_us)
                d->now_us = now_us;
}

/* The core doesn't allocate: room for what a step may need is made before the step. */
rq_err driver_make_room_for_runs(driver *d, uint32_t runs) {
        if (raft_run_room(d->raft) >= runs)
                return RQ_OK;
        uint32_t capacity = (raft_trail_of(d->raft)->run_count + runs) * 2;
        raft_run *more = calloc(capacity, sizeof *more);
        if (more == NULL)
                return RQ_ENOMEM;
        free(raft_give_runs(d->raft, more, capacity));
        d->runs = more;
        return RQ_OK;
}

static rq_err make_room(driver *d, uint32_t runs) {
        if (d->spare == NULL)
                d->spare = malloc(sizeof *d->spare);
        if (d->spare == NULL)
                return RQ_ENOMEM;
        d->body.size = 0;
        rq_err r = rq_buf_reserve(&d->body, MEMBERSHIP_BYTES_MAX);
        if (r >= 0)
                r = membership_history_reserve(&d->members, 1);
        if (r >= 0)
                r = entries_reserve(d->entries, 0, RECORD_HEADER_BYTES + MEMBERSHIP_BYTES_MAX);
        return r < 0 ? r : driver_make_room_for_runs(d, runs + RAFT_RUNS_PER_STEP);
}

static uint64_t wall_now_us(const driver *d) { return d->wall_us + (d->now_us - d->turn_us); }

/* Whether all members understand a record that sets the clock, and there is a clock to continue. */
static bool logs_jumps(const driver *d) { return d->feature_level >= CLOCK_LEVEL && d->clock_us != 0; }

static bool clock_has_jumped(const driver *d) {
        return logs_jumps(d) && steady_clock_is_jump(d->clock_us, wall_now_us(d));
}

/* The clock of the next entry. It neither falls nor jumps, whatever the wall clock does (hazard 12). */
static uint64_t next_clock_us(const driver *d) {
        return wall_now_us(d) > d->clock_us && !clock_has_jumped(d) ? wall_now_us(d) : d->clock_us + 1;
}

static uint32_t higher(uint32_t a, uint32_t b) { return a > b ? a : b; }

/* The feature level that a record is stamped with. */
static uint32_t level_of(const driver *d, uint8_t kind, rq_bytes body) {
        const uint32_t rules_level = record_kind_info_of(database_record_inner_kind(kind, body))->rules_level;
        const uint32_t least = kind == RECORD_CATALOG && record_uses_access(kind, body) ? ACCESS_LEVEL
                               : kind == RECORD_SQL && session_is_of(body)              ? SESSIONS_LEVEL
                                                                                        : record_kind_level(kind);
        rq_assert(d->feature_level <= RECORD_FEATURE_LEVEL && least <= RECORD_FEATURE_LEVEL);
        return rules_level != 0 && d->feature_level >= rules_level ? higher(least, d->feature_level) : least;
}

static record_header header_of(driver *d, uint8_t kind, rq_bytes body, raft_index index, raft_term term,
                               uint64_t seed) {
        const bool sets_clock = kind == RECORD_CATALOG && logs_jumps(d) &&
                                catalog_operation_of(body) == RQ__CATALOG_CHANGE__OPERATION__SET_CLOCK;
        const record_header header = {
                .kind = kind,
                .flags = record_kind_info_of(kind)->critical ? RECORD_CRITICAL : 0,
                .feature_level = level_of(d, kind, body),
                .index = index,
                .term = term,
                .clock_us = sets_clock ? wall_now_us(d) : next_clock_us(d),
                .seed = seed,
                .database_id = d->database_id,
                .chunk_group = sets_clock ? d->clock_us : 0, /* record_clock_set_from_us() */
        };
        d->clock_us = header.clock_us;
        return header;
}

static void take_messages(driver *d) {
        for (uint32_t i = 0; i < d->out.message_count; i++)
                if (d->message_tail - d->message_head < DRIVER_MESSAGES_MAX)
                        d->messages[d->message_tail++ % DRIVER_MESSAGES_MAX] = d->out.messages[i];
        d->out.message_count = 0;
}

/* --- jumps of the index ------------------------------------------------------ */

/* Whether a log whose last entry has this term has nothing of the recovered cluster yet. */
static bool precedes_recovery(const driver *d, raft_term last_term) {
        return d->was_recovered && last_term < recovery_term(raft_term_of(d->raft));
}

static uint64_t indexes_to_skip(driver *d, raft_index last) {
        if (d->feature_level < INDEX_JUMP_LEVEL || d->jumps_forbidden)
                return 0;
        return index_jump_skipped(last, wall_now_us(d), rq_rng_next(&d->rng));
}

/* The first entry of a recovered cluster is its jump, so that no other entry can take a lost one's index. */
static void prepare_first_entry(driver *d) {
        const raft_trail *trail = raft_trail_of(d->raft);
        const bool is_due = precedes_recovery(d, raft_trail_last_term(trail));
        raft_set_first_skipped(d->raft, is_due ? indexes_to_skip(d, trail->last) : 0);
}

/* A node that has joined later only replays it. */
void driver_note_no_op(driver *d, raft_index index) {
        const raft_trail *trail = raft_trail_of(d->raft);
        d->missed_jump |= d->was_recovered && d->recovered_last > 0 &&
                          raft_trail_term_at(trail, index - 1) < recovery_term(raft_trail_term_at(trail, index));
}

static void take_first_entry(driver *d, raft_index index, raft_term term) {
        const raft_index previous = entries_last(d->entries);
        const bool jumps = index > previous + 1;
        const rq_bytes body = jumps ? index_jump_body() : (rq_bytes) {0};
        record_header header =
                header_of(d, jumps ? RECORD_CATALOG : RECORD_NOOP, body, index, term, driver_new_seed(d));
        header.skipped = index - previous - 1;
        if (!jumps)
                driver_note_no_op(d, index);
        entries_append(d->entries, &header, body);
}

/* --- steps ------------------------------------------------------------------- */

/* Takes what the core has appended by itself: the first entry of its term, or a configuration. */
static void take_appended(driver *d) {
        raft_index index = d->out.appended_index, ignored;
        const raft_configuration *configuration = d->out.appended_configuration;
        if (index == 0)
                return;
        d->out.appended_index = 0;
        if (configuration == NULL) {
                take_first_entry(d, index, d->out.appended_term);
                return;
        }
        record_header header =
                header_of(d, RECORD_CONFIGURATION, (rq_bytes) {0}, index, d->out.appended_term, driver_new_seed(d));
        const membership *latest = membership_history_latest(&d->members, &ignored);
        const membership *known = d->proposed != NULL ? d->proposed : latest;
        /* The configuration's members are those in use and those proposed, which were measured. */
        rq_err r = membership_of_configuration(configuration, known, latest, d->spare);
        rq_assert(r >= 0);
        r = membership_encode(d->spare, &d->body);
        rq_assert(r >= 0);
        membership_history_add(&d->members, index, d->spare);
        d->spare = NULL;
        entries_append(d->entries, &header, rq_buf_bytes(&d->body));
}

/* Staged entries go back, mostly because this node has stopped leading. That happens in a step of its own, since
 * no term begins in the same one. This node's own proposals wait for the next leader. Another
 * member learns what became of its proposals by the entries that are committed. */
static void return_staged(driver *d) {
        uint32_t count = entries_staged(d->entries);
        for (uint32_t i = 0; i < count; i++) {
                proposal *own = d->staged[i].own;
                if (own == NULL)
                        continue;
                if (own->barrier) {
                        reads_retry_barrier(&d->reads, own->seed);
                        proposals_cancel(d->proposals, own);
                } else if (own->silent) {
                        proposals_cancel(d->proposals, own);
                } else if (proposals_wait(d->proposals, own, entries_staged_body(d->entries, i)) < 0) {
                        answers_add(&d->answers, own->from, OUTCOME_REFUSED, REASON_OVERLOADED, 0,
                                    rq_err_text(RQ_ENOMEM));
                        proposals_cancel(d->proposals, own);
                }
        }
        entries_unstage(d->entries);
        d->staged_bytes = 0;
}

static void note_leader(driver *d) {
        bool has_leader = raft_leader_of(d->raft) != 0;
        if (d->has_leader && !has_leader)
                d->no_leader_since_us = d->now_us;
        d->has_leader = has_leader;
        if (entries_staged(d->entries) > 0 && raft_role_of(d->raft) != RAFT_LEADER)
                return_staged(d);
}

rq_err driver_step(driver *d, const raft_event *event, uint32_t runs) {
        rq_err r = make_room(d, runs);
        if (r < 0)
                return r;
        raft_event now = *event;
        now.now_us = d->now_us;
        prepare_first_entry(d);
        r = raft_step(d->raft, &now, &d->out);
        rq_assert((d->out.configuration_changed ? raft_check(d->raft) : raft_check_step(d->raft)) == NULL);
        note_leader(d);
        if (r < 0)
                return r;
        take_messages(d);
        if (event->type != RAFT_EV_PROPOSE)
                take_appended(d);
        return RQ_OK;
}

bool driver_can_append(const driver *d) {
        return raft_role_of(d->raft) == RAFT_LEADER && !raft_transfer_is_under_way(d->raft) && !d->has_failed &&
               !d->witness;
}

bool driver_has_room(const driver *d, size_t body_bytes) {
        const raft_trail *trail = raft_trail_of(d->raft);
        raft_index commit = raft_commit_of(d->raft);
        uint64_t bytes = raft_trail_bytes_behind(trail, commit) + d->staged_bytes;
        /* Recovered entries count only by their bytes: how many of them were committed isn't known
         * at first. */
        raft_index counted = commit > d->recovered_last ? commit : d->recovered_last;
        if (counted < trail->lump_last) /* likewise up to a jump */
                counted = trail->lump_last;
        uint64_t count = (trail->last > counted ? trail->last - counted : 0) + entries_staged(d->entries);
        return count < DRIVER_PENDING_COUNT_MAX &&
               (bytes == 0 || bytes + RECORD_HEADER_BYTES + body_bytes <= driver_bytes_max(d, body_bytes));
}

uint64_t driver_new_seed(driver *d) {
        uint64_t seed = d->spare_seed;
        d->spare_seed = 0;
        while (seed == 0) {
                uint8_t input[8];
                rq_put_u64(input, rq_rng_next(&d->rng));
                const rq_hash128 two = rq_keyed_hash(&d->seed_key, rq_bytes_of(input, sizeof input));
                seed = two.low;
                d->spare_seed = two.high;
        }
        return seed;
}

static rq_err stage(driver *d, const staged *what, rq_bytes body) {
        uint32_t place = entries_staged(d->entries);
        if (place == DRIVER_STAGED_MAX)
                return RQ_EFULL;
        rq_err r = entries_stage(d->entries, body);
        if (r < 0)
                return r;
        d->staged[place] = *what;
        d->staged_bytes += RECORD_HEADER_BYTES + body.size;
        return RQ_OK;
}

/* A jump is logged first, so that the entries after it have the new time. */
rq_err driver_stage(driver *d, const staged *what, rq_bytes body) {
        if (entries_staged(d->entries) == 0 && clock_has_jumped(d)) {
                const staged jump = { .from = d->id, .seed = driver_new_seed(d), .kind = RECORD_CATALOG };
                const rq_err r = stage(d, &jump, catalog_set_clock());
                if (r < 0)
                        return r;
        }
        return stage(d, what, body);
}

void driver_set_wall(driver *d, uint64_t wall_us) {
        const bool had_jumped = clock_has_jumped(d);
        d->turn_us = d->now_us;
        d->wall_us = wall_us;
        if (!had_jumped && clock_has_jumped(d) && entries_staged(d->entries) > 0)
                return_staged(d); /* they are staged again, after the jump */
}

bool driver_clock_needs_entry(const driver *d) {
        return logs_jumps(d) && wall_now_us(d) > d->clock_us + STEADY_JUMP_US / 2;
}

/* Copies what tells the pieces of a load apart into the record's header, where it can be read
 * without knowing the body (hazard 30). A piece that can't be decoded is for the store to refuse. */
static void take_chunk(record_header *header, rq_bytes body) {
        load_chunk chunk;
        rq_bytes data;
        if (load_chunk_decode(body, &chunk, &data) < 0)
                return;
        header->chunk_group = chunk.group;
        header->chunk_number = chunk.number;
        header->chunk_last = chunk.last;
        header->chunk_hash = chunk.hash;
}

static void take_inner_chunk(record_header *header, rq_bytes body) {
        database_record inner;
        if (database_record_decode(body, &inner) >= 0 &&
            (inner.kind == RECORD_LOAD_CHUNK || inner.kind == RECORD_ABORT_GROUP))
                take_chunk(header, inner.body);
}

static void accept_staged(driver *d, const staged *s, raft_index index, raft_term term) {
        record_header header = header_of(d, s->kind, entries_staged_body(d->entries, 0), index, term, s->seed);
        header.step_budget = s->step_budget;
        header.skipped = index - entries_last(d->entries) - 1;
        if (s->kind == RECORD_LOAD_CHUNK || s->kind == RECORD_ABORT_GROUP)
                take_chunk(&header, entries_staged_body(d->entries, 0));
        else if (s->kind == RECORD_DATABASE)
                take_inner_chunk(&header, entries_staged_body(d->entries, 0));
        entries_accept(d->entries, &header);
        if (s->kind == RECORD_CONTROL)
                driver_note_control(d, index);
        if (s->own != NULL)
                proposals_append(d->proposals, s->own, index, term);
}

static void refuse_staged(driver *d, uint32_t from, uint32_t to) {
        static const char text[] = "too many writes are waiting to be committed";
        for (uint32_t i = from; i < to; i++) {
                proposal *own = d->staged[i].own;
                if (own == NULL)
                        continue;
                if (own->barrier)
                        reads_refuse_barrier(&d->reads, own->seed, &d->answers, REASON_OVERLOADED,
                                             "the log took no entry for this read");
                else if (!own->silent)
                        answers_add(&d->answers, own->from, OUTCOME_REFUSED, REASON_OVERLOADED, 0, text);
                proposals_cancel(d->proposals, own);
        }
        entries_unstage(d->entries);
}

typedef struct wanted { raft_id by; raft_index index; } wanted;

static uint32_t note_wanted(wanted *list, uint32_t count, raft_id by, raft_index index) {
        for (uint32_t i = 0; i < count; i++)
                if (list[i].by == by) {
                        list[i].index = index;
                        return count;
                }
        if (count < RAFT_MEMBERS_MAX)
                list[count++] = (wanted) { .by = by, .index = index };
        return count;
}

/* A comparison waits for each member's digest of each database, which a heartbeat would delay. */
static void tell_all_of_commit(driver *d, raft_index index) {
        const membership *m = driver_membership(d, NULL);
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                (void) driver_step(d, &(raft_event) {
                        .type = RAFT_EV_COMMIT_WANTED,
                        .peer = { .id = membership_raft_id(&m->members[i].disk_uuid), .index = index },
                }, 0);
}

void driver_append_staged(driver *d) {
        uint32_t count = entries_staged(d->entries), place = 0, wanted_count = 0;
        wanted wanted_by[RAFT_MEMBERS_MAX];
        raft_index digest_index = 0;
        if (count == 0)
                return;
        raft_index index = entries_last(d->entries);
        for (uint32_t i = 0; i < count; i++) {
                const rq_bytes body = entries_staged_body(d->entries, i);
                d->events[i] = (raft_entry) {
                        .bytes = (uint32_t) (RECORD_HEADER_BYTES + body.size),
                        .skipped = index_jump_is_asked(d->staged[i].kind, body) ? indexes_to_skip(d, index) : 0,
                };
                index += d->events[i].skipped + 1;
        }
        rq_err r = driver_step(
                d, &(raft_event) { .type = RAFT_EV_PROPOSE, .propose = { .entries = d->events, .count = count } }, 0);
        if (r == RQ_ENOMEM)
                return; /* the entries stay staged, for the next turn */
        if (r == RQ_ENOTLEADER) {
                return_staged(d);
                return;
        }
        for (; r >= 0 && place < d->out.proposed_count; place++) {
                index = entries_last(d->entries) + 1 + d->events[place].skipped;
                if (d->staged[place].kind == RECORD_DATABASE &&
                    database_record_inner_kind(RECORD_DATABASE, entries_staged_body(d->entries, 0)) == RECORD_DIGEST)
                        digest_index = index;
                accept_staged(d, &d->staged[place], index, raft_term_of(d->raft));
                if (d->staged[place].own == NULL && d->staged[place].from != d->id)
                        wanted_count = note_wanted(wanted_by, wanted_count, d->staged[place].from, index);
        }
        d->staged_bytes = 0;
        if (r >= 0)
                take_appended(d);
        refuse_staged(d, place, count);
        if (digest_index != 0)
                tell_all_of_commit(d, digest_index);
        /* The member that has sent an entry waits for its commit. */
        for (uint32_t i = 0; i < wanted_count; i++)
                (void) driver_step(d, &(raft_event) {
                        .type = RAFT_EV_COMMIT_WANTED, .peer = { .id = wanted_by[i].by, .index = wanted_by[i].index },
                }, 0);
}

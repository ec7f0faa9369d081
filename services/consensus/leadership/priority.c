#include "leadership/priority.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "feature_levels.h"
#include "log/log.h"

enum {
        LOOK_US             = FITNESS_REPORT_US,
        SILENT_US           = 3 * FITNESS_REPORT_US,
        MANUAL_US           = 15 * 1000 * 1000, /* a later election is not the result of a manual transfer */
        PAUSE_US            = 1000 * 1000,      /* for open transactions to end; doubled each time that they don't */
        PAUSE_DOUBLINGS_MAX = 3,
        BUSY_US             = 10 * 1000 * 1000, /* between two pauses */
};

typedef struct report {
        voter_fitness fitness;
        uint64_t heard_us;
} report;

/* What a leader knows. It is reset in each term. */
typedef struct leading {
        preference_voter voters[MEMBERSHIP_COUNT_MAX];
        report reports[MEMBERSHIP_COUNT_MAX];
        uint32_t count;
        raft_index commit; /* at the last look */
        preference_decision decision;
        uint64_t pause_id, pause_until_us; /* of the gateway's pause; 0: there is none */
        uint64_t busy_until_us;
        uint32_t busy_count;
        bool transfers;    /* a transfer was under way at the last step */
        bool returns;      /* this part has started it */
} leading;

struct priority {
        node_context *node;
        struct fitness *fitness;

        raft_term term;
        raft_id leader;     /* the last one that was known */
        uint64_t leader_us; /* since when */
        uint64_t next_us, last_pause_id;
        uint64_t excused_until_us; /* a transfer that begins before then is not for a fault */
        raft_term manual_term, return_term;
        uint64_t manual_us;
        bool repeats_manual; /* the client asked this node */
        bool is_pinned;
        uint32_t recent_returns;
        leading lead;
};

static void tell(const node_context *node, raft_id to, uint32_t kind, raft_term term) {
        const peer_preference message = { .from = node->raft_id, .to = to, .term = term, .kind = kind };
        (void) peers_send_preference(node->peers, &message);
}

static bool may_lead(const member *m) { return m->voter && !m->witness; }

static void tell_voters(const node_context *node, uint32_t kind) {
        const membership *m = node_members(node);
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (may_lead(&m->members[i]) && id != node->raft_id)
                        tell(node, id, kind, node_term(node));
        }
}

static uint32_t priority_of(const node_context *node, raft_id id) {
        peers_view view;
        if (id == node->raft_id)
                return node->o.config.priority;
        return peers_view_of(node->peers, id, &view) ? view.priority : 0;
}

/* l->count: it is not listed. */
static uint32_t index_of(const leading *l, raft_id id) {
        uint32_t i = 0;
        while (i < l->count && l->voters[i].id != id)
                i++;
        return i;
}

/* --- holds and back-off, on every voter --------------------------------------------------- */

static void excuse(struct priority *p) { p->excused_until_us = rq_clock_mono_us() + p->node->o.config.election_us; }

static void note_manual(struct priority *p, raft_term term) {
        if (term == node_term(p->node))
                excuse(p);
        if (term < p->manual_term)
                return;
        p->manual_term = term;
        p->manual_us = rq_clock_mono_us();
        p->next_us = 0;
}

static void note_return(struct priority *p, raft_term term) {
        p->recent_returns++;
        p->return_term = term;
}

void priority_note_transfer(struct priority *p, bool is_manual) {
        excuse(p);
        if (!is_manual)
                return;
        note_manual(p, node_term(p->node));
        p->repeats_manual = true;
        tell_voters(p->node, PEER_PREFERENCE_MANUAL);
}

static void watch_leader(struct priority *p, uint64_t now_us) {
        const raft_id leader = node_leader(p->node);
        if (leader == 0)
                return;
        if (leader != p->leader) {
                p->leader = leader;
                p->leader_us = now_us;
                p->is_pinned = false;
        }
        if (p->manual_us != 0 && now_us - p->manual_us < MANUAL_US && node_term(p->node) == p->manual_term + 1) {
                p->is_pinned = node_leads(p->node);
                if (p->repeats_manual && !p->is_pinned) /* the first notice may have been lost */
                        tell(p->node, leader, PEER_PREFERENCE_MANUAL, p->manual_term);
        }
        if (node_term(p->node) > p->return_term && priority_of(p->node, leader) > 0 &&
            now_us - p->leader_us >= PREFERENCE_LASTING_US && p->lead.decision.verdict == PREFERENCE_NONE)
                p->recent_returns = 0;
}

/* --- the leader --------------------------------------------------------------------------- */

static voter_fitness fitness_of(const struct priority *p, uint32_t index, uint64_t now_us) {
        const report *said = &p->lead.reports[index];
        const raft_id id = p->lead.voters[index].id;
        raft_progress_view progress;
        if (said->heard_us == 0 || now_us - said->heard_us > SILENT_US || !peers_is_up(p->node->peers, id) ||
            !raft_progress_of(node_raft(p->node), id, &progress) || progress.contact_us == 0 ||
            now_us - progress.contact_us >= p->node->o.config.election_us)
                return VOTER_SILENT;
        const bool lacks_entries = progress.state != RAFT_STREAM || progress.match < p->lead.commit;
        return said->fitness == VOTER_FIT && lacks_entries ? VOTER_BEHIND : said->fitness;
}

/* Lists the voters that have a priority. */
static void list_voters(struct priority *p, const membership *m) {
        leading *l = &p->lead;
        for (uint32_t i = 0; i < l->count; i++)
                l->voters[i].priority = 0;
        for (const member *one = m->members; one < m->members + m->count; one++) {
                const raft_id id = may_lead(one) ? membership_raft_id(&one->disk_uuid) : 0;
                const uint32_t priority = id != 0 && id != p->node->raft_id ? priority_of(p->node, id) : 0,
                               index = index_of(l, id);
                if (priority == 0 || index == MEMBERSHIP_COUNT_MAX)
                        continue;
                if (index == l->count) {
                        l->voters[index] = (preference_voter) { .id = id };
                        l->reports[l->count++] = (report) {0};
                }
                l->voters[index].priority = priority;
        }
}

static void decide(struct priority *p, uint64_t now_us) {
        leading *l = &p->lead;
        const raft *r = node_raft(p->node);
        raft_index configuration_index;
        const membership *m = driver_membership(p->node->driver, &configuration_index);
        list_voters(p, m);
        for (uint32_t i = 0; i < l->count; i++)
                preference_observe(&l->voters[i], fitness_of(p, i, now_us), now_us);
        l->decision = preference_decide(&(preference_facts) {
                .now_us = now_us, .own_priority = p->node->o.config.priority,
                .voters = l->voters, .voter_count = l->count, .is_pinned = p->is_pinned,
                .is_upgrading = driver_feature_level(p->node->driver) < QUEUED_LOCK_LEVEL,
                .changes_members = m->joint || configuration_index > raft_commit_of(r),
                .recent_returns = p->recent_returns, .busy_until_us = l->busy_until_us,
        });
}

static void begin_pause(struct priority *p, uint64_t now_us) {
        leading *l = &p->lead;
        const uint64_t pause_us =
                (uint64_t) PAUSE_US << (l->busy_count < PAUSE_DOUBLINGS_MAX ? l->busy_count : PAUSE_DOUBLINGS_MAX);
        l->pause_id = ++p->last_pause_id;
        l->pause_until_us = now_us + pause_us;
        fitness_ask_gateway(p->node, l->pause_id, pause_us);
}

static void end_pause(struct priority *p) {
        p->lead.pause_id = 0;
        fitness_ask_gateway(p->node, 0, 0);
}

static void give_up_pause(struct priority *p, uint64_t now_us) {
        p->lead.busy_count++;
        p->lead.busy_until_us = now_us + BUSY_US;
        end_pause(p);
}

/* No transaction has the lock, and none gets it. */
static void hand_over(struct priority *p) {
        leading *l = &p->lead;
        decide(p, rq_clock_mono_us());
        l->pause_id = 0;
        if (l->decision.verdict != PREFERENCE_RETURN || driver_transfer(p->node->driver, l->decision.voter.id) < 0) {
                end_pause(p);
                return;
        }
        l->transfers = l->returns = true;
        l->busy_count = 0;
        l->voters[index_of(l, l->decision.voter.id)].healthy_since_us = 0; /* in case it doesn't take over */
        note_return(p, node_term(p->node));
        tell_voters(p->node, PEER_PREFERENCE_RETURN);
        rq_log_notice("Transferring leadership to node \"%s\", which has a higher priority",
                      node_member_name(p->node, l->decision.voter.id));
        node_wake(p->node);
}

static void watch_transfers(struct priority *p) {
        leading *l = &p->lead;
        const bool transfers = raft_transfer_is_under_way(node_raft(p->node));
        if (transfers == l->transfers)
                return;
        l->transfers = transfers;
        if (transfers && rq_clock_mono_us() >= p->excused_until_us)
                fitness_note_fault(p->fitness);
        if (!transfers && RQ_TAKE(l->returns, false))
                end_pause(p);
}

static void lead(struct priority *p, uint64_t now_us) {
        leading *l = &p->lead;
        if (l->pause_id != 0 && now_us > l->pause_until_us + LOOK_US) /* the gateway doesn't respond */
                give_up_pause(p, now_us);
        decide(p, now_us);
        l->commit = raft_commit_of(node_raft(p->node));
        if (l->decision.verdict == PREFERENCE_RETURN && l->pause_id == 0 && !l->transfers && node_is_running(p->node))
                begin_pause(p, now_us);
}

raft_id priority_successor(const struct priority *p) {
        preference_voter voters[MEMBERSHIP_COUNT_MAX];
        const uint64_t now_us = rq_clock_mono_us();
        const uint32_t count = node_leads(p->node) && p->term == node_term(p->node) ? p->lead.count : 0;
        for (uint32_t i = 0; i < count; i++) {
                voters[i] = p->lead.voters[i];
                preference_observe(&voters[i], fitness_of(p, i, now_us), now_us);
        }
        return preference_successor(voters, count);
}

const preference_decision *priority_decision(const struct priority *p) {
        static const preference_decision none = { .verdict = PREFERENCE_NONE };
        return node_leads(p->node) ? &p->lead.decision : &none;
}

/* --- events ------------------------------------------------------------------------------- */

static void take_report(struct priority *p, const peer_preference *message) {
        leading *l = &p->lead;
        const uint32_t index = index_of(l, message->from);
        if (message->term != p->term || index == l->count)
                return;
        l->reports[index] = (report) { .fitness = (voter_fitness) message->fitness, .heard_us = rq_clock_mono_us() };
        preference_observe(&l->voters[index], l->reports[index].fitness, l->reports[index].heard_us);
}

void priority_on_peer(struct priority *p, const peer_preference *message) {
        if (message->kind == PEER_PREFERENCE_FITNESS)
                take_report(p, message);
        else if (message->kind == PEER_PREFERENCE_MANUAL)
                note_manual(p, message->term);
        else if (message->kind == PEER_PREFERENCE_RETURN)
                note_return(p, message->term);
}

rq_err priority_on_gateway(struct priority *p, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        Rq__Handover *body = rq__handover__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const bool is_drained = body->is_drained, is_idle = body->is_idle;
        rq__handover__free_unpacked(body, NULL);
        fitness_on_gateway(p->fitness, is_drained);
        if (frame->request_id == 0 || frame->request_id != p->lead.pause_id || !node_leads(p->node) ||
            p->term != node_term(p->node))
                return RQ_OK;
        if (is_idle)
                hand_over(p);
        else
                give_up_pause(p, rq_clock_mono_us());
        return RQ_OK;
}

static void step(void *arg) {
        struct priority *p = arg;
        if (!node_is_member(p->node) || p->node->o.config.witness)
                return;
        if (p->term != node_term(p->node)) {
                p->term = node_term(p->node);
                p->lead = (leading) {0};
                p->excused_until_us = p->next_us = 0;
        }
        if (node_leads(p->node))
                watch_transfers(p);
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us < p->next_us && (node_leader(p->node) == p->leader || node_leader(p->node) == 0))
                return;
        p->next_us = now_us + LOOK_US;
        watch_leader(p, now_us);
        if (node_leads(p->node))
                lead(p, now_us);
}

/* Without priorities, the iterations for heartbeats suffice. */
static uint64_t next_deadline_us(const void *arg) {
        const struct priority *p = arg;
        return p->lead.count > 0 && node_is_member(p->node) && node_leads(p->node) ? p->next_us : UINT64_MAX;
}

rq_err priority_init(struct priority *p, node_context *node, struct fitness *fitness) {
        p->node = node;
        p->fitness = fitness;
        return RQ_OK;
}

const part priority_part = { .size = sizeof(struct priority), .step = step, .deadline_us = next_deadline_us };

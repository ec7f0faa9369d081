/* What the Raft cores of a run do, in the words of tests/spec/Raft.tla: a line of JSON for each step of the
 * specification, into the file that RQ_SIM_STEPS names. One seed to a file. tests/spec/Trace.tla judges the lines.
 *
 * The linker puts the two functions at the end between driver and core. Nothing is judged here: the lines follow from
 * the event, from what the core sends, and from its state before and after. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "raft/raft_state.h"

enum { NODES_MAX = 24, TERMS_MAX = 1 << 16, TICKETS_MAX = 64, QUESTIONS_KEPT = 256 };

/* A read that waits at a leader. name: its ticket, or the number that the asking member gave it. round: the first one
 * that began after it came. */
typedef struct question {
        uint64_t name, round;
} question;

typedef struct watched {
        raft_id id;
        question own[TICKETS_MAX], of_member[NODES_MAX + 1][QUESTIONS_KEPT];
        unsigned own_count;
} watched;

/* One step of one core. term and follows: what the lines so far have made of it. */
typedef struct step {
        const raft *r;
        const raft_output *out;
        const raft_event *event;
        const raft_message *message; /* that has come, if the core has looked at it */
        unsigned node;
        raft_term term;
        raft_id vote;
        raft_index commit;
        uint64_t round, reads_ready_round;
        bool follows, leads, has_lines;
} step;

static FILE *file;
static watched nodes[NODES_MAX + 1];
static uint64_t round_before[TERMS_MAX]; /* the first one of each term's leader */

/* From 1, in the order in which they appear. 0: nobody. */
static unsigned number_of(raft_id id) {
        unsigned n = id == 0 ? 0 : 1;
        for (; n > 0 && nodes[n].id != 0 && nodes[n].id != id; n++)
                rq_assert(n < NODES_MAX);
        nodes[n].id = id;
        return n;
}

__attribute__((format(printf, 3, 4))) static void line(step *s, const char *name, const char *format, ...) {
        va_list arguments;
        va_start(arguments, format);
        (void) fprintf(file, "{\"step\":\"%s\",\"node\":%u", name, s->node);
        (void) vfprintf(file, format, arguments);
        (void) fputs("}\n", file);
        va_end(arguments);
        s->has_lines = true;
}

static void plain_line(step *s, const char *name) { line(s, name, "%s", ""); }

/* The configuration in use, as fields. Good until the next call. */
static const char *members_of(const raft *r) {
        static const char *const names[] = { "voters", "outgoing", "witnesses" };
        static char text[512];
        const raft_configuration *c = raft_configuration_in_use(r);
        int size = 0;
        for (int kind = 0; kind < 3; kind++) {
                const char *comma = "";
                size += sprintf(text + size, ",\"%s\":[", names[kind]);
                for (uint32_t i = 0; c != NULL && i < c->count; i++) {
                        const raft_member *m = &c->members[i];
                        if (kind == 0 ? m->voter : kind == 1 ? m->outgoing : m->witness) {
                                size += sprintf(text + size, "%s%u", comma, number_of(m->id));
                                comma = ",";
                        }
                }
                size += sprintf(text + size, "]");
        }
        return text;
}

static void state_line(step *s, const char *name) {
        const raft *r = s->r;
        line(s, name, ",\"term\":%" PRIu64 ",\"vote\":%u,\"tip\":[%" PRIu64 ",%" PRIu64 "],\"commit\":%" PRIu64
             ",\"snapshot\":%" PRIu64 ",\"leads\":%s%s", r->term, number_of(r->vote), raft_trail_last_term(&r->trail),
             r->trail.last, r->commit, r->trail.base_index, r->role == RAFT_LEADER ? "true" : "false", members_of(r));
}

static void ballot_line(step *s, const char *name, const raft_message *m) {
        line(s, name, ",\"kind\":\"%s\",\"from\":%u,\"term\":%" PRIu64 ",\"tip\":[%" PRIu64 ",%" PRIu64 "]",
             m->vote.pre ? "asking" : m->vote.transfer ? "successor" : "candidate", number_of(m->from),
             m->vote.campaign_term, m->vote.last_term, m->vote.last_index);
}

static const raft_message *sent(const step *s, raft_message_type type) {
        for (uint32_t i = s->out->message_count; i-- > 0;)
                if (s->out->messages[i].type == type)
                        return &s->out->messages[i];
        return NULL;
}

static void enters(step *s, raft_term term) {
        s->follows |= term > s->term;
        s->leads &= term <= s->term;
        s->term = raft_max(s->term, term);
}

static void tell_vote(step *s, const raft_message *m) {
        const raft_message *reply = sent(s, RAFT_MSG_VOTE_REPLY);
        const bool votes = !m->vote.pre && s->r->vote == m->from && (s->vote != m->from || s->term != s->r->term);
        if (!votes && !(m->vote.pre && reply != NULL && reply->vote_reply.granted))
                return;
        if (!m->vote.transfer)
                line(s, "PromiseEnds", ",\"to\":%u", number_of(m->from));
        ballot_line(s, votes ? "Vote" : "Back", m);
        enters(s, m->term);
}

static void tell_leader_heard(step *s, const raft_message *m) {
        const raft_message *reply = sent(s, RAFT_MSG_APPEND_REPLY);
        raft_index last = m->append.previous_index;
        for (uint32_t i = 0; m->type == RAFT_MSG_APPEND && i < m->append.count; i++)
                last += 1 + s->event->message.entries[i].skipped;
        if (m->type == RAFT_MSG_APPEND && (reply == NULL || !reply->append_reply.rejected) && s->r->verified >= last)
                line(s, "Accept", ",\"term\":%" PRIu64 ",\"previous\":%" PRIu64 ",\"last\":%" PRIu64, m->term,
                     m->append.previous_index, last);
        else
                line(s, "Hear", ",\"term\":%" PRIu64 ",\"round\":%" PRIu64, m->term,
                     m->type == RAFT_MSG_APPEND ? 0 : m->heartbeat.round - round_before[m->term]);
        enters(s, m->term);
        s->follows = true;
}

static void tell_event(step *s) {
        const raft_message *m = s->message;
        const raft_persisted *p = &s->event->persisted;
        if (s->event->type == RAFT_EV_PERSISTED && !s->r->storage_failed)
                line(s, "Sync", ",\"term\":%" PRIu64 ",\"vote\":%u,\"length\":%" PRIu64 ",\"changed\":%s", p->hard_term,
                     number_of(p->hard_vote), p->index, p->accepted_term == p->hard_term ? "true" : "false");
        else if (m != NULL && m->type == RAFT_MSG_VOTE)
                tell_vote(s, m);
        else if (m != NULL && (m->type == RAFT_MSG_APPEND || m->type == RAFT_MSG_HEARTBEAT) && m->term >= s->term)
                tell_leader_heard(s, m);
}

static void tell_campaign(step *s) {
        const raft *r = s->r;
        const raft_message *ballot = sent(s, RAFT_MSG_VOTE);
        const bool stands = r->term > s->term && r->vote == r->o.id, asks = ballot != NULL && ballot->vote.pre;
        if (r->term - stands > s->term) {
                enters(s, r->term - stands);
                line(s, "SeeTerm", ",\"term\":%" PRIu64, s->term);
        }
        if (asks || (stands && !r->campaign_transfer))
                line(s, "PromiseEnds", ",\"to\":0");
        if (asks)
                plain_line(s, "AskFirst");
        if (stands)
                line(s, "Stand", ",\"kind\":\"%s\"", r->campaign_transfer ? "successor" : "candidate");
        s->follows = (s->follows || asks) && !stands;
        if (r->role == RAFT_LEADER && !s->leads) {
                plain_line(s, "Lead");
                rq_assert(r->term < TERMS_MAX);
                round_before[r->term] = s->round;
                nodes[s->node] = (watched) { .id = r->o.id };
                s->leads = true;
        }
}

static void tell_leading(step *s) {
        const raft *r = s->r;
        const raft_message *heartbeat = sent(s, RAFT_MSG_HEARTBEAT);
        const bool configures = s->out->appended_configuration != NULL;
        for (uint32_t i = 0; i < s->out->proposed_count; i++) /* a jump is an entry for each of its indexes */
                for (uint64_t k = 0; k <= s->event->propose.entries[i].skipped; k++)
                        plain_line(s, "Propose");
        if (configures && s->event->type == RAFT_EV_CONFIGURE)
                line(s, "Configure", "%s", members_of(r));
        if (r->commit > s->commit)
                line(s, "Commit", ",\"index\":%" PRIu64, r->commit);
        if (configures && s->event->type != RAFT_EV_CONFIGURE)
                line(s, "Configure", "%s", members_of(r));
        const uint64_t round = r->role == RAFT_LEADER ? r->round : heartbeat != NULL ? heartbeat->heartbeat.round : 0;
        for (uint64_t i = s->round; i < round; i++)
                plain_line(s, "BeginRound");
}

static void answer_line(step *s, uint64_t round, bool weak, raft_index index) {
        line(s, "Answers", ",\"round\":%" PRIu64 ",\"weak\":%s,\"index\":%" PRIu64, round, weak ? "true" : "false",
             index);
}

static void tell_own_reads(step *s, uint64_t next_round) {
        watched *w = &nodes[s->node];
        const raft_output *out = s->out;
        if (s->event->type == RAFT_EV_READ && out->read_round == 0) {
                answer_line(s, next_round, s->event->read.weak, out->read_index);
        } else if (s->event->type == RAFT_EV_READ) {
                if (w->own_count > 0 && w->own[w->own_count - 1].name == out->read_round)
                        w->own_count--;
                rq_assert(w->own_count < TICKETS_MAX);
                w->own[w->own_count++] = (question) { out->read_round, next_round };
        }
        unsigned waiting = 0;
        for (unsigned i = 0; i < w->own_count; i++)
                if (out->reads_ready_round != s->reads_ready_round && w->own[i].name <= out->reads_ready_round)
                        answer_line(s, w->own[i].round, false, out->reads_ready_index);
                else
                        w->own[waiting++] = w->own[i];
        w->own_count = waiting;
}

/* A distant member has several questions on their way. Their names are consecutive. */
static question *question_of(const step *s, raft_id member, uint64_t name) {
        return &nodes[s->node].of_member[number_of(member)][name % QUESTIONS_KEPT];
}

static void tell_reads_of_members(step *s, uint64_t next_round) {
        const raft_message *asked = s->message != NULL && s->message->type == RAFT_MSG_READ ? s->message : NULL;
        for (uint32_t i = 0; i < s->out->message_count; i++) {
                const raft_message *m = &s->out->messages[i];
                if (m->type != RAFT_MSG_READ_REPLY)
                        continue;
                const question *q = question_of(s, m->to, m->read_reply.round);
                const bool at_once = asked != NULL && asked->from == m->to && asked->read.round == m->read_reply.round;
                if (!m->read_reply.refused)
                        answer_line(s, q->name == m->read_reply.round ? q->round : next_round,
                                    at_once && asked->read.weak, m->read_reply.index);
                asked = at_once ? NULL : asked;
        }
        if (asked != NULL && question_of(s, asked->from, asked->read.round)->name != asked->read.round)
                *question_of(s, asked->from, asked->read.round) = (question) { asked->read.round, next_round };
}

static void tell_promises(step *s) {
        for (uint32_t i = 0; i < s->out->message_count; i++) {
                const raft_message *m = &s->out->messages[i];
                raft_index acknowledged = m->type == RAFT_MSG_HEARTBEAT_REPLY ? m->heartbeat_reply.index : 0;
                if (m->type == RAFT_MSG_APPEND_REPLY && !m->append_reply.rejected)
                        acknowledged = m->append_reply.index;
                if (acknowledged > 0)
                        line(s, "SendsAck", ",\"term\":%" PRIu64 ",\"index\":%" PRIu64, m->term, acknowledged);
                else if (m->type == RAFT_MSG_VOTE)
                        ballot_line(s, "SendsBallot", m);
                else if (m->type == RAFT_MSG_VOTE_REPLY && m->vote_reply.granted && !m->vote_reply.pre)
                        line(s, "SendsVote", ",\"term\":%" PRIu64 ",\"to\":%u", m->vote_reply.campaign_term,
                             number_of(m->to));
        }
}

static void tell(step *s) {
        const raft *r = s->r;
        tell_event(s);
        tell_campaign(s);
        if (s->leads) {
                const uint64_t next_round = s->round + 1 - round_before[r->term];
                tell_leading(s);
                tell_own_reads(s, next_round);
                tell_reads_of_members(s, next_round);
        } else if (r->commit > s->commit) {
                line(s, "LearnCommit", ",\"index\":%" PRIu64, r->commit);
        }
        if (sent(s, RAFT_MSG_TIMEOUT_NOW) != NULL)
                plain_line(s, "HandOver");
        if (!s->follows && (r->role == RAFT_FOLLOWER || r->role == RAFT_PRE_CANDIDATE))
                plain_line(s, "StepDown");
        tell_promises(s);
}

rq_err __real_raft_restored(raft *r);
rq_err __real_raft_step(raft *r, const raft_event *event, raft_output *out);
rq_err __wrap_raft_restored(raft *r);
rq_err __wrap_raft_step(raft *r, const raft_event *event, raft_output *out);

rq_err __wrap_raft_restored(raft *r) {
        const rq_err e = __real_raft_restored(r);
        const char *path = getenv("RQ_SIM_STEPS");
        if (path == NULL || e < 0)
                return e;
        step s = { .r = r, .node = number_of(r->o.id) };
        if (file == NULL) {
                file = fopen(path, "we");
                rq_assert(file != NULL && setvbuf(file, NULL, _IOLBF, 0) == 0);
        }
        /* The specification has no disks that break their promises. */
        state_line(&s, r->o.learner ? "Forgets" : "Restart");
        return e;
}

rq_err __wrap_raft_step(raft *r, const raft_event *event, raft_output *out) {
        if (file == NULL)
                return __real_raft_step(r, event, out);
        step s = {
                .r = r, .out = out, .event = event, .node = number_of(r->o.id),
                .message = event->type == RAFT_EV_MESSAGE && !r->storage_failed ? event->message.message : NULL,
                .term = r->term, .vote = r->vote, .commit = r->commit, .round = r->round,
                .reads_ready_round = out->reads_ready_round, .leads = r->role == RAFT_LEADER,
                .follows = r->role == RAFT_FOLLOWER || r->role == RAFT_PRE_CANDIDATE,
        };
        const raft_index last = r->trail.last;
        const rq_err e = __real_raft_step(r, event, out);
        if (e == RQ_OK)
                tell(&s);
        if (s.has_lines || r->term != s.term || r->vote != s.vote || r->commit != s.commit || r->trail.last != last)
                state_line(&s, "Is");
        return e;
}

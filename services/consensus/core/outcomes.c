#include "core/outcomes.h"

#include <string.h>

#include "base/checksum.h"

_Static_assert(MEMBERSHIP_COUNT_MAX <= 32, "an outcomes_set has a bit for each member");

uint32_t outcomes_origin_of(const char *node_id) {
        const uint32_t sum = rq_crc32c(0, node_id, strlen(node_id));
        return sum == ORIGIN_NONE || sum == ORIGIN_UNKNOWN ? 1 : sum;
}

static const outcomes_member *find(const outcomes_table *o, raft_id id) {
        for (size_t i = 0; id != 0 && i < MEMBERSHIP_COUNT_MAX; i++)
                if (o->members[i].id == id)
                        return &o->members[i];
        return NULL;
}

outcomes_member *outcomes_find(outcomes_table *o, raft_id id) { return (outcomes_member *) (uintptr_t) find(o, id); }

static void add(outcomes_table *o, raft_id id) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (o->members[i].id == 0) {
                        memset(&o->members[i], 0, sizeof o->members[i]);
                        o->members[i].id = id;
                        return;
                }
}

void outcomes_set_members(outcomes_table *o, const membership *m) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (o->members[i].id != 0 && membership_find(m, o->members[i].id) == NULL)
                        o->members[i].id = 0;
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (find(o, id) == NULL && !m->members[i].witness) /* it has no outcomes, and no voice in them */
                        add(o, id);
                outcomes_member *known = outcomes_find(o, id);
                if (known == NULL)
                        continue;
                known->voter = m->members[i].voter;
                known->own_lineage = outcomes_origin_of(m->members[i].node_id);
        }
}

outcomes_set outcomes_set_of(const outcomes_table *o, raft_id id) {
        const outcomes_member *m = find(o, id);
        return m != NULL ? (outcomes_set) 1 << (m - o->members) : 0;
}

uint32_t outcomes_count_independent(const outcomes_table *o, outcomes_set set) {
        uint32_t lineages[MEMBERSHIP_COUNT_MAX], count = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &o->members[i];
                if ((set >> i & 1) == 0 || m->origin == ORIGIN_UNKNOWN)
                        continue;
                uint32_t k = 0;
                lineages[count] = m->origin != ORIGIN_NONE ? m->origin : m->own_lineage;
                while (lineages[k] != lineages[count])
                        k++;
                count += k == count;
        }
        return count;
}

bool outcomes_is_majority(const outcomes_table *o, outcomes_set set) {
        outcomes_set voters = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                voters |= (outcomes_set) (o->members[i].id != 0 && o->members[i].voter) << i;
        const int voter_count = __builtin_popcount(voters);
        if (2 * __builtin_popcount(set & voters) <= voter_count)
                return false;
        const uint32_t lineages = outcomes_count_independent(o, set & voters);
        return 2 * lineages > outcomes_count_independent(o, voters) && (lineages >= 2 || voter_count == 1);
}

static void add_marks(outcomes_member *m, uint64_t generation, outcome_marks *to, const outcome_mark *marks,
                      size_t count) {
        if (generation != m->generation)
                m->marks.count = m->digests.count = 0;
        m->generation = generation;
        for (size_t i = 0; i < count; i++)
                outcome_marks_add(to, marks[i]);
}

void outcomes_take(outcomes_member *m, uint64_t generation, const outcome_mark *marks, size_t count) {
        add_marks(m, generation, &m->marks, marks, count);
}

void outcomes_take_digests(outcomes_member *m, uint64_t generation, const outcome_mark *digests, size_t count) {
        add_marks(m, generation, &m->digests, digests, count);
}

static const outcome_marks *marks_of(const outcomes_member *m, bool content) {
        return content ? &m->digests : &m->marks;
}

/* What the voters say of one index. */
typedef struct poll {
        uint32_t voters, spoke;
        uint32_t largest;        /* how many have said the same */
        uint64_t hash;           /* which is this */
        bool decided;            /* they are a majority */
} poll;

static poll poll_at(const outcomes_table *o, bool content, uint64_t index) {
        poll p = {0};
        uint64_t said[MEMBERSHIP_COUNT_MAX];
        outcomes_set speakers[MEMBERSHIP_COUNT_MAX], largest = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &o->members[i];
                if (m->id == 0 || !m->voter)
                        continue;
                p.voters++;
                speakers[p.spoke] = (outcomes_set) 1 << i;
                p.spoke += outcome_marks_find(marks_of(m, content), index, &said[p.spoke]);
        }
        for (uint32_t i = 0; i < p.spoke; i++) {
                outcomes_set same = 0;
                for (uint32_t k = 0; k < p.spoke; k++)
                        same |= said[k] == said[i] ? speakers[k] : 0;
                if ((uint32_t) __builtin_popcount(same) > p.largest) {
                        largest = same;
                        p.largest = (uint32_t) __builtin_popcount(same);
                        p.hash = said[i];
                }
        }
        p.decided = outcomes_is_majority(o, largest);
        return p;
}

static uint32_t count_alike(const outcomes_table *o, const outcomes_member *like, bool content, uint64_t index,
                            uint64_t hash) {
        uint32_t count = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &o->members[i];
                uint64_t said;
                count += m->id != 0 && m->voter && like->profile != 0 && m->profile == like->profile &&
                         outcome_marks_find(marks_of(m, content), index, &said) && said == hash;
        }
        return count;
}

/* Judges a member by its marks. A learner is compared, too, but it has no voice. Once a hash has
 * gone another way it stays different, so that the newest index says all. */
static outcomes_judgement judge_marks(const outcomes_table *o, const outcomes_member *m) {
        outcomes_judgement j = {0};
        for (size_t i = m != NULL ? m->marks.count : 0; i > 0; i--) {
                const outcome_mark *mark = &m->marks.v[i - 1];
                const poll p = poll_at(o, false, mark->index);
                j.voters = p.voters;
                if (p.decided) {
                        if (j.verdict == OUTCOMES_UNDECIDED && p.hash == mark->hash)
                                return j; /* the members agreed before */
                        j.index = mark->index;
                        j.own = mark->hash;
                        j.majority = p.hash;
                        j.verdict = p.hash == mark->hash ? OUTCOMES_EQUAL : OUTCOMES_DIFFERENT;
                        if (j.verdict == OUTCOMES_DIFFERENT)
                                j.alike = count_alike(o, m, false, mark->index, p.hash);
                        return j;
                }
                const bool differs = p.spoke > 0 && (p.largest < p.spoke || p.hash != mark->hash);
                if (differs && j.verdict == OUTCOMES_UNKNOWN) {
                        j.index = mark->index;
                        j.own = mark->hash;
                        j.verdict = OUTCOMES_UNDECIDED;
                }
        }
        return j;
}

/* Judges a member by its digests. Each digest is of another piece: that one is equal says nothing
 * of the others. */
static outcomes_judgement judge_digests(const outcomes_table *o, const outcomes_member *m) {
        outcomes_judgement found = {0};
        for (size_t i = m != NULL ? m->digests.count : 0; i > 0; i--) {
                const outcome_mark *mark = &m->digests.v[i - 1];
                const poll p = poll_at(o, true, mark->index);
                const bool decided = p.decided, equal = p.spoke == 0 || p.hash == mark->hash;
                const outcomes_judgement j = {
                        .verdict = decided                         ? (equal ? OUTCOMES_EQUAL : OUTCOMES_DIFFERENT)
                                   : equal && p.largest == p.spoke ? OUTCOMES_UNKNOWN
                                                                   : OUTCOMES_UNDECIDED,
                        .index = mark->index,
                        .own = mark->hash,
                        .majority = decided ? p.hash : 0,
                        .voters = p.voters,
                        .content = true,
                        .alike = decided && !equal ? count_alike(o, m, true, mark->index, p.hash) : 0,
                };
                if (j.verdict == OUTCOMES_DIFFERENT)
                        return j;
                if (found.verdict < j.verdict)
                        found = j;
        }
        return found;
}

outcomes_judgement outcomes_judge(const outcomes_table *o, raft_id id) {
        const outcomes_member *m = find(o, id);
        const outcomes_judgement entries = judge_marks(o, m);
        if (entries.verdict == OUTCOMES_DIFFERENT)
                return entries;
        const outcomes_judgement content = judge_digests(o, m);
        return content.verdict == OUTCOMES_DIFFERENT || content.verdict > entries.verdict ? content : entries;
}

bool outcomes_is_refuted(const outcomes_judgement *j) {
        return j->verdict == OUTCOMES_DIFFERENT && 2 * j->alike > j->voters;
}

bool outcomes_confirms(const outcomes_table *o, raft_id self, raft_id leader, uint64_t index, uint64_t own,
                       uint64_t majority) {
        const outcomes_judgement j = outcomes_judge(o, self);
        return self != leader && own != majority && outcomes_is_refuted(&j) && outcomes_has(o, self, index, own) &&
               outcomes_has(o, leader, index, majority);
}

bool outcomes_has(const outcomes_table *o, raft_id id, uint64_t index, uint64_t hash) {
        const outcomes_member *m = find(o, id);
        uint64_t said;
        return m != NULL && ((outcome_marks_find(&m->marks, index, &said) && said == hash) ||
                             (outcome_marks_find(&m->digests, index, &said) && said == hash));
}

#include "core/outcomes.h"

#include <string.h>

#include "base/checksum.h"

_Static_assert(MEMBERSHIP_COUNT_MAX <= 8 * sizeof(outcomes_set), "an outcomes_set has a bit for each member");

static uint32_t count_of(outcomes_set set) {
        return (uint32_t) (__builtin_popcountll((uint64_t) set) + __builtin_popcountll((uint64_t) (set >> 64)));
}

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

static void forget(outcomes_member *m) {
        mark_table_done(&m->marks);
        repair_report_done(&m->report);
        m->id = 0;
}

void outcomes_done(outcomes_table *o) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                forget(&o->members[i]);
}

void outcomes_set_members(outcomes_table *o, const membership *m) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (o->members[i].id != 0 && membership_find(m, o->members[i].id) == NULL)
                        forget(&o->members[i]);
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

static uint32_t lineage_of_node(const outcomes_member *m) {
        return m->origin != ORIGIN_NONE ? m->origin : m->own_lineage;
}

/* The source of a repair may itself be an unverified copy, so its origin must be known. */
static uint32_t lineage_of(const outcomes_table *o, const outcomes_member *m, uint64_t database) {
        if (repair_report_version(&m->report) != m->report_version)
                return ORIGIN_UNKNOWN;
        if (database == ANY_DATABASE)
                return repair_report_next_copy(&m->report, 0) != NULL ? ORIGIN_UNKNOWN : lineage_of_node(m);
        const report_database *copy = repair_report_find(&m->report, database);
        if (copy == NULL || copy->source == 0)
                return lineage_of_node(m);
        const outcomes_member *source = find(o, copy->source);
        return source != NULL && source->generation != 0 ? lineage_of_node(source) : ORIGIN_UNKNOWN;
}

uint32_t outcomes_count_independent(const outcomes_table *o, outcomes_set set, uint64_t database) {
        uint32_t lineages[MEMBERSHIP_COUNT_MAX], count = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                uint32_t k = 0;
                lineages[count] = (set >> i & 1) != 0 ? lineage_of(o, &o->members[i], database) : ORIGIN_UNKNOWN;
                if (lineages[count] == ORIGIN_UNKNOWN)
                        continue;
                while (lineages[k] != lineages[count])
                        k++;
                count += k == count;
        }
        return count;
}

bool outcomes_is_majority(const outcomes_table *o, outcomes_set set, uint64_t database) {
        outcomes_set voters = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                voters |= (outcomes_set) (o->members[i].id != 0 && o->members[i].voter) << i;
        const uint32_t voter_count = count_of(voters);
        if (2 * count_of(set & voters) <= voter_count)
                return false;
        const uint32_t lineages = outcomes_count_independent(o, set & voters, database);
        return 2 * lineages > outcomes_count_independent(o, voters, database) && (lineages >= 2 || voter_count == 1);
}

static void set_generation(outcomes_member *m, uint64_t generation) {
        if (generation == m->generation)
                return;
        mark_table_done(&m->marks);
        m->digests.count = 0;
        m->generation = generation;
        outcomes_expect_report(m, 0);
}

static void clear_cache(outcomes_table *o, uint64_t database) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                mark_row *row = o->members[i].id != 0 ? mark_table_row(&o->members[i].marks, database) : NULL;
                if (row != NULL)
                        row->cached.key = 0;
        }
}

void outcomes_take(outcomes_table *o, outcomes_member *m, uint64_t generation, const database_mark *marks,
                   size_t count) {
        set_generation(m, generation);
        for (size_t i = 0; i < count; i++) {
                mark_table_add(&m->marks, marks[i]);
                clear_cache(o, marks[i].database);
        }
        mark_table_seal(&m->marks);
}

void outcomes_take_digests(outcomes_member *m, uint64_t generation, const outcome_mark *digests, size_t count) {
        set_generation(m, generation);
        for (size_t i = 0; i < count; i++)
                outcome_marks_insert(&m->digests, digests[i]);
}

rq_err outcomes_take_report(outcomes_member *m, uint64_t generation, uint16_t version, rq_bytes encoded) {
        repair_report report;
        const rq_err r = repair_report_decode(encoded, &report);
        if (r < 0)
                return r;
        set_generation(m, generation);
        repair_report_done(&m->report);
        m->report = report;
        m->report.version = m->report_version = version;
        return RQ_OK;
}

void outcomes_expect_report(outcomes_member *m, uint16_t version) {
        if (version == 0)
                repair_report_done(&m->report);
        m->report_version = version;
}

bool outcomes_contradict(const outcomes_table *o, outcome_mark digest) {
        uint64_t said;
        for (const outcomes_member *m = o->members; m < o->members + MEMBERSHIP_COUNT_MAX; m++)
                if (m->id != 0 && outcome_marks_find(&m->digests, digest.index, &said) && said != digest.hash)
                        return true;
        return false;
}

/* Where hashes are compared: a digest, or a mark of one database. */
typedef struct point {
        bool content;
        uint64_t database, index;
} point;

static bool hash_at(const outcomes_member *m, point at, uint64_t *ret_hash) {
        return at.content ? outcome_marks_find(&m->digests, at.index, ret_hash)
                          : mark_table_find(&m->marks, at.database, at.index, ret_hash);
}

bool outcomes_hash_at(const outcomes_member *m, const outcomes_judgement *at, uint64_t *ret_hash) {
        return hash_at(m, (point) { at->content, at->database, at->index }, ret_hash);
}

/* What the voters say of one index. */
typedef struct poll {
        uint32_t voters, spoke;
        uint32_t largest;        /* how many have said the same */
        uint64_t hash;           /* which is this */
        bool decided;            /* they are a majority */
} poll;

static poll poll_at(const outcomes_table *o, point at) {
        poll p = {0};
        uint64_t said[MEMBERSHIP_COUNT_MAX];
        outcomes_set speakers[MEMBERSHIP_COUNT_MAX], largest = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &o->members[i];
                if (m->id == 0 || !m->voter)
                        continue;
                p.voters++;
                speakers[p.spoke] = (outcomes_set) 1 << i;
                p.spoke += hash_at(m, at, &said[p.spoke]);
        }
        for (uint32_t i = 0; i < p.spoke; i++) {
                outcomes_set same = 0;
                for (uint32_t k = 0; k < p.spoke; k++)
                        same |= said[k] == said[i] ? speakers[k] : 0;
                if (count_of(same) > p.largest) {
                        largest = same;
                        p.largest = count_of(same);
                        p.hash = said[i];
                }
        }
        p.decided = outcomes_is_majority(o, largest, at.database);
        return p;
}

static uint32_t count_alike(const outcomes_table *o, const outcomes_member *like, point at, uint64_t hash) {
        uint32_t count = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &o->members[i];
                uint64_t said;
                count += m->id != 0 && m->voter && like->profile != 0 && m->profile == like->profile &&
                         hash_at(m, at, &said) && said == hash;
        }
        return count;
}

/* Judges one database of a member. A learner is compared, too, but it has no voice. Once a hash has
 * gone another way it stays different, so that the newest index says all. */
static outcomes_judgement judge_row(const outcomes_table *o, const outcomes_member *m, const mark_row *row) {
        outcomes_judgement j = { .database = row->database };
        for (size_t i = row->count; i > 0; i--) {
                const stored_mark *mark = &row->v[i - 1];
                const point at = { .database = row->database, .index = mark->index };
                const poll p = poll_at(o, at);
                j.voters = p.voters;
                if (p.decided) {
                        if (j.verdict == OUTCOMES_UNDECIDED && p.hash == mark->hash)
                                return j; /* the members agreed before */
                        j.index = mark->index;
                        j.own = mark->hash;
                        j.majority = p.hash;
                        j.verdict = p.hash == mark->hash ? OUTCOMES_EQUAL : OUTCOMES_DIFFERENT;
                        if (j.verdict == OUTCOMES_DIFFERENT)
                                j.alike = count_alike(o, m, at, p.hash);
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

/* Changes with everything that a verdict depends on, except new marks. Never 0. */
static uint64_t cache_key(const outcomes_table *o) {
        uint64_t key = 0;
        for (const outcomes_member *m = o->members; m < o->members + MEMBERSHIP_COUNT_MAX; m++)
                if (m->id != 0) {
                        const uint32_t versions = (uint32_t) m->report_version << 16 |
                                                  repair_report_version(&m->report);
                        key = rq_hash_mix(rq_hash_mix(key, m->id), m->generation);
                        key = rq_hash_mix(rq_hash_mix(key, versions), (uint64_t) m->origin << 1 | m->voter);
                }
        return key | 1;
}

/* An idle database is not judged again. A difference is never cached. */
static outcomes_judgement judge_cached(const outcomes_table *o, const outcomes_member *m, mark_row *row, uint64_t key) {
        if (row->cached.key != key) {
                const outcomes_judgement j = judge_row(o, m, row);
                if (j.verdict != OUTCOMES_EQUAL && j.verdict != OUTCOMES_UNKNOWN)
                        return j;
                row->cached.key = key;
                row->cached.mark = (outcome_mark) { j.index, j.own };
        }
        const outcome_mark equal = row->cached.mark;
        return (outcomes_judgement) {
                .verdict = equal.index != 0 ? OUTCOMES_EQUAL : OUTCOMES_UNKNOWN,
                .database = row->database, .index = equal.index, .own = equal.hash, .majority = equal.hash,
        };
}

static int severity(const outcomes_judgement *j) {
        static const int ranks[] = { [OUTCOMES_EQUAL] = 1, [OUTCOMES_UNDECIDED] = 2, [OUTCOMES_DIFFERENT] = 3 };
        return ranks[j->verdict] + outcomes_is_refuted(j);
}

/* The most severe judgement among the member's databases. */
static outcomes_judgement judge_marks(const outcomes_table *o, const outcomes_member *m) {
        const uint64_t key = cache_key(o);
        outcomes_judgement worst = {0};
        for (size_t i = 0; m != NULL && i < m->marks.count; i++) {
                const outcomes_judgement j = judge_cached(o, m, &m->marks.rows[i], key);
                if (severity(&j) > severity(&worst))
                        worst = j;
        }
        return worst;
}

/* Judges a member by its digests. Each digest is of another piece: that one is equal says nothing
 * of the others. */
static outcomes_judgement judge_digests(const outcomes_table *o, const outcomes_member *m) {
        outcomes_judgement found = {0};
        for (size_t i = m != NULL ? m->digests.count : 0; i > 0; i--) {
                const outcome_mark *mark = &m->digests.v[i - 1];
                point at = { .content = true, .database = ANY_DATABASE, .index = mark->index };
                (void) outcome_marks_find(&o->digested, at.index, &at.database);
                const poll p = poll_at(o, at);
                const bool decided = p.decided, equal = p.spoke == 0 || p.hash == mark->hash;
                const outcomes_judgement j = {
                        .verdict = decided                         ? (equal ? OUTCOMES_EQUAL : OUTCOMES_DIFFERENT)
                                   : equal && p.largest == p.spoke ? OUTCOMES_UNKNOWN
                                                                   : OUTCOMES_UNDECIDED,
                        .database = at.database,
                        .index = mark->index,
                        .own = mark->hash,
                        .majority = decided ? p.hash : 0,
                        .voters = p.voters,
                        .content = true,
                        .alike = decided && !equal ? count_alike(o, m, at, p.hash) : 0,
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

outcomes_judgement outcomes_summarize(const outcomes_table *o, raft_id self, raft_id id) {
        const outcomes_member *own = find(o, self), *m = find(o, id);
        const uint64_t key = cache_key(o);
        outcomes_judgement all = outcomes_judge(o, id);
        for (size_t i = 0; all.verdict == OUTCOMES_EQUAL && own != NULL && i < own->marks.count; i++) {
                const stored_mark *last = mark_row_last(&own->marks.rows[i]);
                if (last->index == MARK_PURGED)
                        continue;
                mark_row *row = mark_table_row(&m->marks, own->marks.rows[i].database);
                const outcomes_judgement j = row != NULL ? judge_cached(o, m, row, key) : (outcomes_judgement) {0};
                const bool has_later_outcomes = j.index < last->index && j.own != last->hash;
                if (j.verdict != OUTCOMES_EQUAL || (has_later_outcomes && j.index < all.index))
                        all = j;
        }
        return all;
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
        return m != NULL && (mark_table_search(&m->marks, (outcome_mark) { index, hash }) != NULL ||
                             (outcome_marks_find(&m->digests, index, &said) && said == hash));
}

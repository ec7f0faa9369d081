#include "core/lineage.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/hex.h"
#include "core/query.h"
#include "server/fields.h"

enum { EPOCH_DIGITS = 16 };

static bool is_same(const identity *a, const identity *b) {
        return a->epoch == b->epoch && rq_uuid_equal(&a->cluster, &b->cluster);
}

static size_t weight_of(const identity *candidate, const lineage_vote *votes, size_t count) {
        size_t weight = 0;
        for (size_t i = 0; i < count; i++)
                if (is_same(&votes[i].identity, candidate))
                        weight += votes[i].is_ready ? count + 1 : 1;
        return weight;
}

bool lineage_elect(lineage *l, const lineage_vote *votes, size_t count) {
        const identity *best = NULL;
        size_t best_weight = 0;
        bool is_tie = false;
        for (size_t i = 0; i < count; i++) {
                const identity *candidate = &votes[i].identity;
                if (!rq_uuid_is_zero(&l->own.cluster) && !rq_uuid_equal(&l->own.cluster, &candidate->cluster))
                        continue;
                const size_t weight = weight_of(candidate, votes, count);
                if (best == NULL || weight > best_weight) {
                        best = candidate;
                        best_weight = weight;
                        is_tie = false;
                } else if (weight == best_weight && !is_same(best, candidate)) {
                        is_tie = true;
                }
        }
        if (best == NULL || is_tie)
                return false;
        l->own = *best;
        l->is_known = true;
        return true;
}

static barred_epoch *find_barred(lineage *l, uint64_t epoch) {
        for (unsigned i = 0; i < l->barred_count && i < LINEAGE_BARRED_MAX; i++)
                if (l->barred[i].epoch == epoch)
                        return &l->barred[i];
        return NULL;
}

static void bar(lineage *l, uint64_t epoch, bool was_own) {
        barred_epoch *entry = find_barred(l, epoch);
        if (entry == NULL)
                *(entry = &l->barred[l->barred_count++ % LINEAGE_BARRED_MAX]) = (barred_epoch) { .epoch = epoch };
        entry->was_own |= was_own;
}

lineage_verdict lineage_judge(lineage *l, lineage_vote *vote, bool own_is_served) {
        const uint64_t epoch = vote->identity.epoch;
        if (!rq_uuid_equal(&l->own.cluster, &vote->identity.cluster))
                return LINEAGE_OTHER_CLUSTER;
        if (epoch == l->own.epoch) {
                vote->served_epoch = epoch;
                return LINEAGE_OWN;
        }
        if (own_is_served) {
                vote->served_epoch = 0;
                if (vote->is_ready)
                        bar(l, epoch, false);
                return LINEAGE_OTHER_EPOCH;
        }
        const barred_epoch *barred = find_barred(l, epoch);
        if (!vote->is_ready || (barred != NULL && (barred->was_own || vote->served_epoch != l->own.epoch)))
                return LINEAGE_OTHER_EPOCH;
        bar(l, l->own.epoch, true);
        l->own.epoch = vote->served_epoch = epoch;
        positions_clear(&l->positions);
        return LINEAGE_NEW_EPOCH;
}

bool lineage_read_id(rq_bytes text, rq_uuid *ret_id) {
        rq_uuid id = {0};
        size_t count = 0;
        for (size_t i = 0; i < text.size; i++) {
                const int digit = rq_hex_digit(text.data[i]);
                if (text.data[i] == '-')
                        continue;
                if (digit < 0 || count == 2 * sizeof id.bytes)
                        return false;
                id.bytes[count / 2] = (uint8_t) (id.bytes[count / 2] << 4 | digit);
                count++;
        }
        if (count != 2 * sizeof id.bytes || rq_uuid_is_zero(&id))
                return false;
        *ret_id = id;
        return true;
}

bool lineage_read_epoch(rq_bytes text, uint64_t *ret_epoch) {
        uint64_t epoch = 0;
        if (text.size != EPOCH_DIGITS)
                return false;
        for (size_t i = 0; i < text.size; i++) {
                const int digit = rq_hex_digit(text.data[i]);
                if (digit < 0)
                        return false;
                epoch = epoch << 4 | (uint64_t) digit;
        }
        *ret_epoch = epoch;
        return true;
}

/* Reads EPOCH.INDEX. False: it is malformed, or of another epoch. */
static bool read_own_token(const lineage *l, rq_bytes token, uint64_t *ret_index) {
        uint64_t epoch;
        return lineage_read_epoch(field_take(&token, '.'), &epoch) && epoch == l->own.epoch &&
               query_number(token, ret_index);
}

void lineage_note_token(lineage *l, uint64_t database, rq_bytes token) {
        uint64_t index;
        if (l->is_known && database != 0 && read_own_token(l, token, &index))
                positions_raise(&l->positions, database, index);
}

size_t lineage_min_index(const lineage *l, uint64_t database, rq_bytes clients, char text[static LINEAGE_TOKEN_BYTES]) {
        const uint64_t position = positions_get(&l->positions, database);
        uint64_t index = 0;
        if (!l->is_known)
                return 0;
        if (clients.size > 0 && !query_number(clients, &index) && !read_own_token(l, clients, &index))
                return 0;
        if (index > position)
                return 0;
        return (size_t) snprintf(text, LINEAGE_TOKEN_BYTES, "%016" PRIx64 ".%" PRIu64, l->own.epoch, position);
}

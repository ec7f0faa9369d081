#include "transfer/cuts.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "record.h"

enum { QUICK_COPY_BYTES = 16 * 1024 * 1024 };

#define REPLACED "a load or a snapshot has replaced it during the backup: try again"

typedef enum member_phase {
        MEMBER_UNCHANGED, /* its writer has applied nothing above the cut */
        MEMBER_HELD,
        MEMBER_TAKEN,     /* for good, or while a closing database copies it */
} member_phase;

typedef struct member {
        uint64_t number;
        member_phase phase;
        bool keeps_open;
        held_state state;
} member;

struct cut {
        cuts *all;
        uint64_t id; /* 0: unused. A thread that has released the mutex recognizes its cut by this */
        uint64_t index;
        bool vacuumed;
        member *members;
        size_t count, kept_open;
};

struct cuts {
        pthread_mutex_t mutex;
        atomic_uint count;
        uint64_t last_id;
        cut slots[CUTS_MAX];
};

static void lock(cuts *all) { (void) pthread_mutex_lock(&all->mutex); }
static void unlock(cuts *all) { (void) pthread_mutex_unlock(&all->mutex); }
static bool has_none(cuts *all) { return all == NULL || atomic_load(&all->count) == 0; }

static int compare_number(const void *number, const void *other) {
        const uint64_t a = *(const uint64_t *) number, b = ((const member *) other)->number;
        return (a > b) - (a < b);
}

/* NULL: the cut has no such database in that phase. */
static member *find(const cut *c, uint64_t number, member_phase phase) {
        member *m = c->id != 0 ? bsearch(&number, c->members, c->count, sizeof *m, compare_number) : NULL;
        return m != NULL && m->phase == phase ? m : NULL;
}

static held_state take(cut *c, member *m) {
        m->phase = MEMBER_TAKEN;
        c->kept_open -= RQ_TAKE(m->keeps_open, false);
        return RQ_TAKE(m->state, (held_state) {0});
}

/* Gives a state to its member, unless the cut has ended or the member has left that phase meanwhile. */
static void put(cut *c, uint64_t id, uint64_t number, member_phase phase, held_state *take_state) {
        member *m = c->id == id ? find(c, number, phase) : NULL;
        if (m == NULL) {
                held_state_done(take_state);
                return;
        }
        m->phase = MEMBER_HELD;
        m->state = *take_state;
        m->keeps_open = m->state.snapshot != NULL && m->state.bytes > QUICK_COPY_BYTES &&
                        c->kept_open < CUT_KEPT_OPEN_MAX;
        c->kept_open += m->keeps_open;
}

/* Releases the mutex meanwhile. A reader and the writer may both do this. The first to finish wins, and has the right
 * state, because the writer continues only after it has finished. */
static void hold(cut *c, uint64_t number, files *f, const store_state *state) {
        const uint64_t id = c->id, index = c->index;
        held_state h;
        cuts *all = c->all;
        unlock(all);
        held_state_open(&h, f, state);
        if (h.index > index)
                held_state_lose(&h, CUT_IS_BEHIND);
        lock(all);
        put(c, id, number, MEMBER_UNCHANGED, &h);
}

void cut_take(cut *c, uint64_t number, files *f, const store_state *state, held_state *ret_state) {
        lock(c->all);
        if (find(c, number, MEMBER_UNCHANGED) != NULL)
                hold(c, number, f, state);
        member *m = find(c, number, MEMBER_HELD);
        *ret_state = m != NULL ? take(c, m) : (held_state) { .error = REPLACED };
        unlock(c->all);
}

static size_t bytes_up_to(rq_bytes records, uint64_t index) {
        size_t size = 0;
        while (size < records.size && record_peek_index(records.data + size) <= index)
                size += record_peek_bytes(records.data + size);
        return size;
}

rq_bytes cuts_before_write(cuts *all, uint64_t number, files *f, const store_state *state, rq_bytes records) {
        if (has_none(all))
                return records;
        lock(all);
        for (cut *c = all->slots; c < all->slots + CUTS_MAX; c++) {
                if (find(c, number, MEMBER_UNCHANGED) == NULL)
                        continue;
                if (record_peek_index(records.data) > c->index)
                        hold(c, number, f, state);
                else
                        records.size = bytes_up_to(records, c->index);
        }
        unlock(all);
        return records;
}

bool cuts_keep_open(cuts *all, uint64_t number) {
        bool keeps = false;
        if (has_none(all))
                return false;
        lock(all);
        for (const cut *c = all->slots; c < all->slots + CUTS_MAX; c++) {
                const member *m = find(c, number, MEMBER_HELD);
                keeps |= m != NULL && m->keeps_open;
        }
        unlock(all);
        return keeps;
}

void cuts_before_close(cuts *all, uint64_t number, files *f, bool may_block) {
        if (has_none(all))
                return;
        lock(all);
        for (cut *c = all->slots; c < all->slots + CUTS_MAX; c++) {
                member *m = find(c, number, MEMBER_HELD);
                if (m == NULL || m->state.snapshot == NULL)
                        continue;
                const uint64_t id = c->id;
                const bool vacuumed = c->vacuumed;
                held_state h = take(c, m);
                unlock(all);
                if (may_block) {
                        held_state_check(&h, NULL);
                        held_state_copy(&h, f, vacuumed, NULL);
                } else {
                        held_state_lose(&h, REPLACED);
                }
                lock(all);
                put(c, id, number, MEMBER_TAKEN, &h);
        }
        unlock(all);
}

rq_err cut_begin(cuts *all, uint64_t index, const uint64_t *numbers, size_t count, bool vacuumed, cut **ret_cut) {
        RQ_CLEANUP(rq_freep) member *members = calloc(count, sizeof *members);
        if (members == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < count; i++)
                members[i].number = numbers[i];
        lock(all);
        for (cut *c = all->slots; c < all->slots + CUTS_MAX && members != NULL; c++) {
                if (c->id != 0)
                        continue;
                *c = (cut) { .all = all, .id = ++all->last_id, .index = index, .vacuumed = vacuumed,
                             .members = RQ_TAKE(members, NULL), .count = count };
                (void) atomic_fetch_add(&all->count, 1);
                *ret_cut = c;
        }
        unlock(all);
        return members == NULL ? RQ_OK : RQ_EFULL;
}

/* The snapshots end under the mutex and before the count falls, so that no database closes meanwhile. */
cut *cut_end(cut *c) {
        if (c == NULL)
                return NULL;
        cuts *all = c->all;
        lock(all);
        for (size_t i = 0; i < c->count; i++)
                held_state_done(&c->members[i].state);
        free(c->members);
        *c = (cut) {0};
        (void) atomic_fetch_sub(&all->count, 1);
        unlock(all);
        return NULL;
}

cuts *cuts_new(void) {
        cuts *all = calloc(1, sizeof *all);
        if (all != NULL)
                (void) pthread_mutex_init(&all->mutex, NULL);
        return all;
}

cuts *cuts_free(cuts *all) {
        if (all != NULL)
                (void) pthread_mutex_destroy(&all->mutex);
        free(all);
        return NULL;
}

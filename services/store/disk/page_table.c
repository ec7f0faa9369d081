#include "disk/page_table.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "database/page_hash.h"
#include "database/page_set.h"

enum { GROUP_PAGES = 256 };

typedef struct entry { uint64_t hash, index; } entry;

struct page_table {
        page_sums *sums;
        uint64_t source_id, from_index;
        atomic_uint_fast64_t wanted_until_us;

        pthread_mutex_t mutex;
        rq_buf entries;         /* by page, from 0. Those after the last page are zeros */
        rq_buf newest;          /* a u64 for each group of pages: none of them has a higher index */
        uint32_t pages;
        uint64_t digest;
        page_set stale;         /* their hashes have to be computed */
        page_set in_wal;        /* those of them that were found in the WAL, and have their index already */
        bool has_marks;
        uint64_t frames, index; /* of the last pin, whose changes are in the entries or in `stale` */
        bool was_whole;         /* mirrors may have seen a state, */
        uint64_t whole_index;   /* and this was the latest */
};

rq_err page_table_new(page_sums *sums, page_table **ret_table) {
        page_table *t = calloc(1, sizeof *t);
        if (t == NULL)
                return RQ_ENOMEM;
        t->sums = sums;
        rq_random_bytes(&t->source_id, sizeof t->source_id);
        t->source_id |= 1;
        rq_assert(pthread_mutex_init(&t->mutex, NULL) == 0);
        *ret_table = t;
        return RQ_OK;
}

page_table *page_table_free(page_table *t) {
        if (t == NULL)
                return NULL;
        rq_buf_done(&t->entries);
        rq_buf_done(&t->newest);
        page_set_done(&t->stale);
        page_set_done(&t->in_wal);
        (void) pthread_mutex_destroy(&t->mutex);
        free(t);
        return NULL;
}

page_source page_table_source(const page_table *t) {
        return (page_source) { t->source_id, t->from_index, atomic_load(&t->wanted_until_us) };
}

void page_table_want(page_table *t) { atomic_store(&t->wanted_until_us, rq_clock_mono_us() + PAGE_TABLE_WANTED_US); }

void page_table_resume(page_table *t, const page_source *source) {
        t->source_id = source->id;
        t->from_index = source->from_index;
        atomic_store(&t->wanted_until_us, source->wanted_until_us);
}

void page_table_lock(page_table *t) { (void) pthread_mutex_lock(&t->mutex); }
void page_table_unlock(page_table *t) { (void) pthread_mutex_unlock(&t->mutex); }

/* --- entries ----------------------------------------------------------------------------------- */

static entry *entry_of(const page_table *t, uint32_t page) { return (entry *) (void *) t->entries.data + page; }

static uint64_t *newest_of(const page_table *t, uint32_t page) {
        return (uint64_t *) (void *) t->newest.data + page / GROUP_PAGES;
}

/* The page has changed at this entry or before. A wipe of free pages has no entry of its own, so a change counts as
 * later than any state that mirrors have seen. */
static void stamp(page_table *t, uint32_t page, uint64_t index) {
        entry *e = entry_of(t, page);
        if (t->was_whole && index <= t->whole_index)
                index = t->whole_index + 1;
        e->index = index > e->index ? index : e->index;
        *newest_of(t, page) = index > *newest_of(t, page) ? index : *newest_of(t, page);
}

static void set_hash(page_table *t, uint32_t page, uint64_t hash, uint64_t index) {
        entry *e = entry_of(t, page);
        if (t->was_whole && hash != e->hash)
                stamp(t, page, index);
        t->digest += hash - e->hash;
        e->hash = hash;
        page_set_remove(&t->stale, page);
        page_set_remove(&t->in_wal, page);
}

static rq_err resize(page_table *t, uint32_t pages) {
        if (rq_buf_extend(&t->entries, ((size_t) pages + 1) * sizeof(entry)) < 0 ||
            rq_buf_extend(&t->newest, ((size_t) pages / GROUP_PAGES + 1) * sizeof(uint64_t)) < 0 ||
            page_set_reserve(&t->stale, pages) < 0 || page_set_reserve(&t->in_wal, pages) < 0)
                return RQ_ENOMEM;
        for (; t->pages > pages; t->pages--) {
                set_hash(t, t->pages, 0, 0);
                *entry_of(t, t->pages) = (entry) {0};
        }
        while (t->pages < pages) {
                page_set_add(&t->stale, ++t->pages);
                stamp(t, t->pages, 0);
        }
        return RQ_OK;
}

/* --- advancing --------------------------------------------------------------------------------- */

typedef struct advance { page_table *table; uint64_t index; } advance;

static void take_frame(void *arg, frame_facts frame) {
        const advance *a = arg;
        page_set_add(&a->table->stale, frame.page);
        page_set_add(&a->table->in_wal, frame.page);
        stamp(a->table, frame.page, frame.index ?: a->index);
}

/* A mark at the pin's own index may be later than the pin. Until the table was whole, no hash can show that a page is
 * unchanged. */
static void take_mark(void *arg, uint32_t page, page_mark mark) {
        const advance *a = arg;
        page_table *t = a->table;
        if (page > t->pages)
                return;
        const bool is_in_wal = page_set_has(&t->in_wal, page);
        if (!t->was_whole || is_in_wal)
                stamp(t, page, mark.index < a->index ? mark.index : a->index);
        if (mark.sum != PAGE_CRC_UNKNOWN && mark.index < a->index && !is_in_wal)
                set_hash(t, page, mark.hash, mark.index);
        else
                page_set_add(&t->stale, page);
}

/* A checkpoint after the pin may have cut the file. */
static rq_err take_marks(advance *a) {
        page_table *t = a->table;
        uint32_t visited = 0;
        const rq_err r = page_sums_visit(t->sums, t->index, take_mark, a, &visited);
        for (uint32_t page = t->pages; r >= 0 && page > visited; page--)
                if (!page_set_has(&t->in_wal, page))
                        take_mark(a, page, (page_mark) { PAGE_CRC_UNKNOWN, a->index, 0 });
        return r;
}

/* The WAL is listed first. A page that a checkpoint takes from it meanwhile is then found twice, and not missed. */
static rq_err find_changes(page_table *t, const pin *p, uint64_t index) {
        advance a = { t, index };
        rq_assert(p->state.frames >= t->frames && index >= t->index);
        rq_err r = resize(t, p->state.pages);
        if (r < 0)
                return r;
        const uint64_t copied = pin_visit_wal(p, t->frames, take_frame, &a);
        if (!t->has_marks || copied > t->frames)
                r = take_marks(&a);
        if (r < 0)
                return r;
        t->has_marks = true;
        t->frames = p->state.frames;
        t->index = index;
        return RQ_OK;
}

static rq_err hash_stale(page_table *t, const pin *p, uint32_t reads_max) {
        const uint32_t size = p->state.page_size;
        RQ_CLEANUP(rq_freep) uint8_t *data = malloc(size);
        if (data == NULL)
                return RQ_ENOMEM;
        for (uint32_t number = 0; (number = page_set_next(&t->stale, number)) != 0; reads_max--) {
                const rq_err r = reads_max > 0 ? pin_read(p, (uint64_t) (number - 1) * size, data, size) : RQ_EAGAIN;
                if (r < 0)
                        return r;
                set_hash(t, number, page_hash(number, data, size), page_set_has(&t->in_wal, number) ? 0 : t->index);
        }
        return RQ_OK;
}

rq_err page_table_advance(page_table *t, const pin *p, uint64_t index, uint32_t reads_max) {
        rq_err r = find_changes(t, p, index);
        if (r >= 0)
                r = hash_stale(t, p, reads_max);
        if (r < 0)
                return r;
        t->was_whole = true;
        t->whole_index = index;
        return RQ_OK;
}

/* --- reading ----------------------------------------------------------------------------------- */

uint64_t page_table_digest(const page_table *t) { return t->digest; }

uint64_t page_table_sum(const page_table *t, page_range range) {
        uint64_t sum = 0;
        for (uint32_t page = range.first; page - range.first < range.count && page <= t->pages; page++)
                sum += entry_of(t, page)->hash;
        return sum;
}

uint32_t page_table_next_changed(const page_table *t, uint64_t since, uint32_t after) {
        for (uint64_t page = (uint64_t) after + 1; page <= t->pages; page++) {
                if (*newest_of(t, (uint32_t) page) <= since)
                        page |= GROUP_PAGES - 1;
                else if (entry_of(t, (uint32_t) page)->index > since)
                        return (uint32_t) page;
        }
        return 0;
}

#include "disk/frame_sums.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "disk/wal_sum.h"

enum { FRAMES_FIRST = 64 };

/* A commit publishes these with its barrier. They are atomic for readers of a WAL that restarts (pin.h). */
typedef struct entry { _Atomic uint32_t page, database_pages, sum; _Atomic uint64_t index; } entry;

struct frame_sums {
        pthread_mutex_t mutex; /* the writing thread takes it only to move the entries */
        entry *entries;
        size_t count;
};

rq_err frame_sums_new(frame_sums **ret_sums) {
        frame_sums *f = calloc(1, sizeof *f);
        if (f == NULL)
                return RQ_ENOMEM;
        rq_assert(pthread_mutex_init(&f->mutex, NULL) == 0);
        *ret_sums = f;
        return RQ_OK;
}

frame_sums *frame_sums_free(frame_sums *f) {
        if (f == NULL)
                return NULL;
        (void) pthread_mutex_destroy(&f->mutex);
        free(f->entries);
        free(f);
        return NULL;
}

static rq_err grow(frame_sums *f, uint32_t frame) {
        const size_t count = (size_t) frame + frame / 2 + FRAMES_FIRST;
        (void) pthread_mutex_lock(&f->mutex);
        entry *entries = reallocarray(f->entries, count, sizeof *entries);
        if (entries != NULL) {
                memset(entries + f->count, 0, (count - f->count) * sizeof *entries);
                f->entries = entries;
                f->count = count;
        }
        (void) pthread_mutex_unlock(&f->mutex);
        return entries != NULL ? RQ_OK : RQ_ENOMEM;
}

rq_err frame_sums_note_header(frame_sums *f, uint32_t frame, const uint8_t *header) {
        if (frame > f->count && grow(f, frame) < 0)
                return RQ_ENOMEM;
        entry *e = &f->entries[frame - 1];
        atomic_store_explicit(&e->page, wal_get_be32(header), memory_order_relaxed);
        atomic_store_explicit(&e->database_pages, wal_get_be32(header + 4), memory_order_relaxed);
        atomic_store_explicit(&e->index, 0, memory_order_relaxed);
        return RQ_OK;
}

void frame_sums_note_page(frame_sums *f, uint32_t frame, const uint8_t *data, uint32_t page_size) {
        rq_assert(frame >= 1 && frame <= f->count);
        entry *e = &f->entries[frame - 1];
        atomic_store_explicit(&e->sum, page_crc_of(e->page, data, page_size), memory_order_relaxed);
}

void frame_sums_note_commit(frame_sums *f, uint32_t after, uint32_t last, uint64_t index) {
        rq_assert(last <= f->count);
        for (uint32_t at = after; at < last; at++)
                atomic_store_explicit(&f->entries[at].index, index, memory_order_relaxed);
}

frame_facts frame_sums_get(frame_sums *f, uint32_t frame) {
        frame_facts facts = {0};
        (void) pthread_mutex_lock(&f->mutex);
        if (frame >= 1 && frame <= f->count) {
                const entry *e = &f->entries[frame - 1];
                facts = (frame_facts) { e->page, e->database_pages, e->sum, e->index };
        }
        (void) pthread_mutex_unlock(&f->mutex);
        return facts;
}

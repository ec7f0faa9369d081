#include "disk/page_notes.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock.h"

enum {
        PAGES_MAX   = 4 * 1024 * 1024, /* 16 MiB */
        COMMITS_MAX = 1024 * 1024,     /* likewise */
};

typedef struct noted_commit {
        uint64_t index;
        size_t end;             /* its pages end here */
} noted_commit;

struct page_notes {
        pthread_mutex_t mutex;
        rq_uuid id;
        uint64_t index;         /* of the last commit, noted or not */
        uint8_t salts[8];       /* where it ended in the WAL */
        uint32_t frames;
        uint64_t wanted_until_us; /* 0: nobody wants anything, and nothing is kept */
        uint64_t from;          /* all commits behind this one are noted */
        rq_buf pages, commits;
};

rq_err page_notes_new(page_notes **ret_notes) {
        page_notes *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        rq_assert(pthread_mutex_init(&n->mutex, NULL) == 0);
        n->id = rq_uuid_random();
        *ret_notes = n;
        return RQ_OK;
}

page_notes *page_notes_free(page_notes *n) {
        if (n == NULL)
                return NULL;
        rq_buf_done(&n->pages);
        rq_buf_done(&n->commits);
        (void) pthread_mutex_destroy(&n->mutex);
        free(n);
        return NULL;
}

const rq_uuid *page_notes_id(const page_notes *n) { return &n->id; }

static size_t count_of(const page_notes *n) { return n->commits.size / sizeof(noted_commit); }
static noted_commit *commit_at(const page_notes *n, size_t at) {
        return (noted_commit *) (void *) n->commits.data + at;
}

/* Forgets all that was noted: it begins anew behind the last commit. */
static void forget(page_notes *n) {
        rq_buf_done(&n->pages);
        rq_buf_done(&n->commits);
        n->from = n->index;
}

/* Forgets the older half. */
static void make_room(page_notes *n) {
        const size_t half = count_of(n) / 2;
        if (half == 0) {
                forget(n);
                return;
        }
        const noted_commit last = *commit_at(n, half - 1);
        rq_buf_consume(&n->pages, last.end * sizeof(uint32_t));
        rq_buf_consume(&n->commits, half * sizeof last);
        for (size_t i = 0; i < count_of(n); i++)
                commit_at(n, i)->end -= last.end;
        n->from = last.index;
}

static rq_err note(page_notes *n, uint64_t index, wal_index *w, uint32_t first, uint32_t end) {
        const size_t bytes = (size_t) (end - first) * sizeof(uint32_t);
        if (end - first > PAGES_MAX)
                return RQ_ETOOBIG;
        while (n->pages.size + bytes > PAGES_MAX * sizeof(uint32_t) || count_of(n) >= COMMITS_MAX)
                make_room(n);
        rq_err r = rq_buf_reserve(&n->pages, bytes);
        if (r >= 0)
                r = rq_buf_reserve(&n->commits, sizeof(noted_commit));
        if (r < 0)
                return r;
        wal_index_pages(w, first, end, (uint32_t *) (void *) (n->pages.data + n->pages.size));
        n->pages.size += bytes;
        const noted_commit commit = { .index = index, .end = n->pages.size / sizeof(uint32_t) };
        return rq_buf_append(&n->commits, &commit, sizeof commit);
}

void page_notes_add(page_notes *n, uint64_t index, wal_index *w, const wal_position *at) {
        (void) pthread_mutex_lock(&n->mutex);
        const bool goes_on = at->frames >= n->frames && memcmp(at->salts, n->salts, sizeof n->salts) == 0;
        const uint32_t first = goes_on ? n->frames : 0;
        if (n->wanted_until_us != 0 && rq_clock_mono_us() >= n->wanted_until_us) {
                n->wanted_until_us = 0;
                forget(n);
        }
        const bool failed = n->wanted_until_us != 0 && at->frames > first && note(n, index, w, first, at->frames) < 0;
        n->index = index;
        n->frames = at->frames;
        memcpy(n->salts, at->salts, sizeof n->salts);
        if (failed)
                forget(n);
        (void) pthread_mutex_unlock(&n->mutex);
}

void page_notes_want(page_notes *n) {
        (void) pthread_mutex_lock(&n->mutex);
        if (n->wanted_until_us == 0)
                n->from = n->index;
        n->wanted_until_us = rq_clock_mono_us() + PAGE_NOTES_WANTED_US;
        (void) pthread_mutex_unlock(&n->mutex);
}

uint64_t page_notes_wanted_until_us(page_notes *n) {
        (void) pthread_mutex_lock(&n->mutex);
        const uint64_t until_us = n->wanted_until_us;
        (void) pthread_mutex_unlock(&n->mutex);
        return until_us;
}

void page_notes_resume(page_notes *n, const rq_uuid *id, uint64_t index, uint64_t wanted_until_us) {
        (void) pthread_mutex_lock(&n->mutex);
        if (n->frames == 0) { /* else pages have been written since the opening */
                n->id = *id;
                n->from = n->index = index;
                n->wanted_until_us = wanted_until_us;
        }
        (void) pthread_mutex_unlock(&n->mutex);
}

static int compare(const void *a, const void *b) {
        const uint32_t left = *(const uint32_t *) a, right = *(const uint32_t *) b;
        return (left > right) - (left < right);
}

static void sort_once(rq_buf *numbers) {
        uint32_t *v = (uint32_t *) (void *) numbers->data;
        size_t count = numbers->size / sizeof *v, kept = 0;
        if (count == 0)
                return;
        qsort(v, count, sizeof *v, compare);
        for (size_t i = 0; i < count; i++)
                if (i == 0 || v[i] != v[kept - 1])
                        v[kept++] = v[i];
        numbers->size = kept * sizeof *v;
}

rq_err page_notes_since(page_notes *n, uint64_t index, rq_buf *pages) {
        rq_err r = RQ_ENOENT;
        (void) pthread_mutex_lock(&n->mutex);
        if (n->wanted_until_us != 0 && index >= n->from && index <= n->index) {
                size_t at = count_of(n);
                while (at > 0 && commit_at(n, at - 1)->index > index)
                        at--;
                const size_t begin = (at > 0 ? commit_at(n, at - 1)->end : 0) * sizeof(uint32_t);
                r = rq_buf_append(pages, n->pages.data + begin, n->pages.size - begin);
        }
        (void) pthread_mutex_unlock(&n->mutex);
        if (r >= 0)
                sort_once(pages);
        return r;
}

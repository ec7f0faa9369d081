#include "disk/wal_index.h"

#include <pthread.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"

enum {
        LOCKS        = SQLITE_SHM_NLOCK,
        LOCK_READ    = 3, /* WAL_READ_LOCK(0): for readers of the database file alone */
        READ_MARKS   = 5,
        REGION_BYTES = 32 * 1024,

        OFFSET_PAGE_SIZE = 14, /* of the first WalIndexHdr */
        OFFSET_FRAMES    = 16,
        OFFSET_PAGES     = 20,
        OFFSET_SALTS     = 32,
        OFFSET_COPIED    = 96,  /* nBackfill of WalCkptInfo, behind two headers */
        OFFSET_MARKS     = 100, /* its aReadMark */
        OFFSET_TRIED     = 128, /* its nBackfillAttempted */

        HEADER_BYTES     = 48,  /* of each of the two */
        SUMMED_BYTES     = 40,  /* of a header; its checksum follows */
        FRAMES_FIRST     = 4062, /* page numbers in the first region, behind all of these; */
        FRAMES_MORE      = 4096, /* and in each further region */
        HASHES_OFFSET    = 16 * 1024,
        HASHES           = 8192,

        INDEX_VERSION = 3007000,
};

#define MARK_UNUSED UINT32_MAX

_Static_assert(LOCKS == LOCK_READ + READ_MARKS, "locks are write, checkpoint, recover, and one a mark");

struct wal_index {
        pthread_mutex_t mutex;
        void **regions;
        int region_count;
        atomic_uint barriers;
        int held[LOCKS]; /* > 0: how many share the lock; -1: it is exclusive */
};

rq_err wal_index_new(wal_index **ret_index) {
        wal_index *w = calloc(1, sizeof *w);
        if (w == NULL)
                return RQ_ENOMEM;
        rq_assert(pthread_mutex_init(&w->mutex, NULL) == 0);
        *ret_index = w;
        return RQ_OK;
}

void wal_index_reset(wal_index *w) {
        for (int i = 0; i < LOCKS; i++)
                rq_assert(w->held[i] == 0);
        for (int i = 0; i < w->region_count; i++)
                free(w->regions[i]);
        free(w->regions);
        w->regions = NULL;
        w->region_count = 0;
}

wal_index *wal_index_free(wal_index *w) {
        if (w == NULL)
                return NULL;
        wal_index_reset(w);
        (void) pthread_mutex_destroy(&w->mutex);
        free(w);
        return NULL;
}

static int grow(wal_index *w, int count) {
        void **regions = realloc(w->regions, (size_t) count * sizeof *regions);
        if (regions == NULL)
                return SQLITE_NOMEM;
        w->regions = regions;
        while (w->region_count < count) {
                void *memory = calloc(1, REGION_BYTES);
                if (memory == NULL)
                        return SQLITE_NOMEM;
                w->regions[w->region_count++] = memory;
        }
        return SQLITE_OK;
}

int wal_index_map(wal_index *w, int region, int region_bytes, int extend, void volatile **ret_memory) {
        int r = SQLITE_OK;
        if (region_bytes != REGION_BYTES || region < 0)
                return SQLITE_IOERR_SHMMAP;
        (void) pthread_mutex_lock(&w->mutex);
        if (region >= w->region_count && extend)
                r = grow(w, region + 1);
        *ret_memory = region < w->region_count ? w->regions[region] : NULL;
        (void) pthread_mutex_unlock(&w->mutex);
        return r;
}

static void unlock(wal_index *w, wal_index_user *user, uint16_t mask) {
        for (int i = 0; i < LOCKS; i++) {
                uint16_t bit = (uint16_t) (1u << i);
                if ((mask & bit) == 0)
                        continue;
                if (user->exclusive & bit)
                        w->held[i] = 0;
                else if (user->shared & bit)
                        w->held[i]--;
        }
        user->shared &= (uint16_t) ~mask;
        user->exclusive &= (uint16_t) ~mask;
}

static int lock_shared(wal_index *w, wal_index_user *user, int slot, uint16_t mask) {
        if (user->shared & mask)
                return SQLITE_OK;
        if (w->held[slot] < 0)
                return SQLITE_BUSY;
        w->held[slot]++;
        user->shared |= mask;
        return SQLITE_OK;
}

static int lock_exclusive(wal_index *w, wal_index_user *user, int first, int count, uint16_t mask) {
        for (int i = first; i < first + count; i++)
                if (w->held[i] != 0 && (user->exclusive & 1u << i) == 0)
                        return SQLITE_BUSY;
        for (int i = first; i < first + count; i++)
                w->held[i] = -1;
        user->exclusive |= mask;
        return SQLITE_OK;
}

int wal_index_lock(wal_index *w, wal_index_user *user, int first, int count, int flags) {
        uint16_t mask = (uint16_t) ((1u << (first + count)) - (1u << first));
        int r = SQLITE_OK;

        rq_assert(first >= 0 && count >= 1 && first + count <= LOCKS);
        (void) pthread_mutex_lock(&w->mutex);
        if (flags & SQLITE_SHM_UNLOCK)
                unlock(w, user, mask);
        else if (flags & SQLITE_SHM_SHARED)
                r = lock_shared(w, user, first, mask);
        else
                r = lock_exclusive(w, user, first, count, mask);
        (void) pthread_mutex_unlock(&w->mutex);
        return r;
}

void wal_index_leave(wal_index *w, wal_index_user *user) {
        (void) pthread_mutex_lock(&w->mutex);
        unlock(w, user, (1u << LOCKS) - 1);
        (void) pthread_mutex_unlock(&w->mutex);
}

void wal_index_barrier(wal_index *w) {
        /* This is a full barrier. The mutex, as in os_unix.c, orders what a caller without atomics
         * has written against every other user of the index. */
        (void) atomic_fetch_add(&w->barriers, 1);
        (void) pthread_mutex_lock(&w->mutex);
        (void) pthread_mutex_unlock(&w->mutex);
}

static uint32_t load(const wal_index *w, size_t offset) {
        return __atomic_load_n((const uint32_t *) ((const char *) w->regions[0] + offset), __ATOMIC_RELAXED);
}

static void store(wal_index *w, size_t offset, uint32_t value) {
        __atomic_store_n((uint32_t *) ((char *) w->regions[0] + offset), value, __ATOMIC_SEQ_CST);
}

wal_position wal_index_position(wal_index *w) {
        wal_position position = {0};
        (void) pthread_mutex_lock(&w->mutex);
        if (w->region_count > 0) {
                const uint8_t *header = w->regions[0];
                uint16_t page_size;
                memcpy(&page_size, header + OFFSET_PAGE_SIZE, sizeof page_size);
                position.page_size = (page_size & 0xfe00u) + ((page_size & 1u) << 16);
                position.frames = load(w, OFFSET_FRAMES);
                position.copied = load(w, OFFSET_COPIED);
                position.pages = load(w, OFFSET_PAGES);
                memcpy(position.salts, header + OFFSET_SALTS, sizeof position.salts);
        }
        (void) pthread_mutex_unlock(&w->mutex);
        return position;
}

void wal_index_pages(wal_index *w, uint32_t first, uint32_t end, uint32_t *ret_pages) {
        (void) pthread_mutex_lock(&w->mutex);
        for (uint32_t at = first; at < end;) {
                const uint32_t region = at < FRAMES_FIRST ? 0 : 1 + (at - FRAMES_FIRST) / FRAMES_MORE;
                const uint32_t begin = region == 0 ? 0 : FRAMES_FIRST + (region - 1) * FRAMES_MORE;
                const uint32_t behind = region == 0 ? FRAMES_FIRST : begin + FRAMES_MORE;
                const uint32_t count = (behind < end ? behind : end) - at;
                const size_t first_page = region == 0 ? HASHES_OFFSET - FRAMES_FIRST * sizeof(uint32_t) : 0;
                rq_assert(region < (uint32_t) w->region_count);
                memcpy(ret_pages, (const uint8_t *) w->regions[region] + first_page + (at - begin) * sizeof(uint32_t),
                       count * sizeof(uint32_t));
                ret_pages += count;
                at += count;
        }
        (void) pthread_mutex_unlock(&w->mutex);
}

uint32_t wal_index_copy_limit(wal_index *w) {
        uint32_t limit = UINT32_MAX;
        (void) pthread_mutex_lock(&w->mutex);
        for (size_t i = 0; i < READ_MARKS && w->region_count > 0; i++) {
                if (w->held[LOCK_READ + i] == 0)
                        continue;
                /* A reader that reads only the file forbids any copying into it. */
                uint32_t mark = i == 0 ? 0 : load(w, OFFSET_MARKS + i * sizeof(uint32_t));
                if (mark < limit)
                        limit = mark;
        }
        (void) pthread_mutex_unlock(&w->mutex);
        return limit;
}

bool wal_index_held(wal_index *w) {
        bool held = false;
        (void) pthread_mutex_lock(&w->mutex);
        for (int i = 1; i < READ_MARKS; i++)
                held |= w->held[LOCK_READ + i] != 0;
        (void) pthread_mutex_unlock(&w->mutex);
        return held;
}

void wal_index_set_copied(wal_index *w, uint32_t frames) {
        (void) pthread_mutex_lock(&w->mutex);
        rq_assert(frames <= load(w, OFFSET_FRAMES) && frames >= load(w, OFFSET_COPIED));
        /* This is SQLite's order: the number of frames that were tried is never below that of
         * frames that were copied. */
        store(w, OFFSET_TRIED, frames);
        store(w, OFFSET_COPIED, frames);
        (void) pthread_mutex_unlock(&w->mutex);
}

bool wal_index_known(wal_index *w) {
        bool known;
        (void) pthread_mutex_lock(&w->mutex);
        known = w->region_count > 0 && load(w, 0) == INDEX_VERSION;
        (void) pthread_mutex_unlock(&w->mutex);
        return known;
}

/* --- an index of its own for one connection ------------------------------------ */

/* Reads the header. False: it is being written. SQLite writes the second copy first, and then the
 * first one. */
static bool read_header(const wal_index *w, uint8_t header[static HEADER_BYTES]) {
        const uint8_t *both = w->regions[0];
        memcpy(header, both, HEADER_BYTES);
        atomic_thread_fence(memory_order_seq_cst);
        return memcmp(header, both + HEADER_BYTES, HEADER_BYTES) == 0;
}

/* Which mark a reader of so many frames may hold. 0: that of the file alone. -1: none is free now. */
static int choose_mark(const wal_index *w, uint32_t frames) {
        int best = -1, unused = -1;
        uint32_t best_mark = 0;
        if (frames == load(w, OFFSET_COPIED))
                return w->held[LOCK_READ] >= 0 ? 0 : -1;
        for (int i = 1; i < READ_MARKS; i++) {
                const uint32_t mark = load(w, OFFSET_MARKS + (size_t) i * sizeof mark);
                if (w->held[LOCK_READ + i] == 0)
                        unused = i;
                if (w->held[LOCK_READ + i] >= 0 && mark <= frames && mark >= best_mark) {
                        best = i;
                        best_mark = mark;
                }
        }
        return best_mark == frames || unused < 0 ? best : unused;
}

/* Holds the state at the WAL's end, as a read transaction of SQLite does when it begins. But nobody
 * can come between, since it is done under the mutex. */
static rq_err hold_end(wal_index *w, wal_index_user *user, uint8_t header[static HEADER_BYTES], bool *ret_file_alone) {
        uint8_t again[HEADER_BYTES];
        uint32_t frames;
        if (!read_header(w, header))
                return RQ_EAGAIN;
        memcpy(&frames, header + OFFSET_FRAMES, sizeof frames);
        const int mark = choose_mark(w, frames);
        if (mark < 0)
                return RQ_EAGAIN;
        const uint16_t bit = (uint16_t) (1u << (LOCK_READ + mark));
        if (mark > 0 && w->held[LOCK_READ + mark] == 0)
                store(w, OFFSET_MARKS + (size_t) mark * sizeof frames, frames);
        (void) lock_shared(w, user, LOCK_READ + mark, bit);
        /* If there was a commit meanwhile, the WAL may have begun anew. */
        if (!read_header(w, again) || memcmp(again, header, HEADER_BYTES) != 0) {
                unlock(w, user, bit);
                return RQ_EAGAIN;
        }
        *ret_file_alone = mark == 0;
        return RQ_OK;
}

/* Writes the header's checksum (https://sqlite.org/walformat.html, section 2.1). It is computed as
 * for frames, in the byte order of the machine. */
static void sum_header(uint8_t header[static HEADER_BYTES]) {
        uint32_t sums[2] = {0}, word[2];
        for (size_t at = 0; at < SUMMED_BYTES; at += sizeof word) {
                memcpy(word, header + at, sizeof word);
                sums[0] += word[0] + sums[1];
                sums[1] += word[1] + sums[0];
        }
        memcpy(header + SUMMED_BYTES, sums, sizeof sums);
}

/* Copies the part of a region that belongs to the state. Frames behind the state, which others are
 * writing, are left out. */
static void copy_region(void *to, const void *from, size_t first_page, uint32_t frames) {
        uint8_t *region = to;
        uint16_t *hashes = (uint16_t *) (void *) (region + HASHES_OFFSET);
        memcpy(region + first_page, (const uint8_t *) from + first_page, REGION_BYTES - first_page);
        memset(region + first_page + frames * sizeof(uint32_t), 0,
               HASHES_OFFSET - first_page - frames * sizeof(uint32_t));
        const uint16_t last = (uint16_t) frames;
        for (size_t i = 0; i < HASHES; i++) /* without a branch, so that the compiler takes eight at once */
                hashes[i] = hashes[i] > last ? 0 : hashes[i];
}

rq_err wal_index_fork(wal_index *of, wal_index_user *user, wal_index *into, uint32_t *ret_frames,
                      uint32_t *ret_page_size) {
        uint8_t header[HEADER_BYTES];
        bool file_alone = false;
        uint32_t frames = 0;
        uint16_t page_size;
        (void) pthread_mutex_lock(&of->mutex);
        rq_err r = of->region_count > 0 ? hold_end(of, user, header, &file_alone) : RQ_EAGAIN;
        (void) pthread_mutex_unlock(&of->mutex);
        if (r < 0)
                return r;
        if (!file_alone)
                memcpy(&frames, header + OFFSET_FRAMES, sizeof frames);
        memcpy(header + OFFSET_FRAMES, &frames, sizeof frames);
        sum_header(header);
        const int regions = frames <= FRAMES_FIRST
                                    ? 1
                                    : 1 + (int) ((frames - FRAMES_FIRST + FRAMES_MORE - 1) / FRAMES_MORE);
        if (into->region_count < regions && grow(into, regions) != SQLITE_OK) {
                wal_index_leave(of, user);
                return RQ_ENOMEM;
        }
        uint32_t left = frames;
        for (int i = 0; i < into->region_count; i++) {
                const uint32_t room = i == 0 ? FRAMES_FIRST : FRAMES_MORE, here = left < room ? left : room;
                const size_t first_page = i == 0 ? (HASHES_OFFSET - FRAMES_FIRST * sizeof(uint32_t)) : 0;
                /* A region never moves, but the list of regions may. */
                (void) pthread_mutex_lock(&of->mutex);
                const void *from = i < of->region_count ? of->regions[i] : NULL;
                (void) pthread_mutex_unlock(&of->mutex);
                if (here > 0 && from != NULL)
                        copy_region(into->regions[i], from, first_page, here);
                else
                        memset((uint8_t *) into->regions[i] + first_page, 0, REGION_BYTES - first_page);
                left -= here;
        }
        uint8_t *own = into->regions[0];
        memcpy(own, header, HEADER_BYTES);
        memcpy(own + HEADER_BYTES, header, HEADER_BYTES);
        store(into, OFFSET_COPIED, 0);
        store(into, OFFSET_TRIED, 0);
        for (size_t i = 0; i < READ_MARKS; i++)
                store(into, OFFSET_MARKS + i * sizeof(uint32_t), i == 0 ? 0 : i == 1 ? frames : MARK_UNUSED);
        memcpy(&page_size, header + OFFSET_PAGE_SIZE, sizeof page_size);
        *ret_page_size = (page_size & 0xfe00u) + ((page_size & 1u) << 16);
        *ret_frames = frames;
        return RQ_OK;
}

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

        OFFSET_IS_INIT   = 12, /* of the first WalIndexHdr */
        OFFSET_PAGE_SIZE = 14,
        OFFSET_FRAMES    = 16,
        OFFSET_PAGES     = 20,
        OFFSET_SALTS     = 32,
        OFFSET_COPIED    = 96,  /* nBackfill of WalCkptInfo, behind two headers */
        OFFSET_TRIED     = 128, /* its nBackfillAttempted */

        HEADER_BYTES     = 48,  /* of each of the two */
        SUMMED_BYTES     = 40,  /* of a header; its checksum follows */
        FRAMES_FIRST     = 4062, /* page numbers in the first region, behind all of these; */
        FRAMES_MORE      = 4096, /* and in each further region */
        HASHES_OFFSET    = 16 * 1024,
        HASHES           = 8192,
        HASH_FACTOR      = 383,

        INDEX_VERSION = 3007000,
};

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

static wal_position position_of(const uint8_t header[static HEADER_BYTES]) {
        wal_position position = {0};
        uint16_t page_size;
        memcpy(&page_size, header + OFFSET_PAGE_SIZE, sizeof page_size);
        position.page_size = (page_size & 0xfe00u) + ((page_size & 1u) << 16);
        memcpy(&position.frames, header + OFFSET_FRAMES, sizeof position.frames);
        memcpy(&position.pages, header + OFFSET_PAGES, sizeof position.pages);
        memcpy(position.salts, header + OFFSET_SALTS, sizeof position.salts);
        return position;
}

wal_position wal_index_position(wal_index *w) {
        wal_position position = {0};
        (void) pthread_mutex_lock(&w->mutex);
        if (w->region_count > 0) {
                position = position_of(w->regions[0]);
                position.copied = load(w, OFFSET_COPIED);
        }
        (void) pthread_mutex_unlock(&w->mutex);
        return position;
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

/* SQLite writes the second copy of the header first, and then the first one. */
bool wal_index_try_position(wal_index *w, wal_position *ret_position) {
        uint8_t first[HEADER_BYTES] = {0}, second[HEADER_BYTES] = {0};
        (void) pthread_mutex_lock(&w->mutex);
        if (w->region_count > 0) {
                memcpy(first, w->regions[0], HEADER_BYTES);
                atomic_thread_fence(memory_order_seq_cst);
                memcpy(second, (const uint8_t *) w->regions[0] + HEADER_BYTES, HEADER_BYTES);
        }
        (void) pthread_mutex_unlock(&w->mutex);
        if (first[OFFSET_IS_INIT] == 0 || memcmp(first, second, HEADER_BYTES) != 0)
                return false;
        sum_header(second);
        if (memcmp(first, second, HEADER_BYTES) != 0)
                return false;
        *ret_position = position_of(first);
        return true;
}

/* Searches the hash table of one region (section 2.3), whose first frame follows `before`. The writer may be adding
 * later frames to it. It may also be clearing it, if the WAL has restarted since the caller chose the frames. The
 * caller then discards the result (pin.h), so ThreadSanitizer need not report that race. */
__attribute__((no_sanitize("thread")))
static uint32_t find_in_region(const uint8_t *region, uint32_t before, uint32_t page, uint32_t after, uint32_t last) {
        const uint32_t capacity = before == 0 ? FRAMES_FIRST : FRAMES_MORE;
        const uint16_t *hashes = (const uint16_t *) (const void *) (region + HASHES_OFFSET);
        const uint32_t *pages = (const uint32_t *) (const void *) (region + HASHES_OFFSET) - capacity;
        uint32_t newest = 0;
        for (uint32_t probe = 0; probe < HASHES; probe++) {
                const uint32_t slot = __atomic_load_n(&hashes[(page * HASH_FACTOR + probe) % HASHES], __ATOMIC_RELAXED),
                               frame = before + slot;
                if (slot == 0)
                        break;
                if (slot <= capacity && frame > after && frame <= last && frame > newest &&
                    __atomic_load_n(&pages[slot - 1], __ATOMIC_RELAXED) == page)
                        newest = frame;
        }
        return newest;
}

uint32_t wal_index_find(wal_index *w, uint32_t page, uint32_t after, uint32_t last) {
        uint32_t found = 0;
        (void) pthread_mutex_lock(&w->mutex);
        for (uint32_t top = last; found == 0 && top > after;) {
                const uint32_t region = top <= FRAMES_FIRST ? 0 : 1 + (top - FRAMES_FIRST - 1) / FRAMES_MORE;
                rq_assert(region < (uint32_t) w->region_count);
                top = region == 0 ? 0 : FRAMES_FIRST + (region - 1) * FRAMES_MORE;
                found = find_in_region(w->regions[region], top, page, after, last);
        }
        (void) pthread_mutex_unlock(&w->mutex);
        return found;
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

bool wal_index_is_reading(const wal_index_user *user) { return user->shared >> LOCK_READ != 0; }

/* The hash tables need no clearing: SQLite clears each region when it appends the region's first frame. */
rq_err wal_index_set_empty(wal_index *w, uint64_t version, uint32_t pages, uint32_t page_size) {
        const uint32_t format = INDEX_VERSION;
        const uint16_t size_code = (uint16_t) ((page_size & 0xff00u) | page_size >> 16);
        uint8_t header[HEADER_BYTES] = { [OFFSET_IS_INIT] = 1 };
        if (w->region_count == 0 && grow(w, 1) != SQLITE_OK)
                return RQ_ENOMEM;
        memcpy(header, &format, sizeof format);
        memcpy(header + OFFSET_PAGE_SIZE, &size_code, sizeof size_code);
        memcpy(header + OFFSET_PAGES, &pages, sizeof pages);
        memcpy(header + OFFSET_SALTS, &version, sizeof version);
        sum_header(header);
        memcpy(w->regions[0], header, HEADER_BYTES);
        memcpy((uint8_t *) w->regions[0] + HEADER_BYTES, header, HEADER_BYTES);
        return RQ_OK;
}

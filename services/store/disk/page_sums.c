#include "disk/page_sums.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/rng.h"
#include "database/page_hash.h"

/* Header: 0 magic, 8 version, 12 CRC-32C of bytes 16 to 31, 16 id, 24 first page without a sum, 28 zero.
 * Block: 0 CRC-32C of the id, the block's number and the rest, 4 zeros, 12 marks.
 * Mark: 0 sum, 4 index, 12 hash. */
enum {
        VERSION       = 1,
        HEADER_BYTES  = 32,
        BLOCK_BYTES   = 512, /* a sector, so that a power cut rarely tears one. The header takes the first */
        ENTRIES_AT    = 12,
        BLOCK_PAGES   = (BLOCK_BYTES - ENTRIES_AT) / PAGE_MARK_BYTES,
        GROUP_BLOCKS  = 8,   /* read, cached and written together */
        GROUP_BYTES   = GROUP_BLOCKS * BLOCK_BYTES,
        GROUP_PAGES   = GROUP_BLOCKS * BLOCK_PAGES,
        BUILD_BYTES   = 256 * 1024,
};

static const uint8_t magic[8] = "RQSUMS";

typedef struct group {
        uint8_t marks[GROUP_PAGES][PAGE_MARK_BYTES];
        uint64_t newest; /* no mark has a higher index */
        bool is_dirty;
} group;

struct page_sums {
        const files_io *io;
        int fd; /* -1: the disk was too full to create it */
        uint64_t id;

        /* Taken before the mutex. Sums and `pages` change only under both. */
        pthread_mutex_t changing;
        uint32_t recent[SUMS_RECENT_MAX], recent_count; /* the pages whose sums the file may not have durably, */
        bool has_more;                                  /* unless there are too many */
        uint32_t recent_max;
        bool has_failed;                                /* a later sync would prove nothing */

        pthread_mutex_t mutex;
        rq_buf groups; /* group *, NULL until it is read. None is ever evicted */
        uint32_t pages, first_missing;
};

page_crc page_crc_of(uint32_t page, const uint8_t *data, uint32_t page_size) {
        static const uint8_t zeros[DATABASE_MODE_BYTES];
        uint32_t crc = UINT32_MAX, done = 0; /* this seed and the inversion below cancel those of CRC-32C */
        if (page == 1) {
                crc = rq_crc32c(rq_crc32c(crc, data, DATABASE_MODE_OFFSET), zeros, sizeof zeros);
                done = DATABASE_MODE_OFFSET + DATABASE_MODE_BYTES;
        }
        const page_crc sum = ~rq_crc32c(crc, data + done, page_size - done);
        return sum == PAGE_CRC_UNKNOWN ? sum - 1 : sum;
}

page_mark page_mark_of(uint32_t page, const uint8_t *data, uint32_t page_size, uint64_t index) {
        return (page_mark) { page_crc_of(page, data, page_size), index, page_hash(page, data, page_size) };
}

void page_mark_put(uint8_t out[static PAGE_MARK_BYTES], page_mark mark) {
        rq_put_u32(out, mark.sum);
        rq_put_u64(out + 4, mark.index);
        rq_put_u64(out + 12, mark.hash);
}

page_mark page_mark_get(const uint8_t in[static PAGE_MARK_BYTES]) {
        return (page_mark) { rq_get_u32(in), rq_get_u64(in + 4), rq_get_u64(in + 12) };
}

static void set_in_group(group *g, size_t at, page_mark mark) {
        page_mark_put(g->marks[at], mark);
        g->newest = mark.index > g->newest ? mark.index : g->newest;
}

/* --- the file ---------------------------------------------------------------------------------- */

static uint64_t offset_of(size_t number) { return BLOCK_BYTES + (uint64_t) number * GROUP_BYTES; }

static uint32_t block_crc(const page_sums *s, uint64_t number, const uint8_t *block) {
        uint8_t seed[16];
        rq_put_u64(seed, s->id);
        rq_put_u64(seed + 8, number);
        return rq_crc32c(rq_crc32c(0, seed, sizeof seed), block + 4, BLOCK_BYTES - 4);
}

/* A block that cannot be read counts as damaged. False: the disk would have to be read. */
static bool read_group(const page_sums *s, size_t number, bool may_wait, group *ret_group) {
        const files_io *io = s->io;
        uint8_t bytes[GROUP_BYTES];
        size_t size = 0;
        if (s->fd >= 0 && !may_wait) {
                size = sizeof bytes;
                if (io->pread_cached == NULL ||
                    io->pread_cached(io->context, s->fd, bytes, size, (off_t) offset_of(number)) != (ssize_t) size)
                        return false;
        } else if (s->fd >= 0) {
                (void) files_io_read_at(io, s->fd, bytes, sizeof bytes, offset_of(number), &size);
        }
        ret_group->newest = 0;
        for (size_t b = 0; b < GROUP_BLOCKS; b++) {
                const uint8_t *block = bytes + b * BLOCK_BYTES;
                const bool is_good = (b + 1) * BLOCK_BYTES <= size &&
                                     rq_get_u32(block) == block_crc(s, number * GROUP_BLOCKS + b, block);
                for (size_t i = 0; i < BLOCK_PAGES; i++)
                        set_in_group(ret_group, b * BLOCK_PAGES + i,
                                     is_good ? page_mark_get(block + ENTRIES_AT + i * PAGE_MARK_BYTES)
                                             : PAGE_MARK_UNKNOWN);
        }
        ret_group->is_dirty = false;
        return true;
}

static rq_err write_group(const page_sums *s, size_t number, const group *g) {
        uint8_t bytes[GROUP_BYTES] = {0};
        for (size_t b = 0; b < GROUP_BLOCKS; b++) {
                uint8_t *block = bytes + b * BLOCK_BYTES;
                for (size_t i = 0; i < BLOCK_PAGES; i++) {
                        const size_t at = b * BLOCK_PAGES + i;
                        page_mark_put(block + ENTRIES_AT + i * PAGE_MARK_BYTES,
                                      number * GROUP_PAGES + at < s->pages ? page_mark_get(g->marks[at])
                                                                           : PAGE_MARK_UNKNOWN);
                }
                rq_put_u32(block, block_crc(s, number * GROUP_BLOCKS + b, block));
        }
        return files_io_write_at(s->io, s->fd, bytes, sizeof bytes, offset_of(number));
}

static void encode_header(const page_sums *s, uint32_t first_missing, uint8_t p[static HEADER_BYTES]) {
        memset(p, 0, HEADER_BYTES);
        memcpy(p, magic, sizeof magic);
        rq_put_u32(p + 8, VERSION);
        rq_put_u64(p + 16, s->id);
        rq_put_u32(p + 24, first_missing);
        rq_put_u32(p + 12, rq_crc32c(0, p + 16, HEADER_BYTES - 16));
}

/* The header only tells where to resume adding sums. Without it, that starts at page 1. */
static uint32_t read_first_missing(const page_sums *s) {
        uint8_t found[HEADER_BYTES], expected[HEADER_BYTES];
        size_t size;
        if (files_io_read_at(s->io, s->fd, found, sizeof found, 0, &size) < 0 || size < sizeof found)
                return 1;
        encode_header(s, rq_get_u32(found + 24), expected);
        return memcmp(found, expected, sizeof found) == 0 ? rq_get_u32(found + 24) : 1;
}

static void write_header(page_sums *s) {
        uint8_t header[HEADER_BYTES];
        encode_header(s, page_sums_first_missing(s), header);
        if (s->fd >= 0)
                (void) files_io_write_at(s->io, s->fd, header, sizeof header, 0);
}

/* --- the cache --------------------------------------------------------------------------------- */

static size_t group_count(const page_sums *s) { return s->groups.size / sizeof(group *); }
static group **slot_of(const page_sums *s, size_t number) { return (group **) (void *) s->groups.data + number; }

static group *cached(const page_sums *s, size_t number) {
        return number < group_count(s) ? *slot_of(s, number) : NULL;
}

/* Under the mutex, which it releases while it reads. Another thread may read the same group meanwhile, and change it.
 * Its copy wins. */
static rq_err load(page_sums *s, size_t number, bool may_wait) {
        (void) pthread_mutex_unlock(&s->mutex);
        RQ_CLEANUP(rq_freep) group *g = malloc(sizeof *g);
        rq_err r = g == NULL ? RQ_ENOMEM : read_group(s, number, may_wait, g) ? RQ_OK : RQ_EAGAIN;
        (void) pthread_mutex_lock(&s->mutex);
        while (r >= 0 && group_count(s) <= number)
                r = rq_buf_append(&s->groups, &(group *) { NULL }, sizeof(group *));
        if (r >= 0 && cached(s, number) == NULL)
                *slot_of(s, number) = RQ_TAKE(g, NULL);
        return r;
}

rq_err page_sums_get(page_sums *s, uint32_t page, bool may_wait, page_crc *ret_sum) {
        const size_t number = (page - 1) / GROUP_PAGES;
        (void) pthread_mutex_lock(&s->mutex);
        const rq_err r = page > s->pages || cached(s, number) != NULL ? RQ_OK : load(s, number, may_wait);
        if (r >= 0) {
                const group *g = page <= s->pages ? cached(s, number) : NULL;
                *ret_sum = g != NULL ? rq_get_u32(g->marks[(page - 1) % GROUP_PAGES]) : PAGE_CRC_UNKNOWN;
                if (*ret_sum == PAGE_CRC_UNKNOWN && g != NULL && (s->first_missing == 0 || page < s->first_missing))
                        s->first_missing = page;
        }
        (void) pthread_mutex_unlock(&s->mutex);
        return r;
}

rq_err page_sums_visit(page_sums *s, uint64_t since, page_mark_visitor *visit, void *arg, uint32_t *ret_pages) {
        rq_err r = RQ_OK;
        *ret_pages = UINT32_MAX;
        for (size_t number = 0; number * GROUP_PAGES < *ret_pages && r >= 0; number++) {
                const size_t before = number * GROUP_PAGES;
                (void) pthread_mutex_lock(&s->mutex);
                if (before < s->pages && cached(s, number) == NULL)
                        r = load(s, number, true);
                *ret_pages = s->pages < *ret_pages ? s->pages : *ret_pages;
                const group *g = cached(s, number);
                for (size_t at = 0; g != NULL && g->newest >= since && at < GROUP_PAGES && before + at < s->pages; at++)
                        if (page_mark_get(g->marks[at]).index >= since)
                                visit(arg, (uint32_t) (before + at + 1), page_mark_get(g->marks[at]));
                (void) pthread_mutex_unlock(&s->mutex);
        }
        return r;
}

uint32_t page_sums_pages(page_sums *s) {
        (void) pthread_mutex_lock(&s->mutex);
        const uint32_t pages = s->pages;
        (void) pthread_mutex_unlock(&s->mutex);
        return pages;
}

uint32_t page_sums_first_missing(page_sums *s) {
        (void) pthread_mutex_lock(&s->mutex);
        const uint32_t page = s->first_missing <= s->pages ? s->first_missing : 0;
        (void) pthread_mutex_unlock(&s->mutex);
        return page;
}

/* --- changing ---------------------------------------------------------------------------------- */

void page_sums_lock(page_sums *s) { (void) pthread_mutex_lock(&s->changing); }
void page_sums_unlock(page_sums *s) { (void) pthread_mutex_unlock(&s->changing); }

void page_sums_limit_recent(page_sums *s, uint32_t count) {
        rq_assert(count <= SUMS_RECENT_MAX);
        s->recent_max = count;
}

static void note_recent(page_sums *s, uint32_t page) {
        if (s->has_more)
                return;
        for (uint32_t i = 0; i < s->recent_count; i++)
                if (s->recent[i] == page)
                        return;
        if (s->recent_count < s->recent_max)
                s->recent[s->recent_count++] = page;
        else
                s->has_more = true;
}

/* The page is in the file, or follows its last one. */
static rq_err put(page_sums *s, uint32_t page, page_mark mark) {
        const size_t number = (page - 1) / GROUP_PAGES;
        (void) pthread_mutex_lock(&s->mutex);
        const rq_err r = cached(s, number) != NULL ? RQ_OK : load(s, number, true);
        if (r >= 0) {
                group *g = *slot_of(s, number);
                set_in_group(g, (page - 1) % GROUP_PAGES, mark);
                g->is_dirty = true;
                s->pages = page > s->pages ? page : s->pages;
                note_recent(s, page);
        }
        (void) pthread_mutex_unlock(&s->mutex);
        return r;
}

rq_err page_sums_resize(page_sums *s, uint32_t pages, uint64_t index) {
        rq_err r = RQ_OK;
        while (r >= 0 && s->pages < pages)
                r = put(s, s->pages + 1, (page_mark) { .index = index });
        (void) pthread_mutex_lock(&s->mutex);
        s->pages = pages < s->pages ? pages : s->pages;
        s->first_missing = s->first_missing <= s->pages ? s->first_missing : 0;
        (void) pthread_mutex_unlock(&s->mutex);
        return r;
}

rq_err page_sums_set(page_sums *s, uint32_t page, page_mark mark) {
        const rq_err r = page - 1 > s->pages ? page_sums_resize(s, page - 1, mark.index) : RQ_OK;
        return r < 0 ? r : put(s, page, mark);
}

/* --- saving. Under `changing`. ------------------------------------------------------------------- */

static group *find_group(page_sums *s, size_t number) {
        (void) pthread_mutex_lock(&s->mutex);
        group *g = cached(s, number);
        (void) pthread_mutex_unlock(&s->mutex);
        return g;
}

/* If the disk is full, the file is cut before the first group that is stale. The cache keeps the rest for the next
 * try. */
static rq_err flush(page_sums *s) {
        const files_io *io = s->io;
        const size_t all = ((size_t) s->pages + GROUP_PAGES - 1) / GROUP_PAGES;
        size_t good = all;
        if (s->has_failed || s->fd < 0)
                return s->has_failed ? RQ_EIO : RQ_OK;
        write_header(s);
        for (size_t number = 0; number < all; number++) {
                group *g = find_group(s, number);
                const rq_err r = g != NULL && g->is_dirty && number < good ? write_group(s, number, g) : RQ_OK;
                if (r < 0 && r != RQ_ENOSPC)
                        return RQ_EIO;
                good = r < 0 ? number : good;
                if (g != NULL)
                        g->is_dirty = number >= good;
        }
        if (io->truncate(io->context, s->fd, good > 0 ? (off_t) offset_of(good) : 0) < 0)
                return files_io_error(errno) == RQ_ENOSPC ? RQ_ENOSPC : RQ_EIO;
        s->has_failed = io->sync(io->context, s->fd) < 0;
        if (s->has_failed)
                return RQ_EIO;
        s->recent_count = 0;
        s->has_more = good < all;
        return RQ_OK;
}

rq_err page_sums_save(page_sums *s, sums_state *ret_state) {
        page_sums_lock(s);
        const rq_err r = s->has_more || s->has_failed ? flush(s) : RQ_OK;
        if (r >= 0)
                *ret_state = (sums_state) { .id = s->fd >= 0 ? s->id : 0 };
        for (uint32_t i = 0; r >= 0 && s->fd >= 0 && i < s->recent_count; i++) {
                const uint32_t page = s->recent[i];
                if (page > s->pages)
                        continue;
                const group *g = find_group(s, (page - 1) / GROUP_PAGES);
                rq_assert(g != NULL);
                ret_state->recent[ret_state->count].page = page;
                ret_state->recent[ret_state->count++].mark = page_mark_get(g->marks[(page - 1) % GROUP_PAGES]);
        }
        page_sums_unlock(s);
        return r;
}

rq_err page_sums_completed(page_sums *s, uint32_t first, uint32_t last, bool any_added) {
        (void) pthread_mutex_lock(&s->mutex);
        const bool advances = s->first_missing >= first && s->first_missing <= last;
        if (advances)
                s->first_missing = last < s->pages ? last + 1 : 0;
        (void) pthread_mutex_unlock(&s->mutex);
        if (advances && !any_added)
                write_header(s);
        return any_added ? flush(s) : RQ_OK;
}

/* --- life -------------------------------------------------------------------------------------- */

static page_sums *make(const files_io *io, int *take_fd, uint64_t id, uint32_t pages) {
        page_sums *s = calloc(1, sizeof *s);
        if (s == NULL)
                return NULL;
        *s = (page_sums) { .io = io, .fd = RQ_TAKE(*take_fd, -1), .id = id, .pages = pages, .first_missing = 1,
                           .recent_max = SUMS_RECENT_MAX };
        rq_assert(pthread_mutex_init(&s->mutex, NULL) == 0 && pthread_mutex_init(&s->changing, NULL) == 0);
        return s;
}

rq_err page_sums_open(const files_io *io, int folder_fd, int flags, const sums_state *state, uint32_t pages,
                      page_sums **ret_sums) {
        if (state->id == 0)
                return RQ_ENOENT;
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, SUMS_FILE_NAME, flags);
        if (fd < 0)
                return files_io_error(errno);
        RQ_CLEANUP(page_sums_freep) page_sums *s = make(io, &fd, state->id, pages);
        if (s == NULL)
                return RQ_ENOMEM;
        s->first_missing = read_first_missing(s);
        for (uint32_t i = 0; i < state->count; i++)
                if (state->recent[i].page <= pages && put(s, state->recent[i].page, state->recent[i].mark) < 0)
                        return RQ_ENOMEM;
        *ret_sums = RQ_TAKE(s, NULL);
        return RQ_OK;
}

rq_err page_sums_create(const files_io *io, int folder_fd, const char *name, uint32_t pages, page_sums **ret_sums) {
        const rq_uuid random = rq_uuid_random();
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, name, O_RDWR | O_CREAT | O_TRUNC);
        if (fd < 0 && files_io_error(errno) != RQ_ENOSPC)
                return files_io_error(errno);
        page_sums *s = make(io, &fd, rq_get_u64(random.bytes) | 1, pages);
        if (s == NULL)
                return RQ_ENOMEM;
        *ret_sums = s;
        return RQ_OK;
}

page_sums *page_sums_free(page_sums *s) {
        if (s == NULL)
                return NULL;
        for (size_t i = 0; i < group_count(s); i++)
                free(*slot_of(s, i));
        rq_buf_done(&s->groups);
        rq_closep(&s->fd);
        (void) pthread_mutex_destroy(&s->mutex);
        (void) pthread_mutex_destroy(&s->changing);
        free(s);
        return NULL;
}

rq_err page_sums_build(const files_io *io, int folder_fd, const char *name, int database_fd,
                       const database_facts *facts, bool whole_file, sums_state *ret_state) {
        RQ_CLEANUP(page_sums_freep) page_sums *s = NULL;
        RQ_CLEANUP(rq_freep) uint8_t *data = malloc(BUILD_BYTES);
        const uint32_t page_size = facts->page_size;
        rq_err r = data == NULL ? RQ_ENOMEM : page_sums_create(io, folder_fd, name, 0, &s);
        if (s == NULL)
                return r;
        for (uint64_t offset = 0; r >= 0 && offset < facts->bytes; offset += BUILD_BYTES) {
                size_t size = 0;
                r = files_io_read_at(io, database_fd, data, BUILD_BYTES, offset, &size);
                for (size_t at = 0; r >= 0 && at + page_size <= size; at += page_size)
                        r = put(s, s->pages + 1, page_mark_of(s->pages + 1, data + at, page_size, 0));
        }
        s->first_missing = 0;
        s->has_more |= whole_file;
        if (r >= 0 && !s->has_more)
                write_header(s);
        return r < 0 ? r : page_sums_save(s, ret_state);
}

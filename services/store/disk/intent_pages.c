#include "disk/intent_pages.h"

#include <stdlib.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/wal_sum.h"

/* An area: the numbers of the pages, four bytes each; then, from the next multiple of ALIGN_BYTES on, the pages in
 * the same order. The checksum is that of the numbers and of the pages. */
enum { ALIGN_BYTES = 4096, NUMBER_BYTES = 4, PAGE_BYTES_MIN = 512, PAGE_BYTES_MAX = 65536 };

static uint64_t numbers_at(const intent *in) {
        return INTENT_SLOTS * INTENT_SLOT_BYTES + in->generation % INTENT_SLOTS * (uint64_t) INTENT_AREA_BYTES;
}

static uint64_t pages_begin(uint32_t count) {
        return ((uint64_t) count * NUMBER_BYTES + ALIGN_BYTES - 1) / ALIGN_BYTES * ALIGN_BYTES;
}

static uint64_t page_at(const intent *in, uint32_t i) {
        return numbers_at(in) + pages_begin(in->pages.count) + (uint64_t) i * in->extent.page_size;
}

static bool fits(uint32_t count, uint32_t page_size) {
        return pages_begin(count) + (uint64_t) count * page_size <= INTENT_AREA_BYTES;
}

bool intent_pages_fit(const wal_newest *newest, uint32_t page_size) { return fits(newest->count, page_size); }

rq_err intent_pages_write(const live_files *files, int intent_fd, const wal_newest *newest, const write_pace *pace,
                          intent *in) {
        const files_io *io = files->io;
        const uint32_t page_size = in->extent.page_size;
        const size_t numbers_bytes = (size_t) newest->count * NUMBER_BYTES;
        RQ_CLEANUP(rq_freep) uint8_t *numbers = malloc(numbers_bytes), *page = malloc(page_size);
        pace_state written = {0};
        if (numbers == NULL || page == NULL)
                return RQ_ENOMEM;
        for (uint32_t i = 0; i < newest->count; i++)
                rq_put_u32(numbers + (size_t) i * NUMBER_BYTES, wal_newest_page(newest, i));
        in->pages = (intent_pages) {
                .count = newest->count, .database_pages = newest->pages, .crc = rq_crc32c(0, numbers, numbers_bytes)
        };
        rq_err r = files_io_write_at(io, intent_fd, numbers, numbers_bytes, numbers_at(in));
        for (uint32_t i = 0; i < newest->count && r >= 0; i++) {
                r = wal_newest_read(newest, i, files, page);
                if (r < 0)
                        return r;
                in->pages.crc = rq_crc32c(in->pages.crc, page, page_size);
                r = files_io_write_at(io, intent_fd, page, page_size, page_at(in, i));
                pace_wrote(pace, &written, io, intent_fd, page_at(in, i), page_size);
        }
        if (r < 0)
                return r;
        in->kind = INTENT_PAGES;
        return io->sync(io->context, intent_fd) < 0 ? RQ_EIO : RQ_OK;
}

static rq_err read_all(const files_io *io, int fd, void *data, size_t size, uint64_t offset) {
        size_t done;
        rq_err r = files_io_read_at(io, fd, data, size, offset, &done);
        return r < 0 ? r : done < size ? RQ_ECORRUPT : RQ_OK;
}

/* Gives each page to `take`, in the order of their numbers. */
typedef rq_err (*take_page)(void *arg, uint32_t number, uint8_t *page);

static rq_err each_page(const files_io *io, int intent_fd, const intent *in, take_page take, void *arg,
                        uint32_t *ret_crc) {
        const uint32_t page_size = in->extent.page_size, count = in->pages.count;
        const size_t numbers_bytes = (size_t) count * NUMBER_BYTES;
        if (page_size < PAGE_BYTES_MIN || page_size > PAGE_BYTES_MAX || count == 0 || !fits(count, page_size))
                return RQ_ECORRUPT;
        RQ_CLEANUP(rq_freep) uint8_t *numbers = malloc(numbers_bytes), *page = malloc(page_size);
        if (numbers == NULL || page == NULL)
                return RQ_ENOMEM;
        rq_err r = read_all(io, intent_fd, numbers, numbers_bytes, numbers_at(in));
        uint32_t crc = r < 0 ? 0 : rq_crc32c(0, numbers, numbers_bytes);
        for (uint32_t i = 0; i < count && r >= 0; i++) {
                const uint32_t number = rq_get_u32(numbers + (size_t) i * NUMBER_BYTES);
                r = read_all(io, intent_fd, page, page_size, page_at(in, i));
                if (r < 0)
                        break;
                crc = rq_crc32c(crc, page, page_size);
                r = number == 0 || number > in->pages.database_pages ? RQ_ECORRUPT : take(arg, number, page);
        }
        *ret_crc = crc;
        return r;
}

typedef struct looked_for { uint32_t page_size, page1_crc; intent_page1 found; } looked_for;

static rq_err look_at(void *arg, uint32_t number, uint8_t *page) {
        looked_for *l = arg;
        if (number == 1)
                l->found = (intent_page1) {
                        .seen = true, .matches = rq_crc32c(0, page, l->page_size) == l->page1_crc
                };
        return RQ_OK;
}

rq_err intent_pages_check(const files_io *io, int intent_fd, const intent *in, uint32_t page1_crc,
                          intent_page1 *ret_page1) {
        looked_for l = { .page_size = in->extent.page_size, .page1_crc = page1_crc };
        uint32_t crc;
        rq_err r = each_page(io, intent_fd, in, look_at, &l, &crc);
        if (r >= 0 && crc != in->pages.crc)
                r = RQ_ECORRUPT;
        *ret_page1 = l.found;
        return r;
}

typedef struct destination { const live_files *files; uint64_t index; } destination;

static rq_err put_into_database(void *arg, uint32_t number, uint8_t *page) {
        const destination *to = arg;
        return live_files_write(to->files, number, page, page_mark_of(number, page, to->files->page_size, to->index));
}

rq_err intent_pages_copy(const live_files *files, int intent_fd, const intent *in) {
        destination to = { files, in->position.index };
        uint32_t crc;
        rq_err r = each_page(files->io, intent_fd, in, put_into_database, &to, &crc);
        if (r >= 0 && crc != in->pages.crc) /* the disk has returned other bytes than to intent_pages_check() */
                r = RQ_EIO;
        return r < 0 ? r : live_files_resize(files, in->pages.database_pages, to.index);
}

/* A WAL (https://sqlite.org/walformat.html), whose last frame is a commit. */
typedef struct new_wal {
        const files_io *io;
        int fd;
        const intent *in;
        uint32_t frames;
        wal_sum sum;
        uint8_t salts[WAL_SALTS_BYTES];
} new_wal;

enum { WAL_VERSION = 3007000 };

static rq_err begin_wal(new_wal *w) {
        uint8_t header[WAL_HEADER_BYTES] = {0};
        wal_put_be32(header, WAL_MAGIC);
        wal_put_be32(header + 4, WAL_VERSION);
        wal_put_be32(header + 8, w->in->extent.page_size);
        memcpy(header + 16, w->salts, WAL_SALTS_BYTES);
        wal_sum_add(&w->sum, header, 24);
        wal_sum_store(&w->sum, header + 24);
        return files_io_write_at(w->io, w->fd, header, sizeof header, 0);
}

static rq_err put_into_wal(void *arg, uint32_t number, uint8_t *page) {
        new_wal *w = arg;
        const uint32_t page_size = w->in->extent.page_size;
        const uint64_t offset = WAL_HEADER_BYTES + (uint64_t) w->frames * (WAL_FRAME_HEADER_BYTES + page_size);
        uint8_t header[WAL_FRAME_HEADER_BYTES];
        if (number == 1) /* SQLite is to see WAL mode */
                page[DATABASE_MODE_OFFSET] = page[DATABASE_MODE_OFFSET + 1] = DATABASE_MODE_WAL;
        w->frames++;
        wal_put_be32(header, number);
        wal_put_be32(header + 4, w->frames == w->in->pages.count ? w->in->pages.database_pages : 0);
        memcpy(header + 8, w->salts, WAL_SALTS_BYTES);
        wal_sum_add(&w->sum, header, 8);
        wal_sum_add(&w->sum, page, page_size);
        wal_sum_store(&w->sum, header + 16);
        rq_err r = files_io_write_at(w->io, w->fd, header, sizeof header, offset);
        return r < 0 ? r : files_io_write_at(w->io, w->fd, page, page_size, offset + sizeof header);
}

rq_err intent_pages_to_wal(const files_io *io, int intent_fd, const intent *in, int wal_fd, wal_extent *ret_extent) {
        new_wal w = { .io = io, .fd = wal_fd, .in = in };
        uint32_t crc;
        /* Other salts than the old WAL has: none of its frames may follow ours. */
        memcpy(w.salts, in->extent.salts, sizeof w.salts);
        w.salts[0] ^= 0x80;
        rq_err r = begin_wal(&w);
        if (r >= 0)
                r = each_page(io, intent_fd, in, put_into_wal, &w, &crc);
        if (r < 0)
                return r;
        *ret_extent = (wal_extent) { .frames = w.frames, .page_size = in->extent.page_size };
        memcpy(ret_extent->salts, w.salts, WAL_SALTS_BYTES);
        return RQ_OK;
}

#include "disk/wal_copy.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "disk/database_file.h"
#include "disk/image.h"
#include "disk/pace.h"

/* A page and a frame in one number, which sorts by page; the newest frame of a page is last. */
typedef uint64_t page_frame;

static uint32_t page_of(page_frame pf) {
        return (uint32_t) (pf >> 32);
}

static uint32_t frame_of(page_frame pf) {
        return (uint32_t) pf;
}

static int compare(const void *a, const void *b) {
        page_frame x, y;
        memcpy(&x, a, sizeof x);
        memcpy(&y, b, sizeof y);
        return x < y ? -1 : x > y;
}

static uint64_t frame_offset(const wal_extent *extent, uint32_t frame) {
        return WAL_HEADER_BYTES + (uint64_t) (frame - 1) * (WAL_FRAME_HEADER_BYTES + (uint64_t) extent->page_size);
}

static uint32_t get_be32(const uint8_t *p) {
        uint32_t v;
        memcpy(&v, p, sizeof v);
        return be32toh(v);
}

/* Lists the pages and frames. *ret_pages: the size of the database after the last frame. */
static rq_err list_frames(const files_io *io, int wal_fd, const wal_extent *extent, uint32_t from, page_frame *list,
                          const write_pace *pace, uint32_t *ret_pages) {
        pace_state paced = {0};
        uint8_t head[WAL_FRAME_HEADER_BYTES];
        for (uint32_t frame = from + 1; frame <= extent->frames; frame++) {
                size_t size;
                rq_err r = files_io_read_at(io, wal_fd, head, sizeof head, frame_offset(extent, frame), &size);
                if (r < 0)
                        return r;
                if (size < sizeof head || memcmp(head + 8, extent->salts, WAL_SALTS_BYTES) != 0)
                        return RQ_ECORRUPT;
                list[frame - from - 1] = (page_frame) get_be32(head) << 32 | frame;
                pace_read(pace, &paced);
        }
        if (get_be32(head + 4) == 0)
                return RQ_ECORRUPT;
        *ret_pages = get_be32(head + 4);
        return RQ_OK;
}

void wal_newest_done(wal_newest *n) {
        free(n->frames);
        *n = (wal_newest) {0};
}

rq_err wal_newest_find(const files_io *io, int wal_fd, const wal_extent *extent, uint32_t from,
                       const write_pace *pace, wal_newest *ret_newest) {
        RQ_CLEANUP(rq_freep) page_frame *list = NULL;
        const uint32_t all = extent->frames - from;
        uint32_t pages = 0, count = 0;

        rq_assert(from < extent->frames);
        list = malloc(all * sizeof *list);
        if (list == NULL)
                return RQ_ENOMEM;
        rq_err r = list_frames(io, wal_fd, extent, from, list, pace, &pages);
        if (r < 0)
                return r;
        qsort(list, all, sizeof *list, compare);
        if (page_of(list[0]) == 0)
                return RQ_ECORRUPT;
        for (uint32_t i = 0; i < all && page_of(list[i]) <= pages; i++)
                if (i + 1 == all || page_of(list[i + 1]) != page_of(list[i]))
                        list[count++] = list[i];
        *ret_newest = (wal_newest) { .frames = RQ_TAKE(list, NULL), .count = count, .pages = pages };
        return RQ_OK;
}

uint32_t wal_newest_page(const wal_newest *n, uint32_t i) { return page_of(n->frames[i]); }
uint32_t wal_newest_frame(const wal_newest *n, uint32_t i) { return frame_of(n->frames[i]); }

rq_err wal_newest_read(const wal_newest *n, uint32_t i, const files_io *io, int wal_fd, const wal_extent *extent,
                       uint8_t *ret_page) {
        const page_frame pf = n->frames[i];
        size_t size;
        rq_err r = files_io_read_at(io, wal_fd, ret_page, extent->page_size,
                                    frame_offset(extent, frame_of(pf)) + WAL_FRAME_HEADER_BYTES, &size);
        if (r < 0)
                return r;
        if (size < extent->page_size)
                return RQ_ECORRUPT;
        if (page_of(pf) == 1)
                database_page1_seal(ret_page);
        return RQ_OK;
}

rq_err wal_copy_fit(const files_io *io, int database_fd, uint64_t bytes) {
        struct stat st;
        if (fstat(database_fd, &st) < 0)
                return files_io_error(errno);
        if ((uint64_t) st.st_size == bytes)
                return RQ_OK;
        return io->truncate(io->context, database_fd, (off_t) bytes) < 0 ? files_io_error(errno) : RQ_OK;
}

rq_err wal_copy(const files_io *io, int wal_fd, int database_fd, const wal_extent *extent, uint32_t from) {
        RQ_CLEANUP(wal_newest_done) wal_newest newest = {0};
        rq_err r = wal_newest_find(io, wal_fd, extent, from, NULL, &newest);
        return r < 0 ? r : wal_copy_beside(io, wal_fd, database_fd, extent, &newest, NULL, NULL);
}

rq_err wal_copy_beside(const files_io *io, int wal_fd, int database_fd, const wal_extent *extent,
                       const wal_newest *newest, struct image_set *images, const struct write_pace *pace) {
        const uint32_t page_size = extent->page_size;
        RQ_CLEANUP(rq_freep) uint8_t *page = malloc(page_size);
        pace_state written = {0};
        if (page == NULL)
                return RQ_ENOMEM;
        for (uint32_t i = 0; i < newest->count; i++) {
                const uint32_t number = wal_newest_page(newest, i);
                const uint64_t offset = (uint64_t) (number - 1) * page_size;
                rq_err r = wal_newest_read(newest, i, io, wal_fd, extent, page);
                if (r < 0)
                        return r;
                image_set_save(images, number, page_size);
                r = files_io_write_at(io, database_fd, page, page_size, offset);
                if (r < 0)
                        return r;
                pace_wrote(pace, &written, io, database_fd, offset, page_size);
        }
        image_set_cut(images, (uint64_t) newest->pages * page_size);
        return wal_copy_fit(io, database_fd, (uint64_t) newest->pages * page_size);
}

#include "disk/wal_copy.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "database/page_hash.h"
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

void wal_newest_done(wal_newest *n) {
        free(n->frames);
        *n = (wal_newest) {0};
}

rq_err wal_newest_find(frame_sums *frames, uint32_t from, uint32_t last, wal_newest *ret_newest) {
        rq_assert(from < last);
        const uint32_t all = last - from, pages = frame_sums_get(frames, last).database_pages;
        uint32_t count = 0;
        if (pages == 0)
                return RQ_ECORRUPT;
        RQ_CLEANUP(rq_freep) page_frame *list = malloc(all * sizeof *list);
        if (list == NULL)
                return RQ_ENOMEM;
        for (uint32_t i = 0; i < all; i++)
                list[i] = (page_frame) frame_sums_get(frames, from + 1 + i).page << 32 | (from + 1 + i);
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

rq_err wal_newest_read(const wal_newest *n, uint32_t i, const live_files *files, uint8_t *ret_page) {
        const page_place at = live_files_place(files, wal_newest_page(n, i), wal_newest_frame(n, i));
        const rq_err r = live_files_read(files, &at, ret_page);
        if (r >= 0 && at.page == 1)
                database_page1_seal(ret_page);
        return r;
}

rq_err wal_newest_verify(const wal_newest *n, const live_files *files, const write_pace *pace) {
        RQ_CLEANUP(rq_freep) uint8_t *page = malloc(files->page_size);
        pace_state paced = {0};
        rq_err r = page == NULL ? RQ_ENOMEM : RQ_OK;
        for (uint32_t i = 0; r >= 0 && i < n->count; i++) {
                r = wal_newest_read(n, i, files, page);
                pace_read(pace, &paced);
        }
        return r;
}

rq_err wal_copy(const live_files *files, const wal_newest *newest, uint64_t index, image_set *images,
                const write_pace *pace) {
        const uint32_t page_size = files->page_size;
        RQ_CLEANUP(rq_freep) uint8_t *page = malloc(page_size);
        pace_state written = {0};
        if (page == NULL)
                return RQ_ENOMEM;
        for (uint32_t i = 0; i < newest->count; i++) {
                const uint32_t number = wal_newest_page(newest, i);
                rq_err r = wal_newest_read(newest, i, files, page);
                if (r < 0)
                        return r;
                image_set_save(images, number);
                const frame_facts frame = frame_sums_get(files->frames, wal_newest_frame(newest, i));
                const page_mark mark = { frame.sum, frame.index ?: index, page_hash(number, page, page_size) };
                r = live_files_write(files, number, page, mark);
                if (r < 0)
                        return r;
                pace_wrote(pace, &written, files->io, files->database_fd, (uint64_t) (number - 1) * page_size,
                           page_size);
        }
        image_set_cut(images, newest->pages);
        return live_files_resize(files, newest->pages, index);
}

#include "history/history_piece.h"

#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/database_file.h"
#include "history/page_steps.h"

/* Head: 0 magic, 8 version, 12 CRC-32C of the rest, 16 disk id, 32 generation, 40 that of the piece before, 48 bytes,
 * 56 salts, 64 page size, 68 pages, 72 commits, 76 and 80 the checksums of their lists, 84 zero, 96 first commit,
 * 128 last one. */
enum {
        VERSION        = 1,
        HEAD_BYTES     = 160,
        SUMMED_AT      = 16,
        COMMIT_BYTES   = 32,
        LISTED_BYTES   = 12,
        PAGE_BYTES_MIN = 512,
        PAGE_BYTES_MAX = 65536,
        FLUSH_BYTES    = 128 * 1024,
        NEAR_FRAMES    = 2,  /* to read one frame in vain costs less than one more call */
        RUN_BYTES      = 68 * 1024, /* of frames that one call reads; the largest one fits */
};

#define CUT_OFF UINT32_MAX /* as a frame: later than all others */

static const uint8_t magic[8] = "RQHISTO";

/* --- pages and frames ------------------------------------------------------------------------ */

static uint32_t page_of(uint64_t listed) { return (uint32_t) (listed >> 32); }
static uint32_t frame_of(uint64_t listed) { return (uint32_t) listed; }

static int compare(const void *a, const void *b) {
        const uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;
        return (x > y) - (x < y);
}

rq_err frame_list_make(const uint32_t *pages, uint32_t count, uint32_t from, frame_list *ret_list) {
        uint64_t *v = reallocarray(NULL, (size_t) count + 1, sizeof *v);
        if (v == NULL)
                return RQ_ENOMEM;
        for (uint32_t i = 0; i < count; i++)
                v[i] = (uint64_t) pages[i] << 32 | (from + 1 + i);
        qsort(v, count, sizeof *v, compare);
        *ret_list = (frame_list) { .v = v, .count = count };
        return RQ_OK;
}

void frame_list_done(frame_list *list) {
        free(list->v);
        *list = (frame_list) {0};
}

uint32_t frame_list_newest(const frame_list *list, uint32_t page) {
        uint32_t low = 0, high = list->count;
        while (low < high) {
                const uint32_t middle = low + (high - low) / 2;
                if (page_of(list->v[middle]) <= page)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low > 0 && page_of(list->v[low - 1]) == page ? frame_of(list->v[low - 1]) : 0;
}

/* --- what a checkpoint does to each page --------------------------------------------------------- */

typedef struct fate {
        uint32_t page;
        uint32_t old_frame;     /* has the page as it was before; 0: the file has */
        const uint64_t *frames; /* its later versions */
        uint32_t count;
        bool has_old, is_cut;
} fate;

typedef struct fates {
        const frame_list *list;
        const piece_head *head;
        uint32_t at;   /* in the list */
        uint32_t page; /* the last one that was looked at */
} fates;

/* Finds the next page of which something has to be kept. False: there is none. */
static bool next_fate(fates *all, fate *ret_fate) {
        const history_commit *first = &all->head->first, *last = &all->head->last;
        const uint64_t *v = all->list->v;
        for (;;) {
                const uint32_t cut = (all->page > last->pages ? all->page : last->pages) + 1;
                const bool has_cut = cut <= first->pages, has_listed = all->at < all->list->count;
                if (!has_cut && !has_listed)
                        return false;
                fate f = { .page = has_listed && (!has_cut || page_of(v[all->at]) < cut) ? page_of(v[all->at]) : cut };
                for (; all->at < all->list->count && page_of(v[all->at]) == f.page; all->at++) {
                        if (frame_of(v[all->at]) <= first->frames)
                                f.old_frame = frame_of(v[all->at]);
                        else if (f.count++ == 0)
                                f.frames = &v[all->at];
                }
                all->page = f.page;
                f.has_old = f.page <= first->pages;
                f.is_cut = f.page > last->pages;
                if (f.count + f.has_old + f.is_cut >= 2) { /* it has a version that the file won't have */
                        *ret_fate = f;
                        return true;
                }
        }
}

uint64_t piece_bytes_least(const piece_source *from, const piece_head *head) {
        fates all = { .list = &from->frames, .head = head };
        uint64_t bytes = HEAD_BYTES + (uint64_t) head->commit_count * COMMIT_BYTES;
        for (fate f; next_fate(&all, &f);)
                bytes += LISTED_BYTES + (f.has_old ? head->page_size + PIECE_CRC_BYTES : 0);
        return bytes;
}

/* --- writing ------------------------------------------------------------------------------------ */

static void put_commit(uint8_t *p, const history_commit *c) {
        rq_put_u64(p, c->index);
        rq_put_u64(p + 8, c->last_index);
        rq_put_u64(p + 16, c->clock_us);
        rq_put_u32(p + 24, c->frames);
        rq_put_u32(p + 28, c->pages);
}

static void put_head(uint8_t *p, const piece_head *h) {
        memcpy(p, magic, sizeof magic);
        rq_put_u32(p + 8, VERSION);
        memcpy(p + 16, h->disk_id.bytes, RQ_UUID_BYTES);
        rq_put_u64(p + 32, h->generation);
        rq_put_u64(p + 40, h->previous);
        rq_put_u64(p + 48, h->bytes);
        memcpy(p + 56, h->salts, WAL_SALTS_BYTES);
        rq_put_u32(p + 64, h->page_size);
        rq_put_u32(p + 68, h->page_count);
        rq_put_u32(p + 72, h->commit_count);
        rq_put_u32(p + 76, h->pages_crc);
        rq_put_u32(p + 80, h->commits_crc);
        put_commit(p + 96, &h->first);
        put_commit(p + 128, &h->last);
        rq_put_u32(p + 12, rq_crc32c(0, p + SUMMED_AT, HEAD_BYTES - SUMMED_AT));
}

typedef struct writer {
        const piece_source *from;
        int fd;
        uint64_t begin, offset; /* of the piece, and of what isn't written yet */
        uint8_t *out;           /* that; FLUSH_BYTES, and room for a step and a checksum */
        size_t size;
        uint8_t *runs;          /* room for two of RUN_BYTES */
        pace_state written;
} writer;

static rq_err flush(writer *w) {
        const files_io *io = w->from->files.io;
        if (w->offset + w->size - w->begin > w->from->bytes_max)
                return RQ_ETOOBIG;
        const rq_err r = files_io_write_at(io, w->fd, w->out, w->size, w->offset);
        pace_wrote(w->from->pace, &w->written, io, w->fd, w->offset, w->size);
        w->offset += w->size;
        w->size = 0;
        return r;
}

static rq_err add(writer *w, size_t size) {
        w->size += size;
        return w->size >= FLUSH_BYTES ? flush(w) : RQ_OK;
}

/* The checksum of a part begins with the number of its page, so that no other page's part passes for it. */
static rq_err put_old(writer *w, const fate *f) {
        const uint32_t page_size = w->from->files.page_size;
        uint8_t *p = w->out + w->size;
        const page_place at = live_files_place(&w->from->files, f->page, f->old_frame);
        const rq_err r = live_files_read(&w->from->files, &at, p);
        if (r < 0)
                return r;
        if (f->page == 1)
                database_page1_seal(p);
        rq_put_u32(p + page_size, rq_crc32c(f->page, p, page_size));
        return add(w, page_size + PIECE_CRC_BYTES);
}

/* Reads a page's versions below *low with one call, as far as they lie close together, and lowers *low. */
static rq_err read_run(const live_files *from, const fate *f, uint32_t *low, uint8_t *ret_run) {
        const size_t frame_bytes = WAL_FRAME_HEADER_BYTES + from->page_size;
        const uint32_t last = frame_of(f->frames[--*low]);
        while (*low > 0 && frame_of(f->frames[*low]) - frame_of(f->frames[*low - 1]) <= NEAR_FRAMES &&
               (last - frame_of(f->frames[*low - 1]) + 1) * frame_bytes <= RUN_BYTES)
                --*low;
        const uint32_t first = frame_of(f->frames[*low]);
        const size_t size = (last - first + 1) * frame_bytes;
        size_t there;
        const bool is_read = files_io_read_at(from->io, from->wal_fd, ret_run, size,
                                              WAL_HEADER_BYTES + (uint64_t) (first - 1) * frame_bytes, &there) >= 0 &&
                             there == size;
        rq_err r = RQ_OK;
        for (uint32_t i = *low; r >= 0 && i < f->count && frame_of(f->frames[i]) <= last; i++) {
                const page_place at = live_files_place(from, f->page, frame_of(f->frames[i]));
                uint8_t *page = ret_run + (at.frame - first) * frame_bytes + WAL_FRAME_HEADER_BYTES;
                r = is_read ? live_files_verify(from, &at, page) : live_files_read(from, &at, page);
        }
        return r;
}

static rq_err put_steps(writer *w, const fate *f, uint32_t *ret_bytes) {
        const uint32_t page_size = w->from->files.page_size;
        uint8_t *run = w->runs, *newer = NULL;
        uint32_t crc = f->page, low = f->count;
        uint64_t bytes = 0;
        for (uint32_t i = f->count; i > 0; i--) {
                rq_err r = RQ_OK;
                if (i == low) {
                        run = run == w->runs ? w->runs + RUN_BYTES : w->runs; /* the other one has the newer version */
                        r = read_run(&w->from->files, f, &low, run);
                }
                if (r < 0)
                        return r;
                const size_t behind = frame_of(f->frames[i - 1]) - frame_of(f->frames[low]);
                uint8_t *older = run + behind * (WAL_FRAME_HEADER_BYTES + page_size) + WAL_FRAME_HEADER_BYTES,
                        *p = w->out + w->size;
                if (f->page == 1)
                        database_page1_seal(older);
                const size_t size = i < f->count ? page_step_make(frame_of(f->frames[i]), older, newer, page_size, p)
                                    : f->is_cut  ? page_step_make(CUT_OFF, older, NULL, page_size, p)
                                                 : 0;
                crc = rq_crc32c(crc, p, size);
                bytes += size;
                r = bytes > UINT32_MAX ? RQ_ETOOBIG : add(w, size);
                if (r < 0)
                        return r;
                newer = older;
                pace_read(w->from->pace, &w->written);
        }
        rq_put_u32(w->out + w->size, crc);
        *ret_bytes = (uint32_t) bytes;
        return add(w, PIECE_CRC_BYTES);
}

static rq_err put_pages(writer *w, const piece_head *head, uint8_t *list) {
        fates all = { .list = &w->from->frames, .head = head };
        rq_err r = RQ_OK;
        for (fate f; r >= 0 && next_fate(&all, &f); list += LISTED_BYTES) {
                uint32_t steps_bytes = 0;
                if (f.has_old)
                        r = put_old(w, &f);
                if (r >= 0 && f.count + f.is_cut >= 2)
                        r = put_steps(w, &f, &steps_bytes);
                rq_put_u32(list, f.page);
                rq_put_u32(list + 4, f.count > 0 ? frame_of(f.frames[0]) : CUT_OFF);
                rq_put_u32(list + 8, steps_bytes);
        }
        return r < 0 ? r : flush(w);
}

static uint64_t lists_bytes(const piece_head *head) {
        return HEAD_BYTES + (uint64_t) head->page_count * LISTED_BYTES + (uint64_t) head->commit_count * COMMIT_BYTES;
}

rq_err piece_write(const piece_source *from, piece_head *head, int fd, uint64_t offset) {
        fates all = { .list = &from->frames, .head = head };
        head->page_count = 0;
        for (fate f; next_fate(&all, &f);)
                head->page_count++;
        const size_t size = (size_t) lists_bytes(head), pages_bytes = (size_t) head->page_count * LISTED_BYTES;
        RQ_CLEANUP(rq_freep) uint8_t *lists = calloc(1, size), *runs = malloc(2 * RUN_BYTES),
                                     *out = malloc(FLUSH_BYTES + head->page_size + PAGE_STEP_MORE_BYTES);
        if (lists == NULL || runs == NULL || out == NULL)
                return RQ_ENOMEM;

        writer w = { .from = from, .fd = fd, .begin = offset, .offset = offset + size, .out = out, .runs = runs };
        const rq_err r = put_pages(&w, head, lists + HEAD_BYTES);
        if (r < 0)
                return r;
        uint8_t *commits = lists + HEAD_BYTES + pages_bytes;
        for (size_t i = 0; i < head->commit_count; i++)
                put_commit(commits + i * COMMIT_BYTES, &from->commits[i]);
        head->bytes = w.offset - offset;
        head->pages_crc = rq_crc32c(0, lists + HEAD_BYTES, pages_bytes);
        head->commits_crc = rq_crc32c(0, commits, (size_t) head->commit_count * COMMIT_BYTES);
        put_head(lists, head);
        return files_io_write_at(from->files.io, fd, lists, size, offset);
}

/* --- reading ------------------------------------------------------------------------------------ */

static rq_err read_all(const piece_place *at, uint64_t behind, void *data, size_t size) {
        size_t there;
        const uint64_t offset = at->offset + behind;
        const rq_err r = at->cache != NULL
                                 ? compressed_read(at->cache, at->key, at->io, at->fd, data, size, offset, &there)
                                 : files_io_read_at(at->io, at->fd, data, size, offset, &there);
        return r < 0 ? r : there < size ? RQ_ECORRUPT : RQ_OK;
}

static history_commit get_commit(const uint8_t *p) {
        return (history_commit) { .index = rq_get_u64(p), .last_index = rq_get_u64(p + 8),
                                  .clock_us = rq_get_u64(p + 16), .frames = rq_get_u32(p + 24),
                                  .pages = rq_get_u32(p + 28) };
}

rq_err piece_read_head(const piece_place *at, piece_head *ret_head) {
        uint8_t p[HEAD_BYTES];
        const rq_err r = read_all(at, 0, p, sizeof p);
        if (r < 0)
                return r;
        piece_head h = {
                .generation = rq_get_u64(p + 32), .previous = rq_get_u64(p + 40), .bytes = rq_get_u64(p + 48),
                .page_size = rq_get_u32(p + 64), .page_count = rq_get_u32(p + 68), .commit_count = rq_get_u32(p + 72),
                .pages_crc = rq_get_u32(p + 76), .commits_crc = rq_get_u32(p + 80),
                .first = get_commit(p + 96), .last = get_commit(p + 128),
        };
        memcpy(h.disk_id.bytes, p + 16, RQ_UUID_BYTES);
        memcpy(h.salts, p + 56, WAL_SALTS_BYTES);
        if (memcmp(p, magic, sizeof magic) != 0 || rq_get_u32(p + 8) != VERSION ||
            rq_get_u32(p + 12) != rq_crc32c(0, p + SUMMED_AT, HEAD_BYTES - SUMMED_AT) || h.bytes < lists_bytes(&h) ||
            h.page_size < PAGE_BYTES_MIN || h.page_size > PAGE_BYTES_MAX)
                return RQ_ECORRUPT;
        *ret_head = h;
        return RQ_OK;
}

static rq_err read_list(const piece_place *at, uint64_t behind, size_t size, uint32_t crc, uint8_t **ret_list) {
        RQ_CLEANUP(rq_freep) uint8_t *list = malloc(size + 1);
        const rq_err r = list == NULL ? RQ_ENOMEM : read_all(at, behind, list, size);
        if (r < 0 || rq_crc32c(0, list, size) != crc)
                return r < 0 ? r : RQ_ECORRUPT;
        *ret_list = RQ_TAKE(list, NULL);
        return RQ_OK;
}

rq_err piece_read_commits(const piece_place *at, const piece_head *head, history_commit **ret_commits) {
        RQ_CLEANUP(rq_freep) uint8_t *list = NULL;
        const rq_err r = read_list(at, HEAD_BYTES + (uint64_t) head->page_count * LISTED_BYTES,
                                   (size_t) head->commit_count * COMMIT_BYTES, head->commits_crc, &list);
        if (r < 0)
                return r;
        history_commit *commits = calloc((size_t) head->commit_count + 1, sizeof *commits);
        if (commits == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < head->commit_count; i++)
                commits[i] = get_commit(list + i * COMMIT_BYTES);
        *ret_commits = commits;
        return RQ_OK;
}

rq_err piece_read_pages(const piece_place *at, const piece_head *head,
                        rq_err (*take)(void *arg, const piece_page *page), void *arg) {
        RQ_CLEANUP(rq_freep) uint8_t *list = NULL;
        uint64_t offset = at->offset + lists_bytes(head);
        rq_err r = read_list(at, HEAD_BYTES, (size_t) head->page_count * LISTED_BYTES, head->pages_crc, &list);
        for (size_t i = 0; r >= 0 && i < head->page_count; i++) {
                const uint8_t *p = list + i * LISTED_BYTES;
                piece_page page = { .number = rq_get_u32(p), .first_frame = rq_get_u32(p + 4),
                                    .steps_bytes = rq_get_u32(p + 8), .old_offset = offset };
                page.has_old = page.number <= head->first.pages;
                page.steps_offset = offset + (page.has_old ? head->page_size + PIECE_CRC_BYTES : 0);
                offset = page.steps_offset + (page.steps_bytes > 0 ? (uint64_t) page.steps_bytes + PIECE_CRC_BYTES : 0);
                r = page.number == 0 || offset - at->offset > head->bytes ? RQ_ECORRUPT : take(arg, &page);
        }
        return r;
}

rq_err piece_read_part(const piece_place *at, uint32_t page, size_t size, uint8_t *ret_data) {
        const rq_err r = read_all(at, 0, ret_data, size + PIECE_CRC_BYTES);
        return r < 0 ? r : rq_get_u32(ret_data + size) == rq_crc32c(page, ret_data, size) ? RQ_OK : RQ_ECORRUPT;
}

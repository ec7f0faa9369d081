#include "history/past.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "history/page_steps.h"

/* Where the steps of a page are, in the piece that has the commit. */
typedef struct steps_place {
        uint32_t page, bytes;
        uint64_t place;
} steps_place;

struct past {
        history *history;
        history_mark mark;   /* its commit is ours */
        history_tip tip;
        rq_err failure;      /* it has missed a part of a piece, and is of no use any more */

        uint64_t next;       /* the place behind the last piece that was looked at */
        uint64_t generation; /* of that piece; 0: there was none */
        bool passed;         /* the pieces from here on are all later than the commit */
        uint64_t *old;       /* for each page, from 1 on: its place; 0: no piece has it */
        rq_buf steps;        /* steps_place, by page */

        int fd;
        uint64_t fd_place;   /* the beginning of its segment */
        bool is_compressed;  /* that segment */
        compressed_cache cache;
        uint8_t *page;
};

static const live_files *files_of(const past *p) { return history_files(p->history); }

static rq_err reach(past *p, uint64_t place, piece_place *ret_at) {
        const uint64_t segment = place - history_offset(place);
        if (p->fd < 0 || p->fd_place != segment) {
                rq_closep(&p->fd);
                const rq_err r = history_open_segment(p->history, place, &p->fd, &p->is_compressed);
                if (r < 0)
                        return r;
                p->fd_place = segment;
        }
        *ret_at = (piece_place) { .io = files_of(p)->io, .fd = p->fd, .offset = history_offset(place),
                                  .cache = p->is_compressed ? &p->cache : NULL, .key = segment };
        return RQ_OK;
}

/* --- pieces ---------------------------------------------------------------------------------- */

/* Reads the head of the next piece, which must follow the one before. *end: of the segment at hand, if it is known. */
static rq_err next_piece(past *p, uint64_t *end, piece_place *ret_at, piece_head *ret_head) {
        if (p->next >= *end && !history_next(p->history, &p->next, end))
                return RQ_ECANCELED;
        rq_err r = reach(p, p->next, ret_at);
        if (r >= 0)
                r = piece_read_head(ret_at, ret_head);
        if (r >= 0 && ((p->generation != 0 && ret_head->previous != p->generation) ||
                       ret_head->page_size != files_of(p)->page_size || ret_head->bytes > *end - p->next))
                r = RQ_ECORRUPT;
        return r;
}

static void leave_piece(past *p, const piece_head *head) {
        p->next += head->bytes;
        p->generation = head->generation;
}

static rq_err take_page(void *arg, const piece_page *page) {
        past *p = arg;
        if (page->number > p->mark.commit.pages || p->old[page->number] != 0)
                return RQ_OK;
        if (p->passed || page->first_frame > p->mark.commit.frames) {
                if (page->has_old)
                        p->old[page->number] = p->fd_place + page->old_offset;
                return RQ_OK;
        }
        const steps_place steps = { .page = page->number, .bytes = page->steps_bytes,
                                    .place = p->fd_place + page->steps_offset };
        return steps.bytes > 0 ? rq_buf_append(&p->steps, &steps, sizeof steps) : RQ_OK;
}

/* Until the commit is passed, the pieces are of its WAL, and their frames can be compared with its own. */
static rq_err take_piece(past *p, const piece_place *at, const piece_head *head) {
        const bool is_before = !p->passed && head->last.frames <= p->mark.commit.frames;
        const rq_err r = is_before ? RQ_OK : piece_read_pages(at, head, take_page, p);
        if (r < 0)
                return r;
        p->passed |= head->last.frames >= p->mark.commit.frames;
        leave_piece(p, head);
        if (is_before)
                p->mark.place = p->next;
        return RQ_OK;
}

static rq_err catch_up(past *p) {
        history_tip tip;
        uint64_t end = 0;
        rq_err r = history_tip_get(p->history, &p->mark, &tip);
        if (r < 0)
                return r;
        while (r >= 0 && p->next < tip.end) {
                piece_place at;
                piece_head head;
                r = next_piece(p, &end, &at, &head);
                if (r >= 0)
                        r = p->failure = take_piece(p, &at, &head);
        }
        frame_list_done(r >= 0 ? &p->tip.frames : &tip.frames);
        if (r >= 0)
                p->tip = tip;
        return r;
}

/* Finds the commit among the pieces, and stays before the one that has it. RQ_EAGAIN: it is in an earlier segment. */
static rq_err find_commit(past *p, const history_moment *moment) {
        RQ_CLEANUP(rq_freep) history_commit *commits = NULL;
        uint64_t end = 0;
        piece_place at;
        piece_head head;
        rq_err r;
        while ((r = next_piece(p, &end, &at, &head)) >= 0 && history_has_reached(moment, &head.last))
                leave_piece(p, &head);
        if (r >= 0)
                r = piece_read_commits(&at, &head, &commits);
        if (r < 0)
                return r;
        uint32_t count = head.commit_count;
        while (count > 0 && !history_has_reached(moment, &commits[count - 1]))
                count--;
        if (count == 0)
                return head.last.clock_us < head.first.clock_us && p->next == p->mark.place ? RQ_EAGAIN : RQ_ECORRUPT;
        p->mark.commit = commits[count - 1];
        p->mark.next_index = count < head.commit_count ? commits[count].index : head.last.index;
        p->mark.place = p->next;
        return RQ_OK;
}

/* --- life ------------------------------------------------------------------------------------ */

static void past_closep(past **p) { *p = past_close(*p); }

rq_err past_open(history *h, const history_moment *moment, past **ret_past) {
        RQ_CLEANUP(past_closep) past *p = calloc(1, sizeof *p);
        if (p == NULL)
                return RQ_ENOMEM;
        *p = (past) { .history = h, .fd = -1 };
        rq_err r = RQ_EAGAIN;
        for (uint64_t before = UINT64_MAX; r == RQ_EAGAIN; before = p->mark.place) {
                r = history_find(h, moment, before, &p->mark);
                p->next = p->mark.place;
                p->passed = p->mark.is_first;
                if (r >= 0 && !p->mark.in_memory)
                        r = find_commit(p, moment);
        }
        if (r < 0)
                return r;
        p->old = calloc((size_t) p->mark.commit.pages + 1, sizeof *p->old);
        p->page = malloc(past_page_size(p) + PIECE_CRC_BYTES);
        r = p->old == NULL || p->page == NULL ? RQ_ENOMEM : catch_up(p);
        if (r >= 0)
                *ret_past = RQ_TAKE(p, NULL);
        return r;
}

past *past_close(past *p) {
        if (p == NULL)
                return NULL;
        past_rest(p);
        frame_list_done(&p->tip.frames);
        rq_buf_done(&p->steps);
        free(p->old);
        free(p->page);
        free(p);
        return NULL;
}

void past_rest(past *p) {
        rq_closep(&p->fd);
        compressed_cache_done(&p->cache);
}

const history_commit *past_commit(const past *p) { return &p->mark.commit; }
uint64_t past_next_index(const past *p) { return p->mark.next_index; }
uint32_t past_page_size(const past *p) { return files_of(p)->page_size; }

/* --- pages ----------------------------------------------------------------------------------- */

static bool is_behind(const past *p) { return history_version(p->history) != p->tip.version; }

rq_err past_check(past *p) {
        return p->failure < 0 ? p->failure : is_behind(p) ? catch_up(p) : RQ_OK;
}

bool past_is_gone(const past *p) { return !history_has(p->history, &p->mark); }

static int by_page(const void *page, const void *steps) {
        const uint32_t x = *(const uint32_t *) page, y = ((const steps_place *) steps)->page;
        return (x > y) - (x < y);
}

static rq_err step_back(past *p, uint32_t page) {
        const size_t count = p->steps.size / sizeof(steps_place);
        const steps_place *found = count > 0 ? bsearch(&page, p->steps.data, count, sizeof *found, by_page) : NULL;
        if (found == NULL)
                return RQ_OK;
        RQ_CLEANUP(rq_freep) uint8_t *steps = malloc((size_t) found->bytes + PIECE_CRC_BYTES);
        piece_place at;
        rq_err r = steps == NULL ? RQ_ENOMEM : reach(p, found->place, &at);
        if (r >= 0)
                r = piece_read_part(&at, page, found->bytes, steps);
        if (r < 0)
                return r;
        const bool good =
                page_steps_take(rq_bytes_of(steps, found->bytes), p->mark.commit.frames, p->page, past_page_size(p));
        return good ? RQ_OK : RQ_ECORRUPT;
}

static rq_err read_old(past *p, uint32_t page) {
        piece_place at;
        const rq_err r = reach(p, p->old[page], &at);
        return r < 0 ? r : piece_read_part(&at, page, past_page_size(p), p->page);
}

/* RQ_EAGAIN: the files have changed meanwhile. */
static rq_err read_live(past *p, uint32_t page) {
        const page_place at = live_files_place(files_of(p), page, frame_list_newest(&p->tip.frames, page));
        const rq_err r = live_files_try_read(files_of(p), &at, p->page);
        if (is_behind(p))
                return RQ_EAGAIN;
        if (r == RQ_ECORRUPT)
                live_files_report(files_of(p), &at);
        if (page == 1)
                database_page1_seal(p->page);
        return r;
}

rq_err past_read(past *p, uint32_t page, const uint8_t **ret_page) {
        rq_err r;
        rq_assert(page >= 1 && page <= p->mark.commit.pages);
        do {
                r = past_check(p);
                if (r < 0)
                        return r;
                r = p->old[page] != 0 ? read_old(p, page) : read_live(p, page);
        } while (r == RQ_EAGAIN);
        if (r >= 0)
                r = step_back(p, page);
        *ret_page = p->page;
        return r;
}

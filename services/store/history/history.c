#include "history/history.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "disk/free_room.h"
#include "log/log.h"

#define FOLDER_NAME     "history"
#define NEW_NAME        FOLDER_NAME "/" COMPRESSED_NEW_NAME
#define TIME_US_DEFAULT (UINT64_C(24) * 3600 * 1000 * 1000)

enum {
        NAME_BYTES        = 32,
        NUMBER_MAX        = (1 << (64 - HISTORY_OFFSET_BITS)) - 1,
        BYTES_MAX_DEFAULT = 1024 * 1024 * 1024,
        SEGMENTS_OF_LIMIT = 32, /* the limit of size is kept to within such a part of it, */
        SEGMENTS_OF_TIME  = 48, /* and that of age */
        SEGMENT_BYTES     = 4 * 1024 * 1024, /* small, since only a full segment is compressed, */
        SEGMENTS_OF_ALL   = 512,             /* but at least such a part of the history, to keep them few */
        SEGMENT_BYTES_MAX = 256 * 1024 * 1024, /* a start reads the heads of all pieces of the last one */
};

typedef struct segment {
        uint64_t number, bytes;
        uint64_t compressed_bytes; /* 0: it is not compressed */
        bool stays_plain;          /* compression has failed with an I/O error */
        history_commit first;
} segment;

struct history {
        live_files files;
        int store_fd;
        wal_index *index;
        rq_uuid disk_id;
        history_limits limits;
        atomic_uint_fast64_t version;

        /* Held while the folder changes; before the mutex. The segments change only under both. */
        pthread_mutex_t work;
        uint64_t generation; /* of the last piece; 0: there is none */
        uint64_t number;     /* of the last segment that was made */
        rq_err told;         /* why the last piece wasn't written */

        pthread_mutex_t mutex;
        bool on;
        uint64_t epoch;
        rq_buf segments;
        uint64_t begin, end; /* places: all before the first is gone; the last piece ends at the second */
        uint64_t settled;    /* the pieces before this place have their intents: no start cuts them off */
        rq_buf commits;      /* the first one is where the last piece ends. There is one while the history is on */
        uint8_t salts[WAL_SALTS_BYTES];
        uint64_t earlier_frames; /* of the WALs before this one */
        uint32_t copied;
};

static size_t segment_count(const history *h) { return h->segments.size / sizeof(segment); }
static segment *segment_at(const history *h, size_t i) { return (segment *) (void *) h->segments.data + i; }
static size_t commit_count(const history *h) { return h->commits.size / sizeof(history_commit); }
static history_commit *commit_at(const history *h, size_t i) { return (history_commit *) (void *) h->commits.data + i; }
static uint64_t place_of(uint64_t number, uint64_t offset) { return number << HISTORY_OFFSET_BITS | offset; }

static uint64_t bytes_of_all(const history *h) {
        uint64_t bytes = 0;
        for (size_t i = 0; i < segment_count(h); i++)
                bytes += segment_at(h, i)->bytes;
        return bytes;
}

/* --- the folder ------------------------------------------------------------------------------ */

static void name_segment(uint64_t number, char name[static NAME_BYTES]) {
        (void) snprintf(name, NAME_BYTES, FOLDER_NAME "/%08" PRIx64, number);
}

static int open_segment(const history *h, uint64_t number, int flags) {
        char name[NAME_BYTES];
        name_segment(number, name);
        return h->files.io->open(h->files.io->context, h->store_fd, name, flags);
}

static void delete_segment(const history *h, uint64_t number) {
        char name[NAME_BYTES];
        name_segment(number, name);
        if (unlinkat(h->store_fd, name, 0) < 0 && errno != ENOENT)
                (void) rq_log_error(rq_err_from_errno(errno), "Cannot delete %s", name);
}

static int open_folder(const history *h) {
        return openat(h->store_fd, FOLDER_NAME, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static rq_err sync_folder(const history *h) {
        RQ_CLEANUP(rq_closep) int fd = open_folder(h);
        return fd < 0 || h->files.io->sync_folder(h->files.io->context, fd) < 0 ? files_io_error(errno) : RQ_OK;
}

/* --- deleting. Under `work`. -------------------------------------------------------------------- */

static void drop_oldest(history *h) {
        const segment oldest = *segment_at(h, 0);
        (void) pthread_mutex_lock(&h->mutex);
        rq_buf_consume(&h->segments, sizeof oldest);
        h->begin = place_of(oldest.number, oldest.bytes);
        (void) atomic_fetch_add(&h->version, 1);
        (void) pthread_mutex_unlock(&h->mutex);
        delete_segment(h, oldest.number);
}

/* The history begins anew with the commit that ends at so many frames, or else with the last one. */
static void begin_anew(history *h, uint32_t frames) {
        const bool any = segment_count(h) > 0;
        while (segment_count(h) > 0)
                drop_oldest(h);
        (void) unlinkat(h->store_fd, NEW_NAME, 0); /* the partial copy of one that is being compressed */
        (void) pthread_mutex_lock(&h->mutex);
        size_t before = 0;
        while (before + 1 < commit_count(h) && commit_at(h, before)->frames < frames)
                before++;
        rq_buf_consume(&h->commits, before * sizeof(history_commit));
        h->epoch++;
        (void) atomic_fetch_add(&h->version, 1);
        (void) pthread_mutex_unlock(&h->mutex);
        h->generation = 0;
        if (any)
                (void) sync_folder(h);
}

/* Deletes the oldest segments until so many more bytes fit. Returns how many do. */
static uint64_t make_room(history *h, uint64_t bytes) {
        for (;;) {
                const uint64_t all = bytes_of_all(h), spare = free_room_for_history(h->store_fd);
                if (segment_count(h) == 0 || (all + bytes <= h->limits.bytes_max && spare > bytes))
                        return spare < h->limits.bytes_max ? spare : h->limits.bytes_max;
                drop_oldest(h);
        }
}

void history_forget(history *h) {
        (void) pthread_mutex_lock(&h->work);
        begin_anew(h, UINT32_MAX);
        (void) pthread_mutex_unlock(&h->work);
}

/* When a segment's last state was replaced. Under the mutex. */
static uint64_t end_us_of(const history *h, size_t i) {
        return i + 1 < segment_count(h) ? segment_at(h, i + 1)->first.clock_us : commit_at(h, 0)->clock_us;
}

/* Without a segment: never. After the clock was set back, a segment is no younger than any that follows it. */
static uint64_t oldest_end_us(history *h) {
        uint64_t end_us = UINT64_MAX;
        (void) pthread_mutex_lock(&h->mutex);
        for (size_t i = 0; i < segment_count(h); i++)
                if (end_us_of(h, i) < end_us)
                        end_us = end_us_of(h, i);
        (void) pthread_mutex_unlock(&h->mutex);
        return end_us;
}

void history_trim(history *h, uint64_t cutoff_us) {
        if (pthread_mutex_trylock(&h->work) != 0) /* the writer doesn't wait for a checkpoint */
                return;
        while (oldest_end_us(h) < cutoff_us)
                drop_oldest(h);
        if (segment_count(h) > 0)
                (void) make_room(h, 0);
        (void) pthread_mutex_unlock(&h->work);
}

void history_shrink(history *h, uint64_t disk_bytes) {
        if (pthread_mutex_trylock(&h->work) != 0)
                return;
        while (history_span_get(h).disk_bytes > disk_bytes)
                drop_oldest(h);
        (void) pthread_mutex_unlock(&h->work);
}

/* --- commits ------------------------------------------------------------------------------------ */

/* Under the mutex. False: there is no memory for it. */
static bool note(history *h, const store_state *state, const wal_position *at) {
        history_commit *last = commit_count(h) > 0 ? commit_at(h, commit_count(h) - 1) : NULL;
        if (at->frames == 0 || memcmp(at->salts, h->salts, WAL_SALTS_BYTES) != 0) { /* all before is in the file */
                memcpy(h->salts, at->salts, WAL_SALTS_BYTES);
                h->copied = 0;
                if (last != NULL)
                        h->earlier_frames += RQ_TAKE(last->frames, 0);
        }
        if (last != NULL && last->frames == at->frames) {
                if (state->index > last->last_index)
                        last->last_index = state->index;
                return true;
        }
        const history_commit commit = { .index = state->index, .last_index = state->index, .clock_us = state->clock_us,
                                        .frames = at->frames, .pages = at->pages };
        if (rq_buf_append(&h->commits, &commit, sizeof commit) >= 0)
                return true;
        *commit_at(h, commit_count(h) - 1) = commit; /* history_open() has made room for the first one */
        return false;
}

/* The size of the database. The WAL tells it only once it has a frame. */
static uint32_t pages_at(const history *h, const wal_position *at) {
        struct stat st;
        if (at->frames > 0 || fstat(h->files.database_fd, &st) < 0)
                return at->pages;
        return (uint32_t) ((uint64_t) st.st_size / h->files.page_size);
}

static void turn(history *h, const store_state *state, const wal_position *at) {
        wal_position first = *at;
        first.pages = pages_at(h, at);
        (void) pthread_mutex_lock(&h->work);
        begin_anew(h, UINT32_MAX);
        (void) pthread_mutex_lock(&h->mutex);
        h->on = state->history;
        h->commits.size = 0;
        if (h->on)
                (void) note(h, state, &first);
        h->copied = at->copied;
        (void) pthread_mutex_unlock(&h->mutex);
        if (!h->on)
                (void) unlinkat(h->store_fd, FOLDER_NAME, AT_REMOVEDIR);
        (void) pthread_mutex_unlock(&h->work);
}

void history_committed(history *h, const store_state *state, const wal_position *at) {
        if (state->history != h->on) { /* only this thread changes it */
                turn(h, state, at);
        } else if (h->on) {
                (void) pthread_mutex_lock(&h->mutex);
                const bool noted = note(h, state, at);
                (void) pthread_mutex_unlock(&h->mutex);
                if (!noted)
                        history_forget(h);
        }
}

void history_skip_to(history *h, uint64_t index) {
        (void) pthread_mutex_lock(&h->mutex);
        history_commit *last = commit_count(h) > 0 ? commit_at(h, commit_count(h) - 1) : NULL;
        if (last != NULL && index > last->last_index)
                last->last_index = index;
        (void) pthread_mutex_unlock(&h->mutex);
}

void history_copied(history *h, uint32_t frames) {
        (void) pthread_mutex_lock(&h->mutex);
        h->copied = frames;
        h->settled = h->end;
        (void) atomic_fetch_add(&h->version, 1);
        (void) pthread_mutex_unlock(&h->mutex);
}

/* The pages of the frames up to this one that aren't in the file. Under the mutex, so the WAL can't begin anew. */
static uint32_t *list_pages(const history *h, uint32_t frames, uint32_t *ret_count) {
        *ret_count = frames > h->copied ? frames - h->copied : 0;
        uint32_t *pages = reallocarray(NULL, (size_t) *ret_count + 1, sizeof *pages);
        if (pages != NULL)
                wal_index_pages(h->index, h->copied, h->copied + *ret_count, pages);
        return pages;
}

/* --- saving. Under `work`. ------------------------------------------------------------------------ */

/* Of the last segment. Once true it stays so, since the history only shrinks until there is a new one. */
static bool is_full(const history *h, const segment *s) {
        return s->compressed_bytes > 0 || s->bytes >= h->limits.bytes_max / SEGMENTS_OF_LIMIT ||
               s->bytes >= SEGMENT_BYTES_MAX ||
               (s->bytes >= SEGMENT_BYTES && s->bytes >= bytes_of_all(h) / SEGMENTS_OF_ALL);
}

/* The last segment, if it takes the piece. */
static const segment *segment_for(const history *h, const piece_head *head) {
        const segment *last = segment_count(h) > 0 ? segment_at(h, segment_count(h) - 1) : NULL;
        if (last == NULL || is_full(h, last))
                return NULL;
        /* The difference is also large if the clock was set back. */
        return head->last.clock_us - last->first.clock_us > history_slack_us(h) ? NULL : last;
}

static rq_err make_segment(history *h, int *ret_fd) {
        const files_io *io = h->files.io;
        if (h->number >= NUMBER_MAX)
                return RQ_EFULL;
        (void) pthread_mutex_lock(&h->mutex);
        const rq_err r = rq_buf_reserve(&h->segments, sizeof(segment));
        (void) pthread_mutex_unlock(&h->mutex);
        if (r < 0)
                return r;
        if (mkdirat(h->store_fd, FOLDER_NAME, 0750) == 0 ? io->sync_folder(io->context, h->store_fd) < 0
                                                         : errno != EEXIST)
                return files_io_error(errno);
        *ret_fd = open_segment(h, h->number + 1, O_RDWR | O_CREAT | O_TRUNC);
        return *ret_fd < 0 ? files_io_error(errno) : sync_folder(h);
}

static void publish(history *h, const piece_head *head, bool is_new) {
        const segment made = { .number = h->number + 1, .first = head->first };
        (void) pthread_mutex_lock(&h->mutex);
        if (is_new)
                rq_assert(rq_buf_append(&h->segments, &made, sizeof made) >= 0);
        segment *last = segment_at(h, segment_count(h) - 1);
        last->bytes += head->bytes;
        h->end = place_of(last->number, last->bytes);
        rq_buf_consume(&h->commits, head->commit_count * sizeof(history_commit));
        (void) atomic_fetch_add(&h->version, 1);
        (void) pthread_mutex_unlock(&h->mutex);
        h->number = last->number;
        h->generation = head->generation;
}

/* The piece of a replacement is for the next start alone. It has a segment of its own, which stays unlisted. */
static bool is_of_replacement(const piece_head *head) { return head->last.pages == 0; }

static rq_err write_piece(history *h, piece_source *from, piece_head *head) {
        const files_io *io = h->files.io;
        const uint64_t least = piece_bytes_least(from, head);
        const uint32_t more_pages = head->last.pages > head->first.pages ? head->last.pages - head->first.pages : 0;
        const uint64_t growth = (uint64_t) more_pages * head->page_size; /* the checkpoint itself needs that */
        from->bytes_max = make_room(h, least);
        if (least > from->bytes_max || free_room(h->store_fd) < growth + least + FREE_ROOM_RESERVE_BYTES)
                return least > h->limits.bytes_max ? RQ_ETOOBIG : RQ_ENOSPC;

        const segment *last = is_of_replacement(head) ? NULL : segment_for(h, head);
        RQ_CLEANUP(rq_closep) int fd = last != NULL ? open_segment(h, last->number, O_RDWR) : -1;
        rq_err r = last == NULL ? make_segment(h, &fd) : fd < 0 ? files_io_error(errno) : RQ_OK;
        if (r >= 0)
                r = piece_write(from, head, fd, last != NULL ? last->bytes : 0);
        if (r >= 0 && io->sync(io->context, fd) < 0)
                r = files_io_error(errno);
        if (r >= 0 && !is_of_replacement(head))
                publish(h, head, last == NULL);
        if (r < 0 && last == NULL)
                delete_segment(h, h->number + 1);
        else if (r == RQ_ENOSPC && io->truncate(io->context, fd, (off_t) last->bytes) < 0)
                r = RQ_EIO;
        return r;
}

/* A replacement counts as one more commit, which cuts off all pages. */
static rq_err add_replacement(const intent *in, rq_buf *commits, const history_commit *before) {
        const history_commit end = { .index = in->position.index, .last_index = in->position.index,
                                     .clock_us = in->position.clock_us, .frames = before->frames + 1 };
        return rq_buf_append(commits, &end, sizeof end);
}

/* RQ_ENOENT: the history begins behind this checkpoint. */
static rq_err save(history *h, const intent *in, const write_pace *pace) {
        RQ_CLEANUP(rq_buf_done) rq_buf commits = {0};
        RQ_CLEANUP(rq_freep) uint32_t *pages = NULL;
        RQ_CLEANUP(frame_list_done) frame_list frames = {0};
        const bool replaces = in->kind == INTENT_SWAP;
        uint32_t page_count = 0, count = 0;

        (void) pthread_mutex_lock(&h->mutex);
        const uint32_t copied = h->copied;
        while (count < commit_count(h) && (replaces || commit_at(h, count)->frames <= in->extent.frames))
                count++;
        rq_err r = count == 0 ? RQ_ENOENT : rq_buf_append(&commits, h->commits.data, count * sizeof(history_commit));
        if (r >= 0 && (pages = list_pages(h, commit_at(h, count - 1)->frames, &page_count)) == NULL)
                r = RQ_ENOMEM;
        if (r >= 0 && replaces)
                r = add_replacement(in, &commits, commit_at(h, count++ - 1));
        (void) pthread_mutex_unlock(&h->mutex);
        if (r >= 0)
                r = frame_list_make(pages, page_count, copied, &frames);
        if (r < 0)
                return r;

        piece_source from = { .files = h->files, .frames = frames, .pace = pace,
                              .commits = (const history_commit *) (const void *) commits.data };
        piece_head head = { .disk_id = h->disk_id, .generation = in->generation, .previous = h->generation,
                            .page_size = h->files.page_size, .commit_count = count - 1, .first = from.commits[0],
                            .last = from.commits[count - 1] };
        memcpy(head.salts, in->extent.salts, WAL_SALTS_BYTES);
        if ((!replaces && head.last.frames != in->extent.frames) || in->extent.page_size != head.page_size)
                return RQ_ECORRUPT;
        return count == 1 && segment_count(h) == 0 ? RQ_ENOENT : write_piece(h, &from, &head);
}

rq_err history_save(history *h, const intent *in, const write_pace *pace) {
        (void) pthread_mutex_lock(&h->work);
        const rq_err r = h->generation != in->generation ? save(h, in, pace) : RQ_ENOENT;
        const bool waits = r == RQ_ENOSPC && free_room_is_lent(h->store_fd);
        if (r < 0 && r != RQ_ENOENT && !waits) {
                begin_anew(h, in->kind == INTENT_SWAP ? UINT32_MAX : in->extent.frames);
                if (r != h->told)
                        rq_log_warning("The history of this node restarts at index %" PRIu64 ": %s",
                                       in->position.index,
                                       r == RQ_ETOOBIG  ? "a single commit exceeds -history-limit"
                                       : r == RQ_ENOSPC ? "the disk is low on free space"
                                                        : rq_err_text(r));
        }
        if (r != RQ_ENOENT && !waits)
                h->told = r;
        (void) pthread_mutex_unlock(&h->work);
        return waits ? RQ_ENOSPC : RQ_OK;
}

void history_not_replaced(history *h) {
        (void) pthread_mutex_lock(&h->work);
        delete_segment(h, h->number + 1);
        (void) pthread_mutex_unlock(&h->work);
}

/* --- compressing ---------------------------------------------------------------------------------- */

/* Under the mutex. NULL: it was deleted. */
static segment *find_segment(const history *h, uint64_t number) {
        const size_t count = segment_count(h);
        const uint64_t i = count > 0 ? number - segment_at(h, 0)->number : 0;
        return i < count && segment_at(h, (size_t) i)->number == number ? segment_at(h, (size_t) i) : NULL;
}

/* The newest segment below that number that may be compressed. False: there is none. */
static bool find_plain(history *h, uint64_t below, segment *ret_segment) {
        bool found = false;
        (void) pthread_mutex_lock(&h->mutex);
        for (size_t i = segment_count(h); i > 0 && !found; i--) {
                const segment *s = segment_at(h, i - 1);
                found = s->number < below && s->compressed_bytes == 0 && !s->stays_plain &&
                        (i < segment_count(h) || is_full(h, s)) && place_of(s->number, s->bytes) <= h->settled;
                if (found)
                        *ret_segment = *s;
        }
        (void) pthread_mutex_unlock(&h->mutex);
        return found;
}

typedef struct compression {
        history *history;
        uint64_t number;
        const compress_control *control;
} compression;

/* No copy of a deleted segment may stay on the disk. */
static bool is_still_wanted(void *arg) {
        const compression *c = arg;
        if (!c->control->proceed(c->control->arg))
                return false;
        (void) pthread_mutex_lock(&c->history->mutex);
        const bool is_there = find_segment(c->history, c->number) != NULL;
        (void) pthread_mutex_unlock(&c->history->mutex);
        return is_there;
}

/* Renames the compressed file if that was written. `work` keeps the segment from being deleted meanwhile. */
static rq_err end_compression(history *h, uint64_t number, rq_err written, uint64_t disk_bytes) {
        const files_io *io = h->files.io;
        char name[NAME_BYTES];
        name_segment(number, name);
        (void) pthread_mutex_lock(&h->work);
        segment *s = find_segment(h, number);
        rq_err r = s == NULL ? RQ_ECANCELED : written;
        if (r >= 0 && io->rename(io->context, h->store_fd, NEW_NAME, name) < 0)
                r = files_io_error(errno);
        (void) pthread_mutex_lock(&h->mutex);
        if (r >= 0)
                s->compressed_bytes = disk_bytes;
        if (r == RQ_EIO)
                s->stays_plain = true;
        (void) pthread_mutex_unlock(&h->mutex);
        (void) pthread_mutex_unlock(&h->work);
        if (r < 0)
                (void) unlinkat(h->store_fd, NEW_NAME, 0);
        else
                (void) sync_folder(h); /* either file will do after a power cut */
        return r;
}

/* The plain file stays open until the end, so that its blocks are not freed under a lock. */
rq_err history_compress(history *h, uint64_t before_us, const compress_control *control) {
        for (segment s = { .number = UINT64_MAX }; find_plain(h, s.number, &s);) {
                RQ_CLEANUP(rq_closep) int plain_fd = open_segment(h, s.number, O_RDONLY), fd = -1;
                if (plain_fd < 0 || !compressed_is_cold(plain_fd, before_us))
                        continue;
                compression c = { .history = h, .number = s.number, .control = control };
                uint64_t disk_bytes = 0;
                const rq_err r = compressed_write(h->files.io, plain_fd, s.bytes, h->store_fd, NEW_NAME,
                                                  &(compress_control) { is_still_wanted, &c }, &fd, &disk_bytes);
                if (r != RQ_ENOSPC) /* a smaller one may fit, and make space */
                        return end_compression(h, s.number, r, disk_bytes);
        }
        return RQ_ENOENT;
}

/* --- opening -------------------------------------------------------------------------------------- */

static int by_number(const void *a, const void *b) {
        const uint64_t x = ((const segment *) a)->number, y = ((const segment *) b)->number;
        return (x > y) - (x < y);
}

static piece_place start_of(const history *h, const segment *s, int fd, compressed_cache *cache) {
        return (piece_place) { .io = h->files.io, .fd = fd, .cache = s->compressed_bytes > 0 ? cache : NULL,
                               .key = s->number };
}

static void read_segment(const history *h, segment *s, compressed_cache *cache) {
        RQ_CLEANUP(rq_closep) int fd = open_segment(h, s->number, O_RDONLY);
        compressed_facts facts;
        piece_head head;
        if (fd < 0 || compressed_facts_get(h->files.io, fd, &facts) < 0)
                return;
        s->compressed_bytes = facts.is_compressed ? facts.disk_bytes : 0;
        const piece_place at = start_of(h, s, fd, cache);
        if (piece_read_head(&at, &head) < 0)
                return;
        s->bytes = facts.plain_bytes;
        s->first = head.first;
}

/* Finds the segments. One whose first piece can't be read has no bytes. */
static rq_err list_segments(history *h) {
        RQ_CLEANUP(compressed_cache_done) compressed_cache cache = {0};
        (void) unlinkat(h->store_fd, NEW_NAME, 0);
        const int folder_fd = open_folder(h);
        DIR *dir = folder_fd >= 0 ? fdopendir(folder_fd) : NULL;
        rq_err r = RQ_OK;
        if (dir == NULL && folder_fd >= 0)
                (void) close(folder_fd);
        for (const struct dirent *entry; dir != NULL && r >= 0 && (entry = readdir(dir)) != NULL;) {
                char *rest;
                segment s = { .number = strtoull(entry->d_name, &rest, 16) };
                if (*rest != '\0' || s.number == 0 || s.number > NUMBER_MAX)
                        continue;
                read_segment(h, &s, &cache);
                r = rq_buf_append(&h->segments, &s, sizeof s);
        }
        if (dir != NULL)
                (void) closedir(dir);
        if (segment_count(h) > 0)
                qsort(h->segments.data, segment_count(h), sizeof(segment), by_number);
        return r;
}

/* Cuts off the pieces of checkpoints that never got their intent. False: no piece is left. */
static bool cut_segment(const history *h, segment *s, uint64_t generation, piece_head *ret_last) {
        const files_io *io = h->files.io;
        RQ_CLEANUP(rq_closep) int fd = open_segment(h, s->number, O_RDWR);
        RQ_CLEANUP(compressed_cache_done) compressed_cache cache = {0};
        piece_place at = start_of(h, s, fd, &cache);
        for (piece_head head; fd >= 0 && piece_read_head(&at, &head) >= 0 && head.generation <= generation &&
                              head.bytes <= s->bytes - at.offset;) {
                *ret_last = head;
                at.offset += head.bytes;
        }
        if (at.offset == 0 ||
            (at.offset < s->bytes && (s->compressed_bytes > 0 || io->truncate(io->context, fd, (off_t) at.offset) < 0)))
                return false;
        s->bytes = at.offset;
        return true;
}

/* Whether the piece is of the last checkpoint that has begun. If not, the file was changed without a history. */
static bool is_of(const piece_head *head, const recovery *found) {
        const intent *in = &found->last;
        return rq_uuid_equal(&head->disk_id, &in->disk_id) && head->generation == in->generation &&
               (in->kind == INTENT_SWAP ? is_of_replacement(head) : head->last.frames == in->extent.frames) &&
               memcmp(head->salts, in->extent.salts, WAL_SALTS_BYTES) == 0 &&
               head->page_size == found->state.database.page_size;
}

/* Goes on behind the last piece. False: it can't. */
static bool go_on(history *h, const recovery *found) {
        piece_head last = {0};
        size_t count = segment_count(h);
        for (; count > 0 && !cut_segment(h, segment_at(h, count - 1), found->last.generation, &last); count--)
                delete_segment(h, segment_at(h, count - 1)->number);
        h->segments.size = count * sizeof(segment);
        if (count == 0 || !is_of(&last, found))
                return false;

        history_commit first = last.last;
        if (is_of_replacement(&last)) {
                first.frames = 0;
                first.pages = (uint32_t) (found->state.database.bytes / last.page_size);
        } else if (found->way == RECOVER_INTENT) { /* a full disk may have left its pages in a WAL of their own */
                first.frames = found->keep.frames;
        } else if (found->keep.frames == 0 || memcmp(found->keep.salts, last.salts, WAL_SALTS_BYTES) != 0) {
                first.frames = 0;
        }
        if (first.frames > found->keep.frames)
                return false;
        rq_assert(rq_buf_append(&h->commits, &first, sizeof first) >= 0);
        memcpy(h->salts, found->keep.salts, WAL_SALTS_BYTES);
        h->generation = last.generation;
        h->number = segment_at(h, count - 1)->number;
        h->end = h->settled = place_of(h->number, segment_at(h, count - 1)->bytes);

        size_t oldest = count - 1;
        while (oldest > 0 && segment_at(h, oldest - 1)->bytes > 0 &&
               segment_at(h, oldest - 1)->number + 1 == segment_at(h, oldest)->number)
                oldest--;
        for (; oldest > 0; oldest--)
                drop_oldest(h);
        return true;
}

rq_err history_open(const live_files *files, int store_fd, const recovery *found, wal_index *index,
                    const history_limits *limits, history **ret_history) {
        history *h = calloc(1, sizeof *h);
        if (h == NULL)
                return RQ_ENOMEM;
        h->files = *files;
        h->store_fd = store_fd;
        h->index = index;
        h->disk_id = found->state.disk_id;
        h->limits = (history_limits) { .time_us = limits->time_us ?: TIME_US_DEFAULT,
                                       .bytes_max = limits->bytes_max ?: BYTES_MAX_DEFAULT };
        rq_assert(pthread_mutex_init(&h->mutex, NULL) == 0 && pthread_mutex_init(&h->work, NULL) == 0);
        if (rq_buf_reserve(&h->commits, sizeof(history_commit)) < 0 || list_segments(h) < 0) {
                (void) history_free(h);
                return RQ_ENOMEM;
        }
        h->on = found->position.history && go_on(h, found);
        if (!h->on && segment_count(h) > 0) {
                if (found->position.history)
                        rq_log_notice("The history of this node restarts at index %" PRIu64 ": the database was "
                                      "replaced, or changed while no history was recorded", found->position.index);
                begin_anew(h, 0);
                h->begin = 0;
        }
        *ret_history = h;
        return RQ_OK;
}

history *history_free(history *h) {
        if (h == NULL)
                return NULL;
        rq_buf_done(&h->segments);
        rq_buf_done(&h->commits);
        (void) pthread_mutex_destroy(&h->mutex);
        (void) pthread_mutex_destroy(&h->work);
        free(h);
        return NULL;
}

/* --- reading -------------------------------------------------------------------------------------- */

history_span history_span_get(history *h) {
        (void) pthread_mutex_lock(&h->mutex);
        history_span span = { .on = h->on, .bytes = bytes_of_all(h), .limits = h->limits };
        if (h->on)
                span.oldest = segment_count(h) > 0 ? segment_at(h, 0)->first : *commit_at(h, 0);
        for (size_t i = 0; i < segment_count(h); i++)
                span.disk_bytes += segment_at(h, i)->compressed_bytes ?: segment_at(h, i)->bytes;
        if (h->on && segment_count(h) > 0) {
                span.first_expiry_us = end_us_of(h, 0) + h->limits.time_us;
                span.last_expiry_us = end_us_of(h, segment_count(h) - 1) + h->limits.time_us;
        }
        (void) pthread_mutex_unlock(&h->mutex);
        return span;
}

uint64_t history_slack_us(const history *h) { return h->limits.time_us / SEGMENTS_OF_TIME; }
uint64_t history_version(const history *h) { return atomic_load(&h->version); }
const live_files *history_files(const history *h) { return &h->files; }

/* Under the mutex. If the clock was set back within a segment, a later commit of it may be reached although its first
 * one isn't. */
static bool may_have_reached(const history *h, size_t i, const history_moment *moment) {
        const history_commit *first = &segment_at(h, i)->first;
        return history_has_reached(moment, first) || (moment->index == 0 && end_us_of(h, i) < first->clock_us);
}

rq_err history_find(history *h, const history_moment *moment, uint64_t before_place, history_mark *ret_mark) {
        (void) pthread_mutex_lock(&h->mutex);
        size_t commits = commit_count(h), segments = segment_count(h);
        while (commits > 0 && !history_has_reached(moment, commit_at(h, commits - 1)))
                commits--;
        while (segments > 0 && (place_of(segment_at(h, segments - 1)->number, 0) >= before_place ||
                                !may_have_reached(h, segments - 1, moment)))
                segments--;
        const rq_err r = !h->on ? RQ_ENOENT : commits + segments == 0 ? RQ_ECANCELED : RQ_OK;
        if (r >= 0 && commits > 0)
                *ret_mark = (history_mark) { .epoch = h->epoch, .place = h->end, .in_memory = true,
                                             .commit = *commit_at(h, commits - 1), .is_first = commits == 1,
                                             .next_index = commits < commit_count(h) ? commit_at(h, commits)->index : 0,
                                             .frames = h->earlier_frames + commit_at(h, commits - 1)->frames };
        else if (r >= 0)
                *ret_mark = (history_mark) { .epoch = h->epoch,
                                             .place = place_of(segment_at(h, segments - 1)->number, 0) };
        (void) pthread_mutex_unlock(&h->mutex);
        return r;
}

static bool has(const history *h, const history_mark *mark) {
        return h->on && mark->epoch == h->epoch && mark->place >= h->begin;
}

bool history_has(history *h, const history_mark *mark) {
        (void) pthread_mutex_lock(&h->mutex);
        const bool is_there = has(h, mark);
        (void) pthread_mutex_unlock(&h->mutex);
        return is_there;
}

rq_err history_tip_get(history *h, const history_mark *mark, history_tip *ret_tip) {
        RQ_CLEANUP(rq_freep) uint32_t *pages = NULL;
        uint32_t count = 0;
        (void) pthread_mutex_lock(&h->mutex);
        history_tip tip = { .version = history_version(h), .end = h->end };
        const uint32_t copied = h->copied;
        const bool is_there = has(h, mark);
        if (is_there) {
                const uint32_t saved = commit_at(h, 0)->frames;
                const bool is_later = mark->frames > h->earlier_frames + saved;
                pages = list_pages(h, is_later ? (uint32_t) (mark->frames - h->earlier_frames) : saved, &count);
        }
        (void) pthread_mutex_unlock(&h->mutex);
        if (pages == NULL)
                return is_there ? RQ_ENOMEM : RQ_ECANCELED;
        const rq_err r = frame_list_make(pages, count, copied, &tip.frames);
        if (r >= 0)
                *ret_tip = tip;
        return r;
}

bool history_next(history *h, uint64_t *place, uint64_t *ret_end) {
        size_t i = 0;
        (void) pthread_mutex_lock(&h->mutex);
        while (i < segment_count(h) && place_of(segment_at(h, i)->number, segment_at(h, i)->bytes) <= *place)
                i++;
        const bool found = i < segment_count(h) && *place >= h->begin;
        if (found) {
                const segment *s = segment_at(h, i);
                if (*place < place_of(s->number, 0))
                        *place = place_of(s->number, 0);
                *ret_end = place_of(s->number, s->bytes);
        }
        (void) pthread_mutex_unlock(&h->mutex);
        return found;
}

rq_err history_open_segment(const history *h, uint64_t place, int *ret_fd, bool *ret_compressed) {
        RQ_CLEANUP(rq_closep) int fd = open_segment(h, place >> HISTORY_OFFSET_BITS, O_RDONLY);
        compressed_facts facts;
        if (fd < 0)
                return errno == ENOENT ? RQ_ECANCELED : files_io_error(errno);
        const rq_err r = compressed_facts_get(h->files.io, fd, &facts);
        if (r < 0)
                return r;
        *ret_fd = RQ_TAKE(fd, -1);
        *ret_compressed = facts.is_compressed;
        return RQ_OK;
}

#include "changes/change_log.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "changes/change_segment.h"
#include "disk/free_room.h"
#include "log/log.h"

#define FOLDER_NAME "changes"
#define NEW_NAME    FOLDER_NAME "/" COMPRESSED_NEW_NAME

enum {
        SEGMENTS_OF_LIMIT = 16,               /* the limit is kept to within such a part of it */
        SEGMENTS_MAX      = 512,              /* about: each is an open file */
        SEGMENT_BYTES_MIN = 64 * 1024,
        SEGMENT_BYTES_MAX = 8 * 1024 * 1024,  /* small, since the last segment is not compressed */
        BYTES_MAX_DEFAULT = 1024 * 1024 * 1024,
};

#define NOT_WRITTEN  UINT64_MAX
#define ONLY_HISTORY UINT64_MAX

struct change_log {
        change_log_options options;
        uint64_t bytes_max, segment_bytes;
        int folder_fd;
        rq_uuid database_id;
        atomic_bool on;
        atomic_uint holders; /* beside its maker */

        pthread_mutex_t mutex;
        /* Under the mutex; only the writer changes them. */
        segment **segments;
        size_t count, capacity;
        uint64_t newest;   /* the last entry whose changes are published */
        uint64_t last_number;
        uint64_t followed_from; /* ONLY_HISTORY: programs may follow nothing */

        segment_io files;

        /* The writer's. */
        uint64_t newest_us; /* change_log_set_clock() */
        uint64_t tail;     /* of the last segment: behind the frames of the transaction at hand */
        uint64_t written;  /* so far its file goes, with what was taken back */
        rq_log_limit lost_log;
        rq_buf frames;     /* uint64_t: where these begin; NOT_WRITTEN: there was no room for more */
};

/* --- segments ------------------------------------------------------------------------ */

/* Under the mutex. */
static void release(segment *s) {
        if (--s->users == 0 && s->gone)
                segment_free(s);
}

/* Under the mutex. Readers that are in it go on. */
static void drop_segment(change_log *log, segment *s) {
        char name[SEGMENT_NAME_BYTES];
        change_segment_name(s->number, name);
        if (!log->options.unnamed && unlinkat(log->folder_fd, name, 0) < 0 && errno != ENOENT)
                (void) rq_log_error(rq_err_from_errno(errno), "Cannot delete " FOLDER_NAME "/%s", name);
        s->gone = true;
        s->users++;
        release(s);
}

static segment *last_segment(const change_log *log) { return log->count > 0 ? log->segments[log->count - 1] : NULL; }

/* Under the mutex. */
static rq_err add_segment(change_log *log, segment *s) {
        if (log->count == log->capacity) {
                const size_t capacity = log->capacity == 0 ? 32 : 2 * log->capacity;
                segment **segments = realloc(log->segments, capacity * sizeof *segments);
                if (segments == NULL)
                        return RQ_ENOMEM;
                log->segments = segments;
                log->capacity = capacity;
        }
        log->segments[log->count++] = s;
        return RQ_OK;
}

/* Makes a segment that begins behind this entry, and appends it. */
static rq_err new_segment(change_log *log, uint64_t after) {
        const files_io *io = log->options.io;
        char name[SEGMENT_NAME_BYTES];
        segment *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        *s = (segment) { .number = log->last_number + 1, .after = after, .after_us = log->newest_us,
                         .end = SEGMENT_HEAD, .unsynced = true };
        change_segment_name(s->number, name);
        s->fd = log->options.unnamed ? files_io_open_unnamed(io, log->options.store_fd)
                                     : io->open(io->context, log->folder_fd, name, O_RDWR | O_CREAT | O_TRUNC);
        rq_err r = s->fd < 0 ? files_io_error(errno) : segment_write_head(&log->files, s, &log->database_id);
        if (r >= 0 && !log->options.unnamed && io->sync_folder(io->context, log->folder_fd) < 0)
                r = files_io_error(errno);
        (void) pthread_mutex_lock(&log->mutex);
        if (r >= 0)
                r = add_segment(log, s);
        (void) pthread_mutex_unlock(&log->mutex);
        if (r < 0) {
                (void) unlinkat(log->folder_fd, name, 0);
                segment_free(s);
                return r;
        }
        log->last_number = s->number; /* only now: a start takes a number that is missing for lost changes */
        log->tail = log->written = SEGMENT_HEAD;
        return RQ_OK;
}

static void drop_all(change_log *log) {
        (void) pthread_mutex_lock(&log->mutex);
        for (size_t i = 0; i < log->count; i++)
                drop_segment(log, log->segments[i]);
        log->count = 0;
        (void) pthread_mutex_unlock(&log->mutex);
        if (!log->options.unnamed) /* the partial copy of one that is being compressed */
                (void) unlinkat(log->options.store_fd, NEW_NAME, 0);
        log->frames.size = 0;
}

/* --- opening --------------------------------------------------------------------------- */

static void set_limit(change_log *log, uint64_t bytes_max) {
        log->bytes_max = bytes_max;
        log->segment_bytes = bytes_max / SEGMENTS_OF_LIMIT;
        if (log->segment_bytes < SEGMENT_BYTES_MIN)
                log->segment_bytes = SEGMENT_BYTES_MIN;
        if (log->segment_bytes > SEGMENT_BYTES_MAX)
                log->segment_bytes = SEGMENT_BYTES_MAX;
        if (log->segment_bytes < bytes_max / SEGMENTS_MAX)
                log->segment_bytes = bytes_max / SEGMENTS_MAX;
}

void change_log_use(change_log *log, uint64_t from, uint64_t history_bytes_max) {
        const uint64_t followed_from = from != 0 ? from : ONLY_HISTORY, most = log->options.bytes_max;
        if (followed_from == log->followed_from)
                return;
        (void) pthread_mutex_lock(&log->mutex);
        log->followed_from = followed_from;
        set_limit(log, from == 0 && history_bytes_max < most ? history_bytes_max : most);
        (void) pthread_mutex_unlock(&log->mutex);
}

rq_err change_log_new(const change_log_options *options, change_log **ret_log) {
        change_log *log = calloc(1, sizeof *log);
        if (log == NULL)
                return RQ_ENOMEM;
        log->options = *options;
        log->files.io = options->io;
        if (options->bytes_max == 0)
                log->options.bytes_max = BYTES_MAX_DEFAULT;
        log->folder_fd = -1;
        log->lost_log = (rq_log_limit) { .interval_ms = 60000, .burst = 1 };
        set_limit(log, log->options.bytes_max);
        rq_assert(pthread_mutex_init(&log->mutex, NULL) == 0 &&
                  pthread_mutex_init(&log->files.cache_mutex, NULL) == 0);
        *ret_log = log;
        return RQ_OK;
}

change_log *change_log_hold(change_log *log) {
        (void) atomic_fetch_add(&log->holders, 1);
        return log;
}

change_log *change_log_free(change_log *log) {
        if (log == NULL || atomic_fetch_sub(&log->holders, 1) > 0)
                return NULL;
        for (size_t i = 0; i < log->count; i++)
                segment_free(log->segments[i]);
        free(log->segments);
        rq_buf_done(&log->frames);
        rq_closep(&log->folder_fd);
        compressed_cache_done(&log->files.cache);
        (void) pthread_mutex_destroy(&log->files.cache_mutex);
        (void) pthread_mutex_destroy(&log->mutex);
        free(log);
        return NULL;
}

bool change_log_is_on(const change_log *log) { return atomic_load_explicit(&log->on, memory_order_relaxed); }

/* at_start: recover() has just made all names in the store's directory durable. */
static rq_err open_folder(change_log *log, bool make, bool at_start) {
        const files_io *io = log->options.io;
        if (log->folder_fd >= 0 || log->options.unnamed)
                return RQ_OK;
        const bool is_new = make && mkdirat(log->options.store_fd, FOLDER_NAME, 0750) == 0;
        if (make && !is_new && errno != EEXIST)
                return files_io_error(errno);
        log->folder_fd = openat(log->options.store_fd, FOLDER_NAME, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (log->folder_fd < 0)
                return files_io_error(errno);
        const bool syncs = is_new || (make && !at_start);
        return syncs && io->sync_folder(io->context, log->options.store_fd) < 0 ? files_io_error(errno) : RQ_OK;
}

static int by_number(const void *a, const void *b) {
        const uint64_t x = (*(segment *const *) a)->number, y = (*(segment *const *) b)->number;
        return x < y ? -1 : x > y;
}

static DIR *list_folder(const change_log *log) {
        const int fd = openat(log->folder_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        DIR *dir = fd < 0 ? NULL : fdopendir(fd);
        if (dir == NULL && fd >= 0)
                (void) close(fd);
        return dir;
}

/* Opens all segments, and deletes what is none. */
static rq_err find_segments(change_log *log) {
        DIR *dir = list_folder(log);
        rq_err r = RQ_OK;
        if (dir == NULL)
                return RQ_EIO;
        for (const struct dirent *entry; r >= 0 && (entry = readdir(dir)) != NULL;) {
                if (entry->d_name[0] == '.')
                        continue;
                segment *s = segment_open(&log->files, log->folder_fd, entry->d_name, &log->database_id);
                if (s == NULL) {
                        (void) unlinkat(log->folder_fd, entry->d_name, 0);
                        continue;
                }
                if (s->number > log->last_number)
                        log->last_number = s->number;
                r = add_segment(log, s);
                if (r < 0)
                        segment_free(s);
        }
        (void) closedir(dir);
        (void) pthread_mutex_lock(&log->files.cache_mutex);
        compressed_cache_done(&log->files.cache); /* the number of a file that was deleted may be used again */
        (void) pthread_mutex_unlock(&log->files.cache_mutex);
        if (log->count > 0)
                qsort(log->segments, log->count, sizeof *log->segments, by_number);
        return r;
}

/* Drops the segments before one that is missing, and returns how far all were synced. */
static uint64_t drop_unconnected(change_log *log) {
        uint64_t synced = 0;
        size_t first = log->count;
        while (first > 0 &&
               (first == log->count || log->segments[first - 1]->number + 1 == log->segments[first]->number))
                first--;
        for (size_t i = 0; i < first; i++)
                drop_segment(log, log->segments[i]);
        log->count -= first;
        if (first > 0)
                memmove(log->segments, log->segments + first, log->count * sizeof *log->segments);
        for (size_t i = 0; i < log->count; i++)
                if (log->segments[i]->synced > synced)
                        synced = log->segments[i]->synced;
        return synced;
}

/* Cuts the last segment, as segment_cut(), and continues writing at its end. */
static rq_err cut(change_log *log, uint64_t index) {
        segment *s = last_segment(log);
        const rq_err r = segment_cut(&log->files, s, index);
        if (r >= 0)
                log->tail = log->written = s->end;
        return r;
}

rq_err change_log_open(change_log *log, const change_log_position *at, bool *ret_anew) {
        uint64_t synced = 0;
        *ret_anew = false;
        log->database_id = at->database_id;
        rq_err r = open_folder(log, true, true);
        if (r >= 0)
                r = find_segments(log);
        if (r < 0)
                return r;
        if (log->count > 0)
                synced = drop_unconnected(log);
        while (log->count > 0 && last_segment(log)->after > at->index)
                drop_segment(log, log->segments[--log->count]);
        /* A compressed segment is the last one only if those after it are lost, as a power cut does to one that was
         * never synced. Nothing is missing if the store goes on from the entry of the last sync. */
        const bool ends_compressed = log->count > 0 && last_segment(log)->compressed_bytes > 0;
        if (log->count == 0 || (ends_compressed && synced != at->index) ||
            (synced < at->durable_index && last_segment(log)->after < at->durable_index)) {
                *ret_anew = true;
                return change_log_begin(log, &at->database_id, at->index);
        }
        r = ends_compressed ? new_segment(log, at->index) : cut(log, at->index);
        if (r == RQ_ECORRUPT || r == RQ_EIO || (ends_compressed && r == RQ_ENOSPC)) {
                *ret_anew = true;
                return change_log_begin(log, &at->database_id, at->index);
        }
        if (r < 0)
                return r;
        log->newest = at->index;
        atomic_store(&log->on, true);
        return RQ_OK;
}

/* Opens the segments from the last one back to the one with this entry. The very last may not have its header yet. */
static rq_err find_last_segments(change_log *log, uint64_t from_index) {
        DIR *dir = list_folder(log);
        if (dir == NULL)
                return files_io_error(errno);
        for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
                const uint64_t number = strtoull(entry->d_name, NULL, 16);
                if (entry->d_name[0] == '0' && number > log->last_number)
                        log->last_number = number;
        }
        (void) closedir(dir);
        for (uint64_t n = log->last_number; n > 0 && (log->count == 0 || last_segment(log)->after >= from_index); n--) {
                char name[SEGMENT_NAME_BYTES];
                change_segment_name(n, name);
                errno = 0;
                segment *s = segment_open(&log->files, log->folder_fd, name, &log->database_id);
                if (s == NULL && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
                        return errno == ENOMEM ? RQ_ENOMEM : RQ_EMFILE;
                if (s == NULL && n < log->last_number)
                        break;
                if (s != NULL && add_segment(log, s) < 0) {
                        segment_free(s);
                        return RQ_ENOMEM;
                }
        }
        if (log->count == 0)
                return RQ_ENOENT;
        qsort(log->segments, log->count, sizeof *log->segments, by_number);
        return RQ_OK;
}

/* Ends the last segment after its synced entries. A load that swaps the file is synced before it is published, so its
 * frame follows the synced end. */
static rq_err end_at_synced(change_log *log, uint64_t last_index) {
        segment *s = last_segment(log);
        uint8_t head[FRAME_HEAD];
        uint64_t end = s->synced_end > SEGMENT_HEAD ? s->synced_end : SEGMENT_HEAD;
        frame f;
        rq_err r;
        if ((s->synced < last_index && s->after < last_index) || s->end < s->synced_end)
                return RQ_ENOENT;
        while ((r = segment_read_head(&log->files, s, end, s->end, head, &f)) == RQ_OK && s->synced != 0 &&
               f.span.last == s->synced)
                end += FRAME_HEAD + f.bytes;
        s->end = end;
        return r == RQ_EAGAIN ? RQ_OK : r;
}

rq_err change_log_view(const change_log_options *options, const rq_uuid *database_id, uint64_t from_index,
                       uint64_t last_index, change_log **ret_log) {
        change_log *log;
        rq_err r = change_log_new(options, &log);
        if (r < 0)
                return r;
        log->database_id = *database_id;
        r = open_folder(log, false, false);
        if (r >= 0)
                r = find_last_segments(log, from_index);
        if (r >= 0)
                r = end_at_synced(log, last_index);
        if (r < 0) {
                (void) change_log_free(log);
                return r;
        }
        log->newest = last_index;
        atomic_store(&log->on, true);
        *ret_log = log;
        return RQ_OK;
}

rq_err change_log_begin(change_log *log, const rq_uuid *database_id, uint64_t after) {
        log->database_id = *database_id;
        rq_err r = open_folder(log, true, false);
        if (r < 0)
                return r;
        drop_all(log);
        (void) pthread_mutex_lock(&log->mutex);
        log->newest = after;
        (void) pthread_mutex_unlock(&log->mutex);
        atomic_store(&log->on, true);
        return new_segment(log, after);
}

void change_log_end(change_log *log) {
        atomic_store(&log->on, false);
        if (log->count == 0 && (open_folder(log, false, false) < 0 || find_segments(log) < 0))
                return;
        drop_all(log);
        rq_closep(&log->folder_fd);
        (void) unlinkat(log->options.store_fd, FOLDER_NAME, AT_REMOVEDIR);
}

/* --- writing --------------------------------------------------------------------------- */

static uint64_t frame_at(const change_log *log, size_t number) {
        uint64_t offset;
        memcpy(&offset, log->frames.data + number * sizeof offset, sizeof offset);
        return offset;
}

bool change_log_is_too_large(const change_log *log) {
        const size_t count = change_log_frames(log);
        return count > 0 && frame_at(log, count - 1) == NOT_WRITTEN;
}

static rq_err write_frame(change_log *log, rq_bytes piece, const change_span *span) {
        if (log->count == 0 || (log->frames.size == 0 && log->tail >= log->segment_bytes)) {
                rq_err r = change_log_settle(log);
                if (r >= 0)
                        r = new_segment(log, log->newest);
                if (r < 0)
                        return r;
        }
        rq_err r = rq_buf_append(&log->frames, &log->tail, sizeof log->tail);
        if (r < 0)
                return r;
        const uint64_t end = log->tail + FRAME_HEAD + piece.size;
        if (end > log->written)
                log->written = end;
        r = segment_write_frame(&log->files, last_segment(log), log->tail, piece, span);
        if (r < 0) {
                log->frames.size -= sizeof log->tail;
                return r;
        }
        log->tail = end;
        return RQ_OK;
}

static bool disk_has_room(const change_log *log, size_t more) {
        return log->options.unnamed ? free_room_lets_branch_grow(log->options.store_fd, log->tail, more)
                                    : free_room_for_history(log->options.store_fd) > 0;
}

rq_err change_log_append(change_log *log, rq_bytes piece, const change_span *span) {
        static const uint64_t none = NOT_WRITTEN;
        const bool may_lose = log->followed_from == ONLY_HISTORY;
        const bool has_room = log->frames.size == 0 || (!change_log_is_too_large(log) && log->tail <= log->bytes_max &&
                                                        (!may_lose || disk_has_room(log, piece.size)));
        const rq_err r = has_room ? write_frame(log, piece, span) : RQ_OK;
        const bool loses = r < 0 && may_lose && (r != RQ_ENOSPC || !free_room_is_lent(log->options.store_fd));
        return !has_room || loses ? rq_buf_append(&log->frames, &none, sizeof none) : r;
}

rq_err change_log_settle(change_log *log) {
        const files_io *io = log->options.io;
        if (log->count == 0 || log->written <= log->tail)
                return RQ_OK;
        if (io->truncate(io->context, last_segment(log)->fd, (off_t) log->tail) < 0)
                return files_io_error(errno);
        log->written = log->tail;
        return RQ_OK;
}

size_t change_log_frames(const change_log *log) { return log->frames.size / sizeof(uint64_t); }

rq_err change_log_take_back(change_log *log, size_t number, rq_buf *ret_piece, change_span *ret_span) {
        const segment *s = last_segment(log);
        uint8_t head[FRAME_HEAD];
        size_t size;
        frame f;
        rq_assert(number < change_log_frames(log));
        const uint64_t offset = frame_at(log, number);
        ret_piece->size = 0;
        if (offset == NOT_WRITTEN) { /* what was in it stays, at least in part, and is lost */
                log->frames.size = (number + 1) * sizeof offset;
                return RQ_OK;
        }
        rq_err r = segment_read_head(&log->files, s, offset, log->tail, head, &f);
        if (r >= 0)
                r = rq_buf_reserve(ret_piece, (size_t) f.bytes);
        if (r >= 0)
                r = files_io_read_at(log->options.io, s->fd, ret_piece->data, (size_t) f.bytes, offset + FRAME_HEAD,
                                     &size);
        if (r < 0)
                return r == RQ_EAGAIN ? RQ_EIO : r;
        ret_piece->size = size;
        *ret_span = f.span;
        log->frames.size = number * sizeof offset;
        log->tail = offset;
        return size == f.bytes ? RQ_OK : RQ_EIO;
}

void change_log_abandon(change_log *log) {
        const segment *s = last_segment(log);
        log->frames.size = 0;
        if (s != NULL)
                log->tail = s->end;
}

/* Under the mutex. */
static uint64_t bytes_of_all(const change_log *log) {
        uint64_t bytes = 0;
        for (size_t i = 0; i < log->count; i++)
                bytes += log->segments[i]->end;
        return bytes;
}

void change_log_publish(change_log *log, uint64_t index) {
        if (change_log_is_too_large(log)) {
                uint32_t suppressed;
                const bool followed = log->followed_from != ONLY_HISTORY,
                           tells = followed || rq_log_allowed(&log->lost_log, &suppressed);
                if (tells && !log->options.unnamed)
                        rq_log_warning("The write at index %" PRIu64 " changed more rows than %s", index,
                                       followed ? "-changes-limit has room for: who reads changes must read the tables "
                                                  "anew"
                                                : "the history has room for: nothing up to it can be taken back");
                rq_err r = change_log_begin(log, &log->database_id, index);
                if (r < 0 && tells)
                        (void) rq_log_error(r, "Cannot keep changes any more");
                return;
        }
        (void) pthread_mutex_lock(&log->mutex);
        segment *s = last_segment(log);
        if (s != NULL && s->end != log->tail) {
                s->unsynced = true;
                s->end = log->tail;
        }
        log->newest = index;
        size_t gone = 0;
        if (log->frames.size > 0)
                for (uint64_t all = bytes_of_all(log); gone + 1 < log->count && all > log->bytes_max; gone++)
                        all -= log->segments[gone]->end;
        for (size_t i = 0; i < gone; i++)
                drop_segment(log, log->segments[i]);
        if (gone > 0)
                memmove(log->segments, log->segments + gone, (log->count - gone) * sizeof *log->segments);
        log->count -= gone;
        (void) pthread_mutex_unlock(&log->mutex);
        /* A large segment is ended now, so that it can be compressed even if no further change comes. */
        if (RQ_TAKE(log->frames.size, 0) > 0 && !log->options.unnamed && log->tail >= log->segment_bytes &&
            log->tail >= SEGMENT_BYTES_MAX && change_log_settle(log) >= 0)
                (void) new_segment(log, index);
}

rq_err change_log_sync(change_log *log, uint64_t index) {
        const files_io *io = log->options.io;
        rq_err r = RQ_OK;
        (void) pthread_mutex_lock(&log->mutex);
        /* The last one is synced in any case: it says how far all are. */
        for (size_t i = 0; r >= 0 && i < log->count; i++) {
                segment *s = log->segments[i];
                const bool last = i + 1 == log->count;
                if (!s->unsynced && !last)
                        continue;
                const uint64_t oldest = log->segments[0]->number;
                const uint64_t end = s->end;
                const bool unsynced = s->unsynced;
                s->users++;
                s->unsynced = false;
                (void) pthread_mutex_unlock(&log->mutex);
                if (unsynced && io->sync(io->context, s->fd) < 0)
                        r = files_io_error(errno);
                /* Only then, or a power cut could leave the words without the changes that they speak of. */
                if (r >= 0 && last)
                        r = segment_mark_synced(&log->files, s, index, end);
                (void) pthread_mutex_lock(&log->mutex);
                s->unsynced |= r < 0;
                release(s);
                if (log->count > 0 && log->segments[0]->number != oldest) /* the places of the others have changed */
                        i = SIZE_MAX;
        }
        (void) pthread_mutex_unlock(&log->mutex);
        return r;
}

/* --- compressing ------------------------------------------------------------------------ */

typedef struct compression {
        change_log *log;
        segment *segment;
        const compress_control *control;
} compression;

/* The newest segment below that number that no start will cut, which the caller releases. NULL: there is none. */
static segment *take_plain(change_log *log, uint64_t below, uint64_t durable_index) {
        segment *found = NULL;
        (void) pthread_mutex_lock(&log->mutex);
        for (size_t i = log->count; i > 1 && found == NULL; i--) {
                segment *s = log->segments[i - 2];
                if (s->number < below && s->compressed_bytes == 0 && !s->stays_plain &&
                    log->segments[i - 1]->after <= durable_index)
                        found = s;
        }
        if (found != NULL)
                found->users++;
        (void) pthread_mutex_unlock(&log->mutex);
        return found;
}

/* No copy of a deleted segment may stay on the disk. */
static bool is_still_wanted(void *arg) {
        const compression *c = arg;
        if (!c->control->proceed(c->control->arg))
                return false;
        (void) pthread_mutex_lock(&c->log->mutex);
        const bool gone = c->segment->gone;
        (void) pthread_mutex_unlock(&c->log->mutex);
        return !gone;
}

/* Puts the compressed file in the segment's place. *fd: that file; afterwards the plain one, so that its blocks are not
 * freed under the mutex. RQ_EAGAIN: somebody is reading or syncing the segment. */
static rq_err replace_file(change_log *log, segment *s, int *fd, uint64_t disk_bytes, uint64_t first_us) {
        const files_io *io = log->options.io;
        char name[sizeof FOLDER_NAME + SEGMENT_NAME_BYTES] = FOLDER_NAME "/";
        change_segment_name(s->number, name + sizeof FOLDER_NAME);
        (void) pthread_mutex_lock(&log->mutex);
        rq_err r = s->gone ? RQ_ECANCELED : s->users > 1 ? RQ_EAGAIN : RQ_OK;
        if (r >= 0 && io->rename(io->context, log->options.store_fd, NEW_NAME, name) < 0)
                r = files_io_error(errno);
        if (r >= 0) {
                const int plain_fd = s->fd;
                s->fd = *fd;
                *fd = plain_fd;
                s->compressed_bytes = disk_bytes;
                s->first_us = first_us;
        }
        (void) pthread_mutex_unlock(&log->mutex);
        return r;
}

/* The directory is not synced: either file will do after a power cut. */
static rq_err compress_segment(change_log *log, segment *s, const compress_control *control) {
        enum { READER_POLL_US = 1000 };
        compression c = { .log = log, .segment = s, .control = control };
        RQ_CLEANUP(rq_closep) int fd = -1;
        const uint64_t first_us = segment_clock(&log->files, s);
        uint64_t disk_bytes;
        rq_err r = compressed_write(log->options.io, s->fd, s->end, log->options.store_fd, NEW_NAME,
                                    &(compress_control) { is_still_wanted, &c }, &fd, &disk_bytes);
        if (r < 0)
                return r;
        while ((r = replace_file(log, s, &fd, disk_bytes, first_us)) == RQ_EAGAIN && is_still_wanted(&c))
                (void) usleep(READER_POLL_US);
        if (r < 0)
                (void) unlinkat(log->options.store_fd, NEW_NAME, 0);
        return r == RQ_EAGAIN ? RQ_ECANCELED : r;
}

rq_err change_log_compress(change_log *log, uint64_t durable_index, uint64_t before_us,
                           const compress_control *control) {
        rq_err r = RQ_ENOENT;
        uint64_t below = log->options.unnamed ? 0 : UINT64_MAX;
        /* After RQ_ENOSPC a smaller one may fit, and make space. */
        for (segment *s; (r == RQ_ENOENT || r == RQ_ENOSPC) && (s = take_plain(log, below, durable_index)) != NULL;) {
                below = s->number;
                r = compressed_is_cold(s->fd, before_us) ? compress_segment(log, s, control) : RQ_ENOENT;
                (void) pthread_mutex_lock(&log->mutex);
                s->stays_plain = r == RQ_EIO;
                release(s);
                (void) pthread_mutex_unlock(&log->mutex);
        }
        return r;
}

/* --- reading ---------------------------------------------------------------------------- */

change_log_span change_log_span_get(change_log *log) {
        (void) pthread_mutex_lock(&log->mutex);
        const change_log_span span = {
                .on = change_log_is_on(log) && log->count > 0,
                .oldest = log->count > 0 ? log->segments[0]->after + 1 : 0,
                .newest = log->newest, .bytes = bytes_of_all(log),
                .bytes_max = log->bytes_max,
        };
        (void) pthread_mutex_unlock(&log->mutex);
        return span;
}

change_log_span change_log_followed_get(change_log *log) {
        change_log_span span = change_log_span_get(log);
        (void) pthread_mutex_lock(&log->mutex);
        if (log->followed_from == ONLY_HISTORY)
                span = (change_log_span) { .newest = span.newest };
        else if (span.on && span.oldest <= log->followed_from)
                span.oldest = log->followed_from + 1;
        (void) pthread_mutex_unlock(&log->mutex);
        return span;
}

/* The date of a file may be too early, and the clock of an entry only too late. A segment that is dated in the future
 * is at least as old as the next one. */
static bool is_oldest_written_before(change_log *log, uint64_t before_us) {
        const uint64_t now_us = rq_clock_wall_us();
        uint64_t us = UINT64_MAX;
        (void) pthread_mutex_lock(&log->mutex);
        for (size_t i = 0; i < log->count && us > now_us; i++) {
                const uint64_t written_us = segment_written_us(log->segments[i]),
                               first_us = segment_clock(&log->files, log->segments[i]);
                if (written_us > 0 && (i == 0 || first_us > 0))
                        us = written_us > first_us ? written_us : first_us;
        }
        (void) pthread_mutex_unlock(&log->mutex);
        return us <= before_us;
}

change_log_space change_log_space_get(change_log *log) {
        change_log_space space = {0};
        const segment *newest = NULL;
        (void) pthread_mutex_lock(&log->mutex);
        for (size_t i = 0; i < log->count; i++) {
                const segment *s = log->segments[i];
                space.disk_bytes += s->compressed_bytes ?: s->end;
                newest = s->end > SEGMENT_HEAD ? s : newest;
        }
        if (newest != NULL) {
                space.first_written_us = segment_written_us(log->segments[0]);
                space.last_written_us = segment_written_us(newest);
        }
        (void) pthread_mutex_unlock(&log->mutex);
        return space;
}

static void drop_first(change_log *log) {
        (void) pthread_mutex_lock(&log->mutex);
        drop_segment(log, log->segments[0]);
        memmove(log->segments, log->segments + 1, --log->count * sizeof *log->segments);
        (void) pthread_mutex_unlock(&log->mutex);
}

void change_log_shrink(change_log *log, uint64_t disk_bytes) {
        while (change_log_space_get(log).disk_bytes > disk_bytes) {
                if (log->count == 1 && (last_segment(log)->end == SEGMENT_HEAD || change_log_settle(log) < 0 ||
                                        new_segment(log, log->newest) < 0))
                        return;
                drop_first(log);
        }
}

void change_log_limit(change_log *log, uint64_t bytes_max) {
        (void) pthread_mutex_lock(&log->mutex);
        set_limit(log, bytes_max < log->options.bytes_max ? bytes_max : log->options.bytes_max);
        (void) pthread_mutex_unlock(&log->mutex);
        change_log_shrink(log, log->bytes_max);
}

void change_log_trim(change_log *log, uint64_t before_us, uint64_t end_us) {
        const uint64_t first_us = log->count > 0 ? segment_clock(&log->files, last_segment(log)) : 0;
        const bool was_set_back = log->newest_us > CHANGE_LOG_NO_PAST && first_us > log->newest_us;
        if (first_us > 0 && (first_us < end_us || was_set_back) && change_log_settle(log) >= 0)
                (void) new_segment(log, log->newest);
        while (log->count > 1 &&
               (is_oldest_written_before(log, before_us) || free_room_for_history(log->options.store_fd) == 0))
                drop_first(log);
}

void change_log_set_clock(change_log *log, uint64_t clock_us) { log->newest_us = clock_us; }

uint64_t change_log_complete_after(change_log *log) {
        (void) pthread_mutex_lock(&log->mutex);
        const segment *oldest = log->count > 0 ? log->segments[0] : NULL;
        const uint64_t clock_us = oldest == NULL          ? 0
                                  : oldest->after_us != 0 ? oldest->after_us
                                                          : segment_clock(&log->files, oldest);
        (void) pthread_mutex_unlock(&log->mutex);
        return clock_us;
}

uint64_t change_log_since(change_log *log, uint64_t clock_us) {
        (void) pthread_mutex_lock(&log->mutex);
        size_t i = log->count;
        while (i > 1) {
                const uint64_t first_us = segment_clock(&log->files, log->segments[i - 1]);
                if (first_us > 0 && first_us < clock_us)
                        break;
                i--;
        }
        const uint64_t index = i > 0 ? log->segments[i - 1]->after + 1 : 0;
        (void) pthread_mutex_unlock(&log->mutex);
        return index;
}

/* The segment to read in, which the caller releases. NULL: the entry is gone. */
static segment *find_segment(change_log *log, uint64_t from_index, change_place *place, uint64_t *ret_end,
                             bool *ret_last) {
        segment *found = NULL;
        (void) pthread_mutex_lock(&log->mutex);
        size_t i = log->count;
        if (i > 0 && change_log_is_on(log) && from_index > log->segments[0]->after) {
                while (place->segment != 0 && i > 0 && log->segments[i - 1]->number != place->segment)
                        i--;
                if (place->segment == 0 || i == 0) {
                        for (i = log->count; log->segments[i - 1]->after >= from_index;)
                                i--;
                        *place = (change_place) { .segment = log->segments[i - 1]->number, .offset = SEGMENT_HEAD };
                }
                found = log->segments[i - 1];
                found->users++;
                *ret_end = found->end;
                *ret_last = i == log->count;
        }
        (void) pthread_mutex_unlock(&log->mutex);
        return found;
}

rq_err change_log_read(change_log *log, uint64_t from_index, change_place *place, change_place *ret_next,
                       rq_buf *piece, change_span *ret_span) {
        for (;;) {
                uint8_t head[FRAME_HEAD];
                uint64_t end = 0;
                bool last = false;
                frame f = {0};
                segment *s = find_segment(log, from_index, place, &end, &last);
                if (s == NULL)
                        return RQ_ENOENT;
                rq_err r = segment_read_head(&log->files, s, place->offset, end, head, &f);
                if (r == RQ_OK && f.span.last < from_index)
                        r = segment_seek(&log->files, s, from_index, end, &place->offset, head, &f);
                if (r == RQ_OK)
                        r = segment_read_piece(&log->files, s, place->offset, head, &f, piece);
                if (r == RQ_OK)
                        *ret_span = f.span;
                const uint64_t number = s->number;
                (void) pthread_mutex_lock(&log->mutex);
                release(s);
                (void) pthread_mutex_unlock(&log->mutex);
                *ret_next = (change_place) { .segment = number, .offset = place->offset + FRAME_HEAD + f.bytes };
                if (r != RQ_EAGAIN || last)
                        return r;
                *place = (change_place) { .segment = number + 1, .offset = SEGMENT_HEAD };
        }
}

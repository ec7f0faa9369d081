#include "io/log_spare.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "io/log_segment.h"

#define SPARE_PREFIX "spare-"

enum {
        READY_MAX   = 16, /* recycled files that are kept while the log is written */
        MADE_AHEAD  = 1,
        MADE_AHEAD_HURRIED = 4,
        HURRY_MS    = 1000,      /* two files taken within that time: a load, or many writers */
        RETRY_MS    = 250,
        REST_MS     = 10 * 1000, /* all but what is made ahead go when none was taken for so long */
        YIELD_MS    = 1500,      /* long enough for the store to retry its writes and its catalog */
        FILL_BYTES  = 256 * 1024,
        FILL_PAUSE_US = 1000,
};

struct log_spare {
        const log_io *io;
        int dir_fd;
        uint64_t segment_bytes;
        pthread_t thread;
        bool has_thread;
        pthread_mutex_t mutex;
        pthread_cond_t work, ready;
        /* Under the mutex: */
        uint64_t serials[READY_MAX];
        uint32_t ready_count;
        uint64_t next_serial;
        uint64_t taken_us; /* when the last one was taken; 0: none was */
        bool hurried;
        bool yields;       /* the store lacks space */
        uint64_t freed_us; /* when files were last deleted for it; 0: never */
        bool any_used;     /* one of them may have been a segment */
        rq_err trouble;   /* of the last attempt: RQ_OK, RQ_ENOSPC, RQ_EIO */
        bool stop;
        uint32_t waiting; /* in log_spare_take() */
};

static char *spare_name(uint64_t serial, char name[static SPARE_NAME_BYTES]) {
        (void) snprintf(name, SPARE_NAME_BYTES, SPARE_PREFIX "%010llu", (unsigned long long) (serial % 10000000000u));
        return name;
}

bool log_spare_is_name(const char *name) { return strncmp(name, SPARE_PREFIX, strlen(SPARE_PREFIX)) == 0; }

static struct timespec deadline_after(uint32_t ms) {
        return rq_clock_wait_time(rq_clock_mono_us() + (uint64_t) ms * 1000);
}

/* Pauses between two pieces of a file. False: the thread is to stop. */
static bool pause_between(log_spare *s) {
        (void) pthread_mutex_lock(&s->mutex);
        bool stop = s->stop, hurry = s->waiting > 0 || !s->has_thread;
        (void) pthread_mutex_unlock(&s->mutex);
        if (!stop && !hurry)
                (void) nanosleep(&(struct timespec) { .tv_nsec = FILL_PAUSE_US * 1000L }, NULL);
        return !stop;
}

static rq_err fill(log_spare *s, int fd) {
        static const uint8_t zeros[FILL_BYTES];
        if (s->io->fallocate(s->io->arg, fd, (off_t) s->segment_bytes) != 0)
                return log_io_is_full(errno) ? RQ_ENOSPC : rq_err_from_errno(errno);
        for (uint64_t at = 0; at < s->segment_bytes; at += FILL_BYTES) {
                uint64_t left = s->segment_bytes - at;
                rq_err r = log_io_write(s->io, fd, zeros, left < FILL_BYTES ? (size_t) left : FILL_BYTES, at);
                if (r < 0)
                        return r;
                /* The file is filled in small pieces, with pauses while nobody waits for it.
                 * Otherwise the log's own fdatasync would stand behind all these bytes. */
                if (s->io->fdatasync(s->io->arg, fd) != 0)
                        return log_io_is_full(errno) ? RQ_ENOSPC : RQ_EIO;
                if (!pause_between(s))
                        return RQ_ECANCELED;
        }
        return s->io->fsync(s->io->arg, fd) == 0 ? RQ_OK : RQ_EIO;
}

/* Makes a spare file. One whose name has no ".tmp" is whole. */
static rq_err make(log_spare *s, uint64_t serial) {
        char name[SPARE_NAME_BYTES], temporary[SPARE_NAME_BYTES + 4];
        (void) snprintf(temporary, sizeof temporary, "%s.tmp", spare_name(serial, name));
        RQ_CLEANUP(rq_closep) int fd = s->io->open(s->io->arg, s->dir_fd, temporary, O_RDWR | O_CREAT | O_TRUNC);
        if (fd < 0)
                return log_io_is_full(errno) ? RQ_ENOSPC : rq_err_from_errno(errno);
        rq_err r = fill(s, fd);
        if (r >= 0 &&
            (s->io->rename(s->io->arg, s->dir_fd, temporary, name) != 0 || s->io->fsync(s->io->arg, s->dir_fd) != 0))
                r = RQ_EIO;
        if (r < 0)
                (void) s->io->unlink(s->io->arg, s->dir_fd, temporary);
        return r;
}

/* Makes a spare file before it is needed. Called under the mutex, which it gives up meanwhile. */
static rq_err make_ahead(log_spare *s) {
        uint64_t serial = s->next_serial++;
        (void) pthread_mutex_unlock(&s->mutex);
        rq_err r = make(s, serial);
        (void) pthread_mutex_lock(&s->mutex);
        s->trouble = r;
        const bool kept = r >= 0 && s->ready_count < READY_MAX;
        if (kept)
                s->serials[s->ready_count++] = serial;
        (void) pthread_cond_broadcast(&s->ready);
        if (r >= 0 && !kept) { /* recycled files have taken the last place meanwhile */
                char name[SPARE_NAME_BYTES];
                (void) pthread_mutex_unlock(&s->mutex);
                (void) s->io->unlink(s->io->arg, s->dir_fd, spare_name(serial, name));
                (void) pthread_mutex_lock(&s->mutex);
        }
        return r;
}

/* Called under the mutex, which it releases meanwhile. */
static void delete_surplus(log_spare *s) {
        s->hurried = false;
        while (!s->stop && s->ready_count > MADE_AHEAD) {
                char name[SPARE_NAME_BYTES];
                const uint64_t serial = s->serials[--s->ready_count];
                (void) pthread_mutex_unlock(&s->mutex);
                (void) s->io->unlink(s->io->arg, s->dir_fd, spare_name(serial, name));
                (void) pthread_mutex_lock(&s->mutex);
        }
}

static bool has_freed_within(const log_spare *s, uint64_t ms) {
        return s->freed_us != 0 && rq_clock_mono_us() - s->freed_us < ms * 1000;
}

/* Frees space, or waits for the store to use it. The wait is limited, because the store may need a later entry, such
 * as a purge. False: there is nothing to do for the store. */
static bool yield_to_store(log_spare *s) {
        if (s->ready_count > MADE_AHEAD) {
                delete_surplus(s);
                s->freed_us = rq_clock_mono_us();
                return true;
        }
        if (!has_freed_within(s, YIELD_MS))
                return false;
        if (s->ready_count == 0)
                s->trouble = RQ_ENOSPC; /* so that a waiting writer continues to drop segments */
        const struct timespec until = deadline_after(RETRY_MS);
        (void) pthread_cond_timedwait(&s->work, &s->mutex, &until);
        return true;
}

/* Waits for work. If there is none for a while, the files go that a busy time has left beyond what is
 * made ahead: a node at rest takes little of the disk. Called under the mutex, which it gives up
 * meanwhile. */
static void rest(log_spare *s) {
        if (s->ready_count <= MADE_AHEAD) {
                (void) pthread_cond_wait(&s->work, &s->mutex);
                return;
        }
        const struct timespec until = deadline_after(REST_MS);
        if (pthread_cond_timedwait(&s->work, &s->mutex, &until) != 0)
                delete_surplus(s);
}

static void *run(void *arg) {
        log_spare *s = arg;
        (void) pthread_mutex_lock(&s->mutex);
        while (!s->stop) {
                if (s->yields && yield_to_store(s))
                        continue;
                const bool hurries = s->hurried && !s->yields && !has_freed_within(s, REST_MS);
                if (s->ready_count >= (hurries ? MADE_AHEAD_HURRIED : MADE_AHEAD)) {
                        s->trouble = RQ_OK;
                        rest(s);
                        continue;
                }
                if (make_ahead(s) < 0 && !s->stop) {
                        if (rq_clock_mono_us() - s->taken_us >= REST_MS * UINT64_C(1000))
                                s->hurried = false; /* on a full disk, too: those that are ready are enough then */
                        const struct timespec until = deadline_after(RETRY_MS);
                        (void) pthread_cond_timedwait(&s->work, &s->mutex, &until);
                }
        }
        (void) pthread_mutex_unlock(&s->mutex);
        return NULL;
}

rq_err log_spare_make(log_spare *s) {
        rq_err r = RQ_OK;
        (void) pthread_mutex_lock(&s->mutex);
        if (s->ready_count < MADE_AHEAD)
                r = make_ahead(s);
        else
                s->trouble = RQ_OK;
        (void) pthread_mutex_unlock(&s->mutex);
        return r;
}

/* Whether a spare file has the size of a segment. A file from another configuration may be too
 * small, or larger than is said of it. */
static bool has_right_size(const log_spare *s, const char *name) {
        uint8_t byte;
        RQ_CLEANUP(rq_closep) int fd = s->io->open(s->io->arg, s->dir_fd, name, O_RDWR);
        return fd >= 0 && s->io->pread(s->io->arg, fd, &byte, 1, (off_t) s->segment_bytes - 1) == 1 &&
               s->io->pread(s->io->arg, fd, &byte, 1, (off_t) s->segment_bytes) == 0;
}

static void adopt_one(void *arg, const char *name) {
        log_spare *s = arg;
        char *end = NULL;
        size_t size = strlen(name);
        bool half_made = size > 4 && strcmp(name + size - 4, ".tmp") == 0;
        if (!log_spare_is_name(name) && !half_made)
                return;
        unsigned long long serial = half_made ? 0 : strtoull(name + strlen(SPARE_PREFIX), &end, 10);
        if (half_made || *end != '\0' || s->ready_count == READY_MAX || !has_right_size(s, name)) {
                (void) s->io->unlink(s->io->arg, s->dir_fd, name);
                return;
        }
        s->serials[s->ready_count++] = serial;
        s->any_used = true;
        if (serial >= s->next_serial)
                s->next_serial = serial + 1;
}

rq_err log_spare_new(const log_io *io, int dir_fd, uint64_t segment_bytes, log_spare **ret_spare) {
        log_spare *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        *s = (log_spare) { .io = io, .dir_fd = dir_fd, .segment_bytes = segment_bytes };
        pthread_condattr_t monotonic;
        (void) pthread_condattr_init(&monotonic);
        (void) pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
        (void) pthread_mutex_init(&s->mutex, NULL);
        (void) pthread_cond_init(&s->work, &monotonic);
        (void) pthread_cond_init(&s->ready, &monotonic);
        (void) pthread_condattr_destroy(&monotonic);

        if (io->list(io->arg, dir_fd, adopt_one, s) != 0) {
                rq_err r = rq_err_from_errno(errno);
                (void) log_spare_free(s);
                return r;
        }
        *ret_spare = s;
        return RQ_OK;
}

rq_err log_spare_start(log_spare *s) {
        s->has_thread = true; /* first, because the thread reads it */
        if (pthread_create(&s->thread, NULL, run, s) == 0)
                return RQ_OK;
        s->has_thread = false;
        return RQ_ENOMEM;
}

log_spare *log_spare_free(log_spare *s) {
        if (s == NULL)
                return NULL;
        if (s->has_thread) {
                (void) pthread_mutex_lock(&s->mutex);
                s->stop = true;
                (void) pthread_cond_broadcast(&s->work);
                (void) pthread_mutex_unlock(&s->mutex);
                (void) pthread_join(s->thread, NULL);
        }
        (void) pthread_cond_destroy(&s->work);
        (void) pthread_cond_destroy(&s->ready);
        (void) pthread_mutex_destroy(&s->mutex);
        free(s);
        return NULL;
}

rq_err log_spare_take(log_spare *s, uint32_t wait_ms, char ret_name[static SPARE_NAME_BYTES]) {
        rq_err r = RQ_OK;
        const struct timespec until = deadline_after(wait_ms);
        (void) pthread_mutex_lock(&s->mutex);
        s->waiting++;
        while (s->ready_count == 0 && r == RQ_OK)
                if (!s->has_thread || pthread_cond_timedwait(&s->ready, &s->mutex, &until) != 0)
                        r = s->trouble == RQ_OK ? RQ_EAGAIN : s->trouble;
        s->waiting--;
        if (s->ready_count > 0) {
                const uint64_t now_us = rq_clock_mono_us();
                s->hurried = s->taken_us != 0 && now_us - s->taken_us < HURRY_MS * 1000;
                s->taken_us = now_us;
                (void) spare_name(s->serials[--s->ready_count], ret_name);
                (void) pthread_cond_signal(&s->work);
                r = RQ_OK;
        }
        (void) pthread_mutex_unlock(&s->mutex);
        return r;
}

rq_err log_spare_recycle(log_spare *s, const char *name, uint64_t file_bytes) {
        char spare[SPARE_NAME_BYTES];
        (void) pthread_mutex_lock(&s->mutex);
        bool keep = s->ready_count < READY_MAX && file_bytes == s->segment_bytes;
        uint64_t serial = s->next_serial++;
        (void) pthread_mutex_unlock(&s->mutex);

        int failed = keep ? s->io->rename(s->io->arg, s->dir_fd, name, spare_name(serial, spare))
                          : s->io->unlink(s->io->arg, s->dir_fd, name);
        if (failed != 0 || s->io->fsync(s->io->arg, s->dir_fd) != 0)
                return RQ_EIO;
        (void) pthread_mutex_lock(&s->mutex);
        /* The maker may have filled the last place meanwhile. */
        bool kept = keep && s->ready_count < READY_MAX;
        if (kept)
                s->serials[s->ready_count++] = serial;
        s->any_used |= kept;
        s->trouble = s->ready_count > 0 ? RQ_OK : s->trouble;
        (void) pthread_cond_broadcast(&s->ready);
        (void) pthread_cond_signal(&s->work);
        (void) pthread_mutex_unlock(&s->mutex);
        if (keep && !kept)
                (void) s->io->unlink(s->io->arg, s->dir_fd, spare);
        return RQ_OK;
}

rq_err log_spare_delete_used(log_spare *s) {
        uint64_t serials[READY_MAX];
        char name[SPARE_NAME_BYTES];
        (void) pthread_mutex_lock(&s->mutex);
        const uint32_t count = RQ_TAKE(s->any_used, false) ? RQ_TAKE(s->ready_count, 0) : 0;
        memcpy(serials, s->serials, sizeof serials);
        (void) pthread_cond_signal(&s->work);
        (void) pthread_mutex_unlock(&s->mutex);
        for (uint32_t i = 0; i < count; i++)
                if (s->io->unlink(s->io->arg, s->dir_fd, spare_name(serials[i], name)) != 0 && errno != ENOENT)
                        return RQ_EIO;
        return RQ_OK;
}

void log_spare_yield(log_spare *s, bool yields) {
        (void) pthread_mutex_lock(&s->mutex);
        s->yields = yields;
        (void) pthread_cond_signal(&s->work);
        (void) pthread_mutex_unlock(&s->mutex);
}

bool log_spare_is_full(log_spare *s) {
        (void) pthread_mutex_lock(&s->mutex);
        bool full = s->trouble == RQ_ENOSPC;
        (void) pthread_mutex_unlock(&s->mutex);
        return full;
}

uint32_t log_spare_ready(log_spare *s) {
        (void) pthread_mutex_lock(&s->mutex);
        uint32_t count = s->ready_count;
        (void) pthread_mutex_unlock(&s->mutex);
        return count;
}

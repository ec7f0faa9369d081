#include "auth/allowance_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/whole_io.h"
#include "core/allowance.h"
#include "log/log.h"
#include "loop/background.h"

/* An allowance up to the default would hardly outlast a restart, and would need a write every second. */
enum { UNSTORED_US_MAX = 10 * 1000 * 1000 };

struct allowance_file {
        char directory[PATH_MAX], path[PATH_MAX]; /* "": nothing is stored */
        uint64_t staleness_us, started_us;
        allowance current;   /* its left_us is unused */
        uint64_t until_us;
        allowance stored;    /* the thread's, while is_writing */
        bool is_writing, has_failed;
        rq_err result;       /* of the last write */
        rq_timer timer;
        rq_background *writer;
        rq_job job;
};

/* The record is overwritten in place, which costs one block. A torn or missing one allows nothing. */
static rq_err write_record(const allowance_file *f) {
        uint8_t bytes[ALLOWANCE_BYTES];
        allowance_encode(&f->stored, bytes);
        (void) mkdir(f->directory, 0700);
        RQ_CLEANUP(rq_closep) int fd = open(f->path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        rq_err r = fd < 0 ? rq_err_from_errno(errno) : rq_write_whole_at(fd, rq_bytes_of(bytes, sizeof bytes), 0);
        if (r >= 0 && fdatasync(fd) < 0)
                r = rq_err_from_errno(errno);
        if (r < 0) /* the old record would soon allow too much */
                (void) unlink(f->path);
        return r;
}

static void log_result(allowance_file *f) {
        if (f->result < 0 && !f->has_failed)
                rq_log_warning("Cannot write %s: %s. After a restart, this node accepts the cluster's users and "
                               "tokens only once it has reached a leader", f->path, rq_err_text(f->result));
        f->has_failed = f->result < 0;
}

static uint64_t left_of(const allowance_file *f, uint64_t now_us) {
        return f->until_us > now_us ? f->until_us - now_us : 0;
}

static void deduct_lease(allowance_file *f, uint64_t left_us, uint64_t lease_us) {
        f->stored = f->current;
        f->stored.left_us = left_us > lease_us ? left_us - lease_us : 0;
}

/* Whether a restart would lose much more than a lease. */
static bool is_outdated(const allowance_file *f, uint64_t left_us, uint64_t lease_us) {
        const allowance *stored = &f->stored, *current = &f->current;
        return stored->epoch != current->epoch || stored->index != current->index ||
               stored->staleness_us != current->staleness_us || left_us > stored->left_us + 2 * lease_us ||
               current->expires_wall_us > stored->expires_wall_us + lease_us ||
               current->expires_wall_us + lease_us < stored->expires_wall_us;
}

/* The next lease is stored while a quarter of this one remains. */
static void review(void *arg) {
        allowance_file *f = arg;
        const uint64_t now_us = rq_clock_mono_us(), left_us = left_of(f, now_us),
                       lease_us = allowance_lease_us(f->staleness_us, now_us - f->started_us),
                       due_at_left_us = f->stored.left_us + lease_us / 4;
        if (f->is_writing)
                return;
        if (is_outdated(f, left_us, lease_us) || (f->stored.left_us > 0 && left_us <= due_at_left_us)) {
                deduct_lease(f, left_us, lease_us);
                f->is_writing = true;
                rq_background_start(f->writer, &f->job, 0);
        } else if (f->stored.left_us > 0) {
                rq_timer_set(&f->timer, left_us - due_at_left_us);
        }
}

static void run_write(rq_job *job) {
        allowance_file *f = RQ_LIST_ENTRY(job, allowance_file, job);
        f->result = write_record(f);
}

static void on_written(rq_job *job) {
        allowance_file *f = RQ_LIST_ENTRY(job, allowance_file, job);
        f->is_writing = false;
        log_result(f);
        rq_timer_set(&f->timer, 0);
}

/* An expired record is rewritten too, so that setting the clock back does not revive it. */
static void resume(allowance_file *f) {
        uint8_t bytes[ALLOWANCE_BYTES];
        allowance found;
        RQ_CLEANUP(rq_closep) int fd = open(f->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        if (fd < 0 || rq_read_whole(fd, bytes, sizeof bytes) < 0 ||
            !allowance_decode(rq_bytes_of(bytes, sizeof bytes), &found) || found.left_us == 0)
                return;
        allowance_resume(&found, f->staleness_us, rq_clock_wall_us());
        f->current = found;
        deduct_lease(f, found.left_us, allowance_lease_us(f->staleness_us, 0));
        f->result = write_record(f);
        log_result(f);
        if (f->result >= 0 && found.left_us > 0)
                f->until_us = f->started_us + found.left_us;
        rq_timer_set(&f->timer, 0);
}

rq_err allowance_file_new(rq_loop *loop, const char *data_dir, uint64_t staleness_us, allowance_file **ret_file) {
        allowance_file *f = calloc(1, sizeof *f);
        if (f == NULL)
                return RQ_ENOMEM;
        f->staleness_us = staleness_us;
        f->started_us = rq_clock_mono_us();
        f->job = (rq_job) { .run = run_write, .done = on_written };
        rq_err r = rq_timer_init(&f->timer, loop, review, f);
        if (r >= 0)
                r = rq_background_new(loop, "allowance", &f->writer);
        if (r < 0) {
                (void) allowance_file_free(f);
                return r;
        }
        *ret_file = f;
        if (data_dir == NULL || snprintf(f->path, sizeof f->path, "%s/gateway/allowance", data_dir) >= PATH_MAX) {
                f->path[0] = '\0';
        } else if (staleness_us <= UNSTORED_US_MAX) {
                (void) unlink(f->path);
                f->path[0] = '\0';
        } else {
                (void) snprintf(f->directory, sizeof f->directory, "%s/gateway", data_dir);
                resume(f);
        }
        return RQ_OK;
}

allowance_file *allowance_file_free(allowance_file *f) {
        if (f == NULL)
                return NULL;
        if (f->is_writing)
                (void) rq_background_cancel(f->writer, &f->job);
        (void) rq_background_free(f->writer);
        rq_timer_done(&f->timer);
        free(f);
        return NULL;
}

uint64_t allowance_file_until_us(const allowance_file *f, uint64_t epoch, uint64_t index) {
        return epoch == f->current.epoch && index >= f->current.index ? f->until_us : 0;
}

void allowance_file_renew(allowance_file *f, uint64_t epoch, uint64_t index, uint64_t until_us) {
        if (f->path[0] == '\0')
                return;
        f->until_us = until_us;
        f->current = (allowance) { .epoch = epoch, .index = index, .staleness_us = f->staleness_us,
                                   .expires_wall_us = rq_clock_wall_us() + left_of(f, rq_clock_mono_us()) };
        review(f);
}

#include "load/load_staging.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/files_io.h"
#include "load/load_check.h"
#include "log/log.h"
#include "transfer/db_copy.h"

enum { WHY_BYTES = 256, PAGE_SIZE_AT = 16, PAGE_BYTES = 4096 /* of a store's database */ };
#define SHORTAGE_AGAIN_US (UINT64_C(2) * 1000 * 1000)

struct load_staging {
        char *folder, *path;
        int fd; /* -1: no file */
        rq_log_limit log;
        load_check *check;  /* for the file as it is now; NULL: there is none */
        bool check_was_begun;
        bool check_failed;  /* by trouble of this machine, perhaps its disk */
        load_shortage shortage;
        uint64_t short_group, short_us; /* the load that was reported last, and when, by the entry clock */
        struct { uint64_t group; char why[WHY_BYTES]; } aborted; /* the last load that was given up with a reason */
};

/* Logs an error of the file, since the error alone tells neither file nor reason. The write is
 * tried again and again, so there is only a line once in a while. */
static rq_err trouble(load_staging *s, const char *verb, int errno_value) {
        uint32_t suppressed;
        if (rq_log_allowed(&s->log, &suppressed))
                rq_log_warning("The writer cannot %s %s: %s", verb, s->path, strerror(errno_value));
        return files_io_error(errno_value);
}

rq_err load_staging_new(const char *database_path, load_staging **ret_staging) {
        load_staging *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->fd = -1;
        s->log = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        const char *slash = strrchr(database_path, '/');
        s->folder = slash != NULL ? strndup(database_path, (size_t) (slash - database_path)) : strdup(".");
        if (s->folder == NULL || asprintf(&s->path, "%s.load", database_path) < 0) {
                free(s->folder);
                free(s);
                return RQ_ENOMEM;
        }
        (void) unlink(s->path);
        db_copy_clean(database_path);
        *ret_staging = s;
        return RQ_OK;
}

/* Ends the check, because the file is about to change. */
static void drop_check(load_staging *s) {
        s->check = load_check_free(s->check);
        s->check_was_begun = false;
}

static void drop_file(load_staging *s) {
        drop_check(s);
        if (s->fd < 0)
                return;
        rq_closep(&s->fd);
        (void) unlink(s->path);
}

load_staging *load_staging_free(load_staging *s) {
        if (s == NULL)
                return NULL;
        drop_file(s);
        free(s->folder);
        free(s->path);
        free(s);
        return NULL;
}

/* Ends a load that got no chunk for too long. The clock goes back only at a recovery, and after
 * that nobody goes on with the load. */
static void expire(load_progress *p, uint64_t clock_us) {
        if (p->open && (clock_us > p->clock_us + LOAD_IDLE_US || clock_us < p->clock_us))
                p->open = false;
}

void load_other_entry(load_progress *p, uint64_t clock_us) { expire(p, clock_us); }

/* Makes an empty file, which may be there from a batch that was undone. */
static rq_err begin(load_staging *s) {
        drop_file(s); /* never reused: db_verify() may have unlinked it */
        s->check_failed = false;
        s->fd = open(s->path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (s->fd < 0)
                return trouble(s, "make", errno);
        return ftruncate(s->fd, 0) < 0 ? trouble(s, "empty", errno) : RQ_OK;
}

static bool is_whole(const load_progress *p, const load_chunk *chunk) {
        return chunk->bytes == p->bytes && chunk->hash == p->crc;
}

static const char *why_refused(const load_staging *s, const load_progress *p, const load_chunk *chunk) {
        if (chunk->number == 0)
                return p->open && p->group != chunk->group ? "another load is under way: try again when it is over"
                                                           : NULL;
        if (!p->open && s->aborted.group == chunk->group && s->aborted.why[0] != '\0')
                return s->aborted.why;
        if (!p->open || p->group != chunk->group)
                return "the load was given up: another one began, a part of it was lost, or it made no progress for "
                       "too long";
        return p->next_number != chunk->number ? "a part of the load was lost on its way to the log" : NULL;
}

/* Looks whether the disk has room for the load. The first chunk tells how many bytes its sender
 * expects; 0: it can't say. */
static void look_for_room(load_staging *s, load_progress *p, const load_chunk *chunk, rq_bytes data,
                          uint64_t clock_us) {
        const uint64_t here = p->bytes + data.size;
        if (chunk->number == 0) {
                s->short_group = 0; /* one that is tried again has the same number, and is to be refused at once, too */
                p->expected = chunk->bytes;
                p->other_pages = !chunk->text && data.size > PAGE_SIZE_AT + 1 &&
                                 (data.data[PAGE_SIZE_AT] << 8 | data.data[PAGE_SIZE_AT + 1]) != PAGE_BYTES;
        }
        if (chunk->last)
                return;
        const load_size size = { .total = p->expected > here ? p->expected : here,
                                 .here = p->bytes,
                                 .text = p->text,
                                 .other_pages = p->other_pages };
        const load_shortage found = load_room_find(s->fd, s->folder, chunk->group, &size);
        if (found.group == 0 || (s->short_group == found.group && clock_us < s->short_us + SHORTAGE_AGAIN_US))
                return;
        s->shortage = found;
        s->short_group = found.group;
        s->short_us = clock_us;
}

rq_err load_staging_add(load_staging *s, load_progress *p, const load_chunk *chunk, rq_bytes data, uint64_t clock_us,
                        char ret_problem[static LOAD_PROBLEM_BYTES]) {
        expire(p, clock_us);
        if (p->open && chunk->number == 0 && p->group != chunk->group && clock_us > p->clock_us + LOAD_YIELDS_US)
                p->open = false;
        const char *refused = why_refused(s, p, chunk);
        ret_problem[0] = '\0';
        if (refused != NULL) {
                (void) snprintf(ret_problem, LOAD_PROBLEM_BYTES, "%s", refused);
                if (p->open && p->group == chunk->group)
                        p->open = false;
                p->rival_count += p->open && chunk->number == 0;
                return RQ_OK;
        }
        if (chunk->number == 0) {
                rq_err r = begin(s);
                if (r < 0)
                        return r;
                *p = (load_progress) { .open = true, .text = chunk->text, .group = chunk->group };
        }
        look_for_room(s, p, chunk, data, clock_us);
        if (data.size > 0)
                drop_check(s);
        rq_err r = files_io_write_at(&files_io_kernel, s->fd, data.data, data.size, p->bytes);
        if (r < 0)
                return trouble(s, "write", r == RQ_ENOSPC ? ENOSPC : EIO);
        p->bytes += data.size;
        p->crc = rq_crc32c(p->crc, data.data, data.size);
        p->next_number++;
        p->is_whole = data.size == 0 && p->bytes > 0;
        p->clock_us = clock_us;
        if (chunk->last && !is_whole(p, chunk)) {
                (void) snprintf(ret_problem, LOAD_PROBLEM_BYTES,
                                "the load arrived damaged: its checksum or size does not match. Try again");
                p->open = false;
        }
        return RQ_OK;
}

void load_staging_abort(load_staging *s, load_progress *p, uint64_t group, rq_bytes why) {
        if (!p->open || p->group != group)
                return;
        p->open = false;
        s->aborted.group = group;
        const size_t size = why.size < WHY_BYTES ? why.size : WHY_BYTES - 1;
        for (size_t i = 0; i < size; i++)
                s->aborted.why[i] = why.data[i] >= ' ' && why.data[i] < 0x7f ? (char) why.data[i] : '?';
        s->aborted.why[size] = '\0';
}

load_shortage load_staging_take_shortage(load_staging *s) { return RQ_TAKE(s->shortage, (load_shortage) {0}); }

void load_staging_check(load_staging *s, const load_progress *p, const db_verify_rules *rules) {
        if (!p->open || !p->is_whole || p->text || s->fd < 0 || s->check_was_begun)
                return;
        s->check_was_begun = true;
        s->check = rules != NULL ? load_check_new(s->fd, s->path, rules) : NULL;
}

bool load_staging_is_checked(const load_staging *s) {
        return s->check_was_begun && (s->check == NULL || load_check_is_done(s->check));
}

rq_err load_staging_verify(load_staging *s, const db_verify_rules *rules, char ret_problem[static LOAD_PROBLEM_BYTES]) {
        char problem[DB_VERIFY_PROBLEM_BYTES];
        rq_err r = RQ_OK;
        if (s->check == NULL || !load_check_verdict(s->check, rules, problem)) {
                s->check_failed |= s->check != NULL;
                s->check = load_check_free(s->check);
                r = db_verify(s->fd, s->path, rules, problem);
        }
        if (r >= 0)
                (void) snprintf(ret_problem, LOAD_PROBLEM_BYTES, "%s", problem);
        return r;
}

rq_err load_staging_replace(load_staging *s, sqlite3 *writer, const struct extensions *e, const db_copy_hook *hook,
                            char ret_problem[static LOAD_PROBLEM_BYTES]) {
        char problem[DB_COPY_PROBLEM_BYTES];
        rq_err r = db_copy_in(writer, s->path, e, hook, problem);
        if (r >= 0)
                (void) snprintf(ret_problem, LOAD_PROBLEM_BYTES, "%s", problem);
        return r;
}

bool load_staging_may_swap(const load_staging *s) { return !s->check_failed; }
int load_staging_fd(const load_staging *s) { return s->fd; }
const char *load_staging_path(const load_staging *s) { return s->path; }
void load_staging_end(load_staging *s) { drop_file(s); }

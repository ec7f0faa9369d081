#include "restore/output_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/sqlite_file.h"
#include "base/whole_io.h"
#include "full/archive_file.h"
#include "gzip/gzip.h"

enum { CHUNK_BYTES = 16 * 1024 };

static void gzip_freep(gzip **g) { *g = gzip_free(*g); }

rq_err output_check_absent(const char *to, rq_buf *problem) {
        struct stat st;
        if (lstat(to, &st) != 0)
                return sqlite_file_check_replaceable(to, problem);
        return rq_buf_printf(problem, "%s already exists: choose another name, or delete it", to) < 0 ? RQ_ENOMEM
                                                                                                      : RQ_EEXIST;
}

static rq_err compress(int from_fd, int to_fd) {
        RQ_CLEANUP(gzip_freep) gzip *g = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        uint8_t chunk[CHUNK_BYTES];
        rq_bytes in = {0};
        rq_err r = gzip_new(GZIP_DEFLATE, &g);
        for (bool is_last = false, is_done = false; r >= 0 && !(is_last && is_done);) {
                if (in.size == 0) {
                        const ssize_t size = read(from_fd, chunk, sizeof chunk);
                        if (size < 0)
                                return rq_err_from_errno(errno);
                        in = rq_bytes_of(chunk, (size_t) size);
                        is_last = size == 0;
                }
                out.size = 0;
                r = gzip_run(g, &in, is_last, &out, CHUNK_BYTES, &is_done);
                if (r >= 0)
                        r = rq_write_whole(to_fd, rq_buf_bytes(&out));
        }
        return r >= 0 && fsync(to_fd) < 0 ? rq_err_from_errno(errno) : r;
}

static rq_err finish_archive(const char *part, const char *to, archive *content, rq_buf *problem) {
        RQ_CLEANUP(rq_closep) int fd = open(part, O_RDONLY | O_CLOEXEC);
        const char *suffix = strrchr(to, '.') ?: "";
        const rq_err r = fd < 0 ? rq_err_from_errno(errno) : archive_read(fd, false, content, problem);
        if (r < 0 || (strcmp(suffix, ".gz") != 0 && strcmp(suffix, ".tgz") != 0))
                return r;
        (void) unlink(part);
        RQ_CLEANUP(rq_closep) int to_fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        return to_fd < 0 ? rq_err_from_errno(errno) : compress(fd, to_fd);
}

static void describe_missing(const archive *all, const char *to, rq_buf *problem) {
        (void) rq_buf_printf(problem, "%s is incomplete. rqctl load --all loads all databases but these:", to);
        for (size_t i = 0; i < all->count; i++)
                if (all->databases[i].error[0] != '\0')
                        (void) rq_buf_printf(problem, "\n  \"%s\": %s", all->databases[i].name,
                                             all->databases[i].error);
}

rq_err output_publish(const char *part, const restore_options *o, bool *ret_is_complete, rq_buf *problem) {
        RQ_CLEANUP(archive_done) archive all = {0};
        rq_err r = o->all ? finish_archive(part, o->to, &all, problem) : RQ_OK;
        if (r >= 0)
                r = output_check_absent(o->to, problem); /* again: a restore can take hours */
        if (r >= 0 && rename(part, o->to) != 0)
                r = rq_err_from_errno(errno);
        if (r < 0) {
                if (problem->size == 0)
                        (void) rq_buf_printf(problem, "cannot create %s: %s", o->to, rq_err_text(r));
                (void) unlink(part);
                return r;
        }
        *ret_is_complete = !o->all || archive_first_failed(&all) == NULL;
        if (!*ret_is_complete)
                describe_missing(&all, o->to, problem);
        return RQ_OK;
}

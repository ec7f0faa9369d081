#include "archive/archive_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/temporary.h"
#include "base/whole_io.h"
#include "client/io/http.h"

enum { CHUNK_BYTES = 128 * 1024 };

#define ENCRYPTED_MAGIC "rqsealed"

static bool fail(archive_file *f, const char *what, const char *why) {
        (void) snprintf(f->scan.problem, sizeof f->scan.problem, "%s%s", http_cancelled ? "cancelled" : what,
                        http_cancelled ? "" : why);
        return false;
}

/* Replaces *fd with a file that has everything which it gives. */
static bool spool(archive_file *f, int *fd, uint8_t *chunk) {
        static const char cannot[] = "cannot keep a temporary copy (set TMPDIR to another directory): ";
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/rqctl-XXXXXX", rq_temporary_directory());
        RQ_CLEANUP(rq_closep) int copy = mkostemp(path, O_CLOEXEC);
        if (copy < 0 || unlink(path) < 0)
                return fail(f, cannot, strerror(errno));
        uint64_t bytes = 0;
        for (ssize_t size = 0; (size = read(*fd, chunk, CHUNK_BYTES)) != 0; bytes += (uint64_t) size) {
                if (size < 0 || http_cancelled)
                        return fail(f, "", strerror(errno));
                const rq_err r = rq_write_whole_at(copy, rq_bytes_of(chunk, (size_t) size), bytes);
                if (r < 0)
                        return fail(f, cannot, rq_err_text(r));
                progress_show(&f->progress, "Reading", "the archive", bytes, 0);
        }
        rq_closep(fd);
        *fd = RQ_TAKE(copy, -1);
        return true;
}

static bool verify(archive_file *f, uint8_t *chunk) {
        int code = Z_OK;
        for (int size = 0; (size = gzread(f->input, chunk, CHUNK_BYTES)) > 0 && !http_cancelled;) {
                if (f->scan.offset == 0 && (size_t) size >= strlen(ENCRYPTED_MAGIC) &&
                    memcmp(chunk, ENCRYPTED_MAGIC, strlen(ENCRYPTED_MAGIC)) == 0)
                        return fail(f, "it is encrypted: ", "decrypt it with rqd restore --all --to FILE");
                if (archive_scan_add(&f->scan, rq_bytes_of(chunk, (size_t) size)) < 0)
                        return false;
                progress_show(&f->progress, "Checking", "the archive", f->scan.offset, 0);
        }
        (void) gzerror(f->input, &code);
        if (code == Z_ERRNO || http_cancelled)
                return fail(f, "", strerror(errno));
        if (code != Z_OK)
                return fail(f, code == Z_BUF_ERROR ? "it is truncated" : "its gzip data is damaged",
                            ". Copy it again, or take another backup");
        return archive_scan_end(&f->scan) >= 0;
}

static bool open_and_verify(archive_file *f, int take_fd) {
        RQ_CLEANUP(rq_closep) int fd = take_fd;
        RQ_CLEANUP(rq_freep) uint8_t *chunk = fd >= 0 ? malloc(CHUNK_BYTES) : NULL;
        if (chunk == NULL)
                return fail(f, "", strerror(errno));
        if (isatty(fd))
                return fail(f, "it is a terminal: ", "name a file");
        if (lseek(fd, 0, SEEK_CUR) < 0 && !spool(f, &fd, chunk))
                return false;
        f->input = gzdopen(fd, "r");
        if (f->input == NULL)
                return fail(f, "", strerror(ENOMEM));
        (void) RQ_TAKE(fd, -1);
        (void) gzbuffer(f->input, CHUNK_BYTES);
        return verify(f, chunk);
}

bool archive_file_take(archive_file *f, int take_fd) {
        const bool is_sound = open_and_verify(f, take_fd);
        progress_clear(&f->progress);
        return is_sound;
}

bool archive_file_open(archive_file *f, const char *name) {
        return archive_file_take(f, strcmp(name, "-") == 0 ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                                           : open(name, O_RDONLY | O_CLOEXEC));
}

void archive_file_done(archive_file *f) {
        if (f->input != NULL)
                (void) gzclose(f->input);
        archive_scan_done(&f->scan);
}

static ssize_t read_member(void *arg, char *data, size_t size) {
        archive_file *f = arg;
        const archive_database *m = f->member;
        const z_off_t offset = (z_off_t) (m->offset + f->position);
        const uint64_t left = f->position < m->bytes ? m->bytes - f->position : 0;
        const unsigned most = size < CHUNK_BYTES ? (unsigned) size : CHUNK_BYTES;
        const unsigned wanted = left < most ? (unsigned) left : most;
        if (wanted == 0)
                return 0;
        if ((gztell(f->input) != offset && gzseek(f->input, offset, SEEK_SET) != offset) ||
            gzread(f->input, data, wanted) != (int) wanted) {
                errno = EIO;
                return -1;
        }
        f->position += wanted;
        progress_show(&f->progress, "Loading", m->name, f->position, m->bytes);
        return wanted;
}

/* The HTTP client seeks to learn the size, which must not decompress anything. */
static int seek_member(void *arg, off64_t *offset, int whence) {
        archive_file *f = arg;
        *offset += (off64_t) (whence == SEEK_END ? f->member->bytes : whence == SEEK_CUR ? f->position : 0);
        f->position = (uint64_t) *offset;
        return 0;
}

FILE *archive_file_member(archive_file *f, const archive_database *member) {
        f->member = member;
        f->position = 0;
        return fopencookie(f, "r", (cookie_io_functions_t) { .read = read_member, .seek = seek_member });
}

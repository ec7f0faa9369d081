#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "sink/sink_kinds.h"

enum {
        BLOCK_BYTES = 4096,
        BEGIN_BYTES = 10, /* {"node_id" */
};

static rq_err fail(const cdc_config *config, const char *what, int code, rq_buf *problem) {
        return rq_buf_printf(problem, "cannot %s %s: %s", what, config->shown, strerror(code)) < 0 ? RQ_ENOMEM : RQ_EIO;
}

static int write_all(int fd, rq_bytes bytes) {
        for (size_t done = 0; done < bytes.size;) {
                const ssize_t n = write(fd, bytes.data + done, bytes.size - done);
                if (n < 0 && errno != EINTR)
                        return errno;
                done += n > 0 ? (size_t) n : 0;
        }
        return 0;
}

/* Where the last line of the file begins, if it has no end; else the size of the file. */
static off_t torn_line(int fd, off_t size) {
        char block[BLOCK_BYTES];
        for (off_t at = size; at > 0;) {
                const size_t part = at < BLOCK_BYTES ? (size_t) at : BLOCK_BYTES;
                at -= (off_t) part;
                if (pread(fd, block, part, at) != (ssize_t) part)
                        return size;
                const char *feed = memrchr(block, '\n', part);
                if (feed != NULL)
                        return at + (feed - block) + 1;
        }
        return 0;
}

/* A line that a killed process has left half goes, if it begins as this one does: all of ours do. */
static int mend(const char *path, int fd, struct stat *st, rq_bytes line) {
        char begin[BEGIN_BYTES];
        RQ_CLEANUP(rq_closep) int reader = open(path, O_RDONLY | O_CLOEXEC);
        const off_t at = reader >= 0 ? torn_line(reader, st->st_size) : st->st_size;
        if (at == st->st_size)
                return 0;
        if (pread(reader, begin, sizeof begin, at) != sizeof begin || memcmp(begin, line.data, sizeof begin) != 0)
                return write_all(fd, rq_bytes_text("\n"));
        st->st_size = at;
        return ftruncate(fd, at) < 0 ? errno : 0;
}

/* Removes the part of a line that a full disk has left, so that each line is whole. */
static int append(const char *path, int fd, rq_bytes line) {
        struct stat st;
        if (fstat(fd, &st) < 0)
                return errno;
        int code = path != NULL && S_ISREG(st.st_mode) ? mend(path, fd, &st, line) : 0;
        if (code == 0)
                code = write_all(fd, line);
        if (code != 0 && S_ISREG(st.st_mode))
                (void) !ftruncate(fd, st.st_size);
        if (code == 0 && S_ISREG(st.st_mode) && fdatasync(fd) < 0)
                return errno;
        return code;
}

rq_err lines_send(const cdc_config *config, rq_bytes body, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        RQ_CLEANUP(rq_closep) int fd = -1;
        rq_err r = rq_buf_append_bytes(&line, body);
        if (r >= 0)
                r = rq_buf_append_text(&line, "\n");
        if (r < 0)
                return r;
        if (config->sink == CDC_FILE) {
                fd = open(config->endpoint, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
                if (fd < 0)
                        return fail(config, "open", errno, problem);
        }
        const int code = fd >= 0 ? append(config->endpoint, fd, rq_buf_bytes(&line))
                                 : append(NULL, STDOUT_FILENO, rq_buf_bytes(&line));
        return code == 0 ? RQ_OK : fail(config, "write to", code, problem);
}

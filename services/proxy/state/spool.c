#include "state/spool.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>

#include "base/cleanup.h"
#include "base/whole_io.h"

static size_t large_part(size_t size) { return size > 64 * 1024 ? size : 0; }

static void set_size(spool *s, size_t size) {
        s->budget->large_bytes = s->budget->large_bytes - large_part(s->size) + large_part(size);
        s->size = size;
        if (size == 0 || size > s->hold.amount)
                budget_charge(&s->budget->memory, &s->hold, s->owner, size);
}

rq_err spool_open_file(const char *directory, int *ret_fd) {
        char path[PATH_MAX];
        int fd = open(directory, O_TMPFILE | O_RDWR | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR)) { /* the file system has no O_TMPFILE */
                if (snprintf(path, sizeof path, "%s/rq-proxy-XXXXXX", directory) >= (int) sizeof path)
                        return RQ_EINVAL;
                fd = mkostemp(path, O_CLOEXEC);
                if (fd >= 0)
                        (void) unlink(path);
        }
        if (fd < 0)
                return rq_err_from_errno(errno);
        *ret_fd = fd;
        return RQ_OK;
}

/* The file is written with system calls, so that a full disk is an error and not a signal. The mapping only reads. */
static rq_err move_to_file(spool *s) {
        RQ_CLEANUP(rq_closep) int fd = -1;
        rq_err r = spool_open_file(s->budget->directory, &fd);
        if (r >= 0)
                r = rq_write_whole_at(fd, rq_buf_bytes(&s->memory), 0);
        if (r < 0)
                return r;
        void *map = mmap(NULL, SPOOL_BYTES_MAX, PROT_READ, MAP_SHARED, fd, 0);
        if (map == MAP_FAILED)
                return RQ_ENOMEM;
        s->map = map;
        s->fd = RQ_TAKE(fd, -1);
        rq_buf_done(&s->memory);
        return RQ_OK;
}

rq_err spool_append(spool *s, rq_bytes bytes) {
        if (bytes.size == 0)
                return RQ_OK;
        if (bytes.size > SPOOL_BYTES_MAX - s->size)
                return RQ_ETOOBIG;
        const size_t size = s->size + bytes.size;
        if (size > s->hold.amount && !budget_admits(&s->budget->memory, s->owner, size - s->hold.amount, size))
                return RQ_EFULL;
        rq_err r = s->map == NULL && size > SPOOL_MEMORY_BYTES_MAX ? move_to_file(s) : RQ_OK;
        if (r >= 0)
                r = s->map != NULL ? rq_write_whole_at(s->fd, bytes, s->size) : rq_buf_append_bytes(&s->memory, bytes);
        if (r >= 0)
                set_size(s, size);
        return r;
}

rq_err spool_force(spool *s, rq_bytes bytes) {
        const rq_err r = rq_buf_append_bytes(&s->memory, bytes);
        set_size(s, s->memory.size);
        return r;
}

bool spool_reserve(spool *s, size_t size) {
        return size <= s->hold.amount || budget_take(&s->budget->memory, &s->hold, s->owner, size);
}

void spool_adopt(spool *s, rq_buf *take_bytes) {
        spool_done(s);
        s->memory = RQ_TAKE(*take_bytes, (rq_buf) {0});
        set_size(s, s->memory.size);
}

rq_bytes spool_bytes(const spool *s) { return rq_bytes_of(s->map != NULL ? s->map : s->memory.data, s->size); }

spool spool_move(spool *s) { return RQ_TAKE(*s, ((spool) { .budget = s->budget, .owner = s->owner })); }

spool spool_take(spool *s) {
        budget_charge(&s->budget->memory, &s->hold, s->owner, s->size);
        return spool_move(s);
}

void spool_done(spool *s) {
        if (s->map != NULL) {
                (void) munmap(s->map, SPOOL_BYTES_MAX);
                (void) close(s->fd);
        }
        rq_buf_done(&s->memory);
        if (s->hold.amount > 0)
                set_size(s, 0);
        *s = (spool) { .budget = s->budget, .owner = s->owner };
}

#include "disk/page_scan.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"

enum {
        ALIGN_BYTES = 4096, /* what O_DIRECT may require */
        BATCH_BYTES = 256 * 1024,
};

typedef struct scanner {
        page_scan *scan;
        const live_files *files;
        int direct_fd;   /* -1: the file system has no direct I/O */
        uint8_t *buffer; /* a batch, and its alignment at both ends */
} scanner;

static void scanner_done(scanner *s) {
        rq_closep(&s->direct_fd);
        free(s->buffer);
}

/* Without direct I/O, the pages are evicted from the cache first. That slows later queries. */
static ssize_t read_uncached(scanner *s, size_t size, off_t offset) {
        const live_files *l = s->files;
        if (s->direct_fd >= 0) {
                const ssize_t n = l->io->pread(l->io->context, s->direct_fd, s->buffer, size, offset);
                if (n >= 0 || errno != EINVAL)
                        return n;
                rq_closep(&s->direct_fd);
        }
        (void) posix_fadvise(l->database_fd, offset, (off_t) size, POSIX_FADV_DONTNEED);
        return l->io->pread(l->io->context, l->database_fd, s->buffer, size, offset);
}

/* Advances over the pages that match. Under the lock of the sums it also passes pages without one.
 * RQ_ECORRUPT: it has stopped before the last page. */
static rq_err scan_batch(scanner *s, uint32_t last, bool is_locked) {
        const live_files *l = s->files;
        page_scan *scan = s->scan;
        const uint64_t offset = (uint64_t) (scan->next - 1) * l->page_size, begin = offset / ALIGN_BYTES * ALIGN_BYTES;
        const size_t size = ((uint64_t) last * l->page_size - begin + ALIGN_BYTES - 1) / ALIGN_BYTES * ALIGN_BYTES;
        const ssize_t there = read_uncached(s, size, (off_t) begin);
        if (there < 0)
                return files_io_error(errno) == RQ_EIO ? RQ_ECORRUPT : files_io_error(errno);
        memset(s->buffer + there, 0, size - (size_t) there);
        for (const uint8_t *data = s->buffer + (offset - begin); scan->next <= last; data += l->page_size) {
                page_crc sum;
                rq_err r = page_sums_get(l->sums, scan->next, true, &sum);
                if (r < 0)
                        return r;
                if (sum == PAGE_CRC_UNKNOWN ? !is_locked : !page_crc_matches(sum, scan->next, data, l->page_size))
                        return RQ_ECORRUPT;
                if (sum == PAGE_CRC_UNKNOWN && scan->adds_sums)
                        r = page_sums_set(l->sums, scan->next, page_mark_of(scan->next, data, l->page_size, 0));
                if (r < 0)
                        return r;
                scan->missing_count += sum == PAGE_CRC_UNKNOWN;
                scan->next++;
        }
        return RQ_OK;
}

/* The second read, which no checkpoint can disturb. One may have cut the file since the first. If a batch cannot be
 * read, single pages show which one is the cause. */
static rq_err scan_again(scanner *s, uint32_t last) {
        page_sums *sums = s->files->sums;
        page_sums_lock(sums);
        const uint32_t pages = page_sums_pages(sums);
        last = last < pages ? last : pages;
        rq_err r = s->scan->next <= last ? scan_batch(s, last, true) : RQ_OK;
        if (r == RQ_ECORRUPT && s->scan->next < last)
                do
                        r = scan_batch(s, s->scan->next, true);
                while (r >= 0 && s->scan->next <= last);
        page_sums_unlock(sums);
        return r;
}

static rq_err scan_range(scanner *s, uint64_t end) {
        const live_files *l = s->files;
        rq_err r = RQ_OK;
        for (uint32_t pages; r >= 0 && s->scan->next < end && s->scan->next <= (pages = page_sums_pages(l->sums));) {
                uint64_t last = (uint64_t) s->scan->next - 1 + BATCH_BYTES / l->page_size;
                last = last < end - 1 ? last : end - 1;
                last = last < pages ? last : pages;
                r = scan_batch(s, (uint32_t) last, false);
                if (r == RQ_ECORRUPT)
                        r = scan_again(s, (uint32_t) last);
        }
        return r;
}

/* Closing a second descriptor releases no lock, since ours belongs to the first one (hazard 15). -1 also if the name
 * is another file's by now. */
static int open_direct(const live_files *l, int folder_fd) {
        RQ_CLEANUP(rq_closep) int fd = l->io->open(l->io->context, folder_fd, DATABASE_FILE_NAME, O_RDONLY | O_DIRECT);
        struct stat named, ours;
        const bool is_ours = fd >= 0 && fstat(fd, &named) == 0 && fstat(l->database_fd, &ours) == 0 &&
                             named.st_dev == ours.st_dev && named.st_ino == ours.st_ino;
        return is_ours ? RQ_TAKE(fd, -1) : -1;
}

rq_err page_scan_run(page_scan *scan, const live_files *l, int folder_fd, uint32_t count) {
        const page_scan before = *scan;
        RQ_CLEANUP(scanner_done) scanner s = {
                .scan = scan, .files = l, .buffer = aligned_alloc(ALIGN_BYTES, BATCH_BYTES + 2 * ALIGN_BYTES),
                .direct_fd = open_direct(l, folder_fd),
        };
        rq_err r = s.buffer == NULL ? RQ_ENOMEM : scan_range(&s, (uint64_t) scan->next + count);
        if (r == RQ_ECORRUPT) {
                const page_place at = live_files_place(l, scan->next, 0);
                live_files_report(l, &at);
        }
        if (scan->adds_sums) {
                page_sums_lock(l->sums);
                const rq_err saved = page_sums_completed(l->sums, before.next, scan->next - 1,
                                                         scan->missing_count > before.missing_count);
                page_sums_unlock(l->sums);
                r = r < 0 ? r : saved;
        }
        if (r >= 0 && scan->next > page_sums_pages(l->sums))
                scan->next = 0;
        return r;
}

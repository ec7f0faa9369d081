#include "full/archive_file.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "archive/scan.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "full/database_names.h"

enum { COPY_BYTES = 1024 * 1024 };

static size_t at_most(uint64_t bytes, size_t limit) { return bytes < limit ? (size_t) bytes : limit; }

rq_err archive_read(int fd, bool verifies, archive *ret_archive, rq_buf *problem) {
        RQ_CLEANUP(archive_scan_done) archive_scan scan = { .content.is_single = ret_archive->is_single };
        const size_t chunk_bytes = verifies ? COPY_BYTES : TAR_BLOCK_BYTES;
        RQ_CLEANUP(rq_freep) uint8_t *chunk = malloc(chunk_bytes);
        struct stat st;
        if (chunk == NULL || fstat(fd, &st) < 0)
                return chunk == NULL ? RQ_ENOMEM : RQ_EIO;
        const uint64_t end = (uint64_t) st.st_size;
        rq_err r = RQ_OK;
        while (r >= 0 && scan.offset < end) {
                const size_t size = at_most(end - scan.offset, chunk_bytes);
                if (rq_read_whole_at(fd, chunk, size, scan.offset) < 0)
                        return RQ_EIO;
                r = archive_scan_add(&scan, rq_bytes_of(chunk, size));
                if (!verifies || scan.part == SCAN_PLAIN)
                        archive_scan_skip(&scan, end);
        }
        if (r >= 0)
                r = archive_scan_end(&scan);
        if (r < 0)
                (void) rq_buf_printf(problem, "%s", scan.problem);
        else
                *ret_archive = RQ_TAKE(scan.content, (archive) {0});
        return r;
}

rq_err archive_extract(int fd, const archive_database *member, int to_fd) {
        RQ_CLEANUP(rq_freep) uint8_t *buffer = malloc(COPY_BYTES);
        rq_err r = buffer != NULL ? RQ_OK : RQ_ENOMEM;
        for (uint64_t at = 0; r >= 0 && at < member->bytes; at += COPY_BYTES) {
                const size_t size = at_most(member->bytes - at, COPY_BYTES);
                r = rq_read_whole_at(fd, buffer, size, member->offset + at) < 0
                            ? RQ_EIO
                            : rq_write_whole_at(to_fd, rq_bytes_of(buffer, size), at);
        }
        return r;
}

rq_err archive_choose(const archive *a, const char *wanted, const archive_database **ret_chosen, rq_buf *problem) {
        database_names names = {0};
        *ret_chosen = wanted != NULL ? archive_find(a, wanted) : a->count == 1 ? a->databases : NULL;
        if (*ret_chosen != NULL)
                return RQ_OK;
        for (size_t i = 1; i < a->count; i++)
                database_names_add(&names, a->databases[i].name);
        if (wanted == NULL)
                (void) rq_buf_printf(problem, "a SQLite file holds only one database: choose it with --database, or "
                                              "pass --all for an archive");
        else
                (void) rq_buf_printf(problem, "the database \"%s\" did not exist at that point in time", wanted);
        (void) rq_buf_printf(problem, ". The backup has: %s", database_names_text(&names));
        if (wanted != NULL)
                (void) rq_buf_printf(problem, ". See rqd restore --list, then choose another cluster with --cluster, "
                                              "or an earlier state with --to-time or --object");
        return wanted == NULL ? RQ_ECONFIG : RQ_ENOENT;
}

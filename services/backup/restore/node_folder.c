#include "restore/node_folder.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/whole_io.h"
#include "continuous/folder_maker.h"
#include "load_chunk.h"
#include "record.h"

enum { HEAD_BYTES = 40, END_BYTES = 12 }; /* of what rq-consensus restore is told: membership/restored.h there */

typedef struct writing {
        told told;
        int fd;                /* of the database */
        uint64_t bytes, sent;
        record_header header;  /* of the last record */
        load_chunk chunk;
        uint32_t crc;
        uint8_t *body;         /* of a record: the chunk's header, then data */
} writing;

static void writing_done(writing *w) {
        told_done(&w->told);
        rq_closep(&w->fd);
        free(w->body);
}

/* The last piece is empty. */
static rq_err write_piece(writing *w) {
        const uint64_t left = w->bytes - w->sent;
        const size_t size = left < LOAD_CHUNK_DATA_BYTES ? (size_t) left : LOAD_CHUNK_DATA_BYTES;
        uint8_t *data = w->body + LOAD_CHUNK_HEADER_BYTES, head[RECORD_HEADER_BYTES];
        if (rq_read_whole_at(w->fd, data, size, w->sent) < 0)
                return RQ_EIO;
        w->crc = rq_crc32c(w->crc, data, size);
        w->sent += size;
        w->chunk.last = size == 0;
        w->chunk.hash = size == 0 ? w->crc : 0;
        w->chunk.bytes = size == 0 || w->chunk.number == 0 ? w->bytes : 0;
        load_chunk_encode(w->body, &w->chunk);
        w->header.index++;
        w->header.clock_us++;
        w->header.chunk_number = w->chunk.number++;
        w->header.chunk_last = w->chunk.last;
        w->header.chunk_hash = w->chunk.hash;
        const rq_bytes body = rq_bytes_of(w->body, LOAD_CHUNK_HEADER_BYTES + size);
        record_header_encode(head, &w->header, body);
        const rq_err r = told_write(&w->told, rq_bytes_of(head, sizeof head));
        return r < 0 ? r : told_write(&w->told, body);
}

static rq_err write_log(writing *w) {
        uint8_t head[HEAD_BYTES] = {0}, end[END_BYTES] = {0};
        memcpy(head, w->header.database_id.bytes, RQ_UUID_BYTES);
        /* Behind nothing: index, term and clock are 0. */
        rq_err r = told_write(&w->told, rq_bytes_of(head, sizeof head));
        while (r >= 0 && !w->chunk.last)
                r = write_piece(w);
        rq_put_u64(end + 4, w->header.index);
        return r < 0 ? r : told_write(&w->told, rq_bytes_of(end, sizeof end));
}

/* An empty one: the node makes its database, and loads. */
static rq_err make_store(const folder_maker *m) {
        const bool made = mkdirat(m->stage_fd, "store", 0700) == 0 &&
                          (geteuid() != 0 || fchownat(m->stage_fd, "store", m->uid, m->gid, AT_SYMLINK_NOFOLLOW) == 0);
        return made ? RQ_OK : rq_err_from_errno(errno);
}

rq_err node_folder_make(const char *database, const char *data_dir, rq_buf *problem) {
        RQ_CLEANUP(folder_maker_done) folder_maker maker = { .data_fd = -1, .stage_fd = -1 };
        const rq_uuid group = rq_uuid_random();
        struct stat st;
        RQ_CLEANUP(writing_done) writing w = {
                .told = { .fd = -1 }, .fd = open(database, O_RDONLY | O_CLOEXEC),
                .body = malloc(LOAD_CHUNK_HEADER_BYTES + LOAD_CHUNK_DATA_BYTES),
                .chunk = { .group = rq_get_u64(group.bytes) },
                /* This level finds the database new, and so the cluster keeps a history. */
                .header = { .kind = RECORD_LOAD_CHUNK, .flags = RECORD_CRITICAL, .feature_level = SQL_RULES_0_3,
                            .term = 1, .clock_us = rq_clock_wall_us(), .database_id = rq_uuid_random() },
        };
        w.header.chunk_group = w.chunk.group;
        if (w.body == NULL)
                return RQ_ENOMEM;
        rq_err r = w.fd < 0 || fstat(w.fd, &st) != 0 ? rq_err_from_errno(errno) : RQ_OK;
        if (r >= 0) {
                w.bytes = (uint64_t) st.st_size;
                r = folder_maker_open(data_dir, &maker, problem);
        }
        if (r >= 0)
                r = make_store(&maker);
        if (r >= 0)
                r = told_begin(&maker, "rq-consensus", "consensus", &w.told, problem);
        if (r >= 0) {
                r = write_log(&w);
                const rq_err ended = told_end(&w.told);
                r = r < 0 && r != RQ_EPIPE ? r : ended;
        }
        if (r >= 0)
                r = folder_maker_finish(&maker, problem);
        if (r < 0 && problem->size == 0)
                return rq_buf_printf(problem, "%s can't be made: %s", data_dir, rq_err_text(r)) < 0 ? RQ_ENOMEM : r;
        return r;
}

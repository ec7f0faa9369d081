#include "disk/repairs_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/checksum.h"
#include "base/cleanup.h"

#define MAGIC "RQREPAR"

enum {
        VERSION      = 1,
        HEADER_BYTES = 16,
        DETAIL_AT    = 64,
        NODE_AT      = DETAIL_AT + DAMAGE_TEXT_BYTES,
        NOTE_BYTES   = NODE_AT + REPAIR_NODE_BYTES,
        NOTES_MAX    = 65536, /* more than a catalog has databases */
        IS_DAMAGED   = 1,
        IS_SUSPECTED = 2,
};

static void encode_note(const repair_note *n, uint8_t p[static NOTE_BYTES]) {
        rq_put_u64(p, n->database);
        rq_put_u32(p + 8, (n->is_damaged ? IS_DAMAGED : 0) | (n->is_suspected ? IS_SUSPECTED : 0));
        rq_put_u32(p + 12, n->cause);
        rq_put_u32(p + 16, n->found_count);
        rq_put_u32(p + 20, n->repair_count);
        rq_put_u64(p + 24, n->found_us);
        rq_put_u64(p + 32, n->repaired_us);
        rq_put_u64(p + 40, n->received_bytes);
        rq_put_u64(p + 48, n->copy_source);
        rq_put_u64(p + 56, n->copy_index);
        memcpy(p + DETAIL_AT, n->detail, strnlen(n->detail, sizeof n->detail - 1));
        memcpy(p + NODE_AT, n->source_node, strnlen(n->source_node, sizeof n->source_node - 1));
}

static bool decode_note(const uint8_t p[static NOTE_BYTES], repair_note *n) {
        const uint32_t flags = rq_get_u32(p + 8), cause = rq_get_u32(p + 12);
        if (cause <= DAMAGE_SUSPECTED || cause >= DAMAGE_KINDS)
                return false;
        *n = (repair_note) {
                .database = rq_get_u64(p), .cause = (damage_kind) cause,
                .is_damaged = (flags & IS_DAMAGED) != 0, .is_suspected = (flags & IS_SUSPECTED) != 0,
                .found_count = rq_get_u32(p + 16), .repair_count = rq_get_u32(p + 20), .found_us = rq_get_u64(p + 24),
                .repaired_us = rq_get_u64(p + 32), .received_bytes = rq_get_u64(p + 40),
                .copy_source = rq_get_u64(p + 48), .copy_index = rq_get_u64(p + 56),
        };
        memcpy(n->detail, p + DETAIL_AT, sizeof n->detail - 1);
        memcpy(n->source_node, p + NODE_AT, sizeof n->source_node - 1);
        return true;
}

static rq_err decode(rq_bytes bytes, rq_buf *notes) {
        if (bytes.size < HEADER_BYTES || memcmp(bytes.data, MAGIC, sizeof MAGIC) != 0)
                return RQ_ECORRUPT;
        if (rq_get_u32(bytes.data + 8) != VERSION)
                return RQ_EVERSION;
        if ((bytes.size - HEADER_BYTES) % NOTE_BYTES != 0 ||
            rq_get_u32(bytes.data + 12) != rq_crc32c(0, bytes.data + HEADER_BYTES, bytes.size - HEADER_BYTES))
                return RQ_ECORRUPT;
        rq_err r = RQ_OK;
        for (size_t at = HEADER_BYTES; at < bytes.size && r >= 0; at += NOTE_BYTES) {
                repair_note note;
                if (!decode_note(bytes.data + at, &note) ||
                    (at > HEADER_BYTES && note.database <= rq_get_u64(bytes.data + at - NOTE_BYTES)))
                        return RQ_ECORRUPT;
                r = rq_buf_append(notes, &note, sizeof note);
        }
        return r;
}

rq_err repairs_file_read(const files_io *io, int store_fd, rq_buf *ret_notes) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf notes = {0};
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, store_fd, REPAIRS_FILE_NAME, O_RDONLY | O_CLOEXEC);
        struct stat st;
        if (fd < 0 || fstat(fd, &st) < 0)
                return files_io_error(errno);
        if (st.st_size > HEADER_BYTES + (off_t) NOTES_MAX * NOTE_BYTES)
                return RQ_ECORRUPT;
        rq_err r = rq_buf_reserve(&bytes, (size_t) st.st_size);
        if (r >= 0)
                r = files_io_read_at(io, fd, bytes.data, (size_t) st.st_size, 0, &bytes.size);
        if (r >= 0)
                r = decode(rq_buf_bytes(&bytes), &notes);
        if (r >= 0)
                *ret_notes = RQ_TAKE(notes, (rq_buf) {0});
        return r;
}

rq_err repairs_file_write(const files_io *io, int store_fd, const rq_buf *notes) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        const size_t count = repair_notes_count(notes), size = HEADER_BYTES + count * NOTE_BYTES;
        const rq_err r = rq_buf_reserve(&bytes, size);
        if (r < 0)
                return r;
        memset(bytes.data, 0, size);
        memcpy(bytes.data, MAGIC, sizeof MAGIC);
        rq_put_u32(bytes.data + 8, VERSION);
        for (size_t i = 0; i < count; i++)
                encode_note(&repair_notes_of(notes)[i], bytes.data + HEADER_BYTES + i * NOTE_BYTES);
        rq_put_u32(bytes.data + 12, rq_crc32c(0, bytes.data + HEADER_BYTES, size - HEADER_BYTES));
        return files_io_replace(io, store_fd, REPAIRS_FILE_NAME, REPAIRS_FILE_NAME ".new",
                                rq_bytes_of(bytes.data, size));
}

rq_err repairs_file_forget(int store_fd, uint64_t database) {
        RQ_CLEANUP(rq_buf_done) rq_buf notes = {0};
        const rq_err r = repairs_file_read(&files_io_kernel, store_fd, &notes);
        if (r < 0)
                return r == RQ_ENOENT ? RQ_OK : r;
        for (size_t i = 0; i < repair_notes_count(&notes); i++)
                if (repair_notes_of(&notes)[i].database == database)
                        repair_notes_of(&notes)[i].is_damaged = false;
        return repairs_file_write(&files_io_kernel, store_fd, &notes);
}

#include "full/unpack.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <zlib.h>

#include "archive/archive.h"
#include "base/whole_io.h"
#include "full/seal.h"

enum {
        HEAD_BYTES       = 100,              /* SQLite's header */
        GZIP_MAGIC_BYTES = 3,
        OUT_BYTES        = 256 * 1024,
        COMMENT_BYTES    = 256,
        SLACK_BYTES      = 1024 * 1024,      /* that a file may have behind its last page */
        SPARED_BYTES     = 64 * 1024 * 1024, /* of the disk are left to the node, */
        SCRATCH_SPARES   = 10,               /* by a scratch file this part of it */
        ROOM_EACH_BYTES  = 16 * 1024 * 1024, /* the disk is looked at */
};

struct unpack {
        int fd;
        uint8_t first[GZIP_MAGIC_BYTES];     /* what it is isn't known before they are here */
        size_t first_size;
        bool decided, packed, inflating;     /* inflating: amid a member */
        z_stream z;
        bool z_made;
        gz_header gz;
        uint8_t comment[COMMENT_BYTES];
        content_digest *digest;
        uint8_t head[HEAD_BYTES];
        size_t head_size;
        uint64_t bytes, announced;           /* announced: by the database's header; 0: it doesn't say */
        uint64_t looked_at;                  /* the disk's room, when so many bytes were there */
        bool scratch, sealed;
        uint8_t seal[CONTENT_DIGEST_BYTES];
        uint8_t *out;
};

rq_err unpack_new(int fd, unpack **ret_unpack) {
        unpack *u = calloc(1, sizeof *u);
        if (u == NULL)
                return RQ_ENOMEM;
        u->fd = fd;
        u->out = malloc(OUT_BYTES);
        u->digest = content_digest_new();
        if (u->out == NULL || u->digest == NULL ||
            inflateInit2(&u->z, MAX_WBITS + 16) != Z_OK) {
                (void) unpack_free(u);
                return RQ_ENOMEM;
        }
        u->z_made = true;
        *ret_unpack = u;
        return RQ_OK;
}

unpack *unpack_free(unpack *u) {
        if (u == NULL)
                return NULL;
        if (u->z_made)
                (void) inflateEnd(&u->z);
        (void) content_digest_free(u->digest);
        free(u->out);
        free(u);
        return NULL;
}

static rq_err complain(rq_buf *problem, rq_err error, const char *text) {
        return rq_buf_printf(problem, "%s", text) < 0 ? RQ_ENOMEM : error;
}

void unpack_is_scratch(unpack *u) { u->scratch = true; }

/* --- the database ------------------------------------------------------------- */

static bool begins(const unpack *u, const char *text) {
        const size_t size = strlen(text);
        return u->head_size >= size && memcmp(u->head, text, size) == 0;
}

static rq_err refuse_foreign(const unpack *u, rq_buf *problem) {
        if (u->head_size == 0)
                return complain(problem, RQ_ECORRUPT, "it is empty");
        if (begins(u, "PRAGMA foreign_keys") || begins(u, "BEGIN TRANSACTION") || begins(u, "CREATE TABLE"))
                return complain(problem, RQ_ECORRUPT, "it is SQL text, not a SQLite database: start the node without "
                                                      "-auto-restore and send the text to /db/load");
        if (begins(u, "\x28\xb5\x2f\xfd") || begins(u, "PK\x03\x04") || begins(u, "BZh") || begins(u, "\xfd""7zXZ"))
                return complain(problem, RQ_ECORRUPT, "it is compressed, but not with gzip: decompress it, and store "
                                "the SQLite database that it contains");
        return complain(problem, RQ_ECORRUPT, "it is not a SQLite database, plain or gzipped: check that the name "
                        "refers to a backup");
}

/* The size by the header, which counts if the last program that wrote the file knew of it. */
static uint64_t announced_bytes(const uint8_t head[static HEAD_BYTES]) {
        enum { PAGE_BYTES_AT = 16, CHANGES_AT = 24, PAGES_AT = 28, VALID_FOR_AT = 92 };
        uint64_t pages = 0;
        const uint64_t page_bytes = (uint64_t) head[PAGE_BYTES_AT] << 8 | head[PAGE_BYTES_AT + 1];
        if (memcmp(head + CHANGES_AT, head + VALID_FOR_AT, 4) != 0)
                return 0;
        for (size_t i = 0; i < 4; i++)
                pages = pages << 8 | head[PAGES_AT + i];
        return pages * (page_bytes == 1 ? 65536 : page_bytes);
}

static rq_err look_at_disk(unpack *u, rq_buf *problem) {
        struct statvfs fs;
        uint64_t spared = SPARED_BYTES;
        if (u->scratch)
                (void) sync_file_range(u->fd, (off_t) u->looked_at, (off_t) (u->bytes - u->looked_at),
                                       SYNC_FILE_RANGE_WRITE);
        u->looked_at = u->bytes;
        if (fstatvfs(u->fd, &fs) != 0 || fs.f_blocks == 0) /* it has no limit of its own */
                return RQ_OK;
        const uint64_t free_bytes = (uint64_t) fs.f_bavail * fs.f_frsize;
        const uint64_t missing = u->announced > u->bytes ? u->announced - u->bytes : ROOM_EACH_BYTES;
        if (u->scratch && (uint64_t) fs.f_blocks * fs.f_frsize / SCRATCH_SPARES > spared)
                spared = (uint64_t) fs.f_blocks * fs.f_frsize / SCRATCH_SPARES;
        if (free_bytes >= missing + spared)
                return RQ_OK;
        return rq_buf_printf(problem,
                             "not enough disk space: %llu MiB more are needed, %llu MiB are free. Free some space, and "
                             "try again",
                             (unsigned long long) ((missing + spared) >> 20) + 1,
                             (unsigned long long) (free_bytes >> 20)) < 0 ? RQ_ENOMEM : RQ_ENOSPC;
}

static rq_err take_head(unpack *u, rq_bytes data, rq_buf *problem) {
        static const char magic[] = "SQLite format 3";
        const size_t room = HEAD_BYTES - u->head_size, size = data.size < room ? data.size : room;
        if (size == 0)
                return RQ_OK;
        memcpy(u->head + u->head_size, data.data, size);
        u->head_size += size;
        if (u->head_size < HEAD_BYTES)
                return RQ_OK;
        if (memcmp(u->head, ARCHIVE_FIRST_MEMBER, sizeof ARCHIVE_FIRST_MEMBER) == 0)
                return look_at_disk(u, problem);
        if (memcmp(u->head, magic, sizeof magic) != 0)
                return refuse_foreign(u, problem);
        u->announced = announced_bytes(u->head);
        return look_at_disk(u, problem);
}

static rq_err take(unpack *u, rq_bytes data, rq_buf *problem) {
        rq_err r = take_head(u, data, problem);
        if (r >= 0 && u->bytes - u->looked_at >= ROOM_EACH_BYTES)
                r = look_at_disk(u, problem);
        if (r < 0)
                return r;
        if (u->announced > 0 && u->bytes + data.size > u->announced + SLACK_BYTES)
                return complain(problem, RQ_ECORRUPT, "it is longer than its own header says: it is damaged");
        content_digest_add(u->digest, data);
        r = rq_write_whole_at(u->fd, data, u->bytes);
        if (r < 0)
                return rq_buf_printf(problem, "cannot write the local copy: %s", rq_err_text(r)) < 0 ? RQ_ENOMEM : r;
        u->bytes += data.size;
        return RQ_OK;
}

/* --- gzip --------------------------------------------------------------------- */

static rq_err begin_member(unpack *u) {
        u->comment[0] = '\0';
        u->gz = (gz_header) { .comment = u->comment, .comm_max = sizeof u->comment - 1 };
        u->inflating = true;
        return inflateReset(&u->z) == Z_OK && inflateGetHeader(&u->z, &u->gz) == Z_OK ? RQ_OK : RQ_ENOMEM;
}

static rq_err inflate_piece(unpack *u, rq_bytes piece, rq_buf *problem) {
        u->z.next_in = (Bytef *) (uintptr_t) piece.data;
        u->z.avail_in = (uInt) piece.size;
        bool full = false; /* there may be more to come out */
        while (u->z.avail_in > 0 || full) {
                if (!u->inflating && begin_member(u) < 0)
                        return RQ_ENOMEM;
                u->z.next_out = u->out;
                u->z.avail_out = OUT_BYTES;
                const int code = inflate(&u->z, Z_NO_FLUSH);
                if (code == Z_MEM_ERROR)
                        return RQ_ENOMEM;
                if (code != Z_OK && code != Z_STREAM_END && code != Z_BUF_ERROR)
                        return complain(problem, RQ_ECORRUPT, "its gzip data is damaged: use another backup");
                rq_err r = take(u, rq_bytes_of(u->out, OUT_BYTES - u->z.avail_out), problem);
                if (r < 0)
                        return r;
                full = u->z.avail_out == 0 && code != Z_STREAM_END;
                if (code == Z_STREAM_END) {
                        u->inflating = false;
                        u->sealed = seal_read((const char *) u->comment, u->seal) || u->sealed;
                }
        }
        return RQ_OK;
}

/* --- all of it ---------------------------------------------------------------- */

static rq_err pass(unpack *u, rq_bytes piece, rq_buf *problem) {
        enum { INPUT_BYTES = 1024 * 1024 * 1024 }; /* zlib counts in 32 bits */
        while (piece.size > 0) {
                const size_t size = piece.size < INPUT_BYTES ? piece.size : INPUT_BYTES;
                rq_err r = (u->packed ? inflate_piece : take)(u, rq_bytes_of(piece.data, size), problem);
                if (r < 0)
                        return r;
                piece = rq_bytes_of(piece.data + size, piece.size - size);
        }
        return RQ_OK;
}

static rq_err decide(unpack *u, rq_buf *problem) {
        static const uint8_t magic[GZIP_MAGIC_BYTES] = { 0x1f, 0x8b, 8 };
        u->decided = true;
        u->packed = u->first_size == sizeof magic && memcmp(u->first, magic, sizeof magic) == 0;
        return pass(u, rq_bytes_of(u->first, u->first_size), problem);
}

rq_err unpack_add(unpack *u, rq_bytes piece, rq_buf *problem) {
        while (!u->decided && piece.size > 0) {
                u->first[u->first_size++] = piece.data[0];
                piece = rq_bytes_of(piece.data + 1, piece.size - 1);
                if (u->first_size == sizeof u->first) {
                        rq_err r = decide(u, problem);
                        if (r < 0)
                                return r;
                }
        }
        return pass(u, piece, problem);
}

rq_err unpack_end(unpack *u, unpacked *ret_facts, rq_buf *problem) {
        unpacked facts = { .packed = false };
        rq_err r = u->decided ? RQ_OK : decide(u, problem);
        if (r < 0)
                return r;
        if (u->packed && u->inflating)
                return complain(problem, RQ_ECORRUPT, "it is truncated: use another backup");
        if (u->head_size < HEAD_BYTES)
                return refuse_foreign(u, problem);
        if (u->bytes < u->announced)
                return rq_buf_printf(problem,
                                     "it is truncated: the database has %llu bytes, but only %llu are present. Use "
                                     "another backup",
                                     (unsigned long long) u->announced, (unsigned long long) u->bytes) < 0
                               ? RQ_ENOMEM : RQ_ECORRUPT;
        content_digest_end(u->digest, facts.digest);
        if (u->sealed && memcmp(facts.digest, u->seal, sizeof facts.digest) != 0)
                return complain(problem, RQ_ECORRUPT, "its content is not what was backed up: the digest does not "
                                "match. Use another backup");
        facts.bytes = u->bytes;
        facts.packed = u->packed;
        facts.sealed = u->sealed;
        *ret_facts = facts;
        return RQ_OK;
}

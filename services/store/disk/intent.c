#include "disk/intent.h"

#include <fcntl.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/state_file.h"

/* 0 magic, 8 version, 12 CRC-32C of the rest, 16 kind, 20 size of all,
 * 24 generation, 32 disk id, 48 index, 56 term, 64 clock, 72 hash,
 * 80 feature level, 84 frames, 88 page size, 92 idle entries, 96 database id,
 * 112 salts, 120 where changes begin. Of a swap also: 128 bytes of the file, 136 change
 * counter, 140 checksum of page 1, 144 zero. Of pages also: 128 their count, 132 the database's
 * size in pages, 136 their checksum, 140 zero. */
enum {
        VERSION         = 1,
        KIND_CHECKPOINT = 1,
        KIND_SWAP       = 2,
        KIND_PAGES      = 3,
        BODY_OFFSET     = 16,
};

static const uint8_t magic[8] = "RQINTNT";

/* Other fields lie between the parts of the position (state_position_put()). */
static const struct { size_t at, from, size; } pieces[] = { { 48, 0, 36 }, { 92, 36, 20 }, { 120, 56, 8 } };
enum { PIECES = sizeof pieces / sizeof pieces[0] };

static const struct { uint32_t kind, bytes; } kinds[] = {
        [INTENT_CHECKPOINT] = { KIND_CHECKPOINT, INTENT_BYTES },
        [INTENT_SWAP] = { KIND_SWAP, INTENT_SWAP_BYTES },
        [INTENT_PAGES] = { KIND_PAGES, INTENT_PAGES_BYTES },
};
enum { KINDS = sizeof kinds / sizeof kinds[0] };

static void encode(const intent *in, uint8_t *p, uint32_t kind, uint32_t size) {
        uint8_t position[STATE_POSITION_BYTES];
        memset(p, 0, size);
        memcpy(p, magic, sizeof magic);
        rq_put_u32(p + 8, VERSION);
        rq_put_u32(p + 16, kind);
        rq_put_u32(p + 20, size);
        rq_put_u64(p + 24, in->generation);
        memcpy(p + 32, in->disk_id.bytes, RQ_UUID_BYTES);
        state_position_put(position, &in->position);
        for (size_t i = 0; i < PIECES; i++)
                memcpy(p + pieces[i].at, position + pieces[i].from, pieces[i].size);
        rq_put_u32(p + 84, in->extent.frames);
        rq_put_u32(p + 88, in->extent.page_size);
        memcpy(p + 112, in->extent.salts, WAL_SALTS_BYTES);
        if (kind == KIND_SWAP) {
                rq_put_u64(p + 128, in->facts.bytes);
                rq_put_u32(p + 136, in->facts.change_counter);
                rq_put_u32(p + 140, in->facts.page1_crc);
                rq_put_u64(p + 144, in->sums_id);
        } else if (kind == KIND_PAGES) {
                rq_put_u32(p + 128, in->pages.count);
                rq_put_u32(p + 132, in->pages.database_pages);
                rq_put_u32(p + 136, in->pages.crc);
        }
        rq_put_u32(p + 12, rq_crc32c(0, p + BODY_OFFSET, size - BODY_OFFSET));
}

void intent_encode(const intent *in, uint8_t ret_bytes[static INTENT_BYTES]) {
        encode(in, ret_bytes, KIND_CHECKPOINT, INTENT_BYTES);
}

size_t intent_encode_any(const intent *in, uint8_t ret_bytes[static INTENT_SWAP_BYTES]) {
        encode(in, ret_bytes, kinds[in->kind].kind, kinds[in->kind].bytes);
        return kinds[in->kind].bytes;
}

static bool is_zero(const uint8_t *p, size_t size) {
        for (size_t i = 0; i < size; i++)
                if (p[i] != 0)
                        return false;
        return true;
}

/* The size comes before the kind. An intent of another kind may be longer, and must not look like a
 * torn write. */
rq_err intent_decode_slot(rq_bytes bytes, intent *ret_intent) {
        const uint8_t *p = bytes.data;
        uint8_t position[STATE_POSITION_BYTES];
        intent in = {0};
        uint32_t size;
        if (is_zero(p, INTENT_BYTES))
                return RQ_ENOENT;
        size = rq_get_u32(p + 20);
        if (memcmp(p, magic, sizeof magic) != 0 || size < INTENT_BYTES || size > bytes.size ||
            rq_get_u32(p + 12) != rq_crc32c(0, p + BODY_OFFSET, size - BODY_OFFSET))
                return RQ_ECORRUPT;
        const uint32_t kind = rq_get_u32(p + 16);
        size_t known = 0;
        while (known < KINDS && kinds[known].kind != kind)
                known++;
        if (rq_get_u32(p + 8) != VERSION || known == KINDS)
                return RQ_EVERSION;
        in.kind = (intent_kind) known;
        if (size < kinds[in.kind].bytes)
                return RQ_ECORRUPT;
        in.generation = rq_get_u64(p + 24);
        memcpy(in.disk_id.bytes, p + 32, RQ_UUID_BYTES);
        for (size_t i = 0; i < PIECES; i++)
                memcpy(position + pieces[i].from, p + pieces[i].at, pieces[i].size);
        state_position_get(position, &in.position);
        in.extent.frames = rq_get_u32(p + 84);
        in.extent.page_size = rq_get_u32(p + 88);
        memcpy(in.extent.salts, p + 112, WAL_SALTS_BYTES);
        if (in.kind == INTENT_SWAP) {
                in.facts = (database_facts) {
                        .bytes = rq_get_u64(p + 128), .page_size = in.extent.page_size,
                        .change_counter = rq_get_u32(p + 136), .page1_crc = rq_get_u32(p + 140),
                };
                in.sums_id = rq_get_u64(p + 144);
        } else if (in.kind == INTENT_PAGES) {
                in.pages = (intent_pages) {
                        .count = rq_get_u32(p + 128), .database_pages = rq_get_u32(p + 132),
                        .crc = rq_get_u32(p + 136),
                };
        }
        *ret_intent = in;
        return RQ_OK;
}

rq_err intent_decode(const uint8_t bytes[static INTENT_BYTES], intent *ret_intent) {
        return intent_decode_slot(rq_bytes_of(bytes, INTENT_BYTES), ret_intent);
}

rq_err intent_create(const files_io *io, int folder_fd) {
        static const uint8_t zeros[INTENT_SLOTS * INTENT_SLOT_BYTES];
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, INTENT_FILE_NAME, O_RDWR | O_CREAT);
        rq_err r;
        if (fd < 0)
                return files_io_error(errno);
        r = files_io_write_at(io, fd, zeros, sizeof zeros, 0);
        if (r < 0)
                return r;
        return io->sync(io->context, fd) < 0 ? files_io_error(errno) : RQ_OK;
}

/* Chooses the intent that counts. A slot that fails its checksum was torn by a power cut. Nothing
 * was done for it, and the other slot counts. That one must hold an intent, or be the slot that the
 * very first generation doesn't use. */
static rq_err choose(const rq_err result[static INTENT_SLOTS], const intent slots[static INTENT_SLOTS],
                     intent *ret_intent) {
        intent newest = {0};
        for (int i = 0; i < INTENT_SLOTS; i++) {
                if (result[i] == RQ_EVERSION)
                        return RQ_EVERSION;
                if (result[i] == RQ_OK && slots[i].generation % INTENT_SLOTS != (uint64_t) i)
                        return RQ_ECORRUPT;
                if (result[i] == RQ_OK && slots[i].generation > newest.generation)
                        newest = slots[i];
        }
        if (result[0] != RQ_ENOENT && result[1] == RQ_ENOENT)
                return RQ_ECORRUPT;
        if (result[0] == RQ_ECORRUPT && result[1] == RQ_ECORRUPT)
                return RQ_ECORRUPT;
        *ret_intent = newest;
        return RQ_OK;
}

static rq_err read_slots(const files_io *io, int fd, intent *ret_intent) {
        intent slots[INTENT_SLOTS] = {0};
        rq_err result[INTENT_SLOTS], r;
        for (uint32_t i = 0; i < INTENT_SLOTS; i++) {
                uint8_t bytes[INTENT_SLOT_BYTES];
                size_t size;
                r = files_io_read_at(io, fd, bytes, sizeof bytes, (uint64_t) i * INTENT_SLOT_BYTES, &size);
                if (r < 0)
                        return r;
                if (size < sizeof bytes)
                        return RQ_ECORRUPT;
                result[i] = intent_decode_slot(rq_bytes_of(bytes, sizeof bytes), &slots[i]);
        }
        return choose(result, slots, ret_intent);
}

rq_err intent_read(const files_io *io, int folder_fd, int *ret_fd, intent *ret_intent, rq_buf *ret_problem) {
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, INTENT_FILE_NAME, O_RDWR);
        rq_err r;
        if (fd < 0) {
                r = rq_err_from_errno(errno);
                (void) rq_buf_printf(ret_problem, "%s: cannot be opened: %s", INTENT_FILE_NAME, rq_err_text(r));
                return r;
        }
        r = read_slots(io, fd, ret_intent);
        if (r < 0) {
                (void) rq_buf_printf(ret_problem, "%s, offset 0: %s%s", INTENT_FILE_NAME, rq_err_text(r),
                                     r == RQ_EVERSION ? "; start the newer version of rq again" : "");
                return r;
        }
        *ret_fd = RQ_TAKE(fd, -1);
        return RQ_OK;
}

rq_err intent_write(const files_io *io, int fd, const intent *in) {
        uint8_t bytes[INTENT_SWAP_BYTES];
        rq_err r;
        size_t size = intent_encode_any(in, bytes);
        r = files_io_write_at(io, fd, bytes, size, in->generation % INTENT_SLOTS * INTENT_SLOT_BYTES);
        if (r < 0)
                return r;
        return io->sync(io->context, fd) < 0 ? RQ_EIO : RQ_OK;
}

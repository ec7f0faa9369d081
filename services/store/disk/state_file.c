#include "disk/state_file.h"

#include <fcntl.h>

#include "base/checksum.h"
#include "base/cleanup.h"

/* 0 magic, 8 version, 12 size of all, 16 sections, last 4 bytes CRC-32C.
 * Section: 0 tag, 4 flags, 8 size of data, 12 zero, 16 data, padded to 8. */
enum {
        VERSION          = 1,
        HEADER_BYTES     = 16,
        SECTION_BYTES    = 16,
        CRC_BYTES        = 4,
        SECTION_CRITICAL = 1,

        SECTION_POSITION = 1, /* state_position_put() */
        SECTION_FOLDER   = 2, /* disk id, generation, the file's bytes, page size, change counter, checksum of page 1,
                               * zero */
        SECTION_SETTINGS = 3, /* flags, zero */
        SECTION_SUMS     = 4, /* id, count, size of each, and so many pages with their marks */

        FOLDER_BYTES     = 48,
        SETTINGS_BYTES   = 8,
        SUMS_BYTES       = 16,
        RECENT_SUM_BYTES = 4 + PAGE_MARK_BYTES,

        SETTING_FOREIGN_KEYS = 1,
        SETTINGS_KNOWN       = SETTING_FOREIGN_KEYS,
};

static const uint8_t magic[8] = "RQSTATE";

static rq_err append_section(rq_buf *bytes, uint32_t tag, const void *data, size_t size) {
        static const uint8_t zeros[8];
        uint8_t head[SECTION_BYTES] = {0};
        rq_err r;
        rq_put_u32(head, tag);
        /* Releases that don't maintain the sums must drop that section (hazard 40). */
        rq_put_u32(head + 4, tag == SECTION_SUMS ? 0 : SECTION_CRITICAL);
        rq_put_u32(head + 8, (uint32_t) size);
        r = rq_buf_append(bytes, head, sizeof head);
        if (r < 0)
                return r;
        r = rq_buf_append(bytes, data, size);
        if (r < 0)
                return r;
        return rq_buf_append(bytes, zeros, -size & 7);
}

/* These share a number with the index of changes_from. */
#define HISTORY_BIT        (UINT64_C(1) << 63)
#define KEYS_SWITCHED_BIT  (UINT64_C(1) << 62)
#define KEYS_ENFORCED_BIT  (UINT64_C(1) << 61)
#define KEYS_INITIALLY_BIT (UINT64_C(1) << 60)
#define FOLLOWS_RESET_BIT  (UINT64_C(1) << 59)
#define KEYS_DEFAULT_BIT   (UINT64_C(1) << 58)

static uint64_t bits_of(foreign_keys_state keys) {
        return keys.switched ? KEYS_SWITCHED_BIT | (keys.enforced ? KEYS_ENFORCED_BIT : 0) |
                                       (keys.initially ? KEYS_INITIALLY_BIT : 0) |
                                       (keys.is_default ? KEYS_DEFAULT_BIT : 0)
                             : 0;
}

void state_position_put(uint8_t p[static STATE_POSITION_BYTES], const store_state *position) {
        rq_put_u64(p, position->index);
        rq_put_u64(p + 8, position->term);
        rq_put_u64(p + 16, position->clock_us);
        rq_put_u64(p + 24, position->outcome_hash);
        rq_put_u32(p + 32, (uint32_t) (position->idle_entries >> 32) << 8 | (uint8_t) position->feature_level);
        rq_put_u32(p + 36, (uint32_t) position->idle_entries);
        memcpy(p + 40, position->database_id.bytes, RQ_UUID_BYTES);
        rq_put_u64(p + 56, position->changes_from | (position->history ? HISTORY_BIT : 0) |
                                   bits_of(position->foreign_keys) | (position->follows_reset ? FOLLOWS_RESET_BIT : 0));
}

void state_position_get(const uint8_t p[static STATE_POSITION_BYTES], store_state *position) {
        position->index = rq_get_u64(p);
        position->term = rq_get_u64(p + 8);
        position->clock_us = rq_get_u64(p + 16);
        position->outcome_hash = rq_get_u64(p + 24);
        position->feature_level = p[32];
        position->idle_entries = (uint64_t) (rq_get_u32(p + 32) >> 8) << 32 | rq_get_u32(p + 36);
        memcpy(position->database_id.bytes, p + 40, RQ_UUID_BYTES);
        const uint64_t shared = rq_get_u64(p + 56);
        position->changes_from = shared & (KEYS_DEFAULT_BIT - 1);
        position->follows_reset = (shared & FOLLOWS_RESET_BIT) != 0;
        position->history = (shared & HISTORY_BIT) != 0;
        position->foreign_keys = (foreign_keys_state) { .switched = (shared & KEYS_SWITCHED_BIT) != 0,
                                                        .enforced = (shared & KEYS_ENFORCED_BIT) != 0,
                                                        .initially = (shared & KEYS_INITIALLY_BIT) != 0,
                                                        .is_default = (shared & KEYS_DEFAULT_BIT) != 0 };
}

static void put_folder(uint8_t *p, const state_file *state) {
        memcpy(p, state->disk_id.bytes, RQ_UUID_BYTES);
        rq_put_u64(p + 16, state->generation);
        rq_put_u64(p + 24, state->database.bytes);
        rq_put_u32(p + 32, state->database.page_size);
        rq_put_u32(p + 36, state->database.change_counter);
        rq_put_u32(p + 40, state->database.page1_crc);
}

static void get_folder(const uint8_t *p, state_file *state) {
        memcpy(state->disk_id.bytes, p, RQ_UUID_BYTES);
        state->generation = rq_get_u64(p + 16);
        state->database.bytes = rq_get_u64(p + 24);
        state->database.page_size = rq_get_u32(p + 32);
        state->database.change_counter = rq_get_u32(p + 36);
        state->database.page1_crc = rq_get_u32(p + 40);
}

static rq_err append_sums(rq_buf *bytes, const sums_state *sums) {
        uint8_t data[SUMS_BYTES + SUMS_RECENT_MAX * RECENT_SUM_BYTES] = {0}, *p = data + SUMS_BYTES;
        rq_put_u64(data, sums->id);
        rq_put_u32(data + 8, sums->count);
        rq_put_u32(data + 12, RECENT_SUM_BYTES);
        for (uint32_t i = 0; i < sums->count; i++, p += RECENT_SUM_BYTES) {
                rq_put_u32(p, sums->recent[i].page);
                page_mark_put(p + 4, sums->recent[i].mark);
        }
        return append_section(bytes, SECTION_SUMS, data, (size_t) (p - data));
}

/* A later version may list more sums than fit here, or other ones. Then all are rebuilt. */
static rq_err get_sums(rq_bytes data, sums_state *sums) {
        const uint32_t count = rq_get_u32(data.data + 8);
        const uint8_t *p = data.data + SUMS_BYTES;
        if (rq_get_u32(data.data + 12) != RECENT_SUM_BYTES)
                return RQ_OK;
        if (count > (data.size - SUMS_BYTES) / RECENT_SUM_BYTES)
                return RQ_ECORRUPT;
        if (count > SUMS_RECENT_MAX || rq_get_u64(data.data) == 0)
                return RQ_OK;
        sums->id = rq_get_u64(data.data);
        sums->count = count;
        for (uint32_t i = 0; i < count; i++, p += RECENT_SUM_BYTES) {
                sums->recent[i].page = rq_get_u32(p);
                sums->recent[i].mark = page_mark_get(p + 4);
                if (sums->recent[i].page == 0)
                        return RQ_ECORRUPT;
        }
        return RQ_OK;
}

rq_err state_file_encode(const state_file *state, rq_buf *ret_bytes) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        uint8_t head[HEADER_BYTES] = {0}, position[STATE_POSITION_BYTES] = {0}, folder[FOLDER_BYTES] = {0};
        uint8_t settings[SETTINGS_BYTES] = {0}, crc[CRC_BYTES];
        rq_err r;

        memcpy(head, magic, sizeof magic);
        rq_put_u32(head + 8, VERSION);
        state_position_put(position, &state->position);
        put_folder(folder, state);
        rq_put_u32(settings, state->settings.foreign_keys ? SETTING_FOREIGN_KEYS : 0);
        r = rq_buf_append(&bytes, head, sizeof head);
        if (r == RQ_OK)
                r = append_section(&bytes, SECTION_POSITION, position, sizeof position);
        if (r == RQ_OK)
                r = append_section(&bytes, SECTION_FOLDER, folder, sizeof folder);
        if (r == RQ_OK)
                r = append_section(&bytes, SECTION_SETTINGS, settings, sizeof settings);
        if (r == RQ_OK && state->sums.id != 0)
                r = append_sums(&bytes, &state->sums);
        if (r < 0)
                return r;
        if (bytes.size + CRC_BYTES > STATE_FILE_BYTES_MAX)
                return RQ_ETOOBIG;
        rq_put_u32(bytes.data + 12, (uint32_t) (bytes.size + CRC_BYTES));
        rq_put_u32(crc, rq_crc32c(0, bytes.data, bytes.size));
        r = rq_buf_append(&bytes, crc, sizeof crc);
        if (r < 0)
                return r;
        *ret_bytes = RQ_TAKE(bytes, (rq_buf) {0});
        return RQ_OK;
}

/* Decodes a section. Later versions may add data at its end, so more data than we know is fine. */
static rq_err decode_section(uint32_t tag, uint32_t flags, rq_bytes data, state_file *state, uint32_t *seen) {
        static const size_t size_min[] = { [SECTION_POSITION] = STATE_POSITION_BYTES,
                                           [SECTION_FOLDER] = FOLDER_BYTES,
                                           [SECTION_SETTINGS] = SETTINGS_BYTES,
                                           [SECTION_SUMS] = SUMS_BYTES };
        if (tag == 0 || tag >= sizeof size_min / sizeof size_min[0])
                return flags & SECTION_CRITICAL ? RQ_EVERSION : RQ_OK;
        if (data.size < size_min[tag] || (*seen & 1u << tag))
                return RQ_ECORRUPT;
        *seen |= 1u << tag;
        if (tag == SECTION_POSITION) {
                state_position_get(data.data, &state->position);
        } else if (tag == SECTION_FOLDER) {
                get_folder(data.data, state);
        } else if (tag == SECTION_SUMS) {
                return get_sums(data, &state->sums);
        } else {
                uint32_t settings = rq_get_u32(data.data);
                if ((settings & ~(uint32_t) SETTINGS_KNOWN) != 0)
                        return RQ_EVERSION;
                state->settings.foreign_keys = (settings & SETTING_FOREIGN_KEYS) != 0;
        }
        return RQ_OK;
}

static rq_err decode_sections(rq_bytes bytes, state_file *state, size_t *offset) {
        const uint32_t needed = 1u << SECTION_POSITION | 1u << SECTION_FOLDER | 1u << SECTION_SETTINGS;
        size_t end = bytes.size - CRC_BYTES;
        uint32_t seen = 0;
        while (*offset < end) {
                const uint8_t *head = bytes.data + *offset;
                size_t size, padded;
                rq_err r;
                if (end - *offset < SECTION_BYTES)
                        return RQ_ECORRUPT;
                size = rq_get_u32(head + 8);
                padded = size + (-size & 7u);
                if (padded > end - *offset - SECTION_BYTES)
                        return RQ_ECORRUPT;
                r = decode_section(rq_get_u32(head), rq_get_u32(head + 4), rq_bytes_of(head + SECTION_BYTES, size),
                                   state, &seen);
                if (r < 0)
                        return r;
                *offset += SECTION_BYTES + padded;
        }
        return *offset == end && (seen & needed) == needed ? RQ_OK : RQ_ECORRUPT;
}

rq_err state_file_decode(rq_bytes bytes, state_file *ret_state, size_t *ret_offset) {
        state_file state = {0};
        size_t offset = 0;
        rq_err r = RQ_OK;

        if (bytes.size < HEADER_BYTES + CRC_BYTES || memcmp(bytes.data, magic, sizeof magic) != 0) {
                r = RQ_ECORRUPT;
        } else if (rq_get_u32(bytes.data + 12) != bytes.size ||
                   rq_get_u32(bytes.data + bytes.size - CRC_BYTES) !=
                           rq_crc32c(0, bytes.data, bytes.size - CRC_BYTES)) {
                offset = bytes.size - CRC_BYTES;
                r = RQ_ECORRUPT;
        } else if (rq_get_u32(bytes.data + 8) != VERSION) {
                offset = 8;
                r = RQ_EVERSION;
        } else {
                offset = HEADER_BYTES;
                r = decode_sections(bytes, &state, &offset);
        }
        if (r < 0) {
                *ret_offset = offset;
                return r;
        }
        *ret_state = state;
        return RQ_OK;
}

static rq_err read_all(const files_io *io, int folder_fd, const char *path, rq_buf *ret_bytes) {
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, path, O_RDONLY);
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        size_t size = 0;
        rq_err r;
        if (fd < 0)
                return rq_err_from_errno(errno);
        do {
                r = rq_buf_reserve(&bytes, 4096);
                if (r < 0)
                        return r;
                r = files_io_read_at(io, fd, bytes.data + bytes.size, 4096, bytes.size, &size);
                if (r < 0)
                        return r;
                bytes.size += size;
        } while (size == 4096 && bytes.size <= STATE_FILE_BYTES_MAX);
        *ret_bytes = RQ_TAKE(bytes, (rq_buf) {0});
        return RQ_OK;
}

rq_err state_file_read(const files_io *io, int folder_fd, state_file *ret_state, rq_buf *ret_problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        size_t offset = 0;
        rq_err r = read_all(io, folder_fd, STATE_FILE_NAME, &bytes);
        if (r == RQ_ENOENT)
                return r;
        if (r < 0) {
                (void) rq_buf_printf(ret_problem, "%s: cannot be read: %s", STATE_FILE_NAME, rq_err_text(r));
                return r;
        }
        r = state_file_decode(rq_buf_bytes(&bytes), ret_state, &offset);
        if (r == RQ_EVERSION)
                (void) rq_buf_printf(ret_problem,
                                     "%s, offset %zu: written by a newer version of rq; start that version again",
                                     STATE_FILE_NAME, offset);
        else if (r < 0)
                (void) rq_buf_printf(ret_problem, "%s, offset %zu: damaged", STATE_FILE_NAME, offset);
        return r;
}

bool state_file_position(int parent_fd, const char *directory, store_state *ret_position) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0}, bytes = {0};
        state_file state;
        size_t offset;
        if (rq_buf_printf(&path, "%s/" STATE_FILE_NAME, directory) < 0 ||
            read_all(&files_io_kernel, parent_fd, (const char *) path.data, &bytes) < 0 ||
            state_file_decode(rq_buf_bytes(&bytes), &state, &offset) < 0)
                return false;
        *ret_position = state.position;
        return true;
}

rq_err state_file_write(const files_io *io, int folder_fd, const state_file *state) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        rq_err r = state_file_encode(state, &bytes);
        if (r < 0)
                return r;
        return files_io_replace(io, folder_fd, STATE_FILE_NAME, STATE_FILE_NEW_NAME, rq_buf_bytes(&bytes));
}

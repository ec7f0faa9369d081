#include "disk/memory_file.h"

#include <stddef.h>
#include <string.h>

#include "disk/lone_file.h"

enum { PIECE_BYTES = 64 * 1024 };

static void drop_pieces(memory_file *f, uint64_t kept) {
        while (f->count > kept)
                sqlite3_free(f->pieces[--f->count]);
}

static int close_file(sqlite3_file *base) {
        memory_file *f = (memory_file *) base;
        drop_pieces(f, 0);
        sqlite3_free(f->pieces);
        f->pieces = NULL;
        return SQLITE_OK;
}

/* Makes pieces up to that size; what nobody has written is zero, as in any file. */
static int make_room(memory_file *f, uint64_t size) {
        uint64_t wanted = (size + PIECE_BYTES - 1) / PIECE_BYTES;
        if (wanted > f->room) {
                uint64_t room = wanted < 8 ? 16 : wanted * 2;
                uint8_t **pieces = sqlite3_realloc64(f->pieces, room * sizeof *pieces);
                if (pieces == NULL)
                        return SQLITE_IOERR_NOMEM;
                f->pieces = pieces;
                f->room = room;
        }
        while (f->count < wanted) {
                uint8_t *piece = sqlite3_malloc(PIECE_BYTES);
                if (piece == NULL)
                        return SQLITE_IOERR_NOMEM;
                memset(piece, 0, PIECE_BYTES);
                f->pieces[f->count++] = piece;
        }
        return SQLITE_OK;
}

/* The part of a range that lies in one piece: where, and how much of it. */
static uint8_t *part(const memory_file *f, uint64_t offset, size_t wanted, size_t *ret_size) {
        size_t within = offset % PIECE_BYTES;
        *ret_size = wanted < PIECE_BYTES - within ? wanted : PIECE_BYTES - within;
        return f->pieces[offset / PIECE_BYTES] + within;
}

static int read_file(sqlite3_file *base, void *data, int size, sqlite3_int64 offset) {
        const memory_file *f = (const memory_file *) base;
        uint64_t at = (uint64_t) offset, there = at < f->size ? f->size - at : 0;
        size_t wanted = (size_t) size, known = there < wanted ? (size_t) there : wanted, bytes;
        for (size_t done = 0; done < known; done += bytes) {
                const uint8_t *from = part(f, at + done, known - done, &bytes);
                memcpy((uint8_t *) data + done, from, bytes);
        }
        if (known == wanted)
                return SQLITE_OK;
        memset((uint8_t *) data + known, 0, wanted - known);
        return SQLITE_IOERR_SHORT_READ;
}

static int write_file(sqlite3_file *base, const void *data, int size, sqlite3_int64 offset) {
        memory_file *f = (memory_file *) base;
        uint64_t at = (uint64_t) offset, end = at + (uint64_t) size;
        size_t bytes;
        int r = make_room(f, end);
        if (r != SQLITE_OK)
                return r;
        for (size_t done = 0; done < (size_t) size; done += bytes) {
                uint8_t *to = part(f, at + done, (size_t) size - done, &bytes);
                memcpy(to, (const uint8_t *) data + done, bytes);
        }
        if (end > f->size)
                f->size = end;
        return SQLITE_OK;
}

static int truncate_file(sqlite3_file *base, sqlite3_int64 size) {
        memory_file *f = (memory_file *) base;
        uint64_t left = (uint64_t) size;
        if (left >= f->size)
                return SQLITE_OK;
        f->size = left;
        drop_pieces(f, (left + PIECE_BYTES - 1) / PIECE_BYTES);
        if (left % PIECE_BYTES > 0)
                memset(f->pieces[f->count - 1] + left % PIECE_BYTES, 0, PIECE_BYTES - left % PIECE_BYTES);
        return SQLITE_OK;
}

static int size_of_file(sqlite3_file *base, sqlite3_int64 *ret_size) {
        *ret_size = (sqlite3_int64) ((const memory_file *) base)->size;
        return SQLITE_OK;
}

void memory_file_open(memory_file *file) {
        static const sqlite3_io_methods methods = {
                .iVersion = 1,
                .xClose = close_file,
                .xRead = read_file,
                .xWrite = write_file,
                .xTruncate = truncate_file,
                .xSync = lone_file_ignore,
                .xFileSize = size_of_file,
                .xLock = lone_file_ignore,
                .xUnlock = lone_file_ignore,
                .xCheckReservedLock = lone_file_check_reserved,
                .xFileControl = lone_file_control,
                .xSectorSize = lone_file_sector_size,
                .xDeviceCharacteristics = lone_file_characteristics,
        };
        *file = (memory_file) { .base.pMethods = &methods };
}

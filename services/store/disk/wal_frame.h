/* Writes a WAL frame with one system call. SQLite writes a frame's header and then its page, so the header waits here
 * for the page. The exception is a header that SQLite corrects at COMMIT (wal_seal.h): it has just read that frame,
 * and no page follows. The writer's thread. */
#ifndef RQ_STORE_WAL_FRAME_H
#define RQ_STORE_WAL_FRAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "disk/files_io.h"

/* {0}: nothing was written yet. */
typedef struct wal_frame {
        rq_buf bytes;         /* the header that waits; empty: none does */
        uint64_t offset;      /* of that header */
        uint64_t read_offset; /* of the last read, if no write has followed; else 0 */
} wal_frame;

void wal_frame_done(wal_frame *f);

/* To be called for each read of the WAL. */
static inline void wal_frame_note_read(wal_frame *f, uint64_t offset) { f->read_offset = offset; }

/* To be called instead of each write. After an error nothing waits. Errors: those of files_io_write_at(). */
rq_err wal_frame_write(wal_frame *f, const files_io *io, int fd, const void *data, size_t size, uint64_t offset);

/* To be called if a write is refused: SQLite abandons the frame. */
static inline void wal_frame_drop(wal_frame *f) { f->bytes.size = 0; }

static inline bool wal_frame_waits(const wal_frame *f) { return f->bytes.size > 0; }

#endif

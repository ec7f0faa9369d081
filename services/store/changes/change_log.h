/* The changes of rows that the store keeps, on disk, in the order of the log's entries: pieces
 * (change_items.h) in frames, frames in segments. Format: docs/internals/disk-format-store.md, Changes.
 *
 * The changes of an entry are there exactly if the entry counts as applied. The writer appends
 * frames before it commits, and publishes them after it. A start drops those of entries that it is
 * going to apply again. Before a checkpoint makes an entry durable without the log, it makes the
 * entry's changes durable (change_log_sync). */
#ifndef RQ_STORE_CHANGE_LOG_H
#define RQ_STORE_CHANGE_LOG_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "disk/compressed_file.h"
#include "disk/files_io.h"

typedef struct change_log change_log;

typedef struct change_log_options {
        const files_io *io;
        int store_fd;       /* the store's folder, in which the folder of the changes is */
        uint64_t bytes_max; /* beyond it the oldest segment goes; 0: 1 GiB */
        bool unnamed;       /* the segments have no names, and end with the log */
} change_log_options;

/* Nothing is kept yet. Errors: RQ_ENOMEM. */
rq_err change_log_new(const change_log_options *options, change_log **ret_log);
change_log *change_log_free(change_log *log); /* accepts NULL, returns NULL */

/* A log only for reading the synced changes of a database that no writer has, although one may open it meanwhile. It
 * has the entries from from_index, or its oldest one, to last_index. It changes no file.
 * Errors: RQ_ENOENT (the files don't reach last_index), RQ_EMFILE, RQ_EIO, RQ_ENOMEM. */
rq_err change_log_view(const change_log_options *options, const rq_uuid *database_id, uint64_t from_index,
                       uint64_t last_index, change_log **ret_log);

/* The log stays until change_log_free() was called once more. Returns it. Any thread. */
change_log *change_log_hold(change_log *log);

/* The writer's thread may call the next ones. */

/* Where the database stands at a start: the last applied entry, and the last one that is durable
 * without the log. */
typedef struct change_log_position {
        rq_uuid database_id;
        uint64_t index, durable_index;
} change_log_position;

/* Goes on with what is in the folder, as far as it fits the position. If it doesn't, or can't be read, the
 * changes begin behind the position. *ret_anew: they do. Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM. */
rq_err change_log_open(change_log *log, const change_log_position *at, bool *ret_anew);
/* Forgets all changes, and keeps those of the entries behind this one. */
rq_err change_log_begin(change_log *log, const rq_uuid *database_id, uint64_t after);
/* Deletes all changes, and keeps none. */
void change_log_end(change_log *log);
/* Says what the changes are kept for. from: programs may follow those behind this entry; 0: none may, and only an undo
 * needs them. Then they take at most history_bytes_max, and where they can't be written they begin anew, and nothing
 * fails. */
void change_log_use(change_log *log, uint64_t from, uint64_t history_bytes_max);

/* Replaces the limit, and deletes the oldest changes beyond it. Between transactions. */
void change_log_limit(change_log *log, uint64_t bytes_max);

/* Deletes the segments that were last written before that time. The last one is ended if its first change is older
 * than end_us. Also deletes the oldest ones while the disk has no room to spare. Between transactions. */
void change_log_trim(change_log *log, uint64_t before_us, uint64_t end_us);

/* Deletes the oldest changes until at most so many bytes remain on disk. Between transactions. */
void change_log_shrink(change_log *log, uint64_t disk_bytes);

/* Sets the clock of the last applied entry, which the next segment records. CHANGE_LOG_NO_PAST: the cluster is new. */
enum { CHANGE_LOG_NO_PAST = 1 };
void change_log_set_clock(change_log *log, uint64_t clock_us);

bool change_log_is_on(const change_log *log); /* any thread */

/* The entries that a piece has changes of. */
typedef struct change_span {
        uint64_t first, last;
        bool goes_on; /* the next piece may have more changes of the last one */
} change_span;

/* Writes a piece behind those of the transaction at hand. Frames of a transaction count from 0.
 * Errors: RQ_ENOSPC, RQ_EIO. */
rq_err change_log_append(change_log *log, rq_bytes piece, const change_span *span);
size_t change_log_frames(const change_log *log);
/* The transaction has more changes than may be kept, as far as they aren't taken back yet. */
bool change_log_is_too_large(const change_log *log);
/* Cuts off what was taken back, which a start would take for changes. To be called before each
 * COMMIT. Errors: RQ_ENOSPC, RQ_EIO. */
rq_err change_log_settle(change_log *log);
/* Takes back the frame with this number and those behind it. *ret_piece gets what was in it. If that wasn't written for
 * lack of room, the frame stays, and the piece is empty. */
rq_err change_log_take_back(change_log *log, size_t frame, rq_buf *ret_piece, change_span *ret_span);
/* Takes back all frames that weren't published. */
void change_log_abandon(change_log *log);
/* The entries up to this one are committed: readers may see their changes. */
void change_log_publish(change_log *log, uint64_t index);

/* Makes the changes of all entries up to this one durable. Any thread. Errors: RQ_EIO, RQ_ENOSPC. */
rq_err change_log_sync(change_log *log, uint64_t index);

/* Compresses one segment whose entries are all durable without the log, as a compressor_step does
 * (disk/compressor.h). One thread at a time. */
rq_err change_log_compress(change_log *log, uint64_t durable_index, uint64_t before_us,
                           const compress_control *control);

/* Reading. Any thread. */

typedef struct change_log_span {
        bool on;
        uint64_t oldest, newest; /* changes of the entries from oldest to newest are there; newest may be oldest - 1 */
        uint64_t bytes, bytes_max; /* before compression */
} change_log_span;
change_log_span change_log_span_get(change_log *log);
change_log_span change_log_followed_get(change_log *log); /* the part that programs may follow */

/* All changes with a later clock are kept. 0: unknown. */
uint64_t change_log_complete_after(change_log *log);

typedef struct change_log_space {
        uint64_t disk_bytes;
        uint64_t first_written_us, last_written_us; /* of the oldest and the newest segment with changes; 0: none */
} change_log_space;
change_log_space change_log_space_get(change_log *log);

/* An entry from which on all changes since that time are found: the first one of a segment. 0: nothing is kept. */
uint64_t change_log_since(change_log *log, uint64_t clock_us);

/* Where a frame begins. {0}: nowhere yet. */
typedef struct change_place {
        uint64_t segment, offset;
} change_place;

/* Reads the first frame at or behind the place that has changes of this entry or a later one, into
 * an empty buffer. A place that is of no use any more is looked for anew. *place: of that frame;
 * *ret_next: behind it. Errors: RQ_EAGAIN (there is none yet), RQ_ENOENT (the entry is older than the oldest
 * one, or nothing is kept), RQ_ECORRUPT, RQ_EIO, RQ_ENOMEM. */
rq_err change_log_read(change_log *log, uint64_t from_index, change_place *place, change_place *ret_next, rq_buf *piece,
                       change_span *ret_span);

#endif

/* The past of the database, as far as it is kept: what each checkpoint has overwritten (history_piece.h), in the
 * segments of a folder, and the commits since the last checkpoint, in memory. past.h reads it.
 *
 * A piece is durable before the intent of its checkpoint. So no page changes before its old content is kept. If a piece
 * can't be written, all that is older is deleted, and the checkpoint goes on: no function here fails for the writer.
 * See docs/internals/history.md#pages. */
#ifndef RQ_STORE_HISTORY_H
#define RQ_STORE_HISTORY_H

#include <stdbool.h>

#include "disk/recover.h"
#include "disk/wal_index.h"
#include "history/history_piece.h"

typedef struct history history;

typedef struct history_limits {
        uint64_t time_us;   /* how long a past state is kept; 0: 24 hours */
        uint64_t bytes_max; /* 0: 1 GiB */
} history_limits;

/* Goes on with what the folder has, if that ends where the database stands; else deletes it. All is borrowed until
 * history_free(), but for found and limits. Errors: RQ_ENOMEM. */
rq_err history_open(const live_files *files, int store_fd, const recovery *found, wal_index *index,
                    const history_limits *limits, history **ret_history);
history *history_free(history *h); /* no past may be open */

/* --- the writer's thread ------------------------------------------------------------------- */

/* Notes a commit. The history begins and ends as state->history says. */
void history_committed(history *h, const store_state *state, const wal_position *at);

/* No entry after the last commit, up to this index, is for this database. */
void history_skip_to(history *h, uint64_t index);

/* So many frames are in the database file. To be called before SQLite learns it. */
void history_copied(history *h, uint32_t frames);

/* Deletes every past state, and ends the pasts that are open. The history begins anew with the last commit. */
void history_forget(history *h);

/* Deletes the states that were replaced before cutoff_us, and what takes space that the disk needs. */
void history_trim(history *h, uint64_t cutoff_us);

/* Deletes the oldest segments until at most so many bytes remain on disk. It skips that during a checkpoint. */
void history_shrink(history *h, uint64_t disk_bytes);

/* --- the checkpoint's thread --------------------------------------------------------------- */

/* To be called before the intent is written. The commit that it names must have been noted. May be repeated.
 * For a replacement of the file it saves all pages, which only the next start finds. If that intent isn't written,
 * history_not_replaced() deletes them. If saving fails, the history restarts, except for RQ_ENOSPC: a write of another
 * database has filled the disk, and the checkpoint must wait. */
rq_err history_save(history *h, const intent *in, const write_pace *pace);
void history_not_replaced(history *h);

/* --- the compressor's thread --------------------------------------------------------------- */

/* A compressor_step (compressor.h). It takes the newest segment to which nothing more is appended. */
rq_err history_compress(history *h, uint64_t before_us, const compress_control *control);

/* --- any thread ----------------------------------------------------------------------------- */

typedef struct history_span {
        bool on;
        history_commit oldest;
        uint64_t bytes;      /* before compression; the limit applies to these */
        uint64_t disk_bytes;
        uint64_t first_expiry_us, last_expiry_us; /* when age deletes the oldest segment, and the newest; 0: none */
        history_limits limits;
} history_span;

history_span history_span_get(history *h);

/* What is older than the limit of age is gone at most so much later. */
uint64_t history_slack_us(const history *h);

/* --- for past.c ------------------------------------------------------------------------------ */

/* The last commit that isn't later than this. */
typedef struct history_moment {
        uint64_t index; /* 0: the clock says it */
        uint64_t clock_us;
} history_moment;

static inline bool history_has_reached(const history_moment *m, const history_commit *c) {
        return m->index > 0 ? c->index <= m->index : c->clock_us <= m->clock_us;
}

/* A place in the history is the number of a segment and an offset in it. Later ones are higher; 0 is none. */
enum { HISTORY_OFFSET_BITS = 40 };
static inline uint64_t history_offset(uint64_t place) { return place & ((UINT64_C(1) << HISTORY_OFFSET_BITS) - 1); }

typedef struct history_mark {
        uint64_t epoch;        /* it is another one when the history has begun anew */
        uint64_t place;        /* no piece before it is needed */
        bool in_memory;        /* no piece has the commit yet: */
        history_commit commit; /* this one, */
        uint64_t frames;       /* which ends so many frames behind the start of the store. Else 0 */
        bool is_first;         /* the next piece begins with it */
        uint64_t next_index;   /* of the commit after it; 0: there was none */
} history_mark;

/* Where to look for a moment, leaving out the segments from before_place on. Errors: RQ_ENOENT (no history is kept),
 * RQ_ECANCELED (the moment is too early). */
rq_err history_find(history *h, const history_moment *moment, uint64_t before_place, history_mark *ret_mark);

/* Rises before the database file or the WAL changes in a way that a past must know of. */
uint64_t history_version(const history *h);

/* The database as of the end of the last piece, or as of the mark if that is later: these frames over the file. */
typedef struct history_tip {
        uint64_t version, end;
        frame_list frames;
} history_tip;

/* Errors: RQ_ECANCELED (what the mark needs is gone), RQ_ENOMEM. */
rq_err history_tip_get(history *h, const history_mark *mark, history_tip *ret_tip);

/* Whether all is still there that the mark needs. */
bool history_has(history *h, const history_mark *mark);

/* The first piece at or behind a place, and the end of its segment. False: there is none. */
bool history_next(history *h, uint64_t *place, uint64_t *ret_end);

/* Opens the segment of a place. Errors: RQ_ECANCELED (it is gone), RQ_ECORRUPT, and what errno names. */
rq_err history_open_segment(const history *h, uint64_t place, int *ret_fd, bool *ret_compressed);

const live_files *history_files(const history *h);

#endif

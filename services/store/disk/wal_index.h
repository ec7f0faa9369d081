/* The wal-index of one database in heap memory, with its eight locks, shared by all connections of
 * one process. SQLite's os_unix.c has an mmap'ed -shm file and POSIX locks for that; with heap
 * memory no other program can take part (hazard 16). Offsets and lock numbers are those of
 * https://sqlite.org/walformat.html, section 2. Functions that return int return SQLite's codes.
 * Thread-safe. */
#ifndef RQ_STORE_WAL_INDEX_H
#define RQ_STORE_WAL_INDEX_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

typedef struct wal_index wal_index;

/* The locks that one connection holds: bit n is lock n. {0} holds nothing. */
typedef struct wal_index_user { uint16_t shared, exclusive; } wal_index_user;

/* Where the WAL stands: its last committed frame, and what identifies the WAL. */
typedef struct wal_position {
        uint32_t frames;
        uint32_t copied;    /* how many of the frames are in the database file */
        uint32_t pages;     /* the size of the database as of the last frame */
        uint32_t page_size;
        uint8_t salts[8];   /* as in the WAL's header; meaningless with 0 frames */
} wal_position;

rq_err wal_index_new(wal_index **ret_index);
wal_index *wal_index_free(wal_index *w);

/* For sqlite3_io_methods. */
int wal_index_map(wal_index *w, int region, int region_bytes, int extend, void volatile **ret_memory);
int wal_index_lock(wal_index *w, wal_index_user *user, int first, int count, int flags);
void wal_index_barrier(wal_index *w);
void wal_index_leave(wal_index *w, wal_index_user *user);

/* Makes `into` an index of its own, of the state at the WAL's end. A connection to `into` sees that
 * state. It writes to a WAL of its own, from the same offset on, and nobody else sees that. user
 * holds the state until wal_index_leave(), as a reader does. *ret_frames: how many frames of the
 * WAL belong to the state; 0: the database file is all of it. No connection to `into` may be in a
 * transaction.
 * Errors: RQ_EAGAIN (the index has just been changing: try again), RQ_ENOMEM. */
rq_err wal_index_fork(wal_index *of, wal_index_user *user, wal_index *into, uint32_t *ret_frames,
                      uint32_t *ret_page_size);

/* Forgets everything; no connection may be open. */
void wal_index_reset(wal_index *w);

/* For the writer's thread, between transactions. Another thread may call it, too. It then gets a
 * position that was true at some time during the call only if no commit began and the WAL wasn't
 * begun anew meanwhile; the thread has to make sure of that. */
wal_position wal_index_position(wal_index *w);

/* The pages of the committed frames from `first` (the first of all is 0) up to, not including, `end`. Any thread,
 * while the WAL can't begin anew. */
void wal_index_pages(wal_index *w, uint32_t first, uint32_t end, uint32_t *ret_pages);

/* The last frame that may be copied into the database file now. Readers of an older state hold up
 * the frames behind it. Once the limit has been at or above a committed frame, that frame may be
 * copied for good: a new reader reads at the WAL's end, and SQLite looks again after it has its
 * lock. */
uint32_t wal_index_copy_limit(wal_index *w);

/* Whether a reader holds frames of the WAL, so that the WAL can't begin anew. */
bool wal_index_held(wal_index *w);

/* Tells SQLite that so many of the first frames are in the database file (nBackfill). If that is
 * all of them and no reader holds the WAL, the next commit begins it anew. The writer's thread,
 * between transactions. */
void wal_index_set_copied(wal_index *w, uint32_t frames);

/* Whether SQLite keeps its index as this file expects it. To be called after the first use. */
bool wal_index_known(wal_index *w);

#endif

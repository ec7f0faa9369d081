/* Two SQLite VFSes over one database file and its WAL: "writer" and "reader". Three things differ:
 * the writer's clock is the entry clock, only the writer may write, and only the writer's failures
 * are recorded. SQLite writes the WAL, and never the database file (hazard 13): a write there
 * fails, and is recorded.
 *
 * Only the writer uses the WAL through SQLite. To a reader the WAL is empty, and the database file is the state that
 * its transaction has pinned (pin.h).
 *
 * Each page that is read is verified (live_files.h). Damage is SQLITE_IOERR_DATA, and the writer records it.
 *
 * All connections share the descriptors given to vfs_new, so that none is ever closed under another
 * one's locks (hazard 15). Locks and the wal-index are in memory (hazard 16). xSync does nothing:
 * the caller syncs. The WAL is whatever file wal_fd is, whatever name SQLite has for it. Knows
 * nothing of checkpoints or intents. Thread-safe where connections are. */
#ifndef RQ_STORE_VFS_H
#define RQ_STORE_VFS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "disk/live_files.h"
#include "disk/pin.h"
#include "disk/wal_index.h"

typedef struct vfs vfs;

typedef enum vfs_failure { VFS_OK, VFS_FULL, VFS_IO, VFS_TOO_MUCH, VFS_DAMAGED } vfs_failure;

/* Registers the VFSes with SQLite. Descriptors and io are borrowed until vfs_free.
 * Without a database (files is NULL) they serve temporary files only. Errors: RQ_ENOMEM, RQ_EIO. */
rq_err vfs_new(const files_io *io, int folder_fd, const live_files *files, vfs **ret_vfs);

/* A view of the same database for one connection, which is opened with vfs_writer_name(). From
 * vfs_view_begin() to vfs_view_end() the connection sees the state of the begin. It writes into a
 * WAL of its own, which nobody else reads, and has its own clock and failures. The view pins that
 * state as a reader does. At both calls the connection must be in no transaction. `of` outlives the
 * view.
 * Errors: RQ_ENOMEM, RQ_ENOSPC, RQ_EIO; begin also RQ_EAGAIN (commits came too fast: try again). */
rq_err vfs_new_view(vfs *of, vfs **ret_view);
rq_err vfs_view_begin(vfs *view);
void vfs_view_end(vfs *view);
uint64_t vfs_view_bytes(const vfs *view); /* the size of its own WAL */

/* All connections must be closed. */
vfs *vfs_free(vfs *v);

/* Names for sqlite3_open_v2. The file's name must be DATABASE_FILE_NAME, behind any folder. */
const char *vfs_writer_name(const vfs *v);
const char *vfs_reader_name(const vfs *v);

/* Sets the time of the writer's date functions, in microseconds since 1970. */
void vfs_set_clock(vfs *v, uint64_t clock_us);

/* Whether the WAL's file is larger. The size is tracked, because after an fstat() recent kernels update the inode's
 * timestamp at the next write. Call vfs_wal_resized() when truncating the file directly. The writer's thread. */
bool vfs_wal_exceeds(vfs *v, uint64_t bytes);
void vfs_wal_resized(vfs *v);

/* For a branch: the writer's temporary files have at most so many bytes together (VFS_TOO_MUCH), and take only the room
 * that a branch may take (VFS_FULL). */
void vfs_limit_temporary(vfs *v, uint64_t bytes_max);

/* Beyond so many bytes, the WAL of a view of v gets only the room that a branch may take (VFS_TOO_MUCH); 0: no bound.
 * Any thread. */
void vfs_limit_views(vfs *v, uint64_t bytes_max);

/* The writer's files get a full disk once less than so many bytes are free; 0: no sooner than others. The second says
 * whether that has happened since the first was called. The writer's thread. */
void vfs_leave_free(vfs *v, uint64_t bytes);
bool vfs_has_left_free(const vfs *v);

/* The first failure of the writer's files since the last call with clear. */
vfs_failure vfs_failed(vfs *v, bool clear);

/* From begin to end the calling thread waits for nothing. It may read that many times from files,
 * gets only what the kernel has in memory, and neither writes nor sleeps. What would need more fails with
 * SQLITE_IOERR or SQLITE_BUSY; then the end returns true. */
void vfs_hasty_begin(uint32_t reads);
bool vfs_hasty_end(void);

wal_index *vfs_wal_index(vfs *v);
pin_set *vfs_pins(vfs *v);

/* The pin of a reader's open transaction. NULL: it is in none, or is no connection of these VFSes. */
const pin *vfs_pin_of(sqlite3 *reader);

#endif

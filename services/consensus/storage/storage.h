/* The node's log on its way to disk and back. What the core wants to be durable goes to the log writer; the core
 * hears when it is. Entries that have left the memory are read again. retention.h decides which segments are
 * dropped. */
#ifndef RQ_CONSENSUS_STORAGE_H
#define RQ_CONSENSUS_STORAGE_H

#include "context/part.h"
#include "io/log_writer.h"
#include "membership/founding.h"

struct storage;
extern const part storage_part;
rq_err storage_init(struct storage *s, node_context *node);

/* Begins with the log that was found. Takes the catalog and the hard state file from f. While the
 * node is in no cluster, there is nothing to write. Errors are logged. */
rq_err storage_open(struct storage *s, founding *f);
void storage_close(struct storage *s);

/* Whether the open log has space for one more record. Errors: RQ_ENOSPC, RQ_EIO. */
rq_err storage_check_space(struct storage *s, uint64_t record_bytes);
uint64_t storage_pending_bytes(const struct storage *s); /* accepted, but not durable yet */
bool storage_has_failed(const struct storage *s); /* a write or sync failed, so the node restarts */
/* There is no space for what is to be written: the last entry that wasn't admitted, or one that was; or for the own
 * store. One that is too large for what is free doesn't make a disk full: others are accepted. */
bool storage_is_full(struct storage *s);
/* Sets node_store.full. The log then frees its unused segments instead of reusing them. */
void storage_note_store_full(struct storage *s, bool is_full);
/* What was handed over waits for space. So does all that a leader sends from now on, and the store gets none of it. */
bool storage_is_stalled(const struct storage *s);

/* Hands over what this step of the core wants on disk. After an error nothing is acknowledged any
 * more. */
void storage_write(struct storage *s, const driver_plan *plan);

/* The segments on disk. The pointer stays valid when the log is reopened. */
const log_catalog *storage_catalog(const struct storage *s);
/* How many of these oldest segments can be dropped now without delaying writes. All, if the writer waits for space. */
size_t storage_pace_drop(const struct storage *s, size_t count);
/* At least one segment must remain. Returns the last entry that was dropped, or 0. */
raft_index storage_drop_oldest(struct storage *s, size_t count);

/* Erases all entries that the log has at the beginning. Call storage_purge() until it returns true. It keeps the
 * entries after `released`. *ret_dropped: the last entry that was dropped, if any was. */
void storage_purge_begin(struct storage *s);
bool storage_purge(struct storage *s, raft_index released, raft_index *ret_dropped);
bool storage_is_blank(const struct storage *s); /* nothing was logged since a purge */

/* Writes down how far the log is committed, so that a restart notices a log that has lost its end. That costs an
 * fsync, so the part itself does it seldom. */
void storage_write_hint(struct storage *s);

bool storage_is_idle(const struct storage *s); /* everything that was handed over is durable */

/* Reads records from first to last, up to bytes_max but at least one. They are borrowed until the
 * next call. After RQ_ECORRUPT problem names file and offset. Errors: those of log_catalog_read(). */
rq_err storage_read(struct storage *s, raft_index first, raft_index last, size_t bytes_max, rq_bytes *ret_records,
                    uint32_t *ret_count, rq_buf *problem);
raft_index storage_last_index(const struct storage *s); /* of what can be read; 0: nothing */
/* Of the segments that have later entries, and are at least so large. */
uint64_t storage_bytes_behind(const struct storage *s, raft_index index, uint64_t segment_bytes_min);
/* The records have been sent: gives back the memory of large ones. Not needed after an error, or if
 * the records are read again soon. */
void storage_end_reading(struct storage *s);

/* For status. */
typedef struct storage_view {
        log_writer_stats writer;
        uint64_t segment_count, bytes, unwritten_bytes; /* bytes: of all segments */
} storage_view;
void storage_get_view(const struct storage *s, storage_view *ret_view);

#endif

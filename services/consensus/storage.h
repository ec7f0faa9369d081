/* The node's log on its way to disk and back. What the core wants to be durable goes to the log writer; the core
 * hears when it is. Entries that have left the memory are read again. Segments that no node needs any more are
 * dropped. */
#ifndef RQ_CONSENSUS_STORAGE_H
#define RQ_CONSENSUS_STORAGE_H

#include "io/log_writer.h"
#include "membership/founding.h"
#include "node/consensus.h"

typedef struct storage storage;
rq_err storage_new(consensus *c, storage **ret_storage); /* RQ_ENOMEM and the like */
storage *storage_free(storage *s);                       /* accepts NULL, returns it */

/* Begins with the log that was found. Takes the catalog and the hard state file from f. While the
 * node is in no cluster, there is nothing to write. Errors are logged. */
rq_err storage_open(consensus *c, founding *f);
void storage_close(storage *s);

/* Whether an entry with this body may be taken by a leader. Errors: RQ_ENOSPC (logged), RQ_EIO. */
rq_err storage_admits(consensus *c, size_t body_bytes);
const char *storage_refusal(const storage *s); /* why the last one wasn't, for the client */
/* There is no space for what is to be written: the last entry that wasn't admitted, or one that was; or for the own
 * store. One that is too large for what is free doesn't make a disk full: others go on. */
bool storage_is_full(const consensus *c);
/* Sets store_full. The log then frees its unused segments instead of reusing them. */
void storage_note_store_full(consensus *c, bool is_full);
/* What was handed over waits for space. So does all that a leader sends from now on, and the store gets none of it. */
bool storage_is_stalled(const storage *s);

/* Hands over what this turn of the core wants on disk. After an error nothing is acknowledged any
 * more. */
void storage_write(consensus *c, const driver_plan *plan);

/* Drops the oldest segments, up to where no member needs the log, and within the limits on its size. What comes
 * behind `shipped` stays for the continuous backup (shipping_held()). Returns the last entry that is gone; 0: none is.
 * Only if storage_may_compact(). */
bool storage_may_compact(const consensus *c);
raft_index storage_compact(consensus *c, raft_index shipped);

/* Rids the folder of all that the log has at the begin. storage_purge() does what it can of that, and is called until
 * it returns true. It keeps what storage_compact() has to keep; with at_once nothing for members that lack it.
 * *ret_dropped: the last entry that is gone, if any is. */
void storage_purge_begin(storage *s);
bool storage_purge(consensus *c, raft_index shipped, bool at_once, raft_index *ret_dropped);
bool storage_is_blank(const storage *s); /* nothing was logged since a purge */

/* This entry can't be read, and a member needs it. Drops the log up to it, so that the member gets a snapshot. Returns
 * the last entry that is gone; 0: the own store or the continuous backup may need the log there still. */
raft_index storage_give_up(consensus *c, raft_index index, raft_index shipped);

/* Writes down how far the log is committed, so that a restart notices a log that has lost its end. That costs an
 * fsync, so it is done seldom unless now is set. */
void storage_write_hint(consensus *c, bool now);

bool storage_is_idle(const storage *s); /* everything that was handed over is durable */

/* Reads records from first to last, up to bytes_max but at least one. They are borrowed until the
 * next call. After RQ_ECORRUPT problem names file and offset. Errors: those of log_catalog_read(). */
rq_err storage_read(storage *s, raft_index first, raft_index last, size_t bytes_max, rq_bytes *ret_records,
                    uint32_t *ret_count, rq_buf *problem);
raft_index storage_last_index(const storage *s); /* of what can be read; 0: nothing */
/* Of the segments that have later entries, and are at least so large. */
uint64_t storage_bytes_behind(const storage *s, raft_index index, uint64_t segment_bytes_min);
/* The records have been sent: gives back the memory of large ones. Not needed after an error, or if
 * the records are read again soon. */
void storage_end_reading(storage *s);

/* For status. */
typedef struct storage_view {
        log_writer_stats writer;
        uint64_t segment_count, bytes, unwritten_bytes; /* bytes: of all segments */
} storage_view;
void storage_get_view(const storage *s, storage_view *ret_view);

#endif

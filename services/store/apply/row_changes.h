/* The changes of rows, as the applier has them: whether they are kept is a fact of the log (store_state.h),
 * and they follow its transactions. One thread: the writer's. */
#ifndef RQ_STORE_ROW_CHANGES_H
#define RQ_STORE_ROW_CHANGES_H

#include <stdbool.h>

#include "changes/capture.h"
#include "changes/change_log.h"
#include "core/store_state.h"
#include "storage/files.h"

/* {0}: before row_changes_open(). */
typedef struct row_changes {
        files *files;
        change_log *log;
        uint64_t history_bytes_max; /* if only the history needs them; 0: as much as otherwise. The caller sets it */
        capture *capture; /* writes to the log; NULL: no changes are kept */
        capture *begun;   /* takes its place once the transaction at hand is committed */
        uint32_t starved_tries; /* tries in a row in which the recording ran out of memory */
} row_changes;

/* Goes on with the changes that are there, if any are kept. Errors: those of change_log_open(). */
rq_err row_changes_open(row_changes *c, files *f, const store_state *state, const change_log_options *options);
/* index: all entries up to it are applied. */
void row_changes_close(row_changes *c, uint64_t index);

/* To be called before the COMMIT that leads from state to next; then one of the other two. Errors: RQ_ENOSPC, RQ_EIO,
 * RQ_ENOMEM. */
rq_err row_changes_write(row_changes *c, const store_state *state, const store_state *next);
void row_changes_failed(row_changes *c);
/* True: they are kept from now on, or aren't any more. The writer's connection has to be attached to
 * c->capture, without the statements that it has. */
bool row_changes_committed(row_changes *c, const store_state *state);

/* To be called with the result of each try of a transaction. If the recording runs out of memory again and again, the
 * next try records no rows. If that succeeds, all changes up to it are dropped, as for a write above -changes-limit. */
void row_changes_tried(row_changes *c, rq_err result);

/* Deletes those that only the history keeps, as far as they are too old, or the disk needs their room. */
void row_changes_trim(row_changes *c, const store_state *state, uint64_t cutoff_us);

/* Shrinks those that only the history keeps to at most so many bytes on disk. Returns how many they take then. */
uint64_t row_changes_shrink(row_changes *c, const store_state *state, uint64_t disk_bytes);

/* They begin anew: another database is about to take the place of this one, or the past is to be forgotten. */
void row_changes_drop(row_changes *c, const store_state *state);

#endif

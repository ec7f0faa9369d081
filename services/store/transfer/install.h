/* Stages a snapshot that comes in chunks: as the file of swap.h, or as a whole directory (set_staging.h). A thread of
 * its own unpacks, checks and writes the chunks, and compares the result with what was announced. Nothing is replaced
 * here.
 *
 * All calls are the loop's. */
#ifndef RQ_STORE_INSTALL_H
#define RQ_STORE_INSTALL_H

#include "core/snapshot_chunk.h"
#include "disk/image.h"
#include "disk/state_file.h"
#include "loop/loop.h"
#include "transfer/set_staging.h"

typedef struct install install;

typedef enum install_phase { INSTALL_STAGING, INSTALL_STAGED, INSTALL_FAILED } install_phase;

/* what: as announced; its folder_fd must stay open. as_directory: must be true for a set. wake is signalled whenever
 * something has changed. Errors: RQ_ENOMEM. */
rq_err install_new(const set_staging_options *what, const image_id *id, bool as_directory, rq_wake *wake,
                   install **ret_install);

/* Waits for the chunk at hand. What was staged stays in the folder until it is discarded. */
install *install_free(install *i); /* NULL is fine */

const image_id *install_id(const install *i);
const state_file *install_state(const install *i);
bool install_is_directory(const install *i);

/* Takes the chunk. After an error the chunk is freed: RQ_EFULL (more than SNAPSHOT_WINDOW_BYTES
 * wait: the sender goes beyond its credit), RQ_EPROTO (the chunk doesn't follow the one before it,
 * is too large, or lies beyond the end). */
rq_err install_put(install *i, snapshot_chunk *take_chunk);

/* Where the next chunk must begin. */
uint64_t install_next(const install *i);

/* *ret_offset: how much is written. INSTALL_FAILED: *ret_problem says why, in static text. */
install_phase install_phase_of(install *i, uint64_t *ret_offset, const char **ret_problem);

#endif

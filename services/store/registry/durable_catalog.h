/* The catalog as its file has it, and the changes since. It moves the floor: it applies the changes up to a new floor
 * to a copy, and writes that on a thread of its own. It also deletes the directories of databases that the file has
 * lost. All calls are the loop's. */
#ifndef RQ_STORE_DURABLE_CATALOG_H
#define RQ_STORE_DURABLE_CATALOG_H

#include "base/table.h"
#include "catalog.h"
#include "disk/files_io.h"
#include "loop/loop.h"

typedef struct durable_catalog durable_catalog;

typedef struct durable_catalog_options {
        rq_loop *loop;
        const files_io *io;
        int folder_fd, databases_fd;
        /* A save or a sweep has ended. After RQ_EIO nobody knows which file the disk has. */
        void (*on_done)(void *arg, rq_err result);
        void *arg;
} durable_catalog_options;

/* on_disk: what the file has; copied. Errors: RQ_ENOMEM, RQ_EMFILE. */
rq_err durable_catalog_new(const durable_catalog_options *options, const database_catalog *on_disk,
                           durable_catalog **ret_durable);
durable_catalog *durable_catalog_free(durable_catalog *d); /* waits for its thread */

/* Valid until on_done. Its index is the floor. */
const database_catalog *durable_catalog_get(const durable_catalog *d);

/* To be called for every routed record, so that the terms are known. Errors: RQ_ENOMEM. */
rq_err durable_catalog_note_term(durable_catalog *d, uint64_t index, uint64_t term);
/* Of a routed entry from the floor on. */
uint64_t durable_catalog_term_at(const durable_catalog *d, uint64_t index);
/* A RECORD_CATALOG, or any record at which something has expired. Errors: RQ_ENOMEM. */
rq_err durable_catalog_note_change(durable_catalog *d, const record_header *header, rq_bytes body);

bool durable_catalog_is_busy(const durable_catalog *d);
/* Begins to write the catalog as of index, with the sizes and durable indexes of `current`. It must not be busy.
 * Errors: RQ_ENOMEM. */
rq_err durable_catalog_save(durable_catalog *d, uint64_t index, const database_catalog *current);
/* The same, and waits. For the end of the service: no call but durable_catalog_free() may follow. */
rq_err durable_catalog_save_last(durable_catalog *d, uint64_t index, const database_catalog *current);

/* Whether there may be directories to delete; and begins that. It must not be busy. */
bool durable_catalog_wants_sweep(const durable_catalog *d);
void durable_catalog_sweep(durable_catalog *d);
/* Begins database_directories_discard(). It must not be busy. */
void durable_catalog_discard(durable_catalog *d, uint64_t index, rq_table *take_kept);

#endif

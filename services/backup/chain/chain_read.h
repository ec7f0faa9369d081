/* Reads the log of a continuous backup. Blocks. */
#ifndef RQ_BACKUP_CHAIN_READ_H
#define RQ_BACKUP_CHAIN_READ_H

#include "chain/chain_names.h"
#include "chain/segment_file.h"
#include "objects/object_store.h"

typedef struct chain_source {
        object_store *store;
        const char *key, *key_file; /* key_file NULL: what isn't encrypted */
} chain_source;

/* The last entry that has been read. */
typedef struct chain_position {
        rq_uuid database_id;
        uint64_t index, term;
} chain_position;

/* The chain_name items of a buffer. */
static inline const chain_name *chain_names_of(const rq_buf *names, size_t *ret_count) {
        *ret_count = names->size / sizeof(chain_name);
        return (const chain_name *) (const void *) names->data;
}

int chain_name_by_index(const void *left, const void *right); /* for qsort() */

/* Fills an empty buffer with the names of all base copies, in the order of log_order_sort(). Errors: those of
 * object_list(). */
rq_err chain_list_bases(const chain_source *source, rq_buf *names, rq_buf *problem);

/* Fills an empty buffer with the names of the chain's segments that end after index, in log order.
 * Errors: those of object_list(). */
rq_err chain_list_segments(const chain_source *source, const char *chain, uint64_t index, rq_buf *names,
                           rq_buf *problem);

/* Fetches and verifies a segment, and replaces `records` by its records. A fault of the content is appended to `cause`,
 * and the store's message to `problem`. Errors: those of sealed_get() and segment_file_decode(). */
rq_err chain_fetch_segment(const chain_source *source, const chain_name *name, segment_facts *ret_facts,
                           rq_buf *records, rq_buf *cause, rq_buf *problem);

/* The same for one that begins at or before the entry after `at`. Only its records from that entry on are returned. */
rq_err chain_read_segment(const chain_source *source, const chain_name *name, const chain_position *at,
                          rq_buf *records, rq_buf *cause, rq_buf *problem);

#endif

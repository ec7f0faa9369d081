/* Looks up a chain in an object store: its newest base copy, and where its log ends. */
#ifndef RQ_BACKUP_CHAIN_LOOK_H
#define RQ_BACKUP_CHAIN_LOOK_H

#include "continuous/chain_names.h"
#include "objects/object_store.h"

typedef struct chain_end {
        bool has_base, has_log;
        chain_name base, last;     /* last: the segment with the highest index */
        uint64_t base_bytes;
} chain_end;

/* For a worker's thread. Errors: those of object_list(). */
rq_err chain_look(object_store *store, const char *key, const char *chain, uint64_t now_us, chain_end *ret_end,
                  rq_buf *problem);

#endif

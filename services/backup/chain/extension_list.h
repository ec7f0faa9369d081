/* Which SQLite extensions the cluster had loaded. A restored node runs the stored log again, and without one of them
 * writes that were acknowledged would fail. So each change of the set is stored with the continuous backup:
 *
 *   KEY.continuous/extensions/CHAIN/NUMBER-INDEX    one file name per line; valid for the entries after INDEX
 *
 * A cluster that never had an extension stores nothing. The functions that take a store block. */
#ifndef RQ_BACKUP_EXTENSION_LIST_H
#define RQ_BACKUP_EXTENSION_LIST_H

#include "chain/chain_id.h"
#include "objects/object_store.h"

/* Appends the names in a STATUS document of rq-store, one per line. Errors: RQ_ENOENT (the document doesn't list
 * them), RQ_ENOMEM. */
rq_err extension_list_of_status(rq_bytes status, rq_buf *names);

/* Stores names as valid after index, unless they equal the last stored list. key_file: NULL: not encrypted.
 * Errors: those of object_store.h and sealed.h. */
rq_err extension_list_store(object_store *store, const char *key, const char *key_file, const chain_id *chain,
                            uint64_t index, rq_bytes names, rq_buf *problem);

/* Appends the content of the file RESTORED_EXTENSIONS_NAME for a node that runs the entries after base_index, up to
 * last_index. Appends nothing if no list is stored for them. Errors: the same. */
rq_err extension_list_needed(object_store *store, const char *key, const char *key_file, const char *chain,
                             uint64_t base_index, uint64_t last_index, rq_buf *content, rq_buf *problem);

#endif

/* Which objects of a continuous backup may go. A moment is restored from the last base copy before it, so a copy stays
 * until another one is as old as the kept time. Only of the chain's own cluster: what another one has stored may be all
 * that is left of it. */
#ifndef RQ_BACKUP_RETENTION_H
#define RQ_BACKUP_RETENTION_H

#include "chain/chain_read.h"
#include "full/stamped.h"

/* Takes the dates of base copies in log order, and corrects them. Returns the place of the first that stays. */
size_t retention_first_kept(const stamped_rule *rule, uint64_t *dates_us, size_t count, retention_time time);

/* Deletes up to limit objects: first the log before the copy that stays, then the copies before it. good: a base copy,
 * the last of its cluster that counts. Later ones may be no good, and stay. For a worker's thread. Errors: those of
 * object_store.h. */
rq_err retention_run(object_store *store, const char *key, const chain_name *good, const stamped_rule *rule,
                     retention_time time, size_t limit, size_t *ret_deleted, rq_buf *problem);

#endif

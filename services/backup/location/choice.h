/* Chooses the backup to restore, in a location that several clusters may have written to
 * (docs/internals/backups.md#order). Blocks. */
#ifndef RQ_BACKUP_CHOICE_H
#define RQ_BACKUP_CHOICE_H

#include "location/inventory.h"
#include "point_in_time/moment.h"

typedef struct choice_request {
        const char *cluster;  /* a prefix of its ID; NULL: the newest cluster that has data */
        moment_target target; /* its kind, index and time */
        bool is_automatic;    /* for -auto-restore, which loads only full backups */
        const char *scratch;  /* a file that may be overwritten and deleted */
} choice_request;

/* Points into the inventory. */
typedef struct backup_choice {
        const stored_cluster *cluster; /* NULL: none was requested, and none reaches back to the target */
        const full_backup *full;       /* that cluster's best candidate of each kind, or NULL */
        const chain_name *base;
        bool uses_full;
} backup_choice;

/* Appends to `warning` what the operator must know about the backups that were not chosen, as one line.
 * Errors, with a sentence: RQ_ENOENT, those of inventory_find() and object_store.h. */
rq_err backup_choose(const inventory *v, const choice_request *request, backup_choice *ret_choice, rq_buf *warning,
                     rq_buf *problem);

#endif

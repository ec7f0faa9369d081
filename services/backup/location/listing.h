/* rqd restore --list. Blocks. */
#ifndef RQ_BACKUP_LISTING_H
#define RQ_BACKUP_LISTING_H

#include "location/inventory.h"

/* Prints each cluster, or the one whose ID begins with `cluster`, to stdout. Downloads each cluster's newest backup to
 * find its databases, a full one into the file `scratch`. Errors: those of inventory_find() and object_list(). */
rq_err listing_print(const inventory *v, const char *cluster, const char *scratch, rq_buf *problem);

/* The same as an array, with every full backup. An empty location is no error. */
rq_err listing_json(const inventory *v, const char *cluster, const char *scratch, json_t **ret_list, rq_buf *problem);

#endif

/* The backups in a location, and the clusters that made them. Reads names and metadata, but no content. Blocks. */
#ifndef RQ_BACKUP_INVENTORY_H
#define RQ_BACKUP_INVENTORY_H

#include <jansson.h>

#include "chain/chain_read.h"
#include "full/fetch.h"

/* Stands for the cluster of full backups that record none: those of rqlite and rq 0.1, and copied files. */
#define UNKNOWN_CLUSTER "unknown"

/* Among backups of the same second, a later kind is the newer one. A partial backup lacks a damaged database; a kept
 * copy of one is FULL_PARTIAL too. */
typedef enum full_kind { FULL_STAMPED, FULL_KEPT, FULL_OVERWRITTEN, FULL_PARTIAL } full_kind;

typedef struct full_backup {
        char *key;
        full_kind kind;
        uint64_t made_us;
        object_meta meta;
        bool is_guessed; /* its owner, timeline and id are those of a neighbour */
} full_backup;

typedef struct stored_cluster {
        char id[OBJECT_OWNER_BYTES];
        uint64_t first_us; /* of its oldest backup */
} stored_cluster;

/* Backups are in the order of log_order_sort(), and clusters by their oldest backup. {0} is empty. */
typedef struct inventory {
        fetch_source source;
        char key_part[CHAIN_ID_BYTES]; /* of the chains that the configured encryption key can read */
        full_backup *fulls;
        chain_name *bases;
        json_t *known;     /* may be set before reading: a cache of metadata, for inventories of one location */
        stored_cluster *clusters;
        size_t full_count, base_count, cluster_count;
        rq_buf no_full;    /* the store's message about the configured name, if no object has it */
        rq_err list_error; /* below 0: the location can't be listed, so only the configured name is known */
        rq_buf list_problem;
} inventory;

/* Each fills an empty inventory, which borrows what source points to and needs inventory_done() even after an error.
 * The second finds only full backups with a timestamp, and fails if they cannot be listed. The third finds only the
 * names and dates of full backups, and orders them by date. Errors: those of object_head(). */
rq_err inventory_read(inventory *v, const fetch_source *source, rq_buf *problem);
rq_err inventory_read_stamped(inventory *v, const fetch_source *source, rq_buf *problem);
rq_err inventory_read_names(inventory *v, const fetch_source *source, rq_buf *problem);
void inventory_done(inventory *v);

/* Whether a restore from source finds the full backup `name`. Errors, with a sentence: RQ_ENOENT, and those of
 * object_head() and object_list(). */
rq_err inventory_check_listed(const fetch_source *source, const char *name, rq_buf *problem);

/* Reads the backup's own metadata if it was guessed. Errors: those of object_head(). */
rq_err inventory_confirm(const inventory *v, full_backup *f, rq_buf *problem);
/* Enters a backup's owner, timeline and id in a cache. Errors: RQ_ENOMEM. */
rq_err inventory_remember(json_t *known, const full_backup *f);

/* NULL: there is none. Ignores .kept copies and partial backups. */
const full_backup *inventory_newest_full(const inventory *v);

/* The cluster's newest partial backup. NULL: it has none, or a later complete one. */
const full_backup *inventory_partial_of(const inventory *v, const stored_cluster *cluster);
/* Appends two sentences about it, for the operator. */
void partial_backup_describe(const full_backup *partial, rq_buf *text);

/* Finds the one cluster whose ID begins with prefix. Errors, with a sentence: RQ_ENOENT, RQ_ECONFIG (ambiguous). */
rq_err inventory_find(const inventory *v, const char *prefix, const stored_cluster **ret_cluster, rq_buf *problem);

/* chain_or_id must be that of a backup in the inventory. */
const stored_cluster *inventory_cluster_of(const inventory *v, const char *chain_or_id);

/* When the object `name` was made. key: the configured name. */
uint64_t full_backup_time_us(const char *key, const char *name, const object_meta *meta);

static inline const char *full_backup_cluster(const object_meta *meta) {
        return meta->owner[0] != '\0' ? meta->owner : UNKNOWN_CLUSTER;
}
static inline bool inventory_can_decrypt(const inventory *v, const chain_name *base) {
        return strcmp(chain_id_key_part(base->chain), v->key_part) == 0;
}
static inline chain_source inventory_chains(const inventory *v) {
        return (chain_source) { v->source.store, v->source.key, v->source.key_file };
}

#endif

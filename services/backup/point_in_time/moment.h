/* A node's folder as of a moment, from the continuous backup: the newest base copy before it, and the log up to there,
 * which the node applies when it starts, by the code that applies every entry. rq-store and rq-consensus write their
 * own files (rq-store restore, rq-consensus restore). The node founds a cluster of its own. Blocks. */
#ifndef RQ_BACKUP_MOMENT_H
#define RQ_BACKUP_MOMENT_H

#include "chain/chain_names.h"
#include "full/database_names.h"
#include "objects/object_store.h"
#include "point_in_time/base_check.h"
#include "point_in_time/newest_access.h"

typedef enum moment_kind { MOMENT_LATEST, MOMENT_TIME, MOMENT_INDEX } moment_kind;

typedef struct moment_target {
        moment_kind kind;
        uint64_t index;      /* the last entry */
        uint64_t time_us;    /* Unix time; the last entry is the last one in the log that is dated no later */
        uint64_t passed_index; /* of moment_in_log(): entries before it are taken, whatever their date */
        bool newest_access;  /* one more entry adopts the backup's newest access catalog, if that differs */
        bool jumps;          /* that entry is the new cluster's jump (index_jump.h) */
        rq_buf *notices;     /* receives lines about grants; may be NULL without newest_access */
        const char *cluster; /* its ID, or one of its chains; NULL: that of the newest base copy before the moment */
        base_check_options check; /* unless it verifies, an earlier base copy replaces a damaged one */
        bool accepts_damage; /* if no base copy is sound, the newest is used: the caller checks the result */
} moment_target;

static inline bool moment_is_beyond(const moment_target *t, uint64_t index, uint64_t clock_us) {
        return (t->kind == MOMENT_INDEX && index > t->index) ||
               (t->kind == MOMENT_TIME && clock_us > t->time_us && index >= t->passed_index);
}

/* The target for replaying these segments, which are in log order. Entries from before a reset of the clock may be
 * dated after the target, and yet precede it. */
moment_target moment_in_log(const moment_target *t, const chain_name *segments, size_t count);

typedef struct moment_found {
        chain_name base;         /* the copy that it began with */
        uint64_t index, clock_us; /* the last entry */
        bool ends_early;         /* nothing is stored of the time between it and the moment */
        bool passed_later;       /* an earlier entry is dated after the moment: the clock was reset */
        bool skipped_damage;     /* a later base copy has a damaged database */
        access_report access;    /* with newest_access */
        database_names names;
} moment_found;

/* data_dir: is made if it isn't there; must not hold a node. After an error nothing of it is left there. Its files
 * belong to whom data_dir belongs to. Errors: RQ_ENOENT (there is no backup of that moment), RQ_EEXIST, RQ_ECORRUPT (a
 * gap, or damage), those of object_get(); *problem is a sentence that says what to do. */
rq_err moment_restore(object_store *store, const char *key, const char *key_file, const moment_target *target,
                      const char *data_dir, moment_found *ret_found, rq_buf *problem);

#endif

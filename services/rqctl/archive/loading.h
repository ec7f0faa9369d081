/* Loads the databases of an archive into the cluster, each atomically. Functions that return false have printed a
 * message. */
#ifndef RQ_RQCTL_ARCHIVE_LOADING_H
#define RQ_RQCTL_ARCHIVE_LOADING_H

#include "archive/archive_file.h"
#include "task/reply.h"

/* The owner sets `control`, and opens `file`. */
typedef struct loading {
        control *control;
        archive_file file;
        reply existing;                  /* GET /databases, from before the first load */
        const archive_database *current;
        uint64_t index;                  /* of the entry that completed the last load; 0: the node did not say */
        bool is_uncertain;               /* the request that failed last may have taken effect */
        bool gives_up;                   /* further requests would fail, too */
} loading;

void loading_done(loading *l);

/* Checks that the user may create databases, and fetches `existing`. */
bool loading_list_existing(loading *l);
/* NULL: the cluster has no such database. */
const json_value *loading_find_existing(const loading *l, const char *name);

/* Consumers may hold positions from the archive's cluster. This makes sure that the log never reaches them. */
bool loading_pass_old_positions(loading *l);

/* Creates the database if it is missing, loads it, and applies the settings that d has. */
bool loading_load(loading *l, const archive_database *d);

#endif

/* -auto-restore: a backup becomes the database of a new cluster, once, before anybody writes to it.
 *
 * Each node of the cluster has one of these. The leader fetches the backup and loads it through the log, under the
 * condition that nobody has made a table before: so there is one outcome on all nodes, whoever leads meanwhile. It is
 * decided when the schema of the database has ever been changed, which the database itself remembers; rq-gateway
 * serves no client before (restore_wait.h of the gateway). A failure is tried again, or, with continue_on_failure,
 * the cluster starts empty, which the leader also writes down in the database.
 *
 * All calls are the loop's; a thread of its own fetches. */
#ifndef RQ_BACKUP_AUTO_RESTORE_H
#define RQ_BACKUP_AUTO_RESTORE_H

#include <jansson.h>

#include "loop/loop.h"
#include "objects/object_store.h"

typedef struct auto_restore auto_restore;

typedef struct auto_restore_options {
        rq_loop *loop;
        int run_dir_fd;
        const char *folder;          /* of the service: the fetched file is there for a while */
        const object_place *place;   /* borrowed, with all below, for as long as it lives */
        const char *key;
        const char *key_file;        /* NULL: not encrypted */
        const char *cluster;         /* as in choice_request */
        uint64_t timeout_us;         /* for fetching it; 0: as long as something comes */
        bool continue_on_failure;
        object_keys keys;            /* -fk, for a backup that doesn't record the setting */
        void (*on_decided)(void *arg); /* once; not from auto_restore_new() */
        void *arg;
} auto_restore_options;

rq_err auto_restore_new(const auto_restore_options *options, auto_restore **ret_restore);
auto_restore *auto_restore_free(auto_restore *a); /* waits for its thread, which ends soon */

/* For /status: state, source, error and the like. NULL: no memory. */
json_t *auto_restore_status(const auto_restore *a);

#endif

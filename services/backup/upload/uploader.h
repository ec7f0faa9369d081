/* Automatic backups: sees to it that the object store has the database as it was an interval ago at the latest. The
 * node that leads uploads, or the one that stands in for it, if anything has changed since the newest backup there,
 * whoever made it. */
#ifndef RQ_BACKUP_UPLOADER_H
#define RQ_BACKUP_UPLOADER_H

#include <jansson.h>

#include "base/steady_clock.h"
#include "config/backup_file.h"
#include "full/content_digest.h"
#include "last_backups.h"
#include "loop/loop.h"

typedef struct uploader uploader;

typedef struct uploader_options {
        rq_loop *loop;
        int run_dir_fd;
        const backup_config *config; /* borrowed */
        void (*on_activity)(void *arg, const char *text); /* for who looks at systemctl status */
        /* An object was uploaded; digest: of the database file in it. */
        void (*on_uploaded)(void *arg, const char *name, const uint8_t digest[static CONTENT_DIGEST_BYTES]);
        /* It has made or found a backup, or the members have reported their times. */
        void (*on_times)(void *arg, last_backups times);
        /* The answer to each uploader_ask_status(). */
        void (*on_status)(void *arg);
        void *arg;
} uploader_options;

rq_err uploader_new(const uploader_options *options, uploader **ret_uploader);
uploader *uploader_free(uploader *u);
void uploader_stop(uploader *u); /* what is under way ends soon; only uploader_free() may follow */

#define UPLOADER_INTERRUPTED "interrupted by a shutdown or a configuration reload of rq-backup"

/* At once, also on a node that doesn't lead, and if nothing has changed. done is called once; why: NULL: it succeeded.
 * Errors: RQ_EFULL (too many wait). */
typedef void uploader_done(void *arg, uint64_t waiter, const char *why, const char *where, uint64_t bytes);
rq_err uploader_now(uploader *u, uploader_done *done, void *arg, uint64_t waiter);

/* on_status is called when it is known how far the newest backup is behind. */
void uploader_ask_status(uploader *u);
/* Fields as rqlite's auto_backups, and ours. NULL: no memory. */
json_t *uploader_status(const uploader *u);
/* Counters, as /debug/vars of rqlite has them under "uploader". */
json_t *uploader_figures(const uploader *u);

/* Tells the other members. */
void uploader_say_times(uploader *u, last_backups times);

/* As the node reported it last. */
const steady_clock *uploader_clock(const uploader *u);

#endif

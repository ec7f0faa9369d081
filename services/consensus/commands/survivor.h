/* What is left in the data directory of a stopped node, and the log that a recovery makes of it
 * (docs/internals/membership.md#recovery).
 *
 * A log that opens and has all that the store has applied is kept, and extended by the continuous backup. Any other is
 * *rebuilt*: the files are quarantined, and a new log begins where the store is durable. It gets the intact entries
 * of the old one, and those of the backup. */
#ifndef RQ_CONSENSUS_SURVIVOR_H
#define RQ_CONSENSUS_SURVIVOR_H

#include "commands/backup_replay.h"
#include "commands/salvage.h"
#include "folder/aside.h"
#include "membership/founding.h"

typedef struct survivor_options {
        const char *data_dir, *run_dir;
        const char *dir_path;    /* of DATA/consensus */
        int dir_fd;
        const char *backup_file; /* of -auto-backup; "": there is none */
        const char *raft_addr;   /* if no file names this node's address */
} survivor_options;

typedef struct store_position {
        rq_uuid database_id;     /* zero: the store is missing, empty or unreadable */
        log_position floor;      /* all databases are durable up to this entry */
        uint64_t furthest_index; /* some database has this one */
        bool is_installing;      /* a snapshot, which a start would complete */
} store_position;

typedef struct survivor {
        survivor_options o;
        store_position store;
        const char *why_rebuilt;           /* NULL: the log is kept */
        char source[RQ_ASIDE_PLACE_BYTES]; /* below DATA/consensus: where the old files are */
        founding f;                        /* if the log is rebuilt: without it, and with what else can be read */
        log_position own;                  /* the end of the log without the backup */
        salvage found;
        log_draft draft;
        replay_report replay;
} survivor;

#define SURVIVOR_EMPTY ((survivor) { .f = { .hardstate_file = { .fd = -1 } }, .draft = LOG_DRAFT_EMPTY })
void survivor_done(survivor *s);

/* Takes an empty survivor, and changes no file. Errors are logged. */
rq_err survivor_examine(survivor *s, const survivor_options *options);

/* Whether the log was recovered, but has no entry of the new cluster yet. */
bool survivor_awaits_start(const survivor *s);

/* Makes the node a cluster of these members. The process becomes the directory's owner. Errors are logged; the
 * recovery can then be repeated. */
rq_err survivor_recover(survivor *s, const membership *members, const rq_uuid *cluster_id);

#endif

/* Extends a survivor's log by the continuous backup. rq-backup reads that, and sends it as proto/backup_log.h says. */
#ifndef RQ_CONSENSUS_BACKUP_REPLAY_H
#define RQ_CONSENSUS_BACKUP_REPLAY_H

#include "base/sibling.h"
#include "commands/log_draft.h"

enum { REPLAY_PROBLEM_BYTES = 1024 };

typedef struct replay_report {
        uint64_t reach;                       /* the backup's last index; 0: unknown */
        uint64_t taken_count, replaced_count; /* entries */
        char problem[REPLAY_PROBLEM_BYTES];   /* why the backup may have more; empty: it has not */
} replay_report;

/* Starts the reader, which keeps the present user. config_file: of -auto-backup. The replay reports a failure. */
rq_sibling backup_replay_start(const char *config_file, const rq_uuid *cluster_id, const log_draft *draft);

/* Takes all entries that follow the draft without a gap. They are committed, so they replace an uncommitted tail.
 * Trouble with the backup is only reported. Errors: those of log_draft_offer(). */
rq_err backup_replay(rq_sibling *reader, log_draft *draft, replay_report *ret_report);

#endif

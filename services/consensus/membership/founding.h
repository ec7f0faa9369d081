/* Opens the data folder. An old one is checked, and its log is read. A new one becomes a cluster of
 * this node, or waits in no cluster until one is formed (forming.h). Everything that can be wrong
 * with the folder is found and logged here.
 *
 * A founding is entry 1: a RECORD_CONFIGURATION of term FOUNDING_TERM, with the same bytes on all
 * members. A node is virgin as long as it holds nothing else: no vote, no later term, no further
 * entry. Then it has promised nothing to anyone, and may still take another founding. */
#ifndef RQ_CONSENSUS_FOUNDING_H
#define RQ_CONSENSUS_FOUNDING_H

#include "core/membership.h"
#include "io/cluster_file.h"
#include "io/hardstate.h"
#include "io/identity.h"
#include "io/log_recover.h"
#include "context/config.h"

#define FOUNDING_NAME                                                                                                  \
        "founding" /* a file with entry 1, for members that haven't heard of it when the log has dropped it */

#define FOUNDING_WITNESS_NAME "witness" /* an empty file: the folder is that of a witness */

enum {
        FOUNDING_TERM      = 1, /* the term of entry 1; nobody votes in it */
        FOUNDING_BYTES_MAX = 32768,
};

typedef struct founding {
        identity identity;
        rq_uuid cluster_id;           /* it is the database id, unless a recovery has made another one */
        cluster_file cluster;         /* members: see cluster_file.h; empty: they are those of the log */
        bool unformed;                /* in no cluster yet: there is only the identity, without a database id */
        hardstate hardstate;
        hardstate_file hardstate_file;
        log_recovered log;
        membership membership;        /* the latest configuration in the log, that of the entry ... */
        uint64_t configuration_index;
        rq_buf record;                /* entry 1; empty: it isn't known any more */
        bool founded; /* it was founded just now */
} founding;

/* Opens the folder. If it is empty, it founds a cluster of this node alone, if config says so
 * (-bootstrap-expect 0 or 1 and no cluster to join). Otherwise it becomes unformed.
 * Errors, logged: RQ_ECONFIG (another node's folder), RQ_ECORRUPT (a promise may be lost: this node
 * must not vote), RQ_EVERSION (written by a newer version), RQ_ENOSPC, RQ_EIO and the like. */
rq_err founding_open(const log_io *io, int dir_fd, const char *dir_path, const consensus_config *config,
                     founding *ret_founding);
bool founding_is_of_witness(const log_io *io, int dir_fd);

/* The configuration that holds at index, by the log, or by what the cluster file says instead. */
log_configuration founding_configuration_at(const founding *f, uint64_t index);
void founding_done(founding *f); /* frees all but what was taken out of it */

/* Whether the folder is virgin, by its content. For a running node the caller judges by the core's
 * term, vote and last index (founding_values_are_virgin()). */
bool founding_is_virgin(const founding *f);
static inline bool founding_values_are_virgin(uint64_t term, uint64_t vote, uint64_t last_index) {
        return term == FOUNDING_TERM && vote == 0 && last_index <= 1;
}

/* Appends entry 1 of a new database with these members. Errors: RQ_EINVAL, RQ_ETOOBIG, RQ_ENOMEM. */
rq_err founding_encode(const membership *members, const rq_uuid *database_id, uint64_t clock_us, record_keys keys,
                       rq_buf *out);

/* Errors: RQ_ECORRUPT, RQ_EVERSION: not a founding. */
rq_err founding_decode(rq_bytes record, rq_uuid *ret_database_id, membership *ret_members);

/* What to do with a founding that another node tells. virgin: whether this node is; an unformed one
 * is. Pure. */
typedef enum founding_verdict {
        FOUNDING_ADOPT,
        FOUNDING_SAME,    /* this node is in that cluster */
        /* Ours counts: both nodes are virgin, and our database id is the smaller one. The other
         * side takes ours. */
        FOUNDING_KEEP,
        FOUNDING_FOREIGN, /* another cluster, or a founding that doesn't list this node */
        FOUNDING_INVALID, /* no founding at all */
} founding_verdict;
founding_verdict founding_judge(const identity *self, bool virgin, rq_bytes record, bool teller_is_virgin);

/* Writes a founding into the folder. The folder must be unformed, or virgin in another cluster, and
 * nothing of it may be open (log writer, hard state). Any crash leaves a folder that is unformed,
 * or virgin in one of the two clusters. Open the folder again afterwards.
 * Errors, logged: RQ_ECORRUPT (the folder isn't virgin), RQ_EINVAL (the record doesn't list this
 * node), RQ_ENOSPC, RQ_EIO and the like. */
rq_err founding_adopt(const log_io *io, int dir_fd, const char *dir_path, const identity *self, rq_bytes record);

/* Makes a virgin folder unformed again. Nothing of it may be open. Errors: as above. */
rq_err founding_leave(const log_io *io, int dir_fd, const char *dir_path);

/* Makes an unformed folder that of a node which has joined, with an empty log. members: encoded,
 * those of the configuration entry at index. Errors: as above. */
rq_err founding_join(const log_io *io, int dir_fd, const char *dir_path, const rq_uuid *database_id,
                     const rq_uuid *cluster_id, rq_bytes members, uint64_t index);

#endif

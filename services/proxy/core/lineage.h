/* Which cluster the proxy serves, in which epoch, and the log positions that its clients have seen. */
#ifndef RQ_PROXY_LINEAGE_H
#define RQ_PROXY_LINEAGE_H

#include "base/bytes.h"
#include "base/rng.h"
#include "core/positions.h"

enum { LINEAGE_BARRED_MAX = 32, LINEAGE_TOKEN_BYTES = 40 };

/* What a node reports of itself. A forced recovery or a restore keeps the cluster's id and changes the epoch. */
typedef struct identity {
        rq_uuid cluster;
        uint64_t epoch;
} identity;

typedef struct barred_epoch {
        uint64_t epoch;
        bool was_own; /* the proxy has left it. Otherwise it has coexisted with the proxy's own */
} barred_epoch;

/* Zero-initialize. own.cluster may be set beforehand, to accept no other. */
typedef struct lineage {
        bool is_known;
        identity own;
        positions positions;
        barred_epoch barred[LINEAGE_BARRED_MAX]; /* a ring */
        unsigned barred_count;
} lineage;

typedef struct lineage_vote {
        identity identity;
        bool is_ready;
        uint64_t served_epoch; /* kept by lineage_judge(): the last one in which the node was the proxy's; 0: none */
} lineage_vote;

/* Adopts the identity that most of the listed nodes report. Ready nodes outvote all others. False: there is no vote,
 * or a tie. */
bool lineage_elect(lineage *l, const lineage_vote *votes, size_t count);

typedef enum lineage_verdict {
        LINEAGE_OWN,
        LINEAGE_NEW_EPOCH,     /* the proxy follows it from now on, and has forgotten its positions */
        LINEAGE_OTHER_EPOCH,
        LINEAGE_OTHER_CLUSTER,
} lineage_verdict;

/* own_is_served: another node of the current epoch is healthy. A ready node of another epoch is then a copy of the
 * cluster, such as a restored backup, and not its successor. That changes only if a node of the current epoch joins it
 * while the current epoch has no healthy node, as after a forced recovery next to a running majority. */
lineage_verdict lineage_judge(lineage *l, lineage_vote *vote, bool own_is_served);

/* Raises a database's position to that of an X-Rq-Token, unless it is of another epoch. database: from
 * traffic_database_key(); 0: none. */
void lineage_note_token(lineage *l, uint64_t database, rq_bytes token);

/* Writes a database's position as a value for min_index, with a NUL, and returns its size. Returns 0 if the identity
 * is not known, or if the client's own decoded value must stay: it is later, of another epoch, or malformed. */
size_t lineage_min_index(const lineage *l, uint64_t database, rq_bytes clients, char text[static LINEAGE_TOKEN_BYTES]);

/* Reads 32 hexadecimal digits, ignoring dashes. */
bool lineage_read_id(rq_bytes text, rq_uuid *ret_id);
/* Reads 16 hexadecimal digits. */
bool lineage_read_epoch(rq_bytes text, uint64_t *ret_epoch);

#endif

/* How `rqctl status` treats read replicas. There may be a hundred, some always offline, and most behind NAT. So the
 * leader's view counts, and their own status is a bonus that gets little time. */
#ifndef RQ_RQCTL_STATUS_REPLICAS_H
#define RQ_RQCTL_STATUS_REPLICAS_H

#include "client/session/other_databases.h"
#include "task/documents.h"

enum { REPLICAS_LISTED_MAX = 10 }; /* of more, the table for people omits those without a problem */

typedef enum replica_state { REPLICA_CURRENT, REPLICA_LAGGING, REPLICA_OFFLINE, REPLICA_UNKNOWN } replica_state;

/* {0}: there are none. */
typedef struct replicas {
        size_t count, omitted, unasked;
        name_list offline, lagging;
        uint64_t spent_us; /* waiting for their status */
} replicas;

/* node: of /nodes. seen: the leader's entry for it; NULL: unknown. */
bool replica_is(const json_value *node, const json_value *seen);
replica_state replica_state_of(const json_value *node, const json_value *seen);
const char *replica_state_text(replica_state state);

/* How long to wait for its status. 0: don't ask. */
unsigned replicas_timeout_ms(const replicas *r, const json_value *seen, replica_state state);

/* Explains what the table omits. */
void replicas_show(const replicas *r, FILE *out);

#endif

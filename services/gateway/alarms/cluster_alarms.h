/* The alarms of the whole cluster, in one list: this node's own alarms, and those that the other members have told
 * it. */
#ifndef RQ_GATEWAY_CLUSTER_ALARMS_H
#define RQ_GATEWAY_CLUSTER_ALARMS_H

#include <jansson.h>

/* own: as alarms_json() makes it. nodes: the members, as consensus describes them; may be NULL. Returns an array, the
 * critical ones first: as in own, with the node's name as "node", which is empty where all nodes say the same, or
 * there is no other one. */
json_t *cluster_alarms(const json_t *own, const char *own_id, const json_t *nodes);

#endif

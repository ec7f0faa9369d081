/* The alarms of the whole cluster, in one list: this node's own alarms, and those that the other members have told
 * it. */
#ifndef RQ_GATEWAY_CLUSTER_ALARMS_H
#define RQ_GATEWAY_CLUSTER_ALARMS_H

#include <jansson.h>

#include "alarms/alarms.h"

/* own: as alarms_json() makes it. nodes: the members, as consensus describes them; may be NULL. Returns an array, the
 * critical ones first: as in own, with the node's name as "node", which is empty where all nodes say the same, or
 * there is no other one. */
json_t *cluster_alarms(const json_t *own, const char *own_id, const json_t *nodes);

/* Other members report databases by id. Where this node has the same alarm, gives theirs its text with the names.
 * named, by_id: this node's alarms for the reader, and for other members. */
void cluster_alarms_name_databases(json_t *all, const node_alarm *named, const node_alarm *by_id, size_t count);

#endif

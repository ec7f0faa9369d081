/* The pod of Kubernetes that the node runs in: one of a StatefulSet, whose account may read the set's scale. */
#ifndef RQ_RQCTL_CLUSTER_POD_H
#define RQ_RQCTL_CLUSTER_POD_H

#include "task/control.h"

/* POD_NAME, which the pod's manifest sets; it is the name of the node, too. NULL after a message. */
const char *pod_name(control *c);

/* Whether the set is to have fewer pods, so that this one goes for good. With none at all, the cluster only stops.
 * False after a message, too. */
bool pod_is_dismissed(control *c, const char *name);

#endif

/* -auto-restore: the database of a new cluster is to be that of a backup, which rq-backup loads. Until that is
 * decided, no client is served, on any node: an application that makes its tables at its start would be there first.
 * Nor is a client told that a database or a user doesn't exist. A load by hand decides it, too.
 *
 * It is decided when the default database's schema has ever been changed, or the cluster has named databases of its
 * own. Both are still known after a restart. */
#ifndef RQ_GATEWAY_RESTORE_WAIT_H
#define RQ_GATEWAY_RESTORE_WAIT_H

#include "state/gateway.h"

rq_err restore_wait_init(gateway *gw);

#endif

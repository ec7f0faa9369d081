/* Routes the frames of the services that connect to this one to the parts: the gateway, rq-backup, rq-cdc,
 * rq-discovery and tools. Its table alone decides which of them may send what. */
#ifndef RQ_CONSENSUS_FROM_SERVICES_H
#define RQ_CONSENSUS_FROM_SERVICES_H

#include "node/parts.h"

ipc_handlers from_services_handlers(parts *p); /* p must outlive the links */

#endif

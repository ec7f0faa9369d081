/* Routes the frames of this node's store to the parts. */
#ifndef RQ_CONSENSUS_FROM_STORE_H
#define RQ_CONSENSUS_FROM_STORE_H

#include "node/parts.h"

ipc_handlers from_store_handlers(parts *p); /* p must outlive the link */

#endif

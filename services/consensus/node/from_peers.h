/* Routes the messages of other nodes, and changes of their connections, to the parts. */
#ifndef RQ_CONSENSUS_FROM_PEERS_H
#define RQ_CONSENSUS_FROM_PEERS_H

#include "node/parts.h"

/* Sets all callbacks. p must outlive the peers. */
void from_peers_route(parts *p, peers_options *options);

#endif

/* Nodes that may be where this one can't see them. A directory may name more addresses than nodes that form a cluster,
 * and old ones. At each of them there may be a part of the cluster, or all of it, that is cut off, slow, or being
 * started again. So this node asks there first. */
#ifndef RQ_CONSENSUS_UNSEEN_H
#define RQ_CONSENSUS_UNSEEN_H

#include "peer/peers.h"

typedef struct unseen {
        uint32_t count;      /* seeds at which there may be a node */
        /* One of them that gives no answer, and why. NULL: there is none. Borrowed until the loop goes on. */
        const char *silent, *problem;
        const char *refused; /* one that refuses connections; NULL: none */
        uint64_t until_us;   /* when the first of those doesn't count any more, monotonic; 0: never */
} unseen;

/* own: this node's address, advertised. start_us: how long a start takes; who refuses connections for so long isn't
 * there. */
void unseen_look(const peers *p, const char *own, uint64_t start_us, uint64_t now_us, unseen *ret_unseen);

/* Finds a seed whose connection has failed on a certificate. Waiting does not help there, so status names it. */
bool unseen_find_rejected(const peers *p, peers_seed *ret_seed);

/* Whether this node can be reached at the address: it is what it advertises, or an address of this machine with the
 * same port. */
bool unseen_is_own(const char *address, const char *own);

#endif

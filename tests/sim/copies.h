/* Copies of the nodes' directories, started next to them on the same network. Now and then somebody copies a node's
 * disk as it is at that moment, and starts the copy elsewhere. It greets the other nodes again and again, as a copy of
 * an earlier version does; one of this version would notice its original and call nobody. No copy may be let in, or it
 * would take its node's place. */
#ifndef RQ_SIM_COPIES_H
#define RQ_SIM_COPIES_H

#include "io/starts_file.h"
#include "net.h"
#include "peer/peers.h"

typedef struct sim_node sim_node;

enum { COPIES_MAX = 4 };

typedef struct folder_copy {
        unsigned of;                        /* its node */
        starts_file starts;
        raft_term term;
        raft_index index;
        bool refused[NET_NODES_MAX];        /* by whom */
        uint64_t heard[NET_NODES_MAX]; /* the number of its last start that each node has heard of */
        uint64_t restart_us;           /* if it is in a crash loop, its next start; otherwise UINT64_MAX */
} folder_copy;

typedef struct copies {
        folder_copy v[COPIES_MAX];
        unsigned count;
} copies;

void copies_start(world *w);
void copies_on_copy(world *w);                   /* one of them does something */

#endif

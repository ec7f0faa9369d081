/* How several new nodes become a cluster (-bootstrap-expect N -join ...). They connect to each
 * other. A node founds the cluster when it sees N distinct nodes that are in no cluster, itself
 * included, and its disk uuid is the smallest. It makes a random database id, and entry 1, which
 * lists all N as voters. It tells the others (PEER_FOUND). Each node that knows the founding does
 * so, too, until all know it.
 *
 * A directory (-disco-mode dns) may name more addresses than those of these N, and other ones to each
 * node. So a node then founds only if fewer than N nodes can be where it can't see them. Else a cluster
 * may be there, or be formed at the same time (unseen.h). With -bootstrap-expect 1, the directory must
 * also name the node itself.
 *
 * This is safe at each step. A node that is in no cluster has promised nothing to anybody, and all
 * nodes that are in the cluster begin with the same entry 1 (hazard 25). */
#ifndef RQ_CONSENSUS_FORMING_H
#define RQ_CONSENSUS_FORMING_H

#include "io/identity.h"
#include "peer/peers.h"
#include "record.h"

typedef struct forming forming;

typedef struct forming_options {
        rq_loop *loop;
        /* They outlive the forming. They listen already, in no cluster, with the same expect in
         * their HELLO. */
        peers *peers;
        const log_io *io;
        int dir_fd;
        const char *dir_path;     /* borrowed */
        identity self;            /* that of the unformed folder */
        const char *raft_addr;    /* advertised; borrowed */
        record_keys keys;
        uint32_t expect;          /* 1: the cluster is this node alone */
        const char *join;         /* host:port,host:port,...; borrowed during forming_new() */
        bool by_names;            /* the list is a directory's: it comes later, and may change */
        uint64_t start_us;        /* by names: how long the start of a node takes */
        uint64_t timeout_us;      /* 0: none */
        bool witness;               /* this node is one: it takes part, and never founds */
        bool asks_users;          /* only nodes that have shown a user count: peers_is_vouched() */
        void (*on_formed)(void *arg); /* the folder holds a founding: free this object, and open the folder anew */
        /* The error is logged: RQ_ETIMEOUT, or what writing the folder brought. Free this object. */
        void (*on_failed)(void *arg, rq_err err);
        void *arg;
} forming_options;

/* Sets the peers' seeds. Errors, logged: RQ_ECONFIG (the list), RQ_ENOMEM. */
rq_err forming_new(const forming_options *options, forming **ret_forming);
/* May also be called from on_formed and on_failed. The peers have no seeds any more. Accepts NULL,
 * returns it. */
forming *forming_free(forming *f);

/* The list is another one. Errors, logged: as above. */
rq_err forming_set_join(forming *f, const char *join);

/* To be called from the peers' on_hello and on_found. The errors of forming_found(): see on_found. */
void forming_look(forming *f);
rq_err forming_found(forming *f, const peer_hello *from, bool virgin, rq_bytes record);

/* For status: "2 of 3 nodes are there", or what is wrong. Borrowed until the loop goes on. */
const char *forming_text(const forming *f);
uint32_t forming_count(const forming *f); /* nodes that are there, this one included */

#endif

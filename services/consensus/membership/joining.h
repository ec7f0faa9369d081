/* Looks for a cluster at the addresses of -join. There are three uses:
 * - A new node asks to become a member until it is one, in -join-attempts rounds of -join-interval.
 * - A member that starts finds other members there if the addresses of all have changed. If it is
 *   told that it was removed meanwhile, it asks to be taken in again.
 * - A founder (-bootstrap-expect) finds that the cluster was founded without it, since its data was
 *   lost. The leader decides (steering.h); other members name the leader. */
#ifndef RQ_CONSENSUS_JOINING_H
#define RQ_CONSENSUS_JOINING_H

#include "peer/peers.h"

typedef struct joining joining;

typedef struct joining_options {
        rq_loop *loop;
        peers *peers;            /* they outlive the joining, and listen already */
        const char *join;        /* host:port,host:port,...; borrowed during joining_new() */
        const char *raft_addr;   /* our own, advertised; borrowed */
        const char *node_id;     /* likewise */
        uint32_t attempts;       /* 0: there is no limit */
        uint64_t interval_us;
        bool witness;
        bool stays;              /* the node is to stay a learner */
        bool asks;               /* asks from the start; else only after joining_ask() */
        /* Asks only when a cluster has been there for so long, since the cluster may tell its
         * founding by itself. */
        uint64_t patience_us;
        bool has_seeds;          /* another part sets the peers' seeds */
        /* What to show the leader (-join-as), borrowed until the loop goes on. False: it isn't
         * known yet, and no node is asked. */
        bool (*credentials)(void *arg, rq_bytes *ret_credentials);
        /* Called once, at the end of the turn. It may free this object. members: encoded, borrowed. */
        void (*on_accepted)(void *arg, const peer_join_reply *reply, rq_bytes members);
        void (*on_failed)(void *arg, rq_err err); /* logged */
        void *arg;
} joining_options;

/* Errors, logged: RQ_ECONFIG (the list), RQ_ENOMEM. */
rq_err joining_new(const joining_options *options, joining **ret_joining);
/* The peers have no seeds any more, unless another part has set them. Accepts NULL, returns it. */
joining *joining_free(joining *j);

void joining_ask(joining *j);
/* The list is another one; empty: none is known yet. Errors, logged: as above. */
rq_err joining_set_join(joining *j, const char *join);
/* From the peers' callbacks. */
void joining_reply(joining *j, const peer_hello *from, const peer_join_reply *reply, rq_bytes payload);

/* For status: what this node waits for. Borrowed until the loop goes on. */
const char *joining_text(const joining *j);

/* Makes the addresses of a list the peers' seeds, except for our own. Errors, logged: RQ_ECONFIG,
 * RQ_ENOMEM. */
rq_err joining_set_seeds(peers *p, const char *list, const char *own, size_t *ret_count);

#endif

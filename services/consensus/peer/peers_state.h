/* Private: the state that peers.c, peers_out.c and peers_in.c share. */
#ifndef RQ_CONSENSUS_PEERS_STATE_H
#define RQ_CONSENSUS_PEERS_STATE_H

#include "base/list.h"
#include "log/log.h"
#include "peer/peer_dial.h"
#include "peer/peer_link.h"
#include "peer/peer_places.h"
#include "peer/peer_socket.h"
#include "peer/peers.h"

enum {
        PEERS_PROBLEM_BYTES = 256,
        PEERS_ADMITTED_MAX = 4,
        PEERS_BULK_QUEUE_BYTES = PEERS_BULK_WINDOW_BYTES + 2 * DRIVER_APPEND_BYTES_MAX,
};

#define PEERS_OLD_COPY_TEXT "it came with an older copy of its data folder, which may not vote"
#define PEERS_LATER_TEXT "it waits: it may be a copy of its node, or was started too often within seconds"

typedef struct remote remote;

/* A connection that this node makes and sends on. */
typedef struct outbound {
        peers *p;
        remote *remote;
        peer_class class;
        peer_dial *dial;            /* NULL: this class isn't wanted */
        peer_link *link;            /* NULL: dialling */
        bool up;                    /* the right node is at the other end, and in our cluster */
        bool wants_room;
        bool plain; /* the next connection is without TLS, since this one met a node without it (transition) */
        bool ends;                  /* for snapshots: it isn't wanted any more, and ends at the end of the turn */
        uint64_t at_once_us;        /* when it was last dialled without a pause */
} outbound;

/* A connection that another node has made. */
typedef struct inbound {
        rq_list node;               /* in guests or members_in */
        peers *p;
        remote *remote;             /* NULL: a guest */
        peer_link *link;
        peer_place from;
        bool known;                 /* its address was known when it came: see peer_guest */
        const char *problem;        /* static text that says more than the error; NULL: there is none */
        bool vouched;               /* see peers_vouch() */
} inbound;

struct remote {
        raft_id id;                 /* 0: a seed */
        rq_uuid disk_uuid;
        char node_id[MEMBERSHIP_NODE_MAX + 1];
        char address[MEMBERSHIP_ADDRESS_MAX + 1]; /* where it is dialled */
        /* The address in the membership; the same, unless the node has said another one. */
        char listed[MEMBERSHIP_ADDRESS_MAX + 1];
        char said[MEMBERSHIP_ADDRESS_MAX + 1];    /* the address that its last HELLO named; "" */
        uint16_t protocol_minor;    /* likewise */
        uint32_t feature_level;     /* what the last HELLO that was let in said; 0: there was none yet */
        peer_start start;           /* likewise */
        uint32_t priority, contact_interval_ms; /* likewise */
        bool replica;               /* a read replica, by the membership */
        char api_addr[PEER_API_ADDRESS_MAX + 1];
        outbound out[PEER_CLASSES];
        inbound *in[PEER_CLASSES];
        peer_place place;           /* where its connections come from and go to */
        bool placed;
        bool up;
        bool witness;               /* see peers_view */
        bool myself;                /* a seed that turned out to be this node */
        bool asked;                 /* for a seed: JOIN is on its way */
        bool tried;                 /* for a seed, as refused_us: see peers_seed */
        uint64_t refused_us;
        bool admitted;              /* it isn't a member, as far as this node knows */
        bool refusal_told;
        bool behind;                /* see peers_set_left_behind() */
        bool met;                   /* it was up once */
        bool answered;              /* a node has said HELLO at its address */
        bool elsewhere;             /* see peers_view */
        uint64_t since_us, nudged_us;
        const char *problem;        /* static, or problem_text */
        char problem_text[PEERS_PROBLEM_BYTES];
        bool problem_text_is_http;  /* it is of a link that reached an HTTP server */
};

struct peers {
        peers_options o;
        peer_security security;
        char *listen_addr;
        raft_id id;                 /* ours */
        rq_buf record;              /* entry 1 */
        peer_resolver *resolver;
        peer_listener *listener;    /* NULL: it does not listen */
        remote *members[MEMBERSHIP_COUNT_MAX + PEERS_ADMITTED_MAX];
        size_t member_count;
        remote *seeds[PEERS_SEEDS_MAX];
        size_t seed_count;
        remote *former;             /* see peers_look_at(); NULL: nowhere */
        peers_calls calls;
        remote *behind[PEERS_SEEDS_MAX];
        size_t behind_count;
        rq_list guests, members_in; /* inbound */
        size_t guest_count;
        rq_task turn;
        bool hellos_changed;
        peers_stats stats;
        rq_log_limit limit_garbage, limit_tls, limit_foreign, limit_broken, limit_copy, limit_crowd;
};

/* Calls on_turn_end at the end of the turn, and with hellos also on_hello. */
void peers_touch(peers *p, bool hellos);
peer_hello peers_hello_for(const peers *p, peer_class class);
bool peers_is_formed(const peers *p);
remote *peers_member(const peers *p, raft_id id);                    /* NULL: none */
remote *peers_member_of_disk(const peers *p, const rq_uuid *disk_uuid);
void peers_note_hello(remote *r, const peer_hello *hello); /* of a connection that was let in */
void peers_update_up(peers *p, remote *r);
/* This member's node has said where it is. Connections that aren't up are dialled there. */
void peers_learn_address(peers *p, remote *r, const peer_hello *hello);
remote *peers_admit(peers *p, const peer_hello *hello); /* NULL: no room, or no memory */
/* Tells the node at the other end of the recovery of a cluster, if there is something to tell. RQ_ENOENT: nothing. */
rq_err peers_tell_succession(peers *p, peer_link *link, const peer_hello *to);
rq_err peers_take_succession(peers *p, const peer_link *link, bool by_address, rq_bytes body, rq_bytes payload);
void peers_count_link(peers *p, const peer_link *link); /* to be called when a link ends */

/* peers_out.c */
rq_err peers_out_begin(peers *p, remote *r, peer_class class, outbound *out);
void peers_out_end(outbound *out);
void peers_out_nudge(remote *r); /* the node is there: dials at once */
bool peers_out_is_wanted(const remote *r); /* whether this node makes connections to it */

/* peers_in.c */
rq_err peers_in_listen(peers *p);
void peers_in_forget(peers *p, remote *r); /* ends its connections at once */
void peers_in_end(peers *p);

#endif

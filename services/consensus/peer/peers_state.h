/* Private: the state that the files peers*.c share. */
#ifndef RQ_CONSENSUS_PEERS_STATE_H
#define RQ_CONSENSUS_PEERS_STATE_H

#include "base/list.h"
#include "log/log.h"
#include "peer/peer_compress.h"
#include "peer/peer_dial.h"
#include "peer/peer_link.h"
#include "peer/peer_places.h"
#include "peer/peer_socket.h"
#include "peer/peers.h"

enum {
        PEERS_PROBLEM_BYTES = 256,
        PEERS_ADMITTED_MAX = 32,
        PEERS_SLOTS = 4 * MEMBERSHIP_COUNT_MAX,
        PEERS_BULK_QUEUE_BYTES = PEERS_BULK_WINDOW_BYTES + 2 * DRIVER_APPEND_BYTES_MAX,
};

#define PEERS_OLD_COPY_TEXT "it came with an older copy of its data folder, which may not vote"
#define PEERS_LATER_TEXT "it waits: it may be a copy of its node, or was started too often within seconds"

typedef struct remote remote;

/* The messages that are repeated periodically. */
typedef enum peers_report { PEERS_REPORT_ALARMS, PEERS_REPORT_BACKUPS, PEERS_REPORT_CLOCK, PEERS_REPORTS } peers_report;

/* A connection that this node makes and sends on. */
typedef struct outbound {
        peers *p;
        remote *remote;
        peer_class class;
        peer_dial *dial;            /* NULL: this class isn't wanted */
        peer_link *link;            /* NULL: dialling */
        bool up;                    /* the right node is at the other end, and in our cluster */
        bool dials_only;            /* as this node's HELLO on it said */
        bool two_way;               /* while it is up: the other side sends on it, too */
        bool plain; /* the next connection is without TLS, since this one met a node without it (transition) */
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
        bool two_way;               /* it is a read replica's, and this node sends on it, too */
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
        bool heard, dials_only;     /* whether it has said HELLO in this run, and what of its role */
        bool listed_as_replica;     /* by the membership */
        bool named;                 /* as a voter, in the last VOTERS */
        bool unnamed;               /* it was, and no longer is */
        char named_addr[MEMBERSHIP_ADDRESS_MAX + 1]; /* by VOTERS; "" */
        bool moves;                 /* that address is new: it is dialled once the present connections have ended */
        bool located;               /* it has said itself where it is */
        bool unusable_address;
        char api_addr[PEER_API_ADDRESS_MAX + 1];
        outbound out[PEER_CLASSES];
        inbound *in[PEER_CLASSES];
        bool wants_room;            /* on_room() is due when its bulk connection has drained */
        rq_list relayed;            /* messages of peers_send_relay() that wait for its bulk connection */
        size_t relayed_bytes;
        size_t overtaking_bytes;    /* of entries that were sent while the first of them waited */
        size_t refused_bytes;       /* of an append for which the replicas' queues had no room; 0: none */
        bool wants_snapshot;        /* see peers_snapshot_connect() */
        bool snapshot_rides;        /* on its two-way bulk connection, as on_link() was told */
        outbound look;              /* see peers_look_at_member() */
        uint64_t look_us;           /* when the last look ended */
        const char *look_problem;   /* static; NULL: the member was there */
        uint64_t changed;           /* peers.changes when it last came, went or changed its role */
        uint64_t told_changes;      /* up to which REPLICAS has told it; 0: nothing */
        uint64_t reported_us[PEERS_REPORTS];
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
        remote *slots[PEERS_SLOTS]; /* the members by ID */
        remote *seeds[PEERS_SEEDS_MAX];
        size_t seed_count;
        remote *former;             /* see peers_look_at(); NULL: nowhere */
        peers_calls calls;
        remote *behind[PEERS_SEEDS_MAX];
        size_t behind_count;
        rq_list guests, members_in; /* inbound */
        size_t guest_count;
        bool replicas_dial;         /* see peers_set_level() */
        bool review_is_due;
        rq_buf voters;              /* for VOTERS, as of the configuration at ... */
        raft_index voters_index;
        raft_index named_index;     /* of the last VOTERS that was taken, ... */
        raft_id named_by;           /* ... from this member */
        uint64_t changes;           /* counts how often members came, went or changed their role */
        rq_buf replicas;            /* of peer_replica: what REPLICAS has said */
        rq_timer looks_timer;
        size_t replicas_turn_bytes; /* sent to replicas since the last pause */
        bool replicas_pause;
        rq_timer replicas_timer;
        peer_compressor compressor;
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
void peers_note_role(peers *p, remote *r, const peer_hello *hello);
void peers_note_hello(peers *p, remote *r, const peer_hello *hello); /* of a connection that was let in */
/* The connection on which this node sends has come up, or has ended. */
void peers_sending_begins(peers *p, remote *r, peer_class class);
void peers_sending_ends(peers *p, remote *r);
void peers_update_up(peers *p, remote *r);
/* This member's node has said where it is. Connections that aren't up are dialled there. */
void peers_learn_address(peers *p, remote *r, const peer_hello *hello);
void peers_move(peers *p, remote *r, const char *address); /* unless its connections are up */
/* Connects with a node that the membership doesn't list. NULL: no room, no address, or no memory. */
remote *peers_admit(peers *p, const member *m);
remote *peers_admit_hello(peers *p, const peer_hello *hello);
void peers_drop_unnamed(peers *p); /* those that only an earlier VOTERS had made known */
/* Tells the node at the other end of the recovery of a cluster, if there is something to tell. RQ_ENOENT: nothing. */
rq_err peers_tell_succession(peers *p, peer_link *link, const peer_hello *to);
rq_err peers_take_succession(peers *p, const peer_link *link, bool by_address, rq_bytes body, rq_bytes payload);
void peers_count_link(peers *p, const peer_link *link); /* to be called when a link ends */
void peers_count_frame(peers *p, rq_bytes body, rq_bytes payload); /* that has come */

/* peers_calls.c */
bool peers_is_replica(const remote *r);
bool peers_calls_member(const peers *p, const remote *r);
bool peers_are_two_way(const peer_hello *dialer, const peer_hello *acceptor);
peer_link *peers_link_to(const remote *r, peer_class class); /* on which this node sends; NULL: none is up */
uint64_t peers_contact_interval_us(const peers *p, const remote *r); /* of this node or that member; 0: none */
void peers_use_two_way(const peers *p, const remote *r, peer_link *link);
void peers_call_if_wanted(peers *p, remote *r);
void peers_stop_calling(peers *p, remote *r); /* runs callbacks */
void peers_review_later(peers *p);
void peers_review(peers *p); /* begins and ends calls, at the end of a turn */
void peers_end_look(remote *r, const char *problem); /* problem NULL: the member was there */
void peers_end_looks(void *arg);

/* peers_news.c */
void peers_note_voters(peers *p, const membership *members);
void peers_tell_voters(peers *p, const remote *r);
rq_err peers_take_voters(peers *p, const remote *from, rq_bytes body, rq_bytes payload);
void peers_forget_voters(peers *p); /* what VOTERS has said */
void peers_tell_replicas(peers *p, remote *to);
rq_err peers_take_replicas(peers *p, const remote *from, rq_bytes body, rq_bytes payload);
const peer_replica *peers_news_of(const peers *p, raft_id id); /* NULL: there is none */

/* peers_send.c and peers_bulk.c */
/* link NULL: RQ_EPIPE. Of the header, only the type and `compressed` count. */
rq_err peers_send_on(peers *p, peer_link *link, const peer_header *header, rq_bytes body, const rq_bytes *pieces,
                     size_t piece_count);
void peers_bulk_drained(peers *p, remote *r);
void peers_bulk_resume(void *arg);
void peers_drop_relayed(remote *r);

/* peers_frames.c */
typedef struct peers_source {
        peers *p;
        remote *remote;
        peer_link *link;
        const char *problem; /* after an error: static text that says more, or NULL */
} peers_source;
rq_err peers_take_frame(peers_source *in, const peer_header *header, rq_bytes body, rq_bytes payload);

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

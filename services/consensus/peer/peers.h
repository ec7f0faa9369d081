/* The other members, over TCP. This node makes two connections to each of them (control and bulk),
 * and sends on those. It receives on the connections that they make. It keeps its own connections
 * up, with back-off, for as long as a member is listed. A read replica connects only to voters, and
 * both sides send on its connections. Knows neither Raft's rules nor what a founding means. Belongs
 * to the loop's thread.
 *
 * A node that isn't a member of this cluster (by disk uuid) costs one rate-limited line in the
 * journal. Nothing of it reaches the callbacks but on_hello and on_found. No callback runs inside a
 * call of this header. */
#ifndef RQ_CONSENSUS_PEERS_H
#define RQ_CONSENSUS_PEERS_H

#include "loop/loop.h"
#include "peer/peer_backups.h"
#include "peer/peer_horizon.h"
#include "peer/peer_message.h"
#include "peer/peer_outcomes.h"
#include "peer/peer_preference.h"
#include "peer/peer_safety.h"
#include "peer/peer_snapshot.h"
#include "tls/tls.h"

enum {
        PEERS_BULK_WINDOW_BYTES    = 8 * 1024 * 1024,  /* queued for one member, beside one frame */
        PEERS_CONTROL_QUEUE_BYTES  = 1024 * 1024, /* above it messages are dropped, since the member doesn't read */
        /* Inbound connections that aren't a member's, or not yet: see peer_places.h. */
        PEERS_HALF_OPEN_MAX        = 64,
        PEERS_SEEDS_MAX            = 32,
};

typedef struct peers peers;

/* Arguments are borrowed until return. */
typedef struct peers_callbacks {
        /* message->from and to are right. records: the payload of an append, unchecked. An error
         * other than RQ_ENOMEM and RQ_EFULL closes the connection. */
        rq_err (*on_message)(void *arg, raft_id from, const raft_message *message, rq_bytes records);
        /* forward->to is the sender. An error closes the connection; a refusal is no error. */
        rq_err (*on_forward)(void *arg, const driver_forward *forward);
        void (*on_forward_refused)(void *arg, raft_id from, raft_term term, uint64_t seed, rq_err err);
        /* See driver_peer_down(). refused is told once each time the member goes. */
        void (*on_down)(void *arg, raft_id id, bool refused);
        /* The bulk connection is up, or has drained after peers_bulk_room() was small. */
        void (*on_room)(void *arg, raft_id id);
        /* Everything of a wake-up was handled: run a turn, and write once. */
        void (*on_turn_end)(void *arg);
        /* A node said HELLO, or one that had is gone: see peers_next_hello(). For forming; may be
         * NULL. */
        void (*on_hello)(void *arg);
        /* A founded node tells its founding, if its disk uuid isn't ours. founding.h decides what
         * to do. An error closes the connection. */
        rq_err (*on_found)(void *arg, const peer_hello *from, bool virgin, rq_bytes record);
        /* Whether this node is virgin now (founding.h). Asked when HELLO and FOUND are sent. */
        bool (*is_virgin)(void *arg);
        void *arg;
} peers_callbacks;

/* What to do with a node of our cluster that isn't a member, as far as this node knows. */
typedef enum peers_stranger {
        PEERS_STRANGER_REFUSE,
        PEERS_STRANGER_REMOVED, /* it knows less than this node: tell it that it isn't a member any more */
        PEERS_STRANGER_ADMIT,   /* it may be a member after all: listen to it until the list of members is set anew */
} peers_stranger;

/* Whether a member is to be let in (starts.h). */
typedef enum peers_start {
        PEERS_START_GOOD,
        PEERS_START_OLD_COPY, /* it runs on an old copy of its folder: tell it so */
        PEERS_START_LATER,    /* it has said something new too often: it will try again */
} peers_start;

/* What a node that wants to join shows, beside its HELLO. */
typedef struct peers_join {
        bool stays;                /* it is to stay a learner */
        rq_bytes credentials;      /* "user:password", from a stranger; empty: none. Never logged */
        const char *address;       /* the numeric host:port that it asks from */
} peers_join;

/* Nodes that join, leave or come from outside. Arguments are borrowed until return. */
typedef struct peers_changes {
        /* Fills in the reply, and appends the payload to ret_payload. */
        void (*on_join)(void *arg, const peer_hello *from, const peers_join *join, peer_join_reply *ret_reply,
                        rq_buf *ret_payload);
        void (*on_join_reply)(void *arg, const peer_hello *from, const peer_join_reply *reply, rq_bytes payload);
        /* It is answered with peers_send_remove_reply(). */
        void (*on_remove)(void *arg, const peer_remove *remove, rq_bytes node_id);
        void (*on_remove_reply)(void *arg, const peer_remove_reply *reply, rq_bytes text);
        peers_stranger (*on_stranger)(void *arg, const peer_hello *from);
        void (*on_removed)(void *arg, const peer_hello *from, raft_index configuration);
        /* Asked before any connection of a member counts, also if this node listens to it without
         * knowing it as a member. With PEERS_START_OLD_COPY it fills in what the member is told. */
        peers_start (*on_start)(void *arg, const peer_hello *from, peer_old_copy *ret_told);
        /* Another run answers with this node's disk uuid: one of the two has a copy of the other's
         * folder. May be NULL. */
        void (*on_twin)(void *arg, const peer_hello *twin);
        /* A member says that this node runs on an old copy. */
        void (*on_old_copy)(void *arg, const peer_hello *from, const peer_old_copy *told);
        raft_index (*configuration)(void *arg); /* for HELLO */
        void (*on_turn)(void *arg, raft_id from, rq_bytes word); /* see peers_send_turn(); may be NULL */
        void (*on_relay)(void *arg, raft_id from, rq_bytes message); /* see peers_send_relay(); may be NULL */
        void (*on_backups)(void *arg, const peer_backups *said);   /* may be NULL */
        void (*on_safety)(void *arg, const peer_safety *said);     /* may be NULL */
        void (*on_horizon)(void *arg, const peer_horizon *message); /* may be NULL */
        void (*on_preference)(void *arg, const peer_preference *message); /* may be NULL */
        void (*log_range)(void *arg, raft_index *ret_base, raft_index *ret_last); /* for a witness's HELLO */
        void (*on_alarms)(void *arg, raft_id from, bool asks, rq_bytes list); /* see peers_send_alarms(); may be NULL */
        /* The response to peers_send_ping(). May be NULL. */
        void (*on_pong)(void *arg, raft_id from, uint64_t number, const peer_lags *lags);
        peer_lags (*lags)(void *arg); /* for this node's PONG; may be NULL */
        /* The highest term that elections can have led to, as far as this node can tell. A
         * connection that speaks of a higher term is closed, since taking that term would end
         * elections for ever. */
        raft_term (*term_max)(void *arg);
        /* A member has started, and looks for the others (-join). May be NULL. */
        void (*on_visit)(void *arg, const peer_hello *from);
        /* What to show a node that is told of its founding (-join-as), borrowed. False or empty:
         * nothing. May be NULL. */
        bool (*credentials)(void *arg, rq_bytes *ret_credentials);
        /* What this node is to hear about the recovery of a cluster, appended (io/succession_file.h). False: nothing.
         * May be NULL. */
        bool (*succession)(void *arg, const peer_hello *to, rq_buf *ret_content);
        /* A node tells about a recovery. by_address: this node has called it at an address where it knows a member, and
         * not the other way round. May be NULL. */
        rq_err (*on_succeeded)(void *arg, const peer_hello *from, bool by_address, rq_bytes content);
        void *arg;
} peers_changes;

/* Snapshots, in and out. from and to are right in what comes. */
typedef struct peers_snapshots {
        rq_err (*on_offer)(void *arg, const peer_snapshot_offer *offer, rq_bytes payload);
        void (*on_chunk)(void *arg, const peer_snapshot_chunk *chunk, rq_bytes data);
        void (*on_reply)(void *arg, const peer_snapshot_reply *reply);
        void (*on_wanted)(void *arg, const peer_snapshot_wanted *wanted);
        void (*on_link)(void *arg, raft_id id, bool up); /* for peers_snapshot_connect() */
        void *arg;
} peers_snapshots;

/* Comparing outcomes. from and to are right in what comes. payload: checked. */
typedef struct peers_outcomes {
        void (*on_profile)(void *arg, const peer_profile *profile);
        void (*on_outcomes)(void *arg, const peer_outcomes *outcomes);
        rq_err (*on_repairs)(void *arg, const peer_repairs *repairs); /* its report is unchecked */
        void (*on_refuted)(void *arg, const peer_refuted *refuted);
        void (*on_clock)(void *arg, const peer_clock *clock);
        void (*on_released)(void *arg, const peer_released *released);
        void (*on_obstacle)(void *arg, const peer_obstacle *obstacle);
        void *arg;
} peers_outcomes;

typedef struct peers_options {
        rq_loop *loop;
        const char *listen_addr;   /* host:port to bind; copied */
        peer_hello self;           /* peers sets class, virgin, minor and level */
        peers_callbacks callbacks; /* only on_hello may be NULL */
        rq_tls *tls;               /* NULL: without; borrowed, outlives the peers */
        bool tls_transition;       /* with tls: see peer_transport.h */
        peers_changes changes;     /* {0}: nobody joins, and no stranger is admitted; else all must be set */
        peers_snapshots snapshots; /* {0}: none are taken or sent; else all must be set */
        peers_outcomes outcomes;   /* likewise */
} peers_options;

/* The new object doesn't listen or connect yet. Errors: RQ_ENOMEM. */
rq_err peers_new(const peers_options *options, peers **ret_peers);
/* Not from a callback. Accepts NULL, returns it. */
peers *peers_free(peers *p);

/* Errors, logged: RQ_ECONFIG (address), RQ_EADDRINUSE, RQ_EACCES and the like. */
rq_err peers_listen(peers *p);
uint16_t peers_port(const peers *p); /* that it listens on, also when asked for 0 */

/* Sets the seeds: addresses for forming, joining, and looking for members that have moved. To seeds
 * whose nodes it doesn't know yet it makes a control connection, as a visitor. It goes on until the
 * seeds are set anew; count 0: none. Those that stay keep their connection. This node's own address
 * may be among them. Copied. Not from a
 * callback except on_turn_end and on_hello. Errors: RQ_ETOOBIG (PEERS_SEEDS_MAX), RQ_ENOMEM. */
rq_err peers_set_seeds(peers *p, const char *const *addresses, size_t count);

/* What is known of a seed's address. */
typedef struct peers_seed {
        const char *address;
        const peer_hello *hello;   /* NULL: no other node is connected there */
        bool myself;               /* this node answers there */
        bool tried;                /* a first attempt has come to its end */
        uint64_t refused_us;       /* since when every attempt was refused, monotonic; 0: the last one wasn't */
        const char *problem;       /* why there is no HELLO; "" if nothing is known */
        bool is_http;              /* the problem is that an HTTP server listens there */
} peers_seed;

/* Walks over the seeds. Start with *cursor = 0; false: the end. Borrowed until the loop goes on. on_hello() follows
 * when anything but refused_us changes. */
bool peers_next_seed(const peers *p, size_t *cursor, peers_seed *ret_seed);

/* Adds one seed; also from any callback. Errors: RQ_EEXIST, RQ_ETOOBIG (PEERS_SEEDS_MAX, or its
 * length), RQ_ENOMEM. */
rq_err peers_add_seed(peers *p, const char *address);

/* Whom this node calls. */
typedef enum peers_calls {
        PEERS_CALLS_ALL,    /* as at the start */
        PEERS_CALLS_SEEDS,  /* no member where the membership has it, only where the member itself says that it is */
        PEERS_CALLS_NOBODY, /* but the address of peers_look_at() */
} peers_calls;
/* Connections that exist stay. Those that were held back, and are wanted now, are made. */
void peers_set_calls(peers *p, peers_calls calls);
/* Looks who answers at an address where this node was before; NULL: at none any more. on_twin() tells if it is a run of
 * this node's disk. Not from a callback except on_turn_end and on_hello. Errors: RQ_ENOMEM. */
rq_err peers_look_at(peers *p, const char *address);
bool peers_has_looked(const peers *p); /* a node has answered there */

/* The cluster's feature level. From REPLICAS_LEVEL on, a read replica isn't called unless it turns out to need that. */
void peers_set_level(peers *p, uint32_t level);

typedef enum peers_sight { PEERS_SIGHT_PENDING, PEERS_SIGHT_THERE, PEERS_SIGHT_MISSING } peers_sight;
/* Visits the address of a member that isn't called, and returns the result when it is asked again within 2 s of it.
 * A node that has recovered the cluster says so on that occasion. *ret_problem, with MISSING: why; static. */
peers_sight peers_look_at_member(peers *p, raft_id id, const char **ret_problem);

/* Visits these addresses, where members of a cluster may be that this one has taken the place of, and tells them so:
 * changes.succession(). It goes on until the list is set anew. Copied. Not from a callback except on_turn_end and
 * on_hello. Errors: as above. */
rq_err peers_set_left_behind(peers *p, const char *const *addresses, size_t count);

/* Sends JOIN to all seeds that are connected and in a cluster, except to those that were asked and
 * haven't answered yet. credentials: at most PEER_JOIN_CREDENTIALS_MAX; empty: none. An older build
 * that doesn't know credentials isn't shown them. */
void peers_send_join(peers *p, bool stays, rq_bytes credentials);

/* Sends JOIN to all seeds that are in no cluster, while one is formed. They answer nothing that
 * makes this node a member. */
void peers_send_join_founders(peers *p, rq_bytes credentials);
/* The node that said this HELLO has shown a user, on this connection. To be called from on_join;
 * on_hello() follows. */
void peers_vouch(peers *p, const peer_hello *hello);
bool peers_is_vouched(const peers *p, const peer_hello *hello);

/* Walks over the HELLOs of the nodes that are connected now, without this node's. One node may come
 * twice. Start with *cursor = 0; NULL: the end. Borrowed until the loop goes on. */
const peer_hello *peers_next_hello(const peers *p, size_t *cursor);

/* This node is in this cluster now (zero: in none). If that is another one than before, all
 * connections are made anew at the end of the turn. record: entry 1, for FOUND; empty: it isn't
 * known any more. Copied. */
rq_err peers_set_cluster(peers *p, const rq_uuid *cluster_id, rq_bytes record);

/* Sets the members. This node itself may be among them, and is skipped. Members that stay with
 * their address keep their connections. Not from a callback except on_turn_end and on_hello.
 * Errors: RQ_ENOMEM (nothing changes). */
rq_err peers_set_members(peers *p, const membership *members);
/* Whether this node connects as a read replica. Call it before peers_set_members(). */
void peers_set_role(peers *p, bool is_replica);

/* These functions copy everything. It leaves at the end of the turn. Errors of all of them:
 * RQ_EPIPE (the member isn't connected: the message is lost), RQ_EFULL (it is lost, too),
 * RQ_ENOMEM. */
rq_err peers_send(peers *p, const raft_message *message);            /* to message->to, control */
rq_err peers_send_append(peers *p, const raft_message *message, const rq_bytes *pieces, size_t piece_count); /* bulk */
rq_err peers_send_forward(peers *p, const driver_forward *forward);  /* to forward->to, bulk */
rq_err peers_send_forward_refused(peers *p, raft_id to, raft_term term, uint64_t seed, rq_err err);
/* type: PEER_REMOVE, PEER_PROMOTE or PEER_DEMOTE. The caller checks that the member knows it. */
rq_err peers_send_change(peers *p, peer_type type, raft_id to, uint64_t number, const char *node_id);
rq_err peers_send_remove_reply(peers *p, const peer_remove *remove, peer_remove_result result, const char *text);

/* Asks a member whether it is there. on_pong() or on_down() tells, or neither does. Errors: also
 * RQ_EVERSION (an older build, which doesn't answer). */
rq_err peers_send_ping(peers *p, raft_id to, uint64_t number);

/* What this node's gateway says to that of a member. word: empty: it is gone. Errors: also RQ_EVERSION. */
rq_err peers_send_turn(peers *p, raft_id to, rq_bytes word);

/* A message of at most PEER_RELAY_BYTES_MAX for a member's store. It waits in a queue of its own while the bulk
 * connection is busy, so that it doesn't delay appends. Errors: also RQ_EVERSION. */
rq_err peers_send_relay(peers *p, raft_id to, rq_bytes message);

/* What is wrong with this node; or asks it of a member. Errors: also RQ_EVERSION. */
rq_err peers_send_alarms(peers *p, raft_id to, bool asks, rq_bytes list);

rq_err peers_send_safety(peers *p, const peer_safety *safety);
rq_err peers_send_horizon(peers *p, const peer_horizon *message);
rq_err peers_send_preference(peers *p, const peer_preference *message); /* an older build skips it */
rq_err peers_send_backups(peers *p, const peer_backups *backups); /* to members of minor 7 (peers_view) or later */

/* Makes a third connection to this member, or uses the bulk connection of a read replica, until
 * peers_snapshot_disconnect(). on_link() tells when it is up or broken. Not from on_link(). Errors: RQ_ENOENT (no
 * member), RQ_EINVAL (its address). */
rq_err peers_snapshot_connect(peers *p, raft_id to);
void peers_snapshot_disconnect(peers *p, raft_id to); /* from anywhere */
rq_err peers_send_snapshot_offer(peers *p, const peer_snapshot_offer *offer, const rq_bytes pieces[static 2]);
rq_err peers_send_position(peers *p, const peer_snapshot_offer *offer, rq_bytes members); /* needs no third one */
rq_err peers_send_snapshot_chunk(peers *p, const peer_snapshot_chunk *chunk, rq_bytes data);
rq_err peers_send_snapshot_reply(peers *p, const peer_snapshot_reply *reply);
rq_err peers_send_snapshot_wanted(peers *p, const peer_snapshot_wanted *wanted);

/* These are for members of minor 3 (peers_view) or later. */
rq_err peers_send_profile(peers *p, const peer_profile *profile);
rq_err peers_send_outcomes(peers *p, const peer_outcomes *outcomes);
rq_err peers_send_refuted(peers *p, const peer_refuted *refuted);
rq_err peers_send_repairs(peers *p, const peer_repairs *repairs); /* minor 10 */
rq_err peers_send_clock(peers *p, const peer_clock *clock); /* minor 4 */
rq_err peers_send_released(peers *p, const peer_released *released); /* minor 5 */
rq_err peers_send_obstacle(peers *p, const peer_obstacle *obstacle); /* an older build skips it */

/* Bytes that may still be queued for this member; 0: it isn't connected, or the queue is full. If
 * the result is small, on_room() follows. One append or forward may be larger if all room is there. */
size_t peers_bulk_room(peers *p, raft_id to);
/* On a metered link, CLOCK, BACKUPS and requests for ALARMS are sent only this often, and else left out without an
 * error. 0: the link to this member isn't metered. */
uint64_t peers_report_interval_us(const peers *p, raft_id id);
bool peers_is_up(const peers *p, raft_id to); /* the control connection is */

/* For status. Text is borrowed until the loop goes on; "" where the node hasn't said HELLO yet. */
typedef struct peers_view {
        raft_id id;
        const char *node_id, *raft_addr; /* by the membership */
        const char *api_addr;            /* by its last HELLO */
        const char *said_addr;           /* the Raft address that its last HELLO named */
        uint16_t protocol_minor;         /* likewise */
        uint32_t feature_level;          /* what the last HELLO that was let in said; 0: there was none yet */
        peer_start start;                /* likewise; number 0: none */
        uint32_t priority;               /* likewise: its -raft-priority */
        uint64_t contact_interval_us;    /* likewise: its -raft-contact-interval; 0 unless it is a read replica */
        bool up;                         /* in both directions: this node reaches it, and it reaches this node */
        bool is_called;                  /* this node dials it. False: it is a read replica that dials the voters */
        bool is_apart;                   /* both nodes are such replicas: they have no connection, and need none */
        bool is_up_elsewhere;            /* if apart: the leader said last that it is connected */
        bool refused;                    /* its machine answered last that no node runs there */
        bool tls;                        /* this node's control connection to it is encrypted */
        bool witness;                    /* by the last HELLO that was let in */
        uint64_t since_us;               /* when that state began, monotonic; 0: at the start */
        bool elsewhere;                  /* it was last seen in another cluster, for good: it has promised something */
        const char *problem;             /* why it isn't up; "" if nothing is known */
} peers_view;
bool peers_view_of(const peers *p, raft_id id, peers_view *ret_view); /* false: no such member */
/* The last round trips to this member, smoothed by the kernel. 0: it isn't up. */
uint32_t peers_rtt_us(const peers *p, raft_id id);

typedef struct peers_stats {
        uint64_t frames_in, frames_out, bytes_in, bytes_out;
        uint64_t refused_count;          /* inbound connections that were closed: garbage, strangers, too many */
        uint64_t skipped_count;          /* frames of unknown types */
        uint64_t dropped_count;          /* messages not queued */
        uint64_t remade_count;           /* connections to members that broke and were made anew */
} peers_stats;
void peers_get_stats(const peers *p, peers_stats *ret_stats);

#endif

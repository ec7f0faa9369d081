/* TCP between the machines. A connection delivers frames in order until it breaks, and then loses what is on its way. A
 * cut holds frames back until it ends, or until the sender's kernel gives up. In wild mode single frames are also lost,
 * doubled, delayed or replayed. Production decides which connections there are; ports/sockets.c joins the two. */
#ifndef RQ_SIM_NET_H
#define RQ_SIM_NET_H

#include "events.h"
#include "node.h"
#include "peer/peer_frame.h"

enum {
        NET_NODES_MAX       = 8,
        NET_CONNECTIONS_MAX = 1024,
        NET_HOST            = 10 << 24 | 1, /* the IPv4 address of node 0 */
        NET_PORT            = 4002,
};

typedef enum net_side { NET_DIALER, NET_ACCEPTOR } net_side;

typedef enum packet_kind { PACKET_CONNECTED, PACKET_REFUSED, PACKET_FRAME, PACKET_CLOSED, PACKET_RESET } packet_kind;

typedef struct packet {
        packet_kind kind;
        uint16_t type; /* of the frame */
        size_t size;
        uint8_t data[];
} packet;

/* One end of a connection, and what it has sent. */
typedef struct net_end {
        unsigned node;
        bool is_open;
        struct peer_transport *transport;
        uint64_t last_at_us;   /* when its last packet arrives */
        uint64_t queued_bytes;
        rq_buf held;           /* pointers to the packets that a cut holds back */
} net_end;

typedef struct connection {
        uint64_t number;       /* never used twice; 0: the slot is free */
        net_end ends[2];
        struct peer_connect *attempt;
        peer_class class;      /* by the dialer's HELLO */
        bool is_of_member;     /* likewise: not of a visitor */
        bool is_greeted;       /* that HELLO has arrived */
        bool is_broken;
} connection;

typedef struct net {
        connection connections[NET_CONNECTIONS_MAX];
        size_t slot_count;                        /* that were ever used */
        uint64_t last_number;
        bool cut[NET_NODES_MAX][NET_NODES_MAX];   /* from, to */
        bool rejects[NET_NODES_MAX];              /* a firewall refuses every connection from or to this node */
        uint64_t slow_us[NET_NODES_MAX];          /* extra latency of a node */
        uint64_t messages, bytes;
        uint64_t loss, duplication, delay, replay; /* per mille, of single frames; 0 except in wild mode */
} net;

void net_address_of(unsigned node, char ret_text[static NODE_ADDRESS_BYTES]);

/* For ports/sockets.c. */
connection *net_connect(world *w, unsigned from, unsigned to);
void net_send(world *w, connection *c, net_side side, const peer_header *header, rq_bytes frame);
void net_close(world *w, connection *c, net_side side);
bool net_is_bulk(const connection *c, net_side side); /* this end sends entries */

void net_on_connect(world *w, const event *e);
void net_on_packet(world *w, const event *e);
void net_on_stray(world *w, const event *e);
void net_on_timeout(world *w, const event *e);

/* Faults. */
void net_break(world *w, unsigned from, unsigned to, peer_class class);
void net_set_cut(world *w, unsigned from, unsigned to, bool cut);
void net_set_rejecting(world *w, unsigned node, bool rejects);
void net_unplug(world *w, sim_node *n); /* its machine is off: nobody is told */

#endif

/* The Unix socket between a gateway and a service of its node. Frames arrive in order, each after a random delay.
 * An end that closes abruptly loses what it had not yet written. The other end reads the rest, and then the close. */
#ifndef RQ_SIM_CHANNEL_H
#define RQ_SIM_CHANNEL_H

#include "base/bytes.h"
#include "base/rng.h"
#include "events.h"
#include "ipc/ipc_endpoint.h"

typedef struct world world;
typedef struct sim_node sim_node;

typedef enum channel_kind { CHANNEL_CONSENSUS, CHANNEL_STORE, CHANNEL_KINDS } channel_kind;
typedef enum channel_side { SIDE_GATEWAY, SIDE_SERVICE } channel_side;

typedef struct channel_end {
        sim_node *n;
        channel_kind kind;
        channel_side side;
        bool is_open;
        rq_uuid incarnation; /* of the process at this end */
        rq_buf inbox;        /* pointers to store_frame */
        size_t written;      /* so many of them are in the socket for certain */
} channel_end;

typedef struct channel { channel_end ends[2]; } channel;

channel_end *channel_peer(const channel_end *end);

/* Opens both ends, and sends HELLO to the service. False: that is down, or still has the previous connection. */
bool channel_connect(world *w, sim_node *n, channel_kind kind, const rq_uuid *gateway);
void channel_send(world *w, const channel_end *from, const ipc_frame *frame);
void channel_write_out(const channel_end *from);
void channel_close(world *w, channel_end *end, bool is_abrupt);
bool channel_has_unread(const channel_end *end);

/* Passes the next frame to `take`, or NULL once the other end has closed. It may do neither. */
typedef void channel_taker(world *w, channel_end *end, const ipc_frame *frame);
void channel_read(world *w, channel_end *end, channel_taker *take);
channel_end *channel_end_of(world *w, const event *e); /* EVENT_CHANNEL */

#endif

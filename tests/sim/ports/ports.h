/* The simulator's side of the ports. Each file of this directory implements one of production's headers, and is linked
 * in place of production's file. This header has what the rest of the simulator asks of them. */
#ifndef RQ_SIM_PORTS_H
#define RQ_SIM_PORTS_H

#include "world.h"

/* loop.c */
typedef enum loop_owner { LOOP_OF_CONSENSUS, LOOP_OF_GATEWAY } loop_owner;
rq_loop *port_loop_new(sim_node *n, loop_owner owner);
rq_loop *port_loop_free(rq_loop *loop);
void port_loop_plan(world *w, rq_loop *loop); /* plans events for the tasks and timers that are pending */
void port_loop_on_tasks(world *w, rq_loop *loop);
void port_loop_on_timer(world *w, rq_loop *loop, uint64_t at_us);

/* log_writer.c */
void port_writer_plan(world *w, sim_node *n); /* begins a batch, if one waits and none is under way */
void port_writer_on_batch(world *w, sim_node *n, uint64_t serial);
void port_writer_space_is_back(sim_node *n);

/* ipc.c: the links of a real gateway. */
channel_taker port_link_take;

/* ipc.c: the model gateway's link. */
void port_gateway_connect(sim_node *n); /* within node_enter(); closes the previous link */
void port_gateway_send(world *w, sim_node *n, ipc_type type, uint64_t request_id, const ProtobufCMessage *body,
                       rq_bytes payload);

/* ipc.c: the store's link. Frames arrive in order, and are lost when the link breaks. */
void port_store_changed(world *w, sim_node *n); /* it has started or ended */
void port_store_on_link(world *w, sim_node *n);
void port_store_send(world *w, sim_node *n, ipc_type type, uint64_t request_id, const ProtobufCMessage *body,
                     rq_bytes payload);
void port_store_on_frame(world *w, sim_node *n, const event *e);

/* sockets.c: what net.c delivers to one end of a connection. */
void port_socket_accept(world *w, connection *c);
void port_socket_receive(world *w, connection *c, net_side side, const packet *p);
void port_socket_drained(world *w, connection *c, net_side side);

#endif

/* The port to the network: TCP sockets between nodes. With peer_transport.h, which moves their bytes, this is all that
 * the peers ask of the kernel. The simulator links its own implementation of both. Belongs to the loop's thread. */
#ifndef RQ_CONSENSUS_PEER_SOCKET_H
#define RQ_CONSENSUS_PEER_SOCKET_H

#include <netdb.h>
#include <stdint.h>
#include <sys/socket.h>

#include "loop/loop.h"

enum { PEER_SOCKET_ADDRESS_BYTES = NI_MAXHOST + NI_MAXSERV + 4 };

/* An attempt to connect. */
typedef struct peer_connect peer_connect;

/* fd: the connected, non-blocking socket, which the callback takes; or a negative errno. The attempt is freed. */
typedef void (*peer_connect_fn)(void *arg, int fd);

/* Returns 0, and calls on_done from the loop unless the attempt is cancelled. Otherwise returns an errno. */
int peer_connect_begin(rq_loop *loop, const struct sockaddr *to, socklen_t size, peer_connect_fn on_done, void *arg,
                       peer_connect **ret_attempt);
peer_connect *peer_connect_cancel(peer_connect *attempt); /* accepts NULL, returns it */

typedef struct peer_listener peer_listener;

/* Takes the connected, non-blocking socket. */
typedef void (*peer_accept_fn)(void *arg, int fd, const struct sockaddr *from);

/* Listens on all addresses of host:port. Errors, logged: RQ_ECONFIG, RQ_EADDRINUSE, RQ_EACCES and the like. */
rq_err peer_listener_new(rq_loop *loop, const char *address, peer_accept_fn on_accept, void *arg,
                         peer_listener **ret_listener);
peer_listener *peer_listener_free(peer_listener *listener); /* accepts NULL, returns it */
uint16_t peer_listener_port(const peer_listener *listener); /* 0: unknown */

void peer_socket_close(int fd); /* for a socket that no transport has taken */
void peer_socket_address(int fd, char ret_text[static PEER_SOCKET_ADDRESS_BYTES]); /* of the other side */
/* For a connection on which both sides send. After quiet_us without a packet, the kernel probes it every probe_us. It
 * gives up after several probes, or when data stays unacknowledged for as long as all that takes. */
void peer_socket_set_patience(int fd, uint64_t quiet_us, uint64_t probe_us);
uint32_t peer_socket_rtt_us(int fd); /* the kernel's smoothed round trip; 0: unknown */

#endif

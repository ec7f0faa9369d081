/* Carries the bytes of one link over a connected socket, plain or with TLS. Knows nothing of
 * frames. Belongs to the loop's thread.
 *
 * The side that dials knows what it wants. The side that accepts tells TLS, plain and HTTP apart by the first
 * byte, and says nothing before, unless it has no TLS and the other side stays silent. HTTP gets status 400.
 * The handshakes of all links together get a quarter of the loop's
 * time, so that a flood of them delays nothing but other handshakes. Handshakes from known
 * addresses come first. Of the others only some are under way at a time. */
#ifndef RQ_CONSENSUS_PEER_TRANSPORT_H
#define RQ_CONSENSUS_PEER_TRANSPORT_H

#include <event2/buffer.h>

#include "loop/loop.h"
#include "tls/tls.h"

typedef struct peer_transport peer_transport;

/* What all links of a node share. */
typedef struct peer_security {
        rq_tls *tls;                /* NULL: all links are plain; borrowed */
        bool transition; /* with tls: plain links are let in, too, and are tried where the other side has no TLS */
        uint64_t handshake_from_us; /* monotonic: when the next step of a handshake may be made */
        uint32_t known_waiting;     /* handshakes from known addresses that wait for that: the next step is theirs */
        uint32_t strange_count;     /* handshakes under way that were begun from unknown addresses */
} peer_security;

enum { PEER_STRANGE_HANDSHAKES_MAX = 16 };

typedef struct peer_transport_options {
        peer_security *security;
        const char *host; /* the host that was dialled; NULL: the link was accepted. Borrowed until the call returns */
        /* For an accepted link: it comes from an address where members are, so its handshake comes
         * first. */
        bool known;
        bool plain;                 /* for a dialled link: it has no TLS nevertheless (transition) */
} peer_transport_options;

typedef struct peer_transport_handlers {
        void (*on_open)(void *owner);     /* called once: bytes may be sent. Not from within peer_transport_new() */
        void (*on_readable)(void *owner); /* the input has as many bytes as were asked for */
        void (*on_drained)(void *owner);  /* at most drained_bytes are queued */
        /* The link ends. reason: RQ_OK (the other side has closed), RQ_EPIPE (the connection
         * broke), RQ_EPROTO or RQ_ETLS (see peer_transport_problem()). May be called more than
         * once. */
        void (*on_end)(void *owner, rq_err reason);
} peer_transport_handlers;

/* Takes the fd, also on failure. options NULL: plain. A plain link that needn't listen first is
 * open at once, without on_open. Errors: RQ_ENOMEM, RQ_EINVAL (no certificate can be for this
 * host). */
rq_err peer_transport_new(rq_loop *loop, int take_fd, const peer_transport_options *options,
                          const peer_transport_handlers *handlers, void *owner, size_t drained_bytes,
                          peer_transport **ret_transport);
peer_transport *peer_transport_free(peer_transport *t); /* not from a handler; accepts NULL, returns it */

bool peer_transport_is_open(const peer_transport *t);
bool peer_transport_is_tls(const peer_transport *t);
/* Whether a dialled TLS connection met a node that speaks plain. */
bool peer_transport_met_plain(const peer_transport *t);

/* The bytes that have come. The caller drains those that it handles. */
struct evbuffer *peer_transport_input(peer_transport *t);
/* Sets from how many bytes on on_readable is called. No more than ahead (or wanted, if that is
 * more) are taken in. */
void peer_transport_want(peer_transport *t, size_t wanted, size_t ahead);
void peer_transport_stop_reading(peer_transport *t); /* for good */

/* Sends the bytes, or queues a copy of what the socket doesn't take at once. Only when the link is
 * open. Errors: RQ_ENOMEM, RQ_ETLS. */
rq_err peer_transport_send(peer_transport *t, rq_bytes bytes);
size_t peer_transport_queued_bytes(const peer_transport *t);

int peer_transport_fd(const peer_transport *t);
/* Why the link failed, in words about the other side; "": nothing is known. */
const char *peer_transport_problem(const peer_transport *t);

#endif

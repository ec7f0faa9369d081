/* One established TCP connection between two nodes. Both sides say HELLO, and then send frames,
 * which are checked against the limits of their types. The output of a turn leaves with one write.
 * Belongs to the loop's thread.
 *
 * The link closes if the other side doesn't say a valid HELLO in time, breaks the format or goes
 * beyond a limit. Frames of unknown types are skipped and counted. */
#ifndef RQ_CONSENSUS_PEER_LINK_H
#define RQ_CONSENSUS_PEER_LINK_H

#include "loop/loop.h"
#include "peer/peer_message.h"
#include "peer/peer_transport.h"

typedef struct peer_link peer_link;

enum {
        PEER_HELLO_WAIT_US    = 5000000, /* includes the TLS handshake */
        PEER_DISMISS_WAIT_US  = 2000000,
        /* The limit of a frame until the other side is trusted. All that a newcomer sends is
         * smaller. */
        PEER_GUEST_BYTES_MAX  = 8192,
        PEER_DRAINED_BYTES    = 512 * 1024,
};

typedef struct peer_link_handlers {
        /* Called once, before any other handler. An error closes the link. */
        rq_err (*on_hello)(void *owner, peer_link *link, const peer_hello *hello);
        /* body and payload are borrowed until return. An error closes the link. */
        rq_err (*on_frame)(void *owner, peer_link *link, const peer_header *header, rq_bytes body, rq_bytes payload);
        void (*on_drained)(void *owner, peer_link *link); /* output has left PEER_DRAINED_BYTES or fewer queued */
        /* The link ends. Called once, at the end of a turn; the link is freed after return. reason:
         * RQ_OK (the other side has closed), RQ_EPIPE (the connection broke), RQ_ETLS, RQ_ETIMEOUT
         * (no HELLO came), or the error of a call or a handler. */
        void (*on_end)(void *owner, peer_link *link, rq_err reason);
} peer_link_handlers;

/* Takes the connected, non-blocking fd. Sends self as HELLO; with TLS that comes after the
 * handshake. transport: see peer_transport.h; NULL: plain. handlers must outlive the link.
 * queue_bytes_max: how much may be queued, or one frame. Errors: RQ_ENOMEM, RQ_EINVAL (the host). */
rq_err peer_link_new(rq_loop *loop, int take_fd, const peer_transport_options *transport, const peer_hello *self,
                     const peer_link_handlers *handlers, void *owner, size_t queue_bytes_max, peer_link **ret_link);

/* Ends the link, with on_end at the end of the turn. Nothing more is handled. Accepts NULL. */
void peer_link_close(peer_link *link, rq_err reason);

/* The other side is a member: its frames may be as large as their types allow. Before this call, a
 * frame that announces more than PEER_GUEST_BYTES_MAX ends the link, and no memory is taken for it. */
void peer_link_trust(peer_link *link);

/* The other side was told why it isn't wanted. Nothing more is handled, and what comes is thrown
 * away, so that the words arrive. The other side is expected to close. If it doesn't within
 * PEER_DISMISS_WAIT_US, the link is closed (RQ_ECANCELED). */
void peer_link_dismiss(peer_link *link);
bool peer_link_is_dismissed(const peer_link *link);

/* Frees the link without on_end: at once, or when its handler on_hello or on_frame returns, if it is called from there.
 * Not from its other handlers. Accepts NULL, returns it. */
peer_link *peer_link_free(peer_link *link);

/* Sends a copy. Errors: RQ_EFULL, RQ_EPIPE (closing), RQ_ETOOBIG, RQ_ENOMEM (the link closes). */
rq_err peer_link_send(peer_link *link, uint16_t type, rq_bytes body, const rq_bytes *pieces, size_t piece_count);

/* The same with the type and the flags of this header. */
rq_err peer_link_send_frame(peer_link *link, peer_header header, rq_bytes body, const rq_bytes *pieces,
                            size_t piece_count);

void peer_link_set_queue(peer_link *link, size_t queue_bytes_max);
void peer_link_set_patience(peer_link *link, uint64_t quiet_us, uint64_t probe_us); /* see peer_socket.h */

size_t peer_link_queued_bytes(const peer_link *link);
const peer_hello *peer_link_hello(const peer_link *link); /* what the other side has said; NULL: nothing yet */
bool peer_link_is_closing(const peer_link *link);
uint32_t peer_link_rtt_us(const peer_link *link);         /* the kernel's smoothed round trip; 0: not known */
const char *peer_link_address(const peer_link *link);     /* of the other side, for log lines */
bool peer_link_is_tls(const peer_link *link);
bool peer_link_met_plain(const peer_link *link);          /* see peer_transport.h */
bool peer_link_met_http(const peer_link *link);           /* the other side is an HTTP server */
/* Why the link ends, if there is more to say than the error does; else "". */
const char *peer_link_problem(const peer_link *link);
uint64_t peer_link_skipped_count(const peer_link *link);

#endif

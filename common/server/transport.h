/* The bytes of one client connection, in both directions. Knows nothing of what they mean. Only
 * this file knows what carries them: a non-blocking stream socket, plain or with TLS
 * (docs/decisions/0002). Output is gathered, and leaves with transport_flush(). */
#ifndef RQ_TRANSPORT_H
#define RQ_TRANSPORT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"
#include "loop/loop.h"
#include "server/handshakes.h"
#include "tls/tls.h"

enum { TRANSPORT_TLS_BYTES = 48 * 1024 }; /* about what OpenSSL holds for a busy connection */

/* Shared by all TLS connections of a port, or to a set of servers. */
typedef struct transport_tls {
        rq_tls *tls;              /* borrowed */
        rq_background *handshakes;
        /* The handshake of an accepted connection failed. problem: words about the other side. May be NULL. */
        void (*on_failed)(void *arg, const char *peer, const char *problem);
        void *arg;
} transport_tls;

/* Errors: those of rq_background_new(). */
rq_err transport_tls_init(transport_tls *shared, rq_loop *loop, rq_tls *tls);
/* Its transports must be done. Accepts a zeroed one. */
void transport_tls_done(transport_tls *shared);

typedef enum transport_state {
        TRANSPORT_OPEN,           /* plain, or the handshake is over */
        TRANSPORT_DETECT,         /* the port has TLS, and the first byte hasn't come yet */
        TRANSPORT_HANDSHAKE,
        TRANSPORT_FAILED,         /* in the handshake */
} transport_state;

typedef struct transport {
        int fd;
        transport_state state;
        transport_tls *shared;    /* NULL: the connection is plain in any case */
        struct ssl_st *ssl;       /* NULL: plain */
        handshake_step *step;     /* not NULL: another thread has ssl */
        uint64_t owner;           /* in whose turn the handshake runs; the caller may set it after transport_init() */
        int handshake_errno;
        struct event *readable;
        struct event *writable;   /* NULL until a write has to wait, which most connections never do */
        struct event *reset;      /* NULL: resets are not watched. Owns a duplicate of fd */
        rq_buf out;
        size_t out_sent;      /* how many bytes of out the kernel has */
        bool reading, writing;
        bool met_plain;           /* the client speaks plain to a port with TLS */
        bool flush_wants_read;    /* TLS must read before it can write on */
        bool broken;              /* the connection ends without a TLS goodbye */
        uint32_t key_updates;     /* TLS key updates since data came last */
        void (*on_readable)(void *arg);
        void (*on_writable)(void *arg); /* there is room again: call transport_flush() */
        void (*on_reset)(void *arg);
        void (*on_tls_failed)(void *arg, const char *problem); /* NULL unless this side is the client */
        void *arg;
} transport;

/* Takes the connected, non-blocking fd, also on failure. Begins to read. shared: NULL for plain.
 * Errors: RQ_ENOMEM. */
rq_err transport_init(transport *t, rq_loop *loop, int take_fd, transport_tls *shared, void (*on_readable)(void *arg),
                      void (*on_writable)(void *arg), void *arg);
/* For a plain transport whose socket connects to host: begins TLS as the client. The handshake continues in
 * transport_read(); flush nothing before transport_is_open(). on_failed gets the reason, with errno set, before a call
 * returns RQ_EPIPE. Errors: those of rq_tls_connect(). */
rq_err transport_connect_tls(transport *t, transport_tls *shared, const char *host,
                             void (*on_failed)(void *arg, const char *problem));
void transport_done(transport *t);
/* The peer is to see that something is missing: transport_done() resets the connection. */
void transport_cut(transport *t);

/* Reads, and makes the handshake, too. *ret_size 0: the client has ended its side. Errors:
 * RQ_EAGAIN (nothing is there), RQ_EPIPE (the connection is lost). */
rq_err transport_read(transport *t, void *data, size_t size, size_t *ret_size);
void transport_want_read(transport *t, bool wanted);

/* After the end of input, reading cannot tell that the peer has reset the connection. This calls on_reset then. It does
 * nothing if it was called before, or if memory or descriptors are short. */
void transport_watch_reset(transport *t, void (*on_reset)(void *arg));

static inline bool transport_is_open(const transport *t) { return t->state == TRANSPORT_OPEN; }

/* The time since the kernel last received data; 0: not known. */
uint64_t transport_silence_us(const transport *t);

/* The other side's address. key: 9 bytes that all addresses of one client share. text:
 * "address:port", of at most 63 bytes. */
void transport_peer(const transport *t, uint8_t key[static 9], char text[static 64]);
/* The same for a numeric host:port. */
void transport_peer_of(const char *address, uint8_t key[static 9], char text[static 64]);

/* The buffer into which the caller writes the next output. */
rq_buf *transport_out(transport *t);
/* Appends by making this buffer the output buffer, which needs no new memory. Errors: RQ_ENOMEM (nothing changed). */
rq_err transport_adopt(transport *t, rq_buf *take_bytes);
size_t transport_queued(const transport *t);

/* Sends the output and two parts behind it at once. Bytes that the kernel doesn't take become output, the rest isn't
 * copied: for large parts. *ret_sent: as of transport_flush(), which tells of a lost connection. Errors: RQ_ENOMEM. */
rq_err transport_send(transport *t, rq_bytes first, rq_bytes second, size_t *ret_sent);

/* Sends what can be sent. If something is left, it waits for room by itself. *ret_sent: bytes that
 * the kernel has taken now. Errors: RQ_EPIPE. */
rq_err transport_flush(transport *t, size_t *ret_sent);

/* Calls on_writable once there is room, even if nothing is queued, until the next transport_flush(). */
void transport_want_write(transport *t);

/* There is no more output. The client sees the end when everything has left. */
void transport_shutdown(transport *t);

#endif

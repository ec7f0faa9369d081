/* How messages look on a socket. There are two framings: ZeroMQ's own protocol
 * (ipc_zmtp.c), and that of version 0.1 (ipc_rqi1.c), which services speak with
 * one of that version while a node is being upgraded. Both are pure: bytes in,
 * bytes out. The link owns the socket, the buffers and the rules. */
#ifndef RQ_IPC_FRAMING_H
#define RQ_IPC_FRAMING_H

#include <stdbool.h>

#include "ipc/ipc_frame.h"

enum {
        IPC_GREETING_BYTES_MAX = 64,
        IPC_HELLO_BYTES_MAX    = 256, /* that we write */
        IPC_ANSWER_BYTES_MAX   = 32,
        IPC_PATH_BYTES_MAX     = 1024,
};

/* The message at the beginning of some bytes, as far as it has come. */
typedef struct ipc_scan {
        bool begun;        /* type and request_id are known */
        uint16_t type;
        uint64_t request_id;
        rq_bytes path;     /* what the answer must begin with, as it came */
        rq_bytes body, payload; /* sizes as soon as they are announced, data once all is there */
        size_t total;      /* bytes of the whole message; 0: not all there yet */
        size_t missing;    /* so many must come before there is more to say */

        /* To pass over a message unread: so many bytes now (some may still have to come), and then
         * another scan of what follows, with passing set, if more. */
        size_t pass_bytes;
        bool pass_more;

        /* Bytes that came between its frames and aren't part of it: to be answered, cut out, and scanned again. */
        size_t cut_at, cut_bytes;
} ipc_scan;

/* Nothing is known yet. Field by field: gcc clears a struct of this size by a string instruction, which takes as long
 * as the rest of a scan. */
static inline void ipc_scan_begin(ipc_scan *scan) {
        scan->begun = scan->pass_more = false;
        scan->type = 0;
        scan->request_id = 0;
        scan->path = scan->body = scan->payload = (rq_bytes) {0};
        scan->total = scan->missing = scan->pass_bytes = scan->cut_at = scan->cut_bytes = 0;
}

typedef struct ipc_framing {
        /* The side that accepts says it at the peer's first byte, the other one at once. May be nothing. */
        size_t (*put_greeting)(uint8_t out[static IPC_GREETING_BYTES_MAX]);
        /* The side that accepts says it once it has the peer's, the one that connects behind its greeting. */
        size_t (*put_hello)(uint8_t out[static IPC_HELLO_BYTES_MAX], const ipc_hello *self, bool connects);
        /* Of the peer; connects: we do. *ret_taken: bytes of greeting and hello; 0: they aren't there yet. Errors:
         * RQ_EPROTO, RQ_EVERSION, RQ_ETOOBIG. */
        rq_err (*take_hello)(rq_bytes in, bool connects, ipc_hello *ret_peer, size_t *ret_taken);

        /* The same errors; what is known of the message is in *ret_scan then, too: one of an unknown type is no fault.
         * Nothing of in is looked at twice, but for a few headers. */
        rq_err (*scan)(rq_bytes in, bool passing, ipc_scan *ret_scan);
        /* *ret_size may be 0. */
        rq_err (*answer)(rq_bytes cut, uint8_t out[static IPC_ANSWER_BYTES_MAX], size_t *ret_size);

        /* A message is made where it is sent from: head_bytes are left free, then come body and payload; seal writes
         * the rest, and returns its size from message on. */
        size_t head_bytes;
        size_t (*seal)(uint8_t *message, uint16_t type, uint64_t request_id, size_t body_bytes, size_t payload_bytes);
} ipc_framing;

extern const ipc_framing ipc_zmtp, ipc_rqi1;
extern const ipc_framing ipc_zmtp_pub; /* behind the hello of who is there by topic */

/* By the first byte of who connects; NULL: neither. */
const ipc_framing *ipc_framing_of(uint8_t first);

#endif

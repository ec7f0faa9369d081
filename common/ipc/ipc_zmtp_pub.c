/* The traffic on a connection after the READY of a SUB socket: to that one we are a PUB.
 *
 * It says which topics it wants, each as a command (ZMTP 3.1) or as a message of one frame that
 * begins with 1 or 0 (before it). Here that is IPC_SUBSCRIBE or IPC_UNSUBSCRIBE, with the topic as
 * body. It gets messages of two frames, without an envelope: topic and content, which are
 * body and payload here. */
#include "ipc/ipc_framing.h"
#include "ipc/zmtp_frame.h"

static bool begins(rq_bytes words, rq_bytes text, rq_bytes *ret_rest) {
        if (words.size < text.size || memcmp(words.data, text.data, text.size) != 0)
                return false;
        *ret_rest = rq_bytes_of(words.data + text.size, words.size - text.size);
        return true;
}

static rq_err scan(rq_bytes in, bool passing, ipc_scan *ret_scan) {
        ipc_scan *s = ret_scan;
        zmtp_frame f;
        ipc_scan_begin(s);
        rq_err r = passing ? RQ_EPROTO : zmtp_read_frame(in.data, in.size, &f);
        if (r < 0 || f.head_bytes == 0)
                return r;
        if (f.bytes > ZMTP_COMMAND_BYTES_MAX)
                return RQ_ETOOBIG;
        if (in.size - f.head_bytes < f.bytes) {
                s->missing = f.bytes - (in.size - f.head_bytes);
                return RQ_OK;
        }
        const rq_bytes words = rq_bytes_of(in.data + f.head_bytes, f.bytes);
        const bool command = (f.flags & ZMTP_COMMAND) != 0;
        if (begins(words, command ? rq_bytes_text("\11SUBSCRIBE") : rq_bytes_text("\1"), &s->body)) {
                s->type = IPC_SUBSCRIBE;
        } else if (begins(words, command ? rq_bytes_text("\6CANCEL") : rq_bytes_of("", 1), &s->body)) {
                s->type = IPC_UNSUBSCRIBE;
        } else if (command) {
                s->cut_bytes = f.head_bytes + f.bytes;
                return RQ_OK;
        } else {
                return RQ_EPROTO;
        }
        if ((f.flags & ZMTP_MORE) != 0)
                return RQ_EPROTO;
        s->begun = true;
        s->total = f.head_bytes + f.bytes;
        return RQ_OK;
}

enum { HEAD_BYTES = 2 * ZMTP_LONG_HEAD_BYTES };

/* Both are behind the place of both heads: the topic moves to the front of that of the content. */
static size_t seal(uint8_t *message, uint16_t type, uint64_t request_id, size_t body_bytes, size_t payload_bytes) {
        (void) type;
        (void) request_id;
        uint8_t *topic = zmtp_put_head(message, ZMTP_MORE, body_bytes);
        memmove(topic, message + HEAD_BYTES, body_bytes);
        (void) zmtp_put_head(topic + body_bytes, 0, payload_bytes);
        return HEAD_BYTES + body_bytes + payload_bytes;
}

/* Greeting and READY have been said by then. */
const ipc_framing ipc_zmtp_pub = { .scan = scan, .answer = zmtp_answer, .head_bytes = HEAD_BYTES, .seal = seal };

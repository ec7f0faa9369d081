/* ZMTP 3.1 (ZeroMQ's RFC 37) with the NULL mechanism: so a service's socket is a
 * ROUTER to anything that speaks ZeroMQ, and who connects is a DEALER. To a SUB it is a PUB: what
 * is said behind its READY has another form (ipc_zmtp_pub.c).
 *
 * A message is up to three frames:
 *
 *   envelope   u16 type, u64 request id, little-endian: 10 bytes
 *   body       may be left out with the payload, if both are empty
 *   payload    may be left out if it is empty
 *
 * REQ sockets, and proxies, put frames before it that end with an empty one; the
 * answer begins with the same (RFC 28). A first frame of 10 bytes is the envelope.
 *
 * PING is answered and never sent: a unix socket tells by itself that the other
 * side is gone. For the same reason a PING's time to live counts for nothing. We hang up on an unwanted peer: after an
 * ERROR libzmq wouldn't come back. */
#include <stdio.h>
#include <strings.h>

#include "base/hex.h"
#include "ipc/ipc_framing.h"
#include "ipc/zmtp_frame.h"

enum {
        GREETING_BYTES     = 64,
        GREETING_MAJOR     = 10, /* places in it */
        GREETING_MECHANISM = 12,
        MECHANISM_BYTES    = 20,

        ENVELOPE_BYTES     = 10,
        SHORT_BYTES_MAX    = 255,
        PING_HEAD_BYTES    = 7,  /* name and time to live */
        PING_CONTEXT_MAX   = 16,
};

_Static_assert((int) GREETING_BYTES <= (int) IPC_GREETING_BYTES_MAX, "room for the greeting");
_Static_assert(ZMTP_SHORT_HEAD_BYTES + 5 + PING_CONTEXT_MAX <= (int) IPC_ANSWER_BYTES_MAX, "room for a PONG");

/* --- who is there ------------------------------------------------------------ */

static size_t put_greeting(uint8_t out[static IPC_GREETING_BYTES_MAX]) {
        memset(out, 0, GREETING_BYTES);
        out[0] = 0xff;
        out[9] = 0x7f;
        out[GREETING_MAJOR] = 3;
        out[GREETING_MAJOR + 1] = 1;
        memcpy(out + GREETING_MECHANISM, "NULL", 4);
        return GREETING_BYTES;
}

static uint8_t *put_property(uint8_t *p, const char *name, const char *value) {
        const size_t name_size = strlen(name), value_size = strlen(value);
        *p++ = (uint8_t) name_size;
        memcpy(p, name, name_size);
        p += name_size;
        *p++ = 0;
        *p++ = 0;
        *p++ = 0;
        *p++ = (uint8_t) value_size;
        memcpy(p, value, value_size);
        return p + value_size;
}

static size_t put_hello(uint8_t out[static IPC_HELLO_BYTES_MAX], const ipc_hello *self, bool connects) {
        char incarnation[RQ_UUID_TEXT_BYTES], minor[8], level[16];
        (void) snprintf(minor, sizeof minor, "%u", self->protocol_minor);
        (void) snprintf(level, sizeof level, "%u", self->feature_level);
        uint8_t *p = out + ZMTP_SHORT_HEAD_BYTES;
        memcpy(p, "\5READY", 6);
        p = put_property(p + 6, "Socket-Type", connects ? "DEALER" : self->by_topic ? "PUB" : "ROUTER");
        if (self->role != IPC_TOOL)
                p = put_property(p, "X-Rq-Service", ipc_role_text(self->role));
        p = put_property(p, "X-Rq-Incarnation", rq_uuid_text(&self->incarnation, incarnation));
        p = put_property(p, "X-Rq-Protocol-Minor", minor);
        p = put_property(p, "X-Rq-Feature-Level", level);
        out[0] = ZMTP_COMMAND;
        out[1] = (uint8_t) (p - out - ZMTP_SHORT_HEAD_BYTES);
        return (size_t) (p - out);
}

static bool text_is(rq_bytes bytes, const char *text) {
        return bytes.size == strlen(text) && strncasecmp((const char *) bytes.data, text, bytes.size) == 0;
}

static bool take_number(rq_bytes text, uint32_t max, uint32_t *ret_number) {
        uint64_t number = 0;
        for (size_t i = 0; i < text.size; i++) {
                if (text.data[i] < '0' || text.data[i] > '9')
                        return false;
                number = number * 10 + (uint64_t) (text.data[i] - '0');
                if (number > max)
                        return false;
        }
        *ret_number = (uint32_t) number;
        return text.size > 0;
}

static bool take_incarnation(rq_bytes text, rq_uuid *ret_uuid) {
        size_t digits = 0;
        rq_uuid uuid = {0};
        for (size_t i = 0; i < text.size; i++) {
                const int digit = rq_hex_digit(text.data[i]);
                if (text.data[i] == '-')
                        continue;
                if (digit < 0 || digits == 2 * RQ_UUID_BYTES)
                        return false;
                uuid.bytes[digits / 2] = (uint8_t) (uuid.bytes[digits / 2] << 4 | digit);
                digits++;
        }
        *ret_uuid = uuid;
        return digits == 2 * RQ_UUID_BYTES;
}

static bool take_service(rq_bytes text, ipc_role *ret_role) {
        for (int role = IPC_GATEWAY; role <= IPC_CDC; role <<= 1)
                if (role != IPC_TOOL && text_is(text, ipc_role_text((ipc_role) role))) {
                        *ret_role = (ipc_role) role;
                        return true;
                }
        return false;
}

/* Which sockets may be at the two ends of a connection, RFC 37 says. */
static bool socket_fits(rq_bytes type, bool connects, bool *ret_by_topic) {
        *ret_by_topic = !connects && (text_is(type, "SUB") || text_is(type, "XSUB"));
        return *ret_by_topic || text_is(type, "DEALER") || text_is(type, "ROUTER") ||
               text_is(type, connects ? "REP" : "REQ");
}

static bool take_property(rq_bytes name, rq_bytes value, bool connects, ipc_hello *peer) {
        uint32_t minor;
        if (text_is(name, "Socket-Type"))
                return socket_fits(value, connects, &peer->by_topic);
        if (text_is(name, "X-Rq-Service"))
                return take_service(value, &peer->role);
        if (text_is(name, "X-Rq-Incarnation"))
                return take_incarnation(value, &peer->incarnation);
        if (text_is(name, "X-Rq-Feature-Level"))
                return take_number(value, UINT32_MAX, &peer->feature_level);
        if (!text_is(name, "X-Rq-Protocol-Minor"))
                return true;
        if (!take_number(value, UINT16_MAX, &minor))
                return false;
        peer->protocol_minor = (uint16_t) minor;
        return true;
}

static rq_err take_ready(rq_bytes command, bool connects, ipc_hello *ret_peer) {
        ipc_hello peer = { .role = IPC_TOOL };
        if (command.size < 6 || memcmp(command.data, "\5READY", 6) != 0)
                return RQ_EPROTO;
        for (size_t at = 6; at < command.size;) {
                const size_t name_size = command.data[at++];
                if (name_size == 0 || command.size - at < name_size + 4)
                        return RQ_EPROTO;
                const rq_bytes name = rq_bytes_of(command.data + at, name_size);
                const uint8_t *p = name.data + name_size;
                const size_t value_size = (size_t) p[0] << 24 | (size_t) p[1] << 16 | (size_t) p[2] << 8 | p[3];
                at += name_size + 4;
                if (command.size - at < value_size ||
                    !take_property(name, rq_bytes_of(p + 4, value_size), connects, &peer))
                        return RQ_EPROTO;
                at += value_size;
        }
        if (peer.by_topic && peer.role != IPC_TOOL)
                return RQ_EPROTO;
        *ret_peer = peer;
        return RQ_OK;
}

static rq_err check_greeting(rq_bytes in) {
        static const uint8_t mechanism[MECHANISM_BYTES] = "NULL";
        if (in.size > 0 && in.data[0] != 0xff)
                return RQ_EPROTO;
        if (in.size > 9 && in.data[9] != 0x7f)
                return RQ_EPROTO;
        if (in.size > GREETING_MAJOR && in.data[GREETING_MAJOR] < 3)
                return RQ_EVERSION;
        if (in.size >= GREETING_MECHANISM + MECHANISM_BYTES &&
            memcmp(in.data + GREETING_MECHANISM, mechanism, MECHANISM_BYTES) != 0)
                return RQ_EPROTO;
        return RQ_OK;
}

static rq_err take_hello(rq_bytes in, bool connects, ipc_hello *ret_peer, size_t *ret_taken) {
        zmtp_frame ready;
        *ret_taken = 0;
        rq_err r = check_greeting(in);
        if (r < 0 || in.size < GREETING_BYTES)
                return r;
        r = zmtp_read_frame(in.data + GREETING_BYTES, in.size - GREETING_BYTES, &ready);
        if (r < 0 || ready.head_bytes == 0)
                return r;
        if ((ready.flags & ZMTP_COMMAND) == 0)
                return RQ_EPROTO;
        if (ready.bytes > ZMTP_COMMAND_BYTES_MAX)
                return RQ_ETOOBIG;
        const size_t at = GREETING_BYTES + ready.head_bytes;
        if (in.size - at < ready.bytes)
                return RQ_OK;
        r = take_ready(rq_bytes_of(in.data + at, ready.bytes), connects, ret_peer);
        if (r >= 0)
                *ret_taken = at + ready.bytes;
        return r;
}

/* --- messages ---------------------------------------------------------------- */

typedef enum place { PLACE_FIRST, PLACE_PATH, PLACE_ENVELOPE, PLACE_BODY, PLACE_PAYLOAD, PLACE_NONE } place;

/* Takes the frame's place in the message; its size is checked before anything of it is there. */
static rq_err take_place(const zmtp_frame *f, place *at, rq_bytes **ret_bytes, ipc_scan *s) {
        *ret_bytes = NULL;
        if (*at == PLACE_FIRST || *at == PLACE_PATH || *at == PLACE_ENVELOPE) {
                if (f->bytes == ENVELOPE_BYTES && *at != PLACE_PATH) {
                        *at = PLACE_ENVELOPE;
                        return RQ_OK;
                }
                if (*at == PLACE_ENVELOPE || f->bytes > SHORT_BYTES_MAX || (f->flags & ZMTP_MORE) == 0)
                        return RQ_EPROTO;
                *at = PLACE_PATH;
                return RQ_OK;
        }
        *ret_bytes = *at == PLACE_BODY ? &s->body : &s->payload;
        if (*at == PLACE_NONE)
                return RQ_EPROTO;
        return f->bytes > (*at == PLACE_BODY ? IPC_BODY_BYTES_MAX : IPC_PAYLOAD_BYTES_MAX) ? RQ_ETOOBIG : RQ_OK;
}

static rq_err scan(rq_bytes in, bool passing, ipc_scan *ret_scan) {
        ipc_scan *s = ret_scan;
        place part = PLACE_FIRST;
        ipc_scan_begin(s);
        for (size_t at = 0;;) {
                zmtp_frame f;
                rq_err r = zmtp_read_frame(in.data + at, in.size - at, &f);
                if (r < 0 || f.head_bytes == 0)
                        return r;
                const size_t there = in.size - at - f.head_bytes;
                if ((f.flags & ZMTP_COMMAND) != 0) {
                        if (f.bytes > ZMTP_COMMAND_BYTES_MAX)
                                return RQ_ETOOBIG;
                        if (there < f.bytes) {
                                s->missing = f.bytes - there;
                                return RQ_OK;
                        }
                        s->cut_at = at;
                        s->cut_bytes = f.head_bytes + f.bytes;
                        return RQ_OK;
                }
                if (passing) {
                        s->pass_bytes = f.head_bytes + f.bytes;
                        s->pass_more = (f.flags & ZMTP_MORE) != 0;
                        return f.bytes > IPC_PAYLOAD_BYTES_MAX ? RQ_ETOOBIG : RQ_OK;
                }

                rq_bytes *bytes;
                r = take_place(&f, &part, &bytes, s);
                if (r < 0)
                        return r;
                if (bytes != NULL)
                        bytes->size = f.bytes;
                if (there < f.bytes) {
                        s->missing = f.bytes - there;
                        return RQ_OK;
                }
                const uint8_t *data = in.data + at + f.head_bytes;
                if (bytes != NULL)
                        bytes->data = data;
                if (part == PLACE_ENVELOPE) {
                        s->path = rq_bytes_of(in.data, at);
                        s->type = rq_get_u16(data);
                        s->request_id = rq_get_u64(data + 2);
                        s->begun = true;
                }
                at += f.head_bytes + f.bytes;
                if (part == PLACE_ENVELOPE) {
                        s->pass_bytes = at;
                        s->pass_more = (f.flags & ZMTP_MORE) != 0;
                }
                if (part == PLACE_PATH && at > IPC_PATH_BYTES_MAX)
                        return RQ_ETOOBIG;
                if ((f.flags & ZMTP_MORE) == 0) {
                        s->total = at;
                        return RQ_OK;
                }
                if (part != PLACE_PATH)
                        part++;
                else if (f.bytes == 0)
                        part = PLACE_ENVELOPE;
        }
}

rq_err zmtp_answer(rq_bytes cut, uint8_t out[static IPC_ANSWER_BYTES_MAX], size_t *ret_size) {
        zmtp_frame f;
        *ret_size = 0;
        rq_err r = zmtp_read_frame(cut.data, cut.size, &f);
        if (r < 0)
                return r;
        const rq_bytes command = rq_bytes_of(cut.data + f.head_bytes, cut.size - f.head_bytes);
        if (command.size < 5 ||
            memcmp(command.data, "\4PING", 5) != 0) /* what a newer one says besides isn't meant for us */
                return command.size >= 6 && (memcmp(command.data, "\5ERROR", 6) == 0 ||
                                             memcmp(command.data, "\5READY", 6) == 0)
                               ? RQ_EPROTO
                               : RQ_OK;
        if (command.size < PING_HEAD_BYTES || command.size > PING_HEAD_BYTES + PING_CONTEXT_MAX)
                return RQ_EPROTO;

        const size_t context_size = command.size - PING_HEAD_BYTES;
        out[0] = ZMTP_COMMAND;
        out[1] = (uint8_t) (5 + context_size);
        memcpy(out + ZMTP_SHORT_HEAD_BYTES, "\4PONG", 5);
        memcpy(out + ZMTP_SHORT_HEAD_BYTES + 5, command.data + PING_HEAD_BYTES, context_size);
        *ret_size = ZMTP_SHORT_HEAD_BYTES + 5 + context_size;
        return RQ_OK;
}

/* --- sending ----------------------------------------------------------------- */

/* Where the body begins depends on nothing: so both heads are long, as any frame's may be. */
enum {
        BODY_HEAD_AT = ZMTP_SHORT_HEAD_BYTES + ENVELOPE_BYTES,
        BODY_AT      = BODY_HEAD_AT + ZMTP_LONG_HEAD_BYTES,
        HEAD_BYTES   = BODY_AT + ZMTP_LONG_HEAD_BYTES,
};

/* The body has been written behind the place of both heads, with the payload: it moves to the front of that of the
 * payload. */
static size_t seal(uint8_t *message, uint16_t type, uint64_t request_id, size_t body_bytes, size_t payload_bytes) {
        const bool has_body = body_bytes + payload_bytes > 0;
        message[0] = has_body ? ZMTP_MORE : 0;
        message[1] = ENVELOPE_BYTES;
        rq_put_u16(message + ZMTP_SHORT_HEAD_BYTES, type);
        rq_put_u64(message + ZMTP_SHORT_HEAD_BYTES + 2, request_id);
        if (!has_body)
                return BODY_HEAD_AT;
        (void) zmtp_put_head(message + BODY_HEAD_AT, payload_bytes > 0 ? ZMTP_MORE : 0, body_bytes);
        memmove(message + BODY_AT, message + HEAD_BYTES, body_bytes);
        if (payload_bytes == 0)
                return BODY_AT + body_bytes;
        (void) zmtp_put_head(message + BODY_AT + body_bytes, 0, payload_bytes);
        return HEAD_BYTES + body_bytes + payload_bytes;
}

const ipc_framing ipc_zmtp = {
        .put_greeting = put_greeting, .put_hello = put_hello, .take_hello = take_hello, .scan = scan,
        .answer = zmtp_answer, .head_bytes = HEAD_BYTES, .seal = seal,
};

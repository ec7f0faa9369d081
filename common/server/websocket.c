#include "server/websocket.h"

#include <openssl/evp.h>

#include "base/cleanup.h"

enum { CONTROL_BYTES_MAX = 125, MASK_BYTES = 4, KEPT_BYTES_MAX = 16 * 1024 };

rq_err websocket_take(websocket *w, rq_bytes piece) {
        if (w->at > 0)
                rq_buf_consume(&w->in, w->at);
        w->at = 0;
        return rq_buf_append_bytes(&w->in, piece);
}

rq_err websocket_detach(websocket *w, rq_bytes text, rq_buf *ret_buffer) {
        rq_buf rest = {0};
        if (text.data == w->fragments.data) {
                *ret_buffer = RQ_TAKE(w->fragments, rest);
                return RQ_OK;
        }
        const rq_err r = rq_buf_append(&rest, w->in.data + w->at, w->in.size - w->at);
        if (r < 0)
                return r;
        *ret_buffer = RQ_TAKE(w->in, rest);
        w->at = 0;
        return RQ_OK;
}

size_t websocket_shrink(websocket *w) {
        rq_buf rest = {0};
        if (w->kind == 0)
                rq_buf_done(&w->fragments);
        if (w->at > 0 && w->in.capacity > KEPT_BYTES_MAX &&
            rq_buf_append(&rest, w->in.data + w->at, w->in.size - w->at) >= 0) {
                rq_buf_done(&w->in);
                w->in = rest;
                w->at = 0;
        }
        return (w->in.capacity > KEPT_BYTES_MAX ? w->in.size : w->in.capacity) + w->fragments.size;
}

void websocket_done(websocket *w) {
        rq_buf_done(&w->in);
        rq_buf_done(&w->fragments);
        *w = (websocket) {0};
}

typedef struct frame { bool last; unsigned opcode; uint8_t *data; size_t size; } frame;

static uint64_t big_endian(const uint8_t *p, size_t size) {
        uint64_t value = 0;
        for (size_t i = 0; i < size; i++)
                value = value << 8 | p[i];
        return value;
}

static void unmask(uint8_t *data, size_t size, const uint8_t mask[static MASK_BYTES]) {
        uint32_t half;
        size_t i = 0;
        memcpy(&half, mask, sizeof half);
        for (uint64_t word; size - i >= sizeof word; i += sizeof word) {
                memcpy(&word, data + i, sizeof word);
                word ^= (uint64_t) half << 32 | half;
                memcpy(data + i, &word, sizeof word);
        }
        for (; i < size; i++)
                data[i] ^= mask[i % MASK_BYTES];
}

/* Takes the next frame, unmasked in place. Returns what websocket_next() does. */
static int next_frame(websocket *w, size_t size_max, frame *ret_frame) {
        const size_t have = w->in.size - w->at;
        if (have < 2)
                return 0;
        uint8_t *p = w->in.data + w->at;
        const unsigned length = p[1] & 0x7f;
        const size_t extended = length == 126 ? 2 : length == 127 ? 8 : 0, head = 2 + extended + MASK_BYTES;
        if ((p[0] & 0x70) != 0 ||
            (p[1] & 0x80) == 0) /* extensions that nobody agreed on; a client's frame without a mask */
                return RQ_EPROTO;
        if (have < head)
                return 0;
        const uint64_t size = extended == 0 ? length : big_endian(p + 2, extended);
        if (size > size_max)
                return RQ_ETOOBIG;
        if (have - head < size)
                return 0;
        *ret_frame =
                (frame) { .last = (p[0] & 0x80) != 0, .opcode = p[0] & 0x0f, .data = p + head, .size = (size_t) size };
        unmask(ret_frame->data, ret_frame->size, p + head - MASK_BYTES);
        w->at += head + ret_frame->size;
        return 1;
}

int websocket_next(websocket *w, size_t size_max, websocket_kind *ret_kind, rq_bytes *ret_text) {
        frame f;
        int r;
        if (w->kind == 0)
                w->fragments.size = 0;
        while ((r = next_frame(w, size_max, &f)) > 0) {
                *ret_text = rq_bytes_of(f.data, f.size);
                if (f.opcode >= WEBSOCKET_CLOSE) { /* may come between fragments */
                        *ret_kind = (websocket_kind) f.opcode;
                        return f.last && f.size <= CONTROL_BYTES_MAX && f.opcode <= WEBSOCKET_PONG ? 1 : RQ_EPROTO;
                }
                if (f.opcode > WEBSOCKET_BINARY || (f.opcode == 0) != (w->kind != 0))
                        return RQ_EPROTO;
                if (f.opcode != 0)
                        w->kind = (websocket_kind) f.opcode;
                *ret_kind = w->kind;
                if (f.last)
                        w->kind = 0;
                if (f.last && f.opcode != 0)
                        return 1;
                if (w->fragments.size + f.size > size_max)
                        return RQ_ETOOBIG;
                if (rq_buf_append_bytes(&w->fragments, *ret_text) < 0)
                        return RQ_ENOMEM;
                *ret_text = rq_buf_bytes(&w->fragments);
                if (f.last)
                        return 1;
        }
        return r;
}

size_t websocket_head(websocket_kind kind, size_t text_size, uint8_t head[static WEBSOCKET_HEAD_BYTES]) {
        const size_t extended = text_size < 126 ? 0 : text_size <= UINT16_MAX ? 2 : 8;
        head[0] = (uint8_t) (0x80 | kind);
        head[1] = (uint8_t) (extended == 0 ? text_size : extended == 2 ? 126 : 127);
        for (size_t i = 0; i < extended; i++)
                head[2 + i] = (uint8_t) ((uint64_t) text_size >> 8 * (extended - 1 - i));
        return 2 + extended;
}

void websocket_accept(rq_bytes key, char accept[static WEBSOCKET_ACCEPT_BYTES]) {
        static const char id[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"; /* the RFC's */
        uint8_t text[64 + sizeof id], digest[EVP_MAX_MD_SIZE];
        const size_t size = key.size < 64 ? key.size : 64;
        unsigned digest_size = 0;
        memcpy(text, key.data, size);
        memcpy(text + size, id, sizeof id - 1);
        accept[0] = '\0';
        if (EVP_Digest(text, size + sizeof id - 1, digest, &digest_size, EVP_sha1(), NULL) == 1 && digest_size == 20)
                (void) EVP_EncodeBlock((unsigned char *) accept, digest, 20);
}

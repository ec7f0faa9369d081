#include "changes/change_items.h"

/* Each write pays for these, so they call nothing while the buffer has room. */
static rq_err make_room(rq_buf *buf, size_t more) {
        return buf->capacity - buf->size >= more ? RQ_OK : rq_buf_reserve(buf, more);
}

static void put_number(rq_buf *buf, uint64_t value) {
        uint8_t *p = buf->data + buf->size;
        for (; value >= 0x80; value >>= 7)
                *p++ = (uint8_t) (value | 0x80);
        *p++ = (uint8_t) value;
        buf->size = (size_t) (p - buf->data);
}

rq_err change_put_kind(rq_buf *buf, change_kind kind) { return change_put_number(buf, kind); }

rq_err change_put_number(rq_buf *buf, uint64_t value) {
        const rq_err r = make_room(buf, CHANGE_NUMBER_BYTES_MAX);
        if (r >= 0)
                put_number(buf, value);
        return r;
}

rq_err change_put_signed(rq_buf *buf, int64_t value) {
        const uint64_t bits = (uint64_t) value;
        return change_put_number(buf, bits << 1 ^ (value < 0 ? UINT64_MAX : 0));
}

rq_err change_put_word(rq_buf *buf, uint64_t value) {
        const rq_err r = make_room(buf, sizeof value);
        if (r < 0)
                return r;
        rq_put_u64(buf->data + buf->size, value);
        buf->size += sizeof value;
        return RQ_OK;
}

rq_err change_put_bytes(rq_buf *buf, rq_bytes bytes) {
        const rq_err r = make_room(buf, CHANGE_NUMBER_BYTES_MAX + bytes.size);
        if (r < 0)
                return r;
        put_number(buf, bytes.size);
        if (bytes.size > 0)
                memcpy(buf->data + buf->size, bytes.data, bytes.size);
        buf->size += bytes.size;
        return RQ_OK;
}

rq_err change_put_state(rq_buf *buf, rq_bytes name, change_state state) {
        rq_err r = change_put_number(buf, state.kind);
        if (r >= 0)
                r = change_put_bytes(buf, name);
        return r < 0 ? r : change_put_bytes(buf, state.detail);
}

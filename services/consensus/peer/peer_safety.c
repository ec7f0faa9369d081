#include "peer/peer_safety.h"

enum { OTHER_AWAY = 1, WITNESS_AWAY = 2, FULL = 4, STOPS = 8, WRITE_MIB_SHIFT = 16 };

void peer_safety_encode(const peer_safety *s, uint8_t out[static PEER_SAFETY_BYTES]) {
        rq_put_u64(out, s->from);
        rq_put_u64(out + 8, s->to);
        rq_put_u32(out + 16, (uint32_t) s->level);
        rq_put_u32(out + 20, (s->other_away ? OTHER_AWAY : 0U) | (s->witness_away ? WITNESS_AWAY : 0U) |
                                     (s->full ? FULL : 0U) | (s->stops ? STOPS : 0U) |
                                     (uint32_t) s->write_mib << WRITE_MIB_SHIFT);
        rq_put_u64(out + 24, s->since_us);
        rq_put_u64(out + 32, s->other);
        rq_put_u64(out + 40, s->base_index);
        rq_put_u64(out + 48, s->bytes);
        rq_put_u64(out + 56, s->bytes_max);
}

rq_err peer_safety_decode(rq_bytes body, peer_safety *ret_safety) {
        const uint8_t *in = body.data;
        if (body.size != PEER_SAFETY_BYTES)
                return RQ_EPROTO;
        const uint32_t level = rq_get_u32(in + 16), flags = rq_get_u32(in + 20); /* a newer build may know more */
        const peer_safety s = {
                .from = rq_get_u64(in), .to = rq_get_u64(in + 8),
                .level = level <= SAFETY_STOPPED ? (safety_level) level : SAFETY_UNKNOWN,
                .other_away = (flags & OTHER_AWAY) != 0, .witness_away = (flags & WITNESS_AWAY) != 0,
                .full = (flags & FULL) != 0, .stops = (flags & STOPS) != 0,
                .since_us = rq_get_u64(in + 24), .other = rq_get_u64(in + 32), .base_index = rq_get_u64(in + 40),
                .bytes = rq_get_u64(in + 48), .bytes_max = rq_get_u64(in + 56),
                .write_mib = (uint16_t) (flags >> WRITE_MIB_SHIFT),
        };
        if (s.since_us > INT64_MAX || s.bytes > INT64_MAX || s.bytes_max > INT64_MAX)
                return RQ_EPROTO;
        *ret_safety = s;
        return RQ_OK;
}

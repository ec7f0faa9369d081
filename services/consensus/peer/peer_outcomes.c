#include "peer/peer_outcomes.h"

#include <string.h>

enum { SHORT_MARK_BYTES = 16 }; /* without the database, in a frame that has only marks of database 0 */

static void put_head(uint8_t *out, raft_id from, raft_id to) {
        rq_put_u64(out, from);
        rq_put_u64(out + 8, to);
}

void peer_profile_encode(const peer_profile *profile, uint8_t out[static PEER_PROFILE_BYTES]) {
        put_head(out, profile->from, profile->to);
        rq_put_u64(out + 16, profile->digest);
        rq_put_u32(out + 24, profile->extensions);
        rq_put_u32(out + 28, profile->foreign_keys);
}

rq_err peer_profile_decode(rq_bytes body, rq_bytes payload, peer_profile *ret_profile) {
        const uint8_t *in = body.data;
        if (body.size != PEER_PROFILE_BYTES || payload.size == 0 || payload.size > OUTCOMES_VERSION_MAX)
                return RQ_EPROTO;
        for (size_t i = 0; i < payload.size; i++)
                if (payload.data[i] <= ' ' || payload.data[i] > '~') /* the version goes to the journal */
                        return RQ_EPROTO;
        *ret_profile = (peer_profile) {
                .from = rq_get_u64(in),
                .to = rq_get_u64(in + 8),
                .digest = rq_get_u64(in + 16),
                .extensions = rq_get_u32(in + 24),
                .foreign_keys = rq_get_u32(in + 28),
        };
        memcpy(ret_profile->sqlite_version, payload.data, payload.size);
        return ret_profile->digest != 0 ? RQ_OK : RQ_EPROTO;
}

size_t peer_outcomes_encode(const peer_outcomes *outcomes, uint8_t out[static PEER_OUTCOMES_BYTES],
                            uint8_t payload[static PEER_OUTCOMES_MARKS_MAX * PEER_OUTCOMES_MARK_BYTES]) {
        put_head(out, outcomes->from, outcomes->to);
        rq_put_u64(out + 16, outcomes->generation);
        rq_put_u16(out + 24, (uint16_t) outcomes->count);
        rq_put_u16(out + 26, outcomes->report_version);
        rq_put_u32(out + 28, outcomes->origin);
        const bool is_short = outcomes->count == 0 || outcomes->marks[outcomes->count - 1].database == 0;
        const size_t mark_bytes = is_short ? SHORT_MARK_BYTES : PEER_OUTCOMES_MARK_BYTES;
        for (uint32_t i = 0; i < outcomes->count; i++) {
                uint8_t *at = payload + i * mark_bytes;
                rq_put_u64(at, outcomes->marks[i].index);
                rq_put_u64(at + 8, outcomes->marks[i].hash);
                if (!is_short)
                        rq_put_u64(at + 16, outcomes->marks[i].database);
        }
        return outcomes->count * mark_bytes;
}

rq_err peer_outcomes_decode(rq_bytes body, rq_bytes payload, peer_outcomes *ret_outcomes) {
        const uint8_t *in = body.data;
        database_mark previous = {0};
        if (body.size != PEER_OUTCOMES_BYTES)
                return RQ_EPROTO;
        const uint32_t count = rq_get_u16(in + 24);
        const bool is_short = payload.size == (size_t) count * SHORT_MARK_BYTES;
        const size_t mark_bytes = is_short ? SHORT_MARK_BYTES : PEER_OUTCOMES_MARK_BYTES;
        if (count > PEER_OUTCOMES_MARKS_MAX || payload.size != count * mark_bytes)
                return RQ_EPROTO;
        ret_outcomes->content = false;
        ret_outcomes->from = rq_get_u64(in);
        ret_outcomes->to = rq_get_u64(in + 8);
        ret_outcomes->generation = rq_get_u64(in + 16);
        ret_outcomes->origin = rq_get_u32(in + 28);
        ret_outcomes->report_version = rq_get_u16(in + 26);
        ret_outcomes->count = count;
        for (uint32_t i = 0; i < count; i++) {
                const uint8_t *at = payload.data + i * mark_bytes;
                const database_mark mark = { is_short ? 0 : rq_get_u64(at + 16), rq_get_u64(at), rq_get_u64(at + 8) };
                if (mark.database == previous.database ? mark.index <= previous.index
                                                       : mark.database < previous.database)
                        return RQ_EPROTO;
                ret_outcomes->marks[i] = previous = mark;
        }
        return is_short || previous.database != 0 ? RQ_OK : RQ_EPROTO;
}

void peer_repairs_encode(const peer_repairs *repairs, uint8_t out[static PEER_REPAIRS_BYTES]) {
        put_head(out, repairs->from, repairs->to);
        rq_put_u64(out + 16, repairs->generation);
        rq_put_u64(out + 24, repairs->version);
}

rq_err peer_repairs_decode(rq_bytes body, rq_bytes payload, peer_repairs *ret_repairs) {
        const uint8_t *in = body.data;
        if (body.size != PEER_REPAIRS_BYTES || rq_get_u64(in + 24) > UINT16_MAX)
                return RQ_EPROTO;
        *ret_repairs = (peer_repairs) { .from = rq_get_u64(in), .to = rq_get_u64(in + 8), .report = payload,
                                        .generation = rq_get_u64(in + 16), .version = rq_get_u16(in + 24) };
        return RQ_OK;
}

void peer_refuted_encode(const peer_refuted *refuted, uint8_t out[static PEER_REFUTED_BYTES]) {
        put_head(out, refuted->from, refuted->to);
        rq_put_u64(out + 16, refuted->term);
        rq_put_u64(out + 24, refuted->index);
        rq_put_u64(out + 32, refuted->own);
        rq_put_u64(out + 40, refuted->majority);
}

rq_err peer_refuted_decode(rq_bytes body, peer_refuted *ret_refuted) {
        const uint8_t *in = body.data;
        if (body.size != PEER_REFUTED_BYTES)
                return RQ_EPROTO;
        *ret_refuted = (peer_refuted) {
                .from = rq_get_u64(in), .to = rq_get_u64(in + 8), .term = rq_get_u64(in + 16),
                .index = rq_get_u64(in + 24), .own = rq_get_u64(in + 32), .majority = rq_get_u64(in + 40),
        };
        return RQ_OK;
}

void peer_clock_encode(const peer_clock *clock, uint8_t out[static PEER_CLOCK_BYTES]) {
        put_head(out, clock->from, clock->to);
        rq_put_u64(out + 16, clock->wall_us);
}

rq_err peer_clock_decode(rq_bytes body, peer_clock *ret_clock) {
        if (body.size != PEER_CLOCK_BYTES)
                return RQ_EPROTO;
        *ret_clock = (peer_clock) { .from = rq_get_u64(body.data),
                                   .to = rq_get_u64(body.data + 8),
                                   .wall_us = rq_get_u64(body.data + 16) };
        return ret_clock->wall_us <= INT64_MAX ? RQ_OK : RQ_EPROTO;
}

void peer_released_encode(const peer_released *released, uint8_t out[static PEER_RELEASED_BYTES]) {
        put_head(out, released->from, released->to);
        rq_put_u64(out + 16, released->index);
}

rq_err peer_released_decode(rq_bytes body, peer_released *ret_released) {
        if (body.size != PEER_RELEASED_BYTES)
                return RQ_EPROTO;
        *ret_released = (peer_released) { .from = rq_get_u64(body.data),
                                         .to = rq_get_u64(body.data + 8),
                                         .index = rq_get_u64(body.data + 16) };
        return RQ_OK;
}

void peer_obstacle_encode(const peer_obstacle *obstacle, uint8_t out[static PEER_OBSTACLE_BYTES]) {
        put_head(out, obstacle->from, obstacle->to);
        rq_put_u64(out + 16, obstacle->term);
        rq_put_u64(out + 24, obstacle->index);
        rq_put_u32(out + 32, obstacle->word);
        rq_put_u32(out + 36, 0);
}

rq_err peer_obstacle_decode(rq_bytes body, peer_obstacle *ret_obstacle) {
        const uint8_t *in = body.data;
        if (body.size != PEER_OBSTACLE_BYTES)
                return RQ_EPROTO;
        const uint32_t word = rq_get_u32(in + 32);
        if (rq_get_u64(in + 24) == 0 || word < OBSTACLE_STUCK || word > OBSTACLE_HELD)
                return RQ_EPROTO;
        *ret_obstacle = (peer_obstacle) {
                .from = rq_get_u64(in),
                .to = rq_get_u64(in + 8),
                .term = rq_get_u64(in + 16),
                .index = rq_get_u64(in + 24),
                .word = (obstacle_word) word,
        };
        return RQ_OK;
}

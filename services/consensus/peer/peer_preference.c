#include "peer/peer_preference.h"

void peer_preference_encode(const peer_preference *message, uint8_t out[static PEER_PREFERENCE_BYTES]) {
        rq_put_u64(out, message->from);
        rq_put_u64(out + 8, message->to);
        rq_put_u64(out + 16, message->term);
        rq_put_u32(out + 24, message->kind);
        rq_put_u32(out + 28, message->fitness);
}

rq_err peer_preference_decode(rq_bytes body, peer_preference *ret_message) {
        if (body.size != PEER_PREFERENCE_BYTES)
                return RQ_EPROTO;
        *ret_message = (peer_preference) {
                .from = rq_get_u64(body.data), .to = rq_get_u64(body.data + 8), .term = rq_get_u64(body.data + 16),
                .kind = rq_get_u32(body.data + 24), .fitness = rq_get_u32(body.data + 28),
        };
        return RQ_OK;
}

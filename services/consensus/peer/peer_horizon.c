#include "peer/peer_horizon.h"

size_t peer_horizon_encode(const peer_horizon *message, uint8_t out[static PEER_HORIZON_BYTES]) {
        rq_put_u64(out, message->from);
        rq_put_u64(out + 8, message->to);
        rq_put_u64(out + 16, message->term);
        rq_put_u64(out + 24, message->step);
        rq_put_u64(out + 32, message->token);
        rq_put_u64(out + 40, message->bound);
        rq_put_u64(out + 48, message->reached);
        rq_put_u64(out + 56, message->database);
        return message->database != 0 ? PEER_HORIZON_BYTES : PEER_HORIZON_DEFAULT_BYTES;
}

rq_err peer_horizon_decode(rq_bytes body, peer_horizon *ret_message) {
        const uint8_t *in = body.data;
        const uint64_t database = body.size == PEER_HORIZON_BYTES ? rq_get_u64(in + 56) : 0;
        if (database == 0 && body.size != PEER_HORIZON_DEFAULT_BYTES)
                return RQ_EPROTO;
        const uint64_t step = rq_get_u64(in + 24);
        if (step < HORIZON_REQUEST || step > HORIZON_RESPONSE)
                return RQ_EPROTO;
        *ret_message = (peer_horizon) {
                .from = rq_get_u64(in), .to = rq_get_u64(in + 8), .term = rq_get_u64(in + 16),
                .step = (horizon_step) step, .token = rq_get_u64(in + 32),
                .bound = rq_get_u64(in + 40), .reached = rq_get_u64(in + 48), .database = database,
        };
        return RQ_OK;
}

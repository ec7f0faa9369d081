/* A client's WebSocket frames. The messages and the error don't depend on how the bytes arrive, or on whether the
 * server takes or frees buffers between messages. A message that is framed again is read back unchanged. */
#include "base/cleanup.h"
#include "fuzz.h"
#include "server/websocket.h"

enum { MESSAGE_BYTES_MAX = 300, CONTROL_BYTES_MAX = 125 };

static void check_round_trip(websocket_kind kind, rq_bytes text) {
        RQ_CLEANUP(websocket_done) websocket w = {0};
        uint8_t head[WEBSOCKET_HEAD_BYTES + 4] = {0}; /* with a mask of zeros */
        const size_t size = websocket_head(kind, text.size, head) + 4;
        websocket_kind kind_again;
        rq_bytes again;
        head[1] |= 0x80;
        rq_assert(websocket_take(&w, rq_bytes_of(head, size)) == RQ_OK && websocket_take(&w, text) == RQ_OK);
        rq_assert(websocket_next(&w, MESSAGE_BYTES_MAX, &kind_again, &again) == 1);
        rq_assert(kind_again == kind && rq_bytes_equal(again, text));
}

/* Appends each message to the transcript, and returns the error that ends them, or 0. */
static int read_messages(rq_bytes rest, size_t chunk_max, rq_buf *transcript) {
        RQ_CLEANUP(websocket_done) websocket w = {0};
        rq_rng rng = rq_rng_seeded(rest.size);
        websocket_kind kind;
        rq_bytes text;
        int r = 0;
        while (rest.size > 0 && r == 0) {
                rq_assert(websocket_take(&w, fuzz_take_chunk(&rest, chunk_max, &rng)) == RQ_OK);
                while ((r = websocket_next(&w, MESSAGE_BYTES_MAX, &kind, &text)) == 1) {
                        RQ_CLEANUP(rq_buf_done) rq_buf detached = {0};
                        rq_assert(text.size <= (kind >= WEBSOCKET_CLOSE ? CONTROL_BYTES_MAX : MESSAGE_BYTES_MAX));
                        if (chunk_max > 0 && kind < WEBSOCKET_CLOSE && rq_rng_below(&rng, 2) == 0)
                                rq_assert(websocket_detach(&w, text, &detached) == RQ_OK);
                        rq_assert(rq_buf_printf(transcript, "%d %zu ", (int) kind, text.size) == RQ_OK);
                        rq_assert(rq_buf_append_bytes(transcript, text) == RQ_OK);
                        check_round_trip(kind, text);
                        if (chunk_max > 0)
                                (void) websocket_shrink(&w);
                }
        }
        return r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        RQ_CLEANUP(rq_buf_done) rq_buf whole = {0}, cut = {0};
        const rq_bytes input = rq_bytes_of(data, size);
        char accept[WEBSOCKET_ACCEPT_BYTES];
        rq_assert(read_messages(input, 0, &whole) == read_messages(input, 7, &cut) && fuzz_same_content(&whole, &cut));
        websocket_accept(input, accept);
        rq_assert(strlen(accept) == WEBSOCKET_ACCEPT_BYTES - 1);
        return 0;
}

/* Requests against a whole gateway, for the parsers inside its endpoints: headers, paths and small bodies. Each input
 * gets a new gateway, with the unit tests' stand-in for consensus and the store. The output must begin as an HTTP
 * response, and the gateway must free everything although the client leaves at any point.
 *
 * The input is what the client sends, with "\n" for the ends of lines. A "%" alone on a line is replaced by a
 * Content-Length and the empty line: that body reaches to the next "\n%\n", or to the end. */
#include "../unit/gateway/harness.h"
#include "base/cleanup.h"
#include "fuzz.h"
#include "server/http_state.h"

enum { LINK_ITERATIONS_MAX = 100000, ITERATIONS_PER_REQUEST = 24 };

static rq_bytes take_part(rq_bytes *rest) {
        const uint8_t *mark = memmem(rest->data, rest->size, "\n%\n", 3);
        const rq_bytes part = rq_bytes_of(rest->data, mark != NULL ? (size_t) (mark - rest->data) : rest->size);
        const size_t used = mark != NULL ? part.size + 3 : part.size;
        *rest = rq_bytes_of(rest->data + used, rest->size - used);
        return part;
}

static void write_request(rq_bytes head, rq_bytes body, rq_buf *out) {
        for (size_t i = 0; i < head.size; i++)
                rq_assert((head.data[i] == '\n' ? rq_buf_append_text(out, "\r\n")
                                                : rq_buf_append(out, head.data + i, 1)) == RQ_OK);
        const bool opens_socket = memmem(head.data, head.size, "Upgrade:", 8) != NULL; /* then frames follow */
        rq_assert(rq_buf_printf(out, "\r\nContent-Length: %zu\r\n\r\n", opens_socket ? 0 : body.size) == RQ_OK);
        rq_assert(rq_buf_append_bytes(out, body) == RQ_OK);
}

static void iterate(harness *h) { (void) event_base_loop(rq_loop_base(h->loop), EVLOOP_NONBLOCK | EVLOOP_ONCE); }

static void send_requests(harness *h, int fd, rq_bytes rest) {
        char received[4096];
        bool has_response = false;
        while (rest.size > 0) {
                RQ_CLEANUP(rq_buf_done) rq_buf request = {0};
                const rq_bytes head = take_part(&rest);
                write_request(head, take_part(&rest), &request);
                if (send(fd, request.data, request.size, MSG_NOSIGNAL) < 0)
                        return;
                for (int i = 0; i < ITERATIONS_PER_REQUEST; i++) {
                        iterate(h);
                        const ssize_t size = recv(fd, received, sizeof received, 0);
                        rq_assert(size <= 0 || has_response || (size >= 12 && memcmp(received, "HTTP/1.", 7) == 0));
                        has_response |= size > 0;
                }
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        bool is_linked = false;
        int pair[2];
        harness *h = harness_open(NULL);
        for (int i = 0; i < LINK_ITERATIONS_MAX && !is_linked; i++) {
                iterate(h);
                job_is_linked(h, &is_linked);
        }
        rq_assert(is_linked && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) == 0);
        h->fake.refuses_other_kinds = true;
        h->gw->node.feature_level = RECORD_FEATURE_LEVEL;
        rq_assert(conn_new(h->gw->http, pair[0], true) == RQ_OK);
        send_requests(h, pair[1], rq_bytes_of(data, size));
        (void) close(pair[1]);
        iterate(h);
        harness_close(h);
        return 0;
}

#include "io/http_quick.h"

#include <llhttp.h>
#include <poll.h>

#include "base/base64.h"
#include "base/cleanup.h"
#include "base/clock.h"

enum {
        LOOK_MS = 100, /* between two looks at Ctrl-C and at the time limit, while the server is silent */
        PIECE_BYTES = 16 * 1024,
        ANSWER_BYTES_MAX = 64 * 1024 * 1024, /* with its head */
};

typedef struct reading {
        rq_http_response *response;
        bool whole, reusable;
} reading;

static struct pollfd socket_of(const http_client *client, short events) {
        return (struct pollfd) { .fd = rq_http_socket(client->connections), .events = events };
}

bool http_quick_is_open(const http_client *client) {
        struct pollfd one = socket_of(client, POLLIN);
        return one.fd >= 0 && poll(&one, 1, 0) == 0;
}

static rq_http_result fail(rq_http_response *response, rq_http_result code, const char *message) {
        (void) snprintf(response->message, sizeof response->message, "%s", message);
        return code;
}

/* until_us 0: no limit. */
static rq_http_result may_go_on(uint64_t until_us, rq_http_response *response) {
        if (http_cancelled)
                return fail(response, RQ_HTTP_CANCELED, "Canceled");
        if (until_us != 0 && rq_clock_mono_us() >= until_us)
                return fail(response, RQ_HTTP_TIMEOUT, "Timeout was reached");
        return RQ_HTTP_OK;
}

static rq_http_result wait_for(const http_client *client, short events, uint64_t until_us, rq_http_response *response) {
        struct pollfd one = socket_of(client, events);
        rq_http_result code = RQ_HTTP_OK;
        while (code == RQ_HTTP_OK && poll(&one, 1, LOOK_MS) <= 0)
                code = may_go_on(until_us, response);
        return code;
}

static rq_err put_authorization(const http_client *client, rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf plain = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf coded = {0};
        if (client->token != NULL)
                return rq_buf_printf(out, "Authorization: Bearer %s\r\n", client->token);
        if (client->user == NULL)
                return RQ_OK;
        rq_err r = rq_buf_printf(&plain, "%s:%s", client->user, client->password != NULL ? client->password : "");
        if (r >= 0)
                r = rq_buf_reserve(&coded, BASE64_SIZE(plain.size));
        if (r < 0)
                return r;
        coded.size = base64_encode(rq_buf_bytes(&plain), coded.data);
        return rq_buf_printf(out, "Authorization: Basic %.*s\r\n", (int) coded.size, (const char *) coded.data);
}

static rq_err put_request(const http_client *client, const http_request *request, const char *target, rq_buf *out) {
        rq_err r = rq_buf_printf(out, "%s %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: " HTTP_USER_AGENT "\r\n"
                                      HTTP_READ_LEVEL "\r\n",
                                 request->method, target,
                                 client->socket != NULL ? "localhost" : client->hosts[client->host]);
        if (r >= 0)
                r = put_authorization(client, out);
        if (r >= 0)
                r = rq_buf_printf(out, "Content-Type: %s\r\nContent-Length: %zu\r\n\r\n", request->type,
                                  request->body.size);
        return r < 0 ? r : rq_buf_append_bytes(out, request->body);
}

static rq_http_result send_all(const http_client *client, rq_bytes bytes, uint64_t until_us,
                               rq_http_response *response) {
        rq_http_result code = RQ_HTTP_OK;
        for (size_t at = 0, sent; at < bytes.size && code == RQ_HTTP_OK; at += sent) {
                const rq_bytes rest = rq_bytes_of(bytes.data + at, bytes.size - at);
                code = rq_http_write(client->connections, rest, &sent, response);
                if (code == RQ_HTTP_OK && sent == 0)
                        code = wait_for(client, POLLOUT, until_us, response);
        }
        return code;
}

static int on_body(llhttp_t *parser, const char *data, size_t size) {
        const reading *r = parser->data;
        return rq_buf_append(&r->response->body, data, size) < 0 ? -1 : 0;
}

static int on_message_complete(llhttp_t *parser) {
        reading *r = parser->data;
        if (parser->status_code < 200) /* the answer itself follows */
                return 0;
        r->response->status = parser->status_code;
        r->whole = true;
        r->reusable = llhttp_should_keep_alive(parser) != 0;
        return HPE_PAUSED;
}

static rq_http_result receive(const http_client *client, reading *r, uint64_t until_us) {
        static const llhttp_settings_t settings = { .on_body = on_body, .on_message_complete = on_message_complete };
        char piece[PIECE_BYTES];
        size_t received = 0;
        llhttp_t parser;
        llhttp_init(&parser, HTTP_RESPONSE, &settings);
        parser.data = r;
        /* TLS may hold more than the socket shows, so it waits only when libcurl has nothing. */
        for (size_t size = 0;;) {
                bool closed = false;
                rq_http_result code = size == 0 ? wait_for(client, POLLIN, until_us, r->response)
                                                : may_go_on(until_us, r->response);
                if (code == RQ_HTTP_OK)
                        code = rq_http_read(client->connections, piece, sizeof piece, &size, &closed, r->response);
                if (code != RQ_HTTP_OK)
                        return code;
                if (size == 0 && !closed)
                        continue;
                const llhttp_errno_t parsed = closed ? llhttp_finish(&parser) : llhttp_execute(&parser, piece, size);
                if (r->whole)
                        return RQ_HTTP_OK;
                if (closed)
                        return fail(r->response, RQ_HTTP_BROKEN,
                                    parsed == HPE_OK ? "Server returned nothing (no headers, no data)"
                                                     : "Transferred a partial file");
                if (parsed != HPE_OK)
                        return fail(r->response, RQ_HTTP_BROKEN, "Weird server reply");
                if ((received += size) > ANSWER_BYTES_MAX)
                        return fail(r->response, RQ_HTTP_TOO_LARGE, "Maximum file size exceeded");
        }
}

rq_http_result http_quick_exchange(const http_client *client, const http_request *request, const char *target,
                                   rq_http_response *response, bool *ret_reusable) {
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        const uint64_t limit_us = (uint64_t) client->timeout_ms * 1000;
        const uint64_t until_us = limit_us > 0 ? rq_clock_mono_us() + limit_us : 0;
        reading r = { .response = response };
        rq_http_result code = put_request(client, request, target, &out) < 0
                                      ? fail(response, RQ_HTTP_NO_MEMORY, "Out of memory")
                                      : send_all(client, rq_buf_bytes(&out), until_us, response);
        if (code == RQ_HTTP_OK)
                code = receive(client, &r, until_us);
        *ret_reusable = r.reusable;
        return code;
}

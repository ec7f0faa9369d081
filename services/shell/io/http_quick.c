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
        http_answer *answer;
        bool whole, reusable;
} reading;

static struct pollfd socket_of(const http_client *client, short events) {
        curl_socket_t fd = CURL_SOCKET_BAD;
        (void) curl_easy_getinfo(client->curl, CURLINFO_ACTIVESOCKET, &fd);
        return (struct pollfd) { .fd = fd, .events = events };
}

bool http_quick_is_open(const http_client *client) {
        struct pollfd one = socket_of(client, POLLIN);
        return one.fd != CURL_SOCKET_BAD && poll(&one, 1, 0) == 0;
}

/* until_us 0: no limit. */
static CURLcode may_go_on(uint64_t until_us) {
        if (http_cancelled)
                return CURLE_ABORTED_BY_CALLBACK;
        return until_us != 0 && rq_clock_mono_us() >= until_us ? CURLE_OPERATION_TIMEDOUT : CURLE_OK;
}

static CURLcode wait_for(const http_client *client, short events, uint64_t until_us) {
        struct pollfd one = socket_of(client, events);
        CURLcode code = CURLE_OK;
        while (code == CURLE_OK && poll(&one, 1, LOOK_MS) <= 0)
                code = may_go_on(until_us);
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
        rq_err r = rq_buf_printf(out, "%s %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: " HTTP_USER_AGENT "\r\n",
                                 request->method, target,
                                 client->socket != NULL ? "localhost" : client->hosts[client->host]);
        if (r >= 0)
                r = put_authorization(client, out);
        if (r >= 0)
                r = rq_buf_printf(out, "Content-Type: %s\r\nContent-Length: %zu\r\n\r\n", request->type,
                                  request->body.size);
        return r < 0 ? r : rq_buf_append_bytes(out, request->body);
}

static CURLcode send_all(const http_client *client, rq_bytes bytes, uint64_t until_us) {
        CURLcode code = CURLE_OK;
        for (size_t at = 0; at < bytes.size && code == CURLE_OK;) {
                size_t sent = 0;
                code = curl_easy_send(client->curl, bytes.data + at, bytes.size - at, &sent);
                at += sent;
                if (code == CURLE_AGAIN)
                        code = wait_for(client, POLLOUT, until_us);
        }
        return code;
}

static int on_body(llhttp_t *parser, const char *data, size_t size) {
        const reading *r = parser->data;
        return rq_buf_append(&r->answer->body, data, size) < 0 ? -1 : 0;
}

static int on_message_complete(llhttp_t *parser) {
        reading *r = parser->data;
        if (parser->status_code < 200) /* the answer itself follows */
                return 0;
        r->answer->status = parser->status_code;
        r->whole = true;
        r->reusable = llhttp_should_keep_alive(parser) != 0;
        return HPE_PAUSED;
}

static CURLcode receive(const http_client *client, reading *r, uint64_t until_us) {
        static const llhttp_settings_t settings = { .on_body = on_body, .on_message_complete = on_message_complete };
        char piece[PIECE_BYTES];
        size_t received = 0;
        llhttp_t parser;
        llhttp_init(&parser, HTTP_RESPONSE, &settings);
        parser.data = r;
        /* TLS may hold more than the socket shows, so it waits only when libcurl has nothing. */
        for (CURLcode code = CURLE_AGAIN;;) {
                size_t size = 0;
                if (code == CURLE_AGAIN && (code = wait_for(client, POLLIN, until_us)) != CURLE_OK)
                        return code;
                code = curl_easy_recv(client->curl, piece, sizeof piece, &size);
                if (code == CURLE_AGAIN)
                        continue;
                if (code != CURLE_OK)
                        return code;
                const llhttp_errno_t parsed = size > 0 ? llhttp_execute(&parser, piece, size) : llhttp_finish(&parser);
                if (r->whole)
                        return CURLE_OK;
                if (size == 0)
                        return parsed == HPE_OK ? CURLE_GOT_NOTHING : CURLE_PARTIAL_FILE;
                if (parsed != HPE_OK)
                        return CURLE_WEIRD_SERVER_REPLY;
                if ((received += size) > ANSWER_BYTES_MAX)
                        return CURLE_FILESIZE_EXCEEDED;
                if ((code = may_go_on(until_us)) != CURLE_OK)
                        return code;
        }
}

CURLcode http_quick_exchange(const http_client *client, const http_request *request, const char *target,
                             http_answer *answer, bool *ret_reusable) {
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        const uint64_t limit_us = (uint64_t) client->timeout_ms * 1000;
        const uint64_t until_us = limit_us > 0 ? rq_clock_mono_us() + limit_us : 0;
        reading r = { .answer = answer };
        CURLcode code = put_request(client, request, target, &out) < 0 ? CURLE_OUT_OF_MEMORY
                                                                       : send_all(client, rq_buf_bytes(&out), until_us);
        if (code == CURLE_OK)
                code = receive(client, &r, until_us);
        *ret_reusable = r.reusable;
        return code;
}

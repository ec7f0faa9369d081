#include "cluster/fetch.h"

#include "base/cleanup.h"

enum { BODY_BYTES_MAX = 1024 * 1024 };

static void on_head(void *arg, unsigned status, rq_bytes lines) {
        fetch *f = arg;
        f->status = status;
        f->is_truncated = lines.size > 0 && rq_buf_append_bytes(&f->lines, lines) < 0;
}

static void on_body(void *arg, rq_bytes piece) {
        fetch *f = arg;
        f->is_truncated = f->is_truncated || f->body.size + piece.size > BODY_BYTES_MAX ||
                          rq_buf_append_bytes(&f->body, piece) < 0;
}

static void on_failed(void *arg, const upstream_failure *failure) {
        fetch *f = arg;
        f->upstream = NULL;
        f->on_done(f->arg, failure);
}

static void on_end(void *arg) {
        const fetch *f = arg;
        on_failed(arg, f->is_truncated ? &(upstream_failure) { .problem = "the response is too large" } : NULL);
}

rq_err fetch_start(fetch *f, const proxy_config *config, upstream_pool *pool, const node_url *url, const char *target) {
        static const upstream_handlers handlers = { .on_head = on_head, .on_body = on_body, .on_end = on_end,
                                                    .on_failed = on_failed };
        RQ_CLEANUP(rq_buf_done) rq_buf head = {0};
        const rq_buf *user = &config->authorization;
        fetch_cancel(f);
        f->lines.size = f->body.size = 0;
        const rq_err r = rq_buf_printf(&head, "GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: %s\r\n%.*s\r\n", target,
                                       node_url_authority(url), FETCH_USER_AGENT, (int) user->size,
                                       user->size > 0 ? (const char *) user->data : "");
        if (r < 0)
                return r;
        return upstream_send(pool, &(upstream_request) { .head = rq_buf_bytes(&head) }, &handlers, f, &f->upstream);
}

void fetch_cancel(fetch *f) { f->upstream = upstream_close(f->upstream); }

void fetch_done(fetch *f) {
        fetch_cancel(f);
        rq_buf_done(&f->lines);
        rq_buf_done(&f->body);
}

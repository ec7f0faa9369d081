/* POST /db/pages: the pages that a mirror needs. The store interprets the body: common/database/mirror_protocol.h, or
 * page_stream.h for mirrors before 0.7. */
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "database/mirror_protocol.h"
#include "database/page_stream.h"
#include "request/endpoint.h"
#include "store.pb-c.h"

enum {
        PATIENCE_US = 3600 * 1000 * 1000LL
}; /* until the first byte, without `timeout`: the store may have to read all of a large database before */

static rq_err put_question(rq_buf *out, rq_bytes sums) {
        Rq__Pages pages = RQ__PAGES__INIT;
        pages.sums = (ProtobufCBinaryData) { .data = (uint8_t *) (uintptr_t) sums.data, .len = sums.size };
        return message_put_export(out, RQ__EXPORT__CONTENT_PAGES, &pages.base);
}

static void complete(exchange *ex) {
        const params *p = &ex->params;
        page_question asked;
        mirror_request request;
        const bool is_new = mirror_request_decode(rq_buf_bytes(&ex->body), &request);
        /* The journal has who began with a copy, and not each of its updates. */
        if (is_new ? request.index != 0 || request.first != 1
                   : page_question_decode(rq_buf_bytes(&ex->body), &asked) && asked.follows)
                http_conn_unwatch(ex->conn);
        if (put_question(&ex->op->more, rq_buf_bytes(&ex->body)) < 0) {
                api_refuse(ex, 503, ERROR_OVERLOADED, "out of memory");
                return;
        }
        rq_buf_done(&ex->body);
        /* All that was acknowledged before is in the answer, whichever node gives it. */
        ex->op->way = WAY_READ;
        ex->op->level = READ_LINEARIZABLE;
        ex->op->is_file = true;
        ex->op->waits_for_news = is_new ? request.waits : p->min_index > 0;
        ex->op->file_type = "application/octet-stream";
        if (!p->has_timeout)
                ex->deadline_us = ex->started_ns / 1000 + PATIENCE_US;
        backend_start(ex);
}

const endpoint_functions pages_endpoint = { .complete = complete };

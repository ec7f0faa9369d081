#include "hrana/socket_input.h"

#include "hrana/stream_call.h"

/* Moves a text out of the arena. */
static rq_err keep(socket_input *in, rq_bytes *text) {
        const rq_err r = rq_buf_append_bytes(&in->content, *text);
        *text = rq_buf_bytes(&in->content);
        return r;
}

static rq_err put_members(socket_input *in, const hrana_request *request) {
        const bool is_cursor = request->kind == HRANA_OPEN_CURSOR;
        const size_t size_max = workspace_output_max(&in->space, 0);
        in->lacks_text = node_request_lacks_text(&in->texts, request);
        if (in->lacks_text)
                return RQ_OK;
        rq_err r = rq_buf_append_text(&in->content, is_cursor ? "\"batch\":" : "\"requests\":[");
        if (r >= 0)
                r = (is_cursor ? node_request_put_batch : node_request_put)(&in->content, size_max, &in->texts,
                                                                            request);
        if (r >= 0)
                in->effect = node_request_effect(&in->texts, request, REQUEST_READS);
        return r < 0 || is_cursor ? r : rq_buf_append_text(&in->content, "]");
}

static rq_err put_content(socket_input *in) {
        hrana_request *request = &in->message.request;
        if (in->message.kind == HRANA_HELLO)
                return keep(in, &in->message.token);
        if (in->message.kind != HRANA_REQUEST || in->message.problem[0] != '\0')
                return RQ_OK;
        switch (request->kind) {
        case HRANA_STORE_SQL:
                return keep(in, &request->statement.sql.text);
        case HRANA_CLOSE_STREAM:
                return rq_buf_append_text(&in->content, STREAM_CLOSE_MEMBERS);
        case HRANA_CLOSE_SQL:
        case HRANA_OPEN_STREAM:
        case HRANA_FETCH_CURSOR:
        case HRANA_CLOSE_CURSOR:
                return RQ_OK;
        default:
                return put_members(in, request);
        }
}

rq_err socket_input_convert(workspace *w) {
        socket_input *in = RQ_LIST_ENTRY(w, socket_input, space);
        rq_err r = hrana_message_read(w->arena, in->encoding, in->text, &in->message, &in->is_readable);
        in->is_parsed = r >= 0;
        if (r >= 0 && in->is_readable)
                r = put_content(in);
        if (r < 0)
                rq_buf_done(&in->content);
        return r;
}

/* Sessions with a URL, for clients that open a connection for each statement.
 *
 *   POST   /session         names one; what is sent below /session/NAME/ belongs to it (session/named.h)
 *   DELETE /session/NAME    ends it
 */
#include "json/json_writer.h"
#include "request/endpoint.h"
#include "request/shares.h"
#include "session/named.h"

static void begin_one(exchange *ex) {
        const char *url = ex->gw->config->self_url;
        char name[NAMED_BYTES + 1];
        rq_buf document = {0}, whole = {0};
        if (node_view_lacks_sessions(&ex->gw->node)) {
                api_refuse(ex, 503, ERROR_UPGRADE_PENDING, API_NO_SESSIONS);
                return;
        }
        if (!named_new(ex, name)) {
                share_refuse(ex, RESOURCE_SESSION_URLS);
                return;
        }
        json_writer w = json_writer_of(&document, ex->params.pretty);
        writer_open(&w, NULL, '{');
        writer_text(&w, "session", name);
        rq_err r = exchange_put_base_url(ex, &whole);
        if (r >= 0)
                r = rq_buf_printf(&whole, "%s%s/", &NAMED_PATH[1], name);
        writer_string(&w, url[0] != '\0' ? "url" : "path", rq_buf_bytes(&whole));
        writer_close(&w, '}');
        rq_buf_done(&whole);
        api_answer_json(ex, r < 0 ? r : w.err, &document);
}

/* The name after /session/, perhaps with a slash at its end. */
static rq_bytes name_in(const exchange *ex) {
        rq_bytes name = exchange_path_after(ex, NAMED_PATH);
        name.size -= name.size > 0 && name.data[name.size - 1] == '/';
        return name;
}

static void end_one(exchange *ex) {
        named_refusal refusal;
        named_session *n = named_find_for(ex, name_in(ex), &refusal);
        if (n == NULL) {
                api_refuse(ex, refusal.status, refusal.error, refusal.text);
                return;
        }
        named_end(ex->gw, n);
        api_answer_empty(ex, 200);
}

const endpoint_functions session_endpoint = { .complete = begin_one }, session_end_endpoint = { .complete = end_one };

#include "request/warnings.h"

#include <stdio.h>

static const char field_name[] = "X-Rq-Warning: ";

/* Takes the first warning from header fields that warnings_add() has written. False: there is none left. */
static bool take_warning(rq_bytes *fields, rq_bytes *ret_text) {
        const uint8_t *end = fields->size > 0 ? memchr(fields->data, '\r', fields->size) : NULL;
        if (end == NULL)
                return false;
        const size_t name = sizeof field_name - 1, line = (size_t) (end - fields->data);
        *ret_text = rq_bytes_of(fields->data + name, line - name);
        *fields = rq_bytes_of(end + 2, fields->size - line - 2);
        return true;
}

static bool has_room_for(const http_conn *conn, const char *text) {
        rq_bytes fields = http_conn_warnings(conn), earlier;
        size_t count = 0;
        for (; take_warning(&fields, &earlier); count++)
                if (rq_bytes_equal(earlier, rq_bytes_text(text)))
                        return false;
        return count < WARNINGS_MAX;
}

void warnings_log(rq_log_limit *limit, const http_conn *conn, const char *text) {
        char more[64] = "";
        http_peer peer = { .text = "a client" };
        uint32_t suppressed;
        if (!rq_log_allowed(limit, &suppressed))
                return;
        if (conn != NULL)
                http_conn_peer(conn, &peer);
        if (suppressed > 0)
                (void) snprintf(more, sizeof more, " (%u more warnings not shown)", suppressed);
        rq_log_write(LOG_WARNING, NULL, "Request from %s: %s%s", peer.text, text, more);
}

void warnings_add(gateway *gw, http_conn *conn, const char *text) {
        char field[sizeof field_name + PARAM_WARNING_BYTES + 2];
        if (conn != NULL && !has_room_for(conn, text))
                return;
        (void) snprintf(field, sizeof field, "%s%.*s\r\n", field_name, PARAM_WARNING_BYTES, text);
        if (conn != NULL)
                http_conn_add_warning(conn, rq_bytes_text(field));
        warnings_log(&gw->warning_log, conn, text);
}

size_t warnings_json(const exchange *ex, char out[static WARNINGS_JSON_BYTES]) {
        const bool pretty = ex->params.pretty;
        const char *before = pretty ? ",\n    \"warnings\": [\n        " : ",\"warnings\":[";
        rq_bytes fields = ex->conn != NULL ? http_conn_warnings(ex->conn) : (rq_bytes) {0}, text;
        size_t used = 0;
        out[0] = '\0';
        while (take_warning(&fields, &text)) {
                used += (size_t) snprintf(out + used, WARNINGS_JSON_BYTES - used, "%s\"%.*s\"", before, (int) text.size,
                                          (const char *) text.data);
                before = pretty ? ",\n        " : ",";
        }
        if (used > 0)
                used += (size_t) snprintf(out + used, WARNINGS_JSON_BYTES - used, "%s", pretty ? "\n    ]" : "]");
        return used;
}

rq_err warnings_append_json(const exchange *ex, rq_buf *document) {
        char text[WARNINGS_JSON_BYTES];
        return warnings_json(ex, text) > 0 ? rq_buf_append_text(document, text) : RQ_OK;
}

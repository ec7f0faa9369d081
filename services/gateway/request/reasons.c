#include "request/reasons.h"

#include <stdio.h>

#include "core/database_path.h"
#include "hints.h"

void reason_add(http_conn *conn, const char *text) {
        char fields[320];
        if (text == NULL)
                return;
        (void) snprintf(fields, sizeof fields, "X-Rq-Reason: %.240s\r\nAccess-Control-Expose-Headers: X-Rq-Reason\r\n",
                        text);
        http_conn_add_warning(conn, rq_bytes_text(fields));
}

const char *reason_of_missing_slash(const http_conn *conn) {
        const http_request *request = http_conn_request(conn);
        const size_t base = strlen(DATABASES_PATH);
        if (request->method != METHOD_POST || request->target_size <= base ||
            memcmp(request->target, DATABASES_PATH, base) != 0)
                return NULL;
        for (size_t i = base; i < request->target_size && request->target[i] != '?'; i++)
                if (request->target[i] == '/')
                        return NULL;
        return "to send SQL, add the final slash to the base URL: /databases/NAME/";
}

void reason_add_for(http_conn *conn, error_code code, const char *refusal) {
        reason_add(conn, reason_of_missing_slash(conn) ?: hint_for_error(code, rq_bytes_text(refusal), HINT_FOR_HTTP));
}

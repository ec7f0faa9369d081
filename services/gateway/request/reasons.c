#include "request/reasons.h"

#include <stdio.h>

#include "core/database_path.h"
#include "hints.h"
#include "messages/statement.h"
#include "result_outline.h"

enum { STATEMENTS_MAX = 64, STATEMENT_BYTES_MAX = 1024 }; /* that are examined */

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

const char *reason_of_result(error_code first_error, rq_bytes result, rq_bytes statements) {
        if (first_error != ERROR_SQLITE_ERROR && first_error != ERROR_SQLITE_AUTH &&
            first_error != ERROR_WRITE_IN_QUERY)
                return NULL;
        const result_outline outline = result_outline_of(result);
        const rq_bytes message = outline.statement.failed ? outline.statement.message : outline.request.message;
        const char *hint = hint_for_error(first_error, message, HINT_FOR_HTTP);
        rq_bytes sql;
        for (size_t at = 0, n = 0; hint == NULL && n < STATEMENTS_MAX && statements_next(statements, &at, &sql); n++) {
                sql.size = sql.size < STATEMENT_BYTES_MAX ? sql.size : STATEMENT_BYTES_MAX;
                hint = hint_for_statement(sql, HINT_FOR_HTTP);
        }
        return hint;
}

void reason_add_for(http_conn *conn, error_code code, const char *refusal) {
        reason_add(conn, reason_of_missing_slash(conn) ?: hint_for_error(code, rq_bytes_text(refusal), HINT_FOR_HTTP));
}

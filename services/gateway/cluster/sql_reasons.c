#include "cluster/sql_reasons.h"

#include "cluster/database_names.h"
#include "cluster/operation.h"
#include "hints.h"
#include "messages/statement.h"
#include "request/reasons.h"
#include "result_outline.h"

enum { STATEMENTS_MAX = 64, STATEMENT_BYTES_MAX = 1024 }; /* that are examined */

static const char *find_foreign_statement(const exchange *ex) {
        const char *hint = NULL;
        rq_bytes sql;
        for (size_t at = 0, count = 0; hint == NULL && count < STATEMENTS_MAX &&
                                       statements_next(rq_buf_bytes(&ex->op->statements), &at, &sql); count++) {
                sql.size = sql.size < STATEMENT_BYTES_MAX ? sql.size : STATEMENT_BYTES_MAX;
                hint = hint_for_statement(sql, HINT_FOR_HTTP);
        }
        return hint;
}

/* It names no database: the client may have no rights in the others. */
static const char *find_omitted_database(const exchange *ex, rq_bytes message) {
        static const char missing[] = "no such table: ";
        if (message.size < strlen(missing) || memcmp(message.data, missing, strlen(missing)) != 0 ||
            ex->params.database_name.size > 0 || database_names_announced(ex->gw->names).size == 0)
                return NULL;
        return "this request went to the default database. To address another one, use its base URL, /databases/NAME/";
}

void sql_reason_add(const exchange *ex, error_code first_error, rq_bytes result) {
        if (first_error != ERROR_SQLITE_ERROR && first_error != ERROR_SQLITE_AUTH &&
            first_error != ERROR_WRITE_IN_QUERY)
                return;
        const result_outline outline = result_outline_of(result);
        const rq_bytes message = outline.statement.failed ? outline.statement.message : outline.request.message;
        reason_add(ex->conn, hint_for_message(message, HINT_FOR_HTTP) ?: find_omitted_database(ex, message)
                                                                      ?: find_foreign_statement(ex));
}

#include "cluster/sql_reasons.h"

#include "cluster/database_names.h"
#include "cluster/operation.h"
#include "request/reasons.h"
#include "result_outline.h"

/* It names no database: the client may have no rights in the others. */
static const char *find_omitted_database(const exchange *ex, rq_bytes message) {
        static const char missing[] = "no such table: ";
        if (message.size < strlen(missing) || memcmp(message.data, missing, strlen(missing)) != 0 ||
            ex->params.database_name.size > 0 || database_names_announced(ex->gw->names).size == 0)
                return NULL;
        return "this request went to the default database. To address another one, use its base URL, /databases/NAME/";
}

void sql_reason_add(const exchange *ex, error_code first_error, rq_bytes result) {
        const char *hint = reason_of_result(first_error, result, rq_buf_bytes(&ex->op->request.statements));
        if (hint == NULL && first_error == ERROR_SQLITE_ERROR)
                hint = find_omitted_database(ex, result_outline_of(result).statement.message);
        reason_add(ex->conn, hint);
}

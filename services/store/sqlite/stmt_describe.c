#include "sqlite/stmt_describe.h"

#include "base/cleanup.h"
#include "sqlite/sql_error.h"

static rq_err write_description(const statement *st, json_writer *w) {
        const int parameters = sqlite3_bind_parameter_count(st->stmt), columns = sqlite3_column_count(st->stmt);
        RQ_CLEANUP(rq_freep) const char **names = calloc((size_t) parameters + 1, sizeof *names);
        RQ_CLEANUP(rq_freep) json_column *cols = calloc((size_t) columns + 1, sizeof *cols);
        if (names == NULL || cols == NULL)
                return RQ_ENOMEM;
        for (int i = 0; i < parameters; i++)
                names[i] = sqlite3_bind_parameter_name(st->stmt, i + 1);
        for (int i = 0; i < columns; i++) {
                cols[i] = (json_column) { .name = sqlite3_column_name(st->stmt, i),
                                         .type = sqlite3_column_decltype(st->stmt, i) };
                if (cols[i].name == NULL)
                        return RQ_ENOMEM;
        }
        const json_description d = {
                .parameters = names,
                .parameter_count = (uint32_t) parameters,
                .columns = cols,
                .column_count = (uint32_t) columns,
                .explains = sqlite3_stmt_isexplain(st->stmt) != 0,
                .reads = st->readonly,
        };
        json_described(w, &d);
        return RQ_OK;
}

rq_err stmt_describe(statements *s, rq_bytes sql, json_writer *w) {
        static const json_description unknown = {0};
        statement st;
        rq_bytes rest;
        if (sql.size == 0) {
                json_described(w, &unknown);
                return RQ_OK;
        }
        rq_err r = statements_prepare(s, sql, &st, &rest);
        if (r >= 0 && st.problem != NULL && st.needs_local)
                r = statements_prepare_local(s, sql, &st, &rest);
        if (r < 0)
                return r;
        if (st.problem != NULL && (st.code != SQLITE_AUTH || st.denied)) {
                json_note_code(w, sql_error_code(st.extended_code));
                json_error_result(w, st.problem, true);
        } else if (st.stmt == NULL) {
                json_described(w, &unknown);
        } else {
                r = write_description(&st, w);
                statements_release(s, &st);
        }
        return r;
}

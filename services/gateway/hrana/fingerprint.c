#include "hrana/fingerprint.h"

#include "base/cleanup.h"
#include "messages/statement.h"

/* Stored SQL is covered by its store_sql request, if that is in the same body. */
static rq_err add_statement(fingerprint *f, const hrana_statement *s, rq_buf *scratch) {
        rq_err r = RQ_OK;
        scratch->size = 0;
        for (uint32_t i = 0; i < s->argument_count && r >= 0; i++)
                r = statement_put_parameter(scratch, parameter_name_bare(s->arguments[i].name), &s->arguments[i].value);
        fingerprint_add_field(f, s->sql.text);
        fingerprint_add_field(f, rq_buf_bytes(scratch));
        return r;
}

rq_err hrana_fingerprint_add(fingerprint *f, const hrana_request *request) {
        RQ_CLEANUP(rq_buf_done) rq_buf scratch = {0};
        const hrana_kind kind = request->kind;
        const bool has_sql = kind == HRANA_EXECUTE || kind == HRANA_SEQUENCE || kind == HRANA_STORE_SQL;
        rq_err r = has_sql ? add_statement(f, &request->statement, &scratch) : RQ_OK;
        for (uint32_t i = 0; i < request->step_count && r >= 0; i++)
                r = add_statement(f, &request->steps[i].statement, &scratch);
        return r;
}

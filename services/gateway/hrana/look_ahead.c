#include "hrana/look_ahead.h"

#include "request/scanning.h"

/* Each of a million statements may name the same stored text, so a long one is not looked at. */
static bool is_known(const hrana_stream *s, const hrana_statement *statement, rq_bytes *ret_sql) {
        enum { STORED_BYTES_MAX = 4096 };
        return hrana_stream_sql(s, &statement->sql, ret_sql) &&
               (statement->sql.has_text || ret_sql->size <= STORED_BYTES_MAX);
}

static bool heeds(const hrana_stream *s, const hrana_statement *statement) {
        sql_setting_act act;
        rq_bytes sql;
        return !is_known(s, statement, &sql) || sql.size > SCANNING_LOOP_BYTES_MAX ||
               sql_setting_of(sql, &act) == SQL_SETTINGS;
}

static bool writes(const hrana_stream *s, const hrana_statement *statement) {
        rq_bytes sql;
        if (is_known(s, statement, &sql) && sql.size <= SCANNING_LOOP_BYTES_MAX)
                return sql_has_write(sql);
        return hrana_stream_sql(s, &statement->sql, &sql) && !sql_may_be_read(sql);
}

static bool is_more_than_read(const hrana_stream *s, const hrana_statement *statement) {
        rq_bytes sql;
        return !is_known(s, statement, &sql) || !sql_only_reads(sql);
}

static bool is_more_than_end(const hrana_stream *s, const hrana_statement *statement) {
        rq_bytes sql;
        return !is_known(s, statement, &sql) || !sql_ends_transaction(sql);
}

static bool lacks_text(const hrana_stream *s, const hrana_statement *statement) {
        rq_bytes sql;
        return !hrana_stream_sql(s, &statement->sql, &sql);
}

/* Whether one of its statements is so. */
static bool any(const hrana_stream *s, const hrana_request *request,
                bool (*is_so)(const hrana_stream *, const hrana_statement *)) {
        switch (request->kind) {
        case HRANA_EXECUTE:
        case HRANA_SEQUENCE:
                return is_so(s, &request->statement);
        case HRANA_BATCH:
        case HRANA_OPEN_CURSOR:
                for (uint32_t i = 0; i < request->step_count; i++)
                        if (is_so(s, &request->steps[i].statement))
                                return true;
                return false;
        default:
                return false;
        }
}

bool hrana_request_heeds(const hrana_stream *s, const hrana_request *request) { return any(s, request, heeds); }
bool hrana_request_writes(const hrana_stream *s, const hrana_request *request) { return any(s, request, writes); }

bool hrana_request_only_reads(const hrana_stream *s, const hrana_request *request) {
        return !any(s, request, is_more_than_read);
}

bool hrana_request_only_ends(const hrana_stream *s, const hrana_request *request) {
        return request->kind != HRANA_DESCRIBE && !any(s, request, is_more_than_end);
}

bool hrana_request_lacks_text(const hrana_stream *s, const hrana_request *request) {
        return any(s, request, lacks_text);
}

bool hrana_is_followed(const hrana_run *run, uint32_t step) {
        enum { STEPS_MAX = 64 }; /* each setting of a batch may ask; after so many, something follows in any case */
        const hrana_request *request = run->request;
        for (uint32_t i = step; i < request->step_count; i++)
                if (i - step == STEPS_MAX || heeds(run->stream, &request->steps[i].statement))
                        return true;
        return run->goes_on == NULL || run->goes_on(run);
}

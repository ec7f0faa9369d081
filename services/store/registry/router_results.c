#include "registry/router_results.h"

#include "load_chunk.h"

#define NO_DATABASE_TEXT "no such database"

static apply_result result_at(const apply_output *out, uint64_t index, error_code error) {
        return (apply_result) {
                .index = index, .offset = out->json.size, .spill_fd = -1,
                .status = { .error = error, .request_error = error },
        };
}

static rq_err add(apply_output *out, apply_result *result, rq_err written) {
        result->size = out->json.size - result->offset;
        return written < 0 ? written : apply_output_add(out, result);
}

rq_err router_result_of_change(apply_output *out, const rq_uuid *disk_uuid, uint64_t index, rq_bytes body,
                               const database_catalog *c, const catalog_outcome *outcome) {
        apply_result result = result_at(out, index, outcome->error);
        return apply_result_address(body, disk_uuid, &result)
                       ? add(out, &result, catalog_pack_result(c, outcome, &out->json))
                       : RQ_OK;
}

rq_err router_result_no_database(apply_output *out, const rq_uuid *disk_uuid, uint64_t index,
                                 const database_record *inner) {
        static const char json[] = "{\"results\":[],\"error\":\"" NO_DATABASE_TEXT "\",\"code\":\"NO_DATABASE\"";
        apply_result result = result_at(out, index, ERROR_NO_DATABASE);
        load_chunk chunk;
        rq_bytes data;
        if (inner->kind == RECORD_SQL)
                return apply_result_address(inner->body, disk_uuid, &result)
                               ? add(out, &result, rq_buf_append_text(&out->json, json))
                               : RQ_OK;
        if (inner->kind == RECORD_DIGEST || load_chunk_decode(inner->body, &chunk, &data) < 0 ||
            rq_uuid_is_zero(&chunk.incarnation))
                return RQ_OK;
        result.gateway = chunk.incarnation;
        result.request_id = chunk.request_id;
        return add(out, &result, rq_buf_printf(&out->json, "%c" NO_DATABASE_TEXT, LOAD_REFUSED));
}

rq_err router_result_purged(apply_output *out, const rq_uuid *disk_uuid, uint64_t index, const database_record *inner) {
        const size_t count = out->count;
        const rq_err r = router_result_no_database(out, disk_uuid, index, inner);
        if (out->count > count)
                out->results[count].status.request_error = ERROR_GONE;
        return r;
}

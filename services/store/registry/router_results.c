#include "registry/router_results.h"

#include "load_chunk.h"
#include "wire.h"

#define NO_DATABASE_TEXT "no such database"

enum { ORIGIN_FIELD = 1 }; /* of SqlEntry and CatalogChange */
enum { INCARNATION_FIELD = 1, REQUEST_ID_FIELD = 2, DISK_UUID_FIELD = 4 };

/* The entry isn't unpacked, since it may be large. */
static rq_bytes find_origin(rq_bytes body) {
        uint32_t field;
        uint64_t number;
        size_t at = 0;
        for (rq_bytes bytes = {0}; wire_get_field(body, &at, &field, &number, &bytes); bytes = (rq_bytes) {0})
                if (field == ORIGIN_FIELD)
                        return bytes;
        return (rq_bytes) {0};
}

/* False: nobody waits, or a gateway of another node does. */
static bool address(rq_bytes body, const rq_uuid *disk_uuid, apply_result *result) {
        const rq_bytes origin = find_origin(body);
        uint32_t field;
        uint64_t number = 0;
        size_t at = 0;
        if (origin.data == NULL)
                return false;
        for (rq_bytes bytes = {0}; wire_get_field(origin, &at, &field, &number, &bytes); bytes = (rq_bytes) {0}) {
                if (field == REQUEST_ID_FIELD)
                        result->request_id = number;
                if (field == INCARNATION_FIELD && bytes.size == RQ_UUID_BYTES)
                        memcpy(result->gateway.bytes, bytes.data, RQ_UUID_BYTES);
                if (field != DISK_UUID_FIELD || bytes.size != RQ_UUID_BYTES || rq_uuid_is_zero(disk_uuid))
                        continue;
                result->own = memcmp(disk_uuid->bytes, bytes.data, RQ_UUID_BYTES) == 0;
                if (!result->own)
                        return false;
        }
        return !rq_uuid_is_zero(&result->gateway);
}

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
        return address(body, disk_uuid, &result) ? add(out, &result, catalog_pack_result(c, outcome, &out->json))
                                                 : RQ_OK;
}

rq_err router_result_no_database(apply_output *out, const rq_uuid *disk_uuid, uint64_t index,
                                 const database_record *inner) {
        static const char json[] = "{\"results\":[],\"error\":\"" NO_DATABASE_TEXT "\",\"code\":\"NO_DATABASE\"";
        apply_result result = result_at(out, index, ERROR_NO_DATABASE);
        load_chunk chunk;
        rq_bytes data;
        if (inner->kind == RECORD_SQL)
                return address(inner->body, disk_uuid, &result)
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

#include "execute/apply_result.h"

#include "wire.h"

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

bool apply_result_address(rq_bytes body, const rq_uuid *disk_uuid, apply_result *result) {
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

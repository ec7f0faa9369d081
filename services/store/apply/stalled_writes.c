#include "apply/stalled_writes.h"

#include "compare/digester.h"
#include "core/marker.h"
#include "disk/damage.h"
#include "load_chunk.h"
#include "record.h"

rq_err stalled_writes_begin(apply_output *out, files *f, const store_state *state) {
        char cause[DAMAGE_TEXT_BYTES] = "";
        (void) damage_get(files_damage(f), cause);
        out->is_stalled = true;
        out->state = *state;
        out->checkpoint_index = files_checkpoint_index(f);
        out->forks = out->replaced = false;
        out->shortage = (load_shortage) {0};
        return rq_buf_printf(&out->json, "it is in the log, but the database is damaged on this node (%s), which "
                                         "applies no writes to it until it is repaired%c", cause, '\0');
}

static bool is_awaited(const record_header *header, rq_bytes body, const rq_uuid *disk_uuid, apply_result *result) {
        load_chunk chunk;
        rq_bytes data;
        if (record_is_marker(header))
                return false;
        if (header->kind == RECORD_SQL)
                return apply_result_address(body, disk_uuid, result);
        if (header->kind != RECORD_LOAD_CHUNK || load_chunk_decode(body, &chunk, &data) < 0)
                return false;
        result->gateway = chunk.incarnation;
        result->request_id = chunk.request_id;
        return !rq_uuid_is_zero(&chunk.incarnation);
}

rq_err stalled_writes_add(apply_output *out, rq_bytes records, const rq_uuid *disk_uuid, digester *digests) {
        record_header header;
        rq_bytes body;
        rq_err r = RQ_OK;
        while (r >= 0 && record_decode(records, &header, &body) >= 0) {
                const size_t size = RECORD_HEADER_BYTES + body.size;
                apply_result result = { .index = header.index, .spill_fd = -1 };
                if (is_awaited(&header, body, disk_uuid, &result))
                        r = apply_output_add(out, &result);
                else if (header.kind == RECORD_DIGEST && !record_is_marker(&header))
                        digester_decline(digests, header.index, body);
                records = rq_bytes_of(records.data + size, records.size - size);
        }
        return r;
}

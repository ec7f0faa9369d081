#include "registry/stale_rights.h"

#include "core/marker.h"
#include "load_chunk.h"
#include "wire.h"

enum { PRINCIPAL_FIELD = 4, GROUPS_FIELD = 20, GROUP_PRINCIPAL_FIELD = 7 };

typedef struct marking {
        const Rq__AccessCatalog *access;
        rq_bytes body;
        rq_buf *copy;
        rq_err result;
} marking;

/* encoded: a part of the body. */
static void check(marking *m, rq_bytes encoded) {
        if (m->result < 0 || !access_rights_are_stale(m->access, encoded))
                return;
        if (m->copy->size == 0)
                m->result = rq_buf_append_bytes(m->copy, m->body);
        if (m->result >= 0)
                m->copy->data[encoded.data - m->body.data] = MARKER_STALE_RIGHTS;
}

static void check_group(marking *m, rq_bytes group) {
        uint32_t field;
        uint64_t number;
        size_t at = 0;
        for (rq_bytes bytes = {0}; wire_get_field(group, &at, &field, &number, &bytes); bytes = (rq_bytes) {0})
                if (field == GROUP_PRINCIPAL_FIELD)
                        check(m, bytes);
}

/* The entry isn't unpacked, since it may be large. Of a field that is repeated, the writer sees the last one. */
static void check_entry(marking *m) {
        uint32_t field;
        uint64_t number;
        size_t at = 0;
        for (rq_bytes bytes = {0}; wire_get_field(m->body, &at, &field, &number, &bytes); bytes = (rq_bytes) {0})
                if (field == PRINCIPAL_FIELD)
                        check(m, bytes);
                else if (field == GROUPS_FIELD && bytes.size > 0)
                        check_group(m, bytes);
}

rq_err stale_rights_mark(const Rq__AccessCatalog *access, uint8_t kind, rq_bytes *body, rq_buf *copy) {
        marking m = { .access = access, .body = *body, .copy = copy };
        load_chunk chunk;
        rq_bytes data;
        copy->size = 0;
        if (kind == RECORD_SQL)
                check_entry(&m);
        else if (kind == RECORD_LOAD_CHUNK && load_chunk_decode(*body, &chunk, &data) >= 0)
                check(&m, chunk.principal);
        if (m.result >= 0 && copy->size > 0)
                *body = rq_buf_bytes(copy);
        return m.result;
}

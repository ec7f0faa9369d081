#include "access_record.h"

#include "database_record.h"
#include "load_chunk.h"
#include "wire.h"

/* Fields of SqlEntry, SqlGroup and CatalogChange. */
enum { ENTRY_PRINCIPAL = 4, ENTRY_GROUPS = 20, GROUP_PRINCIPAL = 7 };
enum { CHANGE_ACCESS = 11, CHANGE_PRINCIPAL = 12, CHANGE_LATER = 13 };

/* Finds the next field of this number, from *at on. */
static bool find_field(rq_bytes message, uint32_t wanted, size_t *at, rq_bytes *ret_bytes) {
        uint32_t field = 0;
        uint64_t number = 0;
        while (field != wanted) {
                *ret_bytes = (rq_bytes) {0};
                if (*at >= message.size || !wire_get_field(message, at, &field, &number, ret_bytes))
                        return false;
        }
        return true;
}

static bool has_field(rq_bytes message, uint32_t wanted) {
        size_t at = 0;
        rq_bytes bytes;
        return find_field(message, wanted, &at, &bytes);
}

static bool sql_has_rights(rq_bytes entry) {
        rq_bytes group;
        for (size_t at = 0; find_field(entry, ENTRY_GROUPS, &at, &group);)
                if (has_field(group, GROUP_PRINCIPAL))
                        return true;
        return has_field(entry, ENTRY_PRINCIPAL);
}

bool record_uses_access(uint8_t kind, rq_bytes body) {
        database_record inner = { .kind = kind, .body = body };
        load_chunk chunk;
        rq_bytes data;
        if (kind == RECORD_DATABASE && database_record_decode(body, &inner) < 0)
                return false;
        switch (inner.kind) {
        case RECORD_SQL:
                return sql_has_rights(inner.body);
        case RECORD_LOAD_CHUNK:
        case RECORD_ABORT_GROUP:
                return load_chunk_decode(inner.body, &chunk, &data) >= 0 && chunk.principal.size > 0;
        case RECORD_CATALOG:
                return has_field(body, CHANGE_ACCESS) || has_field(body, CHANGE_PRINCIPAL) ||
                       has_field(body, CHANGE_LATER);
        default:
                return false;
        }
}

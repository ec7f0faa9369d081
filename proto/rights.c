#include "rights.h"

#include <stdlib.h>
#include <string.h>

enum { VERSION = 1, HEADER_BYTES = 15, SLOT_BYTES = 3 };

static const char *const names[] = { "select", "insert", "update", "delete", "schema",
                                     "past", "branch", "backup", "load" };

const char *privilege_name(unsigned p) {
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
                if (p == 1u << i)
                        return names[i];
        return NULL;
}

unsigned privilege_by_name(rq_bytes name) {
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
                if (name.size == strlen(names[i]) && memcmp(name.data, names[i], name.size) == 0)
                        return 1u << i;
        return 0;
}

unsigned privileges_effective(unsigned granted) {
        unsigned p = granted & PRIVILEGES_OF_DATABASE;
        if (p & PRIVILEGE_SCHEMA)
                return p | PRIVILEGES_OF_ROWS;
        return p & (p & PRIVILEGE_SELECT ? ~(unsigned) PRIVILEGE_LOAD : PRIVILEGES_OF_ROWS);
}

static uint8_t fold(uint8_t c) { return c >= 'A' && c <= 'Z' ? (uint8_t) (c + ('a' - 'A')) : c; }

int table_name_compare(rq_bytes a, rq_bytes b) {
        const size_t size = a.size < b.size ? a.size : b.size;
        for (size_t i = 0; i < size; i++)
                if (a.data[i] != b.data[i] && fold(a.data[i]) != fold(b.data[i]))
                        return fold(a.data[i]) - fold(b.data[i]);
        return (a.size > b.size) - (a.size < b.size);
}

static int compare_grants(const void *a, const void *b) {
        return table_name_compare(((const table_grant *) a)->table, ((const table_grant *) b)->table);
}

/* Merges the sorted grants of one name, from *at on, and advances *at. The result has no privileges if it adds nothing
 * to those on the database. */
static table_grant merge_grants(const rights_source *source, size_t *at) {
        table_grant merged = { .table = source->tables[*at].table };
        for (; *at < source->table_count && compare_grants(&merged, &source->tables[*at]) == 0; ++*at)
                merged.privileges |= source->tables[*at].privileges & PRIVILEGES_OF_TABLE;
        merged.privileges = privileges_effective(merged.privileges);
        if ((merged.privileges & ~privileges_effective(source->database)) == 0)
                merged.privileges = 0;
        return merged;
}

static uint8_t *put(uint8_t *p, rq_bytes bytes) {
        if (bytes.size > 0)
                memcpy(p, bytes.data, bytes.size);
        return p + bytes.size;
}

rq_err rights_encode(const rights_source *source, rq_buf *out) {
        if (source->table_count > 1)
                qsort(source->tables, source->table_count, sizeof *source->tables, compare_grants);
        size_t count = 0, size = HEADER_BYTES + source->user.size + source->token.size;
        for (size_t at = 0; at < source->table_count;) {
                const table_grant grant = merge_grants(source, &at);
                count += grant.privileges != 0;
                size += grant.privileges != 0 ? SLOT_BYTES + grant.table.size : 0;
        }
        if (size > RIGHTS_BYTES_MAX || source->user.size > RIGHTS_NAME_BYTES_MAX ||
            source->token.size > RIGHTS_NAME_BYTES_MAX)
                return RQ_ETOOBIG;
        const rq_err r = rq_buf_reserve(out, size);
        if (r < 0)
                return r;

        uint8_t *const start = out->data + out->size;
        start[0] = VERSION;
        start[1] = (uint8_t) source->user.size;
        start[2] = (uint8_t) source->token.size;
        rq_put_u16(start + 3, (uint16_t) privileges_effective(source->database));
        rq_put_u16(start + 5, (uint16_t) count);
        rq_put_u64(start + 7, source->catalog_index);
        uint8_t *slot = put(put(start + HEADER_BYTES, source->user), source->token), *name = slot + count * SLOT_BYTES;
        for (size_t at = 0; at < source->table_count;) {
                const table_grant grant = merge_grants(source, &at);
                if (grant.privileges == 0)
                        continue;
                for (size_t i = 0; i < grant.table.size; i++)
                        *name++ = fold(grant.table.data[i]);
                slot[0] = (uint8_t) grant.privileges;
                rq_put_u16(slot + 1, (uint16_t) (name - start));
                slot += SLOT_BYTES;
        }
        out->size += size;
        return RQ_OK;
}

rights rights_decode(rq_bytes bytes) {
        const rights none = { .restricted = bytes.size > 0 };
        if (bytes.size < HEADER_BYTES || bytes.size > RIGHTS_BYTES_MAX || bytes.data[0] != VERSION)
                return none;
        const uint8_t *p = bytes.data;
        const size_t count = rq_get_u16(p + 5), slots_end = (size_t) HEADER_BYTES + p[1] + p[2] + count * SLOT_BYTES;
        if (slots_end > bytes.size || (count > 0 ? rq_get_u16(p + slots_end - 2) : slots_end) != bytes.size)
                return none;
        return (rights) {
                .restricted = true,
                .database = privileges_effective(rq_get_u16(p + 3)),
                .catalog_index = rq_get_u64(p + 7),
                .user = rq_bytes_of(p + HEADER_BYTES, p[1]),
                .token = rq_bytes_of(p + HEADER_BYTES + p[1], p[2]),
                .encoded = bytes,
                .table_count = count,
        };
}

static inline table_grant grant_at(const rights *r, size_t position) {
        const size_t slots = HEADER_BYTES + r->user.size + r->token.size;
        const uint8_t *slot = r->encoded.data + slots + position * SLOT_BYTES;
        const size_t start = position > 0 ? rq_get_u16(slot - 2) : slots + r->table_count * SLOT_BYTES;
        const size_t end = rq_get_u16(slot + 1);
        if (start > end || end > r->encoded.size)
                return (table_grant) {0};
        return (table_grant) { rq_bytes_of(r->encoded.data + start, end - start), slot[0] & PRIVILEGES_OF_TABLE };
}

table_grant rights_table_at(const rights *r, size_t position) { return grant_at(r, position); }

/* As table_name_compare(), for a second name that is in lower case. */
static inline int compare_with_folded(rq_bytes name, rq_bytes folded) {
        for (size_t i = 0; i < name.size; i++) {
                if (i == folded.size)
                        return 1;
                if (name.data[i] != folded.data[i] && fold(name.data[i]) != folded.data[i])
                        return fold(name.data[i]) - folded.data[i];
        }
        return name.size < folded.size ? -1 : 0;
}

unsigned rights_on_table(const rights *r, rq_bytes table) {
        const unsigned inherited = rights_on_database(r) & PRIVILEGES_OF_TABLE;
        for (size_t low = 0, high = r->table_count; low < high;) {
                const size_t middle = low + (high - low) / 2;
                const table_grant grant = grant_at(r, middle);
                const int order = compare_with_folded(table, grant.table);
                if (order == 0)
                        return inherited | grant.privileges;
                if (order < 0)
                        high = middle;
                else
                        low = middle + 1;
        }
        return inherited;
}

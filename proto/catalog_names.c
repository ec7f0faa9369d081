#include "catalog_names.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/keyed_hash.h"

/* Entries are only appended, with a higher number, or removed. */
uint64_t catalog_names_version(const database_catalog *c) {
        return c->count > 0 ? c->entries[c->count - 1].number * (CATALOG_ENTRIES_MAX + 1) + c->count : 0;
}

static void put_hash(uint8_t *out, rq_bytes name, bool is_namespace) {
        uint8_t lower[DATABASE_NAME_BYTES_MAX + 1] = {0};
        const size_t size = name.size < sizeof lower ? name.size : sizeof lower;
        for (size_t i = 0; i < size; i++)
                lower[i] = (uint8_t) tolower(name.data[i]);
        rq_put_u64(out, rq_keyed_hash(&(rq_hash_key) {0}, rq_bytes_of(lower, size)).low << 1 | is_namespace);
}

static int compare(const void *a, const void *b) { return memcmp(a, b, CATALOG_NAME_HASH_BYTES); }

rq_err catalog_names_pack(const database_catalog *c, size_t first, rq_buf *out) {
        const size_t start = out->size;
        const rq_err r = rq_buf_reserve(out, (c->count - first) * CATALOG_NAME_HASH_BYTES + 1);
        if (r < 0)
                return r;
        for (size_t i = first; i < c->count; i++, out->size += CATALOG_NAME_HASH_BYTES)
                put_hash(out->data + out->size, rq_bytes_text(c->entries[i].name), c->entries[i].is_namespace);
        qsort(out->data + start, c->count - first, CATALOG_NAME_HASH_BYTES, compare);
        return RQ_OK;
}

static size_t count_below(const uint8_t *hashes, size_t count, const uint8_t *hash) {
        size_t low = 0;
        for (size_t high = count; low < high;) {
                const size_t middle = (low + high) / 2;
                if (compare(hashes + middle * CATALOG_NAME_HASH_BYTES, hash) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

/* From the end, so that each hash moves once. */
rq_err catalog_names_merge(rq_buf *names, rq_bytes added) {
        const size_t size = CATALOG_NAME_HASH_BYTES;
        const rq_err r = rq_buf_reserve(names, added.size);
        for (size_t left = added.size / size, unmoved = names->size / size; r >= 0 && left > 0; left--) {
                const uint8_t *hash = added.data + (left - 1) * size;
                const size_t at = count_below(names->data, unmoved, hash);
                memmove(names->data + (at + left) * size, names->data + at * size, (unmoved - at) * size);
                memcpy(names->data + (at + left - 1) * size, hash, size);
                names->size += size;
                unmoved = at;
        }
        return r;
}

static bool contains(rq_bytes names, rq_bytes name, bool is_namespace) {
        uint8_t hash[CATALOG_NAME_HASH_BYTES];
        if (names.size == 0 || name.size == 0)
                return false;
        put_hash(hash, name, is_namespace);
        return bsearch(hash, names.data, names.size / sizeof hash, sizeof hash, compare) != NULL;
}

bool catalog_names_have(rq_bytes names, rq_bytes name) {
        return contains(names, name, false) || contains(names, name, true);
}

bool catalog_names_have_namespace(rq_bytes names, rq_bytes name) { return contains(names, name, true); }

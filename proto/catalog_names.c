#include "catalog_names.h"

#include <ctype.h>
#include <stdlib.h>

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

rq_bytes catalog_names_pack(const database_catalog *c, uint8_t out[static CATALOG_NAMES_BYTES_MAX]) {
        const size_t count = c->count < CATALOG_ENTRIES_MAX ? c->count : CATALOG_ENTRIES_MAX;
        for (size_t i = 0; i < count; i++)
                put_hash(out + i * CATALOG_NAME_HASH_BYTES, rq_bytes_text(c->entries[i].name),
                         c->entries[i].is_namespace);
        qsort(out, count, CATALOG_NAME_HASH_BYTES, compare);
        return rq_bytes_of(out, count * CATALOG_NAME_HASH_BYTES);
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

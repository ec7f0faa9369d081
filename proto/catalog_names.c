#include "catalog_names.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/keyed_hash.h"

/* Entries are only appended, with a higher number, or removed. */
static uint64_t version_of_first(const database_catalog *c, size_t count) {
        return count > 0 ? c->entries[count - 1].number * (CATALOG_ENTRIES_MAX + 1) + count : 0;
}

uint64_t catalog_names_version(const database_catalog *c) { return version_of_first(c, c->count); }

static void put_hash(uint8_t *out, rq_bytes name, bool is_namespace) {
        uint8_t lower[DATABASE_NAME_BYTES_MAX + 1] = {0};
        const size_t size = name.size < sizeof lower ? name.size : sizeof lower;
        for (size_t i = 0; i < size; i++)
                lower[i] = (uint8_t) tolower(name.data[i]);
        rq_put_u64(out, rq_keyed_hash(&(rq_hash_key) {0}, rq_bytes_of(lower, size)).low << 1 | is_namespace);
}

static int compare(const void *a, const void *b) { return memcmp(a, b, CATALOG_NAME_HASH_BYTES); }

static void insert(uint8_t *hashes, size_t count, const catalog_entry *entry) {
        uint8_t hash[CATALOG_NAME_HASH_BYTES];
        size_t low = 0;
        put_hash(hash, rq_bytes_text(entry->name), entry->is_namespace);
        for (size_t high = count; low < high;) {
                const size_t middle = (low + high) / 2;
                if (compare(hashes + middle * sizeof hash, hash) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        memmove(hashes + (low + 1) * sizeof hash, hashes + low * sizeof hash, (count - low) * sizeof hash);
        memcpy(hashes + low * sizeof hash, hash, sizeof hash);
}

rq_bytes catalog_names_update(catalog_names *names, const database_catalog *c) {
        const size_t count = c->count < CATALOG_ENTRIES_MAX ? c->count : CATALOG_ENTRIES_MAX;
        const bool has_one_more = count > 0 && names->version == version_of_first(c, count - 1);
        for (size_t i = has_one_more ? count - 1 : 0; i < count; i++)
                insert(names->hashes, i, &c->entries[i]);
        names->version = catalog_names_version(c);
        return rq_bytes_of(names->hashes, count * CATALOG_NAME_HASH_BYTES);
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

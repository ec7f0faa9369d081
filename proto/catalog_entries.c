/* The entries of a catalog in memory: their indexes and their summary. Appending one doesn't visit the others. */
#include "catalog.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/checksum.h"

void catalog_done(database_catalog *c) {
        free(c->entries);
        free(c->buckets);
        free(c->receipts);
        rq_buf_done(&c->events);
        (void) access_catalog_release(c->access);
        *c = (database_catalog) {0};
}

rq_err catalog_copy(const database_catalog *c, database_catalog *ret_copy) {
        database_catalog copy = *c;
        copy.entries = NULL;
        copy.buckets = NULL;
        copy.events = (rq_buf) {0};
        copy.count = copy.capacity = 0;
        copy.receipts = calloc(c->receipt_count + 1, sizeof *copy.receipts);
        copy.access = access_catalog_share(c->access);
        if (copy.receipts == NULL || catalog_reserve(&copy, c->count) < 0 ||
            rq_buf_append_bytes(&copy.events, rq_buf_bytes(&c->events)) < 0) {
                catalog_done(&copy);
                return RQ_ENOMEM;
        }
        if (c->receipt_count > 0)
                memcpy(copy.receipts, c->receipts, c->receipt_count * sizeof *copy.receipts);
        for (size_t i = 0; i < c->count; i++)
                catalog_append(&copy, &c->entries[i]);
        *ret_copy = copy;
        return RQ_OK;
}

/* --- by number and by name -------------------------------------------------------------------- */

static uint32_t *bucket_of(const database_catalog *c, const char *name) {
        rq_assert(c->capacity > 0);
        return &c->buckets[rq_hash_mix(0, rq_crc32c(0, name, strlen(name))) % c->capacity];
}

static void index_name(database_catalog *c, size_t position) {
        uint32_t *bucket = bucket_of(c, c->entries[position].name);
        c->entries[position].next_in_bucket = *bucket;
        *bucket = (uint32_t) position + 1;
}

void catalog_index_names(database_catalog *c) {
        for (size_t i = 0; i < c->capacity; i++)
                c->buckets[i] = 0;
        for (size_t i = 0; i < c->count; i++)
                index_name(c, i);
}

rq_err catalog_reserve(database_catalog *c, size_t more) {
        const size_t count = c->count + more, capacity = count + count / 4 + 4;
        if (count <= c->capacity)
                return RQ_OK;
        catalog_entry *entries = reallocarray(c->entries, capacity, sizeof *entries);
        if (entries == NULL)
                return RQ_ENOMEM;
        c->entries = entries;
        uint32_t *buckets = reallocarray(c->buckets, capacity, sizeof *buckets);
        if (buckets == NULL)
                return RQ_ENOMEM;
        c->buckets = buckets;
        c->capacity = capacity;
        catalog_index_names(c);
        return RQ_OK;
}

void catalog_append(database_catalog *c, const catalog_entry *entry) {
        rq_assert(c->count < c->capacity);
        c->entries[c->count] = *entry;
        index_name(c, c->count++);
}

catalog_entry *catalog_find(const database_catalog *c, uint64_t number) {
        size_t low = 0, high = c->count;
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (c->entries[middle].number < number)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low < c->count && c->entries[low].number == number ? &c->entries[low] : NULL;
}

catalog_entry *catalog_next_named(const database_catalog *c, const char *name, const catalog_entry *previous) {
        uint32_t link = previous != NULL ? previous->next_in_bucket : c->count > 0 ? *bucket_of(c, name) : 0;
        rq_assert(link <= c->count);
        while (link != 0 && strcmp(c->entries[link - 1].name, name) != 0)
                link = c->entries[link - 1].next_in_bucket;
        return link != 0 ? &c->entries[link - 1] : NULL;
}

/* --- the summary ------------------------------------------------------------------------------ */

bool catalog_entry_is_full(const catalog_entry *e) {
        return e->state != DATABASE_DROPPED && e->size_limit != 0 && e->bytes > e->size_limit;
}

static uint64_t full_hash_of(const catalog_entry *e) {
        return catalog_entry_is_full(e) ? rq_hash_mix(0, e->number) : 0;
}

void catalog_set_bytes(database_catalog *c, catalog_entry *e, uint64_t bytes) {
        c->full_hash -= full_hash_of(e);
        e->bytes = bytes;
        c->full_hash += full_hash_of(e);
}

static void add_to_hashes(const catalog_entry *e, uint64_t *switches_hash, uint64_t *present_hash) {
        if (e->state == DATABASE_LIVE && e->switches != 0)
                *switches_hash = rq_hash_mix(rq_hash_mix(*switches_hash, e->number), e->switches);
        if (e->state != DATABASE_DROPPED)
                *present_hash = rq_hash_mix(*present_hash, e->number);
}

void catalog_summarize_entry(database_catalog *c, const catalog_entry *e) {
        add_to_hashes(e, &c->switches_hash, &c->present_hash);
        c->present_count += e->state != DATABASE_DROPPED;
        c->full_hash += full_hash_of(e);
        c->due_us = due_first_us(c->due_us, catalog_entry_due_us(e, &c->clock));
}

void catalog_summarize(database_catalog *c) {
        c->due_us = access_catalog_due_us(c->access, &c->clock);
        c->switches_hash = c->default_switches != 0 ? rq_hash_mix(0, c->default_switches) : 0;
        c->present_hash = c->full_hash = c->present_count = 0;
        for (size_t i = 0; i < c->count; i++)
                catalog_summarize_entry(c, &c->entries[i]);
}

static uint64_t last_of_first(const database_catalog *c, size_t count) {
        return count > 0 ? c->entries[count - 1].number : DEFAULT_DATABASE;
}

catalog_stamp catalog_stamp_of(const database_catalog *c) {
        return (catalog_stamp) { c->count, last_of_first(c, c->count), c->switches_hash, c->present_hash };
}

/* Entries are only appended or removed, so the last stamped one has moved if any is gone. */
bool catalog_extends(const database_catalog *c, const catalog_stamp *earlier) {
        catalog_stamp s = *earlier;
        if (s.count > c->count || s.last_number != last_of_first(c, s.count))
                return false;
        for (size_t i = s.count; i < c->count; i++)
                add_to_hashes(&c->entries[i], &s.switches_hash, &s.present_hash);
        return s.switches_hash == c->switches_hash && s.present_hash == c->present_hash;
}

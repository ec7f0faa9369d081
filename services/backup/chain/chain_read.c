#include "chain/chain_read.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "objects/sealed.h"
#include "record.h"
#include "time/log_order.h"

typedef struct listing {
        const char *chain;
        uint64_t index;
        rq_buf *names;
} listing;

static int compare(uint64_t a, uint64_t b) { return (a > b) - (a < b); }

static void sort_names(rq_buf *names, int (*order)(const void *, const void *)) {
        if (names->size > 0)
                qsort(names->data, names->size / sizeof(chain_name), sizeof(chain_name), order);
}

static rq_err on_base(void *arg, const char *key, const object_meta *meta) {
        chain_name name;
        if (!chain_parse_base(key, &name))
                return RQ_OK;
        name.stored_us = object_modified_us(meta);
        name.bytes = meta->size;
        return rq_buf_append(arg, &name, sizeof name);
}

static int by_date(const void *left, const void *right) {
        const chain_name *a = left, *b = right;
        return compare(chain_date_us(a), chain_date_us(b)) ?: strcmp(a->time, b->time) ?:
               compare(a->stored_us, b->stored_us) ?: strcmp(a->chain, b->chain);
}

static backup_place place_of(const void *item) {
        const chain_name *name = item;
        return (backup_place) { .cluster = name->chain, .index = name->last };
}

rq_err chain_list_bases(const chain_source *source, rq_buf *names, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
        rq_err r = chain_base_prefix(source->key, &prefix);
        if (r >= 0)
                r = object_list(source->store, (const char *) prefix.data, on_base, names, problem);
        if (r < 0)
                return r;
        sort_names(names, by_date);
        return log_order_sort(names->data, names->size / sizeof(chain_name), sizeof(chain_name), place_of);
}

static rq_err on_segment(void *arg, const char *key, const object_meta *meta) {
        const listing *l = arg;
        chain_name name;
        if (!chain_parse_segment(key, &name) || name.last <= l->index)
                return RQ_OK;
        (void) snprintf(name.chain, sizeof name.chain, "%s", l->chain);
        name.stored_us = object_modified_us(meta);
        return rq_buf_append(l->names, &name, sizeof name);
}

int chain_name_by_index(const void *left, const void *right) {
        const chain_name *a = left, *b = right;
        return compare(a->first, b->first) ?: compare(a->last, b->last);
}

rq_err chain_list_segments(const chain_source *source, const char *chain, uint64_t index, rq_buf *names,
                           rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
        rq_err r = chain_segment_prefix(source->key, chain, "", &prefix);
        if (r >= 0)
                r = object_list(source->store, (const char *) prefix.data, on_segment,
                                &(listing) { chain, index, names }, problem);
        if (r >= 0)
                sort_names(names, chain_name_by_index);
        return r;
}

static rq_err on_file_piece(void *arg, rq_bytes piece) {
        rq_buf *file = arg;
        return file->size + piece.size > SHIPPED_HEADER_BYTES + 2 * (size_t) SHIPPED_BYTES_MAX
                       ? RQ_ETOOBIG : rq_buf_append_bytes(file, piece);
}

static bool matches_name(const segment_facts *facts, const chain_name *name) {
        char cluster[RQ_UUID_TEXT_BYTES];
        return facts->first_index == name->first && facts->last_index == name->last &&
               chain_id_is_of(name->chain, rq_uuid_text(&facts->cluster_id, cluster));
}

static bool continues(const segment_facts *facts, const chain_position *at) {
        return rq_uuid_equal(&facts->database_id, &at->database_id) &&
               (facts->first_index != at->index + 1 || facts->previous_term == at->term);
}

/* Two leaders may both have stored an entry. False: they have stored different ones. */
static bool skip_known(rq_buf *records, const chain_position *at) {
        size_t from = 0;
        for (; from < records->size && record_peek_index(records->data + from) <= at->index;
             from += record_peek_bytes(records->data + from))
                if (record_peek_index(records->data + from) == at->index &&
                    record_peek_term(records->data + from) != at->term)
                        return false;
        rq_buf_consume(records, from);
        return true;
}

rq_err chain_fetch_segment(const chain_source *source, const chain_name *name, segment_facts *ret_facts,
                           rq_buf *records, rq_buf *cause, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0}, file = {0};
        object_meta meta;
        const char *why = NULL;
        rq_err r = chain_segment_key(source->key, name, &key);
        rq_buf_done(records);
        if (r >= 0)
                r = sealed_get(source->store, source->key_file, (const char *) key.data, &meta, on_file_piece, &file,
                               cause, problem);
        if (r >= 0)
                r = segment_file_decode(rq_buf_bytes(&file), ret_facts, records, &why);
        if (r >= 0 && !matches_name(ret_facts, name)) {
                why = "the segment does not match its name";
                r = RQ_ECORRUPT;
        }
        if (r < 0 && why != NULL)
                (void) rq_buf_printf(cause, "%s", why);
        return r;
}

rq_err chain_read_segment(const chain_source *source, const chain_name *name, const chain_position *at,
                          rq_buf *records, rq_buf *cause, rq_buf *problem) {
        segment_facts facts;
        const rq_err r = chain_fetch_segment(source, name, &facts, records, cause, problem);
        if (r < 0 || (continues(&facts, at) && skip_known(records, at)))
                return r;
        (void) rq_buf_printf(cause, "it belongs to another cluster's log");
        return RQ_ECORRUPT;
}

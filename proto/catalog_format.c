/* The catalog as messages and as a file. */
#include "catalog.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "access_delta.h"
#include "base/checksum.h"
#include "catalog_events.h"

/* Release 0.4 would ignore an access catalog and serve the data to everybody, so it must refuse such a file. Likewise,
 * release 0.5 would ignore the jumps of the clock, and delete what they protect. */
enum { VERSION_PLAIN = 1, VERSION_WITH_ACCESS = 2, VERSION_WITH_CLOCK = 3 };
enum { VERSION_AT = 8, CRC_AT = 12, HEAD_BYTES = 16 };
static const uint8_t magic[8] = "RQCATLG";

_Static_assert((int) DATABASE_DROPPED == (int) RQ__CATALOG_ENTRY__STATE__DROPPED &&
               (int) DATABASE_STAGED == (int) RQ__CATALOG_ENTRY__STATE__STAGED, "states are those of the message");

static Rq__CatalogEntry message_of(catalog_entry *e) {
        Rq__CatalogEntry m = RQ__CATALOG_ENTRY__INIT;
        m.number = e->number;
        m.name = e->name;
        m.state = (Rq__CatalogEntry__State) e->state;
        m.foreign_keys = e->foreign_keys;
        m.is_fork = e->is_fork;
        m.source = e->source;
        m.created_us = e->created_us;
        m.dropped_us = e->dropped_us;
        m.expires_us = e->expires_us;
        m.size_limit = e->size_limit;
        m.create_key = e->create_key;
        m.drop_key = e->drop_key;
        m.durable_index = e->durable_index;
        m.bytes = e->bytes;
        m.is_namespace = e->is_namespace;
        m.lost_name_index = e->lost_name_index;
        m.took_name_index = e->took_name_index;
        m.dropped_index = e->dropped_index;
        m.switches = e->switches;
        return m;
}

static rq_err append_message(const ProtobufCMessage *m, rq_buf *out) {
        const rq_err r = rq_buf_reserve(out, protobuf_c_message_get_packed_size(m) + 1);
        if (r >= 0)
                out->size += protobuf_c_message_pack(m, out->data + out->size);
        return r;
}

rq_err catalog_pack_result(const database_catalog *c, const catalog_outcome *outcome, rq_buf *out) {
        catalog_outcome copy = *outcome;
        Rq__CatalogResult m = RQ__CATALOG_RESULT__INIT;
        Rq__CatalogEntry database;
        catalog_entry *e = catalog_find(c, outcome->number);
        if (e != NULL) {
                database = message_of(e);
                m.database = &database;
        } else {
                m.purged_number = outcome->number;
        }
        m.error = copy.text;
        m.repeated = outcome->repeated;
        m.access_index = outcome->access_index;
        m.token = copy.token;
        return append_message(&m.base, out);
}

/* A repeated field may come in several parts, so each entry is packed as a Catalog of its own. */
static rq_err append_entry(catalog_entry *e, rq_buf *out) {
        Rq__CatalogEntry entry = message_of(e), *list = &entry;
        Rq__Catalog part = RQ__CATALOG__INIT;
        part.databases = &list;
        part.n_databases = 1;
        return append_message(&part.base, out);
}

rq_err catalog_pack(const database_catalog *c, const char *name, rq_buf *out) {
        Rq__Catalog head = RQ__CATALOG__INIT;
        head.index = c->index;
        head.term = c->term;
        head.default_switches = c->default_switches;
        head.purged_index = c->purged_index;
        uint64_t gaps[2 * INDEX_GAPS_MAX];
        for (size_t i = 0; i < c->gaps.count; i++) {
                gaps[head.n_gaps++] = c->gaps.v[i].before;
                gaps[head.n_gaps++] = c->gaps.v[i].after;
        }
        head.gaps = gaps;
        rq_err r = append_message(&head.base, out);
        if (name != NULL) {
                catalog_entry *e = catalog_find_live(c, name);
                return r < 0 || e == NULL ? r : append_entry(e, out);
        }
        for (size_t i = 0; i < c->count && r >= 0; i++)
                r = append_entry(&c->entries[i], out);
        return r;
}

static rq_err append_access(const database_catalog *c, uint64_t index, bool with_content, rq_buf *out) {
        Rq__Catalog part = RQ__CATALOG__INIT;
        Rq__AccessCatalog content;
        if (with_content && c->access != NULL) {
                content = *access_catalog_content(c->access);
                part.access = &content;
        }
        part.access_index = index;
        return append_message(&part.base, out);
}

static rq_err append_receipt(const catalog_receipt *receipt, rq_buf *out) {
        Rq__CatalogReceipt m = RQ__CATALOG_RECEIPT__INIT, *list = &m;
        Rq__Catalog part = RQ__CATALOG__INIT;
        m.request = receipt->request;
        m.number = receipt->number;
        m.clock_us = receipt->clock_us;
        part.receipts = &list;
        part.n_receipts = 1;
        return append_message(&part.base, out);
}

static bool has_clock(const database_catalog *c) {
        return c->clock.lag_us != 0 || c->clock.count > 0 || c->clock_reset_term != 0;
}

static rq_err append_clock(const database_catalog *c, rq_buf *out) {
        uint8_t clock[STEADY_CLOCK_BYTES_MAX];
        Rq__Catalog part = RQ__CATALOG__INIT;
        part.clock = (ProtobufCBinaryData) { .data = clock, .len = steady_clock_encode(&c->clock, clock).size };
        part.clock_reset_term = c->clock_reset_term;
        return append_message(&part.base, out);
}

rq_err catalog_pack_query(const database_catalog *c, const Rq__CatalogQuery *query, rq_buf *out) {
        const uint64_t index = access_catalog_index(c->access);
        const char *name = query->name[0] != '\0' ? query->name : NULL;
        rq_err r = catalog_pack(c, query->no_databases || query->n_numbers > 0 ? "" : name, out);
        for (size_t i = 0; i < query->n_numbers && r >= 0; i++) {
                catalog_entry *e = catalog_find(c, query->numbers[i]);
                r = e != NULL ? append_entry(e, out) : RQ_OK;
        }
        if (r < 0 || !query->access)
                return r;
        const bool is_enough = query->known_index == index ||
                               (query->takes_delta && access_delta_pack(c->access, query->known_index, out) >= 0);
        return append_access(c, index, !is_enough, out);
}

static rq_err take_entry(database_catalog *c, const Rq__CatalogEntry *m) {
        const uint64_t previous = c->count > 0 ? c->entries[c->count - 1].number : DEFAULT_DATABASE;
        if (m->number <= previous || m->number > c->index || !database_name_is_valid(m->name))
                return RQ_ECORRUPT;
        if ((unsigned) m->state > DATABASE_STAGED)
                return RQ_EVERSION;
        catalog_entry e = {
                .number = m->number, .state = (database_state) m->state, .foreign_keys = m->foreign_keys,
                .is_fork = m->is_fork, .source = m->source, .created_us = m->created_us, .dropped_us = m->dropped_us,
                .expires_us = m->expires_us, .size_limit = m->size_limit, .create_key = m->create_key,
                .drop_key = m->drop_key, .durable_index = m->durable_index, .bytes = m->bytes,
                .is_namespace = m->is_namespace, .lost_name_index = m->lost_name_index,
                .took_name_index = m->took_name_index, .dropped_index = m->dropped_index, .switches = m->switches,
        };
        memcpy(e.name, m->name, strlen(m->name) + 1);
        catalog_append(c, &e);
        return RQ_OK;
}

static rq_err unpack(rq_bytes bytes, bool with_access, database_catalog *ret_catalog) {
        errno = 0;
        Rq__Catalog *m = access_message_unpack(bytes);
        if (m == NULL) /* a lack of memory must not become the outcome of a log entry */
                return errno == ENOMEM ? RQ_ENOMEM : RQ_ECORRUPT;
        database_catalog c = {
                .index = m->index, .term = m->term,
                .receipts = calloc(m->n_receipts + 1, sizeof(catalog_receipt)), .receipt_count = m->n_receipts,
                .clock_reset_term = m->clock_reset_term, .default_switches = m->default_switches,
                .purged_index = m->purged_index,
        };
        rq_err r = c.receipts != NULL ? catalog_reserve(&c, m->n_databases) : RQ_ENOMEM;
        if (r >= 0 && !steady_clock_decode(rq_bytes_of(m->clock.data, m->clock.len), &c.clock))
                r = RQ_ECORRUPT;
        for (size_t i = 0; i < m->n_gaps && r >= 0; i += 2)
                if (i + 1 == m->n_gaps || !index_gaps_add(&c.gaps, (index_gap) { m->gaps[i], m->gaps[i + 1] }))
                        r = RQ_ECORRUPT;
        for (size_t i = 0; i < m->n_receipts && r >= 0; i++) {
                const Rq__CatalogReceipt *receipt = m->receipts[i];
                c.receipts[i] = (catalog_receipt) { receipt->request, receipt->number, receipt->clock_us };
        }
        for (size_t i = 0; i < m->n_databases && r >= 0; i++)
                r = take_entry(&c, m->databases[i]);
        if (r >= 0)
                r = catalog_events_unpack(&c, m);
        if (r >= 0 && with_access && m->access != NULL)
                r = m->access->index > 0 && m->access->index <= m->index ? access_catalog_from(m->access, &c.access)
                                                                         : RQ_ECORRUPT;
        access_message_free(m);
        if (r < 0) {
                catalog_done(&c);
                return r;
        }
        catalog_summarize(&c);
        *ret_catalog = c;
        return RQ_OK;
}

rq_err catalog_unpack(rq_bytes bytes, database_catalog *ret_catalog) { return unpack(bytes, false, ret_catalog); }

rq_err catalog_encode(const database_catalog *c, rq_buf *out) {
        uint8_t head[HEAD_BYTES] = {0};
        const size_t start = out->size;
        memcpy(head, magic, sizeof magic);
        rq_put_u32(head + VERSION_AT,
                   has_clock(c) ? VERSION_WITH_CLOCK : c->access != NULL ? VERSION_WITH_ACCESS : VERSION_PLAIN);
        rq_err r = rq_buf_append(out, head, sizeof head);
        if (r >= 0)
                r = catalog_pack(c, NULL, out);
        if (r >= 0)
                r = append_access(c, 0, true, out);
        for (size_t i = 0; i < c->receipt_count && r >= 0; i++)
                r = append_receipt(&c->receipts[i], out);
        if (r >= 0)
                r = catalog_events_pack(c, out);
        if (r >= 0 && has_clock(c))
                r = append_clock(c, out);
        if (r >= 0)
                rq_put_u32(out->data + start + CRC_AT,
                           rq_crc32c(0, out->data + start + HEAD_BYTES, out->size - start - HEAD_BYTES));
        return r;
}

rq_err catalog_decode(rq_bytes bytes, database_catalog *ret_catalog) {
        if (bytes.size < HEAD_BYTES || memcmp(bytes.data, magic, sizeof magic) != 0)
                return RQ_ECORRUPT;
        const rq_bytes rest = rq_bytes_of(bytes.data + HEAD_BYTES, bytes.size - HEAD_BYTES);
        if (rq_get_u32(bytes.data + CRC_AT) != rq_crc32c(0, rest.data, rest.size))
                return RQ_ECORRUPT;
        const uint32_t version = rq_get_u32(bytes.data + VERSION_AT);
        if (version < VERSION_PLAIN || version > VERSION_WITH_CLOCK)
                return RQ_EVERSION;
        database_catalog c;
        const rq_err r = unpack(rest, true, &c);
        if (r < 0)
                return r;
        if (has_clock(&c) != (version == VERSION_WITH_CLOCK)) { /* the checksum doesn't cover the version */
                catalog_done(&c);
                return RQ_ECORRUPT;
        }
        *ret_catalog = c;
        return RQ_OK;
}

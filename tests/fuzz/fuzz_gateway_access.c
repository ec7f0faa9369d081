/* Bodies of /access, as each of its endpoints reads them. An accepted body is applied to a catalog, as the store does.
 * The catalog must then survive a round trip through its encoding, whose decoder validates it. An input that is no JSON
 * is decoded as the catalog of an archive. */
#include "api/access_import.h"
#include "api/access_keys.h"
#include "api/access_restore.h"
#include "base/cleanup.h"
#include "fuzz.h"

typedef enum body_kind { ROLE, GRANT, USER, KEY, TOKEN, IMPORT, RESTORE, BODY_KINDS } body_kind;

static access_order *new_order(void) {
        static gateway gw = { .node.feature_level = RECORD_FEATURE_LEVEL };
        static exchange client = { .gw = &gw };
        access_order *o = access_order_new(&client);
        rq_assert(o != NULL);
        return o;
}

static void check_encoding(const database_catalog *catalog) {
        RQ_CLEANUP(rq_buf_done) rq_buf encoded = {0}, again = {0};
        RQ_CLEANUP(catalog_done) database_catalog decoded = {0};
        rq_assert(catalog_encode(catalog, &encoded) == RQ_OK);
        rq_assert(catalog_decode(rq_buf_bytes(&encoded), &decoded) == RQ_OK);
        rq_assert(catalog_encode(&decoded, &again) == RQ_OK && fuzz_same_content(&encoded, &again));
}

/* Through the bytes of the log entry, so that nothing depends on the gateway's memory. */
static void apply(const access_order *o, database_catalog *catalog) {
        const record_header header = { .kind = RECORD_CATALOG, .index = ++catalog->index, .term = 1,
                                       .clock_us = o->date_us, .feature_level = RECORD_FEATURE_LEVEL };
        uint8_t *entry = malloc(rq__access_change__get_packed_size(&o->change) + 1);
        access_outcome outcome;
        rq_assert(entry != NULL);
        Rq__AccessChange *change = rq__access_change__unpack(NULL, rq__access_change__pack(&o->change, entry), entry);
        rq_assert(change != NULL);
        rq_assert(access_catalog_change(&catalog->access, catalog, &header, change, &outcome) == RQ_OK);
        rq__access_change__free_unpacked(change, NULL);
        free(entry);
}

static void read_body(access_order *o, body_kind kind, const json_t *body, const database_catalog *catalog) {
        static const Rq__AccessCatalog empty = RQ__ACCESS_CATALOG__INIT;
        const Rq__AccessCatalog *access = access_catalog_content(catalog->access) ?: &empty;
        switch (kind) {
        case ROLE: body_read_role(o, body, ACCESS_KIND(CREATE_ROLE), "app"); break;
        case GRANT: body_read_grant(o, body, ACCESS_KIND(GRANT), "app"); break;
        case USER: body_read_roles(o, body, access_order_add(o, ACCESS_KIND(CREATE_USER), "ann")); break;
        case KEY:
                body_read_key(o, body, access_order_add(o, ACCESS_KIND(CREATE_KEY), "signer"));
                if (!access_order_failed(o))
                        json_decref(access_keys_plan(o, access));
                break;
        case TOKEN: (void) access_order_add_token(o, "ann", body_expiry(o, body)); break;
        case IMPORT: access_import_plan(o, body, access, catalog); break;
        default: json_decref(access_restore_plan(o, body, access, catalog)); break;
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        const rq_bytes text = rq_bytes_of(data, size);
        access_order *o = new_order();
        json_auto_t *body = body_parse(o, text);
        rq_assert((body == NULL) == access_order_failed(o));
        (void) access_order_free(o);
        if (body == NULL && catalog_decode(text, &catalog) < 0)
                return 0;
        for (body_kind kind = 0; kind < BODY_KINDS && body != NULL; kind++) {
                o = new_order();
                read_body(o, kind, body, &catalog);
                rq_assert(!o->lacks_memory);
                if (!access_order_failed(o))
                        apply(o, &catalog);
                (void) access_order_free(o);
        }
        check_encoding(&catalog);
        return 0;
}

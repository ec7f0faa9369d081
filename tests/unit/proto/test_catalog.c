/* The rules of the catalog, and the bytes of its file and records. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>
#include <cmocka.h>

#include "base/cleanup.h"
#include "catalog.h"
#include "load_chunk.h"

#define OP(name) RQ__CATALOG_CHANGE__OPERATION__##name
#define DAY_US (UINT64_C(86400) * 1000 * 1000)

typedef struct change {
        const char *name, *source;
        uint64_t key, number;
        uint32_t keep_s, on, off;
        bool staged, is_namespace;
} change;

static catalog_outcome outcome;
static uint32_t level = DATABASES_LEVEL;

/* The clock of entry N is 100 N. */
static error_code apply_bytes(database_catalog *c, rq_bytes body) {
        c->index++;
        const record_header header = { .kind = RECORD_CATALOG, .index = c->index, .clock_us = c->index * 100,
                                       .feature_level = level };
        assert_int_equal(catalog_apply(c, &header, body, &outcome), RQ_OK);
        assert_true((outcome.error == ERROR_NONE) == (outcome.text[0] == '\0'));
        return outcome.error;
}

static error_code apply_change(database_catalog *c, Rq__CatalogChange__Operation operation, const change *ch) {
        uint8_t body[256];
        Rq__CatalogChange m = RQ__CATALOG_CHANGE__INIT;
        m.operation = operation;
        m.name = (char *) (uintptr_t) ch->name;
        m.source = (char *) (uintptr_t) (ch->source != NULL ? ch->source : "");
        m.key = ch->key;
        m.number = ch->number;
        m.keep_s = ch->keep_s;
        m.staged = ch->staged;
        m.switches_on = ch->on;
        m.switches_off = ch->off;
        m.is_namespace = ch->is_namespace;
        return apply_bytes(c, rq_bytes_of(body, rq__catalog_change__pack(&m, body)));
}

#define expect(error, operation, ...) \
        assert_int_equal(apply_change(&c, OP(operation), &(change) { .name = __VA_ARGS__ }), ERROR_##error)

/* Whether a record with this clock removes something. */
static bool expires(database_catalog *c, uint64_t clock_us) {
        bool changed = false;
        assert_int_equal(catalog_advance(c, &(record_header) { .kind = RECORD_NOOP, .clock_us = clock_us }, &changed),
                         RQ_OK);
        return changed;
}

static rq_bytes golden(const char *name) {
        static uint8_t bytes[512];
        char path[512];
        (void) snprintf(path, sizeof path, RQ_GOLDEN_DIR "/%s", name);
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        const ssize_t size = read(fd, bytes, sizeof bytes);
        assert_true(size > 0);
        return rq_bytes_of(bytes, (size_t) size);
}

static void test_names(void **state) {
        static const char *const bad[] = {
                "", "-a", "_a", "Shop", "a.b", "a/b", "a b", "\xc3\xa9",
                "a234567890123456789012345678901234567890123456789012345678901234",
        };
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        (void) state;
        for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
                expect(INVALID_REQUEST, CREATE, bad[i]);
        expect(NONE, CREATE, bad[8] + 1);
        expect(NONE, CREATE, "0-a_b");
        expect(DATABASE_EXISTS, CREATE, "default");
        expect(INVALID_REQUEST, DROP, "default");
        expect(INVALID_REQUEST, NONE, "a");
        expect(NO_DATABASE, FORK, "a", .source = "missing");
        expect(NONE, FORK, "a", .source = "default");
        assert_int_equal(apply_bytes(&c, rq_bytes_text("\xff")), ERROR_INVALID_REQUEST);
        assert_int_equal(c.count, 3);
}

static void test_a_repeated_change_does_nothing(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        (void) state;
        expect(NONE, CREATE, "a", .key = 1);
        expect(NONE, CREATE, "a", .key = 1);
        assert_true(outcome.repeated && outcome.number == 1);
        expect(DATABASE_EXISTS, CREATE, "a", .key = 2);
        expect(NONE, DROP, "a", .key = 3);
        expect(NONE, CREATE, "a", .key = 1);
        assert_null(catalog_find_live(&c, "a"));
        expect(NONE, CREATE, "a");
        expect(NONE, DROP, "a", .key = 3);
        assert_true(outcome.repeated && catalog_find_live(&c, "a")->number == 6);
        expect(NO_DATABASE, DROP, "a", .number = 1);
}

static void test_dropped_and_staged_databases_expire(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        (void) state;
        expect(NONE, CREATE, "a");
        expect(NONE, DROP, "a");
        expect(NONE, CREATE, "a");
        expect(DATABASE_EXISTS, UNDROP, "a");
        expect(NO_DATABASE, PURGE, "a", .number = 3);
        expect(NONE, DROP, "a");
        expect(NONE, UNDROP, "a");
        assert_int_equal(outcome.number, 3);
        expect(NONE, CREATE, "s", .staged = true, .keep_s = 1);
        assert_true(catalog_entry_takes(catalog_find(&c, 8), RECORD_LOAD_CHUNK));
        assert_false(catalog_entry_takes(catalog_find(&c, 8), RECORD_SQL));
        assert_false(catalog_entry_takes(catalog_find(&c, 1), RECORD_LOAD_CHUNK));
        expect(DATABASE_EXISTS, CREATE, "s");
        assert_false(expires(&c, 1000799));
        assert_true(expires(&c, 1000800) && c.count == 2);
        assert_false(expires(&c, DAY_US + 199));
        assert_true(expires(&c, DAY_US + 200) && c.count == 1 && c.entries[0].number == 3);
        assert_false(expires(&c, UINT64_MAX));
}

static void test_limits(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        char name[DATABASE_NAME_BYTES_MAX + 1];
        (void) state;
        const int entries_max = level < CATALOG_RULES_0_6 ? CATALOG_ENTRIES_MAX_0_5 : CATALOG_ENTRIES_MAX,
                  live_max = level < CATALOG_RULES_0_6 ? DATABASES_MAX_0_5 : DATABASES_MAX;
        c.index = UINT64_C(1) << 56;
        for (int i = 0; i < entries_max; i++) {
                (void) snprintf(name, sizeof name, "%05u%058d", (unsigned) i % 100000, 0);
                if (i > 0 && i < entries_max - live_max) { /* faster than a drop, which visits all entries */
                        catalog_entry dropped = c.entries[0];
                        dropped.number = ++c.index;
                        memcpy(dropped.name, name, sizeof name);
                        assert_int_equal(catalog_reserve(&c, 1), RQ_OK);
                        catalog_append(&c, &dropped);
                        continue;
                }
                expect(NONE, CREATE, name, .key = i == 0);
                if (i == 0)
                        expect(NONE, DROP, name, .key = 2);
        }
        for (size_t i = 0; i < c.count; i++)
                c.entries[i].source = c.entries[i].size_limit = c.entries[i].durable_index = c.entries[i].bytes =
                        c.entries[i].create_key = UINT64_MAX;
        assert_true(catalog_encode(&c, &file) == RQ_OK && file.size <= CATALOG_BYTES_MAX - ACCESS_BYTES_MAX);
        expect(TOO_MANY_DATABASES, UNDROP, c.entries[0].name);
        expect(NONE, DROP, name);
        expect(TOO_MANY_DATABASES, CREATE, "more");
        expect(NONE, PURGE, "");
        expect(NONE, CREATE, "more");
        expect(TOO_MANY_DATABASES, FORK, "again", .source = "more");
}

static void test_limits_of_0_6(void **state) {
        level = CATALOG_RULES_0_6;
        test_limits(state);
}

static void test_golden_samples(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = { .index = 9 };
        RQ_CLEANUP(catalog_done) database_catalog decoded = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        database_record inner;
        (void) state;
        assert_int_equal(apply_bytes(&c, golden("catalog-change-v1.bin")), ERROR_NONE);
        c.index = 19;
        expect(NONE, FORK, "test", .source = "shop");
        c.index = 29;
        expect(NONE, DROP, "shop", .key = 12);
        c.index = 40;
        c.term = 3;
        c.entries[0].durable_index = 25;
        c.entries[0].bytes = 8192;
        const rq_bytes file = golden("catalog-v1.bin");
        assert_true(catalog_encode(&c, &bytes) == RQ_OK && bytes.size == file.size);
        assert_memory_equal(bytes.data, file.data, file.size);
        assert_true(catalog_decode(file, &decoded) == RQ_OK && decoded.due_us == 3000 + DAY_US);
        bytes.size = 0;
        assert_true(catalog_encode(&decoded, &bytes) == RQ_OK && bytes.size == file.size);
        assert_memory_equal(bytes.data, file.data, file.size);
        for (size_t i = 0; i < file.size; i++) {
                bytes.data[i] ^= 2;
                assert_true(catalog_decode(rq_buf_bytes(&bytes), &decoded) < 0);
                bytes.data[i] ^= 2;
                assert_true(catalog_decode(rq_bytes_of(bytes.data, i), &decoded) < 0);
        }

        const rq_bytes record = golden("database-record-v1.bin");
        assert_int_equal(database_record_decode(record, &inner), RQ_OK);
        assert_true(inner.database == 0x1122334455667788 && inner.kind == RECORD_SQL && inner.body.size == 4);
        bytes.size = 0;
        assert_true(database_record_encode(&inner, &bytes) == RQ_OK && bytes.size == record.size);
        assert_memory_equal(bytes.data, record.data, record.size);
        bytes.data[15] = 1;
        assert_int_equal(database_record_decode(rq_buf_bytes(&bytes), &inner), RQ_EVERSION);
        assert_int_equal(database_record_decode(rq_bytes_of(record.data, 15), &inner), RQ_EPROTO);
}

static int use_rules_0_5(void **state) {
        (void) state;
        level = CATALOG_RULES_0_5;
        return 0;
}

static int use_rules_0_4(void **state) {
        (void) state;
        level = DATABASES_LEVEL;
        return 0;
}

static void reload(database_catalog *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        RQ_CLEANUP(catalog_done) database_catalog copy = {0};
        assert_true(catalog_copy(c, &copy) == RQ_OK && catalog_encode(&copy, &file) == RQ_OK);
        assert_true(file.size <= CATALOG_BYTES_MAX - ACCESS_BYTES_MAX);
        catalog_done(c);
        assert_int_equal(catalog_decode(rq_buf_bytes(&file), c), RQ_OK);
}

static void test_old_entries_keep_their_outcome(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        (void) state;
        for (int i = 0; i < 2; i++) {
                expect(NONE, CREATE, "a", .key = 1, .is_namespace = true);
                assert_true(c.count == 1 && !c.entries[0].is_namespace);
                expect(NONE, DROP, "a", .key = 2);
                expect(NONE, PURGE, "a", .key = 3);
                assert_int_equal(c.count + c.receipt_count, 0);
        }
}

static void test_receipts_outlive_a_purge(void **state) {
        static const Rq__CatalogChange__Operation job[] = {
                OP(FORK), OP(SET_LIMIT), OP(DROP), OP(UNDROP), OP(DROP), OP(PURGE),
        };
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        (void) state;
        for (int round = 0; round < 4; round++) { /* the name is new, free, live and dropped */
                for (size_t i = 0; i < sizeof job / sizeof job[0]; i++) {
                        const change ch = { .name = "a", .source = "default", .key = i < 4 ? 1 : 2 };
                        assert_int_equal(apply_change(&c, job[i], &ch), ERROR_NONE);
                        assert_true(outcome.repeated == (round > 0) && outcome.number == (job[i] != OP(PURGE)));
                }
                assert_int_equal(c.count, round >= 2);
                if (round == 1)
                        expect(NONE, CREATE, "a");
                if (round == 2)
                        expect(NONE, DROP, "a");
                reload(&c);
        }
        c.index = DAY_US / 100 + 4;
        expect(NONE, PURGE, "a", .key = 2);
        assert_true(outcome.repeated);
        expect(NONE, PURGE, "a", .key = 2);
        assert_true(c.count == 0 && c.receipt_count == 1);
}

static void test_only_a_completed_change_has_a_receipt(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        (void) state;
        expect(NO_DATABASE, DROP, "a", .key = 2);
        expect(NONE, CREATE, "a", .key = 1, .staged = true);
        expect(NONE, PURGE, "a");
        expect(NONE, CREATE, "a", .key = 1, .staged = true);
        expect(NONE, PUBLISH, "a", .key = 1, .number = 4);
        expect(NONE, DROP, "a", .key = 2);
        expect(NONE, PURGE, "a");
        expect(NONE, CREATE, "a", .key = 1, .staged = true);
        assert_true(outcome.repeated && outcome.number == 4 && c.count == 0);
}

static void test_receipts_are_bounded(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = { .index = UINT64_C(1) << 56 };
        (void) state;
        c.receipts = calloc(CATALOG_RECEIPTS_MAX, sizeof *c.receipts);
        assert_non_null(c.receipts);
        for (; c.receipt_count < CATALOG_RECEIPTS_MAX; c.receipt_count++)
                c.receipts[c.receipt_count] = (catalog_receipt) { c.receipt_count + 1, c.index, c.index * 100 };
        expect(NONE, CREATE, "a", .key = 1);
        reload(&c);
        assert_true(c.receipt_count == CATALOG_RECEIPTS_MAX && c.receipts[0].request == 2);
}

static void test_a_name_that_changes_hands(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        (void) state;
        expect(NONE, CREATE, "a", .is_namespace = true, .key = 1);
        expect(NONE, DROP, "a");
        expect(NONE, UNDROP, "a");
        assert_int_equal(c.entries[0].lost_name_index + c.entries[0].took_name_index, 0);
        expect(NONE, DROP, "a");
        expect(NONE, CREATE, "a");
        assert_int_equal(c.entries[1].took_name_index, 5);
        expect(NONE, DROP, "a", .key = 2);
        expect(NONE, PURGE, "a", .number = 5, .key = 3);
        expect(NONE, UNDROP, "a");
        expect(NONE, DROP, "a");
        expect(NONE, UNDROP, "a");
        reload(&c);
        assert_true(c.entries[0].is_namespace);
        assert_true(c.entries[0].lost_name_index == 5 && c.entries[0].took_name_index == 8);
        assert_int_equal(catalog_encode(&c, &bytes), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&bytes), golden("catalog-receipts-v1.bin")));
}

/* Applies a change at this date. from_us: it sets the clock, which was there. */
static void apply_at(database_catalog *c, uint64_t from_us, uint64_t clock_us, Rq__CatalogChange__Operation operation,
                     const char *name, uint64_t key) {
        uint8_t body[64];
        bool changed;
        Rq__CatalogChange m = RQ__CATALOG_CHANGE__INIT;
        const record_header header = { .kind = RECORD_CATALOG, .index = ++c->index, .term = 3, .clock_us = clock_us,
                                       .feature_level = CATALOG_RULES_0_6, .chunk_group = from_us };
        m.operation = operation;
        m.name = (char *) (uintptr_t) name;
        m.key = key;
        assert_int_equal(catalog_advance(c, &header, &changed), RQ_OK);
        assert_int_equal(catalog_apply(c, &header, rq_bytes_of(body, rq__catalog_change__pack(&m, body)), &outcome),
                         RQ_OK);
        assert_int_equal(outcome.error, ERROR_NONE);
        reload(c);
}

#define YEAR_US (365 * DAY_US)

static void test_a_jump_defers_expiry(void **state) {
        (void) state;
        for (int confirms = 0; confirms < 2; confirms++) {
                RQ_CLEANUP(catalog_done) database_catalog c = {0};
                apply_at(&c, 0, 100, OP(CREATE), "a", 0);
                apply_at(&c, 0, 200, OP(DROP), "a", 0);
                apply_at(&c, 0, 250, OP(CREATE), "b", 0);
                apply_at(&c, 0, 260, OP(SET_LIMIT), "b", 7);
                apply_at(&c, 300, YEAR_US + 300, OP(SET_CLOCK), "", 0);
                apply_at(&c, 0, YEAR_US + 400, OP(SET_LIMIT), "b", 7);
                assert_true(outcome.repeated && c.count == 2);
                if (confirms)
                        apply_at(&c, 0, YEAR_US + 500, OP(CONFIRM_CLOCK), "", 0);
                else
                        assert_false(expires(&c, YEAR_US + DAY_US + 199));
                assert_true(expires(&c, confirms ? YEAR_US + 501 : YEAR_US + DAY_US + 200) && c.count == 1);
        }
}

static void test_a_reset_keeps_the_order_and_the_periods_of_drops(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        (void) state;
        apply_at(&c, 0, 100, OP(CREATE), "a", 0);
        apply_at(&c, 0, 200, OP(DROP), "a", 0);
        apply_at(&c, 0, 300, OP(CREATE), "a", 0);
        apply_at(&c, 400, YEAR_US, OP(SET_CLOCK), "", 0);
        apply_at(&c, 0, YEAR_US + 100, OP(DROP), "a", 0);
        apply_at(&c, YEAR_US + 200, 150, OP(SET_CLOCK), "", 0);
        assert_true(c.clock.count == 0 && c.clock_reset_term == 3);
        assert_true(c.entries[0].expires_us == DAY_US + 150 && c.entries[1].expires_us == DAY_US + 150);
        apply_at(&c, 0, 160, OP(UNDROP), "a", 0);
        assert_int_equal(outcome.number, 3);
        apply_at(&c, 170, YEAR_US, OP(SET_CLOCK), "", 0);
        rq_buf_done(&c.events); /* catalog-purged-v1.bin is their sample */
        assert_int_equal(catalog_encode(&c, &bytes), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&bytes), golden("catalog-v3.bin")));
}

static bool is_concurrent(const database_catalog *c, uint64_t number) {
        const database_settings settings = catalog_settings(c, number);
        return settings_get(&settings, DB_SETTING_CONCURRENT) != 0;
}

static void test_switches(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        const uint32_t bit = setting_bit(DB_SETTING_CONCURRENT);
        (void) state;
        expect(NONE, CREATE, "old", .on = bit); /* as an older member applies them */
        expect(INVALID_REQUEST, SET_SWITCHES, "old", .on = bit);
        expect(INVALID_REQUEST, SET_SWITCHES, "default", .on = bit);
        assert_int_equal(c.switches_hash, 0);

        level = CATALOG_RULES_0_6;
        expect(NONE, CREATE, "new", .on = ~setting_bit(DB_SETTING_READ_ONLY));
        expect(NONE, SET_SWITCHES, "default", .on = bit);
        expect(NO_DATABASE, SET_SWITCHES, "old", .on = bit, .number = 4);
        const uint64_t hash = c.switches_hash;
        reload(&c);
        assert_true(is_concurrent(&c, 0) && !is_concurrent(&c, 1) && !is_concurrent(&c, 2) && is_concurrent(&c, 4));
        assert_true(c.switches_hash == hash && catalog_encode(&c, &bytes) == RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&bytes), golden("catalog-switches-v1.bin")));

        expect(NONE, DROP, "new");
        expect(NO_DATABASE, SET_SWITCHES, "new", .off = bit);
        assert_int_not_equal(c.switches_hash, hash);
        expect(NONE, UNDROP, "new");
        assert_int_equal(c.switches_hash, hash);
        expect(NONE, SET_SWITCHES, "new", .off = bit);
        expect(NONE, SET_SWITCHES, "default", .off = bit);
        assert_int_equal(c.switches_hash, 0);
}

static transaction_mode mode_of(const database_catalog *c, uint64_t number) {
        const database_settings settings = catalog_settings(c, number);
        return settings_transaction_mode(&settings);
}

static void test_transaction_modes_exclude_each_other(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        const uint32_t concurrent = setting_bit(DB_SETTING_CONCURRENT), immediate = setting_bit(DB_SETTING_IMMEDIATE);
        (void) state;
        level = CATALOG_RULES_0_6;
        expect(NONE, CREATE, "shop", .on = concurrent);
        expect(NONE, SET_SWITCHES, "shop", .on = immediate); /* as an older member applies it */
        assert_int_equal(mode_of(&c, 1), TRANSACTIONS_CONCURRENT);

        level = setting_table[DB_SETTING_IMMEDIATE].level;
        expect(NONE, SET_SWITCHES, "shop", .on = immediate);
        expect(NONE, SET_SWITCHES, "default", .on = immediate);
        expect(NONE, SET_SWITCHES, "default", .on = concurrent);
        expect(NONE, SET_SWITCHES, "default", .off = concurrent);
        reload(&c);
        assert_int_equal(mode_of(&c, 1), TRANSACTIONS_IMMEDIATE);
        assert_int_equal(mode_of(&c, DEFAULT_DATABASE), TRANSACTIONS_DEFERRED);
        assert_int_equal(catalog_encode(&c, &bytes), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&bytes), golden("catalog-immediate-v1.bin")));
}

static void test_purges_and_read_only_are_stored(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        (void) state;
        for (level = CATALOG_RULES_0_5; level <= CATALOG_RULES_0_6; level++) {
                assert_int_equal(c.purged_index, 0);
                expect(NONE, CREATE, "gone");
                expect(NONE, DROP, "gone");
                expect(NONE, PURGE, "gone");
        }
        level = CATALOG_RULES_0_6;
        expect(NONE, CREATE, "unpaid", .on = setting_bit(DB_SETTING_READ_ONLY));
        expect(NONE, PURGE, "");
        reload(&c);
        assert_int_equal(c.purged_index, 6);
        assert_true(catalog_has_switch(&c, 7, DB_SETTING_READ_ONLY));
        assert_false(catalog_has_switch(&c, DEFAULT_DATABASE, DB_SETTING_READ_ONLY));
        assert_int_equal(catalog_encode(&c, &bytes), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&bytes), golden("catalog-purged-v1.bin")));

        uint8_t head[LOAD_CHUNK_HEADER_BYTES];
        load_chunk chunk;
        rq_bytes data;
        const rq_bytes sample = golden("load-chunk-read-only-v1.bin");
        assert_true(load_chunk_decode(sample, &chunk, &data) == RQ_OK && chunk.ignores_read_only && data.size == 4);
        load_chunk_encode(head, &chunk);
        assert_memory_equal(head, sample.data, sizeof head);
}

static void jump_to(database_catalog *c, uint64_t index) {
        const record_header header = { .kind = RECORD_CATALOG, .index = index, .skipped = index - c->index - 1,
                                       .clock_us = 100, .feature_level = INDEX_JUMP_LEVEL };
        bool changed;
        assert_int_equal(catalog_advance(c, &header, &changed), RQ_OK);
        assert_int_equal(catalog_apply(c, &header, index_jump_body(), &outcome), RQ_OK);
        assert_int_equal(outcome.error, ERROR_NONE);
        c->index = index;
}

static void test_index_gaps_are_stored(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = { .index = 42 };
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        (void) state;
        level = INDEX_JUMP_LEVEL;
        assert_int_equal(apply_bytes(&c, index_jump_body()), ERROR_UPGRADE_PENDING); /* the leader skipped nothing */
        jump_to(&c, UINT64_C(1) << 47);
        jump_to(&c, UINT64_C(1) << 48);
        reload(&c);
        assert_int_equal(c.gaps.count, 2);
        assert_true(c.gaps.v[0].before == 43 && c.gaps.v[0].after == UINT64_C(1) << 47);
        assert_true(c.gaps.v[1].before == UINT64_C(1) << 47 && c.gaps.v[1].after == UINT64_C(1) << 48);
        assert_int_equal(catalog_encode(&c, &bytes), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&bytes), golden("catalog-gaps-v1.bin")));

        for (int i = 0; i < 2 * INDEX_GAPS_MAX; i++)
                jump_to(&c, c.index + 1000);
        reload(&c);
        assert_true(c.gaps.count == INDEX_GAPS_MAX && index_gaps_find(&c.gaps, 44) != NULL);
}

#define with_rules_0_5(test) cmocka_unit_test_setup_teardown(test, use_rules_0_5, use_rules_0_4)

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_names),
                cmocka_unit_test(test_a_repeated_change_does_nothing),
                cmocka_unit_test(test_dropped_and_staged_databases_expire),
                cmocka_unit_test(test_limits),
                with_rules_0_5(test_limits_of_0_6),
                cmocka_unit_test(test_golden_samples),
                cmocka_unit_test(test_old_entries_keep_their_outcome),
                with_rules_0_5(test_receipts_outlive_a_purge),
                with_rules_0_5(test_only_a_completed_change_has_a_receipt),
                with_rules_0_5(test_purges_and_read_only_are_stored),
                with_rules_0_5(test_receipts_are_bounded),
                with_rules_0_5(test_a_name_that_changes_hands),
                with_rules_0_5(test_switches),
                with_rules_0_5(test_transaction_modes_exclude_each_other),
                with_rules_0_5(test_index_gaps_are_stored),
                cmocka_unit_test(test_a_jump_defers_expiry),
                cmocka_unit_test(test_a_reset_keeps_the_order_and_the_periods_of_drops),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

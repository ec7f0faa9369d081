/* What an entry asks of the members' builds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#include "admission/features.h"
#include "base/cleanup.h"
#include "catalog.h"
#include "database_record.h"
#include "load_chunk.h"
#include "peer/peer_versions.h"
#include "log_entry.pb-c.h"
#include "record.h"

static void arena_freep(rq_arena **arena) { *arena = rq_arena_free(*arena); }

static uint32_t feature_level_needed(uint8_t kind, rq_bytes body, rq_arena *arena) {
        return feature_needed(kind, body, arena).level;
}

static uint32_t needed_by(const char *first, const char *second, bool grouped) {
        RQ_CLEANUP(arena_freep) rq_arena *arena = rq_arena_new();
        uint8_t packed[1024];
        const char *texts[] = { first, second };
        Rq__Statement statements[2], *list[2];
        Rq__SqlGroup group = RQ__SQL_GROUP__INIT, *groups[] = { &group };
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        for (size_t i = 0; i < 2; i++) {
                rq__statement__init(&statements[i]);
                statements[i].sql = (ProtobufCBinaryData) { .data = (uint8_t *) (uintptr_t) texts[i],
                                                           .len = strlen(texts[i]) };
                list[i] = &statements[i];
        }
        entry.n_statements = 2;
        entry.statements = list;
        entry.n_groups = grouped ? 1 : 0;
        entry.groups = groups;
        assert_non_null(arena);
        assert_true(rq__sql_entry__get_packed_size(&entry) <= sizeof packed);
        size_t size = rq__sql_entry__pack(&entry, packed);
        return feature_level_needed(RECORD_SQL, rq_bytes_of(packed, size), arena);
}

static void sql_is_as_old_as_the_format(void **state) {
        (void) state;
        assert_int_equal(needed_by("INSERT INTO t VALUES(1)", "SELECT * FROM beginnings", false), 1);
        assert_int_equal(needed_by("UPDATE t SET begin_ = 1, \"savepoints\" = 2", "", false), 1);
        assert_int_equal(needed_by("DELETE FROM t", "SELECT xbegin FROM t", false), 1);
}

static void groups_and_transactions_are_newer(void **state) {
        (void) state;
        assert_int_equal(needed_by("INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(2)", true), 2);
        assert_int_equal(needed_by("SELECT 1", "begin", false), 2);
        assert_int_equal(needed_by("BEGIN IMMEDIATE; INSERT INTO t VALUES(1); COMMIT", "SELECT 1", false), 2);
        assert_int_equal(needed_by("/**/savepoint s", "SELECT 1", false), 2);
        assert_int_equal(needed_by("SELECT 1;BEGIN;", "SELECT 1", false), 2);
}

static void steps_and_keys_are_newest(void **state) {
        RQ_CLEANUP(arena_freep) rq_arena *arena = rq_arena_new();
        Rq__IdempotencyKey key = RQ__IDEMPOTENCY_KEY__INIT;
        Rq__TransactionStep step = RQ__TRANSACTION_STEP__INIT, *steps[] = { &step };
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        uint8_t packed[64];
        (void) state;
        entry.n_steps = 1;
        entry.steps = steps;
        size_t size = rq__sql_entry__pack(&entry, packed);
        assert_int_equal(feature_level_needed(RECORD_SQL, rq_bytes_of(packed, size), arena), 3);
        entry.n_steps = 0;
        entry.idempotency = &key;
        size = rq__sql_entry__pack(&entry, packed);
        assert_int_equal(feature_level_needed(RECORD_SQL, rq_bytes_of(packed, size), arena), 3);
        Rq__SqlGroup group = RQ__SQL_GROUP__INIT, *groups[] = { &group };
        entry.idempotency = NULL;
        entry.n_groups = 1;
        entry.groups = groups;
        group.key = (ProtobufCBinaryData) { .data = (uint8_t[]) { 'k' }, .len = 1 };
        size = rq__sql_entry__pack(&entry, packed);
        assert_int_equal(feature_level_needed(RECORD_SQL, rq_bytes_of(packed, size), arena), 3);
        Rq__Session session = RQ__SESSION__INIT;
        entry.n_groups = 0;
        entry.session = &session;
        size = rq__sql_entry__pack(&entry, packed);
        assert_int_equal(feature_level_needed(RECORD_SQL, rq_bytes_of(packed, size), arena), 4);
        uint8_t chunk[LOAD_CHUNK_HEADER_BYTES + 1] = {0};
        load_chunk_encode(chunk, &(load_chunk) { .group = 1, .key = rq_bytes_text("k") });
        assert_int_equal(feature_level_needed(RECORD_LOAD_CHUNK, rq_bytes_of(chunk, sizeof chunk), arena), 3);
}

static void sql_of_libsql_is_newest(void **state) {
        (void) state;
        assert_int_equal(needed_by("INSERT INTO t VALUES(vector32('[1]'))", "", false), 4);
        assert_int_equal(needed_by("", "SELECT Vector_Extract (v) FROM t", false), 4);
        assert_int_equal(needed_by("CREATE INDEX i ON t(libsql_vector_idx(v))", "", false), 4);
        assert_int_equal(needed_by("ALTER TABLE t ALTER COLUMN c TO c TEXT", "", false), 4);
        assert_int_equal(needed_by("ALTER TABLE t ALTER COLUMN c SET NOT NULL", "ALTER TABLE t RENAME COLUMN a TO b",
                                   false), 1);
        assert_int_equal(needed_by("INSERT INTO t(vector) SELECT vector FROM vectors", "SELECT a_vector(1)", false), 1);
}

static void loads_are_newer(void **state) {
        RQ_CLEANUP(arena_freep) rq_arena *arena = rq_arena_new();
        (void) state;
        assert_int_equal(feature_level_needed(RECORD_LOAD_CHUNK, (rq_bytes) {0}, arena), 2);
        assert_int_equal(feature_level_needed(RECORD_ABORT_GROUP, (rq_bytes) {0}, arena), 2);
        assert_int_equal(feature_level_needed(RECORD_BARRIER, (rq_bytes) {0}, arena), 1);
        /* Rubbish is the store's to judge. */
        assert_int_equal(feature_level_needed(RECORD_SQL, rq_bytes_text("\xff\xff\xff"), arena), 1);
}

static uint32_t needed_by_message(uint8_t kind, uint64_t database, const ProtobufCMessage *message) {
        RQ_CLEANUP(arena_freep) rq_arena *arena = rq_arena_new();
        RQ_CLEANUP(rq_buf_done) rq_buf wrapped = {0};
        uint8_t packed[64];
        const database_record inner = { database, kind, rq_bytes_of(packed, protobuf_c_message_pack(message, packed)) };
        if (database == DEFAULT_DATABASE)
                return feature_level_needed(kind, inner.body, arena);
        assert_int_equal(database_record_encode(&inner, &wrapped), RQ_OK);
        return feature_level_needed(RECORD_DATABASE, rq_buf_bytes(&wrapped), arena);
}

static void access_control_needs_level_6(void **state) {
        RQ_CLEANUP(arena_freep) rq_arena *arena = rq_arena_new();
        uint8_t byte = 1, chunk[LOAD_CHUNK_HEADER_BYTES + 5];
        const ProtobufCBinaryData some = { 1, &byte };
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        Rq__SqlGroup plain = RQ__SQL_GROUP__INIT, restricted = plain, *groups[] = { &plain, &restricted };
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT, by_user = change, restore = change;
        Rq__AccessChange access = RQ__ACCESS_CHANGE__INIT;
        (void) state;
        restricted.principal = by_user.principal = restore.later = some;
        entry.groups = groups;
        entry.n_groups = 1;
        assert_int_equal(needed_by_message(RECORD_SQL, 7, &entry.base), 5);
        entry.n_groups = 2;
        assert_int_equal(needed_by_message(RECORD_SQL, 7, &entry.base), 6);
        entry.n_groups = 0;
        entry.principal = some;
        assert_int_equal(needed_by_message(RECORD_SQL, 0, &entry.base), 6);

        assert_int_equal(needed_by_message(RECORD_CATALOG, 0, &change.base), 5);
        change.access = &access;
        assert_int_equal(needed_by_message(RECORD_CATALOG, 0, &change.base), 6);
        assert_int_equal(needed_by_message(RECORD_CATALOG, 0, &by_user.base), 6);
        assert_int_equal(needed_by_message(RECORD_CATALOG, 0, &restore.base), 6);

        load_chunk_encode(chunk, &(load_chunk) { .group = 1, .principal = rq_bytes_of(&byte, 1) });
        assert_int_equal(feature_level_needed(RECORD_LOAD_CHUNK, rq_bytes_of(chunk, sizeof chunk), arena), 6);
}

static void the_clock_needs_level_7(void **state) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        (void) state;
        change.operation = RQ__CATALOG_CHANGE__OPERATION__SET_CLOCK;
        assert_int_equal(needed_by_message(RECORD_CATALOG, 0, &change.base), 7);
        change.operation = RQ__CATALOG_CHANGE__OPERATION__CONFIRM_CLOCK;
        change.principal = (ProtobufCBinaryData) { 1, (uint8_t[]) { 1 } };
        assert_int_equal(needed_by_message(RECORD_CATALOG, 0, &change.base), 7);
}

static void a_concurrent_database_needs_level_7(void **state) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        (void) state;
        change.operation = RQ__CATALOG_CHANGE__OPERATION__CREATE;
        change.switches_on = setting_bit(DB_SETTING_CONCURRENT);
        assert_int_equal(needed_by_message(RECORD_CATALOG, 0, &change.base), 7);
        change.operation = RQ__CATALOG_CHANGE__OPERATION__SET_SWITCHES;
        change.switches_off = change.switches_on;
        change.switches_on = 0;
        assert_int_equal(needed_by_message(RECORD_CATALOG, 0, &change.base), 7);
}

static void an_unknown_kind_needs_more_than_any_member_has(void **state) {
        const Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        (void) state;
        assert_true(needed_by_message(200, 0, &entry.base) > RECORD_FEATURE_LEVEL);
        assert_int_equal(needed_by_message(RECORD_CONTROL, 0, &entry.base), LEAVE_OUT_LEVEL);
}

static void a_refusal_names_the_feature_of_the_entry(void **state) {
        RQ_CLEANUP(arena_freep) rq_arena *arena = rq_arena_new();
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        uint8_t packed[16];
        (void) state;
        entry.foreign_keys = RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_ON;
        const feature needed = feature_needed(RECORD_SQL, rq_bytes_of(packed, rq__sql_entry__pack(&entry, packed)),
                                              arena);
        assert_int_equal(needed.level, 5);
        assert_string_equal(needed.what, "foreign keys can be switched");
}

/* HELLO says no less than what this build puts into the log. */
static void this_build_says_what_it_writes(void **state) {
        (void) state;
        assert_true((int) PEER_FEATURE_LEVEL >= (int) RECORD_FEATURE_LEVEL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_clock_needs_level_7), cmocka_unit_test(a_refusal_names_the_feature_of_the_entry),
                cmocka_unit_test(a_concurrent_database_needs_level_7),
                cmocka_unit_test(an_unknown_kind_needs_more_than_any_member_has),
                cmocka_unit_test(sql_is_as_old_as_the_format), cmocka_unit_test(groups_and_transactions_are_newer),
                cmocka_unit_test(steps_and_keys_are_newest), cmocka_unit_test(sql_of_libsql_is_newest),
                cmocka_unit_test(loads_are_newer), cmocka_unit_test(this_build_says_what_it_writes),
                cmocka_unit_test(access_control_needs_level_6),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

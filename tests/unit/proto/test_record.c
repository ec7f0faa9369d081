/* proto: the record header and the arena. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "arena.h"
#include "base/checksum.h"
#include "index_jump.h"
#include "load_chunk.h"
#include "log_entry.pb-c.h"
#include "record.h"
#include "session_notes.h"

static const char body_text[] = "entry";

static void sample(uint8_t out[static RECORD_HEADER_BYTES + sizeof body_text - 1], record_header *header) {
        *header = (record_header) {
                .kind = RECORD_SQL, .flags = RECORD_CRITICAL, .feature_level = 1, .index = 42, .term = 7,
                .clock_us = 1767225600000000u, .seed = 0x0123456789abcdefu, .step_budget = 2000000000u,
                .chunk_group = 3, .chunk_number = 4, .chunk_last = true, .chunk_hash = 5,
        };
        for (uint8_t i = 0; i < RQ_UUID_BYTES; i++)
                header->database_id.bytes[i] = (uint8_t) (0xa0 + i);
        record_header_encode(out, header, rq_bytes_text(body_text));
        memcpy(out + RECORD_HEADER_BYTES, body_text, sizeof body_text - 1);
}

static void test_record_goes_there_and_back(void **state) {
        (void) state;
        uint8_t bytes[RECORD_HEADER_BYTES + sizeof body_text - 1];
        record_header in, out;
        rq_bytes body;
        sample(bytes, &in);
        assert_int_equal(record_decode(rq_bytes_of(bytes, sizeof bytes), &out, &body), RQ_OK);
        assert_true(rq_bytes_equal(body, rq_bytes_text(body_text)));
        assert_true(out.index == in.index && out.term == in.term && out.clock_us == in.clock_us && out.seed == in.seed);
        assert_true(out.step_budget == in.step_budget && out.kind == in.kind && out.flags == in.flags);
        assert_true(out.chunk_group == 3 && out.chunk_number == 4 && out.chunk_last && out.chunk_hash == 5);
        assert_true(rq_uuid_equal(&out.database_id, &in.database_id));
}

static void test_every_flipped_bit_and_every_cut_is_seen(void **state) {
        (void) state;
        uint8_t bytes[RECORD_HEADER_BYTES + sizeof body_text - 1];
        record_header header;
        rq_bytes body;
        sample(bytes, &header);
        for (size_t i = 0; i < sizeof bytes * 8; i++) {
                bytes[i / 8] ^= (uint8_t) (1 << i % 8);
                assert_true(record_decode(rq_bytes_of(bytes, sizeof bytes), &header, &body) < 0);
                bytes[i / 8] ^= (uint8_t) (1 << i % 8);
        }
        for (size_t size = 0; size < sizeof bytes; size++)
                assert_int_equal(record_decode(rq_bytes_of(bytes, size), &header, &body), RQ_EAGAIN);
}

static void test_unknown_flags_are_a_newer_version(void **state) {
        (void) state;
        static const size_t places[] = { 11, 84, 85, 86, 87 };
        uint8_t bytes[RECORD_HEADER_BYTES + sizeof body_text - 1];
        record_header header;
        for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
                for (int bit = places[i] == 11 ? 4 : places[i] == 84; bit < 8; bit++) {
                        sample(bytes, &header);
                        bytes[places[i]] |= (uint8_t) (1 << bit);
                        rq_put_u32(bytes + 100, rq_crc32c(0, bytes, 100));
                        assert_int_equal(record_header_decode(bytes, &header), RQ_EVERSION);
                }
}

/* A kind that existed at level 1 stays readable for a build of level 1. A control record means something since level
 * 3. */
static void test_kinds_have_the_level_that_brought_them(void **state) {
        static const uint32_t levels[UINT8_MAX + 1] = {
                [RECORD_NOOP] = 1, [RECORD_SQL] = 1, [RECORD_BARRIER] = 1, [RECORD_LOAD_CHUNK] = 1,
                [RECORD_ABORT_GROUP] = 1, [RECORD_CONTROL] = 3, [RECORD_SESSION] = 1, [RECORD_DIGEST] = 1,
                [RECORD_CONFIGURATION] = 1, [RECORD_CHANGES] = 1, [RECORD_SEALED] = 4, [RECORD_CATALOG] = 5,
                [RECORD_DATABASE] = 5,
        };
        (void) state;
        for (int kind = 0; kind <= UINT8_MAX; kind++)
                assert_int_equal(record_kind_level((record_kind) kind), levels[kind] != 0 ? levels[kind] : UINT32_MAX);
}

/* The frozen encoding: written once by version 1, must decode for ever. */
static void expect_sample(const char *path, uint32_t level) {
        uint8_t golden[256], now[RECORD_HEADER_BYTES + sizeof body_text - 1];
        FILE *f = fopen(path, "rb");
        assert_non_null(f);
        size_t n = fread(golden, 1, sizeof golden, f);
        (void) fclose(f);
        record_header header;
        sample(now, &header);
        header.feature_level = level;
        record_header_encode(now, &header, rq_bytes_text(body_text));
        assert_int_equal(n, sizeof now);
        assert_memory_equal(golden, now, n);
}

static void test_golden_records_decode(void **state) {
        (void) state;
        expect_sample(RQ_GOLDEN_DIR "/record-v1.bin", 1);
        expect_sample(RQ_GOLDEN_DIR "/record-level-3.bin", SQL_RULES_0_2);
}

static void test_golden_jump_decodes(void **state) {
        uint8_t golden[256], now[RECORD_HEADER_BYTES];
        record_header header;
        rq_bytes body;
        (void) state;
        FILE *f = fopen(RQ_GOLDEN_DIR "/record-jump-v1.bin", "rb");
        assert_non_null(f);
        const size_t n = fread(golden, 1, sizeof golden, f);
        (void) fclose(f);
        assert_int_equal(record_decode(rq_bytes_of(golden, n), &header, &body), RQ_OK);
        assert_true(header.index == UINT64_C(1) << 47 && header.step_budget == 0 && header.flags == RECORD_CRITICAL);
        assert_true(record_previous_index(&header) == 42 && record_peek_previous_index(golden) == 42);
        assert_true(index_jump_is_asked(header.kind, body) && rq_bytes_equal(body, index_jump_body()));
        record_header_encode(now, &header, body);
        assert_memory_equal(now, golden, sizeof now);

        const uint64_t impossible[] = { 0, header.index, UINT64_MAX };
        for (size_t i = 0; i < sizeof impossible / sizeof impossible[0]; i++) {
                rq_put_u64(now + 48, impossible[i]);
                rq_put_u32(now + 100, rq_crc32c(0, now, 100));
                assert_int_equal(record_header_decode(now, &header), RQ_ECORRUPT);
        }
}

static void test_golden_sql_entry_decodes(void **state) {
        (void) state;
        uint8_t golden[256];
        FILE *f = fopen(RQ_GOLDEN_DIR "/sql-entry-v1.bin", "rb");
        assert_non_null(f);
        size_t n = fread(golden, 1, sizeof golden, f);
        (void) fclose(f);
        rq_arena *arena = rq_arena_new();
        assert_non_null(arena);
        Rq__SqlEntry *e = rq__sql_entry__unpack(rq_arena_allocator(arena), n, golden);
        assert_non_null(e);
        assert_int_equal(e->n_statements, 1);
        assert_int_equal(e->statements[0]->n_parameters, 5);
        assert_true(e->transaction);
        assert_true(e->origin->request_id == 77);
        Rq__Parameter **p = e->statements[0]->parameters;
        assert_true(p[0]->value->integer == -5);
        assert_true(p[1]->value->real == 2.5);
        assert_int_equal(p[2]->value->kind_case, RQ__VALUE__KIND_TEXT);
        assert_int_equal(p[3]->value->kind_case, RQ__VALUE__KIND_BLOB);
        assert_int_equal(p[4]->value->kind_case, RQ__VALUE__KIND_NULL);
        assert_memory_equal(p[4]->name.data, "n", 1);
        (void) rq_arena_free(arena);
}

static rq_bytes read_sample(const char *path, uint8_t golden[static 256]) {
        FILE *f = fopen(path, "rb");
        assert_non_null(f);
        const size_t n = fread(golden, 1, 256, f);
        (void) fclose(f);
        return rq_bytes_of(golden, n);
}

static void test_golden_samples_of_level_9_decode(void **state) {
        uint8_t golden[256];
        record_header header;
        load_chunk chunk;
        rq_bytes body;
        (void) state;
        const rq_bytes first = read_sample(RQ_GOLDEN_DIR "/record-keys-v1.bin", golden);
        assert_int_equal(record_decode(first, &header, &body), RQ_OK);
        assert_int_equal(header.flags & RECORD_KEYS_MASK, RECORD_KEYS_BY_DEFAULT);
        const rq_bytes sample = read_sample(RQ_GOLDEN_DIR "/load-chunk-as-is-v1.bin", golden);
        assert_true(load_chunk_decode(sample, &chunk, &body) == RQ_OK && chunk.as_is);
        body = read_sample(RQ_GOLDEN_DIR "/sql-entry-atomic-v1.bin", golden);
        Rq__SqlEntry *e = rq__sql_entry__unpack(NULL, body.size, body.data);
        assert_true(e != NULL && e->atomic && e->n_groups == 1 && e->groups[0]->atomic);
        rq__sql_entry__free_unpacked(e, NULL);
}

/* The session comes first, and its notes are as they were written. */
static void test_golden_sessions_decode(void **state) {
        (void) state;
        uint8_t golden[256];
        char text[SESSION_NOTES_BYTES];
        session_notes notes;
        FILE *f = fopen(RQ_GOLDEN_DIR "/sql-entry-session-v1.bin", "rb");
        assert_non_null(f);
        const size_t n = fread(golden, 1, sizeof golden, f);
        (void) fclose(f);
        rq_arena *arena = rq_arena_new();
        assert_non_null(arena);
        const Rq__SqlEntry *e = rq__sql_entry__unpack(rq_arena_allocator(arena), n, golden);
        assert_non_null(e);
        assert_int_equal(e->n_statements, 1);
        assert_true(session_is_of(rq_bytes_of(golden, n)));
        const rq_bytes found = rq_bytes_of(e->session->notes.data, e->session->notes.len);
        assert_true(session_notes_read(found, &notes));
        assert_true(notes.epoch == 31 && notes.index == 42 && notes.last_insert_id == -5 && notes.changes == 1 &&
                    notes.total_changes == 7 && notes.said == 0x22 && notes.on == 0x20 && notes.unknown == 0);
        session_notes_write(&notes, text);
        assert_true(rq_bytes_equal(found, rq_bytes_text(text)));
        (void) rq_arena_free(arena);
}

static void test_what_are_no_notes(void **state) {
        static const char *const texts[] = {
                "", "-", "1-1-1-1-1-1-1-0", "-1-1-1-1-1-1-1", "-1-1-1-1-1-1-1-0-", "-1-1-1-1-1-1-1-8",
                "-1-1-1-1-1-1--0", "-1-1-1-1-1-1-g-0", "-1-1-1-1-1-10000-1-0", "-11111111111111111-1-1-1-1-1-1-0",
                "-1-1-1-1-1-1-1-0-1-1",
        };
        session_notes notes;
        (void) state;
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
                if (session_notes_read(rq_bytes_text(texts[i]), &notes))
                        fail_msg("%s", texts[i]);
        const session_notes most = { UINT64_MAX, UINT64_MAX, -1, -1, INT64_C(1) << 62, UINT16_MAX, UINT16_MAX,
                                     SESSION_GUARD_MAX, SESSION_LOST_ALL, UINT64_MAX, 0 };
        char text[SESSION_NOTES_BYTES];
        session_notes_write(&most, text);
        assert_true(session_notes_read(rq_bytes_text(text), &notes));
        assert_true(notes.unknown == SESSION_LOST_ALL && notes.changes == -1 && notes.temporary == UINT64_MAX);
        assert_true(session_has_temporary(rq_bytes_text(text)));
        assert_true(session_notes_read(rq_bytes_text("-1-1-1-1-1-1-1-0"), &notes) && notes.temporary == 0);
}

static void test_arena_survives_large_and_many(void **state) {
        (void) state;
        rq_arena *arena = rq_arena_new();
        assert_non_null(arena);
        for (int round = 0; round < 3; round++) {
                for (size_t i = 1; i < 2000; i++) {
                        uint8_t *p = rq_arena_alloc(arena, i);
                        assert_non_null(p);
                        assert_int_equal((uintptr_t) p % 16, 0);
                        memset(p, 0x5a, i);
                }
                assert_non_null(rq_arena_alloc(arena, 10 * 1024 * 1024));
                rq_arena_reset(arena);
        }
        assert_null(rq_arena_alloc(arena, SIZE_MAX));
        (void) rq_arena_free(arena);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_record_goes_there_and_back),
                cmocka_unit_test(test_every_flipped_bit_and_every_cut_is_seen),
                cmocka_unit_test(test_unknown_flags_are_a_newer_version),
                cmocka_unit_test(test_kinds_have_the_level_that_brought_them),
                cmocka_unit_test(test_golden_records_decode),
                cmocka_unit_test(test_golden_jump_decodes),
                cmocka_unit_test(test_golden_samples_of_level_9_decode),
                cmocka_unit_test(test_golden_sql_entry_decodes),
                cmocka_unit_test(test_golden_sessions_decode),
                cmocka_unit_test(test_what_are_no_notes),
                cmocka_unit_test(test_arena_survives_large_and_many),
        };
        return cmocka_run_group_tests_name("record", tests, NULL, NULL);
}

/* Segments of the log and headers of base copies, as bytes: there and back, truncated, damaged, foreign. And the names
 * of both. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/checksum.h"
#include "chain/base_file.h"
#include "chain/chain_names.h"
#include "chain/segment_file.h"
#include "record.h"

enum { FIRST = 42, COUNT = 5 };

static const rq_uuid cluster = { .bytes = "cluster id 0123" }, database = { .bytes = "database id 012" };

static void append_record(rq_buf *to, uint64_t index, uint64_t term, const rq_uuid *id, const char *text) {
        record_header header = { .kind = RECORD_SQL, .feature_level = 1, .index = index, .term = term,
                                 .clock_us = 1767225600000000u + index, .database_id = *id };
        uint8_t head[RECORD_HEADER_BYTES];
        record_header_encode(head, &header, rq_bytes_text(text));
        assert_int_equal(rq_buf_append(to, head, sizeof head), RQ_OK);
        assert_int_equal(rq_buf_append_text(to, text), RQ_OK);
}

static void append_records(rq_buf *to) {
        for (uint64_t i = 0; i < COUNT; i++)
                append_record(to, FIRST + i, 7 + i / 3, &database, "some words that are the same in each of them");
}

static void sample(rq_buf *records, segment_facts *facts, rq_buf *file) {
        append_records(records);
        *facts = (segment_facts) { .cluster_id = cluster, .previous_term = 6 };
        assert_int_equal(segment_file_encode(rq_buf_bytes(records), facts, file), RQ_OK);
}

static void test_there_and_back(void **state) {
        rq_buf records = {0}, file = {0}, out = {0};
        segment_facts facts, found;
        const char *problem;
        (void) state;
        sample(&records, &facts, &file);
        assert_int_equal(segment_file_decode(rq_buf_bytes(&file), &found, &out, &problem), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&records), rq_buf_bytes(&out)));
        assert_int_equal(found.first_index, FIRST);
        assert_int_equal(found.last_index, FIRST + COUNT - 1);
        assert_int_equal(found.previous_term, 6);
        assert_int_equal(found.last_term, 8);
        assert_int_equal(found.last_clock_us, 1767225600000000u + FIRST + COUNT - 1);
        assert_true(rq_uuid_equal(&found.cluster_id, &cluster) && rq_uuid_equal(&found.database_id, &database));
        rq_buf_done(&records);
        rq_buf_done(&file);
        rq_buf_done(&out);
}

static void append_jump(rq_buf *to, uint64_t previous, uint64_t index) {
        record_header header = { .kind = RECORD_CATALOG, .feature_level = INDEX_JUMP_LEVEL, .index = index, .term = 7,
                                 .skipped = index - previous - 1, .database_id = database };
        uint8_t head[RECORD_HEADER_BYTES];
        record_header_encode(head, &header, (rq_bytes) {0});
        assert_int_equal(rq_buf_append(to, head, sizeof head), RQ_OK);
}

/* The range of a segment includes the skipped indexes, so that the ranges of a chain have no holes. */
static void test_jumps(void **state) {
        const uint64_t far = UINT64_C(1) << 47;
        rq_buf records = {0}, file = {0}, out = {0};
        segment_facts facts = { .cluster_id = cluster, .previous_term = 6 }, found;
        const char *problem;
        (void) state;
        append_jump(&records, FIRST - 1, far);
        append_record(&records, far + 1, 7, &database, "between");
        append_jump(&records, far + 1, 2 * far);
        assert_int_equal(segment_file_encode(rq_buf_bytes(&records), &facts, &file), RQ_OK);
        assert_int_equal(segment_file_decode(rq_buf_bytes(&file), &found, &out, &problem), RQ_OK);
        assert_true(found.first_index == FIRST && found.last_index == 2 * far);
        assert_true(rq_bytes_equal(rq_buf_bytes(&records), rq_buf_bytes(&out)));
        append_jump(&records, 2 * far + 1, 3 * far);
        assert_int_equal(segment_file_encode(rq_buf_bytes(&records), &facts, &file), RQ_EINVAL);
        rq_buf_done(&records);
        rq_buf_done(&file);
        rq_buf_done(&out);
}

static void test_each_cut_and_each_flipped_bit_is_seen(void **state) {
        rq_buf records = {0}, file = {0}, out = {0};
        segment_facts facts, found;
        (void) state;
        sample(&records, &facts, &file);
        for (size_t size = 0; size < file.size; size++) {
                const char *problem = NULL;
                const rq_bytes cut = rq_bytes_of(file.data, size);
                assert_int_equal(segment_file_decode(cut, &found, &out, &problem), RQ_ECORRUPT);
                assert_non_null(problem);
        }
        for (size_t i = 0; i < file.size * 8; i++) {
                const char *problem = NULL;
                file.data[i / 8] ^= (uint8_t) (1 << i % 8);
                assert_true(segment_file_decode(rq_buf_bytes(&file), &found, &out, &problem) < 0);
                assert_non_null(problem);
                file.data[i / 8] ^= (uint8_t) (1 << i % 8);
        }
        assert_int_equal(rq_buf_append(&file, "x", 1), RQ_OK);
        const char *problem = NULL;
        assert_int_equal(segment_file_decode(rq_buf_bytes(&file), &found, &out, &problem), RQ_ECORRUPT);
        assert_int_equal(out.size, 0);
        rq_buf_done(&records);
        rq_buf_done(&file);
}

static void test_a_newer_version_is_no_damage(void **state) {
        rq_buf records = {0}, file = {0}, out = {0};
        segment_facts facts, found;
        const char *problem = NULL;
        (void) state;
        sample(&records, &facts, &file);
        rq_put_u16(file.data + 4, SHIPPED_VERSION + 1);
        rq_put_u32(file.data + 100, rq_crc32c(0, file.data, 100));
        assert_int_equal(segment_file_decode(rq_buf_bytes(&file), &found, &out, &problem), RQ_EVERSION);
        rq_buf_done(&records);
        rq_buf_done(&file);
}

/* The header is right by itself, and says something else than the records do. */
static void test_records_must_be_the_announced_ones(void **state) {
        static const size_t places[] = { 8 + 16, 40, 48, 64, 72, 80 };
        rq_buf records = {0}, file = {0}, out = {0};
        segment_facts facts, found;
        (void) state;
        sample(&records, &facts, &file);
        for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
                const char *problem = NULL;
                file.data[places[i]] ^= 1;
                rq_put_u32(file.data + 100, rq_crc32c(0, file.data, 100));
                assert_int_equal(segment_file_decode(rq_buf_bytes(&file), &found, &out, &problem), RQ_ECORRUPT);
                file.data[places[i]] ^= 1;
        }
        rq_buf_done(&records);
        rq_buf_done(&file);
}

static void expect_refused(rq_buf *records) {
        rq_buf file = {0};
        segment_facts facts = { .cluster_id = cluster, .previous_term = 6 };
        assert_int_equal(segment_file_encode(rq_buf_bytes(records), &facts, &file), RQ_EINVAL);
        assert_int_equal(file.size, 0);
        rq_buf_done(records);
        rq_buf_done(&file);
}

static void test_records_that_dont_follow_are_refused(void **state) {
        rq_buf records = {0};
        (void) state;
        expect_refused(&records);
        append_record(&records, 1, 7, &database, "a");
        append_record(&records, 3, 7, &database, "a hole");
        expect_refused(&records);
        append_record(&records, 1, 7, &database, "a");
        append_record(&records, 2, 6, &database, "an older term");
        expect_refused(&records);
        append_record(&records, 1, 5, &database, "older than the one before all");
        expect_refused(&records);
        append_record(&records, 1, 7, &database, "a");
        append_record(&records, 2, 7, &cluster, "another database");
        expect_refused(&records);
        append_record(&records, 1, 7, &database, "truncated");
        records.size--;
        expect_refused(&records);
}

static void base_sample(uint8_t out[static BASE_HEADER_BYTES], base_facts *facts) {
        *facts = (base_facts) { .cluster_id = cluster, .database_id = database, .index = 41, .term = 6,
                                .clock_us = 1767225600000041u, .bytes = 8192 };
        base_file_encode(out, facts);
}

static void test_base_header(void **state) {
        uint8_t bytes[BASE_HEADER_BYTES];
        base_facts facts, found;
        (void) state;
        base_sample(bytes, &facts);
        assert_int_equal(base_file_decode(bytes, &found), RQ_OK);
        assert_memory_equal(&facts, &found, offsetof(base_facts, is_set) + sizeof facts.is_set); /* no padding */
        for (size_t i = 0; i < sizeof bytes * 8; i++) {
                bytes[i / 8] ^= (uint8_t) (1 << i % 8);
                assert_int_equal(base_file_decode(bytes, &found), RQ_ECORRUPT);
                bytes[i / 8] ^= (uint8_t) (1 << i % 8);
        }
}

static size_t read_golden(const char *name, uint8_t *data, size_t size) {
        char path[512];
        (void) snprintf(path, sizeof path, "%s/%s", RQ_GOLDEN_DIR, name);
        FILE *file = fopen(path, "rb");
        if (file == NULL)
                fail_msg("%s isn't there", path);
        const size_t got = fread(data, 1, size, file);
        (void) fclose(file);
        return got;
}

static void write_golden(const char *name, rq_bytes bytes) {
        char path[512];
        (void) snprintf(path, sizeof path, "%s/%s", RQ_GOLDEN_DIR, name);
        FILE *file = fopen(path, "wb");
        assert_non_null(file);
        assert_int_equal(fwrite(bytes.data, 1, bytes.size, file), bytes.size);
        (void) fclose(file);
}

/* A format that was written once stays readable. The packed bytes may be others with another zstd. */
static void test_golden_samples(void **state) {
        uint8_t bytes[4096], base[BASE_HEADER_BYTES];
        rq_buf records = {0}, file = {0}, out = {0};
        segment_facts facts, found;
        base_facts about;
        const char *problem = NULL;
        (void) state;
        sample(&records, &facts, &file);
        base_sample(base, &about);
        if (getenv("RQ_WRITE_GOLDEN") != NULL) {
                write_golden("segment.v1", rq_buf_bytes(&file));
                write_golden("base.v1", rq_bytes_of(base, sizeof base));
        }
        size_t size = read_golden("segment.v1", bytes, sizeof bytes);
        assert_int_equal(segment_file_decode(rq_bytes_of(bytes, size), &found, &out, &problem), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&records), rq_buf_bytes(&out)));
        assert_memory_equal(bytes, file.data, 92);
        size = read_golden("base.v1", bytes, sizeof bytes);
        assert_int_equal(size, sizeof base);
        assert_memory_equal(bytes, base, sizeof base);
        about.is_set = true;
        base_file_encode(base, &about);
        if (getenv("RQ_WRITE_GOLDEN") != NULL)
                write_golden("base.v2", rq_bytes_of(base, sizeof base));
        assert_int_equal(read_golden("base.v2", bytes, sizeof bytes), sizeof base);
        assert_memory_equal(bytes, base, sizeof base);
        assert_int_equal(base_file_decode(bytes, &about), RQ_OK);
        assert_true(about.is_set);
        rq_buf_done(&records);
        rq_buf_done(&file);
        rq_buf_done(&out);
}

static void test_names(void **state) {
        static const char *const others[] = {
                "", "x", "20260101T000000.000042", "20260101T000000.000042-42-43-7",
                "20260101T000000.000042-00000000000000000042-00000000000000000041-7",
                "20260101T000000.000042-00000000000000000042-00000000000000000043-7x",
                "20260101T000000.000042-00000000000000000042-00000000000000000043-07",
        };
        rq_buf key = {0};
        chain_name name = { .first = 42, .last = 43, .term = 7 }, found;
        char text[RQ_UUID_TEXT_BYTES];
        (void) state;
        assert_string_equal(chain_time(1767225600000042u, name.time), "20260101T000000.000042");
        (void) snprintf(name.chain, sizeof name.chain, "%s", rq_uuid_text(&cluster, text));
        assert_int_equal(chain_segment_key("a/db.sqlite", &name, &key), RQ_OK);
        assert_string_equal(key.data, "a/db.sqlite.continuous/log/636c7573-7465-7220-6964-203031323300/"
                                      "20260101T000000.000042-00000000000000000042-00000000000000000043-7");
        assert_true(chain_parse_segment((const char *) key.data, &found));
        assert_true(found.first == 42 && found.last == 43 && found.term == 7);
        assert_string_equal(found.time, name.time);
        assert_false(chain_parse_base((const char *) key.data, &found));
        key.size = 0;
        assert_int_equal(chain_base_key("a/db.sqlite", &name, &key), RQ_OK);
        assert_string_equal(key.data, "a/db.sqlite.continuous/base/20260101T000000.000042-00000000000000000043-7-"
                                      "636c7573-7465-7220-6964-203031323300");
        assert_true(chain_parse_base((const char *) key.data, &found));
        assert_true(found.first == 43 && found.last == 43 && found.term == 7);
        assert_string_equal(found.chain, name.chain);
        assert_false(chain_parse_segment((const char *) key.data, &found));
        key.size = 0;
        (void) strcat(name.chain, ".0123456789abcd"); /* with a key */
        assert_int_equal(chain_base_key("a/db.sqlite", &name, &key), RQ_OK);
        assert_true(chain_parse_base((const char *) key.data, &found));
        assert_string_equal(found.chain, name.chain);
        assert_string_equal(chain_id_key_part(found.chain), ".0123456789abcd");
        for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
                assert_false(chain_parse_segment(others[i], &found) || chain_parse_base(others[i], &found));
        rq_buf_done(&key);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_there_and_back),
                cmocka_unit_test(test_each_cut_and_each_flipped_bit_is_seen),
                cmocka_unit_test(test_a_newer_version_is_no_damage),
                cmocka_unit_test(test_records_must_be_the_announced_ones),
                cmocka_unit_test(test_records_that_dont_follow_are_refused),
                cmocka_unit_test(test_jumps),
                cmocka_unit_test(test_base_header),
                cmocka_unit_test(test_names),
                cmocka_unit_test(test_golden_samples),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

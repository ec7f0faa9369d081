/* Records as a witness has them. The golden sample is frozen: it must open for ever. With RQ_WRITE_GOLDEN=1 it is
 * written, which is right once in the life of a version. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "io/log_io.h"
#include "peer/peer_seal.h"
#include "record.h"

static const membership_key key = { MEMBERSHIP_KEY_SECRET, "the key of the two full nodes..." },
                            other_key = { MEMBERSHIP_KEY_SECRET, "the key of another cluster......" };
static const char secret[] = "INSERT INTO patients VALUES('Fiona')";
static const uint64_t seed = 0x5eed5eed5eed5eed, chunk_hash = 0x4a584a584a584a58;

static void add(rq_buf *records, uint64_t index, uint8_t kind, rq_bytes body) {
        uint8_t encoded[RECORD_HEADER_BYTES];
        record_header h = { .kind = kind, .feature_level = 4, .index = index, .term = 2, .clock_us = 1000 + index };
        if (kind == RECORD_SQL || kind == RECORD_LOAD_CHUNK)
                h.seed = seed, h.chunk_hash = chunk_hash, h.step_budget = 7;
        record_header_encode(encoded, &h, body);
        assert_int_equal(rq_buf_append(records, encoded, sizeof encoded), RQ_OK);
        assert_int_equal(rq_buf_append_bytes(records, body), RQ_OK);
}

static rq_buf plain(void) {
        RQ_CLEANUP(rq_buf_done) rq_buf members = {0};
        const membership m = {
                .count = 2, .key = key,
                .members = { { .disk_uuid.bytes = "disk of the node", .voter = true, .node_id = "n1" },
                             { .disk_uuid.bytes = "the witness's", .voter = true, .witness = true, .node_id = "w" } },
        };
        rq_buf records = {0};
        assert_int_equal(membership_encode(&m, &members), RQ_OK);
        add(&records, 1, RECORD_SQL, rq_bytes_text(secret));
        add(&records, 2, RECORD_CONFIGURATION, rq_buf_bytes(&members));
        add(&records, 3, RECORD_NOOP, rq_bytes_text(""));
        add(&records, 4, RECORD_LOAD_CHUNK, rq_bytes_text(secret));
        add(&records, 5, RECORD_BARRIER, rq_bytes_text(""));
        return records;
}

static rq_buf sealed(void) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = plain();
        rq_buf out = {0};
        assert_int_equal(peer_seal_records(&key, rq_buf_bytes(&records), &out), RQ_OK);
        return out;
}

static rq_err try_open(const membership_key *with, rq_bytes records) {
        RQ_CLEANUP(rq_buf_done) rq_buf opened = {0}, expected = plain();
        const rq_err r = peer_seal_open(with, records, &opened);
        if (r >= 0) {
                assert_int_equal(opened.size, expected.size);
                assert_memory_equal(opened.data, expected.data, expected.size);
        }
        return r;
}

static void nothing_secret_stays_and_all_comes_back(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = sealed(), again = sealed();
        (void) state;
        assert_null(memmem(records.data, records.size, "Fiona", 5));
        assert_null(memmem(records.data, records.size, key.bytes, 8));
        assert_null(memmem(records.data, records.size, &seed, sizeof seed));
        assert_null(memmem(records.data, records.size, &chunk_hash, sizeof chunk_hash));
        const size_t text_at = RECORD_HEADER_BYTES + PEER_SEAL_BYTES;
        assert_memory_not_equal(records.data + text_at, again.data + text_at, strlen(secret));
        assert_int_equal(try_open(&key, rq_buf_bytes(&records)), RQ_OK);
}

static void only_the_key_opens(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = sealed(), unsealed = plain(), out = {0};
        const uint8_t *members = records.data + record_peek_bytes(records.data);
        (void) state;
        assert_int_equal(try_open(&other_key, rq_buf_bytes(&records)), RQ_EACCES);
        assert_int_equal(try_open(&(membership_key) {0}, rq_buf_bytes(&records)), RQ_EACCES);
        assert_int_equal(try_open(&other_key, rq_bytes_of(members, record_peek_bytes(members))), RQ_EACCES);
        assert_int_equal(try_open(&key, rq_buf_bytes(&unsealed)), RQ_EACCES);
        assert_int_equal(peer_seal_records(&(membership_key) {0}, rq_buf_bytes(&unsealed), &out), RQ_EINVAL);
}

static void what_is_changed_or_cut_does_not_open(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = sealed();
        record_header h, moved;
        rq_bytes body;
        (void) state;
        assert_int_equal(record_decode(rq_buf_bytes(&records), &h, &body), RQ_OK);
        for (size_t i = 0; i < body.size; i++) { /* with checksums that fit */
                records.data[RECORD_HEADER_BYTES + i] ^= 1;
                record_header_encode(records.data, &h, body);
                assert_int_equal(try_open(&key, rq_buf_bytes(&records)), RQ_EACCES);
                records.data[RECORD_HEADER_BYTES + i] ^= 1;
        }
        uint64_t *const bound[] = { &moved.index, &moved.term, &moved.clock_us, &moved.step_budget };
        for (size_t i = 0; i < sizeof bound / sizeof bound[0]; i++) {
                moved = h;
                ++*bound[i];
                record_header_encode(records.data, &moved, body);
                assert_int_equal(try_open(&key, rq_buf_bytes(&records)), RQ_EACCES);
        }
        record_header_encode(records.data, &h, body);
        assert_int_equal(try_open(&key, rq_bytes_of(records.data, records.size - 1)), RQ_ECORRUPT);
        record_header_encode(records.data, &h, rq_bytes_of(body.data, PEER_SEAL_BYTES - 1));
        assert_int_equal(try_open(&key, rq_buf_bytes(&records)), RQ_ECORRUPT);
}

static void the_golden_sample_opens(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = sealed(), found = {0};
        RQ_CLEANUP(rq_closep) int fd = open(RQ_GOLDEN_DIR, O_RDONLY | O_DIRECTORY);
        (void) state;
        if (getenv("RQ_WRITE_GOLDEN") != NULL)
                assert_int_equal(log_io_replace(log_io_kernel(), fd, "sealed.v1", rq_buf_bytes(&records)), RQ_OK);
        assert_int_equal(log_io_load(log_io_kernel(), fd, "sealed.v1", 1 << 20, &found), RQ_OK);
        assert_int_equal(try_open(&key, rq_buf_bytes(&found)), RQ_OK);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(nothing_secret_stays_and_all_comes_back), cmocka_unit_test(only_the_key_opens),
                cmocka_unit_test(what_is_changed_or_cut_does_not_open), cmocka_unit_test(the_golden_sample_opens),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

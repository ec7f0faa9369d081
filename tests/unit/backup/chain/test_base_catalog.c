/* base_catalog.h: the catalog is found in a base copy, however the bytes arrive. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <zstd.h>

#include "access_changes.h"
#include "base/cleanup.h"
#include "chain/base_catalog.h"

static void put(rq_buf *out, const void *data, size_t size) { assert_int_equal(rq_buf_append(out, data, size), RQ_OK); }

static void put_piece(rq_buf *out, uint64_t offset, rq_bytes raw) {
        uint8_t head[IMAGE_PIECE_HEAD_BYTES], packed[1024];
        const size_t size = ZSTD_compress(packed, sizeof packed, raw.data, raw.size, 1);
        const bool is_packed = size < raw.size;
        image_piece_encode(head, &(image_piece) { offset, (uint32_t) raw.size, rq_crc32c(0, raw.data, raw.size),
                                                  (uint32_t) (is_packed ? size : raw.size), is_packed });
        put(out, head, sizeof head);
        put(out, is_packed ? packed : raw.data, is_packed ? size : raw.size);
}

static void put_part(rq_buf *out, uint64_t database, uint64_t catalog_bytes) {
        uint8_t head[IMAGE_PART_HEAD_BYTES];
        image_part_encode(head, &(image_part) { database, catalog_bytes });
        put(out, head, sizeof head);
}

/* Its content looks like the head of a catalog, and its size is the number of the next database. */
static void put_database(rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        put(out, "\5\0\0\0\0\0\0\0state", IMAGE_STATE_HEAD_BYTES + 5);
        put_part(&content, 0, 100);
        put_piece(out, 0, rq_buf_bytes(&content));
        put_piece(out, content.size, rq_buf_bytes(&content));
}

static rq_buf make_set(uint64_t *ret_hash) {
        RQ_CLEANUP(catalog_done) database_catalog c = { .index = 50 };
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0},
                body = access_body(NULL, NULL, STEPS(STEP(CREATE_USER, "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")));
        uint8_t head[BASE_HEADER_BYTES];
        catalog_outcome outcome;
        rq_buf set = {0};
        assert_int_equal(catalog_apply(&c, &(record_header) { .index = 9 }, rq_buf_bytes(&body), &outcome), RQ_OK);
        assert_int_equal(catalog_encode(&c, &file), RQ_OK);
        base_file_encode(head, &(base_facts) { .index = 50, .is_set = true });
        put(&set, head, sizeof head);
        put_database(&set);
        put_part(&set, 2 * IMAGE_PART_HEAD_BYTES, 0);
        put_database(&set);
        put_part(&set, 0, file.size);
        put_piece(&set, 0, rq_bytes_of(file.data, 10));
        put_piece(&set, 10, rq_bytes_of(file.data + 10, file.size - 10));
        *ret_hash = access_catalog_hash(c.access);
        return set;
}

/* The hash of the access catalog; 0 after an error. */
static uint64_t read_set(rq_bytes set, size_t step) {
        RQ_CLEANUP(base_catalog_done) base_catalog b = {0};
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        for (size_t at = 0; at < set.size; at += step)
                if (base_catalog_put(&b, rq_bytes_of(set.data + at, step < set.size - at ? step : set.size - at)) < 0)
                        return 0;
        return base_catalog_get(&b, &c) >= 0 ? access_catalog_hash(c.access) : 0;
}

static void test_any_chunks_give_the_catalog_and_damage_no_other(void **state) {
        uint64_t hash;
        RQ_CLEANUP(rq_buf_done) rq_buf set = make_set(&hash);
        (void) state;
        assert_true(hash != 0);
        for (size_t i = 0; i < set.size; i++) {
                assert_int_equal(read_set(rq_buf_bytes(&set), i + 1), hash);
                assert_int_equal(read_set(rq_bytes_of(set.data, i), 64), 0);
                set.data[i] ^= 4;
                const uint64_t damaged = read_set(rq_buf_bytes(&set), 64);
                assert_true(damaged == 0 || damaged == hash);
                set.data[i] ^= 4;
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_any_chunks_give_the_catalog_and_damage_no_other) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

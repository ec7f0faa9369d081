/* load_chunk.h: the bytes are as they are written there; what is unknown is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "load_chunk.h"

static void test_round_trip(void **state) {
        (void) state;
        uint8_t bytes[LOAD_CHUNK_HEADER_BYTES + 3];
        const load_chunk chunk = {
                .group = 0x1122334455667788, .number = 7, .last = true, .text = true, .hash = 0xabcd, .bytes = 99,
                .incarnation = { { 1, 2, 3 } }, .request_id = 42,
        };
        load_chunk back;
        rq_bytes data;
        load_chunk_encode(bytes, &chunk);
        memcpy(bytes + LOAD_CHUNK_HEADER_BYTES, "abc", 3);
        assert_int_equal(bytes[0], 0x88);
        assert_int_equal(bytes[8], 7);
        assert_int_equal(bytes[12], 3);
        assert_int_equal(bytes[16], 0xcd);
        assert_int_equal(bytes[24], 99);
        assert_int_equal(bytes[33], 2);
        assert_int_equal(bytes[48], 42);
        assert_int_equal(load_chunk_decode(rq_bytes_of(bytes, sizeof bytes), &back, &data), RQ_OK);
        assert_true(back.group == chunk.group && back.number == 7 && back.last && back.text && back.hash == 0xabcd &&
                    back.bytes == 99 && back.request_id == 42 && rq_uuid_equal(&back.incarnation, &chunk.incarnation));
        assert_true(rq_bytes_equal(data, rq_bytes_text("abc")));
}

static void test_refused(void **state) {
        (void) state;
        uint8_t bytes[LOAD_CHUNK_HEADER_BYTES];
        load_chunk back;
        rq_bytes data;
        load_chunk_encode(bytes, &(load_chunk) { .group = 1 });
        assert_int_equal(load_chunk_decode(rq_bytes_of(bytes, sizeof bytes - 1), &back, &data), RQ_EPROTO);
        assert_int_equal(load_chunk_decode(rq_bytes_of(bytes, sizeof bytes), &back, &data), RQ_OK);
        assert_int_equal(data.size, 0);
        bytes[12] = 4;
        assert_int_equal(load_chunk_decode(rq_bytes_of(bytes, sizeof bytes), &back, &data), RQ_OK);
        assert_true(back.only_new && !back.last && !back.text);
        bytes[13] = 1;
        assert_int_equal(load_chunk_decode(rq_bytes_of(bytes, sizeof bytes), &back, &data), RQ_EVERSION);
}

static void test_a_key_stands_before_the_data(void **state) {
        (void) state;
        uint8_t bytes[LOAD_CHUNK_HEADER_BYTES + 5];
        load_chunk back;
        rq_bytes data;
        load_chunk_encode(bytes, &(load_chunk) { .group = 1, .key = rq_bytes_text("abc") });
        memcpy(bytes + LOAD_CHUNK_HEADER_BYTES, "abcde", 5);
        assert_int_equal(load_chunk_decode(rq_bytes_of(bytes, sizeof bytes), &back, &data), RQ_OK);
        assert_true(rq_bytes_equal(back.key, rq_bytes_text("abc")) && rq_bytes_equal(data, rq_bytes_text("de")));
        assert_int_equal(load_chunk_decode(rq_bytes_of(bytes, LOAD_CHUNK_HEADER_BYTES + 2), &back, &data), RQ_EPROTO);
        bytes[57] = 1; /* 259 bytes of it */
        assert_int_equal(load_chunk_decode(rq_bytes_of(bytes, sizeof bytes), &back, &data), RQ_EPROTO);
}

static void test_the_use_of_a_key_follows_it(void **state) {
        (void) state;
        const load_chunk chunk = { .group = 1, .last = true, .text = true, .key = rq_bytes_text("abc"),
                                   .use = { .user = 0x1122334455667789, .request = 0x1b0a0b0c0d } };
        uint8_t bytes[LOAD_CHUNK_HEADER_BYTES + 3 + KEY_USE_BYTES + 2], sample[sizeof bytes + 1];
        load_chunk back;
        rq_bytes data;
        assert_int_equal(load_chunk_head_bytes(&chunk), sizeof bytes - 2);
        load_chunk_encode(bytes, &chunk);
        memcpy(bytes + sizeof bytes - 2, "de", 2);
        FILE *f = fopen(RQ_GOLDEN_DIR "/load-chunk-key-use-v1.bin", "rb");
        assert_non_null(f);
        assert_int_equal(fread(sample, 1, sizeof sample, f), sizeof bytes);
        (void) fclose(f);
        assert_memory_equal(sample, bytes, sizeof bytes);
        assert_int_equal(load_chunk_decode(rq_bytes_of(sample, sizeof bytes), &back, &data), RQ_OK);
        assert_true(rq_bytes_equal(back.key, chunk.key) && rq_bytes_equal(data, rq_bytes_text("de")));
        assert_true(back.use.user == chunk.use.user && back.use.request == chunk.use.request);
        assert_int_equal(load_chunk_decode(rq_bytes_of(sample, sizeof bytes - 3), &back, &data), RQ_EPROTO);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_round_trip), cmocka_unit_test(test_refused),
                                            cmocka_unit_test(test_a_key_stands_before_the_data),
                                            cmocka_unit_test(test_the_use_of_a_key_follows_it) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

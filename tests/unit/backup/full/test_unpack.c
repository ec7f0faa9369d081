/* unpack.h and seal.h: what a backup's bytes come to, in pieces of any size; what is none is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <cmocka.h>
#include <sodium.h>
#include <zlib.h>

#include "full/seal.h"
#include "full/unpack.h"

enum { PAGE = 4096, PAGES = 4, BYTES = PAGE * PAGES };

/* As SQLite's header begins, and something behind it. */
static void make_database(uint8_t file[static BYTES]) {
        for (size_t i = 0; i < BYTES; i++)
                file[i] = (uint8_t) (i * 7 + i / PAGE);
        memcpy(file, "SQLite format 3", 16);
        file[16] = PAGE >> 8;
        file[17] = 0;
        memset(file + 24, 0, 8);
        file[31] = PAGES;
        memset(file + 92, 0, 4);
}

static void gzip(rq_buf *out, const void *data, size_t size) {
        z_stream z = {0};
        assert_int_equal(deflateInit2(&z, 1, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
        assert_int_equal(rq_buf_reserve(out, deflateBound(&z, size) + 64), RQ_OK);
        z.next_in = (Bytef *) (uintptr_t) data;
        z.avail_in = (uInt) size;
        z.next_out = out->data + out->size;
        z.avail_out = (uInt) (out->capacity - out->size);
        assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
        out->size = (size_t) (z.next_out - out->data);
        (void) deflateEnd(&z);
}

static rq_err run(rq_bytes in, size_t piece, unpacked *facts, uint8_t *got, size_t got_size, rq_buf *problem) {
        unpack *u;
        int fd = memfd_create("unpack", MFD_CLOEXEC);
        assert_int_equal(unpack_new(fd, &u), RQ_OK);
        rq_err r = RQ_OK;
        for (size_t at = 0; at < in.size && r >= 0; at += piece)
                r = unpack_add(u, rq_bytes_of(in.data + at, in.size - at < piece ? in.size - at : piece), problem);
        if (r >= 0)
                r = unpack_end(u, facts, problem);
        if (r >= 0 && got != NULL)
                assert_int_equal(pread(fd, got, got_size, 0), (ssize_t) got_size);
        (void) unpack_free(u);
        (void) close(fd);
        return r;
}

static void expect_refused(rq_bytes in, const char *words) {
        const size_t pieces[] = { 17, 1000, 1 << 20 };
        for (size_t i = 0; i < 3; i++) {
                rq_buf problem = {0};
                unpacked facts;
                assert_int_equal(run(in, pieces[i], &facts, NULL, 0, &problem), RQ_ECORRUPT);
                if (strstr((const char *) problem.data, words) == NULL)
                        fail_msg("\"%s\" doesn't say \"%s\"", (const char *) problem.data, words);
                rq_buf_done(&problem);
        }
}

static void test_whole(void **state) {
        static uint8_t file[BYTES], got[BYTES];
        const size_t pieces[] = { 1, 2, 3, 4097, 1 << 20 };
        uint8_t digest[CONTENT_DIGEST_BYTES];
        (void) state;
        make_database(file);
        (void) crypto_generichash(digest, sizeof digest, file, BYTES, NULL, 0);
        for (int kind = 0; kind < 4; kind++) { /* plain, packed, packed in two members, sealed */
                rq_buf in = {0}, problem = {0};
                if (kind == 0)
                        assert_int_equal(rq_buf_append(&in, file, BYTES), RQ_OK);
                else
                        gzip(&in, file, kind == 2 ? 5000 : BYTES);
                if (kind == 2)
                        gzip(&in, file + 5000, BYTES - 5000);
                if (kind == 3)
                        assert_int_equal(seal_append(digest, &in), RQ_OK);
                for (size_t i = 0; i < sizeof pieces / sizeof pieces[0]; i++) {
                        unpacked facts;
                        assert_int_equal(run(rq_buf_bytes(&in), pieces[i], &facts, got, BYTES, &problem), RQ_OK);
                        assert_memory_equal(got, file, BYTES);
                        assert_memory_equal(facts.digest, digest, sizeof digest);
                        assert_true(facts.bytes == BYTES && facts.packed == (kind > 0) && facts.sealed == (kind == 3));
                }
                rq_buf_done(&in);
                rq_buf_done(&problem);
        }
}

static void test_refused(void **state) {
        static uint8_t file[BYTES + 2 * 1024 * 1024];
        uint8_t other[CONTENT_DIGEST_BYTES] = { 1 };
        rq_buf packed = {0}, text = {0};
        (void) state;
        make_database(file);
        expect_refused((rq_bytes) {0}, "it is empty");
        expect_refused(rq_bytes_of(file, BYTES - 1), "it is truncated");
        expect_refused(rq_bytes_of(file, 99), "not a SQLite database");
        expect_refused(rq_bytes_of(file, sizeof file), "longer than its own");
        expect_refused(rq_bytes_text("\x1f"), "not a SQLite database");
        expect_refused(rq_bytes_text("{\"id\":\"23\"}"), "not a SQLite database");
        expect_refused(rq_bytes_text("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n"), "SQL text");
        gzip(&text, "BEGIN TRANSACTION;", 18);
        expect_refused(rq_buf_bytes(&text), "SQL text");
        gzip(&packed, file, BYTES);
        expect_refused(rq_bytes_of(packed.data, packed.size - 1), "it is truncated");
        expect_refused(rq_bytes_of(packed.data, packed.size / 2), "it is truncated");
        packed.data[packed.size / 2] ^= 0xff;
        expect_refused(rq_buf_bytes(&packed), "damaged");
        packed.data[packed.size / 2] ^= 0xff;
        assert_int_equal(seal_append(other, &packed), RQ_OK);
        expect_refused(rq_buf_bytes(&packed), "not what was backed up");
        rq_buf_done(&packed);
        rq_buf_done(&text);
}

static void test_seal(void **state) {
        uint8_t digest[CONTENT_DIGEST_BYTES], back[CONTENT_DIGEST_BYTES];
        rq_buf member = {0};
        (void) state;
        for (size_t i = 0; i < sizeof digest; i++)
                digest[i] = (uint8_t) (i * 9);
        assert_int_equal(seal_append(digest, &member), RQ_OK);
        assert_true(seal_read((const char *) member.data + 10, back));
        assert_memory_equal(digest, back, sizeof back);
        member.data[20] = 'X';
        assert_false(seal_read((const char *) member.data + 10, back));
        assert_false(seal_read("", back));
        assert_false(seal_read("rq-blake2b=12", back));
        rq_buf_done(&member);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_whole), cmocka_unit_test(test_refused),
                                            cmocka_unit_test(test_seal) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

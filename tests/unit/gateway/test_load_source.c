/* Files as people have them, in pieces of any size: what becomes of them on their way to the store,
 * and what is said of those that can't be loaded. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <zstd.h>

#include "gzip/gzip.h"
#include "load/load_source.h"
#include "load/text_decoder.h"

static const char text[] =
        "CREATE TABLE t(name);\r\nINSERT INTO t VALUES('Zo\xc3\xab, 5 \xe2\x82\xac \xf0\x9f\x98\x80');\n";

/* In pieces of `piece` bytes, given on in blocks of `block`. */
static rq_err read_all(rq_bytes file, const char *encoding, size_t piece, size_t block, rq_buf *out,
                       load_kind *ret_kind, char *problem) {
        load_source *source = NULL;
        rq_err r = load_source_new(rq_bytes_text(encoding), &source);
        size_t at = 0;
        bool complete = false;
        while (r >= 0 && !(complete && load_source_is_read(source))) {
                size_t n = file.size - at < piece ? file.size - at : piece, before = out->size;
                r = load_source_add(source, rq_bytes_of(file.data + at, n));
                at += n;
                complete = at == file.size;
                do {
                        before = out->size;
                        r = r < 0 ? r : load_source_read(source, complete, out, out->size + block, problem);
                } while (r >= 0 && out->size > before);
        }
        *ret_kind = source != NULL ? load_source_kind(source) : LOAD_UNDECIDED;
        source = load_source_free(source);
        return r;
}

static void becomes(rq_bytes file, const char *encoding, rq_bytes wanted, load_kind kind) {
        static const size_t pieces[] = { 1, 2, 7, 600, 1000000 }, blocks[] = { 1, 5, 64, 1000000 };
        for (size_t i = 0; i < sizeof pieces / sizeof pieces[0]; i++) {
                for (size_t k = 0; k < sizeof blocks / sizeof blocks[0]; k++) {
                        char problem[LOAD_SOURCE_PROBLEM_BYTES] = "";
                        rq_buf out = {0};
                        load_kind found;
                        if (file.size / pieces[i] + wanted.size / blocks[k] > 5000)
                                continue;
                        if (read_all(file, encoding, pieces[i], blocks[k], &out, &found, problem) != RQ_OK)
                                fail_msg("pieces of %zu: %s", pieces[i], problem);
                        assert_int_equal(found, kind);
                        assert_int_equal(out.size, wanted.size);
                        assert_memory_equal(out.data, wanted.data, wanted.size);
                        rq_buf_done(&out);
                }
        }
}

static void is_refused(rq_bytes file, const char *encoding, const char *why) {
        for (size_t piece = file.size > 5000 ? 1000 : 1; piece < 2000; piece = piece * 3 + 1) {
                char problem[LOAD_SOURCE_PROBLEM_BYTES] = "";
                rq_buf out = {0};
                load_kind kind;
                assert_int_equal(read_all(file, encoding, piece, 4096, &out, &kind, problem), RQ_EINVAL);
                if (strstr(problem, why) == NULL)
                        fail_msg("\"%s\", not \"%s\"", problem, why);
                rq_buf_done(&out);
        }
}

#define BYTES(literal) rq_bytes_of(literal, sizeof literal - 1)

/* Of the basic plane, and the one character of `text` beyond it. */
static rq_buf utf16(const char *utf8, bool big, bool marked) {
        rq_buf out = {0};
        if (marked)
                assert_int_equal(rq_buf_append(&out, big ? "\xfe\xff" : "\xff\xfe", 2), RQ_OK);
        for (const uint8_t *p = (const uint8_t *) utf8; *p != 0;) {
                uint32_t c = p[0] < 0x80   ? p[0]
                             : p[0] < 0xe0 ? (p[0] & 31u) << 6 | (p[1] & 63u)
                             : p[0] < 0xf0 ? (p[0] & 15u) << 12 | (p[1] & 63u) << 6 | (p[2] & 63u)
                                           : (p[0] & 7u) << 18 | (p[1] & 63u) << 12 | (p[2] & 63u) << 6 | (p[3] & 63u);
                p += p[0] < 0x80 ? 1 : p[0] < 0xe0 ? 2 : p[0] < 0xf0 ? 3 : 4;
                uint32_t units[2] = { c, 0 };
                if (c >= 0x10000) {
                        units[0] = 0xd800 + ((c - 0x10000) >> 10);
                        units[1] = 0xdc00 + ((c - 0x10000) & 0x3ff);
                }
                for (int i = 0; i < 2 && (i == 0 || units[i] != 0); i++) {
                        const uint8_t low = (uint8_t) units[i], high = (uint8_t) (units[i] >> 8),
                                      pair[2] = { big ? high : low, big ? low : high };
                        assert_int_equal(rq_buf_append(&out, pair, 2), RQ_OK);
                }
        }
        return out;
}

static void test_encodings(void **state) {
        rq_buf marked = {0};
        (void) state;
        becomes(BYTES(text), "", BYTES(text), LOAD_TEXT);
        becomes(BYTES(text), "UTF-8", BYTES(text), LOAD_TEXT);
        assert_int_equal(rq_buf_printf(&marked, "\xef\xbb\xbf%s", text), RQ_OK);
        becomes(rq_buf_bytes(&marked), "", BYTES(text), LOAD_TEXT);
        becomes(rq_buf_bytes(&marked), "latin1", BYTES(text), LOAD_TEXT); /* the mark knows better */
        rq_buf_done(&marked);
        for (int i = 0; i < 4; i++) {
                rq_buf wide = utf16(text, (i & 1) != 0, (i & 2) != 0);
                becomes(rq_buf_bytes(&wide), "", BYTES(text), LOAD_TEXT);
                rq_buf_done(&wide);
        }
        becomes(BYTES("SELECT 'Zo\xeb 5 \x80'"), "latin1", BYTES("SELECT 'Zo\xc3\xab 5 \xe2\x82\xac'"), LOAD_TEXT);
        becomes(BYTES("SELECT '\xc6\xce'"), "KOI8-R", BYTES("SELECT '\xd1\x84\xd0\xbd'"), LOAD_TEXT);
        /* An accent may follow a letter as a character of its own, so the last letter is known only at the end. */
        becomes(BYTES("name\nH\xe0 N\xf4\xf2i\nNga"), "windows-1258", BYTES("name\nH\xc3\xa0 N\xe1\xbb\x99i\nNga"),
                LOAD_TEXT);
        becomes(BYTES("SELECT 'Zo\xeb'"), "bytes", BYTES("SELECT 'Zo\xeb'"), LOAD_TEXT);
        becomes(BYTES(""), "", BYTES(""), LOAD_TEXT);

        load_source *source = NULL;
        assert_int_equal(load_source_new(rq_bytes_text("klingon"), &source), RQ_EINVAL);
        assert_int_equal(load_source_new(rq_bytes_text("UTF-8//IGNORE"), &source), RQ_EINVAL);
}

/* names: a built-in encoding, and an alias of it that goes to iconv. */
static void agrees_with_iconv(const char *const names[2], rq_bytes input, bool last) {
        rq_buf out[2] = {0};
        rq_bytes in[2] = { input, input };
        rq_err results[2];
        for (size_t i = 0; i < 2; i++) {
                char problem[TEXT_DECODER_PROBLEM_BYTES];
                text_decoder *d;
                assert_int_equal(text_decoder_new(rq_bytes_text(names[i]), &d), RQ_OK);
                results[i] = text_decoder_run(d, &in[i], last, &out[i], 16, problem);
                (void) text_decoder_free(d);
        }
        assert_int_equal(results[0], results[1]);
        assert_int_equal(in[0].size, in[1].size);
        assert_int_equal(out[0].size, out[1].size);
        assert_memory_equal(out[0].data, out[1].data, out[0].size);
        rq_buf_done(&out[0]);
        rq_buf_done(&out[1]);
}

static void test_built_in_encodings(void **state) {
        static const char *const names[][2] = {
                { "latin1", "MS-ANSI" }, { "UTF-16LE", "UTF16LE" }, { "UTF-16BE", "UTF16BE" }, { "UTF-16", "UTF16LE" },
        };
        static const uint8_t edges[] = { 0x00, 0x07, 0x08, 0xD7, 0xD8, 0xDB, 0xDC, 0xDF, 0xE0, 0xFF };
        (void) state;
        for (unsigned byte = 0; byte <= UINT8_MAX; byte++)
                agrees_with_iconv(names[0], rq_bytes_of(&(uint8_t) { (uint8_t) byte }, 1), true);
        for (unsigned n = 0; n < 10000; n++) {
                const uint8_t bytes[] = { edges[n % 10], edges[n / 10 % 10], edges[n / 100 % 10], edges[n / 1000] };
                for (size_t i = 1; i < 4; i++) {
                        agrees_with_iconv(names[i], rq_bytes_of(bytes, 4), true);
                        agrees_with_iconv(names[i], rq_bytes_of(bytes, 1 + n % 3), false);
                }
        }
}

static void test_wrong_encodings(void **state) {
        (void) state;
        is_refused(BYTES("SELECT 1;\nSELECT 'caf\xe9 cr\xe8me';\n"), "",
                   "line 2: the bytes E9 20 63 72 aren't UTF-8; they look like Latin-1");
        is_refused(BYTES("SELECT '\xcf\xf0\xe8\xe2\xe5\xf2';"), "", "name the encoding");
        is_refused(BYTES("SELECT 'cut\xe2\x82"), "", "line 1");
        is_refused(BYTES("SELECT 1;\n\n'\x81'"), "windows-1252", "line 3: the bytes 81 27 aren't windows-1252");
        is_refused(BYTES("\xff\xfeS\0E\0\x00\xdcL\0"), "", "aren't UTF-16LE");
}

static rq_buf packed_by_gzip(rq_bytes plain) {
        rq_buf out = {0};
        gzip *packer;
        bool done = false;
        assert_int_equal(gzip_new(GZIP_DEFLATE, &packer), RQ_OK);
        while (!done)
                assert_int_equal(gzip_run(packer, &plain, true, &out, SIZE_MAX / 2, &done), RQ_OK);
        (void) gzip_free(packer);
        return out;
}

static rq_buf packed_by_zstd(rq_bytes plain) {
        rq_buf out = {0};
        assert_int_equal(rq_buf_reserve(&out, ZSTD_compressBound(plain.size)), RQ_OK);
        out.size = ZSTD_compress(out.data, out.capacity, plain.data, plain.size, 3);
        assert_false(ZSTD_isError(out.size));
        return out;
}

static void test_packed(void **state) {
        enum { LONG = 150000 };
        rq_buf database = {0};
        (void) state;
        assert_int_equal(rq_buf_append(&database, "SQLite format 3", 16), RQ_OK);
        assert_int_equal(rq_buf_reserve(&database, LONG), RQ_OK);
        for (uint32_t i = 0, v = 1; i < LONG; i++, v = v * 1103515245 + 12345)
                database.data[database.size++] = (uint8_t) (i % 1000 < 500 ? 0 : v >> 16);
        becomes(rq_buf_bytes(&database), "", rq_buf_bytes(&database), LOAD_DATABASE);
        for (int i = 0; i < 2; i++) {
                rq_buf (*pack)(rq_bytes) = i == 0 ? packed_by_gzip : packed_by_zstd;
                rq_buf wide = utf16(text, false, true);
                rq_buf file = pack(rq_buf_bytes(&database)), small = pack(BYTES(text)),
                       wide_file = pack(rq_buf_bytes(&wide)), nothing = pack(BYTES(""));
                becomes(rq_buf_bytes(&file), "", rq_buf_bytes(&database), LOAD_DATABASE);
                becomes(rq_buf_bytes(&small), "", BYTES(text), LOAD_TEXT);
                becomes(rq_buf_bytes(&wide_file), "", BYTES(text), LOAD_TEXT);
                becomes(rq_buf_bytes(&nothing), "", BYTES(""), LOAD_TEXT);
                is_refused(rq_bytes_of(file.data, file.size / 2), "", "its end is missing");
                is_refused(rq_bytes_of(small.data, small.size - 1), "", "its end is missing");
                assert_int_equal(rq_buf_append_text(&file, "and what is no file of its kind"), RQ_OK);
                is_refused(rq_buf_bytes(&file), "", "is damaged");
                rq_buf twice = pack(rq_buf_bytes(&small));
                is_refused(rq_buf_bytes(&twice), "", "packed twice");
                for (rq_buf **all = (rq_buf *[]) { &wide, &file, &small, &wide_file, &nothing, &twice, NULL };
                     *all != NULL; all++)
                        rq_buf_done(*all);
        }
        rq_buf_done(&database);
}

static void test_foreign_files(void **state) {
        static const struct { rq_bytes file; const char *why;
        } files[] = {
                { { (const uint8_t *) "\xfd"
                                      "7zXZ\0",
                    6 },
                  "xz" },
                { { (const uint8_t *) "PK\3\4....", 8 }, "zip" },
                { { (const uint8_t *) "\x37\x7f\x06\x82....", 8 }, "-wal" },
                { { (const uint8_t *) "PGDMP...", 8 }, "PostgreSQL" },
                { { (const uint8_t *) "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7..", 10 }, "journal" },
                { { (const uint8_t *) "Salted__abc", 11 }, "encrypted" },
        };
        uint8_t random[4096];
        (void) state;
        for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
                is_refused(files[i].file, "", files[i].why);
        for (uint32_t seed = 1; seed <= 200; seed++) {
                for (uint32_t i = 0, v = seed; i < sizeof random; i++, v = v * 1103515245 + 12345)
                        random[i] = (uint8_t) (v >> 16);
                random[0] = 'x'; /* no mark of anything */
                char problem[LOAD_SOURCE_PROBLEM_BYTES] = "";
                rq_buf out = {0};
                load_kind kind;
                assert_int_equal(read_all(rq_bytes_of(random, sizeof random), "", 4096, 4096, &out, &kind, problem),
                                 RQ_EINVAL);
                assert_non_null(strstr(problem, "encrypted"));
                rq_buf_done(&out);
        }
}

/* In WAL mode a header that says nothing is of a database whose content is all in the log beside it. */
static void test_a_database_without_its_log(void **state) {
        uint8_t header[100] = "SQLite format 3";
        (void) state;
        header[18] = header[19] = 2;
        is_refused(rq_bytes_of(header, sizeof header), "", "its -wal file");
        header[63] = 10; /* user_version */
        becomes(rq_bytes_of(header, sizeof header), "", rq_bytes_of(header, sizeof header), LOAD_DATABASE);
}

/* Texts that contain the name of something else. */
static void test_text_with_marks(void **state) {
        char mustard[600], late[1200];
        (void) state;
        memset(mustard, '-', sizeof mustard);
        memcpy(mustard + 256, "mustard", 7);
        becomes(rq_bytes_of(mustard, sizeof mustard), "", rq_bytes_of(mustard, sizeof mustard), LOAD_TEXT);
        becomes(BYTES("BZh,Bozen\n"), "", BYTES("BZh,Bozen\n"), LOAD_TEXT);
        memset(late, 'x', sizeof late); /* in the pieces of any client */
        memcpy(late + 1100, "-- MySQL dump /*!40", 19);
        becomes(rq_bytes_of(late, sizeof late), "", rq_bytes_of(late, sizeof late), LOAD_TEXT);
        for (int i = 0; i < 2; i++) {
                memcpy(mustard + 257, i == 0 ? "ustar\00000" : "ustar  \0", 8);
                is_refused(rq_bytes_of(mustard, sizeof mustard), "", "tar archive");
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_encodings), cmocka_unit_test(test_wrong_encodings),
                cmocka_unit_test(test_built_in_encodings),
                cmocka_unit_test(test_packed), cmocka_unit_test(test_foreign_files),
                cmocka_unit_test(test_text_with_marks), cmocka_unit_test(test_a_database_without_its_log),
        };
        return cmocka_run_group_tests_name("load_source", tests, NULL, NULL);
}

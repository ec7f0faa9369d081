/* Which database a path or a header names, the marks of tokens, and libSQL's sizes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/byte_size.h"
#include "core/database_path.h"
#include "database_mark.h"
#include "session_notes.h"

static void test_paths(void **state) {
        static const struct {
                const char *path, *header;
                bool is_socket;
                const char *name, *rest; /* name NULL: it is refused. rest NULL: it is about the database itself */
        } cases[] = {
                { "/db/query", "", false, "", "/db/query" },
                { "/databases", "", false, "", "/databases" },
                { "/databases/shop/db/query", "", false, "shop", "/db/query" },
                { "/databases/shop//v3/pipeline", "", false, "shop", "/v3/pipeline" },
                { "/databases/shop/", "", false, "shop", "/" },
                { "/databases/db/db/query", ",db", false, "db", "/db/query" },
                { "/db/query", ",shop \t", false, "shop", "/db/query" },
                { "/databases/shop", "", false, "shop", NULL },
                { "/databases/shop/fork/test", "", false, "shop", NULL },
                { "/databases/shop/undrop", "", false, "shop", NULL },
                { "/databases/shop", "", true, "shop", "" },
                { "/databases/shop/session/1/", "", true, "shop", "/session/1/" },
                { "/", ",shop", true, "shop", "/" },
                { "/databases/", "", false, NULL, NULL },
                { "/databases//db/query", "", false, NULL, NULL },
                { "/databases/Shop/db/query", "", false, NULL, NULL },
                { "/databases/../db/query", "", false, NULL, NULL },
                { "/databases/shop/db/query", ",blog", false, NULL, NULL },
                { "/databases/shop/db/query", ",default", false, NULL, NULL },
                { "/db/query", ",", false, NULL, NULL },
                { "/db/query", ",shop,blog", false, NULL, NULL },
                { "/databases", "", true, NULL, NULL },
                { "//databases/shop/", "", true, NULL, NULL },
                { "/session/1/databases/shop/", "", true, NULL, NULL },
                { "/databases/shop/databases/blog/", "", true, NULL, NULL },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                database_path found;
                const char *problem = database_path_read(rq_bytes_text(cases[i].path), rq_bytes_text(cases[i].header),
                                                         cases[i].is_socket, &found);
                if ((problem != NULL) != (cases[i].name == NULL))
                        fail_msg("%s, %s: %s", cases[i].path, cases[i].header, problem != NULL ? problem : "accepted");
                if (problem != NULL)
                        continue;
                assert_true(rq_bytes_equal(found.name, rq_bytes_text(cases[i].name)));
                assert_true(found.is_catalog == (cases[i].rest == NULL));
                if (cases[i].rest != NULL)
                        assert_string_equal(cases[i].path + found.base_bytes, cases[i].rest);
        }
}

static void test_names(void **state) {
        char text[DATABASE_NAME_BYTES_MAX + 1];
        database_name name;
        (void) state;
        memset(text, 'a', sizeof text);
        assert_true(database_name_read(rq_bytes_of(text, sizeof text - 1), &name));
        assert_false(database_name_read(rq_bytes_of(text, sizeof text), &name));
        assert_false(database_name_read(rq_bytes_of("a\0b", 3), &name));
}

static void test_marks(void **state) {
        const session_notes widest = { UINT64_MAX, UINT64_MAX, -1, -1, INT64_C(1) << 62, UINT16_MAX, UINT16_MAX,
                                       SESSION_GUARD_MAX, SESSION_LOST_ALL, UINT64_MAX, (UINT64_C(1) << 48) - 1 };
        char text[SESSION_NOTES_BYTES];
        session_notes read;
        rq_bytes token = rq_bytes_text("t1~2~1f");
        (void) state;
        assert_int_equal(database_mark_take(&token), 0x1f);
        assert_int_equal(token.size, 4);
        static const char *const unmarked[] = { "", "1f", "~", "a~0", "a~1g", "a~1000000000000" };
        for (size_t i = 0; i < sizeof unmarked / sizeof unmarked[0]; i++)
                assert_int_equal(database_mark_of(rq_bytes_text(unmarked[i])), 0);
        session_notes_write(&widest, text);
        assert_true(session_notes_read(rq_bytes_text(text), &read));
        assert_true(read.database == widest.database && read.temporary == widest.temporary);
}

static void test_sizes(void **state) {
        static const struct { const char *text; uint64_t bytes; } cases[] = {
                { "4096", 4096 }, { "1 B", 1 }, { "1.5 GB", 1500000000 }, { "10MiB", 10485760 }, { "2k", 2000 },
                { "", 0 }, { "0", 0 }, { "-1", 0 }, { "1e3", 0 }, { "1.2.3", 0 }, { "1 iB", 0 }, { "1 MBx", 0 },
                { "10000 PiB", 0 },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                uint64_t bytes = 0;
                assert_true(byte_size_read(cases[i].text, &bytes) == (cases[i].bytes != 0));
                assert_int_equal(bytes, cases[i].bytes);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_paths), cmocka_unit_test(test_names),
                                            cmocka_unit_test(test_marks), cmocka_unit_test(test_sizes) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The encoding of a request's rights, and lookups in it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "rights.h"

/* Logs hold these bytes. */
static const uint8_t golden[] = { 1, 2, 1, PRIVILEGE_SELECT, 0, 2, 0, 7, 1, 0, 0, 0, 0, 0, 0, 'a', 'l', 'k',
                                  PRIVILEGE_INSERT | PRIVILEGE_DELETE, 26, 0, PRIVILEGES_OF_TABLE, 27, 0,
                                  '_', 'x', 'b' };

static unsigned on(const rights *r, const char *table) { return rights_on_table(r, rq_bytes_text(table)); }

static void test_encoding(void **state) {
        (void) state;
        table_grant tables[] = { { rq_bytes_text("B"), PRIVILEGE_SCHEMA }, { rq_bytes_text("_X"), PRIVILEGE_INSERT },
                                 { rq_bytes_text("c"), PRIVILEGE_SELECT }, { rq_bytes_text("_x"), PRIVILEGE_DELETE } };
        const rights_source source = { rq_bytes_text("al"), rq_bytes_text("k"), 263, PRIVILEGE_SELECT, tables, 4 };
        rq_buf out = {0};
        assert_int_equal(rights_encode(&source, &out), RQ_OK);
        assert_int_equal(out.size, sizeof golden);
        assert_memory_equal(out.data, golden, sizeof golden);
        free(out.data);

        const rights r = rights_decode(rq_bytes_of(golden, sizeof golden));
        assert_true(r.restricted && r.catalog_index == 263 && rq_bytes_equal(r.user, source.user));
        assert_true(rq_bytes_equal(r.token, source.token));
        assert_int_equal(on(&r, "b"), PRIVILEGES_OF_TABLE);
        assert_int_equal(on(&r, "_X"), PRIVILEGE_SELECT | PRIVILEGE_INSERT | PRIVILEGE_DELETE);
        assert_int_equal(on(&r, "_"), PRIVILEGE_SELECT);
        assert_int_equal(on(&r, "bb"), PRIVILEGE_SELECT);
}

static void test_empty_is_unrestricted_and_malformed_grants_nothing(void **state) {
        (void) state;
        const rights all = rights_decode((rq_bytes) {0});
        assert_int_equal(on(&all, "t"), PRIVILEGES_OF_TABLE);
        assert_int_equal(rights_on_database(&all), PRIVILEGES_OF_DATABASE);
        for (size_t size = 1; size < sizeof golden; size++) {
                const rights r = rights_decode(rq_bytes_of(golden, size));
                assert_false(rights_have_any(&r));
                assert_int_equal(on(&r, "b"), 0);
        }
}

static void test_privileges(void **state) {
        (void) state;
        assert_int_equal(privileges_effective(PRIVILEGE_INSERT | PRIVILEGE_PAST | PRIVILEGE_LOAD), PRIVILEGE_INSERT);
        assert_int_equal(privileges_effective(PRIVILEGE_SELECT | PRIVILEGE_BACKUP | PRIVILEGE_LOAD),
                         PRIVILEGE_SELECT | PRIVILEGE_BACKUP);
        assert_int_equal(privileges_effective(PRIVILEGE_SCHEMA | PRIVILEGE_LOAD), PRIVILEGES_OF_TABLE | PRIVILEGE_LOAD);
        for (unsigned p = 1; p <= PRIVILEGE_LOAD; p <<= 1)
                assert_int_equal(privilege_by_name(rq_bytes_text(privilege_name(p))), p);
        assert_int_equal(privilege_by_name(rq_bytes_text("selec")), 0);
        assert_true(table_name_compare(rq_bytes_text("\xc3\x84"), rq_bytes_text("\xc3\xa4")) != 0);
}

static void test_limit(void **state) {
        (void) state;
        enum { FITTING = (RIGHTS_BYTES_MAX - 15) / 7 };
        static char names[FITTING + 1][8];
        static table_grant tables[FITTING + 1];
        for (unsigned i = 0; i <= FITTING; i++) {
                (void) snprintf(names[i], sizeof names[i], "T%03u", i);
                tables[i] = (table_grant) { rq_bytes_text(names[i]), 1u << i % 4 };
        }
        rq_buf out = {0};
        rights_source source = { .tables = tables, .table_count = FITTING + 1 };
        assert_int_equal(rights_encode(&source, &out), RQ_ETOOBIG);
        source.table_count--;
        assert_int_equal(rights_encode(&source, &out), RQ_OK);
        const rights r = rights_decode(rq_bytes_of(out.data, out.size));
        for (unsigned i = 0; i <= FITTING; i++)
                assert_int_equal(on(&r, names[i]), i < FITTING ? 1u << i % 4 : 0);
        free(out.data);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_encoding),
                cmocka_unit_test(test_empty_is_unrestricted_and_malformed_grants_nothing),
                cmocka_unit_test(test_privileges),
                cmocka_unit_test(test_limit),
        };
        return cmocka_run_group_tests_name("rights", tests, NULL, NULL);
}

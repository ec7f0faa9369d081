#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "catalog_names.h"

enum { STEPS = 100 };

static void test_the_set_follows_creations_and_purges(void **state) {
        static catalog_entry entries[STEPS];
        rq_buf names = {0}, added = {0};
        catalog_stamp told = {0};
        database_catalog c = { .entries = entries };
        (void) state;
        for (unsigned step = 1; step <= STEPS; step++) {
                entries[c.count].number = step;
                (void) snprintf(entries[c.count++].name, sizeof entries[0].name, "d%u", step);
                if (step % 7 == 0)
                        memmove(entries, entries + 1, --c.count * sizeof entries[0]);
                if (step % 5 == 0) /* several changes arrive together */
                        continue;
                catalog_summarize(&c);
                const size_t first = catalog_extends(&c, &told) ? told.count : 0;
                assert_true(first > 0 || step % 7 <= 1);
                names.size = first * CATALOG_NAME_HASH_BYTES;
                added.size = 0;
                assert_int_equal(catalog_names_pack(&c, first, &added), RQ_OK);
                assert_int_equal(catalog_names_merge(&names, rq_buf_bytes(&added)), RQ_OK);
                told = catalog_stamp_of(&c);
                const rq_bytes set = rq_buf_bytes(&names);
                assert_int_equal(set.size, c.count * CATALOG_NAME_HASH_BYTES);
                for (size_t i = 0; i < c.count; i++)
                        assert_true(catalog_names_have(set, rq_bytes_text(entries[i].name)));
        }
        rq_buf_done(&names);
        rq_buf_done(&added);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_the_set_follows_creations_and_purges) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

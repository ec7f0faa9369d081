/* shell: what completion knows of a place in a statement. | marks where the word begins. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "core/sql_context.h"

static void is(const char *marked, const char *wanted) {
        char text[300], found[300] = "";
        const size_t at = strcspn(marked, "|");
        (void) snprintf(text, sizeof text, "%.*s%s", (int) at, marked, marked + at + 1);
        const sql_context c = sql_context_at(rq_bytes_text(text), at);
        size_t used = (size_t) snprintf(found, sizeof found, "%s%s%.*s", c.is_text ? "text " : "",
                                        c.wants_table ? "table " : "", (int) c.owner.size,
                                        c.owner.size > 0 ? (const char *) c.owner.data : "");
        for (size_t i = 0; i < c.table_count; i++)
                used += (size_t) snprintf(found + used, sizeof found - used, "[%.*s=%.*s]", (int) c.tables[i].name.size,
                                          (const char *) c.tables[i].name.data, (int) c.tables[i].other.size,
                                          c.tables[i].other.size > 0 ? (const char *) c.tables[i].other.data : "");
        assert_string_equal(found, wanted);
}

static void places(void **state) {
        (void) state;
        is("|", "");
        is("SELECT | FROM orders o JOIN \"my items\" AS i", "[orders=o][my items=i]");
        is("SELECT * FROM |or", "table ");
        is("select o.|na from orders o", "o[orders=o]");
        is("select \"my items\".| from \"my items\"", "my items[my items=]");
        is("insert into t(|", "[t=]");
        is("update |", "table ");
        is("select 'a |", "text ");
        is("select 'a' + -- |c\n from t", "text [t=]");
        is("select a from x; select | from y; select b from z", "[y=]");
        is("select a, |b from t", "[t=]");
        is("select \"na|", "text ");
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(places) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}

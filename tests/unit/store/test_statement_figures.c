/* What statements have cost: by shape, bounded, in order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <jansson.h>

#include "log/log.h"
#include "sqlite/statement_figures.h"

static statement_figures *make(void) {
        statement_figures *all;
        assert_int_equal(statement_figures_new(1000, false, &all), RQ_OK);
        return all;
}

static void run(statement_figures *all, const char *sql, uint64_t ns, uint64_t rows) {
        statement_figure *f = statement_figure_take(all, rq_bytes_text(sql), false);
        statement_figure_add(f, ns, rows, false);
        statement_figure_give_back(all, f);
}

static json_t *read_all(statement_figures *all) {
        char *text = statement_figures_json(all);
        json_t *o = json_loads(text, 0, NULL);
        free(text);
        assert_non_null(o);
        return o;
}

static const char *sql_at(json_t *o, size_t at) {
        return json_string_value(json_object_get(json_array_get(json_object_get(o, "statements"), at), "sql"));
}

static json_int_t calls_of(statement_figures *d) {
        json_t *o = read_all(d), *row;
        json_int_t calls = 0;
        size_t i;
        json_array_foreach(json_object_get(o, "statements"), i, row)
                calls += json_integer_value(json_object_get(row, "calls"));
        json_decref(o);
        return calls;
}

static size_t count_of(statement_figures *d, const char *list) {
        json_t *o = read_all(d);
        const size_t count = json_array_size(json_object_get(o, list));
        json_decref(o);
        return count;
}

static void shapes_count_together(void **state) {
        statement_figures *all = make();
        (void) state;
        run(all, "SELECT a FROM t WHERE b=5", 1000000, 2);
        run(all, "SELECT a FROM t  WHERE b='x'", 3000000, 1);
        run(all, "SELECT 1", 9000000, 1);
        statement_figure *f = statement_figure_take(all, rq_bytes_text("SELECT 1"), true);
        assert_ptr_not_equal(f, statement_figure_take(all, rq_bytes_text("SELECT 1"), false));
        json_t *o = read_all(all), *second = json_array_get(json_object_get(o, "statements"), 1);
        assert_int_equal(json_array_size(json_object_get(o, "statements")), 2); /* without what never ran */
        assert_string_equal(sql_at(o, 0), "SELECT ?");
        assert_string_equal(sql_at(o, 1), "SELECT a FROM t WHERE b=?");
        assert_int_equal(json_integer_value(json_object_get(second, "calls")), 2);
        assert_int_equal(json_integer_value(json_object_get(second, "rows")), 3);
        assert_true(json_real_value(json_object_get(second, "seconds")) > 0.0039);
        assert_true(json_real_value(json_object_get(second, "max_seconds")) < 0.0031);
        json_decref(o);

        statement_figures_reset(all);
        o = read_all(all);
        assert_int_equal(json_array_size(json_object_get(o, "statements")), 0);
        json_decref(o);
        (void) statement_figures_free(all);
}

static void the_costly_ones_stay(void **state) {
        statement_figures *all = make();
        char sql[64];
        (void) state;
        run(all, "SELECT dear", 1000000000, 1);
        statement_figure *held = statement_figure_take(all, rq_bytes_text("SELECT held"), false);
        for (int i = 0; i < 5 * STATEMENT_FIGURES_MAX; i++) {
                (void) snprintf(sql, sizeof sql, "SELECT c%d", i);
                run(all, sql, 1000, 1);
        }
        statement_figure_add(held, 500000000, 1, true); /* it is still there */
        json_t *o = read_all(all);
        assert_true(json_array_size(json_object_get(o, "statements")) <= STATEMENT_FIGURES_MAX + 1);
        assert_int_equal(calls_of(all), 5 * STATEMENT_FIGURES_MAX + 2);
        assert_string_equal(sql_at(o, 0), "SELECT dear");
        assert_string_equal(sql_at(o, 1), "SELECT held");
        json_decref(o);
        (void) statement_figures_free(all);
}

static void what_has_no_room_is_counted_together(void **state) {
        statement_figures *all = make();
        statement_figure *f = NULL;
        char sql[64];
        (void) state;
        for (int i = 0; i < STATEMENT_FIGURES_MAX + 3; i++) {
                (void) snprintf(sql, sizeof sql, "SELECT c%d", i);
                f = statement_figure_take(all, rq_bytes_text(sql), false);
        }
        assert_string_equal(f->text, "(others)");
        statement_figure_add(f, 1, 1, false);
        json_t *o = read_all(all);
        assert_string_equal(sql_at(o, 0), "(others)");
        json_decref(o);
        (void) statement_figures_free(all);
}

static void the_last_slow_ones_are_kept(void **state) {
        statement_figures *all = make();
        char text[64];
        (void) state;
        for (unsigned i = 0; i < SLOW_STATEMENTS_MAX + 5; i++) {
                (void) snprintf(text, sizeof text, "SELECT c%u \xff", i);
                statement_figures_note_slow(all, &(slow_run) { .took_us = 5000, .index = i % 2, .text = text,
                                                               .user = "" });
        }
        json_t *o = read_all(all), *slow = json_object_get(o, "slow");
        assert_int_equal(json_array_size(slow), SLOW_STATEMENTS_MAX);
        assert_string_equal(json_string_value(json_object_get(json_array_get(slow, 0), "sql")), "SELECT c54 ");
        assert_string_equal(json_string_value(json_object_get(json_array_get(slow, 49), "sql")), "SELECT c5 ");
        json_decref(o);
        (void) statement_figures_free(all);
}

static void busy_databases_leave_a_quiet_one_its_statistics(void **state) {
        enum { BUSY = 2 * SLOW_STATEMENTS_NODE_MAX / SLOW_STATEMENTS_MAX, SHAPES = 120, QUIET_SHAPES = 8 };
        const slow_run slow = { .text = "SELECT ?", .user = "alice" };
        statement_figures *all = make(), *quiet = statement_figures_open(all, 1, "quiet"), *busy[BUSY];
        size_t shapes = 0, slow_count = 0;
        char sql[64];
        (void) state;
        statement_figures_note_slow(quiet, &slow);
        for (unsigned k = 0; k < QUIET_SHAPES; k++) {
                (void) snprintf(sql, sizeof sql, "SELECT c%u", k);
                run(quiet, sql, 1, 1);
        }
        for (unsigned i = 0; i < BUSY; i++) {
                busy[i] = statement_figures_open(all, 2 + i, "busy");
                for (unsigned k = 0; k < SHAPES; k++) {
                        (void) snprintf(sql, sizeof sql, "SELECT c%u", k);
                        run(busy[i], sql, 1000000, 1);
                        if (k < SLOW_STATEMENTS_MAX)
                                statement_figures_note_slow(busy[i], &slow);
                }
        }
        for (unsigned i = 0; i < BUSY; i++) {
                assert_int_equal(calls_of(busy[i]), SHAPES);
                shapes += count_of(busy[i], "statements") - 1;
                slow_count += count_of(busy[i], "slow");
        }
        assert_in_range(shapes, STATEMENT_FIGURES_IDLE_MAX / 2, STATEMENT_FIGURES_IDLE_MAX);
        assert_int_equal(slow_count, SLOW_STATEMENTS_NODE_MAX - 1);
        assert_int_equal(count_of(quiet, "statements"), QUIET_SHAPES);
        assert_int_equal(count_of(quiet, "slow"), 1);
        assert_int_equal(calls_of(all), 0);
        (void) statement_figures_free(all);
}

static void a_purge_frees_them_once_they_are_closed(void **state) {
        catalog_entry kept = { .number = 3 };
        const database_catalog catalog = { .index = 9, .entries = &kept, .count = 1 };
        statement_figures *all = make(), *d[3];
        (void) state;
        for (unsigned i = 0; i < 3; i++) {
                d[i] = statement_figures_open(all, 1 + i, "shop");
                run(d[i], "SELECT 1", 1, 1);
        }
        statement_figures_close(d[0]);
        statement_figures_close(d[2]);
        statement_figures_forget_purged(all, &catalog);
        assert_int_equal(calls_of(d[1]), 1);
        statement_figures_close(d[1]);
        for (unsigned i = 0; i < 3; i++)
                assert_int_equal(calls_of(statement_figures_open(all, 1 + i, "shop")), 1 + i == kept.number);
        (void) statement_figures_free(all);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(shapes_count_together),
                cmocka_unit_test(the_costly_ones_stay),
                cmocka_unit_test(what_has_no_room_is_counted_together),
                cmocka_unit_test(the_last_slow_ones_are_kept),
                cmocka_unit_test(busy_databases_leave_a_quiet_one_its_statistics),
                cmocka_unit_test(a_purge_frees_them_once_they_are_closed),
        };
        rq_log_set_level(LOG_ERR);
        return cmocka_run_group_tests(tests, NULL, NULL);
}

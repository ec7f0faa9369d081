#include "sqlite/statement_ran.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/sql_shape.h"
#include "log/log.h"
#include "log/log_fields.h"

/* Writes what is told of a slow statement: its shape, or the whole statement with the values of its parameters. */
static void describe(const statement_figures *all, sqlite3_stmt *stmt, char text[static SQL_SHAPE_BYTES_MAX]) {
        const char *sql = sqlite3_sql(stmt);
        char *whole = statement_figures_show_values(all) ? sqlite3_expanded_sql(stmt) : NULL;
        if (whole != NULL)
                (void) snprintf(text, SQL_SHAPE_BYTES_MAX, "%s", whole);
        else
                sql_shape(rq_bytes_text(sql != NULL ? sql : ""), text);
        sqlite3_free(whole);
}

static void tell(statement_figures *all, const statement_run *run, sqlite3_stmt *stmt) {
        const uint64_t took_ms = run->took_ns / 1000000, waited_ms = run->waited_us / 1000;
        char text[SQL_SHAPE_BYTES_MAX], statement[SQL_SHAPE_BYTES_MAX + 16], duration[48], waited[48], rows[48], at[48];
        char id[48];
        describe(all, stmt, text);
        const char *fields[] = {
                RQ_MSG_SLOW_STATEMENT, rq_log_field_u64(duration, sizeof duration, RQ_FIELD_DURATION, took_ms),
                rq_log_field_u64(waited, sizeof waited, RQ_FIELD_WAITED, waited_ms),
                rq_log_field_u64(rows, sizeof rows, RQ_FIELD_ROWS, run->rows),
                rq_log_field_u64(id, sizeof id, RQ_FIELD_DATABASE_ID, all->database),
                rq_log_field_text(statement, sizeof statement, RQ_FIELD_STATEMENT, text),
                run->index != 0 ? rq_log_field_u64(at, sizeof at, RQ_FIELD_INDEX, run->index) : NULL, NULL,
        };
        if (run->index != 0)
                rq_log_write(LOG_WARNING, fields, "A write took %" PRIu64 " ms", took_ms);
        else
                rq_log_write(LOG_WARNING, fields, "A read took %" PRIu64 " ms", took_ms);
        statement_figures_note_slow(all, &(slow_run) { .at_us = rq_clock_wall_us(), .took_us = run->took_ns / 1000,
                                                       .waited_us = run->waited_us, .rows = run->rows,
                                                       .index = run->index, .text = text });
}

void statement_ran(statement_figures *all, statement_figure *f, const statement_run *run, sqlite3_stmt *stmt) {
        statement_figure_add(f, run->took_ns, run->rows, run->failed);
        if (all != NULL && run->took_ns / 1000 >= statement_figures_slow_us(all))
                tell(all, run, stmt);
}

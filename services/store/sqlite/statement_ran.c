#include "sqlite/statement_ran.h"

#include <stdio.h>

#include "access.h"
#include "base/clock.h"
#include "base/sql_shape.h"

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
        const rq_bytes name = run->rights.size > 0 ? access_subject_name(rights_decode(run->rights).user) : run->user;
        char text[SQL_SHAPE_BYTES_MAX], user[RIGHTS_NAME_BYTES_MAX + 1];
        describe(all, stmt, text);
        (void) snprintf(user, sizeof user, "%.*s", (int) name.size, name.size > 0 ? (const char *) name.data : "");
        statement_figures_note_slow(all, &(slow_run) { .at_us = rq_clock_wall_us(), .took_us = run->took_ns / 1000,
                                                       .waited_us = run->waited_us, .rows = run->rows,
                                                       .index = run->index, .writes = run->writes, .text = text,
                                                       .user = user });
}

void statement_ran(statement_figures *all, statement_figure *f, const statement_run *run, sqlite3_stmt *stmt) {
        if (run->is_repeat)
                statement_figure_add_time(f, run->took_ns);
        else
                statement_figure_add(f, run->took_ns, run->rows, run->failed);
        if (all != NULL && run->took_ns / 1000 >= statement_figures_slow_us(all))
                tell(all, run, stmt);
}

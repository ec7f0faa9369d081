#include "show/rows.h"

#include <strings.h>

#include "base/cleanup.h"
#include "show/grid.h"
#include "show/plan.h"
#include "show/records.h"

static const char *const names[ROW_FORM_COUNT] = {
        [ROWS_BOX] = "box", [ROWS_TABLE] = "table", [ROWS_MARKDOWN] = "markdown", [ROWS_LINE] = "line",
        [ROWS_LIST] = "list", [ROWS_CSV] = "csv", [ROWS_JSON] = "json", [ROWS_NDJSON] = "ndjson",
        [ROWS_INSERT] = "insert", [ROWS_QUOTE] = "quote",
};

const char *row_form_name(row_form form) { return names[form]; }

rq_err row_form_named(const char *name, row_form *ret_form) {
        if (strcasecmp(name, "column") == 0)
                name = names[ROWS_TABLE];
        for (row_form form = 0; form < ROW_FORM_COUNT; form++)
                if (strcasecmp(name, names[form]) == 0) {
                        *ret_form = form;
                        return RQ_OK;
                }
        return RQ_ENOENT;
}

size_t rows_count(const json_value *result) {
        const json_value *values = json_member(result, "values");
        return values != NULL ? values->count : 0;
}

rq_err rows_put(FILE *out, const row_style *style, const json_value *result) {
        const json_value *columns = json_member(result, "columns"), *values = json_member(result, "values");
        const json_value *rows = values != NULL ? values->first : NULL;
        if (columns == NULL || columns->kind != JSON_ARRAY)
                return RQ_OK;
        rows_writer w;
        const rq_err r = rows_begin(&w, out, style, columns, rows);
        rows_end(&w, r == RQ_OK);
        return r;
}

void rows_put_none(FILE *out, const row_style *style, const json_value *columns) {
        rows_writer w;
        const rq_err r = rows_begin(&w, out, style, columns, NULL);
        rows_end(&w, r == RQ_OK);
}

rq_err rows_begin(rows_writer *w, FILE *out, const row_style *style, const json_value *columns,
                  const json_value *rows) {
        *w = (rows_writer) { .out = out, .style = style, .columns = columns };
        w->is_plan = plan_is(style, columns);
        if (w->is_plan)
                return plan_more(w, rows);
        return style->form <= ROWS_MARKDOWN ? grid_begin(w, rows) : records_begin(w, rows);
}

rq_err rows_more(rows_writer *w, const json_value *rows) {
        if (w->is_plan)
                return plan_more(w, rows);
        return w->style->form <= ROWS_MARKDOWN ? grid_more(w, rows) : records_more(w, rows);
}

void rows_end(rows_writer *w, bool complete) {
        if (w->is_plan)
                plan_end(w);
        else if (w->style->form <= ROWS_MARKDOWN)
                grid_end(w, complete);
        else if (complete)
                records_end(w);
}

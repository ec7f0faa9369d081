#include "show/grid.h"

#include <stdlib.h>
#include <wchar.h>

#include "base/cleanup.h"
#include "show/text.h"
#include "show/value.h"

typedef struct border { const char *left, *line, *cross, *right; } border;
typedef struct frame { border top, middle, bottom; const char *bar; } frame;

static const frame frames[] = {
        [ROWS_BOX] = { { "┌", "─", "┬", "┐" }, { "├", "─", "┼", "┤" }, { "└", "─", "┴", "┘" }, "│" },
        [ROWS_TABLE] = { { "+", "-", "+", "+" }, { "+", "-", "+", "+" }, { "+", "-", "+", "+" }, "|" },
        [ROWS_MARKDOWN] = { { 0 }, { "|", "-", "|", "|" }, { 0 }, "|" },
};

/* In Markdown a bar would end the cell. */
static size_t append_cell(rq_buf *to, const row_style *style, const json_value *value) {
        const size_t start = to->size;
        size_t width = value_append_shown(to, style, value);
        for (size_t i = start; style->form == ROWS_MARKDOWN && width != SIZE_MAX && i < to->size; i++)
                if (to->data[i] == '|') {
                        if (rq_buf_append(to, "", 1) < 0)
                                return SIZE_MAX;
                        memmove(to->data + i + 1, to->data + i, to->size - i - 1);
                        to->data[i++] = '\\';
                        width++;
                }
        return width;
}

static void put_border(FILE *out, const border *b, const size_t *widths, size_t count) {
        if (b->left == NULL)
                return;
        for (size_t c = 0; c < count; c++) {
                (void) fputs(c == 0 ? b->left : b->cross, out);
                for (size_t i = 0; i < widths[c] + 2; i++)
                        (void) fputs(b->line, out);
        }
        (void) fprintf(out, "%s\n", b->right);
}

static void put_blanks(FILE *out, size_t count) {
        static const char blanks[] = "                                ";
        for (size_t size; count > 0; count -= size) {
                size = count < sizeof blanks - 1 ? count : sizeof blanks - 1;
                (void) fwrite(blanks, 1, size, out);
        }
}

struct grid_cell { size_t at, end, width; bool is_right; const char *colour; };

/* Where a cell has to go on in the next line, and how wide it is until there. Each line has a character at least. */
static size_t fit(const rq_buf *text, const struct grid_cell *cell, size_t columns, size_t *ret_width) {
        size_t at = cell->at;
        *ret_width = cell->width;
        if (cell->width <= columns)
                return cell->end;
        for (*ret_width = 0; at < cell->end;) {
                uint32_t c;
                bool harmless;
                const size_t size = text_character(rq_bytes_of(text->data + at, cell->end - at), &c, &harmless);
                const int width = wcwidth((wchar_t) c);
                if (*ret_width > 0 && *ret_width + (size_t) (width > 0 ? width : 0) > columns)
                        break;
                *ret_width += (size_t) (width > 0 ? width : 0);
                at += size;
        }
        return at;
}

static rq_err read_cells(const rows_writer *w, const json_value *row, bool head, rq_buf *text) {
        const row_style *style = w->style;
        const json_value *column = w->columns->first;
        struct grid_cell *cell = w->cells;
        for (const json_value *next = row->first; next != NULL && column != NULL;
             next = next->next, column = column->next, cell++) {
                const json_value declared = value_declared(column, next), *value = &declared;
                const size_t c = (size_t) (cell - w->cells), at = text->size, width = append_cell(text, style, value);
                if (width == SIZE_MAX)
                        return RQ_ENOMEM;
                *cell = (struct grid_cell) {
                        .at = at, .end = text->size, .width = width,
                        .is_right = (!head && value->kind == JSON_NUMBER) ||
                                    (c < style->width_count && style->widths[c] < 0),
                        .colour = !style->colour ? "" : head ? "\033[1m" : value->kind == JSON_NULL ? "\033[2m" : "",
                };
        }
        for (; cell < w->cells + w->columns->count; cell++) /* no node answers so */
                *cell = (struct grid_cell) { .colour = "" };
        return RQ_OK;
}

/* text is empty before and after. */
static rq_err put_row(const rows_writer *w, const json_value *row, bool head, rq_buf *text) {
        FILE *out = w->out;
        const char *bar = frames[w->style->form].bar;
        const rq_err r = read_cells(w, row, head, text);
        for (bool more = r >= 0; more;) {
                more = false;
                for (uint32_t c = 0; c < w->columns->count; c++) {
                        struct grid_cell *cell = &w->cells[c];
                        size_t width;
                        const size_t end = fit(text, cell, w->widths[c], &width);
                        const size_t gap = w->widths[c] > width ? w->widths[c] - width : 0,
                                     before = cell->is_right ? gap : 0;
                        (void) fputs(bar, out);
                        put_blanks(out, 1 + before);
                        (void) fputs(cell->colour, out);
                        if (end > cell->at)
                                (void) fwrite(text->data + cell->at, 1, end - cell->at, out);
                        (void) fputs(cell->colour[0] != '\0' ? "\033[0m" : "", out);
                        put_blanks(out, gap - before + 1);
                        cell->width -= width;
                        cell->at = end;
                        more |= end < cell->end;
                }
                (void) fputs(bar, out);
                (void) fputc('\n', out);
        }
        text->size = 0;
        return r;
}

static rq_err widen(const rows_writer *w, const json_value *row, rq_buf *scratch) {
        const row_style *style = w->style;
        const json_value *value = row->first, *column = w->columns->first;
        size_t *const widths = w->widths;
        for (size_t c = 0; column != NULL && value != NULL; c++, value = value->next, column = column->next) {
                if (c < style->width_count && style->widths[c] != 0) {
                        widths[c] = (size_t) abs(style->widths[c]);
                        continue;
                }
                const json_value declared = value_declared(column, value);
                const size_t width = append_cell(scratch, style, &declared);
                scratch->size = 0;
                if (width == SIZE_MAX)
                        return RQ_ENOMEM;
                if (width > widths[c])
                        widths[c] = width;
        }
        return RQ_OK;
}

static rq_err put_rows(rows_writer *w, const json_value *rows, rq_buf *scratch) {
        rq_err r = RQ_OK;
        for (const json_value *row = rows; r == RQ_OK && row != NULL && !ferror(w->out); row = row->next, w->count++)
                r = put_row(w, row, false, scratch);
        return r;
}

static rq_err widen_for(rows_writer *w, const json_value *rows, rq_buf *scratch) {
        rq_err r = RQ_OK;
        for (const json_value *row = rows; r == RQ_OK && row != NULL; row = row->next)
                r = widen(w, row, scratch);
        return r;
}

rq_err grid_begin(rows_writer *w, const json_value *rows) {
        RQ_CLEANUP(rq_buf_done) rq_buf scratch = {0};
        const size_t count = w->columns->count;
        const frame *f = &frames[w->style->form];
        w->widths = calloc(count + 1, sizeof *w->widths);
        w->cells = calloc(count + 1, sizeof *w->cells);
        rq_err r = w->widths != NULL && w->cells != NULL
                           ? widen(w, w->columns, &scratch)
                           : RQ_ENOMEM;
        if (r == RQ_OK)
                r = widen_for(w, rows, &scratch);
        if (r < 0)
                return r;
        put_border(w->out, &f->top, w->widths, count);
        if (!w->style->without_names) {
                r = put_row(w, w->columns, true, &scratch);
                put_border(w->out, &f->middle, w->widths, count);
        }
        return r < 0 ? r : put_rows(w, rows, &scratch);
}

/* Rows that need more room get it from here on. */
rq_err grid_more(rows_writer *w, const json_value *rows) {
        RQ_CLEANUP(rq_buf_done) rq_buf scratch = {0};
        rq_err r = widen_for(w, rows, &scratch);
        return r < 0 ? r : put_rows(w, rows, &scratch);
}

void grid_end(rows_writer *w, bool complete) {
        if (complete && w->widths != NULL)
                put_border(w->out, &frames[w->style->form].bottom, w->widths, w->columns->count);
        free(w->widths);
        free(w->cells);
        w->widths = NULL;
        w->cells = NULL;
}

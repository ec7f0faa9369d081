#include "show/plan.h"

#include <stdlib.h>

#include "show/value.h"

enum { STEPS_MAX = 10000, DEPTH_MAX = 100 };

typedef struct step { long id, parent; size_t at, size; /* of its text */ } step;

struct plan {
        step *steps;
        size_t count, capacity;
        rq_buf text;
};

bool plan_is(const row_style *style, const json_value *columns) {
        static const char *const names[] = { "id", "parent", "notused", "detail" };
        const json_value *column = columns->first;
        if ((!row_form_is_for_people(style->form) && style->form != ROWS_LIST) || columns->count != 4)
                return false;
        for (size_t i = 0; i < 4; i++, column = column->next)
                if (!rq_bytes_equal(column->text, rq_bytes_text(names[i])))
                        return false;
        return true;
}

static long number_of(const json_value *value) {
        char digits[24] = "";
        memcpy(digits, value->text.data, value->text.size < sizeof digits ? value->text.size : 0);
        return strtol(digits, NULL, 10);
}

rq_err plan_more(rows_writer *w, const json_value *rows) {
        if (w->plan == NULL && (w->plan = calloc(1, sizeof *w->plan)) == NULL)
                return RQ_ENOMEM;
        struct plan *p = w->plan;
        for (const json_value *row = rows; row != NULL && p->count < STEPS_MAX; row = row->next, w->count++) {
                const json_value *id = row->first, *parent = id != NULL ? id->next : NULL,
                                 *unused = parent != NULL ? parent->next : NULL,
                                 *detail = unused != NULL ? unused->next : NULL;
                if (detail == NULL)
                        return RQ_EPROTO;
                if (p->count == p->capacity) {
                        const size_t capacity = 2 * p->capacity + 16;
                        step *steps = realloc(p->steps, capacity * sizeof *steps);
                        if (steps == NULL)
                                return RQ_ENOMEM;
                        p->steps = steps;
                        p->capacity = capacity;
                }
                const size_t at = p->text.size;
                if (value_append_shown(&p->text, w->style, detail) == SIZE_MAX)
                        return RQ_ENOMEM;
                p->steps[p->count++] = (step) { number_of(id), number_of(parent), at, p->text.size - at };
        }
        return RQ_OK;
}

/* The next step below parent, from i on; or count. */
static size_t next_below(const struct plan *p, long parent, size_t i) {
        while (i < p->count && p->steps[i].parent != parent)
                i++;
        return i;
}

/* before: what stands before each line, 3 characters for each level. */
static void put_below(FILE *out, const struct plan *p, long parent, char *before, size_t depth) {
        for (size_t i = next_below(p, parent, 0), next; i < p->count; i = next) {
                const step *s = &p->steps[i];
                next = next_below(p, parent, i + 1);
                (void) fprintf(out, "%.*s%s%.*s\n", (int) (3 * depth), before, next < p->count ? "|--" : "`--",
                               (int) s->size, (const char *) p->text.data + s->at);
                if (depth + 1 == DEPTH_MAX || s->id == parent)
                        continue;
                memcpy(before + 3 * depth, next < p->count ? "|  " : "   ", 3);
                put_below(out, p, s->id, before, depth + 1);
        }
}

void plan_end(rows_writer *w) {
        char before[3 * DEPTH_MAX];
        if (w->plan == NULL)
                return;
        (void) fputs("QUERY PLAN\n", w->out);
        put_below(w->out, w->plan, 0, before, 0);
        free(w->plan->steps);
        rq_buf_done(&w->plan->text);
        free(w->plan);
        w->plan = NULL;
}

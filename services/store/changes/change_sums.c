#include "changes/change_sums.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "changes/change_walk.h"
#include "changes/omissions.h"
#include "changes/sqlite_rows.h"
#include "core/sql_text.h"

enum {
        LARGEST_MAX  = 20,  /* requests that are told one by one */
        SCHEMAS_MAX  = 20,  /* changes of the schema */
        DROPS_MAX    = 200, /* and behind these, those that drop a table */
        SQL_BYTES_MAX = 500,
        NOT_YET      = -1,
};

/* Rows by what was done to them: CHANGE_INSERT, CHANGE_UPDATE, CHANGE_DELETE. */
enum { KINDS = 3 };

typedef struct counted {
        char *name;
        bool is_within; /* a virtual table: its rows are bytes to anybody but that */
        uint64_t all[KINDS], of_entry[KINDS];
} counted;

typedef struct request {
        uint64_t index, clock_us, rows;
        rq_buf tables; /* JSON */
} request;

struct change_sums {
        counted *tables;
        size_t count;
        rq_buf numbers;            /* int: the place in tables of what the piece at hand calls by a number */
        rq_buf touched;            /* size_t: tables that the entry at hand has changed */
        uint64_t index, clock_us;  /* of that entry; 0: there is none */
        uint64_t date_us;          /* by which the last item was selected */
        uint64_t first, last;      /* entries that have changed something */
        uint64_t first_us, last_us, requests;
        request largest[LARGEST_MAX];
        size_t largest_count;
        rq_buf schemas;            /* JSON */
        size_t schema_count, drop_count;
        omissions omitted;
};

change_sums *change_sums_new(void) { return calloc(1, sizeof(change_sums)); }

change_sums *change_sums_free(change_sums *s) {
        if (s == NULL)
                return NULL;
        for (size_t i = 0; i < s->count; i++)
                free(s->tables[i].name);
        free(s->tables);
        for (size_t i = 0; i < s->largest_count; i++)
                rq_buf_done(&s->largest[i].tables);
        rq_buf_done(&s->numbers);
        rq_buf_done(&s->touched);
        rq_buf_done(&s->schemas);
        omissions_done(&s->omitted);
        free(s);
        return NULL;
}

/* --- JSON --------------------------------------------------------------------------------- */

static rq_err put_table(const counted *t, const uint64_t rows[static KINDS], rq_buf *out) {
        static const char *const words[KINDS] = { "inserted", "updated", "deleted" };
        rq_err r = rq_buf_append_text(out, out->size > 0 && out->data[out->size - 1] == '}' ? ",{\"table\":"
                                                                                            : "{\"table\":");
        if (r >= 0)
                r = json_text_append(out, rq_bytes_text(t->name));
        if (r >= 0 && t->is_within)
                r = rq_buf_append_text(out, ",\"within_virtual\":true");
        for (int i = 0; i < KINDS && r >= 0; i++)
                if (rows[i] > 0)
                        r = rq_buf_printf(out, ",\"%s\":%" PRIu64, words[i], rows[i]);
        return r < 0 ? r : rq_buf_append_text(out, "}");
}

static uint64_t sum(const uint64_t rows[static KINDS]) { return rows[0] + rows[1] + rows[2]; }

/* --- entries ---------------------------------------------------------------------------------- */

/* Takes the entry among the largest ones, if it belongs there. Of two that are as large, the later one. */
static rq_err rank(change_sums *s, uint64_t rows) {
        size_t at = s->largest_count;
        while (at > 0 && s->largest[at - 1].rows <= rows)
                at--;
        if (at == LARGEST_MAX)
                return RQ_OK;
        request new = { .index = s->index, .clock_us = s->clock_us, .rows = rows };
        rq_err r = RQ_OK;
        for (size_t i = 0; i < s->touched.size / sizeof(size_t) && r >= 0; i++) {
                const counted *t = &s->tables[((const size_t *) (const void *) s->touched.data)[i]];
                r = put_table(t, t->of_entry, &new.tables);
        }
        if (r < 0) {
                rq_buf_done(&new.tables);
                return r;
        }
        if (s->largest_count == LARGEST_MAX)
                rq_buf_done(&s->largest[LARGEST_MAX - 1].tables);
        else
                s->largest_count++;
        memmove(&s->largest[at + 1], &s->largest[at], (s->largest_count - 1 - at) * sizeof new);
        s->largest[at] = new;
        return RQ_OK;
}

static rq_err end_entry(change_sums *s) {
        uint64_t rows = 0, within = 0;
        const size_t count = s->touched.size / sizeof(size_t);
        const size_t *touched = (const size_t *) (const void *) s->touched.data;
        for (size_t i = 0; i < count; i++) {
                const counted *t = &s->tables[touched[i]];
                *(t->is_within ? &within : &rows) += sum(t->of_entry);
        }
        const rq_err r = count > 0 ? rank(s, rows > 0 ? rows : within) : RQ_OK;
        for (size_t i = 0; i < count; i++) {
                counted *t = &s->tables[touched[i]];
                for (int k = 0; k < KINDS; k++) {
                        t->all[k] += t->of_entry[k];
                        t->of_entry[k] = 0;
                }
        }
        s->requests += count > 0;
        s->touched.size = 0;
        s->index = 0;
        return r;
}

static rq_err begin_entry(change_sums *s, const change_item *item) {
        if (s->index == item->index)
                return RQ_OK;
        const rq_err r = end_entry(s);
        s->index = s->last = item->index;
        s->clock_us = s->last_us = item->clock_us;
        if (s->first == 0) {
                s->first = item->index;
                s->first_us = item->clock_us;
        }
        return r;
}

static rq_err find_table(change_sums *s, const change_table *described, int *ret_at) {
        for (size_t i = 0; i < s->count; i++)
                if (rq_bytes_equal(rq_bytes_text(s->tables[i].name), described->name)) {
                        *ret_at = (int) i;
                        return RQ_OK;
                }
        counted *more = reallocarray(s->tables, s->count + 1, sizeof *more);
        if (more == NULL)
                return RQ_ENOMEM;
        s->tables = more;
        more[s->count] = (counted) { .name = strndup((const char *) described->name.data, described->name.size),
                                     .is_within = (described->flags & SQLITE_TABLE_SHADOW) != 0 };
        if (more[s->count].name == NULL)
                return RQ_ENOMEM;
        *ret_at = (int) s->count++;
        return RQ_OK;
}

static rq_err add_row(change_sums *s, const change_walk *walk, const change_item *item) {
        static const int not_yet = NOT_YET;
        rq_err r = RQ_OK;
        while (r >= 0 && s->numbers.size / sizeof not_yet < change_walk_tables(walk))
                r = rq_buf_append(&s->numbers, &not_yet, sizeof not_yet);
        if (r < 0)
                return r;
        int *at = (int *) (void *) s->numbers.data + item->table;
        if (*at == NOT_YET)
                r = find_table(s, change_walk_table(walk, item->table), at);
        if (r < 0)
                return r;
        counted *t = &s->tables[*at];
        const size_t place = (size_t) *at;
        if (sum(t->of_entry) == 0)
                r = rq_buf_append(&s->touched, &place, sizeof place);
        t->of_entry[item->kind - CHANGE_INSERT]++;
        return r;
}

/* SQL that has changed the schema, and rows that are others without a word. */
static rq_err add_schema(change_sums *s, const change_item *item) {
        const bool is_sql = item->kind == CHANGE_SCHEMA;
        rq_bytes text = item->text;
        size_t at = 0;
        const bool drops = is_sql && sql_token_is(sql_text_next_token(text, &at), "DROP") &&
                           sql_token_is(sql_text_next_token(text, &at), "TABLE");
        if (s->schema_count++ >= SCHEMAS_MAX && (!drops || s->drop_count++ >= DROPS_MAX))
                return RQ_OK;
        if (text.size > SQL_BYTES_MAX) {
                text.size = SQL_BYTES_MAX;
                while (text.size > 0 && (text.data[text.size] & 0xC0) == 0x80) /* don't cut a character */
                        text.size--;
        }
        rq_err r = rq_buf_printf(&s->schemas, "%s{\"index\":%" PRIu64 ",\"%s\":", s->schemas.size > 0 ? "," : "",
                                 item->index, is_sql ? "sql" : "reloaded");
        if (r >= 0)
                r = json_text_append(&s->schemas, text);
        return r < 0 ? r : rq_buf_append_text(&s->schemas, "}");
}

/* Notes what an undo would omit. Only its execution can tell that of a virtual table. False: the filter excludes it. */
static bool select_change(change_sums *s, const change_walk *walk, const change_item *item,
                          const change_filter *filter) {
        if (item->kind > CHANGE_DELETE) {
                omissions_visit_other(&s->omitted, item, filter);
                return item->kind == CHANGE_SCHEMA || item->text.size == 0 || change_filter_has(filter, item->text);
        }
        const change_table *t = change_walk_table(walk, item->table);
        const bool is_wanted = change_filter_has(filter, t->name);
        omissions_visit(&s->omitted, item->index, is_wanted);
        if (!is_wanted && (t->flags & SQLITE_TABLE_SHADOW) == 0)
                omissions_add(&s->omitted, (omission) { .kind = OMITTED_TABLE, .index = item->index, .name = t->name });
        return is_wanted;
}

/* An undo reverts all entries from the first selected one to the last, so a period must select a run without gaps.
 * Where the clock was set back, an item therefore counts as no earlier than the one before it, and one that is dated in
 * the future as no later. */
static bool is_in_period(change_sums *s, const change_item *item, const change_filter *filter) {
        if (item->clock_us > s->date_us && (filter->newest_us == 0 || item->clock_us <= filter->newest_us))
                s->date_us = item->clock_us;
        return s->date_us >= filter->from_us && (filter->until_us == 0 || s->date_us <= filter->until_us);
}

rq_err change_sums_add(change_sums *s, rq_bytes piece, bool goes_on, const change_filter *filter,
                       change_cursor *cursor) {
        RQ_CLEANUP(change_walk_done) change_walk walk = { .in = { .bytes = piece } };
        change_item item;
        rq_err r = RQ_OK;
        s->numbers.size = 0;
        while (r >= 0 && (r = change_walk_next(&walk, &item)) == RQ_OK) {
                if (item.index < cursor->index || (item.index == cursor->index && item.sequence < cursor->sequence) ||
                    (filter->last_index > 0 && item.index > filter->last_index) || !is_in_period(s, &item, filter))
                        continue;
                if (!select_change(s, &walk, &item, filter))
                        continue;
                r = begin_entry(s, &item);
                if (r >= 0 && item.kind != CHANGE_STATE)
                        r = item.kind <= CHANGE_DELETE ? add_row(s, &walk, &item) : add_schema(s, &item);
        }
        if (r != RQ_EAGAIN)
                return r;
        *cursor = goes_on ? (change_cursor) { .index = walk.index, .sequence = walk.sequence }
                          : (change_cursor) { .index = walk.index + 1 };
        return RQ_OK;
}

/* --- all of it -------------------------------------------------------------------------------------- */

static int by_rows(const void *a, const void *b) {
        const uint64_t x = sum(((const counted *) a)->all), y = sum(((const counted *) b)->all);
        return x > y ? -1 : x < y;
}

rq_err change_sums_write(change_sums *s, rq_buf *out) {
        rq_err r = end_entry(s);
        if (r >= 0)
                r = rq_buf_printf(out, "{\"from\":%" PRIu64 ",\"to\":%" PRIu64 ",\"from_timestamp\":%" PRIu64
                                       ",\"to_timestamp\":%" PRIu64 ",\"requests\":%" PRIu64 ",\"tables\":[",
                                  s->first, s->last, s->first_us / 1000, s->last_us / 1000, s->requests);
        if (s->count > 0)
                qsort(s->tables, s->count, sizeof *s->tables, by_rows);
        for (size_t i = 0; i < s->count && r >= 0; i++)
                r = put_table(&s->tables[i], s->tables[i].all, out);
        if (r >= 0)
                r = rq_buf_append_text(out, "],\"largest\":[");
        for (size_t i = 0; i < s->largest_count && r >= 0; i++) {
                const request *one = &s->largest[i];
                r = rq_buf_printf(out, "%s{\"index\":%" PRIu64 ",\"commit_timestamp\":%" PRIu64 ",\"rows\":%" PRIu64
                                       ",\"tables\":[%.*s]}",
                                  i > 0 ? "," : "", one->index, one->clock_us / 1000, one->rows,
                                  (int) one->tables.size, (const char *) one->tables.data);
        }
        if (r >= 0)
                r = rq_buf_printf(out, "],\"schema_changes\":%zu,\"schema\":[%.*s]", s->schema_count,
                                  (int) s->schemas.size, s->schemas.size > 0 ? (const char *) s->schemas.data : "");
        omissions_end(&s->omitted);
        return r < 0 ? r : omissions_write(&s->omitted, out);
}

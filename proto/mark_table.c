#include "mark_table.h"

#include <stdlib.h>
#include <string.h>

void mark_table_done(mark_table *t) {
        for (size_t i = 0; i < t->count; i++)
                free(t->rows[i].v);
        free(t->rows);
        t->rows = NULL;
        t->count = 0;
}

/* The position of the first row whose database is not lower. */
static size_t position_of(const mark_table *t, uint64_t database) {
        size_t from = 0, until = t->count;
        while (from < until) {
                const size_t middle = from + (until - from) / 2;
                if (t->rows[middle].database < database)
                        from = middle + 1;
                else
                        until = middle;
        }
        return from;
}

static mark_row *find_row(const mark_table *t, uint64_t database) {
        const size_t at = position_of(t, database);
        return at < t->count && t->rows[at].database == database ? &t->rows[at] : NULL;
}

static bool is_purged(const mark_row *row) { return mark_row_last(row)->index == MARK_PURGED; }

mark_row *mark_table_row(const mark_table *t, uint64_t database) {
        mark_row *row = find_row(t, database);
        return row != NULL && !is_purged(row) ? row : NULL;
}

static bool find_in_row(const mark_row *row, uint64_t index, uint64_t *ret_hash) {
        uint32_t i = row->count;
        if (index == MARK_PURGED || index < row->v[0].index)
                return false;
        while (row->v[i - 1].index > index)
                i--;
        *ret_hash = row->v[i - 1].hash;
        return row->v[i - 1].index == index;
}

bool mark_table_find(const mark_table *t, uint64_t database, uint64_t index, uint64_t *ret_hash) {
        const mark_row *row = find_row(t, database);
        return row != NULL && find_in_row(row, index, ret_hash);
}

const mark_row *mark_table_search(const mark_table *t, outcome_mark mark) {
        uint64_t hash;
        for (size_t i = 0; i < t->count; i++)
                if (find_in_row(&t->rows[i], mark.index, &hash) && hash == mark.hash)
                        return &t->rows[i];
        return NULL;
}

/* --- staying bounded -------------------------------------------------------------------------- */

static bool resize(mark_row *row, uint32_t capacity) {
        stored_mark *v = reallocarray(row->v, capacity, sizeof *v);
        if (v == NULL)
                return false;
        row->v = v;
        row->capacity = capacity;
        return true;
}

static void drop_oldest(mark_row *row, uint32_t count) {
        row->count -= count;
        memmove(row->v, row->v + count, row->count * sizeof row->v[0]);
}

static bool is_old(const mark_table *t, const stored_mark *mark) {
        return mark->sequence + MARK_TABLE_RECENT <= t->sequence;
}

static void trim(mark_table *t) {
        size_t kept = 0;
        for (size_t i = 0; i < t->count; i++) {
                mark_row *row = &t->rows[i];
                uint32_t old = 0;
                if (is_purged(row) && is_old(t, mark_row_last(row))) {
                        free(row->v);
                        continue;
                }
                while (old + MARK_ROW_KEPT < row->count && is_old(t, &row->v[old]))
                        old++;
                drop_oldest(row, old);
                (void) resize(row, row->count);
                t->rows[kept++] = *row;
        }
        t->count = kept;
}

static void remove_row(mark_table *t, mark_row *row) {
        free(row->v);
        memmove(row, row + 1, (size_t) (t->rows + t->count - row - 1) * sizeof *row);
        t->count--;
}

void mark_table_remove(mark_table *t, uint64_t database) {
        mark_row *row = find_row(t, database);
        if (row != NULL)
                remove_row(t, row);
}

/* Removes the row that has been unchanged for longest, preferably a purged one. */
static void evict(mark_table *t) {
        mark_row *victim = t->rows, *const end = t->rows + t->count;
        for (mark_row *row = t->rows; row < end; row++)
                if (is_purged(row) != is_purged(victim)
                            ? is_purged(row)
                            : mark_row_last(row)->sequence < mark_row_last(victim)->sequence)
                        victim = row;
        remove_row(t, victim);
}

void mark_table_keep_last(mark_table *t) {
        for (size_t i = 0; i < t->count; i++)
                drop_oldest(&t->rows[i], t->rows[i].count - 1);
}

/* --- adding and reading ----------------------------------------------------------------------- */

static mark_row *insert_row(mark_table *t, uint64_t database) {
        mark_row row = { .database = database };
        if (t->count == MARK_TABLE_ROWS_MAX)
                evict(t);
        enum { GROWTH = 128 }; /* the array has space up to the next multiple of this */
        mark_row *rows = t->count % GROWTH == 0 ? reallocarray(t->rows, t->count + GROWTH, sizeof *rows) : t->rows;
        if (rows == NULL)
                return NULL;
        t->rows = rows;
        if (!resize(&row, 1))
                return NULL;
        const size_t at = position_of(t, database);
        memmove(rows + at + 1, rows + at, (t->count++ - at) * sizeof *rows);
        rows[at] = row;
        return &rows[at];
}

void mark_table_add(mark_table *t, database_mark mark) {
        mark_row *row = find_row(t, mark.database) ?: insert_row(t, mark.database);
        if (row == NULL)
                return;
        while (row->count > 0 && (mark_row_last(row)->index >= mark.index || is_purged(row)))
                row->count--;
        if (row->count == OUTCOME_MARKS_MAX || (row->count == row->capacity && !resize(row, row->count + 4)))
                drop_oldest(row, 1);
        row->v[row->count++] = (stored_mark) { mark.index, mark.hash, ++t->sequence };
        if (t->sequence % MARK_TABLE_RECENT == 0)
                trim(t);
}

void mark_table_advance(mark_table *t, database_mark mark) {
        const mark_row *row = find_row(t, mark.database);
        if (mark.index > (row != NULL ? mark_row_last(row)->index : 0))
                mark_table_add(t, mark);
}

size_t mark_table_read(const mark_table *t, mark_cursor *c, database_mark *ret_marks, size_t count_max) {
        size_t count = 0;
        if (!mark_table_has_unread(t, c))
                return 0;
        if (c->after == c->until)
                *c = (mark_cursor) { .after = c->after, .until = t->sealed, .sequence = c->after };
        for (size_t at = position_of(t, c->database); at < t->count; at++) {
                const mark_row *row = &t->rows[at];
                const uint64_t after = row->database == c->database ? c->sequence : c->after;
                uint32_t i = row->count;
                while (i > 0 && row->v[i - 1].sequence > after)
                        i--;
                for (; i < row->count && row->v[i].sequence <= c->until; i++) {
                        if (count == count_max)
                                return count;
                        ret_marks[count++] = (database_mark) { row->database, row->v[i].index, row->v[i].hash };
                        c->database = row->database;
                        c->sequence = row->v[i].sequence;
                }
        }
        c->after = c->until;
        return count;
}

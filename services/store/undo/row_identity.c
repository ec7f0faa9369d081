#include "undo/row_identity.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "changes/sqlite_rows.h"

rq_err row_layout_init(row_layout *layout, const catalog_table *table, const change_table *recorded) {
        const uint32_t count = (uint32_t) recorded->columns;
        *layout = (row_layout) {
                .table = table, .count = count, .has_rowids = (recorded->flags & SQLITE_TABLE_NO_ROWID) == 0,
                .texts = calloc(2 * (size_t) table->column_count + 1, sizeof *layout->texts),
                .positions = calloc((size_t) count + 1, sizeof *layout->positions),
                .stable = calloc((size_t) table->column_count + 1, sizeof *layout->stable),
                .cells = calloc(2 * ((size_t) count + table->column_count) + 1, sizeof *layout->cells),
        };
        if (layout->positions == NULL || layout->stable == NULL || layout->cells == NULL || layout->texts == NULL) {
                row_layout_done(layout);
                return RQ_ENOMEM;
        }
        for (uint32_t i = 0; i < count; i++)
                layout->positions[i] = -1;
        for (size_t i = 0; i < 2 * (size_t) table->column_count; i++)
                layout->cells[i].kind = VALUE_ABSENT;
        return RQ_OK;
}

void row_layout_done(row_layout *layout) {
        free(layout->positions);
        free(layout->stable);
        free(layout->cells);
        free(layout->texts);
        *layout = (row_layout) {0};
}

/* --- values ------------------------------------------------------------------------------ */

bool row_has_value(const catalog_table *t, const change_cell *cells, uint32_t column) {
        return !t->columns[column].generated && cells[column].kind != VALUE_ABSENT;
}

static uint64_t bits_of(double real) {
        uint64_t bits;
        memcpy(&bits, &real, sizeof bits);
        return bits;
}

/* A REAL column stores -0.0 as 0.0, so the two match. */
bool row_cells_match(const change_cell *a, const change_cell *b) {
        return a->kind == b->kind && a->integer == b->integer && a->real == b->real &&
               rq_bytes_equal(a->bytes, b->bytes);
}

bool row_change_writes(const row_change *c, uint32_t column) {
        const change_cell *from = &c->from.cells[column], *to = &c->to.cells[column];
        return row_has_value(c->layout->table, c->from.cells, column) &&
               (!row_cells_match(from, to) || bits_of(from->real) != bits_of(to->real));
}

uint64_t row_cell_hash(uint64_t hash, const change_cell *cell) {
        const bool is_real = cell->kind == VALUE_REAL && cell->real != 0;
        hash = rq_hash_mix(rq_hash_mix(hash, cell->kind), is_real ? bits_of(cell->real) : (uint64_t) cell->integer);
        for (size_t at = 0; at < cell->bytes.size; at += sizeof hash) {
                uint8_t word[sizeof hash] = {0};
                const size_t left = cell->bytes.size - at;
                memcpy(word, cell->bytes.data + at, left < sizeof word ? left : sizeof word);
                hash = rq_hash_mix(hash, rq_get_u64(word));
        }
        return rq_hash_mix(hash, cell->bytes.size);
}

static change_cell number_of(change_cell cell) {
        char text[ROW_NUMBER_BYTES] = "", *end;
        if (cell.kind != VALUE_TEXT || cell.bytes.size == 0 || cell.bytes.size >= sizeof text)
                return cell;
        memcpy(text, cell.bytes.data, cell.bytes.size);
        if (strspn(text, "0123456789+-.eE ") != cell.bytes.size)
                return cell;
        errno = 0;
        const long long integer = strtoll(text, &end, 10);
        if (errno == 0 && end > text && end[strspn(end, " ")] == '\0')
                return (change_cell) { .kind = VALUE_INTEGER, .integer = integer };
        const double real = strtod(text, &end);
        return end > text && end[strspn(end, " ")] == '\0' ? (change_cell) { .kind = VALUE_REAL, .real = real } : cell;
}

static change_cell integer_if_exact(change_cell cell) {
        if (cell.kind == VALUE_REAL && cell.real > -0x1p63 && cell.real < 0x1p63 &&
            cell.real == (double) (int64_t) cell.real)
                return (change_cell) { .kind = VALUE_INTEGER, .integer = (int64_t) cell.real };
        return cell;
}

/* The value as such a column stores it. A REAL is not made text: its digits depend on SQLite's version. */
static change_cell with_affinity(change_cell cell, catalog_affinity affinity, char text[static ROW_NUMBER_BYTES]) {
        if (affinity == AFFINITY_TEXT && cell.kind == VALUE_INTEGER) {
                (void) snprintf(text, ROW_NUMBER_BYTES, "%" PRId64, cell.integer);
                return (change_cell) { .kind = VALUE_TEXT, .bytes = rq_bytes_text(text) };
        }
        if (affinity == AFFINITY_NUMERIC)
                return integer_if_exact(number_of(cell));
        if (affinity != AFFINITY_REAL)
                return cell;
        cell = number_of(cell);
        return cell.kind == VALUE_INTEGER ? (change_cell) { .kind = VALUE_REAL, .real = (double) cell.integer } : cell;
}

/* --- rows ---------------------------------------------------------------------------------- */

uint64_t row_content_hash(const row_layout *layout, const change_cell *cells) {
        uint64_t hash = ~layout->table->hash;
        for (uint32_t i = 0; i < layout->table->column_count; i++)
                if (layout->stable[i] && !layout->table->columns[i].generated)
                        hash = row_cell_hash(hash, &cells[i]);
        return hash;
}

static row_image identify(const row_layout *layout, const change_cell *recorded, change_cell *cells, int64_t rowid) {
        const catalog_table *t = layout->table;
        row_image image = { .cells = cells, .rowid = rowid, .identity = t->hash };
        bool key_is_complete = true;
        for (uint32_t i = 0; i < layout->count; i++) {
                const int at = layout->positions[i];
                if (at >= 0)
                        cells[at] = !layout->converts ? recorded[i]
                                                      : with_affinity(recorded[i], t->columns[at].affinity,
                                                                      layout->texts[cells - layout->cells + at]);
        }
        for (uint32_t i = 0; i < t->column_count; i++) {
                if (!t->columns[i].in_key)
                        continue;
                image.has_key = true;
                key_is_complete &= layout->stable[i] && cells[i].kind != VALUE_NULL && cells[i].kind != VALUE_ABSENT;
                image.identity = row_cell_hash(image.identity, &cells[i]);
        }
        image.has_key &= key_is_complete;
        if (!image.has_key)
                image.identity = row_content_hash(layout, cells);
        return image;
}

bool row_change_read(const row_layout *layout, rq_bytes piece, const change_item *item, row_change *ret_change) {
        const bool has_old = item->kind != CHANGE_INSERT, has_new = item->kind != CHANGE_DELETE;
        change_cell *from = layout->cells, *to = from + layout->table->column_count,
                    *old = to + layout->table->column_count, *new = old + layout->count;
        if ((has_old && !change_cells_read(piece, item->old_at, layout->count, NULL, old)) ||
            (has_new && !change_cells_read(piece, item->new_at, layout->count, has_old ? old : NULL, new)))
                return false;
        *ret_change = (row_change) { .layout = layout };
        if (has_old)
                ret_change->from = identify(layout, old, from, item->old_id);
        if (has_new)
                ret_change->to = identify(layout, new, to, item->new_id);
        return true;
}

bool row_layout_gives_value(const row_layout *layout, change_kind kind, bool inverse, uint32_t recorded_column) {
        const change_cell *old = layout->cells + 2 * (size_t) layout->table->column_count + recorded_column,
                          *new = old + layout->count, *target = inverse ? old : new;
        if (kind == CHANGE_UPDATE)
                return !row_cells_match(old, new);
        return (kind == CHANGE_DELETE) == inverse && target->kind != VALUE_NULL && target->kind != VALUE_ABSENT;
}

/* --- foreign keys ---------------------------------------------------------------------------- */

/* Values that SQLite takes for equal in this column get the same hash. */
static uint64_t hash_as_compared(uint64_t hash, const catalog_link *link, const catalog_link_column *column,
                                 change_cell cell) {
        char text[ROW_NUMBER_BYTES];
        cell = integer_if_exact(with_affinity(cell, link->parent->columns[column->parent].affinity, text));
        while (column->ignores_trailing_spaces && cell.kind == VALUE_TEXT && cell.bytes.size > 0 &&
               cell.bytes.data[cell.bytes.size - 1] == ' ')
                cell.bytes.size--;
        if (!column->ignores_case || cell.kind != VALUE_TEXT)
                return row_cell_hash(hash, &cell);
        for (size_t i = 0; i < cell.bytes.size; i++)
                hash = rq_hash_mix(hash, (uint64_t) tolower(cell.bytes.data[i]));
        return rq_hash_mix(hash, cell.bytes.size);
}

uint64_t row_link_hash(const catalog_link *link, bool of_child, const change_cell *cells) {
        uint64_t hash = link->parent->hash;
        if (cells == NULL)
                return 0;
        for (uint32_t i = 0; i < link->column_count; i++) {
                const catalog_link_column *column = &link->columns[i];
                const change_cell *cell = &cells[of_child ? column->child : column->parent];
                if (cell->kind == VALUE_NULL || cell->kind == VALUE_ABSENT)
                        return 0;
                hash = hash_as_compared(rq_hash_mix(hash, column->parent), link, column, *cell);
        }
        return hash != 0 ? hash : 1;
}

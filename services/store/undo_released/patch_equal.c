#include "undo_released/patch_equal.h"

static bool is_followed(const patch *p, const row_layout *layout, const row_image *row) {
        return p->has_rules && row_needs_place(layout, row);
}

/* Those that were added since the row was recorded (fact_column_bit). */
static uint64_t added_columns(const catalog_table *t, const row_image *row) {
        uint64_t added = 0;
        for (uint32_t i = 0; i < t->column_count; i++)
                added |= row_lacks_value(t, row->cells, i) ? fact_column_bit(i) : 0;
        return added;
}

static int find_at_place(const patch *p, patch_table *table, const row_image *row, bool may_be_changed) {
        const uint64_t place = patch_fact(p, FACT_PLACE, row_place(patch_table_layout(table), row->rowid));
        if (place == PLACE_UNKNOWN || (place == PLACE_CHANGED && !may_be_changed))
                return SQLITE_NOTFOUND;
        return patch_table_find_at(table, row, place >= PLACE_ROWID ? (int64_t) (place - PLACE_ROWID) : row->rowid);
}

int patch_equal_find_untouched(const patch *p, patch_table *table, const row_image *row) {
        return is_followed(p, patch_table_layout(table), row) ? find_at_place(p, table, row, false) : SQLITE_NOTFOUND;
}

/* Many steps may look for equal rows, so the candidates are compared only once. */
static int find_and_compare(patch *p, patch_table *table, const row_image *row, bool needs_defaults,
                            bool *ret_is_ambiguous) {
        const catalog_table *t = patch_table_layout(table)->table;
        uint64_t search = rq_hash_mix(row->identity, needs_defaults);
        for (uint32_t i = 0; i < t->column_count; i++)
                search = row_cell_hash(search, &row->cells[i]);
        uint64_t common = patch_fact(p, FACT_CANDIDATES, search);
        int code = common == 0 ? patch_table_compare(table, row, needs_defaults, &common) : SQLITE_OK;
        if (code != SQLITE_OK)
                return code;
        patch_set_fact(p, FACT_CANDIDATES, search, common);
        code = patch_table_find(table, row, needs_defaults);
        const bool is_in_doubt = !needs_defaults && patch_fact(p, FACT_IN_DOUBT, row->identity) != 0;
        *ret_is_ambiguous = code == SQLITE_ROW && (is_in_doubt || patch_table_hash(table) != common);
        return code;
}

int patch_equal_find(patch *p, patch_table *table, const row_image *row, bool *ret_is_ambiguous) {
        const row_layout *layout = patch_table_layout(table);
        if (ret_is_ambiguous != NULL)
                *ret_is_ambiguous = false;
        const uint64_t added = is_followed(p, layout, row) ? added_columns(layout->table, row) : 0;
        if (ret_is_ambiguous == NULL || added == 0)
                return patch_table_find(table, row, false);
        int code = find_at_place(p, table, row, true);
        /* Unless somebody has updated an added column in an equal row, this one still has the defaults. */
        if (code == SQLITE_NOTFOUND && (patch_fact(p, FACT_WRITTEN, row->identity) & added) == 0)
                code = find_and_compare(p, table, row, true, ret_is_ambiguous);
        return code == SQLITE_NOTFOUND ? find_and_compare(p, table, row, false, ret_is_ambiguous) : code;
}

/* Under its new identity, the row still has what later writes have put into added columns. */
static void carry_written(patch *p, const row_change *step) {
        const uint64_t columns = patch_fact(p, FACT_WRITTEN, step->from.identity) &
                                 added_columns(step->layout->table, &step->to);
        patch_set_fact(p, FACT_WRITTEN, step->to.identity, patch_fact(p, FACT_WRITTEN, step->to.identity) | columns);
}

void patch_equal_record(patch *p, const patch_table *table, const row_change *step, bool is_made) {
        const row_layout *layout = step->layout;
        const uint64_t from = row_place(layout, step->from.rowid), to = row_place(layout, step->to.rowid);
        if (is_followed(p, layout, &step->from)) {
                if (!is_made)
                        patch_set_fact(p, FACT_IN_DOUBT, step->from.identity, 1);
                if (!is_made || patch_fact(p, FACT_PLACE, from) != PLACE_RECORDED)
                        patch_set_fact(p, FACT_PLACE, from, PLACE_UNKNOWN);
        }
        if (!is_followed(p, layout, &step->to))
                return;
        if (is_made && step->from.cells != NULL)
                carry_written(p, step);
        if (!is_made || step->from.has_key) { /* a search by key doesn't read the rowid */
                patch_set_fact(p, FACT_PLACE, to, PLACE_UNKNOWN);
                return;
        }
        const int64_t rowid = patch_table_rowid(table);
        if (rowid == step->to.rowid) {
                patch_set_fact(p, FACT_PLACE, to, PLACE_RECORDED);
                return;
        }
        const bool fits = rowid >= 0 && rowid <= INT64_MAX - PLACE_ROWID;
        patch_set_fact(p, FACT_PLACE, to, fits ? PLACE_ROWID + (uint64_t) rowid : PLACE_UNKNOWN);
        if (patch_fact(p, FACT_PLACE, row_place(layout, rowid)) == PLACE_RECORDED)
                patch_set_fact(p, FACT_PLACE, row_place(layout, rowid), PLACE_UNKNOWN);
}

#include "undo_released/facts.h"

_Static_assert(sizeof(void *) == sizeof(uint64_t), "a value is stored in place of a pointer");

void facts_done(facts *f) {
        rq_table_done(&f->values);
        f->error = RQ_OK;
}

uint64_t facts_get(const facts *f, uint64_t key) {
        for (; f != NULL; f = f->base) {
                const void *stored = f->values.count > 0 ? rq_table_get(&f->values, key) : NULL;
                if (stored != NULL)
                        return (uintptr_t) stored >> 1;
        }
        return 0;
}

bool facts_set(facts *f, uint64_t key, uint64_t value) {
        if (f->error < 0 || facts_get(f, key) == value)
                return false;
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the table never dereferences its values */
        void *stored = (void *) (uintptr_t) (value << 1 | 1);
        f->error = f->values.count < FACTS_MAX ? rq_table_put(&f->values, key, stored) : RQ_EFULL;
        return f->error >= 0;
}

uint64_t fact_step(const row_change *c, uint32_t column, bool has_rules) {
        if (c->from.cells == NULL)
                return fact_key(FACT_DONE, rq_hash_mix(c->to.identity, row_content_hash(c->layout, c->to.cells)));
        if (c->to.cells == NULL && c->from.has_key && has_rules)
                return fact_key(FACT_DONE, rq_hash_mix(~c->from.identity, row_content_hash(c->layout, c->from.cells)));
        if (c->to.cells == NULL)
                return fact_key(FACT_DONE, c->from.identity);
        const uint64_t hash = row_cell_hash(rq_hash_mix(c->from.identity, column), &c->from.cells[column]);
        return fact_key(FACT_DONE, row_cell_hash(hash, &c->to.cells[column]));
}

bool row_lacks_value(const catalog_table *t, const change_cell *cells, uint32_t column) {
        return !t->columns[column].generated && cells[column].kind == VALUE_ABSENT;
}

bool row_needs_place(const row_layout *layout, const row_image *row) {
        if (row->cells == NULL || row->has_key || layout->converts || layout->table->rowid_name == NULL)
                return false;
        for (uint32_t i = 0; i < layout->table->column_count; i++)
                if (!layout->stable[i] && !layout->table->columns[i].generated)
                        return true;
        return false;
}

uint64_t row_place(const row_layout *layout, int64_t rowid) {
        return rq_hash_mix(rq_hash_mix(layout->table->hash, UINT64_MAX), (uint64_t) rowid);
}

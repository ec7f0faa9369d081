#include "undo/plan_writer.h"

#include "base/checksum.h"

bool step_writes(const row_change *c, uint32_t column) {
        const catalog_table *t = c->layout->table;
        if (c->from.cells == NULL || c->to.cells == NULL)
                return column == t->column_count;
        return column < t->column_count ? row_change_writes(c, column)
                                        : has_hidden_rowid(t) && c->from.rowid != c->to.rowid;
}

/* Other columns are compared where only values show that it is the right row: without a key, and after a rebuild. */
bool step_describe(step *s, const crossing *from) {
        const row_change *c = &from->change;
        const catalog_table *t = c->layout->table;
        const bool has_row = c->from.cells != NULL, deletes = c->to.cells == NULL;
        const bool compares_all = deletes || !c->from.has_key || c->layout->converts;
        bool changes = step_writes(c, t->column_count);
        *s = (step) { .change = *c, .name = from->name, .uses = s->uses };
        s->uses[t->column_count] = (has_row && !c->from.has_key ? USE_KEY : 0) |
                                   (changes && !deletes && has_hidden_rowid(t) && c->layout->has_rowids ? USE_SET : 0);
        for (uint32_t i = 0; i < t->column_count; i++) {
                const bool sets = has_row ? step_writes(c, i) : row_has_value(t, c->to.cells, i),
                           finds = c->from.has_key && t->columns[i].in_key,
                           compares = has_row && row_has_value(t, c->from.cells, i) &&
                                      (finds ? c->layout->converts : sets || compares_all);
                s->uses[i] = (sets ? USE_SET : 0) | (finds ? USE_KEY : 0) | (compares ? USE_SAME : 0);
                changes |= sets;
        }
        return changes;
}

static void put_number(plan_writer *w, uint64_t number) {
        planning_note(w->planning, change_put_number(w->out, number));
}

static void put_text(plan_writer *w, const char *text) {
        planning_note(w->planning, change_put_bytes(w->out, rq_bytes_text(text != NULL ? text : "")));
}

static size_t begin(plan_writer *w, plan_record kind) {
        const uint8_t head[PLAN_SIZE_BYTES + 1] = { [PLAN_SIZE_BYTES] = (uint8_t) kind };
        planning_note(w->planning, rq_buf_append(w->out, head, sizeof head));
        return w->out->size - sizeof head;
}

static void end(plan_writer *w, size_t start) {
        if (w->planning->outcome.error >= 0)
                rq_put_u32(w->out->data + start, (uint32_t) (w->out->size - start - PLAN_SIZE_BYTES));
}

static void flush_draft(plan_writer *w) {
        if (w->passed + w->made == 0)
                return;
        const size_t start = begin(w, PLAN_DRAFT);
        put_number(w, RQ_TAKE(w->passed, 0));
        put_number(w, RQ_TAKE(w->made, 0));
        end(w, start);
}

void plan_put_from_draft(plan_writer *w, bool makes) {
        if (!makes && w->made > 0)
                flush_draft(w);
        w->passed += !makes;
        w->made += makes;
}

/* Returns its slot. */
static uint32_t put_shape(plan_writer *w, const catalog_table *t, change_kind kind, const uint8_t *uses) {
        const change_cell pattern = { .bytes = rq_bytes_of(uses, t->column_count + 1) };
        const uint64_t hash = row_cell_hash(t->hash + kind, &pattern), slot = hash % (PLAN_SLOTS / 2);
        if (RQ_TAKE(w->shapes[slot], hash) == hash)
                return w->first_slot + (uint32_t) slot;
        const size_t start = begin(w, PLAN_SHAPE);
        put_number(w, w->first_slot + slot);
        put_number(w, kind);
        put_text(w, t->name);
        for (unsigned use = 0; use < PLAN_USES; use++) {
                for (uint32_t i = 0; i <= t->column_count; i++) {
                        if ((uses[i] >> use & 1) == 0)
                                continue;
                        const catalog_column *c = i < t->column_count ? &t->columns[i] : NULL;
                        put_number(w, use);
                        put_text(w, c != NULL ? c->name : t->kind == CATALOG_VIRTUAL ? t->name : t->rowid_name);
                        put_text(w, use == PLAN_SAME ? "BINARY" : use == PLAN_KEY && c != NULL ? c->key_collation : "");
                }
        }
        end(w, start);
        return w->first_slot + (uint32_t) slot;
}

static size_t begin_step(plan_writer *w, const catalog_table *t, change_kind kind, const uint8_t *uses, uint64_t name) {
        flush_draft(w);
        const uint32_t slot = put_shape(w, t, kind, uses);
        const size_t start = begin(w, PLAN_STEP);
        put_number(w, slot);
        planning_note(w->planning, change_put_word(w->out, name));
        return start;
}

void plan_put_step(plan_writer *w, const step *s) {
        const row_change *c = &s->change;
        const catalog_table *t = c->layout->table;
        const change_kind kind = c->from.cells == NULL ? CHANGE_INSERT : c->to.cells == NULL ? CHANGE_DELETE
                                                                                             : CHANGE_UPDATE;
        const size_t start = begin_step(w, t, kind, s->uses, s->name);
        for (unsigned use = 0; use < PLAN_USES; use++) {
                const row_image *row = use == PLAN_SET ? &c->to : &c->from;
                const change_cell rowid = { .kind = VALUE_INTEGER, .integer = row->rowid };
                for (uint32_t i = 0; i <= t->column_count; i++)
                        if ((s->uses[i] >> use & 1) != 0)
                                planning_note(w->planning,
                                              change_put_cell(w->out, i < t->column_count ? &row->cells[i] : &rowid));
        }
        end(w, start);
}

/* The command goes into the hidden column that has the table's name. */
void plan_put_rebuild(plan_writer *w, const catalog_table *full_text) {
        const size_t start = begin_step(w, full_text, CHANGE_INSERT, (const uint8_t[]) { USE_SET }, 0);
        put_number(w, VALUE_TEXT);
        put_text(w, "rebuild");
        end(w, start);
}

static void put_texts(plan_writer *w, plan_record kind, const char *const *texts, size_t count) {
        const size_t start = begin(w, kind);
        for (size_t i = 0; i < count; i++)
                put_text(w, texts[i]);
        end(w, start);
}

size_t plan_put_result(plan_writer *w, const change_origin *origin, uint64_t script_at) {
        planning *p = w->planning;
        const undo_outcome *o = &p->outcome;
        const uint64_t numbers[] = {
                [PLAN_SCRIPT_AT] = script_at, [PLAN_DONE] = o->done,
                [PLAN_SKIPPED_COUNT] = o->left_count, [PLAN_FOREIGN_KEYS] = p->foreign_keys,
                [PLAN_WROTE_VIRTUAL] = o->wrote_virtual, [PLAN_IS_INCOMPLETE] = o->is_incomplete,
                [PLAN_NUMBERS] = origin->first, origin->last, origin->branch,
        };
        flush_draft(w);
        const size_t result = begin(w, PLAN_RESULT);
        for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
                put_number(w, numbers[i]);
        put_text(w, o->problem);
        end(w, result);
        for (const undo_left *entry = o->left; entry < o->left + o->listed; entry++)
                put_texts(w, PLAN_SKIPPED, (const char *const[]) { entry->table, entry->row, entry->why }, 3);
        for (size_t i = 0; i < omissions_count(&o->omitted); i++) {
                const omission one = omissions_at(&o->omitted, i);
                const size_t start = begin(w, PLAN_OMISSION);
                put_number(w, one.index);
                planning_note(p, change_put_state(w->out, one.name, (change_state) { one.kind, one.detail }));
                end(w, start);
        }
        for (uint32_t i = 0; i < p->now.table_count; i++) /* for foreign keys, which no virtual table takes part in */
                if (p->subjects[i].attempt.needs_key_check && p->now.tables[i].kind != CATALOG_VIRTUAL)
                        put_texts(w, PLAN_WRITTEN, (const char *const[]) { p->now.tables[i].name }, 1);
        return result;
}

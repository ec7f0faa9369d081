#include "undo_released/patch_links.h"

#include <stdio.h>

/* One end of a foreign key that a step changes. */
typedef struct link_change {
        const catalog_link *link;
        bool of_child;
        uint64_t from, to;
} link_change;

/* Iterates from *cursor = 0 on. False: there are no more. */
static bool next_change(const patch *p, const row_change *step, uint32_t *cursor, link_change *ret_change) {
        const catalog_table *t = step->layout->table;
        while (t->is_linked && *cursor < 2 * p->catalog.link_count) {
                const catalog_link *link = &p->catalog.links[*cursor / 2];
                const bool of_child = (*cursor)++ % 2 == 1;
                if ((of_child ? link->child : link->parent) != t)
                        continue;
                *ret_change = (link_change) { link, of_child, row_link_hash(link, of_child, step->from.cells),
                                              row_link_hash(link, of_child, step->to.cells) };
                if (ret_change->from != ret_change->to)
                        return true;
        }
        return false;
}

static uint32_t column_of(const link_change *c, uint32_t i) {
        return c->of_child ? c->link->columns[i].child : c->link->columns[i].parent;
}

static bool includes(const link_change *c, const bool *columns) {
        for (uint32_t i = 0; i < c->link->column_count; i++)
                if (columns[column_of(c, i)])
                        return true;
        return false;
}

static bool is_set(const patch *p, unsigned kind, uint64_t key) { return key != 0 && patch_fact(p, kind, key) != 0; }

static bool lacks_parent(const patch *p, const link_change *c) {
        return is_set(p, FACT_NO_CHILDREN, c->to) ||
               (c->to != 0 && (patch_fact(p, FACT_TABLE, c->link->parent->hash) & TABLE_REPLACED) != 0);
}

bool patch_links_allow(patch *p, const row_change *step, bool *columns, char ret_why[static UNDO_WHY_BYTES]) {
        bool allowed = true;
        link_change c;
        for (uint32_t cursor = 0; next_change(p, step, &cursor, &c);) {
                if ((columns != NULL && !includes(&c, columns)) ||
                    (c.of_child ? !lacks_parent(p, &c)
                                : !is_set(p, FACT_PINNED, c.from) && !is_set(p, FACT_PINNED, c.to)))
                        continue;
                (void) snprintf(ret_why, UNDO_WHY_BYTES,
                                c.of_child ? "its parent in %.100s is gone, or another row has that key now"
                                           : "rows of %.100s that refer to its key would lose their parent",
                                (c.of_child ? c.link->parent : c.link->child)->name);
                allowed = false;
                for (uint32_t i = 0; columns != NULL && i < c.link->column_count; i++)
                        columns[column_of(&c, i)] = false;
        }
        return allowed;
}

static void suspect(patch *p, uint64_t key) { patch_check(p, rq_buf_append(&p->suspects, &key, sizeof key)); }

static bool has_children(const patch *p, uint64_t key) {
        return is_set(p, FACT_CHILDREN, key) || is_set(p, FACT_ADOPTED, key);
}

static void record_parent(patch *p, const link_change *c, bool done) {
        const patch_subject *children = patch_subject_of(p, c->link->child);
        if (done && has_children(p, c->to) && (is_set(p, FACT_VACATED, c->to) || is_set(p, FACT_PARENT_LOST, c->to)))
                p->must_repeat |= patch_learn(p, FACT_PINNED, c->to);
        if (done && has_children(p, c->from))
                patch_set_fact(p, FACT_VACATED, c->from, 1);
        /* No check would notice the orphans, and the next row to get the key would inherit them. */
        if (done && has_children(p, c->from) && !p->foreign_keys)
                p->must_repeat |= patch_learn(p, FACT_PINNED, c->from);
        patch_subject_of(p, c->link->parent)->has_vacated |= done && c->from != 0;
        for (int i = 0; i < 2 && children->in_patch; i++) {
                const uint64_t key = i == 0 ? c->from : c->to;
                if (key != 0)
                        patch_set_fact(p, FACT_PARENT_LOST, key, !done);
                if (key != 0 && !done)
                        suspect(p, key);
        }
}

static void record_child(patch *p, const link_change *c, bool done) {
        if (done && is_set(p, FACT_PARENT_LOST, c->to))
                suspect(p, c->to);
        if (!done && c->from != 0 && patch_learn(p, FACT_ADOPTED, c->from))
                patch_subject_of(p, c->link->parent)->has_new_children = true;
}

void patch_links_record(patch *p, const row_change *step, patch_result result, const bool *conflicts) {
        link_change c;
        for (uint32_t cursor = 0; next_change(p, step, &cursor, &c);) {
                const bool done = result == STEP_DONE && (conflicts == NULL || !includes(&c, conflicts));
                if (!c.of_child)
                        record_parent(p, &c, done);
                else if (result != STEP_NO_ROW)
                        record_child(p, &c, done);
        }
}

void patch_links_record_repeated(patch *p, const row_change *step, bool is_intact) {
        link_change c;
        for (uint32_t cursor = 0; next_change(p, step, &cursor, &c);)
                if (!c.of_child && c.to != 0 && is_intact)
                        patch_set_fact(p, FACT_PARENT_LOST, c.to, 0);
}

void patch_links_review(patch *p) {
        const uint64_t *suspects = (const uint64_t *) (const void *) p->suspects.data;
        for (size_t i = 0; i < p->suspects.size / sizeof *suspects; i++)
                if (is_set(p, FACT_PARENT_LOST, suspects[i]))
                        p->must_repeat |= patch_learn(p, FACT_NO_CHILDREN, suspects[i]);
        p->suspects.size = 0;
        for (uint32_t i = 0; i < p->catalog.table_count; i++)
                p->must_repeat |= p->subjects[i].has_vacated && p->subjects[i].has_new_children;
}

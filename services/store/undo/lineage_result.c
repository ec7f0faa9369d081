/* Resolves the followed tables against the current catalog: row layouts, the role of each change, and problems. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "undo/lineage_private.h"

#define HOW_TO_GET_IT "rqctl dump FILE TABLE --as-of %" PRIu64 " saves it as it was"

static void find_problem(const lineage *l, track *t) {
        const bool is_older = !t->created.in_patch && !t->is_shadow, has_rows = t->has_patch_rows;
        const track *heir = t->exists && t->former_name != NULL ? track_find(l, t->former_name) : NULL;
        if (t->is_copy && has_rows && !t->rebuilt.in_patch)
                track_set_problem(t, "these rows were copied for the rebuild that request %" PRIu64 " completed",
                                  t->rebuilt.index);
        if (t->is_copy)
                return;
        if (!t->exists && has_rows && l->before == 0)
                track_set_problem(t, "request %" PRIu64 " dropped this table", t->dropped.index);
        if (!t->exists && (t->dropped.in_patch ? is_older : has_rows))
                track_set_problem(t, "request %" PRIu64 " dropped this table. " HOW_TO_GET_IT, t->dropped.index,
                                  has_rows ? l->before : t->dropped.index - 1);
        if (t->exists && t->table == NULL && has_rows)
                track_set_problem(t, "this table no longer exists");
        if (t->rebuilt.in_patch && is_older)
                track_set_problem(t, "request %" PRIu64 " rebuilt this table, which is not undone. " HOW_TO_GET_IT,
                                  t->rebuilt.index, t->rebuilt.index - 1);
        if (t->narrowed.index != 0 && is_older)
                track_set_problem(t, "request %" PRIu64 " dropped a column of this table. " HOW_TO_GET_IT,
                                  t->narrowed.index, t->narrowed.index - 1);
        if (t->reloaded.index != 0 && !t->is_shadow)
                track_set_problem(t, "request %" PRIu64 " changed values without recording them. " HOW_TO_GET_IT,
                                  t->reloaded.index, t->reloaded.index - 1);
        if (t->is_replacement && has_rows && !t->is_shadow)
                track_set_problem(t, "this table has replaced another one, so its rows are kept. rqctl dump FILE TABLE "
                                     "--as-of REQUEST saves an earlier state");
        if (heir != NULL && heir != t && heir->created.index != 0 && has_rows && !t->is_shadow)
                track_set_problem(t, "the changes belong to this table, which was named %.60s. The table that has that "
                                     "name now is not affected", t->former_name);
}

static bool is_wanted(const change_filter *filter, const char *name, const catalog_table *t) {
        return change_filter_has(filter, rq_bytes_text(name)) ||
               (t != NULL && change_filter_has(filter, rq_bytes_text((t->owner != NULL ? t->owner : t)->name)));
}

static void resolve_track(lineage *l, track *t, const change_filter *filter) {
        t->table = t->exists ? catalog_named(l->now, rq_bytes_text(t->name)) : NULL;
        t->is_wanted = is_wanted(filter, t->name, t->table);
        if (t->table == NULL || t->table->kind == CATALOG_VIRTUAL)
                return;
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        for (uint32_t i = 0; i < t->table->column_count; i++)
                note(l, rq_buf_append(&names, (void *) &t->table->columns[i].name, sizeof(char *)));
        if (l->error >= 0)
                track_describe(l, t, (char **) (void *) names.data, t->table->column_count, NULL);
}

static void resolve_layout(lineage *l, lineage_version *v) {
        track *t = v->track;
        const column *lost = NULL;
        uint32_t found = 0;
        if (t->table == NULL || t->table->kind == CATALOG_VIRTUAL)
                return;
        note(l, row_layout_init(&v->layout, t->table, &v->recorded));
        v->layout.converts = t->is_converted;
        for (uint32_t i = 0; i < v->layout.count; i++) {
                const column *c = column_at(t, v->columns[i]);
                v->layout.positions[i] = c->exists ? catalog_column_of(t->table, c->name) : -1;
                found += v->layout.positions[i] >= 0;
                lost = c->vanished && t->gained_column ? c : lost;
        }
        v->lacks_columns = found < v->layout.count;
        /* Later writes to a lost column count, too: they would go unnoticed. */
        t->is_unfollowed |= (v->has_patch_rows && found == 0) || (t->has_patch_rows && lost != NULL);
        if (t->has_patch_rows && lost != NULL)
                track_set_problem(t, "a rebuild of this table removed the column %.40s and added another, so its "
                                     "values can't be assigned%s", lost->name,
                                  l->before != 0 ? ". rqsql --as-of reads the old rows" : "");
        else if (v->has_patch_rows && found == 0)
                track_set_problem(t, "this table has none of its former columns");
}

static void note_missing_columns(lineage *l, row_layout *layout) {
        bool **is_missing = &l->is_missing[layout->table - l->now->tables];
        if (*is_missing == NULL)
                *is_missing = calloc((size_t) layout->table->column_count + 1, sizeof **is_missing);
        note(l, *is_missing != NULL ? RQ_OK : RQ_ENOMEM);
        for (uint32_t i = 0; i < layout->count; i++)
                if (layout->positions[i] >= 0)
                        layout->stable[layout->positions[i]] = true;
        for (uint32_t i = 0; *is_missing != NULL && i < layout->table->column_count; i++)
                (*is_missing)[i] |= !layout->stable[i];
}

/* A column is stable if every version of the table has it. */
static void mark_stable_columns(const lineage *l, row_layout *layout) {
        const bool *is_missing = l->is_missing[layout->table - l->now->tables];
        for (uint32_t i = 0; i < layout->table->column_count; i++)
                layout->stable[i] = is_missing == NULL || !is_missing[i];
}

rq_err lineage_resolve(lineage *l, const catalog *now, const change_filter *filter) {
        uint64_t key;
        size_t cursor = 0;
        lineage_version *v;
        l->now = now;
        l->is_missing = (bool **) calloc((size_t) now->table_count + 1, sizeof *l->is_missing);
        if (l->is_missing == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < track_count(l); i++)
                resolve_track(l, track_at(l, i), filter);
        while (l->error >= 0 && (v = rq_table_next(&l->versions, &cursor, &key)) != NULL) {
                v->track->is_wanted |= is_wanted(filter, v->name, NULL);
                resolve_layout(l, v);
                if (v->layout.table != NULL)
                        note_missing_columns(l, &v->layout);
        }
        for (cursor = 0; (v = rq_table_next(&l->versions, &cursor, &key)) != NULL;)
                if (v->layout.table != NULL)
                        mark_stable_columns(l, &v->layout);
        for (size_t i = 0; i < track_count(l); i++)
                find_problem(l, track_at(l, i));
        return l->error;
}

rq_err lineage_find(lineage *l, uint64_t statements, rq_bytes piece, const change_table *recorded,
                    lineage_version **ret_version) {
        static const change_filter all_tables = {0};
        lineage_version *v = rq_table_get(&l->versions, lineage_version_key(statements, piece, recorded));
        if (v == NULL && lineage_add_table(l, piece, recorded, &v) >= 0 && l->now != NULL) {
                if (v->track->table == NULL)
                        resolve_track(l, v->track, &all_tables);
                resolve_layout(l, v);
                if (v->layout.table != NULL)
                        mark_stable_columns(l, &v->layout);
        }
        if (l->error < 0 || v == NULL)
                return RQ_ENOMEM;
        *ret_version = v;
        return RQ_OK;
}

lineage_role lineage_role_of(const lineage_version *v, uint64_t index, bool in_patch) {
        const track *t = v->track;
        /* A restored table has the content from before the request that dropped it. With foreign keys, DROP TABLE
         * also deletes each row first. */
        const bool is_of_drop = index == t->dropped.index && in_patch == t->dropped.in_patch,
                   is_of_restore = index == t->restored.index && !in_patch;
        if (v->layout.table != NULL && is_of_restore && t->dropped.in_patch && t->is_wanted)
                return LINEAGE_RESTORED;
        if (v->layout.table == NULL || is_of_drop || is_of_restore ||
            (in_patch && t->rebuilt.in_patch && index == t->rebuilt.index))
                return LINEAGE_IGNORE;
        return in_patch && t->is_wanted && !t->is_unfollowed && !t->is_replacement ? LINEAGE_PATCH : LINEAGE_KEEP;
}

const row_layout *lineage_layout(const lineage_version *v) { return &v->layout; }

uint32_t lineage_age(const lineage_version *v) { return v->track->rebuilds - v->rebuilds; }

uint64_t lineage_last_restore(const lineage *l) {
        uint64_t last = 0;
        for (size_t i = 0; i < track_count(l); i++)
                if (track_at(l, i)->dropped.in_patch && track_at(l, i)->restored.index > last)
                        last = track_at(l, i)->restored.index;
        return last;
}

bool lineage_is_reverted(const lineage *l, uint64_t statement) {
        for (size_t i = 0; i < track_count(l); i++)
                if (track_at(l, i)->dropped.statement == statement && track_at(l, i)->restored.index != 0)
                        return true;
        return false;
}

void lineage_check_selection(const lineage_version *v, uint64_t index, omissions *omitted) {
        const track *t = v->track;
        omissions_visit(omitted, index, t->is_wanted);
        if (t->is_wanted || t->is_copy)
                return;
        const char *suffix = t->is_shadow ? strrchr(t->name, '_') : NULL;
        const rq_bytes name = rq_bytes_of(t->name, suffix != NULL ? (size_t) (suffix - t->name) : strlen(t->name));
        omissions_add(omitted, (omission) { .kind = OMITTED_TABLE, .index = index, .name = name });
}

static void omit_column(const lineage *l, const track *t, column *c, uint64_t index, omissions *omitted) {
        char name[2 * OMISSION_TEXT_BYTES], before[24];
        (void) snprintf(name, sizeof name, "%s.%s", t->name, c->name);
        (void) snprintf(before, sizeof before, "%" PRIu64, l->before);
        omissions_add(omitted, (omission) { OMITTED_COLUMN, index, rq_bytes_text(name), rq_bytes_text(before) });
        c->is_omitted = true;
}

bool lineage_lacks_columns(const lineage_version *v) { return v->lacks_columns; }

void lineage_check_values(const lineage *l, lineage_version *v, const change_item *item, omissions *omitted) {
        const bool is_undo = l->before != 0;
        for (uint32_t i = 0; i < v->layout.count; i++) {
                column *c = v->layout.positions[i] < 0 ? column_at(v->track, v->columns[i]) : NULL;
                if (c == NULL || c->is_omitted || !row_layout_gives_value(&v->layout, item->kind, is_undo, i))
                        continue;
                omit_column(l, v->track, c, item->index, omitted);
                if (is_undo && c->may_be_moved)
                        track_set_problem(v->track, "its column %.40s was dropped since. If the values were moved to "
                                                    "a new column, they are not reverted there. rqsql --as-of "
                                                    "%" PRIu64 " has them", c->name, l->before);
                else if (!is_undo)
                        track_set_problem(v->track, "its column %.100s was dropped since", c->name);
        }
}

bool lineage_next(const lineage *l, size_t *cursor, lineage_result *ret_result) {
        if (*cursor >= track_count(l))
                return false;
        const track *t = track_at(l, (*cursor)++);
        const bool had_other_name = !t->exists && t->former_name != NULL && t->renamed.index == t->dropped.index;
        *ret_result = (lineage_result) {
                .name = had_other_name ? t->former_name : t->name,
                .table = t->table, .is_shadow = t->is_shadow, .has_predecessor = t->has_predecessor,
                .is_restored = t->restored.index != 0 && t->dropped.in_patch,
                .only_deletes = !t->has_patch_values,
                .problem = t->is_wanted && t->problem[0] != '\0' ? t->problem : NULL,
                .is_new = t->created.index != 0 || t->restored.index != 0 || t->rebuilt.index != 0,
        };
        return true;
}

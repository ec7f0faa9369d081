/* Resolves the followed tables against the current catalog: row layouts, the role of each change, and problems. */
#include <inttypes.h>
#include <stdio.h>

#include "undo/lineage_private.h"

#define HOW_TO_GET_IT "rqctl dump FILE TABLE --as-of %" PRIu64 " saves it as it was"

/* An undo may rebuild a full-text index although it changes no row. */
static bool has_changed_rows(const track *t) {
        static const char *const of_index[] = {
                "_data", "_idx", "_docsize", "_config", "_segments", "_segdir", "_stat",
        };
        for (size_t i = 0; t->is_shadow && !t->has_patch_writes && i < sizeof of_index / sizeof of_index[0]; i++)
                if (sqlite3_stricmp(strrchr(t->name, '_'), of_index[i]) == 0)
                        return false;
        return t->net_change != 0;
}

static void find_problem(const lineage *l, track *t) {
        const bool is_older = !t->created.in_patch && !t->is_shadow, has_rows = has_changed_rows(t);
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
        if (t->has_two_copies && has_rows)
                track_set_problem(t, "the changed table was dropped, and this one or %.60s may be its copy. rqctl dump "
                                     "FILE TABLE --as-of REQUEST saves an earlier state", t->dropped_as);
        if (t->is_replacement && has_rows)
                track_set_problem(t, "this table has replaced another one, so its rows are kept. rqctl dump FILE TABLE "
                                     "--as-of REQUEST saves an earlier state");
        if (t->heir != NULL && has_rows && !t->is_shadow)
                track_set_problem(t, "the changes belong to this table, which was named %.60s. The table that has that "
                                     "name now is not affected", t->heir->name);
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
        /* No statement creates a shadow table, so only its owner tells that it has replaced another. */
        const track *owner = t->table->owner != NULL ? track_find(l, t->table->owner->name) : NULL;
        t->is_replacement |= owner != NULL && (owner->is_replacement || owner->rebuilt.index != 0);
        track_begin_columns(t);
        for (uint32_t i = 0; i < t->table->column_count; i++)
                (void) track_name_column(l, t, t->table->columns[i].name);
        track_end_columns(t);
}

/* A rebuild may have made it a virtual one. If it was one before, no values were recorded. */
static bool stores_column(const lineage_version *v, uint32_t recorded) {
        const int position = v->layout.positions[recorded];
        return position >= 0 && !(v->layout.converts && v->layout.table->columns[position].is_virtual);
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
                const column *c = v->columns[i];
                const int position = v->layout.positions[i] = c->exists ? catalog_column_of(t->table, c->name) : -1;
                found += position >= 0;
                if (position >= 0)
                        v->layout.stable[position] = c->versions == t->versions;
                lost = c->vanished && t->gained_column ? c : lost;
                v->lacks_columns |= !stores_column(v, i);
        }
        /* Later writes to a lost column count, too: they would go unnoticed. */
        t->is_unfollowed |= (v->has_patch_rows && found == 0) || lost != NULL;
        if (t->net_change == 0)
                return;
        if (lost != NULL)
                track_set_problem(t, "a rebuild of this table removed the column %.40s and added another, so its "
                                     "values can't be assigned%s", lost->name,
                                  l->before != 0 ? ". rqsql --as-of reads the old rows" : "");
        else if (v->has_patch_rows && found == 0)
                track_set_problem(t, "this table has none of its former columns");
}

static void find_heir(const lineage *l, const lineage_version *v) {
        const track *heir = v->has_patch_rows && v->track->exists ? track_find(l, v->name) : NULL;
        if (heir != NULL && heir != v->track && heir->created.index != 0)
                v->track->heir = heir;
}

rq_err lineage_resolve(lineage *l, const catalog *now, const change_filter *filter) {
        uint64_t key;
        size_t cursor = 0;
        l->now = now;
        EACH_TRACK(t, l)
                resolve_track(l, t, filter);
        for (lineage_version *v; l->error >= 0 && (v = rq_table_next(&l->versions, &cursor, &key)) != NULL;) {
                v->track->is_wanted |= is_wanted(filter, v->name, NULL);
                resolve_layout(l, v);
                find_heir(l, v);
        }
        EACH_TRACK(t, l)
                find_problem(l, t);
        return l->error;
}

void lineage_resolve_version(lineage *l, lineage_version *v) {
        if (v->track->table == NULL)
                resolve_track(l, v->track, &(change_filter) {0});
        resolve_layout(l, v);
}

lineage_role lineage_role_of(const lineage_version *v, uint64_t index, bool in_patch) {
        const track *t = v->track;
        if (v->layout.table == NULL || (in_patch && t->rebuilt.in_patch && index == t->rebuilt.index))
                return LINEAGE_IGNORE;
        /* A restored table has the content from before the request that dropped it. With foreign keys, DROP TABLE
         * also deletes each row first. */
        for (const absence *a = t->absences; a != NULL; a = a->earlier) {
                if (index == a->restored.index && !in_patch)
                        return a->dropped.in_patch && t->is_wanted ? LINEAGE_RESTORED : LINEAGE_IGNORE;
                if (index == a->dropped.index && in_patch == a->dropped.in_patch)
                        return LINEAGE_IGNORE;
        }
        if (in_patch && t->is_shadow && t->net_change == 0)
                return LINEAGE_IDLE;
        return in_patch && t->is_wanted && !t->is_unfollowed && !t->is_replacement ? LINEAGE_PATCH : LINEAGE_KEEP;
}

const row_layout *lineage_layout(const lineage_version *v) { return &v->layout; }

uint32_t lineage_age(const lineage_version *v) { return v->track->rebuilds - v->rebuilds; }

/* The absence that began in the patch, if the table is there now. Otherwise all zero. */
static absence reverted_drop(const track *t) {
        const absence *a = t->exists ? t->absences : NULL;
        while (a != NULL && !a->dropped.in_patch)
                a = a->earlier;
        return a != NULL ? *a : (absence) {0};
}

uint64_t lineage_last_restore(const lineage *l) {
        uint64_t last = 0;
        EACH_TRACK(t, l)
                if (reverted_drop(t).restored.index > last)
                        last = reverted_drop(t).restored.index;
        return last;
}

bool lineage_is_reverted(const lineage *l, uint64_t statement) {
        EACH_TRACK(t, l)
                if (reverted_drop(t).dropped.statement == statement)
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
                column *c = stores_column(v, i) ? NULL : v->columns[i];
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

bool lineage_is_new_place(const lineage_version *v, change_kind kind) {
        return v->track->created.in_patch || (kind == CHANGE_UPDATE && v->track->has_new_column);
}

static bool is_restored(const removal *r) {
        for (const absence *a = r->track->absences; a != NULL; a = a->earlier)
                if (a->dropped.statement == r->at.statement)
                        return true;
        return false;
}

static bool keeps_columns(const removal *r) {
        const column *c = r->track->columns;
        while (c != NULL && !c->vanished)
                c = c->next;
        return c == NULL && r->column == NULL && r->track->table != NULL && r->was_described;
}

bool lineage_next_removal(const lineage *l, lineage_removal *result) {
        const removal *r = result->removal != NULL ? result->removal->earlier : l->removals;
        while (r != NULL && is_restored(r))
                r = r->earlier;
        if (r == NULL)
                return false;
        *result = (lineage_removal) { .removal = r, .name = r->table, .column = r->column, .index = r->at.index,
                                      .successor = r->track->table, .written_at = r->written_at,
                                      .in_patch = r->at.in_patch, .keeps_columns = keeps_columns(r) };
        return true;
}

bool lineage_next(const lineage *l, lineage_result *result) {
        const track *t = result->track != NULL ? result->track->next : l->tracks;
        if (t == NULL)
                return false;
        const bool had_other_name = !t->exists && t->former_name != NULL && t->renamed.index == t->dropped.index;
        *result = (lineage_result) {
                .track = t, .name = had_other_name ? t->former_name : t->name,
                .table = t->table, .is_shadow = t->is_shadow, .has_predecessor = t->has_predecessor,
                .dropped_at = reverted_drop(t).dropped.index,
                .only_deletes = !t->has_patch_values, .is_rebuilt = t->rebuilt.index != 0, .named_at = t->named_at,
                .problem = t->is_wanted && t->problem[0] != '\0' ? t->problem : NULL,
                .is_new = t->created.index != 0 || t->absences != NULL || t->rebuilt.index != 0,
        };
        return true;
}

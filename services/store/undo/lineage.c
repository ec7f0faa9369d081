#include "undo/lineage.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "changes/sqlite_rows.h"
#include "core/sql_ddl.h"
#include "undo/lineage_private.h"

/* A name that is no longer valid. column: NULL for the table's own name. */
typedef struct old_name {
        struct old_name *next;
        const track *track;
        const char *table, *column;
        uint64_t statement;
        bool is_in_use; /* by a restored table */
} old_name;

static bool is_named(const char *a, const char *b) { return a != NULL && sqlite3_stricmp(a, b) == 0; }

static uint64_t name_hash(const char *name) {
        uint64_t hash = 0;
        for (; *name != '\0'; name++)
                hash = rq_hash_mix(hash, (uint64_t) tolower((uint8_t) *name));
        return hash;
}

/* Zeroed. After a failure, these return NULL. */
static void *allocate(lineage *l, size_t size) {
        void *memory = l->error >= 0 ? rq_arena_alloc(l->arena, size) : NULL;
        note(l, memory != NULL ? RQ_OK : RQ_ENOMEM);
        return memory != NULL ? memset(memory, 0, size) : NULL;
}

static const char *copy_name(lineage *l, rq_bytes name) {
        char *copy = allocate(l, name.size + 1);
        return copy != NULL && name.size > 0 ? memcpy(copy, name.data, name.size) : copy;
}

void track_set_problem(track *t, const char *format, ...) {
        va_list args;
        if (t->problem[0] != '\0')
                return;
        va_start(args, format);
        (void) vsnprintf(t->problem, sizeof t->problem, format, args);
        va_end(args);
}

lineage *lineage_new(uint64_t before) {
        lineage *l = calloc(1, sizeof *l);
        if (l != NULL)
                *l = (lineage) { .before = before, .arena = rq_arena_new(), .last_track = &l->tracks };
        return l != NULL && l->arena != NULL ? l : lineage_free(l);
}

lineage *lineage_free(lineage *l) {
        uint64_t key;
        size_t cursor = 0;
        if (l == NULL)
                return NULL;
        for (lineage_version *v; (v = rq_table_next(&l->versions, &cursor, &key)) != NULL;)
                row_layout_done(&v->layout);
        (void) rq_arena_free(l->arena);
        rq_table_done(&l->by_name);
        rq_table_done(&l->versions);
        free(l);
        return NULL;
}

/* --- columns ------------------------------------------------------------------------------ */

static column *find_column(const track *t, const char *name) {
        column *c = t->columns;
        while (c != NULL && !(c->exists && is_named(c->name, name)))
                c = c->next;
        return c;
}

static column *add_column(lineage *l, track *t, const char *name, bool is_new) {
        column *c = allocate(l, sizeof *c);
        name = copy_name(l, rq_bytes_text(name));
        if (name == NULL)
                return NULL;
        *c = (column) { .next = t->columns, .name = name, .exists = true, .is_new = is_new };
        return t->columns = c;
}

void track_begin_columns(track *t) {
        for (column *c = t->columns; c != NULL; c = c->next)
                c->vanished |= c->exists;
}

column *track_name_column(lineage *l, track *t, const char *name) {
        column *c = find_column(t, name);
        t->gained_column |= c == NULL && t->is_described;
        if (c != NULL)
                c->vanished = false;
        return c ?: add_column(l, t, name, false);
}

void track_end_columns(track *t) {
        for (column *c = t->columns; c != NULL; c = c->next)
                c->exists &= !c->vanished;
        t->is_described = true;
}

/* Otherwise, a rebuild that copies no rows would change the columns unnoticed. */
static void define_columns(lineage *l, track *t, rq_bytes sql, sql_ddl *ddl) {
        rq_err r;
        while ((r = sql_ddl_next_column(sql, ddl)) == RQ_OK)
                (void) track_name_column(l, t, ddl->column);
        t->is_described |= t->columns != NULL;
        note(l, r != RQ_ENOENT ? r : RQ_OK);
}

/* What was created during or after the patch has no values from before it. */
static void note_removal(lineage *l, const track *t, const column *c, event now) {
        removal *r = t->created.index == 0 && !t->is_shadow && (c == NULL || !c->is_added) ? allocate(l, sizeof *r)
                                                                                           : NULL;
        if (r == NULL)
                return;
        *r = (removal) { .earlier = l->removals, .track = t, .column = c != NULL ? c->name : NULL, .at = now,
                         .table = t->former_name != NULL && t->renamed.index == now.index ? t->former_name : t->name,
                         .written_at = t->last_write < now.index ? t->last_write : t->previous_write,
                         .was_described = t->is_described };
        l->removals = r;
}

static void alter_column(lineage *l, track *t, const sql_ddl *ddl, event now) {
        column *c = ddl->kind != DDL_ADD_COLUMN ? track_name_column(l, t, ddl->column) : NULL;
        /* A name that the statement introduces was free, so a rebuild has removed any column that had it. */
        column *stale = find_column(t, ddl->new_name ?: ddl->column);
        if (stale != NULL && stale != c) {
                stale->exists = false;
                stale->vanished = true;
        }
        if (ddl->kind == DDL_ADD_COLUMN) {
                column *added = add_column(l, t, ddl->column, now.in_patch);
                if (added != NULL)
                        added->is_added = true;
                t->added_column = true;
                t->has_new_column |= now.in_patch;
        } else if (c != NULL && ddl->kind == DDL_RENAME_COLUMN) {
                c->name = copy_name(l, rq_bytes_text(ddl->new_name)) ?: c->name;
        } else if (c != NULL) {
                note_removal(l, t, c, now);
                c->exists = false;
                c->may_be_moved = t->added_column || t->gained_column;
                if (now.in_patch && !c->is_new && t->narrowed.index == 0)
                        t->narrowed = now;
        }
}

/* --- tables --------------------------------------------------------------------------------- */

track *track_find(const lineage *l, const char *name) {
        return rq_table_get(&l->by_name, name_hash(name));
}

static void set_exists(lineage *l, track *t, bool exists) {
        const uint64_t key = name_hash(t->name);
        t->exists = exists;
        if (exists)
                note(l, rq_table_put(&l->by_name, key, t));
        else
                (void) rq_table_remove(&l->by_name, key);
}

/* The table that had this name last, and was dropped or renamed. */
static track *find_predecessor(const lineage *l, const char *name, const track *other_than) {
        track *found = NULL;
        uint64_t latest = 0;
        EACH_TRACK(t, l) {
                const uint64_t until = !t->exists && is_named(t->name, name) ? t->dropped.index
                                       : is_named(t->former_name, name)      ? t->renamed.index
                                                                             : 0;
                if (t != other_than && !t->is_copy && until > 0 && until >= latest) {
                        found = t;
                        latest = until;
                }
        }
        return found;
}

/* The table that has this name now, for which a track begins if necessary. After a failure, NULL. */
static track *expect_track(lineage *l, const char *name) {
        track *t = track_find(l, name);
        if (t != NULL || l->error < 0)
                return t;
        t = allocate(l, sizeof *t);
        if (t == NULL || (t->name = copy_name(l, rq_bytes_text(name))) == NULL)
                return NULL;
        *RQ_TAKE(l->last_track, &t->next) = t;
        set_exists(l, t, true);
        return t;
}

static bool is_shadow_of(const track *t, const char *owner) {
        const size_t size = strlen(owner);
        return t->is_shadow && strrchr(t->name, '_') == t->name + size &&
               sqlite3_strnicmp(t->name, owner, (int) size) == 0;
}

/* A virtual table writes to its shadow tables before its CREATE is recorded, so those have new tracks already. */
static void resume(lineage *l, track *t, event now) {
        track *new = track_find(l, t->name);
        if (new != NULL) {
                set_exists(l, new, false);
                new->is_copy = true;
                new->rebuilt = now;
        }
        absence *a = allocate(l, sizeof *a);
        if (a != NULL)
                *a = (absence) { RQ_TAKE(t->absences, a), t->dropped, now };
        t->rebuilds++;
        set_exists(l, t, true);
}

/* Whether the state had the table as the request that dropped it found it. */
static bool is_last_state(const track *t, uint64_t as_of) {
        return t->created.index <= as_of && t->renamed.index <= as_of && as_of < t->dropped.index &&
               (t->last_write < t->dropped.index ? t->last_write : t->previous_write) <= as_of;
}

/* Resumes the dropped table of which the statement begins a dump of the last state, with its shadow tables. */
static bool restore(lineage *l, const sql_ddl *ddl, event now) {
        track *old = NULL;
        if (ddl->as_of == 0 || now.in_patch)
                return false;
        EACH_TRACK(t, l)
                if (!t->exists && !t->is_copy && is_named(t->name, ddl->table) && is_last_state(t, ddl->as_of))
                        old = t;
        EACH_TRACK(t, l)
                if (old == NULL || (t->dropped.statement == old->dropped.statement && is_shadow_of(t, ddl->table) &&
                                    !is_last_state(t, ddl->as_of)))
                        return false;
        EACH_TRACK(t, l)
                if (t == old ||
                    (!t->exists && t->dropped.statement == old->dropped.statement && is_shadow_of(t, ddl->table)))
                        resume(l, t, now);
        return (l->restoring = old) != NULL;
}

static void remember_old_name(lineage *l, const track *t, const sql_ddl *ddl, event now) {
        old_name *name = allocate(l, sizeof *name);
        if (name == NULL)
                return;
        *name = (old_name) { .next = l->old_names, .track = t, .table = t->name, .statement = now.statement,
                             .column = ddl->column != NULL ? copy_name(l, rq_bytes_text(ddl->column)) : NULL };
        l->old_names = name;
}

static bool mentions(lineage *l, rq_bytes sql, const char *name) {
        bool found = false;
        note(l, sql_ddl_mentions(sql, name, &found));
        return found;
}

/* Whether the name meant another table at the time of that statement. */
static bool was_given_up_before(const old_name *name, uint64_t statement) {
        for (const old_name *n = name->next; n != NULL && n->statement > statement; n = n->next)
                if (n->column == NULL && is_named(n->table, name->table))
                        return true;
        return false;
}

/* SQLite adapts foreign keys and triggers to a rename, but not those of a table that is dropped at the time. */
static void check_restored_statement(lineage *l, rq_bytes sql) {
        track *t = l->restoring;
        for (old_name *n = l->old_names; n != NULL && n->statement > t->dropped.statement; n = n->next) {
                if (is_named(n->table, t->name) || !mentions(l, sql, n->table) ||
                    (n->column != NULL ? !mentions(l, sql, n->column) : track_find(l, n->table) == n->track) ||
                    was_given_up_before(n, t->dropped.statement))
                        continue;
                n->is_in_use = n->column == NULL;
                if (t->dropped.in_patch)
                        track_set_problem(t, "it is restored, but its foreign keys or triggers use the name %.60s, "
                                             "which was changed since: correct them", n->column ?: n->table);
        }
}

/* So another table that has such a name replaces the parent. */
static void check_old_names(const lineage *l) {
        for (const old_name *n = l->old_names; n != NULL; n = n->next) {
                track *t = n->is_in_use ? track_find(l, n->table) : NULL;
                if (t != NULL && t != n->track)
                        t->has_predecessor = true;
        }
}

static bool is_from_before(const track *t) { return t->created.index == 0 || t->has_predecessor; }

static void create_table(lineage *l, rq_bytes sql, sql_ddl *ddl, event now) {
        const char *name = ddl->table;
        if (restore(l, ddl, now))
                return;
        const track *old = find_predecessor(l, name, NULL);
        track *t = expect_track(l, name);
        if (t == NULL)
                return;
        define_columns(l, t, sql, ddl);
        t->created = now;
        t->named_at = now.index;
        t->has_predecessor = old != NULL && is_from_before(old);
        /* If the patch restores a table, its later undos may cancel changes that the dropped one had. */
        t->is_replacement = now.in_patch && (t->has_predecessor || (old != NULL && ddl->as_of != 0));
}

/* The original continues under the name and with the columns of its copy. */
static void rebuild(lineage *l, track *original, track *copy, event now) {
        if (copy->is_described) {
                track_begin_columns(original);
                for (const column *c = copy->columns; c != NULL; c = c->next)
                        if (c->exists)
                                (void) track_name_column(l, original, c->name);
                track_end_columns(original);
        }
        set_exists(l, copy, false);
        copy->is_copy = true;
        copy->rebuilt = now;
        original->dropped_as = RQ_TAKE(original->name, copy->name);
        original->former_name = NULL;
        if (!original->rebuilt.in_patch)
                original->rebuilt = original->dropped;
        original->dropped = (event) {0};
        original->named_at = now.index;
        original->is_converted = true;
        original->rebuilds++;
        set_exists(l, original, true);
}

/* Whether a table that replaces no other was created since the rename. That may be the copy. */
static bool has_newer_table(const lineage *l, const track *renamed, const track *successor) {
        EACH_TRACK(t, l)
                if (t != successor && t->exists && !t->has_predecessor &&
                    t->created.statement > renamed->renamed.statement)
                        return true;
        return false;
}

static void drop_table(lineage *l, track *t, event now) {
        track *successor = t->former_name != NULL ? track_find(l, t->former_name) : NULL;
        note_removal(l, t, NULL, now);
        set_exists(l, t, false);
        t->dropped = now;
        /* A table that is rotated, not rebuilt, has a successor that many requests write to. */
        if (successor != NULL && successor != t && successor->created.index != 0 &&
            (t->renamed.index == now.index || (successor->previous_write == 0 && !has_newer_table(l, t, successor))))
                rebuild(l, t, successor, now);
}

/* A renamed table was dropped, and its successor was taken for its copy. But this table may be the copy as well. */
static bool rivals_successor(const lineage *l, const track *t) {
        EACH_TRACK(original, l) {
                if (!is_named(original->dropped_as, t->name) || is_named(original->name, t->name) ||
                    t->created.index == 0 || t->created.index > original->rebuilt.index)
                        continue;
                original->is_unfollowed = original->has_two_copies = true;
                return true;
        }
        return false;
}

static void rename_table(lineage *l, track *t, const char *name, event now) {
        track *old = find_predecessor(l, name, t);
        const char *new_name = copy_name(l, rq_bytes_text(name));
        if (new_name == NULL)
                return;
        set_exists(l, t, false);
        t->former_name = RQ_TAKE(t->name, new_name);
        t->renamed = now;
        t->named_at = now.index;
        set_exists(l, t, true);
        if (old != NULL && !old->exists && t->created.index != 0 && t->created.statement < old->dropped.statement)
                rebuild(l, old, t, now);
        else if (old != NULL && (!old->exists || t->created.index != 0))
                t->is_replacement = true;
        if (!t->is_copy)
                t->has_predecessor |= rivals_successor(l, t) || (old != NULL && !old->exists && is_from_before(old));
}

/* SQLite drops and renames the shadow tables of a virtual table without recording a statement. */
static void follow_owner(lineage *l, const sql_ddl *ddl, event now) {
        EACH_TRACK(t, l) {
                const char *suffix = strrchr(t->name, '_');
                if (!t->exists || !is_shadow_of(t, ddl->table))
                        continue;
                char *name = ddl->kind == DDL_RENAME_TABLE ? sqlite3_mprintf("%s%s", ddl->new_name, suffix) : NULL;
                if (ddl->kind == DDL_DROP_TABLE)
                        drop_table(l, t, now);
                else if (name != NULL)
                        rename_table(l, t, name, now);
                else
                        note(l, RQ_ENOMEM);
                sqlite3_free(name);
        }
}

static void alter_or_drop(lineage *l, const sql_ddl *ddl, event now) {
        if (ddl->kind == DDL_DROP_TABLE || ddl->kind == DDL_RENAME_TABLE)
                follow_owner(l, ddl, now);
        track *t = expect_track(l, ddl->table);
        if (t == NULL)
                return;
        if (ddl->kind == DDL_RENAME_TABLE || ddl->kind == DDL_RENAME_COLUMN)
                remember_old_name(l, t, ddl, now);
        if (ddl->kind == DDL_DROP_TABLE)
                drop_table(l, t, now);
        else if (ddl->kind == DDL_RENAME_TABLE)
                rename_table(l, t, ddl->new_name, now);
        else
                alter_column(l, t, ddl, now);
}

/* --- the first pass ----------------------------------------------------------------------------- */

rq_err lineage_add_statement(lineage *l, const change_item *item, bool in_patch) {
        RQ_CLEANUP(sql_ddl_done) sql_ddl ddl = {0};
        const event now = { item->index, in_patch, ++l->statements };
        note(l, sql_ddl_read(item->text, &ddl));
        if (l->error >= 0 && ddl.kind == DDL_CREATE_TABLE)
                create_table(l, item->text, &ddl, now);
        else if (l->error >= 0 && ddl.kind != DDL_OTHER)
                alter_or_drop(l, &ddl, now);
        if (l->error >= 0 && l->restoring != NULL && l->restoring->absences->restored.index == now.index)
                check_restored_statement(l, item->text);
        if (l->restoring != NULL)
                check_old_names(l);
        return l->error;
}

rq_err lineage_add_reload(lineage *l, const change_item *item, bool in_patch) {
        const char *name = copy_name(l, item->text);
        track *t = name != NULL ? expect_track(l, name) : NULL;
        if (t != NULL)
                t->is_converted = true;
        if (t != NULL && in_patch && t->reloaded.index == 0)
                t->reloaded = (event) { .index = item->index, .in_patch = true };
        return l->error;
}

static void describe_version(lineage *l, lineage_version *v, rq_bytes piece) {
        change_reader in = { .bytes = piece, .at = v->recorded.names_at };
        rq_bytes text;
        v->rebuilds = v->track->rebuilds;
        v->track->versions++;
        v->track->is_shadow |= (v->recorded.flags & SQLITE_TABLE_SHADOW) != 0;
        v->columns = (column **) allocate(l, (v->recorded.columns + 1) * sizeof(column *));
        track_begin_columns(v->track);
        for (uint64_t i = 0; l->error >= 0 && i < v->recorded.columns && change_get_bytes(&in, &text); i++)
                if ((v->columns[i] = track_name_column(l, v->track, copy_name(l, text) ?: "")) != NULL)
                        v->columns[i]->versions++;
        track_end_columns(v->track);
}

rq_err lineage_find(lineage *l, uint64_t statements, rq_bytes piece, const change_table *recorded,
                    lineage_version **ret_version) {
        const rq_bytes description = rq_bytes_of(piece.data + recorded->at, recorded->end - recorded->at);
        const uint64_t key = row_cell_hash(rq_hash_mix(0, statements), &(change_cell) { .bytes = description });
        lineage_version *v = rq_table_get(&l->versions, key);
        if (v == NULL && (v = allocate(l, sizeof *v)) != NULL) {
                *v = (lineage_version) { .name = copy_name(l, recorded->name), .recorded = *recorded };
                if (v->name != NULL && (v->track = expect_track(l, v->name)) != NULL)
                        describe_version(l, v, piece);
                note(l, l->error ?: rq_table_put(&l->versions, key, v));
                if (l->error >= 0 && l->now != NULL)
                        lineage_resolve_version(l, v);
        }
        *ret_version = l->error >= 0 ? v : NULL;
        return l->error;
}

/* The XOR of a hash for each value that it changes, or of one for the whole row. Its undo in the same entry has the
 * same. */
static uint64_t hash_change(const lineage_version *v, rq_bytes piece, const change_item *item, uint64_t name) {
        change_reader old = { .bytes = piece, .at = item->old_at }, new = { .bytes = piece, .at = item->new_at };
        change_cell from, to;
        uint64_t hash = 0;
        name = rq_hash_mix(rq_hash_mix(0, name), item->index);
        if (item->kind != CHANGE_UPDATE)
                return name;
        for (uint64_t i = 0; i < v->recorded.columns && change_get_cell(&old, NULL, &from) &&
                             change_get_cell(&new, &from, &to); i++)
                hash ^= row_cells_match(&from, &to) ? 0 : rq_hash_mix(name, (uintptr_t) v->columns[i]);
        return hash;
}

bool lineage_add_row(lineage_version *v, rq_bytes piece, const change_item *item, uint64_t name, bool in_patch) {
        const uint64_t index = item->index;
        v->track->has_patch_values |= in_patch && item->kind != CHANGE_DELETE;
        v->track->has_patch_writes |= in_patch && (item->origin.last == 0 || item->origin.branch != 0);
        v->has_patch_rows |= in_patch;
        v->track->net_change ^= in_patch ? hash_change(v, piece, item, name) : 0;
        if (index != v->track->last_write)
                v->track->previous_write = RQ_TAKE(v->track->last_write, index);
        return in_patch || (v->track->absences != NULL && index == v->track->absences->restored.index);
}

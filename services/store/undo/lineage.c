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
typedef struct old_name { char *table, *column; uint64_t statement; } old_name;

static bool is_named(const char *a, const char *b) { return a != NULL && sqlite3_stricmp(a, b) == 0; }

static uint64_t name_hash(const char *name) {
        uint64_t hash = 0;
        for (; *name != '\0'; name++)
                hash = rq_hash_mix(hash, (uint64_t) tolower((uint8_t) *name));
        return hash;
}

uint64_t lineage_version_key(uint64_t statements, rq_bytes piece, const change_table *recorded) {
        const rq_bytes description = rq_bytes_of(piece.data + recorded->at, recorded->end - recorded->at);
        return row_cell_hash(statements, &(change_cell) { .kind = VALUE_BLOB, .bytes = description });
}

/* After a failure, returns NULL. */
static char *copy_name(lineage *l, rq_bytes name) {
        char *copy = strndup(name.size > 0 ? (const char *) name.data : "", name.size);
        note(l, copy != NULL ? RQ_OK : RQ_ENOMEM);
        return copy;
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
                l->before = before;
        return l;
}

static void version_free(lineage_version *v) {
        row_layout_done(&v->layout);
        free(v->columns);
        free(v->name);
        free(v);
}

lineage *lineage_free(lineage *l) {
        if (l == NULL)
                return NULL;
        uint64_t key;
        size_t cursor = 0;
        for (lineage_version *v; (v = rq_table_next(&l->versions, &cursor, &key)) != NULL;)
                version_free(v);
        for (size_t i = 0; i < track_count(l); i++) {
                track *t = track_at(l, i);
                for (uint32_t k = 0; k < column_count(t); k++)
                        free(column_at(t, k)->name);
                rq_buf_done(&t->columns);
                free(t->name);
                free(t->former_name);
                free(t);
        }
        for (uint32_t i = 0; l->is_missing != NULL && i < l->now->table_count; i++)
                free(l->is_missing[i]);
        free((void *) l->is_missing);
        for (size_t i = 0; i < l->old_names.size / sizeof(old_name); i++) {
                free(((old_name *) (void *) l->old_names.data)[i].table);
                free(((old_name *) (void *) l->old_names.data)[i].column);
        }
        rq_buf_done(&l->old_names);
        rq_buf_done(&l->tracks);
        rq_table_done(&l->by_name);
        rq_table_done(&l->versions);
        free(l);
        return NULL;
}

/* --- columns ------------------------------------------------------------------------------ */

static int find_column(const track *t, const char *name) {
        for (uint32_t i = 0; i < column_count(t); i++)
                if (column_at(t, i)->exists && is_named(column_at(t, i)->name, name))
                        return (int) i;
        return -1;
}

/* Returns its position; after a failure, -1. */
static int add_column(lineage *l, track *t, const char *name, bool is_new) {
        const column c = { .name = copy_name(l, rq_bytes_text(name)), .exists = true, .is_new = is_new };
        if (c.name != NULL)
                note(l, rq_buf_append(&t->columns, &c, sizeof c));
        if (l->error < 0)
                free(c.name);
        return l->error < 0 ? -1 : (int) column_count(t) - 1;
}

/* A column that is known to exist now. */
static int expect_column(lineage *l, track *t, const char *name) {
        const int found = find_column(t, name);
        t->gained_column |= found < 0 && t->is_described;
        return found >= 0 ? found : add_column(l, t, name, false);
}

void track_describe(lineage *l, track *t, char *const *names, uint32_t count, uint32_t *ret_positions) {
        for (uint32_t i = 0; i < column_count(t); i++)
                column_at(t, i)->vanished |= column_at(t, i)->exists;
        for (uint32_t i = 0; i < count && l->error >= 0; i++) {
                const int position = expect_column(l, t, names[i]);
                if (position >= 0)
                        column_at(t, (uint32_t) position)->vanished = false;
                if (ret_positions != NULL)
                        ret_positions[i] = (uint32_t) position;
        }
        for (uint32_t i = 0; i < column_count(t); i++)
                column_at(t, i)->exists &= !column_at(t, i)->vanished;
        t->is_described = true;
}

static void alter_column(lineage *l, track *t, sql_ddl *ddl, event now) {
        const int position = ddl->kind == DDL_ADD_COLUMN ? find_column(t, ddl->column)
                                                         : expect_column(l, t, ddl->column);
        /* A name that the statement introduces was free, so a rebuild has removed any column that had it. */
        const int stale = ddl->kind == DDL_RENAME_COLUMN ? find_column(t, ddl->new_name) : position;
        if (ddl->kind != DDL_DROP_COLUMN && stale >= 0 && (ddl->kind == DDL_ADD_COLUMN || stale != position)) {
                column_at(t, (uint32_t) stale)->exists = false;
                column_at(t, (uint32_t) stale)->vanished = true;
        }
        if (ddl->kind == DDL_ADD_COLUMN) {
                (void) add_column(l, t, ddl->column, now.in_patch);
                t->added_column = true;
                return;
        }
        if (position < 0)
                return;
        column *c = column_at(t, (uint32_t) position);
        if (ddl->kind == DDL_RENAME_COLUMN) {
                free(c->name);
                c->name = RQ_TAKE(ddl->new_name, NULL);
                return;
        }
        c->exists = false;
        c->may_be_moved = t->added_column || t->gained_column;
        if (now.in_patch && !c->is_new && t->narrowed.index == 0)
                t->narrowed = now;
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
        for (size_t i = 0; i < track_count(l); i++) {
                track *t = track_at(l, i);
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
        t = calloc(1, sizeof *t);
        if (t != NULL)
                t->name = copy_name(l, rq_bytes_text(name));
        note(l, t == NULL || t->name == NULL ? RQ_ENOMEM : rq_buf_append(&l->tracks, &t, sizeof(track *)));
        if (t == NULL || l->error < 0) {
                free(t != NULL ? t->name : NULL);
                free(t);
                return NULL;
        }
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
        t->restored = now;
        t->rebuilds++;
        set_exists(l, t, true);
}

/* Whether the state had the table as the request that dropped it found it. */
static bool is_last_state(const track *t, uint64_t as_of) {
        return t->created.index <= as_of && t->renamed.index <= as_of && as_of < t->dropped.index &&
               (t->last_write < t->dropped.index ? t->last_write : t->previous_write) <= as_of;
}

/* The dropped table of which the statement begins a dump of the last state, or NULL. */
static track *find_dumped(const lineage *l, const sql_ddl *ddl) {
        track *found = NULL;
        for (size_t i = 0; i < track_count(l); i++) {
                track *t = track_at(l, i);
                if (!t->exists && !t->is_copy && is_named(t->name, ddl->table) && is_last_state(t, ddl->as_of))
                        found = t;
        }
        for (size_t i = 0; found != NULL && i < track_count(l); i++) {
                const track *t = track_at(l, i);
                if (t->dropped.statement == found->dropped.statement && is_shadow_of(t, ddl->table) &&
                    !is_last_state(t, ddl->as_of))
                        found = NULL;
        }
        return found;
}

static bool restore(lineage *l, const sql_ddl *ddl, event now) {
        track *old = ddl->as_of == 0 || now.in_patch ? NULL : find_dumped(l, ddl);
        if (old == NULL)
                return false;
        for (size_t i = 0; i < track_count(l); i++) {
                track *t = track_at(l, i);
                if (!t->exists && t->dropped.statement == old->dropped.statement && is_shadow_of(t, ddl->table))
                        resume(l, t, now);
        }
        resume(l, old, now);
        l->restoring = old;
        return true;
}

static void remember_old_name(lineage *l, const sql_ddl *ddl, event now) {
        const old_name name = { copy_name(l, rq_bytes_text(ddl->table)),
                                ddl->column != NULL ? copy_name(l, rq_bytes_text(ddl->column)) : NULL, now.statement };
        if (l->error >= 0)
                note(l, rq_buf_append(&l->old_names, &name, sizeof name));
        if (l->error >= 0)
                return;
        free(name.table);
        free(name.column);
}

static bool mentions(lineage *l, rq_bytes sql, const char *name) {
        bool found = false;
        note(l, sql_ddl_mentions(sql, name, &found));
        return found;
}

/* SQLite adapts foreign keys and triggers to a rename, but not those of a table that is dropped at the time. */
static void check_restored_statement(lineage *l, rq_bytes sql) {
        const old_name *names = (const old_name *) (const void *) l->old_names.data;
        for (size_t i = 0; i < l->old_names.size / sizeof *names; i++) {
                const old_name *n = &names[i];
                if (n->statement > l->restoring->dropped.statement && !is_named(n->table, l->restoring->name) &&
                    (n->column != NULL ? mentions(l, sql, n->column) : track_find(l, n->table) == NULL) &&
                    mentions(l, sql, n->table))
                        track_set_problem(l->restoring, "it is restored, but its foreign keys or triggers use the name "
                                                        "%.60s, which was changed since: correct them",
                                          n->column != NULL ? n->column : n->table);
        }
}

static void create_table(lineage *l, const sql_ddl *ddl, event now) {
        const char *name = ddl->table;
        if (restore(l, ddl, now))
                return;
        const track *old = find_predecessor(l, name, NULL);
        track *t = expect_track(l, name);
        if (t == NULL)
                return;
        t->created = now;
        t->has_predecessor = old != NULL && (old->created.index == 0 || old->has_predecessor);
        t->is_replacement = now.in_patch && t->has_predecessor;
}

/* The original continues under the name and with the columns of its copy. */
static void rebuild(lineage *l, track *original, track *copy, event now) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        for (uint32_t i = 0; i < column_count(copy); i++)
                if (column_at(copy, i)->exists)
                        note(l, rq_buf_append(&names, &column_at(copy, i)->name, sizeof(char *)));
        if (copy->is_described)
                track_describe(l, original, (char **) (void *) names.data,
                               (uint32_t) (names.size / sizeof(char *)), NULL);
        char *name = copy_name(l, rq_bytes_text(copy->name));
        if (name == NULL)
                return;
        set_exists(l, copy, false);
        copy->is_copy = true;
        copy->rebuilt = now;
        free(original->name);
        original->name = name;
        free(RQ_TAKE(original->former_name, NULL));
        if (!original->rebuilt.in_patch)
                original->rebuilt = original->dropped;
        original->dropped = (event) {0};
        original->is_converted = true;
        original->rebuilds++;
        set_exists(l, original, true);
}

static void drop_table(lineage *l, track *t, event now) {
        track *successor = t->former_name != NULL ? track_find(l, t->former_name) : NULL;
        set_exists(l, t, false);
        t->dropped = now;
        t->restored = (event) {0};
        /* A table that is rotated, not rebuilt, has a successor that many requests write to. */
        if (successor != NULL && successor != t && successor->created.index != 0 &&
            (t->renamed.index == now.index || successor->previous_write == 0))
                rebuild(l, t, successor, now);
}

static void rename_table(lineage *l, track *t, const char *name, event now) {
        track *old = find_predecessor(l, name, t);
        char *new_name = copy_name(l, rq_bytes_text(name));
        if (new_name == NULL)
                return;
        set_exists(l, t, false);
        free(t->former_name);
        t->former_name = RQ_TAKE(t->name, new_name);
        t->renamed = now;
        set_exists(l, t, true);
        if (old != NULL && !old->exists && t->created.index != 0 && t->created.statement < old->dropped.statement)
                rebuild(l, old, t, now);
        else if (old != NULL && (!old->exists || t->created.index != 0))
                t->is_replacement = true;
}

/* SQLite drops and renames the shadow tables of a virtual table without recording a statement. */
static void follow_owner(lineage *l, const sql_ddl *ddl, event now) {
        for (size_t i = 0; i < track_count(l) && l->error >= 0; i++) {
                track *t = track_at(l, i);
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

/* --- the first pass ----------------------------------------------------------------------------- */

rq_err lineage_add_statement(lineage *l, const change_item *item, bool in_patch) {
        RQ_CLEANUP(sql_ddl_done) sql_ddl ddl = {0};
        const event now = { item->index, in_patch, ++l->statements };
        note(l, sql_ddl_read(item->text, &ddl));
        if (l->error >= 0 && ddl.kind == DDL_CREATE_TABLE)
                create_table(l, &ddl, now);
        if (l->restoring != NULL && l->restoring->restored.index == now.index && l->restoring->dropped.in_patch)
                check_restored_statement(l, item->text);
        if (l->error < 0 || ddl.kind == DDL_OTHER || ddl.kind == DDL_CREATE_TABLE)
                return l->error;
        if (ddl.kind == DDL_RENAME_TABLE || ddl.kind == DDL_RENAME_COLUMN)
                remember_old_name(l, &ddl, now);
        if (ddl.kind == DDL_DROP_TABLE || ddl.kind == DDL_RENAME_TABLE)
                follow_owner(l, &ddl, now);
        track *t = expect_track(l, ddl.table);
        if (t != NULL && ddl.kind == DDL_DROP_TABLE)
                drop_table(l, t, now);
        else if (t != NULL && ddl.kind == DDL_RENAME_TABLE)
                rename_table(l, t, ddl.new_name, now);
        else if (t != NULL)
                alter_column(l, t, &ddl, now);
        return l->error;
}

rq_err lineage_add_reload(lineage *l, const change_item *item, bool in_patch) {
        RQ_CLEANUP(rq_freep) char *name = copy_name(l, item->text);
        track *t = name != NULL ? expect_track(l, name) : NULL;
        if (t != NULL)
                t->is_converted = true;
        if (t != NULL && in_patch && t->reloaded.index == 0)
                t->reloaded = (event) { .index = item->index, .in_patch = true };
        return l->error;
}

static void describe_version(lineage *l, lineage_version *v, rq_bytes piece) {
        const uint32_t count = (uint32_t) v->recorded.columns;
        change_reader in = { .bytes = piece, .at = v->recorded.names_at };
        char **names = (char **) calloc((size_t) count + 1, sizeof *names);
        v->columns = calloc((size_t) count + 1, sizeof *v->columns);
        note(l, names != NULL && v->columns != NULL ? RQ_OK : RQ_ENOMEM);
        for (uint32_t i = 0; names != NULL && i < count && l->error >= 0; i++) {
                rq_bytes name = {0};
                (void) change_get_bytes(&in, &name);
                names[i] = copy_name(l, name);
        }
        if (names != NULL && l->error >= 0)
                track_describe(l, v->track, names, count, v->columns);
        for (uint32_t i = 0; names != NULL && i < count; i++)
                free(names[i]);
        free((void *) names);
}

rq_err lineage_add_table(lineage *l, rq_bytes piece, const change_table *recorded, lineage_version **ret_version) {
        const uint64_t key = lineage_version_key(l->statements, piece, recorded);
        lineage_version *v = rq_table_get(&l->versions, key);
        if (v != NULL) {
                *ret_version = v;
                return RQ_OK;
        }
        v = calloc(1, sizeof *v);
        if (v == NULL)
                return RQ_ENOMEM;
        *v = (lineage_version) { .name = copy_name(l, recorded->name), .recorded = *recorded };
        if (v->name != NULL)
                v->track = expect_track(l, v->name);
        if (v->track != NULL) {
                v->rebuilds = v->track->rebuilds;
                v->track->is_shadow |= (recorded->flags & SQLITE_TABLE_SHADOW) != 0;
                describe_version(l, v, piece);
        }
        if (l->error >= 0)
                note(l, rq_table_put(&l->versions, key, v));
        if (l->error < 0)
                version_free(v);
        else
                *ret_version = v;
        return l->error;
}

void lineage_add_row(lineage_version *v, const change_item *item, bool in_patch) {
        const uint64_t index = item->index;
        v->track->has_patch_values |= in_patch && item->kind != CHANGE_DELETE;
        v->has_patch_rows |= in_patch;
        v->track->has_patch_rows |= in_patch;
        if (index != v->track->last_write)
                v->track->previous_write = RQ_TAKE(v->track->last_write, index);
}

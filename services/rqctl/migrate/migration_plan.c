/* A database has a set of files, not a position in the directory. So it keeps migrating if a merge adds an older
 * file, or if an earlier release has run its files in another order. */
#include "migrate/migration_plan.h"

#include "base/assert.h"
#include "task/documents.h"

#define EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

static bool has(const json_value *row, const char *column, const char *text) {
        return document_is(json_member(row, column), text);
}

static bool is_present(const migration_plan *p, size_t index) {
        return p->states[index] == FILE_APPLIED || p->states[index] == FILE_ADOPTED;
}

/* Rows mostly come in the order of the files, so the search begins after the previous result. */
static size_t find_by_name(const migration_files *list, const json_value *row, size_t *next) {
        for (size_t n = 0; n < list->count; n++) {
                const size_t i = (*next + n) % list->count;
                if (has(row, "name", list->files[i].record.name)) {
                        *next = i + 1;
                        return i;
                }
        }
        return SIZE_MAX;
}

/* A file keeps its identity if it is renamed or moved. */
static size_t find_by_version(const migration_plan *p, const json_value *row) {
        size_t found = SIZE_MAX;
        for (size_t i = 0; i < p->list->count; i++) {
                const migration_record *record = &p->list->files[i].record;
                if (p->states[i] != FILE_APPLIED && has(row, "version", record->version) &&
                    (found == SIZE_MAX || has(row, "sha256", record->sha256)))
                        found = i;
        }
        return found;
}

/* A row lacks the checksum if its file was recorded without being read. */
static bool take_own_row(migration_plan *p, const json_value *row, size_t index) {
        const migration_file *file = &p->list->files[index];
        if (has(row, "sha256", file->record.sha256) || has(row, "sha256", ""))
                p->states[index] = FILE_APPLIED;
        if (p->states[index] == FILE_APPLIED || migration_file_repeats(file))
                return true;
        p->culprit = file;
        if (file->record.sha256[0] == '\0')
                return fleet_fail(p->job, ERROR_CONFLICT, "%s", file->text.problem ?: "the file cannot be read");
        return fleet_fail(p->job, ERROR_CONFLICT, "the file has changed since it was applied. Restore it, and put the "
                          "change in a new file%s", has(row, "sha256", EMPTY_SHA256)
                                  ? ". It was empty then, so you can also delete its row in rq_migrations" : "");
}

bool migration_plan_read_own(migration_plan *p, const json_value *rows) {
        const migration_files *list = p->list;
        size_t next = 0;
        p->culprit = NULL;
        for (size_t i = 0; i < list->count; i++)
                p->states[i] = list->files[i].is_excluded ? FILE_UNUSED : FILE_PENDING;
        for (const json_value *row = rows; row != NULL; row = row->next) {
                const size_t index = find_by_name(list, row, &next);
                if (index != SIZE_MAX && !take_own_row(p, row, index))
                        return false;
        }
        for (const json_value *row = rows; row != NULL; row = row->next) {
                if (find_by_name(list, row, &next) != SIZE_MAX || has(row, "version", MIGRATION_REPEATABLE))
                        continue;
                const size_t index = find_by_version(p, row);
                if (index == SIZE_MAX)
                        return fleet_fail(p->job, ERROR_CONFLICT, "%.*s was applied, but the directory lacks it. "
                                          "Update the directory, or restore the file",
                                          TEXT_OF(document_text(row, "name")));
                if (!take_own_row(p, row, index))
                        return false;
        }
        return true;
}

static void adopt(migration_plan *p, size_t index, adoption *a) {
        const migration_file *file = &p->list->files[index];
        if (p->states[index] == FILE_PENDING) {
                p->states[index] = FILE_ADOPTED;
                a->count++;
        }
        if (!file->is_excluded && !migration_file_repeats(file) && (a->last == NULL || file > a->last))
                a->last = file;
}

/* Several files can have the same stamp or content, and then each needs its own row. */
static bool adopt_by_value(migration_plan *p, const json_value *row, const char *column, bool *is_named, adoption *a) {
        const bool is_stamp = strcmp(column, "stamp") == 0;
        if (document_text(row, column).size == 0)
                return false;
        for (size_t i = 0; i < p->list->count; i++) {
                const migration_file *file = &p->list->files[i];
                if (!is_named[i] && has(row, column, is_stamp ? file->stamp : file->record.sha256)) {
                        is_named[i] = true;
                        adopt(p, i, a);
                        return true;
                }
        }
        return false;
}

static bool adopt_by_key(migration_plan *p, name_part part, const json_value *row, adoption *a) {
        char name[MIGRATION_NAME_BYTES], key[MIGRATION_VERSION_BYTES], own[MIGRATION_VERSION_BYTES];
        const bool is_through = has(row, "through", "1"), has_failed = has(row, "failed", "1");
        bool is_found = false;
        (void) snprintf(name, sizeof name, "%.*s", TEXT_OF(document_text(row, "key")));
        if (!convention_name_part(name, part, key))
                return false;
        for (size_t i = 0; i < p->list->count; i++) {
                const migration_record *record = &p->list->files[i].record;
                if (!convention_name_part(part == PART_VERSION ? record->version : record->name, part, own))
                        continue;
                const int order = convention_compare(part, own, key);
                is_found |= order == 0;
                if ((order == 0 && !has_failed) || (order < 0 && is_through))
                        adopt(p, i, a);
        }
        return is_found;
}

adoption migration_plan_adopt(migration_plan *p, const convention_history *history, const json_value *rows) {
        bool is_named[p->list->count];
        adoption a = {0};
        memset(is_named, 0, sizeof is_named);
        for (const json_value *row = rows; row != NULL; row = row->next) {
                const bool has_failed = has(row, "failed", "1");
                const bool is_found = (!has_failed && (adopt_by_value(p, row, "stamp", is_named, &a) ||
                                                       adopt_by_value(p, row, "sha256", is_named, &a))) ||
                                      adopt_by_key(p, history->key, row, &a);
                if (has_failed)
                        a.failed = a.failed ?: row;
                else if (!is_found && !has(row, "optional", "1"))
                        a.unknown = a.unknown ?: row;
        }
        return a;
}

void migration_plan_baseline(migration_plan *p, size_t count) {
        rq_assert(count <= p->list->count);
        for (size_t i = 0; i < count; i++)
                adopt(p, i, &(adoption) {0});
}

void migration_plan_use_checkpoint(migration_plan *p) {
        const migration_files *list = p->list;
        const bool is_empty = migration_plan_last(p) == NULL;
        bool is_replaced = false;
        for (size_t i = list->count; i-- > 0;) {
                const bool is_checkpoint = list->files[i].is_checkpoint && p->states[i] != FILE_UNUSED;
                if (p->states[i] == FILE_PENDING && (is_replaced || (is_checkpoint && !is_empty)))
                        p->states[i] = FILE_UNUSED;
                is_replaced |= is_checkpoint && p->states[i] != FILE_UNUSED;
        }
}

const migration_file *migration_plan_overtaker(const migration_plan *p, size_t index) {
        for (size_t i = index + 1; i < p->list->count; i++)
                if (is_present(p, i) && !p->list->files[i].is_excluded && !migration_file_repeats(&p->list->files[i]))
                        return &p->list->files[i];
        return NULL;
}

size_t migration_plan_count(const migration_plan *p, file_state state) {
        size_t count = 0;
        for (size_t i = 0; i < p->list->count; i++)
                count += p->states[i] == state;
        return count;
}

const migration_file *migration_plan_last(const migration_plan *p) {
        for (size_t i = p->list->count; i-- > 0;)
                if (is_present(p, i) && !migration_file_repeats(&p->list->files[i]))
                        return &p->list->files[i];
        return NULL;
}

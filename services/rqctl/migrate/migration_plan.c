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

/* A row of another tool names the file for which the sum of these is highest. */
enum { SAME_CHECKSUM = 1, SAME_KEY = 2, SAME_STAMP = 4 };

typedef struct foreign_row {
        const json_value *json;
        name_part part;
        char key[MIGRATION_VERSION_BYTES]; /* or "" */
} foreign_row;

static bool has_value(const json_value *row, const char *column, const char *text) {
        return text[0] != '\0' && has(row, column, text);
}

/* Like strcmp(). A file without such a key is greater. */
static int compare_key(const migration_file *file, const foreign_row *row) {
        char key[MIGRATION_VERSION_BYTES];
        const char *name = row->part == PART_VERSION ? file->record.version : file->record.name;
        return row->key[0] != '\0' && convention_name_part(name, row->part, key)
                       ? convention_compare(row->part, key, row->key) : 1;
}

static int likeness(const migration_file *file, const foreign_row *row) {
        const bool is_same = has_value(row->json, "checksum", file->record.sha256) ||
                             has_value(row->json, "checksum", file->sha384) ||
                             has_value(row->json, "checksum", file->crc);
        return is_same * SAME_CHECKSUM + (compare_key(file, row) == 0) * SAME_KEY +
               has_value(row->json, "stamp", file->stamp) * SAME_STAMP;
}

static bool adopt(migration_plan *p, size_t index) {
        const bool is_pending = p->states[index] == FILE_PENDING;
        if (is_pending)
                p->states[index] = FILE_ADOPTED;
        return is_pending;
}

/* A key alone names every file that has it. Otherwise, equal files each need their own row. */
static bool adopt_row(migration_plan *p, const foreign_row *row, bool *is_named, adoption *a) {
        const migration_files *list = p->list;
        const bool has_failed = has(row->json, "failed", "1"), is_through = has(row->json, "through", "1");
        size_t best = 0;
        int best_likeness = 0;
        for (size_t i = 0; i < list->count; i++) {
                const int own = likeness(&list->files[i], row);
                if (own > best_likeness || (own == best_likeness && is_named[best])) {
                        best = i;
                        best_likeness = own;
                }
                if (is_through && compare_key(&list->files[i], row) < 0)
                        a->count += adopt(p, i);
        }
        for (size_t i = 0; i < list->count && best_likeness > 0 && !has_failed; i++) {
                if (i != best && (best_likeness != SAME_KEY || compare_key(&list->files[i], row) != 0))
                        continue;
                is_named[i] = true;
                if (!adopt(p, i))
                        continue;
                a->count++;
                if ((best_likeness & SAME_CHECKSUM) == 0 && list->files[i].is_sql &&
                    document_text(row->json, "checksum").size > 0 && a->changed_count++ == 0)
                        a->changed = &list->files[i];
        }
        return best_likeness > 0;
}

adoption migration_plan_adopt(migration_plan *p, const convention_history *history, const json_value *rows) {
        bool is_named[p->list->count];
        adoption a = {0};
        memset(is_named, 0, sizeof is_named);
        for (foreign_row row = { .json = rows, .part = history->key }; row.json != NULL; row.json = row.json->next) {
                char name[MIGRATION_NAME_BYTES];
                (void) snprintf(name, sizeof name, "%.*s", TEXT_OF(document_text(row.json, "key")));
                (void) convention_name_part(name, row.part, row.key);
                const bool is_found = adopt_row(p, &row, is_named, &a);
                if (has(row.json, "failed", "1"))
                        a.failed = a.failed ?: row.json;
                else if (!is_found && !has(row.json, "optional", "1"))
                        a.unknown = a.unknown ?: row.json;
        }
        return a;
}

void migration_plan_baseline(migration_plan *p, size_t count) {
        rq_assert(count <= p->list->count);
        for (size_t i = 0; i < p->list->count; i++)
                if (p->states[i] == FILE_PENDING || p->states[i] == FILE_ADOPTED)
                        p->states[i] = i < count ? FILE_ADOPTED : FILE_PENDING;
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

const migration_file *migration_plan_gapless_last(const migration_plan *p) {
        const migration_file *last = migration_plan_last(p);
        for (size_t i = 0; last != NULL && &p->list->files[i] < last; i++)
                if (p->states[i] == FILE_PENDING)
                        return NULL;
        return last;
}

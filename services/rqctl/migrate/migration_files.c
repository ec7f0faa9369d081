#include "migrate/migration_files.h"

#include <dirent.h>
#include <fnmatch.h>
#include <openssl/sha.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/hex.h"
#include "base/utf8.h"
#include "client/io/text_file.h"

#define DIGITS "0123456789"

static bool matches(const char *name, const char *pattern) {
        return fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

bool migration_version_read(const char *name, char version[static MIGRATION_VERSION_BYTES]) {
        const bool is_flyway = matches(name, "V+([0-9._])__*");
        const bool is_date = matches(name, "20[0-9][0-9][-_][01][0-9][-_][0-3][0-9]*") ||
                             matches(name, "20[0-9][0-9][01][0-9][0-3][0-9][-_]*");
        const char *separators = is_flyway || is_date ? "._-" : ".";
        size_t size = 0;
        name += name[0] == 'V' || name[0] == 'v';
        for (size_t digits; (digits = strspn(name, DIGITS)) > 0; name += digits + 1) {
                for (; digits > 1 && name[0] == '0'; digits--)
                        name++;
                size += (size_t) snprintf(version + size, MIGRATION_VERSION_BYTES - size, "%s%.*s",
                                          size > 0 ? "." : "", (int) digits, name);
                if (size >= MIGRATION_VERSION_BYTES)
                        return false;
                if (name[digits] == '\0' || strchr(separators, name[digits]) == NULL)
                        break;
        }
        return size > 0;
}

size_t migration_files_find(const migration_files *list, rq_bytes version) {
        for (size_t i = 0; i < list->count; i++)
                if (rq_bytes_equal(version, rq_bytes_text(list->files[i].record.version)))
                        return i + 1;
        return 0;
}

/* Returns 0 if the file does not exist. */
static mode_t mode_of(const char *directory, const char *name) {
        char path[PATH_MAX + MIGRATION_NAME_BYTES];
        struct stat status;
        (void) snprintf(path, sizeof path, "%s/%s", directory, name);
        return stat(path, &status) == 0 ? status.st_mode : 0;
}

/* Prisma, Drizzle and Diesel make a directory for each migration. */
static bool find_in_subdirectory(session *s, const char *directory, const char *name, migration_record *record) {
        static const char *const files[] = { "migration.sql", "up.sql" };
        for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
                (void) snprintf(record->name, sizeof record->name, "%s/%s", name, files[i]);
                if (mode_of(directory, record->name) != 0)
                        return true;
        }
        session_error(s, "%s: a numbered directory needs a file migration.sql or up.sql", name);
        return false;
}

/* Returns whether the entry is a migration, and then sets its name and version. */
static bool classify(session *s, const char *directory, const char *name, migration_record *record) {
        const bool is_numbered = migration_version_read(name, record->version);
        if (matches(name, "@(.*|*.down.sql|*.rollback.sql|*.undo.sql|*.undo.*.sql|U+([0-9._])__*)"))
                return false;
        if (is_numbered && utf8_valid_prefix(rq_bytes_text(name)) < strlen(name))
                session_error(s, "%s: the name is not UTF-8. Rename the file", name);
        else if (S_ISDIR(mode_of(directory, name)))
                return is_numbered && find_in_subdirectory(s, directory, name, record);
        else if (is_numbered && matches(name, "*.sql"))
                return snprintf(record->name, sizeof record->name, "%s", name) > 0;
        else if (is_numbered && matches(name, "*.@(go|py|js|cjs|mjs|ts|rb|php|java|rs|sh)"))
                session_error(s, "%s: only .sql migrations can be applied. Use the tool that created it", name);
        else if (is_numbered && matches(name, "*.sql.txt"))
                session_error(s, "%s: a migration's name must end in .sql. Rename the file", name);
        else if (matches(name, "R__*.sql"))
                session_error(s, "%s: repeatable migrations are not supported. Give the file a number", name);
        else if (matches(name, "*.sql"))
                session_warning(s, "%s is ignored: its name does not begin with a number", name);
        return false;
}

static void list_files(session *s, const char *directory, migration_files *list) {
        RQ_CLEANUP(rq_freep) struct dirent **entries = NULL;
        const int count = scandir(directory, &entries, NULL, alphasort);
        list->files = count >= 0 ? calloc((size_t) count + 1, sizeof *list->files) : NULL;
        if (list->files == NULL)
                session_error(s, "cannot read the directory %s: %s", directory, strerror(errno));
        for (int i = 0; i < count; i++) {
                if (list->files != NULL)
                        list->count += classify(s, directory, entries[i]->d_name, &list->files[list->count].record);
                free(entries[i]);
        }
        if (list->count == 0 && !s->failed)
                session_error(s, "%s has no numbered .sql files, such as 001_orders.sql", directory);
}

/* Git changes line endings on checkout, so CRLF counts as LF. */
static rq_err set_checksum(migration_file *file) {
        RQ_CLEANUP(rq_buf_done) rq_buf plain = {0};
        uint8_t digest[SHA256_DIGEST_LENGTH];
        if (rq_buf_reserve(&plain, file->text.size + 1) < 0)
                return RQ_ENOMEM;
        for (const uint8_t *at = file->text.data; *at != '\0'; at++)
                if (at[0] != '\r' || at[1] != '\n')
                        plain.data[plain.size++] = *at;
        if (SHA256(plain.data, plain.size, digest) == NULL)
                return RQ_ENOMEM;
        rq_hex_write(digest, sizeof digest, file->record.sha256);
        return RQ_OK;
}

static void read_file(session *s, const char *directory, migration_file *file) {
        char path[PATH_MAX + MIGRATION_NAME_BYTES];
        const char *name = file->record.name;
        (void) snprintf(path, sizeof path, "%s/%s", directory, name);
        const char *problem = text_file_read(path, &file->text);
        if (problem != NULL || set_checksum(file) < 0) {
                session_error(s, "%s: %s", name, problem ?: "out of memory");
                return;
        }
        size_t line = 0;
        for (int enforces = 0; enforces < 2 && problem == NULL; enforces++)
                problem = migration_script_build(&file->scripts[enforces], &file->record, rq_buf_bytes(&file->text),
                                                 enforces, &line);
        if (problem != NULL)
                session_error(s, "%s:%zu: %s", name, line, problem);
}

static int compare_versions(const void *a, const void *b) {
        return strverscmp(((const migration_file *) a)->record.version, ((const migration_file *) b)->record.version);
}

/* 002_orders_down.sql may revert a migration, while 002_scale_down.sql is one. */
static void check_direction(session *s, const migration_files *list, const migration_file *file) {
        const char *name = file->record.name;
        if (!matches(name, "*[-_]@(down|rollback|undo).sql"))
                return;
        const char *text = file->text.size > 0 ? (const char *) file->text.data : "";
        bool reverts = strcasestr(text, "drop") != NULL || strcasestr(text, "delete") != NULL;
        for (const migration_file *other = list->files; other < list->files + list->count; other++)
                reverts |= other != file && (compare_versions(other, file) == 0 ||
                                             matches(other->record.name, "*[-_]up.sql"));
        if (reverts)
                session_error(s, "%s may revert a migration. If so, end its name in .down.sql, which is ignored; "
                              "otherwise in .up.sql", name);
}

bool migration_files_read(session *s, const char *directory, migration_files *list) {
        list_files(s, directory, list);
        rq_assert(list->count == 0 || list->files != NULL);
        if (list->count > 0)
                qsort(list->files, list->count, sizeof *list->files, compare_versions);
        for (size_t i = 0; i < list->count; i++) {
                migration_file *file = &list->files[i];
                file->record.position = i + 1;
                if (i > 0 && compare_versions(file - 1, file) == 0)
                        session_error(s, "%s and %s have the same number. Renumber the one that is not applied yet",
                                      file[-1].record.name, file->record.name);
                read_file(s, directory, file);
                check_direction(s, list, file);
        }
        return !s->failed;
}

void migration_files_done(migration_files *list) {
        for (size_t i = 0; i < list->count; i++) {
                rq_buf_done(&list->files[i].text);
                migration_script_done(&list->files[i].scripts[0]);
                migration_script_done(&list->files[i].scripts[1]);
        }
        free(list->files);
        *list = (migration_files) {0};
}

#include "migrate/migration_files.h"

#include <inttypes.h>
#include <openssl/sha.h>
#include <zlib.h>

#include "base/cleanup.h"
#include "base/hex.h"
#include "base/utf8.h"
#include "migrate/listing.h"
#include "task/documents.h"

#define PROGRAMS "!(*_test).@(go|py|js|cjs|mjs|ts|rb|php|java|rs|sh)"
#define COMPANIONS "@(*~|*snapshot.json|*.md|*.conf|*_test.go)"

typedef struct loader {
        session *s;
        const migrate_options *options;
        listing listing;
        migration_files *list;
        bool has_journal;
        rq_err error;
} loader;

#define refuse(l, file, ...) ((l)->error = (l)->error ?: migration_text_refuse(&(file)->text, 0, __VA_ARGS__))

size_t migration_files_find(const migration_files *list, const char *text) {
        char version[MIGRATION_VERSION_BYTES], prefix[MIGRATION_VERSION_BYTES], name[MIGRATION_VERSION_BYTES];
        size_t position = 0;
        (void) convention_name_part(text, PART_VERSION, version);
        for (size_t i = 0; i < list->count; i++) {
                const migration_record *record = &list->files[i].record;
                (void) convention_name_part(record->name, PART_NAME, name);
                (void) convention_name_part(record->name, PART_PREFIX, prefix);
                if (list->files[i].is_excluded)
                        continue;
                if (strcmp(text, record->name) == 0 || (!list->convention->is_recursive && strcmp(text, name) == 0))
                        return i + 1;
                if (strcmp(version, record->version) == 0 || strcmp(text, prefix) == 0)
                        position = i + 1;
        }
        return position;
}

/* Returns NULL after a failure. */
static migration_file *add_file(loader *l, const char *path) {
        migration_files *list = l->list;
        const convention *c = list->convention;
        char name[MIGRATION_NAME_BYTES];
        if (strlen(path) >= sizeof name || utf8_valid_prefix(rq_bytes_text(path)) < strlen(path)) {
                session_error(l->s, "%s: the name is too long, or not UTF-8. Rename the file", path);
                return NULL;
        }
        migration_file *files = reallocarray(list->files, list->count + 1, sizeof *files);
        if (files == NULL) {
                l->error = RQ_ENOMEM;
                return NULL;
        }
        list->files = files;
        migration_file *file = &files[list->count++];
        *file = (migration_file) { .is_plain = listing_is_plain(&l->listing, path) };
        (void) snprintf(file->record.name, sizeof file->record.name, "%s", path);
        const bool is_own = convention_matches(listing_name(c, path), c->files) || !file->is_plain;
        (void) snprintf(name, sizeof name, "%s", is_own ? listing_name(c, path) : path);
        file->is_checkpoint = convention_matches(name, c->checkpoint_name);
        if (file->is_checkpoint)
                name[0] = 'V';
        (void) convention_name_part(name, c->order, file->order);
        if (convention_matches(name, c->repeatable))
                (void) snprintf(file->record.version, sizeof file->record.version, MIGRATION_REPEATABLE);
        else if (!convention_name_part(name, PART_VERSION, file->record.version))
                (void) convention_name_part(name, PART_NAME, file->record.version);
        return file;
}

static void add_refused(loader *l, const char *path, bool is_plain, const char *problem) {
        migration_file *file = add_file(l, path);
        if (file == NULL)
                return;
        file->is_plain = is_plain;
        refuse(l, file, "%s, or pass --skip %s to record it without running it", problem, path);
}

static bool is_numbered(const char *name) {
        char version[MIGRATION_VERSION_BYTES];
        return convention_name_part(name, PART_VERSION, version);
}

static void name_stray_file(const loader *l, const char *path) {
        const char *name = basename(path);
        const bool is_sql = convention_matches(name, "*.sql");
        if (name != path && (is_sql || (is_numbered(name) && !convention_matches(name, COMPANIONS))))
                session_warning(l->s, "%s is ignored: the %s convention does not run this file of a subdirectory", path,
                                l->list->convention->name);
        else if (is_sql && !is_numbered(name))
                session_warning(l->s, "%s is ignored: its name does not begin with a number", path);
        else if (is_numbered(name) && !convention_matches(name, COMPANIONS))
                session_warning(l->s, "%s is ignored: a migration's name must end in .sql", path);
}

static void classify(loader *l, const char *path) {
        const convention *c = l->list->convention;
        const bool is_program = is_numbered(path) && convention_matches(path, PROGRAMS);
        if (convention_matches(path, "*/")) {
                if (is_numbered(path) && !c->is_recursive && !listing_has(&l->listing, path, "migration.sql") &&
                    !listing_has(&l->listing, path, "up.sql"))
                        add_refused(l, path, true, "a numbered directory needs a file migration.sql or up.sql. Add it");
        } else if (c->repeatable == NULL && convention_matches(path, "R__*.sql")) {
                add_refused(l, path, true, "repeatable migrations need --convention flyway. Give the file a number");
        } else if (listing_is_migration(&l->listing, c, path) || listing_is_plain(&l->listing, path)) {
                migration_file *file = add_file(l, path);
                if (file != NULL)
                        file->is_sql = true;
        } else if (is_program || convention_matches(listing_name(c, path), c->programs)) {
                add_refused(l, path, is_program, "only .sql migrations can be applied. Use the tool that created it");
        } else if (is_numbered(path) && convention_matches(path, "*.sql.txt")) {
                add_refused(l, path, true, "a migration's name must end in .sql. Rename the file");
        } else {
                name_stray_file(l, path);
        }
}

static void add_journal_entry(loader *l, const json_value *entry, size_t position) {
        char name[PATH_MAX];
        size_t i = 0;
        (void) snprintf(name, sizeof name, "%.*s.sql", TEXT_OF(document_text(entry, "tag")));
        while (i < l->list->count && strcmp(l->list->files[i].record.name, name) != 0)
                i++;
        if (i == l->list->count)
                add_refused(l, name, false, "the journal lists this file, but the directory lacks it. Restore it");
        if (i == l->list->count || l->list->files[i].journal_position > 0)
                return;
        migration_file *file = &l->list->files[i];
        file->journal_position = position;
        (void) snprintf(file->stamp, sizeof file->stamp, "%" PRIu64, document_number(json_member(entry, "when")));
}

static void read_journal(loader *l, const char *path) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        size_t position = 0;
        const char *problem = listing_read_file(&l->listing, path, &text);
        if (problem != NULL || answer_tree_read(&tree, &text, JSON_NO_BLOBS, &root) < 0 ||
            json_member(root, "entries") == NULL) {
                session_error(l->s, "%s: %s. Repair it, or pass --convention plain to run the files by their numbers",
                              path, problem ?: "it is not JSON with a list of entries");
                return;
        }
        l->has_journal = true;
        for (const json_value *entry = document_first(root, "entries"); entry != NULL; entry = entry->next)
                add_journal_entry(l, entry, ++position);
}

/* An unnumbered file, such as schema.sql, may reset a database, so a guessed convention is no reason to run it. */
static void check_exclusion(loader *l, migration_file *file) {
        const convention *c = l->list->convention;
        const char *name = file->record.name;
        const bool lacks_number = !is_numbered(file->record.version) && !migration_file_repeats(file);
        if (l->has_journal ? file->journal_position > 0 : !file->is_sql)
                return;
        if (l->has_journal)
                session_warning(l->s, "%s is ignored: %s does not list it%s", name, c->journal,
                                file->is_plain ? ". --convention plain runs every numbered file" : "");
        else if (!listing_is_migration(&l->listing, c, name))
                session_warning(l->s, "%s is ignored: %s does not run a file with such a name. --convention plain runs "
                                "every numbered file", name, c->name);
        else if (lacks_number && c == CONVENTION_PLAIN)
                session_warning(l->s, "%s is ignored: its name does not begin with a number", name);
        else if (lacks_number && l->options->convention == NULL)
                session_warning(l->s, "%s is ignored: its name does not begin with a number. To run it, pass "
                                "--convention %s explicitly", name, c->name);
        else
                return;
        file->is_excluded = true;
}

static int compare_files(const void *left, const void *right, void *arg) {
        const migration_file *a = left, *b = right;
        const convention *c = ((const migration_files *) arg)->convention;
        if (a->journal_position != b->journal_position)
                return a->journal_position < b->journal_position ? -1 : 1;
        return ((a->order[0] == '\0') - (b->order[0] == '\0')) ?: convention_compare(c->order, a->order, b->order)
                ?: (a->is_checkpoint - b->is_checkpoint)
                ?: strcmp(listing_name(c, a->record.name), listing_name(c, b->record.name));
}

/* Git changes line endings on checkout, so CRLF counts as LF. */
static rq_err set_checksum(migration_file *file, rq_bytes text) {
        RQ_CLEANUP(rq_buf_done) rq_buf plain = {0};
        uint8_t digest[SHA256_DIGEST_LENGTH], long_digest[SHA384_DIGEST_LENGTH];
        if (rq_buf_reserve(&plain, text.size + 1) < 0)
                return RQ_ENOMEM;
        for (const uint8_t *at = text.data; *at != '\0'; at++)
                if (at[0] != '\r' || at[1] != '\n')
                        plain.data[plain.size++] = *at;
        if (SHA256(plain.data, plain.size, digest) == NULL || SHA384(plain.data, plain.size, long_digest) == NULL)
                return RQ_ENOMEM;
        rq_hex_write(digest, sizeof digest, file->record.sha256);
        rq_hex_write(long_digest, sizeof long_digest, file->sha384);
        return RQ_OK;
}

/* Flyway's checksum is the CRC-32 of the lines without their endings, as a signed number. */
static void set_crc(migration_file *file, const char *text) {
        uLong sum = 0;
        for (size_t size; *(text += strspn(text, "\r\n")) != '\0'; text += size) {
                size = strcspn(text, "\r\n");
                sum = crc32(sum, (const Bytef *) text, (uInt) size);
        }
        (void) snprintf(file->crc, sizeof file->crc, "%" PRId32, (int32_t) (uint32_t) sum);
}

/* 002_orders_down.sql may revert a migration, while 002_scale_down.sql is one. */
static void check_direction(loader *l, migration_file *file, const char *text) {
        const char *name = file->record.name;
        if (!convention_matches(basename(name), "@(*[-_]@(down|rollback|undo)|*.down.*).sql") ||
            file->rules.is_allowed || file->journal_position > 0)
                return;
        bool reverts = strcasestr(text, "drop") != NULL || strcasestr(text, "delete") != NULL;
        for (const migration_file *other = l->list->files; other < l->list->files + l->list->count; other++)
                reverts |= other != file && (strcmp(other->record.version, file->record.version) == 0 ||
                                             convention_matches(other->record.name, "*[-_]up.sql"));
        if (reverts)
                refuse(l, file, "the file may revert a migration. If so, end its name in .down.sql, which is ignored; "
                       "otherwise in .up.sql, or pass --allow %s", name);
}

static void read_file(loader *l, migration_file *file) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        const convention *c = l->list->convention;
        const char *problem = listing_read_file(&l->listing, file->record.name, &content);
        if (problem != NULL) {
                refuse(l, file, "%s", problem);
                return;
        }
        const char *text = (const char *) content.data;
        const char *mark = c->checkpoint_text != NULL ? strstr(text, c->checkpoint_text) : NULL;
        file->is_checkpoint |= mark != NULL && (mark == text || mark[-1] == '\n');
        set_crc(file, text);
        /* Another tool, such as Wrangler, often applies the files that Drizzle has written. */
        for (const convention *author = conventions; author < CONVENTION_PLAIN; author++)
                file->rules.keeps_keys_off |= author->keeps_keys_off &&
                                              (author == c || strstr(text, author->end_text) != NULL);
        check_direction(l, file, text);
        l->error = l->error ?: set_checksum(file, rq_buf_bytes(&content))
                           ?: migration_text_read(&file->text, &file->rules, rq_buf_bytes(&content))
                           ?: migration_script_check(&file->rules, &file->text);
}

static bool is_in_sequence(const migration_file *file) {
        return file->is_sql && !file->is_excluded && !file->is_checkpoint && !migration_file_repeats(file);
}

static void check_duplicates(loader *l, migration_file *file) {
        const migration_files *list = l->list;
        if (list->convention->allows_duplicates || !is_in_sequence(file) || file->rules.is_allowed)
                return;
        for (const migration_file *other = list->files; other < list->files + list->count; other++)
                if (other != file && is_in_sequence(other) && !other->rules.is_allowed &&
                    strcmp(other->record.version, file->record.version) == 0)
                        refuse(l, file, "this file and %s have the same number. Renumber one that is not applied yet, "
                               "or pass --allow %s to run both in the order of their names. If the directory is "
                               "Wrangler's, pass --convention wrangler", other->record.name, file->record.name);
}

static bool is_named(const loader *l, const char *name, const char *pattern) {
        char first[MIGRATION_VERSION_BYTES];
        (void) convention_name_part(name, PART_NAME, first);
        return strcmp(name, pattern) == 0 || convention_matches(name, pattern) ||
               convention_matches(l->list->convention->is_recursive ? basename(name) : first, pattern);
}

/* Marks the files that --skip or --allow names. */
static void choose(loader *l, bool skips) {
        const option_words *patterns = skips ? &l->options->skipped : &l->options->allowed;
        for (const char *const *pattern = patterns->words; *pattern != NULL; pattern++) {
                bool is_used = false;
                for (migration_file *file = l->list->files; file < l->list->files + l->list->count; file++)
                        if (is_named(l, file->record.name, *pattern))
                                is_used = *(skips ? &file->is_skipped : &file->rules.is_allowed) = true;
                if (!is_used)
                        session_error(l->s, "--%s %s: no migration has this name", skips ? "skip" : "allow", *pattern);
        }
}

static void read_files(loader *l) {
        migration_files *list = l->list;
        migration_file *const end = list->files + list->count;
        qsort_r(list->files, list->count, sizeof *list->files, compare_files, list);
        for (migration_file *file = list->files; file < end; file++)
                file->rules = (migration_rules) { .convention = list->convention, .name = file->record.name,
                                                  .placeholders = l->options->placeholders.words };
        choose(l, true);
        choose(l, false);
        for (migration_file *file = list->files; file < end; file++) {
                check_exclusion(l, file);
                if (file->is_sql)
                        read_file(l, file);
        }
        for (migration_file *file = list->files; file < end; file++) {
                check_duplicates(l, file);
                if (!file->is_skipped)
                        continue;
                migration_text_done(&file->text);
                l->error = l->error ?: migration_text_warn(&file->text, "%s is recorded without running, because of "
                                                           "--skip", file->record.name);
        }
}

bool migration_files_read(session *s, const char *directory, const migrate_options *options, migration_files *list) {
        loader l = { .s = s, .options = options, .list = list };
        size_t included_count = 0;
        if (!listing_read(s, directory, &l.listing) ||
            (list->convention = listing_convention(s, &l.listing, options->convention)) == NULL) {
                listing_done(&l.listing);
                return false;
        }
        if (options->placeholders.words[0] != NULL && list->convention->placeholders == PLACEHOLDERS_NONE)
                session_error(s, "the %s convention has no placeholders. Pass --convention flyway or goose",
                              list->convention->name);
        for (size_t i = 0; i < l.listing.count; i++)
                classify(&l, l.listing.paths[i]);
        if (!s->failed && list->convention->journal != NULL && listing_has(&l.listing, "", list->convention->journal))
                read_journal(&l, list->convention->journal);
        if (!s->failed && list->count > 0)
                read_files(&l);
        for (size_t i = 0; i < list->count; i++)
                included_count += !list->files[i].is_excluded;
        if (l.error < 0)
                session_error(s, "%s", rq_err_text(l.error));
        else if (!s->failed && included_count == 0)
                session_error(s, "%s has no numbered .sql files that the %s convention runs", directory,
                              list->convention->name);
        listing_done(&l.listing);
        return !s->failed;
}

void migration_files_done(migration_files *list) {
        for (size_t i = 0; i < list->count; i++)
                migration_text_done(&list->files[i].text);
        free(list->files);
        *list = (migration_files) {0};
}

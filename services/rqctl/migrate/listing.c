#include "migrate/listing.h"

#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "client/io/text_file.h"
#include "client/show/text.h"

enum { TIMESTAMP_DIGITS_MIN = 8 };

#define NEVER_RUN "@(.*|node_modules|down.sql|*.down.sql|*.rollback.sql|*.undo.sql|*.undo.*.sql|U+([0-9._])__*)"

static int compare_paths(const void *a, const void *b) {
        return strcmp(*(char *const *) a, *(char *const *) b);
}

static bool add_path(listing *l, const char *path, bool is_directory) {
        char **paths = reallocarray(l->paths, l->count + 1, sizeof *paths);
        if (paths == NULL)
                return false;
        l->paths = paths;
        if (asprintf(&paths[l->count], "%s%s", path, is_directory ? "/" : "") < 0)
                return false;
        l->count++;
        return true;
}

/* A down file by itself shows that its up file was forgotten. */
static void check_down_file(const session *s, const char *path, const char *name) {
        char up[PATH_MAX], bare[PATH_MAX];
        if (!convention_matches(name, "[0-9]*.down.sql"))
                return;
        const int stem_size = (int) (strlen(path) - strlen(".down.sql"));
        (void) snprintf(up, sizeof up, "%.*s.up.sql", stem_size, path);
        (void) snprintf(bare, sizeof bare, "%.*s.sql", stem_size, path);
        if (access(up, F_OK) < 0 && access(bare, F_OK) < 0)
                session_warning(s, "%s is ignored, and there is no %s next to it", name, basename(up));
}

/* Returns 0 or an errno. */
static int walk(const session *s, FTS *tree, size_t root_size, listing *l) {
        for (FTSENT *entry; (errno = 0, entry = fts_read(tree)) != NULL;) {
                const int kind = entry->fts_info;
                if (entry->fts_level == FTS_ROOTLEVEL) {
                        if (kind != FTS_D && kind != FTS_DP)
                                return entry->fts_errno ?: ENOTDIR;
                } else if (convention_matches(entry->fts_name, NEVER_RUN)) {
                        check_down_file(s, entry->fts_path, entry->fts_name);
                        (void) fts_set(tree, entry, FTS_SKIP);
                } else if (kind == FTS_DNR) {
                        session_warning(s, "%s is ignored: %s", entry->fts_path, strerror(entry->fts_errno));
                } else if (kind != FTS_DP && kind != FTS_DC &&
                           !add_path(l, entry->fts_path + root_size + 1, kind == FTS_D)) {
                        return ENOMEM;
                }
        }
        return errno;
}

bool listing_read(session *s, const char *directory, listing *l) {
        RQ_CLEANUP(rq_freep) char *root = NULL;
        *l = (listing) { .directory = directory };
        if (directory[0] == '\0' || asprintf(&root, "%s/.", directory) < 0)
                root = NULL;
        FTS *tree = root != NULL ? fts_open((char *[]) { root, NULL }, FTS_LOGICAL, NULL) : NULL;
        const int error = tree != NULL ? walk(s, tree, strlen(root), l) : ENOENT;
        if (tree != NULL)
                (void) fts_close(tree);
        if (error != 0)
                session_error(s, "cannot read the directory %s: %s", directory, strerror(error));
        else if (l->count > 0)
                qsort(l->paths, l->count, sizeof *l->paths, compare_paths);
        return error == 0;
}

void listing_done(listing *l) {
        for (size_t i = 0; i < l->count; i++)
                free(l->paths[i]);
        free(l->paths);
        *l = (listing) {0};
}

const char *listing_read_file(const listing *l, const char *path, rq_buf *text) {
        char whole[2 * PATH_MAX];
        struct stat status;
        (void) snprintf(whole, sizeof whole, "%s/%s", l->directory, path);
        if (stat(whole, &status) == 0 && !S_ISREG(status.st_mode))
                return "it is not a regular file";
        return text_file_read(whole, text);
}

bool listing_has(const listing *l, const char *directory, const char *file) {
        char path[PATH_MAX];
        const char *key = path, *slash = strrchr(directory, '/');
        (void) snprintf(path, sizeof path, "%.*s%s", slash != NULL ? (int) (slash - directory) + 1 : 0, directory,
                        file);
        return l->count > 0 && bsearch(&key, l->paths, l->count, sizeof *l->paths, compare_paths) != NULL;
}

const char *listing_name(const convention *c, const char *path) {
        return c->is_recursive ? basename(path) : path;
}

bool listing_is_migration(const listing *l, const convention *c, const char *path) {
        if (c == CONVENTION_PLAIN && strcmp(basename(path), "up.sql") == 0 && listing_has(l, path, "migration.sql"))
                return false;
        return convention_matches(listing_name(c, path), c->files);
}

bool listing_is_plain(const listing *l, const char *path) {
        char version[MIGRATION_VERSION_BYTES];
        return convention_name_part(path, PART_VERSION, version) && listing_is_migration(l, CONVENTION_PLAIN, path);
}

static bool contains(const listing *l, const char *path, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        return listing_read_file(l, path, &content) == NULL && strcasestr((const char *) content.data, text) != NULL;
}

/* Returns the path that shows the evidence, or NULL. */
static const char *find_evidence(const listing *l, const convention *c, const convention_evidence *e) {
        char neighbor[64];
        const char *found = NULL;
        if (e->kind == EVIDENCE_NEIGHBOR) {
                (void) snprintf(neighbor, sizeof neighbor, "../%s", e->path);
                return contains(l, neighbor, e->text) ? e->path : NULL;
        }
        ptrdiff_t balance = 0;
        for (size_t i = 0; i < l->count && (found == NULL || e->kind == EVIDENCE_MOST); i++) {
                const char *path = l->paths[i];
                if (e->kind == EVIDENCE_MARKER ? !convention_matches(path, e->path) : !listing_is_migration(l, c, path))
                        continue;
                const bool shows =
                        e->kind == EVIDENCE_MARKER || e->kind == EVIDENCE_LAYOUT || contains(l, path, e->text);
                found = found ?: shows ? path : NULL;
                balance += shows ? 1 : -1;
        }
        return e->kind != EVIDENCE_MOST || balance > 0 ? found : NULL;
}

static bool has_migrations(const listing *l, const convention *c) {
        for (size_t i = 0; i < l->count; i++)
                if (listing_is_migration(l, c, l->paths[i]))
                        return true;
        return false;
}

/* Returns a path that speaks against the convention, or NULL. That is a numbered file which the tool would not run,
 * or a short number which it would run out of order, such as 9 after 10. */
static const char *find_objection(const listing *l, const convention *c) {
        char version[MIGRATION_VERSION_BYTES], previous[MIGRATION_VERSION_BYTES] = "";
        for (size_t i = 0; i < l->count; i++) {
                const char *path = l->paths[i];
                if (!listing_is_plain(l, path))
                        continue;
                if (!listing_is_migration(l, c, path))
                        return path;
                (void) convention_name_part(path, PART_VERSION, version);
                if (c->order == PART_VERSION || c->order == PART_NUMBER || strlen(version) >= TIMESTAMP_DIGITS_MIN)
                        continue;
                if (strverscmp(version, previous) < 0)
                        return path;
                memcpy(previous, version, sizeof previous);
        }
        return NULL;
}

static const convention *announce(const session *s, const convention *c, const char *prefix, const char *evidence) {
        FILE *notes = session_notes(s);
        if (s->json_errors) {
                (void) fprintf(notes, "{\"convention\":\"%s\"}\n", c->name);
                return c;
        }
        (void) fprintf(notes, "Convention: %s (from %s", c->name, prefix);
        text_put_shown(notes, rq_bytes_text(evidence), false);
        (void) fputs(").\n", notes);
        return c;
}

static bool has_most_names(const listing *l, const convention *c) {
        ptrdiff_t balance = 0;
        for (size_t i = 0; i < l->count; i++)
                balance += listing_is_migration(l, c, l->paths[i]) ? 1 : -listing_is_plain(l, l->paths[i]);
        return balance > 0;
}

static const convention *recognize(const session *s, const listing *l) {
        for (const convention *c = conventions; c < CONVENTION_PLAIN; c++) {
                if (!has_migrations(l, c))
                        continue;
                const char *objection = find_objection(l, c);
                for (const convention_evidence *e = c->evidence; e->path != NULL || e->text != NULL; e++) {
                        const char *path = find_evidence(l, c, e);
                        if (path != NULL && (objection == NULL || e->kind == EVIDENCE_MARKER))
                                return announce(s, c, e->kind == EVIDENCE_NEIGHBOR ? "../" : "", path);
                        if (path != NULL && listing_is_migration(l, c, objection)) {
                                session_warning(s, "the files run in numeric order, but %s would run %s later. For "
                                                "its order, pass --convention %s", c->name, objection, c->name);
                                return CONVENTION_PLAIN;
                        }
                        if (path != NULL && has_most_names(l, c)) {
                                session_warning(s, "the directory looks like one of %s, which would not run %s, so it "
                                                "is read as plain files. Rename that file, or pass --convention %s or "
                                                "plain", c->name, objection, c->name);
                                return CONVENTION_PLAIN;
                        }
                }
        }
        return CONVENTION_PLAIN;
}

const convention *listing_convention(session *s, const listing *l, const char *name) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        const convention *found = NULL;
        if (name == NULL)
                return recognize(s, l);
        for (const convention *c = conventions; c <= CONVENTION_PLAIN; c++) {
                if (strcasecmp(c->name, name) == 0 && (found == NULL || !has_migrations(l, found)))
                        found = c;
                if (c == conventions || strcmp(c->name, c[-1].name) != 0)
                        (void) rq_buf_printf(&names, "%s%s", names.size > 0 ? ", " : "", c->name);
        }
        if (found != NULL)
                return announce(s, found, "", "--convention");
        session_error(s, "--convention %s: choose one of %.*s", name, (int) names.size, names.data);
        return NULL;
}

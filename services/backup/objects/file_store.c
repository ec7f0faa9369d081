/* Objects as files of a folder, local or mounted. An object is written under another name, made durable, and renamed.
 * Its id is in METADATA.json beside it, which has that of one object of a folder, the latest: rqlite's form. For the
 * others it is also in .METADATA-NAME: a file for each, so that no cluster writes over what another one has noted. It
 * is written before the object gets its name, and also has the id of the object that is there until then. */
#include <dirent.h>
#include <fcntl.h>
#include <fts.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "base/rng.h"
#include "base/sqlite_file.h"
#include "base/whole_io.h"
#include "objects/object_kinds.h"

static const char TEMPORARY[] = "/.upload-"; /* as rqlite's */
#define METADATA  "METADATA.json"
#define METADATA_OF_ONE ".METADATA-"

enum {
        PIECE_BYTES          = 256 * 1024,
        FLUSH_BYTES          = 8 * 1024 * 1024,
        METADATA_BYTES_MAX   = 64 * 1024,
        TIME_SLACK_MS        = 2000, /* a server may set the time as it closes a file; some disks keep even seconds */
        ABANDONED_S          = 3600, /* nobody writes a piece for so long and lives */
        TEMPORARY_BYTES      = 32,
};

typedef struct file_store {
        object_store base;
        char *dir;
} file_store;

typedef struct file_put {
        object_put base;
        object_meta meta;
        char *path, *folder; /* of the object */
        char *temporary;
        int fd;
        uint64_t size, flushed;
} file_put;

static rq_err failed(rq_buf *problem, const char *verb, const char *path) {
        const int e = errno;
        return object_complain(problem, rq_err_from_errno(e), "cannot %s %s: %s", verb, path, strerror(e));
}

static char *join(const char *dir, const char *name) {
        const size_t dir_size = strlen(dir), name_size = strlen(name);
        char *path = malloc(dir_size + name_size + 2);
        if (path == NULL)
                return NULL;
        memcpy(path, dir, dir_size);
        path[dir_size] = '/';
        memcpy(path + dir_size + 1, name, name_size + 1);
        return path;
}

static const char *last_part(const char *path) { return strrchr(path, '/') + 1; }

static char *folder_of(const char *path) { return strndup(path, (size_t) (last_part(path) - path - 1)); }

static bool is_own(const char *name) {
        return strcmp(name, METADATA) == 0 || strncmp(name, &TEMPORARY[1], sizeof TEMPORARY - 2) == 0 ||
               strncmp(name, METADATA_OF_ONE, sizeof METADATA_OF_ONE - 1) == 0;
}

/* With them a path leads elsewhere, or to the same file as another. */
static bool is_path(const char *key) {
        for (;; key++) {
                const size_t size = strcspn(key, "/");
                if (size == 0 || (size == 1 && key[0] == '.') || (size == 2 && key[0] == '.' && key[1] == '.'))
                        return false;
                key += size;
                if (*key == '\0')
                        return true;
        }
}

/* The path of an object: fails for names that this store uses itself. */
static rq_err path_of(const object_store *store, const char *key, char **ret_path, rq_buf *problem) {
        if (!is_path(key))
                return object_complain(problem, RQ_ECONFIG, "\"%s\" is not a valid object name in a backup directory",
                                       key);
        char *path = join(((const file_store *) store)->dir, key);
        if (path == NULL)
                return RQ_ENOMEM;
        if (is_own(last_part(path))) {
                free(path);
                return object_complain(problem, RQ_ECONFIG, "\"%s\" is not a valid object name in a backup directory",
                                       key);
        }
        *ret_path = path;
        return RQ_OK;
}

/* --- the id ------------------------------------------------------------------ */

static rq_err read_small(const char *path, char *text, size_t size, size_t *ret_size) {
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        const ssize_t n = fd < 0 ? -1 : read(fd, text, size);
        if (n < 0)
                return rq_err_from_errno(errno);
        *ret_size = (size_t) n;
        return RQ_OK;
}

static char *metadata_of_one(const char *folder, const char *path) {
        char name[NAME_MAX + 1]; /* of a long one the beginning will do: the whole one is in the file */
        (void) snprintf(name, sizeof name, METADATA_OF_ONE "%s", last_part(path));
        return join(folder, name);
}

static bool is_of_time(const json_t *noted, const object_meta *meta) {
        const int64_t late_ms = meta->modified_ms - json_integer_value(json_object_get(noted, "timestamp"));
        return late_ms >= -TIME_SLACK_MS && late_ms <= TIME_SLACK_MS;
}

/* Nothing changes if it is about another object: one of another name or size, or, if it is dated, of another time.
 * rqlite notes no size. */
static void take_id(const json_t *noted, const char *path, bool is_dated, object_meta *meta) {
        const char *id = json_string_value(json_object_get(noted, "id"));
        const char *name = json_string_value(json_object_get(noted, "name"));
        const json_t *bytes = json_object_get(noted, "size");
        char *end;
        /* The same folder may be mounted elsewhere on another machine. */
        if (id == NULL || id[0] < '0' || id[0] > '9' || name == NULL || strrchr(name, '/') == NULL ||
            strcmp(last_part(name), last_part(path)) != 0 ||
            (bytes != NULL && json_integer_value(bytes) != (json_int_t) meta->size) ||
            (is_dated && !is_of_time(noted, meta)))
                return;
        errno = 0;
        meta->id = strtoull(id, &end, 10);
        meta->has_id = *end == '\0' && errno == 0;
        if (!meta->has_id)
                return;
        object_set_owner(meta, json_string_value(json_object_get(noted, "cluster")));
        object_set_timeline(meta, json_string_value(json_object_get(noted, "timeline")));
        object_set_keys(meta, json_string_value(json_object_get(noted, "foreign_keys")));
}

/* False: it can't be read, or is about another object. */
static bool read_metadata(const char *place, const char *path, bool is_dated, object_meta *meta) {
        RQ_CLEANUP(rq_freep) char *text = malloc(METADATA_BYTES_MAX);
        size_t size = 0;
        if (place == NULL || text == NULL || read_small(place, text, METADATA_BYTES_MAX, &size) < 0)
                return false;
        json_t *root = json_loadb(text, size, 0, NULL);
        take_id(root, path, is_dated, meta);
        if (!meta->has_id)
                take_id(json_object_get(root, "before"), path, is_dated, meta);
        json_decref(root);
        return meta->has_id;
}

/* Of an object with this size and time. has_id is false also if nothing can be read: the id is then unknown, and a
 * backup is made once more. */
static void read_id(const char *folder, const char *path, object_meta *meta) {
        RQ_CLEANUP(rq_freep) char *latest = join(folder, METADATA), *own = metadata_of_one(folder, path);
        meta->has_id = false;
        if (!read_metadata(latest, path, false, meta))
                (void) read_metadata(own, path, true, meta);
}

/* before: the object that is there still; NULL: it has no id, or there is none. */
static rq_err metadata_text(const char *path, const object_meta *meta, const object_meta *before, rq_buf *text) {
        rq_err r = rq_buf_printf(text, "{\"id\":\"%llu\",\"timestamp\":%lld,\"size\":%llu,\"name\":",
                                 (unsigned long long) meta->id, (long long) meta->modified_ms,
                                 (unsigned long long) meta->size);
        if (r >= 0)
                r = json_text_append(text, rq_bytes_text(path));
        if (r >= 0 && meta->owner[0] != '\0')
                r = rq_buf_printf(text, ",\"cluster\":\"%s\"", meta->owner);
        if (r >= 0 && meta->timeline != 0)
                r = rq_buf_printf(text, ",\"timeline\":\"%u\"", meta->timeline);
        if (r >= 0 && object_keys_text(meta) != NULL)
                r = rq_buf_printf(text, ",\"foreign_keys\":\"%s\"", object_keys_text(meta));
        if (r >= 0 && before != NULL)
                r = rq_buf_append_text(text, ",\"before\":");
        if (r >= 0 && before != NULL)
                r = metadata_text(path, before, NULL, text);
        return r < 0 ? r : rq_buf_append_text(text, "}");
}

static void meta_of(const struct stat *st, object_meta *meta) {
        *meta = (object_meta) {
                .size = (uint64_t) st->st_size,
                .modified_ms = (int64_t) st->st_mtim.tv_sec * 1000 + st->st_mtim.tv_nsec / 1000000,
        };
}

/* --- writing ------------------------------------------------------------------ */

static rq_err make_folders(char *path, rq_buf *problem) {
        for (char *slash = path + 1; slash != NULL; ) {
                slash = strchr(slash, '/');
                if (slash != NULL)
                        *slash = '\0';
                const int made = mkdir(path, 0755);
                const int e = errno;
                if (made < 0 && e != EEXIST) {
                        struct stat st;
                        if (stat(path, &st) < 0) { /* of a parent one may see no more than that it is there */
                                errno = e;
                                return failed(problem, "create the directory", path);
                        }
                }
                if (slash != NULL)
                        *slash++ = '/';
        }
        return RQ_OK;
}

/* Of an upload that was killed, or of an object that somebody has deleted by hand. */
static bool is_left(int dir_fd, const char *name, time_t now_s) {
        struct stat st;
        if (strncmp(name, METADATA_OF_ONE, sizeof METADATA_OF_ONE - 1) == 0 &&
            (fstatat(dir_fd, name + sizeof METADATA_OF_ONE - 1, &st, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT))
                return false;
        return is_own(name) && strcmp(name, METADATA) != 0 && fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
               S_ISREG(st.st_mode) && st.st_mtime < now_s - ABANDONED_S;
}

/* new_fd: a file just created there. It was dated by the same clock as the others, which may be a server's. */
static void sweep(const char *folder, int new_fd) {
        struct stat now;
        DIR *dir = fstat(new_fd, &now) == 0 ? opendir(folder) : NULL;
        if (dir == NULL)
                return;
        for (const struct dirent *entry; (entry = readdir(dir)) != NULL; )
                if (is_left(dirfd(dir), entry->d_name, now.st_mtime))
                        (void) unlinkat(dirfd(dir), entry->d_name, 0);
        (void) closedir(dir);
}

static char *temporary_name(const char *folder) {
        uint64_t number;
        char name[TEMPORARY_BYTES];
        rq_random_bytes(&number, sizeof number);
        (void) snprintf(name, sizeof name, "%s%016llx", &TEMPORARY[1], (unsigned long long) number);
        return join(folder, name);
}

static object_put *put_free(object_put *base) {
        file_put *put = (file_put *) base;
        if (put->fd >= 0)
                (void) close(put->fd);
        if (put->temporary != NULL)
                (void) unlink(put->temporary);
        free(put->temporary);
        free(put->folder);
        free(put->path);
        free(put);
        return NULL;
}

static void put_freep(file_put **put) {
        if (*put != NULL)
                (void) put_free(&(*put)->base);
}

static rq_err put_begin(object_store *store, const char *key, const object_meta *meta, object_put **ret_put,
                        rq_buf *problem) {
        RQ_CLEANUP(put_freep) file_put *put = calloc(1, sizeof *put);
        if (put == NULL)
                return RQ_ENOMEM;
        put->base.store = store;
        put->meta = *meta;
        put->fd = -1;
        rq_err r = path_of(store, key, &put->path, problem);
        if (r < 0)
                return r;
        put->folder = folder_of(put->path);
        if (put->folder == NULL)
                return RQ_ENOMEM;
        r = make_folders(put->folder, problem);
        if (r < 0)
                return r;
        RQ_CLEANUP(rq_freep) char *temporary = temporary_name(put->folder);
        if (temporary == NULL)
                return RQ_ENOMEM;
        put->fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (put->fd < 0)
                return failed(problem, "write to the directory", put->folder);
        sweep(put->folder, put->fd);
        put->temporary = RQ_TAKE(temporary, NULL);
        *ret_put = &RQ_TAKE(put, NULL)->base;
        return RQ_OK;
}

/* The disk begins early, so that the last fsync() doesn't stall who else writes to it; and the copy doesn't push what
 * the database needs out of memory. */
static void flush_begun(file_put *put) {
        if (put->size - put->flushed < FLUSH_BYTES)
                return;
        (void) sync_file_range(put->fd, (off_t) put->flushed, (off_t) (put->size - put->flushed),
                               SYNC_FILE_RANGE_WRITE);
        if (put->flushed >= FLUSH_BYTES)
                (void) posix_fadvise(put->fd, 0, (off_t) (put->flushed - FLUSH_BYTES), POSIX_FADV_DONTNEED);
        put->flushed = put->size;
}

static rq_err put_piece(object_put *base, rq_bytes piece, rq_buf *problem) {
        file_put *put = (file_put *) base;
        if (rq_write_whole(put->fd, piece) < 0)
                return failed(problem, "write", put->temporary);
        put->size += piece.size;
        flush_begun(put);
        return RQ_OK;
}

static rq_err sync_folder(const char *folder, rq_buf *problem) {
        RQ_CLEANUP(rq_closep) int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        /* Some network file systems can't; they are durable when they answer. */
        return fd < 0 || (fsync(fd) < 0 && errno != EINVAL) ? failed(problem, "sync", folder) : RQ_OK;
}

static rq_err write_metadata(const file_put *put, const char *place, const object_meta *before, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        RQ_CLEANUP(rq_freep) char *temporary = temporary_name(put->folder);
        if (temporary == NULL || metadata_text(put->path, &put->meta, before, &text) < 0)
                return RQ_ENOMEM;
        RQ_CLEANUP(rq_closep) int fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0 || rq_write_whole(fd, rq_buf_bytes(&text)) < 0 || fsync(fd) < 0 || rename(temporary, place) < 0) {
                const rq_err r = failed(problem, "write", place);
                (void) unlink(temporary);
                return r;
        }
        return RQ_OK;
}

static rq_err put_finish(object_put *base, rq_buf *problem) {
        file_put *put = (file_put *) base;
        RQ_CLEANUP(rq_freep) char *latest = join(put->folder, METADATA), *own = metadata_of_one(put->folder, put->path);
        object_meta before = {0}, noted;
        struct stat st;
        if (latest == NULL || own == NULL)
                return RQ_ENOMEM;
        rq_err r = sqlite_file_check_replaceable(put->path, problem);
        if (r < 0)
                return r;
        if (fsync(put->fd) < 0 || fstat(put->fd, &st) < 0)
                return failed(problem, "sync", put->temporary);
        /* Now, so that the time can't change later; and a full server may say so only here. */
        const int closed = close(put->fd);
        put->fd = -1;
        if (closed < 0)
                return failed(problem, "write", put->temporary);
        meta_of(&st, &noted);
        put->meta.size = noted.size;
        put->meta.modified_ms = noted.modified_ms;
        if (stat(put->path, &st) == 0) {
                meta_of(&st, &before);
                read_id(put->folder, put->path, &before);
        }
        r = put->meta.has_id ? write_metadata(put, own, before.has_id ? &before : NULL, problem) : RQ_OK;
        if (r < 0)
                return r;
        /* At no time does the new object have the old one's id. */
        if (!put->meta.has_id && unlink(own) < 0 && errno != ENOENT)
                return failed(problem, "remove", own);
        if (read_metadata(latest, put->path, false, &noted) && unlink(latest) < 0 && errno != ENOENT)
                return failed(problem, "remove", latest);
        if (rename(put->temporary, put->path) < 0)
                return failed(problem, "write", put->path);
        free(put->temporary);
        put->temporary = NULL;
        if (put->meta.has_id)
                r = write_metadata(put, latest, NULL, problem);
        return r < 0 ? r : sync_folder(put->folder, problem);
}

/* --- reading ------------------------------------------------------------------- */

static rq_err open_object(object_store *store, const char *key, char **ret_path, int *ret_fd, object_meta *ret_meta,
                          rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *path = NULL, *folder = NULL;
        struct stat st;
        object_meta meta;
        rq_err r = path_of(store, key, &path, problem);
        if (r < 0)
                return r;
        folder = folder_of(path);
        if (folder == NULL)
                return RQ_ENOMEM;
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        if (fd < 0 || fstat(fd, &st) < 0)
                return failed(problem, "read", path);
        if (!S_ISREG(st.st_mode))
                return object_complain(problem, RQ_ENOENT, "cannot read %s: not a regular file", path);
        meta_of(&st, &meta);
        read_id(folder, path, &meta);
        *ret_meta = meta;
        *ret_path = RQ_TAKE(path, NULL);
        *ret_fd = RQ_TAKE(fd, -1);
        return RQ_OK;
}

static rq_err head(object_store *store, const char *key, object_meta *ret_meta, rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *path = NULL;
        RQ_CLEANUP(rq_closep) int fd = -1;
        return open_object(store, key, &path, &fd, ret_meta, problem);
}

static rq_err get(object_store *store, const char *key, object_meta *ret_meta, object_piece_fn *on_piece, void *arg,
                  rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *path = NULL, *piece = malloc(PIECE_BYTES);
        RQ_CLEANUP(rq_closep) int fd = -1;
        uint64_t got = 0;
        if (piece == NULL)
                return RQ_ENOMEM;
        rq_err r = open_object(store, key, &path, &fd, ret_meta, problem);
        if (r >= 0)
                r = sqlite_file_check_complete(path, problem);
        while (r >= 0) {
                const ssize_t n = read(fd, piece, PIECE_BYTES);
                if (atomic_load(&store->cancelled))
                        return object_complain(problem, RQ_ECANCELED, "%s: cancelled", path);
                if (n < 0 && errno == EINTR)
                        continue;
                if (n < 0)
                        return failed(problem, "read", path);
                if (n == 0)
                        return got == ret_meta->size ? RQ_OK
                                                     : object_complain(problem, RQ_ECORRUPT,
                                                                       "%s: the file changed while it was being read. "
                                                                       "Try again", path);
                got += (uint64_t) n;
                r = on_piece(arg, rq_bytes_of(piece, (size_t) n));
        }
        return r;
}

/* --- the list ------------------------------------------------------------------- */

typedef struct found {
        char *key;
        object_meta meta;
} found;

typedef struct found_list {
        found *items;
        size_t count, capacity;
} found_list;

static void found_done(found_list *list) {
        for (size_t i = 0; i < list->count; i++)
                free(list->items[i].key);
        free(list->items);
}

static int by_key(const void *a, const void *b) { return strcmp(((const found *) a)->key, ((const found *) b)->key); }

static rq_err found_add(found_list *list, const char *key, const struct stat *st) {
        if (list->count == list->capacity) {
                const size_t capacity = list->capacity * 2 + 64;
                found *items = reallocarray(list->items, capacity, sizeof *items);
                if (items == NULL)
                        return RQ_ENOMEM;
                list->items = items;
                list->capacity = capacity;
        }
        found *item = &list->items[list->count];
        item->key = strdup(key);
        if (item->key == NULL)
                return RQ_ENOMEM;
        meta_of(st, &item->meta);
        list->count++;
        return RQ_OK;
}

static void fts_closep(FTS **fts) {
        if (*fts != NULL)
                (void) fts_close(*fts);
}

/* A folder that can't have such objects is left alone: a disk's lost+found is closed to us. */
static bool leads_to(const char *folder, const char *prefix) {
        const size_t size = strlen(folder), prefix_size = strlen(prefix);
        return strncmp(folder, prefix, size < prefix_size ? size : prefix_size) == 0;
}

static rq_err find_all(object_store *store, const char *dir, const char *start, const char *prefix, found_list *list,
                       rq_buf *problem) {
        char *const places[] = { (char *) (uintptr_t) start, NULL };
        RQ_CLEANUP(fts_closep) FTS *fts = fts_open(places, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
        rq_err r = fts == NULL ? failed(problem, "list", start) : RQ_OK;
        errno = 0;
        for (FTSENT *entry; r >= 0 && (entry = fts_read(fts)) != NULL; errno = 0) {
                if (atomic_load(&store->cancelled))
                        return object_complain(problem, RQ_ECANCELED, "cancelled");
                errno = entry->fts_errno;
                if (entry->fts_info == FTS_DNR || ((entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS) &&
                                                   entry->fts_errno != ENOENT)) /* one that just went */
                        return failed(problem, "list", entry->fts_path);
                if (entry->fts_info == FTS_D && entry->fts_level > 0 &&
                    !leads_to(entry->fts_path + strlen(dir) + 1, prefix))
                        (void) fts_set(fts, entry, FTS_SKIP);
                const char *key = entry->fts_path + strlen(dir) + 1;
                if (entry->fts_info == FTS_F && !is_own(entry->fts_name) && strncmp(key, prefix, strlen(prefix)) == 0)
                        r = found_add(list, key, entry->fts_statp);
        }
        return r >= 0 && errno != 0 ? failed(problem, "list", start) : r;
}

static rq_err list_objects(object_store *store, const char *prefix, object_found_fn *on_object, void *arg,
                           rq_buf *problem) {
        const char *dir = ((const file_store *) store)->dir;
        RQ_CLEANUP(found_done) found_list list = {0};
        RQ_CLEANUP(rq_freep) char *path = join(dir, prefix), *start = path != NULL ? folder_of(path) : NULL;
        struct stat st;
        if (start == NULL)
                return RQ_ENOMEM;
        if (stat(start, &st) < 0 && errno == ENOENT)
                return RQ_OK; /* as in a store that has no folders */
        rq_err r = find_all(store, dir, start, prefix, &list, problem);
        if (r >= 0 && list.count > 0)
                qsort(list.items, list.count, sizeof *list.items, by_key);
        for (size_t i = 0; i < list.count && r >= 0; i++)
                r = on_object(arg, list.items[i].key, &list.items[i].meta);
        return r;
}

static rq_err delete(object_store *store, const char *key, rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *path = NULL, *folder = NULL, *own = NULL;
        rq_err r = path_of(store, key, &path, problem);
        if (r < 0)
                return r;
        if (unlink(path) < 0 && errno != ENOENT)
                return failed(problem, "delete", path);
        folder = folder_of(path);
        own = folder != NULL ? metadata_of_one(folder, path) : NULL;
        if (own != NULL)
                (void) unlink(own); /* else a later upload does it */
        return RQ_OK;
}

static object_store *store_free(object_store *base) {
        free(((file_store *) base)->dir);
        free(base);
        return NULL;
}

rq_err file_store_open(const object_place *place, object_store **ret_store, rq_buf *problem) {
        static const object_functions functions = {
                .free = store_free, .put_begin = put_begin, .put_piece = put_piece, .put_finish = put_finish,
                .put_free = put_free, .get = get, .head = head, .list = list_objects, .delete = delete,
        };
        if (place->dir == NULL || place->dir[0] != '/')
                return object_complain(problem, RQ_ECONFIG, "directory path must be absolute: %s",
                                       place->dir != NULL ? place->dir : "");
        size_t size = strlen(place->dir);
        while (size > 0 && place->dir[size - 1] == '/')
                size--;
        if (size == 0)
                return object_complain(problem, RQ_ECONFIG, "the backup directory cannot be /: choose a dedicated "
                                       "directory");
        file_store *store = calloc(1, sizeof *store);
        if (store == NULL)
                return RQ_ENOMEM;
        store->base.functions = &functions;
        store->dir = strndup(place->dir, size);
        if (store->dir == NULL)
                return free(store), RQ_ENOMEM;
        *ret_store = &store->base;
        return RQ_OK;
}

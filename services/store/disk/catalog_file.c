#include "disk/catalog_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "disk/state_file.h"
#include "folder/aside.h"
#include "log/log.h"

#define TOMBSTONE_SUFFIX ".purged-" /* followed by an index */

enum { DEPTH_MAX = 8 };

rq_err catalog_file_read(const files_io *io, int folder_fd, database_catalog *ret_catalog) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, CATALOG_FILE_NAME, O_RDONLY | O_CLOEXEC);
        if (fd < 0)
                return files_io_error(errno);
        rq_err r = rq_buf_reserve(&bytes, CATALOG_BYTES_MAX);
        if (r >= 0)
                r = files_io_read_at(io, fd, bytes.data, CATALOG_BYTES_MAX, 0, &bytes.size);
        return r < 0 ? r : catalog_decode(rq_buf_bytes(&bytes), ret_catalog);
}

rq_err catalog_file_write(const files_io *io, int folder_fd, const database_catalog *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        const rq_err r = catalog_encode(c, &bytes);
        return r < 0 ? r
                     : files_io_replace(io, folder_fd, CATALOG_FILE_NAME, CATALOG_FILE_NAME UNFINISHED_SUFFIX,
                                        rq_buf_bytes(&bytes));
}

/* The parent is synced also if the directory exists, since a process that was killed may have made it. */
rq_err directory_make(const files_io *io, int parent_fd, const char *name, int *ret_fd) {
        if (mkdirat(parent_fd, name, 0750) < 0 && errno != EEXIST)
                return files_io_error(errno);
        if (io->sync_folder(io->context, parent_fd) < 0)
                return RQ_EIO;
        const int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
                return files_io_error(errno);
        *ret_fd = fd;
        return RQ_OK;
}

static DIR *open_listing(int parent_fd, const char *name) {
        RQ_CLEANUP(rq_closep) int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
        DIR *listing = fd >= 0 ? fdopendir(fd) : NULL;
        if (listing != NULL)
                fd = -1;
        return listing;
}

static const char *next_name(DIR *listing) {
        for (const struct dirent *e; (e = readdir(listing)) != NULL;)
                if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
                        return e->d_name;
        return NULL;
}

uint64_t directory_bytes(int parent_fd, const char *name) {
        DIR *listing = open_listing(parent_fd, name);
        uint64_t bytes = 0;
        if (listing == NULL)
                return 0;
        for (const char *child; (child = next_name(listing)) != NULL;) {
                struct stat st;
                if (fstatat(dirfd(listing), child, &st, 0) == 0 && S_ISREG(st.st_mode))
                        bytes += (uint64_t) st.st_size;
        }
        (void) closedir(listing);
        return bytes;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX */
static rq_err remove_tree(int parent_fd, const char *name, int depth) {
        if (unlinkat(parent_fd, name, 0) == 0 || errno == ENOENT)
                return RQ_OK;
        DIR *listing = depth < DEPTH_MAX ? open_listing(parent_fd, name) : NULL;
        if (listing == NULL)
                return files_io_error(errno);
        rq_err r = RQ_OK;
        for (const char *child; r >= 0 && (child = next_name(listing)) != NULL;)
                r = remove_tree(dirfd(listing), child, depth + 1);
        (void) closedir(listing);
        return r < 0 || unlinkat(parent_fd, name, AT_REMOVEDIR) == 0 ? r : files_io_error(errno);
}

rq_err directory_remove(int parent_fd, const char *name) { return remove_tree(parent_fd, name, 0); }

void database_directory_name(uint64_t number, const char *suffix, char ret_name[static DATABASE_DIRECTORY_BYTES]) {
        (void) snprintf(ret_name, DATABASE_DIRECTORY_BYTES, "%" PRIu64 "%.8s", number, suffix);
}

bool database_directories_exist(int folder_fd) {
        DIR *listing = open_listing(folder_fd, DATABASES_DIRECTORY);
        if (listing == NULL)
                return false;
        const bool any = next_name(listing) != NULL;
        (void) closedir(listing);
        return any;
}

rq_err database_directory_next_fork(int databases_fd, const database_catalog *c, uint64_t after, uint64_t *ret_number) {
        DIR *listing = open_listing(databases_fd, ".");
        uint64_t lowest = UINT64_MAX;
        if (listing == NULL)
                return RQ_EIO;
        errno = 0;
        for (const char *name; (name = next_name(listing)) != NULL; errno = 0) {
                char *suffix;
                const uint64_t found = strtoull(name, &suffix, 10);
                if (suffix[0] != '\0' || found <= after || found >= lowest)
                        continue;
                const catalog_entry *known = catalog_find(c, found);
                if (known == NULL || known->is_fork)
                        lowest = found;
        }
        const rq_err r = errno != 0 ? RQ_EIO : lowest == UINT64_MAX ? RQ_ENOENT : RQ_OK;
        (void) closedir(listing);
        *ret_number = lowest;
        return r;
}

bool database_directory_position(int databases_fd, uint64_t number, store_state *ret_position) {
        char name[DATABASE_DIRECTORY_BYTES];
        database_directory_name(number, "", name);
        return state_file_position(databases_fd, name, ret_position);
}

void database_directories_raise(int databases_fd, store_state *position) {
        DIR *listing = open_listing(databases_fd, ".");
        if (listing == NULL)
                return;
        for (const char *name; (name = next_name(listing)) != NULL;) {
                store_state found;
                if (state_file_position(databases_fd, name, &found) && found.index > position->index)
                        *position = found;
        }
        (void) closedir(listing);
}

typedef struct directory_name {
        enum { NAME_FOREIGN, NAME_DATABASE, NAME_UNFINISHED, NAME_TOMBSTONE } kind;
        uint64_t number, purged_index;
} directory_name;

static directory_name parse_name(const char *name) {
        directory_name parsed = {0};
        char *suffix;
        if (name[0] < '1' || name[0] > '9')
                return parsed;
        parsed.number = strtoull(name, &suffix, 10);
        if (strncmp(suffix, TOMBSTONE_SUFFIX, strlen(TOMBSTONE_SUFFIX)) == 0) {
                parsed.purged_index = strtoull(suffix + strlen(TOMBSTONE_SUFFIX), &suffix, 10);
                parsed.kind = suffix[0] == '\0' && parsed.purged_index != 0 ? NAME_TOMBSTONE : NAME_FOREIGN;
        } else if (suffix[0] == '\0') {
                parsed.kind = NAME_DATABASE;
        } else if (strcmp(suffix, UNFINISHED_SUFFIX) == 0) {
                parsed.kind = NAME_UNFINISHED;
        }
        return parsed;
}

/* A name that the store would not have made is never an orphan. */
static bool is_orphan(const char *name, const database_catalog *durable) {
        const directory_name parsed = parse_name(name);
        return parsed.kind != NAME_FOREIGN && parsed.number <= durable->index &&
               (parsed.kind == NAME_UNFINISHED || catalog_find(durable, parsed.number) == NULL);
}

/* A quarantine of all databases has a copy of each. */
static rq_err remove_quarantined(int databases_fd, uint64_t number) {
        DIR *listing = open_listing(databases_fd, "../" RQ_ASIDE_NAME);
        rq_err r = RQ_OK;
        if (listing == NULL)
                return RQ_OK;
        for (const char *place; r >= 0 && (place = next_name(listing)) != NULL;) {
                char path[NAME_MAX + 2 * DATABASE_DIRECTORY_BYTES];
                (void) snprintf(path, sizeof path, "%s/" DATABASES_DIRECTORY "/%" PRIu64, place, number);
                if (faccessat(dirfd(listing), path, F_OK, 0) == 0)
                        r = directory_remove(dirfd(listing), path);
        }
        (void) closedir(listing);
        return r;
}

void database_directories_sweep(int databases_fd, const database_catalog *durable) {
        DIR *listing = open_listing(databases_fd, ".");
        if (listing == NULL) {
                (void) rq_log_error(files_io_error(errno), "Cannot list the directory " DATABASES_DIRECTORY);
                return;
        }
        for (const char *name; (name = next_name(listing)) != NULL;) {
                if (!is_orphan(name, durable))
                        continue;
                const uint64_t number = parse_name(name).number;
                rq_err r = catalog_find(durable, number) == NULL ? remove_quarantined(databases_fd, number) : RQ_OK;
                if (r >= 0)
                        r = directory_remove(databases_fd, name);
                if (r < 0)
                        (void) rq_log_error(r, "Cannot delete the unused " DATABASES_DIRECTORY "/%s", name);
                else
                        rq_log_info("Deleted " DATABASES_DIRECTORY "/%s, whose database is gone", name);
        }
        (void) closedir(listing);
}

/* The tombstone's name is durable before its first file is deleted. */
static rq_err empty_tombstone(const files_io *io, int databases_fd, const char *name) {
        DIR *listing = open_listing(databases_fd, name);
        if (listing == NULL)
                return files_io_error(errno);
        const char *child = next_name(listing);
        rq_err r = child != NULL && io->sync_folder(io->context, databases_fd) < 0 ? RQ_EIO : RQ_OK;
        for (; r >= 0 && child != NULL; child = next_name(listing))
                r = directory_remove(dirfd(listing), child);
        (void) closedir(listing);
        return r;
}

static rq_err make_tombstone(const files_io *io, int databases_fd, const char *name, uint64_t index) {
        char tombstone[2 * DATABASE_DIRECTORY_BYTES];
        (void) snprintf(tombstone, sizeof tombstone, "%.20s" TOMBSTONE_SUFFIX "%" PRIu64, name, index);
        if (io->rename(io->context, databases_fd, name, tombstone) < 0)
                return files_io_error(errno);
        rq_log_notice("Deleting the purged " DATABASES_DIRECTORY "/%s now, because the disk is full", name);
        return empty_tombstone(io, databases_fd, tombstone);
}

void database_directories_discard(const files_io *io, int databases_fd, uint64_t index, const rq_table *kept) {
        DIR *listing = open_listing(databases_fd, ".");
        if (listing == NULL) {
                (void) rq_log_error(files_io_error(errno), "Cannot list the directory " DATABASES_DIRECTORY);
                return;
        }
        for (const char *name; (name = next_name(listing)) != NULL;) {
                const directory_name parsed = parse_name(name);
                rq_err r = RQ_OK;
                if (parsed.kind == NAME_TOMBSTONE) /* a crash may have left files in it */
                        r = empty_tombstone(io, databases_fd, name);
                else if (parsed.kind == NAME_DATABASE && parsed.number <= index &&
                         rq_table_get(kept, parsed.number) == NULL)
                        r = make_tombstone(io, databases_fd, name, index);
                if (r < 0)
                        (void) rq_log_error(r, "Cannot delete the purged " DATABASES_DIRECTORY "/%s", name);
        }
        (void) closedir(listing);
}

rq_err database_tombstones_visit(int databases_fd, rq_err (*visit)(void *arg, uint64_t number, uint64_t index),
                                 void *arg) {
        DIR *listing = open_listing(databases_fd, ".");
        rq_err r = RQ_OK;
        if (listing == NULL)
                return RQ_EIO;
        for (const char *name; r >= 0 && (name = next_name(listing)) != NULL;) {
                const directory_name parsed = parse_name(name);
                if (parsed.kind == NAME_TOMBSTONE)
                        r = visit(arg, parsed.number, parsed.purged_index);
        }
        (void) closedir(listing);
        return r;
}

#include "point_in_time/base_check.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "database/integrity.h"
#include "full/database_check.h"

typedef struct checking {
        uint64_t base_index;
        const database_catalog *catalog;
        const base_check_options *options;
        rq_buf *problem;
} checking;

static void closep(sqlite3 **db) { (void) sqlite3_close(*db); }

static rq_err check_quickly(const char *path, rq_buf *cause) {
        RQ_CLEANUP(closep) sqlite3 *db = NULL;
        char damage[INTEGRITY_DAMAGE_BYTES] = "";
        int code = integrity_open(path, true, &db);
        if (code == SQLITE_OK)
                code = integrity_check_pages(db, damage);
        if (code == SQLITE_IOERR || code == SQLITE_CANTOPEN || code == SQLITE_NOMEM) {
                (void) rq_buf_printf(cause, "cannot check it: %s", sqlite3_errstr(code));
                return RQ_EIO;
        }
        if (damage[0] == '\0')
                return RQ_OK;
        (void) rq_buf_printf(cause, "it is damaged (%s)", damage);
        return RQ_ECORRUPT;
}

static bool is_wanted(const checking *x, const char *name) {
        return x->options->database == NULL || strcmp(x->options->database, name) == 0;
}

/* A fork that is newer than the copy gets the pages of its source. */
static bool derives_from(const checking *x, const catalog_entry *entry, uint64_t number) {
        for (; entry != NULL && entry->number != number; entry = catalog_find(x->catalog, entry->source)) {
                if (!entry->is_fork || entry->number <= x->base_index || entry->source >= entry->number)
                        return false;
                if (entry->source == number)
                        return true;
        }
        return entry != NULL;
}

static bool is_needed(const checking *x, uint64_t number) {
        for (size_t i = 0; i < x->catalog->count; i++) {
                const catalog_entry *entry = &x->catalog->entries[i];
                if (entry->state == DATABASE_LIVE && is_wanted(x, entry->name) && derives_from(x, entry, number))
                        return true;
        }
        return number == DEFAULT_DATABASE && is_wanted(x, DEFAULT_DATABASE_NAME);
}

static rq_err check_database(const checking *x, uint64_t number, const char *path) {
        RQ_CLEANUP(rq_buf_done) rq_buf cause = {0};
        database_facts facts;
        const rq_err r = x->options->verifies   ? database_check(path, x->options->stop, &facts, &cause)
                         : is_needed(x, number) ? check_quickly(path, &cause)
                                                : RQ_OK;
        if (r >= 0)
                return r;
        const catalog_entry *entry = catalog_find(x->catalog, number);
        if (entry != NULL || number == DEFAULT_DATABASE)
                (void) rq_buf_printf(x->problem, "the database \"%s\"", entry ? entry->name : DEFAULT_DATABASE_NAME);
        else
                (void) rq_buf_printf(x->problem, "the database with the ID %" PRIu64, number);
        (void) rq_buf_printf(x->problem, " in the base backup of entry %" PRIu64 ": %s", x->base_index,
                             cause.size > 0 ? (const char *) cause.data : rq_err_text(r));
        return r;
}

rq_err base_check(const char *data_dir, uint64_t base_index, const database_catalog *catalog,
                  const base_check_options *options, rq_buf *problem) {
        const checking x = { base_index, catalog, options, problem };
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/store/db.sqlite", data_dir);
        rq_err r = check_database(&x, DEFAULT_DATABASE, path);
        if (r < 0)
                return r;
        (void) snprintf(path, sizeof path, "%s/store/databases", data_dir);
        DIR *directory = opendir(path);
        if (directory == NULL)
                return errno == ENOENT ? RQ_OK : rq_err_from_errno(errno);
        for (const struct dirent *entry; r >= 0 && (entry = readdir(directory)) != NULL;) {
                if (entry->d_name[0] == '.')
                        continue;
                (void) snprintf(path, sizeof path, "%s/store/databases/%s/db.sqlite", data_dir, entry->d_name);
                r = check_database(&x, strtoull(entry->d_name, NULL, 10), path);
        }
        (void) closedir(directory);
        return r;
}

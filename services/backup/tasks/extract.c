/* The task "extract": writes one database of a backup to the standard output, and describes it in the response. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/whole_io.h"
#include "database/integrity.h"
#include "full/database_check.h"
#include "node/folder_maker.h"
#include "point_in_time/replay.h"
#include "tasks/task.h"
#include "time/restore_time.h"

enum { CHUNK_BYTES = 64 * 1024 };

static void closep(sqlite3 **db) { (void) sqlite3_close(*db); }
static void finalizep(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

static void put_point(task *t, const char *chain_or_id, uint64_t index, uint64_t time_us) {
        task_put(t, "cluster", json_stringn(chain_or_id, strnlen(chain_or_id, RQ_UUID_TEXT_BYTES - 1)));
        task_put(t, "index", json_integer((json_int_t) index));
        task_put(t, "time_us", json_integer((json_int_t) time_us));
}

/* Both leave an archive at t->scratch. */
static rq_err fetch_full(task *t, const char *key) {
        fetch_source source = t->source;
        fetched f;
        source.key = key;
        source.only_database = task_text(t, "database");
        const rq_err r = fetch_database(&source, t->scratch, NULL, &f, &t->problem);
        if (r < 0)
                return r;
        put_point(t, full_backup_cluster(&f.meta), f.meta.id, full_backup_time_us(t->source.key, key, &f.meta));
        task_put(t, "object", json_string_nocheck(key));
        return RQ_OK;
}

static rq_err replay_log(task *t, const backup_choice *choice, bool is_current) {
        char data_dir[PATH_MAX + 8], end[UTC_TEXT_BYTES];
        moment_target target = task_target(t);
        moment_found found;
        archive_database chosen;
        target.cluster = choice->cluster != NULL ? choice->cluster->id : NULL;
        target.accepts_damage = true;
        target.check.database = task_text(t, "database");
        (void) snprintf(data_dir, sizeof data_dir, "%s/node", t->directory);
        rq_err r = moment_restore(t->source.store, t->source.key, t->source.key_file, &target, data_dir, &found,
                                  &t->problem);
        if (r == RQ_ENOENT && t->inventory.cluster_count > 1)
                (void) rq_buf_printf(&t->problem, ". rqctl backups lists other clusters: choose one with --cluster");
        if (r < 0)
                return r;
        if (found.ends_early && !is_current && found.clock_us < target.time_us)
                return rq_buf_printf(&t->problem, "the backup ends at %s, before the requested time. For its last "
                                     "state, pass --to-index %" PRIu64, utc_text(found.clock_us, end), found.index)
                               ?: RQ_ENOENT;
        if (found.passed_later)
                task_warn(t, "the cluster's clock was reset, so the result includes writes that are dated after the "
                             "requested time. To restore to a point before the reset, pass --to-index");
        put_point(t, found.base.chain, found.index, found.clock_us);
        RQ_CLEANUP(rq_closep) int fd = open(t->scratch, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        const char *of_node = t->node != NULL ? rq_config_string(t->node, "extensions-path") : "";
        const replay_plan plan = { .data_dir = data_dir, .index = found.index, .database = target.check.database,
                                   .extensions = task_text(t, "extensions") ?: of_node[0] != '\0' ? of_node : NULL,
                                   .as_archive = true, .fd = fd };
        r = fd < 0 ? rq_err_from_errno(errno) : replay_to_file(&plan, &chosen, &t->problem);
        folder_maker_remove(data_dir);
        return r;
}

static rq_err put_settings(task *t, const archive_database *d) {
        json_t *settings = json_object();
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++) {
                const uint64_t value = d->settings.values[id];
                if (settings_have(&d->settings, id))
                        (void) json_object_set_new(settings, setting_table[id].name,
                                                   json_integer(value < INT64_MAX ? (json_int_t) value : INT64_MAX));
        }
        task_put(t, "settings", settings);
        task_put(t, "namespace", json_boolean(d->is_namespace));
        return settings != NULL ? RQ_OK : RQ_ENOMEM;
}

/* Copies the database from the archive at t->scratch to path. */
static rq_err unpack_database(task *t, bool is_single, const char *path) {
        RQ_CLEANUP(archive_done) archive all = { .is_single = is_single };
        RQ_CLEANUP(rq_closep) int fd = open(t->scratch, O_RDONLY | O_CLOEXEC);
        const archive_database *chosen = NULL;
        rq_err r = fd < 0 ? rq_err_from_errno(errno) : archive_read(fd, false, &all, &t->problem);
        if (r >= 0)
                r = archive_choose(&all, task_text(t, "database"), &chosen, &t->problem);
        if (r < 0)
                return r;
        if (chosen->error[0] != '\0')
                return rq_buf_printf(&t->problem, "the backup lacks the database \"%s\": %s", chosen->name,
                                     chosen->error) ?: RQ_ECORRUPT;
        RQ_CLEANUP(rq_closep) int to_fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        r = to_fd < 0 ? rq_err_from_errno(errno) : archive_extract(fd, chosen, to_fd);
        (void) unlink(t->scratch);
        return r < 0 ? r : put_settings(t, chosen);
}

/* -1: they cannot be counted. */
static int64_t count_rows(sqlite3 *db, const unsigned char *table) {
        RQ_CLEANUP(finalizep) sqlite3_stmt *stmt = NULL;
        char *sql = sqlite3_mprintf("SELECT count(*) FROM \"%w\" NOT INDEXED", table);
        const bool counted = sql != NULL && sqlite3_prepare_v2(db, sql, -1, &stmt, NULL) == SQLITE_OK &&
                             sqlite3_step(stmt) == SQLITE_ROW;
        sqlite3_free(sql);
        return counted ? sqlite3_column_int64(stmt, 0) : -1;
}

/* The rows of a virtual table are left out: they may be another table's, or need an extension. */
static rq_err put_counts(task *t, const char *path) {
        static const char sql[] = "SELECT name, type = 'table' FROM pragma_table_list WHERE schema = 'main' AND "
                                  "type IN ('table', 'virtual') AND name NOT GLOB 'sqlite_*'";
        RQ_CLEANUP(closep) sqlite3 *db = NULL;
        RQ_CLEANUP(finalizep) sqlite3_stmt *stmt = NULL;
        int64_t tables = 0, rows = 0;
        int code = integrity_open(path, true, &db);
        if (code == SQLITE_OK)
                code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        for (; stmt != NULL && (code = sqlite3_step(stmt)) == SQLITE_ROW; tables++) {
                const int64_t more = sqlite3_column_int(stmt, 1) ? count_rows(db, sqlite3_column_text(stmt, 0)) : 0;
                rows = rows < 0 || more < 0 ? -1 : rows + more;
        }
        if (code != SQLITE_DONE)
                return rq_buf_printf(&t->problem, "cannot read the restored database: %s", sqlite3_errstr(code))
                               ?: RQ_EIO;
        task_put(t, "tables", json_integer(tables));
        task_put(t, "rows", rows >= 0 ? json_integer(rows) : json_null());
        return RQ_OK;
}

static rq_err send_file(task *t, const char *path) {
        uint8_t chunk[CHUNK_BYTES];
        json_int_t bytes = 0;
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        for (ssize_t size; (size = read(fd, chunk, sizeof chunk)) != 0; bytes += size) {
                const rq_err r = size < 0 ? rq_err_from_errno(errno)
                                          : rq_write_whole(STDOUT_FILENO, rq_bytes_of(chunk, (size_t) size));
                if (r < 0)
                        return r;
        }
        task_put(t, "bytes", json_integer(bytes));
        return RQ_OK;
}

rq_err task_extract(task *t) {
        const char *key = task_text(t, "object"), *name = task_text(t, "database");
        char path[PATH_MAX + 16];
        backup_choice choice = {0};
        database_facts facts;
        bool is_current = false;
        if (name == NULL)
                return RQ_EINVAL;
        rq_err r = task_open(t);
        if (r >= 0 && key == NULL)
                r = task_choose(t, &choice, &is_current);
        if (choice.uses_full)
                key = choice.full->key;
        if (choice.uses_full && task_unowned_backup(t) != NULL && task_unowned_backup(t) != choice.full)
                task_warn(t, "a newer full backup records no cluster ID, so it was not used. rqctl backups lists it");
        if (r >= 0)
                r = key != NULL ? fetch_full(t, key) : replay_log(t, &choice, is_current);
        (void) snprintf(path, sizeof path, "%s/database", t->directory);
        if (r >= 0)
                r = unpack_database(t, key == NULL && strcmp(name, DEFAULT_DATABASE_NAME) != 0, path);
        if (r >= 0 && key == NULL && (r = database_check(path, NULL, &facts, &t->problem)) == RQ_ECORRUPT)
                (void) rq_buf_printf(&t->problem, " (in the database \"%s\")", name);
        if (r >= 0)
                r = put_counts(t, path);
        return r < 0 ? r : send_file(t, path);
}

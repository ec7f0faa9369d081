#include "database/database.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "branches/branches.h"
#include "core/marker.h"
#include "database/totals.h"
#include "disk/aside.h"
#include "disk/catalog_file.h"
#include "disk/repaired_files.h"
#include "disk/restored_needs.h"
#include "disk/vfs.h"
#include "disk/wanted.h"
#include "feature_levels.h"
#include "log/log.h"
#include "database/declared_keys.h"
#include "log/log_fields.h"
#include "record.h"
#include "size_limit.h"
#include "sqlite/schema_needs.h"
#include "transfer/cuts.h"

/* --- quarantine ------------------------------------------------------------------------------- */

/* Moves a database that can't be used out of the way, and keeps it. True: it is done. */
static bool quarantine(const char *path, int folder_fd, const rq_buf *problem) {
        const char *const fields[] = { RQ_MSG_STORE_MISMATCH, NULL };
        char place[RQ_ASIDE_PLACE_BYTES];
        rq_err r = aside_move(folder_fd, place);
        if (r < 0)
                return rq_log_error(r, "Cannot move the database in %s aside", path), false;
        (void) rq_log_error_(RQ_EDIVERGED, fields,
                             "Cannot use the database in %s, and moved it to %s/%s: beginning with an "
                             "empty one, which the log or another node's snapshot fills. The reason: %.*s",
                             path, path, place, (int) problem->size, (const char *) problem->data);
        return true;
}

/* Keeps the named databases in service when only the default one is damaged. False: all must go. */
static bool quarantine_own(const char *path, int folder_fd, const rq_buf *problem) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf unused = {0};
        const files_io *io = &files_io_kernel;
        state_file state;
        if (state_file_read(io, folder_fd, &state, &unused) < 0 || state.position.feature_level < REPAIR_LEVEL ||
            catalog_file_read(io, folder_fd, &catalog) < 0 || state.position.index < catalog.index)
                return false;
        const rq_err r = repaired_files_make_placeholder(io, folder_fd, &state);
        (void) rq_log_error_event(r < 0 ? r : RQ_EDIVERGED, RQ_MSG_STORE_MISMATCH,
                                  "Cannot open the default database in %s: %.*s. %s " RQ_ASIDE_NAME "/", path,
                                  (int) problem->size, (const char *) problem->data,
                                  r < 0 ? "Cannot move its files to" : "Its files were moved to");
        return true;
}

rq_err database_quarantine_if_marked(const database *d) {
        RQ_CLEANUP(rq_buf_done) rq_buf reason = {0};
        const int folder_fd = d->options.folder_fd;
        if (out_is_there(folder_fd) && !aside_has_marked(folder_fd)) { /* somebody has looked */
                rq_err r = aside_mark(folder_fd,
                                      rq_bytes_text("it had diverged again, and begins anew by the operator's word"));
                if (r < 0)
                        return rq_log_error(r, "Cannot write %s/" ASIDE_MARK_NAME, d->options.folder_path);
                out_remove(folder_fd);
        }
        if (!aside_is_marked(folder_fd, &reason))
                return RQ_OK;
        if (wanted_read(folder_fd, NULL) == 0) { /* an earlier build has marked it */
                rq_err r = wanted_write(folder_fd, 1, rq_buf_bytes(&reason));
                if (r < 0)
                        return rq_log_error(r, "Cannot write %s/" WANTED_FILE_NAME, d->options.folder_path);
        }
        if (reason.size == 0) /* the disk had no room for the reason */
                (void) rq_buf_append_text(&reason,
                                          "its outcomes of the log's entries are not those of a majority of the nodes");
        return quarantine(d->options.folder_path, folder_fd, &reason) ? RQ_OK : RQ_EIO;
}

/* --- opening ---------------------------------------------------------------------------------- */

static rq_err open_files(database *d, rq_buf *problem) {
        const database_options *o = &d->options;
        return files_open_with(&o->files, o->folder_fd, o->folder_path, o->run_dir_fd, &d->files, &d->state, problem);
}

rq_err database_open(database *d) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const char *path = d->options.folder_path;
        rq_err r = open_files(d, &problem);
        if ((r == RQ_EDIVERGED || r == RQ_ECORRUPT) && !d->options.applier.named &&
            (quarantine_own(path, d->options.folder_fd, &problem) || quarantine(path, d->options.folder_fd, &problem)))
                r = open_files(d, &problem);
        if (r >= 0) {
                d->opened_index = d->state.index;
                return RQ_OK;
        }
        const bool mismatch = r == RQ_EDIVERGED || r == RQ_ECORRUPT || r == RQ_EVERSION;
        const char *const fields[] = {
                r == RQ_ENOSPC ? RQ_MSG_DISK_FULL : r == RQ_ECONFIG ? RQ_MSG_BAD_CONFIG : RQ_MSG_STORE_MISMATCH, NULL
        };
        return rq_log_error_(r, mismatch || r == RQ_ENOSPC || r == RQ_ECONFIG ? fields : NULL,
                             "Cannot open the database in %s: %.*s", path, (int) problem.size,
                             (const char *) problem.data);
}

/* Without the extension, writes would have other outcomes here than on other nodes. After a restore, the log holds
 * acknowledged writes that no other node has, so the start fails. But the cluster may never have had the extension:
 * SQLite accepts triggers with unknown functions, and a loaded file may have tables of unknown modules. */
rq_err database_check_extensions(const database *d, bool declared_none) {
        char what[SCHEMA_NEEDS_BYTES];
        sqlite3 *db;
        bool has_all = false;
        const int folder_fd = d->options.folder_fd;
        if (files_are_restored(d->files)) {
                const rq_err r = restored_needs_check(folder_fd, d->options.folder_path, d->options.files.extensions,
                                                      &has_all);
                if (r < 0)
                        return r;
        } else {
                restored_needs_remove(folder_fd);
        }
        if (files_open_reader(d->files, &db) < 0)
                return RQ_OK;
        const bool found = schema_needs(db, what);
        (void) sqlite3_close(db);
        if (found && files_are_restored(d->files) && !declared_none && !has_all) {
                rq_log_event(LOG_ERR, RQ_MSG_BAD_CONFIG,
                             "The restored database needs what this node doesn't have: %s. Start it with the "
                             "-extensions-path of the cluster that was backed up, or with an empty one "
                             "(-extensions-path=) if it had none",
                             what);
                return RQ_ECONFIG;
        }
        if (found)
                rq_log_warning("The schema needs what this node doesn't have: %s. Writes to it fail here, and succeed "
                               "on nodes that have it: "
                               "start all nodes with the same -extensions-path",
                               what);
        return RQ_OK;
}

/* The default database closes on the loop. */
void database_close(database *d) {
        if (d->files != NULL)
                cuts_before_close(d->options.applier.cuts, d->options.number, d->files, d->options.applier.named);
        d->files = files_free(d->files);
        database_totals_closed(d);
}

/* --- running ---------------------------------------------------------------------------------- */

int database_keyed_tables(database *d) {
        if (d->keyed_tables.count < 0 || applier_schema_index(d->applier) > d->keyed_tables.schema_index) {
                d->keyed_tables.schema_index = applier_lo(d->applier);
                d->keyed_tables.count = declared_keys_count_tables(d->status_db);
        }
        return d->keyed_tables.count;
}

bool database_has_unenforced_keys(database *d) {
        return !applier_foreign_keys(d->applier) && database_keyed_tables(d) > 0;
}

/* Only a warning depends on the mark, so errors are ignored. */
static void mark_unenforced_keys(database *d) {
        const int folder_fd = d->options.folder_fd;
        if (!database_has_unenforced_keys(d)) {
                (void) unlinkat(folder_fd, UNENFORCED_KEYS_MARK_NAME, 0);
                return;
        }
        int fd = openat(folder_fd, UNENFORCED_KEYS_MARK_NAME, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
        rq_closep(&fd);
}

rq_err database_start(database *d) {
        d->keyed_tables.count = -1;
        d->options.applier.size_limit = &d->size_limit;
        rq_err r = files_open_reader(d->files, &d->status_db);
        if (r >= 0)
                r = apply_thread_new(d->files, &d->state, &d->options.applier, d->options.writer_pool,
                                     d->options.applied, &d->writer);
        if (r < 0)
                return r;
        d->applier = apply_thread_applier(d->writer);
        r = transactions_new(d->files, d->applier, &d->options.transactions, &d->transactions);
        if (r >= 0)
                r = branches_new(d->options.number, &d->branches);
        if (r >= 0)
                database_totals_started(d);
        return r;
}

/* Whether the database can have got to where it is by way of this record. */
static bool may_have_applied(const store_state *state, const uint8_t *record) {
        if (record_peek_index(record) < state->index)
                return record_peek_term(record) <= state->term;
        return record_peek_term(record) == state->term && record_peek_clock_us(record) == state->clock_us;
}

rq_err database_submit(database *d, rq_bytes records, rq_buf *buffer, const rq_uuid *disk_uuid, uint64_t *ret_skipped) {
        uint64_t newest_clock_us = 0;
        uint32_t count = 0;
        size_t start = 0;
        for (size_t at = 0; at < records.size; at += record_peek_bytes(records.data + at)) {
                const uint8_t *record = records.data + at;
                if (record_peek_index(record) > d->opened_index) {
                        count++;
                        if (newest_clock_us < record_peek_clock_us(record))
                                newest_clock_us = record_peek_clock_us(record);
                        continue;
                }
                if (!may_have_applied(&d->state, record))
                        return RQ_EDIVERGED;
                if (*ret_skipped < record_peek_index(record) &&
                    !record_kind_is_marker((uint8_t) record_peek_kind(record)))
                        *ret_skipped = record_peek_index(record);
                start = at + record_peek_bytes(record);
        }
        if (count == 0)
                return RQ_OK;
        return apply_thread_submit(d->writer, rq_bytes_of(records.data + start, records.size - start), buffer, count,
                                   newest_clock_us, disk_uuid);
}

void database_set_size_limit(database *d, uint64_t limit) {
        atomic_store(&d->size_limit, limit);
        vfs_limit_views(files_vfs(d->files), size_limit_private_bytes(limit, applier_used_bytes(d->applier)));
}

void database_tend(database *d, const database_catalog *catalog) {
        if (d->transactions != NULL)
                transactions_tend(d->transactions, catalog, d->options.number);
        if (d->branches != NULL)
                branches_tend(d->branches, catalog, d->options.number);
}

void database_stop(database *d) {
        const bool has_started = d->branches != NULL;
        if (has_started)
                database_totals_stopping(d);
        if (has_started && d->options.applier.named) /* the default database is never closed for long */
                mark_unenforced_keys(d);
        d->transactions = transactions_free(d->transactions);
        d->branches = branches_free(d->branches);
        (void) sqlite3_close(RQ_TAKE(d->status_db, NULL));
        d->applier = NULL;
        d->writer = apply_thread_free(d->writer);
}

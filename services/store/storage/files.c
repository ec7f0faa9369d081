#include "storage/files.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "database/regexp.h"
#include "disk/compressor.h"
#include "disk/damage.h"
#include "disk/files_io.h"
#include "disk/free_room.h"
#include "disk/image.h"
#include "disk/page_scan.h"
#include "disk/page_table.h"
#include "disk/recover.h"
#include "disk/runtime_record.h"
#include "disk/swap.h"
#include "disk/vfs.h"
#include "disk/wal_room.h"
#include "feature_levels.h"
#include "history/history.h"
#include "log/log.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/connection.h"
#include "sqlite/extensions.h"
#include "sqlite/sqlite_memory.h"
#include "storage/checkpoint.h"

enum {
        DEFAULT_WAL_BYTES        = 4 * 1024 * 1024,
        DEFAULT_ENTRIES          = 8192,
        DEFAULT_INTERVAL_MS      = 10 * 1000,
        DEFAULT_WAL_BYTES_MAX    = 64 * 1024 * 1024,
        DEFAULT_CLOSING_WAIT_MS  = 50,
        WAL_BYTES_AT_REST        = 8 * 1024 * 1024,
};

struct files {
        const files_io *io;
        const extensions *extensions;
        regexp_rules regexp;
        char *database_path;
        runtime_record *record;
        recovery found;
        damage_record damage;
        live_files live;
        vfs *vfs;
        history *history;
        compressor *compressor;
        image_set *images;
        page_table *page_table;
        checkpoint *checkpoint;
        sqlite3 *writer;
        uint32_t writer_cache_pages;
        int folder_fd;
        bool swapped;        /* an intent replaces the database: this object is only for reading now */

        /* The writer's thread */
        runtime_state published; /* what the runtime record says, or would say if there were one */
        bool opened;             /* published has a value */
        bool held;               /* nothing is published: files_hold() */
        wal_extent named;        /* the last commit that the caller has named, whether held or not */
        bool memory_counted;
        atomic_bool swap_claimed;
        atomic_bool half_applied; /* the WAL holds commits on which nothing may build */
        uint64_t memory_failures; /* those of the writer's thread when they were last cleared */

        atomic_uint_fast64_t database_bytes, wal_bytes, wal_frames, written_bytes, writer_held_us_max;
};

void files_prepare_process(void) {
        (void) sqlite_memory_prepare();
}

/* Opening */

static checkpoint_limits limits_of(const files_options *o) {
        return (checkpoint_limits) {
                .wal_bytes = o->checkpoint_wal_bytes > 0 ? o->checkpoint_wal_bytes : DEFAULT_WAL_BYTES,
                .entries = o->checkpoint_entries > 0 ? o->checkpoint_entries : DEFAULT_ENTRIES,
                .interval_us = UINT64_C(1000) *
                               (o->checkpoint_interval_ms > 0 ? o->checkpoint_interval_ms : DEFAULT_INTERVAL_MS),
                .intent_pages = o->intent_pages_max > 0 ? o->intent_pages_max : UINT32_MAX,
                .wal_bytes_max = o->wal_bytes_max > 0 ? o->wal_bytes_max : DEFAULT_WAL_BYTES_MAX,
                .closing_wait_us = UINT64_C(1000) *
                                   (o->closing_wait_ms > 0 ? o->closing_wait_ms : DEFAULT_CLOSING_WAIT_MS),
        };
}

static void open_record(files *f, int run_dir_fd, const char *boot_id) {
        rq_err r;
        if (run_dir_fd < 0)
                return;
        r = runtime_record_open(run_dir_fd, boot_id, &f->record);
        if (r < 0)
                (void) rq_log_error(r, "Cannot open %s in the runtime folder; after a crash the store will replay "
                                       "from its checkpoint",
                                    RUNTIME_RECORD_NAME);
}

static rq_err compress_history(void *h, uint64_t before_us, const compress_control *control) {
        return history_compress(h, before_us, control);
}

static rq_err open_checkpoint(files *f, const files_options *options, int folder_fd) {
        const history_limits kept = { .time_us = options->history_us, .bytes_max = options->history_bytes_max };
        rq_err r = image_set_new(&f->live, folder_fd, &f->found.state, &f->images);
        if (r >= 0)
                r = history_open(&f->live, folder_fd, &f->found, vfs_wal_index(f->vfs), &kept, &f->history);
        if (r >= 0)
                r = compressor_new(options->compressor_pool, &f->compressor);
        if (r < 0)
                return r;
        compressor_set(f->compressor, COMPRESSOR_HISTORY, compress_history, f->history);
        checkpoint_setup setup = {
                .limits = limits_of(options),
                .files = f->live,
                .folder_fd = folder_fd,
                .intent_fd = f->found.intent_fd,
                .database_path = f->database_path,
                .index = vfs_wal_index(f->vfs),
                .pins = vfs_pins(f->vfs),
                .record = f->record,
                .pool = options->checkpoint_pool,
                .history = f->history,
                .images = f->images,
                .state = f->found.state,
                .generation = f->found.last.generation,
        };
        return checkpoint_new(&setup, &f->checkpoint);
}

static void close_connection(sqlite3 **db) { (void) sqlite3_close(*db); }

/* Opens a connection for writing, and lets it read the database once. */
static rq_err connect_writer(const files *f, sqlite3 **ret_db) {
        RQ_CLEANUP(close_connection) sqlite3 *db = NULL;
        char cache[48];
        rq_err r = connection_open(f->database_path, vfs_writer_name(f->vfs), CONNECTION_WRITER, &db);
        if (r >= 0)
                r = extensions_load(f->extensions, db);
        (void) snprintf(cache, sizeof cache, "PRAGMA cache_size=%" PRIu32, f->writer_cache_pages);
        if (r >= 0 && f->writer_cache_pages > 0)
                r = connection_error(sqlite3_exec(db, cache, NULL, NULL, NULL));
        if (r >= 0)
                r = connection_error(sqlite3_exec(db, "PRAGMA schema_version", NULL, NULL, NULL));
        if (r < 0)
                return vfs_failed(f->vfs, false) == VFS_DAMAGED ? RQ_ECORRUPT : r;
        *ret_db = RQ_TAKE(db, NULL);
        return RQ_OK;
}

/* Opens the database. SQLite recovers the WAL as it was left, and must find what was announced. */
static rq_err open_database(files *f) {
        wal_index *index = vfs_wal_index(f->vfs);
        rq_err r = connect_writer(f, &f->writer);
        if (r < 0)
                return r;
        if (!wal_index_known(index))
                return RQ_EVERSION;
        return wal_index_position(index).frames == f->found.keep.frames ? RQ_OK : RQ_EDIVERGED;
}

static void files_freep(files **f) {
        *f = files_free(*f);
}

static void update_sizes(files *f, const wal_position *at) {
        const wal_extent extent = { .frames = at->frames, .page_size = at->page_size };
        atomic_store(&f->wal_frames, at->frames);
        atomic_store(&f->wal_bytes, wal_extent_bytes(&extent));
        if (at->pages > 0)
                atomic_store(&f->database_bytes, (uint64_t) at->pages * at->page_size);
}

static void publish(files *f, const store_state *state, const wal_position *at) {
        const state_file *on_disk = checkpoint_state(f->checkpoint);
        f->published = (runtime_state) {
                .position = *state,
                .extent = { .frames = at->frames, .page_size = at->page_size },
                .generation = on_disk->generation,
                .disk_id = on_disk->disk_id,
        };
        if (at->frames > 0)
                memcpy(f->published.extent.salts, at->salts, WAL_SALTS_BYTES);
        f->named = f->published.extent;
        runtime_record_put(f->record, &f->published);
        update_sizes(f, at);
}

static rq_err open_parts(files *f, const files_options *options, int folder_fd, const char *folder_path,
                         rq_buf *problem) {
        const store_settings settings = { .foreign_keys = options->foreign_keys };
        uint64_t began_us = rq_clock_mono_us();
        f->damage = DAMAGE_RECORD_INIT;
        rq_err r = recover(f->io, folder_fd, folder_path, f->record, &settings, &f->found, problem);
        if (r < 0)
                return r;
        page_sums_limit_recent(f->found.sums, options->recent_sums_max ?: SUMS_RECENT_MAX);
        f->live = recovery_files(&f->found, f->io, &f->damage);
        r = vfs_new(f->io, folder_fd, &f->live, &f->vfs);
        if (r == RQ_OK)
                r = page_table_new(f->found.sums, &f->page_table);
        if (r == RQ_OK)
                r = open_checkpoint(f, options, folder_fd);
        if (r == RQ_OK)
                r = open_database(f);
        if (r < 0) {
                char damage[DAMAGE_TEXT_BYTES];
                (void) rq_buf_printf(problem, "%s: cannot be opened: %s", f->database_path,
                                     damage_get(&f->damage, damage) != DAMAGE_NONE ? damage : rq_err_text(r));
                return r;
        }
        atomic_store(&f->database_bytes, f->found.state.database.bytes);
        vfs_set_clock(f->vfs, f->found.position.clock_us);
        files_committed(f, &f->found.position);
        f->opened = true;
        rq_log_info("Opened %s at index %" PRIu64 ": %s (checkpoint at index %" PRIu64
                    ", %u frames in the WAL) in %" PRIu64 " us",
                    f->database_path, f->found.position.index, recover_way_text(f->found.way),
                    checkpoint_index(f->checkpoint), f->found.keep.frames, rq_clock_mono_us() - began_us);
        return RQ_OK;
}

rq_err files_open_with(const files_options *options, int folder_fd, const char *folder_path, int run_dir_fd,
                       files **ret_files, store_state *ret_state, rq_buf *ret_problem) {
        RQ_CLEANUP(files_freep) files *f = calloc(1, sizeof *f);
        rq_err r;
        if (f == NULL)
                return RQ_ENOMEM;
        f->extensions = options->extensions;
        f->writer_cache_pages = options->writer_cache_pages;
        f->io = options->io != NULL ? options->io : &files_io_kernel;
        f->found = RECOVERY_EMPTY;
        f->folder_fd = folder_fd;
        f->memory_counted = sqlite_memory_prepare();
        if (!f->memory_counted)
                rq_log_warning("SQLite was used before its allocator could be counted");
        if (asprintf(&f->database_path, "%s/%s", folder_path, DATABASE_FILE_NAME) < 0) {
                f->database_path = NULL;
                return RQ_ENOMEM;
        }
        rq_buf_done(ret_problem);
        open_record(f, run_dir_fd, options->boot_id);
        r = open_parts(f, options, folder_fd, folder_path, ret_problem);
        if (r < 0)
                return r;
        *ret_state = f->found.position;
        *ret_files = RQ_TAKE(f, NULL);
        return RQ_OK;
}

rq_err files_open(int folder_fd, const char *folder_path, int run_dir_fd, files **ret_files, store_state *ret_state,
                  rq_buf *ret_problem) {
        const files_options defaults = {0};
        return files_open_with(&defaults, folder_fd, folder_path, run_dir_fd, ret_files, ret_state, ret_problem);
}

/* Closing */

static bool is_at(const wal_extent *extent, const wal_position *at) {
        return at->frames == extent->frames &&
               (at->frames == 0 || memcmp(at->salts, extent->salts, WAL_SALTS_BYTES) == 0);
}

/* Whether there may be a closing checkpoint. The database must be at a commit that the caller has
 * named. Otherwise *state* would give the file another index than it has. */
static bool may_close(const files *f) {
        wal_position at;
        if (f->writer == NULL || !f->opened || f->swapped || !sqlite3_get_autocommit(f->writer))
                return false;
        at = wal_index_position(vfs_wal_index(f->vfs));
        return is_at(&f->published.extent, &at);
}

/* Empties the WAL, which isn't needed any more. So the next start has nothing to check. */
static void empty_wal(files *f) {
        wal_position at = wal_index_position(vfs_wal_index(f->vfs));
        if (at.frames != at.copied || f->io->truncate(f->io->context, f->found.wal_fd, 0) < 0)
                return;
        f->published.extent = (wal_extent) {0};
        f->published.generation = checkpoint_state(f->checkpoint)->generation;
        runtime_record_put(f->record, &f->published);
}

/* Closes the writer's connection. A statement that was left behind would keep it open, and with it
 * the VFS. Such statements can't be finalized here: those that sqlite3_next_stmt finds may belong
 * to a virtual table, which finalizes its own. */
static void close_writer(files *f) {
        int rc = sqlite3_close(f->writer);
        rq_assert(rc == SQLITE_OK);
        f->writer = NULL;
}

files *files_free(files *f) {
        if (f == NULL)
                return NULL;
        f->compressor = compressor_free(f->compressor);
        if (f->checkpoint != NULL && may_close(f) &&
            checkpoint_step(f->checkpoint, &f->published.position, true) == RQ_OK) {
                rq_log_info("Closed %s at index %" PRIu64, f->database_path, f->published.position.index);
                empty_wal(f);
        }
        checkpoint_free(f->checkpoint);
        f->images = image_set_free(f->images);
        f->history = history_free(f->history);
        close_writer(f);
        vfs_free(f->vfs);
        recovery_done(&f->found);
        runtime_record_free(f->record);
        (void) page_table_free(f->page_table);
        free(f->database_path);
        free(f);
        return NULL;
}

damage_record *files_damage(files *f) { return &f->damage; }

bool files_lack_sums(const files *f) { return page_sums_first_missing(f->found.sums) != 0; }

bool files_check_presence(files *f) {
        struct stat st;
        if (fstat(f->found.database_fd, &st) < 0 || st.st_nlink > 0)
                return true;
        damage_report(&f->damage, DAMAGE_PAGE, "its file was deleted, and is lost when it is closed");
        return false;
}

rq_err files_verify_pages(files *f, uint32_t first_page, uint32_t count, uint32_t *ret_next) {
        page_scan scan = { .adds_sums = true, .next = first_page };
        rq_assert(first_page >= 1);
        const rq_err r = files_check_presence(f) ? page_scan_run(&scan, &f->live, f->folder_fd, count) : RQ_ECORRUPT;
        if (r < 0)
                return r;
        const bool has_completed = scan.missing_count > 0 && !files_lack_sums(f);
        if (has_completed && f->found.state.position.feature_level < REPAIR_LEVEL)
                rq_log_info("Added the missing page checksums of %s", f->database_path);
        else if (has_completed)
                rq_log_warning("Added the missing page checksums of %s. Unless this node was just upgraded, its file "
                               SUMS_FILE_NAME " was damaged, and damaged pages may now pass: check the disk, and run "
                               "rqctl consistency", f->database_path);
        *ret_next = scan.next;
        return RQ_OK;
}

/* Connections */

rq_err files_open_writer(files *f, sqlite3 **ret_db) {
        f->memory_failures = sqlite_memory_failures();
        *ret_db = f->writer;
        return RQ_OK;
}

void files_adopt_thread(files *f) { f->memory_failures = sqlite_memory_failures(); }

/* The new connection is opened first. Without any, nothing could be closed or checkpointed. */
rq_err files_renew_writer(files *f, sqlite3 **ret_db) {
        sqlite3 *db;
        rq_assert(sqlite3_get_autocommit(f->writer));
        rq_err r = connect_writer(f, &db);
        if (r < 0)
                return r;
        close_writer(f);
        f->writer = db;
        (void) files_failure(f, true);
        *ret_db = db;
        return RQ_OK;
}

void files_set_level(files *f, uint32_t level) { atomic_store(&f->regexp.is_legacy, level < SQL_RULES_0_6); }

rq_err files_share_regexp_rules(files *f, sqlite3 *db) { return connection_error(regexp_set_rules(db, &f->regexp)); }

rq_err files_open_reader(files *f, sqlite3 **ret_db) {
        RQ_CLEANUP(close_connection) sqlite3 *db = NULL;
        rq_err r = connection_open(f->database_path, vfs_reader_name(f->vfs), CONNECTION_READER, &db);
        if (r >= 0)
                r = extensions_load(f->extensions, db);
        if (r >= 0)
                r = bundled_functions_install(db, f->extensions);
        if (r >= 0)
                r = files_share_regexp_rules(f, db);
        if (r < 0)
                return r;
        *ret_db = RQ_TAKE(db, NULL);
        return RQ_OK;
}

rq_err files_open_snapshot(files *f, sqlite3 **ret_db) {
        RQ_CLEANUP(close_connection) sqlite3 *db = NULL;
        rq_err r = files_open_reader(f, &db);
        if (r >= 0)
                r = connection_error(sqlite3_exec(db, "BEGIN; PRAGMA schema_version", NULL, NULL, NULL));
        *ret_db = r >= 0 ? RQ_TAKE(db, NULL) : NULL;
        return r;
}

const extensions *files_extensions(const files *f) { return f->extensions; }

void files_set_entry_clock(files *f, uint64_t clock_us) {
        vfs_set_clock(f->vfs, clock_us);
}

bool files_foreign_keys(const files *f) {
        return f->found.state.settings.foreign_keys;
}

volatile uint64_t *files_notes(const files *f) { return runtime_record_notes(f->record); }

rq_err files_failure(files *f, bool clear) {
        vfs_failure storage = vfs_failed(f->vfs, clear);
        uint64_t memory = sqlite_memory_failures();
        bool no_memory = f->memory_counted ? memory != f->memory_failures
                                           : (sqlite3_errcode(f->writer) & 0xff) == SQLITE_NOMEM;
        if (clear)
                f->memory_failures = memory;
        if (storage == VFS_DAMAGED)
                return RQ_ECORRUPT;
        if (storage == VFS_IO)
                return RQ_EIO;
        if (storage == VFS_FULL)
                return RQ_ENOSPC;
        return no_memory ? RQ_ENOMEM : RQ_OK;
}

/* Commits and checkpoints */

void files_hold(files *f, bool held) { f->held = held; }

void files_committed(files *f, const store_state *state) {
        const wal_position at = wal_index_position(vfs_wal_index(f->vfs));
        const bool continues = at.frames >= f->named.frames && memcmp(at.salts, f->named.salts, WAL_SALTS_BYTES) == 0;
        const uint32_t before = continues ? f->named.frames : 0;
        (void) atomic_fetch_add(&f->written_bytes, (uint64_t) (at.frames - before) * at.page_size);
        frame_sums_note_commit(f->live.frames, before, at.frames, state->index);
        history_committed(f->history, state, &at);
        if (!f->held) {
                publish(f, state, &at);
                return;
        }
        f->named = (wal_extent) { .frames = at.frames, .page_size = at.page_size };
        memcpy(f->named.salts, at.salts, WAL_SALTS_BYTES);
        update_sizes(f, &at);
}

void files_forget(files *f, const store_state *state) {
        const wal_position at = files_wal_position(f);
        history_committed(f->history, state, &at);
        history_forget(f->history);
}

bool files_drop_intent_pages(files *f) { return checkpoint_drop_pages(f->checkpoint); }

/* The runtime record still names the commit before, and the next start cuts the WAL there. If the
 * WAL is empty, it has begun anew, and nothing was committed to it. */
void files_undo_commits(files *f) {
        wal_position at = wal_index_position(vfs_wal_index(f->vfs));
        if (at.frames > 0 && !is_at(&f->named, &at))
                atomic_store(&f->half_applied, true);
}

rq_err files_checkpoint(files *f, const store_state *state, bool force) {
        uint64_t began_us = rq_clock_mono_us(), held_us;
        rq_err r;
        if (atomic_load(&f->half_applied))
                return RQ_EIO;
        if (f->held || f->swapped)
                return RQ_OK;
        /* The record must reach as far as an intent does. Otherwise a recovery by the record would
         * cut off frames that are in the file. */
        const wal_position at = files_wal_position(f);
        publish(f, state, &at);
        r = checkpoint_step(f->checkpoint, state, force);
        held_us = rq_clock_mono_us() - began_us;
        if (held_us > atomic_load(&f->writer_held_us_max))
                atomic_store(&f->writer_held_us_max, held_us);
        return r;
}

bool files_are_restored(const files *f) {
        const state_file *on_disk = checkpoint_state(f->checkpoint);
        return on_disk->generation == 0 && on_disk->position.index > 0;
}

static rq_err swap(files *f, const store_state *position, uint64_t above, bool keeps_past, rq_buf *ret_problem) {
        database_facts facts;
        uint64_t sums_id = 0;
        /* This includes entries that only a checkpoint knows of. */
        const uint64_t on_disk = checkpoint_state(f->checkpoint)->position.index;
        if (above != FILES_SWAP_ANY && position->index <= (above > on_disk ? above : on_disk)) {
                (void) rq_buf_printf(ret_problem, "the database is at index %llu already, and doesn't go back to %llu",
                                     (unsigned long long) (above > on_disk ? above : on_disk),
                                     (unsigned long long) position->index);
                return RQ_EEXIST;
        }
        if (atomic_load(&f->half_applied) || checkpoint_broken(f->checkpoint))
                return RQ_EIO;
        rq_assert(!f->swapped && sqlite3_get_autocommit(f->writer));
        rq_err r = swap_prepare(f->io, f->folder_fd, &facts, ret_problem);
        if (r < 0)
                return r;
        r = swap_write_sums(f->io, f->folder_fd, &facts, &sums_id);
        if (r >= 0)
                r = checkpoint_swap(f->checkpoint, position, &facts, sums_id, keeps_past);
        if (r < 0)
                (void) rq_buf_printf(ret_problem, SWAP_FILE_NAME ": cannot become the database: %s", rq_err_text(r));
        else
                f->swapped = true;
        return r;
}

rq_err files_swap(files *f, const store_state *position, uint64_t above, rq_buf *ret_problem) {
        return swap(f, position, above, false, ret_problem);
}

rq_err files_swap_loaded(files *f, const store_state *position, rq_buf *ret_problem) {
        return swap(f, position, FILES_SWAP_ANY, true, ret_problem);
}

wal_position files_wal_position(const files *f) { return wal_index_position(vfs_wal_index(f->vfs)); }

rq_err files_image_seen(files *f, sqlite3 *reader, uint64_t index, image **ret_image) {
        const pin *p = vfs_pin_of(reader);
        return p != NULL ? pin_open_image(p, f->images, index, ret_image) : RQ_EINVAL;
}

vfs *files_vfs(const files *f) { return f->vfs; }
const char *files_database_path(const files *f) { return f->database_path; }

bool files_swapped(const files *f) { return f->swapped; }
bool files_claim_swap(files *f) { return !atomic_exchange(&f->swap_claimed, true); }
void files_give_up_swap(files *f) { atomic_store(&f->swap_claimed, false); }
int files_folder_fd(const files *f) { return f->folder_fd; }
image_set *files_images(files *f) { return f->images; }
history *files_history(const files *f) { return f->history; }
compressor *files_compressor(const files *f) { return f->compressor; }
page_table *files_page_table(const files *f) { return f->page_table; }
void files_checkpoint_soon(files *f) { checkpoint_soon(f->checkpoint); }

uint64_t files_wal_disk_bytes(const files *f) {
        struct stat st;
        return fstat(f->found.wal_fd, &st) == 0 ? (uint64_t) st.st_size : 0;
}

bool files_wal_is_large(const files *f) { return vfs_wal_exceeds(f->vfs, WAL_BYTES_AT_REST); }

bool files_wal_is_dear(const files *f) {
        return files_wal_is_large(f) && free_room(f->found.wal_fd) < FREE_ROOM_RESERVE_BYTES;
}

bool files_have_old_pages(const files *f) { return pin_set_bytes(vfs_pins(f->vfs)) > 0; }

bool files_wal_may_begin_anew(const files *f) {
        const wal_position at = files_wal_position(f);
        return !f->held && !f->swapped && !files_broken(f) && at.frames > 0 && at.frames == at.copied;
}

/* What was undone, and what is left of a longer WAL from before. */
static void cut_wal(files *f) {
        const wal_position at = files_wal_position(f);
        const wal_extent extent = { .frames = at.frames, .page_size = at.page_size };
        (void) f->io->truncate(f->io->context, f->found.wal_fd, (off_t) wal_extent_bytes(&extent));
        vfs_wal_resized(f->vfs);
}

rq_err files_make_room(files *f, const store_state *state) {
        if (f->swapped || files_broken(f) || !sqlite3_get_autocommit(f->writer))
                return RQ_OK;
        cut_wal(f);
        rq_err r = files_checkpoint(f, state, true);
        if (f->held || (r < 0 && r != RQ_ENOSPC)) /* a checkpoint may be under way */
                return r;
        const wal_position at = files_wal_position(f);
        if (wal_room_give_back(f->io, f->found.database_fd, (uint64_t) at.pages * at.page_size) && r < 0)
                r = files_checkpoint(f, state, true); /* *state* needs a little, too */
        return r;
}

void files_before_checkpoint(files *f, rq_err (*before)(void *arg, uint64_t index), void *arg) {
        checkpoint_set_before(f->checkpoint, before, arg);
}

uint32_t files_checkpoint_wait_ms(const files *f, const store_state *state) {
        return f->held ? UINT32_MAX : checkpoint_wait_ms(f->checkpoint, state);
}

bool files_broken(const files *f) {
        return atomic_load(&f->half_applied) || checkpoint_broken(f->checkpoint);
}

uint64_t files_checkpoint_index(const files *f) {
        return checkpoint_index(f->checkpoint);
}

void files_stats_get(const files *f, files_stats *ret_stats) {
        checkpoint_counts counts = checkpoint_counts_get(f->checkpoint);
        *ret_stats = (files_stats) {
                .database_bytes = atomic_load(&f->database_bytes),
                .wal_bytes = atomic_load(&f->wal_bytes),
                .wal_frames = atomic_load(&f->wal_frames),
                .written_bytes = atomic_load(&f->written_bytes),
                .old_pages_bytes = pin_set_bytes(vfs_pins(f->vfs)),
                .checkpoints = counts.count,
                .checkpoint_us_last = counts.us_last,
                .checkpoint_us_max = counts.us_max,
                .checkpoint_ended_us = counts.ended_us,
                .writer_held_us_max = atomic_load(&f->writer_held_us_max),
        };
}

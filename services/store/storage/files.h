/* The database file, its WAL, *state*, intents and the runtime record. Opens them after any kind of
 * end, gives connections, and makes checkpoints at a known index. Knows nothing of SQL requests or
 * messages. Rules: hazards 13-16, 19. Formats: docs/internals/disk-format-store.md.
 *
 * Threads: files_open and files_free are the loop's. A function with "Writer." in its comment is
 * the writer's thread's. */
#ifndef RQ_STORE_FILES_H
#define RQ_STORE_FILES_H

#include <sqlite3.h>
#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "core/store_state.h"

typedef struct files files;

struct files_io;
struct extensions;
struct thread_pool;

/* Production uses {0}. */
typedef struct files_options {
        bool foreign_keys;               /* foreign keys are enforced; a folder keeps what it was created with */
        uint64_t checkpoint_wal_bytes;   /* a checkpoint starts when so much is in the WAL alone; 0: 4 MiB */
        uint64_t checkpoint_entries;     /* or after so many entries; 0: 8192 */
        uint32_t checkpoint_interval_ms; /* or after that time; 0: 10 s */
        uint32_t intent_pages_max;       /* a checkpoint of more pages needs the WAL if it is cut off; 0: what fits */
        uint32_t recent_sums_max;        /* *sums* is synced when more pages have changed; 0: SUMS_RECENT_MAX */
        uint64_t wal_bytes_max;          /* the writer waits so that the WAL restarts below this; 0: 64 MiB */
        uint32_t closing_wait_ms;        /* but no longer than this if readers hold that up; 0: 50 ms */
        uint32_t writer_cache_pages;     /* more changed pages go to the WAL before COMMIT; 0: as many as 16 MiB hold */
        uint64_t history_us;             /* how long past states are kept; 0: 24 hours */
        uint64_t history_bytes_max;      /* and in how much room; 0: 1 GiB */
        const struct files_io *io;       /* kernel calls; NULL: files_io_kernel */
        const char *boot_id;             /* NULL: the kernel's */
        const struct extensions *extensions; /* loaded into every connection; they outlive the files. NULL: none */
        struct thread_pool *checkpoint_pool, *compressor_pool; /* shared with other databases; NULL: it has its own */
} files_options;

/* To be called in main, before anything else uses SQLite. Counts failed allocations, so that
 * files_failure() can tell them from a statement's own SQLITE_NOMEM. files_open() does it, too; if
 * that is too late, every SQLITE_NOMEM counts as a failure. */
void files_prepare_process(void);

/* Recovers what is there, and opens it. Recovery finishes the checkpoint of an intent, or cuts the
 * WAL to the runtime record of the same boot, or drops the WAL.
 *
 * ret_state: where the database stands. *ret_problem (the caller's): after an error one sentence
 * for the operator, with file and offset. folder_fd must stay open until files_free(). run_dir_fd
 * may be -1; a crash then costs the WAL.
 * Errors: RQ_ECONFIG (created with another foreign_keys), RQ_EDIVERGED (file, state and WAL don't
 * fit one another; nothing was changed or deleted), RQ_ECORRUPT (also for a damaged page 1 or schema),
 * RQ_EVERSION, RQ_EBUSY (another program has the database open), RQ_EIO, RQ_ENOSPC, RQ_ENOMEM. */
rq_err files_open(int folder_fd, const char *folder_path, int run_dir_fd,
                  files **ret_files, store_state *ret_state, rq_buf *ret_problem);

rq_err files_open_with(const files_options *options, int folder_fd, const char *folder_path, int run_dir_fd,
                       files **ret_files, store_state *ret_state, rq_buf *ret_problem);

/* Makes a closing checkpoint, if the writer's connection is still open and *state* can be written,
 * and frees all. Readers must be closed, and the writer's statements finalized. An open transaction
 * on the writer is rolled back, and there is no checkpoint then. */
files *files_free(files *f);

/* There is one connection for the writer and any number for readers. Readers are query_only, and
 * share nothing but the file; the caller closes them with sqlite3_close. Pragmas, limits and
 * db_config have our own values. */
rq_err files_open_writer(files *f, sqlite3 **ret_db); /* files own it */

/* The calling thread is the writer's from now on. Failed allocations are counted by thread. */
void files_adopt_thread(files *f);

/* Puts another connection in the writer's place and closes the old one. So what virtual tables and
 * the pager hold in memory is read from the file again. No transaction may be open on the old
 * connection, and no statement be left. Forgets the failures so far (files_failure). Writer.
 * Errors: RQ_ENOMEM, RQ_EIO, RQ_ENOSPC, RQ_ECORRUPT: the old connection stays. */
rq_err files_renew_writer(files *f, sqlite3 **ret_db);
rq_err files_open_reader(files *f, sqlite3 **ret_db);
/* The same, with an open read transaction on the last commit. *ret_db is NULL after an error. */
rq_err files_open_snapshot(files *f, sqlite3 **ret_db);
const struct extensions *files_extensions(const files *f);

/* REGEXP on any connection but the writer's follows the feature level of the last commit, so that it agrees with the
 * indexes. The writer announces that level. Any thread may make a connection follow it. Errors: RQ_ENOMEM. */
void files_set_level(files *f, uint32_t level);
rq_err files_share_regexp_rules(files *f, sqlite3 *db);

/* Sets the clock that date functions on the writer's connection see, in microseconds since 1970.
 * Writer. */
void files_set_entry_clock(files *f, uint64_t clock_us);

/* Whether the folder was created with foreign keys enforced. applier_foreign_keys() has the current setting. Any
 * thread. */
bool files_foreign_keys(const files *f);

/* Whether rq-store restore has made the folder, and no checkpoint was made since: the log behind the
 * database may still be to be applied for the first time. Before the writer's thread begins. */
bool files_are_restored(const files *f);

/* Words that outlive the process: execute/obstacle.h. NULL: there is no runtime folder. Any thread. */
volatile uint64_t *files_notes(const files *f);

/* Whether storage or memory has really failed since the last call with clear=true (hazard 2):
 * RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT (a page is damaged). SQLite's FULL, IOERR and NOMEM are
 * no outcomes then. RQ_OK: nothing has failed. Writer. */
rq_err files_failure(files *f, bool clear);

/* To be called when an entry that makes several transactions was rolled back, because the
 * environment failed. Some of its transactions may be committed. Only opening the folder anew
 * undoes them, and files_broken() is true from now on. Writer. */
void files_undo_commits(files *f);

/* To be called after each COMMIT of the writer, before anybody is told of it. Writes the runtime
 * record. Writer. */
void files_committed(files *f, const store_state *state);

/* While held, commits go into the WAL, but neither the runtime record nor a checkpoint moves on. So
 * the next start is at the last commit from before. Writer. */
void files_hold(files *f, bool held);

/* To be called between batches, while no transaction or statement is open on the writer. Starts or
 * finishes a checkpoint, as the WAL's size and the time ask for it. Copying and syncs happen on a
 * thread of files' own. The writer waits only when the WAL has to begin anew
 * (files_options.wal_bytes_max). force: make a checkpoint at this state now (shutdown, tests).
 * Writer.
 * Errors: RQ_EIO, RQ_ENOSPC: storage failed. Stop applying, and try again later, but see
 * files_broken(). RQ_EAGAIN, with force only: readers hold it up, because their pages cannot be saved.
 * RQ_ECORRUPT: a frame of the WAL or page 1 is damaged, and that is reported. files_swap() still works. */
rq_err files_checkpoint(files *f, const store_state *state, bool force);

/* The size of the WAL's file, which a restart of the WAL does not shrink. Any thread. */
uint64_t files_wal_disk_bytes(const files *f);

/* Whether the WAL takes more of the disk than it should at rest; and whether the disk has little
 * room beside it. Writer. */
bool files_wal_is_large(const files *f);
bool files_wal_is_dear(const files *f);

/* Whether old pages take disk space, which is freed when their readers end (pin.h). Any thread. */
bool files_have_old_pages(const files *f);

/* Whether nobody needs anything in the WAL. It begins anew with the next commit, and shrinks if
 * PRAGMA journal_size_limit says so then. Writer. */
bool files_wal_may_begin_anew(const files *f);

/* Gives the disk back what a transaction has written that was undone, and makes a checkpoint at
 * this state, so that the WAL may begin anew. To be called as files_checkpoint(). Writer.
 * Errors: those of files_checkpoint(). */
rq_err files_make_room(files *f, const store_state *state);

/* How long the writer may idle before it must call files_checkpoint() again; UINT32_MAX: until the
 * next commit. Writer. */
uint32_t files_checkpoint_wait_ms(const files *f, const store_state *state);

/* A sync failed, copying broke, or half an entry is committed. Nothing more becomes durable until
 * the files are freed and opened anew, by a restart of the process. Any thread. */
bool files_broken(const files *f);

/* Makes the staged file (swap.h) the database, at this position. That is durable on return, and
 * done when the files are opened anew. Until then readers read the old file, and nothing may be
 * committed. Waits for a checkpoint that is under way. Writer, and only when files_checkpoint() may
 * be called.
 *
 * above: the last applied entry. position must be beyond it, so that nothing that was applied is
 * given up. FILES_SWAP_ANY: the database is worth nothing, and is replaced wherever it is.
 * *ret_problem: one sentence.
 * Errors: RQ_EEXIST (position isn't beyond above), RQ_ECORRUPT (the staged file is no database),
 * RQ_ENOENT, RQ_EAGAIN (readers hold a checkpoint up), RQ_EIO, RQ_ENOSPC, RQ_ENOMEM. */
#define FILES_SWAP_ANY UINT64_MAX
rq_err files_swap(files *f, const store_state *position, uint64_t above, rq_buf *ret_problem);
/* The same for a file that the next entry loads. The history goes on, and takes a copy of the old database for that. */
rq_err files_swap_loaded(files *f, const store_state *position, rq_buf *ret_problem);

/* SWAP_FILE_NAME belongs to who has claimed it, until it is given up or the files are opened anew.
 * False: somebody else has it. Any thread. */
bool files_claim_swap(files *f);
void files_give_up_swap(files *f);
int files_folder_fd(const files *f);

/* Whether files_swap() was done: nothing is committed to these files any more. Writer. */
bool files_swapped(const files *f);

/* What is known to be wrong with these files (damage.h). Any thread. */
struct damage_record;
struct damage_record *files_damage(files *f);

/* False: the database file was deleted, which is reported as damage. Any thread. */
bool files_check_presence(files *f);

/* Verifies up to count pages of the database file against their checksums, reading past the kernel's cache. Pages
 * count from 1. Those without a checksum get one, durably. *ret_next: where to continue; 0: the file has ended.
 * Any thread, also during commits and checkpoints.
 * Errors: RQ_ECORRUPT (damage was reported), RQ_EIO, RQ_ENOSPC, RQ_ENOMEM. */
rq_err files_verify_pages(files *f, uint32_t first_page, uint32_t count, uint32_t *ret_next);

/* Whether pages are known to have no checksum: after an upgrade, or if *sums* was damaged. It does no I/O. Any
 * thread. */
bool files_lack_sums(const files *f);

/* For views of the database (view.h). Any thread. */
struct vfs;
struct vfs *files_vfs(const files *f);
const char *files_database_path(const files *f);

/* Images of the database file at its last checkpoint (image.h). Any thread. */
struct image_set;
struct image_set *files_images(files *f);

/* The past of the database (history.h, past_db.h). Any thread. */
struct history;
struct history *files_history(const files *f);

/* The thread that compresses the history, and the changes once they are set there (compressor.h). Any thread. */
struct compressor;
struct compressor *files_compressor(const files *f);

/* Deletes all states before this one. To be called between its COMMIT and files_committed(), so that a start finds
 * it done, or applies the entry again. Writer. */
void files_forget(files *f, const store_state *state);

/* checkpoint_drop_pages(). Writer. */
bool files_drop_intent_pages(files *f);

/* For mirrors (page_table.h). Any thread. */
struct page_table;
struct page_table *files_page_table(const files *f);

/* An image of what a reader sees. It outlives the reader's transaction, which must be open during
 * the call, on this thread. index: what the transaction sees.
 * Errors: the caller must copy the database in another way. RQ_EINVAL (no transaction is open),
 * RQ_EFULL, RQ_ENOMEM, RQ_EIO, RQ_ENOSPC. */
struct image;
rq_err files_image_seen(files *f, sqlite3 *reader, uint64_t index, struct image **ret_image);

/* Where the WAL ends. Writer. */
struct wal_position files_wal_position(const files *f);

/* The next files_checkpoint() begins a checkpoint at its state, if there is anything that isn't in
 * the file. Any thread; it must then wake the writer. */
void files_checkpoint_soon(files *f);

/* What else has to be durable before a checkpoint makes an entry durable: checkpoint_set_before(). Any thread. */
void files_before_checkpoint(files *f, rq_err (*before)(void *arg, uint64_t index), void *arg);

/* The last entry that is durable without the log. Any thread. */
uint64_t files_checkpoint_index(const files *f);

/* For /status: sizes in bytes, counts. Any thread. */
typedef struct files_stats {
        uint64_t database_bytes, wal_bytes, wal_frames;
        uint64_t written_bytes;   /* committed to the WAL since the files were opened, across its restarts */
        uint64_t old_pages_bytes; /* saved for open transactions and reads */
        uint64_t checkpoints, checkpoint_us_last, checkpoint_us_max, checkpoint_ended_us, writer_held_us_max;
} files_stats;
void files_stats_get(const files *f, files_stats *ret_stats);

#endif

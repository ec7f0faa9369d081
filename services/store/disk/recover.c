#include "disk/recover.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "disk/intent_pages.h"
#include "disk/swap.h"
#include "disk/wal_copy.h"
#include "log/log.h"
#include "log/log_fields.h"

/* What the steps of one recovery share. */
typedef struct recover_context {
        const files_io *io;
        int folder_fd;
        const char *folder_path;
        runtime_record *record;
        const store_settings *settings;
        rq_buf *problem;
        recovery found;
        database_facts facts;
        bool has_new_sums;
        bool pending; /* found.last was begun and not finished */
} recover_context;

void recovery_done(recovery *r) {
        rq_closep(&r->database_fd);
        rq_closep(&r->wal_fd);
        rq_closep(&r->intent_fd);
        (void) page_sums_free(r->sums);
        (void) frame_sums_free(r->frames);
        *r = RECOVERY_EMPTY;
}

live_files recovery_files(const recovery *r, const files_io *io, damage_record *damage) {
        return (live_files) { .io = io, .database_fd = r->database_fd, .wal_fd = r->wal_fd,
                              .page_size = r->state.database.page_size, .sums = r->sums, .frames = r->frames,
                              .damage = damage };
}

static void context_done(recover_context *c) {
        recovery_done(&c->found);
}

const char *recover_way_text(recover_way way) {
        switch (way) {
        case RECOVER_FRESH:  return "created a new database";
        case RECOVER_RECORD: return "reused the existing write-ahead log";
        case RECOVER_INTENT: return "finished a checkpoint that had begun";
        case RECOVER_SWAP:   return "finished the replacement of the database file";
        case RECOVER_STATE:  return "took the database file at its last checkpoint";
        }
        return "unknown";
}

/* Writes one sentence for the operator, and returns the code. */
#define problem(c, err, format, ...) \
        ((void) rq_buf_printf((c)->problem, "%s/" format, (c)->folder_path, ##__VA_ARGS__), (err))

static int open_file(const recover_context *c, const char *name, int flags) {
        return c->io->open(c->io->context, c->folder_fd, name, flags);
}

/* Deciding. Nothing below changes anything. */

/* Looks for a file that another program leaves when it is killed during a write. The database file
 * doesn't have that write yet, but the next program that opens it would put it there. */
static rq_err check_foreign(recover_context *c, const char *name) {
        struct stat st;
        if (fstatat(c->folder_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || st.st_size == 0)
                return RQ_OK;
        return problem(
                c, RQ_EDIVERGED,
                "%s: another program was writing to the database; move this file away if what it wrote isn't wanted, "
                "or write it through rq",
                name);
}

static rq_err check_matches_state(recover_context *c) {
        const database_facts *is = &c->facts, *was = &c->found.state.database;
        if (database_facts_equal(is, was))
                return RQ_OK;
        return problem(c, RQ_EDIVERGED,
                       DATABASE_FILE_NAME
                       ", offset 0: damaged, or changed by another program since the checkpoint at index %" PRIu64
                       " (bytes %" PRIu64 ", was %" PRIu64
                       "; change counter %u, was %u; checksum of page 1 %08x, was %08x)",
                       c->found.state.position.index, is->bytes, was->bytes, is->change_counter, was->change_counter,
                       is->page1_crc, was->page1_crc);
}

/* Checks page 1. During a checkpoint it may be the old page, or a new one. */
static rq_err check_page1(recover_context *c, intent_page1 new, bool may_be_torn) {
        if (c->facts.page1_crc == c->found.state.database.page1_crc || new.matches || (new.seen && may_be_torn))
                return RQ_OK;
        return problem(c, RQ_EDIVERGED,
                       DATABASE_FILE_NAME
                       ", offset 0: damaged, or changed by another program while the checkpoint to index %" PRIu64
                       " was unfinished",
                       c->found.last.position.index);
}

static intent_page1 page1_of(const wal_report *report) {
        return (intent_page1) { .seen = report->page1_seen, .matches = report->page1_matches };
}

/* Whether the WAL fits the record of this boot. False also when there is no record. Errors: RQ_EIO,
 * RQ_ENOMEM, RQ_EDIVERGED (the database file doesn't fit). */
static rq_err try_record(recover_context *c, bool *ret_fits) {
        const state_file *state = &c->found.state;
        const intent *last = &c->found.last;
        runtime_state at;
        wal_report report = {0};
        rq_err r;

        *ret_fits = false;
        if (!runtime_record_get(c->record, &at) || !rq_uuid_equal(&at.disk_id, &state->disk_id) ||
            at.position.index < state->position.index)
                return RQ_OK;
        if (at.extent.frames == 0) {
                /* The database is the file alone: entries that were applied since *state* have
                 * changed nothing in it. */
                if (c->pending || at.generation != state->generation)
                        return RQ_OK;
        } else {
                if (c->pending && (memcmp(at.extent.salts, last->extent.salts, WAL_SALTS_BYTES) != 0 ||
                                   at.extent.frames < last->extent.frames))
                        return RQ_OK;
                if (c->found.wal_fd < 0)
                        return RQ_OK;
                r = wal_check(c->io, c->found.wal_fd, &at.extent, c->pending ? last->extent.frames : 0,
                              c->facts.page1_crc, c->found.frames, &report);
                if (r < 0)
                        return r;
                if (report.verdict != WAL_GOOD) {
                        rq_log_info("%s/%s, offset %" PRIu64 ": %s, so the record of this boot (index %" PRIu64
                                    ") isn't used",
                                    c->folder_path, DATABASE_WAL_NAME, report.offset, wal_verdict_text(report.verdict),
                                    at.position.index);
                        return RQ_OK;
                }
        }
        r = c->pending ? check_page1(c, page1_of(&report), false) : check_matches_state(c);
        if (r < 0)
                return r;
        c->found.way = RECOVER_RECORD;
        c->found.position = at.position;
        c->found.keep = at.extent;
        *ret_fits = true;
        return RQ_OK;
}

/* Goes on from an intent whose pages are durable. What the WAL has since is in the log, too. */
static rq_err check_pages(recover_context *c) {
        const intent *last = &c->found.last;
        intent_page1 page1 = {0};
        rq_err r = intent_pages_check(c->io, c->found.intent_fd, last, c->facts.page1_crc, &page1);
        if (r == RQ_ECORRUPT)
                return problem(c, RQ_EDIVERGED,
                               INTENT_FILE_NAME ": damaged pages, but a checkpoint to index %" PRIu64
                                                " had begun to copy them",
                               last->position.index);
        if (r < 0)
                return problem(c, r, INTENT_FILE_NAME ": cannot be read: %s", rq_err_text(r));
        r = check_page1(c, page1, true);
        if (r < 0)
                return r;
        c->found.way = RECOVER_INTENT;
        c->found.position = last->position;
        return RQ_OK;
}

static rq_err check_intent(recover_context *c) {
        const intent *last = &c->found.last;
        wal_report report = {0};
        rq_err r;
        if (last->kind == INTENT_PAGES)
                return check_pages(c);
        if (c->found.wal_fd < 0)
                return problem(c, RQ_EDIVERGED,
                               DATABASE_WAL_NAME ": missing, but intent says that a checkpoint to index %" PRIu64
                               " had begun", last->position.index);
        r = wal_check(c->io, c->found.wal_fd, &last->extent, last->extent.frames, c->facts.page1_crc, c->found.frames,
                      &report);
        if (r < 0)
                return problem(c, r, DATABASE_WAL_NAME ": cannot be read: %s", rq_err_text(r));
        if (report.verdict != WAL_GOOD)
                return problem(
                        c, RQ_EDIVERGED,
                        DATABASE_WAL_NAME ", offset %" PRIu64
                                          ": %s, but intent says that a checkpoint of %u frames to index %" PRIu64
                                          " had begun",
                        report.offset, wal_verdict_text(report.verdict), last->extent.frames, last->position.index);
        r = check_page1(c, page1_of(&report), true);
        if (r < 0)
                return r;
        c->found.way = RECOVER_INTENT;
        c->found.position = last->position;
        c->found.keep = last->extent;
        return RQ_OK;
}

static rq_err read_intent(recover_context *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const state_file *state = &c->found.state;
        const intent *last = &c->found.last;
        rq_err r = intent_read(c->io, c->folder_fd, &c->found.intent_fd, &c->found.last, &text);
        if (r < 0)
                return problem(c, r == RQ_ENOENT ? RQ_EDIVERGED : r, "%.*s", (int) text.size, (const char *) text.data);
        if (last->generation == 0)
                return RQ_OK;
        if (!rq_uuid_equal(&last->disk_id, &state->disk_id))
                return problem(c, RQ_EDIVERGED,
                               INTENT_FILE_NAME ", offset %d: belongs to another directory than state",
                               (int) (last->generation % INTENT_SLOTS * INTENT_SLOT_BYTES + 32));
        c->pending = last->generation > state->generation;
        if (c->pending && last->kind != INTENT_SWAP && last->position.index < state->position.index)
                return problem(c, RQ_EDIVERGED,
                               INTENT_FILE_NAME ": index %" PRIu64 " is below that of state, %" PRIu64,
                               last->position.index, state->position.index);
        return RQ_OK;
}

static rq_err open_database(recover_context *c) {
        rq_err r;
        c->found.database_fd = open_file(c, DATABASE_FILE_NAME, O_RDWR);
        if (c->found.database_fd < 0)
                return rq_err_from_errno(errno);
        r = database_file_lock(c->found.database_fd);
        if (r == RQ_EBUSY)
                return problem(c, r, DATABASE_FILE_NAME ": open in another program; end that first");
        if (r < 0)
                return problem(c, r, DATABASE_FILE_NAME ": cannot be locked: %s", rq_err_text(r));
        return RQ_OK;
}

static rq_err decide(recover_context *c) {
        bool fits = false;
        rq_err r = open_database(c);
        if (r == RQ_ENOENT)
                return problem(c, RQ_EDIVERGED, DATABASE_FILE_NAME ": missing, but there is a state");
        if (r < 0)
                return c->problem->size > 0
                               ? r
                               : problem(c, r, DATABASE_FILE_NAME ": cannot be opened: %s", rq_err_text(r));
        r = check_foreign(c, DATABASE_FILE_NAME "-wal");
        if (r == RQ_OK)
                r = check_foreign(c, DATABASE_FILE_NAME "-journal");
        if (r == RQ_OK)
                r = read_intent(c);
        if (r < 0)
                return r;
        if (c->pending && c->found.last.kind == INTENT_SWAP) {
                c->found.way = RECOVER_SWAP;
                c->found.position = c->found.last.position;
                return RQ_OK;
        }
        r = database_file_facts(c->io, c->found.database_fd, &c->facts);
        if (r == RQ_EIO)
                r = database_file_facts(c->io, c->found.database_fd, &c->facts);
        if (r == RQ_EIO)
                return problem(c, RQ_ECORRUPT, DATABASE_FILE_NAME ": the disk cannot read page 1");
        if (r < 0)
                return problem(c, r == RQ_ECORRUPT ? RQ_EDIVERGED : r, DATABASE_FILE_NAME ", offset 0: %s",
                               rq_err_text(r));
        c->found.wal_fd = open_file(c, DATABASE_WAL_NAME, O_RDWR);
        if (c->found.wal_fd < 0 && errno != ENOENT)
                return problem(c, rq_err_from_errno(errno), DATABASE_WAL_NAME ": cannot be opened: %s",
                               strerror(errno));
        r = try_record(c, &fits);
        if (r < 0)
                return c->problem->size > 0 ? r
                                            : problem(c, r, DATABASE_WAL_NAME ": cannot be read: %s", rq_err_text(r));
        if (fits)
                return RQ_OK;
        if (c->pending)
                return check_intent(c);
        c->found.way = RECOVER_STATE;
        c->found.position = c->found.state.position;
        return check_matches_state(c);
}

/* Decides, and checks the settings. An entry that is applied again must come to what it came to the first time,
 * since that was answered. After a switch -fk has no effect, unless damaged files make the store replay its whole
 * log. */
static rq_err decide_with_settings(recover_context *c) {
        const bool was = c->found.state.settings.foreign_keys;
        const size_t problem_size = c->problem->size;
        const rq_err r = decide(c);
        if (was == c->settings->foreign_keys || (r == RQ_OK && c->found.position.foreign_keys.switched))
                return r;
        c->problem->size = problem_size;
        return problem(c, RQ_ECONFIG,
                       STATE_FILE_NAME
                       ": the database was created with -fk=%s, which cannot be changed to -fk=%s. Start with -fk=%s, "
                       "then run rqctl foreign-keys %s",
                       was ? "true" : "false", was ? "false" : "true", was ? "true" : "false", was ? "off" : "on");
}

/* Decides for a folder without *state*. Nothing in it may be worth anything: at most it has what a
 * creation leaves that was cut short. */
static rq_err decide_fresh(recover_context *c) {
        struct stat st;
        bool is_new = false;
        rq_err r = open_database(c);
        c->found.way = RECOVER_FRESH;
        if (r == RQ_ENOENT)
                return RQ_OK;
        if (r < 0)
                return c->problem->size > 0
                               ? r
                               : problem(c, r, DATABASE_FILE_NAME ": cannot be opened: %s", rq_err_text(r));
        r = database_file_is_new(c->io, c->found.database_fd, &is_new);
        if (r < 0)
                return problem(c, r, DATABASE_FILE_NAME ": cannot be read: %s", rq_err_text(r));
        if (!is_new || (fstatat(c->folder_fd, DATABASE_WAL_NAME, &st, 0) == 0 && st.st_size > 0))
                return problem(c, RQ_EDIVERGED, "state: missing, but " DATABASE_FILE_NAME " isn't empty");
        return RQ_OK;
}

/* Doing */

/* Neither making nor deleting the mark needs a sync. After a kill, it exists only if nothing has changed since it was
 * made. A power cut may bring it back, but then every name that exists is durable. */
#define CLOSED_MARK_NAME "closed"

void recover_mark_closed(int folder_fd) {
        const int fd = openat(folder_fd, CLOSED_MARK_NAME, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
        if (fd >= 0)
                (void) close(fd);
}

static rq_err open_wal(recover_context *c) {
        if (c->found.wal_fd < 0)
                c->found.wal_fd = open_file(c, DATABASE_WAL_NAME, O_RDWR | O_CREAT);
        if (c->found.wal_fd < 0)
                return files_io_error(errno);
        /* The WAL of an intent must not vanish with its name. And a killed process may have renamed *state* without a
         * sync: the log drops all entries up to the index that it names. */
        return c->io->sync_folder(c->io->context, c->folder_fd) < 0 ? files_io_error(errno) : RQ_OK;
}

static rq_err cut_wal(recover_context *c) {
        struct stat st;
        uint64_t bytes = wal_extent_bytes(&c->found.keep);
        if (fstat(c->found.wal_fd, &st) < 0)
                return files_io_error(errno);
        if ((uint64_t) st.st_size == bytes)
                return RQ_OK;
        return c->io->truncate(c->io->context, c->found.wal_fd, (off_t) bytes) < 0 ? files_io_error(errno) : RQ_OK;
}

/* If the sums are missing or cannot be trusted, they start empty with a new id, which *state* must then get. */
static rq_err open_sums(recover_context *c) {
        recovery *f = &c->found;
        const uint32_t pages = (uint32_t) (f->state.database.bytes / (f->state.database.page_size ?: 1));
        /* An intent was replaced before its checkpoint had finished. It may have cut the file, which no later intent
         * tells. */
        if (f->way != RECOVER_SWAP && f->last.generation > f->state.generation + 1)
                f->state.sums.id = 0;
        rq_err r = page_sums_open(c->io, c->folder_fd, O_RDWR, &f->state.sums, pages, &f->sums);
        if (r != RQ_ENOENT)
                return r;
        c->has_new_sums = true;
        r = page_sums_create(c->io, c->folder_fd, SUMS_FILE_NAME, pages, &f->sums);
        return r < 0 ? r : page_sums_save(f->sums, &f->state.sums);
}

/* The checkpoint of these frames stays unfinished, so the file may have either version of their pages, and either
 * size. Readers use the WAL until the next checkpoint has written them. */
static rq_err forget_unfinished(recover_context *c, uint32_t frames) {
        recovery *f = &c->found;
        struct stat st;
        if (fstat(f->database_fd, &st) < 0)
                return files_io_error(errno);
        const uint64_t there = (uint64_t) st.st_size / f->state.database.page_size;
        page_sums_lock(f->sums);
        rq_err r = there < page_sums_pages(f->sums) ? page_sums_resize(f->sums, (uint32_t) there, 0) : RQ_OK;
        for (uint32_t frame = 1; r >= 0 && frame <= frames; frame++) {
                const uint32_t page = frame_sums_get(f->frames, frame).page;
                if (page >= 1 && page <= page_sums_pages(f->sums))
                        r = page_sums_set(f->sums, page, PAGE_MARK_UNKNOWN);
        }
        page_sums_unlock(f->sums);
        return r;
}

static rq_err create(recover_context *c) {
        rq_err r;
        rq_closep(&c->found.database_fd);
        r = intent_create(c->io, c->folder_fd);
        if (r == RQ_OK)
                r = database_file_create(c->io, c->folder_fd); /* this syncs the folder, which has the intent's name */
        if (r == RQ_OK)
                r = open_database(c);
        if (r == RQ_OK)
                r = intent_read(c->io, c->folder_fd, &c->found.intent_fd, &c->found.last, c->problem);
        if (r == RQ_OK)
                r = database_file_facts(c->io, c->found.database_fd, &c->found.state.database);
        if (r == RQ_OK)
                r = page_sums_build(c->io, c->folder_fd, SUMS_FILE_NAME, c->found.database_fd,
                                    &c->found.state.database, false, &c->found.state.sums);
        if (r == RQ_OK)
                r = open_sums(c);
        if (r == RQ_OK)
                r = open_wal(c);
        if (r < 0)
                return r;
        c->found.state.disk_id = rq_uuid_random();
        c->found.state.settings = *c->settings;
        c->found.position = c->found.state.position;
        return state_file_write(c->io, c->folder_fd, &c->found.state);
}

/* Writes again what the decision rests on. If a sync failed before the restart, what was read may
 * be only in the page cache. It must be durable before the old WAL goes, which would be needed
 * without it. */
static rq_err make_durable(recover_context *c) {
        rq_err r = RQ_OK;
        if (c->found.way == RECOVER_INTENT || c->found.way == RECOVER_SWAP)
                return intent_write(c->io, c->found.intent_fd, &c->found.last);
        if (c->found.way == RECOVER_STATE || c->has_new_sums)
                r = state_file_write(c->io, c->folder_fd, &c->found.state);
        /* The next checkpoint writes over the pages of the intent before this one, which count until this one is
         * durable. */
        if (c->found.way == RECOVER_RECORD && c->pending && c->io->sync(c->io->context, c->found.intent_fd) < 0)
                return RQ_EIO;
        if (r == RQ_ENOSPC) {
                rq_log_event(LOG_WARNING, RQ_MSG_DISK_FULL,
                             "No space to write %s/" STATE_FILE_NAME " again; going on with the one that is there",
                             c->folder_path);
                return RQ_OK;
        }
        return r;
}

static rq_err copy_intended(recover_context *c) {
        recovery *f = &c->found;
        const live_files files = recovery_files(f, c->io, NULL);
        RQ_CLEANUP(wal_newest_done) wal_newest newest = {0};
        if (f->last.extent.page_size != files.page_size)
                return RQ_ECORRUPT;
        if (f->last.kind == INTENT_PAGES)
                return intent_pages_copy(&files, f->intent_fd, &f->last);
        const rq_err r = wal_newest_find(f->frames, 0, f->keep.frames, &newest);
        return r < 0 ? r : wal_copy(&files, &newest, f->last.position.index, NULL, NULL);
}

/* Finishes the checkpoint that had begun. */
static rq_err finish_checkpoint(recover_context *c) {
        recovery *f = &c->found;
        rq_err r = copy_intended(c);
        if (r < 0)
                return r;
        if (c->io->sync(c->io->context, f->database_fd) < 0)
                return files_io_error(errno);
        state_file next = f->state;
        r = database_file_facts(c->io, f->database_fd, &next.database);
        if (r >= 0)
                r = page_sums_save(f->sums, &next.sums);
        if (r < 0)
                return r;
        next.position = f->last.position;
        next.generation = f->last.generation;
        r = state_file_write(c->io, c->folder_fd, &next);
        if (r < 0)
                return r;
        f->state = next;
        f->keep = (wal_extent) {0};
        return cut_wal(c);
}

/* Finishes a swap, from the intent on: see swap.h. The intent is durable, and the file was durable
 * before it. The WAL belongs to the old file. */
static rq_err finish_swap(recover_context *c) {
        recovery *f = &c->found;
        rq_err r = swap_finish(c->io, c->folder_fd, &f->last.facts, &f->database_fd);
        if (r == RQ_EDIVERGED)
                return problem(c, r,
                               SWAP_FILE_NAME
                               ": missing or damaged, but intent says that it replaces the database, at index %" PRIu64,
                               f->last.position.index);
        if (r == RQ_OK)
                r = open_wal(c);
        if (r == RQ_OK)
                r = cut_wal(c);
        if (r < 0)
                return r;
        f->state.database = f->last.facts;
        f->state.position = f->last.position;
        f->state.generation = f->last.generation;
        f->state.sums = (sums_state) { .id = f->last.sums_id };
        r = open_sums(c);
        return r < 0 ? r : state_file_write(c->io, c->folder_fd, &f->state);
}

/* The disk is too full to finish the checkpoint. Whatever is in the file by now, the frames of the intent override it.
 * So the WAL is kept, and the next checkpoint copies them again. */
static rq_err keep_unfinished(recover_context *c) {
        recovery *f = &c->found;
        wal_report report = {0};
        rq_err r = RQ_OK;
        if (f->last.kind == INTENT_PAGES) {
                r = intent_pages_to_wal(c->io, f->intent_fd, &f->last, f->wal_fd, &f->keep);
                if (r == RQ_OK)
                        r = cut_wal(c);
                if (r == RQ_OK)
                        r = wal_check(c->io, f->wal_fd, &f->keep, 0, 0, f->frames, &report);
                if (r < 0 || report.verdict != WAL_GOOD)
                        return r < 0 ? r : RQ_EIO;
        }
        rq_log_event(LOG_WARNING, RQ_MSG_DISK_FULL,
                     "No space to finish the checkpoint of %s: it is finished when there is; reads go on",
                     c->folder_path);
        return forget_unfinished(c, f->keep.frames);
}

static rq_err perform(recover_context *c) {
        rq_err r;
        const bool was_closed = unlinkat(c->folder_fd, CLOSED_MARK_NAME, 0) == 0;
        if (!was_closed && errno != ENOENT)
                return files_io_error(errno);
        if (c->found.way == RECOVER_FRESH)
                return create(c);
        if (c->found.way != RECOVER_RECORD)
                runtime_record_clear(c->record);
        r = c->found.way != RECOVER_SWAP ? open_sums(c) : RQ_OK;
        if (r == RQ_OK)
                r = make_durable(c);
        if (r == RQ_OK && c->found.way == RECOVER_SWAP)
                return finish_swap(c);
        if (c->found.way != RECOVER_SWAP)
                swap_discard(c->io, c->folder_fd); /* no intent names it */
        if (r == RQ_OK && (!was_closed || c->found.wal_fd < 0))
                r = open_wal(c);
        const bool finish = c->found.way == RECOVER_INTENT, of_pages = finish && c->found.last.kind == INTENT_PAGES;
        if (r == RQ_OK && !of_pages)
                r = cut_wal(c);
        if (r == RQ_OK && finish)
                r = finish_checkpoint(c);
        if (r == RQ_OK && c->pending && !finish)
                r = forget_unfinished(c, c->found.last.extent.frames);
        return r == RQ_ENOSPC && finish && c->found.wal_fd >= 0 && c->found.sums != NULL ? keep_unfinished(c) : r;
}

rq_err recover(const files_io *io, int folder_fd, const char *folder_path, runtime_record *record,
               const store_settings *settings, recovery *ret_recovery, rq_buf *ret_problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        RQ_CLEANUP(context_done) recover_context c = {
                .io = io, .folder_fd = folder_fd, .folder_path = folder_path, .record = record, .settings = settings,
                .problem = ret_problem,
                .found = RECOVERY_EMPTY
        };
        if (frame_sums_new(&c.found.frames) < 0)
                return RQ_ENOMEM;
        rq_err r = state_file_read(io, folder_fd, &c.found.state, &text);
        if (r == RQ_ENOENT)
                r = decide_fresh(&c);
        else if (r < 0)
                return problem(&c, r, "%.*s", (int) text.size, (const char *) text.data);
        else
                r = decide_with_settings(&c);
        if (r < 0)
                return r;
        r = perform(&c);
        if (r < 0)
                return c.problem->size > 0
                               ? r
                               : problem(&c, r, "db.sqlite: cannot prepare the database's files: %s", rq_err_text(r));
        *ret_recovery = c.found;
        c.found = RECOVERY_EMPTY;
        return RQ_OK;
}

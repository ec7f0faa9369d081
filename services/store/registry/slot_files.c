/* What a slot does with its files. Except for slot 0, that happens on threads other than the loop's. */
#include "registry/slot.h"

#include <fcntl.h>

#include "base/cleanup.h"
#include "disk/catalog_file.h"
#include "disk/recover.h"
#include "disk/repaired_files.h"
#include "disk/state_file.h"
#include "execute/crash.h"
#include "log/log.h"

enum { RETRY_MS = 2000 };

static uint32_t finish(slot *s, rq_err result) {
        s->result = result;
        atomic_store(&s->retried, RQ_OK);
        atomic_store(&s->is_done, true);
        rq_wake_signal(&s->wake);
        return POOL_TASK_SLEEP;
}

static uint32_t finish_or_retry(slot *s, rq_err r, const char *what) {
        if (r != RQ_ENOSPC && r != RQ_ENOMEM && r != RQ_EMFILE && r != RQ_EIO && r != RQ_EBUSY)
                return finish(s, r);
        if (atomic_load(&s->stop))
                return finish(s, RQ_ECANCELED);
        if (s->logged != r)
                (void) rq_log_error(r, "Cannot %s the database \"%s\" in %s; trying again until it works. The log "
                                       "grows meanwhile. %s, or drop and purge the database", what, s->entry.name,
                                    s->path, r == RQ_ENOSPC ? "Free some disk space" : "Remove the cause");
        s->logged = r;
        atomic_store(&s->retried, r);
        rq_wake_signal(&s->wake);
        return RETRY_MS;
}

static void close_database(slot *s) {
        s->readers = reader_cache_free(s->readers);
        database_stop(&s->db);
        if (slot_is_default(s))
                crash_watch(NULL);
        database_close(&s->db);
}

void slot_close_files(slot *s) {
        close_database(s);
        if (!slot_is_default(s))
                rq_closep(&s->db.options.folder_fd);
}

static rq_err damaged(slot *s, const char *why) {
        s->damage = why;
        return RQ_ECORRUPT;
}

/* Only a database that has never been durable may begin empty. */
static rq_err open_directory(slot *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const registry *r = s->registry;
        database_options *o = &s->db.options;
        const bool may_be_new = s->durable_index == 0 && !s->entry.is_fork;
        char name[DATABASE_DIRECTORY_BYTES];
        state_file state;
        rq_err e = RQ_OK;
        database_directory_name(s->entry.number, "", name);
        if (may_be_new)
                e = directory_make(r->io, r->directory_fd, name, &o->folder_fd);
        else if ((o->folder_fd = openat(r->directory_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
                e = files_io_error(errno);
        if (e >= 0)
                e = repaired_files_finish(r->io, o->folder_fd);
        if (e >= 0)
                e = state_file_read(r->io, o->folder_fd, &state, &problem);
        if (e == RQ_ENOENT && !may_be_new)
                return damaged(s, "its directory, or the file state in it, is missing");
        o->files.foreign_keys = e >= 0 ? state.settings.foreign_keys : s->entry.foreign_keys;
        o->run_dir_fd = o->applier.spill_dir_fd = o->folder_fd;
        return e == RQ_ENOENT && o->folder_fd >= 0 ? RQ_OK : e;
}

static rq_err open_files(slot *s) {
        rq_err r = slot_is_default(s) ? repaired_files_finish(s->registry->io, s->db.options.folder_fd)
                                      : open_directory(s);
        if (r >= 0)
                r = database_open(&s->db);
        if (r >= 0 && slot_is_default(s)) { /* its files have the notes of the whole process */
                crash_watch(files_notes(s->db.files));
                r = database_check_extensions(&s->db, s->registry->options.declares_no_extensions);
        }
        if (r >= 0 && files_checkpoint_index(s->db.files) < s->durable_index)
                r = damaged(s, "its files are older than the catalog says");
        if (r >= 0)
                r = database_start(&s->db);
        if (r >= 0 && (s->readers = reader_cache_new()) == NULL)
                r = RQ_ENOMEM;
        return r;
}

rq_err slot_open_files(slot *s) {
        slot_close_files(s);
        s->damage = "its files cannot be opened";
        const rq_err r = open_files(s);
        if (r < 0)
                slot_close_files(s);
        return r;
}

uint32_t slot_open_task(void *arg) { return finish_or_retry(arg, slot_open_files(arg), "open"); }

uint32_t slot_close_task(void *arg) {
        slot *s = arg;
        const files_io *io = s->registry->io;
        const bool is_sound = !files_broken(s->db.files) && !atomic_load(&s->stop),
                   is_written = s->db.state.index != s->db.opened_index;
        close_database(s);
        if (is_sound && (!is_written || io->sync_folder(io->context, s->db.options.folder_fd) == 0))
                recover_mark_closed(s->db.options.folder_fd);
        rq_closep(&s->db.options.folder_fd);
        return finish(s, RQ_OK);
}

uint32_t slot_copy_task(void *arg) {
        slot *s = arg;
        const rq_err r = fork_copy_run(&s->copy);
        return finish_or_retry(s, r, "copy the source of");
}

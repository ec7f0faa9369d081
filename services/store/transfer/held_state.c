#include "transfer/held_state.h"

#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "database/integrity.h"
#include "disk/damage.h"
#include "disk/free_room.h"
#include "disk/image.h"
#include "disk/pin.h"
#include "disk/vfs.h"

enum { STEPS_TO_LOOK = 1000 };

static const char damaged[] = "it is damaged: ";

static void note(held_state *h, const char *what, const char *why) {
        const bool has_met_damage = damage_was_met(true) && what[0] != '\0';
        if (h->error[0] != '\0')
                return;
        h->is_damaged = has_met_damage || what == damaged;
        if (has_met_damage) {
                what = damaged;
                why = "a page doesn't match its checksum, or cannot be read";
        }
        (void) snprintf(h->error, sizeof h->error, "%.40s%.150s", what, why);
        for (char *c = h->error; *c != '\0'; c++) /* SQLite's findings have several lines */
                if ((unsigned char) *c < ' ')
                        *c = ' ';
}

static void end_snapshot(held_state *h) { (void) sqlite3_close(RQ_TAKE(h->snapshot, NULL)); }

void held_state_open(held_state *h, files *f, const store_state *state) {
        (void) damage_was_met(true);
        *h = (held_state) { .index = state->index };
        settings_set(&h->settings, DB_SETTING_FOREIGN_KEYS,
                     foreign_keys_enforced(state->foreign_keys, files_foreign_keys(f)));
        settings_set(&h->settings, DB_SETTING_CHANGES, state->changes_from != 0);
        settings_set(&h->settings, DB_SETTING_HISTORY, state->history);
        const rq_err r = files_open_snapshot(f, &h->snapshot);
        if (r < 0)
                note(h, "it cannot be read: ", rq_err_text(r));
        else if (vfs_pin_of(h->snapshot) == NULL)
                held_state_lose(h, "it cannot be read");
        else
                h->bytes = pin_bytes(vfs_pin_of(h->snapshot));
}

void held_state_done(held_state *h) {
        end_snapshot(h);
        if (RQ_TAKE(h->is_copied, false))
                rq_closep(&h->fd);
        h->bytes = 0;
}

void held_state_lose(held_state *h, const char *why) {
        note(h, "", why);
        held_state_done(h);
}

static int on_progress(void *stop) { return stop != NULL && atomic_load((const atomic_bool *) stop); }

/* SQLITE_ERROR says that the schema uses an unknown function or module, which is no damage. */
void held_state_check(held_state *h, const atomic_bool *stop) {
        char damage[INTEGRITY_DAMAGE_BYTES];
        if (h->snapshot == NULL)
                return;
        (void) damage_was_met(true);
        sqlite3_progress_handler(h->snapshot, STEPS_TO_LOOK, on_progress, (void *) (uintptr_t) stop);
        const int code = integrity_check_quickly(h->snapshot, damage) & 0xff;
        sqlite3_progress_handler(h->snapshot, 0, NULL, NULL);
        if (damage_was_met(false) || (code == SQLITE_OK && damage[0] != '\0'))
                note(h, damaged, damage);
        else if (code != SQLITE_OK && code != SQLITE_ERROR)
                note(h, code == SQLITE_CORRUPT ? damaged : "it cannot be checked: ", sqlite3_errstr(code));
}

/* A backup may keep a copy of each database, and must leave descriptors for those that are open. A new descriptor is
 * the lowest free one. */
static bool leaves_descriptors(int fd) {
        struct rlimit limit;
        return getrlimit(RLIMIT_NOFILE, &limit) < 0 || (rlim_t) fd < limit.rlim_cur - limit.rlim_cur / 3;
}

void held_state_copy(held_state *h, files *f, bool vacuumed, const atomic_bool *stop) {
        struct stat st;
        if (h->snapshot == NULL)
                return;
        const rq_err r = free_room(files_folder_fd(f)) < h->bytes + FREE_ROOM_LOG_BYTES
                                 ? RQ_ENOSPC
                                 : db_copy_out(h->snapshot, files_extensions(f), vacuumed, stop, &h->fd);
        held_state_done(h);
        h->is_copied = r >= 0;
        if (r < 0)
                note(h, "its temporary copy failed: ", rq_err_text(r));
        else if (!leaves_descriptors(h->fd))
                held_state_lose(h, rq_err_text(RQ_EMFILE));
        else if (fstat(h->fd, &st) < 0)
                held_state_lose(h, "its temporary copy cannot be read");
        else
                h->bytes = (uint64_t) st.st_size;
}

void held_state_send(held_state *h, files *f, bool is_last_use, const db_copy_taker *taker) {
        image *opened = NULL;
        rq_err r = RQ_OK;
        if (h->snapshot != NULL && is_last_use && files_image_seen(f, h->snapshot, h->index, &opened) >= 0) {
                end_snapshot(h);
                r = db_copy_send_image(opened, DB_ROLLBACK, taker);
        } else if (h->snapshot != NULL) {
                r = db_copy_send_pin(vfs_pin_of(h->snapshot), DB_ROLLBACK, taker);
        } else if (h->is_copied) {
                r = db_copy_send_file(h->fd, DB_ROLLBACK, taker);
        }
        if (r < 0)
                note(h, "it cannot be read: ", (opened != NULL ? image_problem(opened) : NULL) ?: rq_err_text(r));
        (void) image_close(opened);
}

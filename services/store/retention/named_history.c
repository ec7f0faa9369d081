#include "retention/named_history.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/catalog_file.h"
#include "disk/free_room.h"
#include "history/forgotten.h"

enum {
        PROMPT_US       = 30 * 1000 * 1000,
        ROUNDS_PER_TIME = 24, /* of the sweep, within -history-time */
        TIGHT_ROUND_US  = 10 * 1000 * 1000, /* while the disk has no space to spare */
        LOOKS_PER_TICK  = 32,
};

/* --- forgetting ------------------------------------------------------------------------------- */

static void note_forgotten(named_history *h, uint64_t forgotten_us) {
        h->forgotten_us = forgotten_latest_us(h->forgotten_us, forgotten_us);
}

static void note_running(void *arg, database *d) { note_forgotten(arg, d->forgotten_us); }

/* The last run may have ended before consensus had deleted the log. */
static void read_notes(named_history *h, router *r) {
        const database_catalog *catalog = router_catalog(r);
        for (size_t i = 0; i < catalog->count; i++) {
                char name[DATABASE_DIRECTORY_BYTES];
                database_directory_name(catalog->entries[i].number, "", name);
                RQ_CLEANUP(rq_closep) int fd =
                        openat(registry_directory_fd(router_registry(r)), name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
                if (fd >= 0)
                        note_forgotten(h, forgotten_read(&files_io_kernel, fd).wall_us);
        }
}

/* --- expiry ----------------------------------------------------------------------------------- */

static bool has_expired_history(int databases_fd, uint64_t number, uint64_t cutoff_us) {
        char path[DATABASE_DIRECTORY_BYTES];
        bool found = false;
        database_directory_name(number, "/history", path);
        const int fd = openat(databases_fd, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        DIR *directory = fd >= 0 ? fdopendir(fd) : NULL;
        if (directory == NULL) {
                if (fd >= 0)
                        (void) close(fd);
                return false;
        }
        for (const struct dirent *entry; !found && (entry = readdir(directory)) != NULL;) {
                struct stat st;
                found = fstatat(fd, entry->d_name, &st, 0) == 0 && S_ISREG(st.st_mode) &&
                        ((uint64_t) st.st_mtime + 1) * 1000000 < cutoff_us;
        }
        (void) closedir(directory);
        return found;
}

/* Its writer trims the history, and the registry closes the database again when it has been idle. */
static void on_use_event(database_use *use, use_event event) {
        (void) event;
        registry_release(use);
}

static void open_for_trimming(named_history *h, registry *databases, uint64_t number) {
        h->use.on_event = on_use_event;
        if (registry_use(databases, number, &h->use) >= 0 && registry_enter(&h->use) != NULL)
                registry_release(&h->use);
}

/* Opens one database at a time. */
static void sweep(named_history *h, router *r, uint64_t history_us) {
        const database_catalog *catalog = router_catalog(r);
        registry *databases = router_registry(r);
        if (h->use.slot != NULL || history_us == 0 || catalog->count == 0)
                return;
        const bool is_tight = free_room_for_history(registry_directory_fd(databases)) == 0;
        const uint64_t now_us = rq_clock_mono_us(), cutoff_us = is_tight ? rq_clock_wall_us() : h->cutoff_us,
                       pause_us = is_tight ? TIGHT_ROUND_US : history_us / ROUNDS_PER_TIME;
        if (h->position == 0 && h->round_us != 0 && now_us < h->round_us + pause_us)
                return;
        if (h->position == 0)
                h->round_us = now_us;
        for (int looks = 0; looks < LOOKS_PER_TICK && h->use.slot == NULL && h->position < catalog->count; looks++) {
                const uint64_t number = catalog->entries[h->position++].number;
                if (has_expired_history(registry_directory_fd(databases), number, cutoff_us))
                        open_for_trimming(h, databases, number);
        }
        if (h->position >= catalog->count)
                h->position = 0;
}

bool named_history_tick(named_history *h, router *r, inventory *v, database *main, uint64_t bytes_max) {
        const uint64_t before_us = h->forgotten_us, now_us = rq_clock_mono_us();
        const steady_clock clock = router_clock(r);
        h->cutoff_us = steady_clock_cutoff_us(&clock, main->options.files.history_us);
        history_budget_tick(&h->budget, v, bytes_max);
        if (!router_is_active(r))
                return false;
        if (!RQ_TAKE(h->has_read_notes, true))
                read_notes(h, r);
        registry_visit(router_registry(r), note_running, h);
        if (h->forgotten_us != before_us)
                h->prompt_until_us = now_us + PROMPT_US;
        /* Consensus deletes a log segment only when the floor has passed its last entry. */
        if (now_us < h->prompt_until_us)
                router_checkpoint(r);
        const uint64_t excess = h->use.slot == NULL ? history_budget_next_excess(&h->budget, v) : 0;
        if (excess != 0)
                open_for_trimming(h, router_registry(r), excess);
        sweep(h, r, main->options.files.history_us);
        return h->forgotten_us != before_us;
}

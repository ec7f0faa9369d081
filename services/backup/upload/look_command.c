#include "upload/look_command.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/steady_clock.h"
#include "config/backup_file.h"
#include "config/config.h"
#include "location/inventory.h"

enum { LOOK_SECONDS = 10, SLACK_S = 60 };

/* The object store's client has more patience than a person. */
static void on_alarm(int number) {
        static const char text[] = "the object store did not respond within 10 s\n";
        (void) number;
        (void) !write(STDOUT_FILENO, text, sizeof text - 1);
        _exit(RQ_EXIT_FAILURE);
}

static void config_freep(rq_config **config) { *config = rq_config_free(*config); }
static void backup_freep(backup_config **config) { *config = backup_config_free(*config); }
static void store_freep(object_store **store) { *store = object_store_free(*store); }

/* Reading the log positions would take too long. A date in the future must not hide that backups have stopped. */
static const full_backup *newest_plausible(const inventory *v) {
        for (size_t i = v->full_count; i-- > 0;) {
                const full_backup *f = &v->fulls[i];
                if (f->kind != FULL_KEPT && f->kind != FULL_PARTIAL &&
                    !steady_clock_is_jump(rq_clock_wall_us(), f->made_us))
                        return f;
        }
        return inventory_newest_full(v);
}

static rq_err look(const backup_config *config, rq_buf *found, bool *ret_old, rq_buf *problem) {
        RQ_CLEANUP(store_freep) object_store *store = NULL;
        RQ_CLEANUP(inventory_done) inventory all = {0};
        char age[32], interval[32];
        rq_err r = object_store_open(&config->target.place, &store, problem);
        const fetch_source source = { .place = &config->target.place, .store = store, .key = config->target.key };
        if (r >= 0)
                r = inventory_read_names(&all, &source, problem);
        if (r < 0)
                return r;
        const full_backup *newest = newest_plausible(&all);
        if (newest == NULL)
                return rq_buf_append_text(found, "there is no backup yet");
        const int64_t age_s = (int64_t) (rq_clock_wall_us() / 1000000) - newest->meta.modified_ms / 1000;
        *ret_old = age_s > 0 && (uint64_t) age_s > 2 * config->interval_us / 1000000 + SLACK_S;
        r = rq_buf_printf(found, "the newest backup, %s, is %s old", newest->key,
                          rq_duration_text((age_s > 0 ? age_s : 0) * INT64_C(1000000000), age, sizeof age));
        if (r >= 0 && *ret_old)
                r = rq_buf_printf(found, ", and one is due every %s",
                                  rq_duration_text((int64_t) config->interval_us * 1000, interval, sizeof interval));
        return r < 0 ? r : object_store_advice(store, found);
}

int look_command(int argc, char **argv) {
        RQ_CLEANUP(config_freep) rq_config *config = NULL;
        RQ_CLEANUP(backup_freep) backup_config *backup = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf found = {0}, problem = {0};
        rq_config_action action = RQ_CONFIG_RUN;
        bool old = false;
        (void) signal(SIGALRM, on_alarm);
        (void) alarm(LOOK_SECONDS);
        rq_err r = rq_config_load("rq-backup", argc, argv, &config, &action, &problem);
        if (r >= 0 && config == NULL)
                return RQ_EXIT_OK;
        if (r >= 0)
                r = backup_config_read(rq_config_string(config, "auto-backup"), &backup, &problem);
        if (r >= 0)
                r = look(backup, &found, &old, &problem);
        const rq_buf *line = r >= 0 ? &found : &problem;
        if (line->size > 0)
                (void) printf("%.*s\n", (int) line->size, (const char *) line->data);
        else
                (void) printf("%s\n", rq_err_text(r));
        return r < 0 ? RQ_EXIT_FAILURE : old ? LOOK_OLD : RQ_EXIT_OK;
}

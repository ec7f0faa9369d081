#include "service.h"

#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "backup.pb-c.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/edit_distance.h"
#include "config/backup_file.h"
#include "continuous/continuous.h"
#include "ipc/ipc_endpoint.h"
#include "json/json_figures.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "node/folder_maker.h"
#include "objects/encryption.h"
#include "objects/store_watch.h"
#include "push/metrics_push.h"
#include "restore/auto_restore.h"
#include "restore/prover.h"
#include "time/backup_times.h"
#include "upload/removal.h"
#include "upload/uploader.h"

enum { NICENESS = 10, SMALL_BODY_BYTES = 256, STATUS_WAITERS_MAX = 64, METRICS_BYTES_MAX = 8 * 1024 * 1024 };

/* A client that waits for an answer; link NULL: it has gone. */
typedef struct waiter {
        ipc_link *link;
        uint64_t request_id;
} waiter;

typedef struct backup {
        rq_service *service;
        backup_config *config;     /* NULL: no backups are to be made, */
        uploader *uploader;        /* or not yet: first the restore is decided */
        continuous *continuous;    /* NULL: not wanted */
        char proof_path[PATH_MAX]; /* where the continuous backup is proven */
        prover *prover;            /* of its uploads; NULL: they aren't to be proven */
        removal *removal;          /* of what is older than a good one */
        store_watch *watch;        /* of the store of backups, and of the one of the restore */
        store_watch *restore_watch;
        restore_config *restore_config;
        auto_restore *restore;     /* NULL: none is wanted */
        metrics_push *push;        /* NULL: metrics aren't to be pushed */
        last_backups times;
        ipc_listener *listener;
        waiter for_status[STATUS_WAITERS_MAX];
        size_t for_status_count;
        waiter for_backup[STATUS_WAITERS_MAX]; /* a place is known to the uploader by its number */
} backup;

static bool is_given(const rq_config *config, const char *name) { return rq_config_string(config, name)[0] != '\0'; }

bool backup_is_configured(const rq_config *config) {
        return is_given(config, "auto-backup") || is_given(config, "auto-restore") ||
               is_given(config, "otlp-endpoint");
}

/* --- its state ------------------------------------------------------------------- */

static json_t *read_status(const continuous *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        return continuous_status(c, &text) < 0 ? NULL
                                               : json_loadb((const char *) text.data, text.size, 0, NULL);
}

/* For the alarm config_misspelled. NULL: no key is. */
static const char *misspelling(const backup *b) {
        const char *of_backups = b->config != NULL ? b->config->target.warning : NULL,
                   *of_restore = b->restore_config != NULL ? b->restore_config->target.warning : NULL;
        return rq_reports_misspelling(of_backups) ? of_backups : rq_reports_misspelling(of_restore) ? of_restore : NULL;
}

static void on_status(void *arg) {
        backup *b = arg;
        if (b->for_status_count == 0)
                return;
        json_auto_t *root = json_object();
        if (b->uploader != NULL) {
                json_t *backups = uploader_status(b->uploader), *figures = uploader_figures(b->uploader);
                backup_times_put_status(b->times, backups);
                removal_put_figures(b->removal, figures);
                if (b->prover != NULL) {
                        const uint64_t of_log = b->continuous != NULL ? continuous_failed_proofs(b->continuous) : 0;
                        prover_put_status(b->prover, backups);
                        prover_put_figures(b->prover, of_log, figures);
                }
                if (b->continuous != NULL)
                        (void) json_object_set_new(backups, "continuous", read_status(b->continuous));
                (void) json_object_set_new(root, "auto_backups", backups);
                (void) json_object_set_new(root, "uploader", figures);
        }
        if (b->restore != NULL)
                (void) json_object_set_new(root, "auto_restore", auto_restore_status(b->restore));
        if (b->push != NULL)
                (void) json_object_set_new(root, "otlp_metrics", metrics_push_status(b->push));
        if (misspelling(b) != NULL)
                (void) json_object_set_new(root, "config_warning", json_string(misspelling(b)));
        (void) json_object_set_new(root, "process", json_process());
        RQ_CLEANUP(rq_freep) char *text = json_dumps(root, JSON_COMPACT);
        for (size_t i = 0; i < b->for_status_count; i++)
                (void) ipc_link_send(b->for_status[i].link, IPC_STATUS, b->for_status[i].request_id, (rq_bytes) {0},
                                     rq_bytes_text(text != NULL ? text : "{}"));
        b->for_status_count = 0;
}

static rq_err on_status_get(void *arg, ipc_link *link, const ipc_frame *frame) {
        backup *b = arg;
        if (b->for_status_count == STATUS_WAITERS_MAX)
                return RQ_EFULL;
        b->for_status[b->for_status_count++] = (waiter) { .link = link, .request_id = frame->request_id };
        if (b->uploader != NULL)
                uploader_ask_status(b->uploader);
        else
                on_status(b);
        return RQ_OK;
}

static void on_times(void *arg, last_backups heard) {
        backup *b = arg;
        if (!last_backups_merge(&b->times, heard, rq_clock_wall_us()))
                return;
        backup_times_write(rq_service_folder_path(b->service), b->times);
        if (b->uploader != NULL)
                uploader_say_times(b->uploader, b->times);
}

static rq_err on_verified(void *arg, ipc_link *link, const ipc_frame *frame) {
        Rq__BackupDone done = RQ__BACKUP_DONE__INIT;
        uint8_t packed[SMALL_BODY_BYTES];
        done.done = true;
        on_times(arg, (last_backups) { .verified_us = rq_clock_wall_us() });
        (void) ipc_link_send(link, IPC_BACKUP_DONE, frame->request_id,
                             rq_bytes_of(packed, rq__backup_done__pack(&done, packed)), (rq_bytes) {0});
        return RQ_OK;
}

/* --- a backup now ------------------------------------------------------------------ */

static void on_backed_up(void *arg, uint64_t number, const char *why, const char *where, uint64_t bytes) {
        backup *b = arg;
        const waiter w = RQ_TAKE(b->for_backup[number], (waiter) {0});
        Rq__BackupDone done = RQ__BACKUP_DONE__INIT;
        uint8_t packed[2048];
        if (w.link == NULL)
                return;
        done.done = why == NULL;
        done.text = (char *) (uintptr_t) (why != NULL ? why : "");
        done.destination = (char *) (uintptr_t) where;
        done.bytes = bytes;
        if (rq__backup_done__get_packed_size(&done) <= sizeof packed)
                (void) ipc_link_send(w.link, IPC_BACKUP_DONE, w.request_id,
                                     rq_bytes_of(packed, rq__backup_done__pack(&done, packed)), (rq_bytes) {0});
}

static rq_err on_backup_now(void *arg, ipc_link *link, const ipc_frame *frame) {
        backup *b = arg;
        size_t place = 0;
        while (place < STATUS_WAITERS_MAX && b->for_backup[place].request_id != 0)
                place++;
        if (place == STATUS_WAITERS_MAX || frame->request_id == 0)
                return RQ_EFULL;
        b->for_backup[place] = (waiter) { .link = link, .request_id = frame->request_id };
        if (b->continuous != NULL)
                continuous_replace_unproven(b->continuous);
        if (b->uploader == NULL)
                on_backed_up(b, place, b->config == NULL ? "-auto-backup isn't set: there is nothing to back up to"
                                                         : "the automatic restore has not finished: try again later",
                                                           "", 0);
        else if (uploader_now(b->uploader, on_backed_up, b, place) < 0)
                on_backed_up(b, place, "too many backup requests are waiting: try again later", "", 0);
        return RQ_OK;
}

/* --- links ------------------------------------------------------------------------- */

static void on_up(void *arg, ipc_link *link) {
        (void) arg;
        (void) link;
}

static void on_down(void *arg, ipc_link *link) {
        backup *b = arg;
        size_t kept = 0;
        for (size_t i = 0; i < b->for_status_count; i++)
                if (b->for_status[i].link != link)
                        b->for_status[kept++] = b->for_status[i];
        b->for_status_count = kept;
        for (size_t i = 0; i < STATUS_WAITERS_MAX; i++)
                if (b->for_backup[i].link == link)
                        b->for_backup[i].link = NULL; /* its place is free once the uploader has answered */
}

static rq_err on_metrics(void *arg, ipc_link *link, const ipc_frame *frame) {
        const backup *b = arg;
        (void) link;
        if (b->push != NULL)
                metrics_push_send(b->push, frame->payload);
        return RQ_OK;
}

static const ipc_rule rules[] = {
        { IPC_METRICS, IPC_GATEWAY, 0, METRICS_BYTES_MAX, on_metrics },
        { IPC_STATUS_GET, IPC_GATEWAY | IPC_BACKUP | IPC_TOOL, SMALL_BODY_BYTES, 0, on_status_get },
        { IPC_BACKUP_NOW, IPC_BACKUP, 0, 0, on_backup_now },
        { IPC_BACKUP_VERIFIED, IPC_BACKUP, 0, 0, on_verified },
};

/* --- life -------------------------------------------------------------------------- */

static void on_activity(void *arg, const char *text) {
        backup *b = arg;
        rq_service_status(b->service, "%s", text);
}

/* All are told first, since each may wait for an object store that is silent. */
static void end_backups(backup *b) {
        uploader_stop(b->uploader);
        prover_stop(b->prover);
        removal_stop(b->removal);
        continuous_stop(b->continuous);
        b->continuous = continuous_free(b->continuous);
        b->uploader = uploader_free(b->uploader);
        b->prover = prover_free(b->prover);
        b->removal = removal_free(b->removal);
        b->watch = store_watch_free(b->watch);
}

static void free_service(void *arg) {
        backup *b = arg;
        b->for_status_count = 0;
        (void) metrics_push_free(b->push);
        (void) auto_restore_free(b->restore);
        (void) store_watch_free(b->restore_watch);
        end_backups(b);
        (void) ipc_listener_free(b->listener);
        (void) backup_config_free(b->config);
        (void) restore_config_free(b->restore_config);
        free(b);
}

/* A configuration that isn't given stays NULL. */
static rq_err read_configs(const rq_config *config, backup_config **ret_backup, restore_config **ret_restore,
                           rq_buf *problem) {
        rq_err r = RQ_OK;
        if (is_given(config, "auto-backup"))
                r = backup_config_read(rq_config_string(config, "auto-backup"), ret_backup, problem);
        if (r >= 0 && is_given(config, "auto-restore"))
                r = restore_config_read("-auto-restore", rq_config_string(config, "auto-restore"), ret_restore,
                                        problem);
        return r;
}

/* Where large parts of an upload wait. */
static rq_err set_scratch(rq_service *service, backup_config *config) {
        config->target.place.scratch_dir = strdup(rq_service_folder_path(service));
        return config->target.place.scratch_dir != NULL ? RQ_OK : RQ_ENOMEM;
}

/* A running service tries again: files may be on a disk that comes later. */
static rq_err check_file(const char *key, const char *file, rq_buf *problem) {
        if (file == NULL || access(file, R_OK) == 0)
                return RQ_OK;
        return rq_buf_printf(problem, "cannot read \"%s\" %s: %s", key, file, strerror(errno)) < 0 ? RQ_ENOMEM
                                                                                                  : RQ_ECONFIG;
}

static rq_err check_files(const backup_target *target, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
        encryption_key key;
        rq_err r = check_file("ca_file", target->place.ca_file, problem);
        if (r >= 0)
                r = check_file("credentials_path", target->place.credentials_path, problem);
        if (r < 0 || target->encryption_key_file == NULL)
                return r;
        r = encryption_key_read(target->encryption_key_file, &key, &why);
        explicit_bzero(&key, sizeof key);
        if (r >= 0 || r == RQ_ENOMEM)
                return r;
        return rq_buf_printf(problem, "%.*s", (int) why.size, (const char *) why.data) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
}

static rq_err check(const rq_config *config, char *const *argv, rq_buf *problem) {
        backup_config *for_backups = NULL;
        restore_config *for_restore = NULL;
        (void) argv;
        rq_err r = read_configs(config, &for_backups, &for_restore, problem);
        rq_program_check_warn(for_backups != NULL ? for_backups->target.warning : NULL);
        rq_program_check_warn(for_restore != NULL ? for_restore->target.warning : NULL);
        if (r >= 0 && for_backups != NULL)
                r = check_files(&for_backups->target, problem);
        (void) backup_config_free(for_backups);
        (void) restore_config_free(for_restore);
        return r;
}

static void on_good(void *arg, const char *name, bool is_verified) {
        backup *b = arg;
        if (is_verified)
                on_times(b, (last_backups) { .verified_us = rq_clock_wall_us() });
        removal_begin(b->removal, name, uploader_clock(b->uploader));
}

static void on_uploaded(void *arg, const char *name, const uint8_t digest[static CONTENT_DIGEST_BYTES]) {
        backup *b = arg;
        if (b->prover != NULL)
                prover_take(b->prover, name, digest);
        else
                on_good(b, name, false);
}

static rq_err open_continuous(backup *b) {
        (void) snprintf(b->proof_path, sizeof b->proof_path, "%s/proof", rq_service_folder_path(b->service));
        folder_maker_remove(b->proof_path); /* of a run that was killed */
        const continuous_options options = {
                .loop = rq_service_loop(b->service), .run_dir_fd = rq_service_run_dir_fd(b->service),
                .place = &b->config->target.place, .key = b->config->target.key,
                .key_file = b->config->target.encryption_key_file,
                .keep = { .keep_count = b->config->keep_count, .keep_age_us = b->config->keep_age_us },
                .scratch = b->config->verify ? b->proof_path : NULL,
                .log_limit = b->config->continuous_log_limit, .on_times = on_times, .arg = b,
        };
        return b->config->continuous ? continuous_new(&options, &b->continuous) : RQ_OK;
}

static rq_err open_uploader(backup *b) {
        const uploader_options options = {
                .loop = rq_service_loop(b->service), .run_dir_fd = rq_service_run_dir_fd(b->service),
                .config = b->config, .on_activity = on_activity, .on_uploaded = on_uploaded,
                .on_times = on_times, .on_status = on_status, .arg = b,
        };
        if (b->config->target.warning != NULL)
                rq_log_warning("%s", b->config->target.warning);
        rq_err r = removal_new(options.loop, b->config, &b->removal);
        if (r >= 0 && b->config->verify)
                r = prover_new(options.loop, &b->config->target, rq_service_folder_path(b->service),
                               on_good, b, &b->prover);
        if (r >= 0)
                r = store_watch_new(options.loop, &b->config->target.place, b->config->target.key, &b->watch);
        if (r >= 0)
                r = uploader_new(&options, &b->uploader);
        if (r >= 0)
                uploader_say_times(b->uploader, b->times);
        return r < 0 ? r : open_continuous(b);
}

/* Until then there is nothing worth a backup, and what is there might take the place of the good one. */
static void on_restored(void *arg) {
        backup *b = arg;
        const rq_err r = b->config != NULL ? open_uploader(b) : RQ_OK;
        if (r < 0) {
                (void) rq_log_error(r, "Cannot start backups");
                rq_service_fail(b->service, RQ_EXIT_FAILURE);
        }
        rq_service_status(b->service, b->config != NULL ? "waiting for the next backup" : "nothing to do");
}

static rq_err open_restore(backup *b) {
        const restore_config *c = b->restore_config;
        const rq_config *flags = rq_service_config(b->service);
        const object_keys keys = rq_config_bool(flags, "fk") ? OBJECT_KEYS_ON : OBJECT_KEYS_OFF;
        const auto_restore_options options = {
                .keys = rq_config_is_set(flags, "fk") ? keys : OBJECT_KEYS_UNKNOWN,
                .loop = rq_service_loop(b->service), .run_dir_fd = rq_service_run_dir_fd(b->service),
                .folder = rq_service_folder_path(b->service), .place = &c->target.place, .key = c->target.key,
                .key_file = c->target.encryption_key_file, .cluster = c->cluster, .timeout_us = c->timeout_us,
                .continue_on_failure = c->continue_on_failure, .on_decided = on_restored, .arg = b,
        };
        if (c->target.warning != NULL)
                rq_log_warning("%s", c->target.warning);
        const rq_err r = store_watch_new(options.loop, options.place, options.key, &b->restore_watch);
        return r < 0 ? r : auto_restore_new(&options, &b->restore);
}

static rq_err open_parts(backup *b) {
        const ipc_identity self = { .role = IPC_BACKUP, .incarnation = *rq_service_incarnation(b->service) };
        const ipc_handlers handlers = {
                .rules = rules, .rule_count = sizeof rules / sizeof rules[0],
                .on_up = on_up, .on_down = on_down, .arg = b,
        };
        const rq_config *config = rq_service_config(b->service);
        rq_err r = b->restore_config != NULL ? open_restore(b) : b->config != NULL ? open_uploader(b) : RQ_OK;
        if (r >= 0 && is_given(config, "otlp-endpoint"))
                r = metrics_push_new(config, &b->push);
        return r < 0 ? r : ipc_listen(rq_service_loop(b->service), rq_service_run_dir_fd(b->service),
                                      IPC_SOCKET_BACKUP, &self, &handlers, &b->listener);
}

/* The restore keeps its settings, but a corrected file ends the alarm. */
static void reload_restore_warning(backup *b) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        restore_config *read = NULL;
        const char *file = rq_config_string(rq_service_config(b->service), "auto-restore");
        if (b->restore_config == NULL || restore_config_read("-auto-restore", file, &read, &ignored) < 0)
                return;
        free(b->restore_config->target.warning);
        b->restore_config->target.warning = RQ_TAKE(read->target.warning, NULL);
        (void) restore_config_free(read);
}

/* A backup that is under way begins anew, with what the file says now. */
static void reload(void *arg) {
        backup *b = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        backup_config *read = NULL;
        reload_restore_warning(b);
        if (b->config == NULL)
                return;
        rq_err r = backup_config_read(rq_config_string(rq_service_config(b->service), "auto-backup"), &read, &problem);
        if (r < 0) {
                rq_log_event(LOG_ERR, RQ_MSG_RELOAD_FAILED, "Backups continue with the previous configuration: %.*s",
                             (int) problem.size, (const char *) problem.data);
                return;
        }
        const bool had_uploader = b->uploader != NULL;
        end_backups(b);
        (void) backup_config_free(b->config);
        b->config = read;
        r = set_scratch(b->service, b->config);
        if (r >= 0 && had_uploader)
                r = open_uploader(b);
        if (r < 0) {
                (void) rq_log_error(r, "Cannot continue");
                rq_service_fail(b->service, RQ_EXIT_FAILURE);
        }
}

/* For all its threads, which come later. Linux may share processors between sessions first (sched(7), "autogroup"):
 * then the niceness of this process counts for nothing beside the other services, and that of its session does. */
static void step_back(void) {
        (void) setpriority(PRIO_PROCESS, 0, NICENESS); /* as its unit, for rqd */
        if (getsid(0) != getpid())
                return;
        RQ_CLEANUP(rq_closep) int fd = open("/proc/self/autogroup", O_WRONLY | O_CLOEXEC);
        if (fd >= 0)
                (void) dprintf(fd, "%d", NICENESS);
}

static rq_err start(rq_service *service, void **ret_state) {
        const rq_config *config = rq_service_config(service);
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        if (!backup_is_configured(config)) {
                rq_log_event(LOG_ERR, RQ_MSG_BAD_CONFIG, "There is nothing to do: set -auto-backup, -auto-restore or "
                                                        "-otlp-endpoint");
                return RQ_ECONFIG;
        }
        backup *b = calloc(1, sizeof *b);
        if (b == NULL)
                return rq_log_error(RQ_ENOMEM, "Cannot start");
        b->service = service;
        b->times = backup_times_read(rq_service_folder_path(service));
        step_back();
        rq_err r = read_configs(config, &b->config, &b->restore_config, &problem);
        if (r >= 0 && b->config != NULL)
                r = set_scratch(service, b->config);
        if (r >= 0)
                r = open_parts(b);
        if (r < 0) {
                free_service(b);
                return rq_service_cannot_start(r, &problem);
        }
        *ret_state = b;
        rq_service_ready(service, b->restore != NULL ? "checking whether to restore a backup"
                                : b->config != NULL  ? "waiting for the next backup"
                                                     : "pushing metrics");
        return RQ_OK;
}

/* A stop gives up the running work: nothing of it stays, and the next start sees to it. */
const rq_service_def backup_service = {
        .name = "rq-backup", .folder = "backup", .start = start, .check = check, .reload = reload,
        .free = free_service,
};

#include "tasks/task.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/temporary.h"
#include "chain/chain_look.h"
#include "node/folder_maker.h"
#include "restore/leftovers.h"

enum { FIRST_PAUSE_US = 100 * 1000, LAST_PAUSE_US = 900 * 1000 };

void task_done(task *t) {
        if (t->directory[0] != '\0')
                folder_maker_remove(t->directory);
        inventory_done(&t->inventory);
        (void) object_store_free(t->source.store);
        (void) restore_config_free(t->config);
        (void) rq_config_free(t->node);
        rq_buf_done(&t->problem);
        json_decref(t->request);
        json_decref(t->response);
}

void task_put(task *t, const char *name, json_t *take_value) {
        (void) json_object_set_new(t->response, name, take_value);
}

void task_warn(task *t, const char *text) {
        if (text == NULL)
                return;
        if (json_object_get(t->response, "warnings") == NULL)
                task_put(t, "warnings", json_array());
        (void) json_array_append_new(json_object_get(t->response, "warnings"), json_string_nocheck(text));
}

static rq_err make_directory(task *t) {
        char prefix[PATH_MAX - 32];
        (void) snprintf(prefix, sizeof prefix, "%s/rqctl-backups-", rq_temporary_directory());
        leftovers_watch((const char *const[]) { prefix }, 1);
        (void) snprintf(t->directory, sizeof t->directory, "%s%ld-XXXXXX", prefix, (long) getpid());
        if (mkdtemp(t->directory) == NULL) {
                const rq_err r = rq_err_from_errno(errno);
                (void) rq_buf_printf(&t->problem, "cannot create %s: %s. Set TMPDIR to another directory",
                                     t->directory, rq_err_text(r));
                t->directory[0] = '\0';
                return r;
        }
        (void) snprintf(t->scratch, sizeof t->scratch, "%s/backup", t->directory);
        return RQ_OK;
}

/* A file for -auto-restore is no valid configuration of backups. */
static void read_switches(task *t, const char *file) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        backup_config *config = NULL;
        if (backup_config_read(file, &config, &ignored) < 0)
                return;
        t->is_continuous = config->continuous;
        t->verifies = config->verify;
        (void) backup_config_free(config);
}

rq_err task_open(task *t) {
        RQ_CLEANUP(rq_buf_done) rq_buf destination = {0};
        const char *file = task_text(t, "from") ?: t->node != NULL ? rq_config_string(t->node, "auto-backup") : "";
        if (file[0] == '\0')
                return rq_buf_printf(&t->problem, "automatic backups are not configured. Run rqctl init --backup "
                                                  "DESTINATION, and then rqctl start") ?: RQ_ECONFIG;
        rq_err r = make_directory(t);
        if (r >= 0)
                r = restore_config_read("the backup configuration", file, &t->config, &t->problem);
        if (r < 0)
                return r;
        const backup_target *target = &t->config->target;
        read_switches(t, file);
        t->source = (fetch_source) { .place = &target->place, .key = target->key,
                                     .key_file = target->encryption_key_file };
        task_warn(t, target->warning);
        if (object_place_text(&target->place, target->key, &destination) >= 0)
                task_put(t, "destination", json_stringn_nocheck((const char *) destination.data, destination.size));
        return object_store_open(&target->place, &t->source.store, &t->problem);
}

rq_err task_read_inventory(task *t) {
        inventory *v = &t->inventory;
        inventory_done(v);
        *v = (inventory) {0};
        const rq_err r = inventory_read(v, &t->source, &t->problem);
        if (r < 0 || v->list_error >= 0)
                return r;
        (void) rq_buf_printf(&t->problem, "%.*s", (int) v->list_problem.size, (const char *) v->list_problem.data);
        return v->list_error;
}

moment_target task_target(const task *t) {
        return (moment_target) {
                .kind = json_object_get(t->request, "time_us") != NULL ? MOMENT_TIME
                        : json_object_get(t->request, "index") != NULL ? MOMENT_INDEX
                                                                       : MOMENT_LATEST,
                .time_us = task_number(t, "time_us"), .index = task_number(t, "index"),
        };
}

/* The running cluster's ID, if the request is for its backups. Another configuration may be another cluster's. */
static const char *own_cluster(const task *t) {
        const char *own = task_text(t, "own_cluster"), *named = task_text(t, "cluster");
        if (own == NULL || (named != NULL && strncasecmp(own, named, strlen(named)) != 0))
                return NULL;
        for (size_t i = 0; i < t->inventory.cluster_count; i++)
                if (chain_id_is_of(t->inventory.clusters[i].id, own))
                        return own;
        return task_text(t, "from") == NULL && named == NULL ? own : NULL;
}

/* The last object of the cluster's continuous backup. All zero: there is none yet. */
static rq_err find_end(task *t, const char *cluster, chain_name *ret_last) {
        const chain_source chains = inventory_chains(&t->inventory);
        char chain[CHAIN_ID_BYTES * 2];
        chain_end end;
        (void) snprintf(chain, sizeof chain, "%s%s", cluster, t->inventory.key_part);
        const rq_err r = chain_look(&chains, chain, 0, &end, &t->problem);
        if (r >= 0)
                *ret_last = !end.has_base ? (chain_name) {0}
                            : end.has_log && end.last.last > end.base.last ? end.last : end.base;
        return r;
}

/* Whether the cluster has moved on to another key than the configuration's. Its archive then never catches up. */
static bool has_changed_key(const inventory *v, const char *cluster) {
        const chain_name *newest = NULL;
        for (const chain_name *base = v->bases; base < v->bases + v->base_count; base++)
                if (chain_id_is_of(base->chain, cluster) && (newest == NULL || base->last > newest->last))
                        newest = base;
        return newest != NULL && !inventory_can_decrypt(v, newest);
}

static rq_err await_archive(task *t, const char *cluster, bool *ret_is_current) {
        const moment_target target = task_target(t);
        const bool is_retired = task_text(t, "from") != NULL && has_changed_key(&t->inventory, cluster);
        const uint64_t reach = task_number(t, "reach"),
                       deadline_us = rq_clock_mono_us() + (is_retired ? 0 : task_number(t, "wait_us"));
        for (uint64_t pause_us = FIRST_PAUSE_US;; pause_us += pause_us < LAST_PAUSE_US ? FIRST_PAUSE_US : 0) {
                chain_name last;
                const rq_err r = find_end(t, cluster, &last);
                if (r < 0)
                        return r;
                *ret_is_current = last.last >= reach;
                const bool is_late = rq_clock_mono_us() >= deadline_us,
                           is_covered = moment_is_beyond(&target, last.last + 1, chain_time_us(last.time));
                /* A segment has the time of its first entry. Only the restore can tell if it covers a later one. */
                if (*ret_is_current || (last.last > 0 && (is_covered || (is_late && target.kind == MOMENT_TIME))))
                        return task_read_inventory(t);
                if (is_late) {
                        (void) rq_buf_printf(&t->problem, "the continuous backup in %s ends at entry %" PRIu64 ", and "
                                             "lacks the writes up to entry %" PRIu64 ". %s",
                                             json_string_value(json_object_get(t->response, "destination")),
                                             last.last, reach,
                                             is_retired ? "Those need another \"encryption_key_file\""
                                                        : "rqctl status shows why. To wait longer, pass --wait");
                        if (last.last > 0 && task_text(t, "database") != NULL)
                                (void) rq_buf_printf(&t->problem, "; to restore what it has, --to-index %" PRIu64,
                                                     last.last);
                        return RQ_ETIMEOUT;
                }
                (void) usleep((useconds_t) pause_us);
        }
}

const full_backup *task_unowned_backup(const task *t) {
        const full_backup *newest = task_text(t, "cluster") == NULL ? inventory_newest_full(&t->inventory) : NULL;
        return newest != NULL && newest->meta.owner[0] == '\0' ? newest : NULL;
}

rq_err task_choose(task *t, backup_choice *ret_choice, bool *ret_is_current) {
        RQ_CLEANUP(rq_buf_done) rq_buf warning = {0};
        *ret_is_current = false;
        rq_err r = task_read_inventory(t);
        const char *own = r >= 0 ? own_cluster(t) : NULL;
        if (own != NULL && t->is_continuous && task_number(t, "reach") != 0)
                r = await_archive(t, own, ret_is_current);
        const choice_request request = { .cluster = own ?: task_text(t, "cluster"), .target = task_target(t),
                                         .scratch = t->scratch };
        if (r >= 0)
                r = backup_choose(&t->inventory, &request, ret_choice, &warning, &t->problem);
        task_warn(t, (const char *) warning.data);
        return r;
}

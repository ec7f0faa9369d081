#include "upload/removal.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "full/stamped.h"
#include "location/inventory.h"
#include "log/log.h"
#include "objects/worker.h"
#include "time/log_order.h"

struct removal {
        const backup_config *config;
        worker *worker; /* NULL: all are kept */
        uint64_t removed;
        bool has_told;  /* about backups that it leaves alone */
        json_t *known;  /* the worker's cache (inventory.h) */
        uint64_t unread_count; /* the worker's: uploads whose metadata it could not read */
};

typedef struct removing {
        work work;
        removal *removal;
        char *good;
        stamped_rule rule;
        retention_time time;
        uint64_t removed, spared;
} removing;

/* Credentials without read access reveal no owner. Then only the uploads of this process count as this cluster's, in
 * the order in which it made them. */
static rq_err adopt(removal *self, full_backup *good) {
        (void) strcpy(good->meta.owner, "(this process)");
        good->meta.id = ++self->unread_count;
        return inventory_remember(self->known, good);
}

/* Reads the inventory, and finds the good backup in it. *ret_good: NULL if it is gone. */
static rq_err find_good(const removing *x, object_store *store, inventory *v, full_backup **ret_good, rq_buf *problem) {
        inventory_done(v);
        *v = (inventory) { .known = x->removal->known };
        *ret_good = NULL;
        const rq_err r = inventory_read_stamped(
                v, &(fetch_source) { .store = store, .key = x->removal->config->target.key }, problem);
        for (size_t i = 0; r >= 0 && i < v->full_count; i++)
                if (strcmp(v->fulls[i].key, x->good) == 0)
                        *ret_good = &v->fulls[i];
        return *ret_good != NULL ? inventory_confirm(v, *ret_good, problem) : r;
}

static uint64_t stamp_of(const inventory *v, const full_backup *f) {
        uint64_t stamp_us = 0;
        (void) stamped_is(v->source.key, f->key, &stamp_us);
        return stamp_us;
}

/* Each owner costs a request, so a guessed one is confirmed only where it affects the outcome. */
static rq_err remove_expired(removing *x, const inventory *v, const full_backup *good, rq_buf *problem) {
        const retention_time time = retention_time_by_store(x->time, &x->rule, object_modified_us(&good->meta));
        const char *own = good->meta.owner;
        RQ_CLEANUP(rq_freep) uint64_t *dates_us = calloc(v->full_count, sizeof *dates_us);
        size_t own_count = 0;
        uint64_t newer_count = 1;
        if (dates_us == NULL)
                return RQ_ENOMEM;
        for (const full_backup *f = v->fulls; f <= good; f++)
                if (strcmp(f->meta.owner, own) == 0)
                        dates_us[own_count++] = stamp_of(v, f);
        log_order_settle_dates(dates_us, own_count--, time.now_us);
        for (size_t i = (size_t) (good - v->fulls); i-- > 0;) {
                full_backup *f = &v->fulls[i];
                const bool seems_own = strcmp(f->meta.owner, own) == 0;
                const uint64_t date_us = seems_own ? dates_us[--own_count] : stamp_of(v, f);
                const bool has_expired = stamped_may_go(&x->rule, newer_count, date_us, time.cutoff_us);
                if (!has_expired && newer_count >= x->rule.keep_count)
                        continue;
                rq_err r = seems_own ? inventory_confirm(v, f, problem) : RQ_OK;
                const bool is_own = strcmp(f->meta.owner, own) == 0;
                /* The sample may have hidden a later backup with an earlier date. */
                const bool is_later = f->meta.timeline != good->meta.timeline ? f->meta.timeline > good->meta.timeline
                                                                              : f->meta.id > good->meta.id;
                if (r >= 0 && is_own && has_expired && !is_later) {
                        r = object_delete(v->source.store, f->key, problem);
                        x->removed += r >= 0;
                }
                if (r < 0)
                        return r;
                newer_count += is_own;
                x->spared += !is_own && has_expired;
        }
        return RQ_OK;
}

static rq_err run(work *w, object_store *store, rq_buf *problem) {
        removing *x = (removing *) w;
        RQ_CLEANUP(inventory_done) inventory v = {0};
        full_backup *good;
        rq_err r = find_good(x, store, &v, &good, problem);
        if (r >= 0 && good != NULL && good->meta.owner[0] == '\0') {
                r = adopt(x->removal, good);
                if (r >= 0) /* that has changed its place */
                        r = find_good(x, store, &v, &good, problem);
        }
        return r < 0 || good == NULL ? r : remove_expired(x, &v, good, problem);
}

/* One that says no isn't worth a failed backup. */
static void on_done(work *w) {
        removing *x = (removing *) w;
        x->removal->removed += x->removed;
        if (x->spared > 0 && !x->removal->has_told)
                rq_log_notice("Retention keeps expired backups whose cluster is different or unknown (%llu). Review "
                              "them with rqd restore --list, and delete them manually", (unsigned long long) x->spared);
        x->removal->has_told |= x->spared > 0;
        if (w->err < 0 && w->err != RQ_ECANCELED)
                rq_log_warning("Older backups could not be removed: %s",
                               w->problem.size > 0 ? (const char *) w->problem.data : rq_err_text(w->err));
        free(x->good);
        free(x);
}

void removal_begin(removal *r, const char *good, const steady_clock *clock) {
        removing *x = r->worker != NULL ? calloc(1, sizeof *x) : NULL;
        if (x == NULL) /* without memory, after the next backup */
                return;
        *x = (removing) { .work = { .run = run, .done = on_done }, .removal = r, .good = strdup(good),
                          .rule = { r->config->keep_count, r->config->keep_age_us } };
        x->time = retention_time_now(&x->rule, clock);
        if (x->good != NULL)
                worker_add(r->worker, &x->work);
        else
                free(x);
}

rq_err removal_new(rq_loop *loop, const backup_config *config, removal **ret_removal) {
        removal *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        r->config = config;
        if (config->timestamp && (config->keep_count > 0 || config->keep_age_us > 0)) {
                r->known = json_object();
                const rq_err e = r->known == NULL
                                         ? RQ_ENOMEM
                                         : worker_new(loop, &config->target.place, "rq-remove-old", &r->worker);
                if (e < 0) {
                        (void) removal_free(r);
                        return e;
                }
        }
        *ret_removal = r;
        return RQ_OK;
}

void removal_stop(removal *r) {
        if (r != NULL)
                worker_stop(r->worker);
}

removal *removal_free(removal *r) {
        if (r == NULL)
                return NULL;
        r->worker = worker_free(r->worker);
        json_decref(r->known);
        free(r);
        return NULL;
}

void removal_put_figures(const removal *r, json_t *to) {
        (void) json_object_set_new(to, "num_removed", json_integer((json_int_t) r->removed));
}

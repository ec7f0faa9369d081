#include "upload/removal.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "continuous/worker.h"
#include "log/log.h"
#include "upload/found_names.h"
#include "upload/stamped.h"

struct removal {
        const backup_config *config;
        worker *worker; /* NULL: all are kept */
        uint64_t removed;
        bool has_told;  /* about backups that it leaves alone */
        json_t *owners; /* the worker's cache: the cluster ID, or "", by object name */
};

typedef struct removing {
        work work;
        removal *removal;
        char *good;
        uint64_t removed, spared;
} removing;

/* *ret_owner is valid until the entry is removed from the cache. */
static rq_err read_owner(removal *self, object_store *store, const char *name, const char **ret_owner,
                         rq_buf *problem) {
        if (json_object_get(self->owners, name) == NULL) {
                object_meta meta = {0};
                const rq_err r = object_head(store, name, &meta, problem);
                if (r < 0 && r != RQ_EACCES && r != RQ_ENOENT)
                        return r;
                problem->size = 0;
                if (json_object_set_new(self->owners, name, json_string(meta.owner)) != 0)
                        return RQ_ENOMEM;
        }
        *ret_owner = json_string_value(json_object_get(self->owners, name));
        return RQ_OK;
}

/* Credentials without read access reveal no owner. Then only the uploads of this process count as this cluster's. */
static rq_err read_own(removing *x, object_store *store, const char **ret_owner, rq_buf *problem) {
        static const char this_process[] = "(this process)";
        const rq_err r = read_owner(x->removal, store, x->good, ret_owner, problem);
        if (r < 0 || (*ret_owner)[0] != '\0')
                return r;
        *ret_owner = this_process;
        return json_object_set_new(x->removal->owners, x->good, json_string(this_process)) == 0 ? RQ_OK : RQ_ENOMEM;
}

/* Each owner costs a request, so it is read only where it affects the outcome. */
static rq_err remove_expired(removing *x, object_store *store, const found_names *found, const char *own,
                             rq_buf *problem) {
        const backup_config *config = x->removal->config;
        const stamped_rule rule = { .keep_count = config->keep_count, .keep_age_us = config->keep_age_us };
        /* A clock that has jumped ahead makes nothing older. */
        const uint64_t now_us = stamped_true_us(rq_clock_wall_us(), found->modified_ms[found->count - 1]);
        uint64_t newer_count = 1;
        for (size_t i = found->count - 1; i-- > 0;) {
                const char *name = found->v[i], *owner = "";
                uint64_t made_us = 0;
                (void) stamped_is(found->key, name, &made_us);
                const bool has_expired = stamped_may_go(&rule, newer_count, now_us > made_us ? now_us - made_us : 0);
                if (!has_expired && newer_count >= rule.keep_count)
                        continue;
                rq_err r = read_owner(x->removal, store, name, &owner, problem);
                const bool is_own = strcmp(owner, own) == 0;
                newer_count += is_own;
                if (is_own && has_expired) {
                        r = object_delete(store, name, problem);
                        x->removed += r >= 0;
                        if (r >= 0)
                                (void) json_object_del(x->removal->owners, name);
                }
                if (r < 0)
                        return r;
                x->spared += !is_own && has_expired;
        }
        return RQ_OK;
}

static rq_err run(work *w, object_store *store, rq_buf *problem) {
        removing *x = (removing *) w;
        RQ_CLEANUP(found_names_done) found_names found = { .key = x->removal->config->target.key };
        const char *own = "";
        rq_err r = read_own(x, store, &own, problem);
        if (r >= 0)
                r = find_stamped(store, &found, problem);
        while (found.count > 0 && strcmp(found.v[found.count - 1], x->good) > 0)
                free(found.v[--found.count]);
        return r < 0 || found.count == 0 ? r : remove_expired(x, store, &found, own, problem);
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

void removal_begin(removal *r, const char *good) {
        removing *x = r->worker != NULL ? calloc(1, sizeof *x) : NULL;
        if (x == NULL) /* without memory, after the next backup */
                return;
        *x = (removing) { .work = { .run = run, .done = on_done }, .removal = r, .good = strdup(good) };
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
                r->owners = json_object();
                const rq_err e = r->owners == NULL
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
        json_decref(r->owners);
        free(r);
        return NULL;
}

void removal_put_figures(const removal *r, json_t *to) {
        (void) json_object_set_new(to, "num_removed", json_integer((json_int_t) r->removed));
}

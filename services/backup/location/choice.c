#include "location/choice.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "chain/chain_look.h"
#include "location/chain_contents.h"
#include "time/restore_time.h"

#define DAY_US (UINT64_C(24) * 3600 * 1000000)

enum { EMPTY_BYTES_MAX = DATABASES_MAX * 6 * 1024 }; /* an uncompressed archive of empty databases */
enum { NAMED_MAX = 3, ROUNDING_US = 999000 };

typedef struct choosing {
        const inventory *v;
        const choice_request *request;
        const stored_cluster *only; /* the requested one, or NULL */
        bool *is_skipped;           /* by position in v->clusters: it is empty */
        size_t skipped_count;
        rq_buf *problem;
} choosing;

static const char *remedy(const choosing *x) {
        return x->request->is_automatic
                       ? "List the clusters with rqd restore --list, and choose one with \"cluster\" in the "
                         "-auto-restore file"
                       : "List the clusters with rqd restore --list, and choose one with --cluster ID";
}

/* Appends the partial backups that may have the wanted data, and returns whether there are any. */
static bool describe_partials(const choosing *x, rq_buf *text) {
        size_t named = 0;
        if (x->request->target.kind != MOMENT_LATEST)
                return false;
        for (size_t i = x->v->cluster_count; i-- > 0 && named < NAMED_MAX;) {
                const stored_cluster *c = &x->v->clusters[i];
                const full_backup *partial = x->only == NULL || x->only == c ? inventory_partial_of(x->v, c) : NULL;
                if (partial == NULL)
                        continue;
                partial_backup_describe(partial, text);
                named++;
        }
        return named > 0;
}

/* --- the newest candidate --------------------------------------------------------------------- */

static bool is_candidate(const choosing *x, const stored_cluster *only, const char *chain_or_id) {
        const stored_cluster *c = inventory_cluster_of(x->v, chain_or_id);
        return only != NULL ? c == only : !x->is_skipped[c - x->v->clusters];
}

static const chain_name *newest_base(const choosing *x, const stored_cluster *only) {
        for (size_t i = x->v->base_count; i-- > 0;) {
                const chain_name *base = &x->v->bases[i];
                if (inventory_can_decrypt(x->v, base) && is_candidate(x, only, base->chain) &&
                    !moment_is_beyond(&x->request->target, base->last, chain_time_us(base->time)))
                        return base;
        }
        return NULL;
}

static const full_backup *newest_full(const choosing *x) {
        if (x->only == NULL && x->skipped_count == 0)
                return inventory_newest_full(x->v);
        for (size_t i = x->v->full_count; i-- > 0;)
                if (x->v->fulls[i].kind != FULL_PARTIAL &&
                    is_candidate(x, x->only, full_backup_cluster(&x->v->fulls[i].meta)))
                        return &x->v->fulls[i];
        return NULL;
}

/* The last segment, or the base copy if no segment follows it. */
static rq_err find_end(const choosing *x, const chain_name *base, chain_name *ret_last) {
        chain_end end;
        const chain_source chains = inventory_chains(x->v);
        const rq_err r = chain_look(&chains, base->chain, 0, &end, x->problem);
        if (r >= 0)
                *ret_last = end.has_log && end.last.last > base->last ? end.last : *base;
        return r;
}

/* Log indexes of different clusters can't be compared. A backup without an owner counts as another cluster's if it is
 * more than a day newer than the last segment, or if it is older and yet has a higher index. */
static bool is_later(const full_backup *full, const chain_name *last) {
        const object_meta *meta = &full->meta;
        const uint64_t last_us = chain_date_us(last);
        const uint64_t full_us = full->kind == FULL_KEPT ? full->made_us : object_modified_us(meta);
        const bool is_newer = last_us <= full_us + ROUNDING_US;
        if (meta->owner[0] == '\0')
                return (meta->has_id && meta->id > last->last && is_newer) || last_us + DAY_US < full_us;
        if (!chain_id_is_of(last->chain, meta->owner))
                return is_newer;
        /* After a rollback of the data directory, the log may end with entries that the cluster no longer has. */
        return meta->id > last->last || (meta->timeline != 0 && last_us + DAY_US < full_us);
}

static rq_err choose_newest(const choosing *x, backup_choice *ret_choice) {
        backup_choice c = {
                .full = x->request->target.kind == MOMENT_LATEST ? newest_full(x) : NULL,
                .base = x->request->is_automatic ? NULL : newest_base(x, x->only),
        };
        chain_name last;
        const rq_err r = c.full != NULL && c.base != NULL ? find_end(x, c.base, &last) : RQ_OK;
        if (r < 0)
                return r;
        c.uses_full = c.full != NULL && (c.base == NULL || is_later(c.full, &last));
        if (c.uses_full)
                c.cluster = inventory_cluster_of(x->v, full_backup_cluster(&c.full->meta));
        else if (c.base != NULL)
                c.cluster = inventory_cluster_of(x->v, c.base->chain);
        *ret_choice = c;
        return RQ_OK;
}

/* --- empty clusters --------------------------------------------------------------------------- */

static bool is_full_empty(const choosing *x, const full_backup *full) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        fetch_source source = x->v->source;
        fetched f;
        source.key = full->key;
        source.came = NULL;
        if (full->meta.owner[0] == '\0' || full->meta.size > EMPTY_BYTES_MAX ||
            fetch_database(&source, x->request->scratch, NULL, &f, &ignored) < 0)
                return false;
        (void) unlink(x->request->scratch);
        return fetched_is_empty(&f);
}

/* An unreadable backup doesn't count as empty: its restore reports the error. */
static bool is_empty(const choosing *x, const backup_choice *c) {
        const chain_source chains = inventory_chains(x->v);
        const chain_name *base = newest_base(x, c->cluster);
        return (!c->uses_full || is_full_empty(x, c->full)) &&
               (base == NULL || chain_is_empty(&chains, base, &x->request->target));
}

/* All candidates are empty. That is a valid result only if no partial backup or earlier cluster has data. */
static rq_err check_none_hidden(const choosing *x, const stored_cluster *empty) {
        if (describe_partials(x, x->problem)) {
                (void) rq_buf_printf(x->problem, ". The usable backup of cluster %s has no data. %s", empty->id,
                                     remedy(x));
                return RQ_ENOENT;
        }
        for (size_t i = (size_t) (empty - x->v->clusters); i-- > 0;) {
                if (x->is_skipped[i])
                        continue;
                (void) rq_buf_printf(x->problem, "cluster %s has no data, and the earlier cluster %s has no %s. %s",
                                     empty->id, x->v->clusters[i].id,
                                     x->request->is_automatic
                                             ? "full backup: its continuous backup needs rqd restore"
                                             : "backup of that point in time with this encryption key", remedy(x));
                return RQ_ENOENT;
        }
        return RQ_OK;
}

static rq_err skip_empty(choosing *x, backup_choice *c) {
        const backup_choice newest = *c;
        rq_err r = RQ_OK;
        while (r >= 0 && c->cluster != NULL && is_empty(x, c)) {
                x->is_skipped[c->cluster - x->v->clusters] = true;
                x->skipped_count++;
                r = choose_newest(x, c);
        }
        if (r < 0 || c->cluster != NULL)
                return r;
        *c = newest;
        return check_none_hidden(x, newest.cluster);
}

/* The newest backup of the other kind may be another cluster's. A full backup without an owner may be any cluster's. */
static void keep_to_cluster(choosing x, backup_choice *c) {
        x.only = c->cluster;
        if (c->base != NULL)
                c->base = newest_base(&x, c->cluster);
        if (c->full != NULL && c->full->meta.owner[0] != '\0' &&
            !is_candidate(&x, c->cluster, full_backup_cluster(&c->full->meta)))
                c->full = newest_full(&x);
}

/* --- messages --------------------------------------------------------------------------------- */

/* Whether the operator may have meant another cluster. One that began after the target is no alternative. */
static bool has_alternative(const choosing *x, const stored_cluster *chosen) {
        const inventory *v = x->v;
        const moment_target *target = &x->request->target;
        if (v->cluster_count == 1)
                return false;
        if (target->kind == MOMENT_LATEST || chosen != &v->clusters[0])
                return true;
        if (target->kind == MOMENT_TIME)
                return v->clusters[1].first_us <= target->time_us;
        for (size_t i = 0; i < v->base_count; i++)
                if (!chain_id_is_of(v->bases[i].chain, chosen->id) && v->bases[i].last <= target->index)
                        return true;
        return false;
}

static void warn_of_others(const choosing *x, const stored_cluster *chosen, rq_buf *warning) {
        char when[UTC_TEXT_BYTES];
        size_t named = 0;
        (void) rq_buf_printf(warning, "this location has backups of %zu clusters. Using cluster %s (since %s), not ",
                             x->v->cluster_count, chosen->id, utc_text(chosen->first_us, when));
        for (size_t i = x->v->cluster_count; i-- > 0 && named < NAMED_MAX;) {
                const stored_cluster *c = &x->v->clusters[i];
                if (c != chosen)
                        (void) rq_buf_printf(warning, "%scluster %s (since %s%s)", named++ > 0 ? " or " : "", c->id,
                                             utc_text(c->first_us, when),
                                             x->is_skipped[i] && !inventory_partial_of(x->v, c) ? ", empty" : "");
        }
        (void) rq_buf_printf(warning, "%s. %s", named + 1 < x->v->cluster_count ? " or earlier ones" : "", remedy(x));
}

static rq_err warn_of_log(const choosing *x, const backup_choice *c, rq_buf *warning) {
        const chain_name *base = newest_base(x, c->cluster);
        char when[UTC_TEXT_BYTES];
        chain_name last;
        const rq_err r = base != NULL ? find_end(x, base, &last) : RQ_OK;
        if (r >= 0 && base != NULL && last.last > c->full->meta.id)
                (void) rq_buf_printf(warning, "%s-auto-restore loads only full backups, but the continuous backup is "
                                              "newer (%s). To get its later writes, use rqd restore",
                                     warning->size > 0 ? ". " : "", utc_text(chain_time_us(last.time), when));
        return r;
}

static rq_err tell_none(const choosing *x) {
        const bool has_partial = describe_partials(x, x->problem);
        if (!has_partial && x->only != NULL)
                (void) rq_buf_printf(x->problem, "cluster %s has no full backup", x->only->id);
        else if (!has_partial && x->v->no_full.size > 0)
                (void) rq_buf_printf(x->problem, "%s", (const char *) x->v->no_full.data);
        if (x->v->base_count > 0)
                (void) rq_buf_printf(x->problem, ". The continuous backup needs %s",
                                     x->request->is_automatic ? "rqd restore"
                                                              : "another setting of \"encryption_key_file\"");
        if (x->only == NULL && x->v->cluster_count > 0)
                (void) rq_buf_printf(x->problem, ". See rqd restore --list");
        else if (x->v->cluster_count == 0)
                (void) rq_buf_printf(x->problem, ". Check the location in \"sub\" of the backup configuration");
        return RQ_ENOENT;
}

rq_err backup_choose(const inventory *v, const choice_request *request, backup_choice *ret_choice, rq_buf *warning,
                     rq_buf *problem) {
        RQ_CLEANUP(rq_freep) bool *is_skipped = calloc(v->cluster_count + 1, sizeof *is_skipped);
        choosing x = { .v = v, .request = request, .is_skipped = is_skipped, .problem = problem };
        backup_choice c;
        if (is_skipped == NULL)
                return RQ_ENOMEM;
        rq_err r = request->cluster != NULL ? inventory_find(v, request->cluster, &x.only, problem) : RQ_OK;
        if (r >= 0)
                r = choose_newest(&x, &c);
        if (r >= 0 && c.cluster != NULL && x.only == NULL && v->cluster_count > 1)
                r = skip_empty(&x, &c);
        if (r < 0)
                return r;
        if (c.cluster == NULL && request->target.kind == MOMENT_LATEST)
                return tell_none(&x);
        if (c.cluster != NULL)
                keep_to_cluster(x, &c);
        /* A cluster named in a file may be left over from an earlier restore, so it doesn't silence the warning. */
        if (c.cluster != NULL && (x.only == NULL || request->is_automatic) && has_alternative(&x, c.cluster))
                warn_of_others(&x, c.cluster, warning);
        (void) describe_partials(&x, warning);
        if (request->is_automatic && c.uses_full)
                r = warn_of_log(&x, &c, warning);
        if (x.only != NULL)
                c.cluster = x.only;
        if (r >= 0)
                *ret_choice = c;
        return r;
}

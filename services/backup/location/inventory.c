#include "location/inventory.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "restore/archive_file.h"
#include "restore/restore_time.h"
#include "upload/kept.h"
#include "upload/stamped.h"

enum { SECOND_US = 1000000, SAMPLES_MAX = 200 };

void inventory_done(inventory *v) {
        for (size_t i = 0; i < v->full_count; i++)
                free(v->fulls[i].key);
        free(v->fulls);
        free(v->bases);
        free(v->clusters);
        rq_buf_done(&v->no_full);
        rq_buf_done(&v->list_problem);
}

static rq_err pass_on(rq_err error, const rq_buf *why, rq_buf *problem) {
        if (why->size > 0)
                (void) rq_buf_printf(problem, "%s", (const char *) why->data);
        return error;
}

/* Credentials may allow reading one object only. */
static rq_err list(inventory *v, const rq_buf *prefix, object_found_fn *on_object) {
        if (v->list_error >= 0)
                v->list_error = object_list(v->source.store, (const char *) prefix->data, on_object, v,
                                            &v->list_problem);
        return v->list_error == RQ_ENOMEM || v->list_error == RQ_ECANCELED ? v->list_error : RQ_OK;
}

/* --- full backups ----------------------------------------------------------------------------- */

uint64_t full_backup_time_us(const char *key, const char *name, const object_meta *meta) {
        uint64_t stamp_us;
        if (stamped_is(key, name, &stamp_us) || kept_is(key, name, &stamp_us) || kept_is_partial(key, name, &stamp_us))
                return stamped_true_us(stamp_us, meta->modified_ms);
        return meta->modified_ms > 0 ? (uint64_t) meta->modified_ms * 1000 : 0;
}

static rq_err add_full(inventory *v, const char *key, full_kind kind, const object_meta *meta) {
        full_backup *fulls = reallocarray(v->fulls, v->full_count + 1, sizeof *fulls);
        if (fulls == NULL)
                return RQ_ENOMEM;
        v->fulls = fulls;
        char *copy = strdup(key);
        if (copy == NULL)
                return RQ_ENOMEM;
        fulls[v->full_count++] = (full_backup) { copy, kind, full_backup_time_us(v->source.key, key, meta), *meta };
        return RQ_OK;
}

static rq_err on_full(void *arg, const char *key, const object_meta *meta) {
        inventory *v = arg;
        uint64_t stamp_us;
        if (stamped_is(v->source.key, key, &stamp_us))
                return add_full(v, key, FULL_STAMPED, meta);
        if (kept_is_partial(v->source.key, key, &stamp_us))
                return add_full(v, key, FULL_PARTIAL, meta);
        return kept_is(v->source.key, key, &stamp_us) ? add_full(v, key, FULL_KEPT, meta) : RQ_OK;
}

/* Credentials may allow reading the configured name only. */
static rq_err read_partial(inventory *v, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0}, why = {0};
        object_meta meta;
        rq_err r = rq_buf_printf(&key, "%s" PARTIAL_BACKUP_SUFFIX, v->source.key);
        if (r >= 0)
                r = object_head(v->source.store, (const char *) key.data, &meta, &why);
        if (r >= 0)
                return add_full(v, (const char *) key.data, FULL_PARTIAL, &meta);
        return r == RQ_ENOENT || r == RQ_EACCES ? RQ_OK : pass_on(r, &why, problem);
}

/* A stamp is the rounded-down start of an upload, but the other kinds are dated by its end. */
static uint64_t rank_of(const full_backup *f) { return f->made_us + (f->kind == FULL_STAMPED ? SECOND_US : 0); }

static int by_rank(const void *left, const void *right) {
        const full_backup *a = left, *b = right;
        if (rank_of(a) != rank_of(b))
                return rank_of(a) < rank_of(b) ? -1 : 1;
        return a->kind != b->kind ? (int) a->kind - (int) b->kind : strcmp(a->key, b->key);
}

rq_err inventory_read_names(inventory *v, const fetch_source *source, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
        object_meta meta;
        v->source = *source;
        rq_err r = object_head(source->store, source->key, &meta, &v->no_full);
        if (r < 0 && r != RQ_ENOENT)
                return pass_on(r, &v->no_full, problem);
        r = r >= 0 ? add_full(v, source->key, FULL_OVERWRITTEN, &meta) : RQ_OK;
        if (r >= 0)
                r = read_partial(v, problem);
        if (r >= 0)
                r = stamped_prefix(source->key, &prefix);
        if (r >= 0)
                r = list(v, &prefix, on_full);
        if (v->full_count > 0)
                qsort(v->fulls, v->full_count, sizeof *v->fulls, by_rank);
        return r;
}

const full_backup *inventory_newest_full(const inventory *v) {
        for (size_t i = v->full_count; i-- > 0;)
                if (v->fulls[i].kind != FULL_KEPT && v->fulls[i].kind != FULL_PARTIAL)
                        return &v->fulls[i];
        return NULL;
}

const full_backup *inventory_partial_of(const inventory *v, const stored_cluster *cluster) {
        uint64_t complete_s = 0; /* names hold whole seconds */
        for (size_t i = v->full_count; i-- > 0;) {
                const full_backup *f = &v->fulls[i];
                if (!chain_id_is_of(full_backup_cluster(&f->meta), cluster->id))
                        continue;
                if (f->kind == FULL_PARTIAL)
                        return f->made_us / SECOND_US >= complete_s ? f : NULL;
                if (complete_s == 0)
                        complete_s = f->made_us / SECOND_US;
        }
        return NULL;
}

void partial_backup_describe(const full_backup *partial, rq_buf *text) {
        char when[UTC_TEXT_BYTES];
        (void) rq_buf_printf(text, "%s newest full backup of cluster %s (%s) lacks a damaged database, and is never "
                                   "chosen automatically. To get its other databases, run rqd restore with --object %s "
                                   "--all --to FILE", text->size > 0 ? ". The" : "the",
                             full_backup_cluster(&partial->meta), utc_text(partial->made_us, when), partial->key);
}

/* A backup that is unreadable, or that retention has just deleted, must not prevent the restore of another one. */
static rq_err read_owner(const inventory *v, full_backup *f, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
        const rq_err r = f->meta.has_id ? RQ_OK : object_head(v->source.store, f->key, &f->meta, &why);
        return r >= 0 || r == RQ_ENOENT || r == RQ_EACCES ? RQ_OK : pass_on(r, &why, problem);
}

/* Each owner costs a request, and a location without retention can have 100,000 backups. So a long list is sampled:
 * the timestamped backups between two samples of one cluster count as that cluster's. */
static rq_err read_owners(inventory *v, rq_buf *problem) {
        const size_t stride = v->full_count / SAMPLES_MAX + 1;
        rq_err r = v->full_count > 0 ? read_owner(v, &v->fulls[0], problem) : RQ_OK;
        for (size_t from = 0; r >= 0 && from + 1 < v->full_count; from += stride) {
                const size_t to = from + stride < v->full_count ? from + stride : v->full_count - 1;
                const char *owner = v->fulls[from].meta.owner;
                r = read_owner(v, &v->fulls[to], problem);
                for (size_t i = from + 1; r >= 0 && i < to; i++) {
                        if (v->fulls[i].kind == FULL_STAMPED && strcmp(owner, v->fulls[to].meta.owner) == 0)
                                memcpy(v->fulls[i].meta.owner, owner, OBJECT_OWNER_BYTES);
                        else
                                r = read_owner(v, &v->fulls[i], problem);
                }
        }
        return r;
}

/* --- continuous backups ----------------------------------------------------------------------- */

static rq_err on_base(void *arg, const char *key, const object_meta *meta) {
        inventory *v = arg;
        chain_name name;
        (void) meta;
        if (!chain_parse_base(key, &name))
                return RQ_OK;
        chain_name *bases = reallocarray(v->bases, v->base_count + 1, sizeof *bases);
        if (bases == NULL)
                return RQ_ENOMEM;
        v->bases = bases;
        bases[v->base_count++] = name;
        return RQ_OK;
}

static rq_err read_bases(inventory *v, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
        rq_err r = chain_base_prefix(v->source.key, &prefix);
        if (r >= 0)
                r = list(v, &prefix, on_base);
        return r < 0 ? r : chain_id_key_part_of_file(v->source.key_file, v->key_part, problem);
}

/* --- clusters --------------------------------------------------------------------------------- */

static stored_cluster *find_cluster(const inventory *v, const char *chain_or_id) {
        for (size_t i = v->cluster_count; i-- > 0;)
                if (chain_id_is_of(chain_or_id, v->clusters[i].id))
                        return &v->clusters[i];
        return NULL;
}

const stored_cluster *inventory_cluster_of(const inventory *v, const char *chain_or_id) {
        const stored_cluster *c = find_cluster(v, chain_or_id);
        rq_assert(c != NULL);
        return c;
}

static void add_cluster(inventory *v, const char *chain_or_id, uint64_t made_us) {
        stored_cluster *c = find_cluster(v, chain_or_id);
        if (c == NULL) {
                c = &v->clusters[v->cluster_count++];
                (void) snprintf(c->id, sizeof c->id, "%.*s", RQ_UUID_TEXT_BYTES - 1, chain_or_id);
                c->first_us = made_us;
        } else if (made_us < c->first_us) {
                c->first_us = made_us;
        }
}

static int by_first_backup(const void *left, const void *right) {
        const stored_cluster *a = left, *b = right;
        return (a->first_us > b->first_us) - (a->first_us < b->first_us);
}

rq_err inventory_read(inventory *v, const fetch_source *source, rq_buf *problem) {
        rq_err r = inventory_read_names(v, source, problem);
        if (r >= 0)
                r = read_owners(v, problem);
        if (r >= 0)
                r = read_bases(v, problem);
        if (r < 0)
                return r;
        v->clusters = calloc(v->full_count + v->base_count + 1, sizeof *v->clusters);
        if (v->clusters == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < v->full_count; i++)
                add_cluster(v, full_backup_cluster(&v->fulls[i].meta), v->fulls[i].made_us);
        for (size_t i = 0; i < v->base_count; i++)
                add_cluster(v, v->bases[i].chain, chain_time_us(v->bases[i].time));
        qsort(v->clusters, v->cluster_count, sizeof *v->clusters, by_first_backup);
        return RQ_OK;
}

rq_err inventory_find(const inventory *v, const char *prefix, const stored_cluster **ret_cluster, rq_buf *problem) {
        const stored_cluster *found = NULL;
        for (size_t i = 0; i < v->cluster_count; i++) {
                if (strncasecmp(v->clusters[i].id, prefix, strlen(prefix)) != 0)
                        continue;
                if (found != NULL) {
                        (void) rq_buf_printf(problem, "the cluster ID \"%s\" is ambiguous: it matches %s and %s",
                                             prefix, found->id, v->clusters[i].id);
                        return RQ_ECONFIG;
                }
                found = &v->clusters[i];
        }
        if (found == NULL) {
                (void) object_place_text(v->source.place, v->source.key, problem);
                (void) rq_buf_printf(problem, " has no backup of cluster \"%s\": see rqd restore --list", prefix);
                return RQ_ENOENT;
        }
        *ret_cluster = found;
        return RQ_OK;
}

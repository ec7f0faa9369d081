#include "location/inventory.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "full/archive_file.h"
#include "full/kept.h"
#include "full/stamped.h"
#include "time/log_order.h"
#include "time/restore_time.h"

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

/* Credentials may allow reading one object only, so a failed listing is no error yet. */
static rq_err fatal_list_error(const inventory *v) {
        return v->list_error == RQ_ENOMEM || v->list_error == RQ_ECANCELED ? v->list_error : RQ_OK;
}

/* --- full backups ----------------------------------------------------------------------------- */

uint64_t full_backup_time_us(const char *key, const char *name, const object_meta *meta) {
        uint64_t stamp_us;
        if (stamped_is(key, name, &stamp_us) || kept_is(key, name, &stamp_us) || kept_is_partial(key, name, &stamp_us))
                return stamped_true_us(stamp_us, meta->modified_ms);
        return object_modified_us(meta);
}

static rq_err add_full(inventory *v, const char *key, full_kind kind, const object_meta *meta) {
        full_backup *fulls = reallocarray(v->fulls, v->full_count + 1, sizeof *fulls);
        if (fulls == NULL)
                return RQ_ENOMEM;
        v->fulls = fulls;
        char *copy = strdup(key);
        if (copy == NULL)
                return RQ_ENOMEM;
        fulls[v->full_count++] = (full_backup) { copy, kind, full_backup_time_us(v->source.key, key, meta), *meta,
                                                 false };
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

static rq_err list_fulls(inventory *v) {
        for (size_t i = 0; v->list_error >= 0 && i < STAMPED_PREFIX_COUNT; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
                v->list_error = stamped_prefix(v->source.key, i, &prefix);
                if (v->list_error >= 0)
                        v->list_error = object_list(v->source.store, (const char *) prefix.data, on_full, v,
                                                    &v->list_problem);
        }
        if (v->full_count > 0)
                qsort(v->fulls, v->full_count, sizeof *v->fulls, by_rank);
        return fatal_list_error(v);
}

rq_err inventory_read_names(inventory *v, const fetch_source *source, rq_buf *problem) {
        object_meta meta;
        v->source = *source;
        rq_err r = object_head(source->store, source->key, &meta, &v->no_full);
        if (r < 0 && r != RQ_ENOENT)
                return pass_on(r, &v->no_full, problem);
        r = r >= 0 ? add_full(v, source->key, FULL_OVERWRITTEN, &meta) : RQ_OK;
        if (r >= 0)
                r = read_partial(v, problem);
        return r < 0 ? r : list_fulls(v);
}

rq_err inventory_check_listed(const fetch_source *source, const char *name, rq_buf *problem) {
        RQ_CLEANUP(inventory_done) inventory v = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
        if (strcmp(name, source->key) == 0) /* a restore asks for the configured name itself */
                return RQ_OK;
        const rq_err r = inventory_read_names(&v, source, &why);
        for (size_t i = 0; r >= 0 && i < v.full_count; i++)
                if (strcmp(v.fulls[i].key, name) == 0)
                        return RQ_OK;
        (void) rq_buf_printf(problem, "a restore would not find it, because %s: ",
                             r < 0 || v.list_error < 0 ? "the location cannot be listed"
                                                       : "the store does not list it. Use a plain \"path\" or "
                                                         "\"name\", such as backups/db.sqlite.gz");
        if (r < 0)
                return pass_on(r, &why, problem);
        if (v.list_error < 0)
                return pass_on(v.list_error, &v.list_problem, problem);
        (void) object_place_text(source->place, name, problem);
        return RQ_ENOENT;
}

const full_backup *inventory_newest_full(const inventory *v) {
        for (size_t i = v->full_count; i-- > 0;)
                if (v->fulls[i].kind != FULL_KEPT && v->fulls[i].kind != FULL_PARTIAL)
                        return &v->fulls[i];
        return NULL;
}

const full_backup *inventory_partial_of(const inventory *v, const stored_cluster *cluster) {
        const full_backup *complete = NULL;
        for (size_t i = v->full_count; i-- > 0;) {
                const full_backup *f = &v->fulls[i];
                if (!chain_id_is_of(full_backup_cluster(&f->meta), cluster->id))
                        continue;
                if (f->kind != FULL_PARTIAL) {
                        complete = complete != NULL ? complete : f;
                        continue;
                }
                /* Names hold whole seconds, so the order doesn't decide within one. */
                return complete == NULL || (f->meta.id >= complete->meta.id &&
                                            f->made_us / SECOND_US == complete->made_us / SECOND_US) ? f : NULL;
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

/* With the size and date, a replaced object is not taken for the one that was read. */
rq_err inventory_remember(json_t *known, const full_backup *f) {
        const object_meta *m = &f->meta;
        return json_object_set_new(known, f->key, json_pack("[I,I,s,I,I]", (json_int_t) m->size,
                                                            (json_int_t) (m->modified_ms / 1000), m->owner,
                                                            (json_int_t) m->timeline, (json_int_t) m->id)) == 0
                       ? RQ_OK : RQ_ENOMEM;
}

static bool recall(const json_t *known, full_backup *f) {
        json_int_t size, modified_s, timeline, id;
        const char *owner;
        json_t *entry = json_object_get(known, f->key);
        if (entry == NULL || json_unpack(entry, "[I,I,s,I,I]", &size, &modified_s, &owner, &timeline, &id) != 0 ||
            (uint64_t) size != f->meta.size || modified_s != f->meta.modified_ms / 1000)
                return false;
        (void) snprintf(f->meta.owner, sizeof f->meta.owner, "%s", owner);
        f->meta.timeline = (uint32_t) timeline;
        f->meta.id = (uint64_t) id;
        return true;
}

/* A backup that is unreadable, or that retention has just deleted, must not prevent the restore of another one. */
static rq_err read_owner(const inventory *v, full_backup *f, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
        if (f->meta.has_id || recall(v->known, f))
                return RQ_OK;
        const rq_err r = object_head(v->source.store, f->key, &f->meta, &why);
        if (r < 0 && r != RQ_ENOENT && r != RQ_EACCES)
                return pass_on(r, &why, problem);
        return v->known != NULL ? inventory_remember(v->known, f) : RQ_OK;
}

rq_err inventory_confirm(const inventory *v, full_backup *f, rq_buf *problem) {
        if (!RQ_TAKE(f->is_guessed, false))
                return RQ_OK;
        f->meta.owner[0] = '\0';
        return read_owner(v, f, problem);
}

static bool are_in_order(const object_meta *a, const object_meta *b) {
        return strcmp(a->owner, b->owner) == 0 &&
               (a->owner[0] == '\0' || (a->timeline == b->timeline && a->id <= b->id));
}

/* The ids of backups without an owner may be those of different clusters. */
static backup_place place_of(const void *item) {
        const object_meta *meta = &((const full_backup *) item)->meta;
        return meta->owner[0] != '\0' ? (backup_place) { meta->owner, meta->timeline, meta->id }
                                      : (backup_place) { .cluster = UNKNOWN_CLUSTER };
}

/* Each backup's metadata costs a request, and a location without retention can have 100,000 backups. So a long list is
 * sampled: the timestamped backups between two samples of one cluster that are in log order count as that cluster's,
 * and keep their order. */
static rq_err order_fulls(inventory *v, rq_buf *problem) {
        const size_t stride = v->full_count / SAMPLES_MAX + 1;
        rq_err r = v->full_count > 0 ? read_owner(v, &v->fulls[0], problem) : RQ_OK;
        for (size_t from = 0; r >= 0 && from + 1 < v->full_count; from += stride) {
                const size_t to = from + stride < v->full_count ? from + stride : v->full_count - 1;
                const object_meta *sample = &v->fulls[from].meta;
                r = read_owner(v, &v->fulls[to], problem);
                for (full_backup *f = &v->fulls[from + 1]; r >= 0 && f < &v->fulls[to]; f++) {
                        if (f->kind != FULL_STAMPED || !are_in_order(sample, &v->fulls[to].meta)) {
                                r = read_owner(v, f, problem);
                                continue;
                        }
                        memcpy(f->meta.owner, sample->owner, OBJECT_OWNER_BYTES);
                        f->meta.timeline = sample->timeline;
                        f->meta.id = sample->id;
                        f->is_guessed = true;
                }
        }
        return r < 0 ? r : log_order_sort(v->fulls, v->full_count, sizeof *v->fulls, place_of);
}

/* Keeps the cache from growing with backups that others have deleted. */
static rq_err prune_known(const inventory *v) {
        json_auto_t *listed = json_object();
        for (size_t i = 0; listed != NULL && i < v->full_count; i++) {
                json_t *entry = json_object_get(v->known, v->fulls[i].key);
                if (entry != NULL && json_object_set(listed, v->fulls[i].key, entry) != 0)
                        return RQ_ENOMEM;
        }
        return listed != NULL && json_object_clear(v->known) == 0 && json_object_update(v->known, listed) == 0
                       ? RQ_OK : RQ_ENOMEM;
}

rq_err inventory_read_stamped(inventory *v, const fetch_source *source, rq_buf *problem) {
        size_t count = 0;
        v->source = *source;
        (void) list_fulls(v);
        if (v->list_error < 0)
                return pass_on(v->list_error, &v->list_problem, problem);
        for (size_t i = 0; i < v->full_count; i++)
                if (v->fulls[i].kind == FULL_STAMPED)
                        v->fulls[count++] = v->fulls[i];
                else
                        free(v->fulls[i].key);
        v->full_count = count;
        const rq_err r = v->known != NULL ? prune_known(v) : RQ_OK;
        return r < 0 ? r : order_fulls(v, problem);
}

/* --- continuous backups ----------------------------------------------------------------------- */

static rq_err read_bases(inventory *v, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        const chain_source chains = inventory_chains(v);
        if (v->list_error >= 0)
                v->list_error = chain_list_bases(&chains, &names, &v->list_problem);
        if (v->list_error >= 0 && names.size > 0) {
                v->bases = malloc(names.size);
                if (v->bases == NULL)
                        return RQ_ENOMEM;
                memcpy(v->bases, chain_names_of(&names, &v->base_count), names.size);
        }
        return fatal_list_error(v) ?: chain_id_key_part_of_file(v->source.key_file, v->key_part, problem);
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
                r = order_fulls(v, problem);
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
                add_cluster(v, v->bases[i].chain, chain_date_us(&v->bases[i]));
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

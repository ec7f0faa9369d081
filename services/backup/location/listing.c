#include "location/listing.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "location/chain_contents.h"
#include "location/choice.h"
#include "time/restore_time.h"

/* --- continuous backups ----------------------------------------------------------------------- */

/* A restorable range begins at a base copy, and ends at a gap in the log. */
typedef struct range {
        const inventory *v;
        const chain_name *base; /* NULL: the chain has no further range */
        chain_name last;
        json_t *list;           /* receives the ranges; NULL: they are printed */
} range;

static void print_range(const range *x) {
        char from[UTC_TEXT_BYTES], to[UTC_TEXT_BYTES];
        const chain_name *base = x->base;
        const char *note = inventory_can_decrypt(x->v, base)           ? ""
                           : chain_id_key_part(base->chain)[0] == '\0' ? " (not encrypted)"
                                                                       : " (needs its encryption key)";
        (void) printf("  Continuous: %s to %s, entries %" PRIu64 " to %" PRIu64 "%s\n",
                      utc_text(chain_time_us(base->time), from), utc_text(chain_time_us(x->last.time), to), base->last,
                      x->last.last, note);
}

static json_t *range_json(const range *x) {
        char from[UTC_TEXT_BYTES], to[UTC_TEXT_BYTES];
        return json_pack("{s:s,s:s,s:I,s:I,s:b}", "from", utc_text(chain_time_us(x->base->time), from), "to",
                         utc_text(chain_time_us(x->last.time), to), "first_index", (json_int_t) x->base->last,
                         "last_index", (json_int_t) x->last.last, "readable", inventory_can_decrypt(x->v, x->base));
}

static void report_and_advance(range *x) {
        const chain_name *base = x->base, *end = x->v->bases + x->v->base_count;
        if (x->list != NULL)
                (void) json_array_append_new(x->list, range_json(x));
        else
                print_range(x);
        while (base < end && (strcmp(base->chain, x->base->chain) != 0 || base->last <= x->last.last))
                base++;
        x->base = base < end ? base : NULL;
        if (base < end)
                x->last = *base;
}

/* Joins consecutive segments, so that the list stays short. Each item has the time of its last one. */
static rq_err on_segment(void *arg, const char *key, const object_meta *meta) {
        rq_buf *spans = arg;
        chain_name name, *span = spans->size > 0 ? (chain_name *) (void *) (spans->data + spans->size) - 1 : NULL;
        (void) meta;
        if (!chain_parse_segment(key, &name))
                return RQ_OK;
        if (span == NULL || name.first != span->last + 1)
                return rq_buf_append(spans, &name, sizeof name);
        name.first = span->first;
        *span = name;
        return RQ_OK;
}

static rq_err report_chain(const inventory *v, const chain_name *first, json_t *ranges, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0}, list = {0};
        range x = { v, first, *first, ranges };
        size_t count;
        rq_err r = chain_segment_prefix(v->source.key, first->chain, "", &prefix);
        if (r >= 0)
                r = object_list(v->source.store, (const char *) prefix.data, on_segment, &list, problem);
        if (r < 0)
                return r;
        const chain_name *spans = chain_names_of(&list, &count);
        if (count > 0)
                qsort(list.data, count, sizeof *spans, chain_name_by_index);
        for (size_t i = 0; i < count; i++) {
                while (x.base != NULL && spans[i].first > x.last.last + 1)
                        report_and_advance(&x);
                if (spans[i].last > x.last.last)
                        x.last = spans[i];
        }
        while (x.base != NULL)
                report_and_advance(&x);
        return RQ_OK;
}

static bool begins_chain(const inventory *v, size_t position) {
        for (size_t i = position; i-- > 0;)
                if (strcmp(v->bases[i].chain, v->bases[position].chain) == 0)
                        return false;
        return true;
}

static rq_err report_ranges(const inventory *v, const stored_cluster *cluster, json_t *ranges, rq_buf *problem) {
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < v->base_count; i++)
                if (chain_id_is_of(v->bases[i].chain, cluster->id) && begins_chain(v, i))
                        r = report_chain(v, &v->bases[i], ranges, problem);
        return r;
}

/* --- full backups ----------------------------------------------------------------------------- */

static const char *label_of(full_kind kind) {
        return kind == FULL_PARTIAL ? "Partial:" : kind == FULL_KEPT ? "Kept:" : "Full:";
}

static void print_fulls(const inventory *v, const stored_cluster *cluster, const char *label) {
        const full_backup *first = NULL, *last = NULL;
        char from[UTC_TEXT_BYTES], to[UTC_TEXT_BYTES];
        size_t count = 0;
        for (size_t i = 0; i < v->full_count; i++) {
                const full_backup *f = &v->fulls[i];
                if (strcmp(label_of(f->kind), label) != 0 ||
                    !chain_id_is_of(full_backup_cluster(&f->meta), cluster->id))
                        continue;
                if (count++ == 0)
                        first = f;
                last = f;
        }
        if (count == 1)
                (void) printf("  %-11s %s, %s\n", label, utc_text(last->made_us, to), last->key);
        else if (count > 1)
                (void) printf("  %-11s %s to %s, %zu backups, newest: %s\n", label, utc_text(first->made_us, from),
                              utc_text(last->made_us, to), count, last->key);
}

/* --- clusters --------------------------------------------------------------------------------- */

static rq_err read_contents(const inventory *v, const backup_choice *c, const char *scratch,
                            backup_contents *ret_contents, rq_buf *problem) {
        const chain_source chains = inventory_chains(v);
        fetch_source source = v->source;
        fetched f;
        if (!c->uses_full)
                return chain_contents_read(&chains, c->base, ret_contents, problem);
        source.key = c->full->key;
        source.allows_partial = c->full->kind == FULL_PARTIAL;
        const rq_err r = fetch_database(&source, scratch, NULL, &f, problem);
        if (r < 0)
                return r;
        (void) unlink(scratch);
        *ret_contents = (backup_contents) { f.names, fetched_is_empty(&f) && !source.allows_partial };
        return RQ_OK;
}

/* An unreadable backup doesn't end the list. */
static void describe_databases(const inventory *v, const stored_cluster *cluster, const char *scratch, rq_buf *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0}, problem = {0};
        const choice_request request = { .cluster = cluster->id, .scratch = scratch };
        const full_backup *partial = inventory_partial_of(v, cluster);
        backup_contents contents;
        backup_choice c;
        (void) fflush(stdout);
        rq_err r = backup_choose(v, &request, &c, &ignored, &problem);
        if (r >= 0)
                r = read_contents(v, &c, scratch, &contents, &problem);
        if (partial != NULL && (r == RQ_ENOENT || (r >= 0 && contents.is_empty))) {
                problem.size = 0;
                c = (backup_choice) { .full = partial, .uses_full = true };
                r = read_contents(v, &c, scratch, &contents, &problem);
        }
        if (r >= 0)
                (void) rq_buf_printf(text, "%s%s", database_names_text(&contents.names),
                                     contents.is_empty ? " (empty)" : "");
        else
                (void) rq_buf_printf(text, "cannot be read: %s",
                                     problem.size > 0 ? (const char *) problem.data : rq_err_text(r));
}

static void warn_of_partial(const inventory *v, const stored_cluster *cluster) {
        RQ_CLEANUP(rq_buf_done) rq_buf warning = {0};
        const full_backup *partial = inventory_partial_of(v, cluster);
        if (partial != NULL)
                partial_backup_describe(partial, &warning);
        (void) fflush(stdout);
        if (warning.size > 0)
                (void) fprintf(stderr, "Warning: %s\n", (const char *) warning.data);
}

static rq_err print_cluster(const inventory *v, const stored_cluster *cluster, const char *scratch, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf databases = {0};
        (void) printf("Cluster %s\n", cluster->id);
        const rq_err r = report_ranges(v, cluster, NULL, problem);
        if (r < 0)
                return r;
        print_fulls(v, cluster, label_of(FULL_STAMPED));
        print_fulls(v, cluster, label_of(FULL_KEPT));
        print_fulls(v, cluster, label_of(FULL_PARTIAL));
        describe_databases(v, cluster, scratch, &databases);
        (void) printf("  Databases:  %.*s\n", (int) databases.size, (const char *) databases.data);
        warn_of_partial(v, cluster);
        return RQ_OK;
}

rq_err listing_print(const inventory *v, const char *cluster, const char *scratch, rq_buf *problem) {
        const stored_cluster *only = NULL;
        if (v->cluster_count == 0) {
                (void) object_place_text(v->source.place, v->source.key, problem);
                (void) rq_buf_printf(problem, " has no backups: check \"sub\" in the configuration file");
                return RQ_ENOENT;
        }
        rq_err r = cluster != NULL ? inventory_find(v, cluster, &only, problem) : RQ_OK;
        for (size_t i = 0; r >= 0 && i < v->cluster_count; i++)
                if (only == NULL || only == &v->clusters[i])
                        r = print_cluster(v, &v->clusters[i], scratch, problem);
        return r;
}

/* --- as JSON ---------------------------------------------------------------------------------- */

static json_t *fulls_json(const inventory *v, const stored_cluster *cluster) {
        json_t *list = json_array();
        char time[UTC_TEXT_BYTES];
        for (const full_backup *f = v->fulls; f < v->fulls + v->full_count; f++)
                if (chain_id_is_of(full_backup_cluster(&f->meta), cluster->id))
                        (void) json_array_append_new(list, json_pack("{s:o,s:s,s:I,s:b}", "object",
                                                                     json_string_nocheck(f->key), "time",
                                                                     utc_text(f->made_us, time), "bytes",
                                                                     (json_int_t) f->meta.size, "partial",
                                                                     f->kind == FULL_PARTIAL));
        return list;
}

static rq_err add_cluster(const inventory *v, const stored_cluster *cluster, const char *scratch, json_t *list,
                          rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf databases = {0};
        json_auto_t *ranges = json_array();
        const rq_err r = ranges != NULL ? report_ranges(v, cluster, ranges, problem) : RQ_ENOMEM;
        if (r < 0)
                return r;
        describe_databases(v, cluster, scratch, &databases);
        json_t *item = json_pack("{s:s,s:o,s:O,s:o}", "id", cluster->id, "databases",
                                 json_string_nocheck((const char *) databases.data), "continuous", ranges, "full",
                                 fulls_json(v, cluster));
        return json_array_append_new(list, item) == 0 ? RQ_OK : RQ_ENOMEM;
}

rq_err listing_json(const inventory *v, const char *cluster, const char *scratch, json_t **ret_list, rq_buf *problem) {
        json_auto_t *list = json_array();
        const stored_cluster *only = NULL;
        rq_err r = cluster != NULL ? inventory_find(v, cluster, &only, problem) : RQ_OK;
        for (size_t i = 0; r >= 0 && i < v->cluster_count; i++)
                if (only == NULL || only == &v->clusters[i])
                        r = add_cluster(v, &v->clusters[i], scratch, list, problem);
        if (r >= 0)
                *ret_list = json_incref(list);
        return r;
}

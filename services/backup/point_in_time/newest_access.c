#include "point_in_time/newest_access.h"

#include "base/cleanup.h"
#include "chain/base_catalog.h"
#include "objects/sealed.h"
#include "point_in_time/purged_grants.h"

typedef struct search {
        const chain_source *source;
        const chain_name *base;
        const rq_uuid *database_id;
        rq_buf *problem;
        rq_buf later;         /* the names of the later base copies, in order */
        base_catalog reading;
        bool is_incomplete;
} search;

static void search_done(search *s) {
        rq_buf_done(&s->later);
        base_catalog_done(&s->reading);
}

static void access_releasep(access_catalog **a) { *a = access_catalog_release(*a); }

/* purged: may be NULL. */
static rq_err follow(database_catalog *c, rq_bytes records, purged_grants *purged) {
        rq_err r = RQ_OK;
        for (size_t at = 0; r >= 0 && at < records.size; at += record_peek_bytes(records.data + at)) {
                record_header header;
                catalog_outcome outcome;
                bool has_expired;
                /* A shared catalog is copied by each change. */
                RQ_CLEANUP(access_releasep) access_catalog *before =
                        purged != NULL && purged->unseen_count > 0 ? access_catalog_share(c->access) : NULL;
                r = record_header_decode(records.data + at, &header);
                if (r < 0)
                        break;
                const rq_bytes body = rq_bytes_of(records.data + at + RECORD_HEADER_BYTES, header.body_bytes);
                r = catalog_advance(c, &header, &has_expired);
                if (r >= 0 && header.kind == RECORD_CATALOG)
                        r = catalog_apply(c, &header, body, &outcome);
                else if (r >= 0 && catalog_record_forgets(c, &header, body.data))
                        r = catalog_apply(c, &header, catalog_purge_of_all(), &outcome);
                c->index = header.index;
                c->term = header.term;
                if (r >= 0 && purged != NULL)
                        purged_grants_observe(purged, before, c);
        }
        return r;
}

rq_err newest_access_follow(database_catalog *c, rq_bytes records) { return follow(c, records, NULL); }

/* Damage after the restored point in time must not prevent the restore. A store that fails may work at the next try. */
static rq_err pass_over(search *s, rq_err r, const rq_buf *cause) {
        if (r == RQ_ENOMEM || (cause->size == 0 && r != RQ_ENOENT && r != RQ_ECORRUPT && r != RQ_EVERSION &&
                               r != RQ_ETOOBIG))
                return r;
        s->is_incomplete = true;
        s->problem->size = 0;
        return RQ_OK;
}

/* --- the newest base copy --------------------------------------------------------------------- */

static bool is_same_base(const chain_name *a, const chain_name *b) {
        return a->last == b->last && strcmp(a->time, b->time) == 0 && strcmp(a->chain, b->chain) == 0;
}

static rq_err list_later(search *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        size_t count, first;
        rq_err r = chain_list_bases(s->source, &names, s->problem);
        const chain_name *bases = chain_names_of(&names, &count);
        for (first = count; first > 0 && !is_same_base(&bases[first - 1], s->base);)
                first--;
        for (size_t i = first; r >= 0 && i < count; i++) {
                if (strcmp(chain_id_key_part(bases[i].chain), chain_id_key_part(s->base->chain)) == 0)
                        r = rq_buf_append(&s->later, &bases[i], sizeof *bases);
                else /* the cluster may have continued with another encryption key */
                        s->is_incomplete |= chain_id_is_of(bases[i].chain, s->base->chain);
        }
        return r;
}

static bool is_foreign(const search *s) {
        return s->reading.phase != BASE_AT_HEADER && !rq_uuid_equal(&s->reading.facts.database_id, s->database_id);
}

/* The download ends as soon as the rest is of no use. */
static rq_err on_base_piece(void *arg, rq_bytes piece) {
        search *s = arg;
        const rq_err r = base_catalog_put(&s->reading, piece);
        return r >= 0 && (is_foreign(s) || s->reading.phase == BASE_AT_END) ? RQ_ECANCELED : r;
}

/* A forced recovery or a restore begins a new chain, but keeps the database id. */
static rq_err read_base(search *s, const chain_name *name, database_catalog *ret_catalog, bool *ret_is_usable) {
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0}, cause = {0};
        object_meta meta;
        base_catalog_done(&s->reading);
        s->reading = (base_catalog) {0};
        *ret_is_usable = false;
        rq_err r = chain_base_key(s->source->key, name, &key);
        if (r >= 0)
                r = sealed_get(s->source->store, s->source->key_file, (const char *) key.data, &meta, on_base_piece, s,
                               &cause, s->problem);
        if (is_foreign(s) || s->reading.phase == BASE_AT_END)
                s->problem->size = 0;
        if (is_foreign(s))
                return RQ_OK;
        if (r >= 0 || s->reading.phase == BASE_AT_END)
                r = base_catalog_get(&s->reading, ret_catalog);
        *ret_is_usable = r >= 0;
        return r >= 0 ? RQ_OK : pass_over(s, r, &cause);
}

/* --- the log after it ------------------------------------------------------------------------- */

/* With purged, it ends as soon as all their purges have been seen. */
static rq_err follow_log(search *s, const char *chain, database_catalog *c, purged_grants *purged) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0}, records = {0}, cause = {0};
        size_t count;
        rq_err r = chain_list_segments(s->source, chain, c->index, &names, s->problem);
        const chain_name *segments = chain_names_of(&names, &count);
        for (size_t i = 0; r >= 0 && i < count && (purged == NULL || purged->unseen_count > 0); i++) {
                const chain_position at = { *s->database_id, c->index, c->term };
                if (segments[i].last <= c->index)
                        continue;
                r = segments[i].first > c->index + 1
                            ? RQ_ENOENT
                            : chain_read_segment(s->source, &segments[i], &at, &records, &cause, s->problem);
                if (r < 0)
                        return pass_over(s, r, &cause);
                r = follow(c, rq_buf_bytes(&records), purged);
        }
        return r;
}

static rq_err find_newest(search *s, const database_catalog *restored, database_catalog *c) {
        size_t count;
        rq_err r = list_later(s);
        const chain_name *later = chain_names_of(&s->later, &count);
        while (r >= 0 && count > 0) {
                const chain_name *name = &later[--count];
                bool is_usable;
                if (strcmp(name->chain, s->base->chain) == 0 && name->last <= restored->index)
                        break;
                r = read_base(s, name, c, &is_usable);
                if (r >= 0 && is_usable)
                        return follow_log(s, name->chain, c, NULL);
        }
        if (r >= 0)
                r = catalog_copy(restored, c);
        return r < 0 ? r : follow_log(s, s->base->chain, c, NULL);
}

static rq_err pack_adoption(const database_catalog *newest, rq_buf *body) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        RQ_CLEANUP(catalog_done) database_catalog decoded = {0};
        rq_err r = catalog_encode(newest, &file);
        if (r >= 0) /* the node would refuse the entry, and keep revoked rights */
                r = catalog_decode(rq_buf_bytes(&file), &decoded);
        change.operation = RQ__CATALOG_CHANGE__OPERATION__RESTORE_ACCESS;
        change.later = (ProtobufCBinaryData) { file.size, file.data };
        if (r >= 0)
                r = rq_buf_reserve(body, rq__catalog_change__get_packed_size(&change));
        if (r >= 0)
                body->size += rq__catalog_change__pack(&change, body->data + body->size);
        return r;
}

static bool is_enabled(const Rq__AccessCatalog *access) { return access != NULL && access->enabled; }

/* If *newest lacks databases that the restore brings back, replaces it by a catalog that has them and their grants. */
static rq_err add_purged(search *s, const database_catalog *restored, database_catalog *newest, rq_buf *notices) {
        RQ_CLEANUP(purged_grants_done) purged_grants purged = {0};
        RQ_CLEANUP(catalog_done) database_catalog walked = {0}, merged = {0};
        rq_err r = purged_grants_init(&purged, restored, newest);
        if (r < 0 || purged.count == 0)
                return r;
        r = catalog_copy(restored, &walked);
        if (r >= 0)
                r = follow_log(s, s->base->chain, &walked, &purged);
        if (r >= 0)
                r = purged_grants_merge(&purged, &merged, notices);
        if (r < 0)
                return r;
        catalog_done(newest);
        *newest = RQ_TAKE(merged, (database_catalog) {0});
        return RQ_OK;
}

rq_err newest_access_find(const chain_source *source, const chain_name *base, const rq_uuid *database_id,
                          const database_catalog *restored, rq_buf *body, access_report *ret_report, rq_buf *notices,
                          rq_buf *problem) {
        RQ_CLEANUP(search_done) search s = { source, base, database_id, problem, .is_incomplete = false };
        RQ_CLEANUP(catalog_done) database_catalog newest = {0};
        rq_err r = find_newest(&s, restored, &newest);
        access_report report = { .was_enabled = is_enabled(access_catalog_content(restored->access)),
                                 .index = newest.index, .is_incomplete = s.is_incomplete };
        if (r >= 0)
                r = add_purged(&s, restored, &newest, notices);
        if (r < 0)
                return r;
        const database_catalog *taken = newest.access != NULL ? &newest : restored;
        const Rq__AccessCatalog *access = access_catalog_content(taken->access);
        report.is_enabled = is_enabled(access);
        report.users = access != NULL ? access->n_users : 0;
        report.tokens = access != NULL ? access->n_tokens : 0;
        *ret_report = report;
        return access_catalog_hash(taken->access) != access_catalog_hash(restored->access) ? pack_adoption(taken, body)
                                                                                           : RQ_OK;
}

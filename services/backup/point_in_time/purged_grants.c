#include "point_in_time/purged_grants.h"

#include <stdlib.h>

#include "access_text.h"
#include "base/cleanup.h"
#include "feature_levels.h"

/* Another history of the log may have given the number to another database. */
static bool has_database(const database_catalog *c, const catalog_entry *e) {
        const catalog_entry *own = catalog_find(c, e->number);
        return own != NULL && own->created_us == e->created_us;
}

rq_err purged_grants_init(purged_grants *p, const database_catalog *restored, const database_catalog *newest) {
        *p = (purged_grants) { .restored = restored, .newest = newest,
                               .databases = calloc(restored->count + 1, sizeof *p->databases) };
        if (p->databases == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; newest->access != NULL && i < restored->count; i++)
                if (!has_database(newest, &restored->entries[i]))
                        p->databases[p->count++].entry = &restored->entries[i];
        p->unseen_count = p->count;
        return RQ_OK;
}

void purged_grants_done(purged_grants *p) {
        for (size_t i = 0; i < p->count; i++)
                (void) access_catalog_release(p->databases[i].last);
        free(p->databases);
}

void purged_grants_observe(purged_grants *p, access_catalog *before, const database_catalog *after) {
        for (purged_database *d = p->databases; d < p->databases + p->count; d++) {
                if (d->is_seen || has_database(after, d->entry))
                        continue;
                d->is_seen = true;
                d->last = access_catalog_share(before);
                p->unseen_count--;
        }
}

/* Whether a user or key has the role now that didn't have it at the purge. */
static bool has_new_holder(const Rq__AccessCatalog *then, const Rq__AccessCatalog *now, const char *role) {
        for (size_t i = 0; i < now->n_users; i++) {
                const Rq__AccessUser *user = now->users[i];
                if (!access_list_has(user->roles, user->n_roles, rq_bytes_text(role)))
                        continue;
                const Rq__AccessUser *old = access_find_user(then, rq_bytes_text(user->name));
                if (old == NULL || old->id != user->id ||
                    !access_list_has(old->roles, old->n_roles, rq_bytes_text(role)))
                        return true;
        }
        for (size_t i = 0; i < now->n_keys; i++) {
                const Rq__AccessKey *key = now->keys[i], *old = access_find_key(then, rq_bytes_text(key->name));
                if (strcmp(key->role, role) == 0 && (old == NULL || old->id != key->id))
                        return true;
        }
        return false;
}

/* Why the role must not get its grants on the database back; NULL: it may. */
static const char *why_not_safe(const purged_grants *p, const purged_database *d, const char *name) {
        const Rq__AccessCatalog *now = access_catalog_content(p->newest->access);
        const Rq__AccessRole *role = access_find_role(now, rq_bytes_text(name));
        if (role == NULL)
                return "the role was dropped";
        if (!d->is_seen)
                return "the backup does not show whether it was revoked later";
        if (has_new_holder(access_catalog_content(d->last), now, name))
                return "the role has other users or JWT keys since the purge";
        for (size_t i = 0; i < p->newest->count; i++) {
                const catalog_entry *e = &p->newest->entries[i];
                if (e->number > d->entry->number && strcmp(e->name, d->entry->name) == 0 &&
                    access_role_reaches(role, e->number))
                        return "the role now serves a later database of that name";
        }
        return NULL;
}

/* Applies the role's grants on the database as one change. */
static rq_err grant_again(database_catalog *merged, const record_header *header, const Rq__AccessRole *role,
                          uint64_t database, access_outcome *ret_outcome) {
        RQ_CLEANUP(rq_freep) Rq__AccessOperation *operations = calloc(role->n_grants, sizeof *operations);
        RQ_CLEANUP(rq_freep) Rq__AccessOperation **list = calloc(role->n_grants, sizeof(Rq__AccessOperation *));
        Rq__AccessChange change = RQ__ACCESS_CHANGE__INIT;
        if (operations == NULL || list == NULL)
                return RQ_ENOMEM;
        change.operations = list;
        for (size_t i = 0; i < role->n_grants; i++) {
                if (role->grants[i]->database != database)
                        continue;
                Rq__AccessOperation *op = list[change.n_operations++] = &operations[i];
                rq__access_operation__init(op);
                op->kind = RQ__ACCESS_OPERATION__KIND__GRANT;
                op->name = role->name;
                op->database_number = database;
                op->table = role->grants[i]->table;
                op->privileges = role->grants[i]->privileges;
        }
        return access_catalog_change(&merged->access, merged, header, &change, ret_outcome);
}

static rq_err describe(const Rq__AccessRole *role, const catalog_entry *e, const char *reason, rq_buf *notices) {
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < role->n_grants; i++) {
                const Rq__AccessGrant *g = role->grants[i];
                if (g->database != e->number)
                        continue;
                r = rq_buf_printf(notices, "%s the grant of role \"%s\", which a later purge deleted: ",
                                  reason == NULL ? "Restored" : "Warning: did not restore", role->name);
                if (r >= 0)
                        r = access_text_grant(g->privileges, g->table, e->name, notices);
                if (r >= 0 && reason != NULL)
                        r = rq_buf_printf(notices, " (%s). If it is needed, use rqctl grant", reason);
                if (r >= 0)
                        r = rq_buf_printf(notices, "\n");
        }
        return r;
}

static rq_err merge_database(const purged_grants *p, const purged_database *d, const record_header *header,
                             database_catalog *merged, rq_buf *notices) {
        const Rq__AccessCatalog *then = access_catalog_content(d->is_seen ? d->last : p->restored->access);
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && then != NULL && i < then->n_roles; i++) {
                const Rq__AccessRole *role = then->roles[i];
                access_outcome outcome = {0};
                if (!access_role_reaches(role, d->entry->number))
                        continue;
                const char *reason = why_not_safe(p, d, role->name);
                if (reason == NULL)
                        r = grant_again(merged, header, role, d->entry->number, &outcome);
                if (r >= 0)
                        r = describe(role, d->entry, outcome.error != ERROR_NONE ? outcome.text : reason, notices);
        }
        return r;
}

rq_err purged_grants_merge(const purged_grants *p, database_catalog *ret_merged, rq_buf *notices) {
        RQ_CLEANUP(catalog_done) database_catalog merged = {0};
        const record_header header = { .feature_level = CATALOG_RULES_0_6, .index = p->restored->index + 1 };
        rq_err r = catalog_copy(p->restored, &merged);
        merged.index = header.index; /* a catalog is invalid if its access catalog is newer */
        if (r >= 0)
                r = access_catalog_restore(&merged.access, &merged, &header, p->newest);
        for (size_t i = 0; r >= 0 && i < p->count; i++)
                r = merge_database(p, &p->databases[i], &header, &merged, notices);
        if (r >= 0)
                *ret_merged = RQ_TAKE(merged, (database_catalog) {0});
        return r;
}

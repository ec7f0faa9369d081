/* The rules for a change as a whole. They compare the catalog after it with the one before, so they don't depend on
 * the operations by which it came about. */
#include "access_catalog.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "access_draft.h"
#include "base/cleanup.h"
#include "catalog.h"

/* The effect of a change on one role. */
typedef struct role_change {
        bool lost, gained;
        size_t weight; /* 1 + the most bytes that its table grants add to rights in one database; 0: not known */
} role_change;

typedef struct review {
        access_draft *draft;
        const database_catalog *databases;
        Rq__AccessCatalog after;
        role_change *roles; /* by position */
        size_t empty_bytes; /* of rights without table grants */
        rq_buf tables, encoded;
} review;

static void review_done(review *v) {
        free(v->roles);
        rq_buf_done(&v->tables);
        rq_buf_done(&v->encoded);
}

/* --- the size of rights ----------------------------------------------------------------------- */

/* The largest encoding that these roles' rights in a database can have; above the limit if it doesn't fit. It ignores
 * privileges on the whole database, since table grants take more space once those are revoked. */
static size_t rights_bytes(review *v, char *const *roles, size_t count, uint64_t database) {
        static const uint8_t longest[ACCESS_SUBJECT_BYTES];
        rights_source source = { .user = { longest, ACCESS_SUBJECT_BYTES - 1 },
                                 .token = { longest, ACCESS_NAME_BYTES_MAX } };
        rq_err r = access_collect_rights(&v->after, roles, count, database, &v->tables, &source);
        source.database = 0;
        v->encoded.size = 0;
        if (r >= 0)
                r = rights_encode(&source, &v->encoded);
        v->draft->failed |= r == RQ_ENOMEM;
        return r == RQ_ETOOBIG ? RIGHTS_BYTES_MAX + 1 : r < 0 ? v->empty_bytes : v->encoded.size;
}

/* The largest size of the roles' rights in a database in which `role` has a grant. */
static size_t largest_rights(review *v, const Rq__AccessRole *role, char *const *roles, size_t count,
                             uint64_t *ret_database) {
        size_t largest = v->empty_bytes;
        for (size_t at = 0; at < role->n_grants; at = access_first_grant(role, role->grants[at]->database + 1)) {
                const size_t bytes = rights_bytes(v, roles, count, role->grants[at]->database);
                if (bytes > largest) {
                        largest = bytes;
                        *ret_database = role->grants[at]->database;
                }
        }
        return largest;
}

static size_t position_of_role(const review *v, const char *name) {
        size_t at;
        (void) draft_find(v->draft, LIST_ROLES, name, &at); /* a role that is in use cannot be dropped */
        return at;
}

static size_t weight_of(review *v, size_t position) {
        const Rq__AccessRole *role = v->after.roles[position];
        uint64_t database;
        if (v->roles[position].weight == 0)
                v->roles[position].weight = largest_rights(v, role, &role->name, 1, &database) - v->empty_bytes + 1;
        return v->roles[position].weight - 1;
}

static void check_rights_fit(review *v, const char *noun, const char *name, char *const *roles, size_t count) {
        size_t bound = v->empty_bytes;
        uint64_t database = DEFAULT_DATABASE;
        for (size_t i = 0; i < count; i++)
                bound += weight_of(v, position_of_role(v, roles[i]));
        for (size_t i = 0; i < count && bound > RIGHTS_BYTES_MAX && draft_is_sound(v->draft); i++) {
                if (largest_rights(v, v->after.roles[position_of_role(v, roles[i])], roles, count, &database) <=
                    RIGHTS_BYTES_MAX)
                        continue;
                const catalog_entry *e = catalog_find(v->databases, database);
                draft_refuse(v->draft, ERROR_CONFLICT,
                             "the table grants of the %s \"%.64s\" in the database \"%.64s\" would exceed %d bytes: "
                             "revoke some, and grant on the whole database instead",
                             noun, name, e != NULL ? e->name : DEFAULT_DATABASE_NAME, RIGHTS_BYTES_MAX);
        }
}

/* --- who has lost a right --------------------------------------------------------------------- */

/* Whether role a has a privilege that b lacks. */
static bool has_more_privileges(const Rq__AccessRole *a, const Rq__AccessRole *b) {
        for (size_t i = 0, k = 0; i < a->n_grants; i++) {
                while (k < b->n_grants && access_grant_compare(b->grants[k], a->grants[i]) < 0)
                        k++;
                if (k == b->n_grants || access_grant_compare(b->grants[k], a->grants[i]) != 0 ||
                    (a->grants[i]->privileges & ~b->grants[k]->privileges) != 0)
                        return true;
        }
        return false;
}

static void review_roles(review *v) {
        for (size_t i = 0; i < v->after.n_roles && draft_is_sound(v->draft); i++) {
                Rq__AccessRole *role = v->after.roles[i];
                if (!draft_owns(role))
                        continue;
                const Rq__AccessRole *old = access_find_role(v->draft->before, rq_bytes_text(role->name));
                draft_sweep_grants(role);
                v->roles[i].lost =
                        old != NULL && ((old->permissions & ~role->permissions) != 0 || has_more_privileges(old, role));
                v->roles[i].gained = old == NULL || has_more_privileges(role, old);
                if (v->roles[i].gained)
                        check_rights_fit(v, "role", role->name, &role->name, 1);
        }
}

static bool has_lost_role_or_password(const Rq__AccessUser *old, const Rq__AccessUser *user) {
        for (size_t i = 0; i < old->n_roles; i++)
                if (!access_list_has(user->roles, user->n_roles, rq_bytes_text(old->roles[i])))
                        return true;
        return strcmp(old->password_hash, user->password_hash) != 0;
}

static void review_user(review *v, size_t position) {
        const Rq__AccessUser *user = v->after.users[position];
        const bool is_changed = draft_owns(user);
        const Rq__AccessUser *old = is_changed ? access_find_user(v->draft->before, rq_bytes_text(user->name)) : NULL;
        bool lost = old != NULL && has_lost_role_or_password(old, user), gained = is_changed;
        for (size_t i = 0; i < user->n_roles; i++) {
                const role_change *role = &v->roles[position_of_role(v, user->roles[i])];
                lost = lost || role->lost;
                gained = gained || role->gained;
        }
        if (gained && user->n_roles > 1)
                check_rights_fit(v, "user", user->name, user->roles, user->n_roles);
        Rq__AccessUser *edited = lost ? draft_edit(v->draft, LIST_USERS, position) : NULL;
        if (edited != NULL)
                edited->revoked_index = v->draft->header->index;
}

static void review_key(review *v, size_t position) {
        const bool lost = v->roles[position_of_role(v, v->after.keys[position]->role)].lost;
        Rq__AccessKey *edited = lost ? draft_edit(v->draft, LIST_KEYS, position) : NULL;
        if (edited != NULL)
                edited->revoked_index = v->draft->header->index;
}

static void review_rights(access_draft *d, const database_catalog *databases) {
        RQ_CLEANUP(review_done) review v = { .draft = d, .databases = databases, .after = draft_content(d) };
        bool has_changed_role = false;
        v.roles = calloc(v.after.n_roles + 1, sizeof *v.roles);
        d->failed |= v.roles == NULL;
        if (v.roles == NULL)
                return;
        v.empty_bytes = rights_bytes(&v, NULL, 0, DEFAULT_DATABASE);
        review_roles(&v);
        for (size_t i = 0; i < v.after.n_roles; i++)
                has_changed_role = has_changed_role || v.roles[i].lost || v.roles[i].gained;
        for (size_t i = 0; i < v.after.n_users && draft_is_sound(d); i++)
                if (has_changed_role || draft_owns(v.after.users[i]))
                        review_user(&v, i);
        for (size_t i = 0; i < v.after.n_keys && draft_is_sound(d); i++)
                review_key(&v, i);
}

/* --- changes ---------------------------------------------------------------------------------- */

static bool has_lost_its_user(const access_draft *d, const access_item *item) {
        const Rq__AccessToken *token = item;
        size_t at;
        return !draft_find(d, LIST_USERS, token->user, &at) ||
               ((const Rq__AccessUser *) d->lists[LIST_USERS].items[at])->id != token->user_id;
}

_Static_assert(2 * ACCESS_ROLES_MAX + ACCESS_USERS_MAX <= ACCESS_OPERATIONS_MAX,
               "one import can make all users, and all roles with a grant each");

static void check_limits(access_draft *d) {
        static const struct { size_t most, most_0_5; const char *noun; } limits[] = {
                [LIST_ROLES] = { ACCESS_ROLES_MAX, ACCESS_ROLES_MAX_0_5, "roles" },
                [LIST_USERS] = { ACCESS_USERS_MAX, ACCESS_USERS_MAX_0_5, "users" },
                [LIST_TOKENS] = { ACCESS_TOKENS_MAX, ACCESS_TOKENS_MAX_0_5, "tokens" },
                [LIST_KEYS] = { ACCESS_KEYS_MAX, ACCESS_KEYS_MAX, "JWT keys" },
        };
        const bool is_old = d->header->feature_level < CATALOG_RULES_0_6;
        const size_t bytes_max = is_old ? ACCESS_BYTES_MAX_0_5 : ACCESS_BYTES_MAX;
        for (size_t k = 0; k < sizeof limits / sizeof *limits && draft_is_sound(d); k++) {
                const size_t most = is_old ? limits[k].most_0_5 : limits[k].most;
                if (d->lists[k].count > most)
                        draft_refuse(d, ERROR_CONFLICT, "a cluster has at most %zu %s: remove some first", most,
                                     limits[k].noun);
        }
        if (draft_is_sound(d) && draft_measure(d) > bytes_max)
                draft_refuse(d, ERROR_CONFLICT, "the access catalog would exceed its limit of %zu MiB: remove tokens, "
                                                "users or grants first", bytes_max >> 20);
}

const Rq__AccessReceipt *access_catalog_receipt(const access_catalog *a, uint64_t key) {
        const Rq__AccessCatalog *c = access_catalog_content(a);
        for (size_t i = c != NULL && key != 0 ? c->n_receipts : 0; i > 0; i--)
                if (c->receipts[i - 1]->key == key)
                        return c->receipts[i - 1];
        return NULL;
}

static void add_receipt(access_draft *d, const Rq__AccessChange *change) {
        Rq__AccessReceipt receipt = RQ__ACCESS_RECEIPT__INIT;
        receipt.key = change->key;
        receipt.index = d->header->index;
        for (size_t i = 0; i < change->n_operations; i++)
                if (change->operations[i]->kind == RQ__ACCESS_OPERATION__KIND__CREATE_TOKEN)
                        receipt.token = change->operations[i]->name;
        if (d->lists[LIST_RECEIPTS].count >= ACCESS_RECEIPTS_MAX)
                draft_remove(d, LIST_RECEIPTS, 0);
        (void) draft_insert(d, LIST_RECEIPTS, d->lists[LIST_RECEIPTS].count, &receipt.base);
}

rq_err access_catalog_change(access_catalog **a, const database_catalog *databases, const record_header *header,
                             const Rq__AccessChange *change, access_outcome *ret_outcome) {
        RQ_CLEANUP(draft_done) access_draft d = {0};
        bool drops_user = false;
        draft_begin(&d, access_catalog_content(*a), header);
        if (change->conditional && change->expected_index != access_catalog_index(*a))
                draft_refuse(&d, ERROR_TRANSACTION_CONFLICT,
                             "the access catalog was changed meanwhile, at index %" PRIu64 ": try again",
                             access_catalog_index(*a));
        else if (change->n_operations > ACCESS_OPERATIONS_MAX)
                draft_refuse(&d, ERROR_INVALID_REQUEST, ACCESS_OPERATIONS_FORMAT, ACCESS_OPERATIONS_MAX);
        for (size_t i = 0; i < change->n_operations && draft_is_sound(&d); i++) {
                if (change->operations[i]->kind == RQ__ACCESS_OPERATION__KIND__RESTORE)
                        draft_restore(&d, databases, change->operations[i]);
                else
                        draft_perform(&d, databases, change->operations[i], i);
                drops_user = drops_user || change->operations[i]->kind == RQ__ACCESS_OPERATION__KIND__DROP_USER;
        }
        if (draft_is_sound(&d) && drops_user)
                draft_sweep(&d, LIST_TOKENS, has_lost_its_user);
        if (draft_is_sound(&d))
                review_rights(&d, databases);
        if (draft_is_sound(&d) && change->key != 0)
                add_receipt(&d, change);
        check_limits(&d);
        *ret_outcome = d.outcome;
        return draft_commit(&d, a);
}

/* --- expiry, purged databases and restores ---------------------------------------------------- */

/* A number from another history of the log may have been given to another database. */
static bool is_same_database(const database_catalog *a, const database_catalog *b, uint64_t number) {
        const catalog_entry *in_a = catalog_find(a, number), *in_b = catalog_find(b, number);
        return number == DEFAULT_DATABASE || (in_a != NULL && in_b != NULL && in_a->created_us == in_b->created_us);
}

/* Keeps the grants on the databases that both catalogs have. Nobody loses a right that could still be used. */
static bool prune_grants(access_draft *d, const database_catalog *a, const database_catalog *b) {
        bool has_pruned = false;
        for (size_t i = 0; i < d->lists[LIST_ROLES].count; i++) {
                Rq__AccessRole *role = d->lists[LIST_ROLES].items[i];
                for (size_t k = 0; k < role->n_grants; k++) {
                        if (is_same_database(a, b, role->grants[k]->database))
                                continue;
                        role = draft_edit(d, LIST_ROLES, i);
                        if (role == NULL)
                                return true;
                        role->grants[k]->privileges = 0;
                        has_pruned = true;
                }
                if (draft_owns(role))
                        draft_sweep_grants(role);
        }
        return has_pruned;
}

static bool is_due(const access_draft *d, const access_item *token) {
        const uint64_t due_us = access_token_due_us(token, d->clock);
        return due_us != 0 && due_us <= d->header->clock_us;
}

rq_err access_catalog_tidy(access_catalog **a, const database_catalog *databases, const record_header *header) {
        RQ_CLEANUP(draft_done) access_draft d = {0};
        draft_begin(&d, access_catalog_content(*a), header);
        const size_t count = d.lists[LIST_TOKENS].count;
        d.clock = &databases->clock;
        draft_sweep(&d, LIST_TOKENS, is_due);
        const bool has_pruned = prune_grants(&d, databases, databases);
        return has_pruned || d.failed || d.lists[LIST_TOKENS].count < count ? draft_commit(&d, a) : RQ_OK;
}

static bool always(const access_draft *d, const access_item *item) {
        (void) d;
        (void) item;
        return true;
}

/* The indexes of the later catalog belong to entries that this log will never have. */
rq_err access_catalog_restore(access_catalog **a, const database_catalog *databases, const record_header *header,
                              const database_catalog *later) {
        RQ_CLEANUP(draft_done) access_draft d = {0};
        draft_begin(&d, access_catalog_content(later->access), header);
        draft_sweep(&d, LIST_RECEIPTS, always);
        (void) prune_grants(&d, databases, later);
        for (access_list k = LIST_USERS; k <= LIST_KEYS; k++)
                for (size_t i = 0; i < d.lists[k].count; i++) {
                        access_item *item = draft_edit(&d, k, i);
                        if (item == NULL)
                                return RQ_ENOMEM;
                        if (k == LIST_USERS)
                                ((Rq__AccessUser *) item)->revoked_index = header->index;
                        else if (k == LIST_TOKENS)
                                ((Rq__AccessToken *) item)->index = header->index;
                        else
                                ((Rq__AccessKey *) item)->revoked_index = header->index;
                }
        return draft_commit(&d, a);
}

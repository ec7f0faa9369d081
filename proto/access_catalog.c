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

/* A role or user that the change has made or edited. */
typedef struct changed_item {
        size_t position;
        const access_item *old; /* NULL: its name is new */
        bool lost, gained;      /* of a role */
} changed_item;

typedef struct changed_list {
        changed_item *items; /* by position */
        size_t count;
} changed_list;

typedef struct review {
        access_draft *draft;
        const database_catalog *databases;
        changed_list roles, users;
        /* For each role, 1 + the most bytes that its table grants add to rights in one database; 0: not known. NULL
         * until a user has several roles. */
        size_t *weights;
        size_t empty_bytes; /* of rights without table grants */
        rq_buf tables, encoded;
} review;

static void review_done(review *v) {
        free(v->roles.items);
        free(v->users.items);
        free(v->weights);
        rq_buf_done(&v->tables);
        rq_buf_done(&v->encoded);
}

static access_item *item_at(const review *v, access_list list, size_t position) {
        return v->draft->lists[list].items[position];
}

static int compare_positions(const void *a, const void *b) {
        const size_t x = ((const changed_item *) a)->position, y = ((const changed_item *) b)->position;
        return (x > y) - (x < y);
}

/* NULL: that item is unchanged. */
static changed_item *find_changed(const changed_list *l, size_t position) {
        return bsearch(&(changed_item) { .position = position }, l->items, l->count, sizeof *l->items,
                       compare_positions);
}

/* False: the draft has failed. */
static bool list_changed(access_draft *d, access_list list, changed_list *l) {
        size_t count, at;
        const draft_step *steps = draft_steps(d, &count);
        l->items = calloc(count + 1, sizeof *l->items);
        d->failed |= l->items == NULL;
        if (l->items == NULL)
                return false;
        for (size_t i = 0; i < count; i++) {
                const access_item *item = steps[i].list == list ? steps[i].inserted : NULL;
                if (item != NULL && draft_find(d, list, access_item_name(item), &at) &&
                    d->lists[list].items[at] == item)
                        l->items[l->count++].position = at;
        }
        qsort(l->items, l->count, sizeof *l->items, compare_positions);
        for (size_t i = 0; i < count; i++) {
                const access_item *old = steps[i].list == list ? steps[i].removed : NULL;
                if (old != NULL && !draft_owns(old) && draft_find(d, list, access_item_name(old), &at))
                        find_changed(l, at)->old = old;
        }
        return true;
}

/* --- the size of rights ----------------------------------------------------------------------- */

/* The largest encoding that these roles' rights in a database can have; above the limit if it doesn't fit. It ignores
 * privileges on the whole database, since table grants take more space once those are revoked. */
static size_t rights_bytes(review *v, char *const *roles, size_t count, uint64_t database) {
        static const uint8_t longest[ACCESS_SUBJECT_BYTES];
        rights_source source = { .user = { longest, ACCESS_SUBJECT_BYTES - 1 },
                                 .token = { longest, ACCESS_NAME_BYTES_MAX } };
        const Rq__AccessCatalog after = draft_content(v->draft);
        rq_err r = access_collect_rights(&after, roles, count, database, &v->tables, &source);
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

/* Spares the exact check for most users with several roles. */
static bool surely_fit(review *v, char *const *roles, size_t count) {
        size_t bound = v->empty_bytes;
        uint64_t database;
        if (v->weights == NULL && (v->weights = calloc(v->draft->lists[LIST_ROLES].count, sizeof *v->weights)) == NULL)
                return false;
        for (size_t i = 0; i < count; i++) {
                const size_t at = position_of_role(v, roles[i]);
                if (v->weights[at] == 0)
                        v->weights[at] = largest_rights(v, item_at(v, LIST_ROLES, at), &roles[i], 1, &database) -
                                         v->empty_bytes + 1;
                bound += v->weights[at] - 1;
        }
        return bound <= RIGHTS_BYTES_MAX;
}

static void check_rights_fit(review *v, const char *noun, const char *name, char *const *roles, size_t count) {
        uint64_t database = DEFAULT_DATABASE;
        for (size_t i = 0; i < count && draft_is_sound(v->draft); i++) {
                if (largest_rights(v, item_at(v, LIST_ROLES, position_of_role(v, roles[i])), roles, count, &database) <=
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

/* Returns whether unchanged users may be affected. They cannot have a role whose name is new. */
static bool review_roles(review *v) {
        bool affects_others = false;
        for (changed_item *c = v->roles.items; c < v->roles.items + v->roles.count && draft_is_sound(v->draft); c++) {
                Rq__AccessRole *role = item_at(v, LIST_ROLES, c->position);
                const Rq__AccessRole *old = c->old;
                draft_sweep_grants(role);
                c->lost = old != NULL &&
                          ((old->permissions & ~role->permissions) != 0 || has_more_privileges(old, role));
                c->gained = old == NULL || has_more_privileges(role, old);
                if (c->gained)
                        check_rights_fit(v, "role", role->name, &role->name, 1);
                affects_others = affects_others || (old != NULL && (c->lost || c->gained));
        }
        return affects_others;
}

static changed_item change_of_role(const review *v, const char *name) {
        for (size_t low = 0, high = v->roles.count; low < high;) {
                const size_t middle = low + (high - low) / 2;
                const int order = strcmp(access_item_name(item_at(v, LIST_ROLES, v->roles.items[middle].position)),
                                         name);
                if (order == 0)
                        return v->roles.items[middle];
                if (order < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return (changed_item) {0};
}

static bool has_lost_role_or_password(const Rq__AccessUser *old, const Rq__AccessUser *user) {
        for (size_t i = 0; i < old->n_roles; i++)
                if (!access_list_has(user->roles, user->n_roles, rq_bytes_text(old->roles[i])))
                        return true;
        return strcmp(old->password_hash, user->password_hash) != 0;
}

static void review_user(review *v, size_t position) {
        const Rq__AccessUser *user = item_at(v, LIST_USERS, position);
        const changed_item *own = find_changed(&v->users, position);
        bool lost = own != NULL && own->old != NULL && has_lost_role_or_password(own->old, user), gained = own != NULL;
        for (size_t i = 0; i < user->n_roles; i++) {
                const changed_item role = change_of_role(v, user->roles[i]);
                lost = lost || role.lost;
                gained = gained || role.gained;
        }
        if (gained && user->n_roles > 1 && !surely_fit(v, user->roles, user->n_roles))
                check_rights_fit(v, "user", user->name, user->roles, user->n_roles);
        Rq__AccessUser *edited = lost ? draft_edit(v->draft, LIST_USERS, position) : NULL;
        if (edited != NULL)
                edited->revoked_index = v->draft->header->index;
}

static void review_key(review *v, size_t position) {
        const bool lost = change_of_role(v, ((const Rq__AccessKey *) item_at(v, LIST_KEYS, position))->role).lost;
        Rq__AccessKey *edited = lost ? draft_edit(v->draft, LIST_KEYS, position) : NULL;
        if (edited != NULL)
                edited->revoked_index = v->draft->header->index;
}

static void review_rights(access_draft *d, const database_catalog *databases) {
        RQ_CLEANUP(review_done) review v = { .draft = d, .databases = databases };
        if (!list_changed(d, LIST_ROLES, &v.roles) || !list_changed(d, LIST_USERS, &v.users))
                return;
        v.empty_bytes = rights_bytes(&v, NULL, 0, DEFAULT_DATABASE);
        const bool affects_all = review_roles(&v);
        for (size_t i = 0; i < (affects_all ? d->lists[LIST_USERS].count : v.users.count) && draft_is_sound(d); i++)
                review_user(&v, affects_all ? i : v.users.items[i].position);
        for (size_t i = 0; i < d->lists[LIST_KEYS].count && draft_is_sound(d); i++)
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
        if (draft_is_sound(d) && draft_measure(d).bytes > bytes_max)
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

static uint64_t due_of_new_tokens(const access_draft *d, const steady_clock *clock) {
        uint64_t due_us = 0;
        size_t count;
        const draft_step *steps = draft_steps(d, &count);
        for (size_t i = 0; i < count; i++)
                if (steps[i].list == LIST_TOKENS && steps[i].inserted != NULL)
                        due_us = due_first_us(due_us, access_token_due_us(steps[i].inserted, clock));
        return due_us;
}

rq_err access_catalog_change(access_catalog **a, const database_catalog *databases, const record_header *header,
                             const Rq__AccessChange *change, access_outcome *ret_outcome) {
        RQ_CLEANUP(draft_done) access_draft d = {0};
        bool drops_user = false;
        const uint64_t index = access_catalog_index(*a);
        draft_begin(&d, *a, header);
        if (change->conditional && change->expected_index != index)
                draft_refuse(&d, ERROR_TRANSACTION_CONFLICT,
                             "the access catalog was changed meanwhile, at index %" PRIu64 ": try again", index);
        else if (change->n_operations > ACCESS_OPERATIONS_MAX)
                draft_refuse(&d, ERROR_INVALID_REQUEST, ACCESS_OPERATIONS_FORMAT, ACCESS_OPERATIONS_MAX);
        for (size_t i = 0; i < change->n_operations && draft_is_sound(&d); i++) {
                if (change->operations[i]->kind == RQ__ACCESS_OPERATION__KIND__RESTORE)
                        draft_restore(&d, databases, change->operations[i]);
                else
                        draft_perform(&d, databases, change->operations[i], draft_new_id(&d, i));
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
        ret_outcome->due_us = draft_is_sound(&d) ? due_of_new_tokens(&d, &databases->clock) : 0;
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
        draft_begin(&d, *a, header);
        const size_t count = d.lists[LIST_TOKENS].count;
        d.clock = &databases->clock;
        draft_sweep(&d, LIST_TOKENS, is_due);
        const bool has_pruned = prune_grants(&d, databases, databases);
        return has_pruned || d.failed || d.lists[LIST_TOKENS].count < count ? draft_commit(&d, a) : RQ_OK;
}

/* The indexes of the later catalog belong to entries that this log will never have. */
rq_err access_catalog_restore(access_catalog **a, const database_catalog *databases, const record_header *header,
                              const database_catalog *later) {
        RQ_CLEANUP(draft_done) access_draft d = {0};
        draft_begin(&d, access_catalog_share(later->access), header); /* the share keeps it unchanged */
        (void) access_catalog_release(later->access);
        if (d.failed)
                return RQ_ENOMEM;
        d.catalog->recent.size = 0;
        d.catalog->recent_from = d.catalog->altered_index = header->index;
        draft_sweep(&d, LIST_RECEIPTS, NULL);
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

#include "cluster/owner_removal.h"

static bool is_confined(const Rq__AccessRole *role, uint64_t database) {
        return role != NULL && role->permissions == 0 && role->n_grants > 0 && role->grants[0]->database == database &&
               role->grants[role->n_grants - 1]->database == database;
}

static bool user_goes(const Rq__AccessCatalog *c, const Rq__AccessUser *user, uint64_t database) {
        for (size_t i = 0; i < user->n_roles; i++)
                if (!is_confined(access_find_role(c, rq_bytes_text(user->roles[i])), database))
                        return false;
        return user->n_roles > 0;
}

static bool is_still_held(const Rq__AccessCatalog *c, const char *role, uint64_t database) {
        for (size_t i = 0; i < c->n_users; i++) {
                const Rq__AccessUser *user = c->users[i];
                if (access_list_has(user->roles, user->n_roles, rq_bytes_text(role)) && !user_goes(c, user, database))
                        return true;
        }
        for (size_t i = 0; i < c->n_keys; i++)
                if (strcmp(c->keys[i]->role, role) == 0)
                        return true;
        return false;
}

void owner_removal_plan(const Rq__AccessCatalog *c, uint64_t database, access_order *o) {
        if (c == NULL)
                return;
        o->change.conditional = true;
        o->change.expected_index = c->index;
        for (size_t i = 0; i < c->n_users; i++)
                if (user_goes(c, c->users[i], database))
                        (void) access_order_add(o, ACCESS_KIND(DROP_USER), c->users[i]->name);
        for (size_t i = 0; i < c->n_roles; i++)
                if (is_confined(c->roles[i], database) && !is_still_held(c, c->roles[i]->name, database))
                        (void) access_order_add(o, ACCESS_KIND(DROP_ROLE), c->roles[i]->name);
}

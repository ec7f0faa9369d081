#include "cluster/owner_removal.h"

#include "access_own.h"

static bool is_still_held(const Rq__AccessCatalog *c, const char *role, uint64_t database) {
        for (size_t i = 0; i < c->n_users; i++) {
                const Rq__AccessUser *user = c->users[i];
                if (access_list_has(user->roles, user->n_roles, rq_bytes_text(role)) &&
                    !access_user_is_own(c, user, database))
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
                if (access_user_is_own(c, c->users[i], database))
                        (void) access_order_add(o, ACCESS_KIND(DROP_USER), c->users[i]->name);
        for (size_t i = 0; i < c->n_roles; i++)
                if (access_role_is_own(c->roles[i], database) && !is_still_held(c, c->roles[i]->name, database))
                        (void) access_order_add(o, ACCESS_KIND(DROP_ROLE), c->roles[i]->name);
}

#include "api/access_revoke.h"

#include "api/access_documents.h"
#include "users/users.h"

/* UINT64_MAX: there is none. */
static uint64_t number_of(const Rq__AccessOperation *op, const database_catalog *databases) {
        const catalog_entry *entry = catalog_find_live(databases, op->database);
        if (op->database[0] == '\0')
                return op->database_number;
        if (strcmp(op->database, DEFAULT_DATABASE_NAME) == 0)
                return DEFAULT_DATABASE;
        return entry != NULL ? entry->number : UINT64_MAX;
}

static bool is_same_table(const char *a, const char *b) {
        return table_name_compare(rq_bytes_text(a), rq_bytes_text(b)) == 0;
}

static unsigned privileges_left(const Rq__AccessGrant *g, const Rq__AccessChange *change,
                                const database_catalog *databases) {
        unsigned left = g->privileges;
        for (size_t i = 0; i < change->n_operations; i++) {
                const Rq__AccessOperation *op = change->operations[i];
                if (is_same_table(op->table, g->table) && number_of(op, databases) == g->database)
                        left &= ~op->privileges;
        }
        return left;
}

static const char *first_name(unsigned privileges) { return privilege_name(privileges & -privileges); }
static const char *scope_of(const char *table) { return table[0] != '\0' ? "table " : "the whole database"; }

/* At most one warning for the operation. */
static json_t *warn(json_t *take_warnings, const Rq__AccessOperation *op, const Rq__AccessRole *role,
                    const Rq__AccessChange *change, const database_catalog *databases) {
        const uint64_t database = number_of(op, databases);
        unsigned held = 0;
        for (size_t i = 0; i < role->n_grants; i++) {
                const Rq__AccessGrant *g = role->grants[i];
                const bool is_same = is_same_table(op->table, g->table);
                if (g->database != database || !(is_same || op->table[0] == '\0' || g->table[0] == '\0'))
                        continue;
                const unsigned left = privileges_left(g, change, databases),
                               still = privileges_effective(left) & op->privileges;
                held |= is_same ? g->privileges : 0;
                if (still != 0)
                        return document_append(take_warnings, json_sprintf(
                                "the role still has %s, through its grant of %s on %s%s", first_name(still),
                                (left & still & -still) != 0 ? first_name(still) : "schema", scope_of(g->table),
                                g->table));
        }
        if ((op->privileges & ~held) == 0)
                return take_warnings;
        return document_append(take_warnings, json_sprintf("the role had no grant of %s on %s%s",
                                                           first_name(op->privileges & ~held), scope_of(op->table),
                                                           op->table));
}

json_t *access_revoke_warnings(const Rq__AccessChange *change, const Rq__AccessCatalog *access,
                               const database_catalog *databases) {
        const Rq__AccessRole *role = access_find_role(access, rq_bytes_text(change->operations[0]->name));
        const rq_permissions revoked = change->operations[0]->permissions;
        char names[RQ_PERMISSION_NAMES_BYTES];
        json_t *warnings = json_array();
        if (role == NULL)
                return warnings;
        if ((role->permissions & ~revoked & RQ_MAY_ALL) != 0)
                return document_append(warnings, json_string("the role still has all, which includes everything"));
        if ((revoked & ~role->permissions) != 0)
                warnings = document_append(warnings, json_sprintf("the role did not have %s",
                                           rq_permission_names(revoked & ~role->permissions, names)));
        for (size_t i = 0; i < change->n_operations; i++)
                if (change->operations[i]->privileges != 0)
                        warnings = warn(warnings, change->operations[i], role, change, databases);
        return warnings;
}

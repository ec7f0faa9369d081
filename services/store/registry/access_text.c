#include "registry/access_text.h"

#include <inttypes.h>

#include "users/users.h"

#define KIND(name) RQ__ACCESS_OPERATION__KIND__##name

/* Appends to a buffer, and remembers the first error. */
typedef struct line { rq_buf *out; rq_err result; } line;

static void put(line *l, const char *text) {
        if (l->result >= 0)
                l->result = rq_buf_append_text(l->out, text);
}

rq_err access_quote(const char *text, rq_buf *out) {
        rq_err r = rq_buf_append_text(out, "\"");
        for (size_t i = 0; r >= 0 && text[i] != '\0' && i < ACCESS_TEXT_BYTES_MAX; i++) {
                const uint8_t c = (uint8_t) text[i];
                r = c < ' ' || c == 0x7f || c == '"' || c == '\\' ? rq_buf_printf(out, "\\x%02x", c)
                                                                  : rq_buf_append(out, &c, 1);
        }
        return r < 0 ? r : rq_buf_append_text(out, "\"");
}

static void put_named(line *l, const char *before, const char *name) {
        put(l, before);
        if (l->result >= 0)
                l->result = access_quote(name, l->out);
}

static void put_list(line *l, const char *before, char *const *names, size_t count) {
        for (size_t i = 0; i < count && i < ACCESS_USER_ROLES_MAX; i++)
                put_named(l, i == 0 ? before : ", ", names[i]);
        if (count > ACCESS_USER_ROLES_MAX && l->result >= 0)
                l->result = rq_buf_printf(l->out, " and %zu more", count - ACCESS_USER_ROLES_MAX);
}

static void put_database(line *l, const Rq__AccessOperation *op) {
        if (op->table[0] != '\0')
                put_named(l, " on table ", op->table);
        put(l, op->table[0] != '\0' ? " of database " : " on database ");
        if (op->database[0] != '\0' || op->database_number == 0)
                put_named(l, "", op->database[0] != '\0' ? op->database : "default");
        else if (l->result >= 0)
                l->result = rq_buf_printf(l->out, "%" PRIu64, op->database_number);
}

/* The permissions, audit flag and privileges of an operation on a role. */
static void put_rights(line *l, const char *before, const Rq__AccessOperation *op, bool with_privileges) {
        for (unsigned bit = 0; bit < 32 && op->permissions >> bit != 0; bit++) {
                char name[RQ_PERMISSION_NAMES_BYTES];
                if (rq_permission_names(op->permissions & (UINT32_C(1) << bit), name)[0] == '\0')
                        continue;
                put(l, before);
                put(l, name);
                before = ", ";
        }
        if (op->audit) {
                put(l, before);
                put(l, "audit");
                before = ", ";
        }
        if (!with_privileges || op->privileges == 0)
                return;
        for (unsigned p = 1; p <= PRIVILEGES_OF_DATABASE; p <<= 1)
                if ((op->privileges & p) != 0) {
                        put(l, before);
                        put(l, privilege_name(p));
                        before = ", ";
                }
        put_database(l, op);
}

static const char *verb_of(Rq__AccessOperation__Kind kind) {
        switch (kind) {
        case KIND(SET_ROLE): return "reset role ";
        case KIND(CREATE_ROLE): return "create role ";
        case KIND(DROP_ROLE): return "drop role ";
        case KIND(CREATE_USER): return "create user ";
        case KIND(DROP_USER): return "drop user ";
        case KIND(SET_PASSWORD): return "change the password of user ";
        case KIND(SET_ROLES): return "set the roles of user ";
        case KIND(CREATE_TOKEN): return "create token ";
        case KIND(REVOKE_TOKEN): return "revoke token ";
        case KIND(CREATE_KEY): return "add JWT key ";
        case KIND(DROP_KEY): return "remove JWT key ";
        case KIND(REVOKE_JWT): return "revoke tokens of JWT key ";
        default: return "unknown operation on ";
        }
}

rq_err access_describe(const Rq__AccessOperation *op, rq_buf *out) {
        line *l = &(line) { .out = out };
        if (op->kind == KIND(ENABLE) || op->kind == KIND(DISABLE)) {
                put(l, op->kind == KIND(ENABLE) ? "enable access control" : "disable access control");
        } else if (op->kind == KIND(RESTORE) && op->database[0] != '\0') {
                put_named(l, "add the roles, users, tokens and JWT keys of an archive for database ", op->database);
        } else if (op->kind == KIND(RESTORE)) {
                put(l, "replace all roles, users, tokens and JWT keys with those of an archive");
        } else if (op->kind == KIND(GRANT) || op->kind == KIND(REVOKE)) {
                put(l, op->kind == KIND(GRANT) ? "grant" : "revoke");
                put_rights(l, " ", op, true);
                put_named(l, op->kind == KIND(GRANT) ? " to role " : " from role ", op->name);
        } else {
                put_named(l, verb_of(op->kind), op->name);
                put_rights(l, " with ", op, false);
                put_list(l, " with roles ", op->roles, op->n_roles);
                if (op->kind == KIND(SET_ROLES) && op->n_roles == 0)
                        put(l, " to none");
                if (op->kind == KIND(CREATE_TOKEN))
                        put_named(l, " for user ", op->user);
                put_list(l, ", jti ", op->jtis, op->n_jtis);
        }
        return l->result;
}

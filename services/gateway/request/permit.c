#include "request/permit.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/clock.h"
#include "users/users.h"

__attribute__((cold, noinline)) static bool refuse(unsigned status, error_code error, const char *text,
                                                   failure_answer *ret_refusal) {
        *ret_refusal = (failure_answer) { .status = status, .error = error, .retry_after_s = status == 503 };
        (void) snprintf(ret_refusal->text, sizeof ret_refusal->text, "%s", text);
        return false;
}

failure_answer permit_deny(const identity *who, const char *format, ...) {
        failure_answer answer = { .status = 403, .error = ERROR_SQLITE_AUTH };
        const int size = snprintf(answer.text, sizeof answer.text, "%s %s lacks ",
                                  who->kind == IDENTITY_JWT ? "this JWT of the key" : "user", who->name);
        va_list arguments;
        va_start(arguments, format);
        (void) vsnprintf(answer.text + size, sizeof answer.text - (size_t) size, format, arguments);
        va_end(arguments);
        return answer;
}

__attribute__((cold, noinline)) static bool deny_cluster(const identity *who, route_rule rule,
                                                         failure_answer *ret_refusal) {
        char names[RQ_PERMISSION_NAMES_BYTES];
        if (rule.kind == RULE_NOBODY)
                *ret_refusal = permit_deny(who, "an entry in the -auth file, which this path needs");
        else
                *ret_refusal = permit_deny(who, "the permission %s",
                                           rq_permission_names(rule.permissions & ~who->may, names));
        return false;
}

bool permit_check_cluster(const identity *who, route_rule rule, failure_answer *ret_refusal) {
        if (rule.kind != RULE_NOBODY && (rule.permissions == 0 || rq_permissions_cover(who->may, rule.permissions)))
                return true;
        return (rule.admits_tenants && who->has_grants) || deny_cluster(who, rule, ret_refusal);
}

bool permit_is_tenant(const exchange *ex) {
        return ex->rule.admits_tenants && ex->identity != NULL &&
               !rq_permissions_cover(ex->identity->may, ex->rule.permissions);
}

void permit_admit(exchange *ex, const access_answer *answer, rq_bytes user, route_rule rule) {
        identity *who = answer->identity;
        exchange_permit(ex, who != NULL ? rq_bytes_of(who->name, who->name_size) : user, answer->may);
        if (who != NULL || ex->identity != NULL)
                exchange_set_identity(ex, who, NULL);
        ex->is_unchecked = answer->is_unchecked;
        ex->admitted_id = ex->id;
        ex->rule = rule;
}

/* `past`, `branch` and `backup` count only with `select`, and `load` only with `schema`. */
static const char *prerequisite_of(unsigned missing, unsigned has) {
        if (missing == PRIVILEGE_LOAD)
                return (has & PRIVILEGE_SCHEMA) == 0 ? "s schema and" : "";
        return (missing & PRIVILEGES_OF_TABLE) == 0 && (has & PRIVILEGE_SELECT) == 0 ? "s select and" : "";
}

__attribute__((cold, noinline)) static bool deny_database(const exchange *ex, failure_answer *ret_refusal) {
        const database_rights *r = ex->rights;
        const unsigned missing = ex->rule.privileges & ~rights_on_database(&r->now), first = missing & -missing;
        if (missing != 0)
                *ret_refusal = permit_deny(ex->identity, "the privilege%s %s on the database %s",
                                           prerequisite_of(first, r->now.database), privilege_name(first),
                                           r->name.text);
        else
                *ret_refusal = permit_deny(ex->identity, "any privilege in the database %s", r->name.text);
        return false;
}

static bool check_database(const exchange *ex, failure_answer *ret_refusal) {
        const rights *r = &ex->rights->now;
        return ((ex->rule.privileges & ~rights_on_database(r)) == 0 && rights_have_any(r)) ||
               deny_database(ex, ret_refusal);
}

static bool look_up_rights(exchange *ex, const char *name) {
        database_rights *r = identity_rights(ex->identity, ex->params.database, name);
        if (r != NULL)
                exchange_set_identity(ex, ex->identity, r);
        return r != NULL;
}

/* A cached number may have turned out to be that of an earlier database with the same name. */
static bool update_rights(exchange *ex) {
        if (ex->rule.kind == RULE_DATABASE && ex->rights->number != ex->params.database)
                return look_up_rights(ex, ex->rights->name.text);
        return identity_update_rights(ex->identity, ex->rights) >= 0;
}

bool permit_check(exchange *ex, uint64_t now_us, failure_answer *ret_refusal) {
        if (ex->identity == NULL) /* its credentials were not looked at, and may be good */
                return !permit_is_revocable(ex) ||
                       refuse(503, ERROR_UNAVAILABLE,
                              "this node has just learned that access control is enabled. Nothing was done: try again, "
                              "with credentials", ret_refusal);
        const copy_state state = access_copy_state(&ex->gw->access_copy, now_us);
        if (state == COPY_OFF)
                return refuse(401, ERROR_UNAUTHORIZED, "access control was disabled", ret_refusal);
        const identity_status status = identity_check(ex->identity);
        if (status != IDENTITY_VALID)
                return refuse(401, ERROR_UNAUTHORIZED, catalog_users_explain_status(status), ret_refusal);
        if (state != COPY_CURRENT && state != COPY_LOADING)
                return refuse(503, ERROR_UNAVAILABLE, catalog_users_explain(&ex->gw->access_copy, state), ret_refusal);
        if (!permit_check_cluster(ex->identity, ex->rule, ret_refusal))
                return false;
        if (ex->rights == NULL) /* its endpoint has not begun */
                return true;
        if (!update_rights(ex))
                return refuse(503, ERROR_OVERLOADED, FAILURE_BUSY_TEXT, ret_refusal);
        if (ex->rule.kind != RULE_DATABASE && !(permit_is_tenant(ex) && ex->params.database_name.size > 0))
                return true;
        return check_database(ex, ret_refusal);
}

bool permit_enter_database(exchange *ex, const char *name, failure_answer *ret_refusal) {
        if (!look_up_rights(ex, name))
                return refuse(503, ERROR_OVERLOADED, FAILURE_BUSY_TEXT, ret_refusal);
        ex->may_write = ex->rights->may_write;
        return permit_check(ex, rq_clock_mono_us(), ret_refusal);
}

bool permit_sees_database(const exchange *ex, const database_usage *d) {
        return permit_sees_name(ex, d != NULL ? d->number : 0, d != NULL ? d->name.text : NULL);
}

bool permit_sees_name(const exchange *ex, uint64_t number, const char *name) {
        if (ex->identity != NULL && name == NULL)
                return (ex->identity->may & RQ_MAY_ALL) != 0;
        if (ex->identity != NULL) {
                const database_rights *r = identity_rights(ex->identity, number, name);
                return r != NULL && (r->now.database & PRIVILEGE_SELECT) != 0;
        }
        const access_copy *copy = &ex->gw->access_copy;
        return ex->conn == NULL || ex->user.size > 0 ||
               (!copy->is_enabled && !copy->is_damaged &&
                rq_permissions_cover(access_everybody(ex->gw->access), RQ_MAY_QUERY));
}

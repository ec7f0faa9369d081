/* Authorizes the requests of the catalog's users. A request is checked when it is admitted, each time that it is sent
 * to another service, and while its response streams. Each check uses the newest copy of the catalog. */
#ifndef RQ_GATEWAY_PERMIT_H
#define RQ_GATEWAY_PERMIT_H

#include "request/exchange.h"

/* Whether the identity has the rule's cluster permissions. If not, *ret_refusal names what it lacks. */
bool permit_check_cluster(const identity *who, route_rule rule, failure_answer *ret_refusal);

/* Whether the request was admitted only because of route_rule.admits_tenants. */
bool permit_is_tenant(const exchange *ex);

/* Records a granted answer in the exchange. user: the name, if it is a user of the file. */
void permit_admit(exchange *ex, const access_answer *answer, rq_bytes user, route_rule rule);

/* For an exchange with an identity, once its database is known: looks up its rights there, and then is
 * permit_check(). */
bool permit_enter_database(exchange *ex, const char *name, failure_answer *ret_refusal);

/* Whether permit_check() has anything to check. */
static inline bool permit_is_revocable(const exchange *ex) {
        return ex->identity != NULL || (ex->is_unchecked && ex->gw->access_copy.is_enabled);
}

/* Whether the request may continue now. If so, ex->rights is up to date. now_us: monotonic. */
bool permit_check(exchange *ex, uint64_t now_us, failure_answer *ret_refusal);

/* The rights to send to the store, after permit_check(). Empty: it has no identity. */
static inline rq_bytes permit_rights(const exchange *ex) {
        return ex->rights != NULL ? rq_buf_bytes(&ex->rights->encoded) : (rq_bytes) {0};
}

/* Whether a client with the permission status may see this database's name and load. d: NULL for all databases. */
bool permit_sees_database(const exchange *ex, const database_usage *d);
bool permit_sees_name(const exchange *ex, uint64_t number, const char *name); /* the same; name: NULL for all */

/* A 403 that names the user and what it lacks, such as "the privilege select on the table t". */
failure_answer permit_deny(const identity *who, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif

/* Turns the name of a request's database into its number, params.database (docs/internals/databases.md).
 *
 * A cached number is only a hint: the store refuses it once the database is dropped. The cluster client then confirms
 * the name, and sends the request again. That is allowed only while params.database_is_hint is set, which ends with the
 * request's first result. So one request never reaches two databases. */
#ifndef RQ_GATEWAY_DATABASE_NAMES_H
#define RQ_GATEWAY_DATABASE_NAMES_H

#include "access.pb-c.h"
#include "base/database_settings.h"
#include "request/exchange.h"

typedef struct database_names database_names;

database_names *database_names_new(void);                   /* NULL: out of memory */
database_names *database_names_free(database_names *names); /* accepts NULL, returns it */

/* Takes an ACCESS_STATE, whose payload has the names in this node's catalog (catalog_names.h). Errors: RQ_ENOMEM. */
rq_err database_names_announce(gateway *gw, const Rq__AccessState *state, rq_bytes announced);
rq_bytes database_names_announced(const database_names *names);

/* The transaction mode of the database of this number, as this node's store has last announced. The node that took
 * a change knows it before it responds; others, once they have its entry. */
transaction_mode database_transaction_mode(const gateway *gw, uint64_t database);

/* For a request whose name was confirmed. Of the default database: as last announced. */
bool database_is_read_only(const exchange *ex);

/* For a write, a load or a backup. NULL, unless it names no database although only named ones are in use. */
const failure_answer *database_refusal_of_unnamed(const exchange *ex, bool is_backup);

/* Whether this node's store has announced that the database of this number is dropped or purged. */
bool database_is_dropped(const gateway *gw, uint64_t database);

/* A number that changes when this node learns of a drop; 0: it has seen none since its start. */
uint64_t database_drops_stamp(const gateway *gw);

/* refusal: NULL if params.database is set. The call may come before the starting function returns. */
typedef void database_resolved(exchange *ex, const failure_answer *refusal);

typedef enum database_lookup {
        LOOKUP_CACHED,    /* a hint will do */
        LOOKUP_LOCAL,     /* this node's catalog will do if it has the name, so no leader is needed then */
        LOOKUP_CONFIRMED, /* as database_confirm(); LOOKUP_LOCAL if there is no leader and the request needs none */
} database_lookup;

/* For a client's request whose params.database_name is a valid name other than "default". */
void database_resolve(exchange *ex, database_lookup lookup, database_resolved *done);

/* Reads the catalog again, after database_resolve(). The read is linearizable. */
void database_confirm(exchange *ex, database_resolved *done);

/* For a request that is about to name its database in a baton or a session text. If the number is still a hint, checks
 * it as a read at the request's consistency level would: by default, that costs the leader no round trip. */
void database_check_hint(exchange *ex, database_resolved *done);

/* For a request whose session, baton or transaction has a number. If that is the cached one, it is no longer a hint.
 * Otherwise the name is confirmed, and the caller compares the numbers. database_settle() follows database_resolve(),
 * and database_resolve_for() replaces it. */
void database_settle(exchange *ex, uint64_t expected, database_resolved *done);
void database_resolve_for(exchange *ex, uint64_t expected, database_resolved *done);

/* Whether a name that this node's catalog lacks must be confirmed, even for a request that needs no leader: there is a
 * leader to ask, or the node has not caught up with one since its start. */
bool database_may_be_unknown(const gateway *gw);

/* The database of this number is not live any more. */
void database_forget(gateway *gw, uint64_t number);

#endif

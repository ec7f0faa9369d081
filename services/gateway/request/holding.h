/* Something that a client holds between its requests, such as a session or an open transaction. api/recheck.h ends it
 * when its database is dropped, or the credential that used it last is no longer good there. */
#ifndef RQ_GATEWAY_HOLDING_H
#define RQ_GATEWAY_HOLDING_H

#include "request/exchange.h"

typedef struct holding holding;

typedef struct holding_kind {
        void (*end)(gateway *gw, holding *h); /* h is released already */
        bool outlives_jwt; /* a JWT's expiry doesn't end it: its client is expected to return with the next one */
} holding_kind;

/* Embedded in what is held. {0} is released. */
struct holding {
        const holding_kind *kind; /* NULL: released */
        rq_list node;             /* in gateway.holdings */
        uint64_t database;
        identity *identity;       /* both NULL for a client that is no user of the catalog */
        database_rights *rights;
};

/* Whether a drop or a revocation can concern this client at all. */
static inline bool holding_can_end(const exchange *client) {
        return client->identity != NULL || client->params.database != DEFAULT_DATABASE;
}

/* From now on it depends on this client's credential and database. */
void holding_acquire(holding *h, const holding_kind *kind, const exchange *client);
void holding_return(holding *h);

/* Whether its credential has been revoked, has expired, or has lost all privileges in the database. */
bool holding_has_lost_user(const gateway *gw, holding *h, uint64_t now_us);

#endif

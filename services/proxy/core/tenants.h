/* Decides who owns what a request holds (share/quota.h). The proxy checks no credentials, and a client can name any
 * database. So a request counts for its database only if a node has accepted the same credentials for it before.
 * Otherwise it counts for its client's address, which has two shares: invented names get no more than those, and a
 * new database still gets in when another one on the same machine has used up a share. */
#ifndef RQ_PROXY_TENANTS_H
#define RQ_PROXY_TENANTS_H

#include "base/keyed_hash.h"
#include "share/quota.h"

enum {
        TENANTS_MAX             = 32768, /* more than a cluster has databases; beyond that, all are forgotten */
        TENANT_CREDENTIALS_MAX  = 32,   /* the one that was learned first is forgotten */
        TENANT_ADDRESS_SHARES   = 2,
};

/* Set the members before `known`, and zero the rest. A database is a key from traffic_database_key(). */
typedef struct tenants {
        rq_hash_key key;     /* random */
        const quota *memory; /* tells which share of an address is less used */
        rq_table known;
        uint64_t unverified[TENANT_ADDRESS_SHARES]; /* the database that has each share */
} tenants;

void tenants_done(tenants *t);

/* authorization: the header's value, which may be empty. The result is `database` if the credentials are known. */
uint64_t tenants_owner(tenants *t, uint64_t database, rq_bytes authorization, uint64_t address);

/* A node has accepted or refused these credentials. If memory is short, they stay unknown. */
void tenants_accept(tenants *t, uint64_t database, rq_bytes authorization);
void tenants_refuse(tenants *t, uint64_t database, rq_bytes authorization);

/* For the status. Does nothing unless the database was accepted. */
void tenants_set_name(tenants *t, uint64_t database, const char *name);
/* NULL: the owner is an address, or its name isn't known. */
const char *tenants_name(const tenants *t, uint64_t owner);

#endif

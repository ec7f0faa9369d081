#include "core/tenants.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/traffic.h"

typedef struct tenant {
        uint64_t credentials[TENANT_CREDENTIALS_MAX]; /* hashes; 0: unused */
        size_t next;
        char name[TRAFFIC_NAME_BYTES];
} tenant;

void tenants_done(tenants *t) {
        size_t cursor = 0;
        for (tenant *known; (known = rq_table_next(&t->known, &cursor, NULL)) != NULL;)
                free(known);
        rq_table_done(&t->known);
        t->known = (rq_table) {0};
}

static uint64_t hash_of(const tenants *t, rq_bytes authorization) {
        return rq_keyed_hash(&t->key, authorization).low | 1;
}

static uint64_t *find(const tenants *t, uint64_t database, uint64_t hash) {
        tenant *known = rq_table_get(&t->known, database);
        for (size_t i = 0; known != NULL && i < TENANT_CREDENTIALS_MAX; i++)
                if (known->credentials[i] == hash)
                        return &known->credentials[i];
        return NULL;
}

static uint64_t share_of(uint64_t address, size_t index) {
        const uint64_t parts[] = { address, index };
        return quota_owner_of(rq_bytes_of(parts, sizeof parts));
}

uint64_t tenants_owner(tenants *t, uint64_t database, rq_bytes authorization, uint64_t address) {
        size_t least = 0;
        if (find(t, database, hash_of(t, authorization)) != NULL)
                return database;
        for (size_t i = 0; i < TENANT_ADDRESS_SHARES; i++) {
                if (t->unverified[i] == database)
                        return share_of(address, i);
                if (quota_held(t->memory, share_of(address, i)) < quota_held(t->memory, share_of(address, least)))
                        least = i;
        }
        t->unverified[least] = database;
        return share_of(address, least);
}

void tenants_accept(tenants *t, uint64_t database, rq_bytes authorization) {
        const uint64_t hash = hash_of(t, authorization);
        if (find(t, database, hash) != NULL)
                return;
        tenant *known = rq_table_get(&t->known, database);
        if (known == NULL) {
                if (t->known.count == TENANTS_MAX)
                        tenants_done(t);
                known = calloc(1, sizeof *known);
                if (known == NULL || rq_table_put(&t->known, database, known) < 0) {
                        free(known);
                        return;
                }
        }
        known->credentials[known->next++ % TENANT_CREDENTIALS_MAX] = hash;
}

void tenants_refuse(tenants *t, uint64_t database, rq_bytes authorization) {
        uint64_t *found = find(t, database, hash_of(t, authorization));
        if (found != NULL)
                *found = 0;
}

void tenants_set_name(tenants *t, uint64_t database, const char *name) {
        tenant *known = rq_table_get(&t->known, database);
        if (known != NULL)
                (void) snprintf(known->name, sizeof known->name, "%s", name);
}

const char *tenants_name(const tenants *t, uint64_t owner) {
        const tenant *known = rq_table_get(&t->known, owner);
        return known != NULL && known->name[0] != '\0' ? known->name : NULL;
}

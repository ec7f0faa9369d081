/* How rq-backup and rq-gateway tell a cluster's own named databases from those of an unfinished -auto-restore. */
#ifndef RQ_PROTO_RESTORED_DATABASES_H
#define RQ_PROTO_RESTORED_DATABASES_H

#include "catalog.h"

/* The create_key of the databases that -auto-restore creates. */
#define RESTORE_KEY UINT64_C(0x65726f7473657271)

/* True: the cluster has data, and nothing may be restored into it. */
static inline bool catalog_has_own_databases(const database_catalog *c) {
        for (size_t i = 0; i < c->count; i++)
                if (c->entries[i].create_key != RESTORE_KEY || c->entries[i].state == DATABASE_DROPPED)
                        return true;
        return false;
}

#endif

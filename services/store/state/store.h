/* The state of the store service: what exists once for each node. */
#ifndef RQ_STORE_STORE_H
#define RQ_STORE_STORE_H

#include "catalog.h"
#include "compare/profile.h"
#include "core/commit_stream.h"
#include "database/database.h"
#include "execute/temporaries.h"
#include "ipc/ipc_endpoint.h"
#include "mark_table.h"
#include "registry/router.h"
#include "repair/repairs.h"
#include "requests/gateways.h"
#include "requests/reads.h"
#include "requests/results.h"
#include "retention/named_history.h"
#include "service/service.h"
#include "sqlite/extensions.h"
#include "sqlite/pulse.h"
#include "sqlite/statement_figures.h"
#include "state/config.h"

typedef struct snapshots snapshots; /* snapshots.h */
typedef struct horizon horizon; /* horizon.h */
typedef struct change_links change_links; /* change_links.h */

typedef struct store {
        rq_service *service;
        store_config config;
        extensions *extensions;
        database *db;            /* slot 0 of the registry. Its files also have what concerns the whole store */
        router *router;
        registry *registry;      /* the router's */
        registry_summary all;    /* the conditions of the databases, as of the last APPLIED */
        database_totals totals;
        inventory inventory;
        named_history named_history;
        store_state furthest;    /* of the database that had the latest entry when the catalog was read */
        uint64_t told_full_hash; /* of the catalog at the last DATABASES_FULL */
        Rq__AccessState told_access;  /* the last ACCESS_STATE */
        struct { uint64_t schema_index, opened_index, again_us; bool is_empty; } default_schema; /* access_state.c */
        catalog_stamp told_catalog;   /* of the catalog that it described */
        uint64_t first_commit_index; /* that consensus has said in this run; 0: none yet */
        reads *reads;
        horizon *horizon;
        struct scrub *scrub;
        results *results;
        snapshots *snapshots;
        repairs *repairs;
        change_links *change_links;
        gateways gateways;
        statement_figures *figures;
        temporaries *temporaries;
        struct cuts *cuts;
        ipc_listener *listener;
        rq_timer tick, refetch, tell;
        bool tell_pending, has_news; /* for the next APPLIED */
        bool replacing;          /* a snapshot is about to replace all databases: there is no stream */
        rq_task stopped;         /* runs when all is sent that the last turn had to send */

        ipc_link *consensus;     /* NULL: not connected */
        commit_stream stream;
        uint64_t commit_index;   /* as consensus said last; 0: it hasn't yet */
        transaction_budget transaction_budget; /* of all databases */
        bool disk_full, told_disk_full; /* the next entry can't be applied for lack of space; and consensus knows it */
        load_shortage shortage;  /* of room for a load; consensus is to be told */
        silent_load silent;      /* that is to be given up; likewise */
        bool snapshot_waits;     /* one for another node could not begin since the last tick */
        uint64_t told_checkpoint_index;
        struct {
                mark_table table;
                mark_cursor told;     /* to consensus, since the last FETCH */
                uint64_t floor_index; /* when the catalog was last checked */
                database_mark digests[OUTCOME_MARKS_MAX]; /* the latest, as a ring */
                size_t digest_count;
        } marks;                      /* replication/outcomes.c */
        execution_profile profile;
        bool is_moved;       /* the directory may be another node's (disk/place.h), and consensus hasn't seen it yet */
        bool place_recorded; /* in this run */
        /* The SQL level that all members know, as the entries say that have come, applied or not. */
        uint32_t members_level;
        bool out; /* the database differs again: nothing is served until an operator has looked. misfit says why */
        uint64_t told_stuck_index; /* the entry that consensus was told the store is stuck at, since the last FETCH */
        uint64_t told_large_index; /* likewise, the one that needs more disk than there is */
        uint64_t wanted_index;     /* another node's snapshot, as of this entry or later, is wanted; 0: no */
        bool fetch_wanted;
        bool stopping;
        uint64_t stop_by_us;
        /* Why nothing is served: consensus says that this database isn't that of its log; "": it
         * is. */
        char misfit[192];
        char status[192];        /* what the supervisor was told last */
} store;

#endif

/* The store service: owns the database and what exists once for each node, and passes events between them. */
#ifndef RQ_STORE_SERVICE_H
#define RQ_STORE_SERVICE_H

#include "compare/profile.h"
#include "config.h"
#include "core/commit_stream.h"
#include "database/database.h"
#include "execute/temporaries.h"
#include "gateways.h"
#include "ipc/ipc_endpoint.h"
#include "reads.h"
#include "named_history.h"
#include "registry/router.h"
#include "results.h"
#include "service/service.h"
#include "sqlite/extensions.h"
#include "sqlite/pulse.h"
#include "sqlite/statement_figures.h"

typedef struct snapshots snapshots; /* snapshots.h */
typedef struct horizon horizon; /* horizon.h */
typedef struct change_links change_links; /* change_links.h */

extern const rq_service_def store_service;

typedef struct store {
        rq_service *service;
        store_config config;
        extensions *extensions;
        database db;             /* the default database */
        router *router;
        registry *registry;      /* the router's: the named databases */
        registry_summary named;  /* their conditions, as of the last APPLIED */
        named_history named_history;
        atomic_uint branch_count; /* of all databases */
        store_state furthest;    /* of the database that had the latest entry when the catalog was read */
        rq_buf told_full;        /* the body of the last DATABASES_FULL */
        Rq__AccessState told_access;  /* the last ACCESS_STATE */
        uint64_t told_names;          /* catalog_names_version() of its payload */
        uint64_t first_commit_index; /* that consensus has said in this run; 0: none yet */
        reads *reads;
        horizon *horizon;
        results *results;
        snapshots *snapshots;
        change_links *change_links;
        gateways gateways;
        statement_figures *figures;
        temporaries *temporaries;
        struct cuts *cuts;
        ipc_listener *listener;
        rq_wake applied;         /* signalled when the writer's thread has news */
        rq_timer tick, refetch, tell;
        bool tell_pending;
        rq_timer reopen;         /* reopen.c */
        bool reopening;          /* the files are about to be opened anew: no new reads; no stream, unless routed */
        bool replacing;          /* with reopening: a snapshot replaces all databases (disk/incoming.h) */
        uint64_t reopen_by_us;
        rq_task stopped;         /* runs when all is sent that the last turn had to send */

        ipc_link *consensus;     /* NULL: not connected */
        commit_stream stream;
        uint64_t commit_index;   /* as consensus said last; 0: it hasn't yet */
        transaction_budget transaction_budget; /* of all databases */
        bool disk_full, told_disk_full; /* the next entry can't be applied for lack of space; and consensus knows it */
        load_shortage shortage;  /* of room for a load; consensus is to be told */
        uint64_t told_checkpoint_index;
        execution_profile profile;
        bool is_moved;       /* the directory may be another node's (disk/place.h), and consensus hasn't seen it yet */
        bool place_recorded; /* in this run */
        /* The SQL level that all members know, as the entries say that have come, applied or not. */
        uint32_t members_level;
        bool out; /* the database differs again: nothing is served until an operator has looked. misfit says why */
        uint64_t told_stuck_index; /* the entry that consensus was told the store is stuck at, since the last FETCH */
        uint64_t told_large_index; /* likewise, the one that needs more disk than there is */
        bool fetch_wanted;
        bool stopping, finished; /* finished: the writer's thread has ended */
        uint64_t stop_by_us;
        /* Why nothing is served: consensus says that this database isn't that of its log; "": it
         * is. */
        char misfit[192];
        char status[192];        /* what the supervisor was told last */
} store;

/* For dispatch. */

/* Errors: RQ_EPROTO, RQ_ECORRUPT, RQ_EVERSION, RQ_ENOMEM: close the link. */
rq_err store_committed(store *s, const committed_batch *batch, uint64_t commit_index, rq_bytes records);
void store_consensus_up(store *s, ipc_link *link);
void store_consensus_down(store *s, ipc_link *link);
/* Consensus says that this database isn't that of its log. Nothing is served until consensus sends
 * entries. reason: copied. */
void store_misfit(store *s, rq_bytes reason);
/* The outcomes of a majority differ from ours: the database is to be kept aside. */
void store_set_aside(store *s, uint64_t index, uint64_t own_hash, uint64_t majority_hash);
/* Another node's database, as of index or later, is to replace ours. reason: copied. */
void store_reseed(store *s, uint64_t index, rq_bytes reason);
void store_gateway_up(store *s, ipc_link *link);
void store_gateway_down(store *s, ipc_link *link);

/* Opens the files anew, after files_swap(). New reads wait, and running ones get some time. Then
 * the writer's thread, the readers and the files are made again. Results of writes that are on
 * their way stay. */
void store_reopen(store *s);
/* Likewise after incoming_commit(), for all databases. The stream ends. The store must not be reopening. */
void store_replace_all(store *s);
rq_err store_reopen_init(store *s);

/* For service.c: tells consensus the digest of a piece of the content. Takes what the result holds. */
void store_digested(store *s, digest_result *result);

/* For databases.c: a named database, or the floor, has moved. */
void store_progressed(store *s);

/* The database differs once more: nothing is served until an operator has looked. */
void store_serve_nothing(store *s);

/* For reopen.c. */
rq_err store_open_database(store *s);
void store_fetch(store *s);

/* Says in one line what the store does now. Returns text. */
char *store_condition(store *s, char *text, size_t size);

#endif

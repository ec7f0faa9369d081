/* The state that all layers of the gateway share. State of a higher layer is an opaque pointer here. service.h creates
 * and frees it. */
#ifndef RQ_GATEWAY_GATEWAY_H
#define RQ_GATEWAY_GATEWAY_H

#include <stdbool.h>
#include <stdint.h>

#include "auth/access.h"
#include "auth/node_date.h"
#include "base/bytes.h"
#include "base/rng.h"
#include "base/steady_clock.h"
#include "core/consistency.h"
#include "core/metrics.h"
#include "core/mirror_table.h"
#include "core/usage.h"
#include "server/wheel.h"
#include "server/http_server.h"
#include "ipc/ipc_endpoint.h"
#include "json/json_body.h"
#include "log/log.h"
#include "loop/background.h"
#include "record.h"
#include "share/quota.h"
#include "state/config.h"
#include "tls/tls_watch.h"

enum {
        JSON_BODIES_KEPT       = 64,               /* idle parsers that are kept */
        LINKS_LOST_MAX         = 2, /* a read under which so many links broke isn't sent again: it may be the reason */
        RESULT_CREDIT_BYTES    = 256 * 1024,       /* how much of a result may be under way to a slow client */
        CREDIT_BYTES_MIN       = 32 * 1024,        /* credit is given back in steps of at least that */
        FILE_CREDIT_BYTES      = 2 * 1024 * 1024,  /* the same for a backup, with fewer turns for so many bytes */
        LINK_WAIT_MS           = 3000, /* how long a request that wasn't sent waits for a service that restarts */
        STORE_RESTART_MS       = 10000, /* writes wait longer for the store, until it has been gone for this long */
        LOST_LINK_WAIT_MS      = 10000, /* how long a write waits for its result after a link broke */
        STATUS_WAIT_MS         = 1000,
        /* If there are too many requests, one whose body takes longer than this gives way. */
        ARRIVING_MS            = 1000,
        DRAIN_NOTICE_MS        = 10000, /* load balancers check every few seconds, and want several failures */
        TIMEOUT_DEFAULT_S      = 30,
        QUEUE_BATCH_BYTES_MAX  = 4 * 1024 * 1024, /* of queued writes in one entry; a single one may be larger */
        QUEUE_BATCH_WAIT_S     = 60,   /* how long the outcome of a batch is waited for */
        QUEUE_PAUSE_MS         = 250,  /* the pause before a refused batch is tried again */
        /* How long requests in work may take at SIGTERM. A container has 10 s for all services. */
        STOP_WAIT_MS           = 4000,
        STOP_LAST_WORDS_MS     = 500,              /* and how long clients then have to take their last answer */
        NODE_TEXT_BYTES        = 256,
        GATEWAY_URL_BYTES      = NODE_TEXT_BYTES + 16,
        GATEWAY_JOINS_MAX      = 16,   /* nodes that want to join and whose password is being checked */
};

/* The node's state, as consensus says it in NODE_STATE. known: it has come since the link is up. */
typedef struct node_view {
        bool known, ready;
        bool catching_up;             /* the node has yet to catch up before it becomes a voter */
        bool is_sole_voter;           /* no other node could lead */
        node_role role;
        uint64_t term;
        uint32_t members;             /* the number of the cluster's members; 0: not known */
        uint32_t feature_level;       /* what all members understand in the log. It outlasts the link; 0: never told */
        uint64_t clock_start_us;      /* for node_date_us() */
        int64_t log_clock_start_us;   /* the clock of the log, minus the monotonic clock */
        steady_clock clock;
        rq_uuid database_id;          /* zero: not known */
        rq_uuid weak_store;           /* the store that answers weak reads by itself; zero: none does */
        uint8_t disk_uuid[RQ_UUID_BYTES];
        size_t disk_uuid_size;
        uint64_t epoch;               /* the epoch of tokens (hazard 33): every forced recovery makes another one.
                                       * 0: not known yet, as on a node that has not joined a cluster */
        char node_id[NODE_TEXT_BYTES];
        char left_behind[2 * NODE_TEXT_BYTES]; /* why this node never has a leader again; "": it may */
        char leader_id[NODE_TEXT_BYTES], leader_raft_addr[NODE_TEXT_BYTES], leader_api_addr[NODE_TEXT_BYTES];
} node_view;

/* Whether a member can't read the notes of sessions in the log. */
static inline bool node_view_lacks_sessions(const node_view *node) {
        return node->known && node->feature_level < SESSIONS_LEVEL;
}

/* A question of consensus that waits until a password is checked (join_users.h). */
typedef struct gateway_join {
        uint64_t check;               /* 0: the place is free */
        uint64_t request_id;
        bool read_replica;
} gateway_join;

typedef struct hrana_streams hrana_streams;
typedef struct named_sessions named_sessions;

typedef struct exchange exchange;
typedef struct exchange_hooks exchange_hooks;
typedef struct operation operation;

/* All requests in progress, and their deadlines (request/exchange.h). */
typedef struct exchange_pool {
        const exchange_hooks *hooks;
        exchange **slots;
        uint32_t *free_slots;
        uint32_t slot_count, used_count, free_count;
        wheel deadlines;
        rq_timer tick;
        bool tick_set;
} exchange_pool;

/* Draining (api/drain.h). */
typedef struct drain {
        bool on;
        uint64_t since_us, offered_us; /* offered_us: when leadership was last offered to others; 0: never */
        uint64_t stopped_us;           /* drain_stop() */
        rq_timer look;                 /* for WebSockets to end */
} drain;

#define DRAIN_TEXT "this node is drained, nothing was done, ask another one"

/* The wait for an automatic restore (cluster/restore_wait.h). */
typedef struct restore_wait {
        bool holds;                    /* not decided, as far as is known */
        rq_timer timer;
} restore_wait;

#define RESTORE_WAIT_TEXT "the database is being restored from a backup: see the journal of rq-backup"

/* The process of another service, as of the last time that its link came up, and how often it was a new one since
 * the gateway's start. */
typedef struct service_seen { rq_uuid incarnation; uint64_t restarts; } service_seen;

typedef struct gateway {
        rq_loop *loop;
        const gateway_config *config;
        int run_dir_fd;
        rq_uuid incarnation;
        http_server *http;
        rq_tls *tls;                  /* NULL: plain */
        rq_tls_watch *tls_watch;
        access_control *access;
        access_copy access_copy;
        struct password_thread *hashing; /* hashes new passwords; NULL until the first one */
        struct access_refresher *access_refresher; /* cluster/access_refresh.h */
        ipc_connector *consensus, *store;
        ipc_connector *backup;        /* NULL: there are no automatic backups */
        service_seen seen_consensus, seen_store;
        uint64_t store_gone_us;       /* when its link last broke, or this gateway started */
        node_view node;
        metrics metrics;
        usage_table usage;
        mirror_table mirrors;
        uint64_t started_wall_us, started_mono_us;
        uint64_t last_backup_wall_us; /* when the last backup was sent whole; 0: none was */

        exchange_pool exchanges;
        rq_background *parser;         /* request/parsing.h */
        quota quotas[RESOURCE_LAST_OF_GATEWAY + 1]; /* request/shares.h */
        rq_timer otlp_timer;          /* otlp.h */
        struct alarm_watch *alarms;   /* alarms/alarm_watch.h */
        struct past_watch *past;      /* figures/past_watch.h */
        struct rq_service *service;   /* whose configuration this is; NULL: nobody's */
        bool stopping;
        rq_list waiting;              /* exchanges that wait for a link */
        rq_list arriving;             /* requests with data whose body is coming, the oldest first */
        rq_list holdings;             /* request/holding.h */
        rq_timer recheck_timer;       /* api/recheck.h */
        rq_list node_waits;           /* exchanges that wait for the node's state to change */
        uint64_t leaderless_since_us; /* monotonic; 0: a leader is known */
        rq_timer leaderless_timer;    /* api/pages.h */
        struct write_queues *queues;  /* cluster/queue.h */
        struct write_locks *locks;    /* cluster/write_locks.h */
        struct size_trials *trials;   /* cluster/size_trials.h */
        struct database_names *names; /* cluster/database_names.h */
        restore_wait restore;
        drain drain;
        hrana_streams *hrana;         /* libSQL's streams between two requests */
        struct idle_transactions *idle_transactions; /* session/idle_transactions.h */
        named_sessions *named;        /* sessions with a URL */
        struct response_budget *responses; /* session/response_budget.h */
        uint64_t breaks;              /* how often the link to consensus broke so far */
        uint64_t barriers;            /* the last of these breaks for which a barrier was sent */
        bool seeks_results;           /* a barrier is in progress for results that may be lost with the store's link */
        json_body *bodies[JSON_BODIES_KEPT];
        size_t body_count;
        gateway_join joins[GATEWAY_JOINS_MAX];
        rq_log_limit error_log, warning_log;
        struct denial_quota *denials; /* of the catalog's users */

        void (*on_node)(void *arg);   /* called when node may have changed; NULL: nobody asks */
        void *on_node_arg;
        bool gave_up;                 /* the gateway stops, and the time for queued writes is over */
} gateway;

static inline bool leader_is_known(const gateway *gw) { return gw->node.known && gw->node.leader_id[0] != '\0'; }
static inline uint64_t gateway_date_us(const gateway *gw) { return node_date_us(gw->node.clock_start_us); }
/* An estimate. It is later than the date while the cluster's clock is frozen. */
static inline uint64_t gateway_log_clock_us(const gateway *gw) {
        return rq_clock_mono_us() + (uint64_t) gw->node.log_clock_start_us;
}
/* Whether the node is being drained, and load balancers have had the time to notice. */
bool gateway_is_drained(const gateway *gw);
/* The URL by which clients reach the HTTP port at an advertised address, which says https:// itself
 * if need be. Returns url. */
const char *gateway_url(const char *address, char url[static GATEWAY_URL_BYTES]);
/* Writes at most a few lines a second, and says how many were left out. */
void gateway_log_error(gateway *gw, const char *text);
void gateway_log_fields(gateway *gw, const char *const *fields, const char *text); /* as for rq_log_write() */

#endif

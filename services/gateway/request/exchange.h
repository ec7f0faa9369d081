/* The context of one request, from its complete headers to the end of its response. A request that the gateway makes
 * for itself has an exchange without a connection.
 *
 * Exchanges are pooled. Other services know one by its id, which combines its slot with the number of times that the
 * slot was used, so a late reply to an earlier use finds nothing. */
#ifndef RQ_GATEWAY_EXCHANGE_H
#define RQ_GATEWAY_EXCHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/list.h"
#include "catalog.h"
#include "core/database_path.h"
#include "core/failure.h"
#include "core/params.h"
#include "key_use.h"
#include "server/http_conn.h"
#include "state/gateway.h"
#include "users/permissions.h"

typedef struct endpoint endpoint;
typedef struct parsing parsing;

enum { EXCHANGE_OWN_BYTES = 64 };

/* The transitions are in exchange.c. */
typedef enum exchange_state {
        EX_FREE,        /* its slot is unused */
        EX_ACTIVE,      /* its body arrives, or its owner works on it. It has no time limit of its own */
        EX_HELD,        /* it waits for what exchange.wait says */
        EX_SENT,        /* consensus or the store has its operation (cluster/operation.h) */
        EX_STATES,
} exchange_state;

/* A request's Idempotency-Key, and its X-Rq-Attempt and X-Rq-Deadline (cluster/idempotency.h). */
typedef struct request_key {
        key_use use;
        uint64_t deadline_us;   /* cluster time after which it writes nothing under that key; 0: it has no key */
        uint16_t attempt;       /* 0: none */
        bool has_deadline;      /* deadline_us is the client's, not derived from the arrival */
} request_key;

/* What the catalog says of a request's database, if it was read for this request (cluster/database_names.h). */
typedef struct database_facts {
        uint64_t size_limit;    /* 0: none */
        bool is_above_limit;    /* of a queued write: and it still needs a trial */
        bool is_read_only;
        uint64_t lost_name_index, took_name_index; /* as in CatalogEntry */
} database_facts;

/* A reason to wait, and the events that end the wait. Each file that makes requests wait has one of these for each
 * reason. An event whose function is NULL doesn't end the wait. */
typedef struct exchange_wait {
        void (*on_deadline)(exchange *ex);
        /* A frame of this type came under the exchange's id. An error (RQ_EPROTO) closes the link. */
        unsigned reply;
        rq_err (*on_reply)(exchange *ex, ipc_link *link, const ipc_frame *frame);
        void (*on_failed)(exchange *ex, const failure *f); /* REQUEST_FAILED under its id */
        void (*on_link_down)(exchange *ex, ipc_role role); /* of another service */
        void (*on_node_state)(exchange *ex); /* gateway.node has changed, perhaps */
} exchange_wait;

struct exchange {
        gateway *gw;
        http_conn *conn;           /* NULL: a request of the gateway's own */
        const endpoint *endpoint;  /* likewise */
        uint64_t id;
        uint32_t slot, uses;
        params params;
        database_name database_name; /* from database_resolve() on. A copy: a call may outlive its client's request */
        database_facts facts;
        request_key key;
        rq_permissions may;        /* its client's permissions */
        /* For a user of the catalog (request/permit.h); else NULL. Both are held until the exchange ends. */
        identity *identity;
        database_rights *rights;   /* from the time that its database is known */
        uint64_t admitted_id;      /* with an identity: the exchange whose connection brought the credentials */
        route_rule rule;
        bool is_unchecked;         /* it was admitted because this node had no users */
        bool may_write;            /* its client has the permission execute, or a privilege to write some table */
        bool may_read_answers;     /* its client may read idempotency records, which a backup contains, too */
        bool awaits_database;      /* its endpoint has not begun: the name of its database is being resolved */
        bool has_begun;            /* its endpoint has */
        usage_counts tally;        /* request/tally.h */
        rq_buf user;               /* its client's verified name; empty: anonymous */
        rq_buf body;               /* unless the endpoint parses it as it arrives */
        parsing *parsing;          /* of its input, on another thread; NULL: none */
        struct {                   /* what it has of its database's shares (request/shares.h), until it ends */
                quota_hold slot;   /* as a request, a reader of changes or a WebSocket's stream */
                quota_hold body, read;
        } holds;
        const quota *exceeded;     /* api/ending.h; NULL: it is within its shares, or confirmed */
        rq_buf location;           /* the target as sent, if the client asked to be redirected */

        uint64_t started_ns;       /* monotonic */
        uint64_t deadline_us;      /* monotonic: when the client's timeout ends */
        exchange_state state;
        const exchange_wait *wait; /* for EX_HELD */
        void (*go_on)(exchange *ex); /* for exchange_go_on() */
        void (*on_resolved)(exchange *ex, const failure_answer *refusal); /* database_names.h, access_refresh.h */
        wheel_entry deadline;      /* of the present state */
        rq_list waiting;           /* a node of the list that belongs to the present wait */
        rq_list arriving;          /* a node of gw->arriving, while the body arrives */

        /* The cluster client's state (cluster/operation.h), opaque here. It belongs to the slot, and is never NULL. */
        operation *op;
        /* The endpoint's state: exchange_own(). */
        _Alignas(max_align_t) uint8_t own[EXCHANGE_OWN_BYTES];
        void (*on_free)(exchange *ex); /* releases what that state holds; NULL: nothing */
};

/* The memory for the state that only the endpoint's own file knows, zeroed when the exchange begins. That file
 * declares a struct of at most EXCHANGE_OWN_BYTES for it. */
static inline void *exchange_own(exchange *ex) { return ex->own; }

static inline const exchange *exchange_of_operation(const operation *op) { return (const exchange *) op - 1; }

/* The request's decoded path after the first occurrence of prefix that follows the base URL.
 * Empty if it does not occur. */
rq_bytes exchange_path_after(const exchange *ex, const char *prefix);

/* The URL of the request's database at this node, with a final slash; only its path if the node has no URL of its own.
 * Appends it. Errors: RQ_ENOMEM. */
rq_err exchange_put_base_url(const exchange *ex, rq_buf *out);

/* Records who its client is, and what it may do with SQL. Without memory the name is left out: no right
 * depends on it. */
void exchange_permit(exchange *ex, rq_bytes user, rq_permissions may);
/* The same, for a request that is made on behalf of another. It also gets the name of that one's database. */
void exchange_permit_as(exchange *ex, const exchange *client);

/* Replaces both references. Accepts NULL for either. */
void exchange_set_identity(exchange *ex, identity *who, database_rights *rights_there);

static inline uint64_t exchange_timeout_of(const params *p) {
        return p->has_timeout && p->timeout_ns > 0 ? ((uint64_t) p->timeout_ns + 999) / 1000
                                                   : TIMEOUT_DEFAULT_S * UINT64_C(1000000);
}

/* The client's whole timeout, and what is left of it. */
static inline uint64_t exchange_timeout_us(const exchange *ex) { return ex->deadline_us - ex->started_ns / 1000; }
uint64_t exchange_time_left_us(const exchange *ex);

/* Limits the time in the present state. Replaces an earlier limit. */
void exchange_set_deadline(exchange *ex, uint64_t after_us);
/* Makes the exchange wait, for at most so long. Replaces an earlier wait. */
void exchange_hold(exchange *ex, const exchange_wait *wait, uint64_t after_us);
void exchange_end_wait(exchange *ex);
/* Ends the wait, and calls ex->go_on. */
void exchange_go_on(exchange *ex);
static inline bool exchange_waits_for(const exchange *ex, const exchange_wait *wait) {
        return ex->state == EX_HELD && ex->wait == wait;
}

/* For cluster/progress.c. Leaving ends the time limit. */
void exchange_enter_sent(exchange *ex);
void exchange_leave_sent(exchange *ex);

/* Calls on_node_state of each waiting exchange once. It may continue to wait, or begin another wait. */
void exchange_tell_node_state(gateway *gw);

/* Appends all nodes of one list of waiting exchanges to another. */
void exchange_move_all(rq_list *from, rq_list *to);

/* What the pool needs from the cluster client, which is a higher layer. */
struct exchange_hooks {
        size_t operation_bytes;
        void (*init)(operation *op);       /* the slot is new, and zeroed */
        void (*reset)(exchange *ex);       /* the exchange ends: prepares ex->op for the slot's next use */
        void (*destroy)(operation *op);    /* the slot is freed */
        void (*on_deadline)(exchange *ex); /* in EX_SENT */
};

enum { EXCHANGES_MAX = 1 << 20 };

rq_err exchange_pool_init(gateway *gw, const exchange_hooks *hooks);
void exchange_pool_done(exchange_pool *pool); /* also frees exchanges that are still in use */

/* NULL: out of memory, or the pool is full. */
exchange *exchange_open(gateway *gw, http_conn *conn, uint64_t started_ns, uint64_t timeout_us);
/* The same for a request of the gateway's own, which starts now. */
exchange *exchange_open_internal(gateway *gw, uint64_t timeout_us);
void exchange_free(exchange *ex);

/* Empties a buffer of a slot. Only a small one keeps its memory. */
void exchange_trim(rq_buf *buf);

/* Logs at a limited rate, with the request's ids. */
void exchange_log_error(const exchange *ex, const char *text);

/* Gives the exchange another id. Answers that still come under the old one find nobody. */
void exchange_renew_id(exchange *ex);

/* NULL: it was answered or given up, or the id is of an earlier use. */
exchange *exchange_find(const exchange_pool *pool, uint64_t id);

/* Walk over all in use: *cursor starts at 0; NULL at the end. */
exchange *exchange_next(const exchange_pool *pool, uint32_t *cursor);

#endif

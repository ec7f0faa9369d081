/* What a request asks of consensus or the store, and the outcome. Each exchange has one (ex->op), zeroed when the
 * exchange begins. The caller fills in the request, and starts it with a function of backend.h. */
#ifndef RQ_GATEWAY_OPERATION_H
#define RQ_GATEWAY_OPERATION_H

#include "core/consistency.h"
#include "core/sql_hint.h"
#include "gzip/gzip.h"
#include "ipc/ipc_window.h"
#include "messages/message.h"
#include "request/exchange.h"
#include "session_notes.h"

typedef enum operation_way {
        WAY_PROPOSE,    /* through the log, by consensus */
        WAY_READ,       /* a read that needs an index, by consensus */
        WAY_QUERY,      /* a read that needs none, by the store */
} operation_way;

/* Says who gets the result of the statements. */
typedef enum operation_kind {
        EXCHANGE_ANSWERS, /* its client, as the answer */
        EXCHANGE_CALL,    /* `done`: a step of a client's request (calls.h), with a client's limits and second tries */
        EXCHANGE_OWN,     /* `done`: the gateway itself wants to know */
        EXCHANGE_BATCH,   /* `done`: they are queued writes of several clients */
} operation_kind;

/* Gets the result of an internal request, whole unless result_cut; or, with a status other than 200, what went wrong.
 * Owns the exchange from then on: it frees it, or sends it again. */
typedef void operation_done(exchange *ex, unsigned status, rq_bytes result);

/* The statements on their way to consensus and store. Only backend*.c look into this. */
typedef struct operation_trip {
        uint64_t first_sent_us; /* monotonic; 0: it wasn't sent */
        uint32_t links_lost;    /* for a read: how often a link broke under it */
        bool past_consensus;    /* a weak read that went to the store at once */
        uint64_t sent_as;       /* its frame's number on the link to consensus (ipc_link_sent_count()) */
        bool link_lost;         /* for a write: the link to consensus broke, */
        uint64_t lost_at;       /* at this break (gateway.breaks) */
        bool proposed_here;     /* it was proposed while this node led: the write is in this node's log, or nowhere */
        bool store_lost;        /* the link to the store broke since the request was sent */
        bool tried_log;         /* by its first words the request was a read, but it had to be proposed */
        bool passed_trial;      /* size_trials.h */
        bool was_audited;
        uint8_t stale_count;    /* how often the store has refused its rights as stale */
        uint64_t rights_index;  /* the catalog index of the rights that it was sent with */
        uint64_t credit_due;    /* bytes that were passed on and not given back to the store yet */
} operation_trip;

/* The status documents of the other services (documents.h). */
typedef struct documents {
        unsigned asked;         /* those that were asked for and have not arrived */
        struct json_t *of_consensus, *of_store, *of_backup;
} documents;

struct operation {
        /* The request. */
        operation_kind kind;
        operation_way way;
        read_level level;
        uint32_t statement_count;
        bool request_mode;      /* reads and writes may be mixed: /db/request */
        bool typed;             /* values are returned with their types: Render.typed */
        bool describe;          /* no statement runs: Render.describe */
        bool as_query;          /* it is /db/query of a session, or a call for that */
        bool may_write_later;   /* with as_query: its transaction may write through another route */
        bool in_read_transaction; /* it may not write because of BEGIN TRANSACTION READONLY */
        bool changes_no_rows;   /* its write cannot conflict with a transaction, so it ignores the write lock */
        bool ignores_read_only; /* of a load */
        bool awaits_restore;    /* the gateway reads for a client, so the read is held too (restore_wait.h) */
        bool ignores_restore;   /* of that client: it is not */
        bool needs_committed;   /* its read must also see committed writes that no node has finished yet */
        bool checks_readiness;  /* its read is the check of /readyz */
        bool is_barrier;        /* its read follows the results of all earlier writes, of any database */
        bool of_catalog;        /* `more` is a CatalogQuery or a CatalogChange (catalog_requests.h) */
        bool reads_users;       /* that query is for the access catalog (access_refresh.h) */
        bool has_own_sql;       /* its statements are the gateway's, so the client's rights don't restrict them */
        key_use key_use;        /* of its Idempotency-Key (idempotency.h) */
        uint64_t key_deadline_us; /* cluster time after which it writes nothing under that key; 0: it has no key */
        uint16_t attempt;       /* X-Rq-Attempt; 0: none */
        bool has_deadline;      /* key_deadline_us is the client's X-Rq-Deadline, not derived from the arrival */
        bool is_above_limit;    /* its database exceeds size_limit. Of a queued write: and it still needs a trial */
        message_interactive interactive;   /* a step of a transaction that the store keeps open */
        sql_begin_mode begin_mode;         /* of its first step */
        bool writes;            /* that step or its transaction is meant to write (writers.h) */
        char session[SESSION_NOTES_BYTES]; /* the session state that its statements begin with; empty: no session */
        /* Sends a write that isn't statements. NULL: it is statements. */
        rq_err (*send)(exchange *ex, ipc_link *link, uint64_t timeout_us);
        /* Starts it again when its database's name has got another number. NULL: it is only sent again. */
        void (*restart)(exchange *ex);
        uint64_t size_limit;    /* of its database, if the catalog was read for this request; 0: none */
        bool is_read_only;      /* likewise */
        uint64_t lost_name_index, took_name_index; /* likewise, as in CatalogEntry */

        exchange *call;         /* the slot of its latest call (session/calls.h), which may have been reused since */

        /* Flow control of a result that is collected for `done`. */
        struct response_share *share; /* of a client whose calls count toward the response budget; else NULL */
        /* Optional: sees each chunk but the last. True: its credit is sent later, by backend_send_credit(). */
        bool (*withholds_credit)(exchange *ex, size_t bytes);

        /* A result that is a file, not JSON. */
        bool is_file;
        bool waits_for_news;    /* if no change arrives in time, that is no failure: 204 */
        const char *file_type;  /* its content type */
        /* Of an internal request: takes its chunks, and owns the exchange after the last one. `done` gets failures
         * only. The store sends more after backend_give_credit(). */
        void (*on_chunk)(exchange *ex, rq_bytes chunk, bool is_last);
        gzip *gzip;             /* NULL: it is not compressed */
        ipc_window window;      /* where the store puts its chunks; without data: they come in messages */

        /* The outcome, for `done`. */
        operation_done *done;
        error_code error;           /* with a status other than 200, and for a stale read */
        failure_reason failed_for;  /* with a status other than 200 */
        failure_outcome failed_how; /* likewise */
        uint64_t done_index;    /* index of the entry, as far as it is known; for a client, the highest of its calls */
        result_status done_status; /* for done: of a whole result; else zeros */
        bool result_cut;        /* `result` is only the beginning */
        bool has_ended;         /* set by `done`: its transaction has ended, so this write is no longer under way */

        /* Private to the cluster client. */
        operation_trip trip;
        rq_list sent_write;                 /* in write_locks.sent_writes, until the exchange ends; else zero */
        struct size_trial *trial;           /* while it has a place among the trials (size_trials.h); else NULL */
        bool locks_briefly;                 /* of a step (writers.c) */
        uint64_t queue_key, queue_database; /* of a plain insert in a commit queue; key 0: it is in none */
        documents documents;
        void (*on_resolved)(exchange *ex, const failure_answer *refusal); /* database_names.h, access_refresh.h */
        uint32_t flushes_left;    /* queues that queue_flush_before() still waits for */
        uint64_t leader_until_us; /* monotonic: until when a leader is or was waited for; 0: it wasn't yet */

        /* Buffers come last: they keep their memory when the rest is zeroed. */
        rq_buf statements;      /* messages/statement.h */
        rq_buf more;            /* further encoded fields: of a write's entry, or the description of a file */
        rq_buf result;          /* collected for `done` */
};

static inline bool operation_is_write(const exchange *ex) { return ex->op->way == WAY_PROPOSE; }

/* Whether this is a request of the gateway's own, for which no client waits. */
static inline bool operation_is_own(const exchange *ex) {
        return ex->op->kind == EXCHANGE_OWN || ex->op->kind == EXCHANGE_BATCH;
}

/* For exchange_hooks. */
void operation_reset(operation *op);
void operation_destroy(operation *op);

void operation_drop_documents(operation *op);

/* Sets the consistency level that the client's parameters ask for, and the route. is_local: the store needs no log
 * position for this read, at any level. */
void operation_route(exchange *ex, bool writes, bool is_local);
/* Makes it a read at this level that sees every committed write, whatever the parameters say. */
void operation_read_committed(operation *op, read_level level);

enum { OPERATION_TOKEN_BYTES = 64 };

/* Writes the header field X-Rq-Token with this position, for http_head.fields. NULL if the index is 0. */
const char *operation_write_token(const exchange *ex, uint64_t index, char room[static OPERATION_TOKEN_BYTES]);
/* The same, but NULL unless the client has asked for it. */
static inline const char *operation_token(const exchange *ex, uint64_t index, char room[static OPERATION_TOKEN_BYTES]) {
        return ex->op->attempt != 0 || ex->params.token ? operation_write_token(ex, index, room) : NULL;
}

/* Makes the exchange part of a session with these notes; empty: a new session. False: the text isn't notes. */
bool operation_enter_session(exchange *ex, rq_bytes notes);
/* To be called just before the exchange is sent, when the node's state is known. The reads then find what the
 * session has seen, unless that was before a forced recovery. If a member knows no sessions, one that the client
 * hasn't asked for is left out. */
void operation_settle_session(exchange *ex);

#endif

/* What an exchange asks of consensus or the store. Each exchange has one operation (ex->op), in three parts:
 *
 *   request    filled in through operation_prepare(), and constant from the start (backend.h) to the outcome
 *   progress   private to the backend (progress.h). Others see only its phase
 *   outcome    for the request's `done`
 *
 * All of it is zero when the exchange begins. */
#ifndef RQ_GATEWAY_OPERATION_H
#define RQ_GATEWAY_OPERATION_H

#include "core/consistency.h"
#include "core/operation_machine.h"
#include "core/sql_hint.h"
#include "gzip/gzip.h"
#include "messages/message.h"
#include "request/exchange.h"
#include "session_notes.h"

typedef enum operation_way {
        WAY_PROPOSE,    /* through the log, by consensus */
        WAY_READ,       /* a read that needs an index, by consensus */
        WAY_QUERY,      /* a read that needs none, by the store */
} operation_way;

/* Who gets the result. */
typedef enum operation_kind {
        EXCHANGE_ANSWERS, /* the exchange's client, as its response */
        EXCHANGE_CALL,    /* `done`: a step of a client's request (calls.h), with a client's limits and retries */
        EXCHANGE_OWN,     /* `done`: the gateway's own request */
        EXCHANGE_BATCH,   /* `done`: queued writes of several clients */
} operation_kind;

/* What a read waits for during a long write (docs/internals/reads.md#horizon). */
typedef enum operation_horizon {
        HORIZON_USUAL,     /* by its kind and its parameters */
        HORIZON_VISIBLE,   /* only writes that somebody can have seen */
        HORIZON_COMMITTED, /* also committed writes that no node has finished yet */
        HORIZON_READINESS, /* what /readyz requires */
        HORIZON_BARRIER,   /* the results of all earlier writes, of any database */
} operation_horizon;

/* Gets the result, whole unless outcome.is_cut; or, with a status other than 200, the error message. It owns the
 * exchange from then on: it frees it, or starts it again. */
typedef void operation_done(exchange *ex, unsigned status, rq_bytes result);

typedef struct operation_request {
        operation_kind kind;
        operation_way way;
        read_level level;
        operation_horizon horizon;
        operation_done *done;

        /* What is sent: statements, unless `send` or of_catalog say otherwise. */
        rq_buf statements;        /* messages/statement.h */
        uint32_t statement_count;
        rq_buf more;              /* further encoded fields: of a write's entry, or the description of a file */
        bool of_catalog;          /* `more` is a CatalogQuery or a CatalogChange (catalog_requests.h) */
        rq_err (*send)(exchange *ex, ipc_link *link, uint64_t timeout_us); /* sends a write in its own message */

        /* How the statements run. */
        bool request_mode;        /* reads and writes may be mixed: /db/request */
        bool typed;               /* values are returned with their types: Render.typed */
        bool describe;            /* no statement runs: Render.describe */
        bool as_query;            /* it is /db/query of a session, or a call for that */
        bool has_own_sql;         /* they are the gateway's, so the client's rights don't restrict them */
        bool is_audited;          /* the caller has written them to the audit journal */
        bool awaits_restore;      /* the gateway reads for a client, so the read is held too (restore_wait.h) */
        bool ignores_restore;     /* of that client: it is not */

        /* Its transaction, and what writers.h needs to order it. */
        message_interactive interactive; /* a step of a transaction that the store keeps open */
        sql_begin_mode begin_mode;       /* of its first step */
        bool writes;              /* that step or its transaction is meant to write */
        bool may_write_later;     /* with as_query: its transaction may write through another route */
        bool in_read_transaction; /* it may not write because of BEGIN TRANSACTION READONLY */
        bool changes_no_rows;     /* its write cannot conflict with a transaction, so it ignores the write lock */
        /* Prepares and starts it again when its database's name has got another number. NULL: it is sent as it is. */
        void (*restart)(exchange *ex);

        /* How the result is delivered. */
        bool is_file;             /* it is a file, not JSON */
        bool waits_for_news;      /* if no change arrives in time, that is no failure: 204 */
        const char *file_type;    /* the file's content type */
        gzip *gzip;               /* owned; compresses the file. NULL: none */
        /* Takes the chunks in place of `done`, which gets failures only, and owns the exchange after the last one. The
         * store sends more after backend_give_credit(). */
        void (*on_chunk)(exchange *ex, rq_bytes chunk, bool is_last);
        /* Optional: sees each collected chunk but the last. True: backend_send_credit() sends its credit later. */
        bool (*withholds_credit)(exchange *ex, size_t bytes);
} operation_request;

/* A client whose request is served by other exchanges (calls, catalog changes, chunks) has their highest index here,
 * and a reason that concerns its database. */
typedef struct operation_outcome {
        uint64_t index;         /* of its entry, or the last one that its read saw; 0: not known */
        /* With status 200. */
        rq_buf result;
        result_status status;   /* of a whole result; else zeros */
        bool is_cut;            /* `result` is only the beginning */
        /* With another status. */
        error_code error;       /* also for a stale read */
        failure_reason reason;
        failure_outcome effect;
} operation_outcome;

/* The status documents of the other services (documents.h). */
typedef struct documents {
        unsigned asked;         /* those that were asked for and have not arrived */
        struct json_t *of_consensus, *of_store, *of_backup;
} documents;

struct operation {
        const operation_request request;
        operation_outcome outcome;

        /* What other parts keep for this exchange. Each member belongs to the file that is named. */
        char session[SESSION_NOTES_BYTES]; /* operation.c: the state that its statements begin with; empty: none */
        struct {                           /* writers.c */
                bool locks_briefly;
                uint64_t queue_key, queue_database; /* of a plain insert in a commit queue; key 0: it is in none */
        } writer;
        rq_list sent_write;                /* write_locks.c: in its list, until the exchange ends; else zero */
        struct size_trial *trial;          /* size_trials.c; NULL: it has no place among the trials */
        bool passed_trial;                 /* likewise */
        documents documents;               /* documents.c */
        uint32_t flushes_left;             /* queue.c: the queues that queue_flush_before() still waits for */
        uint64_t leader_until_us;          /* leader_wait.c: monotonic; 0: no leader was waited for */
        exchange *call;                    /* session/calls.c: the slot of its latest call, which may be reused */
        struct response_share *share;      /* session/work.c: its share of the response budget, or NULL */
};

operation_phase operation_phase_of(const exchange *ex);

/* The request, to be changed. The operation must not be in progress. */
operation_request *operation_prepare(exchange *ex);

static inline bool operation_is_write(const exchange *ex) { return ex->op->request.way == WAY_PROPOSE; }

/* Zero: it belongs to no transaction. */
static inline const rq_uuid *operation_transaction(const exchange *ex) { return &ex->op->request.interactive.id; }

/* Whether this is a request of the gateway's own, for which no client waits. */
static inline bool operation_is_own(const exchange *ex) {
        return ex->op->request.kind == EXCHANGE_OWN || ex->op->request.kind == EXCHANGE_BATCH;
}

void operation_drop_documents(operation *op);

/* Sets the consistency level that the client's parameters ask for, and the route. is_local: the store needs no log
 * position for this read, at any level. */
void operation_route(exchange *ex, bool writes, bool is_local);
/* Makes it a read at this level that sees every committed write, whatever the parameters say. */
void operation_read_committed(exchange *ex, read_level level);
/* Makes it a read whose result is a file of this content type, at the level and by the route that it has. */
void operation_expect_file(exchange *ex, const char *content_type);

enum { OPERATION_TOKEN_BYTES = 64 };

/* Writes the header field X-Rq-Token with this position, for http_head.fields. NULL if the index is 0. */
const char *operation_write_token(const exchange *ex, uint64_t index, char room[static OPERATION_TOKEN_BYTES]);
/* The same, but NULL unless the client has asked for it. */
static inline const char *operation_token(const exchange *ex, uint64_t index, char room[static OPERATION_TOKEN_BYTES]) {
        return ex->key.attempt != 0 || ex->params.token ? operation_write_token(ex, index, room) : NULL;
}

/* Makes the exchange part of a session with this state; empty: a new session. False: the text is no session state. */
bool operation_enter_session(exchange *ex, rq_bytes state);
static inline void operation_leave_session(exchange *ex) { ex->op->session[0] = '\0'; }
/* To be called just before the exchange is sent, when the node's state is known. The reads then find what the
 * session has seen, unless that was before a forced recovery. If a member knows no sessions, one that the client
 * hasn't asked for is left out. */
void operation_settle_session(exchange *ex);

#endif

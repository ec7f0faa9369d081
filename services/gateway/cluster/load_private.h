/* What the files of a load (loads.h) share. After any of these functions, the load may have been freed. */
#ifndef RQ_GATEWAY_LOAD_PRIVATE_H
#define RQ_GATEWAY_LOAD_PRIVATE_H

#include "cluster/idempotency.h"
#include "cluster/loads.h"
#include "core/load_machine.h"
#include "load/load_limit.h"
#include "load/load_source.h"

/* An input embeds its load as the first member of its own struct. */
typedef struct load_input {
        /* Gathers data, and sends it when load_is_due(). In LOAD_SKIPPING, calls load_succeed() at the input's end. */
        void (*pump)(load *l);
        /* Releases the input's own state. False: a thread still uses the load, and load_free() is called again. */
        bool (*release)(load *l);
} load_input;

struct load {
        gateway *gw;
        const load_input *input;
        load_phase phase;
        exchange *client;           /* NULL: it is gone, or has its response */
        exchange *chunk;            /* the chunk in progress; NULL: none */
        quota_hold slot;
        rq_timer timer;             /* pumps */

        /* Constant. */
        uint64_t database, group;
        load_mode mode;
        bool is_fed;                /* its data comes from the gateway itself */
        bool has_force;             /* ?force, whatever the permissions */
        const char *nothing_done;
        void (*on_loaded)(exchange *ex); /* as in load_feed */
        rq_buf key;                 /* Idempotency-Key; empty: none */
        uint64_t user;              /* who sent the key (proto/key_use.h) */

        /* Set by the input. */
        load_kind kind;
        rq_buf data;                /* the next chunk */
        bool is_gathered;           /* no more data follows that */
        uint64_t expected_bytes;    /* of all chunks, as far as the first one can tell; 0: not known */
        fingerprint request;        /* with a key: of the parameters, and of the body so far */
        load_limit limit;

        /* Set by load_chunks.c. */
        rq_buf sent;                /* the data of the chunk in progress */
        uint32_t number;            /* of that chunk or the next one: so many may be in the log */
        uint64_t bytes;             /* of all chunks so far */
        uint32_t crc;               /* likewise */
        bool is_verified;           /* the store has checked the file */
        uint32_t poll_ms;           /* between two questions whether it has */
        char too_full[LOAD_LIMIT_PROBLEM_BYTES]; /* why the limit refuses it, once that is known; else "" */
        uint64_t first_request;     /* that of the first load with this key; 0: not known */
        rq_buf recorded;            /* LOAD_SKIPPING: the result of that load */
};

/* For the client's exchange, and for that of a chunk. */
static inline load *load_of(exchange *ex) { return ((load_request *) exchange_own(ex))->load; }
static inline void load_attach(exchange *ex, load *l) { ((load_request *) exchange_own(ex))->load = l; }

/* --- loads.c ----------------------------------------------------------------------------------------------------- */

/* bytes: of the input's struct, which is zeroed. NULL: the client has its response. */
load *load_new(exchange *client, const load_input *input, size_t bytes, load_mode mode);
void load_move(load *l, load_phase next);
/* Ends a load without a client, of which the store has nothing to discard. */
void load_free(load *l);

/* Frees the client's exchange, for a response on this connection. */
http_conn *load_leave_client(load *l);
/* Responds, if the client is still there. The load continues. */
void load_send_error(load *l, unsigned status, error_code error, const char *text);
/* The same, and aborts the load, now or after the chunk in progress. */
void load_fail_with(load *l, unsigned status, error_code error, const char *text);
static inline void load_fail_invalid(load *l, const char *text) {
        load_fail_with(l, 400, ERROR_INVALID_REQUEST, text);
}
static inline void load_fail_busy(load *l, const char *text) { load_fail_with(l, 503, ERROR_OVERLOADED, text); }
/* The same, with a text that says that nothing was done. */
void load_break_off(load *l, unsigned status, error_code error, const char *why);

/* --- load_chunks.c ----------------------------------------------------------------------------------------------- */

/* Whether the next chunk is to be sent now. flushes: even if it isn't full. Fails a load without any data. */
bool load_is_due(load *l, bool flushes);
/* Checks the next chunk against the size limit. The input has counted SQL and rows. False: the load is refused. */
bool load_fits(load *l);
void load_send_next(load *l);
/* Ends a load without a client or a chunk in progress. The store is told to discard the chunks that it may have. */
void load_abort(load *l);

/* --- load_response.c --------------------------------------------------------------------------------------------- */

/* Responds, and ends the load. results: the store's JSON; empty: it has sent none. */
void load_succeed(load *l, rq_bytes results);

#endif

/* A load sends data of any size to the log in chunks. While one chunk is in progress the next one is gathered, and then
 * the input waits. So a load holds two chunks in memory, whatever its size. A SQLite file replaces the database, and
 * text is SQL. The load responds to the client's exchange, and frees it.
 *
 *   loads.c           its beginning, its phase (core/load_machine.h) and its end
 *   load_body.c       input from the client's body, whose first bytes tell its kind (load/load_source.h)
 *   load_feed.c       input from the gateway itself
 *   load_chunks.c     sends chunks, and handles their outcomes
 *   load_response.c   the response to a load that has run */
#ifndef RQ_GATEWAY_LOADS_H
#define RQ_GATEWAY_LOADS_H

#include "request/exchange.h"

typedef struct load load;

/* The state of the exchange (exchange_own()) begins with this. */
typedef struct load_request { load *load; } load_request;

/* The client is gone. Frees its exchange, also if the load has not begun. */
void load_gone(exchange *ex);
/* Aborts it with this response. False: its outcome is decided, or it has not begun. */
bool load_end(exchange *ex, const failure_answer *why);

/* --- from the client's body -------------------------------------------------------------------------------------- */

typedef enum load_mode {
        LOAD_PLAIN,
        LOAD_FORCED, /* also into a read-only database */
        LOAD_BOOT,   /* as /boot does it */
} load_mode;

void load_begin(exchange *ex, load_mode mode);
void load_take_body(exchange *ex, rq_bytes part);
void load_complete(exchange *ex);

/* --- from the gateway itself ------------------------------------------------------------------------------------- */

typedef struct load_feed {
        /* Asks for more data, which comes later: by load_fed(), and then load_go_on() or load_give_up(). */
        void (*ask)(exchange *ex);
        const char *nothing_done; /* a static text with which error messages begin */
        rq_bytes begin;           /* the first bytes of the data; copied */
        bool ignores_read_only;
        /* NULL: the data is text. Otherwise it is a database file, and if that is loaded, this is called in place of a
         * response. The outcome's index is then the entry that replaced the database. The request's Idempotency-Key
         * is not the load's. */
        void (*on_loaded)(exchange *ex);
} load_feed;

void load_begin_fed(exchange *ex, const load_feed *feed);
rq_err load_fed(exchange *ex, rq_bytes data); /* copied. Errors: RQ_ENOMEM */
/* What the whole load adds to the database, for its size limit. */
void load_set_growth(exchange *ex, uint64_t bytes);

typedef enum load_next {
        LOAD_MORE,
        LOAD_FLUSH,    /* send all data now, in an empty chunk if need be; ask for more when it is applied */
        LOAD_COMPLETE,
} load_next;
void load_go_on(exchange *ex, load_next next);
void load_give_up(exchange *ex, unsigned status, error_code error, const char *text);

#endif

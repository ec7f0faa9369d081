/* Loads. Data of any size goes to the log in pieces. While one piece is on its way the next one is gathered, and then
 * whoever sends them waits. So a load holds two pieces of memory, whatever its size. The first bytes tell what the data
 * is (load/load_source.h): a SQLite file replaces the database, text is SQL.
 *
 * It answers the client's exchange, and frees it. */
#ifndef RQ_GATEWAY_LOADS_H
#define RQ_GATEWAY_LOADS_H

#include "request/exchange.h"

typedef struct load load;

/* The state of the exchange (exchange_own()) begins with this. */
typedef struct load_request { load *load; } load_request;

/* From the client's body. is_boot: as /boot does it. */
void load_begin(exchange *ex, bool is_boot);
void load_take_body(exchange *ex, rq_bytes piece);
void load_complete(exchange *ex);
/* The client is gone, also of what follows. */
void load_gone(exchange *ex);
/* Gives it up with this response. False: its last chunk was sent, or it has not begun. */
bool load_end(exchange *ex, const failure_answer *why);

/* Asked for more data, by calls of load_fed() and then load_go_on() or load_give_up(), but not from within. */
typedef void (*load_feed)(exchange *ex);

/* From the gateway itself, in place of the client. begin: the first bytes of the data. nothing_done: a static text with
 * which error messages begin. */
void load_begin_fed(exchange *ex, rq_bytes begin, load_feed feed, const char *nothing_done);
/* The same for a database file. If it is loaded, on_loaded is called in place of a response. The request's
 * Idempotency-Key is not the load's. op->done_index is then the entry that replaced the database. */
void load_begin_fed_file(exchange *ex, load_feed feed, const char *nothing_done, void (*on_loaded)(exchange *ex));
rq_err load_fed(exchange *ex, rq_bytes data); /* copied. Errors: RQ_ENOMEM */
/* What the whole load adds to the database, for its size limit. */
void load_set_growth(exchange *ex, uint64_t bytes);

typedef enum load_next {
        LOAD_MORE,
        LOAD_FLUSH,    /* send all data now, in an empty chunk if need be; ask for more when it is applied */
        LOAD_COMPLETE,
} load_next;
void load_go_on(exchange *ex, load_next next);
void load_give_up(exchange *ex, unsigned status, error_code error, const char *text); /* gives it up */

#endif

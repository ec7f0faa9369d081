/* A change of the access catalog while it is being put together (proto/access.proto). It owns copies of all texts.
 *
 * The functions never fail visibly. The first problem is kept, and whatever is added later is not to be proposed, so a
 * caller tests access_order_failed() once, at the end. */
#ifndef RQ_GATEWAY_ACCESS_ORDER_H
#define RQ_GATEWAY_ACCESS_ORDER_H

#include "arena.h"
#include "auth/token_text.h"
#include "request/exchange.h"

#define ACCESS_KIND(name) RQ__ACCESS_OPERATION__KIND__##name

typedef struct access_order {
        Rq__AccessChange change;
        char token[TOKEN_TEXT_SIZE + 1]; /* of access_order_add_token() */
        uint64_t date_us;                /* of the request */
        uint32_t feature_level;
        char *effect;                    /* a JSON object with what it adds and removes; NULL: not described */
        bool lacks_memory;
        char problem[FAILURE_TEXT_BYTES]; /* the text of a 400; empty: none */
        char place[ACCESS_NAME_BYTES_MAX + 16]; /* begins that text, such as: role "app": */

        rq_arena *arena;
        size_t capacity;
        Rq__AccessOperation spare; /* is filled in instead, if memory is short */
} access_order;

/* The client is its author. NULL: out of memory. */
access_order *access_order_new(const exchange *client);
access_order *access_order_free(access_order *o); /* accepts NULL, returns it; wipes the token */

void access_order_complain(access_order *o, const char *format, ...) __attribute__((format(printf, 2, 3)));
static inline bool access_order_failed(const access_order *o) { return o->lacks_memory || o->problem[0] != '\0'; }
/* Responds with the problem. */
void access_order_refuse(const access_order *o, exchange *client);

/* These live as long as the order. Only access_order_alloc() may return NULL. */
Rq__AccessOperation *access_order_add(access_order *o, Rq__AccessOperation__Kind kind, const char *name);
char *access_order_text(access_order *o, const char *text);
void *access_order_alloc(access_order *o, size_t size);

/* Adds the creation of a random token. expires_us: 0 for never. */
Rq__AccessOperation *access_order_add_token(access_order *o, const char *user, uint64_t expires_us);

/* Responds to the retry of a request that has created the token with this id. */
void access_order_refuse_repeated(exchange *client, const char *token_id);

#endif

/* The demo's application: a sample database, numbered writes, and an audit of them. It knows only the proxy's address.
 * A function that returns false leaves the cause in `problem`. */
#ifndef RQ_RQCTL_DEMO_SHOP_H
#define RQ_RQCTL_DEMO_SHOP_H

#include "client/io/http.h"

#define SHOP_DATABASE "shop"
#define SHOP_WRITES "demo_writes"

typedef struct shop {
        http_client http;
        uint64_t acknowledged; /* the writes with the numbers 1 to this one */
        bool has_failed;       /* the last write failed, and may have been applied */
        char problem[HTTP_PROBLEM_BYTES];
} shop;

/* The acknowledged writes, as the database has them. */
typedef struct shop_audit { uint64_t missing, duplicated; } shop_audit;

bool shop_create(shop *app);

/* Sends the next write, once. Only the proxy retries it. */
bool shop_write(shop *app);

/* node: the address of a node whose own copy is read, or NULL for a linearizable read through the proxy. */
bool shop_check(shop *app, const char *node, shop_audit *ret_audit);

#endif

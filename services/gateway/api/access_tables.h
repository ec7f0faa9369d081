/* Finds grants on tables that don't exist, with one linearizable read in each database. */
#ifndef RQ_GATEWAY_ACCESS_TABLES_H
#define RQ_GATEWAY_ACCESS_TABLES_H

#include <jansson.h>

#include "request/exchange.h"

typedef struct table_check table_check;

/* NULL: out of memory. The other functions accept that, and table_check_start() then refuses the request. */
table_check *table_check_new(void);
table_check *table_check_free(table_check *t); /* returns NULL; only when the exchange ends, or isn't waiting for it */

/* The texts are copied. */
void table_check_add(table_check *t, const char *role, uint64_t database, const char *name, const char *table);

/* problems: borrowed; as GET /access/check lists them. Their kind is "no_table", or "unchecked" for a database that
 * could not be read within wait_us, which is for all of them together. May be called before the start returns. */
typedef void table_check_done(exchange *ex, json_t *problems);
void table_check_start(table_check *t, exchange *ex, uint64_t wait_us, table_check_done *done);

#endif

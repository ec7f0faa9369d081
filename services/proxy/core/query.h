/* Reads percent-encoded paths and query strings as a node does, without changing them. */
#ifndef RQ_PROXY_QUERY_H
#define RQ_PROXY_QUERY_H

#include "base/bytes.h"

/* If the decoded text starts with `start`, removes that part from *text. */
bool query_take_prefix(rq_bytes *text, const char *start);

/* Whether the decoded text equals `plain`. */
bool query_equals(rq_bytes text, const char *plain);

/* Decodes into `plain` and adds a NUL. Returns the result, which is empty if it does not fit. */
rq_bytes query_decode(rq_bytes text, char *plain, size_t capacity);

typedef struct query_pair {
        rq_bytes text, name, value; /* all still encoded */
} query_pair;

/* Removes the next non-empty pair from *query. False: there is none. */
bool query_next(rq_bytes *query, query_pair *ret_pair);

/* Finds the first parameter of this name, which is the one that counts. ret_value may be NULL. */
bool query_find(rq_bytes query, const char *name, rq_bytes *ret_value);

/* Whether a Boolean parameter is present, and not turned off. */
bool query_is_on(rq_bytes query, const char *name);

/* Splits a request target at its question mark. */
void query_split(rq_bytes target, rq_bytes *ret_path, rq_bytes *ret_query);

/* Reads a decimal number that is the whole text. */
bool query_number(rq_bytes text, uint64_t *ret_number);

#endif

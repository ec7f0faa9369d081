/* Looks into JSON texts without building a tree or validating them. */
#ifndef RQ_PROXY_JSON_PEEK_H
#define RQ_PROXY_JSON_PEEK_H

#include "base/bytes.h"

/* The string under a key of the outermost object, still escaped. Empty: there is none. Members that come before a
 * large array or object are not found: a node sends its results first. */
rq_bytes json_peek_member(rq_bytes document, const char *key);

/* Whether a body of the HTTP API certainly has exactly one SQL statement: it is an array of one element, whose SQL has
 * no semicolon except at its end. */
bool json_peek_is_one_statement(rq_bytes body);

#endif

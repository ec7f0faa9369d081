/* Reads the JSON object of a row with what the parser's library doesn't take, or doesn't tell: infinity, BLOBs as our
 * own NDJSON has them, and two columns of the same name. */
#ifndef RQ_GATEWAY_JSON_ROW_H
#define RQ_GATEWAY_JSON_ROW_H

#include <jansson.h>
#include <stdbool.h>

#include "base/bytes.h"

/* text: one object. NULL: it is none (error says why), or memory is out. */
json_t *json_row_read(rq_bytes text, json_error_t *error);

/* Tells whether a value of that object stands for infinity. 1, -1: infinity; 0: another value. */
int json_row_infinity(const json_t *value);
/* Whether it is a BLOB, in base64. */
bool json_row_is_blob(const json_t *value, rq_bytes *ret_base64);

#endif

/* A node's answer as a tree. Numbers stay the text that the node wrote: 64 bits and REAL alike are shown as they came.
 */
#ifndef RQ_CLIENT_CORE_ANSWER_TREE_H
#define RQ_CLIENT_CORE_ANSWER_TREE_H

#include "base/bytes.h"

typedef enum json_kind { JSON_NULL, JSON_FALSE, JSON_TRUE, JSON_NUMBER, JSON_STRING, JSON_BYTES, JSON_ARRAY,
                         JSON_OBJECT } json_kind;

typedef struct json_value {
        json_kind kind;
        uint32_t count;   /* of an array's or object's values */
        rq_bytes name;    /* of a member; of a column: its declared type */
        rq_bytes text;    /* of a number, a string, or bytes */
        struct json_value *first, *next;
} json_value;

enum { JSON_BLOCK_VALUES = 1024, JSON_DEPTH_MAX = 64 };

typedef struct json_block {
        struct json_block *before;
        size_t used;
        json_value values[JSON_BLOCK_VALUES];
} json_block;

typedef struct answer_tree { json_block *last; } answer_tree;

/* Depth at which a row has its values, in an answer of /db/request: document, results, result, values, row, value.
 * There an array is a BLOB, as ?blob_array gives it, and an object a value with its type, as ?typed does. A REAL has a
 * point or an exponent then. */
enum { JSON_BLOBS_IN_ROWS = 5, JSON_NO_BLOBS = JSON_DEPTH_MAX };

/* Reads text, which is changed and lives as long as the tree. Errors: RQ_EPROTO (no JSON, or a value too deep),
 * RQ_ENOMEM. */
rq_err answer_tree_read(answer_tree *tree, rq_buf *text, unsigned value_depth, const json_value **ret_root);

/* Frees all values. */
void answer_tree_done(answer_tree *tree);

/* The member of an object, or NULL; object may be NULL, or something else. */
const json_value *json_member(const json_value *object, const char *name);

/* The names of a result's columns, in either form; NULL: it has none. Errors: RQ_ENOMEM. */
rq_err answer_tree_columns(answer_tree *tree, const json_value *result, const json_value **ret_columns);

#endif

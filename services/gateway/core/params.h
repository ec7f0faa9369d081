/* The query string. It is parsed and checked as a whole before anything else of a request is looked
 * at, in the same way for every path (docs/reference/http-api.md#query-parameters). Keys are case-sensitive.
 * Of several values the first counts. A flag is set by its presence, whatever its value. Unknown
 * keys are ignored, and noted for core/param_warnings.h. */
#ifndef RQ_GATEWAY_PARAMS_H
#define RQ_GATEWAY_PARAMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "core/consistency.h"

enum { PARAMS_UNKNOWN_MAX = 8 };

typedef struct params {
        bool pretty, timings, transaction, associative, blob_array, qualify_columns, raft_index, token, typed;
        bool freshness_strict, once, row_ids_only, noleader, queue, wait, write, redirect, sync, nonvoters, vacuum;
        bool concurrent, exclusive, force, local, noprobe;
        bool compress, only, strict, plan, complete, has_as_of, has_branch, has_databases;
        bool has_q, has_session, has_key, has_null, has_freshness, has_timeout, has_linearizable_timeout;
        /* Decoded, and inside the parsed text; empty if absent. */
        rq_bytes q, session, level, key, ver, fmt, tables, databases, reader, from, to, as_of, branch;
        rq_bytes preserve_row_ids, mirror;
        /* Of a load. */
        rq_bytes encoding, table, separator, header, decimal, numbers, escape, null, on_error, ask, preview;
        rq_bytes named;                      /* not of the query: of a path /session/NAME/... */
        /* Not of the query either: the name in the base URL or in X-Namespace; empty: none. */
        rq_bytes database_name;
        uint64_t database;                   /* its number (cluster/database_names.h); 0: the default database */
        read_default read_default;           /* of the node and the headers; not set if `level` is given */
        uint64_t given;                      /* for params_find_other() */
        int64_t timeout_ns, freshness_ns, db_timeout_ns, linearizable_timeout_ns, key_timeout_ns;
        int64_t retries, trailing_logs;
        uint64_t min_index, min_epoch;
        uint64_t as_of_index, as_of_us;      /* not of the parser: what as_of means (past_request.h) */
        unsigned branch_step;                /* likewise: a message_branch_step */
        bool has_min_epoch;                  /* it was min_index=EPOCH.INDEX, as token tells it */
        bool database_is_hint;               /* the number is from the cache, and nothing depends on it yet */
        uint32_t base_bytes;                 /* the part of the request's target up to the end of the base URL */
        uint32_t path_bytes;                 /* the same up to the end of the path, which was decoded in place */
        rq_bytes unknown[PARAMS_UNKNOWN_MAX]; /* the first keys that are not known */
        rq_bytes unknown_values[PARAMS_UNKNOWN_MAX];
        size_t unknown_count;
        rq_bytes misplaced_name;             /* the value of a key such as "database", unless it is "default" */
        const char *repeated;                /* a parameter that has different values; NULL: none */
        const char *denied_flag;             /* a flag that changes a write, with a value like "false"; NULL: none */
} params;

/* The names of all parameters; NULL after the last. */
const char *params_name_at(size_t index);

/* Whether a client may expect this unknown key to select a database. */
bool params_key_means_database(rq_bytes key);

/* A known parameter that is given and is not among these names, which end with NULL. NULL: there is none. */
const char *params_find_other(const params *p, const char *const *names);

/* For a read outside of a transaction: takes `level` and `freshness` from read_default, unless they are given. */
void params_use_read_default(params *p);

/* How long the Idempotency-Key is to be known, in seconds; 0: as long as others. */
uint32_t params_key_seconds(const params *p);

enum { PARAMS_PROBLEM_BYTES = 96 };

/* query: what follows '?'. It is decoded in place, and *ret_params points into it. Errors:
 * RQ_EINVAL; problem is the text of the 400 then. */
rq_err params_parse(char *query, size_t size, params *ret_params, char problem[static PARAMS_PROBLEM_BYTES]);

#endif

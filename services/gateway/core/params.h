/* The query string. It is parsed and checked as a whole before anything else of a request is looked
 * at, in the same way for every path (docs/reference/http-api.md#query-parameters). Keys are case-sensitive.
 * core/param_check.h then compares it with what the route takes. */
#ifndef RQ_GATEWAY_PARAMS_H
#define RQ_GATEWAY_PARAMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "core/consistency.h"
#include "core/request_scope.h"

/* In the order in which invalid values are reported, which is rqlite's. */
typedef enum param_id {
        PARAM_TIMEOUT, PARAM_FRESHNESS, PARAM_DB_TIMEOUT, PARAM_LINEARIZABLE_TIMEOUT, PARAM_KEY_TIMEOUT, PARAM_RETRIES,
        PARAM_TRAILING_LOGS, PARAM_MIN_INDEX, PARAM_Q, PARAM_LEVEL, PARAM_KEY, PARAM_VER, PARAM_SESSION, PARAM_FMT,
        PARAM_TABLES, PARAM_DATABASES, PARAM_ENCODING, PARAM_TABLE, PARAM_SEPARATOR, PARAM_HEADER, PARAM_DECIMAL,
        PARAM_NUMBERS, PARAM_ESCAPE, PARAM_NULL, PARAM_ON_ERROR, PARAM_ASK, PARAM_PREVIEW, PARAM_FOR, PARAM_FROM,
        PARAM_TO, PARAM_AS_OF, PARAM_BRANCH, PARAM_ONCE, PARAM_ROW_IDS_ONLY, PARAM_PRETTY, PARAM_TIMINGS,
        PARAM_TRANSACTION, PARAM_ATOMIC, PARAM_ASSOCIATIVE, PARAM_BLOB_ARRAY, PARAM_TYPED, PARAM_QUALIFY_COLUMNS,
        PARAM_RAFT_INDEX, PARAM_TOKEN, PARAM_FRESHNESS_STRICT, PARAM_NOLEADER, PARAM_LOCAL, PARAM_NOPROBE, PARAM_QUEUE,
        PARAM_WAIT, PARAM_WRITE, PARAM_CONCURRENT, PARAM_EXCLUSIVE, PARAM_FORCE, PARAM_REDIRECT, PARAM_SYNC,
        PARAM_NONVOTERS, PARAM_VACUUM, PARAM_COMPRESS, PARAM_ONLY, PARAM_STRICT, PARAM_PLAN, PARAM_COMPLETE,
        PARAM_PRESERVE_ROW_IDS, PARAM_MIRROR, PARAM_ERRORS, PARAM_NOPARSE, PARAM_NORWRANDOM, PARAM_NORWTIME,
        PARAM_BYPASS, PARAM_CHUNK_KB, PARAM_JS_OPTION, PARAM_COUNT,
} param_id;

typedef unsigned _BitInt(128) param_set;
#define PARAM_BIT(id) ((param_set) 1 << (id))
#define PARAM_ANY     (~(param_set) 0) /* of a web page, which reads its own parameters: unknown ones, too */

/* The set must not be empty. */
static inline param_id param_set_first(param_set set) { return (param_id) __builtin_ctzg(set); }

typedef struct params {
        param_set given;
        /* A flag is false if it is absent or turned off. params_is_off() tells the two apart. */
        bool pretty, timings, transaction, associative, blob_array, qualify_columns, raft_index, token, typed;
        bool freshness_strict, once, row_ids_only, noleader, queue, wait, write, redirect, sync, nonvoters, vacuum;
        bool concurrent, exclusive, force, local, noprobe, atomic, preserve_row_ids;
        bool compress, only, strict, plan, complete, has_as_of, has_branch, has_databases;
        bool has_q, has_session, has_key, has_null, has_freshness, has_timeout, has_linearizable_timeout;
        /* Decoded, and inside the parsed text; empty if absent. */
        rq_bytes q, session, level, key, ver, fmt, tables, databases, reader, from, to, as_of, branch, mirror;
        /* Of a load. */
        rq_bytes encoding, table, separator, header, decimal, numbers, escape, null, on_error, ask, preview;
        rq_bytes named;                      /* not of the query: of a path /session/NAME/... */
        /* Not of the query either: the name in the base URL or in X-Namespace; empty: none. */
        rq_bytes database_name;
        uint64_t database;                   /* its number (cluster/database_names.h); 0: the default database */
        read_default read_default;           /* of the node and the headers; not set if `level` is given */
        int64_t timeout_ns, freshness_ns, db_timeout_ns, linearizable_timeout_ns, key_timeout_ns;
        int64_t retries, trailing_logs;
        uint64_t min_index, min_epoch;
        uint64_t as_of_index, as_of_us;      /* not of the parser: what as_of means (past_request.h) */
        uint64_t as_of_tolerance_us;         /* likewise */
        unsigned branch_step;                /* likewise: a message_branch_step */
        bool has_min_epoch;                  /* it was min_index=EPOCH.INDEX, as token tells it */
        bool is_unnamed;                     /* a client has named no database, not even the default one */
        bool database_is_hint;               /* the number is from the cache, and nothing depends on it yet */
        uint32_t base_bytes;                 /* the part of the request's target up to the end of the base URL */
        uint32_t path_bytes;                 /* the same up to the end of the path, which was decoded in place */
        rq_bytes unknown;                    /* the first key that is not known; data is NULL if there is none */
        const char *repeated;                /* a parameter that has different values; NULL: none */
} params;

const char *param_name(param_id id);

/* Whether the query has this parameter, with any value. */
static inline bool params_has(const params *p, param_id id) { return (p->given & PARAM_BIT(id)) != 0; }

/* Whether the query turns this flag off, as transaction=false does. */
bool params_is_off(const params *p, param_id flag);

/* For a read outside of a transaction: takes `level` and `freshness` from read_default, unless they are given. */
void params_use_read_default(params *p);

static inline request_scope params_scope(const params *p) {
        return p->transaction ? SCOPE_TRANSACTION : p->atomic ? SCOPE_ATOMIC : SCOPE_STATEMENT;
}

/* How long the Idempotency-Key is to be known, in seconds; 0: as long as others. */
uint32_t params_key_seconds(const params *p);

enum { PARAMS_PROBLEM_BYTES = 224 };

/* query: what follows '?'. It is decoded in place, and *ret_params points into it. Errors:
 * RQ_EINVAL; problem is the text of the 400 then. */
rq_err params_parse(char *query, size_t size, params *ret_params, char problem[static PARAMS_PROBLEM_BYTES]);

#endif

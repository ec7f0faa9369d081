/* Floors for generated ids (docs/internals/transactions.md#concurrency). A step of a concurrent transaction has one for
 * each table that it inserts into. Every node then generates the greater of the floor and SQLite's own choice, so ids
 * rise in log order whatever the floors are. Any thread may call. */
#ifndef RQ_PROTO_ID_FLOOR_H
#define RQ_PROTO_ID_FLOOR_H

#include "base/bytes.h"

/* Outcomes of log entries depend on these, so a change needs a new feature level. */
enum {
        ID_FLOORS_MAX = 8,       /* of a step; further ones are ignored */
        ID_GAP_MAX    = 1 << 20, /* a floor that is further above SQLite's choice is ignored */
};

/* As IdFloor in value.proto. */
typedef struct id_floor {
        uint32_t table, skip;
        int64_t id;
} id_floor;

/* The ids that a step has generated under one floor. */
typedef struct id_range {
        int64_t first;  /* 0: unknown */
        uint32_t count; /* from the first to the last, at most ID_GAP_MAX; 0: no row has got one */
} id_range;

/* Identifies a table in a floor; never 0. Ignores quotes, and the case of ASCII letters. */
uint32_t table_name_hash(rq_bytes name);

/* Finds the next table that follows INTO at or after *at, and moves *at past its name. Returns its hash, or 0. */
uint32_t sql_next_insert_table(rq_bytes sql, size_t *at);

#endif

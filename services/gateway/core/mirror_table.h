/* The mirrors that this node has served lately, and how current each is. Pure. Times are monotonic.
 *
 * A mirror is known to be current while it waits for a change, and when it gets the result of that wait. Its lag is the
 * time since it was last known to be current, which is an upper bound: the database may not have changed since. */
#ifndef RQ_GATEWAY_MIRROR_TABLE_H
#define RQ_GATEWAY_MIRROR_TABLE_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/list.h"
#include "base/table.h"

enum {
        MIRRORS_OF_DATABASE_MAX = 12000, /* a further one replaces the longest silent one. Also bounds the visits, which
                                          * must leave the database a part of RESOURCE_READS */
        MIRRORS_MAX             = 50000, /* a further one replaces one of the database that has the most */
        MIRROR_KEPT_S           = 7 * 24 * 3600,
        MIRROR_SILENT_S         = 60,    /* without a request in progress */
        MIRROR_TEXT_BYTES_MAX   = 100,
};

#define MIRROR_LAG_UNKNOWN UINT64_MAX
#define MIRRORS_EVERYWHERE UINT64_MAX /* instead of a database's number */

typedef enum mirror_phase {
        MIRROR_CURRENT,
        MIRROR_CATCHING_UP,
        MIRROR_FIRST_COPY,
        MIRROR_SILENT,
        MIRROR_PHASES,
} mirror_phase;

const char *mirror_phase_name(mirror_phase phase);

typedef enum mirror_label {
        LABEL_DATABASE,
        LABEL_NAME,    /* empty: its version sends none */
        LABEL_USER,
        LABEL_TOKEN,
        LABEL_ADDRESS,
        LABEL_VIA,     /* the proxy that has reported the address */
        LABEL_COUNT,
} mirror_label;

/* A mirror as of one of its requests, or as a node reports it. */
typedef struct mirror_row {
        uint64_t database, index;
        mirror_phase phase;
        rq_bytes labels[LABEL_COUNT]; /* borrowed. In a report they are valid UTF-8 without control characters */
        /* Only in a report: */
        uint64_t key;                 /* the same on all nodes */
        uint64_t silence_us, lag_us;  /* since its last request began; since it was last known to be current */
} mirror_row;

typedef struct mirror_table {
        rq_table by_key, databases;
        rq_list all; /* by rising serial number */
        uint64_t serial;
} mirror_table;

/* Identifies a request in progress. {0}: it is not recorded. */
typedef struct mirror_visit {
        uint64_t database, key, serial;
        bool is_known; /* the table had this mirror already */
} mirror_visit;

typedef struct mirror_outcome {
        bool was_current;    /* it has waited, and the database has not changed */
        bool was_served;     /* it was sent a whole response, so another request will follow */
        uint64_t sent_index; /* of the state that this response brings it to; 0: it is only a part, or has no pages */
} mirror_outcome;

void mirror_table_init(mirror_table *t);
void mirror_table_done(mirror_table *t);

/* Records a request. Returns {0} without memory. Each visit must be ended. */
mirror_visit mirror_table_begin(mirror_table *t, const mirror_row *request, uint64_t now_us);
void mirror_table_end(mirror_table *t, mirror_visit visit, mirror_outcome outcome, uint64_t now_us);

/* The visits in progress. */
size_t mirror_table_visits(const mirror_table *t, uint64_t database);

void mirror_table_drop(mirror_table *t, uint64_t database);

void mirror_table_count(mirror_table *t, uint64_t now_us, size_t ret_counts[static MIRROR_PHASES]);

/* Writes as many rows as fit, from the position *first on, which is 1 at the start. Returns their size. *first becomes
 * the position to continue at, or 0 at the end. */
size_t mirror_table_write(mirror_table *t, uint64_t *first, uint64_t database, uint64_t now_us, uint8_t *out,
                          size_t bytes_max);
/* Removes the first row from *rows. False: there is none, or it is malformed. */
bool mirror_row_take(rq_bytes *rows, mirror_row *ret_row);

#endif

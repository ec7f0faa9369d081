/* Recorded changes as lines of JSON (proto/changes.proto). */
#ifndef RQ_STORE_CHANGE_JSON_H
#define RQ_STORE_CHANGE_JSON_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "rights.h"

typedef struct change_filter {
        const rq_bytes *tables; /* changes of these only, in any case of letters */
        size_t table_count;     /* 0: of all */
        rights reader;          /* and only of tables that it may select */
        bool row_ids_only, as_rqlite;
        bool server_sent;       /* each line is an event of an event stream, with the place behind it as its id */
        bool by_table;          /* each line is of one table, and comes behind a change_topic; `tables` are what
                                 * the names begin with, letter by letter */
        size_t bytes_max;       /* then it ends, behind a whole change */
        const char *database;   /* each line names it, and last_index applies; NULL: neither */
        bool with_position;     /* each line has the position after it */
        uint64_t last_index;    /* nothing of later entries; 0: of all */
        /* For change_sums.h: */
        uint64_t from_us, until_us; /* only entries whose clock is between them; until_us 0: all later ones */
        uint64_t newest_us;     /* a later clock is from before a reset; 0: not known */
} change_filter;

/* Whether changes of this table are wanted, where by_table isn't set. */
bool change_filter_has(const change_filter *filter, rq_bytes name);

/* Before a line, and followed by the name of its table; that is empty for what is of none. */
typedef struct change_topic {
        uint64_t index;
        size_t name_bytes, line_bytes;
} change_topic;

/* A change: that of an entry, from 0 on. */
typedef struct change_cursor {
        uint64_t index, sequence;
} change_cursor;

/* Appends the changes of a piece from *cursor on to out. *cursor: where to go on; that may be in the middle of the
 * piece. goes_on: the next piece may have more changes of the last entry. Errors: RQ_ECORRUPT, RQ_ENOMEM. */
rq_err change_json_write(rq_bytes piece, bool goes_on, const change_filter *filter, change_cursor *cursor,
                         rq_buf *out);

/* Appends a line that has no commit time. events: JSON objects, with commas between them. Errors: RQ_ENOMEM. */
rq_err change_json_put_line(const change_filter *filter, uint64_t index, const char *events, change_cursor next,
                            rq_buf *out);

#endif

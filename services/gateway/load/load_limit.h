/* Applies a database's size limit to a load, before its last chunk is proposed
 * (docs/internals/databases.md#size-limits). */
#ifndef RQ_GATEWAY_LOAD_LIMIT_H
#define RQ_GATEWAY_LOAD_LIMIT_H

#include "size_limit.h"

enum { LOAD_LIMIT_PROBLEM_BYTES = 160 };

/* The caller sets the first two members. The others begin as zero. */
typedef struct load_limit {
        uint64_t limit_bytes;
        bool is_exceeded;      /* by the database, before the load */

        uint64_t needed_bytes; /* by the load alone, as far as it is known */
        bool adds_data;        /* to the present content */
        uint64_t free_bytes;   /* in the free pages of a database file */
        uint32_t chunk_count;  /* of SQL */
        bool is_one_text;      /* it is SQL, in a single chunk */
        sql_growth sql;
        rq_buf unread;
} load_limit;

void load_limit_done(load_limit *l);

/* The size that the header of a database file states; 0: the header is incomplete. */
uint64_t load_file_bytes(rq_bytes head);

/* One of these is called, according to the kind of load. Errors: RQ_ENOMEM. */
void load_limit_take_file(load_limit *l, uint64_t offset, rq_bytes chunk, uint64_t expected_bytes);
rq_err load_limit_take_sql(load_limit *l, rq_bytes chunk, bool is_last);
void load_limit_set_growth(load_limit *l, uint64_t bytes); /* of all rows so far */

bool load_limit_refuses(const load_limit *l, char ret_problem[static LOAD_LIMIT_PROBLEM_BYTES]);
/* If it doesn't: whether the chunk must pass a trial (cluster/size_trials.h). */
bool load_limit_needs_trial(const load_limit *l);

#endif

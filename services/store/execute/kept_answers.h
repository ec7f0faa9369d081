/* Answers to writes that came with a key from their clients. A write with the same key gets the
 * first answer again, and nothing is done a second time. The answers stand in a table of the
 * database: they must be as durable as the write, and be there wherever the database is. The
 * table's name begins with "sqlite_", like those of all tables that no client may write.
 *
 * To be called on the writer's thread, within the transaction of the entry. */
#ifndef RQ_STORE_KEPT_ANSWERS_H
#define RQ_STORE_KEPT_ANSWERS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "kept_answer.h"

/* compare/content_digest.c leaves this table out: builds may differ in the texts of errors. */
#define KEPT_ANSWERS_TABLE                                                                                             \
        "sqlite_rq_answers"

/* As the time of an answer: it is never forgotten. */
#define KEPT_FOREVER ((uint64_t) INT64_MAX)
/* Up to where rq-cdc has delivered the changes of rows. */
#define KEPT_DELIVERED_KEY "\0cdc"

/* The prepared statements of one connection, and what they know of its schema. All zeros at first. */
typedef struct kept_answers {
        sqlite3_stmt *schema, *find, *forget, *taken, *keep, *keep_at, *first, *add;
        bool known;        /* the next two are those of the schema that `schema` was prepared for */
        bool there, named; /* the table exists; another object of the schema has its name in its text */
} kept_answers;

/* To be called before the connection is closed. */
void kept_answers_done(kept_answers *k);

/* *ret_found: the key was used. `answer` then has the kept answer; if it is empty, the answer was
 * too large to be kept. Returns SQLite's code. */
int kept_answers_find(kept_answers *k, sqlite3 *db, rq_bytes key, uint64_t clock_us, rq_buf *answer, bool *ret_found);
/* How long an answer is kept. */
typedef struct kept_time {
        uint64_t clock_us; /* of its entry, or KEPT_FOREVER */
        uint32_t keep_s;   /* 0: KEPT_ANSWER_US */
        bool by_end;       /* by the rules of version 0.3: the answers that end first are first in the table */
        /* By the rules of version 0.4; else zeros. */
        uint64_t index;    /* of its entry */
        uint64_t until_us; /* it is kept at least until then */
        bool only_until;   /* and no longer */
} kept_time;

/* An answer whose until_us is at least so much later than another's is never removed before that one. */
enum { KEPT_ORDER_US = 2048 };

/* An empty answer stands for one that was too large. Also forgets some answers that are old.
 * Returns SQLite's code. */
int kept_answers_keep(kept_answers *k, sqlite3 *db, rq_bytes key, const kept_time *time, rq_bytes answer);

/* At least the bytes of the table's pages, if they are half full. It reads the whole table. Any connection. */
uint64_t kept_answers_estimate_bytes(sqlite3 *db);

#endif

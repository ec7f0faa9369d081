/* Answers that are copies of the database: its file, or its SQL. */
#ifndef RQ_STORE_COPY_ANSWER_H
#define RQ_STORE_COPY_ANSWER_H

#include <sqlite3.h>

#include "read/db_read.h"

enum { COPY_PROBLEM_BYTES = 256 };

typedef struct copy_answer {
        files *files;
        sqlite3 *db;
        struct past_db *past;     /* what db reads; NULL: the database as it is */
        sqlite3_stmt *snapshot;   /* the read transaction ends when it is reset */
        uint64_t index;           /* the transaction sees exactly what is up to here */
        const atomic_bool *stop;
        db_read_send send;
        db_read_room room;        /* may be NULL */
        void *arg;                /* of both */
        bool gave_up;             /* out: one of them has said stop */
        char problem[COPY_PROBLEM_BYTES]; /* out: why it failed, if the error doesn't say it */
} copy_answer;

/* Errors: RQ_ECANCELED, and those of db_dump() and db_copy_out(). */
rq_err copy_answer_run(copy_answer *a, const Rq__Backup *backup);

#endif

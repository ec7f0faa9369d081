/* Answers that are copies of the database: its file, its SQL, or the pages that somebody's copy lacks. */
#ifndef RQ_STORE_COPY_ANSWER_H
#define RQ_STORE_COPY_ANSWER_H

#include <sqlite3.h>

#include "read/db_read.h"

enum { COPY_PROBLEM_BYTES = 256 };

typedef struct copy_answer {
        files *files;
        const applier *applier;
        uint64_t database;        /* its number */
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

/* Whether the request asks for one: a backup, or pages. */
bool copy_answer_gives(const Rq__Request *request);

/* To be called before the transaction begins. */
void copy_answer_prepare(files *f, const Rq__Request *request);

/* Errors: RQ_EINVAL (problem says what is wrong with the request), RQ_ECANCELED, those of db_dump() and
 * db_copy_out(). */
rq_err copy_answer_run(copy_answer *a, const Rq__Export *export);

/* The databases of a cluster share its id, and a mirror of one must not be taken for a mirror of another. */
rq_uuid mirror_identity(const applier *a, uint64_t number);

#endif

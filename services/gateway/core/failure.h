/* What a client is told when its request gets no result. The code says whether anything happened
 * (error_code_effect()). For a write, so does the status: 503, nothing did; 504, it is unknown. */
#ifndef RQ_GATEWAY_FAILURE_H
#define RQ_GATEWAY_FAILURE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "error_code.h"
#include "share/resources.h"

/* Numbers as in RequestFailed of proto/consensus.proto. */
typedef enum failure_outcome {
        FAILED_REFUSED = 0,
        FAILED_DROPPED = 1,
        FAILED_UNKNOWN = 2,
        FAILED_COMMITTED = 3
} failure_outcome;
typedef enum failure_reason {
        FAILED_OTHER = 0, FAILED_NO_LEADER = 1, FAILED_NOT_LEADER = 2, FAILED_OVERLOADED = 3, FAILED_TIMEOUT = 4,
        FAILED_DISK_FULL = 5, FAILED_STALE = 6, FAILED_STOPPING = 7, FAILED_NEEDS_LOG = 8, FAILED_INVALID = 9,
        FAILED_STORE_FAILED = 10, FAILED_NO_TRANSACTION = 11, FAILED_NOT_FOUND = 12, FAILED_GONE = 13,
        FAILED_NEEDS_LOCK = 14, FAILED_NO_DATABASE = 20, FAILED_DATABASE_FULL = 21,
        FAILED_STALE_RIGHTS = 22, FAILED_DENIED = 23, FAILED_LAGGING = 24, FAILED_DATABASE_DAMAGED = 25,
        FAILED_ENDED = 1000, /* on request, here: no other service says it */
        FAILED_CRASHED,      /* likewise: a read has lost its service twice */
} failure_reason;

typedef struct failure {
        failure_outcome outcome;
        failure_reason reason;
        uint64_t index;   /* with FAILED_COMMITTED */
        rq_bytes text;    /* what the other service said; may be empty */
        const char *no_leader; /* why there is no leader and will be none; NULL: there may be one soon */
        const char *database; /* the name of the request's database; NULL: not known */
        bool typed;       /* its results would be typed */
        bool write;       /* it was a write; a read leaves nothing behind, whatever becomes of it */
        bool private_write; /* it is sent like a read, but changes an open transaction, temporary tables or a branch */
} failure;

enum { FAILURE_TEXT_BYTES = 512 };

#define FAILURE_BUSY_TEXT RESOURCE_BUSY_TEXT
#define FAILURE_UNKNOWN_TEXT "the outcome is unknown: the request may or may not be carried out"
#define FAILURE_DROPPED_TEXT "the database was dropped, and nothing was done: GET /databases lists the databases"

typedef struct failure_answer {
        unsigned status;
        error_code error;
        unsigned retry_after_s;  /* 0: no header */
        bool json;               /* text is a JSON body, else plain text */
        bool server_error;       /* worth a line in the log */
        char text[FAILURE_TEXT_BYTES];
} failure_answer;

void failure_answer_of(const failure *f, failure_answer *ret_answer);

/* For a store that reports a damaged database without a text. */
void failure_answer_of_damage(const char *database, failure_answer *ret_answer);

/* For counting: the place of a failure, and the name of each place, which is for ever. */
enum { FAILURE_PLACES = 13 };
unsigned failure_place(failure_outcome outcome, failure_reason reason);
const char *failure_name_at(unsigned place);

#endif

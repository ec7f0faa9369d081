/* One request of a stream, done with as many calls (calls.h) as its session needs. */
#ifndef RQ_GATEWAY_HRANA_RUN_H
#define RQ_GATEWAY_HRANA_RUN_H

#include "hrana/http_body.h"
#include "hrana/memory.h"
#include "hrana/request.h"
#include "hrana/stream.h"
#include "session/named.h"

typedef struct hrana_run hrana_run;

/* Why the HTTP request fails as a whole. A later statement would overtake the one that a retry runs again. */
typedef struct hrana_stop {
        unsigned status;         /* 0: it doesn't */
        error_code error;
        rq_buf text;             /* with a NUL; empty if memory was short */
} hrana_stop;

struct hrana_run {
        session_work work;       /* the first member */
        named_lock lock;
        hrana_memory *memory;    /* NULL: the request has no Idempotency-Key */
        hrana_stream *stream;    /* with the texts that its client has stored */
        void (*done)(hrana_run *run); /* the answer is there; may begin the next */

        /* Whether a statement may follow on the session, behind the request at hand. NULL: it may. */
        bool (*goes_on)(const hrana_run *run);
        /* Whether the stream ends with the client's HTTP request. NULL: it doesn't. */
        bool (*ends_stream)(hrana_run *run);

        bool is_retried;         /* the client retries transient failures, so the first one stops the run */
        rq_uuid lost;            /* this transaction was lost in a failover, and fails like one with a conflict */
        bool is_continued;       /* the stream has had a request before */
        bool is_new;             /* it has no baton and no session, and has run no statement */
        bool as_entries;         /* the answer to a batch is what a cursor gives, a line each */
        bool failed;             /* the answer is an Error, else the response's "result", or nothing */
        unsigned refusal;        /* status of a call that wasn't made, or whose outcome is unknown; 0: none */
        error_code error;        /* of the last statement */
        bool has_written;        /* a call has become a log entry */
        hrana_stop stop;         /* if it has a status, the answer is incomplete, and no request may follow */
        rq_buf answer;           /* JSON */
        size_t gathered;         /* bytes of answers before it that wait to be sent with it */

        /* Its own. */
        const hrana_request *request;
        uint32_t step, until;    /* of a batch: those of the call at hand, without until */
        uint8_t *outcomes;       /* of its steps */
        uint32_t outcome_room;
        rq_buf errors;
        bool rounds_integers;    /* the client's driver does */
        bool has_replayed;       /* a call had its result from an earlier attempt */
        bool undone;             /* the batch's transaction has failed, and its ROLLBACK is still to come */
        rq_timer pause;          /* for hrana_run_pauses() */
        void (*after_pause)(hrana_run *run); /* NULL: it doesn't pause */
};

/* Sets a run up. */
void hrana_run_init(hrana_run *run, hrana_stream *stream, exchange *client, void (*done)(hrana_run *run));

/* done is called later or at once. The request stays as it is until then. */
void hrana_run_start(hrana_run *run, const hrana_request *request);

/* For a loop over steps or requests that need no call, of which a body can have a million. *since_us: 0 at first.
 * True: the loop has run for long, and must return; resume is called after the other clients were served. */
bool hrana_run_pauses(hrana_run *run, uint64_t *since_us, void (*resume)(hrana_run *run));

/* Instead: the request can't be done as it is. */
void hrana_run_refuse(hrana_run *run, const char *problem, const char *code, error_code error);

/* The answer was copied or sent: a large one gives back its memory. */
void hrana_run_drop_answer(hrana_run *run);

/* Gives back its memory; the stream is left as it is. While its client's exchange is there. */
void hrana_run_done(hrana_run *run);

/* What a converter (request/conversion.h) knows about a run's answer. */
typedef struct hrana_outcome {
        hrana_encoding encoding;
        hrana_request request;
        bool failed;
} hrana_outcome;

#endif

/* Runs a job for each selected database, several at a time, and shows the progress on stderr. Each thread has its own
 * connection. Jobs begin in the order of the selection. */
#ifndef RQ_CLIENT_FLEET_FLEET_H
#define RQ_CLIENT_FLEET_FLEET_H

#include "fleet/retry.h"
#include "fleet/selection.h"

enum { FLEET_JOBS = 8, FLEET_JOBS_MAX = 64, FLEET_ERROR_BYTES = 640 };

typedef struct fleet_options {
        const char *patterns; /* --databases, or NULL */
        unsigned jobs;        /* --jobs; 0: FLEET_JOBS */
        uint64_t patience_us; /* as in retry.h */
} fleet_options;

typedef struct fleet_error {
        char text[FLEET_ERROR_BYTES]; /* "": none */
        error_code code;
        bool is_transient;
        bool is_uncertain;            /* a write may have been applied */
} fleet_error;

typedef struct fleet_job {
        struct fleet *fleet;
        size_t index;      /* in the selection */
        http_client http;  /* for that database */
        retry attempts;
        fleet_error error; /* of the current attempt */
} fleet_job;

/* Each takes the argument of its option. Errors: RQ_EINVAL, after a message. */
rq_err fleet_take_patterns(const session *s, const char *text, fleet_options *o);
rq_err fleet_take_jobs(const session *s, const char *text, fleet_options *o);

/* For a word that the command has no use for. True, after a message: it and the pattern are files, so the shell has
 * probably expanded an unquoted pattern. */
bool fleet_refuse_expansion(const session *s, const fleet_options *o, const char *word);

/* Calls work on several threads. It may only read the session, except during its turn. Returns the number of jobs that
 * have run. The others were skipped after Ctrl-C, fleet_stop() or the loss of the cluster.
 * verb: for the progress; NULL shows none. */
size_t fleet_run(session *s, const fleet_options *o, const selection *chosen, const char *verb,
                 void (*work)(fleet_job *job, void *arg), void *arg);

/* No further job begins. */
void fleet_stop(fleet_job *job);

/* It is a job's turn once all earlier jobs have ended. If one job of a run waits for its turn, all must. */
bool fleet_is_turn(fleet_job *job);
void fleet_await_turn(fleet_job *job);
/* To be called during the job's turn, before it prints. */
void fleet_clear_progress(fleet_job *job);

/* Prints a warning at once, whether or not it is the job's turn. */
void fleet_warn(fleet_job *job, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Sends a request. default_timeout applies without --http-timeout; NULL: the node's.
 * False: the status is not 200, and job->error says why. */
bool fleet_send(fleet_job *job, http_request request, const char *default_timeout, http_answer *answer);

/* Sets job->error. Returns false. */
bool fleet_fail(fleet_job *job, error_code code, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Sets job->error if a response or one of its results has the member "error", and then returns false. */
bool fleet_check(fleet_job *job, const json_value *object);

/* If job->error is transient and time remains, pauses, clears it and returns true. */
bool fleet_retry(fleet_job *job);

#endif

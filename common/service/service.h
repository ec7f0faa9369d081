/* The skeleton of every service: configuration, log, folders, parent watch,
 * signals, sd_notify, watchdog, loop, exit code. A service fills in a table
 * and gets its loop. After Postfix' master skeleton. */
#ifndef RQ_SERVICE_SERVICE_H
#define RQ_SERVICE_SERVICE_H

#include <stdbool.h>

#include "base/rng.h"
#include "config/config.h"
#include "loop/loop.h"

typedef struct rq_service rq_service;

/* Checks the files that the configuration names, as far as this program reads them, for
 * --check-config. It changes nothing, and doesn't listen. argv is the program's. Errors: RQ_ECONFIG
 * (problem has one line with file and reason; empty: it was reported already). Others are logged
 * with "Cannot check the configuration". */
typedef rq_err (*rq_program_check)(const rq_config *config, char *const *argv, rq_buf *problem);

/* For such a check: logs a likely mistake that doesn't prevent a start; NULL: none. It is silent if RQ_CHECK_QUIET is
 * set, as rqd does before a start, because the service then logs the warning itself.
 * `rqd --check-config` sets RQ_CHECK_STRICT, with which a misspelled key fails the check. The checks before a start or
 * a reload don't, so that a file that an earlier version accepted never stops a service. */
void rq_program_check_warn(const char *warning);
#define RQ_CHECK_QUIET "RQ_INTERNAL_CHECK_QUIET"
#define RQ_CHECK_STRICT "RQ_INTERNAL_CHECK_STRICT"

typedef struct rq_service_def {
        const char *name;       /* "rq-store": process name, log name */
        const char *folder;     /* its own folder below the data directory ("store"); NULL: none */
        /* For a program that is no part of a node, and has flags of its own: reads them and opens the log. False: the
         * program ends with *ret_exit_code. Such a program has no rq_config and no directories. NULL: the node's. */
        bool (*configure)(int argc, char **argv, int *ret_exit_code);
        /* Builds the service. On error the process ends: RQ_ECONFIG with exit
         * code 78, anything else with 1. The error was logged. */
        rq_err (*start)(rq_service *service, void **ret_state);
        rq_program_check check; /* for --check-config and begins_anew; start() checks again; may be NULL */
        /* SIGTERM: finishes the work at hand, and then calls rq_service_stopped(). NULL: the
         * service stops at once. */
        void (*shutdown)(void *state);
        void (*reload)(void *state);  /* SIGHUP, after the log's level was read from the file; may be NULL */
        /* On SIGHUP it ends instead, if check() finds nothing wrong. Whoever has started it does so again, with what
         * the configuration says now. */
        bool begins_anew;
        /* Whether a start with this configuration would be refused, by the files that it names or the data that are
         * there. As check(), but asked again and again while the service runs. May be NULL. */
        rq_err (*next)(void *state, const rq_config *config, rq_buf *problem);
        void (*free)(void *state);    /* accepts what start() built */
} rq_service_def;

/* Runs a service to its end; returns the exit code for main(). */
int rq_service_main(int argc, char **argv, const rq_service_def *def);

rq_loop *rq_service_loop(rq_service *service);
const rq_config *rq_service_config(rq_service *service);
const rq_uuid *rq_service_incarnation(rq_service *service); /* names this run of the process */
/* The service's own folder as an open directory, locked against a second process (flock); -1: it
 * has none. */
int rq_service_folder_fd(rq_service *service);
const char *rq_service_folder_path(rq_service *service);
int rq_service_run_dir_fd(rq_service *service);

/* What the next start would find, as of the last seconds. Texts are borrowed until the next call. */
typedef struct rq_next_start {
        const char *changed;    /* flags that have another value by now: "join, http-addr"; "": none */
        const char *refusal;    /* why it would be refused; "": it wouldn't be */
} rq_next_start;
rq_next_start rq_service_next_start(rq_service *service);
/* For next(): refuses a flag that was changed to an address at which nobody can listen here. Errors: as there. */
rq_err rq_service_check_addresses(rq_service *service, const rq_config *next, const char *flag, rq_buf *problem);

/* Tells the supervisor READY=1 (once) and STATUS=text. The text is for operators. */
void rq_service_ready(rq_service *service, const char *format, ...) __attribute__((format(printf, 2, 3)));
void rq_service_status(rq_service *service, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Asks for more time for a long start or stop (EXTEND_TIMEOUT_USEC). */
void rq_service_extend(rq_service *service, uint64_t timeout_us);

/* Puts text into a file of the runtime directory, for rq-gateway's /status: replaced as a whole, and the group reads
 * it. Not being able to is no reason to stop. */
void rq_service_publish(rq_service *service, const char *name, const char *text);

/* For start(): says why it fails, and returns r. problem: what is wrong with the configuration, for RQ_ECONFIG. */
rq_err rq_service_cannot_start(rq_err r, const rq_buf *problem);

/* shutdown() is done: leaves the loop, with exit code 0. */
void rq_service_stopped(rq_service *service);
/* The service has failed at run time: leaves the loop with this exit code. Logs nothing. */
void rq_service_fail(rq_service *service, int exit_code);

/* For the launcher, which is no service, but is configured and locks a folder, too. */

/* Opens /dev/null as standard input, output and error where these are closed. Otherwise the first
 * files that the program opens would get their numbers, and what is printed or logged would be
 * written into a lock, a socket, or the log. That holds for programs that are executed later, too.
 * To be called before anything is opened. False: it can't be done, and nothing may be opened. */
bool rq_program_standard_files(void);

/* Reads the configuration, and opens the log as it says. Logs at LOG_NOTICE which flags were set
 * and have no effect. check may be NULL. False: the program is done (--help), or can't run
 * (logged), and ends with *ret_exit_code. The config is the caller's. */
bool rq_program_configure(const char *name, int argc, char **argv, rq_program_check check, rq_config **ret_config,
                          int *ret_exit_code);

/* Creates a folder (0700) with its parents where missing, and opens it.
 * Errors were logged. */
rq_err rq_folder_open(const char *path, int *ret_fd);

/* Locks a file in a folder against other processes, as long as *ret_fd is open, and writes the pid
 * into it. Tries for wait_ms, since an earlier process may still be ending. path: of the folder.
 * Errors: RQ_EBUSY (logged, with path and the holder's pid; also if another folder is at path by now),
 * or what open() says (logged). */
rq_err rq_folder_lock(int folder_fd, const char *file, const char *path, uint32_t wait_ms, int *ret_fd);

/* In a data directory while rqd restore moves folders into it: a symbolic link to where the old ones are, or to
 * RQ_NO_OLD_NODE. It stays behind a restore that was killed then, and keeps services from taking half a node for a
 * new one. */
#define RQ_HALF_RESTORED "half-restored"
#define RQ_NO_OLD_NODE "nothing"

/* Errors: RQ_ECONFIG (logged, with what to do): there is half of a node, or the data of rqlite and none of ours. */
rq_err rq_folder_check(const char *data_dir);

#endif

/* The configuration of every program. There is one catalog of flags. Values come from the defaults,
 * a file (-config FILE), the environment (RQ_ + flag in capitals, '-' as '_') and the command line;
 * each source overrides the ones before it. All services and the launcher take the same flags and
 * the same file, and each uses its own part.
 *
 * Flags are written -name value, -name=value, --name...; booleans never consume the next word
 * (as with rqlited). */
#ifndef RQ_CONFIG_CONFIG_H
#define RQ_CONFIG_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

typedef struct rq_config rq_config;

typedef enum rq_config_action {
        RQ_CONFIG_RUN,     /* go on */
        /* --check-config: the configuration is right, as far as that can be told without the files
         * that it names. */
        RQ_CONFIG_CHECK,
        RQ_CONFIG_DONE,    /* --version, --help or --print-config was done: exit with 0 */
} rq_config_action;

/* Exit codes of all programs, documented in docs/operations.md. */
enum {
        RQ_EXIT_OK      = 0,
        RQ_EXIT_FAILURE = 1,  /* a failure at run time; a supervisor should restart the program */
        RQ_EXIT_CONFIG  = 78, /* EX_CONFIG: a restart can't help */
};

/* program: the name shown in messages. After RQ_ECONFIG *ret_problem (owned by the caller) has one
 * line. It says what is wrong, where (flag, variable, or file:line) and what would be right; a NUL
 * follows its bytes. With RQ_CONFIG_DONE *ret_config is NULL. Errors: RQ_ECONFIG, RQ_ENOMEM.
 *
 * Variables with the prefix RQ_INTERNAL_ (between rqd and the services that it starts) and RQ_TEST_
 * (marks of test harnesses) are no configuration. Any other unknown RQ_ variable is an error. The
 * data directory may also be given as data-dir in the file, or as RQ_DATA_DIR.
 *
 * With -bootstrap-expect above 0 the rules between flags have checked -join, if it is given. It has
 * as many addresses, all different, all host:port, and this node's is among them. Above 1, -join
 * must be given, with this node's advertised Raft address. */
rq_err rq_config_load(const char *program, int argc, char **argv,
                      rq_config **ret_config, rq_config_action *ret_action, rq_buf *ret_problem);
rq_config *rq_config_free(rq_config *config);

/* The value of a flag, by its name without dash. The name must be in the catalog, and the flag of
 * that type (else an assertion fails). Strings are valid as long as the config. Each call searches
 * the catalog, so read what requests need once, at the start. */
const char *rq_config_string(const rq_config *config, const char *name);
bool rq_config_bool(const rq_config *config, const char *name);
int64_t rq_config_int(const rq_config *config, const char *name);      /* also sizes, in bytes */
int64_t rq_config_duration_us(const rq_config *config, const char *name);
/* Whether the flag was given (in the file, the environment or on the command line), even with its
 * default. */
bool rq_config_is_set(const rq_config *config, const char *name);
/* The flags that have no effect yet, and have another value than their default. Only those count
 * that this program uses (rqd: all). "-join-attempts, -raft-election-timeout", with a NUL behind
 * it; empty: there are none. Errors: RQ_ENOMEM. */
rq_err rq_config_without_effect(const rq_config *config, const char *program, rq_buf *ret_names);
/* The settings that do nothing in this node's role, or with its other settings, each with the reason. Only those count
 * that this program uses (rqd: all). Appends. Errors: RQ_ENOMEM. */
rq_err rq_config_misplaced(const rq_config *config, const char *program, rq_buf *text);
/* The values of the file that were taken as they stand, although a part of them looks like another program's comment,
 * or like typographic quotation marks. "rq.conf:3: node-id, rq.conf:7: join-as"; "": there are none. */
const char *rq_config_doubts(const rq_config *config);
/* Whether any flag other than -config names a file that a service reads, or is such a text itself. */
bool rq_config_names_files(const rq_config *config);
/* Everything that differs from the defaults, as a file for -config, with absolute paths. The data
 * directory, -run-dir, secrets, and what a line can't hold are left out. Appends to *text. Errors:
 * RQ_ENOMEM. */
rq_err rq_config_text(const rq_config *config, rq_buf *text);
/* The flags that have another value now, but for -log-level, which needs no restart: "join, http-addr". Appends.
 * Errors: RQ_ENOMEM. */
rq_err rq_config_changed(const rq_config *config, const rq_config *now, rq_buf *ret_names);
/* -log-level as a syslog priority. */
int rq_config_log_level(const rq_config *config);

/* Derived values: the absolute data directory; the runtime directory for sockets (-run-dir, by
 * default DATA_DIR/run); and effective values by rqlite's rules. */
const char *rq_config_data_dir(const rq_config *config);
const char *rq_config_run_dir(const rq_config *config);
enum { RQ_NODE_ID_BYTES_MAX = 255 }; /* UTF-8 without control characters */
const char *rq_config_node_id(const rq_config *config);       /* -node-id; by default the advertised Raft address */
/* Whether the node called own is the one that was asked for. In 0.1 the quotes around a name in a
 * file were part of the name. */
bool rq_config_is_same_node(const char *given, const char *own);
/* -http-adv-addr; by default the first host:port of -http-addr. */
const char *rq_config_http_adv_addr(const rq_config *config);
const char *rq_config_raft_adv_addr(const rq_config *config);
/* The HTTP address as nodes tell it to each other: with "https://" before it if -http-cert is set. */
const char *rq_config_api_addr(const rq_config *config);

/* What the flags -raft-commit-timeout, -raft-heartbeat-timeout and -raft-leader-lease-timeout come
 * to. A leader is heard at least five times within election_us. Its lease ends before another node
 * may be elected; it is at most 9/10 of election_us, since clocks may run that much apart. */
typedef struct rq_raft_times {
        uint64_t heartbeat_us; /* between two heartbeats of a leader */
        uint64_t election_us;  /* how long a leader must be silent before a follower campaigns */
        uint64_t lease_us;     /* how long a leader may serve weak reads by itself after a majority has answered */
} rq_raft_times;
rq_raft_times rq_config_raft_times(const rq_config *config);

#endif

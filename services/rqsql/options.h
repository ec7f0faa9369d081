/* Flags and environment of rqsql: those of rqlite's shell, and some more. */
#ifndef RQ_RQSQL_OPTIONS_H
#define RQ_RQSQL_OPTIONS_H

#include "client/fleet/fleet.h"
#include "client/session/session.h"

enum { OPTION_INPUTS_MAX = 100 };

typedef struct options {
        bool help, version;
        /* Of --execute, --file and --cmd, and SQL without a flag, in their order. */
        struct { const char *text; bool is_file; } inputs[OPTION_INPUTS_MAX];
        size_t input_count;
        bool goes_on;           /* there is only --cmd: what people type, or standard input, follows */
        const char *as_of, *branch; /* or NULL */
        bool batch;             /* no prompt, even on a terminal */
        fleet_options fleet;
        bool writes;            /* --write */
} options;

/* Sets session's client and settings. argv stays in use; a password in it is hidden from the list of processes.
 * Errors: RQ_EINVAL, after a message. */
rq_err options_read(int argc, char **argv, session *s, options *ret_options);

void options_print_help(void);

#endif

/* A node or the proxy of a cluster directory, as a background process on this machine.
 *
 * A running process holds an flock on a file that has its pid, so no stale pid is ever signalled. For a node, that is
 * rqd's own lock, so nodes that were started by hand count too. Functions that return false have printed a message. */
#ifndef RQ_RQCTL_SETUP_LOCAL_PROCESS_H
#define RQ_RQCTL_SETUP_LOCAL_PROCESS_H

#include "setup/cluster_directory.h"

enum { LOCAL_PATH_BYTES = PATH_MAX + 32, LOCAL_STATUS_BYTES = 512 };

typedef struct local_process {
        const char *name; /* for messages; borrowed */
        char config[LOCAL_PATH_BYTES], log[LOCAL_PATH_BYTES], lock[LOCAL_PATH_BYTES];
        char data[LOCAL_PATH_BYTES];     /* empty for the proxy */
        char status[LOCAL_STATUS_BYTES]; /* what it reported when local_process_start() started it */
} local_process;

void local_process_of_node(const cluster_member *node, local_process *ret_process);
/* False, without a message: the directory has no proxy, because init ran without --secure. */
bool local_process_of_proxy(const char *directory, local_process *ret_process);

bool local_process_runs(const local_process *p);

/* Returns once the process has opened its ports. If it exits instead, prints what it has logged. */
bool local_process_start(session *s, local_process *p, uint64_t deadline_us);

/* Does nothing if the process is not running. */
bool local_process_signal(session *s, const local_process *p, int signal_number);
/* Sends the signal, and waits until the process has exited. */
bool local_process_stop(session *s, const local_process *p, int signal_number, uint64_t deadline_us);

#endif

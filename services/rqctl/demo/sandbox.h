/* The demo's processes, their loopback ports and their temporary directory. No process outlives rqctl, even if rqctl is
 * killed. A function that returns false has reported why. */
#ifndef RQ_RQCTL_DEMO_SANDBOX_H
#define RQ_RQCTL_DEMO_SANDBOX_H

#include <limits.h>
#include <sys/types.h>

#include "client/session/session.h"

enum { SANDBOX_NODES = 3, SANDBOX_PROXY = SANDBOX_NODES, SANDBOX_PROCESSES };

typedef struct sandbox_port {
        int fd; /* reserves the port, also while its process is down */
        char address[sizeof "127.0.0.1:65535"];
} sandbox_port;

typedef struct sandbox_process {
        const char *name;
        pid_t pid; /* 0: not running */
        sandbox_port http, raft;
} sandbox_process;

typedef struct sandbox {
        session *s;
        char directory[PATH_MAX];
        sandbox_process processes[SANDBOX_PROCESSES];
} sandbox;

/* Starts all processes. Call sandbox_remove() afterwards, also after a failure. */
bool sandbox_create(sandbox *box, session *s);

/* Starts a process that is not running. A node keeps its data and its ports. */
bool sandbox_start(sandbox *box, sandbox_process *p);

/* Sends SIGKILL, which takes a node's services with it, and waits. */
void sandbox_kill(sandbox_process *p);

/* Returns a process that has exited by itself since the last call, or NULL. */
sandbox_process *sandbox_reap(sandbox *box);

/* Copies the end of a process's log to stderr. */
void sandbox_print_log(const sandbox *box, const sandbox_process *p);

/* Kills all processes, and deletes the directory. */
bool sandbox_remove(sandbox *box);

#endif

/* Runs a command as root on a machine, and connects to its ports, through the system's ssh. */
#ifndef RQ_RQCTL_SETUP_SSH_H
#define RQ_RQCTL_SETUP_SSH_H

#include <sys/types.h>

#include "client/session/session.h"

typedef struct ssh_job {
        const char *ssh;       /* a shell command, such as "ssh -l ubuntu" */
        const char *host;      /* NULL: this machine, without ssh */
        const char *directory; /* NULL, or its files are copied, */
        bool (*sends)(const char *name); /* if this returns true for them */
        const char *command;   /* runs in the copy, which is then deleted */
        rq_buf *output;        /* NULL, or an empty buffer for the standard output; a NUL follows it */
} ssh_job;

enum { SSH_FAILED = 255 };
#define SSH_FAILED_TEXT "ssh failed. To choose a user, port or key, use ~/.ssh/config or --ssh 'ssh -l USER'"

/* The files travel on standard input, so no command line or log shows them. A user other than root needs sudo without a
 * password. Returns the command's exit code, SSH_FAILED, or -1 after a message. */
int ssh_run(session *s, const ssh_job *job);
/* The same for large data, which the command reads from its standard input. The command is one line, and visible to
 * other users. The job has a host and no directory. */
int ssh_pipe(session *s, const ssh_job *job, rq_bytes input);

/* A stream socket that leads to `address`, as `host` reaches it (ssh -W). If that fails, the socket reports its end.
 * Returns false if ssh cannot be started. */
typedef struct ssh_tunnel { int fd; pid_t pid; } ssh_tunnel;
bool ssh_tunnel_open(const char *ssh, const char *host, const char *address, ssh_tunnel *ret_tunnel);
void ssh_tunnel_close(ssh_tunnel *tunnel);

/* Quotes a path for a shell, if it needs that. Returns word. */
enum { SHELL_WORD_BYTES = 4 * PATH_MAX + 3 };
const char *shell_word(const char *path, char word[static SHELL_WORD_BYTES]);
/* Appends a command that writes this file into the current directory. Errors: RQ_ENOMEM. */
rq_err shell_put_file(rq_buf *script, const char *name, rq_bytes content);

#endif

/* Runs a command as root on another machine, through the system's ssh. */
#ifndef RQ_SHELL_CONTROL_SSH_H
#define RQ_SHELL_CONTROL_SSH_H

#include "session.h"

typedef struct ssh_job {
        const char *ssh;       /* a shell command, such as "ssh -l ubuntu" */
        const char *host;
        const char *directory; /* its files are copied, */
        bool (*sends)(const char *name); /* if this returns true for them */
        const char *command;   /* runs in the copy, which is then deleted */
} ssh_job;

enum { SSH_FAILED = 255 };

/* The files travel on standard input, so no command line or log shows them. A user other than root needs sudo without a
 * password. Returns the command's exit code, SSH_FAILED, or -1 after a message. */
int ssh_run(session *s, const ssh_job *job);

/* Quotes a path for a shell, if it needs that. Returns word. */
enum { SHELL_WORD_BYTES = 4 * PATH_MAX + 3 };
const char *shell_word(const char *path, char word[static SHELL_WORD_BYTES]);

#endif

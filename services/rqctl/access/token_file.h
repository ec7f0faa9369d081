/* --save-token. The file is created before the token, so that a bad path loses no token. */
#ifndef RQ_RQCTL_ACCESS_TOKEN_FILE_H
#define RQ_RQCTL_ACCESS_TOKEN_FILE_H

#include "task/control.h"

typedef struct token_file {
        const char *path; /* NULL: there is no file to write or to remove */
        int fd;
} token_file;

/* Does nothing without the option. False after a message. */
bool token_file_create(control *c, token_file *ret_file);

/* Saves the token, or prints it if there is no file. */
void token_file_deliver(control *c, token_file *file, rq_bytes token);

/* Removes a file that has not received its token. */
void token_file_done(token_file *file);

#endif

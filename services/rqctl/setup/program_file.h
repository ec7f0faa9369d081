/* The one file (packaging/one-file), as rqctl install copies it to machines. It may be of another version or
 * architecture than this program, so it brings its own setup script, which has its units (systemd/setup.in). */
#ifndef RQ_RQCTL_SETUP_PROGRAM_FILE_H
#define RQ_RQCTL_SETUP_PROGRAM_FILE_H

#include "client/session/session.h"

typedef struct program_file {
        rq_buf content;
        const char *setup;        /* points into content; NULL: no file was read */
        const char *architecture; /* as uname -m prints it */
        char version[32];
        char sha256[65];
} program_file;

/* Fills a zeroed program. False after a message. */
bool program_file_read(session *s, const char *path, program_file *program);
void program_file_done(program_file *program);

#endif

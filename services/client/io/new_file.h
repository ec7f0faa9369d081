/* A file that takes the place of an old one when it is complete. */
#ifndef RQ_CLIENT_IO_NEW_FILE_H
#define RQ_CLIENT_IO_NEW_FILE_H

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>

typedef struct new_file {
        const char *name;       /* borrowed */
        char *part;             /* written meanwhile; NULL: name is a pipe or a device, and is written at once */
        FILE *file;
        bool is_private;        /* may be set until it is closed: only its owner can read it */
} new_file;

/* False: errno says why. */
bool new_file_open(new_file *f, const char *name);

/* The content is deficient, and the old file may be the last good copy. If there is one, the new file gets the suffix
 * .partial. Its name is then in `space`. */
void new_file_spare_old(new_file *f, char space[static PATH_MAX]);

/* complete: else the old one stays. False: it stays, and errno says why. */
bool new_file_close(new_file *f, bool complete);

#endif

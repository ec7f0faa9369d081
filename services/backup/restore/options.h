/* The command lines of "rqd restore" and "rqd verify-backup". Knows no files. */
#ifndef RQ_BACKUP_RESTORE_OPTIONS_H
#define RQ_BACKUP_RESTORE_OPTIONS_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"

/* NULL: not given. */
typedef struct restore_options {
        bool help, verify;       /* verify: "verify-backup" */
        const char *from;        /* the file with the configuration of backups */
        const char *object;      /* a name there; else the newest is taken */
        const char *cluster;     /* a prefix of the ID of the cluster whose backup is wanted */
        bool list;               /* show the backups, and restore nothing */
        const char *to;          /* a database file to make */
        const char *database;    /* which one goes into that file */
        bool all;                /* or all of them, as an archive */
        const char *data_dir;    /* or the folder of a node */
        const char *to_time, *to_index; /* a moment of a continuous backup */
        const char *extensions_path; /* for replaying it into a file; may be "" */
        bool latest;             /* said, which isn't needed */
        bool replace;            /* the node that is in data_dir */
} restore_options;

/* argv[0] is the command. Flags have one dash or two, and their value behind '=' or as the next word. Errors:
 * RQ_ECONFIG, with one line in *problem. */
rq_err restore_options_read(int argc, char **argv, restore_options *ret_options, rq_buf *problem);

#endif

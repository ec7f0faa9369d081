/* Programs that write a node's folders from what they are told on standard input, and the place where that happens:
 * DATA_DIR/restoring-…, whose content takes its place at the end. */
#ifndef RQ_BACKUP_FOLDER_MAKER_H
#define RQ_BACKUP_FOLDER_MAKER_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/bytes.h"

typedef struct folder_maker {
        int data_fd, stage_fd;
        char *stage_path;
        uid_t uid;
        gid_t gid;
        bool is_new; /* the data directory */
} folder_maker;

/* Errors: RQ_EEXIST (a node is there), what errno names; with a sentence. */
rq_err folder_maker_open(const char *data_dir, folder_maker *ret_maker, rq_buf *problem);
/* Adds a file to a folder that a program has written, with that folder's owner. Errors: what errno names. */
rq_err folder_maker_add(const folder_maker *m, const char *folder, const char *name, rq_bytes content, rq_buf *problem);
/* The folders of both services take their place. */
rq_err folder_maker_finish(folder_maker *m, rq_buf *problem);
void folder_maker_done(folder_maker *m); /* removes what wasn't finished */
void folder_maker_remove(const char *path); /* a folder with all that is in it */

/* Around moves into a data directory: RQ_HALF_RESTORED of service/service.h. old: where below it the old node is.
 * Errors: what errno names. */
rq_err half_restored_begin(int data_fd, const char *old);
rq_err half_restored_end(int data_fd);

/* "rq-store restore …/store", say, and what it is told. */
typedef struct told {
        pid_t pid;
        int fd;
} told;

rq_err told_begin(const folder_maker *m, const char *program, const char *folder, told *ret_told, rq_buf *problem);
/* RQ_EPIPE: it has ended, and said why. */
rq_err told_write(const told *t, rq_bytes bytes);
/* Waits for its end. Errors: RQ_EIO: it has failed, and said why on standard error. */
rq_err told_end(told *t);
void told_done(told *t); /* cut short */

#endif

/* The folder of a node that doesn't run gets what is restored: made in a folder inside of it, then swapped. The old
 * data are kept in DATA/before-TIME. */
#ifndef RQ_BACKUP_REPLACEMENT_H
#define RQ_BACKUP_REPLACEMENT_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/bytes.h"

enum { REPLACED_FOLDERS = 2, REPLACEMENT_LOCKS = 3 };

typedef struct replacement {
        int data_fd, lock_fds[REPLACEMENT_LOCKS];
        char *path;          /* of the folder to be made */
        char kept[64];       /* behind replacement_finish(): where below DATA the old node is; "": there was none */
        const char *data_dir;
        bool put_back;       /* the old node, which an earlier restore had left in two places */
        struct { uid_t uid; gid_t gid; } owners[REPLACED_FOLDERS];
} replacement;

/* First undoes an earlier restore that is half done. data_dir: borrowed. No node starts there until
 * replacement_done(). Errors: RQ_EBUSY (a node runs there, or another restore), what errno names; with a sentence. */
rq_err replacement_begin(const char *data_dir, replacement *ret_replacement, rq_buf *problem);
/* All is as it was if it fails. */
rq_err replacement_finish(replacement *r, rq_buf *problem);
void replacement_done(replacement *r);

#endif

#include "folder/owner.h"

#include <errno.h>
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/log.h"

rq_err rq_become_owner(int dir_fd, const char *dir_path) {
        struct stat st;
        if (fstat(dir_fd, &st) != 0)
                return rq_log_error(rq_err_from_errno(errno), "Cannot look at %s", dir_path);
        if (geteuid() != 0 || st.st_uid == 0)
                return RQ_OK;
        if (setgroups(0, NULL) != 0 || setgid(st.st_gid) != 0 || setuid(st.st_uid) != 0)
                return rq_log_error(rq_err_from_errno(errno),
                                    "Cannot go on as the owner of %s, user %lu: run this as that user", dir_path,
                                    (unsigned long) st.st_uid);
        return RQ_OK;
}

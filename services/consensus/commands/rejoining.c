#include "commands/rejoining.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "io/cluster_file.h"
#include "io/identity.h"
#include "io/succession_file.h"
#include "log/log.h"

#define FOLDER "consensus"
#define STORE "store"

/* Reads what was told to this folder's node. RQ_ENOENT: it wasn't left behind. */
static rq_err load(int dir_fd, succession *ret_succession) {
        const log_io *io = log_io_kernel();
        RQ_CLEANUP(cluster_file_done) cluster_file cluster = {0};
        identity self;
        rq_err r = succession_load(io, dir_fd, ret_succession);
        if (r >= 0)
                r = identity_load(io, dir_fd, &self);
        if (r < 0)
                return r;
        r = cluster_file_load(io, dir_fd, &cluster);
        if (r < 0 && r != RQ_ENOENT)
                return r;
        return ret_succession->left_behind &&
                               succession_names(ret_succession, r < 0 ? &self.database_id : &cluster.cluster_id)
                       ? RQ_OK
                       : RQ_ENOENT;
}

/* Makes the new folder, with the owner and the mode of the one that it replaces. */
static rq_err make_folder(int kept_fd, int dir_fd, const succession *s) {
        struct stat st;
        if (fstat(dir_fd, &st) != 0 || mkdirat(kept_fd, FOLDER, 0700) != 0)
                return rq_err_from_errno(errno);
        RQ_CLEANUP(rq_closep) int fd = openat(kept_fd, FOLDER, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
        if (fd < 0)
                return rq_err_from_errno(errno);
        const rq_err r = succession_store(log_io_kernel(), fd, s);
        if (r < 0)
                return r;
        if (geteuid() == 0 && (fchownat(fd, SUCCESSION_NAME, st.st_uid, st.st_gid, AT_SYMLINK_NOFOLLOW) != 0 ||
                               fchown(fd, st.st_uid, st.st_gid) != 0))
                return rq_err_from_errno(errno);
        return fchmod(fd, st.st_mode & 07777) == 0 && fsync(fd) == 0 ? RQ_OK : rq_err_from_errno(errno);
}

/* The database goes first: a new member with it would get another one in its place. */
static rq_err change_over(int data_fd, int kept_fd) {
        if (renameat(data_fd, STORE, kept_fd, STORE) != 0 && errno != ENOENT)
                return rq_err_from_errno(errno);
        if (renameat2(data_fd, FOLDER, kept_fd, FOLDER, RENAME_EXCHANGE) != 0) {
                if (errno != EINVAL && errno != ENOSYS)
                        return rq_err_from_errno(errno);
                /* A file system that can't exchange two folders. */
                if (renameat(kept_fd, FOLDER, kept_fd, "new") != 0 || renameat(data_fd, FOLDER, kept_fd, FOLDER) != 0 ||
                    renameat(kept_fd, "new", data_fd, FOLDER) != 0)
                        return rq_err_from_errno(errno);
        }
        return fsync(kept_fd) == 0 && fsync(data_fd) == 0 ? RQ_OK : rq_err_from_errno(errno);
}

/* What the next start finds is a folder that says where to join. */
static rq_err put_aside(int data_fd, int dir_fd, const char *data_dir, const succession *s, const char *whose) {
        RQ_CLEANUP(rq_closep) int kept_fd = -1;
        char kept[64] = "";
        const time_t now = time(NULL);
        struct tm local;
        if (localtime_r(&now, &local) != NULL)
                (void) strftime(kept, sizeof kept, "before-%Y%m%d-%H%M%S", &local);
        if (mkdirat(data_fd, kept, 0700) != 0 ||
            (kept_fd = openat(data_fd, kept, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)) < 0)
                return rq_log_error(rq_err_from_errno(errno), "Cannot make %s/%s", data_dir, kept);
        rq_err r = make_folder(kept_fd, dir_fd, s);
        if (r >= 0)
                r = change_over(data_fd, kept_fd);
        if (r < 0)
                return rq_log_error(r, "Cannot put the node in %s aside, to %s/%s", data_dir, data_dir, kept);
        printf("Done. When the node starts, it joins %s at %s.\nIts old data is in %s/%s. Delete that directory once "
               "you have checked the cluster's data. To roll back, stop the node and move both subdirectories back.\n",
               whose, s->addresses, data_dir, kept);
        return RQ_OK;
}

rq_err rejoining_prepare(int data_fd, int dir_fd, const char *data_dir) {
        succession s;
        const rq_err r = load(dir_fd, &s);
        if (r == RQ_ENOENT)
                return rq_log_error(RQ_ECONFIG,
                                    "The node in %s knows of no recovery without it. Start it once: it hears of one "
                                    "from the recovered node, if that one is at its old address. Else empty the data "
                                    "directory, and start the node with -join",
                                    data_dir);
        return r < 0 ? rq_log_error(r, "Cannot read %s/" FOLDER, data_dir)
                     : put_aside(data_fd, dir_fd, data_dir, &s, "the recovered cluster");
}

rq_err rejoining_rebuild(int data_fd, int dir_fd, const char *data_dir, const founding *f) {
        const raft_id self = membership_raft_id(&f->identity.disk_uuid);
        succession s = { .successor = f->cluster_id, .clock_us = rq_clock_wall_us(), .left_behind = true };
        for (uint32_t i = 0; i < f->membership.count; i++)
                if (membership_raft_id(&f->membership.members[i].disk_uuid) != self)
                        succession_add_address(s.addresses, f->membership.members[i].raft_addr);
        return put_aside(data_fd, dir_fd, data_dir, &s, "the others");
}

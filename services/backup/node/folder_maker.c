#include "node/folder_maker.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <grp.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/sibling.h"
#include "base/whole_io.h"
#include "service/service.h"

static const char *const folders[] = { "store", "consensus" }; /* a node without the second is an empty one */

static rq_err complain(rq_buf *problem, const char *what, const char *path) {
        const int e = errno;
        (void) rq_buf_printf(problem, "cannot %s %s: %s", what, path, strerror(e));
        return rq_err_from_errno(e);
}

void folder_maker_remove(const char *path) {
        char *const places[] = { (char *) (uintptr_t) path, NULL };
        FTS *fts = fts_open(places, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
        if (fts == NULL)
                return;
        for (FTSENT *entry; (entry = fts_read(fts)) != NULL;)
                if (entry->fts_info == FTS_DP)
                        (void) rmdir(entry->fts_accpath);
                else if (entry->fts_info != FTS_D)
                        (void) unlink(entry->fts_accpath);
        (void) fts_close(fts);
}

rq_err folder_maker_open(const char *data_dir, folder_maker *ret_maker, rq_buf *problem) {
        RQ_CLEANUP(folder_maker_done) folder_maker m = { .data_fd = -1, .stage_fd = -1 };
        struct stat st, half;
        m.is_new = mkdir(data_dir, 0700) == 0;
        if (!m.is_new && errno != EEXIST)
                return complain(problem, "create the directory", data_dir);
        m.data_fd = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (m.data_fd < 0 || fstat(m.data_fd, &st) < 0)
                return complain(problem, "open the directory", data_dir);
        if (fstatat(m.data_fd, RQ_HALF_RESTORED, &half, AT_SYMLINK_NOFOLLOW) == 0)
                return (void) rq_buf_printf(problem, "%s contains an incomplete node from an interrupted restore: pass "
                                            "--replace", data_dir), RQ_EEXIST;
        for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
                if (faccessat(m.data_fd, folders[i], F_OK, 0) == 0)
                        return (void) rq_buf_printf(problem, "%s already contains a node: choose another directory, or "
                                                    "stop the node and pass --replace", data_dir), RQ_EEXIST;
        m.uid = st.st_uid;
        m.gid = st.st_gid;
        RQ_CLEANUP(rq_freep) char *path = NULL;
        if (asprintf(&path, "%s/restoring-%ld-XXXXXX", data_dir, (long) getpid()) < 0)
                return path = NULL, RQ_ENOMEM;
        if (mkdtemp(path) == NULL)
                return complain(problem, "create the directory", path);
        m.stage_path = RQ_TAKE(path, NULL); /* ours, to be removed */
        m.stage_fd = open(m.stage_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (m.stage_fd < 0 || (geteuid() == 0 && fchown(m.stage_fd, m.uid, m.gid) < 0))
                return complain(problem, "open the directory", m.stage_path);
        *ret_maker = RQ_TAKE(m, ((folder_maker) { .data_fd = -1, .stage_fd = -1 }));
        return RQ_OK;
}

rq_err folder_maker_add(const folder_maker *m, const char *folder, const char *name, rq_bytes content,
                        rq_buf *problem) {
        struct stat st;
        RQ_CLEANUP(rq_closep) int folder_fd =
                openat(m->stage_fd, folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (folder_fd < 0 || fstat(folder_fd, &st) < 0)
                return complain(problem, "open the directory", folder);
        RQ_CLEANUP(rq_closep) int fd = openat(folder_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0 || (geteuid() == 0 && fchown(fd, st.st_uid, st.st_gid) < 0))
                return complain(problem, "create", name);
        errno = ENOSPC; /* of a short write */
        if (write(fd, content.data, content.size) != (ssize_t) content.size || fsync(fd) < 0 || fsync(folder_fd) < 0)
                return complain(problem, "write", name);
        return RQ_OK;
}

rq_err half_restored_begin(int data_fd, const char *old) {
        return symlinkat(old, data_fd, RQ_HALF_RESTORED) < 0 || fsync(data_fd) < 0 ? rq_err_from_errno(errno) : RQ_OK;
}

rq_err half_restored_end(int data_fd) {
        return fsync(data_fd) < 0 || unlinkat(data_fd, RQ_HALF_RESTORED, 0) < 0 || fsync(data_fd) < 0
                       ? rq_err_from_errno(errno) : RQ_OK;
}

rq_err folder_maker_finish(folder_maker *m, rq_buf *problem) {
        if (half_restored_begin(m->data_fd, RQ_NO_OLD_NODE) < 0)
                return complain(problem, "create a link in", "the data directory");
        for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
                if (renameat(m->stage_fd, folders[i], m->data_fd, folders[i]) < 0) {
                        const rq_err r = complain(problem, "rename", folders[i]);
                        while (i-- > 0) /* no half of a node stays */
                                (void) renameat(m->data_fd, folders[i], m->stage_fd, folders[i]);
                        (void) half_restored_end(m->data_fd);
                        return r;
                }
        return half_restored_end(m->data_fd) < 0 ? complain(problem, "sync", "the data directory") : RQ_OK;
}

void folder_maker_done(folder_maker *m) {
        rq_closep(&m->stage_fd);
        if (m->stage_path != NULL) {
                folder_maker_remove(m->stage_path);
                *strrchr(m->stage_path, '/') = '\0';
                if (m->is_new)
                        (void) rmdir(m->stage_path); /* not if a node is in it */
        }
        free(m->stage_path);
        m->stage_path = NULL;
        rq_closep(&m->data_fd);
}

static void become(const folder_maker *m, int input, char *const *argv) {
        const bool root = geteuid() == 0 && m->uid != 0;
        if (dup2(input, STDIN_FILENO) < 0 ||
            (root && (setgroups(0, NULL) != 0 || setgid(m->gid) != 0 || setuid(m->uid) != 0)))
                _exit(1);
        rq_sibling_exec(argv[0], argv);
        (void) fprintf(stderr, "Cannot execute %s: %s\n", argv[0], strerror(errno));
        _exit(1);
}

rq_err told_begin(const folder_maker *m, const char *program, const char *folder, told *ret_told, rq_buf *problem) {
        char place[PATH_MAX], word[] = "restore";
        char *const argv[] = { (char *) (uintptr_t) program, word, place, NULL };
        int pipe_fds[2];
        (void) snprintf(place, sizeof place, "%s/%s", m->stage_path, folder);
        if (pipe2(pipe_fds, O_CLOEXEC) < 0)
                return complain(problem, "talk to", program);
        const pid_t pid = fork();
        if (pid == 0)
                become(m, pipe_fds[0], argv);
        (void) close(pipe_fds[0]);
        if (pid < 0) {
                (void) close(pipe_fds[1]);
                return complain(problem, "start", program);
        }
        (void) signal(SIGPIPE, SIG_IGN);
        *ret_told = (told) { .pid = pid, .fd = pipe_fds[1] };
        return RQ_OK;
}

rq_err told_write(const told *t, rq_bytes bytes) { return rq_write_whole(t->fd, bytes); }

rq_err told_end(told *t) {
        int status = -1;
        rq_closep(&t->fd);
        while (t->pid > 0 && waitpid(t->pid, &status, 0) < 0 && errno == EINTR)
                ;
        t->pid = 0;
        return status == 0 ? RQ_OK : RQ_EIO;
}

void told_done(told *t) {
        if (t->pid > 0)
                (void) kill(t->pid, SIGKILL);
        (void) told_end(t);
}

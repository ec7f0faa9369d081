#include "restore/replacement.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "node/folder_maker.h"
#include "service/service.h"

static const char *const folders[REPLACED_FOLDERS] = { "store", "consensus" };
/* Made by whoever runs there. */
static const char *const locks[REPLACEMENT_LOCKS] = { "rqd.lock", "store/lock", "consensus/lock" };

static rq_err complain(rq_buf *problem, const char *what, const char *data_dir, const char *name) {
        const int e = errno;
        (void) rq_buf_printf(problem, "cannot %s %s/%s: %s", what, data_dir, name, strerror(e));
        return rq_err_from_errno(e);
}

static rq_err lock_all(replacement *r, rq_buf *problem) {
        for (size_t i = 0; i < REPLACEMENT_LOCKS; i++) {
                r->lock_fds[i] = openat(r->data_fd, locks[i], O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
                if (r->lock_fds[i] < 0 && errno != ENOENT)
                        return complain(problem, "open", r->data_dir, locks[i]);
                if (r->lock_fds[i] < 0 || flock(r->lock_fds[i], LOCK_EX | LOCK_NB) == 0)
                        continue;
                if (errno != EWOULDBLOCK)
                        return complain(problem, "lock", r->data_dir, locks[i]);
                (void) rq_buf_printf(problem, "a node is running in %s: stop it first", r->data_dir);
                return RQ_EBUSY;
        }
        return RQ_OK;
}

/* Each service has a user of its own. A new folder gets the owner of the data directory. */
static rq_err read_owners(replacement *r, rq_buf *problem) {
        struct stat own, st;
        if (fstat(r->data_fd, &own) < 0)
                return complain(problem, "inspect", r->data_dir, "");
        for (size_t i = 0; i < REPLACED_FOLDERS; i++) {
                if (fstatat(r->data_fd, folders[i], &st, AT_SYMLINK_NOFOLLOW) < 0)
                        st = own;
                r->owners[i].uid = st.st_uid;
                r->owners[i].gid = st.st_gid;
        }
        return RQ_OK;
}

/* A folder of the restored node goes, if one of the old node is to come back in its place. */
static rq_err put_back(const replacement *r, int old_fd, const char *name, rq_buf *problem) {
        char path[PATH_MAX];
        if (old_fd >= 0 && faccessat(old_fd, name, F_OK, AT_SYMLINK_NOFOLLOW) < 0)
                return errno == ENOENT ? RQ_OK : complain(problem, "look for", r->data_dir, name);
        (void) snprintf(path, sizeof path, "%s/%s", r->data_dir, name);
        folder_maker_remove(path);
        return old_fd >= 0 && renameat(old_fd, name, r->data_fd, name) < 0
                       ? complain(problem, "put back", r->data_dir, name) : RQ_OK;
}

/* A restore that was killed between its moves has left half a node: the old one is made whole again. */
static rq_err undo_half(replacement *r, rq_buf *problem) {
        char old[sizeof r->kept];
        const ssize_t size = readlinkat(r->data_fd, RQ_HALF_RESTORED, old, sizeof old - 1);
        if (size < 0)
                return errno == ENOENT ? RQ_OK : complain(problem, "read", r->data_dir, RQ_HALF_RESTORED);
        old[size] = '\0';
        const bool was_there = strcmp(old, RQ_NO_OLD_NODE) != 0;
        RQ_CLEANUP(rq_closep) int old_fd =
                was_there ? openat(r->data_fd, old, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW) : -1;
        /* Deleted by hand: what is left is put aside as any other node. The mark stays until a whole one is there. */
        if (was_there && old_fd < 0)
                return errno == ENOENT ? RQ_OK : complain(problem, "open", r->data_dir, old);
        for (size_t i = 0; i < REPLACED_FOLDERS; i++) {
                const rq_err e = put_back(r, old_fd, folders[i], problem);
                if (e < 0)
                        return e;
        }
        if (half_restored_end(r->data_fd) < 0)
                return complain(problem, "sync", r->data_dir, "");
        if (was_there)
                (void) unlinkat(r->data_fd, old, AT_REMOVEDIR);
        r->put_back = was_there;
        return RQ_OK;
}

rq_err replacement_begin(const char *data_dir, replacement *ret_replacement, rq_buf *problem) {
        RQ_CLEANUP(replacement_done) replacement r = { .data_fd = -1, .lock_fds = { -1, -1, -1 },
                                                       .data_dir = data_dir };
        r.data_fd = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (r.data_fd < 0)
                return complain(problem, "open", data_dir, "");
        if (flock(r.data_fd, LOCK_EX | LOCK_NB) < 0)
                return (void) rq_buf_printf(problem, "another restore into %s is in progress: wait for it to finish",
                                            data_dir), RQ_EBUSY;
        rq_err e = undo_half(&r, problem);
        if (e >= 0)
                e = lock_all(&r, problem);
        if (e >= 0)
                e = read_owners(&r, problem);
        if (e < 0)
                return e;
        RQ_CLEANUP(rq_freep) char *path = NULL;
        if (asprintf(&path, "%s/restored-%ld-XXXXXX", data_dir, (long) getpid()) < 0)
                return path = NULL, RQ_ENOMEM;
        if (mkdtemp(path) == NULL)
                return complain(problem, "create a directory in", data_dir, "");
        r.path = RQ_TAKE(path, NULL);
        *ret_replacement = RQ_TAKE(r, ((replacement) { .data_fd = -1, .lock_fds = { -1, -1, -1 } }));
        return RQ_OK;
}

static rq_err give(const char *path, uid_t uid, gid_t gid) {
        char *const places[] = { (char *) (uintptr_t) path, NULL };
        FTS *fts = geteuid() == 0 ? fts_open(places, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
        rq_err r = RQ_OK;
        if (fts == NULL)
                return geteuid() == 0 ? rq_err_from_errno(errno) : RQ_OK;
        for (FTSENT *entry; r >= 0 && (entry = fts_read(fts)) != NULL;)
                if (entry->fts_info != FTS_DP && lchown(entry->fts_accpath, uid, gid) < 0)
                        r = rq_err_from_errno(errno);
        (void) fts_close(fts);
        return r;
}

static rq_err give_all(const replacement *r, rq_buf *problem) {
        char path[PATH_MAX];
        for (size_t i = 0; i < REPLACED_FOLDERS; i++) {
                (void) snprintf(path, sizeof path, "%s/%s", r->path, folders[i]);
                if (give(path, r->owners[i].uid, r->owners[i].gid) < 0)
                        return complain(problem, "set the owner of", r->path, folders[i]);
        }
        return RQ_OK;
}

/* One that isn't there needs no move. */
static rq_err move_both(int from_fd, int to_fd) {
        for (size_t i = 0; i < REPLACED_FOLDERS; i++)
                if (renameat(from_fd, folders[i], to_fd, folders[i]) < 0 && errno != ENOENT)
                        return rq_err_from_errno(errno);
        return RQ_OK;
}

static bool is_there(const replacement *r) {
        return faccessat(r->data_fd, folders[0], F_OK, 0) == 0 || faccessat(r->data_fd, folders[1], F_OK, 0) == 0;
}

/* In the place of a folder that the old node lacks: one of the restored node must not stay in its place when the old
 * node is put back. */
static rq_err note_missing(const replacement *r, int kept_fd, rq_buf *problem) {
        for (size_t i = 0; i < REPLACED_FOLDERS; i++) {
                if (faccessat(r->data_fd, folders[i], F_OK, AT_SYMLINK_NOFOLLOW) == 0)
                        continue;
                if (errno != ENOENT || mkdirat(kept_fd, folders[i], 0700) < 0 ||
                    (geteuid() == 0 && fchownat(kept_fd, folders[i], r->owners[i].uid, r->owners[i].gid, 0) < 0))
                        return complain(problem, "create a placeholder for", r->data_dir, folders[i]);
        }
        return RQ_OK;
}

static rq_err move(const replacement *r, int new_fd, int kept_fd, rq_buf *problem) {
        if (kept_fd >= 0 && (move_both(r->data_fd, kept_fd) < 0 || fsync(kept_fd) < 0))
                return complain(problem, "move the node to", r->data_dir, r->kept);
        return move_both(new_fd, r->data_fd) < 0 ? complain(problem, "put the restored node into", r->data_dir, "")
                                                 : RQ_OK;
}

rq_err replacement_finish(replacement *r, rq_buf *problem) {
        RQ_CLEANUP(rq_closep) int new_fd = open(r->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        RQ_CLEANUP(rq_closep) int kept_fd = -1;
        const time_t now = time(NULL);
        struct tm local;
        const rq_err given = give_all(r, problem);
        if (given < 0)
                return given;
        if (new_fd < 0 || localtime_r(&now, &local) == NULL)
                return complain(problem, "open", r->path, "");
        if (is_there(r)) {
                (void) strftime(r->kept, sizeof r->kept, "before-%Y%m%d-%H%M%S", &local);
                if (mkdirat(r->data_fd, r->kept, 0700) < 0)
                        return complain(problem, "make", r->data_dir, r->kept);
                kept_fd = openat(r->data_fd, r->kept, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
                if (kept_fd < 0)
                        return complain(problem, "open", r->data_dir, r->kept);
                const rq_err noted = note_missing(r, kept_fd, problem);
                if (noted < 0)
                        return noted;
        }
        const rq_err marked = half_restored_begin(r->data_fd, kept_fd >= 0 ? r->kept : RQ_NO_OLD_NODE);
        if (marked < 0 && marked != RQ_EEXIST) /* undo_half() may have left one */
                return complain(problem, "make", r->data_dir, RQ_HALF_RESTORED);
        const rq_err moved = move(r, new_fd, kept_fd, problem);
        if (moved < 0) {
                RQ_CLEANUP(rq_buf_done) rq_buf more = {0}; /* if this fails, too, the next start says what to do */
                (void) undo_half(r, &more);
                return moved;
        }
        return half_restored_end(r->data_fd) < 0 ? complain(problem, "sync", r->data_dir, "") : RQ_OK;
}

void replacement_done(replacement *r) {
        if (r->path != NULL)
                folder_maker_remove(r->path);
        free(r->path);
        r->path = NULL;
        for (size_t i = 0; i < REPLACEMENT_LOCKS; i++)
                rq_closep(&r->lock_fds[i]);
        rq_closep(&r->data_fd);
}

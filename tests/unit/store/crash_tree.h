/* A files_io for a tree of directories, which ends the process before its n-th sync, rename or new file.
 * It records what each sync has made durable. For a power cut it writes a tree in which each file, and each directory's
 * list of names, is either as it is now or as of its last sync. crash_disk.h tears the writes within one directory.
 * For a forked child; all that exists at tree_init() counts as durable. */
#ifndef RQ_TEST_CRASH_TREE_H
#define RQ_TEST_CRASH_TREE_H

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/rng.h"
#include "base/table.h"
#include "disk/files_io.h"

enum { TREE_CRASH_EXIT = 99 };

typedef enum tree_crash { TREE_KILL, TREE_LOSES_ALL, TREE_LOSES_SOME, TREE_CRASHES } tree_crash;

typedef struct tree_inode {
        int fd; /* keeps its number from being reused */
        bool is_directory;
        rq_buf durable; /* bytes, or tree_name */
} tree_inode;

typedef struct tree_name { char name[64]; tree_inode *inode; } tree_name;

typedef struct crash_tree {
        files_io io;
        pthread_mutex_t mutex;
        uint64_t effects, crash_at; /* 0: never */
        tree_crash how;
        rq_rng rng;
        tree_inode *root;
        int image_fd;
        rq_table inodes;
} crash_tree;

/* NULL: it has just been deleted. */
static tree_inode *tree_find(crash_tree *t, int directory_fd, const char *name) {
        struct stat st;
        const int fd = openat(directory_fd, name, O_RDONLY);
        if (fd < 0)
                return NULL;
        rq_assert(fstat(fd, &st) == 0);
        tree_inode *inode = rq_table_get(&t->inodes, st.st_ino);
        if (inode != NULL) {
                (void) close(fd);
                return inode;
        }
        inode = calloc(1, sizeof *inode);
        *inode = (tree_inode) { .fd = fd, .is_directory = S_ISDIR(st.st_mode) };
        rq_assert(rq_table_put(&t->inodes, st.st_ino, inode) == RQ_OK);
        return inode;
}

static void tree_read(crash_tree *t, const tree_inode *inode, rq_buf *out) {
        uint8_t bytes[16384];
        out->size = 0;
        if (!inode->is_directory) {
                for (ssize_t n; (n = pread(inode->fd, bytes, sizeof bytes, (off_t) out->size)) > 0;)
                        rq_assert(rq_buf_append(out, bytes, (size_t) n) == RQ_OK);
                return;
        }
        DIR *listing = fdopendir(openat(inode->fd, ".", O_RDONLY));
        for (const struct dirent *e; listing != NULL && (e = readdir(listing)) != NULL;) {
                tree_name one = { .inode = e->d_name[0] != '.' ? tree_find(t, inode->fd, e->d_name) : NULL };
                (void) snprintf(one.name, sizeof one.name, "%.63s", e->d_name);
                rq_assert(one.inode == NULL || rq_buf_append(out, &one, sizeof one) == RQ_OK);
        }
        if (listing != NULL)
                (void) closedir(listing);
}

static void tree_sync_all(crash_tree *t, tree_inode *inode) {
        tree_read(t, inode, &inode->durable);
        for (size_t at = 0; inode->is_directory && at < inode->durable.size; at += sizeof(tree_name))
                tree_sync_all(t, ((tree_name *) (void *) (inode->durable.data + at))->inode);
}

static void tree_write(crash_tree *t, const tree_inode *inode, int fd) {
        rq_buf now = {0};
        const bool survives = t->how == TREE_LOSES_SOME && rq_rng_below(&t->rng, 2) == 0;
        if (survives)
                tree_read(t, inode, &now);
        const rq_buf *content = survives ? &now : &inode->durable;
        rq_assert(fd >= 0);
        if (!inode->is_directory && content->size > 0)
                rq_assert(write(fd, content->data, content->size) == (ssize_t) content->size);
        for (size_t at = 0; inode->is_directory && at < content->size; at += sizeof(tree_name)) {
                const tree_name *one = (const tree_name *) (const void *) (content->data + at);
                if (one->inode->is_directory)
                        rq_assert(mkdirat(fd, one->name, 0700) == 0);
                const int flags = one->inode->is_directory ? O_RDONLY : O_WRONLY | O_CREAT;
                tree_write(t, one->inode, openat(fd, one->name, flags, 0600));
        }
        (void) close(fd);
        rq_buf_done(&now);
}

/* With the mutex held. */
static void tree_crash_now(crash_tree *t) {
        if (t->how != TREE_KILL)
                tree_write(t, t->root, t->image_fd);
        _exit(TREE_CRASH_EXIT);
}

/* Locks the mutex. */
static crash_tree *tree_effect(void *context, bool counts) {
        crash_tree *t = context;
        (void) pthread_mutex_lock(&t->mutex);
        if (counts && ++t->effects == t->crash_at)
                tree_crash_now(t);
        return t;
}

static int tree_done(crash_tree *t, int result) {
        const int error = errno;
        (void) pthread_mutex_unlock(&t->mutex);
        errno = error;
        return result;
}

static int tree_open(void *context, int folder_fd, const char *name, int flags) {
        crash_tree *t = tree_effect(context, (flags & O_CREAT) != 0);
        return tree_done(t, files_io_kernel.open(NULL, folder_fd, name, flags));
}

static ssize_t tree_pwrite(void *context, int fd, const void *data, size_t size, off_t offset) {
        crash_tree *t = tree_effect(context, false);
        return tree_done(t, (int) files_io_kernel.pwrite(NULL, fd, data, size, offset));
}

static int tree_truncate(void *context, int fd, off_t size) {
        crash_tree *t = tree_effect(context, false);
        return tree_done(t, files_io_kernel.truncate(NULL, fd, size));
}

static int tree_sync(void *context, int fd) {
        char path[48];
        crash_tree *t = tree_effect(context, true);
        (void) snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
        tree_inode *inode = tree_find(t, AT_FDCWD, path);
        tree_read(t, inode, &inode->durable);
        return tree_done(t, 0);
}

static int tree_rename(void *context, int folder_fd, const char *from, const char *to) {
        crash_tree *t = tree_effect(context, true);
        return tree_done(t, files_io_kernel.rename(NULL, folder_fd, from, to));
}

static void tree_init(crash_tree *t, uint64_t seed, uint64_t crash_at, tree_crash how, int root_fd, int image_fd) {
        *t = (crash_tree) {
                .io = { .context = t, .open = tree_open, .pread = files_io_kernel.pread, .pwrite = tree_pwrite,
                        .truncate = tree_truncate, .sync = tree_sync, .sync_folder = tree_sync, .rename = tree_rename },
                .crash_at = crash_at, .how = how, .rng = rq_rng_seeded(seed), .image_fd = image_fd,
        };
        (void) pthread_mutex_init(&t->mutex, NULL);
        t->root = tree_find(t, root_fd, ".");
        tree_sync_all(t, t->root);
}

#endif

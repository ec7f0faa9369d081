/* folder/aside.h on the simulated disk, which has no subdirectories: a path is a name, and an empty file stands for the
 * directory "aside". A completed move deletes its files, since no node reads them again. */
#include "folder/aside.h"

#include <errno.h>
#include <fcntl.h>

#include "ports/ports.h"

static const log_io *io(void) { return disk_io(node_current()->disk); }

static bool exists(int folder_fd, const char *name) { return io()->open(io()->arg, folder_fd, name, O_RDONLY) >= 0; }

bool rq_aside_is_there(int folder_fd) { return exists(folder_fd, RQ_ASIDE_NAME); }

bool rq_aside_holds(int folder_fd, const char *name) {
        char path[DISK_NAME_BYTES];
        (void) snprintf(path, sizeof path, RQ_ASIDE_MOVING "/%s", name);
        return exists(folder_fd, path);
}

rq_err rq_aside_sync(int folder_fd) { return io()->fsync(io()->arg, folder_fd) == 0 ? RQ_OK : RQ_EIO; }

static void delete_moved(void *arg, const char *name) {
        if (strchr(name, '/') != NULL)
                (void) io()->unlink(io()->arg, *(const int *) arg, name);
}

rq_err rq_aside_end(int folder_fd, char ret_place[static RQ_ASIDE_PLACE_BYTES]) {
        (void) snprintf(ret_place, RQ_ASIDE_PLACE_BYTES, RQ_ASIDE_NAME "/1");
        (void) io()->list(io()->arg, folder_fd, delete_moved, &folder_fd);
        return rq_aside_sync(folder_fd);
}

rq_err rq_aside_begin(int folder_fd, bool another) {
        char place[RQ_ASIDE_PLACE_BYTES];
        if (io()->open(io()->arg, folder_fd, RQ_ASIDE_NAME, O_CREAT) < 0)
                return rq_err_from_errno(errno);
        return another ? rq_aside_end(folder_fd, place) : RQ_OK;
}

unsigned rq_aside_delete(int folder_fd, const rq_aside_limit *limit) {
        (void) folder_fd;
        (void) limit;
        return 0;
}

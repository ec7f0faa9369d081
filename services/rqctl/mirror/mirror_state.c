#include "mirror/mirror_state.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/whole_io.h"

enum { STATE_BYTES = 256 };

static const char mark[] = "rq mirror 1\n";

static void read_boot(char boot[static RQ_UUID_TEXT_BYTES]) {
        RQ_CLEANUP(rq_closep) int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
        const ssize_t size = fd >= 0 ? read(fd, boot, RQ_UUID_TEXT_BYTES - 1) : 0;
        boot[size > 0 ? size : 0] = '\0';
}

/* *ret_current: both numbers are the same. */
static bool parse(int fd, mirror_state *s, bool *ret_current) {
        char text[STATE_BYTES + 1];
        const ssize_t size = pread(fd, text, STATE_BYTES, 0);
        uint64_t again = 0;
        if (size <= 0)
                return false;
        text[size] = '\0';
        if (strncmp(text, mark, strlen(mark)) != 0 ||
            sscanf(text + strlen(mark), "database %36s boot %36s index %20" SCNu64 " again %20" SCNu64, s->database,
                   s->boot, &s->index, &again) != 4) {
                s->database[0] = '\0';
                return false;
        }
        *ret_current = s->index == again;
        return true;
}

/* NULL: out of memory, as errno says. */
static char *path_beside(const char *file) {
        char *path;
        if (asprintf(&path, "%s-rq", file) >= 0)
                return path;
        errno = ENOMEM;
        return NULL;
}

static int open_beside(const char *file, int flags) {
        RQ_CLEANUP(rq_freep) char *path = path_beside(file);
        return path != NULL ? open(path, flags | O_CLOEXEC, 0644) : -1;
}

bool mirror_state_open(mirror_state *s, const char *file) {
        struct flock whole = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
        bool current;
        *s = (mirror_state) { .fd = open_beside(file, O_RDWR | O_CREAT), .file = file };
        if (s->fd < 0)
                return false;
        if (fcntl(s->fd, F_OFD_SETLK, &whole) < 0) {
                const int error = errno == EACCES ? EAGAIN : errno;
                rq_closep(&s->fd);
                errno = error;
                return false;
        }
        (void) parse(s->fd, s, &current);
        read_boot(s->boot);
        return true;
}

/* One call writes both numbers, and a reader that comes between sees that they differ. */
bool mirror_state_write(mirror_state *s, const rq_uuid *database, uint64_t index, bool syncs) {
        char text[STATE_BYTES];
        (void) rq_uuid_text(database, s->database);
        s->index = index;
        const int size = snprintf(text, sizeof text,
                                  "%sdatabase %s\nboot %s\nindex %020" PRIu64 "\nagain %020" PRIu64 "\n", mark,
                                  s->database, s->boot, index, index);
        return rq_write_whole_at(s->fd, rq_bytes_of(text, (size_t) size), 0) == RQ_OK &&
               (!syncs || fdatasync(s->fd) == 0);
}

void mirror_state_confirm(const mirror_state *s) { (void) futimens(s->fd, NULL); }

void mirror_state_done(mirror_state *s) {
        RQ_CLEANUP(rq_freep) char *path = s->fd >= 0 && s->database[0] == '\0' ? path_beside(s->file) : NULL;
        if (path != NULL)
                (void) unlink(path);
        rq_closep(&s->fd);
}

bool mirror_state_is_kept(const char *file) {
        RQ_CLEANUP(rq_closep) int fd = open_beside(file, O_RDONLY);
        struct flock whole = { .l_type = F_RDLCK, .l_whence = SEEK_SET };
        return fd >= 0 && fcntl(fd, F_OFD_GETLK, &whole) == 0 && whole.l_type != F_UNLCK;
}

bool mirror_state_read(const char *file, mirror_state *ret_state, bool *ret_current) {
        RQ_CLEANUP(rq_closep) int fd = open_beside(file, O_RDONLY);
        char boot[RQ_UUID_TEXT_BYTES];
        struct stat st;
        *ret_state = (mirror_state) { .fd = -1 };
        if (fd < 0 || !parse(fd, ret_state, ret_current) || fstat(fd, &st) < 0)
                return false;
        ret_state->confirmed_s = st.st_mtime;
        read_boot(boot);
        *ret_current = *ret_current && strcmp(boot, ret_state->boot) == 0;
        return true;
}

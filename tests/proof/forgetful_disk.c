/* A disk with a volatile cache, as one file of FUSE for a loop device: forgetful_disk IMAGE MOUNTPOINT.
 *
 * A write is safe once a flush has followed it. The loop device passes the file system's flushes on as fsync.
 *
 *   SIGRTMIN + n  the power is failing: n more flushes are made, and the one after them doesn't return
 *   SIGUSR2       the power is gone: the flush returns, and nothing that is written from now on is kept
 *
 * When it is unmounted, the program draws which of the writes that no flush had followed stay in the image. It draws
 * for each sector or for each page, so writes are torn, and later ones overtake earlier ones. Its standard input has
 * the seed and the percentage that stays. It prints how many sectors were at risk, and how many of them are lost. */
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SECTOR_BYTES = 512, PAGE_BYTES = 4096, FLUSHES_MAX = 15 };

/* Since the last flush. bytes: what was there before, then what was written. */
typedef struct unflushed {
        size_t offset, size;
        bool too_late;
        char *bytes;
} unflushed;

static char *image;
static size_t image_bytes;
static unflushed *writes;
static size_t write_count;
static volatile sig_atomic_t flushes_left = -1, gone; /* -1: the power is on */

static void on_signal(int number) {
        if (number == SIGUSR2)
                gone = 1;
        else
                flushes_left = number - SIGRTMIN;
}

static int on_getattr(const char *path, struct stat *ret_stat, struct fuse_file_info *file) {
        (void) path, (void) file;
        *ret_stat = (struct stat) { .st_mode = S_IFREG | 0600, .st_nlink = 1, .st_size = (off_t) image_bytes };
        return 0;
}

static int on_open(const char *path, struct fuse_file_info *file) {
        (void) path;
        file->direct_io = 1;
        return 0;
}

static int on_read(const char *path, char *buffer, size_t size, off_t offset, struct fuse_file_info *file) {
        (void) path, (void) file;
        if ((size_t) offset + size > image_bytes)
                return -EIO;
        memcpy(buffer, image + offset, size);
        return (int) size;
}

static int on_write(const char *path, const char *buffer, size_t size, off_t offset, struct fuse_file_info *file) {
        (void) path, (void) file;
        if ((size_t) offset + size > image_bytes || size % SECTOR_BYTES != 0)
                return -EIO;
        char *bytes = malloc(2 * size);
        writes = realloc(writes, (write_count + 1) * sizeof *writes);
        if (bytes == NULL || writes == NULL)
                abort();
        memcpy(bytes, image + offset, size);
        memcpy(bytes + size, buffer, size);
        writes[write_count++] = (unflushed) { (size_t) offset, size, gone, bytes };
        memcpy(image + offset, buffer, size);
        return (int) size;
}

static int on_fsync(const char *path, int data_only, struct fuse_file_info *file) {
        (void) path, (void) data_only, (void) file;
        const pid_t parent = getppid();
        while (flushes_left == 0 && !gone && getppid() == parent)
                usleep(1000);
        if (gone)
                return 0;
        if (flushes_left > 0)
                flushes_left--;
        while (write_count > 0)
                free(writes[--write_count].bytes);
        return 0;
}

static void forget(long seed, long kept_percent) {
        size_t at_risk = 0, lost = 0;
        srand48(seed);
        const size_t unit = lrand48() % 2 == 0 ? SECTOR_BYTES : PAGE_BYTES;
        for (size_t i = write_count; i-- > 0;)
                memcpy(image + writes[i].offset, writes[i].bytes, writes[i].size);
        for (const unflushed *w = writes; w < writes + write_count && !w->too_late; w++) {
                bool kept = false;
                for (size_t at = 0; at < w->size; at += SECTOR_BYTES) {
                        /* The first page has the superblock of ext4, which a torn write leaves to e2fsck. */
                        if (at == 0 || (w->offset + at >= PAGE_BYTES && (w->offset + at) % unit == 0))
                                kept = lrand48() % 100 < kept_percent;
                        if (kept)
                                memcpy(image + w->offset + at, w->bytes + w->size + at, SECTOR_BYTES);
                        at_risk++;
                        lost += !kept;
                }
        }
        printf("%zu %zu\n", at_risk, lost);
}

int main(int argc, char **argv) {
        static const struct fuse_operations operations = {
                .getattr = on_getattr, .open = on_open, .read = on_read, .write = on_write, .fsync = on_fsync };
        const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };
        struct stat found;
        const int fd = argc == 3 ? open(argv[1], O_RDWR | O_CLOEXEC) : -1;
        if (fd < 0 || fstat(fd, &found) < 0)
                return 2;
        image_bytes = (size_t) found.st_size;
        image = mmap(NULL, image_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        if (image == MAP_FAILED || sigaction(SIGUSR2, &action, NULL) < 0)
                return 2;
        for (int n = 0; n <= FLUSHES_MAX; n++)
                if (sigaction(SIGRTMIN + n, &action, NULL) < 0)
                        return 2;
        char *options[] = { argv[0], "-f", "-s", argv[2], NULL };
        const int code = fuse_main(4, options, &operations, NULL);
        long seed, kept_percent;
        if (code == 0 && gone && scanf("%ld %ld", &seed, &kept_percent) == 2)
                forget(seed, kept_percent);
        return code;
}

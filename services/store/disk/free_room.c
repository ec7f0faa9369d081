#include "disk/free_room.h"

#include <sys/statvfs.h>

uint64_t free_room(int fd) {
        struct statvfs fs;
        return fstatvfs(fd, &fs) < 0 ? UINT64_MAX : (uint64_t) fs.f_bavail * fs.f_frsize;
}

uint64_t free_room_to_spare(int fd) {
        enum { LEAST_BYTES = 64 * 1024 * 1024, MOST_BYTES = 1024 * 1024 * 1024 };
        struct statvfs fs;
        if (fstatvfs(fd, &fs) < 0)
                return UINT64_MAX;
        const uint64_t room = (uint64_t) fs.f_bavail * fs.f_frsize, tenth = (uint64_t) fs.f_blocks * fs.f_frsize / 10,
                       stays = tenth < LEAST_BYTES ? LEAST_BYTES : tenth > MOST_BYTES ? MOST_BYTES : tenth;
        return room > stays ? room - stays : 0;
}

uint64_t free_room_of_disk(int fd) {
        struct statvfs fs;
        return fstatvfs(fd, &fs) < 0 ? 0 : (uint64_t) fs.f_blocks * fs.f_frsize;
}

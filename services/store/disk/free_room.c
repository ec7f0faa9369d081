#include "disk/free_room.h"

#include <sys/statvfs.h>

uint64_t free_room(int fd) {
        struct statvfs fs;
        return fstatvfs(fd, &fs) < 0 ? UINT64_MAX : (uint64_t) fs.f_bavail * fs.f_frsize;
}

/* What is free beyond so many halves of what stays free for the database. */
static uint64_t room_beyond(int fd, unsigned halves) {
        enum { LEAST_BYTES = 64 * 1024 * 1024, MOST_BYTES = 1024 * 1024 * 1024 };
        struct statvfs fs;
        if (fstatvfs(fd, &fs) < 0)
                return UINT64_MAX;
        const uint64_t room = (uint64_t) fs.f_bavail * fs.f_frsize, tenth = (uint64_t) fs.f_blocks * fs.f_frsize / 10,
                       whole = tenth < LEAST_BYTES ? LEAST_BYTES : tenth > MOST_BYTES ? MOST_BYTES : tenth,
                       stays = whole * halves / 2;
        return room > stays ? room - stays : 0;
}

uint64_t free_room_to_spare(int fd) { return room_beyond(fd, 2); }
bool free_room_ends_branches(int fd) { return room_beyond(fd, 3) == 0; }

bool free_room_lets_branch_grow(int fd, uint64_t bytes, uint64_t more) {
        return bytes / FREE_ROOM_TRIFLE_BYTES == (bytes + more) / FREE_ROOM_TRIFLE_BYTES || room_beyond(fd, 4) > more;
}

uint64_t free_room_of_disk(int fd) {
        struct statvfs fs;
        return fstatvfs(fd, &fs) < 0 ? 0 : (uint64_t) fs.f_blocks * fs.f_frsize;
}

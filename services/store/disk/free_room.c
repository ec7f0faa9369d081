#include "disk/free_room.h"

#include <sys/statvfs.h>

#include "disk/room_loan.h"

uint64_t free_room(int fd) {
        struct statvfs fs;
        return fstatvfs(fd, &fs) < 0 ? UINT64_MAX : (uint64_t) fs.f_bavail * fs.f_frsize;
}

/* What is free beyond so many halves of what stays free for the database, if at least least_free is free. */
static uint64_t room_beyond(int fd, unsigned halves, uint64_t least_free) {
        enum { LEAST_BYTES = 64 * 1024 * 1024, MOST_BYTES = 1024 * 1024 * 1024 };
        struct statvfs fs;
        if (fstatvfs(fd, &fs) < 0)
                return UINT64_MAX;
        const uint64_t now = (uint64_t) fs.f_bavail * fs.f_frsize, room = now > least_free ? now : least_free,
                       tenth = (uint64_t) fs.f_blocks * fs.f_frsize / 10,
                       whole = tenth < LEAST_BYTES ? LEAST_BYTES : tenth > MOST_BYTES ? MOST_BYTES : tenth,
                       stays = whole * halves / 2;
        return room > stays ? room - stays : 0;
}

uint64_t free_room_to_spare(int fd) { return room_beyond(fd, 2, 0); }
bool free_room_ends_branches(int fd) { return room_beyond(fd, 3, 0) == 0; }

uint64_t free_room_for_history(int folder_fd) {
        return room_beyond(folder_fd, 2, room_loans_of_others(folder_fd).free_bytes);
}

bool free_room_is_lent(int folder_fd) {
        const room_loans others = room_loans_of_others(folder_fd);
        return others.may_fill_disk || (others.free_bytes >= FREE_ROOM_RESERVE_BYTES &&
                                        others.free_bytes - FREE_ROOM_LOG_BYTES > free_room(folder_fd));
}

bool free_room_lets_branch_grow(int fd, uint64_t bytes, uint64_t more) {
        return bytes / FREE_ROOM_TRIFLE_BYTES == (bytes + more) / FREE_ROOM_TRIFLE_BYTES ||
               room_beyond(fd, 4, 0) > more;
}

uint64_t free_room_of_disk(int fd) {
        struct statvfs fs;
        return fstatvfs(fd, &fs) < 0 ? 0 : (uint64_t) fs.f_blocks * fs.f_frsize;
}

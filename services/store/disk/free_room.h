/* How much room a disk has. */
#ifndef RQ_STORE_FREE_ROOM_H
#define RQ_STORE_FREE_ROOM_H

#include <stdbool.h>
#include <stdint.h>

/* What nobody takes who can do without, since others write meanwhile: the database, the log. */
enum { FREE_ROOM_RESERVE_BYTES = 32 * 1024 * 1024 };
/* Of that, what the log may take meanwhile. Nobody fills the disk further. */
enum { FREE_ROOM_LOG_BYTES = 8 * 1024 * 1024 };

/* The bytes that this process may still write to the file system of fd. UINT64_MAX: that can't be found out. */
uint64_t free_room(int fd);

/* What of that may be taken for the past. A tenth of the disk stays free, but at least 64 MiB, and at most 1 GiB. */
uint64_t free_room_to_spare(int fd);

/* The same for deciding whether history must be deleted. What writes of other databases have taken, and may give back,
 * counts as free (room_loan.h). */
uint64_t free_room_for_history(int folder_fd);
/* Whether such a write may be why the disk is full. The database then waits instead of deleting its history. */
bool free_room_is_lent(int folder_fd);

/* Branches give way before the past does. A file of a branch grows only while twice as much stays free, which is looked
 * at once for each trifle. While less than one and a half times as much is free, a branch that has more than a trifle
 * ends. */
enum { FREE_ROOM_TRIFLE_BYTES = 1024 * 1024 };
bool free_room_lets_branch_grow(int fd, uint64_t bytes, uint64_t more);
bool free_room_ends_branches(int fd);

/* The size of the file system. 0: that can't be found out. */
uint64_t free_room_of_disk(int fd);

#endif

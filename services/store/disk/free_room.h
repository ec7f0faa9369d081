/* How much room a disk has. */
#ifndef RQ_STORE_FREE_ROOM_H
#define RQ_STORE_FREE_ROOM_H

#include <stdint.h>

/* What nobody takes who can do without, since others write meanwhile: the database, the log. */
enum { FREE_ROOM_RESERVE_BYTES = 32 * 1024 * 1024 };
/* Of that, what the log may take meanwhile. Nobody fills the disk further. */
enum { FREE_ROOM_LOG_BYTES = 8 * 1024 * 1024 };

/* The bytes that this process may still write to the file system of fd. UINT64_MAX: that can't be found out. */
uint64_t free_room(int fd);

/* What of that may be taken for the past, and for branches. A tenth of the disk stays free, but at least 64 MiB, and
 * at most 1 GiB. */
uint64_t free_room_to_spare(int fd);

/* The size of the file system. 0: that can't be found out. */
uint64_t free_room_of_disk(int fd);

#endif

/* Tells whether this node's disk has room for a load. A node without room asks the cluster to give
 * the load up, long before the disk is full (proto/README.md, A load). */
#ifndef RQ_STORE_LOAD_ROOM_H
#define RQ_STORE_LOAD_ROOM_H

#include <stdbool.h>
#include <stdint.h>

typedef struct load_shortage {
        uint64_t group, needed, free; /* in bytes; group 0: there is room */
        uint64_t database;            /* the number of a named one; the registry sets it */
} load_shortage;

typedef struct load_size {
        uint64_t total, here; /* bytes in all; bytes that have come */
        bool text;            /* text may be longer than the rows it makes: it counts half in the WAL */
        bool other_pages;     /* a database with other pages, which is converted first */
} load_size;

/* How many bytes the load still takes: the log's copy and the staged one, which exist until the
 * load is over, and what the load becomes. */
uint64_t load_room_needed(const load_size *size, bool log_is_here);

/* fd: the staged file. folder: that of the database, beside which the log may lie. What can't be
 * found out counts as room. */
load_shortage load_room_find(int fd, const char *folder, uint64_t group, const load_size *size);

#endif

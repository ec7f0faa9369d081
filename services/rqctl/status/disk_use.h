/* What takes the disk space of a node and when it expires, as `rqctl status` shows it. */
#ifndef RQ_RQCTL_STATUS_DISK_USE_H
#define RQ_RQCTL_STATUS_DISK_USE_H

#include "client/core/answer_tree.h"

/* Of the node that uses most. {0}: no node was noted. */
typedef struct disk_use {
        uint64_t bytes;
        bool has_several;    /* databases */
        uint64_t largest_id; /* of those */
        rq_buf text; /* lines for people */
} disk_use;

/* status: the node's /status. A node with less than 1 MB besides its database and logs is ignored. */
void disk_use_note(disk_use *use, rq_bytes node_id, const json_value *status);

enum { SIZE_TEXT_BYTES = 32 };

/* In powers of 1000, as the column `database` of rqctl status has it. Returns text. */
const char *size_text(uint64_t bytes, char text[static SIZE_TEXT_BYTES]);

/* In UTC, like the other times of rqctl status. False: there is no such time. */
bool status_time_text(const json_value *ms, char text[static SIZE_TEXT_BYTES]);

#endif

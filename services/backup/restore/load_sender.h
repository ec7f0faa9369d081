/* A database file goes into the cluster's log, a piece at a time, for a new database only. Holds one piece. The
 * loop's. */
#ifndef RQ_BACKUP_LOAD_SENDER_H
#define RQ_BACKUP_LOAD_SENDER_H

#include "archive/archive.h"
#include "asking/node_requests.h"

typedef struct load_sender {
        node_requests *node;
        int fd;                  /* borrowed */
        uint64_t offset;         /* of the database in that file */
        uint64_t bytes, sent;
        uint32_t number, crc;
        bool asks, is_checked;   /* an empty piece asks whether the file that has come is checked; it is */
        bool last;               /* the piece on its way makes it the database */
        uint8_t *piece;
} load_sender;

typedef enum load_step {
        LOAD_STEP_NEXT,          /* the next piece may be sent at once, */
        LOAD_STEP_LATER,         /* or in a moment */
        LOAD_STEP_DONE,
        LOAD_STEP_BAD,           /* nothing was loaded: the file is no good */
        LOAD_STEP_FAILED,        /* as far as is known nothing was loaded */
} load_step;

rq_err load_sender_init(load_sender *l, node_requests *node, int fd, const archive_database *member);
void load_sender_done(load_sender *l);

/* Gives up, on all nodes, the load of an earlier sender that was killed, maybe on another node. To be
 * answered before the first piece. Errors: those of node_requests_load(). */
rq_err load_sender_clear(node_requests *node);
/* Errors: likewise, RQ_EIO. */
rq_err load_sender_send(load_sender *l);
/* The meaning of the answer to the last piece. text: at least LOAD_SENDER_TEXT_BYTES, for BAD and FAILED. */
enum { LOAD_SENDER_TEXT_BYTES = 512 };
load_step load_sender_answer(load_sender *l, const node_answer *answer, char text[static LOAD_SENDER_TEXT_BYTES]);

#endif

/* Changes that have come from the store and aren't delivered yet, in their order, and the bodies that are made of
 * them. Each line is one JSON object (docs/changes.md). Lines of one entry of the log become one: receivers know by its
 * index what they have seen. */
#ifndef RQ_CDC_CHANGE_QUEUE_H
#define RQ_CDC_CHANGE_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

/* All changes before it were delivered: an entry of the log, and a place within it. */
typedef struct change_place {
        uint64_t index, sequence;
} change_place;

typedef struct change_queue {
        rq_buf lines;       /* with a comma behind each */
        rq_buf ends;        /* of each: queued_line */
        uint64_t dropped;   /* bytes that were before `lines` */
        size_t sent;        /* bytes of lines that were taken */
        size_t first;       /* end of the first line that wasn't taken */
        size_t last_at;     /* where the last line begins */
        uint64_t last_index; /* its entry; 0: it takes no further events */
        bool goes_on;       /* the last line waits for more of its entry */
} change_queue;

enum { CHANGE_QUEUE_ENTRY_BYTES = 64 * 1024 * 1024 }; /* of an entry with more, the rest comes in lines of their own */

size_t change_queue_count(const change_queue *q); /* lines that can be taken */
static inline size_t change_queue_bytes(const change_queue *q) { return q->lines.size - q->sent; }
void change_queue_done(change_queue *q); /* empty afterwards, and can be used again */

/* Takes lines, or none; next: what follows them. Errors: RQ_EPROTO, RQ_ENOMEM: then it is to be emptied. */
rq_err change_queue_add(change_queue *q, rq_bytes lines, change_place next);

/* Appends a body with the next lines, `count` at the most: {"service_id":…,"node_id":…,"payload":[…]}. There is at
 * least one. *ret_end: what follows them. Errors: RQ_ENOMEM. */
rq_err change_queue_take(change_queue *q, size_t count, const char *service_id, const char *node_id, rq_buf *body,
                         change_place *ret_end);

/* The time of the oldest change, in ms since 1970; 0: there is none. */
uint64_t change_queue_oldest_ms(const change_queue *q);

#endif

/* One server-sent event of a node's change stream. The proxy always reads this format, because only its ids give the
 * exact position under a table filter, and converts it for clients that want NDJSON. */
#ifndef RQ_PROXY_CHANGE_EVENT_H
#define RQ_PROXY_CHANGE_EVENT_H

#include "base/bytes.h"

enum { CHANGE_ID_BYTES = 48, CHANGE_HEARTBEAT_BYTES = CHANGE_ID_BYTES + 32 };

typedef struct change_event {
        rq_bytes data; /* a line of NDJSON, with its newline; may be empty */
        rq_bytes id;   /* where to resume after this event; may be empty */
        bool is_error;
} change_event;

/* Returns how many bytes of `piece` belong to the event in progress, including its blank line, or 0 if the event
 * continues after the piece. after_newline: the byte before the piece was a newline of the same event. */
size_t change_event_end(rq_bytes piece, bool after_newline);

/* text: a complete event. */
change_event change_event_parse(rq_bytes text);

/* What a node would have sent as NDJSON for this event; may be empty. */
rq_bytes change_event_line(const change_event *event, char heartbeat[static CHANGE_HEARTBEAT_BYTES]);

#endif

/* Judges members' starts. A node that says HELLO may be the one whose promises count. Or it may run
 * on an old copy of that node's folder, which has forgotten some of the promises and must not vote
 * (docs/internals/membership.md#copies). What this node has seen of a member is on its disk before the member's
 * connection counts. */
#ifndef RQ_CONSENSUS_STARTS_H
#define RQ_CONSENSUS_STARTS_H

#include "core/membership.h"
#include "io/promises_file.h"
#include "io/starts_file.h"
#include "peer/peer_message.h"

/* To note something new of a member costs fsyncs on the loop. So a member may cause that many at
 * once, and then one in that time, whatever it says. */
enum { STARTS_NOTES_AT_ONCE = 5, STARTS_NOTE_INTERVAL_US = 1000000 };
typedef struct start_allowance { raft_id id; uint64_t spent_until_us; } start_allowance;

typedef struct starts {
        starts_file file;
        bool counted;                  /* this run is on disk, and may be told to others */
        peer_start self;               /* this run, for HELLO; number 0: it couldn't be written */
        /* Promises to this node, since the last time that it wasn't stopped in an orderly way. */
        start_promise promises[2 * MEMBERSHIP_COUNT_MAX];
        uint32_t promise_next;         /* the place that is used next if none is free */
        bool recalled;                 /* it was looked for promises from before this start */
        start_allowance allowances[MEMBERSHIP_COUNT_MAX];
} starts;

typedef enum starts_verdict {
        STARTS_SAME,     /* it is the run that is known, or the build doesn't count starts */
        STARTS_NEW,      /* it is a later run, which is to be written down */
        STARTS_OLD_COPY, /* it can't follow the run that is known */
} starts_verdict;

/* Judges by what is on disk. Pure. */
starts_verdict starts_judge(const starts_file *file, const rq_uuid *disk_uuid, const peer_start *start);
/* Judges by the start that is known; number 0: none is. Pure. */
starts_verdict starts_compare(const start_mark *known, const peer_start *start);
/* Whether start lists that one among those before it. Pure. */
bool starts_follows(const peer_start *start, const start_mark *earlier);
/* What was seen of this disk; NULL: nothing. Borrowed until the next note. Pure. */
const starts_seen *starts_find(const starts_file *file, const rq_uuid *disk_uuid);
/* Notes a start in file. members (may be NULL) are kept when there isn't room for all. Pure. */
void starts_note(starts_file *file, const rq_uuid *disk_uuid, const start_mark *mark, const membership *members);
/* Refuses this start from now on, and all that follow it. Those of the start that is known stay good. */
void starts_refuse(starts_file *file, const rq_uuid *disk_uuid, const peer_start *start, const membership *members);
bool starts_is_refused(const starts_file *file, const rq_uuid *disk_uuid, const peer_start *start);
/* The same as starts_note() for the feature level. */
void starts_note_level(starts_file *file, const rq_uuid *disk_uuid, uint32_t level, const membership *members);
/* Whether something new of this member may be written now. If so, that is counted. False: later. */
bool starts_may_note(starts *s, raft_id id, uint64_t now_us);
/* Whether this folder's node remembers that start, or can't tell any more. In both cases nobody may
 * say that it doesn't. Pure. */
bool starts_is_ours(const starts_file *file, const start_mark *mark);
/* Says that none of this disk's starts will do. An earlier version may have noted it of a member. */
static const start_mark starts_never = { UINT64_MAX, 0 };

/* Takes a message that stands for what is durable at its sender. If there isn't room for all
 * promises, those of members (may be NULL) are kept. */
void starts_take_promise(starts *s, const raft_message *message, const membership *members);
/* False: the member has promised more than it now knows of. */
bool starts_keeps_promise(const starts *s, raft_id id, const peer_start *start);

#endif

/* Whether automatic backups are made, and by whom. Members tell each other who has -auto-backup, and when all was
 * backed up last; so each of them knows, whoever leads, and each raises the alarm. The node that leads makes the
 * backups; if it can't, since it lacks -auto-backup or its rq-backup isn't there, it names another one. Members of
 * version 0.2 say and know nothing of it: while one of them leads, nobody can tell, and there is no alarm. */
#ifndef RQ_CONSENSUS_BACKUPS_H
#define RQ_CONSENSUS_BACKUPS_H

#include "context/part.h"
#include "core/membership.h"
#include "ipc/ipc_link.h"
#include "last_backups.h"

struct backups;
extern const part backups_part;
rq_err backups_init(struct backups *b, node_context *node);

typedef struct backups_word {
        bool wanted;             /* the node has -auto-backup */
        bool able;               /* and its rq-backup is there, and knows what to do */
        uint64_t interval_us;    /* 0: not known */
} backups_word;

struct backups {
        node_context *node;

        const ipc_link *link;    /* of this node's rq-backup; NULL: it has said nothing, or is gone */
        backups_word own;
        struct { raft_id id; backups_word word; uint64_t heard_us; } said[MEMBERSHIP_COUNT_MAX]; /* id 0: free */
        uint64_t interval_us;    /* the longest of all; 0: nobody has said one */
        /* Times of the monotonic clock, which may be from before the machine's start. INT64_MIN: never. */
        int64_t made_us;         /* when all was known to be backed up */
        int64_t since_us;        /* since when backups are expected */
        int64_t changed_us;      /* when the interval became what it is, after another one */
        raft_id maker, maker_by; /* who makes them, by whose word: it counts while that one leads; 0: nobody */
        uint64_t maker_us;       /* when it was said */
        uint64_t away_us;        /* since when this node's rq-backup has been down, if it is */
        uint64_t next_us;        /* when to tell the others */
        uint64_t lacks_since_us; /* since when the leader can't make them; 0: it can */
        last_backups times;      /* the latest that any member has reported */
        bool lack_told, late_told;
};

/* Pure: */
void backups_take(struct backups *b, raft_id from, const backups_word *word, uint64_t now_us);
void backups_made(struct backups *b, int64_t at_us);
/* To be called now and then: whether anybody wants backups. What was known is forgotten if not. */
bool backups_expected(struct backups *b, uint64_t now_us);
/* How long ago all was backed up last, if that is more than twice the interval; else 0. */
uint64_t backups_late_us(const struct backups *b, uint64_t now_us);

void backups_on_peer(struct backups *b, const peer_backups *said);
rq_err backups_on_state(struct backups *b, ipc_link *link, const ipc_frame *frame); /* BACKUP_STATE, from rq-backup */
void backups_down(struct backups *b, const ipc_link *link);
void backups_on_hello(struct backups *b); /* a member may be there that knows nothing yet */

/* This node makes the backups, although it doesn't lead. */
bool backups_stands_in(const struct backups *b);

#endif

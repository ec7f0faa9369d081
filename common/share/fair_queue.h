/* Waiting work, served in turn by owner (see quota.h), and for each owner in the order of arrival.
 *
 * A queue and its entries belong to one thread, or to one mutex. Neither may move while an entry is queued. */
#ifndef RQ_SHARE_FAIR_QUEUE_H
#define RQ_SHARE_FAIR_QUEUE_H

#include <stdint.h>

#include "base/list.h"
#include "base/table.h"

/* Private: the entries of one owner. */
typedef struct fair_lane {
        rq_list turn, entries;
        uint64_t owner;
} fair_lane;

/* Embed it in what waits, zero-initialized, and get that back with RQ_LIST_ENTRY(). */
typedef struct fair_entry {
        rq_list node;
        fair_lane *lane; /* NULL: it is not queued */
} fair_entry;

typedef struct fair_queue {
        size_t count;

        /* Private. */
        rq_list turns;      /* lanes with entries; the first is served next */
        rq_table lanes;
        fair_lane builtin;  /* used first, and shared by owners whose lane could not be allocated */
} fair_queue;

void fair_queue_init(fair_queue *q);
/* It must be empty. Accepts a zeroed queue. */
void fair_queue_done(fair_queue *q);

static inline bool fair_entry_is_queued(const fair_entry *e) { return e->lane != NULL; }

/* An owner without entries gets the last turn. */
void fair_queue_push(fair_queue *q, fair_entry *e, uint64_t owner);
/* Accepts an entry that is not queued. Its owner keeps its turn. */
void fair_queue_remove(fair_queue *q, fair_entry *e);

/* Whether an owner's oldest entry can be served now. It must not change the queue. */
typedef bool fair_filter(void *arg, fair_entry *oldest);

/* The entry that is served next: the oldest one of the first owner that passes the filter (NULL: all do). NULL: there
 * is none. */
fair_entry *fair_queue_peek(const fair_queue *q, fair_filter *filter, void *arg);
/* The same, but removes the entry, and gives its owner the last turn. Owners that were skipped keep their turns. */
fair_entry *fair_queue_pop(fair_queue *q, fair_filter *filter, void *arg);

/* An owner's oldest entry; NULL: it has none. A queue whose entries are pushed again at each use thus finds the least
 * recently used one. */
fair_entry *fair_queue_oldest(const fair_queue *q, uint64_t owner);

/* Walks over all entries, owner by owner. after: NULL for the first. To remove an entry, get its successor first. */
fair_entry *fair_queue_next(const fair_queue *q, const fair_entry *after);

#endif

/* Follows this node's transactions that may write, and learns from their conflicts (core/conflict_history.h) whether
 * the next one needs the write lock, or more time. Only writers.c uses this file. All of it is a hint, so a transaction
 * may have no record. */
#ifndef RQ_GATEWAY_CONTENTION_H
#define RQ_GATEWAY_CONTENTION_H

#include "base/table.h"
#include "cluster/operation.h"
#include "core/conflict_history.h"

/* An open transaction. */
typedef struct writer {
        /* writers.c reads these. */
        bool falls_back;    /* it takes the lock because of earlier conflicts */
        bool is_slow;       /* similar ones needed more than the brief time limit */
        /* writers.c sets these. */
        bool had_lock, has_lost_lock;
        uint64_t held_us;   /* when it began, or else when it last got the lock or a place */
        uint64_t commit_us; /* when its client asked to commit */
        /* Private. */
        bool asks_for_lock, ignores_mode;
        transaction_run run;
        rq_uuid id;
        rq_list node;
} writer;

typedef struct open_writers {
        rq_table by_id;
        rq_list by_age;
} open_writers;

void contention_init(open_writers *all);
void contention_done(open_writers *all);

/* For the first step of a transaction. NULL: out of memory. */
writer *contention_begin(const exchange *ex, bool is_concurrent);
writer *contention_find(const gateway *gw, const rq_uuid *transaction);
void contention_note_read(const exchange *ex); /* for a later step that only reads */
/* For one that has committed or conflicted. */
void contention_learn(gateway *gw, uint64_t database, const writer *w, bool has_conflicted);
void contention_forget(gateway *gw, writer *w);

/* The remedy for a conflict, as a constant sentence without its full stop, or NULL. */
const char *contention_advice(const exchange *commit);

#endif

/* The commit queue of one database (docs/internals/transactions.md#concurrency): it gives concurrent transactions
 * different ids, and orders their commits by those ids. It has no I/O, and the caller provides the time.
 *
 * A member gets a place at its first insert. For each table, its floor lies above the ids that earlier members have
 * generated, or will probably generate. Its entry is proposed after those of the earlier members that share a table
 * with it. A plain insert is a member without floors: later members leave room for it.
 *
 * All of this is a hint. A wrong floor or a wrong order causes a gap or a conflict, never a wrong result. */
#ifndef RQ_GATEWAY_COMMIT_QUEUE_H
#define RQ_GATEWAY_COMMIT_QUEUE_H

#include "base/list.h"
#include "core/sql_hint.h"

/* The transitions are in commit_queue.c. A member may end in any state. */
typedef enum member_state {
        MEMBER_OPEN,       /* it has generated no id, and has no place */
        MEMBER_PLACED,     /* it may insert more */
        MEMBER_COMMITTING, /* its entry waits for earlier members */
        MEMBER_PROPOSED,   /* its entry is on the way through the log */
        MEMBER_OVERTAKEN,  /* it has lost its place, and gets no other */
        MEMBER_STATES,
} member_state;

/* A finished one has committed or conflicted, so it has made all its inserts. */
typedef enum member_outcome { MEMBER_FINISHED, MEMBER_ABORTED } member_outcome;

enum { MEMBER_TABLES_MAX = 32 };

typedef struct member_table {
        uint32_t table;
        uint32_t planned;  /* rows of the step in progress */
        id_range generated;
        bool has_floor;    /* other members may have lower ids that it does not see */
} member_table;

typedef struct queue_member {
        /* The caller sets these. */
        uint64_t patience_us; /* how long it may keep its place without committing */
        uint64_t waiter;      /* identifies the request that waits to propose it; 0: none does */
        /* The caller may read these. */
        member_state state;
        uint64_t since_us;    /* when it was admitted or placed */
        /* Private. */
        uint64_t key;
        rq_list node;
        size_t table_count;
        member_table tables[MEMBER_TABLES_MAX];
} queue_member;

typedef struct commit_queue commit_queue;

commit_queue *commit_queue_new(void);             /* NULL: out of memory */
commit_queue *commit_queue_free(commit_queue *q); /* accepts NULL, returns it */

/* No member may have this key yet. NULL: out of memory. */
queue_member *commit_queue_admit(commit_queue *q, uint64_t key, uint64_t now_us);
queue_member *commit_queue_find(const commit_queue *q, uint64_t key); /* q may be NULL */
void commit_queue_end(commit_queue *q, queue_member *m, member_outcome outcome);

/* Before a step of an OPEN or PLACED member: gives it a place, and a floor for each table of the plan. True: the
 * highest id of some table is unknown, so the step should run on the current state. */
bool commit_queue_reserve(commit_queue *q, queue_member *m, const insert_plan *plan, uint64_t now_us,
                          id_floor ret_floors[static ID_FLOORS_MAX]);
/* After that step. generated: for each floor; NULL: the step has not run. */
void commit_queue_note(commit_queue *q, queue_member *m, const id_floor *floors, const id_range *generated,
                       size_t count);
/* The same place without floors, which is all that a plain insert needs. */
void commit_queue_place(commit_queue *q, queue_member *m, const insert_plan *plan, uint64_t now_us);

static inline bool member_is_queued(const queue_member *m) {
        return m != NULL && (m->state == MEMBER_PLACED || m->state == MEMBER_COMMITTING);
}

/* For a queued member whose entry is ready. True: propose it now. False: commit_queue_next_ready() will return it. */
bool commit_queue_propose(commit_queue *q, queue_member *m);
/* A member with a waiter that may be proposed now, or NULL. */
queue_member *commit_queue_next_ready(const commit_queue *q);

/* The first queued member. NULL: the queue is drained, or q is NULL. */
queue_member *commit_queue_first(const commit_queue *q);
/* The PLACED member whose patience ends first, or NULL. */
queue_member *commit_queue_next_due(const commit_queue *q);
void commit_queue_overtake(commit_queue *q, queue_member *m); /* of a PLACED member */

/* Ends the members without a place that were admitted or placed before this time. True: no member is left. */
bool commit_queue_sweep(commit_queue *q, uint64_t before_us);

#endif

/* The leader's gateway grants a database's write lock to one node at a time, in the order of their requests. A grant
 * ends when the lock is returned, when its node or that node's gateway is gone or silent, and at the latest after
 * -transaction-turn-timeout. A follower's coordinator is empty. Its state is lost with the leadership: a time limit
 * then ends the lock at each node, and the waiting nodes ask the next leader.
 *
 * A member is silent if it has not replied to several probes in a row. It then loses the lock and its request, and the
 * coordinator does not wait for it until it replies again.
 *
 * A read replica takes part only while it has a request, and is never waited for: consensus holds back its writes. */
#ifndef RQ_GATEWAY_LOCK_COORDINATOR_H
#define RQ_GATEWAY_LOCK_COORDINATOR_H

#include "cluster/lock_messages.h"
#include "loop/loop.h"

enum {
        LOCK_MEMBERS_MAX = 256, /* a further node uses a local lock */
        LOCK_READY_PART  = 10,  /* nodes have this part of -transaction-turn-timeout to finish their writes */
};

typedef struct gateway gateway;

typedef struct lock_member { uint64_t id; bool is_replica; } lock_member;
typedef struct lock_request { lock_member member; rq_uuid transaction; } lock_request;
typedef struct lock_heard { lock_member member; uint64_t probe_count; } lock_heard; /* probe_count: when last heard */

typedef struct lock_coordinator {
        gateway *gw;
        uint64_t database;
        uint64_t *last_number;              /* shared by all coordinators of the gateway */
        lock_request requests[LOCK_MEMBERS_MAX];
        uint32_t count;
        bool is_reserved;                   /* the first request has the lock, or is about to */
        bool is_wanted;                     /* a write has waited since then */
        uint64_t reserved_us;
        uint64_t replicas_after_us;         /* until then, requests of read replicas wait although the lock is free */
        uint64_t number;                    /* of that request, to match the replies of consensus */
        bool granted, told;
        uint32_t told_count;                /* nodes that were told to yield, once told is set */
        uint64_t ready[LOCK_MEMBERS_MAX];   /* those that have replied */
        uint32_t ready_count;
        rq_timer timer;                     /* until it is reserved; granted in any case; over */
        uint64_t probe_count;               /* probes sent in this term */
        lock_heard heard[LOCK_MEMBERS_MAX]; /* the members that are not silent */
        uint32_t heard_count;
        bool knows_silent;                  /* enough probes were sent: a member that is not in heard is silent */
} lock_coordinator;

rq_err lock_coordinator_init(lock_coordinator *c, gateway *gw, uint64_t database, uint64_t *last_number);
void lock_coordinator_done(lock_coordinator *c);

void lock_coordinator_take(lock_coordinator *c, lock_member member, const lock_message *message);
void lock_coordinator_write_waits(lock_coordinator *c);
/* The reply of consensus to lock_tell_voters(). */
void lock_coordinator_told(lock_coordinator *c, uint64_t number, uint32_t count, uint32_t older);
void lock_coordinator_gone(lock_coordinator *c, lock_member member);
/* Called every LOCK_TICK_MS while the lock is in use. A member is silent after limit probes without a reply. */
void lock_coordinator_tick(lock_coordinator *c, uint32_t limit);
void lock_coordinator_resume(lock_coordinator *c); /* after lock_pause.h */
void lock_coordinator_clear(lock_coordinator *c); /* this node doesn't lead any more */

#endif

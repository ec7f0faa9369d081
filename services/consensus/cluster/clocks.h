/* Compares the voters' clocks (hazard 12). Entries carry the leader's clock, which is SQL's current
 * time. If a leader's clock was far ahead, that time stands still for all afterwards. So each voter,
 * and each node that will become one, tells the other members its clock, at once when they are
 * connected or it is set. A member that is more than 5 s off the median of the others hands leadership
 * over, and as long as it leads it writes their time instead of its own. Two nodes can't tell which
 * one is right: who has heard fewer than two others uses its own clock, and never waits for them. A
 * witness may have a poor clock, so that counts only if it agrees with the other full node's. */
#ifndef RQ_CONSENSUS_CLOCKS_H
#define RQ_CONSENSUS_CLOCKS_H

#include "base/steady_clock.h"
#include "context/part.h"
#include "core/membership.h"

struct clocks;
extern const part clocks_part;
rq_err clocks_init(struct clocks *k, node_context *node);

enum { CLOCKS_OFF_US = 5 * 1000 * 1000, CLOCKS_FRESH_US = 10 * 1000 * 1000 };
enum { CLOCKS_MAX = 2 * RAFT_VOTERS_MAX + 1 }; /* read replicas don't tell theirs */
#define CLOCKS_KEPT_US (UINT64_C(3600) * 1000 * 1000)

struct clocks {
        node_context *node;

        /* What each member's clock said when our monotonic clock was 0, since our wall clock may be
         * set at any time. */
        struct { raft_id id; int64_t start_us; uint64_t heard_us; } said[CLOCKS_MAX];
        size_t count;
        uint64_t report_us;      /* how much longer readings take to come, on a metered link */
        int64_t off_us;          /* how far our clock was off at the last look; 0: it was right, or nobody knew */
        uint64_t right_start_us; /* for this node's services: what the right clock said when our monotonic
                                  * clock was 0. 0: ours is right */
        uint64_t own_start_us;   /* what our clock said when our monotonic clock was 0, as last told */
        bool tells;              /* at the last look */
        uint64_t next_us, transfer_us;
        uint64_t entry_us;       /* the time for this iteration's entries; 0 on a witness: that of the last entry */
        steady_clock steady;     /* as the store has reported it */
};

/* Takes a member's clock, as it was when the member sent it. */
void clocks_take(struct clocks *k, raft_id from, uint64_t their_wall_us, uint64_t now_us);

/* What must be added to our clock, which says own_wall_us, to get the median of the others'. There
 * must be at least two, of which one was heard within CLOCKS_FRESH_US: where one of three members is
 * down, what it said within CLOCKS_KEPT_US still tells whose clock is right. A difference within
 * CLOCKS_OFF_US is 0. Only the members of m (may be NULL) count, so a machine that has joined again
 * with another disk counts once. Pure. */
int64_t clocks_judge(const struct clocks *k, const membership *m, uint64_t own_wall_us, uint64_t now_us);

/* The same as it is, also where only one other was heard, and nobody can say which of the two is right. *ret_count:
 * of how many other full nodes; 0: none was heard lately. Pure. */
int64_t clocks_ahead_us(const struct clocks *k, const membership *m, uint64_t own_wall_us, uint64_t now_us,
                        size_t *ret_count);

void clocks_on_clock(struct clocks *k, const peer_clock *said);
void clocks_on_hello(struct clocks *k); /* a member may be there that doesn't know our clock yet */
void clocks_on_store(struct clocks *k, rq_bytes steady); /* Applied.clock */
/* What is dated before this is older than the period. 0: nothing is. */
uint64_t clocks_cutoff_us(const struct clocks *k, uint64_t period_us);

#endif

#include "cluster/clocks.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/clock.h"
#include "log/log_fields.h"

enum {
        TELL_US     = 2 * 1000 * 1000,
        TRANSFER_US = 30 * 1000 * 1000, /* from one offer of leadership to the next */
        TOLD_OFF_US = 1000 * 1000, /* what clocks drift, and messages take, isn't worth telling */
        STEADY_OFF_US = 60 * 1000 * 1000, /* nor is so small a change of steady_clock.start_us */
};

/* --- who is right ----------------------------------------------------------- */

void clocks_take(struct clocks *k, raft_id from, uint64_t their_wall_us, uint64_t now_us) {
        size_t place = 0;
        while (place < k->count && k->said[place].id != from)
                place++;
        if (place == k->count && k->count < CLOCKS_MAX) {
                k->count++;
        } else if (place == k->count) { /* the member that hasn't spoken for longest gives way */
                place = 0;
                for (size_t i = 1; i < k->count; i++)
                        place = k->said[i].heard_us < k->said[place].heard_us ? i : place;
        }
        k->said[place].id = from;
        k->said[place].start_us = (int64_t) (their_wall_us - now_us);
        k->said[place].heard_us = now_us;
}

static int compare(const void *a, const void *b) {
        const int64_t x = *(const int64_t *) a, y = *(const int64_t *) b;
        return (x > y) - (x < y);
}

/* A joining node's clock does, so that it is known when the node becomes a voter. That of a read replica doesn't: one
 * voter with two of them would have to believe them. */
static bool counts(const member *one) { return one != NULL && (one->voter || !one->stays); }

/* The member whose reading is in this place. NULL: the reading doesn't count. */
static const member *speaker(const struct clocks *k, size_t place, const membership *m, uint64_t now_us) {
        if (m == NULL || now_us - k->said[place].heard_us >= CLOCKS_KEPT_US)
                return NULL;
        const member *one = membership_find(m, k->said[place].id);
        return counts(one) ? one : NULL;
}

/* How far the others' clocks are ahead of ours. Of an even number both in the middle count: the nearer one. */
int64_t clocks_ahead_us(const struct clocks *k, const membership *m, uint64_t own_wall_us, uint64_t now_us,
                        size_t *ret_count) {
        const int64_t own_start_us = (int64_t) (own_wall_us - now_us);
        int64_t ahead[CLOCKS_MAX];
        size_t count = 0;
        bool fresh = false;
        for (size_t i = 0; i < k->count; i++) {
                const member *one = speaker(k, i, m, now_us);
                if (one != NULL && !one->witness) {
                        ahead[count++] = k->said[i].start_us - own_start_us;
                        fresh = fresh || now_us - k->said[i].heard_us < CLOCKS_FRESH_US + k->report_us;
                }
        }
        *ret_count = fresh ? count : 0;
        if (*ret_count == 0)
                return 0;
        qsort(ahead, count, sizeof ahead[0], compare);
        const int64_t low = ahead[(count - 1) / 2], high = ahead[count / 2];
        return low > 0 ? low : high < 0 ? high : 0;
}

static bool is_off(int64_t difference_us) { return difference_us > CLOCKS_OFF_US || difference_us < -CLOCKS_OFF_US; }

static bool witness_agrees(const struct clocks *k, const membership *m, uint64_t wall_us, uint64_t now_us) {
        for (size_t i = 0; i < k->count; i++) {
                const member *one = speaker(k, i, m, now_us);
                if (one != NULL && one->witness &&
                    !is_off((int64_t) ((uint64_t) k->said[i].start_us + now_us - wall_us)))
                        return true;
        }
        return false;
}

int64_t clocks_judge(const struct clocks *k, const membership *m, uint64_t own_wall_us, uint64_t now_us) {
        size_t count;
        const int64_t off_us = clocks_ahead_us(k, m, own_wall_us, now_us, &count);
        const bool is_confirmed = count >= 2 || witness_agrees(k, m, own_wall_us + (uint64_t) off_us, now_us);
        return is_off(off_us) && is_confirmed ? off_us : 0;
}

/* --- the service ------------------------------------------------------------ */

void clocks_on_clock(struct clocks *k, const peer_clock *said) {
        k->report_us = peers_report_interval_us(k->node->peers, said->from);
        clocks_take(k, said->from, said->wall_us, rq_clock_mono_us());
}

static bool tells(const node_context *node) { return counts(node_find_member(node, node->raft_id)); }

static void tell(const node_context *node, const membership *m) {
        peers_view view;
        for (uint32_t i = 0; i < m->count; i++) {
                const peer_clock clock = { .from = node->raft_id,
                                           .to = membership_raft_id(&m->members[i].disk_uuid),
                                           .wall_us = rq_clock_wall_us() };
                if (clock.to != node->raft_id && peers_view_of(node->peers, clock.to, &view) && view.up &&
                    view.protocol_minor >= (node->o.config.witness ? PEER_MINOR_WITNESS_CLOCK : PEER_MINOR_CLOCK))
                        (void) peers_send_clock(node->peers, &clock);
        }
}

static bool is_worth_telling(uint64_t start_us, uint64_t told_us) {
        const int64_t change_us = (int64_t) (start_us - told_us);
        return change_us >= TOLD_OFF_US || change_us <= -TOLD_OFF_US;
}

/* Transactions over several requests take their time from this machine, before there is an entry. */
static void tell_services(struct clocks *k, uint64_t right_start_us) {
        if (!is_worth_telling(right_start_us, k->right_start_us))
                return;
        k->right_start_us = right_start_us;
        k->node->state_dirty = true;
}

static void judge(struct clocks *k, uint64_t own_us, uint64_t now_us) {
        const int64_t before_us = k->off_us,
                      off_us = clocks_judge(k, node_members(k->node), own_us, now_us);
        k->off_us = off_us;
        tell_services(k, off_us == 0 ? 0 : own_us + (uint64_t) off_us - now_us);
        if (off_us != 0 && before_us == 0)
                rq_log_event(LOG_ERR, RQ_MSG_CLOCK_OFF,
                             "The clock of this node is %" PRId64
                             " s %s those of the others: it doesn't lead until it is set, and what it "
                             "writes has their time",
                             (off_us < 0 ? -off_us : off_us) / 1000000, off_us < 0 ? "ahead of" : "behind");
        else if (off_us == 0 && before_us != 0)
                rq_log_notice("The clock of this node agrees with those of the others again");
}

void clocks_on_store(struct clocks *k, rq_bytes steady) {
        steady_clock *known = &k->steady, now;
        if (!steady_clock_decode(steady, &now) || (now.lag_us == known->lag_us && now.count == known->count &&
                                                   llabs(now.start_us - known->start_us) < STEADY_OFF_US))
                return;
        *known = now;
        k->node->state_dirty = true;
        node_wake(k->node);
}

/* A witness has no store, and so knows no jumps. */
uint64_t clocks_cutoff_us(const struct clocks *k, uint64_t period_us) {
        return k->node->o.config.witness ? steady_clock_cutoff_at(&k->steady, rq_clock_wall_us(), period_us)
                                         : steady_clock_cutoff_us(&k->steady, period_us);
}

void clocks_on_hello(struct clocks *k) { k->next_us = 0; }

/* Tells the others this node's clock when that is due, and hands leadership over if it is off. */
static void compare_with_members(struct clocks *k, uint64_t start_us, uint64_t now_us) {
        const membership *m = node_is_active(k->node) ? node_members(k->node) : NULL;
        if (m == NULL || m->count < 2 ||
            (now_us < k->next_us && k->tells == tells(k->node) && !is_worth_telling(start_us, k->own_start_us)))
                return;
        k->tells = tells(k->node);
        k->own_start_us = start_us;
        k->next_us = now_us + TELL_US;
        if (k->tells)
                tell(k->node, m);
        if (k->off_us == 0 || !node_leads(k->node) ||
            (k->transfer_us != 0 && now_us - k->transfer_us < TRANSFER_US))
                return;
        k->transfer_us = now_us;
        if (driver_transfer(k->node->driver, 0) >= 0)
                rq_log_event(LOG_WARNING, RQ_MSG_CLOCK_OFF,
                             "This node leads, but its clock is off: handing leadership over");
}

/* The clock is judged in every loop iteration, since it may have been set, or a member may have told another time. One
 * verdict serves the entries and the services, so that they never use different dates. */
static void step(void *arg) {
        struct clocks *k = arg;
        const uint64_t own_us = rq_clock_wall_us(), now_us = rq_clock_mono_us();
        if (!k->node->o.config.witness)
                judge(k, own_us, now_us);
        compare_with_members(k, own_us - now_us, now_us);
        k->entry_us = k->node->o.config.witness ? 0 : own_us + (uint64_t) k->off_us;
}

static uint64_t next_deadline_us(const void *arg) {
        const struct clocks *k = arg;
        const membership *m = node_is_active(k->node) ? node_members(k->node) : NULL;
        return m != NULL && m->count > 1 ? k->next_us : UINT64_MAX;
}

rq_err clocks_init(struct clocks *k, node_context *node) {
        k->node = node;
        return RQ_OK;
}

const part clocks_part = { .size = sizeof(struct clocks), .step = step, .deadline_us = next_deadline_us };

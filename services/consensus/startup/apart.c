#include "startup/apart.h"

#include "base/address.h"
#include "log/log_fields.h"
#include "membership/unseen.h"

enum {
        TEXT_BYTES_MAX = 1024,
        ANSWER_US = 3000000,      /* how long an address has to answer */
        FIRST_US = 2000000,       /* after the start; the pause doubles each time */
        LAST_US = 1800000000,
};

struct apart {
        node_context *node;
        const struct enrollment *enrollment;
        const struct left_behind *left_behind;

        rq_timer timer;
        uint64_t pause_us;
        bool asks;                  /* the peers' seeds are ours */
        char text[TEXT_BYTES_MAX];
};

static bool is_members(const node_context *node, const char *address) {
        const membership *now = node_members(node);
        peers_view view;
        for (uint32_t i = 0; now != NULL && i < now->count; i++)
                if (strcmp(now->members[i].raft_addr, address) == 0 ||
                    (peers_view_of(node->peers, membership_raft_id(&now->members[i].disk_uuid), &view) &&
                     strcmp(view.said_addr, address) == 0))
                        return true;
        return unseen_is_own(address, node->o.config.raft_addr);
}

/* Calls those that may be strangers. False: there are none. */
static bool ask(struct apart *a) {
        char addresses[PEERS_SEEDS_MAX][RQ_ADDRESS_BYTES_MAX], address[RQ_ADDRESS_BYTES_MAX];
        const char *seeds[PEERS_SEEDS_MAX];
        size_t count = 0;
        for (size_t at = 0; count < PEERS_SEEDS_MAX && rq_address_next(a->node->o.config.join, &at, address);)
                if (address[0] != '\0' && !is_members(a->node, address)) {
                        memcpy(addresses[count], address, sizeof address);
                        seeds[count] = addresses[count];
                        count++;
                }
        return count > 0 && peers_set_seeds(a->node->peers, seeds, count) >= 0;
}

static void look(struct apart *a) {
        char text[TEXT_BYTES_MAX] = "", theirs[RQ_UUID_TEXT_BYTES], ours[RQ_UUID_TEXT_BYTES];
        size_t cursor = 0;
        peers_seed seed;
        while (text[0] == '\0' && peers_next_seed(a->node->peers, &cursor, &seed))
                if (seed.hello != NULL && !rq_uuid_is_zero(&seed.hello->cluster_id) &&
                    !rq_uuid_equal(&seed.hello->cluster_id, &a->node->cluster_id) &&
                    !left_behind_names(a->left_behind, &seed.hello->cluster_id)) /* which has words of its own */
                        (void) snprintf(text, sizeof text,
                                        "node \"%s\" at %s is in another cluster (%s) than this node (%s), though %s "
                                        "names it: what is written to the one isn't in the other",
                                        seed.hello->node_id, seed.address,
                                        rq_uuid_text(&seed.hello->cluster_id, theirs),
                                        rq_uuid_text(&a->node->cluster_id, ours),
                                        a->node->o.config.discovers ? "the directory" : "-join");
        if (text[0] != '\0')
                rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                             "Two clusters: %s. Decide whose data counts, and start the nodes of the other cluster "
                             "with empty data directories: they join. If both are right, correct the addresses",
                             text);
        memcpy(a->text, text, sizeof a->text);
}

static void on_timer(void *arg) {
        struct apart *a = arg;
        /* Whoever forms or joins a cluster has seeds of its own, and says itself what is wrong. */
        const bool is_busy = !node_is_active_member(a->node) || enrollment_joining(a->enrollment) != NULL;
        if (a->asks && !is_busy) {
                look(a);
                (void) peers_set_seeds(a->node->peers, NULL, 0);
        }
        const bool asks = !is_busy && !a->asks && ask(a);
        if (!is_busy && !a->asks && !asks)
                a->text[0] = '\0'; /* they are members now, or the addresses are others */
        a->asks = asks;
        if (!asks) {
                a->pause_us = is_busy ? FIRST_US : 2 * a->pause_us < LAST_US ? 2 * a->pause_us : LAST_US;
                rq_timer_set(&a->timer, a->pause_us);
                return;
        }
        rq_timer_set(&a->timer, ANSWER_US);
}

void apart_look_soon(struct apart *a) {
        a->pause_us = FIRST_US;
        if (!a->asks)
                rq_timer_set(&a->timer, FIRST_US);
}

const char *apart_text(const struct apart *a) { return a->text; }

rq_err apart_init(struct apart *a, node_context *node, const struct enrollment *enrollment,
                  const struct left_behind *left_behind) {
        a->node = node;
        a->enrollment = enrollment;
        a->left_behind = left_behind;
        const rq_err r = rq_timer_init(&a->timer, node->o.loop, on_timer, a);
        if (r >= 0)
                apart_look_soon(a);
        return r;
}

static void release(void *arg) {
        struct apart *a = arg;
        rq_timer_done(&a->timer);
}

const part apart_part = { .size = sizeof(struct apart), .done = release };

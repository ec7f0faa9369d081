#include "cluster/member_alarms.h"

#include "base/clock.h"

enum {
        ASK_US    = 2 * 1000 * 1000,  /* who looks again and again gets news as often */
        ANSWER_US = 5 * 1000 * 1000,  /* so long an answer is waited for */
        FRESH_US  = 15 * 1000 * 1000,
};

static const char no_gateway[] =
        "[{\"name\":\"service_down\",\"level\":\"critical\",\"text\":\"rq-gateway doesn't answer\","
        "\"remedy\":\"its journal says why: journalctl -t rq-gateway\",\"of_cluster\":false}]";

struct member_alarms {
        node_context *node;

        uint64_t asked_us; /* when the others were asked last */
        struct {
                raft_id id;        /* 0: free */
                uint64_t wants_us; /* when it asked; 0: it has its answer */
                uint64_t said_us;
                rq_buf list;
        } of[MEMBERSHIP_COUNT_MAX];
};

/* Its place, or a free one, or that of the member that has been silent for longest. */
static size_t place_of(struct member_alarms *a, raft_id id) {
        size_t place = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                if (a->of[i].id == id)
                        return i;
                if (a->of[i].said_us + a->of[i].wants_us < a->of[place].said_us + a->of[place].wants_us)
                        place = i;
        }
        a->of[place].id = id;
        a->of[place].wants_us = a->of[place].said_us = 0;
        a->of[place].list.size = 0;
        return place;
}

void member_alarms_ask(struct member_alarms *a) {
        const uint64_t now_us = rq_clock_mono_us();
        const membership *m = node_is_unformed(a->node) ? NULL : node_members(a->node);
        if (m == NULL || (a->asked_us != 0 && now_us < a->asked_us + ASK_US))
                return;
        a->asked_us = now_us;
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != a->node->raft_id && !m->members[i].witness) /* it has no gateway */
                        (void) peers_send_alarms(a->node->peers, id, true, (rq_bytes) {0});
        }
}

static bool ask_gateway(const node_context *node) {
        ipc_link *link;
        for (size_t cursor = 0; (link = gateways_next(node->gateways, &cursor)) != NULL;)
                if (ipc_link_role(link) == IPC_GATEWAY && ipc_link_protocol_minor(link) >= IPC_MINOR_ALARMS)
                        return ipc_link_send(link, IPC_ALARMS, 0, (rq_bytes) {0}, (rq_bytes) {0}) >= 0;
        return false;
}

void member_alarms_on_peer(struct member_alarms *a, raft_id from, bool asks, rq_bytes list) {
        const size_t place = place_of(a, from);
        if (asks) {
                a->of[place].wants_us = rq_clock_mono_us();
                if (!ask_gateway(a->node))
                        (void) peers_send_alarms(a->node->peers, from, false, rq_bytes_text(no_gateway));
                return;
        }
        a->of[place].list.size = 0;
        if (rq_buf_append_bytes(&a->of[place].list, list) >= 0)
                a->of[place].said_us = rq_clock_mono_us();
}

rq_err member_alarms_on_own(struct member_alarms *a, ipc_link *link, const ipc_frame *frame) {
        const uint64_t now_us = rq_clock_mono_us();
        (void) link;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                if (a->of[i].wants_us != 0 && now_us < a->of[i].wants_us + ANSWER_US)
                        (void) peers_send_alarms(a->node->peers, a->of[i].id, false, frame->payload);
                a->of[i].wants_us = 0;
        }
        return RQ_OK;
}

rq_bytes member_alarms_of(const struct member_alarms *a, raft_id id) {
        const uint64_t now_us = rq_clock_mono_us();
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (a->of[i].id == id && a->of[i].said_us != 0 &&
                    now_us < a->of[i].said_us + FRESH_US + peers_report_interval_us(a->node->peers, id))
                        return rq_buf_bytes(&a->of[i].list);
        return (rq_bytes) {0};
}

rq_err member_alarms_init(struct member_alarms *a, node_context *node) {
        a->node = node;
        return RQ_OK;
}

static void release(void *arg) {
        struct member_alarms *a = arg;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                rq_buf_done(&a->of[i].list);
}

const part member_alarms_part = { .size = sizeof(struct member_alarms), .done = release };

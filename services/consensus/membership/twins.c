#include "membership/twins.h"

#include "base/clock.h"

enum {
        ASK_AGAIN_US = 1000000,
        RETURN_US    = 10000000, /* a service that is restarted is back by then */
};

/* A run that was asked whether it lives, since another one of its disk has come. */
typedef struct question {
        raft_id id;
        uint64_t known, other; /* nonces of the two runs */
        uint64_t number, asked_us;
        bool answered;
} question;

struct twins {
        node_context *node;

        uint64_t begun_us;
        question questions[MEMBERSHIP_COUNT_MAX];
        size_t next;
};

static question *question_of(struct twins *t, raft_id id, uint64_t other) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (t->questions[i].id == id && t->questions[i].other == other)
                        return &t->questions[i];
        question *q = &t->questions[t->next++ % MEMBERSHIP_COUNT_MAX];
        *q = (question) {0};
        return q;
}

peers_start twins_judge(struct twins *t, const peer_hello *from) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const uint64_t now_us = rq_clock_mono_us();
        peers_view view;
        if (!peers_is_up(t->node->peers, id) || !peers_view_of(t->node->peers, id, &view) || view.start.number == 0 ||
            view.start.nonce == from->start.nonce)
                return PEERS_START_GOOD;
        question *q = question_of(t, id, from->start.nonce);
        const bool is_asked = q->id != 0 && q->known == view.start.nonce;
        if (is_asked && q->answered)
                return PEERS_START_OLD_COPY;
        if (is_asked && now_us - q->asked_us < ASK_AGAIN_US)
                return PEERS_START_LATER;
        *q = (question) { .id = id, .known = view.start.nonce, .other = from->start.nonce, .asked_us = now_us };
        rq_random_bytes(&q->number, sizeof q->number);
        q->number |= UINT64_C(1) << 63; /* none of probes.c */
        if (peers_send_ping(t->node->peers, id, q->number) < 0)
                q->asked_us = 0; /* asked again when the other one comes again */
        return PEERS_START_LATER;
}

void twins_on_pong(struct twins *t, raft_id from, uint64_t number) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                question *q = &t->questions[i];
                q->answered |= q->id == from && q->number == number;
        }
}

bool twins_may_return(const struct twins *t, const peer_hello *from) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const member *m = node_find_member(t->node, id), *self = node_find_member(t->node, t->node->raft_id);
        peers_view view;
        /* If this node itself has moved, all may have. */
        if (m == NULL || self == NULL || strcmp(m->raft_addr, from->raft_addr) == 0 ||
            strcmp(self->raft_addr, t->node->o.config.raft_addr) != 0 || !peers_view_of(t->node->peers, id, &view))
                return false;
        const uint64_t since_us = view.since_us > t->begun_us ? view.since_us : t->begun_us;
        return rq_clock_mono_us() - since_us < RETURN_US;
}

rq_err twins_init(struct twins *t, node_context *node) {
        t->node = node;
        t->begun_us = rq_clock_mono_us();
        return RQ_OK;
}

const part twins_part = { .size = sizeof(struct twins) };

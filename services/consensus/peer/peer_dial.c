#include "peer/peer_dial.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/rng.h"
#include "peer/peer_socket.h"

typedef enum dial_state { RESTING, WAITING, RESOLVING, CONNECTING } dial_state;

struct peer_dial {
        rq_loop *loop;
        peer_resolver *resolver;
        const peer_dial_handlers *handlers;
        void *owner;
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        dial_state state;
        rq_timer timer;            /* WAITING: begin; CONNECTING: give up */
        peer_lookup *lookup;
        peer_addresses addresses;
        size_t next;               /* address to try */
        peer_connect *attempt;
        uint64_t back_off_us, longest_us;
        rq_rng rng;
        const char *problem;       /* of the first address, or of one that didn't just refuse */
        bool refused;              /* all that answered have refused */
};

static void try_next(peer_dial *dial);

static void end_attempt(peer_dial *dial) {
        dial->attempt = peer_connect_cancel(dial->attempt);
        rq_timer_cancel(&dial->timer);
}

static void wait_for(peer_dial *dial, uint64_t after_us) {
        dial->state = WAITING;
        rq_timer_set(&dial->timer, after_us);
}

static void back_off(peer_dial *dial, bool slow) {
        const uint64_t us = slow && dial->back_off_us < PEER_DIAL_SLOW_US ? PEER_DIAL_SLOW_US : dial->back_off_us;
        dial->back_off_us = dial->back_off_us * 2 < dial->longest_us ? dial->back_off_us * 2 : dial->longest_us;
        wait_for(dial, us - us / 4 + rq_rng_below(&dial->rng, us / 2));
}

static void failed(peer_dial *dial, const char *problem, bool refused) {
        back_off(dial, false);
        dial->handlers->on_failed(dial->owner, problem, refused);
}

static const char *problem_of(int errno_value) {
        switch (errno_value) {
        case ECONNREFUSED: return "connection refused";
        case ETIMEDOUT: return "no answer";
        case EHOSTUNREACH:
        case ENETUNREACH: return "not reachable";
        default: return "cannot connect";
        }
}

static void address_failed(peer_dial *dial, int errno_value) {
        end_attempt(dial);
        dial->refused = dial->refused || errno_value == ECONNREFUSED;
        if (errno_value != ECONNREFUSED || dial->problem == NULL)
                dial->problem = problem_of(errno_value);
        try_next(dial);
}

static void on_connect(void *arg, int fd) {
        peer_dial *dial = arg;
        dial->attempt = NULL;
        if (fd < 0) {
                address_failed(dial, -fd);
                return;
        }
        end_attempt(dial);
        dial->state = RESTING;
        dial->handlers->on_connected(dial->owner, fd);
}

static void try_next(peer_dial *dial) {
        if (dial->next == dial->addresses.count) {
                failed(dial, dial->problem, dial->refused);
                return;
        }
        const struct sockaddr_storage *to = &dial->addresses.v[dial->next];
        const socklen_t size = dial->addresses.sizes[dial->next++];
        dial->state = CONNECTING;
        const int error = peer_connect_begin(dial->loop, (const struct sockaddr *) to, size, on_connect, dial,
                                             &dial->attempt);
        if (error != 0)
                address_failed(dial, error);
        else
                rq_timer_set(&dial->timer, PEER_DIAL_WAIT_US);
}

static void try_addresses(peer_dial *dial) {
        dial->next = 0;
        dial->problem = NULL;
        dial->refused = false;
        try_next(dial);
}

static void on_answer(void *arg, rq_err err, const peer_addresses *addresses) {
        peer_dial *dial = arg;
        dial->lookup = NULL;
        if (err < 0) {
                failed(dial,
                       err == RQ_ENOENT   ? "no such host"
                       : err == RQ_EAGAIN ? "its name can't be resolved now: DNS doesn't answer, or with an error"
                                          : rq_err_text(err),
                       false);
                return;
        }
        dial->addresses = *addresses;
        try_addresses(dial);
}

/* Begins to connect. Names are resolved each time: an address may have moved. */
static void begin(peer_dial *dial) {
        if (!dial->handlers->may_connect(dial->owner)) {
                back_off(dial, false);
                return;
        }
        if (peer_resolve_literal(dial->host, dial->port, &dial->addresses)) {
                try_addresses(dial);
                return;
        }
        dial->state = RESOLVING;
        rq_err r = peer_resolver_ask(dial->resolver, dial->host, dial->port, on_answer, dial, &dial->lookup);
        if (r < 0)
                failed(dial, rq_err_text(r), false);
}

static void on_timer(void *arg) {
        peer_dial *dial = arg;
        if (dial->state == WAITING)
                begin(dial);
        else if (dial->state == CONNECTING)
                address_failed(dial, ETIMEDOUT);
}

void peer_dial_at_once(peer_dial *dial) {
        if (dial->state == RESTING || dial->state == WAITING)
                wait_for(dial, 0);
}

void peer_dial_later(peer_dial *dial, bool slow) {
        if (dial->state == RESTING)
                back_off(dial, slow);
}

void peer_dial_set_longest(peer_dial *dial, uint64_t back_off_us) {
        dial->longest_us = back_off_us > PEER_DIAL_LAST_US ? back_off_us : PEER_DIAL_LAST_US;
}

const char *peer_dial_host(const peer_dial *dial) { return dial->host; }
void peer_dial_reset(peer_dial *dial) { dial->back_off_us = PEER_DIAL_FIRST_US; }

rq_err peer_dial_new(rq_loop *loop, peer_resolver *resolver, const char *address, const peer_dial_handlers *handlers,
                     void *owner, peer_dial **ret_dial) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        uint64_t seed;
        if (rq_address_split(address, host, port) < 0)
                return RQ_EINVAL;
        peer_dial *dial = calloc(1, sizeof *dial);
        if (dial == NULL)
                return RQ_ENOMEM;
        rq_random_bytes(&seed, sizeof seed);
        *dial = (peer_dial) {
                .loop = loop, .resolver = resolver, .handlers = handlers, .owner = owner,
                .back_off_us = PEER_DIAL_FIRST_US, .longest_us = PEER_DIAL_LAST_US, .rng = rq_rng_seeded(seed),
        };
        memcpy(dial->host, host, sizeof host);
        memcpy(dial->port, port, sizeof port);
        if (rq_timer_init(&dial->timer, loop, on_timer, dial) < 0) {
                free(dial);
                return RQ_ENOMEM;
        }
        *ret_dial = dial;
        return RQ_OK;
}

peer_dial *peer_dial_free(peer_dial *dial) {
        if (dial == NULL)
                return NULL;
        end_attempt(dial);
        dial->lookup = peer_lookup_cancel(dial->lookup);
        rq_timer_done(&dial->timer);
        free(dial);
        return NULL;
}

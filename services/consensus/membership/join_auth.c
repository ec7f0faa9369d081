#include "membership/join_auth.h"

#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/keyed_hash.h"
#include "consensus.pb-c.h"
#include "log/log_fields.h"
#include "users/users.h"

enum {
        ADDRESS_BYTES_MAX = 256,
        GRANTED_US        = 5000000,  /* how long a grant counts: a join takes several questions */
        /* How long a denial counts: passwords are tried no faster than the gateway lets wrong ones
         * be tried. */
        DENIED_US         = 1000000,
        ANSWER_WAIT_US    = 35000000, /* longer than 64 hashes take; a broken link forgets sooner */
};

static const char unauthorized[] = "unauthorized (it shows no user of -auth who may join as that, see -join-as)";

/* Whether nodes may join. This node's gateway has the users; these are the questions that it was
 * asked lately. */
enum { JOIN_AUTH_PLACES = 8 };
struct join_auth {
        node_context *node;

        struct join_auth_place {
                uint64_t number;    /* of the question; 0: the place is free */
                rq_hash128 what;    /* hash of the node that wants to join, of its role, and of what it shows */
                uint64_t until_us;  /* monotonic; then the gateway is asked anew */
                bool answered, granted;
        } places[JOIN_AUTH_PLACES];
        uint64_t last_number;
        rq_hash_key key;
        rq_buf credentials;         /* what this node shows when it joins, as its gateway says */
        bool has_credentials;
        rq_log_limit limit;
};

static void wipe(rq_buf *buf) {
        if (buf->data != NULL)
                explicit_bzero(buf->data, buf->capacity);
        rq_buf_done(buf);
}

/* --- the leader ------------------------------------------------------------- */

static bool hash_of(const struct join_auth *a, const peer_hello *from, const peers_join *join, rq_hash128 *ret_hash) {
        uint8_t text[RQ_UUID_BYTES + 1 + PEER_JOIN_CREDENTIALS_MAX];
        if (join->credentials.size > PEER_JOIN_CREDENTIALS_MAX)
                return false;
        memcpy(text, from->disk_uuid.bytes, RQ_UUID_BYTES);
        text[RQ_UUID_BYTES] = join->stays;
        if (join->credentials.size > 0)
                memcpy(text + RQ_UUID_BYTES + 1, join->credentials.data, join->credentials.size);
        *ret_hash = rq_keyed_hash(&a->key, rq_bytes_of(text, RQ_UUID_BYTES + 1 + join->credentials.size));
        explicit_bzero(text, sizeof text);
        return true;
}

static ipc_link *gateway_link(const node_context *node) {
        size_t cursor = 0;
        ipc_link *link;
        while ((link = gateways_next(node->gateways, &cursor)) != NULL && ipc_link_role(link) != IPC_GATEWAY)
                ;
        return link;
}

static rq_err send_check(ipc_link *link, uint64_t number, const peers_join *join) {
        char address[ADDRESS_BYTES_MAX];
        uint8_t packed[ADDRESS_BYTES_MAX + 32];
        Rq__JoinCheck body = RQ__JOIN_CHECK__INIT;
        (void) snprintf(address, sizeof address, "%s", join->address);
        body.address = address;
        body.read_replica = join->stays;
        rq_assert(rq__join_check__get_packed_size(&body) <= sizeof packed);
        const size_t size = rq__join_check__pack(&body, packed);
        return ipc_link_send(link, IPC_JOIN_CHECK, number, rq_bytes_of(packed, size), join->credentials);
}

/* Finds a place for a new question. NULL: the questions in all places still wait for an answer. */
static struct join_auth_place *free_place(struct join_auth *a, uint64_t now_us) {
        struct join_auth_place *oldest = NULL;
        for (size_t i = 0; i < JOIN_AUTH_PLACES; i++) {
                struct join_auth_place *p = &a->places[i];
                if (p->number == 0 || p->until_us <= now_us)
                        return p;
                if (p->answered && (oldest == NULL || p->until_us < oldest->until_us))
                        oldest = p;
        }
        return oldest;
}

static struct join_auth_place *find(struct join_auth *a, rq_hash128 what, uint64_t now_us) {
        for (size_t i = 0; i < JOIN_AUTH_PLACES; i++) {
                struct join_auth_place *p = &a->places[i];
                if (p->number != 0 && p->until_us > now_us && rq_hash128_equal(p->what, what))
                        return p;
        }
        return NULL;
}

static join_auth_verdict ask_gateway(struct join_auth *a, rq_hash128 what, const peers_join *join, uint64_t now_us,
                                     const char **ret_why) {
        ipc_link *link = gateway_link(a->node);
        struct join_auth_place *p = free_place(a, now_us);
        *ret_why = "it is checking this node's credentials";
        if (link == NULL)
                *ret_why = "its gateway, which checks credentials, is not running";
        else if (p == NULL)
                *ret_why = "too many nodes are being checked";
        else if (send_check(link, a->last_number + 1, join) >= 0)
                *p = (struct join_auth_place) { .number = ++a->last_number,
                                                .what = what,
                                                .until_us = now_us + ANSWER_WAIT_US };
        return JOIN_AUTH_LATER;
}

join_auth_verdict join_auth_ask(struct join_auth *a, const peer_hello *from, const peers_join *join,
                                const char **ret_why) {
        const uint64_t now_us = rq_clock_mono_us();
        rq_hash128 what;
        uint32_t more;
        *ret_why = "";
        if (!a->node->o.config.users)
                return JOIN_AUTH_GRANTED;
        *ret_why = unauthorized;
        if (!hash_of(a, from, join, &what))
                return JOIN_AUTH_DENIED;
        const struct join_auth_place *p = find(a, what, now_us);
        if (p == NULL)
                return ask_gateway(a, what, join, now_us, ret_why);
        if (!p->answered) {
                *ret_why = "it is checking this node's credentials";
                return JOIN_AUTH_LATER;
        }
        if (!p->granted && rq_log_allowed(&a->limit, &more))
                rq_log_event(LOG_WARNING, RQ_MSG_LOGIN_REFUSED,
                             "Refused to take in node \"%s\" from %s as a %s: its -join-as must name a user with the "
                             "permission %s (%u more)", from->node_id, join->address,
                             join->stays ? "read replica" : "voter", join->stays ? "join-read-replica" : "join", more);
        return p->granted ? JOIN_AUTH_GRANTED : JOIN_AUTH_DENIED;
}

void join_auth_gateway_gone(struct join_auth *a) {
        for (size_t i = 0; i < JOIN_AUTH_PLACES; i++)
                if (!a->places[i].answered)
                        a->places[i].number = 0;
}

rq_err join_auth_on_checked(struct join_auth *a, ipc_link *link, const ipc_frame *frame) {
        const uint64_t now_us = rq_clock_mono_us();
        (void) link;
        Rq__JoinChecked *body = rq__join_checked__unpack(rq_arena_allocator(a->node->arena), frame->body.size,
                                                         frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const Rq__JoinChecked__Verdict verdict = body->verdict;
        rq_arena_reset(a->node->arena);
        for (size_t i = 0; i < JOIN_AUTH_PLACES; i++) {
                struct join_auth_place *p = &a->places[i];
                if (p->number != frame->request_id || p->number == 0)
                        continue;
                p->answered = true;
                p->granted = verdict == RQ__JOIN_CHECKED__VERDICT__GRANTED;
                p->until_us = now_us + (p->granted ? GRANTED_US : DENIED_US);
                if (verdict == RQ__JOIN_CHECKED__VERDICT__BUSY)
                        p->number = 0; /* the next question asks anew */
        }
        return RQ_OK;
}

/* --- the node that joins ---------------------------------------------------- */

bool join_auth_credentials(const struct join_auth *a, rq_bytes *ret_credentials) {
        *ret_credentials = rq_buf_bytes(&a->credentials);
        return a->has_credentials || !a->node->o.config.joins_as_user;
}

rq_err join_auth_on_credentials(struct join_auth *a, ipc_link *link, const ipc_frame *frame) {
        rq_buf told = {0};
        (void) link;
        if (frame->payload.size > PEER_JOIN_CREDENTIALS_MAX)
                return RQ_EPROTO;
        rq_err r = rq_buf_append_bytes(&told, frame->payload);
        if (r < 0)
                return r;
        wipe(&a->credentials);
        a->credentials = told;
        a->has_credentials = true;
        return RQ_OK;
}

/* A witness has no gateway, and reads the password of -join-as itself. */
static rq_err read_own(struct join_auth *a) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const consensus_config *config = &a->node->o.config;
        rq_users *users = NULL;
        if (!config->witness || !config->joins_as_user)
                return RQ_OK;
        rq_err r = rq_users_read(config->auth_file, &users, &problem);
        if (r >= 0)
                r = rq_users_credentials(users, config->auth_file, config->join_as, &a->credentials,
                                         &problem);
        (void) rq_users_free(users);
        if (r < 0) {
                wipe(&a->credentials);
                return rq_log_error_event(r, RQ_MSG_BAD_CONFIG, "-join-as: %.*s", (int) problem.size,
                                          problem.size > 0 ? (const char *) problem.data : "");
        }
        a->has_credentials = true;
        return RQ_OK;
}

rq_err join_auth_init(struct join_auth *a, node_context *node) {
        a->node = node;
        a->limit = (rq_log_limit) { .interval_ms = 10000, .burst = 5 };
        rq_random_bytes(&a->key, sizeof a->key);
        return read_own(a);
}

static void release(void *arg) {
        struct join_auth *a = arg;
        wipe(&a->credentials);
}

const part join_auth_part = { .size = sizeof(struct join_auth), .done = release };

/* Shares a server's connections. A connection belongs to its client's address until a request claims it for a database.
 *
 * The database is known only after a request has been read, so the server accepts beyond the limit, into the reserve.
 * Unclaimed connections may fill whatever is free. When nothing is, those of the address that has the most give way to
 * new ones. Claimed ones follow the rule of quota.h, and give way only while they are idle. */
#include <sys/ioctl.h>

#include "server/http_state.h"

enum {
        CANDIDATES_MAX = 4096,             /* that one search looks at */
        GRACE_NS       = 250 * 1000 * 1000, /* for a new connection to send its request */
        /* Beyond the budget, connections are accepted only to find out whose they are. */
        REFUSALS_BYTES = 2 * 1024 * 1024,
        REFUSALS_COUNT = 64,
        EXTRA_MAX      = 4,                /* of one owner */
};

static bool is_claimed(const http_conn *conn) { return conn->claim.amount > 0; }

void claims_init(http_server *server) {
        quota *claims = server->limits.connections;
        const uint64_t spare = server->limits.files_max > claims->limit ? server->limits.files_max - claims->limit : 0;
        if (claims->reserve > spare)
                claims->reserve = spare;
        quota_init(&server->addresses, claims->resource, claims->limit);
        rq_list_init(&server->unclaimed);
}

void claims_done(http_server *server) { quota_done(&server->addresses); }

void http_server_share(http_server *server) { server->is_shared = true; }

void claims_add(http_conn *conn) {
        http_server *server = conn->server;
        http_peer peer;
        http_conn_peer(conn, &peer);
        conn->owner = conn->transport.owner = quota_owner_of(rq_bytes_of(peer.key, sizeof peer.key));
        conn->accepted_ns = server->now_ns;
        quota_charge(&server->addresses, &conn->address_hold, conn->owner, 1);
        rq_list_append(&server->unclaimed, &conn->unclaimed_node);
}

void claims_remove(http_conn *conn) {
        quota_release(&conn->claim);
        quota_release(&conn->address_hold);
        rq_list_remove(&conn->unclaimed_node);
}

uint64_t http_conn_address(const http_conn *conn) { return conn->transport.owner; }
uint64_t http_conn_owner(const http_conn *conn) { return conn->owner; }

/* --- who gives way ------------------------------------------------------------ */

/* Whether its next request, or the next step of its handshake, is waiting for the server. */
static bool is_waiting(const http_conn *conn) {
        int bytes = 0;
        return conn->transport.step != NULL ||
               (conn->transport.reading && ioctl(conn->transport.fd, FIONREAD, &bytes) == 0 && bytes > 0);
}

static void evict(http_conn *conn) {
        conn->server->metrics->connections_evicted++;
        conn_lost(conn);
}

/* Only the largest holders give way to others: those with more than half as much as the very largest. */
static uint64_t least_of_large(const quota *q) {
        uint64_t owner;
        return quota_largest(q, &owner) / 2 + 1;
}

/* The claimed connection that has been idle longest. owner: NULL for any. least: unless 0, its owner must hold so many,
 * and it must have received its last response. */
static http_conn *find_idle(const http_server *server, const uint64_t *owner, uint64_t least) {
        int looked = 0;
        for (rq_list *at = server->idle.next; at != &server->idle && looked++ < CANDIDATES_MAX; at = at->next) {
                http_conn *conn = RQ_LIST_ENTRY(at, http_conn, idle_node);
                if (is_claimed(conn) && (owner == NULL || conn->owner == *owner) &&
                    (least == 0 || (quota_held(server->limits.connections, conn->owner) >= least &&
                                    transport_queued(&conn->transport) == 0)) &&
                    !is_waiting(conn))
                        return conn;
        }
        return NULL;
}

static bool has_had_its_chance(const http_conn *conn) {
        const bool is_served = conn->answer == ANSWER_DONE ||
                               (conn->state == CONN_IDLE && conn->request.started_ns != 0);
        return (is_served && transport_queued(&conn->transport) == 0) ||
               conn->server->now_ns - conn->accepted_ns > GRACE_NS;
}

/* The oldest unclaimed connection of the addresses that have the most, an idle one if possible. A held one waits for
 * the server to check its credentials. */
static http_conn *find_unclaimed(const http_server *server) {
        http_conn *in_use = NULL;
        const uint64_t least = least_of_large(&server->addresses);
        int looked = 0;
        for (rq_list *at = server->unclaimed.next; at != &server->unclaimed && looked++ < CANDIDATES_MAX;
             at = at->next) {
                http_conn *conn = RQ_LIST_ENTRY(at, http_conn, unclaimed_node);
                if (quota_held(&server->addresses, conn->owner) < least || conn->held ||
                    !has_had_its_chance(conn) || (!conn->is_idle && in_use != NULL) || is_waiting(conn))
                        continue;
                if (conn->is_idle)
                        return conn;
                in_use = conn;
        }
        return in_use;
}

bool claims_are_full(const http_server *server) {
        const client_budget *budget = server->limits.budget;
        const quota *claims = server->limits.connections;
        return server->conn_count >= claims->limit + (server->is_shared ? claims->reserve : 0) ||
               (budget != NULL && budget->quota.used > budget->quota.limit + REFUSALS_BYTES &&
                server->addresses.used >= REFUSALS_COUNT);
}

void claims_make_room(http_server *server) {
        const quota *claims = server->limits.connections;
        const bool few_unclaimed = server->addresses.used <= (server->is_shared ? claims->reserve / 8 : claims->used);
        http_conn *conn = few_unclaimed ? find_idle(server, NULL, least_of_large(claims)) : NULL;
        if (conn == NULL)
                conn = find_unclaimed(server);
        if (conn == NULL && few_unclaimed) /* or no new client could say whose it is */
                conn = find_idle(server, NULL, 0);
        if (conn != NULL)
                evict(conn);
}

static bool take_claim(http_conn *conn, uint64_t owner) {
        http_server *server = conn->server;
        quota *claims = server->limits.connections;
        if (quota_take(claims, &conn->claim, owner, 1))
                return true;
        const uint64_t larger = quota_held(claims, owner) + 1, large = least_of_large(claims);
        http_conn *idle = find_idle(server, NULL, larger > large ? larger : large);
        if (idle == NULL)
                idle = find_idle(server, &owner, 0);
        if (idle == NULL)
                return false;
        evict(idle);
        quota_charge(claims, &conn->claim, owner, 1);
        return true;
}

static void set_owner(http_conn *conn, uint64_t owner) {
        quota_release(&conn->address_hold);
        rq_list_remove(&conn->unclaimed_node);
        conn->owner = owner;
        conn_charge(conn);
}

const quota *http_conn_claim(http_conn *conn, uint64_t owner) {
        const client_budget *budget = conn->server->limits.budget;
        if ((conn->owner == owner && is_claimed(conn)) || conn->state == CONN_DEAD)
                return NULL;
        if (budget != NULL && !quota_allows(&budget->quota, owner, conn->memory.amount))
                return &budget->quota;
        if (!take_claim(conn, owner))
                return conn->server->limits.connections;
        set_owner(conn, owner);
        return NULL;
}

bool http_conn_claim_extra(http_conn *conn, uint64_t owner) {
        quota *claims = conn->server->limits.connections;
        const uint64_t extra = quota_owner_of(rq_bytes_of(&owner, sizeof owner));
        if (quota_held(claims, extra) >= EXTRA_MAX)
                return false;
        quota_charge(claims, &conn->claim, extra, 1);
        set_owner(conn, extra);
        conn->refused_owner = owner;
        conn->is_extra = conn->close_after = true;
        return true;
}

const quota *http_conn_claim_again(http_conn *conn, uint64_t *ret_owner) {
        *ret_owner = conn->refused_owner;
        return conn->is_extra ? http_conn_claim(conn, conn->refused_owner) : NULL;
}

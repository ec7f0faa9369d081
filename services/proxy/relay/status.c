#include "relay/status.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/hex.h"
#include "cluster/members.h"
#include "share/report.h"

static json_t *number(uint64_t n) { return json_integer((json_int_t) n); }

/* A node's texts may be invalid UTF-8, which leaves the member out. */
static json_t *node_object(const node *n) {
        const upstream_pool *pool = &n->pool;
        json_t *o = json_object();
        (void) json_object_set_new(o, "url", json_string(n->url.text));
        if (n->name[0] != '\0')
                (void) json_object_set_new(o, "id", json_string(n->name));
        (void) json_object_set_new(o, "state", json_string(node_state_name(node_health(n)->state)));
        (void) json_object_set_new(o, "leader", json_boolean(node_health(n)->leads));
        (void) json_object_set_new(o, "listed", json_boolean(n->is_listed));
        (void) json_object_set_new(o, "near", json_boolean(node_health(n)->is_near));
        (void) json_object_set_new(o, "deadlines", json_boolean(n->has_deadlines));
        (void) json_object_set_new(o, "requests", number(n->requests));
        (void) json_object_set_new(o, "connections",
                                   number(pool->idle_count + pool->opening_count + pool->busy_count));
        (void) json_object_set_new(o, "connections_opened", number(pool->opened_count));
        (void) json_object_set_new(o, "waiting", number(pool->tickets.count));
        if (n->problem[0] != '\0')
                (void) json_object_set_new(o, "problem", json_string(n->problem));
        return o;
}

static void add_resource(json_t *all, const quota *q) {
        quota_summary summary;
        quota_summarize(q, &summary);
        share_report_add(all, &summary);
}

static bool name_holder(const void *known, uint64_t owner, const char **ret_name) {
        *ret_name = tenants_name(known, owner);
        return true;
}

/* Of the nodes' pools, the one that is used most. */
static json_t *resources_of(const proxy *p) {
        json_t *all = json_object();
        const quota *busiest = NULL;
        for (unsigned slot = 0; slot < p->nodes->roster.slot_count; slot++) {
                const node *n = p->nodes->at[slot];
                if (n != NULL && (busiest == NULL || n->pool.shares.used > busiest->used))
                        busiest = &n->pool.shares;
        }
        add_resource(all, &p->buffers.memory.quota);
        add_resource(all, &p->connections);
        if (busiest != NULL)
                add_resource(all, busiest);
        add_resource(all, &p->owners.live.shares);
        for (size_t i = 0; i < sizeof p->hrana_quotas / sizeof p->hrana_quotas[0]; i++)
                add_resource(all, p->hrana_quotas[i]);
        share_report_name_holders(all, name_holder, &p->tenants);
        return all;
}

static json_t *document_of(proxy *p, bool names_databases) {
        nodes *all = p->nodes;
        char id[2 * RQ_UUID_BYTES + 1];
        const int current = roster_choose(&all->roster, NODE_ANY, false, 0);
        json_t *o = json_object(), *list = json_array();
        (void) json_object_set_new(o, "version", json_string(RQ_VERSION));
        (void) json_object_set_new(o, "ready", json_boolean(roster_is_ready(&all->roster)));
        (void) json_object_set_new(o, "local_reads", json_boolean(roster_choose_near(&all->roster, 0) >= 0));
        if (all->lineage.is_known) {
                rq_hex_write(all->lineage.own.cluster.bytes, RQ_UUID_BYTES, id);
                (void) json_object_set_new(o, "cluster_id", json_string(id));
                (void) json_object_set_new(o, "position", json_sprintf("%016" PRIx64 ".%" PRIu64,
                                                                       all->lineage.own.epoch,
                                                                       all->lineage.positions.highest));
        }
        (void) json_object_set_new(o, "current", current >= 0 ? json_string(all->at[current]->url.text) : json_null());
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++)
                if (all->at[slot] != NULL && !all->at[slot]->is_retired)
                        (void) json_array_append_new(list, node_object(all->at[slot]));
        (void) json_object_set_new(o, "nodes", list);
        (void) json_object_set(o, "problems", members_problems(p->members));
#define X(name) (void) json_object_set_new(o, #name, number(p->counters.name));
        PROXY_COUNTERS(X)
#undef X
        (void) json_object_set_new(o, "connections", number(p->server.connections_open));
        (void) json_object_set_new(o, "buffered_bytes", number(p->buffers.large_bytes));
        (void) json_object_set_new(o, "memory_bytes", number(p->buffers.memory.quota.used));
        if (names_databases)
                (void) json_object_set_new(o, "resources", resources_of(p));
        return o;
}

static bool is_local(const http_conn *conn) {
        http_peer peer;
        http_conn_peer(conn, &peer);
        return peer.key[0] == 0 || (peer.key[0] == 4 && peer.key[1] == 127) || strncmp(peer.text, "[::1]:", 6) == 0;
}

/* The document has what the proxy's own user may read, so it is not shown to other machines. */
static void respond_document(proxy *p, http_conn *conn, bool is_below_base_url) {
        if (!is_local(conn)) {
                http_refuse(conn, 403, ERROR_FORBIDDEN, "/proxy/status is served only on loopback and Unix sockets");
                return;
        }
        json_t *document = document_of(p, !is_below_base_url);
        RQ_CLEANUP(rq_freep) char *text = json_dumps(document, JSON_INDENT(2));
        json_decref(document);
        if (text == NULL)
                exchange_refuse(p, conn, RQ_ENOMEM);
        else
                http_answer(conn, &(http_head) { .status = 200, .content_type = "application/json; charset=utf-8",
                                                 .nosniff = true }, rq_bytes_text(text), rq_bytes_text("\n"));
}

/* Any client that the proxy cannot serve is told the same problem. */
static void refuse_unready(const proxy *p, http_conn *conn) {
        const node *worst = nodes_worst(p->nodes);
        char text[640];
        (void) snprintf(text, sizeof text, "no node is healthy; see /proxy/status%s%.500s",
                        worst != NULL ? ". A node's problem: " : "", worst != NULL ? worst->problem : "");
        http_refuse(conn, 503, ERROR_UNAVAILABLE, text);
}

void status_respond(proxy *p, http_conn *conn, const traffic *t) {
        const traffic_kind kind = t->kind;
        const bool is_offline = kind == TRAFFIC_PROXY_READY && roster_healthy_count(&p->nodes->roster) == 0;
        if (kind == TRAFFIC_PROXY_STATUS)
                respond_document(p, conn, t->prefix.size > 0);
        else if (kind == TRAFFIC_PROXY_UNKNOWN)
                http_refuse(conn, 404, ERROR_NOT_FOUND, "rq-proxy has /proxy/status, /proxy/readyz and /proxy/livez");
        else if (kind == TRAFFIC_PROXY_READY && !roster_is_ready(&p->nodes->roster))
                refuse_unready(p, conn);
        else
                http_answer(conn, &(http_head) { .status = 200, .content_type = "text/plain; charset=utf-8" },
                            rq_bytes_text(is_offline ? "ok: local reads only\n" : "ok\n"), (rq_bytes) {0});
}

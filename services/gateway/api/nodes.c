/* /nodes, and who leads. The facts about other nodes come from consensus' STATUS
 * document (proto/README.md). */
#include <jansson.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"
#include "cluster/documents.h"
#include "core/database_path.h"
#include "json/json_seconds.h"
#include "json/json_writer.h"
#include "request/endpoint.h"
#include "request/permit.h"
#include "server/fields.h"
#include "server/namespace.h"

typedef struct node_element {
        const char *id, *addr, *api_addr, *version, *error;
        bool voter, witness, reachable, leader;
        uint64_t took_ns;    /* to reach it */
        json_t *lag;         /* entries that the leader has and it hasn't; NULL: not known. Borrowed */
} node_element;

static void put_integer(json_writer *w, const char *key, json_int_t value) {
        char text[32];
        (void) snprintf(text, sizeof text, "%" JSON_INTEGER_FORMAT, value);
        writer_raw(w, key, text);
}

/* A client whose host name selects a database gets that host for every node. At a node's own address, it would reach
 * the default database. */
static const char *url_for_client(const exchange *ex, const char *address, char url[static GATEWAY_URL_BYTES]) {
        const origin_fields *page = &http_conn_request(ex->conn)->page;
        rq_bytes hosts[] = { page->forwarded_host, page->host };
        for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++) {
                const rq_bytes name = namespace_of_host(hosts[i], ex->gw->config->database_domain);
                if (name.size == 0 || database_name_is_default(name))
                        continue;
                const rq_bytes host = field_trim(field_take(&hosts[i], ','));
                (void) snprintf(url, GATEWAY_URL_BYTES, "%s://%.*s", ex->gw->tls != NULL ? "https" : "http",
                                (int) host.size, (const char *) host.data);
                return url;
        }
        return gateway_url(address, url);
}

static void put_element(json_writer *w, const exchange *ex, const char *key, const node_element *e) {
        char url[GATEWAY_URL_BYTES], seconds[JSON_SECONDS_BYTES], duration[32];
        writer_open(w, key, '{');
        writer_text(w, "id", e->id);
        if (e->api_addr[0] != '\0')
                writer_text(w, "api_addr", url_for_client(ex, e->api_addr, url));
        writer_text(w, "addr", e->addr);
        writer_text(w, "version", e->version);
        writer_bool(w, "voter", e->voter);
        if (e->witness)
                writer_bool(w, "witness", true);
        writer_bool(w, "reachable", e->reachable);
        writer_bool(w, "leader", e->leader);
        if (e->reachable) { /* rqlite-rs requires these */
                (void) json_seconds(e->took_ns, seconds);
                writer_raw(w, "time", seconds);
                writer_text(w, "time_s", rq_duration_text((int64_t) e->took_ns, duration, sizeof duration));
        }
        if (e->lag != NULL && !permit_is_tenant(ex))
                put_integer(w, "lag", json_integer_value(e->lag));
        if (e->error[0] != '\0' && !permit_is_tenant(ex))
                writer_text(w, "error", e->error);
        writer_close(w, '}');
}

static const char *text_of(json_t *object, const char *key) {
        const char *text = json_string_value(json_object_get(object, key));
        return text != NULL ? text : "";
}

static uint64_t since_start_ns(const exchange *ex) { return rq_clock_mono_ns() - ex->started_ns; }

/* Reads one node of consensus' list. Of itself this node knows more than the list says. */
static node_element element_of(const exchange *ex, json_t *node) {
        const node_view *view = &ex->gw->node;
        json_t *reachable = json_object_get(node, "reachable"), *time_us = json_object_get(node, "time_us");
        node_element e = {
                .id = text_of(node, "id"), .addr = text_of(node, "addr"), .api_addr = text_of(node, "api_addr"),
                .version = text_of(node, "version"), .error = text_of(node, "error"), .took_ns = since_start_ns(ex),
                .lag = json_is_integer(json_object_get(node, "lag")) ? json_object_get(node, "lag") : NULL,
        };
        bool self = strcmp(e.id, view->node_id) == 0,
             is_leader = view->leader_id[0] != '\0' && strcmp(e.id, view->leader_id) == 0;
        e.voter = strcmp(text_of(node, "suffrage"), "voter") == 0;
        e.witness = json_is_true(json_object_get(node, "witness"));
        e.reachable = self || json_is_true(reachable) || (is_leader && !json_is_false(reachable));
        e.leader = is_leader && e.reachable;
        if (json_is_integer(time_us) && json_integer_value(time_us) >= 0 && !self)
                e.took_ns = (uint64_t) json_integer_value(time_us) * 1000;
        if (self)
                e.api_addr = ex->gw->config->api_addr;
        else if (is_leader && e.api_addr[0] == '\0')
                e.api_addr = view->leader_api_addr;
        if (e.reachable && e.version[0] == '\0')
                e.version = "10";
        if (e.reachable) {
                e.error = "";
        } else {
                e.api_addr = "";
                e.version = "";
                if (e.error[0] == '\0')
                        e.error = "not reachable";
        }
        return e;
}

static void put_nodes(json_writer *w, const exchange *ex, bool list) {
        json_t *nodes = json_object_get(documents_of(ex, DOCUMENT_OF_CONSENSUS), "nodes"), *node;
        size_t i;
        json_array_foreach(nodes, i, node) {
                node_element e = element_of(ex, node);
                if (e.voter || ex->params.nonvoters)
                        put_element(w, ex, list ? NULL : e.id, &e);
        }
}

static void complete(exchange *ex) {
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        json_writer w = json_writer_of(&document, ex->params.pretty);
        bool list = rq_bytes_equal(ex->params.ver, rq_bytes_text("2"));

        writer_open(&w, NULL, '{');
        if (list)
                writer_open(&w, "nodes", '[');
        put_nodes(&w, ex, list);
        if (list)
                writer_close(&w, ']');
        writer_close(&w, '}');
        api_answer_json(ex, w.err, &document);
}

const endpoint_functions nodes_endpoint = { .complete = complete };

/* --- GET /leader ------------------------------------------------------------ */

static void answer_leader(exchange *ex, const node_element *e) {
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        json_writer w = json_writer_of(&document, ex->params.pretty);
        put_element(&w, ex, NULL, e);
        api_answer_json(ex, w.err, &document);
}

/* Describes the leader by what NODE_STATE says. */
static node_element leader_of(const exchange *ex) {
        const node_view *view = &ex->gw->node;
        return (node_element) {
                .id = view->leader_id, .addr = view->leader_raft_addr, .version = "10", .error = "",
                .api_addr = view->role == ROLE_LEADER ? ex->gw->config->api_addr : view->leader_api_addr,
                .voter = true, .reachable = true, .leader = true, .took_ns = since_start_ns(ex),
        };
}

/* Answers when another node leads. Consensus knows whether that one can be reached. */
static void answer_other(exchange *ex) {
        const node_view *view = &ex->gw->node;
        json_t *nodes = json_object_get(documents_of(ex, DOCUMENT_OF_CONSENSUS), "nodes"), *node;
        size_t i;
        if (!leader_is_known(ex->gw)) { /* the leader has gone meanwhile */
                api_refuse_no_leader(ex, 503);
                return;
        }
        node_element e = leader_of(ex);
        json_array_foreach(nodes, i, node) {
                if (strcmp(text_of(node, "id"), view->leader_id) == 0)
                        e = element_of(ex, node);
        }
        answer_leader(ex, &e);
}

static void complete_leader(exchange *ex) {
        const node_view *view = &ex->gw->node;
        if (!leader_is_known(ex->gw)) {
                api_refuse_no_leader(ex, 503);
        } else if (view->role == ROLE_LEADER) {
                const node_element self = leader_of(ex);
                answer_leader(ex, &self);
        } else {
                documents_ask(ex, DOCUMENT_OF_CONSENSUS | DOCUMENT_PROBE, answer_other);
        }
}

const endpoint_functions leader_endpoint = { .complete = complete_leader };

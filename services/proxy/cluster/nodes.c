#include "cluster/nodes.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/hex.h"
#include "cluster/local_read.h"
#include "cluster/site.h"
#include "core/header_lines.h"
#include "core/query.h"
#include "core/released_texts.h"
#include "error_code.h"
#include "server/fields.h"
#include "share/quota.h"

enum {
        HURRIED_INTERVAL_US  = 50 * 1000,       /* after a node has failed, until the cluster has settled */
        HURRY_US             = 3 * 1000 * 1000,
        REJECTED_INTERVAL_US = 2 * 1000 * 1000, /* a wrong password must not trigger the node's rate limit */
        OVERDUE_FACTOR       = 3,               /* times the probe timeout, a silent probe is replaced */
        RESOLVE_INTERVAL_US  = 1000 * 1000,
        STUCK_US             = 5 * 1000 * 1000, /* longer than an election */
        WAITING_US           = 1000 * 1000,     /* how long nodes_hurry() lasts */
        IDLE_CONNECTION_US   = 30 * 1000 * 1000,
};

/* --- results ------------------------------------------------------------------ */

static void log_change(const node *n, node_state before, node_state state) {
        if (state == NODE_HEALTHY)
                rq_log_info("Node %s is healthy", n->url.text);
        else if (state == NODE_REJECTED && !n->is_retired)
                rq_log_warning("Node %s is not used: %s", n->url.text, n->problem);
        else if (state == NODE_STANDBY)
                rq_log_debug("Node %s is on standby", n->url.text);
        else if (state != NODE_UNVERIFIED || before != NODE_UNVERIFIED)
                rq_log_notice("Node %s is %s: %s", n->url.text, node_state_name(state), n->problem);
}

static void probe_soon(node *n, uint64_t interval_us) {
        const uint64_t now_us = rq_clock_mono_us(), due_us = n->probe_started_us + interval_us;
        if (n->step == PROBE_IDLE && !n->is_retired)
                rq_timer_set(&n->timer, due_us > now_us ? due_us - now_us : 0);
}

static void probe_others(node *n) {
        for (unsigned slot = 0; slot < n->all->roster.slot_count; slot++)
                if (n->all->at[slot] != NULL && n->all->at[slot] != n)
                        probe_soon(n->all->at[slot], 0);
}

static void report(node *n, node_state state, bool leads, const char *format, ...)
        __attribute__((format(printf, 4, 5)));

static void report(node *n, node_state state, bool leads, const char *format, ...) {
        nodes *all = n->all;
        const node_state before = node_health(n)->state;
        const uint64_t now_us = rq_clock_mono_us();
        va_list args;
        va_start(args, format);
        (void) vsnprintf(n->problem, sizeof n->problem, format, args);
        va_end(args);
        roster_report(&all->roster, n->slot, state, leads, n->probe_started_us, now_us);
        all->roster.nodes[n->slot].serves_reads = state == NODE_HEALTHY ||
                                                  (state == NODE_UNREADY && n->lacks_only_leader);
        if (state != before) {
                all->changes++;
                log_change(n, before, state);
                if (all->revised_us != 0) /* the node that was asked last may have been cut off before a revocation */
                        all->revised_us = now_us;
        }
        if (state != before && before == NODE_HEALTHY && state != NODE_STANDBY) {
                all->unhealthy_us = now_us;
                all->hurry_until_us = now_us + HURRY_US;
                probe_others(n);
        }
        if (!node_state_is_usable(state))
                upstream_pool_close_idle(&n->pool, UINT64_MAX);
        if (all->on_probed != NULL)
                all->on_probed(all->arg);
}

static bool are_all_probed(const nodes *all) {
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++)
                if (all->at[slot] != NULL && all->at[slot]->is_listed && !all->at[slot]->was_probed)
                        return false;
        return true;
}

/* Chooses the cluster once every listed node has had its chance, so that a wrong entry in -nodes cannot win by
 * responding first. */
static void elect(node *last) {
        nodes *all = last->all;
        lineage_vote votes[ROSTER_SLOTS];
        char id[2 * RQ_UUID_BYTES + 1];
        size_t count = 0;
        if (all->lineage.is_known || !are_all_probed(all))
                return;
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++)
                if (all->at[slot] != NULL && all->at[slot]->has_vote)
                        votes[count++] = all->at[slot]->vote;
        if (!lineage_elect(&all->lineage, votes, count))
                return;
        rq_hex_write(all->lineage.own.cluster.bytes, RQ_UUID_BYTES, id);
        rq_log_info("Using cluster %s, epoch %016" PRIx64, id, all->lineage.own.epoch);
        probe_others(last);
}

static bool another_is_healthy(const node *n) {
        const roster *r = &n->all->roster;
        for (unsigned slot = 0; slot < r->slot_count; slot++)
                if ((int) slot != n->slot && r->nodes[slot].state == NODE_HEALTHY &&
                    r->nodes[slot].probed_us + 2 * PROBE_INTERVAL_US > n->probe_started_us)
                        return true;
        return false;
}

/* Checks the node's vote. False: the node is not the cluster's, which has been reported. */
static bool verify(node *n) {
        lineage *l = &n->all->lineage;
        char id[2 * RQ_UUID_BYTES + 1];
        rq_hex_write(n->vote.identity.cluster.bytes, RQ_UUID_BYTES, id);
        elect(n);
        if (!l->is_known) {
                const bool is_tie = rq_uuid_is_zero(&l->own.cluster) ||
                                    rq_uuid_equal(&l->own.cluster, &n->vote.identity.cluster);
                if (are_all_probed(n->all))
                        report(n, NODE_REJECTED, false, "it belongs to cluster %s, epoch %016" PRIx64 ", and %s; "
                               "correct -nodes", id, n->vote.identity.epoch,
                               is_tie ? "as many listed nodes belong to another one" : "-cluster-id names another one");
                return false;
        }
        const lineage_verdict verdict = lineage_judge(l, &n->vote, another_is_healthy(n));
        if (verdict == LINEAGE_OTHER_CLUSTER)
                report(n, NODE_REJECTED, false, "it belongs to another cluster, %s; correct -nodes, or restart "
                                                "rq-proxy if the cluster was replaced", id);
        else if (verdict == LINEAGE_OTHER_EPOCH)
                report(n, NODE_REJECTED, false, "it is in another epoch, %016" PRIx64 ": a forced recovery left it "
                                                "out, or it is a restored copy. To use that epoch, restart rq-proxy",
                       n->vote.identity.epoch);
        else if (verdict == LINEAGE_NEW_EPOCH)
                rq_log_warning("The cluster is in a new epoch, %016" PRIx64 ", after a forced recovery or a restore. "
                               "Writes that were acknowledged before may be missing", l->own.epoch);
        return verdict == LINEAGE_OWN || verdict == LINEAGE_NEW_EPOCH;
}

/* The last line of a response, which says what has failed. */
static rq_bytes reason_of(const fetch *f) {
        rq_bytes rest = rq_buf_bytes(&f->body), reason = rq_bytes_text("");
        while (rest.size > 0) {
                const rq_bytes line = field_take(&rest, '\n');
                reason = line.size > 0 ? line : reason;
        }
        (void) query_take_prefix(&reason, "[+]");
        return reason;
}

static void start_request(node *n, enum probe_step step);

/* The node serves requests. A check of its local reads does not show whether it has a leader, but its headers do. */
static void report_serving(node *n) {
        n->lacks_only_leader = n->is_probed_locally && n->leader_key == 0;
        if (n->lacks_only_leader)
                report(n, NODE_UNREADY, false, "it has no leader, and serves only local reads");
        else
                report(n, NODE_HEALTHY, n->leads, "%s", "");
}

/* Reports the result of a verified node's readiness check, or starts the probe's next step. The check is a read, which
 * waits behind heavy queries. The node then calls itself busy, but a hanging service looks the same. */
static void report_readiness(node *n, bool leads) {
        const rq_bytes reason = reason_of(&n->probe);
        const rq_bytes health = n->has_all_codes ? header_value(rq_buf_bytes(&n->probe.lines), "x-rq-health")
                                                 : released_health(reason);
        n->leads = leads;
        if (n->all->on_verified != NULL)
                n->all->on_verified(n->all->verified_arg, rq_buf_bytes(&n->probe.lines));
        n->lacks_only_leader = !n->is_replica &&
                               error_code_parse(header_value(rq_buf_bytes(&n->probe.lines), "x-rq-error")) ==
                                       ERROR_NO_LEADER;
        if (n->probe.status == 200) {
                report_serving(n);
        } else if (rq_bytes_equal(health, rq_bytes_text("busy"))) {
                if (!n->is_overdue)
                        rq_timer_set(&n->timer, site_probe_timeout_us(n));
                start_request(n, PROBE_SERVICES);
        } else {
                report(n, rq_bytes_equal(health, rq_bytes_text("draining")) ? NODE_DRAINING : NODE_UNREADY, false,
                       "%.*s", (int) reason.size, reason.data);
        }
}

/* A node whose consensus and store both tell their status is only busy. Its queries must not run on other nodes too. */
static void report_services(node *n) {
        json_t *store = json_loadb((const char *) n->probe.body.data, n->probe.body.size, 0, NULL);
        if (json_object_get(json_object_get(store, "raft"), "term") != NULL && json_object_get(store, "queues") != NULL)
                report_serving(n);
        else
                report(n, NODE_UNREADY, false, "its health check could not read the database in time");
        json_decref(store);
}

/* --- probes ------------------------------------------------------------------- */

static void end_probe(node *n) {
        const node_state state = node_health(n)->state;
        const bool is_hurried = rq_clock_mono_us() < n->all->hurry_until_us && state != NODE_DOWN;
        if (n->probe.upstream != NULL) /* its next step has started */
                return;
        n->step = PROBE_IDLE;
        const uint64_t usual_us = state == NODE_REJECTED && n->probe.status == 401 ? REJECTED_INTERVAL_US
                                  : is_hurried                                     ? HURRIED_INTERVAL_US
                                                                                   : PROBE_INTERVAL_US;
        probe_soon(n, site_probe_interval_us(n, usual_us));
}

static void use_address(node *n, size_t index) {
        n->address_index = index;
        n->useful_us = rq_clock_mono_us();
        upstream_pool_set_address(&n->pool, &n->addresses.addresses[index]);
}

/* The node has not responded. Its next probe goes to its next address; returns whether that one is still untried. */
static bool give_up_address(node *n) {
        if (n->addresses.count > 1)
                use_address(n, (n->address_index + 1) % n->addresses.count);
        return n->address_index != 0;
}

static void forget_identity(node *n) {
        n->has_vote = n->is_anonymous = false;
        elect(n);
}

static void start_request(node *n, enum probe_step step) {
        char target[64];
        (void) snprintf(target, sizeof target, "/status?key=store%s", step == PROBE_IDENTITY ? ".raft" : "");
        if (step == PROBE_READINESS) {
                /* The usual check of a near node would cross its uplink. */
                n->is_probed_locally = node_health(n)->is_near && n->tells_role && !n->leads;
                /* The node gives up first, so that a gateway that waits for a leader does not count as silent. */
                (void) snprintf(target, sizeof target, "/readyz?timeout=%" PRIu64 "ms%s",
                                site_probe_timeout_us(n) * 3 / 5000, n->is_probed_locally ? "&local" : "");
        }
        n->step = step;
        n->probe.status = 0;
        const rq_err r = fetch_start(&n->probe, n->all->config, &n->pool, &n->url, target);
        if (r >= 0)
                return;
        /* The proxy's own shortage says nothing about the node, but a family of addresses may be unavailable. */
        rq_log_warning("Cannot probe %s: %s", n->url.text, rq_err_text(r));
        if (node_health(n)->state == NODE_UNVERIFIED || node_health(n)->state == NODE_DOWN)
                n->was_probed |= !give_up_address(n);
        end_probe(n);
}

static void on_no_response(node *n, const upstream_failure *failure) {
        if (failure->was_reused) {
                upstream_pool_close_idle(&n->pool, UINT64_MAX);
                n->has_vote = n->is_anonymous = false;
                start_request(n, PROBE_READINESS);
                return;
        }
        const bool has_untried = give_up_address(n);
        n->was_probed |= !has_untried;
        forget_identity(n);
        report(n, failure->is_tls ? NODE_REJECTED : NODE_DOWN, false, "%s%s", failure->problem,
               strstr(failure->problem, "is not trusted") != NULL ? ". Pass the nodes' CA with -ca-cert FILE" : "");
        end_probe(n);
        if (has_untried)
                probe_soon(n, 0);
}

static bool read_identity_headers(node *n, rq_bytes lines) {
        identity *id = &n->vote.identity;
        uint64_t clock_us = 0, users_stamp = 0, drops_stamp = 0;
        if (!lineage_read_id(header_value(lines, "x-rq-cluster"), &id->cluster) ||
            !lineage_read_epoch(header_value(lines, "x-rq-epoch"), &id->epoch))
                return false;
        (void) query_decode(header_value(lines, "x-rq-node"), n->name, sizeof n->name);
        (void) query_number(header_value(lines, "x-rq-users"), &users_stamp);
        (void) query_number(header_value(lines, "x-rq-drops"), &drops_stamp);
        if (users_stamp != n->users_stamp || drops_stamp != n->drops_stamp)
                n->all->revised_us = rq_clock_mono_us();
        n->users_stamp = users_stamp;
        n->drops_stamp = drops_stamp;
        const bool has_clock = query_number(header_value(lines, "x-rq-clock"), &clock_us);
        const uint64_t now_us = rq_clock_mono_us();
        n->clock_offset_us = clock_us > now_us ? clock_us - now_us : 0;
        for (rq_bytes rest = header_value(lines, "x-rq-features"); has_clock && rest.size > 0;)
                n->has_deadlines |= rq_bytes_equal(field_trim(field_take(&rest, ',')), rq_bytes_text("deadlines"));
        return true;
}

/* A near node is the first to tell of a new leader, while the distant ones are seldom probed. */
static void read_site_headers(node *n, rq_bytes lines) {
        const rq_bytes role = header_value(lines, "x-rq-role"), leader = header_value(lines, "x-rq-leader");
        const uint64_t leader_key = leader.size > 0 ? quota_owner_of(leader) : 0;
        n->tells_role = role.size > 0;
        if (n->tells_role || n->is_listed)
                n->is_replica = rq_bytes_equal(role, rq_bytes_text("replica"));
        n->reads_locally = local_read_allows(header_value(lines, "x-rq-read-level"));
        if (RQ_TAKE(n->leader_key, leader_key) != leader_key && node_health(n)->is_near)
                probe_others(n);
        n->vote.is_ready &= !n->is_probed_locally || leader_key != 0;
        site_update(n->all);
}

static rq_bytes text_of(json_t *object, const char *key) {
        const char *text = json_string_value(json_object_get(object, key));
        return rq_bytes_text(text != NULL ? text : "");
}

/* Versions before 0.4 tell their identity only in their status. */
static bool read_identity_document(node *n) {
        json_t *raft = json_loadb((const char *) n->probe.body.data, n->probe.body.size, 0, NULL);
        rq_uuid epoch;
        const bool found = lineage_read_id(text_of(raft, "database_id"), &n->vote.identity.cluster) &&
                           lineage_read_id(text_of(raft, "cluster_id"), &epoch);
        if (found) {
                n->vote.identity.epoch = rq_get_u64(epoch.bytes);
                (void) snprintf(n->name, sizeof n->name, "%s", (const char *) text_of(raft, "node_id").data);
        }
        json_decref(raft);
        return found;
}

static void judge_older_node(node *n) {
        if (n->has_vote) {
                if (verify(n))
                        report_readiness(n, strcmp(n->name, n->all->leader_name) == 0);
        } else if (!n->is_anonymous) {
                report(n, NODE_UNVERIFIED, false, "it is not ready, and names no cluster");
        } else if (n->is_listed && rq_uuid_is_zero(&n->all->config->cluster_id)) {
                report_readiness(n, false);
        } else {
                report(n, NODE_REJECTED, false, "its cluster cannot be verified: before version 0.4, that takes a "
                                                "-user with the permission status");
        }
}

static void judge_refusal(node *n) {
        const rq_bytes reason = reason_of(&n->probe);
        forget_identity(n);
        if (n->probe.status == 401 || n->probe.status == 429)
                report(n, NODE_REJECTED, false, "it refuses the health check: %s",
                       n->all->config->authorization.size == 0
                               ? "pass -user and -password-file for a user with the permissions ready and status"
                               : "check the password of -user, and that the user has the permission ready");
        else
                report(n, NODE_REJECTED, false, "/readyz returns %u: %.*s", n->probe.status,
                       reason.size > 120 ? 120 : (int) reason.size, reason.data);
}

static void on_readiness(node *n) {
        const rq_bytes lines = rq_buf_bytes(&n->probe.lines), reason = reason_of(&n->probe);
        const unsigned status = n->probe.status;
        n->vote.is_ready = status == 200;
        n->has_deadlines = false;
        n->has_all_codes = header_value(lines, "x-rq-health").size > 0;
        if (header_value(lines, "x-rqlite-version").size == 0 && status == 200) {
                forget_identity(n);
                report(n, NODE_REJECTED, false, "it is not an rq node");
        } else if (status != 200 && status != 503) {
                judge_refusal(n);
        } else if (read_identity_headers(n, lines)) {
                n->has_vote = true;
                read_site_headers(n, lines);
                if (verify(n)) {
                        if (n->has_deadlines && n->vote.is_ready)
                                n->all->ready_clock_offset_us = n->clock_offset_us;
                        report_readiness(n, rq_bytes_equal(header_value(lines, "x-rq-node"),
                                                           header_value(lines, "x-rq-leader")));
                }
        } else if (status == 200 && !n->has_vote && !n->is_anonymous) {
                start_request(n, PROBE_IDENTITY);
                return;
        } else if (n->has_vote || n->is_anonymous) {
                judge_older_node(n);
        } else {
                forget_identity(n);
                report(n, NODE_UNVERIFIED, false, "%.*s", (int) reason.size, reason.data);
        }
        end_probe(n);
}

static void on_probe_done(void *arg, const upstream_failure *failure) {
        node *n = arg;
        if (failure != NULL) {
                on_no_response(n, failure);
                return;
        }
        n->was_probed = true;
        if (n->step == PROBE_READINESS) {
                on_readiness(n);
                return;
        }
        if (n->step == PROBE_SERVICES) {
                report_services(n);
        } else {
                n->has_vote = n->probe.status == 200 && read_identity_document(n);
                n->is_anonymous = n->probe.status == 401;
                elect(n);
                judge_older_node(n);
        }
        end_probe(n);
}

/* --- names -------------------------------------------------------------------- */

static bool is_reachable(const node *n) { return node_state_is_usable(node_health(n)->state); }

/* The address responds, but no node has been healthy for a while. Its name may lead to one that is. */
static bool is_stuck(const node *n) { return is_reachable(n) && rq_clock_mono_us() - n->useful_us > STUCK_US; }

static bool is_same_address(const socket_address *a, const socket_address *b) {
        /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): zeroed before they are filled */
        return memcmp(a, b, sizeof *a) == 0;
}

static void restart_at(node *n, const resolved *result, size_t index) {
        n->addresses = *result;
        use_address(n, index);
        fetch_cancel(&n->probe);
        n->step = PROBE_IDLE;
        probe_soon(n, 0);
}

/* Requests may only go to an address that a probe has verified. */
static void leave_address(node *n, const resolved *result) {
        size_t next = 0;
        for (size_t i = 0; i < result->count; i++)
                if (is_same_address(&result->addresses[i], &n->pool.address))
                        next = (i + 1) % result->count;
        if (is_same_address(&result->addresses[next], &n->pool.address))
                return;
        forget_identity(n);
        report(n, NODE_UNVERIFIED, false, "no node is healthy, so another address of its name is being tried");
        restart_at(n, result, next);
}

static void on_resolved(void *arg, const resolved *result) {
        node *n = arg;
        n->resolver = NULL;
        n->resolved_us = rq_clock_mono_us();
        if (result->count == 0 && n->addresses.count == 0) {
                n->was_probed = true;
                forget_identity(n);
                report(n, NODE_DOWN, false, "cannot resolve %s: %s", n->url.host, result->problem);
                end_probe(n);
        } else if (result->count > 0 && is_stuck(n)) {
                leave_address(n, result);
        } else if (result->count > 0 && !is_reachable(n) &&
                   (result->count != n->addresses.count ||
                    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): zeroed before they are filled */
                    memcmp(result->addresses, n->addresses.addresses, sizeof result->addresses) != 0)) {
                restart_at(n, result, 0);
        }
}

static void start_probe(node *n) {
        const uint64_t now_us = rq_clock_mono_us(),
                       idle_us = IDLE_CONNECTION_US + n->all->config->idle_probe_interval_us;
        n->probe_started_us = now_us;
        n->is_overdue = false;
        rq_timer_set(&n->timer, site_probe_timeout_us(n));
        if (now_us > idle_us)
                upstream_pool_close_idle(&n->pool, now_us - idle_us);
        if (roster_healthy_count(&n->all->roster) > 0)
                n->useful_us = now_us;
        if (!n->is_literal && (!is_reachable(n) || is_stuck(n)) && n->resolver == NULL &&
            (n->resolved_us == 0 || now_us - n->resolved_us >= RESOLVE_INTERVAL_US))
                (void) resolver_start(n->all->loop, &n->url, on_resolved, n, &n->resolver); /* else with the next */
        if (n->addresses.count > 0)
                start_request(n, PROBE_READINESS);
        else if (n->resolver != NULL)
                n->step = PROBE_READINESS;
        else
                end_probe(n);
}

static void rest(node *n) {
        if (node_health(n)->state != NODE_STANDBY) {
                n->has_vote = false;
                report(n, NODE_STANDBY, false, "%s", "");
        }
        rq_timer_set(&n->timer, PROBE_INTERVAL_US);
}

static void destroy(node *n) {
        n->all->at[n->slot] = NULL;
        roster_remove(&n->all->roster, n->slot);
        fetch_done(&n->probe);
        (void) resolver_cancel(n->resolver);
        upstream_pool_done(&n->pool);
        rq_timer_done(&n->timer);
        free(n);
}

static void on_timer(void *arg) {
        node *n = arg;
        const uint64_t timeout_us = site_probe_timeout_us(n);
        if (n->is_retired && n->pool.busy_count == 0 && n->pool.tickets.count == 0) {
                destroy(n);
        } else if (n->is_retired) {
                rq_timer_set(&n->timer, PROBE_INTERVAL_US);
        } else if (n->step == PROBE_IDLE && site_lets_rest(n)) {
                rest(n);
        } else if (n->step != PROBE_IDLE && !n->is_overdue) {
                n->is_overdue = n->was_probed = true;
                n->all->roster.nodes[n->slot].is_in_grace = is_reachable(n);
                elect(n);
                report(n, NODE_SILENT, false, "no %s within %" PRIu64 " ms",
                       n->addresses.count > 0 ? "response to a health check" : "address from DNS", timeout_us / 1000);
                rq_timer_set(&n->timer, node_health(n)->is_in_grace ? timeout_us : (OVERDUE_FACTOR - 1) * timeout_us);
        } else if (n->step != PROBE_IDLE && node_health(n)->is_in_grace) {
                n->all->roster.nodes[n->slot].is_in_grace = false;
                rq_timer_set(&n->timer, (OVERDUE_FACTOR - 2) * timeout_us);
        } else if (n->step != PROBE_IDLE) {
                fetch_cancel(&n->probe);
                forget_identity(n);
                (void) give_up_address(n);
                end_probe(n);
        } else {
                start_probe(n);
        }
}

/* --- life --------------------------------------------------------------------- */

void node_suspect(node *n) { probe_soon(n, HURRIED_INTERVAL_US / 2); }

void nodes_hurry(nodes *all) {
        const uint64_t now_us = rq_clock_mono_us();
        if (RQ_TAKE(all->waiting_until_us, now_us + WAITING_US) > now_us)
                return;
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++)
                if (all->at[slot] != NULL && site_saves_probes(all->at[slot]))
                        probe_soon(all->at[slot], site_probe_interval_us(all->at[slot], PROBE_INTERVAL_US));
}

static void on_closed(void *arg) { node_suspect(arg); }

static rq_err add(nodes *all, const node_url *url, const char *name, bool is_listed, bool is_replica) {
        node *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        n->slot = roster_add(&all->roster);
        if (n->slot < 0) {
                free(n);
                return RQ_EFULL;
        }
        all->at[n->slot] = n;
        n->all = all;
        n->url = *url;
        n->is_listed = is_listed;
        n->is_replica = is_replica;
        site_update(all);
        (void) snprintf(n->name, sizeof n->name, "%s", name);
        n->probe = (fetch) { .on_done = on_probe_done, .arg = n };
        n->pool = (upstream_pool) { .loop = all->loop, .tls = url->is_tls ? &all->tls : NULL, .host = n->url.host,
                                    .scratch = all->scratch, .on_closed = on_closed, .arg = n };
        rq_err r = upstream_pool_init(&n->pool, all->connections_max);
        n->is_literal = resolve_literal(url, &n->addresses);
        if (n->is_literal)
                use_address(n, 0);
        if (r >= 0)
                r = rq_timer_init(&n->timer, all->loop, on_timer, n);
        if (r < 0)
                destroy(n);
        else
                rq_timer_set(&n->timer, 0);
        return r;
}

rq_err nodes_add(nodes *all, const node_url *url, const char *name, bool is_replica) {
        return add(all, url, name, false, is_replica);
}

void node_retire(node *n) {
        n->is_retired = true;
        fetch_cancel(&n->probe);
        n->resolver = resolver_cancel(n->resolver);
        report(n, NODE_REJECTED, false, "no member has this address any more");
        rq_timer_set(&n->timer, PROBE_INTERVAL_US);
}

rq_err nodes_new(rq_loop *loop, const proxy_config *config, rq_tls *tls, size_t connections_max, nodes **ret_nodes) {
        nodes *all = calloc(1, sizeof *all);
        if (all == NULL)
                return RQ_ENOMEM;
        all->loop = loop;
        all->config = config;
        all->connections_max = connections_max;
        all->lineage.own.cluster = config->cluster_id;
        rq_err r = tls != NULL ? transport_tls_init(&all->tls, loop, tls) : RQ_OK;
        for (size_t i = 0; i < config->node_count && r >= 0; i++)
                r = add(all, &config->nodes[i], "", true, false);
        if (r < 0) {
                (void) nodes_free(all);
                return r;
        }
        *ret_nodes = all;
        return RQ_OK;
}

nodes *nodes_free(nodes *all) {
        if (all == NULL)
                return NULL;
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++)
                if (all->at[slot] != NULL)
                        destroy(all->at[slot]);
        transport_tls_done(&all->tls);
        free(all);
        return NULL;
}

bool nodes_are_rejected(const nodes *all) {
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++) {
                const node *n = all->at[slot];
                /* After a forced recovery, nodes of the new epoch are rejected only until they are ready. */
                if (n != NULL && (node_health(n)->state != NODE_REJECTED || (n->has_vote && !n->vote.is_ready)))
                        return false;
        }
        return true;
}

const node *nodes_worst(const nodes *all) {
        static const int ranks[] = { [NODE_REJECTED] = 2, [NODE_UNREADY] = 3, [NODE_DRAINING] = 1 };
        const node *worst = NULL;
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++) {
                const node *n = all->at[slot];
                if (n != NULL && n->problem[0] != '\0' &&
                    (worst == NULL || ranks[node_health(n)->state] > ranks[node_health(worst)->state]))
                        worst = n;
        }
        return worst;
}

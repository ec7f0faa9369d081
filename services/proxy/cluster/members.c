#include "cluster/members.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "cluster/site.h"

enum {
        TICK_US             = 100 * 1000,
        INTERVAL_US         = 5 * 1000 * 1000,
        CHANGED_INTERVAL_US = 1000 * 1000,      /* after a node's state has changed */
        DENIED_INTERVAL_US  = 60 * 1000 * 1000, /* each refusal is in the node's log */
        METERED_FACTOR      = 10,               /* times -idle-probe-interval, a distant node is asked */
        VOTER_SLOTS         = 16,               /* read replicas leave these free */
};

struct members {
        nodes *all;
        rq_timer timer;
        fetch request;
        node_url source;
        uint64_t asked_us, changes;
        json_t *problems;
};

static const char *text_of(json_t *object, const char *key) {
        const char *text = json_string_value(json_object_get(object, key));
        return text != NULL ? text : "";
}

/* Takes the new list, and logs the problems that the old one lacks. */
static void set_problems(members *m, json_t *take_problems) {
        size_t i, k;
        json_t *problem, *old;
        json_array_foreach(take_problems, i, problem) {
                bool is_new = true;
                json_array_foreach(m->problems, k, old)
                        is_new &= !json_equal(problem, old);
                if (is_new)
                        rq_log_warning("%s", json_string_value(problem));
        }
        json_decref(m->problems);
        m->problems = take_problems;
}

/* Whether a node has this address, or a listed one reaches this member by another. url may be NULL. */
static bool is_covered(const nodes *all, const char *name, const node_url *url) {
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++) {
                const node *n = all->at[slot];
                if (n == NULL || n->is_retired)
                        continue;
                if (url != NULL && strcmp(n->url.text, url->text) == 0)
                        return true;
                if (n->is_listed && strcmp(n->name, name) == 0 && (url == NULL || n->has_vote))
                        return true;
        }
        return false;
}

static bool is_voter(json_t *member) { return !json_is_false(json_object_get(member, "voter")); }

static void note_role(nodes *all, json_t *member) {
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++) {
                node *n = all->at[slot];
                if (n != NULL && !n->is_listed && strcmp(n->name, text_of(member, "id")) == 0)
                        n->is_replica = !is_voter(member);
        }
}

static void add_member(members *m, json_t *member, json_t *problems) {
        const char *name = text_of(member, "id"), *address = text_of(member, "api_addr");
        node_url url;
        if (json_is_true(json_object_get(member, "leader")))
                (void) snprintf(m->all->leader_name, sizeof m->all->leader_name, "%s", name);
        note_role(m->all, member);
        if (!is_voter(member) && __builtin_popcountll(roster_all(&m->all->roster)) >= ROSTER_SLOTS - VOTER_SLOTS)
                return;
        if (address[0] == '\0') /* a witness, or unreachable for now */
                return;
        const char *why = node_url_parse(rq_bytes_text(address), false, &url);
        if (why == NULL)
                why = node_url_check_advertised(&url, &m->source);
        if (is_covered(m->all, name, why == NULL ? &url : NULL))
                return;
        if (why == NULL && nodes_add(m->all, &url, name, !is_voter(member)) < 0)
                why = "the proxy uses at most 64 addresses";
        if (why == NULL)
                rq_log_info("Discovered member %s at %s", name, url.text);
        else
                (void) json_array_append_new(problems, json_sprintf("Member %s at %s is not used: %s", name, address,
                                                                    why));
}

/* The list has no address for a member that is unreachable, which therefore keeps the one that it had. */
static bool is_member(const node *n, json_t *list) {
        size_t i;
        json_t *member;
        node_url url;
        json_array_foreach(list, i, member) {
                const char *address = text_of(member, "api_addr");
                if (address[0] == '\0' ? strcmp(text_of(member, "id"), n->name) == 0
                                       : node_url_parse(rq_bytes_text(address), false, &url) == NULL &&
                                                 strcmp(url.text, n->url.text) == 0)
                        return true;
        }
        return false;
}

static void apply(members *m, json_t *list) {
        json_t *problems = json_array(), *member;
        size_t i;
        for (unsigned slot = 0; slot < m->all->roster.slot_count; slot++) {
                node *n = m->all->at[slot];
                if (n != NULL && !n->is_listed && !n->is_retired && !is_member(n, list))
                        node_retire(n);
        }
        json_array_foreach(list, i, member)
                add_member(m, member, problems);
        set_problems(m, problems);
}

static void on_response(void *arg, const upstream_failure *failure) {
        members *m = arg;
        if (failure == NULL && m->request.status == 401)
                set_problems(m, json_pack("[s+]", "Only the nodes in -nodes are used: ",
                                          m->all->config->authorization.size == 0
                                                  ? "discovering the others takes a -user with the permission status"
                                                  : "the nodes reject -user. Check its password, and that it has the "
                                                    "permission status"));
        if (failure != NULL || m->request.status != 200)
                return;
        json_t *document = json_loadb((const char *) m->request.body.data, m->request.body.size, 0, NULL);
        json_t *list = json_object_get(document, "nodes");
        if (json_array_size(list) > 0)
                apply(m, list);
        json_decref(document);
}

/* A node that is cut off may have an outdated list. A draining one knows its leader. NULL: none can be asked. */
static node *choose_source(nodes *all) {
        const int near = roster_choose_near(&all->roster, 0);
        if (near >= 0 && all->roster.nodes[near].state == NODE_HEALTHY)
                return all->at[near];
        if (roster_healthy_count(&all->roster) > 0)
                return all->at[roster_choose(&all->roster, NODE_ANY, false, 0)];
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++)
                if (all->roster.nodes[slot].state == NODE_DRAINING)
                        return all->at[slot];
        return NULL;
}

static void on_timer(void *arg) {
        members *m = arg;
        nodes *all = m->all;
        const uint64_t now_us = rq_clock_mono_us();
        const uint64_t interval_us = m->request.status == 401 ? DENIED_INTERVAL_US
                                     : m->changes != all->changes ? CHANGED_INTERVAL_US : INTERVAL_US;
        rq_timer_set(&m->timer, TICK_US);
        if (m->request.upstream != NULL && now_us - m->asked_us < INTERVAL_US)
                return;
        fetch_cancel(&m->request);
        node *n = m->asked_us == 0 || now_us - m->asked_us >= interval_us ? choose_source(all) : NULL;
        if (n == NULL || (m->asked_us != 0 && m->changes == all->changes && site_saves_probes(n) &&
                          now_us - m->asked_us < METERED_FACTOR * all->config->idle_probe_interval_us))
                return;
        char target[48];
        /* A site has no use for other sites' replicas. Without noprobe, the node would ping every member. */
        (void) snprintf(target, sizeof target, "/nodes?ver=2%s%s", all->is_at_site ? "" : "&nonvoters",
                        n->tells_role ? "&noprobe" : "");
        m->asked_us = now_us;
        m->changes = all->changes;
        m->source = n->url;
        (void) fetch_start(&m->request, all->config, &n->pool, &n->url, target); /* else next time */
}

rq_err members_new(nodes *all, members **ret_members) {
        members *m = calloc(1, sizeof *m);
        if (m == NULL)
                return RQ_ENOMEM;
        *m = (members) { .all = all, .request = { .on_done = on_response, .arg = m }, .problems = json_array() };
        const rq_err r = rq_timer_init(&m->timer, all->loop, on_timer, m);
        if (r < 0) {
                (void) members_free(m);
                return r;
        }
        rq_timer_set(&m->timer, TICK_US);
        *ret_members = m;
        return RQ_OK;
}

members *members_free(members *m) {
        if (m == NULL)
                return NULL;
        fetch_done(&m->request);
        rq_timer_done(&m->timer);
        json_decref(m->problems);
        free(m);
        return NULL;
}

json_t *members_problems(const members *m) { return m->problems; }

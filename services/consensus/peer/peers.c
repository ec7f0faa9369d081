#include "peer/peers_state.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log_fields.h"

static void on_turn(void *arg) {
        peers *p = arg;
        peers_review(p);
        const peers_callbacks *callbacks = &p->o.callbacks;
        if (RQ_TAKE(p->hellos_changed, false) && callbacks->on_hello != NULL)
                callbacks->on_hello(callbacks->arg);
        callbacks->on_turn_end(callbacks->arg);
}

void peers_touch(peers *p, bool hellos) {
        p->hellos_changed |= hellos;
        rq_task_post(&p->turn);
}

bool peers_is_formed(const peers *p) { return !rq_uuid_is_zero(&p->o.self.cluster_id); }

peer_hello peers_hello_for(const peers *p, peer_class class) {
        peer_hello hello = p->o.self;
        hello.class = class;
        if (p->o.changes.configuration != NULL && peers_is_formed(p))
                hello.configuration = p->o.changes.configuration(p->o.changes.arg);
        if (hello.witness && peers_is_formed(p))
                p->o.changes.log_range(p->o.changes.arg, &hello.log_base, &hello.log_last);
        hello.virgin = peers_is_formed(p) && p->o.callbacks.is_virgin(p->o.callbacks.arg);
        hello.protocol_minor = PEER_PROTOCOL_MINOR;
        hello.feature_level = peer_build_level();
        return hello;
}

/* The slot of this member, or the free one that it would get. IDs are random, and odd. */
static size_t slot_of(const peers *p, raft_id id) {
        size_t slot = (size_t) (id >> 1) % PEERS_SLOTS;
        while (p->slots[slot] != NULL && p->slots[slot]->id != id)
                slot = (slot + 1) % PEERS_SLOTS;
        return slot;
}

static void index_members(peers *p) {
        memset(p->slots, 0, sizeof p->slots);
        for (size_t i = p->member_count; i > 0; i--)
                p->slots[slot_of(p, p->members[i - 1]->id)] = p->members[i - 1];
}

remote *peers_member(const peers *p, raft_id id) { return p->slots[slot_of(p, id)]; }

remote *peers_member_of_disk(const peers *p, const rq_uuid *disk_uuid) {
        for (size_t i = 0; i < p->member_count; i++)
                if (rq_uuid_equal(&p->members[i]->disk_uuid, disk_uuid))
                        return p->members[i];
        return NULL;
}

void peers_note_role(peers *p, remote *r, const peer_hello *hello) {
        if (!r->heard || r->dials_only != hello->dials_only)
                peers_review_later(p);
        r->heard = true;
        r->dials_only = hello->dials_only;
}

void peers_note_hello(peers *p, remote *r, const peer_hello *hello) {
        peers_note_role(p, r, hello);
        memcpy(r->api_addr, hello->api_addr, sizeof r->api_addr);
        memcpy(r->said, hello->raft_addr, sizeof r->said);
        r->protocol_minor = hello->protocol_minor;
        r->feature_level = hello->feature_level;
        r->start = hello->start;
        r->witness = hello->witness;
        r->priority = hello->priority;
        r->contact_interval_ms = hello->contact_interval_ms;
}

void peers_update_up(peers *p, remote *r) {
        const bool up = peers_link_to(r, PEER_CONTROL) != NULL &&
                        (r->in[PEER_CONTROL] != NULL || r->out[PEER_CONTROL].two_way);
        char peer[MEMBERSHIP_ADDRESS_MAX + 32];
        if (up == r->up)
                return;
        r->up = up;
        r->changed = ++p->changes;
        r->told_changes = 0;
        p->hellos_changed = true;
        r->since_us = rq_clock_mono_us();
        const char *fields[] = { up ? RQ_MSG_MEMBER_BACK : RQ_MSG_MEMBER_LOST,
                                 rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, r->address), NULL };
        if (up)
                rq_log_write(LOG_INFO, fields, "Connected with node \"%s\" at %s", r->node_id, r->address);
        else
                /* This is no warning, since the node may restart. If it stays away, that is an alarm (member_away). */
                rq_log_write(LOG_NOTICE, fields, "Lost node \"%s\" at %s%s%s", r->node_id, r->address,
                             r->problem[0] != '\0' ? ": " : "", r->problem);
}

void peers_sending_begins(peers *p, remote *r, peer_class class) {
        if (class == PEER_CONTROL) {
                p->stats.remade_count += r->met;
                r->met = true;
                peers_tell_voters(p, r);
        }
        r->problem = "";
        peers_update_up(p, r);
        if (class == PEER_BULK) {
                r->wants_room = false;
                p->o.callbacks.on_room(p->o.callbacks.arg, r->id);
        }
        peers_touch(p, true);
}

void peers_sending_ends(peers *p, remote *r) {
        peers_drop_relayed(r);
        peers_review_later(p);
        peers_update_up(p, r);
        p->o.callbacks.on_down(p->o.callbacks.arg, r->id, false);
}

void peers_count_frame(peers *p, rq_bytes body, rq_bytes payload) {
        p->stats.frames_in++;
        p->stats.bytes_in += PEER_HEADER_BYTES + body.size + payload.size;
        peers_touch(p, false);
}

void peers_count_link(peers *p, const peer_link *link) { p->stats.skipped_count += peer_link_skipped_count(link); }

/* --- life ------------------------------------------------------------------- */

rq_err peers_new(const peers_options *options, peers **ret_peers) {
        peers *p = calloc(1, sizeof *p);
        if (p == NULL)
                return RQ_ENOMEM;
        p->o = *options;
        p->security = (peer_security) { .tls = options->tls, .transition = options->tls_transition };
        rq_list_init(&p->guests);
        rq_list_init(&p->members_in);
        p->id = membership_raft_id(&p->o.self.disk_uuid);
        p->limit_garbage = p->limit_tls = p->limit_foreign = p->limit_broken = p->limit_copy = p->limit_crowd =
                (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        p->listen_addr = strdup(options->listen_addr);
        rq_err r = p->listen_addr == NULL ? RQ_ENOMEM : rq_task_init(&p->turn, p->o.loop, on_turn, p);
        p->o.self.dials_only &= peer_build_level() >= REPLICAS_LEVEL;
        if (r >= 0)
                r = rq_timer_init(&p->looks_timer, p->o.loop, peers_end_looks, p);
        if (r >= 0)
                r = rq_timer_init(&p->replicas_timer, p->o.loop, peers_bulk_resume, p);
        if (r >= 0)
                r = peer_resolver_new(p->o.loop, &p->resolver);
        if (r < 0) {
                (void) peers_free(p);
                return r;
        }
        *ret_peers = p;
        return RQ_OK;
}

static remote *remote_free(peers *p, remote *r) {
        for (size_t i = 0; i < PEER_CLASSES; i++)
                peers_out_end(&r->out[i]);
        peers_out_end(&r->look);
        peers_in_forget(p, r);
        peers_drop_relayed(r);
        free(r);
        return NULL;
}

peers *peers_free(peers *p) {
        if (p == NULL)
                return NULL;
        peers_in_end(p);
        for (size_t i = 0; i < p->seed_count; i++)
                (void) remote_free(p, p->seeds[i]);
        for (size_t i = 0; i < p->behind_count; i++)
                (void) remote_free(p, p->behind[i]);
        for (size_t i = 0; i < p->member_count; i++)
                (void) remote_free(p, p->members[i]);
        if (p->former != NULL)
                p->former = remote_free(p, p->former);
        p->resolver = peer_resolver_free(p->resolver);
        rq_task_done(&p->turn);
        if (p->looks_timer.event != NULL)
                rq_timer_done(&p->looks_timer);
        if (p->replicas_timer.event != NULL)
                rq_timer_done(&p->replicas_timer);
        peer_compressor_done(&p->compressor);
        rq_buf_done(&p->voters);
        rq_buf_done(&p->replicas);
        rq_buf_done(&p->record);
        free(p->listen_addr);
        free(p);
        return NULL;
}

rq_err peers_listen(peers *p) { return peers_in_listen(p); }

uint16_t peers_port(const peers *p) { return p->listener != NULL ? peer_listener_port(p->listener) : 0; }

static void close_everything(peers *p) {
        remote **all[] = { p->seeds, p->members, p->behind };
        const size_t counts[] = { p->seed_count, p->member_count, p->behind_count };
        for (size_t list = 0; list < 3; list++)
                for (size_t i = 0; i < counts[list]; i++)
                        for (size_t class = 0; class < PEER_CLASSES; class++)
                                peer_link_close(all[list][i]->out[class].link, RQ_ECANCELED);
        rq_list *in_lists[] = { &p->guests, &p->members_in };
        for (size_t list = 0; list < 2; list++)
                for (rq_list *node = in_lists[list]->next; node != in_lists[list]; node = node->next)
                        peer_link_close(RQ_LIST_ENTRY(node, inbound, node)->link, RQ_ECANCELED);
}

rq_err peers_set_cluster(peers *p, const rq_uuid *cluster_id, rq_bytes record) {
        rq_buf copy = {0};
        rq_err r = rq_buf_append_bytes(&copy, record);
        if (r < 0)
                return r;
        rq_buf_done(&p->record);
        p->record = copy;
        if (rq_uuid_equal(&p->o.self.cluster_id, cluster_id))
                return RQ_OK;
        p->o.self.cluster_id = *cluster_id;
        peers_forget_voters(p);
        peer_compressor_done(&p->compressor);
        close_everything(p);
        return RQ_OK;
}

/* --- who they are ----------------------------------------------------------- */

static remote *remote_new(peers *p, const char *address, const member *of) {
        remote *r = calloc(1, sizeof *r);
        if (r == NULL)
                return NULL;
        r->problem = "";
        rq_list_init(&r->relayed);
        r->refusal_told = true; /* a member that was never up can't be lost */
        if (of != NULL) {
                r->id = membership_raft_id(&of->disk_uuid);
                r->disk_uuid = of->disk_uuid;
                r->listed_as_replica = of->stays;
                memcpy(r->node_id, of->node_id, sizeof r->node_id);
        }
        memcpy(r->address, address, strlen(address) + 1);
        memcpy(r->listed, address, strlen(address) + 1);
        r->placed = peer_place_parse(address, &r->place);
        peers_call_if_wanted(p, r);
        return r;
}

rq_err peers_look_at(peers *p, const char *address) {
        if (p->former != NULL)
                p->former = remote_free(p, p->former);
        if (address == NULL)
                return RQ_OK;
        const peers_calls calls = p->calls;
        p->calls = PEERS_CALLS_ALL;
        p->former = remote_new(p, address, NULL);
        p->calls = calls;
        return p->former != NULL ? RQ_OK : RQ_ENOMEM;
}

bool peers_has_looked(const peers *p) { return p->former != NULL && p->former->answered; }

static remote *take_visited(remote **list, size_t count, const char *address) {
        for (size_t i = 0; i < count; i++)
                if (list[i] != NULL && strcmp(list[i]->address, address) == 0)
                        return RQ_TAKE(list[i], NULL);
        return NULL;
}

/* Sets the addresses that are visited. Addresses that stay keep their connections. */
static rq_err set_visited(peers *p, remote **list, size_t *list_count, const char *const *addresses, size_t count) {
        if (count > PEERS_SEEDS_MAX)
                return RQ_ETOOBIG;
        remote *before[PEERS_SEEDS_MAX];
        const size_t before_count = RQ_TAKE(*list_count, 0);
        rq_err err = RQ_OK;
        memcpy(before, list, before_count * sizeof before[0]);
        for (size_t i = 0; i < count && err >= 0; i++) {
                remote *r = take_visited(before, before_count, addresses[i]);
                if (r == NULL && strlen(addresses[i]) <= MEMBERSHIP_ADDRESS_MAX)
                        r = remote_new(p, addresses[i], NULL);
                if (r != NULL)
                        list[(*list_count)++] = r;
                else
                        err = RQ_ENOMEM;
                if (r != NULL)
                        r->behind = list == p->behind;
        }
        for (size_t i = 0; i < before_count; i++)
                if (before[i] != NULL)
                        (void) remote_free(p, before[i]);
        return err;
}

bool peers_next_seed(const peers *p, size_t *cursor, peers_seed *ret_seed) {
        if (*cursor >= p->seed_count)
                return false;
        const remote *r = p->seeds[(*cursor)++];
        const peer_link *link = r->out[PEER_CONTROL].link;
        *ret_seed = (peers_seed) {
                .address = r->address, .myself = r->myself, .tried = r->tried, .refused_us = r->refused_us,
                .problem = r->problem, .is_http = r->problem == r->problem_text && r->problem_text_is_http,
        };
        if (link != NULL && !peer_link_is_closing(link) && !r->myself)
                ret_seed->hello = peer_link_hello(link);
        return true;
}

rq_err peers_set_seeds(peers *p, const char *const *addresses, size_t count) {
        return set_visited(p, p->seeds, &p->seed_count, addresses, count);
}

rq_err peers_set_left_behind(peers *p, const char *const *addresses, size_t count) {
        return set_visited(p, p->behind, &p->behind_count, addresses, count);
}

rq_err peers_add_seed(peers *p, const char *address) {
        for (size_t i = 0; i < p->seed_count; i++)
                if (strcmp(p->seeds[i]->address, address) == 0)
                        return RQ_EEXIST;
        if (p->seed_count == PEERS_SEEDS_MAX || strlen(address) > MEMBERSHIP_ADDRESS_MAX)
                return RQ_ETOOBIG;
        remote *r = remote_new(p, address, NULL);
        if (r == NULL)
                return RQ_ENOMEM;
        p->seeds[p->seed_count++] = r;
        return RQ_OK;
}

/* Finds a member whose node and address are as before. Its address may also have changed by its
 * node's own word or by VOTERS, whether the membership has followed that already or not. */
static remote *find_unchanged(const peers *p, const member *m) {
        remote *r = peers_member(p, membership_raft_id(&m->disk_uuid));
        const bool stays = r != NULL && strcmp(r->node_id, m->node_id) == 0 &&
                           (r->named || strcmp(r->listed, m->raft_addr) == 0 || strcmp(r->address, m->raft_addr) == 0);
        return stays ? r : NULL;
}

void peers_move(peers *p, remote *r, const char *address) {
        char peer[MEMBERSHIP_ADDRESS_MAX + 32];
        const char *fields[] = { rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, address), NULL };
        if (strcmp(address, r->address) == 0 || r->out[PEER_CONTROL].up || r->out[PEER_BULK].up)
                return;
        rq_log_write(LOG_NOTICE, fields, "Node \"%s\" has moved from %s to %s", r->node_id, r->address, address);
        for (size_t i = 0; i < PEER_CLASSES; i++)
                peers_out_end(&r->out[i]);
        memcpy(r->address, address, strlen(address) + 1);
        r->placed = peer_place_parse(r->address, &r->place);
        r->unusable_address = false;
        peers_review_later(p);
}

void peers_learn_address(peers *p, remote *r, const peer_hello *hello) {
        memcpy(r->said, hello->raft_addr, sizeof r->said);
        r->protocol_minor = hello->protocol_minor;
        if (p->calls == PEERS_CALLS_NOBODY || r->said[0] == '\0')
                return;
        r->located = true;
        peers_move(p, r, r->said);
        peers_call_if_wanted(p, r);
}

remote *peers_admit(peers *p, const member *m) {
        size_t admitted = 0;
        for (size_t i = 0; i < p->member_count; i++)
                admitted += p->members[i]->admitted;
        remote *r = admitted < PEERS_ADMITTED_MAX && m->raft_addr[0] != '\0' ? remote_new(p, m->raft_addr, m) : NULL;
        if (r == NULL)
                return NULL;
        r->admitted = true;
        p->members[p->member_count++] = r;
        index_members(p);
        rq_log_info("Node \"%s\" at %s may be a member although this node doesn't list it: listening to it", r->node_id,
                    r->address);
        return r;
}

remote *peers_admit_hello(peers *p, const peer_hello *hello) {
        member m = { .disk_uuid = hello->disk_uuid, .stays = hello->dials_only };
        memcpy(m.node_id, hello->node_id, sizeof m.node_id);
        memcpy(m.raft_addr, hello->raft_addr, sizeof m.raft_addr);
        return peers_admit(p, &m);
}

void peers_drop_unnamed(peers *p) {
        size_t kept = 0;
        for (size_t i = 0; i < p->member_count; i++)
                if (p->members[i]->admitted && p->members[i]->unnamed)
                        (void) remote_free(p, p->members[i]);
                else
                        p->members[kept++] = p->members[i];
        p->member_count = kept;
        index_members(p);
}

static bool contains(remote *const *list, size_t count, const remote *r) {
        for (size_t i = 0; i < count; i++)
                if (list[i] == r)
                        return true;
        return false;
}

rq_err peers_set_members(peers *p, const membership *members) {
        remote *list[MEMBERSHIP_COUNT_MAX + PEERS_ADMITTED_MAX];
        size_t count = 0;
        for (uint32_t i = 0; i < members->count; i++) {
                const member *m = &members->members[i];
                if (rq_uuid_equal(&m->disk_uuid, &p->o.self.disk_uuid))
                        continue;
                remote *r = find_unchanged(p, m);
                if (r == NULL)
                        r = remote_new(p, m->raft_addr, m);
                if (r != NULL) {
                        r->admitted = false;
                        if (r->listed_as_replica != m->stays)
                                r->changed = ++p->changes;
                        r->listed_as_replica = m->stays;
                        memcpy(r->listed, m->raft_addr, sizeof r->listed);
                } else {
                        for (size_t k = 0; k < count; k++)
                                if (!contains(p->members, p->member_count, list[k]))
                                        (void) remote_free(p, list[k]);
                        return RQ_ENOMEM;
                }
                list[count++] = r;
        }
        const size_t listed_count = count;
        for (size_t i = 0; i < p->member_count; i++) {
                remote *r = p->members[i];
                if (contains(list, listed_count, r))
                        continue;
                r->admitted = r->named && membership_find(members, r->id) == NULL &&
                              count - listed_count < PEERS_ADMITTED_MAX;
                if (r->admitted)
                        list[count++] = r;
                else
                        (void) remote_free(p, r);
        }
        memcpy(p->members, list, count * sizeof list[0]);
        p->member_count = count;
        index_members(p);
        peers_note_voters(p, members);
        peers_review_later(p);
        return RQ_OK;
}

const peer_hello *peers_next_hello(const peers *p, size_t *cursor) {
        for (; *cursor < p->seed_count + p->guest_count; ) {
                const size_t at = (*cursor)++;
                const peer_link *link = NULL;
                if (at < p->seed_count) {
                        link = p->seeds[at]->out[PEER_CONTROL].link;
                } else {
                        const rq_list *node = p->guests.next;
                        for (size_t i = p->seed_count; i < at; i++)
                                node = node->next;
                        link = RQ_LIST_ENTRY(node, inbound, node)->link;
                }
                const peer_hello *hello = link != NULL && !peer_link_is_closing(link) ? peer_link_hello(link) : NULL;
                if (hello != NULL && !rq_uuid_equal(&hello->disk_uuid, &p->o.self.disk_uuid))
                        return hello;
        }
        return NULL;
}

/* --- joining and recoveries ------------------------------------------------- */

static void send_join(peers *p, bool founders, uint16_t minor, bool stays, rq_bytes credentials) {
        uint8_t body[PEER_JOIN_BYTES];
        peer_join_encode(stays, body);
        for (size_t i = 0; i < p->seed_count; i++) {
                remote *r = p->seeds[i];
                peer_link *link = r->out[PEER_CONTROL].link;
                const peer_hello *hello = link != NULL && !peer_link_is_closing(link) ? peer_link_hello(link) : NULL;
                if (hello == NULL || r->asked || rq_uuid_is_zero(&hello->cluster_id) != founders ||
                    hello->protocol_minor < minor || (p->o.self.witness && hello->feature_level < WITNESS_LEVEL))
                        continue; /* an older build would take a witness for a full node */
                if (hello->witness)
                        continue; /* it takes nobody in, and isn't to see a password */
                const bool shown = credentials.size > 0 && hello->protocol_minor >= PEER_MINOR_JOIN_CREDENTIALS;
                r->asked = peer_link_send(link, PEER_JOIN, rq_bytes_of(body, sizeof body), &credentials,
                                          shown ? 1 : 0) >= 0;
        }
}

void peers_send_join(peers *p, bool stays, rq_bytes credentials) {
        send_join(p, false, PEER_MINOR_JOIN, stays, credentials);
}
void peers_send_join_founders(peers *p, rq_bytes credentials) {
        send_join(p, true, PEER_MINOR_JOIN_BOOTSTRAP, false, credentials);
}

rq_err peers_tell_succession(peers *p, peer_link *link, const peer_hello *to) {
        static const uint8_t body[PEER_SUCCEEDED_BYTES];
        const peers_changes *changes = &p->o.changes;
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        if (to->protocol_minor < PEER_MINOR_SUCCEEDED || changes->succession == NULL ||
            !changes->succession(changes->arg, to, &content))
                return RQ_ENOENT;
        const rq_bytes payload = rq_buf_bytes(&content);
        return peer_link_send(link, PEER_SUCCEEDED, rq_bytes_of(body, sizeof body), &payload, 1);
}

rq_err peers_take_succession(peers *p, const peer_link *link, bool by_address, rq_bytes body, rq_bytes payload) {
        const peers_changes *changes = &p->o.changes;
        if (body.size != PEER_SUCCEEDED_BYTES)
                return RQ_EPROTO;
        peers_touch(p, false);
        return changes->on_succeeded == NULL
                       ? RQ_OK
                       : changes->on_succeeded(changes->arg, peer_link_hello(link), by_address, payload);
}

static inbound *guest_of(const peers *p, const peer_hello *hello) {
        for (rq_list *node = p->guests.next; node != &p->guests; node = node->next) {
                inbound *in = RQ_LIST_ENTRY(node, inbound, node);
                if (peer_link_hello(in->link) == hello)
                        return in;
        }
        return NULL;
}

void peers_vouch(peers *p, const peer_hello *hello) {
        inbound *in = guest_of(p, hello);
        if (in == NULL || in->vouched)
                return;
        in->vouched = true;
        peers_touch(p, true);
}

bool peers_is_vouched(const peers *p, const peer_hello *hello) {
        const inbound *in = guest_of(p, hello);
        return in != NULL && in->vouched;
}

/* --- looking at it ---------------------------------------------------------- */

bool peers_is_up(const peers *p, raft_id to) {
        const remote *r = peers_member(p, to);
        return r != NULL && peers_link_to(r, PEER_CONTROL) != NULL;
}

static const char *problem_of(const peers *p, const remote *r) {
        if (r->up)
                return "";
        if (r->problem[0] == '\0' && r->out[PEER_CONTROL].up)
                return "this node reaches it, but it does not reach this node";
        if (r->problem[0] == '\0' && !peers_calls_member(p, r))
                return p->o.self.dials_only ? "read replicas don't connect to each other"
                                            : "it is a read replica, and has not connected to this node";
        return r->problem;
}

bool peers_view_of(const peers *p, raft_id id, peers_view *ret_view) {
        const remote *r = peers_member(p, id);
        if (r == NULL)
                return false;
        const bool is_called = peers_calls_member(p, r);
        *ret_view = (peers_view) {
                .id = r->id, .node_id = r->node_id, .raft_addr = r->address, .api_addr = r->api_addr, .up = r->up,
                .said_addr = r->said, .protocol_minor = r->protocol_minor, .feature_level = r->feature_level,
                .refused = r->refused_us != 0, .witness = r->witness,
                .start = r->start, .elsewhere = r->elsewhere, .priority = r->priority,
                .contact_interval_us = peers_is_replica(r) ? r->contact_interval_ms * UINT64_C(1000) : 0,
                .is_called = is_called, .is_apart = p->o.self.dials_only && !is_called && !r->up,
                .since_us = r->since_us, .problem = problem_of(p, r),
        };
        const peer_replica *news = ret_view->is_apart ? peers_news_of(p, id) : NULL;
        if (news != NULL) {
                ret_view->api_addr = news->api_addr;
                ret_view->is_up_elsewhere = news->up;
        }
        const peer_link *link = peers_link_to(r, PEER_CONTROL);
        ret_view->tls = link != NULL && peer_link_is_tls(link);
        return true;
}

uint32_t peers_rtt_us(const peers *p, raft_id id) {
        const remote *r = peers_member(p, id);
        return r != NULL && r->up ? peer_link_rtt_us(peers_link_to(r, PEER_CONTROL)) : 0;
}

void peers_get_stats(const peers *p, peers_stats *ret_stats) { *ret_stats = p->stats; }

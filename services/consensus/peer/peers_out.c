/* Connections that this node makes. */
#include "peer/peers_state.h"

#include <stdio.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log_fields.h"
#include "peer/peer_seal.h"

enum {
        AT_ONCE_INTERVAL_US = 1000000,
        NUDGE_INTERVAL_US   = 500000, /* otherwise two nodes that refuse each other would do nothing else */
};

static const char address_taken[] = "another node, or one with an empty folder, answers at its address";

static bool is_same(const peer_hello *hello, const peer_hello *self) {
        return strcmp(hello->raft_addr, self->raft_addr) == 0 && strcmp(hello->node_id, self->node_id) == 0;
}

static rq_err found_myself(outbound *out, const peer_hello *hello) {
        peers *p = out->p;
        uint32_t more;
        if (out->remote->id == 0 && is_same(hello, &p->o.self)) {
                out->remote->myself = true;
                return RQ_ECANCELED;
        }
        out->remote->problem = "this node answers at its address, or a copy of its folder";
        if (p->o.changes.on_twin != NULL && hello->start.number != 0 && p->o.self.start.number != 0 &&
            hello->start.nonce != p->o.self.start.nonce &&
            rq_uuid_equal(&hello->cluster_id, &p->o.self.cluster_id)) {
                p->o.changes.on_twin(p->o.changes.arg, hello);
                return RQ_ECONFIG;
        }
        /* A lost disk of this node may still be listed with this address. */
        if (!is_same(hello, &p->o.self) && rq_log_allowed(&p->limit_copy, &more))
                rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                             "Node \"%s\" at %s has the disk uuid of this node \"%s\": its data directory is a copy, "
                             "or the address is this "
                             "node's; a new node needs an empty directory (%u more)",
                             hello->node_id, out->remote->address, p->o.self.node_id, more);
        return RQ_ECONFIG;
}

/* Shows this node's user (-join-as) to a node that forms a cluster: such a node may ask everyone
 * for it, also the one that has founded. */
static void show_user(outbound *out, const peer_hello *hello) {
        const peers_changes *changes = &out->p->o.changes;
        uint8_t body[PEER_JOIN_BYTES];
        rq_bytes credentials;
        if (!rq_uuid_is_zero(&hello->cluster_id) || hello->expect == 0 || hello->witness ||
            hello->protocol_minor < PEER_MINOR_JOIN_BOOTSTRAP ||
            changes->credentials == NULL || !changes->credentials(changes->arg, &credentials) || credentials.size == 0)
                return;
        peer_join_encode(false, body);
        out->remote->asked = peer_link_send(out->link, PEER_JOIN, rq_bytes_of(body, sizeof body), &credentials, 1) >= 0;
}

/* Whether the other side, which is in another cluster, may say next that this node's cluster was recovered as that one.
 * Otherwise it hangs up. */
static bool awaits_succession(const outbound *out, const peer_hello *hello) {
        return out->class == PEER_CONTROL && hello->protocol_minor >= PEER_MINOR_SUCCEEDED &&
               !rq_uuid_is_zero(&hello->cluster_id) &&
               !rq_uuid_equal(&hello->cluster_id, &out->p->o.self.cluster_id);
}

static rq_err tell_founding(outbound *out, const peer_hello *hello) {
        peers *p = out->p;
        uint8_t body[PEER_FOUND_BYTES];
        rq_bytes record = rq_buf_bytes(&p->record);
        RQ_CLEANUP(rq_buf_done) rq_buf sealed = {0};
        if (record.size == 0 || out->class != PEER_CONTROL)
                return awaits_succession(out, hello) ? RQ_OK : RQ_ECANCELED; /* comes again later */
        if (hello->witness) {
                const rq_err r = peer_seal_records(&(membership_key) {0}, record, &sealed);
                if (r < 0)
                        return r;
                record = rq_buf_bytes(&sealed);
        }
        show_user(out, hello);
        peer_found_encode(p->o.callbacks.is_virgin(p->o.callbacks.arg), body);
        return peer_link_send(out->link, PEER_FOUND, rq_bytes_of(body, sizeof body), &record, 1);
}

/* Tells the other side, which is in another cluster or in none, of this node's founding. The other
 * side judges it: it may be a new node, or one that two founders have told different things. */
static rq_err found_another_cluster(outbound *out, const peer_hello *hello) {
        peers *p = out->p;
        char theirs[RQ_UUID_TEXT_BYTES], ours[RQ_UUID_TEXT_BYTES];
        uint32_t more;
        const bool unformed = rq_uuid_is_zero(&hello->cluster_id);
        out->remote->problem = unformed ? "it is not in the cluster yet" : "it is in another cluster";
        if (!unformed && rq_log_allowed(&p->limit_foreign, &more))
                rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                             "Node \"%s\" at %s belongs to cluster %s, this node to %s (%u more)", hello->node_id,
                             out->remote->address, rq_uuid_text(&hello->cluster_id, theirs),
                             rq_uuid_text(&p->o.self.cluster_id, ours), more);
        return tell_founding(out, hello);
}

static void come_up(outbound *out, const peer_hello *hello) {
        peers *p = out->p;
        remote *r = out->remote;
        out->up = true;
        if (out->class == PEER_SNAPSHOT) {
                p->o.snapshots.on_link(p->o.snapshots.arg, r->id, true);
                peers_touch(p, false);
                return;
        }
        out->two_way = peers_are_two_way(&(peer_hello) { .dials_only = out->dials_only, .class = out->class }, hello);
        r->refusal_told = false;
        peers_note_hello(p, r, hello);
        if (out->two_way) {
                peers_use_two_way(p, r, out->link);
                for (size_t i = 0; i < PEER_CLASSES; i++)
                        if (r->in[i] != NULL)
                                peer_link_close(r->in[i]->link, RQ_ECANCELED);
        }
        peers_sending_begins(p, r, out->class);
}

/* Nobody calls a read replica. So it must call a voter that has joined while it was away, wherever it meets one. */
static void meet_stranger(peers *p, const peer_hello *hello) {
        const peers_changes *changes = &p->o.changes;
        if (p->o.self.dials_only && !hello->dials_only && peers_is_formed(p) && changes->on_stranger != NULL &&
            rq_uuid_equal(&hello->cluster_id, &p->o.self.cluster_id) &&
            peers_member_of_disk(p, &hello->disk_uuid) == NULL &&
            changes->on_stranger(changes->arg, hello) == PEERS_STRANGER_ADMIT)
                (void) peers_admit_hello(p, hello);
}

static bool is_look(const outbound *out) { return out == &out->remote->look; }

static rq_err end_look(outbound *out, const peer_hello *hello) {
        peers *p = out->p;
        remote *r = out->remote;
        const bool is_member = rq_uuid_equal(&hello->disk_uuid, &r->disk_uuid) &&
                               rq_uuid_equal(&hello->cluster_id, &p->o.self.cluster_id);
        if (awaits_succession(out, hello))
                return RQ_OK;
        if (is_member)
                peers_note_role(p, r, hello); /* it may have become a voter */
        peers_end_look(r, is_member ? NULL : address_taken);
        peers_touch(p, false);
        return RQ_ECANCELED;
}

/* A seed's address has answered. A member that is found there is a member like the others: its own
 * connections are what counts. */
static rq_err meet_seed(outbound *out, const peer_hello *hello) {
        peers *p = out->p;
        remote *m = peers_member_of_disk(p, &hello->disk_uuid);
        out->remote->problem = "";
        out->remote->asked = false;
        if (m != NULL && rq_uuid_equal(&hello->cluster_id, &p->o.self.cluster_id)) {
                peers_note_role(p, m, hello);
                peers_learn_address(p, m, hello);
        }
        meet_stranger(p, hello);
        peers_touch(p, true);
        return RQ_OK;
}

static rq_err on_hello(void *owner, peer_link *link, const peer_hello *hello) {
        outbound *out = owner;
        peers *p = out->p;
        remote *r = out->remote;
        uint32_t more;
        r->answered = true;
        if (is_look(out))
                return end_look(out, hello);
        if (rq_uuid_equal(&hello->disk_uuid, &p->o.self.disk_uuid))
                return found_myself(out, hello);
        if (r->behind) {
                const rq_err told = peers_tell_succession(p, link, hello);
                return told == RQ_ENOENT ? RQ_OK : told; /* it stays connected, and hears no more */
        }
        if (r->id == 0)
                return meet_seed(out, hello);
        if (!rq_uuid_equal(&hello->disk_uuid, &r->disk_uuid)) {
                r->problem = address_taken;
                meet_stranger(p, hello);
                if (rq_log_allowed(&p->limit_foreign, &more))
                        rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                                     "At %s node \"%s\" was expected, but a node \"%s\" with another disk uuid "
                                     "answers: it was replaced, or its "
                                     "data directory was lost (%u more)",
                                     r->address, r->node_id, hello->node_id, more);
                return awaits_succession(out, hello) ? RQ_OK : RQ_ECONFIG;
        }
        r->elsewhere = !rq_uuid_equal(&hello->cluster_id, &p->o.self.cluster_id) &&
                       !rq_uuid_is_zero(&hello->cluster_id) && !hello->virgin;
        if (!rq_uuid_equal(&hello->cluster_id, &p->o.self.cluster_id)) {
                peers_touch(p, r->elsewhere);
                return found_another_cluster(out, hello);
        }
        peer_old_copy told; /* an old copy is told so on the connection that it makes itself */
        switch (p->o.changes.on_start != NULL ? p->o.changes.on_start(p->o.changes.arg, hello, &told)
                                              : PEERS_START_GOOD) {
        case PEERS_START_OLD_COPY: r->problem = PEERS_OLD_COPY_TEXT; return RQ_ECONFIG;
        case PEERS_START_LATER: r->problem = PEERS_LATER_TEXT; return RQ_ECANCELED;
        case PEERS_START_GOOD: break;
        }
        come_up(out, hello);
        return RQ_OK;
}

/* Takes a frame that comes back on this connection. Unless it is two-way, these are only a few responses. */
static rq_err on_frame(void *owner, peer_link *link, const peer_header *header, rq_bytes body, rq_bytes payload) {
        outbound *out = owner;
        const peers_changes *changes = &out->p->o.changes;
        peer_join_reply reply;
        raft_index configuration;
        rq_err r = RQ_EPROTO;
        if (header->type == PEER_SUCCEEDED) {
                /* The node that says that a member has moved may be a copy of its folder; and a copy of a whole
                 * configuration may be found where this node looks for others (-join). */
                const remote *at = out->remote;
                const bool listed = at->behind || (at->id != 0 && strcmp(at->address, at->listed) == 0);
                r = at->id == 0 && !at->behind ? RQ_OK : peers_take_succession(out->p, link, listed, body, payload);
        } else if (header->type == PEER_JOIN_REPLY && out->remote->asked) {
                out->remote->asked = false;
                r = peer_join_reply_decode(body, payload, &reply);
                if (r >= 0)
                        changes->on_join_reply(changes->arg, peer_link_hello(link), &reply, payload);
                peers_touch(out->p, false);
        } else if (header->type == PEER_REMOVED && changes->on_removed != NULL) {
                r = peer_removed_decode(body, &configuration);
                if (r < 0)
                        return r;
                out->remote->problem = "it says that this node is not a member any more";
                changes->on_removed(changes->arg, peer_link_hello(link), configuration);
                peers_touch(out->p, false);
                r = RQ_ECONFIG; /* dialled again later, slowly: this node may be taken in again */
        } else if (header->type == PEER_OLD_COPY && changes->on_old_copy != NULL && out->up) {
                peer_old_copy told;
                r = peer_old_copy_decode(body, &told);
                if (r < 0)
                        return r;
                out->remote->problem = "it says that this node's data folder is an older copy";
                changes->on_old_copy(changes->arg, peer_link_hello(link), &told);
                peers_touch(out->p, false);
                r = RQ_ECONFIG;
        } else if (out->two_way || (header->type == PEER_PONG && out->remote->id != 0)) {
                peers_source source = { .p = out->p, .remote = out->remote, .link = link };
                peers_count_frame(out->p, body, payload);
                r = peers_take_frame(&source, header, body, payload);
        }
        return r;
}

static void on_drained(void *owner, peer_link *link) {
        outbound *out = owner;
        (void) link;
        if (out->up && out->class == PEER_BULK)
                peers_bulk_drained(out->p, out->remote);
}

/* Keeps why the member isn't connected, in words that outlive the link. */
static void keep_problem(outbound *out, rq_err reason, bool was_up) {
        remote *r = out->remote;
        const char *problem = peer_link_problem(out->link);
        if (problem[0] != '\0') {
                (void) snprintf(r->problem_text, sizeof r->problem_text, "%s", problem);
                r->problem = r->problem_text;
                r->problem_text_is_http = peer_link_met_http(out->link);
        } else if (was_up && reason != RQ_ECONFIG) { /* which has said why */
                r->problem = reason == RQ_OK ? "it has closed the connection" : "the connection broke";
        }
}

/* Whether to dial again without TLS. In a transition, the next attempt goes without it to a node
 * that has none yet. After each connection that was up TLS is tried first again: the other side may
 * have it by now. */
static bool change_over(outbound *out) {
        const bool was_plain = out->plain;
        out->plain = out->p->security.transition && peer_link_met_plain(out->link);
        return out->plain && !was_plain;
}

static void log_end(const outbound *out, rq_err reason) {
        peers *p = out->p;
        const char *problem = peer_link_problem(out->link);
        uint32_t more;
        char peer[MEMBERSHIP_ADDRESS_MAX + 32];
        const char *fields[] = { rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, out->remote->address),
                                 reason == RQ_ETLS ? RQ_MSG_CERTIFICATE_REFUSED : NULL, NULL };
        if (reason != RQ_OK && reason != RQ_EPIPE && reason != RQ_ECANCELED && reason != RQ_ECONFIG &&
            rq_log_allowed(&p->limit_broken, &more))
                rq_log_write(LOG_WARNING, fields, "Closed the connection to %s: %s (%u more)", out->remote->address,
                             problem[0] != '\0' ? problem : rq_err_text(reason), more);
}

/* Dials again, and at once after a connection that was up. So a process that was killed is noticed:
 * its machine closes the connection and refuses the next one, all within a millisecond. */
static void dial_again(outbound *out, rq_err reason, bool was_up) {
        const uint64_t now_us = rq_clock_mono_us();
        if (out->remote->myself)
                return;
        if (was_up && reason != RQ_ECONFIG &&
            (out->at_once_us == 0 || now_us - out->at_once_us >= AT_ONCE_INTERVAL_US)) {
                out->at_once_us = now_us;
                peer_dial_reset(out->dial);
                peer_dial_at_once(out->dial);
        } else {
                peer_dial_later(out->dial, reason == RQ_EPROTO || reason == RQ_ETLS || reason == RQ_EVERSION ||
                                                   reason == RQ_ECONFIG);
        }
}

static void on_end(void *owner, peer_link *link, rq_err reason) {
        outbound *out = owner;
        peers *p = out->p;
        const bool was_up = out->up;
        const bool goes_plain = change_over(out);
        const bool was_two_way = RQ_TAKE(out->two_way, false);
        peers_count_link(p, link);
        if (is_look(out) && !goes_plain) {
                out->link = NULL;
                peers_end_look(out->remote, reason == RQ_ETLS ? "the TLS handshake fails" : "no rq node of this "
                                                                                            "cluster answers there");
                peers_touch(p, false);
                return;
        }
        if (!goes_plain)
                log_end(out, reason);
        if (out->class != PEER_SNAPSHOT) /* the other connections tell */
                keep_problem(out, reason, was_up);
        out->link = NULL;
        out->up = false;
        out->remote->tried = true;
        if (was_up && out->class == PEER_SNAPSHOT) {
                p->o.snapshots.on_link(p->o.snapshots.arg, out->remote->id, false);
        } else if (was_up) {
                peers_sending_ends(p, out->remote);
        }
        /* The other one may be dead as well, as after a change of address, and an idle one takes long to notice. */
        const outbound *other = &out->remote->out[out->class == PEER_CONTROL ? PEER_BULK : PEER_CONTROL];
        if (was_two_way && other->two_way)
                peer_link_close(other->link, RQ_ECANCELED);
        if (goes_plain)
                peer_dial_at_once(out->dial);
        else
                dial_again(out, reason, was_up);
        peers_touch(p, out->remote->id == 0);
}

static void on_connected(void *owner, int fd) {
        static const peer_link_handlers handlers = { on_hello, on_frame, on_drained, on_end };
        outbound *out = owner;
        struct sockaddr_storage there;
        socklen_t there_size = sizeof there;
        if (!is_look(out) && getpeername(fd, (struct sockaddr *) &there, &there_size) == 0 &&
            peer_place_of((struct sockaddr *) &there, &out->remote->place))
                out->remote->placed = true;
        out->remote->refused_us = 0;
        peer_hello self = peers_hello_for(out->p, out->class);
        self.visitor = out->remote->id == 0 || is_look(out);
        out->dials_only = self.dials_only;
        const size_t queue = out->class == PEER_BULK || out->class == PEER_SNAPSHOT ? PEERS_BULK_QUEUE_BYTES
                                                                                    : PEERS_CONTROL_QUEUE_BYTES;
        const peer_transport_options transport = { .security = &out->p->security,
                                                   .host = peer_dial_host(out->dial),
                                                   .plain = out->plain };
        if (peer_link_new(out->p->o.loop, fd, &transport, &self, &handlers, out, queue, &out->link) < 0)
                peer_dial_later(out->dial, false);
}

static void on_dial_failed(void *owner, const char *problem, bool refused) {
        outbound *out = owner;
        remote *r = out->remote;
        if (out->class == PEER_SNAPSHOT)
                return; /* the other connections tell */
        if (is_look(out)) {
                peers_touch(out->p, false);
                peers_end_look(r, problem);
                return;
        }
        if (r->id == 0 && (!r->tried || refused != (r->refused_us != 0)))
                peers_touch(out->p, true);
        r->tried = true;
        r->refused_us = !refused ? 0 : r->refused_us != 0 ? r->refused_us : rq_clock_mono_us();
        r->problem = problem;
        if (!refused || r->id == 0 || r->refusal_told)
                return;
        r->refusal_told = true;
        out->p->o.callbacks.on_down(out->p->o.callbacks.arg, r->id, true);
        peers_touch(out->p, false);
}

/* A member is not dialled while another one is connected at its address, as when a new disk replaces it. HELLO doesn't
 * name the node that it is meant for, so the other member would close its working connection in favor of this one. */
static bool may_connect(void *owner) {
        const outbound *out = owner;
        remote *r = out->remote;
        for (size_t i = 0; r->id != 0 && !is_look(out) && i < out->p->member_count; i++) {
                const remote *other = out->p->members[i];
                if (other->id != r->id && other->up && peers_out_is_wanted(other) &&
                    strcmp(other->address, r->address) == 0) {
                        r->problem = address_taken;
                        r->refused_us = 0;
                        return false;
                }
        }
        return true;
}

rq_err peers_out_begin(peers *p, remote *r, peer_class class, outbound *out) {
        static const peer_dial_handlers handlers = { on_connected, on_dial_failed, may_connect };
        *out = (outbound) { .p = p, .remote = r, .class = class };
        rq_err err = peer_dial_new(p->o.loop, p->resolver, r->address, &handlers, out, &out->dial);
        if (err < 0)
                return err;
        peer_dial_set_longest(out->dial, peers_contact_interval_us(p, NULL));
        peer_dial_at_once(out->dial);
        return RQ_OK;
}

void peers_out_end(outbound *out) {
        out->dial = peer_dial_free(out->dial);
        if (out->link != NULL)
                peers_count_link(out->p, out->link);
        out->link = peer_link_free(out->link);
        out->up = out->two_way = false;
}

bool peers_out_is_wanted(const remote *r) { return r->out[PEER_CONTROL].dial != NULL; }

void peers_out_nudge(remote *r) {
        const uint64_t now_us = rq_clock_mono_us();
        if (r->nudged_us != 0 && now_us - r->nudged_us < NUDGE_INTERVAL_US)
                return;
        r->nudged_us = now_us;
        for (size_t i = 0; i < PEER_CLASSES; i++)
                if (r->out[i].dial != NULL && r->out[i].link == NULL)
                        peer_dial_at_once(r->out[i].dial);
}

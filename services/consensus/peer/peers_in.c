/* Connections that others make. */
#include "peer/peers_state.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "log/log_fields.h"

static void set_remote(inbound *in, remote *r) {
        peers *p = in->p;
        rq_list_remove(&in->node);
        rq_list_append(r != NULL ? &p->members_in : &p->guests, &in->node);
        if (in->remote == NULL && r != NULL)
                p->guest_count--;
        in->remote = r;
}

static rq_err refuse_stranger(inbound *in, const peer_hello *hello) {
        peers *p = in->p;
        char theirs[RQ_UUID_TEXT_BYTES], ours[RQ_UUID_TEXT_BYTES];
        uint32_t more;
        if (rq_log_allowed(&p->limit_foreign, &more))
                rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                             "Refused node \"%s\" from %s, which is not a member of this cluster: it belongs to "
                             "cluster %s, this node to %s "
                             "(%u more)",
                             hello->node_id, peer_link_address(in->link),
                             rq_uuid_is_zero(&hello->cluster_id) ? "none" : rq_uuid_text(&hello->cluster_id, theirs),
                             rq_uuid_text(&p->o.self.cluster_id, ours), more);
        return RQ_EACCES;
}

/* Ends a member's use of a connection. */
static void detach(inbound *in, peer_class class) {
        remote *r = in->remote;
        r->in[class] = NULL;
        if (!in->two_way) {
                peers_update_up(in->p, r);
                return;
        }
        if (class == PEER_BULK && RQ_TAKE(r->snapshot_rides, false) && r->wants_snapshot)
                in->p->o.snapshots.on_link(in->p->o.snapshots.arg, r->id, false);
        peers_sending_ends(in->p, r);
}

static void attach(inbound *in, remote *r, const peer_hello *hello) {
        peers *p = in->p;
        const peer_class class = hello->class;
        const peer_hello self = peers_hello_for(p, PEER_CONTROL);
        inbound *older = r->in[class];
        in->two_way = peers_are_two_way(hello, &self);
        if (older != NULL) { /* the other side has noticed what this node hasn't: the older connection is dead */
                if (older->two_way || in->two_way)
                        detach(older, class);
                peer_link_close(older->link, RQ_ECANCELED);
        }
        if (in->two_way && peers_out_is_wanted(r))
                peers_stop_calling(p, r);
        peer_link_trust(in->link);
        set_remote(in, r);
        r->in[class] = in;
        peers_note_hello(p, r, hello);
        peers_learn_address(p, r, hello);
        r->place = in->from;
        r->placed = true;
        if (in->two_way) {
                peers_use_two_way(p, r, in->link);
                if (class == PEER_BULK)
                        peer_link_set_queue(in->link, 2 * (size_t) PEERS_BULK_QUEUE_BYTES); /* also for a snapshot */
                peers_sending_begins(p, r, class);
                peers_review_later(p);
                return;
        }
        if (r->out[PEER_CONTROL].up)
                r->problem = "";
        peers_out_nudge(r);
        peers_update_up(p, r);
        peers_touch(p, false);
}

/* Tells a node why it isn't wanted, and closes the connection. Its place is free for others from
 * now on. */
static rq_err dismiss_with(inbound *in, uint16_t type, rq_bytes body) {
        rq_err r = peer_link_send(in->link, type, body, NULL, 0);
        if (r >= 0)
                peer_link_dismiss(in->link);
        return r;
}

/* Takes a connection as a member's, if it comes from the node that this one knows, and not from an
 * old copy of it. */
static rq_err let_in(inbound *in, remote *r, const peer_hello *hello) {
        const peers_changes *changes = &in->p->o.changes;
        uint8_t body[PEER_OLD_COPY_BYTES];
        peer_old_copy told;
        switch (changes->on_start != NULL ? changes->on_start(changes->arg, hello, &told) : PEERS_START_GOOD) {
        case PEERS_START_OLD_COPY:
                if (!r->up) /* else it is another one that was refused */
                        r->problem = PEERS_OLD_COPY_TEXT;
                told.elsewhere &= hello->protocol_minor >= PEER_MINOR_COPY;
                peer_old_copy_encode(&told, body);
                return dismiss_with(in, PEER_OLD_COPY, rq_bytes_of(body, sizeof body));
        case PEERS_START_LATER:
                if (!r->up)
                        r->problem = PEERS_LATER_TEXT;
                return RQ_ECANCELED;
        case PEERS_START_GOOD:
                break;
        }
        if (r->out[PEER_CONTROL].two_way || r->out[PEER_BULK].two_way)
                return RQ_ECANCELED; /* the member stops calling when it has seen those connections */
        attach(in, r, hello);
        return RQ_OK;
}

/* Receives a visitor, which wants to join, or to know who is here. */
static rq_err receive_visitor(inbound *in, remote *r, const peer_hello *hello) {
        const peers_changes *changes = &in->p->o.changes;
        const bool is_ours = rq_uuid_equal(&hello->cluster_id, &in->p->o.self.cluster_id);
        peer_old_copy told; /* on the connections that it makes as a member */
        if (r != NULL && is_ours && changes->on_start != NULL &&
            changes->on_start(changes->arg, hello, &told) != PEERS_START_GOOD)
                return RQ_OK; /* where a copy of a member is says nothing of where the member is */
        if (r != NULL) {
                if (changes->on_visit != NULL && is_ours)
                        changes->on_visit(changes->arg, hello);
                /* A node of another cluster with this disk may be a copy of the member's folder. */
                if (rq_uuid_is_zero(&hello->cluster_id) || rq_uuid_equal(&hello->cluster_id, &in->p->o.self.cluster_id))
                        peers_learn_address(in->p, r, hello);
                /* A replica that comes from another cluster may have recovered this one. */
                if (!is_ours && !rq_uuid_is_zero(&hello->cluster_id) && !peers_calls_member(in->p, r))
                        (void) peers_look_at_member(in->p, r->id, &(const char *) { NULL });
                peers_out_nudge(r); /* also so that the visitor hears of this node's founding */
        }
        peers_touch(in->p, true);
        return RQ_OK;
}

/* Receives a node of this cluster that isn't a member as far as this node knows. */
static rq_err receive_stranger(inbound *in, const peer_hello *hello) {
        peers *p = in->p;
        uint8_t body[PEER_REMOVED_BYTES];
        remote *r;
        switch (p->o.changes.on_stranger != NULL ? p->o.changes.on_stranger(p->o.changes.arg, hello)
                                                 : PEERS_STRANGER_REFUSE) {
        case PEERS_STRANGER_REMOVED:
                peer_removed_encode(p->o.changes.configuration(p->o.changes.arg), body);
                return dismiss_with(in, PEER_REMOVED, rq_bytes_of(body, sizeof body));
        case PEERS_STRANGER_ADMIT:
                r = peers_admit_hello(p, hello);
                return r != NULL ? let_in(in, r, hello) : RQ_ECANCELED;
        case PEERS_STRANGER_REFUSE:
                break;
        }
        return RQ_ECANCELED; /* it asks again, when more is known */
}

/* Hangs up on a node of a cluster that was recovered as this one, and says so. */
static rq_err refuse_left_behind(inbound *in, const peer_hello *hello) {
        uint32_t more;
        if (rq_log_allowed(&in->p->limit_foreign, &more))
                rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                             "Refused node \"%s\" from %s: it is still in the cluster that was recovered as this one, "
                             "and was told so. To bring it in, stop it and run rqd recover --rejoin there (%u more)",
                             hello->node_id, peer_link_address(in->link), more);
        peer_link_dismiss(in->link);
        return RQ_OK;
}

static rq_err on_hello(void *owner, peer_link *link, const peer_hello *hello) {
        inbound *in = owner;
        peers *p = in->p;
        if (rq_uuid_equal(&hello->disk_uuid, &p->o.self.disk_uuid))
                return RQ_ECANCELED; /* this node itself, or a copy of it: the side that has dialled tells */
        if (!peers_is_formed(p)) {
                peers_touch(p, true);
                return RQ_OK;
        }
        remote *r = peers_member_of_disk(p, &hello->disk_uuid);
        const bool is_ours = rq_uuid_equal(&hello->cluster_id, &p->o.self.cluster_id);
        const rq_err told = is_ours && hello->class != PEER_CONTROL ? RQ_ENOENT
                                                                    : peers_tell_succession(p, link, hello);
        if (hello->visitor)
                return receive_visitor(in, r, hello);
        if (is_ours)
                return r != NULL ? let_in(in, r, hello) : receive_stranger(in, hello);
        if (told >= 0)
                return refuse_left_behind(in, hello);
        if (r != NULL) {
                peers_out_nudge(r); /* so that the member hears of this node's founding */
                return RQ_OK;
        }
        /* Two nodes have founded at the same time. The other one is listened to only as long as
         * nothing has happened here. */
        if (!rq_uuid_is_zero(&hello->cluster_id) && p->o.callbacks.is_virgin(p->o.callbacks.arg))
                return RQ_OK;
        return refuse_stranger(in, hello);
}

/* --- frames ----------------------------------------------------------------- */

static rq_err take_found(inbound *in, rq_bytes body, rq_bytes payload) {
        const peers_callbacks *callbacks = &in->p->o.callbacks;
        bool virgin;
        rq_err r = peer_found_decode(body, &virgin);
        if (r < 0 || in->remote != NULL)
                return r; /* a member of this cluster has nothing to tell */
        return callbacks->on_found(callbacks->arg, peer_link_hello(in->link), virgin, payload);
}

static rq_err take_join(inbound *in, rq_bytes body, rq_bytes credentials) {
        const peers_changes *changes = &in->p->o.changes;
        RQ_CLEANUP(rq_buf_done) rq_buf payload = {0};
        uint8_t encoded[PEER_JOIN_REPLY_BYTES];
        peer_join_reply reply = { .result = PEER_JOIN_REFUSED };
        peers_join join = { .credentials = credentials, .address = peer_link_address(in->link) };
        rq_err r = peer_join_decode(body, &join.stays);
        if (r < 0)
                return r;
        if (changes->on_join == NULL || in->remote != NULL)
                return RQ_EPROTO;
        changes->on_join(changes->arg, peer_link_hello(in->link), &join, &reply, &payload);
        peer_join_reply_encode(&reply, encoded);
        const rq_bytes piece = rq_buf_bytes(&payload);
        return peer_link_send(in->link, PEER_JOIN_REPLY, rq_bytes_of(encoded, sizeof encoded), &piece, 1);
}

static rq_err on_frame(void *owner, peer_link *link, const peer_header *header, rq_bytes body, rq_bytes payload) {
        inbound *in = owner;
        peers *p = in->p;
        peers_count_frame(p, body, payload);
        if (header->type == PEER_FOUND)
                return take_found(in, body, payload);
        if (header->type == PEER_JOIN)
                return take_join(in, body, payload);
        if (header->type == PEER_SUCCEEDED)
                return peers_take_succession(p, link, false, body, payload);
        if (in->remote == NULL)
                return RQ_EPROTO;
        peers_source source = { .p = p, .remote = in->remote, .link = link };
        const rq_err r = peers_take_frame(&source, header, body, payload);
        if (source.problem != NULL)
                in->problem = source.problem;
        return r;
}

/* --- life ------------------------------------------------------------------- */

static void on_drained(void *owner, peer_link *link) {
        inbound *in = owner;
        (void) link;
        if (in->two_way && in->remote->in[PEER_BULK] == in)
                peers_bulk_drained(in->p, in->remote);
}

static void log_end(const inbound *in, rq_err reason) {
        peers *p = in->p;
        const peer_hello *hello = peer_link_hello(in->link);
        uint32_t more;
        char peer[512];
        const char *fields[] = { rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, peer_link_address(in->link)),
                                 reason == RQ_ETLS ? RQ_MSG_CERTIFICATE_REFUSED : NULL, NULL };
        if (hello == NULL && reason != RQ_ECANCELED) {
                const char *problem = peer_link_problem(in->link);
                p->stats.refused_count++;
                if (reason == RQ_OK || reason == RQ_EPIPE) { /* a port check, or a node that no longer needs it */
                        rq_log_write(LOG_DEBUG, fields, "Closed a connection from %s that said nothing",
                                     peer_link_address(in->link));
                } else if (problem[0] != '\0') {
                        if (rq_log_allowed(&p->limit_tls, &more))
                                rq_log_write(LOG_WARNING, fields, "Refused the connection from %s: %s (%u more)",
                                             peer_link_address(in->link), problem, more);
                } else if (rq_log_allowed(&p->limit_garbage, &more)) {
                        rq_log_write(LOG_WARNING, fields,
                                     "Closed a connection from %s, which is not a compatible rq node: %s (%u more)",
                                     peer_link_address(in->link), rq_err_text(reason), more);
                }
                return;
        }
        if (reason == RQ_OK || reason == RQ_EPIPE || reason == RQ_ECANCELED || reason == RQ_EACCES) {
                p->stats.refused_count += reason == RQ_EACCES;
                return;
        }
        const char *problem = in->problem != NULL ? in->problem : peer_link_problem(in->link);
        if (rq_log_allowed(&p->limit_broken, &more))
                rq_log_write(LOG_WARNING, fields, "Closed a connection of node \"%s\" from %s: %s (%u more)",
                             hello->node_id, peer_link_address(in->link),
                             problem[0] != '\0' ? problem : rq_err_text(reason), more);
}

/* Takes a connection out of all lists. */
static void forget(inbound *in) {
        remote *r = in->remote;
        rq_list_remove(&in->node);
        if (r == NULL)
                in->p->guest_count--;
        else
                for (size_t i = 0; i < PEER_CLASSES; i++)
                        if (r->in[i] == in)
                                r->in[i] = NULL;
}

static void on_end(void *owner, peer_link *link, rq_err reason) {
        inbound *in = owner;
        peers *p = in->p;
        remote *r = in->remote;
        peers_count_link(p, link);
        log_end(in, reason);
        const peer_class class = r != NULL ? peer_link_hello(link)->class : PEER_CONTROL;
        if (r != NULL && r->in[class] == in) {
                if (r->problem[0] == '\0')
                        r->problem = reason == RQ_OK ? "it has closed the connection" : "the connection broke";
                detach(in, class);
                /* Only the replica can make the connection anew, and it may not notice on an idle one. */
                const inbound *other = r->in[class == PEER_CONTROL ? PEER_BULK : PEER_CONTROL];
                if (in->two_way && other != NULL && other->two_way)
                        peer_link_close(other->link, RQ_ECANCELED);
        }
        forget(in);
        peers_touch(p, r == NULL);
        free(in);
}

static bool is_known_place(const peers *p, const peer_place *place) {
        for (size_t i = 0; i < p->member_count; i++)
                if (p->members[i]->placed && peer_place_equal(&p->members[i]->place, place))
                        return true;
        for (size_t i = 0; i < p->seed_count; i++)
                if (p->seeds[i]->placed && peer_place_equal(&p->seeds[i]->place, place))
                        return true;
        return false;
}

static peer_guest describe(const inbound *in) {
        const peer_hello *hello = peer_link_hello(in->link);
        return (peer_guest) {
                .from = in->from, .known = in->known, .waits = hello != NULL && !hello->visitor,
                .done = peer_link_is_closing(in->link) || peer_link_is_dismissed(in->link),
        };
}

static void evict(inbound *in) {
        peers *p = in->p;
        uint32_t more;
        p->stats.refused_count++;
        if (!peer_link_is_closing(in->link) && !peer_link_is_dismissed(in->link) &&
            rq_log_allowed(&p->limit_crowd, &more))
                rq_log_warning("Too many connections from non-members: closing the one from %s (%u more)",
                               peer_link_address(in->link), more);
        peers_count_link(p, in->link);
        forget(in);
        in->link = peer_link_free(in->link);
        free(in);
        peers_touch(p, true);
}

/* Makes room for a new connection. False: the new one gets no place itself. */
static bool make_room(peers *p, const inbound *newcomer) {
        peer_guest guests[PEER_PLACES_MAX];
        inbound *which[PEER_PLACES_MAX];
        size_t count = 0;
        for (rq_list *node = p->guests.next; node != &p->guests && count < PEER_PLACES_MAX; node = node->next) {
                which[count] = RQ_LIST_ENTRY(node, inbound, node);
                guests[count] = describe(which[count]);
                count++;
        }
        const peer_guest one = { .from = newcomer->from, .known = newcomer->known };
        const int place = peer_places_choose(guests, count, &one);
        if (place >= 0)
                evict(which[place]);
        return place != PEER_PLACES_NONE;
}

static void on_accept(void *arg, int fd, const struct sockaddr *from) {
        static const peer_link_handlers handlers = { on_hello, on_frame, on_drained, on_end };
        peers *p = arg;
        inbound *in = calloc(1, sizeof *in);
        if (in != NULL) {
                in->p = p;
                in->known = peer_place_of(from, &in->from) && is_known_place(p, &in->from);
        }
        if (in == NULL || !make_room(p, in)) {
                p->stats.refused_count++;
                free(in);
                peer_socket_close(fd);
                return;
        }
        const peer_hello self = peers_hello_for(p, PEER_CONTROL);
        const peer_transport_options transport = { .security = &p->security, .known = in->known };
        if (peer_link_new(p->o.loop, fd, &transport, &self, &handlers, in, PEERS_CONTROL_QUEUE_BYTES, &in->link) < 0) {
                free(in);
                return;
        }
        rq_list_append(&p->guests, &in->node);
        p->guest_count++;
}

rq_err peers_in_listen(peers *p) { return peer_listener_new(p->o.loop, p->listen_addr, on_accept, p, &p->listener); }

static void end_all(rq_list *list, const remote *of) {
        for (rq_list *node = list->next, *next; node != list; node = next) {
                inbound *in = RQ_LIST_ENTRY(node, inbound, node);
                next = node->next;
                if (of != NULL && in->remote != of)
                        continue;
                forget(in);
                peers_count_link(in->p, in->link);
                (void) peer_link_free(in->link);
                free(in);
        }
}

void peers_in_forget(peers *p, remote *r) { end_all(&p->members_in, r); }

void peers_in_end(peers *p) {
        p->listener = peer_listener_free(p->listener);
        end_all(&p->guests, NULL);
        end_all(&p->members_in, NULL);
}

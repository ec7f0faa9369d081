/* What voters tell a read replica about the other members, which never call it: whom it is to call, and which other
 * replicas are connected. */
#include "peer/peers_state.h"

#include <stdlib.h>

#include "base/cleanup.h"

static peer_link *two_way_link(const remote *r) {
        return r->in[PEER_CONTROL] != NULL && r->in[PEER_CONTROL]->two_way ? r->in[PEER_CONTROL]->link : NULL;
}

/* Also to a voter that was demoted while it was away: it still connects as a voter. */
void peers_tell_voters(peers *p, const remote *r) {
        uint8_t body[PEER_VOTERS_BYTES];
        const rq_bytes list = rq_buf_bytes(&p->voters);
        peer_link *link = r->listed_as_replica && r->protocol_minor >= PEER_MINOR_TWO_WAY
                                  ? peers_link_to(r, PEER_CONTROL) : two_way_link(r);
        if (list.size == 0 || link == NULL || p->o.self.dials_only)
                return;
        peer_voters_encode(&(peer_voters) { .from = p->id, .to = r->id, .configuration = p->voters_index }, body);
        (void) peers_send_on(p, link, &(peer_header) { .type = PEER_VOTERS }, rq_bytes_of(body, sizeof body), &list, 1);
}

void peers_note_voters(peers *p, const membership *members) {
        RQ_CLEANUP(rq_freep) membership *voters = calloc(1, sizeof *voters);
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        if (voters == NULL || p->o.changes.configuration == NULL)
                return;
        for (uint32_t i = 0; i < members->count; i++)
                if (!members->members[i].stays) {
                        member *m = &voters->members[voters->count++];
                        *m = members->members[i];
                        m->voter = m->outgoing = false; /* a replica calls them all alike */
                }
        p->voters_index = p->o.changes.configuration(p->o.changes.arg);
        if (membership_encode(voters, &list) < 0 || rq_bytes_equal(rq_buf_bytes(&list), rq_buf_bytes(&p->voters)))
                return;
        rq_buf_done(&p->voters);
        p->voters = RQ_TAKE(list, (rq_buf) {0});
        for (size_t i = 0; i < p->member_count; i++)
                peers_tell_voters(p, p->members[i]);
}

/* This node doesn't know yet that it is a read replica. It calls the voters that its log lacks, and they call back. */
static void call_unlisted(peers *p, const membership *voters) {
        for (uint32_t i = 0; i < voters->count; i++) {
                const member *m = &voters->members[i];
                if (membership_raft_id(&m->disk_uuid) != p->id && peers_member_of_disk(p, &m->disk_uuid) == NULL)
                        (void) peers_admit(p, m);
        }
        peers_review_later(p);
}

/* The log of a replica that lags, or was away, may not list the leader. That one would never call it. */
rq_err peers_take_voters(peers *p, const remote *from, rq_bytes body, rq_bytes payload) {
        RQ_CLEANUP(rq_freep) membership *voters = malloc(sizeof *voters);
        peer_voters said;
        if (voters == NULL)
                return RQ_ENOMEM;
        if (peer_voters_decode(body, &said) < 0 || said.from != from->id || said.to != p->id ||
            membership_decode(payload, voters) < 0)
                return RQ_EPROTO;
        if (!p->o.self.dials_only && said.configuration > p->voters_index)
                call_unlisted(p, voters);
        if (!from->out[PEER_CONTROL].two_way || (said.configuration < p->named_index && said.from != p->named_by))
                return RQ_OK;
        p->named_index = said.configuration;
        p->named_by = said.from;
        for (size_t i = 0; i < p->member_count; i++) {
                remote *r = p->members[i];
                const bool named = membership_find(voters, r->id) != NULL;
                r->unnamed = !named && (r->named || r->unnamed);
                r->named = named;
        }
        for (uint32_t i = 0; i < voters->count; i++) {
                const member *m = &voters->members[i];
                if (rq_uuid_equal(&m->disk_uuid, &p->o.self.disk_uuid))
                        continue;
                remote *r = peers_member_of_disk(p, &m->disk_uuid);
                if (r == NULL && (r = peers_admit(p, m)) == NULL)
                        continue;
                r->named = true;
                r->moves |= strcmp(r->named_addr[0] != '\0' ? r->named_addr : r->address, m->raft_addr) != 0;
                memcpy(r->named_addr, m->raft_addr, sizeof r->named_addr);
        }
        peers_review_later(p);
        return RQ_OK;
}

void peers_forget_voters(peers *p) {
        p->named_index = 0;
        for (size_t i = 0; i < p->member_count; i++) {
                remote *r = p->members[i];
                r->named = r->unnamed = r->moves = false;
                r->named_addr[0] = '\0';
        }
}

/* Only what has changed since this node last told that replica. */
void peers_tell_replicas(peers *p, remote *to) {
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        uint8_t body[PEER_TURN_BYTES];
        if (two_way_link(to) == NULL || to->told_changes == p->changes)
                return;
        for (size_t i = 0; i < p->member_count; i++) {
                const remote *r = p->members[i];
                peer_replica one = { .id = r->id, .up = r->up };
                if (r == to || r->admitted || !peers_is_replica(r) || (to->told_changes != 0 &&
                                                                       r->changed <= to->told_changes))
                        continue;
                memcpy(one.api_addr, r->api_addr, sizeof one.api_addr);
                if (peer_replica_encode(&one, &list) < 0)
                        return;
        }
        const rq_bytes payload = rq_buf_bytes(&list);
        peer_turn_encode(p->id, to->id, body);
        if (list.size == 0 || peers_send_on(p, two_way_link(to), &(peer_header) { .type = PEER_REPLICAS },
                                            rq_bytes_of(body, sizeof body), &payload, 1) >= 0)
                to->told_changes = p->changes;
}

/* The news may come before the log entry that lists a replica, so it is kept apart from the members. */
static peer_replica *news_of(peers *p, raft_id id) {
        peer_replica *all = (peer_replica *) (void *) p->replicas.data, *unlisted = NULL;
        const size_t count = p->replicas.size / sizeof *all;
        for (size_t i = 0; i < count; i++)
                if (all[i].id == id)
                        return &all[i];
        for (size_t i = 0; count >= (size_t) 2 * MEMBERSHIP_COUNT_MAX && unlisted == NULL && i < count; i++)
                if (peers_member(p, all[i].id) == NULL)
                        unlisted = &all[i];
        if (unlisted != NULL || rq_buf_append(&p->replicas, &(peer_replica) {0}, sizeof *all) < 0)
                return unlisted;
        return (peer_replica *) (void *) p->replicas.data + count;
}

rq_err peers_take_replicas(peers *p, const remote *from, rq_bytes body, rq_bytes payload) {
        raft_id sender, receiver;
        peer_replica said;
        if (peer_turn_decode(body, &sender, &receiver) < 0 || sender != from->id || receiver != p->id)
                return RQ_EPROTO;
        for (size_t at = 0; at < payload.size;) {
                if (peer_replica_decode(payload, &at, &said) < 0)
                        return RQ_EPROTO;
                peer_replica *known = news_of(p, said.id);
                if (known == NULL)
                        return RQ_ENOMEM;
                *known = said;
        }
        return RQ_OK;
}

const peer_replica *peers_news_of(const peers *p, raft_id id) {
        const peer_replica *all = (const peer_replica *) (const void *) p->replicas.data;
        for (size_t i = 0; i < p->replicas.size / sizeof *all; i++)
                if (all[i].id == id)
                        return &all[i];
        return NULL;
}

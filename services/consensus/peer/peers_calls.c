/* Decides whom this node calls. Voters call each other, and send on the connections that they have made. A read replica
 * calls the voters, and both sides send on its connections, so that nobody has to reach it. A node of an older version
 * calls everybody, and is called back. */
#include "peer/peers_state.h"

#include "base/cleanup.h"
#include "base/clock.h"

enum {
        LOOK_US          = PEER_DIAL_WAIT_US + PEER_HELLO_WAIT_US,
        LOOK_KEPT_US     = 2000000,  /* so long the result of a look answers further questions */
        QUIET_US         = 5000000,  /* of an idle two-way connection, until TCP probes it */
        PROBE_US         = 1000000,
        QUIET_INTERVALS  = 3,        /* the same on a metered link, in contact intervals */
        REPORT_INTERVALS = 4,
};

/* --- the rules -------------------------------------------------------------- */

bool peers_is_replica(const remote *r) { return r->listed_as_replica && !r->named; }

static bool has_called_two_way(const remote *r) {
        return (r->in[PEER_CONTROL] != NULL && r->in[PEER_CONTROL]->two_way) ||
               (r->in[PEER_BULK] != NULL && r->in[PEER_BULK]->two_way);
}

bool peers_calls_member(const peers *p, const remote *r) {
        const bool dials_only = r->heard ? r->dials_only : p->replicas_dial;
        /* An older leader doesn't tell replicas of each other, so one of each pair calls the other until it's gone. */
        const bool keeps_mesh = !p->replicas_dial && p->o.self.dials_only && p->id < r->id;
        return !has_called_two_way(r) && (!peers_is_replica(r) || !dials_only || keeps_mesh);
}

bool peers_are_two_way(const peer_hello *dialer, const peer_hello *acceptor) {
        return dialer->dials_only && !dialer->visitor && dialer->class != PEER_SNAPSHOT &&
               acceptor->protocol_minor >= PEER_MINOR_TWO_WAY && acceptor->feature_level >= REPLICAS_LEVEL;
}

peer_link *peers_link_to(const remote *r, peer_class class) {
        if (class == PEER_SNAPSHOT && r->snapshot_rides)
                class = PEER_BULK;
        if (r->in[class] != NULL && r->in[class]->two_way)
                return r->in[class]->link;
        return r->out[class].up ? r->out[class].link : NULL;
}

uint64_t peers_contact_interval_us(const peers *p, const remote *r) {
        const uint32_t own_ms = p->o.self.dials_only ? p->o.self.contact_interval_ms : 0;
        const uint32_t its_ms = r != NULL && peers_is_replica(r) ? r->contact_interval_ms : 0;
        return (own_ms > its_ms ? own_ms : its_ms) * UINT64_C(1000);
}

uint64_t peers_report_interval_us(const peers *p, raft_id id) {
        const remote *r = peers_member(p, id);
        return r != NULL ? REPORT_INTERVALS * peers_contact_interval_us(p, r) : 0;
}

void peers_use_two_way(const peers *p, const remote *r, peer_link *link) {
        const uint64_t quiet_us = QUIET_INTERVALS * peers_contact_interval_us(p, r);
        peer_link_trust(link);
        peer_link_set_patience(link, quiet_us > QUIET_US ? quiet_us : QUIET_US,
                               PROBE_US + 2 * (uint64_t) peer_link_rtt_us(link));
}

/* --- following the rules ---------------------------------------------------- */

void peers_call_if_wanted(peers *p, remote *r) {
        if (peers_out_is_wanted(r) || r->unusable_address || (r->id != 0 && !peers_calls_member(p, r)))
                return;
        if (p->calls == PEERS_CALLS_NOBODY || (r->id != 0 && p->calls == PEERS_CALLS_SEEDS && !r->located)) {
                r->problem = "this node isn't where its log has it, and doesn't call the members there";
                return;
        }
        rq_err err = peers_out_begin(p, r, PEER_CONTROL, &r->out[PEER_CONTROL]);
        if (err >= 0 && r->id != 0)
                err = peers_out_begin(p, r, PEER_BULK, &r->out[PEER_BULK]);
        r->problem = err >= 0 ? "" : err == RQ_EINVAL ? "its address is not host:port" : "this node is out of memory";
        if (err < 0)
                peers_out_end(&r->out[PEER_CONTROL]);
        /* Such an address was configured before addresses were checked. The member may still call this node. */
        r->unusable_address = err == RQ_EINVAL;
        if (r->unusable_address)
                (void) rq_log_error(err, "The address \"%s\" is not host:port", r->address);
}

void peers_stop_calling(peers *p, remote *r) {
        const bool was_up = r->out[PEER_CONTROL].up || r->out[PEER_BULK].up, had_snapshot = r->out[PEER_SNAPSHOT].up;
        for (size_t i = 0; i < PEER_CLASSES; i++)
                peers_out_end(&r->out[i]);
        peers_drop_relayed(r);
        r->refused_us = 0;
        r->problem = "";
        peers_update_up(p, r);
        if (had_snapshot && r->wants_snapshot)
                p->o.snapshots.on_link(p->o.snapshots.arg, r->id, false);
        if (was_up)
                p->o.callbacks.on_down(p->o.callbacks.arg, r->id, false);
}

/* A snapshot has a connection of its own, or rides on the bulk connection of a member that isn't called. */
static void connect_for_snapshot(peers *p, remote *r) {
        outbound *out = &r->out[PEER_SNAPSHOT];
        if (!r->wants_snapshot) {
                peers_out_end(out);
                r->snapshot_rides = false;
        } else if (peers_out_is_wanted(r) && out->dial == NULL) {
                (void) peers_out_begin(p, r, PEER_SNAPSHOT, out); /* without memory, the sender gives up in time */
        } else if (!r->snapshot_rides && r->in[PEER_BULK] != NULL && r->in[PEER_BULK]->two_way) {
                r->snapshot_rides = true;
                p->o.snapshots.on_link(p->o.snapshots.arg, r->id, true);
        }
}

rq_err peers_snapshot_connect(peers *p, raft_id to) {
        remote *r = peers_member(p, to);
        if (r == NULL)
                return RQ_ENOENT;
        if (r->unusable_address && peers_calls_member(p, r))
                return RQ_EINVAL;
        peers_out_end(&r->out[PEER_SNAPSHOT]); /* the connection of an earlier snapshot */
        r->snapshot_rides = false;
        r->wants_snapshot = true;
        peers_review_later(p);
        return RQ_OK;
}

void peers_snapshot_disconnect(peers *p, raft_id to) {
        remote *r = peers_member(p, to);
        if (r == NULL || !r->wants_snapshot)
                return;
        r->wants_snapshot = false;
        peers_review_later(p);
}

void peers_review_later(peers *p) {
        p->review_is_due = true;
        peers_touch(p, false);
}

void peers_review(peers *p) {
        if (!RQ_TAKE(p->review_is_due, false))
                return;
        peers_drop_unnamed(p);
        for (size_t i = 0; i < p->member_count; i++) {
                remote *r = p->members[i];
                if (r->moves && !r->out[PEER_CONTROL].up && !r->out[PEER_BULK].up) {
                        r->moves = false;
                        peers_move(p, r, r->named_addr);
                }
                if (peers_out_is_wanted(r) && !peers_calls_member(p, r))
                        peers_stop_calling(p, r);
                peers_call_if_wanted(p, r);
                connect_for_snapshot(p, r);
        }
}

void peers_set_calls(peers *p, peers_calls calls) {
        p->calls = calls;
        for (size_t i = 0; i < p->seed_count; i++)
                peers_call_if_wanted(p, p->seeds[i]);
        for (size_t i = 0; i < p->member_count; i++)
                peers_call_if_wanted(p, p->members[i]);
}

void peers_set_level(peers *p, uint32_t level) {
        if (p->replicas_dial != (level >= REPLICAS_LEVEL))
                peers_review_later(p);
        p->replicas_dial = level >= REPLICAS_LEVEL;
}

/* HELLO says how a node's connections are used, so they are made anew. */
void peers_set_role(peers *p, bool is_replica) {
        const bool dials_only = is_replica && peer_build_level() >= REPLICAS_LEVEL;
        if (p->o.self.dials_only == dials_only)
                return;
        p->o.self.dials_only = dials_only;
        peers_forget_voters(p);
        for (size_t i = 0; i < p->member_count; i++)
                for (size_t class = 0; class < PEER_SNAPSHOT; class++) {
                        const remote *r = p->members[i];
                        peer_link_close(r->out[class].link, RQ_ECANCELED);
                        if (r->in[class] != NULL && r->in[class]->two_way)
                                peer_link_close(r->in[class]->link, RQ_ECANCELED);
                }
}

/* --- looking at the address of a member that isn't called ------------------- */

void peers_end_look(remote *r, const char *problem) {
        if (r->look.dial == NULL)
                return;
        peers_out_end(&r->look);
        r->look_us = rq_clock_mono_us();
        r->look_problem = problem;
}

void peers_end_looks(void *arg) {
        peers *p = arg;
        for (size_t i = 0; i < p->member_count; i++)
                peers_end_look(p->members[i], "no answer");
        peers_touch(p, false);
}

peers_sight peers_look_at_member(peers *p, raft_id id, const char **ret_problem) {
        remote *r = peers_member(p, id);
        *ret_problem = "this node calls nobody for now";
        if (r == NULL || p->calls != PEERS_CALLS_ALL)
                return PEERS_SIGHT_MISSING;
        if (r->look.dial != NULL)
                return PEERS_SIGHT_PENDING;
        if (r->look_us != 0 && rq_clock_mono_us() - r->look_us < LOOK_KEPT_US) {
                *ret_problem = r->look_problem;
                return r->look_problem == NULL ? PEERS_SIGHT_THERE : PEERS_SIGHT_MISSING;
        }
        *ret_problem = "its address is not host:port";
        if (peers_out_begin(p, r, PEER_CONTROL, &r->look) < 0)
                return PEERS_SIGHT_MISSING;
        rq_timer_set(&p->looks_timer, LOOK_US);
        return PEERS_SIGHT_PENDING;
}

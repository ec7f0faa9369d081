#include "membership/left_behind.h"

#include <stdio.h>

#include "base/address.h"
#include "base/clock.h"
#include "log/log_fields.h"

struct left_behind {
        node_context *node;

        succession s;         /* before_count 0: none is known */
        bool asked;           /* all other members have answered since the start, or had the time to */
        uint64_t begin_us;    /* since when others can answer: to read the log may take longer than an election */
        rq_uuid claimed;      /* the successor that a node has spoken of last, which isn't believed by that alone */
        char sought[SUCCESSION_ADDRESSES_MAX + 1];
        char text[LEFT_BEHIND_TEXT_BYTES];
};

/* --- this node -------------------------------------------------------------- */

static void describe(struct left_behind *b) {
        char address[RQ_ADDRESS_BYTES_MAX] = "";
        size_t at = 0;
        (void) rq_address_next(b->s.addresses, &at, address);
        const bool is_named = succession_lists(b->s.addresses, b->node->o.config.raft_addr); /* and isn't there yet */
        (void) snprintf(b->text, sizeof b->text,
                        "this cluster was recovered without this node, by the one at %.128s%s, and start it", address,
                        is_named
                                ? ", which counts on this node, too: stop it, put the same peers.json into the folder "
                                  "raft of its data directory"
                                : ": to bring this node in, stop it, run rqd recover --rejoin with its data directory");
}

bool left_behind_load(struct left_behind *b, bool is_formed) {
        succession *s = &b->s;
        if (b->begin_us == 0)
                b->begin_us = rq_clock_mono_us();
        rq_err r = succession_load(b->node->o.io, b->node->o.dir_fd, s);
        if (r < 0) {
                *s = (succession) {0};
                if (r != RQ_ENOENT) /* the nodes that know of it say it again */
                        rq_log_warning("Cannot read %s/" SUCCESSION_NAME
                                       " (%s): what this node knew of a recovery is lost",
                                       b->node->o.dir_path, rq_err_text(r));
        }
        const bool is_left_behind = is_formed && s->left_behind && succession_names(s, &b->node->cluster_id);
        if (is_formed && !is_left_behind) {
                s->left_behind = false; /* it has joined since */
                if (!rq_uuid_equal(&s->successor, &b->node->cluster_id))
                        *s = (succession) {0}; /* of a recovery that was cut short */
        }
        b->text[0] = '\0';
        if (!is_left_behind)
                return false;
        describe(b);
        rq_log_event(LOG_ERR, RQ_MSG_REMOVED, "Node \"%s\" is not a member and rejects writes: %s",
                     b->node->identity.node_id, b->text);
        return true;
}

const char *left_behind_join(struct left_behind *b) {
        succession s;
        if (succession_load(b->node->o.io, b->node->o.dir_fd, &s) < 0 || !s.left_behind)
                return "";
        b->s = s;
        return b->s.addresses;
}

bool left_behind_names(const struct left_behind *b, const rq_uuid *cluster_id) {
        return succession_names(&b->s, cluster_id);
}

const char *left_behind_text(const struct left_behind *b) { return b->text; }

/* Whether the other voters have answered: those that run have said what they know, and where none runs, nobody has
 * recovered the cluster. One that doesn't answer is waited for no longer than an election takes. */
static bool have_answered(const struct left_behind *b) {
        const membership *m = node_members(b->node);
        peers_view view;
        if (rq_clock_mono_us() - b->begin_us >= b->node->o.config.election_us)
                return true;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != b->node->raft_id && m->members[i].voter && !peers_is_up(b->node->peers, id) &&
                    !(peers_view_of(b->node->peers, id, &view) && view.refused))
                        return false;
        }
        return true;
}

bool left_behind_may_vote(struct left_behind *b) {
        b->asked = b->asked || have_answered(b);
        return b->asked;
}

/* --- telling others --------------------------------------------------------- */

static void list_members(const node_context *node, char list[static SUCCESSION_ADDRESSES_MAX + 1]) {
        const membership *m = node_members(node);
        succession_add_address(list, node->o.config.raft_addr);
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                succession_add_address(list, m->members[i].raft_addr);
}

bool left_behind_tells(const struct left_behind *b, const peer_hello *to, rq_buf *ret_content) {
        succession s = b->s;
        if (node_is_unformed(b->node) || s.before_count == 0 ||
            !(succession_names(&s, &to->cluster_id) || rq_uuid_equal(&s.successor, &to->cluster_id)))
                return false;
        if (!node_is_left_behind(b->node)) {
                s.addresses[0] = '\0';
                list_members(b->node, s.addresses);
        }
        s.left_behind = false;
        return succession_encode(&s, ret_content) >= 0;
}

void left_behind_seek(struct left_behind *b) {
        char addresses[PEERS_SEEDS_MAX][RQ_ADDRESS_BYTES_MAX], sought[SUCCESSION_ADDRESSES_MAX + 1] = "",
                members[SUCCESSION_ADDRESSES_MAX + 1] = "";
        const char *list[PEERS_SEEDS_MAX];
        size_t count = 0;
        /* A node that stands elsewhere wouldn't be believed: it may be a copy. */
        if (node_is_unformed(b->node) || node_is_left_behind(b->node) ||
            !succession_lists(b->s.former, b->node->o.config.raft_addr))
                return;
        list_members(b->node, members);
        for (size_t at = 0; count < PEERS_SEEDS_MAX && rq_address_next(b->s.former, &at, addresses[count]);) {
                if (succession_lists(members, addresses[count]))
                        continue;
                succession_add_address(sought, addresses[count]);
                list[count] = addresses[count];
                count++;
        }
        if (strcmp(sought, b->sought) == 0)
                return;
        if (peers_set_left_behind(b->node->peers, list, count) >= 0)
                memcpy(b->sought, sought, sizeof sought);
}

/* --- hearing of it ---------------------------------------------------------- */

/* Another node of this cluster knows which ones this cluster took the place of. */
static void learn(struct left_behind *b, const succession *told) {
        if (b->s.before_count >= told->before_count)
                return;
        b->s = *told;
        const rq_err r = succession_store(b->node->o.io, b->node->o.dir_fd, told);
        if (r < 0) /* it is told again */
                rq_log_warning("Cannot write %s/" SUCCESSION_NAME " (%s)", b->node->o.dir_path, rq_err_text(r));
        left_behind_seek(b);
}

/* Whether this is news for a node of a cluster that told names. Of two recoveries of one cluster the later one counts,
 * unless one of them knows of the other. */
static bool is_news(const struct left_behind *b, const succession *told) {
        const succession *s = &b->s;
        if (succession_names(s, &told->successor))
                return false;
        return !node_is_left_behind(b->node) || succession_names(told, &s->successor) ||
               (!rq_uuid_equal(&told->successor, &s->successor) && told->clock_us > s->clock_us);
}

static void fall_behind(node_context *node, const peer_hello *from, const succession *told) {
        succession s = *told;
        char uuid[RQ_UUID_TEXT_BYTES];
        s.left_behind = true;
        const rq_err r = succession_store(node->o.io, node->o.dir_fd, &s);
        if (r < 0) /* it is told again behind the next start, before it votes */
                (void) rq_log_error(r, "Cannot write %s/" SUCCESSION_NAME, node->o.dir_path);
        rq_log_event(LOG_ERR, RQ_MSG_REMOVED,
                     "This cluster was recovered without this node, as cluster %s, says node \"%s\" at %s: this node "
                     "starts anew and serves no client, since what it took would be lost",
                     rq_uuid_text(&s.successor, uuid), from->node_id, from->raft_addr);
        node_restart(node);
}

rq_err left_behind_on_told(struct left_behind *b, const peer_hello *from, bool by_address, rq_bytes content) {
        succession told;
        char uuid[RQ_UUID_TEXT_BYTES];
        rq_err r = succession_decode(content, &told);
        if (r < 0)
                return r == RQ_EVERSION ? RQ_OK : RQ_EPROTO;
        if (!node_is_running(b->node))
                return RQ_OK;
        if (rq_uuid_equal(&told.successor, &b->node->cluster_id)) {
                if (by_address)
                        learn(b, &told);
        } else if (succession_names(&told, &b->node->cluster_id) && is_news(b, &told)) {
                if (by_address)
                        fall_behind(b->node, from, &told);
                else if (!rq_uuid_equal(&b->claimed, &told.successor))
                        rq_log_notice("Node \"%s\" at %s says that this cluster was recovered as cluster %s: this node "
                                      "believes it when it hears so at the address of a member",
                                      from->node_id, from->raft_addr, rq_uuid_text(&told.successor, uuid));
                b->claimed = told.successor;
        }
        return RQ_OK;
}

/* --- a recovery ------------------------------------------------------------- */

static void add_addresses(char list[static SUCCESSION_ADDRESSES_MAX + 1], const char *from) {
        char address[RQ_ADDRESS_BYTES_MAX];
        for (size_t at = 0; rq_address_next(from, &at, address);)
                succession_add_address(list, address);
}

rq_err left_behind_store(const log_io *io, int dir_fd, const founding *f, const rq_uuid *successor) {
        succession known = {0}, s = { .successor = *successor, .clock_us = rq_clock_wall_us() };
        rq_err r = succession_load(io, dir_fd, &known);
        if (r < 0 && r != RQ_ENOENT && r != RQ_ECORRUPT)
                return r;
        succession_add(&s, &f->cluster_id);
        for (uint32_t i = 0; i < f->membership.count; i++)
                succession_add_address(s.former, f->membership.members[i].raft_addr);
        const bool names_us = succession_names(&known, &f->cluster_id);
        if (known.left_behind && names_us) { /* this recovery gives up the cluster that left the node behind */
                if (!rq_uuid_equal(&known.successor, successor)) /* else by the same peers.json */
                        succession_add(&s, &known.successor);
                add_addresses(s.former, known.addresses);
        }
        if (names_us || rq_uuid_equal(&known.successor, &f->cluster_id)) {
                for (size_t i = 0; i < known.before_count; i++)
                        succession_add(&s, &known.before[i]);
                add_addresses(s.former, known.former);
        }
        return succession_store(io, dir_fd, &s);
}

rq_err left_behind_init(struct left_behind *b, node_context *node) {
        b->node = node;
        return RQ_OK;
}

const part left_behind_part = { .size = sizeof(struct left_behind) };

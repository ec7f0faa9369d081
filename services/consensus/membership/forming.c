#include "membership/forming.h"

#include <stdlib.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "membership/founding.h"
#include "membership/join_check.h"
#include "membership/joining.h"
#include "membership/unseen.h"
#include "peer/peer_seal.h"
#include "sql_rules.h"

enum { TEXT_BYTES_MAX = 1024, PROBLEM_MS = 10000 };

struct forming {
        forming_options o;
        rq_task finish;
        rq_timer timeout, again;
        uint64_t again_us;          /* after that time from the last look; 0: it isn't set */
        bool listed;                /* by names: the directory has answered, */
        bool named;                 /* and has this node's address */
        rq_err result;              /* of finish */
        bool finished;
        uint32_t count;             /* nodes that are there, with this one */
        char text[TEXT_BYTES_MAX];
        rq_log_limit limit;
};

/* The nodes that are there. */
typedef struct company {
        membership members;         /* this node first */
        char problem[TEXT_BYTES_MAX]; /* "": none */
        const peer_hello *cluster;  /* one of them is in a cluster, and will tell of it */
        bool cluster_listed;        /* it is at an address that this node was told to ask */
} company;

static void finish(void *arg) {
        forming *f = arg;
        /* Either callback may free f. */
        if (f->result < 0)
                f->o.on_failed(f->o.arg, f->result);
        else
                f->o.on_formed(f->o.arg);
}

static void finish_with(forming *f, rq_err result) {
        if (f->finished)
                return;
        f->finished = true;
        f->result = result;
        rq_timer_cancel(&f->timeout);
        rq_timer_cancel(&f->again);
        rq_task_post(&f->finish);
}

/* Returns the first listed address that serves HTTP, or NULL. */
static const char *find_http_port(const forming *f) {
        peers_seed seed;
        for (size_t cursor = 0; peers_next_seed(f->o.peers, &cursor, &seed);)
                if (seed.hello == NULL && seed.is_http)
                        return seed.address;
        return NULL;
}

static void on_timeout(void *arg) {
        forming *f = arg;
        const char *http_port = find_http_port(f);
        /* A restart wouldn't help. The node stays up, so that those that list its HTTP port see their mistake too. */
        if (http_port != NULL) {
                (void) rq_log_error_event(RQ_ECONFIG, RQ_MSG_NOT_FORMED,
                                          "Cannot form a cluster: %s " JOIN_CHECK_HTTP_PORT ". " JOIN_CHECK_REMEDY,
                                          http_port);
                rq_timer_set(&f->timeout, f->o.timeout_us);
                return;
        }
        finish_with(f, rq_log_error_event(RQ_ETIMEOUT, RQ_MSG_NOT_FORMED,
                                          "No cluster was formed in time (-bootstrap-expect-timeout): %s", f->text));
}

/* --- who is there ----------------------------------------------------------- */

static void complain(company *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void complain(company *c, const char *format, ...) {
        va_list args;
        if (c->problem[0] != '\0')
                return; /* one problem at a time */
        va_start(args, format);
        (void) vsnprintf(c->problem, sizeof c->problem, format, args);
        va_end(args);
}

/* Whether a node can be one more founder. False: it is in the list already, or its id or address is
 * taken. */
static bool check_distinct(company *c, const peer_hello *hello) {
        for (uint32_t i = 0; i < c->members.count; i++) {
                const member *m = &c->members.members[i];
                const bool same_node = strcmp(m->node_id, hello->node_id) == 0;
                const bool same_address = strcmp(m->raft_addr, hello->raft_addr) == 0;
                if (rq_uuid_equal(&m->disk_uuid, &hello->disk_uuid)) {
                        if (!same_node || !same_address)
                                complain(c,
                                         "node \"%s\" at %s and node \"%s\" at %s have the same disk uuid: one data "
                                         "directory is a copy of the "
                                         "other; a new node needs an empty one",
                                         m->node_id, m->raft_addr, hello->node_id, hello->raft_addr);
                        return false;
                }
                if (same_node)
                        complain(c, "two nodes are called \"%s\", at %s and at %s: give each its own -node-id",
                                 m->node_id, m->raft_addr, hello->raft_addr);
                else if (same_address)
                        complain(c, "nodes \"%s\" and \"%s\" both advertise %s: give each its own -raft-adv-addr",
                                 m->node_id, hello->node_id, m->raft_addr);
                else if (membership_raft_id(&m->disk_uuid) == membership_raft_id(&hello->disk_uuid))
                        complain(c,
                                 "nodes \"%s\" and \"%s\" have the same id by chance: empty the data directory of one",
                                 m->node_id, hello->node_id);
        }
        return true;
}

static void add_node(company *c, const peer_hello *hello) {
        member *m = &c->members.members[c->members.count++];
        *m = (member) { .disk_uuid = hello->disk_uuid, .voter = true, .witness = hello->witness };
        memcpy(m->node_id, hello->node_id, sizeof m->node_id);
        memcpy(m->raft_addr, hello->raft_addr, sizeof m->raft_addr);
}

/* Finds a founder that doesn't count, since it has shown no user. NULL: there is none. */
static const peer_hello *find_stranger(const forming *f, const company *c) {
        size_t cursor = 0;
        const peer_hello *hello;
        while (f->o.asks_users && (hello = peers_next_hello(f->o.peers, &cursor)) != NULL)
                if (hello->expect > 1 && rq_uuid_is_zero(&hello->cluster_id) &&
                    membership_find(&c->members, membership_raft_id(&hello->disk_uuid)) == NULL)
                        return hello;
        return NULL;
}

/* Looks for nodes that are in a cluster. */
static void look_for_clusters(const forming *f, company *c) {
        size_t cursor = 0;
        const peer_hello *hello;
        peers_seed seed;
        while ((hello = peers_next_hello(f->o.peers, &cursor)) != NULL)
                if (!rq_uuid_is_zero(&hello->cluster_id))
                        c->cluster = hello;
        for (cursor = 0; peers_next_seed(f->o.peers, &cursor, &seed);)
                if (seed.hello != NULL && !rq_uuid_is_zero(&seed.hello->cluster_id)) {
                        c->cluster = seed.hello;
                        c->cluster_listed = true;
                }
}

/* Walks over the nodes that may found with this one. Who founds alone asks those that it was told of, whoever they are;
 * another one may call it before it has founded. */
static const peer_hello *next_founder(const forming *f, size_t *cursor) {
        const bool asks_only = f->o.by_names && f->o.expect == 1;
        const peer_hello *hello = NULL;
        peers_seed seed;
        while (asks_only ? peers_next_seed(f->o.peers, cursor, &seed)
                         : (hello = peers_next_hello(f->o.peers, cursor)) != NULL) {
                if (asks_only)
                        hello = seed.hello;
                /* A node that expects nobody else joins what several have founded. */
                if (hello != NULL && rq_uuid_is_zero(&hello->cluster_id) && hello->expect > (f->o.expect > 1) &&
                    (asks_only || !f->o.asks_users || peers_is_vouched(f->o.peers, hello)))
                        return hello;
        }
        return NULL;
}

static void check_witness(const forming *f, company *c) {
        const member *witness = membership_witness(&c->members);
        const peer_hello *hello;
        if (witness == NULL)
                return;
        if (membership_full_voter_count(&c->members) + 1 < c->members.count)
                complain(c, "more than one node is started with -witness: a cluster has one witness");
        for (size_t cursor = 0; (hello = next_founder(f, &cursor)) != NULL;)
                if (hello->feature_level < WITNESS_LEVEL)
                        complain(c, "node \"%s\" at %s is of a version before 0.3, which knows no witness: upgrade it "
                                    "first", hello->node_id, hello->raft_addr);
}

static void look_around(const forming *f, company *c) {
        size_t cursor = 0;
        const peer_hello *hello;
        *c = (company) { .members.count = 1 };
        look_for_clusters(f, c);
        member *self = &c->members.members[0];
        self->disk_uuid = f->o.self.disk_uuid;
        self->voter = true;
        self->witness = f->o.witness;
        (void) snprintf(self->node_id, sizeof self->node_id, "%s", f->o.self.node_id);
        (void) snprintf(self->raft_addr, sizeof self->raft_addr, "%s", f->o.raft_addr);
        while ((hello = next_founder(f, &cursor)) != NULL) {
                if (hello->expect != f->o.expect)
                        complain(c,
                                 "node \"%s\" at %s expects %u nodes, this one %u: -bootstrap-expect must be the same",
                                 hello->node_id, hello->raft_addr, hello->expect, f->o.expect);
                if (!check_distinct(c, hello))
                        continue;
                if (c->members.count == RAFT_VOTERS_MAX)
                        complain(c, "more than %d nodes are there", RAFT_VOTERS_MAX);
                else
                        add_node(c, hello);
        }
        check_witness(f, c);
        if (c->members.count > f->o.expect)
                complain(c,
                         "%u nodes are there, and -bootstrap-expect says %u: which of them are the cluster can't be "
                         "known. Set it to the number of nodes that form the cluster, the same on all",
                         c->members.count, f->o.expect);
}

/* Looks again then, or before. Nothing else may tell that time has passed. */
static void look_again(forming *f, uint64_t after_us) {
        if (f->again_us == 0 || after_us < f->again_us)
                rq_timer_set(&f->again, after_us);
        f->again_us = f->again_us == 0 || after_us < f->again_us ? after_us : f->again_us;
}

/* Whether there can be a cluster that this node doesn't see, or one that is formed without it. Says so in text. */
static bool may_be_elsewhere(forming *f, company *c, char text[static TEXT_BYTES_MAX]) {
        const uint64_t now_us = rq_clock_mono_us();
        unseen u;
        if (!f->o.by_names)
                return false;
        unseen_look(f->o.peers, f->o.raft_addr, f->o.start_us, now_us, &u);
        if (u.until_us > now_us)
                look_again(f, u.until_us - now_us);
        if (!f->listed) {
                (void) snprintf(text, TEXT_BYTES_MAX, "waiting for the addresses of other nodes");
        } else if (u.count >= f->o.expect && u.silent != NULL) {
                complain(c,
                         "nothing is known of %s (%s), and there may be a cluster. Start its node, or take that "
                         "address out of the directory if it is an old one. -bootstrap-expect, here %u, is the number "
                         "of nodes that form the cluster, the same on all",
                         u.silent, u.problem, f->o.expect);
        } else if (u.count >= f->o.expect && u.refused != NULL) {
                (void) snprintf(text, TEXT_BYTES_MAX,
                                "nobody listens at %s: waiting for %.0f s, as long as a start takes", u.refused,
                                (double) f->o.start_us / 1e6);
        } else if (u.count >= f->o.expect) {
                (void) snprintf(text, TEXT_BYTES_MAX, "asking the addresses that were found");
        } else if (f->o.expect == 1 && !f->named) {
                complain(c,
                         "no node is at the addresses that were found, and this node's isn't among them: have the "
                         "directory name %s, or set -raft-adv-addr to the address that it names",
                         f->o.raft_addr);
        } else {
                return false;
        }
        return true;
}

/* --- founding --------------------------------------------------------------- */

static int by_disk(const void *a, const void *b) {
        return memcmp(((const member *) a)->disk_uuid.bytes, ((const member *) b)->disk_uuid.bytes, RQ_UUID_BYTES);
}

/* Whether this node is the one that founds the cluster. All nodes find the same one, so that hardly
 * ever two of them found. */
static bool is_founder(const forming *f, membership *members) {
        qsort(members->members, members->count, sizeof members->members[0], by_disk);
        const member *first = &members->members[members->members[0].witness && members->count > 1];
        return !f->o.witness && rq_uuid_equal(&first->disk_uuid, &f->o.self.disk_uuid);
}

/* An older node could not read a first record that sets foreign keys. */
static record_keys initial_keys(const forming *f) {
        const peer_hello *hello;
        for (size_t cursor = 0; (hello = next_founder(f, &cursor)) != NULL;)
                if (!sql_rules_at(hello->feature_level).loads_check_foreign_keys)
                        return RECORD_KEYS_STAY;
        return f->o.keys;
}

static void found(forming *f, membership *members) {
        RQ_CLEANUP(rq_buf_done) rq_buf record = {0};
        char cluster[RQ_UUID_TEXT_BYTES];
        const rq_uuid database_id = rq_uuid_random();
        if (membership_witness(members) != NULL)
                peer_seal_make_key(members);
        rq_err r = founding_encode(members, &database_id, rq_clock_wall_us(), initial_keys(f), &record);
        if (r < 0)
                (void) rq_log_error(r, "Cannot found a cluster of %u nodes", members->count);
        else
                r = founding_adopt(f->o.io, f->o.dir_fd, f->o.dir_path, &f->o.self, rq_buf_bytes(&record));
        if (r >= 0)
                rq_log_event(LOG_NOTICE, RQ_MSG_FORMED, "Bootstrapped cluster %s of %u nodes",
                             rq_uuid_text(&database_id, cluster), members->count);
        finish_with(f, r);
}

void forming_look(forming *f) {
        company c;
        char text[TEXT_BYTES_MAX];
        uint32_t more;
        if (f->finished)
                return;
        rq_timer_cancel(&f->again);
        f->again_us = 0;
        look_around(f, &c);
        f->count = c.members.count;
        (void) snprintf(text, sizeof text, "%u of %u nodes are there", c.members.count, f->o.expect);
        peers_seed rejected;
        if (unseen_find_rejected(f->o.peers, &rejected))
                (void) snprintf(text + strlen(text), sizeof text - strlen(text), "; %s: %s", rejected.address,
                                rejected.problem);
        /* If users are asked for, a caller's word that there is a cluster doesn't stop the founding: a
         * node that has shown no user may say what it likes. */
        const bool founded = c.cluster != NULL && (c.cluster_listed || !f->o.asks_users);
        const bool elsewhere = !founded && may_be_elsewhere(f, &c, text);
        if (c.problem[0] != '\0')
                (void) snprintf(text, sizeof text, "%s", c.problem);
        else if (founded)
                (void) snprintf(text, sizeof text,
                                "node \"%s\" at %s is in a cluster already, and hasn't told yet that this node belongs "
                                "to it",
                                c.cluster->node_id, c.cluster->raft_addr);
        const peer_hello *stranger = elsewhere || founded ? NULL : find_stranger(f, &c);
        if (stranger != NULL && c.problem[0] == '\0')
                (void) snprintf(text, sizeof text,
                                "%u of %u nodes are there; node \"%s\" at %s doesn't count before it shows a user of "
                                "-auth who may join (-join-as)",
                                c.members.count, f->o.expect, stranger->node_id, stranger->raft_addr);
        if (strcmp(text, f->text) != 0) {
                (void) snprintf(f->text, sizeof f->text, "%s", text);
                if (c.problem[0] == '\0')
                        rq_log_info("Forming a cluster: %s", text);
        }
        if (c.problem[0] != '\0') {
                if (rq_log_allowed(&f->limit, &more))
                        (void) rq_log_error_event(RQ_ECONFIG, RQ_MSG_NOT_FORMED, "Cannot form a cluster: %s", text);
                else
                        look_again(f, PROBLEM_MS * 1000);
                return;
        }
        if (!founded && !elsewhere && c.members.count == f->o.expect && is_founder(f, &c.members))
                found(f, &c.members);
}

rq_err forming_found(forming *f, const peer_hello *from, bool virgin, rq_bytes record) {
        if (f->finished)
                return RQ_OK;
        if (f->o.asks_users && !peers_is_vouched(f->o.peers, from))
                return RQ_ECANCELED; /* it connects again when its user has been looked at */
        switch (founding_judge(&f->o.self, true, record, virgin)) {
        case FOUNDING_ADOPT: break;
        case FOUNDING_SAME: return RQ_OK;
        case FOUNDING_INVALID: return RQ_EPROTO;
        case FOUNDING_KEEP:
        case FOUNDING_FOREIGN:
                if (rq_log_allowed(&f->limit, &(uint32_t) {0}))
                        rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                                     "Node \"%s\" at %s is in a cluster that this node is not a member of",
                                     from->node_id, from->raft_addr);
                return RQ_EACCES;
        }
        rq_err r = founding_adopt(f->o.io, f->o.dir_fd, f->o.dir_path, &f->o.self, record);
        if (r >= 0)
                rq_log_event(LOG_NOTICE, RQ_MSG_FORMED, "Joined the bootstrap led by node \"%s\" at %s", from->node_id,
                             from->raft_addr);
        finish_with(f, r);
        return RQ_OK;
}

/* --- life ------------------------------------------------------------------- */

static rq_err set_list(forming *f, const char *join) {
        char address[RQ_ADDRESS_BYTES_MAX];
        size_t count = 0;
        const rq_err r = joining_set_seeds(f->o.peers, join, f->o.raft_addr, &count);
        f->listed = join[0] != '\0';
        f->named = false;
        for (size_t at = 0; f->o.by_names && rq_address_next(join, &at, address);)
                f->named = f->named || unseen_is_own(address, f->o.raft_addr);
        if (r >= 0 && count == 0 && f->o.expect > 1 && !f->o.by_names)
                return rq_log_error(RQ_ECONFIG, "-bootstrap-expect %u wants -join with the addresses of all nodes",
                                    f->o.expect);
        return r;
}

rq_err forming_set_join(forming *f, const char *join) {
        const rq_err r = set_list(f, join);
        forming_look(f);
        return r;
}

static void on_again(void *arg) { forming_look(arg); }

rq_err forming_new(const forming_options *options, forming **ret_forming) {
        if (options->expect < 1 || options->expect > RAFT_VOTERS_MAX)
                return rq_log_error(RQ_ECONFIG, "-bootstrap-expect %u: a cluster has at most %d voters",
                                    options->expect, RAFT_VOTERS_MAX);
        forming *f = calloc(1, sizeof *f);
        if (f == NULL)
                return RQ_ENOMEM;
        f->o = *options;
        f->limit = (rq_log_limit) { .interval_ms = PROBLEM_MS, .burst = 2 };
        rq_err r = rq_task_init(&f->finish, f->o.loop, finish, f);
        if (r >= 0)
                r = rq_timer_init(&f->timeout, f->o.loop, on_timeout, f);
        if (r >= 0)
                r = rq_timer_init(&f->again, f->o.loop, on_again, f);
        if (r >= 0)
                r = set_list(f, f->o.join);
        if (r < 0) {
                (void) forming_free(f);
                return r;
        }
        f->o.join = NULL;
        if (f->o.timeout_us > 0)
                rq_timer_set(&f->timeout, f->o.timeout_us);
        forming_look(f);
        *ret_forming = f;
        return RQ_OK;
}

forming *forming_free(forming *f) {
        if (f == NULL)
                return NULL;
        (void) peers_set_seeds(f->o.peers, NULL, 0);
        rq_task_done(&f->finish);
        if (f->timeout.event != NULL)
                rq_timer_done(&f->timeout);
        if (f->again.event != NULL)
                rq_timer_done(&f->again);
        free(f);
        return NULL;
}

const char *forming_text(const forming *f) { return f->text; }
uint32_t forming_count(const forming *f) { return f->count; }

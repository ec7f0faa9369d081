#include "membership/recovery.h"

#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "config/config.h"
#include "io/base_file.h"
#include "io/read_only_io.h"
#include "io/starts_file.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "membership/founding.h"
#include "membership/left_behind.h"
#include "membership/rejoining.h"
#include "membership/roll_call.h"
#include "service/service.h"

#define PEERS_FOLDER "../raft"
#define PEERS_NAME "peers.json"
#define PEERS_DONE_NAME "peers.info"

enum { PEERS_BYTES_MAX = 256 * 1024 };

/* --- what is to be ---------------------------------------------------------- */

/* FNV-1a, 64 bits. It keeps no secret: it only tells two recoveries apart. */
static uint64_t hash(uint64_t begin, rq_bytes bytes) {
        uint64_t h = begin;
        for (size_t i = 0; i < bytes.size; i++)
                h = (h ^ bytes.data[i]) * UINT64_C(0x100000001b3);
        return h;
}

rq_uuid recovery_cluster_id(const rq_uuid *before, rq_bytes members) {
        const uint64_t begins[] = { UINT64_C(0xcbf29ce484222325), UINT64_C(0x9ae16a3b2f90404f) };
        rq_uuid id;
        for (size_t i = 0; i < 2; i++)
                rq_put_u64(id.bytes + 8 * i, hash(hash(begins[i], rq_bytes_of(before->bytes, RQ_UUID_BYTES)), members));
        id.bytes[0] |= 1; /* not zero */
        return id;
}

static int by_node(const void *a, const void *b) {
        return strcmp(((const member *) a)->node_id, ((const member *) b)->node_id);
}

static rq_err wrong(rq_buf *problem, const char *format, ...) __attribute__((format(printf, 2, 3)));

static rq_err wrong(rq_buf *problem, const char *format, ...) {
        char text[1024];
        va_list args;
        va_start(args, format);
        (void) vsnprintf(text, sizeof text, format, args);
        va_end(args);
        return rq_buf_append(problem, text, strlen(text) + 1) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
}

static const member *find_node(const membership *members, const char *node_id) {
        const member *found = NULL;
        /* Of a lost disk and the one that replaces it: the one that votes. */
        for (uint32_t i = 0; i < members->count; i++)
                if (strcmp(members->members[i].node_id, node_id) == 0 && (found == NULL || members->members[i].voter))
                        found = &members->members[i];
        return found;
}

static rq_err parse_one(json_t *one, size_t place, const membership *known, membership *members, rq_buf *problem) {
        const char *id = json_string_value(json_object_get(one, "id")),
                   *address = json_string_value(json_object_get(one, "address"));
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        json_t *non_voter = json_object_get(one, "non_voter");
        if (id == NULL || address == NULL || (non_voter != NULL && !json_is_boolean(non_voter)))
                return wrong(problem,
                             "element %zu must be {\"id\": TEXT, \"address\": \"HOST:PORT\", \"non_voter\": false}",
                             place + 1);
        if (rq_address_split(address, host, port) < 0 || host[0] == '\0' || strlen(address) > MEMBERSHIP_ADDRESS_MAX)
                return wrong(problem, "element %zu: \"%.200s\" is not host:port", place + 1, address);
        if (find_node(members, id) != NULL)
                return wrong(problem, "found duplicate ID in configuration: %.200s", id);
        const member *found = find_node(known, id);
        if (found == NULL)
                return wrong(problem,
                             "node \"%.200s\" was not a member of this cluster as far as this node knows: leave it "
                             "out, and let it join "
                             "afterwards with an empty data directory",
                             id);
        if (found->witness)
                return wrong(problem, "node \"%.200s\" is a witness: leave it out, and let it join afterwards with an "
                             "empty data directory", id);
        member *m = &members->members[members->count++];
        *m = *found;
        m->outgoing = false;
        m->voter = !json_is_true(non_voter);
        m->stays = !m->voter;
        memcpy(m->raft_addr, address, strlen(address) + 1);
        return RQ_OK;
}

/* NULL: all keys are known. */
static const char *unknown_keys(const char *file, json_t *list, rq_buf *warning) {
        const char *key;
        json_t *one, *value;
        size_t i;
        json_array_foreach(list, i, one)
                json_object_foreach(one, key, value) {
                        if (strcmp(key, "id") == 0 || strcmp(key, "address") == 0 || strcmp(key, "non_voter") == 0)
                                continue;
                        if (warning->size == 0)
                                (void) rq_buf_printf(warning, "%s: unknown keys: %.64s", file, key);
                        else
                                (void) rq_buf_printf(warning, ", %.64s", key);
                }
        return (const char *) warning->data;
}

void recovery_check_file(const char *data_dir) {
        RQ_CLEANUP(rq_buf_done) rq_buf warning = {0};
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/raft/" PEERS_NAME, data_dir);
        json_auto_t *list = json_load_file(path, 0, NULL);
        rq_program_check_warn(unknown_keys(path, list, &warning));
}

rq_err recovery_parse(rq_bytes text, const membership *known, const char *self, membership *ret_members,
                      rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf warning = {0};
        json_error_t error;
        membership members = {0};
        json_t *list = json_loadb((const char *) text.data, text.size, JSON_REJECT_DUPLICATES, &error), *one;
        size_t i;
        rq_err r = RQ_OK;
        if (!json_is_array(list))
                r = list == NULL ? wrong(problem, "line %d: %s", error.line, error.text)
                                 : wrong(problem, "it must be an array");
        else if (json_array_size(list) > MEMBERSHIP_COUNT_MAX)
                r = wrong(problem, "it names more than %d nodes", MEMBERSHIP_COUNT_MAX);
        if (r >= 0)
                json_array_foreach(list, i, one)
                        if (r >= 0)
                                r = parse_one(one, i, known, &members, problem);
        if (unknown_keys("raft/" PEERS_NAME, list, &warning) != NULL)
                rq_log_warning("%s", (const char *) warning.data);
        json_decref(list);
        if (r < 0)
                return r;
        const uint32_t voters = membership_voter_count(&members);
        if (voters == 0 || voters > RAFT_VOTERS_MAX)
                return wrong(problem, "need at least one voter in configuration, and at most %d", RAFT_VOTERS_MAX);
        if (find_node(&members, self) == NULL)
                return wrong(problem, "it doesn't name this node, \"%s\"", self);
        /* All survivors are to come to the same bytes. */
        qsort(members.members, members.count, sizeof members.members[0], by_node);
        *ret_members = members;
        return RQ_OK;
}

/* --- doing it --------------------------------------------------------------- */

static rq_err open_folder(const log_io *io, int dir_fd, const char *dir_path, founding *ret_founding) {
        /* A file that isn't there is not to be made. */
        const consensus_config config = {
                .node_id = "", .raft_addr = "", .bootstrap_expect = 2, .join = "", .segment_bytes = SEGMENT_BYTES
        };
        identity self;
        rq_err r = identity_load(io, dir_fd, &self);
        if (r == RQ_ENOENT)
                return rq_log_error(r, "Cannot recover: %s holds no node", dir_path);
        if (r >= 0 && rq_uuid_is_zero(&self.database_id))
                return rq_log_error(RQ_ECONFIG, "Cannot recover: the node in %s was never in a cluster", dir_path);
        if (founding_is_of_witness(io, dir_fd))
                return rq_log_error(RQ_ECONFIG,
                                    "Cannot recover: %s belongs to a witness, which has no database. Recover a full "
                                    "node, or restore a backup. Then the witness joins with an empty data directory",
                                    dir_path);
        return founding_open(io, dir_fd, dir_path, &config, ret_founding); /* says what is damaged */
}

static rq_err store(const log_io *io, int dir_fd, const char *dir_path, const founding *f, const rq_uuid *cluster_id,
                    rq_bytes members) {
        RQ_CLEANUP(cluster_file_done)
        cluster_file file = { .cluster_id = *cluster_id, .previous_id = f->cluster_id, .index = f->log.last_index };
        rq_err r = starts_file_absolve(io, dir_fd); /* first: without the rest it is told again what it was */
        if (r < 0)
                return rq_log_error(r, "Cannot write %s/" STARTS_NAME, dir_path);
        r = left_behind_store(io, dir_fd, f, cluster_id); /* without the rest it counts for nothing */
        if (r < 0)
                return rq_log_error(r, "Cannot write %s/" SUCCESSION_NAME, dir_path);
        r = rq_buf_append_bytes(&file.members, members);
        if (r >= 0)
                r = cluster_file_store(io, dir_fd, &file);
        return r < 0 ? rq_log_error(r, "Cannot write %s/%s", dir_path, CLUSTER_FILE_NAME) : RQ_OK;
}

static bool has_same_nodes(const membership *now, const membership *wanted) {
        for (uint32_t i = 0; i < wanted->count; i++) {
                const member *m = membership_find(now, membership_raft_id(&wanted->members[i].disk_uuid));
                if (m == NULL || m->voter != wanted->members[i].voter)
                        return false;
        }
        return now->count == wanted->count && !now->joint;
}

/* Whether this recovery was done before, as when a crash came before its file was renamed, so that it would change
 * nothing. If the members have changed since, the same file asks for a new recovery. */
static bool is_done(const founding *f, const membership *members, rq_bytes encoded) {
        if (rq_uuid_is_zero(&f->cluster.previous_id) || f->cluster.members.size != encoded.size ||
            memcmp(f->cluster.members.data, encoded.data, encoded.size) != 0)
                return false;
        const rq_uuid id = recovery_cluster_id(&f->cluster.previous_id, encoded);
        return rq_uuid_equal(&id, &f->cluster.cluster_id) && has_same_nodes(&f->membership, members);
}

/* Skips the terms that the old cluster may have had without this node. Otherwise a node that comes late could have
 * another entry under the same index and term as the new leader, and take it for the same (decision 0093). */
static rq_err skip_terms(founding *f) {
        hardstate state = f->hardstate;
        /* Round, so that all nodes come to the same. */
        state.term = ((state.term + RECOVERY_TERMS / 2) / RECOVERY_TERMS + 1) * RECOVERY_TERMS;
        state.vote = 0;
        return hardstate_write(&f->hardstate_file, &state);
}

static rq_err by_text(const log_io *io, int dir_fd, const char *dir_path, rq_bytes text) {
        RQ_CLEANUP(founding_done) founding f = { .hardstate_file = { .fd = -1 } };
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0}, encoded = {0};
        membership members;
        char uuid[RQ_UUID_TEXT_BYTES];
        rq_err r = open_folder(io, dir_fd, dir_path, &f);
        if (r < 0)
                return r;
        r = recovery_parse(text, &f.membership, f.identity.node_id, &members, &problem);
        if (r < 0)
                return rq_log_error(r, "Cannot recover by raft/" PEERS_NAME ": %s",
                                    problem.size > 0 ? (const char *) problem.data : rq_err_text(r));
        r = membership_encode(&members, &encoded);
        if (r < 0)
                return rq_log_error(r, "Cannot recover by raft/" PEERS_NAME ": names and addresses are too long");
        if (is_done(&f, &members, rq_buf_bytes(&encoded)))
                return RQ_OK;
        r = skip_terms(&f); /* first: to do it twice does no harm */
        if (r < 0)
                return rq_log_error(r, "Cannot write %s/" HARDSTATE_NAME, dir_path);
        const rq_uuid id = recovery_cluster_id(&f.cluster_id, rq_buf_bytes(&encoded));
        r = store(io, dir_fd, dir_path, &f, &id, rq_buf_bytes(&encoded));
        if (r >= 0)
                rq_log_warning("Node recovered successfully using raft/" PEERS_NAME
                               ": cluster %s of %u members, log up to index %" PRIu64
                               "; what other nodes have acknowledged after that is lost. Repeat any recent "
                               "revocations of tokens or privileges",
                               rq_uuid_text(&id, uuid), members.count, f.log.last_index);
        return r;
}

rq_err recovery_by_file(const log_io *io, int dir_fd, const char *dir_path) {
        RQ_CLEANUP(rq_closep) int folder = openat(dir_fd, PEERS_FOLDER, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        if (folder < 0 && errno == ENOENT)
                return RQ_OK;
        /* To go on without the file would make another cluster than the operator asked for. */
        if (folder < 0)
                return rq_log_error(rq_err_from_errno(errno), "Cannot look for raft/" PEERS_NAME
                                                              " (give the folder to the user of this service: chown)");
        rq_err r = log_io_load(io, folder, PEERS_NAME, PEERS_BYTES_MAX, &text);
        if (r == RQ_ENOENT)
                return RQ_OK;
        if (r < 0)
                return rq_log_error(r, "Cannot read raft/" PEERS_NAME "%s",
                                    r == RQ_EACCES ? " (give it to the user of this service: chown)" : "");
        rq_log_notice("Attempting node recovery using raft/" PEERS_NAME);
        r = by_text(io, dir_fd, dir_path, rq_buf_bytes(&text));
        if (r < 0)
                return r;
        if (io->rename(io->arg, folder, PEERS_NAME, PEERS_DONE_NAME) != 0 || io->fsync(io->arg, folder) != 0)
                return rq_log_error(rq_err_from_errno(errno),
                                    "Cannot rename raft/" PEERS_NAME " to " PEERS_DONE_NAME ": do it by hand");
        return RQ_OK;
}

/* --- rqd recover ------------------------------------------------------------ */

static void print_time(uint64_t clock_us) {
        const time_t seconds = (time_t) (clock_us / 1000000);
        struct tm tm;
        char text[64];
        if (clock_us == 0 || gmtime_r(&seconds, &tm) == NULL ||
            strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &tm) == 0)
                (void) snprintf(text, sizeof text, "unknown");
        printf("%s", text);
}

static void print_members(const membership *members, raft_id self, const roll_answer *roll) {
        static const char *const words[] = {
                [ROLL_ABSENT] = "doesn't answer", [ROLL_PRESENT] = "answers",
                [ROLL_MUTE] = "somebody answers there, and doesn't say who (with TLS between nodes, none does)",
        };
        for (uint32_t i = 0; i < members->count; i++) {
                const member *m = &members->members[i];
                const bool is_self = membership_raft_id(&m->disk_uuid) == self;
                printf("    %s at %s, %s: %s\n", m->node_id, m->raft_addr,
                       m->witness ? "witness" : m->voter ? "voter" : "not a voter",
                       !is_self ? words[roll[i]] : roll[i] == ROLL_ABSENT ? "this node" : "the original of this copy");
        }
}

/* Whether the witness has entries that this node lacks, and can't give them: its log no longer begins before them. */
static bool is_beyond_reach(const founding *f, const roll_witness *witness) {
        return witness->log_base > f->log.last_index;
}

static void print_witness(const founding *f, const roll_witness *witness) {
        if (witness->log_last <= f->log.last_index)
                return;
        printf("  The witness knows of %" PRIu64 " more entries, which were written after ",
               witness->log_last - f->log.last_index);
        print_time(f->log.clock_us);
        printf("%s\n", is_beyond_reach(f, witness) ? ". It has only the last of them: all are given up."
                                                   : ". It has all of them: start this node, and it gets them.");
}

static void print_plan(const founding *f, long long db_bytes, const roll_answer *roll, const roll_witness *witness,
                       bool done) {
        char uuid[RQ_UUID_TEXT_BYTES];
        printf("Node \"%s\" of cluster %s\n\nKept:\n", f->identity.node_id, rq_uuid_text(&f->cluster_id, uuid));
        printf("  the log up to index %" PRIu64 ", term %" PRIu64 ", last written at ", f->log.last_index,
               f->log.last_term);
        print_time(f->log.clock_us);
        printf("\n    known to be committed: up to index %" PRIu64 "; what follows is kept, too, acknowledged or not\n",
               f->hardstate.commit);
        if (db_bytes >= 0)
                printf("  the database file, %lld bytes; it applies the log as it starts\n", db_bytes);
        printf("\nMay be lost:\n  what other members have acknowledged and this node never got: everything after index "
               "%" PRIu64 ".\n"
               "  That includes revocations of tokens and privileges: repeat the recent ones.\n"
               "  If another member that is left has a higher index (run this there), recover that one "
               "instead.\n",
               f->log.last_index);
        print_witness(f, witness);
        printf("\nMembers so far:\n");
        print_members(&f->membership, membership_raft_id(&f->identity.disk_uuid), roll);
        if (done)
                return;
        printf("\nAfterwards:\n    %s alone, in a cluster of another id. The other members serve no client any "
               "more, as soon as they hear of it.\n"
               "    To bring one in, stop it, run \"rqd recover --rejoin\" there, and start it.\n",
               f->identity.node_id);
}

/* Refuses to recover a node that stopped while it took a snapshot. What the snapshot brings, the
 * members included, counts above what would be written here. */
static rq_err refuse_half_a_snapshot(const log_io *io, int dir_fd, const char *dir_path) {
        RQ_CLEANUP(base_file_done) base_file base = {0};
        rq_err r = base_file_load(io, dir_fd, &base);
        if (r < 0)
                return rq_log_error(r, "Cannot read %s/" BASE_FILE_NAME, dir_path);
        return base.index == 0 ? RQ_OK
                               : rq_log_error(RQ_EAGAIN, "Cannot recover: the node stopped while it took a snapshot "
                                                         "from another member. Start it once, so that it is taken "
                                                         "or given up, stop it, and run this again");
}

/* Refuses to recover what isn't lost. roll: of the members. behind: the cluster that left this node behind; NULL:
 * none has. */
static rq_err refuse_needless(const founding *f, const roll_answer *roll, const succession *behind) {
        const raft_id self = membership_raft_id(&f->identity.disk_uuid);
        for (uint32_t i = 0; i < f->membership.count; i++)
                if (membership_raft_id(&f->membership.members[i].disk_uuid) == self && roll[i] != ROLL_ABSENT)
                        return RQ_OK; /* a copy of a folder whose node runs: a cluster of its own disturbs nobody */
        if (behind != NULL)
                return rq_log_error(RQ_EEXIST,
                                    "Cannot recover: another node was recovered already, and its cluster goes on at "
                                    "%.200s. To bring this node in: rqd recover --rejoin. If this one is to count "
                                    "instead: rqd recover --yes --force, and that cluster serves nobody any more",
                                    behind->addresses);
        return !roll_is_majority(&f->membership, self, roll)
                       ? RQ_OK
                       : rq_log_error(RQ_EEXIST,
                                      "Cannot recover: with this node a majority of the voters is there. Start it, and "
                                      "nothing is lost. If they can't go on together, stop the others first, or add "
                                      "--force: what they acknowledge from now on is lost");
}

static rq_err recover_alone(int dir_fd, const char *dir_path, long long db_bytes, bool yes, bool force) {
        const log_io *io = yes ? log_io_kernel() : log_io_read_only();
        RQ_CLEANUP(founding_done) founding f = { .hardstate_file = { .fd = -1 } };
        RQ_CLEANUP(rq_buf_done) rq_buf encoded = {0};
        char uuid[RQ_UUID_TEXT_BYTES];
        roll_answer roll[MEMBERSHIP_COUNT_MAX];
        succession known;
        rq_err r = refuse_half_a_snapshot(io, dir_fd, dir_path);
        if (r >= 0)
                r = open_folder(io, dir_fd, dir_path, &f);
        if (r < 0)
                return r;
        if (f.hardstate.not_a_voter)
                return rq_log_error(
                        RQ_ECORRUPT,
                        "Cannot recover: the node in %s may have lost what it has promised; recover another one",
                        dir_path);
        const member *self = membership_find(&f.membership, membership_raft_id(&f.identity.disk_uuid));
        const bool behind = succession_load(io, dir_fd, &known) >= 0 && known.left_behind &&
                            succession_names(&known, &f.cluster_id);
        const bool done = f.membership.count == 1 && self != NULL && self->voter && !behind;
        roll_witness witness;
        roll_call(&f.membership, &f.cluster_id, roll, &witness);
        print_plan(&f, db_bytes, roll, &witness, done);
        if (is_beyond_reach(&f, &witness)) /* it never votes for this node */
                roll[witness.place] = ROLL_ABSENT;
        (void) fflush(stdout); /* before what is logged */
        if (done) {
                printf("\nNothing to do: this node is the only member already. Start it.\n");
                return RQ_OK;
        }
        membership alone = { .count = 1 };
        if (self != NULL)
                alone.members[0] = *self;
        else
                return rq_log_error(RQ_ECONFIG,
                                    "Cannot recover: node \"%s\" was removed from the cluster before; recover a member",
                                    f.identity.node_id);
        alone.members[0].voter = true;
        alone.members[0].outgoing = alone.members[0].stays = false;
        r = force ? RQ_OK : refuse_needless(&f, roll, behind ? &known : NULL);
        if (r < 0 && yes)
                return r;
        if (!yes) {
                printf("\nNothing was changed. To do it: rqd recover --yes ...\n");
                return RQ_OK;
        }
        r = membership_encode(&alone, &encoded);
        const rq_uuid id = rq_uuid_random();
        if (r >= 0)
                r = store(io, dir_fd, dir_path, &f, &id, rq_buf_bytes(&encoded));
        if (r >= 0)
                printf("\nDone: cluster %s. Start the node as before (its -bootstrap-expect and -join count for "
                       "nothing now).\n",
                       rq_uuid_text(&id, uuid));
        return r;
}

/* The cluster is well, and this node alone isn't: it gets its data from the others. */
static rq_err rebuild(int data_fd, int dir_fd, const char *data_dir, const char *dir_path, bool force) {
        const log_io *io = log_io_read_only();
        RQ_CLEANUP(founding_done) founding f = { .hardstate_file = { .fd = -1 } };
        roll_answer roll[MEMBERSHIP_COUNT_MAX];
        const rq_err r = open_folder(io, dir_fd, dir_path, &f);
        if (r < 0)
                return r;
        roll_call(&f.membership, &f.cluster_id, roll, NULL);
        if (!roll_is_majority(&f.membership, 0, roll))
                return rq_log_error(RQ_EAGAIN, "The other nodes don't form a majority, so this node's data may be "
                                               "needed. Nothing was changed. First start the nodes that are down");
        /* A witness that was full has dropped writes, and no greeting says whether the other full node has them. */
        const member *witness = membership_witness(&f.membership);
        if (!force && witness != NULL && !rq_uuid_equal(&witness->disk_uuid, &f.identity.disk_uuid))
                return rq_log_error(RQ_EAGAIN, "Beside a witness, this node alone may have the last writes: nothing "
                                               "was changed. Run rqctl status on another full node. If a full node "
                                               "leads while this one is stopped, run: rqd recover --rebuild --force %s",
                                    data_dir);
        return rejoining_rebuild(data_fd, dir_fd, data_dir, &f);
}

static const char usage_text[] =
        "Usage: rqd recover [--yes [--force]] DATA_DIR\n"
        "  Recovers from the permanent loss of a majority. Shows what a cluster of only\n"
        "  this node would keep; --yes creates that cluster. The node must be stopped.\n"
        "  --force: even if a majority is running, or another node was recovered.\n"
        "\n"
        "       rqd recover --rejoin DATA_DIR\n"
        "  After another node was recovered: quarantines this node's data, so that it\n"
        "  joins the recovered cluster at its next start.\n"
        "\n"
        "       rqd recover --rebuild [--force] DATA_DIR\n"
        "  Quarantines this node's data, so that it copies the data from the other nodes\n"
        "  at its next start. They must be a majority.\n"
        "  --force: with a witness, after you have checked that another full node leads.\n";

static int usage(const char *problem) {
        (void) fprintf(stderr, "rqd recover: %s\n%s", problem, usage_text);
        return RQ_EXIT_CONFIG;
}

/* Becomes the user that owns the folder. The service isn't root, and couldn't open the files that
 * root would make here. */
static rq_err become_owner(int dir_fd, const char *dir_path) {
        struct stat st;
        if (fstat(dir_fd, &st) != 0)
                return rq_log_error(rq_err_from_errno(errno), "Cannot look at %s", dir_path);
        if (geteuid() != 0 || st.st_uid == 0)
                return RQ_OK;
        if (setgroups(0, NULL) != 0 || setgid(st.st_gid) != 0 || setuid(st.st_uid) != 0)
                return rq_log_error(rq_err_from_errno(errno),
                                    "Cannot go on as the owner of %s, user %lu: run this as that user", dir_path,
                                    (unsigned long) st.st_uid);
        return RQ_OK;
}

/* Locks a folder by the lock file that whoever runs there has made. Without that file nobody runs
 * there, and none is made. */
static rq_err lock_if_there(int folder_fd, const char *name, const char *path, int *ret_fd) {
        RQ_CLEANUP(rq_closep) int fd = openat(folder_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        if (fd < 0 && errno == ENOENT)
                return RQ_OK;
        if (fd < 0)
                return rq_log_error(rq_err_from_errno(errno), "Cannot open %s/%s", path, name);
        if (flock(fd, LOCK_EX | LOCK_NB) != 0)
                return errno == EWOULDBLOCK ? rq_log_error_event(RQ_EBUSY, RQ_MSG_FOLDER_IN_USE,
                                                                 "Cannot recover while a node runs there: %s", path)
                                            : rq_log_error(rq_err_from_errno(errno), "Cannot lock %s/%s", path, name);
        *ret_fd = RQ_TAKE(fd, -1);
        return RQ_OK;
}

static int cannot_open(const char *data_dir, const char *path) {
        (void) (errno == ENOENT ? rq_log_error(RQ_ENOENT, "Cannot recover: %s holds no node", data_dir)
                                : rq_log_error(rq_err_from_errno(errno),
                                               "Cannot recover: %s can't be opened by this user (try root, or the "
                                               "owner of the data)",
                                               path));
        return RQ_EXIT_FAILURE;
}

typedef struct wish {
        const char *data_dir;
        bool yes, force, rejoin, rebuild;
} wish;

static int run(const wish *w) {
        RQ_CLEANUP(rq_closep) int data_fd = -1, dir_fd = -1, launcher_lock = -1, lock = -1, store_lock = -1;
        const char *data_dir = w->data_dir;
        char path[4096];
        struct stat db;
        data_fd = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (data_fd < 0)
                return cannot_open(data_dir, data_dir);
        (void) snprintf(path, sizeof path, "%s/consensus", data_dir);
        dir_fd = openat(data_fd, "consensus", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (dir_fd < 0)
                return cannot_open(data_dir, path);
        /* Both locks are needed: a running node would never hear of the recovery, and write on.
         * They are taken before the change of user: rqd, the service and the owner of the database
         * may be different users. */
        if (lock_if_there(data_fd, "rqd.lock", data_dir, &launcher_lock) < 0 ||
            lock_if_there(dir_fd, "lock", path, &lock) < 0)
                return RQ_EXIT_FAILURE;
        if ((w->rejoin || w->rebuild) && lock_if_there(data_fd, "store/lock", data_dir, &store_lock) < 0)
                return RQ_EXIT_FAILURE;
        if (w->rejoin)
                return rejoining_prepare(data_fd, dir_fd, data_dir) < 0 ? RQ_EXIT_FAILURE : 0;
        if (w->rebuild)
                return rebuild(data_fd, dir_fd, data_dir, path, w->force) < 0 ? RQ_EXIT_FAILURE : 0;
        const long long db_bytes = fstatat(data_fd, "store/db.sqlite", &db, 0) == 0 ? (long long) db.st_size : -1;
        if (become_owner(dir_fd, path) < 0)
                return RQ_EXIT_FAILURE;
        return recover_alone(dir_fd, path, db_bytes, w->yes, w->force) < 0 ? RQ_EXIT_FAILURE : 0;
}

int recovery_main(int argc, char **argv) {
        wish w = {0};
        const struct { const char *word; bool *to; } flags[] = {
                { "yes", &w.yes }, { "force", &w.force }, { "rejoin", &w.rejoin },
                { "rebuild", &w.rebuild },
        };
        rq_log_open("rqd recover", RQ_LOG_PLAIN, LOG_INFO);
        for (int i = 1; i < argc; i++) {
                const char *flag = argv[i] + strspn(argv[i], "-");
                bool known = false;
                if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)
                        return fputs(usage_text, stdout) < 0 ? RQ_EXIT_FAILURE : RQ_EXIT_OK;
                for (size_t k = 0; argv[i][0] == '-' && k < sizeof flags / sizeof flags[0]; k++)
                        if (strcmp(flag, flags[k].word) == 0)
                                known = *flags[k].to = true;
                if (known)
                        continue;
                if (argv[i][0] == '-' || w.data_dir != NULL)
                        return usage(argv[i][0] == '-' ? "no such flag" : "more than one data directory");
                w.data_dir = argv[i];
        }
        if (w.data_dir == NULL)
                return usage("the data directory is missing");
        if (w.rejoin + w.rebuild + (w.yes || (w.force && !w.rebuild)) > 1)
                return usage("--rejoin takes no other flag, and --rebuild only --force");
        return run(&w);
}

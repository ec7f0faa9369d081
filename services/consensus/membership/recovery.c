#include "membership/recovery.h"

#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/edit_distance.h"
#include "index_jump.h"
#include "io/starts_file.h"
#include "log/log.h"
#include "membership/left_behind.h"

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

/* NULL: all keys are known. Of the three, only the optional one can be misspelled unnoticed. */
static const char *unknown_keys(const char *file, json_t *list, rq_buf *warning) {
        const char *key, *misspelled = NULL;
        json_t *one, *value;
        size_t i, distance;
        json_array_foreach(list, i, one)
                json_object_foreach(one, key, value) {
                        if (strcmp(key, "id") == 0 || strcmp(key, "address") == 0 || strcmp(key, "non_voter") == 0)
                                continue;
                        if (warning->size == 0)
                                (void) rq_buf_printf(warning, "%s: unknown keys: %.64s", file, key);
                        else
                                (void) rq_buf_printf(warning, ", %.64s", key);
                        if (rq_is_misspelled_key(key, "non_voter", &distance))
                                misspelled = key;
                }
        if (misspelled != NULL)
                (void) rq_buf_printf(warning, RQ_MISSPELLED_MARK "\"%s\" (did you mean \"non_voter\"?)", misspelled);
        return (const char *) warning->data;
}

const char *recovery_check_file(const char *data_dir, rq_buf *warning) {
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/raft/" PEERS_NAME, data_dir);
        json_auto_t *list = json_load_file(path, 0, NULL);
        return unknown_keys(path, list, warning);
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

rq_err recovery_open(const log_io *io, int dir_fd, const char *dir_path, founding *ret_founding) {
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

rq_err recovery_store(const log_io *io, int dir_fd, const char *dir_path, const founding *f, uint64_t last_index,
                      const rq_uuid *cluster_id, rq_bytes members) {
        RQ_CLEANUP(cluster_file_done)
        cluster_file file = { .cluster_id = *cluster_id, .previous_id = f->cluster_id, .index = last_index };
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
 * nothing. If the members have changed since, the same file asks for a new recovery. A node that has missed the change
 * learns of that recovery from the others. */
static bool is_done(const founding *f, const membership *members, rq_bytes encoded) {
        if (rq_uuid_is_zero(&f->cluster.previous_id) || f->cluster.members.size != encoded.size ||
            memcmp(f->cluster.members.data, encoded.data, encoded.size) != 0)
                return false;
        const rq_uuid id = recovery_cluster_id(&f->cluster.previous_id, encoded);
        return rq_uuid_equal(&id, &f->cluster.cluster_id) && has_same_nodes(&f->membership, members);
}

static bool has_heard_of(const log_io *io, int dir_fd, const rq_uuid *cluster_id) {
        succession known;
        return succession_load(io, dir_fd, &known) >= 0 && rq_uuid_equal(&known.successor, cluster_id);
}

/* Skips the terms that the old cluster may have had without this node. Otherwise a node that comes late could have
 * another entry under the same index and term as the new leader, and take it for the same
 * (docs/internals/membership.md#recovery). */
static rq_err skip_terms(founding *f) {
        hardstate state = f->hardstate;
        state.term = recovery_next_term(state.term);
        state.vote = 0;
        return hardstate_write(&f->hardstate_file, &state);
}

static rq_err by_text(const log_io *io, int dir_fd, const char *dir_path, rq_bytes text) {
        RQ_CLEANUP(founding_done) founding f = { .hardstate_file = { .fd = -1 } };
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0}, encoded = {0};
        membership members;
        char uuid[RQ_UUID_TEXT_BYTES];
        rq_err r = recovery_open(io, dir_fd, dir_path, &f);
        if (r < 0)
                return r;
        r = recovery_parse(text, &f.membership, f.identity.node_id, &members, &problem);
        if (r < 0)
                return rq_log_error(r, "Cannot recover by raft/" PEERS_NAME ": %s",
                                    problem.size > 0 ? (const char *) problem.data : rq_err_text(r));
        r = membership_encode(&members, &encoded);
        if (r < 0)
                return rq_log_error(r, "Cannot recover by raft/" PEERS_NAME ": names and addresses are too long");
        const rq_uuid id = recovery_cluster_id(&f.cluster_id, rq_buf_bytes(&encoded));
        if (is_done(&f, &members, rq_buf_bytes(&encoded)) && !has_heard_of(io, dir_fd, &id)) {
                rq_log_notice("Nothing to recover: this node was already recovered with the members of raft/"
                              PEERS_NAME ", and knows of no change since");
                return RQ_OK;
        }
        r = skip_terms(&f); /* first: to do it twice does no harm */
        if (r < 0)
                return rq_log_error(r, "Cannot write %s/" HARDSTATE_NAME, dir_path);
        r = recovery_store(io, dir_fd, dir_path, &f, f.log.last_index, &id, rq_buf_bytes(&encoded));
        if (r >= 0)
                rq_log_warning("Node recovered successfully using raft/" PEERS_NAME
                               ": cluster %s of %u members, log up to index %" PRIu64
                               "; what other nodes have acknowledged after that is lost. Repeat any recent "
                               "revocations of tokens or privileges",
                               rq_uuid_text(&id, uuid), members.count, f.log.last_index);
        return r;
}

rq_err recovery_by_file(const log_io *io, int dir_fd, const char *dir_path) {
        RQ_CLEANUP(rq_closep) int folder = io->open(io->arg, dir_fd, PEERS_FOLDER, O_RDONLY | O_DIRECTORY);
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

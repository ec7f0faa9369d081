#include "commands/recover.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "commands/rejoining.h"
#include "commands/roll_call.h"
#include "folder/owner.h"
#include "io/base_file.h"
#include "io/read_only_io.h"
#include "io/succession_file.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "membership/recovery.h"
#include "service/service.h"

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
                rq_log_write(LOG_ERR, NULL,
                             "Cannot recover: another node was recovered already, and its cluster goes on at %.200s. "
                             "To bring this node in: rqd recover --rejoin. If this one is to count instead: rqd "
                             "recover --yes --force, and that cluster serves nobody any more", behind->addresses);
        else if (roll_is_majority(&f->membership, self, roll))
                rq_log_write(LOG_ERR, NULL,
                             "Cannot recover: with this node a majority of the voters is there. Start it, and nothing "
                             "is lost. If they can't go on together, stop the others first, or add --force: what they "
                             "acknowledge from now on is lost");
        else
                return RQ_OK;
        return RQ_EEXIST;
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
                r = recovery_open(io, dir_fd, dir_path, &f);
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
                r = recovery_store(io, dir_fd, dir_path, &f, &id, rq_buf_bytes(&encoded));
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
        const rq_err r = recovery_open(io, dir_fd, dir_path, &f);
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
        if (rq_become_owner(dir_fd, path) < 0)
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

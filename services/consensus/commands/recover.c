#include "commands/recover.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "commands/recovery_plan.h"
#include "commands/rejoining.h"
#include "config/last_run.h"
#include "config/rqd_commands.h"
#include "context/config.h"
#include "io/read_only_io.h"
#include "io/succession_file.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "service/service.h"

typedef struct wish {
        bool yes, force, rejoin, rebuild;
        survivor_options node;
        rq_tls *tls;             /* between nodes; NULL: none */
        char dir_path[PATH_MAX]; /* node.dir_path points here */
} wish;

/* Refuses to recover what isn't lost. roll: of the members. behind: the cluster that left this node behind; NULL:
 * none has. */
static rq_err refuse_needless(const survivor *s, const roll_answer *roll, const succession *behind) {
        const founding *f = &s->f;
        const raft_id self = membership_raft_id(&f->identity.disk_uuid);
        for (uint32_t i = 0; i < f->membership.count; i++)
                if (membership_raft_id(&f->membership.members[i].disk_uuid) == self && roll[i] != ROLL_ABSENT)
                        return RQ_OK; /* a copy of a folder whose node runs: a cluster of its own disturbs nobody */
        if (behind != NULL)
                rq_log_write(LOG_ERR, NULL,
                             "Cannot recover: another node was recovered already, and its cluster goes on at %.200s. "
                             "To bring this node in: rqd recover --rejoin. If this one is to count instead: rqd "
                             "recover --yes --force, and that cluster serves nobody any more", behind->addresses);
        else if (s->why_rebuilt != NULL && f->membership.count > 0 && roll_is_majority(&f->membership, 0, roll))
                rq_log_write(LOG_ERR, NULL,
                             "Cannot recover: a majority of the voters is running. To copy their data to this node: "
                             "rqd recover --rebuild. If this node is to count instead, add --force");
        else if (s->why_rebuilt == NULL && roll_is_majority(&f->membership, self, roll))
                rq_log_write(LOG_ERR, NULL,
                             "Cannot recover: with this node a majority of the voters is there. Start it, and nothing "
                             "is lost. If another node was recovered already, this one hears of it when it starts, and "
                             "needs rqd recover --rejoin. If they can't go on together, stop the others first, or add "
                             "--force: what they acknowledge from now on is lost");
        else
                return RQ_OK;
        return RQ_EEXIST;
}

/* Refuses what would leave the other members behind, and give nothing in return. */
static rq_err refuse_useless(const survivor *s) {
        if (s->f.hardstate.not_a_voter)
                return rq_log_error(RQ_ECORRUPT, "Cannot recover: the node in %s may have lost what it has promised; "
                                                 "recover another one, or add --force", s->o.dir_path);
        if (s->why_rebuilt == NULL && s->store.furthest_index < s->f.log.base_index)
                return rq_log_error(RQ_ECORRUPT, "Cannot recover: the databases in %s are missing, unreadable or older "
                                                 "than the log, so the node could serve nothing. Recover another node, "
                                                 "restore a backup, or add --force", s->o.data_dir);
        return RQ_OK;
}

static rq_err recover_alone(survivor *s, const wish *w) {
        const founding *f = &s->f;
        roll_answer roll[MEMBERSHIP_COUNT_MAX];
        roll_witness witness;
        succession known;
        const member *self = membership_find(&f->membership, membership_raft_id(&f->identity.disk_uuid));
        const bool behind = succession_load(log_io_read_only(), s->o.dir_fd, &known) >= 0 && known.left_behind &&
                            succession_names(&known, &f->cluster_id),
                   is_alone = f->membership.count == 1 && self != NULL && self->voter && !behind,
                   changes = !is_alone || s->why_rebuilt != NULL || s->replay.taken_count > 0;
        roll_call(&f->membership, &f->cluster_id, w->tls, roll, &witness);
        recovery_plan_print(s, roll, &witness, changes);
        if (witness_is_beyond_reach(s, &witness)) /* it never votes for this node */
                roll[witness.place] = ROLL_ABSENT;
        if (!changes) {
                printf("\nNothing to do: this node is the only member already. Start it.\n");
                return RQ_OK;
        }
        if (self == NULL && f->identity.node_id[0] != '\0')
                return rq_log_error(RQ_ECONFIG,
                                    "Cannot recover: node \"%s\" was removed from the cluster before; recover a member",
                                    f->identity.node_id);
        rq_err r = w->force ? RQ_OK : refuse_useless(s);
        if (r >= 0 && !w->force && !is_alone)
                r = refuse_needless(s, roll, behind ? &known : NULL);
        if (!w->yes) {
                printf("\nNothing was changed. To do it: rqd recover --yes ...\n");
                return RQ_OK;
        }
        membership alone = { .count = 1 };
        if (self != NULL)
                alone.members[0] = *self;
        alone.members[0].voter = true;
        alone.members[0].outgoing = alone.members[0].stays = false;
        /* A recovery that is repeated for the backup's sake remains the same one. */
        const bool repeats = is_alone && s->why_rebuilt == NULL && survivor_awaits_start(s);
        const rq_uuid id = repeats ? f->cluster_id : rq_uuid_random();
        if (r >= 0)
                r = survivor_recover(s, &alone, &id);
        if (r >= 0)
                recovery_result_print(s, &id);
        return r;
}

/* The cluster is well, and this node alone isn't: it gets its data from the others. */
static rq_err rebuild(int data_fd, const survivor *s, const wish *w) {
        const founding *f = &s->f;
        roll_answer roll[MEMBERSHIP_COUNT_MAX];
        roll_call(&f->membership, &f->cluster_id, w->tls, roll, NULL);
        if (f->membership.count < 2)
                return rq_log_error(RQ_ECONFIG, "This node knows no other member to copy from. Nothing was changed. To "
                                                "recover it from its own files: rqd recover %s", s->o.data_dir);
        if (!roll_is_majority(&f->membership, 0, roll))
                return rq_log_error(RQ_EAGAIN, "The other nodes don't form a majority, so this node's data may be "
                                               "needed. Nothing was changed. First start the nodes that are down");
        /* A witness that was full has dropped writes, and no greeting says whether the other full node has them. */
        const member *witness = membership_witness(&f->membership);
        if (!w->force && witness != NULL && !rq_uuid_equal(&witness->disk_uuid, &f->identity.disk_uuid))
                return rq_log_error(RQ_EAGAIN, "Beside a witness, this node alone may have the last writes: nothing "
                                               "was changed. Run rqctl status on another full node. If a full node "
                                               "leads while this one is stopped, run: rqd recover --rebuild --force %s",
                                    s->o.data_dir);
        return rejoining_rebuild(data_fd, s->o.dir_fd, s->o.data_dir, f);
}

static int usage(const char *problem) {
        (void) fprintf(stderr, "rqd recover: %s\n%s", problem, RQD_RECOVER_USAGE);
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

/* A store that is left without DATA/consensus gets an empty one, with the owner of the data directory. */
static int open_directory(int data_fd) {
        struct stat st;
        if (faccessat(data_fd, "store/state", F_OK, 0) == 0 && mkdirat(data_fd, "consensus", 0700) == 0 &&
            geteuid() == 0 && fstat(data_fd, &st) == 0)
                (void) !fchownat(data_fd, "consensus", st.st_uid, st.st_gid, AT_SYMLINK_NOFOLLOW);
        return openat(data_fd, "consensus", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static int run(wish *w) {
        RQ_CLEANUP(rq_closep) int data_fd = -1, dir_fd = -1, launcher_lock = -1, lock = -1, store_lock = -1;
        RQ_CLEANUP(survivor_done) survivor s = SURVIVOR_EMPTY;
        const char *data_dir = w->node.data_dir;
        char *path = w->dir_path;
        data_fd = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (data_fd < 0)
                return cannot_open(data_dir, data_dir);
        (void) snprintf(path, sizeof w->dir_path, "%s/consensus", data_dir);
        dir_fd = open_directory(data_fd);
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
        w->node.dir_fd = dir_fd;
        w->node.dir_path = path;
        if (w->rebuild)
                w->node.backup_file = "";
        rq_err r = survivor_examine(&s, &w->node);
        if (r >= 0)
                r = w->rebuild ? rebuild(data_fd, &s, w) : recover_alone(&s, w);
        return r < 0 ? RQ_EXIT_FAILURE : 0;
}

/* Takes this command's own flags out of argv. Returns how many words are left. */
static int take_flags(int argc, char **argv, wish *w) {
        const struct { const char *word; bool *to; } flags[] = {
#define X(member, name) { name, &w->member },
                RQD_RECOVER_SWITCHES(X)
#undef X
        };
        int kept = 1;
        for (int i = 1; i < argc; i++) {
                bool is_own = false;
                for (size_t k = 0; argv[i][0] == '-' && k < sizeof flags / sizeof flags[0]; k++)
                        if (strcmp(argv[i] + strspn(argv[i], "-"), flags[k].word) == 0)
                                is_own = *flags[k].to = true;
                if (!is_own)
                        argv[kept++] = argv[i];
        }
        argv[kept] = NULL;
        return kept;
}

static bool is_packaged(const char *data_dir) {
        struct stat given, packaged;
        return stat(data_dir, &given) == 0 && stat(RQ_PACKAGED_DATA_DIR, &packaged) == 0 &&
               given.st_dev == packaged.st_dev && given.st_ino == packaged.st_ino &&
               access(RQ_PACKAGED_CONFIG, F_OK) == 0;
}

/* The words that are given override those of the package's units. */
static rq_err load_config(int argc, char **argv, rq_config **ret_config, rq_buf *problem) {
        static char config_flag[] = "-config=" RQ_PACKAGED_CONFIG, run_flag[] = "-run-dir=" RQ_PACKAGED_RUN_DIR;
        RQ_CLEANUP(rq_freep) char **packaged = calloc((size_t) argc + 3, sizeof *packaged);
        rq_config_action action = RQ_CONFIG_RUN;
        if (packaged == NULL)
                return RQ_ENOMEM;
        if (is_packaged(argv[argc - 1])) {
                memcpy(packaged, (char *[]) { argv[0], config_flag, run_flag }, 3 * sizeof *packaged);
                memcpy(packaged + 3, argv + 1, ((size_t) argc - 1) * sizeof *packaged);
                argv = packaged;
                argc += 2;
        }
        return rq_config_load_last_run("rqd recover", argc, &argv, ret_config, &action, problem);
}

/* Broken certificates must not prevent a recovery. */
static rq_tls *load_tls(const rq_config *config) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        consensus_config c;
        rq_tls *tls = NULL;
        if (consensus_config_read(config, &c) >= 0 && consensus_config_tls(&c, &tls, &problem) == RQ_ECONFIG)
                rq_log_warning("Cannot query the other members: %.*s", (int) problem.size, (const char *) problem.data);
        return tls;
}

static void wish_done(wish *w) { w->tls = rq_tls_free(w->tls); }
static void config_freep(rq_config **config) { *config = rq_config_free(*config); }

int recovery_main(int argc, char **argv) {
        RQ_CLEANUP(config_freep) rq_config *config = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        RQ_CLEANUP(wish_done) wish w = {0};
        rq_log_open("rqd recover", RQ_LOG_PLAIN, LOG_INFO);
        for (int i = 1; i < argc; i++)
                if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)
                        return fputs(RQD_RECOVER_USAGE, stdout) < 0 ? RQ_EXIT_FAILURE : RQ_EXIT_OK;
        argc = take_flags(argc, argv, &w);
        if (argc == 1)
                return usage("the data directory is missing");
        if (w.rejoin + w.rebuild + (w.yes || (w.force && !w.rebuild)) > 1)
                return usage("--rejoin takes no other flag, and --rebuild only --force");
        const rq_err r = load_config(argc, argv, &config, &problem);
        const char *why = problem.size > 0 ? (const char *) problem.data : rq_err_text(r);
        if (r < 0 && (argc > 2 || argv[1][0] == '-'))
                return usage(why);
        if (r < 0) { /* a broken configuration must not prevent a recovery */
                rq_log_warning("Cannot read the node's configuration, so its backup is not replayed: %s", why);
                w.node = (survivor_options) { .data_dir = argv[1], .run_dir = "", .backup_file = "",
                                              .raft_addr = "localhost:4002" };
        } else if (config != NULL) {
                w.node = (survivor_options) {
                        .data_dir = rq_config_data_dir(config),
                        .run_dir = rq_config_run_dir(config), .backup_file = rq_config_string(config, "auto-backup"),
                        .raft_addr = rq_config_raft_adv_addr(config),
                };
                w.tls = load_tls(config);
        }
        return w.node.data_dir != NULL ? run(&w) : RQ_EXIT_OK;
}

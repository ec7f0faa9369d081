#include "commands/survivor.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/whole_io.h"
#include "folder/owner.h"
#include "index_jump.h"
#include "io/base_file.h"
#include "io/folder_aside.h"
#include "io/read_only_io.h"
#include "io/succession_file.h"
#include "log/log.h"
#include "membership/recovery.h"
#include "membership/restored.h"
#include "stopped_store.h"

void survivor_done(survivor *s) {
        founding_done(&s->f);
        salvage_done(&s->found);
        log_draft_done(&s->draft);
}

static uint64_t higher(uint64_t a, uint64_t b) { return a > b ? a : b; }
static bool has_store(const survivor *s) { return !rq_uuid_is_zero(&s->store.database_id); }
static bool has_identity(const survivor *s) { return !rq_uuid_is_zero(&s->f.identity.disk_uuid); }

/* settles: the store first makes durable what only a start in this boot would find. */
static void ask_store(survivor *s, bool settles) {
        RQ_CLEANUP(rq_sibling_done) rq_sibling store = rq_sibling_start((const char *const[]) {
                "rq-store", STOPPED_STORE_COMMAND, s->o.data_dir, settles ? s->o.run_dir : NULL, NULL });
        stopped_store said;
        if (rq_read_whole(store.output_fd, &said, sizeof said) >= 0)
                s->store = (store_position) {
                        .database_id = said.database_id, .floor = { said.index, said.term, said.clock_us },
                        .furthest_index = said.furthest_index, .is_installing = said.is_installing != 0,
                };
}

/* --- the old files of a rebuilt log ----------------------------------------- */

static int open_source(const survivor *s) {
        return openat(s->o.dir_fd, s->source, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* 2: it has the identity of the store's cluster. 1: it has a log, perhaps of that cluster. */
static int worth_of_source(const survivor *s) {
        RQ_CLEANUP(rq_closep) int fd = open_source(s);
        RQ_CLEANUP(rq_buf_done) rq_buf firsts = {0};
        identity self;
        if (fd < 0)
                return -1;
        if (identity_load(log_io_read_only(), fd, &self) >= 0)
                return rq_uuid_equal(&self.database_id, &s->f.identity.database_id) ? 2 : 0;
        return log_list_segments(log_io_read_only(), fd, &firsts) >= 0 && firsts.size > 0;
}

/* A start with -join, or an interrupted recovery, may have quarantined the files. The latest ones count. */
static void find_source(survivor *s) {
        char best[RQ_ASIDE_PLACE_BYTES] = ".";
        int best_worth = 0;
        for (unsigned number = 1;; number++) {
                (void) snprintf(s->source, sizeof s->source, RQ_ASIDE_NAME "/%u", number);
                const int worth = worth_of_source(s);
                if (worth < 0)
                        break;
                if (worth > 0 && worth >= best_worth) {
                        best_worth = worth;
                        memcpy(best, s->source, sizeof best);
                }
        }
        memcpy(s->source, ".", sizeof ".");
        if (worth_of_source(s) < best_worth)
                memcpy(s->source, best, sizeof best);
}

static void read_source(survivor *s, int fd) {
        const log_io *io = log_io_read_only();
        founding *f = &s->f;
        identity self;
        if (identity_load(io, fd, &self) >= 0 && rq_uuid_equal(&self.database_id, &f->identity.database_id))
                f->identity = self;
        if (has_identity(s) && hardstate_open(io, fd, &self.disk_uuid, &f->hardstate_file, &f->hardstate) >= 0)
                hardstate_close(&f->hardstate_file);
        (void) cluster_file_load(io, fd, &f->cluster);
        f->cluster_id = rq_uuid_is_zero(&f->cluster.cluster_id) ? f->identity.database_id : f->cluster.cluster_id;
}

/* The latest of the log, a snapshot and the cluster file. This node is added if none names it. */
static void read_members(survivor *s, int fd) {
        RQ_CLEANUP(base_file_done) base_file base = {0};
        founding *f = &s->f;
        log_configuration latest = { s->found.configuration_index, rq_buf_bytes(&s->found.configuration) };
        if (base_file_load(log_io_read_only(), fd, &base) >= 0 && base.configuration_index > latest.index)
                latest = (log_configuration) { base.configuration_index, rq_buf_bytes(&base.configuration) };
        if (f->cluster.members.size > 0 && f->cluster.index >= latest.index)
                latest.body = rq_buf_bytes(&f->cluster.members);
        if (latest.body.size > 0 && membership_decode(latest.body, &f->membership) >= 0)
                return;
        member *self = &f->membership.members[0];
        f->membership = (membership) { .count = has_identity(s) ? 1 : 0 };
        *self = (member) { .disk_uuid = f->identity.disk_uuid, .voter = true };
        (void) snprintf(self->node_id, sizeof self->node_id, "%s", f->identity.node_id);
        (void) snprintf(self->raft_addr, sizeof self->raft_addr, "%s", s->o.raft_addr);
}

/* --- the new log ------------------------------------------------------------ */

bool survivor_awaits_start(const survivor *s) {
        return !rq_uuid_is_zero(&s->f.cluster.previous_id) && s->f.cluster.index == s->own.index;
}

static rq_sibling start_reader(const survivor *s) {
        return backup_replay_start(s->o.backup_file,
                                   survivor_awaits_start(s) ? &s->f.cluster.previous_id : &s->f.cluster_id, &s->draft);
}

/* io NULL: a dry run. */
static rq_err draft_own_entries(survivor *s, const log_io *io) {
        const rq_uuid *id = &s->f.identity.database_id;
        rq_err r;
        log_draft_done(&s->draft);
        s->draft = LOG_DRAFT_EMPTY;
        if (s->why_rebuilt == NULL) {
                r = log_draft_continue(&s->draft, io, s->o.dir_fd, id, &s->f.log,
                                       higher(s->f.hardstate.commit, s->store.furthest_index));
        } else {
                RQ_CLEANUP(rq_closep) int fd = open_source(s);
                r = log_draft_begin(&s->draft, io, s->o.dir_fd, id, s->store.floor);
                if (r >= 0)
                        r = fd < 0 ? rq_err_from_errno(errno) : salvage_log(fd, &s->draft, &s->found);
        }
        s->own = s->draft.last;
        return r;
}

/* The backup may have filled a hole, so that more of the old log can follow. */
static rq_err draft_backup(survivor *s, rq_sibling *reader) {
        const rq_err r = backup_replay(reader, &s->draft, &s->replay);
        if (r < 0 || s->why_rebuilt == NULL || s->replay.taken_count == 0)
                return r;
        RQ_CLEANUP(rq_closep) int fd = open_source(s);
        return fd < 0 ? rq_err_from_errno(errno) : salvage_log(fd, &s->draft, &s->found);
}

/* --- examining -------------------------------------------------------------- */

/* Why the log cannot be kept, if that shows without opening it. */
static const char *fault_of_directory(const survivor *s) {
        const log_io *io = log_io_read_only();
        identity self;
        if (!has_store(s))
                return NULL;
        if (identity_load(io, s->o.dir_fd, &self) < 0 || !rq_uuid_equal(&self.database_id, &s->store.database_id))
                return "its identity is missing or damaged, or belongs to another cluster than the databases";
        if (faccessat(s->o.dir_fd, RQ_ASIDE_MOVING, F_OK, 0) == 0)
                return "a quarantine of its files was interrupted";
        if (faccessat(s->o.dir_fd, BASE_FILE_NAME, F_OK, 0) == 0 || s->store.is_installing)
                return "the node stopped while it received a snapshot";
        return NULL;
}

static bool store_is_ahead(const survivor *s) {
        const log_position floor = s->store.floor;
        return s->store.furthest_index > s->f.log.last_index ||
               (floor.index >= s->f.log.base_index && log_recovered_term_at(&s->f.log, floor.index) != floor.term);
}

static rq_err open_log(survivor *s) {
        const bool is_witness = founding_is_of_witness(log_io_read_only(), s->o.dir_fd);
        s->why_rebuilt = is_witness ? NULL : fault_of_directory(s);
        if (s->why_rebuilt != NULL)
                return RQ_OK;
        if (!is_witness && faccessat(s->o.dir_fd, BASE_FILE_NAME, F_OK, 0) == 0)
                return rq_log_error(RQ_EAGAIN, "Cannot recover: the node stopped while it took a snapshot from another "
                                               "member, and has no database yet. Recover another node, or restore a "
                                               "backup");
        const rq_err r = recovery_open(log_io_read_only(), s->o.dir_fd, s->o.dir_path, &s->f);
        identity self;
        if ((r == RQ_ECORRUPT || r == RQ_EIO) && identity_load(log_io_read_only(), s->o.dir_fd, &self) >= 0) {
                s->f.identity.database_id = self.database_id;
                s->why_rebuilt = "it is damaged";
        } else if (r >= 0 && has_store(s) && store_is_ahead(s)) {
                s->why_rebuilt = "the databases are newer than it";
        }
        return s->why_rebuilt != NULL ? RQ_OK : r;
}

static rq_err examine_rebuilt(survivor *s) {
        const rq_uuid id = has_store(s) ? s->store.database_id : s->f.identity.database_id;
        founding_done(&s->f);
        s->f = (founding) { .identity = { .database_id = id }, .hardstate_file = { .fd = -1 } };
        find_source(s);
        RQ_CLEANUP(rq_closep) int fd = open_source(s);
        read_source(s, fd);
        const rq_err r = draft_own_entries(s, NULL);
        read_members(s, fd);
        return r;
}

rq_err survivor_examine(survivor *s, const survivor_options *options) {
        s->o = *options;
        ask_store(s, false);
        rq_err r = open_log(s);
        if (r < 0)
                return r;
        r = s->why_rebuilt != NULL ? examine_rebuilt(s) : draft_own_entries(s, NULL);
        if (r >= 0 && s->o.backup_file[0] != '\0') {
                RQ_CLEANUP(rq_sibling_done) rq_sibling reader = start_reader(s);
                r = draft_backup(s, &reader);
        }
        if (r < 0)
                return rq_log_error(r, "Cannot read the log in %s", s->o.dir_path);
        if (s->why_rebuilt != NULL && s->draft.last.index == 0)
                return rq_log_error(RQ_ECORRUPT, "Cannot recover: neither the log nor the databases in %s are usable. "
                                                 "Recover another node, or restore a backup", s->o.data_dir);
        return RQ_OK;
}

/* --- recovering ------------------------------------------------------------- */

/* Earlier recoveries are still to be announced to the members that they left behind. */
static rq_err quarantine(survivor *s, const log_io *io) {
        char place[RQ_ASIDE_PLACE_BYTES];
        succession known;
        const rq_err r = folder_aside_move(io, s->o.dir_fd, place);
        if (r >= 0 && strcmp(s->source, ".") == 0)
                memcpy(s->source, place, sizeof place);
        RQ_CLEANUP(rq_closep) int fd = r >= 0 ? open_source(s) : -1;
        return fd >= 0 && has_identity(s) && succession_load(io, fd, &known) >= 0
                       ? succession_store(io, s->o.dir_fd, &known)
                       : r;
}

/* A term is durable before the first entry of it. */
static rq_err reopen(survivor *s, const log_io *io, uint64_t term) {
        founding_done(&s->f);
        s->f = (founding) { .hardstate_file = { .fd = -1 } };
        const rq_err r = recovery_open(io, s->o.dir_fd, s->o.dir_path, &s->f);
        return r < 0 ? r : hardstate_write(&s->f.hardstate_file,
                                           &(hardstate) { .term = term, .commit = s->f.hardstate.commit });
}

/* Until the identity is written, no node starts in a rebuilt directory. */
static rq_err write_cluster(survivor *s, const log_io *io, const hardstate *state, rq_bytes members,
                            const rq_uuid *cluster_id) {
        founding *f = &s->f;
        if (!has_identity(s))
                return restored_store(io, s->o.dir_fd, &f->identity.database_id, s->draft.last.index, state->term);
        rq_err r = s->why_rebuilt != NULL ? hardstate_create(io, s->o.dir_fd, &f->identity.disk_uuid, state)
                                          : hardstate_write(&f->hardstate_file, state);
        if (r >= 0 && s->why_rebuilt == NULL && rq_uuid_equal(cluster_id, &f->cluster_id)) {
                f->cluster.index = s->draft.last.index;
                return cluster_file_store(io, s->o.dir_fd, &f->cluster);
        }
        if (r >= 0)
                r = recovery_store(io, s->o.dir_fd, s->o.dir_path, f, s->draft.last.index, cluster_id, members);
        return r >= 0 && s->why_rebuilt != NULL ? identity_store(io, s->o.dir_fd, &f->identity) : r;
}

rq_err survivor_recover(survivor *s, const membership *members, const rq_uuid *cluster_id) {
        const log_io *io = log_io_kernel();
        const bool replays = s->replay.taken_count > 0;
        RQ_CLEANUP(rq_buf_done) rq_buf encoded = {0};
        if (s->why_rebuilt != NULL)
                ask_store(s, true);
        RQ_CLEANUP(rq_sibling_done) rq_sibling reader = replays ? start_reader(s) : RQ_SIBLING_NONE;
        const uint64_t term = recovery_next_term(higher(s->f.hardstate.term,
                                                        higher(s->draft.last.term, s->store.floor.term)));
        rq_err r = rq_become_owner(s->o.dir_fd, s->o.dir_path);
        if (r >= 0 && has_identity(s))
                r = membership_encode(members, &encoded);
        if (r >= 0)
                r = s->why_rebuilt != NULL ? quarantine(s, io) : reopen(s, io, term);
        if (r >= 0)
                r = draft_own_entries(s, io);
        if (r >= 0 && replays)
                r = draft_backup(s, &reader);
        if (r >= 0)
                r = log_draft_sync(&s->draft);
        if (r >= 0)
                r = write_cluster(s, io, &(hardstate) { .term = term, .commit = s->draft.commit },
                                  rq_buf_bytes(&encoded), cluster_id);
        return r < 0 ? rq_log_error(r, "Cannot recover the node in %s. Remove the cause, and run this again before you "
                                       "start the node", s->o.dir_path)
                     : RQ_OK;
}

#include "status/status.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/vfs.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/folder_fault.h"
#include "base/health.h"
#include "consensus.pb-c.h"
#include "context/origin.h"
#include "json/json_figures.h"
#include "membership/forming.h"
#include "membership/joining.h"
#include "share/report.h"
#include "status/disk_pace.h"
#include "status/lag_clock.h"

struct status {
        node_context *node;
        const struct apart *apart;
        const struct backups *backups;
        const struct clocks *clocks;
        const struct comparison *comparison;
        const struct divergence *divergence;
        const struct enrollment *enrollment;
        const struct feed *feed;
        const struct late_node *late_node;
        const struct leader *leader;
        const struct left_behind *left_behind;
        struct member_alarms *member_alarms;
        const struct old_copies *old_copies;
        const struct priority *priority;
        struct probes *probes;
        const struct purge *purge;
        const struct requests *requests;
        const struct safety *safety;
        struct shipping *shipping;
        const struct snapshot_receipt *snapshot_receipt;
        const struct snapshot_sends *snapshot_sends;
        const struct source_check *source_check;
        const struct stages *stages;
        const struct steering *steering;
        struct storage *storage;
        const struct stuck *stuck;

        disk_pace pace;
        lag_clock lag;
};

enum { OFFLINE_US = 10 * 1000 * 1000, FIRST_RESPONSE_US = 1500 * 1000 };

static json_t *number(uint64_t value) {
        return json_integer(value > INT64_MAX ? INT64_MAX : (json_int_t) value);
}

static const char *role_text(const node_context *node) {
        const raft *r = node_raft(node);
        if (node_is_removed(node))
                return "Removed"; /* a removed node follows nobody and takes part in nothing */
        switch (raft_role_of(r)) {
        case RAFT_FOLLOWER:
                return node->not_a_voter || (!node_is_unformed(node) && !raft_is_voter(r)) ? "Learner" : "Follower";
        case RAFT_PRE_CANDIDATE:
        case RAFT_CANDIDATE: return "Candidate";
        case RAFT_LEADER: return "Leader";
        }
        return "unknown";
}

static const char *stream_text(const struct status *st) {
        if (feed_has_failed(st->feed))
                return "the log cannot be read";
        switch (driver_stream(st->node->driver)->state) {
        case STREAM_CLOSED: return "waiting for the store";
        case STREAM_OPEN: return "open";
        case STREAM_MISFIT: return "the store does not fit the log";
        }
        return "unknown";
}

/* Adds what the outcomes of a node's writes depend on, as that node says. */
static void add_profile(json_t *o, const divergence_view *v) {
        char text[32];
        (void) json_object_set_new(o, "sqlite_version", json_string(v->sqlite_version));
        (void) snprintf(text, sizeof text, "%08" PRIx32, v->extensions);
        (void) json_object_set_new(o, "extensions", json_string(text));
        (void) snprintf(text, sizeof text, "%016" PRIx64, v->profile);
        (void) json_object_set_new(o, "profile", json_string(text));
}

/* Adds the alarms of a node, as its own gateway has said them. */
static void add_alarms(json_t *o, rq_bytes text) {
        json_t *list = json_loadb((const char *) text.data, text.size, 0, NULL);
        if (json_is_array(list))
                (void) json_object_set(o, "alarms", list);
        json_decref(list);
}

static uint64_t silent_us(const raft_progress_view *p, uint64_t now_us) {
        return now_us - (p->contact_us != 0 ? p->contact_us : p->since_us);
}

/* A new leader knows nothing of a member until it responds. A replica that takes long for that has a full link. */
static bool is_lagging(const struct status *st, const member *m, const raft_progress_view *p, uint64_t now_us) {
        const bool is_known = p->contact_us != 0 || (m->stays && silent_us(p, now_us) >= FIRST_RESPONSE_US);
        return is_known && p->match < lag_clock_overdue(&st->lag, now_us);
}

/* What the leader has said of other replicas holds only while the leader responds. */
static bool hears_leader(const struct status *st, const consensus_probe *probe) {
        const raft_id leader = node_leader(st->node);
        bool answered = true;
        if (probe != NULL)
                (void) probes_view(probe, leader, &answered, &(uint32_t) {0});
        return leader != 0 && answered;
}

/* p: NULL unless this node leads. A read replica isn't probed, and responds late to heartbeats if its link is busy. */
static bool is_reachable(const struct status *st, const member *m, const peers_view *view, const raft_progress_view *p,
                         const consensus_probe *probe, uint32_t *ret_rtt_us) {
        const uint64_t now_us = rq_clock_mono_us(), election_us = st->node->o.config.election_us;
        bool answered;
        if (probe != NULL && probes_view(probe, membership_raft_id(&m->disk_uuid), &answered, ret_rtt_us))
                return answered;
        if (view->is_apart)
                return view->is_up_elsewhere && hears_leader(st, probe);
        if (!view->up || p == NULL)
                return view->up;
        return m->stays ? silent_us(p, now_us) < OFFLINE_US : now_us - p->contact_us < election_us;
}

static json_t *member_object(const struct status *st, const member *m, const consensus_probe *probe, uint64_t now_us) {
        const raft *r = node_raft(st->node);
        raft_id id = membership_raft_id(&m->disk_uuid);
        bool self = id == st->node->raft_id;
        peers_view view = {0};
        raft_progress_view progress;
        json_t *o = json_object();
        (void) json_object_set_new(o, "id", json_string(m->node_id));
        (void) json_object_set_new(o, "addr", json_string(m->raft_addr));
        (void) json_object_set_new(o, "suffrage",
                                   json_string(m->voter && !(self && !old_copies_may_vote(st->old_copies))
                                                       ? "voter"
                                                       : "nonvoter"));
        (void) json_object_set_new(o, "leader", json_boolean(raft_leader_of(r) == id));
        if (m->witness)
                (void) json_object_set_new(o, "witness", json_true());
        bool known = self || peers_view_of(st->node->peers, id, &view);
        const char *api_addr = self ? st->node->o.config.api_addr : known ? view.api_addr : "";
        if (api_addr[0] != '\0')
                (void) json_object_set_new(o, "api_addr", json_string(api_addr));
        const uint32_t priority = self ? st->node->o.config.priority : view.priority;
        if (priority > 0 && m->voter && !m->witness)
                (void) json_object_set_new(o, "priority", number(priority));
        const bool leads = raft_progress_of(r, id, &progress);
        const peer_lags lags = probes_lags(st->node, probe);
        for (uint32_t i = 0; i < lags.count; i++)
                if (lags.members[i].id == id)
                        (void) json_object_set_new(o, "lag", number(lags.members[i].entries));
        (void) json_object_set_new(o, "read_replica", json_boolean(m->stays));
        if (leads && !self && !m->witness && is_lagging(st, m, &progress, now_us))
                (void) json_object_set_new(o, "lagging", json_true());
        if (view.contact_interval_us > 0)
                (void) json_object_set_new(o, "contact_interval_us", number(view.contact_interval_us));
        uint32_t rtt_us = self ? 0 : peers_rtt_us(st->node->peers, id);
        const bool reachable = self || is_reachable(st, m, &view, leads ? &progress : NULL, probe, &rtt_us);
        (void) json_object_set_new(o, "reachable", json_boolean(reachable));
        if (!self && reachable && rtt_us > 0)
                (void) json_object_set_new(o, "time_us", number(rtt_us));
        if (!self && view.up)
                (void) json_object_set_new(o, "tls", json_boolean(view.tls));
        divergence_view compared = {0};
        if (divergence_view_of(st->divergence, id, &compared)) {
                const outcomes_judgement summary = divergence_summary_of(st->divergence, id);
                (void) json_object_set_new(o, "outcomes", json_string(divergence_verdict_text(summary.verdict)));
                (void) json_object_set_new(o, "outcomes_index", number(summary.index));
        }
        const uint32_t origin = self ? st->node->store.origin : compared.origin;
        if (origin != ORIGIN_NONE) {
                const char *source = origin_name(st->node, origin);
                (void) json_object_set_new(o, "unverified_copy_of", json_string(source != NULL ? source : ""));
        }
        if (compared.profile != 0)
                add_profile(o, &compared);
        const rq_bytes alarms = self ? (rq_bytes) {0} : member_alarms_of(st->member_alarms, id);
        if (alarms.size > 0)
                add_alarms(o, alarms);
        if (!reachable)
                (void) json_object_set_new(o, "error",
                                           json_string(known &&
                                                       view.problem[0] != '\0' ? view.problem : "it does not answer"));
        return o;
}

static int by_name(const void *a, const void *b) {
        const member *x = *(const member *const *) a, *y = *(const member *const *) b;
        const int order = strcmp(x->node_id, y->node_id);
        return order != 0 ? order : (int) x->voter - (int) y->voter;
}

/* Lists the members by id. If a disk was lost, only the one that replaces it is listed, which is still a learner. */
static json_t *nodes(const struct status *st, const consensus_probe *probe) {
        const membership *m = node_members(st->node);
        const member *sorted[MEMBERSHIP_COUNT_MAX];
        const uint32_t count = m == NULL ? 0 : m->count;
        json_t *list = json_array();
        uint64_t now_us = rq_clock_mono_us();
        for (uint32_t i = 0; i < count; i++)
                sorted[i] = &m->members[i];
        qsort(sorted, count, sizeof sorted[0], by_name);
        for (uint32_t i = 0; i < count; i++)
                if (i == 0 || strcmp(sorted[i - 1]->node_id, sorted[i]->node_id) != 0)
                        (void) json_array_append_new(list, member_object(st, sorted[i], probe, now_us));
        return list;
}

static json_t *configuration(const node_context *node) {
        const membership *m = node_members(node);
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        (void) rq_buf_append_text(&text, "[");
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const member *one = &m->members[i];
                (void) rq_buf_printf(&text, "%s{Suffrage:%s ID:%s Address:%s}", i == 0 ? "" : " ",
                                     one->voter ? "Voter" : "Nonvoter", one->node_id, one->raft_addr);
        }
        (void) rq_buf_append_text(&text, "]");
        return json_stringn((const char *) text.data, text.size);
}

static const char *progress_text(raft_progress_state state) {
        switch (state) {
        case RAFT_PROBE: return "probe";
        case RAFT_STREAM: return "stream";
        case RAFT_SNAPSHOT: return "snapshot";
        }
        return "unknown";
}

/* Lists how far each follower is, in the leader's view. */
static const char *replica_text(const struct status *st, const member *m, const raft_progress_view *p,
                                uint64_t now_us) {
        return silent_us(p, now_us) >= OFFLINE_US ? "offline" : is_lagging(st, m, p, now_us) ? "lagging" : "current";
}

static json_t *progress_list(const struct status *st) {
        const raft *r = node_raft(st->node);
        const membership *m = node_members(st->node);
        json_t *list = json_array();
        uint64_t now_us = rq_clock_mono_us();
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                raft_progress_view p;
                peers_view view = {0};
                if (id == st->node->raft_id || !raft_progress_of(r, id, &p))
                        continue;
                json_t *o = json_object();
                (void) json_object_set_new(o, "id", json_string(m->members[i].node_id));
                (void) json_object_set_new(o, "state", json_string(progress_text(p.state)));
                (void) json_object_set_new(o, "match", number(p.match));
                (void) json_object_set_new(o, "next", number(p.next));
                (void) json_object_set_new(o, "in_flight_messages", number(p.in_flight_messages));
                (void) json_object_set_new(o, "in_flight_bytes", number(p.in_flight_bytes));
                if (p.contact_us != 0)
                        (void) json_object_set_new(o, "contact_us", number(now_us - p.contact_us));
                (void) json_object_set_new(o, "silent_us", number(silent_us(&p, now_us)));
                if (peers_view_of(st->node->peers, id, &view) && !view.up && view.refused)
                        (void) json_object_set_new(o, "refused", json_true());
                if (m->members[i].stays)
                        (void) json_object_set_new(o, "replica",
                                                   json_string(replica_text(st, &m->members[i], &p, now_us)));
                if (!view.up && stuck_waits_for(st->stuck, id))
                        (void) json_object_set_new(o, "blocks_writes", json_true());
                if (source_check_delays(st->source_check, id))
                        (void) json_object_set_new(o, "waits_for_comparison", json_true());
                uint64_t offset, bytes;
                if (snapshot_sends_view(st->snapshot_sends, id, &offset, &bytes)) {
                        (void) json_object_set_new(o, "snapshot_sent_bytes", number(offset));
                        (void) json_object_set_new(o, "snapshot_bytes", number(bytes));
                }
                (void) json_array_append_new(list, o);
        }
        return list;
}

static json_t *last_contact(const struct status *st) {
        const raft *r = node_raft(st->node);
        char text[32];
        const uint64_t at_us = leader_heard_us(st->leader), now_us = rq_clock_mono_us();
        if (raft_role_of(r) == RAFT_LEADER)
                return json_string("0");
        if (at_us == 0)
                return json_string("never");
        return json_string(rq_duration_text((int64_t) (now_us - at_us) * 1000, text, sizeof text));
}

static json_t *tls_object(const node_context *node) {
        json_t *o = json_object();
        (void) json_object_set_new(o, "enabled", json_boolean(node->tls != NULL));
        if (node->tls == NULL)
                return o;
        const rq_tls_options *options = &node->o.config.tls_options;
        (void) json_object_set_new(o, "cert_file", json_string(options->cert_file));
        (void) json_object_set_new(o, "key_file", json_string(options->key_file));
        (void) json_object_set_new(o, "ca_file", json_string(options->ca_file));
        (void) json_object_set_new(o, "verify_client", json_boolean(options->verify_client));
        (void) json_object_set_new(o, "transition", json_boolean(node->o.config.tls_transition));
        (void) json_object_set_new(o, "valid_from_s", json_integer((json_int_t) rq_tls_valid_from_s(node->tls)));
        (void) json_object_set_new(o, "expires_s", json_integer((json_int_t) rq_tls_expires_s(node->tls)));
        const rq_tls_authority *a = rq_tls_worst_authority(node->tls, (int64_t) (rq_clock_wall_us() / 1000000));
        if (a != NULL)
                (void) json_object_set_new(o, "authority",
                                           json_pack("{s:o?, s:s, s:I, s:I}", "file", json_string(a->file), "name",
                                                     a->name, "valid_from_s", (json_int_t) a->valid_from_s,
                                                     "expires_s", (json_int_t) a->expires_s));
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        if (rq_address_split(node->o.config.raft_addr, host, port) >= 0 && !rq_tls_is_for(node->tls, host))
                (void) json_object_set_new(o, "not_for",
                                           json_string(options->server_name[0] != '\0' ? options->server_name : host));
        return o;
}

static json_t *peers_object(const node_context *node) {
        peers_stats s;
        peers_get_stats(node->peers, &s);
        json_t *o = json_object();
        (void) json_object_set_new(o, "frames_in", number(s.frames_in));
        (void) json_object_set_new(o, "frames_out", number(s.frames_out));
        (void) json_object_set_new(o, "bytes_in", number(s.bytes_in));
        (void) json_object_set_new(o, "bytes_out", number(s.bytes_out));
        (void) json_object_set_new(o, "refused", number(s.refused_count));
        (void) json_object_set_new(o, "skipped", number(s.skipped_count));
        (void) json_object_set_new(o, "dropped", number(s.dropped_count));
        return o;
}

static json_t *log_object(const struct status *st, const storage_view *view) {
        const log_writer_stats s = view->writer;
        json_t *o = json_object();
        (void) json_object_set_new(o, "segments", number(view->segment_count));
        (void) json_object_set_new(o, "spare_segments", number(s.spare_count));
        (void) json_object_set_new(o, "size", number(view->bytes));
        (void) json_object_set_new(o, "batches", number(s.batches));
        (void) json_object_set_new(o, "bytes_written", number(s.bytes));
        (void) json_object_set_new(o, "fsync_count", number(s.sync_count));
        (void) json_object_set_new(o, "fsync_us_average",
                                   number(s.sync_count > 0 ? s.sync_us_total / s.sync_count : 0));
        (void) json_object_set_new(o, "fsync_us_max", number(s.sync_us_max));
        (void) json_object_set_new(o, "fsync_us_last", number(s.sync_us_last));
        (void) json_object_set_new(o, "room_bytes", number(s.room_bytes));
        const int64_t free_bytes = st->node->o.io->free_bytes(st->node->o.io->arg, st->node->o.dir_fd);
        if (free_bytes >= 0)
                (void) json_object_set_new(o, "disk_free_bytes", json_integer(free_bytes));
        (void) json_object_set_new(o, "disk_full", json_boolean(s.full || s.stalled));
        (void) json_object_set_new(o, "failed", json_boolean(storage_has_failed(st->storage)));
        (void) json_object_set_new(o, "unwritten_bytes", number(view->unwritten_bytes));
        (void) json_object_set_new(o, "memory_bytes", number(driver_memory_bytes(st->node->driver)));
        return o;
}

static json_t *stream_object(const struct status *st) {
        const stream *s = driver_stream(st->node->driver);
        json_t *o = json_object();
        (void) json_object_set_new(o, "state", json_string(stream_text(st)));
        if (s->state == STREAM_MISFIT)
                (void) json_object_set_new(o, "reason", json_string(s->misfit));
        (void) json_object_set_new(o, "next_index", number(s->next));
        (void) json_object_set_new(o, "applied_index", number(s->applied));
        (void) json_object_set_new(o, "checkpoint_index", number(s->checkpoint));
        (void) json_object_set_new(o, "unacknowledged_bytes", number(s->in_flight_bytes));
        return o;
}

/* Describes the snapshot that this node is receiving. */
static json_t *snapshot_object(const struct status *st) {
        uint64_t offset, bytes;
        const char *text = snapshot_receipt_view(st->snapshot_receipt, &offset, &bytes);
        json_t *o = json_object();
        (void) json_object_set_new(o, "state", json_string(text[0] != '\0' ? text : "none"));
        if (text[0] != '\0') {
                (void) json_object_set_new(o, "staged_bytes", number(offset));
                (void) json_object_set_new(o, "bytes", number(bytes));
        }
        return o;
}

static json_t *queues_object(const struct status *st) {
        json_t *o = json_object();
        (void) json_object_set_new(o, "proposals", number(driver_pending_count(st->node->driver)));
        (void) json_object_set_new(o, "reads", number(driver_read_count(st->node->driver)));
        (void) json_object_set_new(o, "proposals_taken", number(requests_counts_of(st->requests)->proposals));
        (void) json_object_set_new(o, "reads_taken", number(requests_counts_of(st->requests)->reads));
        (void) json_object_set_new(o, "refused", number(requests_counts_of(st->requests)->refused));
        (void) json_object_set_new(o, "forwarded_in", number(requests_counts_of(st->requests)->forwarded_in));
        return o;
}

static uint64_t other_voters(const node_context *node) {
        const membership *m = node_members(node);
        uint64_t count = 0;
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                count += m->members[i].voter && membership_raft_id(&m->members[i].disk_uuid) != node->raft_id;
        return count;
}

/* Compares this node's clock with those of the others, and the entry clock, which is SQL's time, with the right
 * time. */
static json_t *clock_object(const struct status *st) {
        const uint64_t own_us = rq_clock_wall_us(), now_us = rq_clock_mono_us();
        const membership *m = node_members(st->node);
        const uint64_t right_us = own_us + (uint64_t) clocks_judge(st->clocks, m, own_us, now_us);
        const int64_t sql_ahead_us = (int64_t) (driver_clock_us(st->node->driver) - right_us);
        size_t others;
        const int64_t off_us = -clocks_ahead_us(st->clocks, m, own_us, now_us, &others);
        json_t *o = json_object();
        if (others > 0)
                (void) json_object_set_new(o, "offset_us", json_integer(off_us));
        (void) json_object_set_new(o, "compared_with", number(others));
        (void) json_object_set_new(o, "sql_ahead_us", json_integer(sql_ahead_us > 0 ? sql_ahead_us : 0));
        json_t *jumps = json_array();
        for (const steady_jump *j = st->clocks->steady.jumps; j < st->clocks->steady.jumps + st->clocks->steady.count;
             j++)
                (void) json_array_append_new(jumps, json_pack("{s:I,s:I}", "from_us", (json_int_t) j->from_us, "to_us",
                                                              (json_int_t) j->to_us));
        (void) json_object_set_new(o, "jumps", jumps);
        return o;
}

/* Adds what `rqd doctor`, too, says of the disk, also of a node that doesn't run. */
static void add_file_system(const node_context *node, json_t *o) {
        struct statfs fs;
        if (fstatfs(node->o.dir_fd, &fs) != 0)
                return;
        const rq_file_system *kind = rq_file_system_of((unsigned long) fs.f_type);
        json_t *of = json_pack("{s:I, s:I}", "files_free", (json_int_t) fs.f_ffree, "files", (json_int_t) fs.f_files);
        if (kind != NULL && kind->health == RQ_HEALTH_CRITICAL)
                (void) json_object_set_new(of, "unfit", json_sprintf("%s: %s", kind->name, kind->why));
        (void) json_object_set_new(o, "file_system", of);
}

/* Says on which disks the last writes are, in a cluster with a witness. */
static json_t *witness_object(const struct status *st, const member *witness) {
        static const char *const levels[] = {
                [SAFETY_UNKNOWN] = "unknown", [SAFETY_FULL_NODES] = "full_nodes", [SAFETY_WITNESS] = "witness",
                [SAFETY_ALONE] = "alone", [SAFETY_STOPPED] = "refused",
        };
        const peer_safety s = safety_of(st->safety);
        char text[SAFETY_TEXT_BYTES];
        json_t *o = json_object();
        (void) json_object_set_new(o, "id", json_string(witness->node_id));
        (void) json_object_set_new(o, "writes", json_string(levels[s.level]));
        (void) json_object_set_new(o, "text", json_string(safety_text(st->safety, text)));
        if (s.level == SAFETY_UNKNOWN)
                return o;
        (void) json_object_set_new(o, "since_s", number(s.since_us / 1000000));
        (void) json_object_set_new(o, "one_disk_since_s", number(s.level >= SAFETY_ALONE ? s.since_us / 1000000 : 0));
        (void) json_object_set_new(o, "away", json_boolean(s.witness_away));
        (void) json_object_set_new(o, "log_bytes", number(s.bytes));
        (void) json_object_set_new(o, "log_bytes_max", number(s.bytes_max));
        if (s.write_mib > WRITE_MIB_UNHEARD)
                (void) json_object_set_new(o, "write_bytes_max", number((uint64_t) s.write_mib << 20));
        (void) json_object_set_new(o, "when_full", json_string(s.stops ? "stop" : "go-on"));
        return o;
}

/* Describes only what /metrics needs, since that is asked for again and again. */
static json_t *raft_figures(const struct status *st) {
        const raft *r = node_raft(st->node);
        storage_view disk;
        storage_get_view(st->storage, &disk);
        json_t *o = json_object();
        (void) json_object_set_new(o, "state", json_string(role_text(st->node)));
        (void) json_object_set_new(o, "term", number(raft_term_of(r)));
        (void) json_object_set_new(o, "commit_index", number(raft_commit_of(r)));
        (void) json_object_set_new(o, "last_log_index", number(raft_trail_of(r)->last));
        (void) json_object_set_new(o, "log_size", number(disk.bytes));
        const int64_t free_bytes = st->node->o.io->free_bytes(st->node->o.io->arg, st->node->o.dir_fd);
        if (free_bytes >= 0)
                (void) json_object_set_new(o, "log", json_pack("{s:I}", "disk_free_bytes", (json_int_t) free_bytes));
        add_file_system(st->node, o);
        (void) json_object_set_new(o, "num_peers", number(other_voters(st->node)));
        (void) json_object_set_new(o, "clock", clock_object(st));
        (void) json_object_set_new(o, "queues", queues_object(st));
        (void) json_object_set_new(o, "tls", tls_object(st->node));
        const member *witness = membership_witness(node_members(st->node));
        if (witness != NULL)
                (void) json_object_set_new(o, "witness", witness_object(st, witness));
        if (raft_role_of(r) == RAFT_LEADER)
                (void) json_object_set_new(o, "progress", progress_list(st));
        return o;
}

/* Describes the automatic backups, as far as members have told each other. */
static json_t *backups_object(const struct status *st) {
        const struct backups *b = st->backups;
        const int64_t now_us = (int64_t) rq_clock_mono_us();
        const member *maker = node_find_member(st->node, b->maker);
        char text[32];
        json_t *o = json_object();
        (void) json_object_set_new(o, "made_by", json_string(maker != NULL ? maker->node_id : ""));
        (void) json_object_set_new(o, "interval",
                                   json_string(rq_duration_text((int64_t) b->interval_us * 1000, text, sizeof text)));
        if (b->made_us != INT64_MIN)
                (void) json_object_set_new(o, "seconds_since", json_integer((now_us - b->made_us) / 1000000));
        return o;
}

/* The voter that should lead instead of this node, and why it doesn't. */
static json_t *preferred_object(const struct status *st, const preference_decision *d) {
        json_t *o = json_pack("{s:s,s:s}", "id", node_member_name(st->node, d->voter.id), "reason",
                              preference_reason(d));
        if (d->verdict == PREFERENCE_SETTLING)
                (void) json_object_set_new(o, "wait_s", number(d->wait_us / 1000000 + 1));
        return o;
}

static json_t *raft_object(const struct status *st) {
        const raft *r = node_raft(st->node);
        const raft_trail *t = raft_trail_of(r);
        const stream *s = driver_stream(st->node->driver);
        char uuid[RQ_UUID_TEXT_BYTES];
        storage_view disk;
        storage_get_view(st->storage, &disk);
        json_t *o = raft_figures(st);
        (void) json_object_set_new(o, "applied_index", number(s->applied));
        (void) json_object_set_new(o, "last_log_term", number(raft_trail_last_term(t)));
        (void) json_object_set_new(o, "first_log_index", number(t->base_index + 1));
        (void) json_object_set_new(o, "last_snapshot_index", number(s->checkpoint));
        (void) json_object_set_new(o, "last_snapshot_term", number(raft_trail_term_at(t, s->checkpoint)));
        (void) json_object_set_new(o, "fsm_pending",
                                   number(raft_commit_of(r) > s->applied ? raft_commit_of(r) - s->applied : 0));
        (void) json_object_set_new(o, "voter", json_boolean(old_copies_may_vote(st->old_copies)));
        (void) json_object_set_new(o, "latest_configuration", configuration(st->node));
        raft_index configuration_index = 0;
        (void) driver_membership(st->node->driver, &configuration_index);
        (void) json_object_set_new(o, "latest_configuration_index", number(configuration_index));
        (void) json_object_set_new(o, "last_contact", last_contact(st));
        (void) json_object_set_new(o, "node_id", json_string(st->node->identity.node_id));
        (void) json_object_set_new(o, "disk_uuid", json_string(rq_uuid_text(&st->node->identity.disk_uuid, uuid)));
        (void) json_object_set_new(o, "cluster_id", json_string(rq_uuid_text(&st->node->cluster_id, uuid)));
        (void) json_object_set_new(o, "database_id", json_string(rq_uuid_text(&st->node->identity.database_id, uuid)));
        (void) json_object_set_new(o, "removed", json_boolean(node_is_removed(st->node)));
        (void) json_object_set_new(o, "old_copy", json_boolean(old_copies_is_one(st->old_copies)));
        if (node_is_left_behind(st->node))
                (void) json_object_set_new(o, "left_behind", json_string(left_behind_text(st->left_behind)));
        (void) json_object_set_new(o, "start", json_integer((json_int_t) old_copies_own_start(st->old_copies)->number));
        /* The level that all members know. */
        (void) json_object_set_new(o, "feature_level", number(driver_feature_level(st->node->driver)));
        (void) json_object_set_new(o, "durable_index", number(raft_durable_of(r)));
        (void) json_object_set_new(o, "entry_clock_us", number(driver_clock_us(st->node->driver)));
        (void) json_object_set_new(o, "log", log_object(st, &disk));
        (void) json_object_set_new(o, "stream", stream_object(st));
        (void) json_object_set_new(o, "snapshot", snapshot_object(st));
        (void) json_object_set_new(o, "peers", peers_object(st->node));
        if (st->backups->since_us != INT64_MIN)
                (void) json_object_set_new(o, "backups", backups_object(st));
        const preference_decision *preferred = priority_decision(st->priority);
        if (preferred->verdict != PREFERENCE_NONE)
                (void) json_object_set_new(o, "preferred_leader", preferred_object(st, preferred));
        if (enrollment_forming(st->enrollment) != NULL)
                (void) json_object_set_new(o, "forming", json_string(forming_text(enrollment_forming(st->enrollment))));
        if (enrollment_joining(st->enrollment) != NULL && node_is_unformed(st->node))
                (void) json_object_set_new(o, "joining", json_string(joining_text(enrollment_joining(st->enrollment))));
        if (apart_text(st->apart)[0] != '\0')
                (void) json_object_set_new(o, "apart", json_string(apart_text(st->apart)));
        return o;
}

/* Counts for /debug/vars, by rqlite's names. */
static json_t *counters_object(const struct status *st) {
        const steering_joins joins = steering_joins_of(st->steering);
        json_t *o = json_object();
        (void) json_object_set_new(o, "num_joins", number(joins.taken_in));
        (void) json_object_set_new(o, "num_ignored_joins", number(joins.at_home));
        (void) json_object_set_new(o, "num_removed_before_joins", number(joins.moved));
        return o;
}

static json_t *cluster_object(const struct status *st) {
        peers_stats stats;
        json_t *o = json_object();
        peers_get_stats(st->node->peers, &stats);
        (void) json_object_set_new(o, "num_join_req", number(steering_joins_of(st->steering).asked));
        (void) json_object_set_new(o, "num_client_force_new_conn", number(stats.remade_count));
        return o;
}

/* Describes how long the stages of a write take, for /metrics. */
static json_t *stages_object(const struct status *st) {
        storage_view disk;
        storage_get_view(st->storage, &disk);
        json_t *o = json_object();
        (void) json_object_set_new(o, "propose", json_histogram(&st->stages->propose));
        (void) json_object_set_new(o, "replicate", json_histogram(&st->stages->replicate));
        if (disk.writer.syncs != NULL) /* a node without a cluster has no log yet */
                (void) json_object_set_new(o, "fsync", json_histogram(disk.writer.syncs));
        return o;
}

/* Lists the alarms that consensus can raise. The gateway puts them in words (services/gateway/alarms). */
static json_t *alarms_object(struct status *st) {
        const raft *r = node_raft(st->node);
        storage_view disk;
        storage_get_view(st->storage, &disk);
        const bool is_slow =
                disk.writer.syncs != NULL &&
                disk_pace_is_slow(&st->pace, disk.writer.syncs, st->node->o.config.election_us, rq_clock_mono_us());
        const struct { const char *name; bool raised; } alarms[] = {
                { "log_disk_full", disk.writer.full || disk.writer.stalled },
                { "log_failed", storage_has_failed(st->storage) },
                { "log_slow", is_slow },
                { "database_differs", st->node->store.out || st->node->store.refuted },
                { "database_unverified", st->node->store.origin != ORIGIN_NONE && !node_is_unformed(st->node) },
                { "no_leader", raft_leader_of(r) == 0 && node_is_member(st->node) },
                { "backups_late", backups_late_us(st->backups, rq_clock_mono_us()) > 0 },
                { "no_cluster", node_is_unformed(st->node) && !node_is_left_behind(st->node) },
                { "removed", node_is_removed(st->node) },
                { "left_behind", node_is_left_behind(st->node) },
                { "log_ahead", late_node_is_ahead(st->late_node) },
                { "seal_failed", safety_seal_failed(st->safety) },
                { "old_copy", old_copies_is_one(st->old_copies) && !old_copies_is_elsewhere(st->old_copies) },
                { "runs_elsewhere", old_copies_is_elsewhere(st->old_copies) },
                { "two_clusters", apart_text(st->apart)[0] != '\0' },
        };
        json_t *o = json_object();
        for (size_t i = 0; i < sizeof alarms / sizeof alarms[0]; i++)
                (void) json_object_set_new(o, alarms[i].name, json_boolean(alarms[i].raised));
        return o;
}

static rq_err append_document(struct status *st, json_t *document, rq_buf *ret_document) {
        char fault[RQ_FOLDER_FAULT_BYTES];
        (void) json_object_set_new(document, "folder_fault",
                                   json_string(rq_folder_fault(st->node->o.dir_fd, st->node->o.dir_path, fault)));
        (void) json_object_set_new(document, "leader_changes", number(leader_changes(st->leader)));
        (void) json_object_set_new(document, "alarms", alarms_object(st));
        if (st->node->o.next_refusal != NULL)
                (void) json_object_set_new(document, "next_start",
                                           json_string(st->node->o.next_refusal(st->node->o.arg)));
        (void) json_object_set_new(document, "stages", stages_object(st));
        (void) json_object_set_new(document, "process", json_process());
        char *text = json_dumps(document, JSON_COMPACT);
        json_decref(document);
        if (text == NULL)
                return RQ_ENOMEM;
        rq_err r = rq_buf_append_text(ret_document, text);
        free(text);
        return r;
}

static json_t *resources_object(const node_context *node) {
        quota_summary writes, bytes;
        json_t *o = json_object();
        driver_summarize_shares(node->driver, &writes, &bytes);
        share_report_add(o, &writes);
        share_report_add(o, &bytes);
        return o;
}

/* What keeps this node from erasing its log, or would. members: the section `nodes`. */
static json_t *erasure_object(const struct status *st, const json_t *members) {
        json_t *delays = json_array();
        for (size_t i = 0; i < json_array_size(members); i++) {
                const json_t *m = json_array_get(members, i);
                const char *cause = !json_is_true(json_object_get(m, "reachable")) ? "absent_member"
                                    : json_is_true(json_object_get(m, "witness"))  ? "witness" : NULL;
                if (cause != NULL)
                        (void) json_array_append_new(delays, json_pack("{s:s,s:O}", "cause", cause, "node",
                                                                       json_object_get(m, "id")));
        }
        const struct { const char *cause; bool holds; } others[] = {
                { "upgrade", driver_feature_level(st->node->driver) < CATALOG_RULES_0_6 },
                { "snapshot", snapshot_sends_held(st->snapshot_sends, 0, true) != UINT64_MAX },
                { "disk_full", storage_is_full(st->storage) },
                { "blocked_database", st->node->store.blocked || st->node->store.damaged },
                { "continuous_backup", shipping_held(st->shipping) != UINT64_MAX },
                { "backups", st->backups->since_us != INT64_MIN },
        };
        for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
                if (others[i].holds)
                        (void) json_array_append_new(delays, json_pack("{s:s}", "cause", others[i].cause));
        return json_pack("{s:b,s:I,s:o}", "pending", purge_is_pending(st->purge), "index",
                         (json_int_t) purge_erased_index(st->purge), "delays", delays);
}

/* probe: NULL if the members weren't asked. */
static rq_err status_document(struct status *st, const consensus_probe *probe, rq_buf *ret_document) {
        json_t *document = json_object();
        (void) json_object_set_new(document, "raft", raft_object(st));
        (void) json_object_set_new(document, "nodes", nodes(st, probe));
        (void) json_object_set_new(document, "erasure", erasure_object(st, json_object_get(document, "nodes")));
        (void) json_object_set_new(document, "counters", counters_object(st));
        (void) json_object_set_new(document, "cluster", cluster_object(st));
        (void) json_object_set_new(document, "comparison", comparison_describe(st->comparison));
        (void) json_object_set_new(document, "resources", resources_object(st->node));
        return append_document(st, document, ret_document);
}

static rq_err status_figures(struct status *st, rq_buf *ret_document) {
        json_t *document = json_object();
        (void) json_object_set_new(document, "raft", raft_figures(st));
        return append_document(st, document, ret_document);
}

rq_err status_on_get(struct status *st, ipc_link *link, const ipc_frame *frame) {
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        Rq__StatusGet *body =
                rq__status_get__unpack(rq_arena_allocator(st->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const bool probe = body->probe && ipc_link_role(link) == IPC_GATEWAY, figures = body->figures;
        rq_arena_reset(st->node->arena);
        if (probe && !node_is_unformed(st->node) && probes_add(st->probes, gateways_number(link), frame->request_id))
                return RQ_OK;
        if (!figures && ipc_link_role(link) == IPC_GATEWAY)
                member_alarms_ask(st->member_alarms);
        rq_err r = figures ? status_figures(st, &document) : status_document(st, NULL, &document);
        if (r < 0)
                return r;
        (void) ipc_link_send(link, IPC_STATUS, frame->request_id, (rq_bytes) {0}, rq_buf_bytes(&document));
        return RQ_OK;
}

/* Responds to the requests whose probe is complete. */
static void step(void *arg) {
        struct status *st = arg;
        const consensus_probe *probe;
        uint32_t gateway;
        uint64_t request_id;
        if (node_leads(st->node))
                lag_clock_note(&st->lag, raft_commit_of(node_raft(st->node)), rq_clock_mono_us());
        while ((probe = probes_next(st->probes, &gateway, &request_id)) != NULL) {
                RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
                ipc_link *link = gateways_find(st->node->gateways, gateway);
                if (link != NULL && status_document(st, probe, &document) >= 0)
                        (void) ipc_link_send(link, IPC_STATUS, request_id, (rq_bytes) {0}, rq_buf_bytes(&document));
        }
}

rq_err status_init(struct status *st, node_context *node, const struct apart *apart, const struct backups *backups,
                   const struct clocks *clocks, const struct comparison *comparison,
                   const struct divergence *divergence, const struct enrollment *enrollment, const struct feed *feed,
                   const struct late_node *late_node, const struct leader *leader,
                   const struct left_behind *left_behind, struct member_alarms *member_alarms,
                   const struct old_copies *old_copies, const struct priority *priority, struct probes *probes,
                   const struct purge *purge,
                   const struct requests *requests, const struct safety *safety, struct shipping *shipping,
                   const struct snapshot_receipt *snapshot_receipt, const struct snapshot_sends *snapshot_sends,
                   const struct source_check *source_check, const struct stages *stages,
                   const struct steering *steering, struct storage *storage, const struct stuck *stuck) {
        st->node = node;
        st->apart = apart;
        st->backups = backups;
        st->clocks = clocks;
        st->comparison = comparison;
        st->divergence = divergence;
        st->enrollment = enrollment;
        st->feed = feed;
        st->late_node = late_node;
        st->leader = leader;
        st->left_behind = left_behind;
        st->member_alarms = member_alarms;
        st->old_copies = old_copies;
        st->priority = priority;
        st->probes = probes;
        st->purge = purge;
        st->requests = requests;
        st->safety = safety;
        st->shipping = shipping;
        st->snapshot_receipt = snapshot_receipt;
        st->snapshot_sends = snapshot_sends;
        st->source_check = source_check;
        st->stages = stages;
        st->steering = steering;
        st->storage = storage;
        st->stuck = stuck;
        return RQ_OK;
}

const part status_part = { .size = sizeof(struct status), .step = step };

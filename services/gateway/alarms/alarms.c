#include "alarms/alarms.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/duration.h"
#include "compat_0_3.h"
#include "json/json_figures.h"
#include "tls/validity.h"

enum { AWAY_US = 10 * 1000 * 1000, UNKNOWN = -1, YEARS_BEHIND_S = 1700000000 /* this was written later */ };
enum { NAMES_BYTES = 200 };
#define SECOND_NS INT64_C(1000000000)

/* Half of what is critical may be the way of a message on a busy machine. */
static int of_clock(int64_t off_us) {
        const rq_health level = rq_health_of_clock(off_us);
        return level == RQ_HEALTH_CRITICAL ? (int) level : (int) RQ_HEALTH_OK;
}

/* Whether it is so, and how bad; UNKNOWN: nobody says it now. The text is the row's problem, unless it writes more. */
typedef int judge_alarm(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]);

static const char *duration(int64_t seconds, char text[static 32]) {
        return rq_duration_text(seconds * SECOND_NS, text, 32);
}

/* --- what needs more than a flag of a service --------------------------------- */

static int service_down(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        if (f->down != NULL)
                (void) snprintf(text, ALARM_TEXT_BYTES, "%s is not responding", f->down);
        return f->down != NULL ? RQ_HEALTH_CRITICAL : RQ_HEALTH_OK;
}

/* The first of two complaints. "": there is none; NULL: nobody has looked. */
static const char *either(const char *a, const char *b) { return b == NULL || (a != NULL && a[0] != '\0') ? a : b; }

static const char *complaint_of_services(const alarm_facts *f, const char *key) {
        return either(json_string_value(json_find(f->consensus, key)), json_string_value(json_find(f->store, key)));
}

static int of_complaint(const char *before, const char *complaint, char text[static ALARM_TEXT_BYTES]) {
        if (complaint == NULL)
                return UNKNOWN;
        (void) snprintf(text, ALARM_TEXT_BYTES, "%s%.280s", before, complaint);
        return complaint[0] != '\0' ? RQ_HEALTH_CRITICAL : RQ_HEALTH_OK;
}

/* Each service looks at the files that it alone can read. */
static int config_invalid(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_complaint("the next start will fail: ", either(f->next_start, complaint_of_services(f, "next_start")),
                            text);
}

/* Each service reports the file that it has loaded. */
static int config_misspelled(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const json_t *const services[] = { f->backup, f->cdc, f->discovery };
        for (size_t i = 0; i < sizeof services / sizeof services[0]; i++) {
                const char *warning = json_string_value(json_object_get(services[i], "config_warning"));
                if (warning == NULL)
                        continue;
                (void) snprintf(text, ALARM_TEXT_BYTES, "%s", warning);
                return RQ_HEALTH_WARNING;
        }
        return f->backup != NULL || f->cdc != NULL || f->discovery != NULL ? RQ_HEALTH_OK : UNKNOWN;
}

static int folder_unusable(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_complaint("", complaint_of_services(f, "folder_fault"), text);
}

static int socket_missing(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_complaint("a socket was deleted: ", f->lost_socket, text);
}

static int secret_readable(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_complaint("", f->exposed, text);
}

/* Whether it is few enough for a warning, only rqd doctor says: it is a matter of the machine. */
static int few_open_files(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        (void) snprintf(text, ALARM_TEXT_BYTES,
                        "the open file limit is only %" PRIu64 ", and each client needs one file descriptor",
                        f->open_files);
        return f->open_files == 0 ? UNKNOWN
               : rq_health_of_open_files(f->open_files) == RQ_HEALTH_CRITICAL ? RQ_HEALTH_CRITICAL
                                                                              : RQ_HEALTH_OK;
}

static int disk_unfit(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const char *why = json_string_value(json_find(f->consensus, "raft.file_system.unfit"));
        (void) snprintf(text, ALARM_TEXT_BYTES, "the data is on %.200s", why != NULL ? why : "");
        return f->consensus == NULL ? UNKNOWN : why != NULL ? RQ_HEALTH_CRITICAL : RQ_HEALTH_OK;
}

static int no_cluster(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const json_t *flag = json_find(f->consensus, "alarms.no_cluster"),
                     *why = json_find(f->consensus, "raft.forming");
        if (why == NULL)
                why = json_find(f->consensus, "raft.joining");
        if (why != NULL)
                (void) snprintf(text, ALARM_TEXT_BYTES, "this node has not joined a cluster yet: %s",
                                                        json_string_value(why));
        return flag == NULL ? UNKNOWN : json_is_true(flag) ? RQ_HEALTH_CRITICAL : RQ_HEALTH_OK;
}

static int clock_off(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const json_t *offset = json_find(f->consensus, "raft.clock.offset_us");
        const int64_t off_us = json_integer_value(offset), size_us = off_us < 0 ? -off_us : off_us;
        const bool is_pair = json_integer_value(json_find(f->consensus, "raft.clock.compared_with")) == 1;
        char by[32];
        if (f->now_s < YEARS_BEHIND_S) {
                (void) snprintf(text, ALARM_TEXT_BYTES, "the clock is years behind");
                return RQ_HEALTH_CRITICAL;
        }
        if (offset == NULL)
                return f->consensus != NULL ? RQ_HEALTH_OK : UNKNOWN;
        (void) snprintf(text, ALARM_TEXT_BYTES, "the clock is %s %s %s", duration(size_us / 1000000, by),
                        off_us < 0 ? "behind" : "ahead of",
                        is_pair ? "the other node's: one of the two is wrong" : "the other nodes' clocks");
        return of_clock(off_us);
}

static int sql_time_stands(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const int64_t ahead_us = json_integer_value(json_find(f->consensus, "raft.clock.sql_ahead_us"));
        char by[32];
        (void) snprintf(text, ALARM_TEXT_BYTES,
                        "the current time in SQL is %s ahead and frozen: a leader's clock was ahead, or this "
                        "node's is behind",
                        duration(ahead_us / 1000000, by));
        return f->consensus == NULL ? UNKNOWN : of_clock(ahead_us);
}

/* Shorter jumps are everyday outages, and are only logged. */
static int clock_jumped(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        enum { DAY_S = 24 * 3600 };
        const json_t *jumps = json_find(f->consensus, "raft.clock.jumps");
        for (size_t i = 0; i < json_array_size(jumps); i++) {
                const json_t *jump = json_array_get(jumps, i);
                const int64_t from_s = json_integer_value(json_object_get(jump, "from_us")) / 1000000,
                              to_s = json_integer_value(json_object_get(jump, "to_us")) / 1000000;
                if (to_s - from_s < DAY_S || f->now_s < to_s - DAY_S / 2 || f->now_s > to_s + DAY_S)
                        continue;
                (void) snprintf(text, ALARM_TEXT_BYTES, "the cluster's clock has jumped %.1f days ahead: the deletion "
                                "of tokens, dropped databases, history and backups is deferred",
                                (double) (to_s - from_s) / (double) DAY_S);
                return RQ_HEALTH_WARNING;
        }
        return f->consensus == NULL ? UNKNOWN : RQ_HEALTH_OK;
}

static int backups_late(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const json_t *flag = json_find(f->consensus, "alarms.backups_late"),
                     *since = json_find(f->consensus, "raft.backups.seconds_since"),
                     *maker = json_find(f->consensus, "raft.backups.made_by"),
                     *interval = json_find(f->consensus, "raft.backups.interval");
        const char *who = json_string_value(maker);
        char age[32];
        if (flag == NULL)
                return UNKNOWN;
        if (interval != NULL)
                (void) snprintf(text, ALARM_TEXT_BYTES,
                                "no automatic backup for %s, but one is due every %s; the node responsible is %.100s",
                                since != NULL ? duration(json_integer_value(since), age) : "twice its interval",
                                json_string_value(interval), who != NULL && who[0] != '\0' ? who : "the leader");
        return json_is_true(flag) ? RQ_HEALTH_CRITICAL : RQ_HEALTH_OK;
}

static bool is_backup_standby(const alarm_facts *f) {
        const json_t *standby = json_find(f->backup, "auto_backups.standby");
        return standby != NULL
                       ? json_is_true(standby)
                       : compat_0_3_is_backup_standby(json_string_value(json_find(f->backup, "auto_backups.state")));
}

/* A node on standby may still report errors from the time when it made the backups. */
static int of_backups(const alarm_facts *f, const char *path, const char *what, rq_health level, char *text) {
        const char *error = json_string_value(json_find(f->backup, path));
        if (f->backup == NULL)
                return UNKNOWN;
        if (error == NULL || error[0] == '\0' || is_backup_standby(f))
                return RQ_HEALTH_OK;
        (void) snprintf(text, ALARM_TEXT_BYTES, "the last automatic backup %s: %.240s", what, error);
        return (int) level;
}

static int backup_unproven(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const int level = of_backups(f, "auto_backups.last_proof_error", "failed verification", RQ_HEALTH_CRITICAL,
                                     text);
        if (level != RQ_HEALTH_OK)
                return level;
        return of_backups(f, "auto_backups.continuous.proof_error", "of the log failed verification",
                          RQ_HEALTH_CRITICAL, text);
}

/* The error of the continuous backup stays until the next write is archived, so it is stale if no write waits. */
static bool is_archive_held_up(const alarm_facts *f) {
        const char *state = json_string_value(json_find(f->backup, "auto_backups.continuous.state")) ?: "following";
        return strcmp(state, "shipping") == 0
                       ? json_integer_value(json_find(f->backup, "auto_backups.continuous.behind_entries")) > 0
                       : strcmp(state, "following") != 0 && strcmp(state, "away") != 0;
}

static int backup_failed(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const int level = of_backups(f, "auto_backups.last_error", "failed", RQ_HEALTH_WARNING, text);
        if (level != RQ_HEALTH_OK || !is_archive_held_up(f))
                return level;
        return of_backups(f, "auto_backups.continuous.error", "of the log failed", RQ_HEALTH_WARNING, text);
}

/* The log's disk and that of the database are one, or two. */
static int disk_low(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const json_t *log = json_find(f->consensus, "raft.log.disk_free_bytes"),
                     *database = json_find(f->store, "sqlite3.disk.free"),
                     *size = json_find(f->store, "sqlite3.disk.size");
        const uint64_t of_log = (uint64_t) json_integer_value(log),
                       of_database = (uint64_t) json_integer_value(database);
        const json_t *files = json_find(f->consensus, "raft.file_system");
        const rq_health inodes =
                rq_health_of_inodes((uint64_t) json_integer_value(json_object_get(files, "files_free")),
                                    (uint64_t) json_integer_value(json_object_get(files, "files")));
        const rq_health a = log != NULL ? rq_health_of_space(of_log, 0) : RQ_HEALTH_OK,
                        b = database != NULL ? rq_health_of_space(of_database, (uint64_t) json_integer_value(size))
                                             : RQ_HEALTH_OK;
        if (log == NULL && database == NULL)
                return UNKNOWN;
        (void) snprintf(text, ALARM_TEXT_BYTES, "the %s disk is nearly full: %" PRIu64 " MiB free",
                        a > b ? "log" : "database", (a > b ? of_log : of_database) >> 20);
        if (inodes > a && inodes > b)
                (void) snprintf(text, ALARM_TEXT_BYTES,
                                "the log disk is running out of inodes: soon no new file can be created");
        return (int) (inodes > a && inodes > b ? inodes : a > b ? a : b);
}

static int of_certificate(int64_t now_s, int64_t from_s, int64_t until_s, const char *whose, char *text) {
        int64_t days;
        if (until_s == 0)
                return UNKNOWN;
        const rq_health level = rq_health_of_certificate(now_s, from_s, until_s, &days);
        const validity v = { from_s, until_s };
        if (!validity_covers(v, now_s))
                (void) snprintf(text, ALARM_TEXT_BYTES, "the certificate %.235s %s", whose,
                                validity_text(v, now_s, (char[VALIDITY_TEXT_BYTES]) {0}));
        else
                (void) snprintf(text, ALARM_TEXT_BYTES, "the certificate %.250s expires in %" PRId64 " %s", whose,
                                days > 0 ? days : (until_s - now_s) / 3600, days > 0 ? "days" : "hours");
        return (int) level;
}

static int certificate_expires(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_certificate(f->now_s, f->valid_from_s, f->expires_s, "for HTTPS", text);
}

static int node_certificate_expires(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_certificate(f->now_s, json_integer_value(json_find(f->consensus, "raft.tls.valid_from_s")),
                              json_integer_value(json_find(f->consensus, "raft.tls.expires_s")),
                              "for connections between nodes", text);
}

static int of_authority(int64_t now_s, const rq_tls_authority *a, char text[static ALARM_TEXT_BYTES]) {
        char whose[256];
        if (a == NULL)
                return UNKNOWN;
        (void) snprintf(whose, sizeof whose, "of the CA \"%s\" in %.160s", a->name,
                        a->file != NULL ? a->file : "its file");
        return of_certificate(now_s, a->valid_from_s, a->expires_s, whose, text);
}

/* That of HTTPS or that of the nodes, whichever is worse. */
static int authority_expires(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const json_t *told = json_find(f->consensus, "raft.tls.authority");
        const char *name = json_string_value(json_object_get(told, "name"));
        rq_tls_authority a = { .file = json_string_value(json_object_get(told, "file")),
                               .valid_from_s = json_integer_value(json_object_get(told, "valid_from_s")),
                               .expires_s = json_integer_value(json_object_get(told, "expires_s")) };
        (void) snprintf(a.name, sizeof a.name, "%s", name != NULL ? name : "");
        const int of_https = of_authority(f->now_s, f->authority, text), of_nodes = of_authority(f->now_s, &a, text);
        return of_nodes >= of_https ? of_nodes : of_authority(f->now_s, f->authority, text);
}

/* Nobody calls a node that is alone, yet. */
static int certificate_misfit(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const char *host = json_string_value(json_find(f->consensus, "raft.tls.not_for"));
        const bool has_others = json_integer_value(json_find(f->consensus, "raft.num_peers")) > 0 ||
                                json_is_true(json_find(f->consensus, "alarms.no_cluster"));
        if (host == NULL)
                return f->consensus != NULL ? RQ_HEALTH_OK : UNKNOWN;
        (void) snprintf(text, ALARM_TEXT_BYTES,
                        "the certificate in node-cert is not valid for %.200s, this node's Raft host: other nodes "
                        "reject it", host);
        return has_others ? RQ_HEALTH_CRITICAL : RQ_HEALTH_WARNING;
}

static bool is_replica(const json_t *peer) { return json_object_get(peer, "replica") != NULL; }

static bool is_replica_that_is(const json_t *peer, const char *state) {
        return is_replica(peer) && strcmp(json_string_value(json_object_get(peer, "replica")) ?: "", state) == 0;
}

static bool is_away(const json_t *peer) {
        if (is_replica(peer))
                return is_replica_that_is(peer, "offline");
        const json_t *contact = json_object_get(peer, "contact_us");
        return contact == NULL || json_integer_value(contact) >= AWAY_US;
}

/* A lost disk stays a member until its replacement, which has the same node ID, has caught up. NULL: this member has no
 * replacement that the leader reaches. */
static const json_t *replacement_of(const json_t *progress, const json_t *lost) {
        json_t *peer;
        size_t i;
        json_array_foreach(progress, i, peer)
                if (!is_away(peer) && json_equal(json_object_get(peer, "id"), json_object_get(lost, "id")))
                        return peer;
        return NULL;
}

static int member_rebuilding(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        json_t *progress = json_find(f->consensus, "raft.progress"), *peer;
        size_t i;
        json_array_foreach(progress, i, peer) {
                const json_t *next = is_away(peer) && !is_replica(peer) ? replacement_of(progress, peer) : NULL;
                const char *id = json_string_value(json_object_get(next, "id")), *phase = "it has not caught up yet";
                if (id == NULL)
                        continue;
                if (json_is_true(json_object_get(next, "waits_for_comparison")))
                        phase = "its snapshot waits until the leader has compared its data with the other nodes";
                else if (json_object_get(next, "snapshot_bytes") != NULL)
                        phase = "it is receiving a snapshot";
                (void) snprintf(text, ALARM_TEXT_BYTES, "%.100s is being rebuilt: %s", id, phase);
                return RQ_HEALTH_CRITICAL;
        }
        return f->consensus == NULL ? UNKNOWN : RQ_HEALTH_OK;
}

/* The leader knows it. */
static int member_away(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        json_t *progress = json_find(f->consensus, "raft.progress"), *peer;
        size_t i, used = 0, refused = 0, away = 0;
        json_array_foreach(progress, i, peer) {
                const char *id = json_string_value(json_object_get(peer, "id"));
                if (!is_away(peer) || is_replica(peer) || id == NULL || replacement_of(progress, peer) != NULL ||
                    used > ALARM_TEXT_BYTES / 2)
                        continue;
                used += (size_t) snprintf(text + used, ALARM_TEXT_BYTES - used, "%s%.100s", used > 0 ? ", " : "", id);
                refused += json_is_true(json_object_get(peer, "refused"));
                away++;
        }
        if (used > 0)
                (void) snprintf(text + used, ALARM_TEXT_BYTES - used, " cannot be reached by the leader%s",
                                refused < away ? "" : ": the machine is up, but the node is not running");
        return f->consensus == NULL ? UNKNOWN : used > 0 ? RQ_HEALTH_CRITICAL : RQ_HEALTH_OK;
}

typedef bool member_test(const json_t *progress, const json_t *peer);

/* Writes "a, b and 3 more", if the leader knows such members. Returns their number. */
static size_t list_members(const alarm_facts *f, member_test *test, char names[static NAMES_BYTES]) {
        json_t *progress = json_find(f->consensus, "raft.progress"), *peer;
        size_t i, used = 0, listed = 0, count = 0;
        names[0] = '\0';
        json_array_foreach(progress, i, peer) {
                const char *id = json_string_value(json_object_get(peer, "id"));
                if (id == NULL || !test(progress, peer))
                        continue;
                count++;
                if (used < NAMES_BYTES / 3)
                        used += (size_t) snprintf(names + used, NAMES_BYTES - used, "%s%.100s",
                                                  listed++ > 0 ? ", " : "", id);
        }
        if (count > listed)
                (void) snprintf(names + used, NAMES_BYTES - used, " and %zu more", count - listed);
        return count;
}

static int of_members(const alarm_facts *f, member_test *test, const char *problem, rq_health level, char *text) {
        char names[NAMES_BYTES];
        if (list_members(f, test, names) == 0)
                return f->consensus == NULL ? UNKNOWN : RQ_HEALTH_OK;
        (void) snprintf(text, ALARM_TEXT_BYTES, "%s: %s", problem, names);
        return (int) level;
}

static bool is_offline_replica(const json_t *progress, const json_t *peer) {
        return is_replica_that_is(peer, "offline") && replacement_of(progress, peer) == NULL;
}

static bool is_lagging_replica(const json_t *progress, const json_t *peer) {
        (void) progress;
        return is_replica_that_is(peer, "lagging");
}

static bool blocks_writes(const json_t *progress, const json_t *peer) {
        (void) progress;
        return json_is_true(json_object_get(peer, "blocks_writes"));
}

static int replica_offline(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_members(f, is_offline_replica, "read replicas are offline", RQ_HEALTH_WARNING, text);
}

static int replica_lagging(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_members(f, is_lagging_replica, "read replicas are lagging", RQ_HEALTH_WARNING, text);
}

static int writes_wait(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        return of_members(f, blocks_writes, "a poison entry blocks all writes, and these offline members may have "
                          "applied it", RQ_HEALTH_CRITICAL, text);
}

static int one_disk(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        const char *where = json_string_value(json_find(f->consensus, "raft.witness.text"));
        if (where == NULL)
                return f->consensus != NULL ? RQ_HEALTH_OK : UNKNOWN;
        (void) snprintf(text, ALARM_TEXT_BYTES, "writes are %.300s", where);
        return json_integer_value(json_find(f->consensus, "raft.witness.one_disk_since_s")) != 0 ? RQ_HEALTH_CRITICAL
                                                                                                 : RQ_HEALTH_OK;
}

static int not_ready(const alarm_facts *f, char text[static ALARM_TEXT_BYTES]) {
        (void) text;
        return f->ready ? RQ_HEALTH_OK : RQ_HEALTH_CRITICAL;
}

/* --- the list ----------------------------------------------------------------- */

typedef enum alarm_source { OWN, CONSENSUS, STORE } alarm_source;

typedef struct row {
        const char *name, *problem, *remedy;
        const char *detail;      /* see alarm_description */
        const char *of_database; /* the problem, after the names of the databases that the store lists for it */
        alarm_source source;     /* OWN: judge says it; else a flag of that service, by the alarm's name */
        judge_alarm *judge;
        rq_health level;         /* 0: critical */
        bool of_cluster, is_notice;
} row;

/* The worst first. Names are for ever. */
static const row rows[] = {
        { "log_failed", "the log disk has failed",
          "if the file system is full (ZFS, btrfs), free some space. Otherwise check journalctl -k, replace the disk, "
          "and run rqctl node rebuild",
          .source = CONSENSUS },
        { "disk_unfit", "the data is on a file system that can lose it",
          "move the data directory to a local disk (ext4 or xfs)", .judge = disk_unfit,
          .detail = "A network file system is an example" },
        { "log_disk_full", "the log disk is full: this node rejects writes",
          "free some space; writes resume automatically", .source = CONSENSUS },
        { "database_disk_full", "the database disk is full: this node cannot apply writes",
          "free some space; the node resumes automatically", .source = STORE },
        { "writes_wait", "a poison entry blocks all writes, and an offline member may have applied it",
          "reconnect each of these members, or run rqctl node remove for it", .judge = writes_wait,
          .of_cluster = true },
        { "apply_stopped", "a log entry cannot be applied",
          "see journalctl -t rq-store -p warning for the entry and the cause", .source = STORE,
          .of_database = "a log entry cannot be applied" },
        { "database_damaged", "a database is damaged on this node",
          "wait: it is repaired automatically from a node with a good copy. If there is none, restore a backup or "
          "export the rest: see \"Salvaging a database\" in the manual",
          .source = STORE, .of_database = "damaged on this node",
          .detail = "The alarm ends with the repair, usually within seconds. The node's other databases stay "
                    "available" },
        { "database_refused", "the database does not belong to this cluster", "see journalctl -t rq-store -p warning",
          .source = STORE },
        { "database_differs", "the database differs from the other nodes' databases",
          "it is replaced automatically if a majority agrees; see \"When nodes differ\" in the manual",
          .source = CONSENSUS },
        { "left_behind", "the cluster was recovered without this node",
          "stop it, run rqd recover --rejoin DATA_DIR, and start it: it joins the recovered cluster, and its old data "
          "is quarantined. If a peers.json lists this node, install that file instead",
          .source = CONSENSUS },
        { "log_ahead", "this node has writes that the recovered cluster lacks: it cannot follow the leader",
          "save the writes that you need: this node still serves reads at level none. Then run rqctl node rebuild on "
          "it",
          .source = CONSENSUS },
        { "removed", "this node was removed from its cluster",
          "if another machine now has its node ID, disable it: systemctl disable --now rq.target. Otherwise restart it "
          "with -join to rejoin with its existing data",
          .source = CONSENSUS },
        { "runs_elsewhere", "this is a copy of a node that runs elsewhere: the cluster rejects it",
          "stop it, or turn the copies into a separate cluster: see \"A staging cluster of copies\" in the manual",
          .source = CONSENSUS },
        { "old_copy", "the data directory is an outdated copy: this node cannot vote until it rejoins",
          "it rejoins automatically once there is a leader", .source = CONSENSUS },
        { "node_certificate_misfit", "the certificate for connections between nodes is for another address",
          "install a certificate that lists the node's Raft host as a subject alternative name; the node reloads it "
          "automatically",
          .judge = certificate_misfit,
          .detail = "In a single-node cluster, this is only a warning" },
        { "one_disk", "the witness cannot bring the other full node up to date: writes are on one disk, or refused",
          "start or replace the other full node. Raise witness-log-size to tolerate longer outages",
          .judge = one_disk, .of_cluster = true,
          .detail = "One full node is down, and the witness's log is full" },
        { "seal_failed", "the leader cannot encrypt writes for the witness: writes stop if a full node fails",
          "journalctl -t rq-consensus -p err on the leader shows the cause. Free memory there, or transfer the "
          "leadership to the other full node",
          .source = CONSENSUS, .of_cluster = true },
        { "member_away", "a member cannot be reached by the leader",
          "run rqd doctor on that machine to find the cause, such as a missing data disk. If it is permanently lost, "
          "run rqctl node remove",
          .judge = member_away, .of_cluster = true,
          .detail = "The alarm is raised after 10 s. Read replicas raise replica_offline instead" },
        { "member_rebuilding", "a member has a new data directory, and has not caught up yet",
          "keep the other nodes running, and wait. If it makes no progress, see journalctl -t rq-consensus on the "
          "leader",
          .judge = member_rebuilding, .of_cluster = true },
        { "service_down", "a service is not responding", "see journalctl -t rq-consensus -t rq-store",
          .judge = service_down },
        { "no_cluster", "this node has not joined a cluster yet",
          "it keeps retrying; check that the nodes in -join are running, and that their Raft ports are reachable from "
          "here",
          .judge = no_cluster },
        { "no_leader", "there is no leader: writes are blocked",
          "start the members that are down, or check the network between them. If a majority is lost for good, see "
          "rqd recover --help",
          .source = CONSENSUS, .of_cluster = true },
        { "clock_off", "the clock is wrong", "enable time synchronization: timedatectl set-ntp true",
                                           .judge = clock_off,
          .detail = "The alarm is raised at an offset of more than 5 s" },
        { "sql_time_stands", "the current time in SQL is ahead and frozen",
          "check the nodes' date. If it is behind, correct it; if it is right, run rqctl clock reset",
          .judge = sql_time_stands, .of_cluster = true,
          .detail = "A leader's clock was more than 5 s ahead, or this node's is behind" },
        { "clock_jumped", "the cluster's clock has jumped ahead, so deletions by age are deferred",
          "if the date is right, run rqctl clock confirm; otherwise correct it, and run rqctl clock reset",
          .judge = clock_jumped, .of_cluster = true, .level = RQ_HEALTH_WARNING,
          .detail = "The alarm is raised for a jump of a day or more" },
        { "backups_late", "no automatic backup for twice the backup interval",
          "see journalctl -t rq-backup -p warning on the node responsible for backups", .judge = backups_late,
          .of_cluster = true },
        { "backup_unproven", "the last automatic backup failed verification",
          "see journalctl -t rq-backup -p err. If a database is damaged, restore it; otherwise run rqctl backups now",
          .judge = backup_unproven },
        { "not_ready", "this node is not ready",
          "see journalctl -p warning -t rq-consensus -t rq-store -t rq-gateway", .judge = not_ready,
          .detail = "The alarm is raised only if no other alarm explains why" },
        { "config_invalid", "the configuration is invalid: the next start will fail",
          "correct it, and check it with rqd doctor before you restart", .judge = config_invalid,
          .detail = "The error is in rq.conf, or in a file that it names" },
        { "folder_unusable", "a data directory is missing, is not writable, or contains another user's files",
          "fix it before the node restarts: run rqd doctor as root on that machine for details",
          .judge = folder_unusable },
        { "socket_missing", "a socket of the node was deleted",
          "restart the node to recreate it: systemctl restart rq-gateway.socket rq.target",
          .judge = socket_missing },
        { "secret_readable", "a file with secrets is readable by all users",
                             "restrict it to the node's user: chmod 0600",
          .judge = secret_readable,
          .detail = "This concerns the users file and key files" },
        { "log_slow", "the log disk is too slow: an fsync takes as long as the election timeout",
          "measure it with rqd doctor. Check for competing I/O, and for disk errors in journalctl -k",
          .source = CONSENSUS,
          .detail = "The alarm is raised when the p99 time to fsync the Raft log reaches half of "
                    "-raft-heartbeat-timeout" },
        { "few_open_files", "the open file limit is too low",
          "raise the hard limit: LimitNOFILE= in the unit, or ulimit -Hn", .judge = few_open_files,
          .detail = "The alarm is raised below 1024" },
        { "disk_low", "a disk is nearly full", "free some space: writes fail when the disk is full", .judge = disk_low,
          .level = RQ_HEALTH_WARNING,
          .detail = "The alarm can become critical" },
        { "certificate_expires", "the certificate for HTTPS expires soon",
          VALIDITY_RENEW_REMEDY "; the node reloads it automatically", .judge = certificate_expires,
          .level = RQ_HEALTH_WARNING,
          .detail = "The alarm can become critical" },
        { "node_certificate_expires", "the certificate for connections between nodes expires soon",
          VALIDITY_RENEW_REMEDY "; the node reloads it automatically", .judge = node_certificate_expires,
          .level = RQ_HEALTH_WARNING,
          .detail = "The alarm can become critical" },
        { "authority_expires", "a CA certificate expires soon",
          "run rqctl certificates renew if rqctl init created the CA. Otherwise add a new CA certificate to that file "
          "on all nodes, and remove the old one when no certificate depends on it",
          .judge = authority_expires, .level = RQ_HEALTH_WARNING,
          .detail = "This concerns -http-ca-cert, -node-ca-cert and intermediate certificates. The alarm can become "
                    "critical" },
        { "backup_failed", "the last automatic backup failed",
          "it is retried automatically; run rqctl backups now to retry at once", .judge = backup_failed,
          .level = RQ_HEALTH_WARNING },
        { "config_misspelled", "a key in a configuration file is misspelled, and has no effect",
          "correct or remove the key, and reload the service: systemctl reload rq-backup, rq-cdc or rq-discovery",
          .judge = config_misspelled, .level = RQ_HEALTH_WARNING,
          .detail = "This concerns -auto-backup, -auto-restore, -cdc-config and -disco-config" },
        { "fork_disk_full", "this node lacks the disk space to copy a fork, and its log grows",
          "free some space, or drop and purge the fork", .source = STORE, .level = RQ_HEALTH_WARNING,
          .of_database = "this node lacks the disk space to copy the fork, and its log grows",
          .detail = "The alarm accompanies database_blocked" },
        { "database_blocked", "this node cannot copy a fork or open a named database, and its log grows",
          "journalctl -t rq-store shows the cause, usually disk space. Before the disk is full, "
          "remove the cause, or run rqctl database drop NAME and rqctl database purge NAME",
          .source = STORE, .level = RQ_HEALTH_WARNING,
          .of_database = "cannot be copied or opened on this node, whose log grows" },
        { "database_near_limit", "a named database uses at least 90 % of its size limit",
          "rqctl database list shows the sizes. Delete data, or run rqctl database limit NAME SIZE",
          .source = STORE, .level = RQ_HEALTH_WARNING, .of_cluster = true,
          .of_database = "at least 90 % of the size limit is used" },
        { "database_unverified", "the database is a copy that no independent database has confirmed",
          "start the nodes that are down: they are compared automatically. If all are up and this persists, see "
          "\"When nodes differ\" in the manual",
          .source = CONSENSUS, .level = RQ_HEALTH_WARNING },
        { "replica_offline", "a read replica is offline",
          "a replica catches up by itself when it reconnects. If it is permanently lost, run rqctl node remove",
          .judge = replica_offline, .level = RQ_HEALTH_WARNING, .of_cluster = true,
          .detail = "The alarm is raised after 10 s, plus twice the replica's -raft-contact-interval" },
        { "replica_lagging", "a read replica is lagging",
          "wait for it to catch up. If this persists, check its link and its disk", .judge = replica_lagging,
          .level = RQ_HEALTH_WARNING, .of_cluster = true,
          .detail = "The replica is connected, but lacks a write that was committed more than 5 s ago" },
        { "two_clusters", "there are two clusters",
          "journalctl -t rq-consensus lists both: decide whose data to keep, and restart the other cluster's nodes "
          "with empty data directories",
          .source = CONSENSUS, .level = RQ_HEALTH_WARNING,
          .detail = "A node of another cluster has contacted this node" },
        { "database_repaired", "a database was damaged on this node, and has been repaired",
          "check this machine's disk and memory, and look for errors in journalctl -k",
          .source = STORE, .level = RQ_HEALTH_WARNING, .is_notice = true,
          .of_database = "repaired on this node in the last 6 hours",
          .detail = "The alarm lasts 6 hours, and doesn't change the exit status of rqctl status or rqd doctor. "
                    "/status lists it under notices" },
};
_Static_assert(sizeof rows / sizeof rows[0] <= ALARMS_MAX, "a list has room for all");

static rq_health usual_level(const row *r) { return r->level != 0 ? r->level : RQ_HEALTH_CRITICAL; }

static int flag_of(const alarm_facts *f, const row *r) {
        const json_t *flag =
                json_object_get(json_object_get(r->source == CONSENSUS ? f->consensus : f->store, "alarms"), r->name);
        return flag == NULL           ? UNKNOWN
               : !json_is_true(flag) ? (int) RQ_HEALTH_OK
               : r->level != 0       ? (int) r->level
                                     : (int) RQ_HEALTH_CRITICAL;
}

/* "databases shop, id 17 and 3 more: PROBLEM". Writes nothing if the store lists none. */
static void name_databases(const alarm_facts *f, const row *r, char text[static ALARM_TEXT_BYTES]) {
        const json_t *affected = json_object_get(json_object_get(f->store, "alarm_databases"), r->name),
                     *first = json_object_get(affected, "first");
        const size_t count = (size_t) json_integer_value(json_object_get(affected, "count"));
        char names[NAMES_BYTES] = "", by_id[32], more[48] = "";
        size_t listed = 0;
        for (size_t used = 0; listed < json_array_size(first); listed++) {
                const json_t *one = json_array_get(first, listed);
                const uint64_t id = (uint64_t) json_integer_value(json_object_get(one, "id"));
                const char *name = json_string_value(json_object_get(one, "name"));
                (void) snprintf(by_id, sizeof by_id, "id %" PRIu64, id);
                if (name == NULL || (id != 0 && !(f->reader.may_know && f->reader.may_know(f->reader.arg, id, name))))
                        name = by_id;
                if (used + strlen(name) + 2 >= sizeof names)
                        break;
                used += (size_t) snprintf(names + used, sizeof names - used, "%s%s", listed > 0 ? ", " : "", name);
        }
        if (count > listed)
                (void) snprintf(more, sizeof more, " and %zu more", count - listed);
        if (listed > 0)
                (void) snprintf(text, ALARM_TEXT_BYTES, "database%s %s%s: %s", count > 1 ? "s" : "", names, more,
                                r->of_database);
}

static int worse(const void *a, const void *b) {
        const node_alarm *x = a, *y = b;
        const int order = (y->raised ? (int) y->level : 0) - (x->raised ? (int) x->level : 0);
        return order != 0 ? order : (int) x->rank - (int) y->rank;
}

/* Leaves out each alarm that follows from another one. */
static void leave_out_consequences(node_alarm *list, size_t count) {
        bool explains = false, left_behind = false;
        for (size_t i = 0; i < count; i++) {
                node_alarm *a = &list[i];
                if (strcmp(a->name, "removed") == 0 && left_behind)
                        a->raised = false;
                if (strcmp(a->name, "not_ready") == 0 && explains)
                        a->raised = false;
                left_behind = left_behind || (a->raised && strcmp(a->name, "left_behind") == 0);
                explains = explains || (a->raised && a->level == RQ_HEALTH_CRITICAL);
        }
}

size_t alarms_judge(const alarm_facts *facts, node_alarm list[static ALARMS_MAX]) {
        size_t count = 0;
        for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
                const row *r = &rows[i];
                node_alarm *a = &list[count];
                *a = (node_alarm) { .rank = (unsigned) i,
                                   .name = r->name,
                                   .problem = r->problem,
                                   .remedy = r->remedy,
                                   .of_cluster = r->of_cluster,
                                   .is_notice = r->is_notice,
                                   .level = usual_level(r) };
                const int level = r->judge != NULL ? r->judge(facts, a->text) : flag_of(facts, r);
                if (level == UNKNOWN)
                        continue;
                a->raised = level != (int) RQ_HEALTH_OK;
                a->level = a->raised ? (rq_health) level : a->level;
                if (a->raised && r->of_database != NULL)
                        name_databases(facts, r, a->text);
                if (a->text[0] == '\0')
                        (void) snprintf(a->text, sizeof a->text, "%s", r->problem);
                count++;
        }
        leave_out_consequences(list, count);
        qsort(list, count, sizeof *list, worse);
        return count;
}

bool alarm_describe(size_t index, alarm_description *ret_description) {
        if (index >= sizeof rows / sizeof rows[0])
                return false;
        const row *r = &rows[index];
        *ret_description = (alarm_description) { .name = r->name, .problem = r->problem, .remedy = r->remedy,
                                                 .detail = r->detail, .level = usual_level(r) };
        return true;
}

const char *alarm_level_text(rq_health level) { return level == RQ_HEALTH_CRITICAL ? "critical" : "warning"; }

json_t *alarms_json(const node_alarm *list, size_t count, alarm_kinds kinds) {
        json_t *all = json_array();
        for (size_t i = 0; i < count; i++)
                if (list[i].raised && (kinds & (list[i].is_notice ? ALARMS_NOTICES : ALARMS_PROBLEMS)) != 0)
                        (void) json_array_append_new(
                                all, json_pack("{s:s, s:s, s:s, s:s, s:b}", "name", list[i].name, "level",
                                               alarm_level_text(list[i].level), "text",
                                               list[i].text, "remedy", list[i].remedy, "of_cluster",
                                               (int) list[i].of_cluster));
        return all;
}

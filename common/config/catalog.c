#include "config/catalog.h"

#include <ctype.h>
#include <string.h>

#include "base/assert.h"
#include "base/edit_distance.h"

#define MS       INT64_C(1000000)
#define SECOND   (1000 * MS)
#define GATEWAY   RQ_USED_GATEWAY
#define CONSENSUS RQ_USED_CONSENSUS
#define STORE     RQ_USED_STORE
#define LAUNCHER  RQ_USED_LAUNCHER
#define BACKUP    RQ_USED_BACKUP
#define DISCOVERY RQ_USED_DISCOVERY
#define CDC       RQ_USED_CDC

/* Rows of one form each, so that a line of the table reads like the help. */
#define TEXT(n, v, d, by, h, ...) \
        { .name = n, .value = v, .initial = d, .used_by = by, .help = h, .type = RQ_FLAG_STRING, __VA_ARGS__ }
#define SWITCH(n, d, by, h, ...) \
        { .name = n, .initial = d, .used_by = by, .help = h, .type = RQ_FLAG_BOOL, __VA_ARGS__ }
#define NUMBER(n, d, by, h, ...) \
        { .name = n, .value = "N", .initial = d, .used_by = by, .help = h, .type = RQ_FLAG_INT, __VA_ARGS__ }
#define BYTES(n, d, by, h, ...) \
        { .name = n, .value = "SIZE", .initial = d, .used_by = by, .help = h, .type = RQ_FLAG_SIZE, __VA_ARGS__ }
#define DURATION(n, d, by, h, ...) \
        { .name = n, .value = "TIME", .initial = d, .used_by = by, .help = h, .type = RQ_FLAG_DURATION, __VA_ARGS__ }
#define ACTION(n, h) \
        { .name = n, .initial = "false", .used_by = RQ_USED_ALL, .help = h, .type = RQ_FLAG_BOOL, \
          .group = RQ_GROUP_ACTIONS, .command_line_only = true, .common = true }
#define IN(g)   .group = RQ_GROUP_##g
#define COMMON  .common = true
#define LATER   .status = RQ_FLAG_LATER
#define IGNORED .status = RQ_FLAG_IGNORED
#define NO_EFFECT .status = RQ_FLAG_NO_EFFECT

enum { CLUSTER_NODES_MAX = 15 }; /* voters of one majority: consensus' limit */

static const rq_flag flags[] = {
        TEXT("data-dir", "DIR", "", RQ_USED_ALL, "data directory; the same as the last argument", IN(GENERAL)),
        TEXT("config", "FILE", "", RQ_USED_ALL,
             "read flags from FILE, one 'name = value' per line", IN(GENERAL), .not_in_file = true, COMMON),
        TEXT("run-dir", "DIR", "", RQ_USED_ALL,
             "directory for sockets and runtime state (default: DATA_DIR/run)", IN(GENERAL)),
        TEXT("node-id", "NAME", "", CONSENSUS | GATEWAY | DISCOVERY | CDC,
             "permanent, unique ID of this node (default: the advertised Raft address)", IN(GENERAL), COMMON),
        SWITCH("fk", "true", STORE | GATEWAY | CONSENSUS | BACKUP,
               "enforce foreign keys in a new cluster's default database; an existing one keeps its setting",
               IN(GENERAL), COMMON),
        NUMBER("db-max-ro-conns", "256", STORE,
               "maximum number of read-only SQLite connections; 0 and values above 256 mean 256",
               IN(GENERAL), .max = 1000000),
        DURATION("auto-optimize-int", "24h", STORE, "interval between runs of PRAGMA optimize", IN(GENERAL), LATER),
        DURATION("auto-vacuum-int", "0s", STORE, "interval between runs of VACUUM; 0: never", IN(GENERAL), LATER),
        TEXT("extensions-path", "PATHS", "", STORE | GATEWAY,
             "comma-separated SQLite extensions to load: files, directories, zip or tar.gz archives; must match on "
             "all nodes", IN(GENERAL), COMMON),
        TEXT("cpu-profile", "FILE", "", 0, "profile of the Go runtime", IN(GENERAL), IGNORED),
        TEXT("mem-profile", "FILE", "", 0, "profile of the Go runtime", IN(GENERAL), IGNORED),
        SWITCH("http-pprof", "false", 0, "profiles of the Go runtime over HTTP", IN(GENERAL), IGNORED),
        TEXT("trace-profile", "FILE", "", 0, "profile of the Go runtime", IN(GENERAL), IGNORED),

        TEXT("http-addr", "ADDRESSES", "localhost:4001", GATEWAY | DISCOVERY,
             "listen addresses of the HTTP API, comma-separated: host:port or unix:/PATH", IN(HTTP), COMMON),
        TEXT("http-adv-addr", "HOST:PORT", "", GATEWAY | DISCOVERY,
             "HTTP address advertised to clients and other nodes (default: the first host:port of -http-addr)",
             IN(HTTP), COMMON),
        TEXT("http-self-url", "URL", "", GATEWAY,
             "URL that reaches this node directly, bypassing any load balancer; interactive transactions use it",
             IN(HTTP)),
        TEXT("http-unix-mode", "OCTAL", "0660", GATEWAY, "permissions of the unix sockets in -http-addr", IN(HTTP)),
        TEXT("http-unix-group", "GROUP", "", GATEWAY,
             "group of the unix sockets in -http-addr (default: the process's group)", IN(HTTP)),
        TEXT("http-allow-origin", "ORIGIN", "", GATEWAY, "value of Access-Control-Allow-Origin", IN(HTTP)),
        TEXT("http-database-domain", "DOMAIN", "", GATEWAY,
             "route requests for the host NAME.DOMAIN to the database NAME", IN(HTTP)),
        SWITCH("http-console", "true", GATEWAY, "serve the web console at /console/", IN(HTTP)),
        DURATION("http-idle-timeout", "2m", GATEWAY,
                 "close a connection that is idle for this long", IN(HTTP), .min = MS),
        TEXT("http-cert", "FILE", "", GATEWAY | CONSENSUS | DISCOVERY,
             "server certificate; enables HTTPS", IN(HTTP), COMMON),
        TEXT("http-key", "FILE", "", GATEWAY, "private key for -http-cert", IN(HTTP), COMMON),
        TEXT("http-ca-cert", "FILE", "", GATEWAY, "CA for verifying client certificates", IN(HTTP)),
        SWITCH("http-verify-client", "false", GATEWAY, "require a client certificate", IN(HTTP)),
        TEXT("http-verify-common-name", "NAME", "", GATEWAY, "common name required in client certificates", IN(HTTP)),
        TEXT("auth", "FILE", "", GATEWAY | CONSENSUS,
             "file of users, passwords and permissions; enables authentication", IN(HTTP), COMMON),
        DURATION("access-staleness", "10s", GATEWAY,
                 "how long a node that cannot reach a leader still accepts the cluster's users and tokens",
                 IN(HTTP), .min = 1000 * MS),
        TEXT("read-level", "LEVEL", "weak", GATEWAY,
             "consistency level of reads that name none, outside of transactions: none, auto, weak or linearizable",
             IN(HTTP), .choices = "none|auto|weak|linearizable"),
        DURATION("read-freshness", "0s", GATEWAY,
                 "freshness of the reads that -read-level makes local; 0: no limit", IN(HTTP)),

        TEXT("raft-addr", "HOST:PORT", "localhost:4002", CONSENSUS | DISCOVERY | CDC,
             "listen address for connections from other nodes", IN(RAFT), COMMON),
        TEXT("raft-adv-addr", "HOST:PORT", "", CONSENSUS | GATEWAY | DISCOVERY | CDC,
             "Raft address advertised to other nodes (default: -raft-addr)", IN(RAFT), COMMON),
        TEXT("raft-log-level", "LEVEL", "WARN", CONSENSUS,
             "Raft log level: ERROR, WARN, INFO or DEBUG (see -log-level)",
             IN(RAFT), NO_EFFECT, .choices = "ERROR|WARN|INFO|DEBUG"),
        DURATION("raft-apply-timeout", "10s", CONSENSUS,
                 "maximum time to append a write to the log (the request timeout applies instead)",
                 IN(RAFT), NO_EFFECT, .min = MS),
        NUMBER("raft-snap", "8192", STORE, "number of new log entries that triggers a checkpoint", IN(RAFT), .min = 1),
        BYTES("raft-snap-wal-size", "4194304", STORE,
              "SQLite WAL size that triggers a checkpoint; 0: no limit", IN(RAFT)),
        BYTES("raft-log-keep-size", "536870912", CONSENSUS,
              "amount of log kept for members that are down; a member that needs more gets a snapshot",
              IN(RAFT), .min = 65536),
        DURATION("raft-snap-int", "10s", STORE,
                 "interval between checks of -raft-snap and -raft-snap-wal-size", IN(RAFT), .min = 5 * MS),
        DURATION("raft-heartbeat-timeout", "500ms", CONSENSUS,
                 "failover timeout: a follower starts an election after one to two times this without a heartbeat, "
                 "and a leader steps down without a majority", IN(RAFT), .min = 5 * MS),
        DURATION("raft-election-timeout", "1s", CONSENSUS,
                 "how long a candidate waits for votes (-raft-heartbeat-timeout applies instead)", IN(RAFT),
                 NO_EFFECT, .min = 5 * MS),
        DURATION("raft-leader-lease-timeout", "0s", CONSENSUS,
                 "how long a leader serves weak reads without hearing from a majority; 0: four round trips, at least "
                 "20 ms", IN(RAFT), .min = 5 * MS, .zero_off = true),
        DURATION("raft-commit-timeout", "100ms", CONSENSUS,
                 "heartbeat interval of an idle leader; limited to 1/5 of -raft-heartbeat-timeout", IN(RAFT),
                 .min = MS),
        SWITCH("raft-shutdown-stepdown", "true", CONSENSUS, "transfer leadership before stopping", IN(RAFT)),
        SWITCH("raft-remove-shutdown", "false", CONSENSUS,
               "stop Raft when this node is removed from the cluster", IN(RAFT), NO_EFFECT),
        SWITCH("raft-cluster-remove-shutdown", "false", CONSENSUS, "leave the cluster when stopping", IN(RAFT)),
        SWITCH("raft-non-voter", "false", CONSENSUS | DISCOVERY, "run as a read replica", IN(RAFT), COMMON),
        DURATION("raft-contact-interval", "0s", CONSENSUS,
                 "on a read replica with a metered link: how often it exchanges messages with the voters while idle; "
                 "0: with every heartbeat", IN(RAFT), .min = SECOND, .max = 600 * SECOND, .zero_off = true),
        NUMBER("raft-priority", "0", CONSENSUS,
               "on a voter: leadership returns to the healthy voter with the highest priority", IN(RAFT),
               .max = 1000),
        SWITCH("witness", "false", RQ_USED_ALL,
               "run as a witness: a third vote for two full nodes, which stores recent log entries but no database",
               IN(RAFT), COMMON),
        BYTES("witness-log-size", "41943040", CONSENSUS,
              "on a witness: amount of log kept for a full node that is down", IN(RAFT), .min = 262144),
        TEXT("witness-full", "ACTION", "go-on", CONSENSUS,
             "on a witness, when -witness-log-size is used up: go-on (accept writes on one disk only) or stop (reject "
             "writes)", IN(RAFT), .choices = "go-on|stop"),
        DURATION("raft-reap-node-timeout", "0s", CONSENSUS,
                 "remove a voter that is unreachable for this long; 0: never", IN(RAFT)),
        DURATION("raft-reap-read-only-node-timeout", "0s", CONSENSUS,
                 "remove a read replica that is unreachable for this long; 0: never", IN(RAFT)),
        DURATION("cluster-connect-timeout", "30s", CONSENSUS,
                 "timeout for connecting to another node", IN(RAFT), NO_EFFECT, .min = MS),
        SWITCH("compress-snap-transport", "false", CONSENSUS,
               "compress snapshots in transit (they always are, with zstd)", IN(RAFT), IGNORED),
        TEXT("node-cert", "FILE", "", CONSENSUS, "node certificate; enables TLS between nodes", IN(RAFT)),
        TEXT("node-key", "FILE", "", CONSENSUS, "private key for -node-cert", IN(RAFT)),
        TEXT("node-ca-cert", "FILE", "", CONSENSUS, "CA for verifying other nodes' certificates", IN(RAFT)),
        SWITCH("node-no-verify", "false", CONSENSUS, "do not verify other nodes' certificates", IN(RAFT)),
        SWITCH("node-verify-client", "false", CONSENSUS,
               "require a certificate from connecting nodes (mutual TLS)", IN(RAFT)),
        TEXT("node-verify-server-name", "NAME", "", CONSENSUS,
             "host name required in other nodes' certificates", IN(RAFT)),
        TEXT("node-verify-common-name", "NAME", "", CONSENSUS,
             "common name required in connecting nodes' certificates", IN(RAFT)),
        SWITCH("node-tls-transition", "false", CONSENSUS,
               "also allow connections between nodes without TLS, during a rolling change to or from TLS", IN(RAFT)),

        NUMBER("bootstrap-expect", "0", CONSENSUS,
               "number of nodes that bootstrap a new cluster, all listed in -join; 0 or 1: this node alone",
               IN(CLUSTER), COMMON,
               .max = CLUSTER_NODES_MAX),
        DURATION("bootstrap-expect-timeout", "2m", CONSENSUS,
                 "timeout for bootstrapping a cluster", IN(CLUSTER), .min = MS),
        TEXT("join", "ADDRESSES", "", CONSENSUS,
             "comma-separated Raft addresses (not HTTP addresses) of members of the cluster to join; with "
             "-bootstrap-expect, of all its nodes, including this one", IN(CLUSTER), COMMON),
        NUMBER("join-attempts", "5", CONSENSUS,
               "number of attempts to join a running cluster", IN(CLUSTER), .max = 1000000),
        DURATION("join-interval", "3s", CONSENSUS, "delay between attempts to join", IN(CLUSTER)),
        TEXT("join-as", "USER", "", CONSENSUS | GATEWAY,
             "user in -auth, with the join permission, to authenticate as when joining", IN(CLUSTER)),
        TEXT("disco-mode", "MODE", "", DISCOVERY | CONSENSUS | GATEWAY,
             "discover the cluster through consul-kv, etcd-kv, dns or dns-srv instead of -join; see rq-discovery(8)",
             IN(CLUSTER)),
        TEXT("disco-key", "PREFIX", "rqlite", DISCOVERY, "key prefix of this cluster in Consul or etcd", IN(CLUSTER)),
        TEXT("disco-config", "JSON", "", DISCOVERY,
             "settings for -disco-mode: a file, or inline JSON", IN(CLUSTER), .secret = true),

        NUMBER("write-queue-capacity", "1024", GATEWAY,
               "maximum number of queued write requests", IN(FEATURES), .min = 1, .max = 1000000),
        NUMBER("write-queue-batch-size", "128", GATEWAY,
               "number of queued write requests that are sent as a batch without waiting",
               IN(FEATURES), .min = 1, .max = 1000000),
        DURATION("write-queue-timeout", "50ms", GATEWAY,
                 "maximum time that queued writes wait for a full batch", IN(FEATURES), .min = MS),
        SWITCH("write-queue-tx", "false", GATEWAY, "run each queued write request as a transaction", IN(FEATURES)),
        TEXT("cdc-config", "FILE|URL", "", CDC | GATEWAY,
             "change data capture: send row changes to a URL or stdout, or as configured in FILE; see rq-cdc(8)",
             IN(FEATURES),
             .secret = true),
        TEXT("cdc-as", "USER", "", 0, "user for sharing the progress of change data capture", IN(FEATURES), IGNORED),
        TEXT("auto-backup", "FILE", "", BACKUP | GATEWAY,
             "configuration of automatic backups; see rq-backup(8)", IN(FEATURES), COMMON),
        TEXT("auto-restore", "FILE", "", BACKUP | GATEWAY,
             "configuration of the backup that a new cluster starts from; see rq-backup(8)", IN(FEATURES)),
        TEXT("otlp-endpoint", "HOST:PORT", "", GATEWAY | BACKUP,
             "push metrics to this collector with OTLP over HTTP", IN(FEATURES)),
        DURATION("otlp-interval", "30s", GATEWAY, "interval between pushes of metrics", IN(FEATURES)),
        SWITCH("otlp-insecure", "false", BACKUP, "push metrics without TLS", IN(FEATURES)),
        SWITCH("otlp-no-verify", "false", BACKUP, "do not verify the collector's certificate", IN(FEATURES)),
        TEXT("otlp-ca-cert", "FILE", "", BACKUP, "CA for verifying the collector's certificate", IN(FEATURES)),
        TEXT("otlp-cert", "FILE", "", BACKUP, "client certificate for the collector", IN(FEATURES)),
        TEXT("otlp-key", "FILE", "", BACKUP, "private key for -otlp-cert", IN(FEATURES)),

        BYTES("max-body-size", "64MiB", GATEWAY,
              "maximum size of a request body", IN(LIMITS), .min = 1024, .max = INT64_C(64) << 20),
        NUMBER("max-inflight", "10000", GATEWAY,
               "maximum number of requests in progress; further requests get status 503",
               IN(LIMITS), .min = 1, .max = 1000000),
        NUMBER("max-connections", "0", GATEWAY,
               "maximum number of client connections; 0: as many as the open file limit allows",
               IN(LIMITS), .min = 0, .max = 1000000),
        NUMBER("max-answer-rows", "0", GATEWAY,
               "maximum number of rows in the response to a read; 0: no limit", IN(LIMITS), .min = 0),
        BYTES("max-answer-size", "0", GATEWAY,
              "maximum size of the JSON response to a read; 0: no limit", IN(LIMITS), .min = 0),
        BYTES("max-read-memory", "512MiB", STORE,
              "memory limit for all reads together; one read may use half",
              IN(LIMITS), .min = INT64_C(16) << 20, .max = INT64_C(1) << 40),
        BYTES("cache-size", "128MiB", STORE,
              "memory for the cached pages and statements of all databases together",
              IN(LIMITS), .min = INT64_C(1) << 20, .max = INT64_C(1) << 40),
        BYTES("changes-limit", "1GiB", STORE,
              "disk space for the change stream; the oldest changes are deleted first", IN(LIMITS),
              .min = INT64_C(1) << 20, .max = INT64_C(1) << 50),
        DURATION("history-time", "24h", STORE | CONSENSUS,
                 "how long history is kept for as_of and undo", IN(LIMITS), .min = 1000 * MS, COMMON),
        BYTES("history-limit", "0", STORE,
              "disk space for history; the oldest is deleted first; 0: a tenth of the disk",
              IN(LIMITS), .min = 0, .max = INT64_C(1) << 44),
        DURATION("scrub-interval", "24h", STORE,
                 "how often all databases are read in the background to find damage; 0: never", IN(LIMITS), .min = 0),
        NUMBER("max-transactions", "256", STORE,
               "maximum number of open interactive transactions", IN(LIMITS), .min = 1, .max = 4096),
        DURATION("transaction-idle-timeout", "1m", STORE | GATEWAY,
                 "roll back an interactive transaction that is idle for this long", IN(LIMITS), .min = 100 * MS),
        DURATION("transaction-timeout", "1h", STORE,
                 "maximum duration of an interactive transaction", IN(LIMITS), .min = 100 * MS),
        DURATION("transaction-turn-timeout", "5s", GATEWAY,
                 "maximum time that a transaction that starts with a write may block other writes", IN(LIMITS),
                 .min = MS),
        NUMBER("write-step-budget", "500000000", GATEWAY,
               "maximum number of SQLite VDBE steps for one write", IN(LIMITS), .min = 1000),
        DURATION("write-time-limit", "10m", STORE,
                 "skip a write that runs longer than this on every node, except loads and VACUUM; 0: no limit",
                 IN(LIMITS), .min = 0),
        NUMBER("skip-entry", "0", STORE,
               "log index of a write to skip because it never finishes; must match on all nodes; 0: none",
               IN(LIMITS), .min = 0),

        TEXT("log-format", "FORMAT", "plain", RQ_USED_ALL,
             "log format on stderr: plain or json (the journal gets structured fields)",
             IN(PROCESS), .choices = "plain|json"),
        TEXT("log-level", "LEVEL", "info", RQ_USED_ALL,
             "minimum log level: error, warning, notice, info or debug", IN(PROCESS), COMMON,
             .choices = "error|warning|notice|info|debug"),
        DURATION("slow-statement", "5s", STORE,
                 "log statements that take longer than this, without literals and parameters; 0: never", IN(PROCESS),
                 .min = MS, .zero_off = true),
        TEXT("query-log", "WHERE", "", CONSENSUS, "where to log slow statements (see -slow-statement)", IN(PROCESS),
             NO_EFFECT),
        SWITCH("slow-statement-values", "false", STORE,
               "include literals and parameters when logging slow statements; the log then contains user data",
               IN(PROCESS)),
        DURATION("watchdog", "10s", LAUNCHER,
                 "restart a service that is unresponsive for this long; 0: never",
                 IN(PROCESS), .min = 100 * MS, .zero_off = true),

        ACTION("version", "print the version and exit"),
        ACTION("help", "print the common flags and exit (also -h)"),
        ACTION("help-all", "print all flags and exit"),
        ACTION("check-config", "validate the configuration and exit"),
        ACTION("print-config", "print every flag with its value and source, and exit"),
};

enum { FLAG_COUNT = sizeof flags / sizeof flags[0] };

size_t rq_flag_count(void) { return FLAG_COUNT; }

const rq_flag *rq_flag_at(size_t index) {
        rq_assert(index < FLAG_COUNT);
        return &flags[index];
}

size_t rq_flag_find(rq_bytes name) {
        size_t i = 0;
        while (i < FLAG_COUNT && !rq_bytes_equal(name, rq_bytes_text(flags[i].name)))
                i++;
        return i;
}

const rq_flag *rq_flag_nearest(rq_bytes name) {
        const rq_flag *nearest = NULL;
        size_t least = SIZE_MAX, distance;
        char small[64];
        name.size = name.size < sizeof small ? name.size : sizeof small;
        for (size_t i = 0; i < name.size; i++)
                small[i] = (char) tolower(name.data[i]);
        name.data = (const uint8_t *) small;
        for (size_t i = 0; i < FLAG_COUNT; i++)
                if (rq_is_mistyped(name, rq_bytes_text(flags[i].name), &distance) && distance < least) {
                        nearest = &flags[i];
                        least = distance;
                }
        return nearest;
}

const char *rq_flag_group_title(rq_flag_group group) {
        static const char *const titles[RQ_GROUP_COUNT] = {
                [RQ_GROUP_GENERAL]  = "General",
                [RQ_GROUP_HTTP]     = "HTTP",
                [RQ_GROUP_RAFT]     = "Replication",
                [RQ_GROUP_CLUSTER]  = "Bootstrapping and joining",
                [RQ_GROUP_FEATURES] = "Backups, queued writes, change data capture, metrics",
                [RQ_GROUP_LIMITS]   = "Limits",
                [RQ_GROUP_PROCESS]  = "Logging and supervision",
                [RQ_GROUP_ACTIONS]  = "Actions",
        };
        rq_assert(group < RQ_GROUP_COUNT);
        return titles[group];
}

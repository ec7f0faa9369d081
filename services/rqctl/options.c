#include "options.h"

#include <getopt.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "client/options/connection.h"
#include "databases/tasks.h"

/* A task refuses the options of other tasks, from FIRST_CHECKED on. Released versions ignore the earlier ones. */
enum { YES = 256, WATCH, POD, DIR_FLAG, CONNECTIONS, SECONDS, RATE, BATCH, READS, LEVEL, SKEWED, PLOT, FROM, TO, TABLE,
       ONCE, REPLACE,
       FIRST_CHECKED, STRICT = FIRST_CHECKED, ALL, LIST, CLUSTER, DATABASES, JOBS, STATUS, DRY_RUN, BASELINE, SORT,
       FORCE, WITH_OWNER, AS_OF, TO_TIME, TO_INDEX, OBJECT, LATEST, EXTENSIONS, ID, ROLE, CLAIMS, EXPIRES, COMMENT,
       OWNER, SECURE, SSH, WAIT, NO_PASSWORD, ACCESS, CONVENTION, PLACEHOLDER, OUT_OF_ORDER, SKIP, ALLOW, REPLICA,
       INTERVAL, HEARTBEAT, NAME, WITH_ACCESS, BEFORE_MIGRATION, BACKUP, PROGRAM, UPGRADE, LEADER, KILL, SAVE_TOKEN,
       AS,
       SETTING /* plus a setting_id */ };

#define SECOND_US UINT64_C(1000000)

#define BACKUPS_READERS "backups", "backups verify", "backups restore"

const task_option option_table[] = {
        { { "status" }, "--watch", "refresh every two seconds" },
        { { "init" }, "--secure", "also create an administrator, a client profile, and users for nodes and proxies" },
        { { "init" }, "--backup DESTINATION",
          "back up continuously to a directory, s3://BUCKET/PREFIX or gs://BUCKET/PREFIX, or as a backup.json says" },
        { { "init", "install", "start", "stop", "node add", "certificates renew", "backups now", BACKUPS_READERS },
          "--dir DIR", "directory of the cluster's files (default: cluster)" },
        { { "install", "start", "stop", "certificates renew", "backups now", BACKUPS_READERS },
          "--ssh COMMAND", "how to log in, such as 'ssh -l ubuntu' (default: ssh)" },
        { { "migrate", "install", "start", "stop", "certificates renew", "backups verify", "backups restore" },
          "--wait TIME", "how long to wait for the nodes (default: 2m; 30s for migrate)" },
        { { "install" }, "--replace", "move aside the data of any other node on those machines" },
        { { "install" }, "--upgrade", "upgrade the machines that have no package, one node at a time" },
        { { "install", "start" }, "--program FILE", "the one-file rqd for the machines (default: this program)" },
        { { "stop" }, "--leader", "stop the node that is the leader" },
        { { "stop" }, "--kill", "use SIGKILL, to try a failure" },
        { { "node add" }, "--replica", "a read replica; without =ADDRESS, it listens only on localhost" },
        { { "node drain" }, "--pod", "for a stopping pod: also remove its node if Kubernetes is scaling down" },
        { { "database create", "database fork" }, "--size-limit SIZE", "refuse writes above this size, such as 2GiB" },
        { { "database create", "database fork" }, "--transactions MODE", TRANSACTION_MODE_CHOICES },
        { { "database create", "database fork" }, "--concurrent", "the same as --transactions concurrent" },
        { { "database create", "migrate" }, "--no-foreign-keys", "do not enforce foreign keys" },
        { { "database create" }, "--owner USER", "also create a user confined to it, and print a token" },
        { { "database create", "token create" }, "--save-token FILE", "write the token to a new private file instead" },
        { { "database create", "token create" }, "--expires TIME", "the token's expiry: 30d, 12h, a date, or never" },
        { { "token create" }, "--comment TEXT", "what the token is for" },
        { { "user create", "jwt-key add" }, "--role ROLE,...", "the user's roles, or the key's one role" },
        { { "user create", "user password" }, "--no-password", "the user logs in only with tokens" },
        { { "jwt-key add" }, "--claims NAME,...", "other claims that its JWTs may have" },
        { { "database undrop", "database purge" }, "--id ID", "only the dropped database with this id" },
        { { "migrate", "database urls", "database usage", "database restore", "history" }, "--databases PATTERN",
          "all databases that match, such as 'shop-*'" },
        { { "migrate" }, "--status", "only show each database's version" },
        { { "migrate", "undo", "database restore" }, "--dry-run", "show the result, and change nothing" },
        { { "migrate" }, "--baseline VERSION", "adopt existing databases: only record the files up to this one" },
        { { "migrate" }, "--convention TOOL", "read the directory as this tool does, such as prisma, or plain" },
        { { "migrate" }, "--placeholder NAME=VALUE", "the value of ${NAME} in the files of Flyway or goose" },
        { { "migrate" }, "--out-of-order", "also run files that sort before an applied one" },
        { { "migrate" }, "--skip FILE", "record this file without running it" },
        { { "migrate" }, "--allow FILE", "run this file despite a refusal that suggests this option" },
        { { "migrate", "database restore", "history" }, "--jobs N", "databases at a time (default: 8)" },
        { { "database usage" }, "--sort COLUMN", "size, reads, writes, time, refusals or errors; largest first" },
        { { "database drop" }, "--with-owner", "also remove the users and roles that exist only for it, permanently" },
        { { "database restore" }, "--before-migration VERSION", "the state just before that migration was applied" },
        { { "database restore", "migrate", "undo" }, "--force",
          "accept an inexact restore or a loss of values, or extend a baseline" },
        { { "backup", "dump", "database fork", "database restore" }, "--as-of TIME",
          "use a past state: a request, 16:05, or -10m" },
        { { "backup", "load", "restore" }, "--all", "all databases and their settings, as one tar archive" },
        { { "backup", "load" }, "--with-access", "one database with its settings and own users, as a tar archive" },
        { { "load" }, "--replace", "with --with-access: overwrite an existing database that has no grants" },
        { { "load" }, "--access MODE", "with --all: replace the cluster's users with the archive's, or skip those" },
        { { "restore" }, "--to FILE", "write a new SQLite file instead of a data directory" },
        { { "restore" }, "--replace", "replace the node in DATA_DIR, and keep the old one" },
        { { "restore" }, "--list", "show the clusters that have backups there" },
        { { "restore", BACKUPS_READERS }, "--from CONFIG", "the configuration file of -auto-backup or -auto-restore" },
        { { "restore", BACKUPS_READERS }, "--cluster ID", "use this cluster's backups; a prefix is enough" },
        { { "restore", "backups verify", "backups restore" }, "--object NAME", "the full backup with this name" },
        { { "restore", "backups restore" }, "--latest", "the newest state (default)" },
        { { "restore", "backups restore" }, "--to-time TIME", "a point in time: 16:05, -10m, or 2026-01-31T12:00:00Z" },
        { { "restore", "backups restore" }, "--to-index N", "the state after this log entry" },
        { { "restore", "backups restore" }, "--extensions-path PATHS", "the cluster's SQLite extensions" },
        { { "backups restore" }, "--as NEW", "create this database, and leave the original unchanged" },
        { { "history", "undo" }, "--from TIME", "range start: a request, 16:05, or -5h (default in history: -1h)" },
        { { "history", "undo" }, "--to TIME", "end of the range (default: now, or its start if that is a NUMBER)" },
        { { "undo", "grant", "revoke" }, "--table TABLE,...", "only these tables" },
        { { "undo" }, "--strict", "revert everything or nothing" },
        { { "mirror" }, "--once", "exit when the file is up to date" },
        { { "mirror" }, "--replace", "overwrite a file that is not a mirror of this cluster" },
        { { "mirror" }, "--interval TIME", "least time between updates; more saves traffic (default: 10ms)" },
        { { "mirror" }, "--heartbeat TIME", "time between requests while nothing changes, 1s to 1h (default: 55s)" },
        { { "mirror" }, "--name NAME", "how the nodes list this mirror (default: host and file)" },
        { { "bench" }, "--connections N", "concurrent requests (default: 16)" },
        { { "bench" }, "--seconds N", "duration of each workload (default: 10)" },
        { { "bench" }, "--rate N", "requests per second (default: unlimited)" },
        { { "bench" }, "--batch N", "rows per write (default: 1)" },
        { { "bench" }, "--reads N", "percentage of reads in mixed (default: 90)" },
        { { "bench" }, "--level LEVEL", "read consistency level (default: weak)" },
        { { "bench" }, "--skewed", "concentrate reads on a few rows" },
        { { "bench" }, "--plot FILE", "write the latency distribution as SVG" },
};

const size_t option_count = sizeof option_table / sizeof option_table[0];

bool option_applies_to(size_t row, const control_task *task) {
        rq_assert(row < option_count);
        const char *const *tasks = option_table[row].tasks;
        for (size_t i = 0; i < OPTION_TASKS_MAX && tasks[i] != NULL; i++)
                if (strcmp(task->name, tasks[i]) == 0)
                        return true;
        return false;
}

const char *option_list_tasks(const char *prefix, size_t row, char text[static OPTION_TEXT_BYTES]) {
        rq_assert(row < option_count);
        const char *const *tasks = option_table[row].tasks;
        (void) snprintf(text, OPTION_TEXT_BYTES, "%s %s", prefix, tasks[0]);
        for (size_t i = 1; i < OPTION_TASKS_MAX && tasks[i] != NULL; i++)
                (void) snprintf(text + strlen(text), OPTION_TEXT_BYTES - strlen(text), "%s%s",
                                i + 1 < OPTION_TASKS_MAX && tasks[i + 1] != NULL ? ", " : " and ", tasks[i]);
        return text;
}

static const struct option flags[] = {
        { "json", no_argument, NULL, 'j' },      { "watch", no_argument, NULL, WATCH },
        { "yes", no_argument, NULL, YES },       { "dir", required_argument, NULL, DIR_FLAG },
        { "pod", no_argument, NULL, POD },       { "all", no_argument, NULL, ALL },
        { "from", required_argument, NULL, FROM },
        { "to", required_argument, NULL, TO },   { "strict", no_argument, NULL, STRICT },
        { "table", required_argument, NULL, TABLE }, { "as-of", required_argument, NULL, AS_OF },
        { "once", no_argument, NULL, ONCE },     { "replace", no_argument, NULL, REPLACE },
        { "interval", required_argument, NULL, INTERVAL }, { "heartbeat", required_argument, NULL, HEARTBEAT },
        { "name", required_argument, NULL, NAME },
        { "before-migration", required_argument, NULL, BEFORE_MIGRATION },
        { "to-time", required_argument, NULL, TO_TIME },
        { "to-index", required_argument, NULL, TO_INDEX },
        { "object", required_argument, NULL, OBJECT },
        { "list", no_argument, NULL, LIST },     { "cluster", required_argument, NULL, CLUSTER },
        { "latest", no_argument, NULL, LATEST }, { "as", required_argument, NULL, AS },
        { "extensions-path", required_argument, NULL, EXTENSIONS },
        { "size-limit", required_argument, NULL, SETTING + DB_SETTING_SIZE_LIMIT },
        { "transactions", required_argument, NULL, SETTING + DB_SETTING_IMMEDIATE },
        { "concurrent", no_argument, NULL, SETTING + DB_SETTING_CONCURRENT },
        { "no-foreign-keys", no_argument, NULL, SETTING + DB_SETTING_FOREIGN_KEYS },
        { "id", required_argument, NULL, ID },
        { "sort", required_argument, NULL, SORT },       { "force", no_argument, NULL, FORCE },
        { "with-owner", no_argument, NULL, WITH_OWNER }, { "with-access", no_argument, NULL, WITH_ACCESS },
        { "role", required_argument, NULL, ROLE },       { "claims", required_argument, NULL, CLAIMS },
        { "expires", required_argument, NULL, EXPIRES }, { "comment", required_argument, NULL, COMMENT },
        { "owner", required_argument, NULL, OWNER },     { "no-password", no_argument, NULL, NO_PASSWORD },
        { "access", required_argument, NULL, ACCESS },
        { "secure", no_argument, NULL, SECURE },         { "ssh", required_argument, NULL, SSH },
        { "wait", required_argument, NULL, WAIT },       { "replica", no_argument, NULL, REPLICA },
        { "backup", required_argument, NULL, BACKUP },   { "program", required_argument, NULL, PROGRAM },
        { "upgrade", no_argument, NULL, UPGRADE },       { "leader", no_argument, NULL, LEADER },
        { "kill", no_argument, NULL, KILL },             { "save-token", required_argument, NULL, SAVE_TOKEN },
        { "databases", required_argument, NULL, DATABASES }, { "jobs", required_argument, NULL, JOBS },
        { "status", no_argument, NULL, STATUS },             { "dry-run", no_argument, NULL, DRY_RUN },
        { "baseline", required_argument, NULL, BASELINE },   { "convention", required_argument, NULL, CONVENTION },
        { "skip", required_argument, NULL, SKIP },           { "placeholder", required_argument, NULL, PLACEHOLDER },
        { "allow", required_argument, NULL, ALLOW },         { "out-of-order", no_argument, NULL, OUT_OF_ORDER },
        { "connections", required_argument, NULL, CONNECTIONS },
        { "seconds", required_argument, NULL, SECONDS },
        { "rate", required_argument, NULL, RATE },
        { "batch", required_argument, NULL, BATCH },
        { "reads", required_argument, NULL, READS },
        { "level", required_argument, NULL, LEVEL },
        { "skewed", no_argument, NULL, SKEWED },
        { "plot", required_argument, NULL, PLOT },
        { "version", no_argument, NULL, 'v' },   { "help", no_argument, NULL, 'h' },
        { 0 },
};

static rq_err take_number(const session *s, const char *name, unsigned least, unsigned most, unsigned *ret_number) {
        char *end;
        const unsigned long number = strtoul(optarg, &end, 10);
        if (end == optarg || *end != '\0' || number < least || number > most) {
                session_usage_error(s, "%s takes a number from %u to %u, not %s", name, least, most, optarg);
                return RQ_EINVAL;
        }
        *ret_number = (unsigned) number;
        return RQ_OK;
}

static rq_err take_for_bench(const session *s, bench_options *b, int flag) {
        static const char *const levels[] = { "none", "weak", "linearizable", "strong" };
        unsigned rate = 0;
        switch (flag) {
        case CONNECTIONS: return take_number(s, "--connections", 1, 1000, &b->connections);
        case SECONDS: return take_number(s, "--seconds", 1, 86400, &b->seconds);
        case BATCH: return take_number(s, "--batch", 1, 10000, &b->batch);
        case READS: return take_number(s, "--reads", 0, 100, &b->reads);
        case SKEWED: b->skewed = true; return RQ_OK;
        case PLOT: b->plot = optarg; return RQ_OK;
        case RATE: {
                const rq_err r = take_number(s, "--rate", 1, 10000000, &rate);
                b->rate = rate;
                return r;
        }
        case LEVEL:
                for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++)
                        if (strcmp(optarg, levels[i]) == 0) {
                                b->level = levels[i];
                                return RQ_OK;
                        }
                session_usage_error(s, "--level takes none, weak, linearizable or strong, not %s", optarg);
                return RQ_EINVAL;
        default: return RQ_ENOENT;
        }
}

/* The option of a switch reverses its initial value. */
static rq_err take_setting(const session *s, database_options *d, setting_id id) {
        const setting_row *row = &setting_table[id];
        const database_settings before = d->settings;
        uint64_t value = !row->initial;
        if (row->type == SETTING_TYPE_LIMIT && !control_read_size(s, optarg, &value)) {
                session_usage_error(s, "%s takes " CONTROL_SIZE_FORM ", not %s", row->flag, optarg);
                return RQ_EINVAL;
        }
        if (row->type != SETTING_TYPE_MODE) {
                settings_set(&d->settings, id, value);
        } else if (!settings_set_transaction_mode(&d->settings, optarg)) {
                session_usage_error(s, "%s takes " TRANSACTION_MODE_CHOICES ", not %s", row->flag, optarg);
                return RQ_EINVAL;
        }
        if (!settings_have(&before, DB_SETTING_CONCURRENT) ||
            settings_transaction_mode(&before) == settings_transaction_mode(&d->settings))
                return RQ_OK;
        session_usage_error(s, "the options choose two transaction modes: give only one --transactions MODE");
        return RQ_EINVAL;
}

static rq_err take_id(const session *s, database_options *d) {
        d->id = strtoull(optarg, NULL, 10);
        if (optarg[strspn(optarg, "0123456789")] == '\0' && d->id > 0 && d->id <= INT64_MAX)
                return RQ_OK;
        session_usage_error(s, "--id takes an id from rqctl database list, not %s", optarg);
        return RQ_EINVAL;
}

/* expected: the message for any other value. */
static rq_err take_duration(control *c, const char *expected, uint64_t least_us, uint64_t most_us, uint64_t *ret_us) {
        int64_t ns = 0;
        if (rq_duration_parse(rq_bytes_text(optarg), &ns) < 0 || ns < 0 || (uint64_t) ns / 1000 < least_us ||
            (uint64_t) ns / 1000 > most_us) {
                session_usage_error(&c->s, "%s, not %s", expected, optarg);
                return RQ_EINVAL;
        }
        *ret_us = (uint64_t) ns / 1000;
        return RQ_OK;
}

static rq_err take_mirror_name(control *c) {
        c->mirror.name = optarg;
        if (optarg[0] != '\0' && strlen(optarg) <= MIRROR_NAME_BYTES_MAX)
                return RQ_OK;
        session_usage_error(&c->s, "--name takes from 1 to %d bytes", MIRROR_NAME_BYTES_MAX);
        return RQ_EINVAL;
}

static rq_err take_list(control *c, const char **list) {
        c->access.repeats_list |= *list != NULL;
        *list = optarg;
        return RQ_OK;
}

static rq_err take_migrate_mode(control *c, migrate_mode mode) {
        if (c->migrate.mode != MIGRATE_APPLY) {
                session_usage_error(&c->s, "pass only one of --status, --dry-run and --baseline");
                return RQ_EINVAL;
        }
        c->migrate.mode = mode;
        c->migrate.baseline = mode == MIGRATE_BASELINE ? optarg : NULL;
        return RQ_OK;
}

static rq_err take_word(control *c, option_words *list) {
        size_t count = 0;
        while (list->words[count] != NULL)
                count++;
        if (count == OPTION_WORDS_MAX) {
                session_usage_error(&c->s, "an option can be repeated at most %d times", OPTION_WORDS_MAX);
                return RQ_EINVAL;
        }
        list->words[count] = optarg;
        return RQ_OK;
}

static rq_err take_placeholder(control *c) {
        if (strchr(optarg, '=') != NULL)
                return take_word(c, &c->migrate.placeholders);
        session_usage_error(&c->s, "--placeholder takes NAME=VALUE, not %s", optarg);
        return RQ_EINVAL;
}

static uint64_t checked_bit(int flag) {
        _Static_assert(SETTING + DB_SETTING_COUNT - FIRST_CHECKED <= 64, "each has a bit");
        return flag >= FIRST_CHECKED ? UINT64_C(1) << (flag - FIRST_CHECKED) : 0;
}

static rq_err take(void *arg, int flag) {
        control *c = arg;
        c->checked_options |= checked_bit(flag);
        switch (flag) {
        case 'j': c->s.style.form = ROWS_JSON; return RQ_OK;
        case WATCH: c->watch = true; return RQ_OK;
        case YES: c->yes = true; return RQ_OK;
        case ALL: c->all = true; return RQ_OK;
        case POD: c->pod = true; return RQ_OK;
        case FROM: c->from = optarg; return RQ_OK;
        case TO: c->to = optarg; return RQ_OK;
        case TABLE: return take_list(c, &c->tables);
        case STRICT: c->strict = true; return RQ_OK;
        case ROLE: return take_list(c, &c->access.roles);
        case CLAIMS: return take_list(c, &c->access.claims);
        case EXPIRES: c->access.expires = optarg; return RQ_OK;
        case COMMENT: c->access.comment = optarg; return RQ_OK;
        case OWNER: c->access.owner = optarg; return RQ_OK;
        case NO_PASSWORD: c->access.no_password = true; return RQ_OK;
        case ACCESS: c->access.load_mode = optarg; return RQ_OK;
        case WITH_ACCESS: c->access.with_access = true; return RQ_OK;
        case AS_OF: c->as_of = optarg; return RQ_OK;
        case ONCE: c->once = true; return RQ_OK;
        case REPLACE: c->replace = true; return RQ_OK;
        case TO_TIME: c->restore.to_time = optarg; return RQ_OK;
        case TO_INDEX: c->restore.to_index = optarg; return RQ_OK;
        case OBJECT: c->restore.object = optarg; return RQ_OK;
        case LIST: c->restore.list = true; return RQ_OK;
        case CLUSTER: c->restore.cluster = optarg; return RQ_OK;
        case AS: c->restore.as = optarg; return RQ_OK;
        case LATEST: c->restore.latest = true; return RQ_OK;
        case EXTENSIONS: c->restore.extensions = optarg; return RQ_OK;
        case SETTING ... SETTING + DB_SETTING_COUNT - 1:
                return take_setting(&c->s, &c->databases, (setting_id) (flag - SETTING));
        case SORT: c->databases.sort = optarg; return RQ_OK;
        case FORCE: c->databases.force = true; return RQ_OK;
        case WITH_OWNER: c->databases.with_owner = true; return RQ_OK;
        case ID: return take_id(&c->s, &c->databases);
        case DIR_FLAG: c->folder = c->s.cluster_dir = optarg; return RQ_OK;
        case SECURE: c->secure = true; return RQ_OK;
        case REPLICA: c->replica = true; return RQ_OK;
        case SSH: c->ssh = optarg; return RQ_OK;
        case BACKUP: c->backup = optarg; return RQ_OK;
        case PROGRAM: c->program = optarg; return RQ_OK;
        case UPGRADE: c->upgrade = true; return RQ_OK;
        case LEADER: c->leader = true; return RQ_OK;
        case KILL: c->kill = true; return RQ_OK;
        case SAVE_TOKEN: c->access.token_file = optarg; return RQ_OK;
        case WAIT: return take_duration(c, "--wait takes a duration such as 30s or 5m", 1, UINT64_MAX, &c->wait_us);
        case INTERVAL:
                return take_duration(c, "--interval takes a duration such as 30s or 1h", 0, UINT64_MAX,
                                     &c->mirror.interval_us);
        case HEARTBEAT:
                return take_duration(c, "--heartbeat takes a duration from 1s to 1h", SECOND_US, 3600 * SECOND_US,
                                     &c->mirror.heartbeat_us);
        case NAME: return take_mirror_name(c);
        case DATABASES: return fleet_take_patterns(&c->s, optarg, &c->fleet);
        case JOBS: return fleet_take_jobs(&c->s, optarg, &c->fleet);
        case STATUS: return take_migrate_mode(c, MIGRATE_STATUS);
        case BEFORE_MIGRATION: c->databases.before_migration = optarg; return RQ_OK;
        case DRY_RUN: c->dry_run = true; return take_migrate_mode(c, MIGRATE_DRY_RUN);
        case BASELINE: return take_migrate_mode(c, MIGRATE_BASELINE);
        case CONVENTION: c->migrate.convention = optarg; return RQ_OK;
        case PLACEHOLDER: return take_placeholder(c);
        case OUT_OF_ORDER: c->migrate.is_out_of_order = true; return RQ_OK;
        case SKIP: return take_word(c, &c->migrate.skipped);
        case ALLOW: return take_word(c, &c->migrate.allowed);
        case 'v': (void) puts("rqctl " RQ_VERSION); exit(EXIT_SUCCESS);
        case 'h': c->help = true; return RQ_OK;
        case CONNECTIONS:
        case SECONDS:
        case RATE:
        case BATCH:
        case READS:
        case LEVEL:
        case SKEWED:
        case PLOT: return take_for_bench(&c->s, &c->bench, flag);
        default: return RQ_EINVAL;
        }
}

rq_err options_parse(control *c, int argc, char **argv) {
        static const char letters[] = "jvh";
        c->folder = PROFILE_DEFAULT_DIR;
        c->bench = (bench_options) { .connections = 16, .seconds = 10, .batch = 1, .reads = 90, .level = "weak" };
        c->mirror = (mirror_options) { .interval_us = SECOND_US / 100, .heartbeat_us = 55 * SECOND_US };
        const char *first = connection_first_word(argc, argv, letters, flags) ?: "";
        if (strcmp(first, "install") == 0 || strcmp(first, "certificates") == 0 || strcmp(first, "start") == 0 ||
            strcmp(first, "stop") == 0)
                c->s.cluster_dir = c->folder; /* no other cluster's profile applies */
        c->s.json_errors = connection_has_option(argc, argv, letters, flags, 'j');
        const bool knows_as = strcmp(first, "backups") == 0;
        const rq_err r = connection_options(argc, argv, &c->s, letters, flags, take, c);
        if (c->restore.as != NULL && !knows_as) { /* for the older tasks, it is short for --as-of */
                c->as_of = RQ_TAKE(c->restore.as, NULL);
                c->checked_options = (c->checked_options & ~checked_bit(AS)) | checked_bit(AS_OF);
        }
        return r;
}

static size_t row_of(const struct option *flag) {
        for (size_t row = 0;; row++) {
                rq_assert(row < option_count);
                const char *name = option_table[row].name + strlen("--");
                if (rq_bytes_equal(rq_bytes_of(name, strcspn(name, " ")), rq_bytes_text(flag->name)))
                        return row;
        }
}

const char *options_misplaced(const control *c, const control_task *task, char text[static OPTION_TEXT_BYTES]) {
        char prefix[48];
        for (const struct option *flag = flags; flag->name != NULL; flag++) {
                if ((c->checked_options & checked_bit(flag->val)) == 0 || option_applies_to(row_of(flag), task))
                        continue;
                (void) snprintf(prefix, sizeof prefix, "--%s applies only to", flag->name);
                return option_list_tasks(prefix, row_of(flag), text);
        }
        return NULL;
}

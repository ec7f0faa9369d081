#include "options.h"

#include <getopt.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "client/options/connection.h"
#include "databases/tasks.h"

#define SECOND_US UINT64_C(1000000)

bool option_applies_to(const option_row *row, const control_task *task) {
        for (const char *const *name = row->tasks; name != NULL && *name != NULL; name++)
                if (strcmp(task->name, *name) == 0)
                        return true;
        return false;
}

const char *option_list_tasks(const char *prefix, const char *const *tasks, char text[static OPTION_TEXT_BYTES]) {
        rq_assert(tasks != NULL);
        (void) snprintf(text, OPTION_TEXT_BYTES, "%s %s", prefix, tasks[0]);
        for (size_t i = 1; tasks[i] != NULL; i++)
                (void) snprintf(text + strlen(text), OPTION_TEXT_BYTES - strlen(text), "%s%s",
                                tasks[i + 1] != NULL ? ", " : " and ", tasks[i]);
        return text;
}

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

static rq_err take_rate(const session *s, bench_options *b) {
        unsigned rate = 0;
        const rq_err r = take_number(s, "--rate", 1, 10000000, &rate);
        b->rate = rate;
        return r;
}

static rq_err take_level(const session *s, bench_options *b) {
        static const char *const levels[] = { "none", "weak", "linearizable", "strong" };
        for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++)
                if (strcmp(optarg, levels[i]) == 0) {
                        b->level = levels[i];
                        return RQ_OK;
                }
        session_usage_error(s, "--level takes none, weak, linearizable or strong, not %s", optarg);
        return RQ_EINVAL;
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

/* The switch has no default, so that the compiler reports an option that is declared but not handled. */
static rq_err take(void *arg, int flag) {
        control *c = arg;
        rq_assert(flag > 0 && flag < OPTION_OWN_IDS_END);
        c->has_option[flag] = true;
        switch ((control_option) flag) {
        case OPTION_JSON: c->s.style.form = ROWS_JSON; return RQ_OK;
        case OPTION_WATCH: c->watch = true; return RQ_OK;
        case OPTION_YES: c->yes = true; return RQ_OK;
        case OPTION_ALL: c->all = true; return RQ_OK;
        case OPTION_POD: c->pod = true; return RQ_OK;
        case OPTION_FROM: c->from = optarg; return RQ_OK;
        case OPTION_TO: c->to = optarg; return RQ_OK;
        case OPTION_TABLE: return take_list(c, &c->tables);
        case OPTION_STRICT: c->strict = true; return RQ_OK;
        case OPTION_ROLE: return take_list(c, &c->access.roles);
        case OPTION_CLAIMS: return take_list(c, &c->access.claims);
        case OPTION_EXPIRES: c->access.expires = optarg; return RQ_OK;
        case OPTION_COMMENT: c->access.comment = optarg; return RQ_OK;
        case OPTION_OWNER: c->access.owner = optarg; return RQ_OK;
        case OPTION_NO_PASSWORD: c->access.no_password = true; return RQ_OK;
        case OPTION_ACCESS: c->access.load_mode = optarg; return RQ_OK;
        case OPTION_WITH_ACCESS: c->access.with_access = true; return RQ_OK;
        case OPTION_AS_OF: c->as_of = optarg; return RQ_OK;
        case OPTION_ONCE: c->once = true; return RQ_OK;
        case OPTION_REPLACE: c->replace = true; return RQ_OK;
        case OPTION_TO_TIME: c->restore.to_time = optarg; return RQ_OK;
        case OPTION_TO_INDEX: c->restore.to_index = optarg; return RQ_OK;
        case OPTION_OBJECT: c->restore.object = optarg; return RQ_OK;
        case OPTION_LIST: c->restore.list = true; return RQ_OK;
        case OPTION_CLUSTER: c->restore.cluster = optarg; return RQ_OK;
        case OPTION_AS: c->restore.as = optarg; return RQ_OK;
        case OPTION_LATEST: c->restore.latest = true; return RQ_OK;
        case OPTION_EXTENSIONS_PATH: c->restore.extensions = optarg; return RQ_OK;
        case OPTION_SIZE_LIMIT: return take_setting(&c->s, &c->databases, DB_SETTING_SIZE_LIMIT);
        case OPTION_TRANSACTIONS: return take_setting(&c->s, &c->databases, DB_SETTING_IMMEDIATE);
        case OPTION_CONCURRENT: return take_setting(&c->s, &c->databases, DB_SETTING_CONCURRENT);
        case OPTION_NO_FOREIGN_KEYS: return take_setting(&c->s, &c->databases, DB_SETTING_FOREIGN_KEYS);
        case OPTION_SORT: c->databases.sort = optarg; return RQ_OK;
        case OPTION_FORCE: c->databases.force = true; return RQ_OK;
        case OPTION_WITH_OWNER: c->databases.with_owner = true; return RQ_OK;
        case OPTION_ID: return take_id(&c->s, &c->databases);
        case OPTION_DIR: c->folder = c->s.cluster_dir = optarg; return RQ_OK;
        case OPTION_SECURE: c->secure = true; return RQ_OK;
        case OPTION_REPLICA: c->replica = true; return RQ_OK;
        case OPTION_SSH: c->ssh = optarg; return RQ_OK;
        case OPTION_BACKUP: c->backup = optarg; return RQ_OK;
        case OPTION_PROGRAM: c->program = optarg; return RQ_OK;
        case OPTION_UPGRADE: c->upgrade = true; return RQ_OK;
        case OPTION_LEADER: c->leader = true; return RQ_OK;
        case OPTION_KILL: c->kill = true; return RQ_OK;
        case OPTION_SAVE_TOKEN: c->access.token_file = optarg; return RQ_OK;
        case OPTION_WAIT:
                return take_duration(c, "--wait takes a duration such as 30s or 5m", 1, UINT64_MAX, &c->wait_us);
        case OPTION_INTERVAL:
                return take_duration(c, "--interval takes a duration such as 30s or 1h", 0, UINT64_MAX,
                                     &c->mirror.interval_us);
        case OPTION_HEARTBEAT:
                return take_duration(c, "--heartbeat takes a duration from 1s to 1h", SECOND_US, 3600 * SECOND_US,
                                     &c->mirror.heartbeat_us);
        case OPTION_NAME: return take_mirror_name(c);
        case OPTION_DATABASES: return fleet_take_patterns(&c->s, optarg, &c->fleet);
        case OPTION_JOBS: return fleet_take_jobs(&c->s, optarg, &c->fleet);
        case OPTION_STATUS: return take_migrate_mode(c, MIGRATE_STATUS);
        case OPTION_BEFORE_MIGRATION: c->databases.before_migration = optarg; return RQ_OK;
        case OPTION_DRY_RUN: c->dry_run = true; return take_migrate_mode(c, MIGRATE_DRY_RUN);
        case OPTION_BASELINE: return take_migrate_mode(c, MIGRATE_BASELINE);
        case OPTION_CONVENTION: c->migrate.convention = optarg; return RQ_OK;
        case OPTION_PLACEHOLDER: return take_placeholder(c);
        case OPTION_OUT_OF_ORDER: c->migrate.is_out_of_order = true; return RQ_OK;
        case OPTION_SKIP: return take_word(c, &c->migrate.skipped);
        case OPTION_ALLOW: return take_word(c, &c->migrate.allowed);
        case OPTION_VERSION: (void) puts("rqctl " RQ_VERSION); exit(EXIT_SUCCESS);
        case OPTION_HELP: c->help = true; return RQ_OK;
        case OPTION_CONNECTIONS: return take_number(&c->s, "--connections", 1, 1000, &c->bench.connections);
        case OPTION_SECONDS: return take_number(&c->s, "--seconds", 1, 86400, &c->bench.seconds);
        case OPTION_RATE: return take_rate(&c->s, &c->bench);
        case OPTION_BATCH: return take_number(&c->s, "--batch", 1, 10000, &c->bench.batch);
        case OPTION_READS: return take_number(&c->s, "--reads", 0, 100, &c->bench.reads);
        case OPTION_LEVEL: return take_level(&c->s, &c->bench);
        case OPTION_SKEWED: c->bench.skewed = true; return RQ_OK;
        case OPTION_PLOT: c->bench.plot = optarg; return RQ_OK;
        }
        return RQ_EINVAL;
}

rq_err options_parse(control *c, int argc, char **argv) {
        c->folder = PROFILE_DEFAULT_DIR;
        c->bench = (bench_options) { .connections = 16, .seconds = 10, .batch = 1, .reads = 90, .level = "weak" };
        c->mirror = (mirror_options) { .interval_us = SECOND_US / 100, .heartbeat_us = 55 * SECOND_US };
        const char *first = connection_first_word(argc, argv, option_table) ?: "";
        if (strcmp(first, "install") == 0 || strcmp(first, "certificates") == 0 || strcmp(first, "start") == 0 ||
            strcmp(first, "stop") == 0)
                c->s.cluster_dir = c->folder; /* no other cluster's profile applies */
        c->s.json_errors = connection_has_option(argc, argv, option_table, OPTION_JSON);
        const bool knows_as = strcmp(first, "backups") == 0;
        const rq_err r = connection_options(argc, argv, &c->s, option_table, false, take, c);
        if (c->restore.as != NULL && !knows_as) { /* for the older tasks, it is short for --as-of */
                c->as_of = RQ_TAKE(c->restore.as, NULL);
                c->has_option[OPTION_AS] = false;
                c->has_option[OPTION_AS_OF] = true;
        }
        return r;
}

static bool takes_option(const control_task *task, int id) {
        for (const option_row *row = option_table; row->name != NULL; row++)
                if (row->id == id && (row->tasks == NULL || row->is_ignored_elsewhere || option_applies_to(row, task)))
                        return true;
        return false;
}

/* An option with several meanings has a row for each. first: the first of them. */
static const char *name_its_tasks(const option_row *first, char text[static OPTION_TEXT_BYTES]) {
        enum { TASKS_MAX = 32 };
        const char *tasks[TASKS_MAX + 1] = {0};
        char prefix[48];
        size_t count = 0;
        for (const option_row *row = first; row->name != NULL; row++)
                for (size_t i = 0; row->id == first->id && row->tasks[i] != NULL && count < TASKS_MAX; i++)
                        tasks[count++] = row->tasks[i];
        (void) snprintf(prefix, sizeof prefix, "--%s applies only to", first->name);
        return option_list_tasks(prefix, tasks, text);
}

const char *options_misplaced(const control *c, const control_task *task, char text[static OPTION_TEXT_BYTES]) {
        for (const option_row *row = option_table; row->name != NULL; row++)
                if (c->has_option[row->id] && !takes_option(task, row->id))
                        return name_its_tasks(row, text);
        return NULL;
}

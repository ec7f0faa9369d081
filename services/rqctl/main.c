#include <ctype.h>
#include <getopt.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "access/tasks.h"
#include "archive/tasks.h"
#include "base/assert.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "bench/tasks.h"
#include "client/commands/cluster.h"
#include "client/commands/data.h"
#include "client/io/password.h"
#include "client/options/connection.h"
#include "client/options/suggestion.h"
#include "client/show/text.h"
#include "client/sql/moments.h"
#include "cluster/tasks.h"
#include "databases/tasks.h"
#include "history/tasks.h"
#include "host/tasks.h"
#include "migrate/tasks.h"
#include "mirror/tasks.h"
#include "setup/tasks.h"
#include "status/tasks.h"
#include "task/control.h"

enum { EXIT_OPTIONS = 2, EXIT_CANCELLED = 130 };

/* A task refuses the options of other tasks, from FIRST_CHECKED on. Released versions ignore the earlier ones. */
enum { YES = 256, WATCH, POD, DIR_FLAG, CONNECTIONS, SECONDS, RATE, BATCH, READS, LEVEL, SKEWED, PLOT, FROM, TO, TABLE,
       ONCE, REPLACE,
       FIRST_CHECKED, STRICT = FIRST_CHECKED, ALL, LIST, CLUSTER, DATABASES, JOBS, STATUS, DRY_RUN, BASELINE, SORT,
       FORCE, WITH_OWNER, AS_OF, TO_TIME, TO_INDEX, OBJECT, LATEST, EXTENSIONS, ID, ROLE, CLAIMS, EXPIRES, COMMENT,
       OWNER, SECURE, SSH, WAIT, NO_PASSWORD, ACCESS, SETTING /* plus a setting_id */ };

typedef struct control_task {
        const char *name;       /* one word, or two */
        const char *arguments, *help;
        control_run run;
        void (*shell)(session *s, int count, char **words); /* or a command of rqsql does it */
        control_run run_all;    /* does it with --all, and asks its own question; NULL: there is no such option */
        int least, most;        /* arguments; most < 0: any number */
        const char *question;   /* asked before something is lost: %s is the first argument */
        const char *question_for_one; /* replaces it if a database was chosen; NULL: the same */
        const char *done;       /* what a command of rqsql leaves unsaid; NULL: nothing */
        const char *no_json;    /* why it has none */
        const char *group;      /* the heading in the help, on the first task of a group */
} control_task;

static const control_task all[] = {
        { "status", "", "show the health of the cluster; exits with 1 if there is a problem", .run = control_status,
          .group = "Monitoring" },
        { "nodes", "", "list the members, and whether they are reachable", .run = control_nodes },
        { "queries", "", "list the requests in progress on the node", .run = control_requests },
        { "requests", "", NULL, .run = control_requests }, /* its older name */
        { "cancel", "REQUEST", "cancel a request in progress", .run = control_cancel, .least = 1, .most = 1 },
        { "consistency", "", "compare the databases of all nodes", .run = control_consistency },

        { "init", "NODE=ADDRESS...", "create the configuration and certificates for a new cluster",
          .run = control_init, .least = 1, .most = -1, .group = "Cluster" },
        { "install", "[NODE...]", "install those nodes through ssh, and wait for them; safe to repeat",
          .run = control_install, .most = -1, .no_json = "its only result is the exit status" },
        { "certificates renew", "[NODE...]", "renew the certificates of init on running nodes; safe to repeat",
          .run = control_renew, .most = -1, .no_json = "its only result is the exit status" },
        { "node add", "NODE=ADDRESS", "create the configuration and certificates for a new node", .run = control_add,
          .least = 1, .most = 1 },
        { "node remove", "NODE", "remove a node from the cluster", .run = control_remove, .least = 1, .most = 1,
          .question = "Remove node %s from the cluster? It rejoins if it is restarted with -join." },
        { "node promote", "NODE", "make a read replica a voter", .run = control_promote, .least = 1, .most = 1 },
        { "node demote", "NODE", "make a voter a read replica", .run = control_demote, .least = 1, .most = 1 },
        { "node drain", "[NODE]", "move work off a node, so that it can be stopped", .run = control_drain, .most = 1 },
        { "node undrain", "[NODE]", "let a drained node accept work again", .run = control_undrain, .most = 1 },
        { "node rebuild", "", "replace this machine's data with a copy from the other nodes", .run = control_rebuild,
          .question = "Stop this machine's node, and copy its data again from the other nodes? The old data is kept.",
          .no_json = "its only result is the exit status" },
        { "leader transfer", "[NODE]", "transfer leadership to another node", .run = control_transfer, .most = 1 },
        { "clock", "", "show whether the cluster's clock has jumped, or is ahead", .run = control_clock },
        { "clock reset", "", "set the cluster's clock back to the leader's time", .run = control_clock_reset,
          .question = "Set the cluster's clock to the leader's time? The nodes' clocks must be right." },
        { "clock confirm", "", "let jumps of the clock count as time that has passed", .run = control_clock_confirm,
          .question = "Is the date right? Tokens, dropped databases, history and backups that have expired by it are "
                      "deleted." },
        { "recover", "[DIR]", "recover from the permanent loss of a majority, with only this node",
          .run = control_recover, .most = 1, .no_json = "a person must review what would be lost" },

        { "database list", "", "list the databases, including dropped ones", .run = control_database_list,
          .group = "Databases" },
        { "database usage", "", "show the size, requests, time and refusals of each database",
          .run = control_database_usage },
        { "database create", "NAME", "create a database", .run = control_database_create, .least = 1, .most = 1 },
        { "database fork", "NAME NEW", "create a database as a copy of another", .run = control_database_fork,
          .least = 2, .most = 2 },
        { "database limit", "NAME SIZE", "set the size limit of a database; 0 removes it",
          .run = control_database_limit, .least = 2, .most = 2 },
        { "database concurrent", "NAME on|off", "run the transactions of a database concurrently",
          .run = control_database_switch, .least = 2, .most = 2 },
        { "database read-only", "NAME on|off", "make writes to a database fail", .run = control_database_switch,
          .least = 2, .most = 2 },
        { "database restore", "NAME", "return a database to its state --as-of a time", .run = control_database_restore,
          .least = 1, .most = 1,
          .question = "Replace the content of the database %s with that past state? All later writes are undone." },
        { "database drop", "NAME", "drop a database; it can be restored for 24 hours", .run = control_database_drop,
          .least = 1, .most = 1,
          .question = "Drop the database %s? Its clients get errors at once. It can be restored for 24 hours." },
        { "database undrop", "NAME", "restore a dropped database", .run = control_database_undrop, .least = 1,
          .most = 1 },
        { "database purge", "NAME", "delete the dropped databases of this name permanently",
          .run = control_database_purge, .least = 1, .most = 1,
          .question = "Permanently delete the dropped data of %s? It can then no longer be restored." },
        { "database urls", "", "print the name and URL of each database, for scripts", .run = control_database_urls },
        { "migrate", "DIR", "apply the directory's numbered .sql files that each database lacks",
          .run = control_migrate, .least = 1, .most = 1 },

        { "access enable", "", "admit the cluster's users and tokens, and enforce grants",
          .run = control_access_enable, .group = "Access control" },
        { "access disable", "", "admit only the users of the -auth files", .run = control_access_disable,
          .question = "Disable access control? The cluster's users and tokens are refused until you enable it." },
        { "access status", "", "show whether access control is enabled", .run = control_access_status },
        { "access check", "", "list ineffective grants and other problems; exits with 1 if there are any",
          .run = control_access_check },
        { "access export", "", "print roles, users and JWT keys as JSON, without secrets",
          .run = control_access_export },
        { "access diff", "FILE", "list the rights that an import of this file would add and remove",
          .run = control_access_diff, .least = 1, .most = 1 },
        { "access import", "FILE", "replace roles, users and JWT keys with an export (- for stdin)",
          .run = control_access_import, .least = 1, .most = 1,
          .question = "Import %s? Roles, users and JWT keys that it does not list are deleted (see access diff)." },
        { "whoami", "", "show your own permissions and privileges", .run = control_whoami },
        { "role list", "[ROLE]", "list roles and their grants", .run = control_role_list, .most = 1 },
        { "role create", "ROLE", "create a role without privileges", .run = control_role_create, .least = 1,
          .most = 1 },
        { "role drop", "ROLE", "delete a role that no user or JWT key has", .run = control_role_drop, .least = 1,
          .most = 1 },
        { "grant", "ROLE PRIVILEGE,...", "give a role privileges in --database, or cluster permissions",
          .run = control_grant, .least = 2, .most = 2 },
        { "revoke", "ROLE PRIVILEGE,...", "take privileges or permissions from a role", .run = control_revoke,
          .least = 2, .most = 2 },
        { "user list", "", "list the cluster's users", .run = control_user_list },
        { "user create", "USER", "create a user; asks for the password", .run = control_user_create, .least = 1,
          .most = 1 },
        { "user roles", "USER ROLE,...", "replace a user's roles; '' removes all", .run = control_user_roles,
          .least = 2, .most = 2 },
        { "user password", "USER", "change a user's password", .run = control_user_password, .least = 1, .most = 1 },
        { "user drop", "USER", "delete a user, and revoke its tokens", .run = control_user_drop, .least = 1, .most = 1,
          .question = "Delete the user %s, and revoke its tokens? This cannot be undone." },
        { "user hash-password", "", "hash a password for the -auth file", .run = control_hash_password },
        { "token list", "[USER]", "list tokens, without their secrets", .run = control_token_list, .most = 1 },
        { "token create", "USER", "create a token, and print it once; needs --expires", .run = control_token_create,
          .least = 1, .most = 1 },
        { "token revoke", "ID", "revoke a token on all nodes", .run = control_token_revoke, .least = 1, .most = 1 },
        { "jwt-key list", "", "list the public keys that verify JWTs", .run = control_key_list },
        { "jwt-key add", "KEY FILE", "accept JWTs signed for the file's Ed25519 public keys; needs --role",
          .run = control_key_add, .least = 2, .most = 2 },
        { "jwt-key revoke", "KEY JTI", "refuse the JWTs with this jti claim", .run = control_key_revoke, .least = 2,
          .most = 2 },
        { "jwt-key remove", "KEY", "refuse all JWTs of this key", .run = control_key_remove, .least = 1, .most = 1 },

        { "foreign-keys", "", "show whether foreign keys are enforced", .run = control_foreign_keys,
          .group = "Foreign keys" },
        { "foreign-keys on", "", "enforce them on all nodes; asks first if rows violate them",
          .run = control_foreign_keys_on },
        { "foreign-keys off", "", "stop enforcing them", .run = control_foreign_keys_off,
          .question = "Stop enforcing foreign keys? Actions such as ON DELETE CASCADE will no longer run." },
        { "foreign-keys check", "", "list violations; exits with 1 if there are any",
          .run = control_foreign_keys_check },

        { "backup", "FILE", "copy one database to a SQLite file (- for stdout)", .shell = command_backup, .least = 1,
          .most = 1, .run_all = control_backup_all, .group = "Backup and restore" },
        { "dump", "FILE [TABLE,...]", "write the database as SQL (- for stdout)", .shell = command_dump, .least = 1,
          .most = 2 },
        { "load", "FILE", "replace the database with a SQLite file, or run a SQL dump atomically",
          .shell = command_restore, .run_all = control_load_all, .least = 1, .most = 1,
          .question = "Load %s? If it is a SQLite file, it replaces the whole database." },
        { "restore", "[DATA_DIR]", "restore an automatic backup or a point in time; rqctl help restore has all options",
          .run = control_restore, .run_all = control_restore, .most = -1,
          .no_json = "its only results are files and the exit status" },
        { "snapshot", "", "write a checkpoint", .shell = command_snapshot, .done = "The checkpoint is written." },

        { "history", "[TABLE]", "list the requests of the last hour that changed the most rows",
          .run = control_history, .most = 1, .group = "History and undo" },
        { "undo", "[REQUEST]", "show what a request changed, and revert it after confirmation", .run = control_undo,
          .most = 1 },
        { "history on", "", "keep history on all nodes, for undo and past states", .run = control_history_on },
        { "history off", "", "delete the history, and stop keeping it", .run = control_history_off,
          .question = "Delete all history, and stop keeping it? Mistakes can then no longer be undone." },
        { "history forget", "", "delete the history and the change stream now", .run = control_history_forget,
          .question = "Delete the history and change stream of all databases, all dropped databases, and the files in "
                      "aside/? Writes wait for a VACUUM.",
          .question_for_one = "Delete its history and change stream? Writes wait for a VACUUM." },

        { "mirror", "FILE", "keep a local, readable SQLite file in sync with the database", .run = control_mirror,
          .least = 1, .most = 1, .group = "Mirrors" },
        { "mirror status", "FILE", "show a mirror's index, and whether it is being updated",
          .run = control_mirror_status, .least = 1, .most = 1 },
        { "mirror wait", "FILE INDEX", "wait until a mirror has the write with this raft_index",
          .run = control_mirror_wait, .least = 2, .most = 2 },

        { "doctor", "[-- OPTION...]", "check this machine and its node", .run = control_doctor, .most = -1,
          .group = "Troubleshooting" },
        { "logs", "[-- OPTION...]", "show the services' logs, with journalctl's options", .run = control_logs,
          .most = -1 },
        { "bench", "[WORKLOAD]", "measure throughput and latency: insert, queue, read or mixed (default: all)",
          .run = control_bench, .most = 1 },
        { "debug bundle", "FILE", "collect the status of all voters and this machine's journal for a bug report",
          .run = control_bundle, .least = 1, .most = 1 },
        { 0 },
};

enum { OPTION_TASKS_MAX = 4 };

/* Options of particular tasks. Rows with the same tasks are adjacent. */
static const struct {
        const char *tasks[OPTION_TASKS_MAX];
        const char *name, *help;
} options[] = {
        { { "status" }, "--watch", "refresh every two seconds" },
        { { "init" }, "--secure", "also create an administrator, a client profile, and users for nodes and proxies" },
        { { "init", "install", "node add", "certificates renew" }, "--dir DIR",
          "directory of the cluster's files (default: cluster)" },
        { { "install", "certificates renew" }, "--ssh COMMAND",
          "how to log in, such as 'ssh -l ubuntu' (default: ssh)" },
        { { "migrate", "install", "certificates renew" }, "--wait TIME",
          "how long to wait for the nodes (default: 2m; 30s for migrate)" },
        { { "install" }, "--replace", "move aside the data of any other node on those machines" },
        { { "node drain" }, "--pod", "for a stopping pod: also remove its node if Kubernetes is scaling down" },
        { { "database create", "database fork" }, "--size-limit SIZE", "refuse writes above this size, such as 2GiB" },
        { { "database create", "database fork" }, "--concurrent", "run its transactions concurrently" },
        { { "database create" }, "--no-foreign-keys", "do not enforce foreign keys" },
        { { "database create" }, "--owner USER", "also create a user confined to it, and print a token" },
        { { "database create", "token create" }, "--expires TIME", "the token's expiry: 30d, 12h, a date, or never" },
        { { "token create" }, "--comment TEXT", "what the token is for" },
        { { "user create", "jwt-key add" }, "--role ROLE,...", "the user's roles, or the key's one role" },
        { { "user create", "user password" }, "--no-password", "the user logs in only with tokens" },
        { { "jwt-key add" }, "--claims NAME,...", "other claims that its JWTs may have" },
        { { "database undrop", "database purge" }, "--id ID", "only the dropped database with this id" },
        { { "migrate", "database urls", "database usage" }, "--databases PATTERN",
          "all databases that match, such as 'shop-*'" },
        { { "migrate" }, "--status", "only show each database's version" },
        { { "migrate" }, "--dry-run", "try the files, and keep nothing" },
        { { "migrate" }, "--baseline VERSION", "adopt existing databases: only record the files up to this one" },
        { { "migrate" }, "--jobs N", "databases at a time (default: 8)" },
        { { "database usage" }, "--sort COLUMN", "size, reads, writes, time, refusals or errors; largest first" },
        { { "database drop" }, "--with-owner", "also remove the users and roles that exist only for it, permanently" },
        { { "database restore" }, "--force", "accept an inexact state, or a restore that cannot be reversed" },
        { { "backup", "dump", "database fork", "database restore" }, "--as-of TIME",
          "use a past state: a request, 16:05, or -10m" },
        { { "backup", "load", "restore" }, "--all", "all databases and their settings, as one tar archive" },
        { { "load" }, "--access MODE", "with --all: replace the cluster's users with the archive's, or skip those" },
        { { "restore" }, "--from CONFIG", "the configuration file of -auto-backup or -auto-restore" },
        { { "restore" }, "--to FILE", "write a new SQLite file instead of a data directory" },
        { { "restore" }, "--replace", "replace the node in DATA_DIR, and keep the old one" },
        { { "restore" }, "--list", "show the clusters that have backups there" },
        { { "restore" }, "--cluster ID", "use this cluster's backups; a prefix is enough" },
        { { "restore" }, "--latest", "the newest state (default)" },
        { { "restore" }, "--object NAME", "the full backup with this name" },
        { { "restore" }, "--to-time TIME", "a point in time: 16:05, -10m, or 2026-01-31T12:00:00Z" },
        { { "restore" }, "--to-index N", "the state after this log entry" },
        { { "restore" }, "--extensions-path PATHS", "the cluster's SQLite extensions, to write a file" },
        { { "history", "undo" }, "--from TIME", "range start: a request, 16:05, or -5h (default in history: -1h)" },
        { { "history", "undo" }, "--to TIME", "end of the range (default: now, or its start if that is a NUMBER)" },
        { { "undo", "grant", "revoke" }, "--table TABLE,...", "only these tables" },
        { { "undo" }, "--strict", "revert everything or nothing" },
        { { "mirror" }, "--once", "exit when the file is up to date" },
        { { "mirror" }, "--replace", "overwrite a file that is not a mirror of this cluster" },
        { { "bench" }, "--connections N", "concurrent requests (default: 16)" },
        { { "bench" }, "--seconds N", "duration of each workload (default: 10)" },
        { { "bench" }, "--rate N", "requests per second (default: unlimited)" },
        { { "bench" }, "--batch N", "rows per write (default: 1)" },
        { { "bench" }, "--reads N", "percentage of reads in mixed (default: 90)" },
        { { "bench" }, "--level LEVEL", "read consistency level (default: weak)" },
        { { "bench" }, "--skewed", "concentrate reads on a few rows" },
        { { "bench" }, "--plot FILE", "write the latency distribution as SVG" },
};

enum { OPTION_COUNT = sizeof options / sizeof options[0] };

static bool is_same(const char *a, const char *b) { return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0; }

/* Whether a later row has an option of the same name. The general help lists only the last one. */
static bool is_repeated(size_t row) {
        const size_t size = strcspn(options[row].name, " ");
        for (size_t i = row + 1; i < OPTION_COUNT; i++)
                if (strcspn(options[i].name, " ") == size && strncmp(options[i].name, options[row].name, size) == 0)
                        return true;
        return false;
}

static void print_option(const char *name, const char *help) {
        char indented[64];
        (void) snprintf(indented, sizeof indented, "      %s", name);
        text_put_entry(stdout, indented, help);
}

static void print_general_options(bool has_json, bool asks) {
        if (has_json)
                text_put_entry(stdout, "  -j, --json", "print results, and errors on stderr, as JSON");
        if (asks)
                print_option("--yes", "do not ask for confirmation");
        text_put_entry(stdout, "  -h, --help", "print this help");
}

enum { MESSAGE_BYTES = 160 };

/* Returns the prefix, followed by the tasks of a row as "a, b and c". */
static const char *with_tasks(const char *prefix, size_t row, char text[static MESSAGE_BYTES]) {
        const char *const *tasks = options[row].tasks;
        (void) snprintf(text, MESSAGE_BYTES, "%s %s", prefix, tasks[0]);
        for (size_t i = 1; i < OPTION_TASKS_MAX && tasks[i] != NULL; i++)
                (void) snprintf(text + strlen(text), MESSAGE_BYTES - strlen(text), "%s%s",
                                i + 1 < OPTION_TASKS_MAX && tasks[i + 1] != NULL ? ", " : " and ", tasks[i]);
        return text;
}

static bool is_option_of(size_t row, const control_task *task) {
        for (size_t i = 0; i < OPTION_TASKS_MAX; i++)
                if (is_same(task->name, options[row].tasks[i]))
                        return true;
        return false;
}

static void print_help(void) {
        (void) puts("Usage: rqctl [options] COMMAND [ARGUMENTS]\n\n"
                    "Administers an rq cluster. rqctl COMMAND --help describes one command.");
        for (const control_task *c = all; c->name != NULL; c++) {
                char call[64];
                if (c->group != NULL)
                        (void) printf("\n%s:\n", c->group);
                (void) snprintf(call, sizeof call, "  %s %s", c->name, c->arguments);
                if (c->help != NULL)
                        text_put_entry(stdout, call, c->help);
        }
        (void) puts("\nGeneral options:");
        print_general_options(true, true);
        text_put_entry(stdout, "  -v, --version", "print the version");
        (void) puts("\nConnection options:");
        connection_print_help();
        char heading[MESSAGE_BYTES], last_heading[MESSAGE_BYTES] = "";
        for (size_t i = 0; i < OPTION_COUNT; i++) {
                if (is_repeated(i))
                        continue;
                if (strcmp(with_tasks("Options for", i, heading), last_heading) != 0)
                        (void) printf("\n%s:\n", heading);
                memcpy(last_heading, heading, sizeof heading);
                print_option(options[i].name, options[i].help);
        }
        (void) puts("\n$RQLITE_HOST (http://HOST:PORT) applies if none of -H, -p and -s is given.\n\n"
                    "Exit status: 0 success, 1 a failure or a problem in the cluster, 2 wrong usage.");
}

/* Whether --database applies. The other tasks concern the cluster or a machine, or name their database themselves. */
static bool takes_database(const control_task *task) {
        static const char *const names[] = {
                "foreign-keys", "foreign-keys on", "foreign-keys off", "foreign-keys check", "backup", "dump", "load",
                "restore", "history", "undo", "history on", "history off", "history forget", "mirror", "bench",
                "grant", "revoke", "migrate", "database usage",
        };
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                if (is_same(task->name, names[i]))
                        return true;
        return false;
}

/* Whether the task works without the chosen database, and the choice cannot mislead. An owner knows only its URL. */
static bool ignores_database(const control_task *task, const char *argument, const char *chosen) {
        return task->run == control_whoami || task->run == control_nodes || task->run == control_database_list ||
               (strstr(task->name, "database ") != NULL && is_same(argument, chosen));
}

static void print_help_of(const control_task *task) {
        const char *help = task->help != NULL ? task->help : task[-1].help; /* an older name follows its task */
        (void) printf("Usage: rqctl [options] %s %s\n\n%c%s.\n\nOptions:\n", task->name, task->arguments,
                      toupper((unsigned char) help[0]), help + 1);
        for (size_t i = 0; i < OPTION_COUNT; i++)
                if (is_option_of(i, task))
                        print_option(options[i].name, options[i].help);
        if (takes_database(task))
                print_option("--database NAME", "use this database");
        print_general_options(task->no_json == NULL,
                              task->question != NULL || task->run == control_undo || task->run == control_recover ||
                                      task->run == control_foreign_keys_on || task->run == control_install);
        (void) puts("\nrqctl --help lists the connection options. See also man rqctl.");
}

static const struct option flags[] = {
        { "json", no_argument, NULL, 'j' },      { "watch", no_argument, NULL, WATCH },
        { "yes", no_argument, NULL, YES },       { "dir", required_argument, NULL, DIR_FLAG },
        { "pod", no_argument, NULL, POD },       { "all", no_argument, NULL, ALL },
        { "from", required_argument, NULL, FROM },
        { "to", required_argument, NULL, TO },   { "strict", no_argument, NULL, STRICT },
        { "table", required_argument, NULL, TABLE }, { "as-of", required_argument, NULL, AS_OF },
        { "once", no_argument, NULL, ONCE },     { "replace", no_argument, NULL, REPLACE },
        { "to-time", required_argument, NULL, TO_TIME },
        { "to-index", required_argument, NULL, TO_INDEX },
        { "object", required_argument, NULL, OBJECT },
        { "list", no_argument, NULL, LIST },     { "cluster", required_argument, NULL, CLUSTER },
        { "latest", no_argument, NULL, LATEST },
        { "extensions-path", required_argument, NULL, EXTENSIONS },
        { "size-limit", required_argument, NULL, SETTING + DB_SETTING_SIZE_LIMIT },
        { "concurrent", no_argument, NULL, SETTING + DB_SETTING_CONCURRENT },
        { "no-foreign-keys", no_argument, NULL, SETTING + DB_SETTING_FOREIGN_KEYS },
        { "id", required_argument, NULL, ID },
        { "sort", required_argument, NULL, SORT },       { "force", no_argument, NULL, FORCE },
        { "with-owner", no_argument, NULL, WITH_OWNER },
        { "role", required_argument, NULL, ROLE },       { "claims", required_argument, NULL, CLAIMS },
        { "expires", required_argument, NULL, EXPIRES }, { "comment", required_argument, NULL, COMMENT },
        { "owner", required_argument, NULL, OWNER },     { "no-password", no_argument, NULL, NO_PASSWORD },
        { "access", required_argument, NULL, ACCESS },
        { "secure", no_argument, NULL, SECURE },         { "ssh", required_argument, NULL, SSH },
        { "wait", required_argument, NULL, WAIT },
        { "databases", required_argument, NULL, DATABASES }, { "jobs", required_argument, NULL, JOBS },
        { "status", no_argument, NULL, STATUS },             { "dry-run", no_argument, NULL, DRY_RUN },
        { "baseline", required_argument, NULL, BASELINE },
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
        uint64_t value = !row->initial;
        if (row->type == SETTING_TYPE_LIMIT && !control_read_size(optarg, &value)) {
                session_usage_error(s, "%s takes " CONTROL_SIZE_FORM ", not %s", row->flag, optarg);
                return RQ_EINVAL;
        }
        settings_set(&d->settings, id, value);
        return RQ_OK;
}

static rq_err take_id(const session *s, database_options *d) {
        d->id = strtoull(optarg, NULL, 10);
        if (optarg[strspn(optarg, "0123456789")] == '\0' && d->id > 0 && d->id <= INT64_MAX)
                return RQ_OK;
        session_usage_error(s, "--id takes an id from rqctl database list, not %s", optarg);
        return RQ_EINVAL;
}

static rq_err take_wait(control *c) {
        int64_t ns = 0;
        if (rq_duration_parse(rq_bytes_text(optarg), &ns) < 0 || ns < 1000) {
                session_usage_error(&c->s, "--wait takes a duration such as 30s or 5m, not %s", optarg);
                return RQ_EINVAL;
        }
        c->wait_us = (uint64_t) ns / 1000;
        return RQ_OK;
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
        c->migrate = (migrate_options) { .mode = mode, .baseline = optarg };
        return RQ_OK;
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
        case AS_OF: c->as_of = optarg; return RQ_OK;
        case ONCE: c->once = true; return RQ_OK;
        case REPLACE: c->replace = true; return RQ_OK;
        case TO_TIME: c->restore.to_time = optarg; return RQ_OK;
        case TO_INDEX: c->restore.to_index = optarg; return RQ_OK;
        case OBJECT: c->restore.object = optarg; return RQ_OK;
        case LIST: c->restore.list = true; return RQ_OK;
        case CLUSTER: c->restore.cluster = optarg; return RQ_OK;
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
        case SSH: c->ssh = optarg; return RQ_OK;
        case WAIT: return take_wait(c);
        case DATABASES: return fleet_take_patterns(&c->s, optarg, &c->fleet);
        case JOBS: return fleet_take_jobs(&c->s, optarg, &c->fleet);
        case STATUS: return take_migrate_mode(c, MIGRATE_STATUS);
        case DRY_RUN: return take_migrate_mode(c, MIGRATE_DRY_RUN);
        case BASELINE: return take_migrate_mode(c, MIGRATE_BASELINE);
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

/* The second word of a task's name if its first is word; otherwise NULL. */
static const char *subcommand_of(const control_task *c, const char *word) {
        const size_t size = strlen(word);
        return strncmp(c->name, word, size) == 0 && c->name[size] == ' ' ? c->name + size + 1 : NULL;
}

/* *ret_words: how many words its name has; two win over one. NULL: there is no such command. */
static const control_task *find_named(int count, char **words, int *ret_words) {
        for (*ret_words = count < 2 ? count : 2; *ret_words > 0; --*ret_words)
                for (const control_task *c = all; c->name != NULL; c++)
                        if (*ret_words == 2 ? is_same(subcommand_of(c, words[0]), words[1])
                                            : is_same(c->name, words[0]) && strchr(c->name, ' ') == NULL)
                                return c;
        return NULL;
}

/* Returns the closest command, or NULL. "stauts", "node remvoe" and "remove" all have one. */
static const char *closest_command(int count, char **words) {
        char both[64];
        (void) snprintf(both, sizeof both, "%.30s %.30s", words[0], count > 1 ? words[1] : "");
        suggestion first = { .typed = words[0] }, pair = { .typed = both };
        for (const control_task *c = all; c->name != NULL; c++) {
                const char *blank = strchr(c->name, ' ');
                if (blank != NULL && strcmp(blank + 1, words[0]) == 0 && first.best == NULL)
                        first = (suggestion) { .typed = words[0], .best = c->name };
                if (blank != NULL && count > 1)
                        suggestion_offer(&pair, c->name);
                else if (blank == NULL && c->help != NULL)
                        suggestion_offer(&first, c->name);
        }
        return pair.best != NULL && (first.best == NULL || pair.distance <= 2) ? pair.best : first.best;
}

static void refuse_command(const session *s, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        suggestion close = { .typed = count > 1 ? words[1] : "" };
        for (const control_task *c = all; c->name != NULL; c++) {
                const char *subcommand = subcommand_of(c, words[0]);
                if (subcommand == NULL)
                        continue;
                (void) rq_buf_printf(&list, "%s%s", list.size > 0 ? ", " : "", subcommand);
                suggestion_offer(&close, subcommand);
        }
        const char *other = closest_command(count, words);
        if (close.best != NULL)
                session_usage_error(s, "unknown command %s %s. Did you mean rqctl %s %s?", words[0], words[1], words[0],
                                    close.best);
        else if (list.size > 0)
                session_usage_error(s, "%s needs one of these subcommands: %s", words[0], (const char *) list.data);
        else if (other != NULL)
                session_usage_error(s, "unknown command %s. Did you mean rqctl %s?", words[0], other);
        else
                session_usage_error(s, "unknown command %s. rqctl --help lists the commands", words[0]);
}

/* Like find_named(), and checks the number of arguments. NULL after a message. */
static const control_task *find(const session *s, int count, char **words, int *ret_words) {
        const control_task *c = find_named(count, words, ret_words);
        const int arguments = c != NULL ? count - *ret_words : 0;
        if (c != NULL && arguments >= c->least && (c->most < 0 || arguments <= c->most))
                return c;
        if (c != NULL)
                session_usage_error(s, "too %s arguments. Usage: rqctl %s%s%s", arguments < c->least ? "few" : "many",
                                    c->name, c->arguments[0] != '\0' ? " " : "", c->arguments);
        else if (count == 0)
                session_usage_error(s, "missing command. rqctl --help lists the commands");
        else
                refuse_command(s, count, words);
        return NULL;
}

static bool agreed(const control *c, const control_task *task, const char *argument) {
        RQ_CLEANUP(rq_freep) char *question = NULL;
        if (task->question == NULL)
                return true;
        if (task->question_for_one != NULL && c->s.http.database.name[0] != '\0')
                return control_agreed(c, task->name, task->question_for_one);
        if (asprintf(&question, c->databases.with_owner ? "Drop the database %s, and permanently remove the users and "
                                                          "roles that exist only for it?" : task->question,
                     argument) < 0)
                question = NULL;
        return question != NULL && control_agreed(c, task->name, question);
}

static size_t row_of(const struct option *flag) {
        for (size_t row = 0;; row++) {
                rq_assert(row < OPTION_COUNT);
                const char *name = options[row].name + strlen("--");
                if (rq_bytes_equal(rq_bytes_of(name, strcspn(name, " ")), rq_bytes_text(flag->name)))
                        return row;
        }
}

/* Returns the message for an option of another task, or NULL. */
static const char *misplaced_option(const control *c, const control_task *task, char text[static MESSAGE_BYTES]) {
        char prefix[48];
        for (const struct option *flag = flags; flag->name != NULL; flag++) {
                if ((c->checked_options & checked_bit(flag->val)) == 0 || is_option_of(row_of(flag), task))
                        continue;
                (void) snprintf(prefix, sizeof prefix, "--%s applies only to", flag->name);
                return with_tasks(prefix, row_of(flag), text);
        }
        return NULL;
}

/* Returns the message for options that are missing or don't fit together, or NULL. */
static const char *conflicting_options(const control *c, const control_task *task) {
        if (c->access.load_mode != NULL && !c->all)
                return "--access applies only to load --all";
        if (c->all && c->as_of != NULL)
                return "--all takes no --as-of. For a past state of all databases, use rqctl restore --all --to FILE";
        if (c->all && c->s.http.database.name[0] != '\0' && !c->s.database_is_implied)
                return "--all covers every database, so it takes neither --database nor a URL with /databases/NAME";
        if ((c->from != NULL || c->to != NULL) && task->run == control_migrate)
                return "migrate takes neither --from nor --to: it applies all missing files";
        if (c->s.cluster_dir != NULL && c->s.http.local_socket != NULL && access(c->folder, F_OK) < 0 &&
            task->run != control_init && task->run != control_add && task->run != control_install &&
            task->run != control_renew)
                return "--dir names a directory that does not exist";
        return selection_conflict(&c->s, c->fleet.patterns) ?: control_misused_access_option(c, task->run);
}

static void on_cancel(int number) {
        (void) number;
        http_cancelled = 1;
}

int main(int argc, char **argv) {
        static control c;
        int words = 0;
        (void) setlocale(LC_CTYPE, "");
        c.s = (session) { .http = { .scheme = "http", .prefix = "" }, .null_text = "", .table = "t" };
        c.s.style = (row_style) { .form = ROWS_TABLE, .null_text = c.s.null_text, .table = c.s.table };
        c.folder = PROFILE_DEFAULT_DIR;
        const char *first = connection_first_word(argc, argv, "jvh", flags);
        if (is_same(first, "install") || is_same(first, "certificates"))
                c.s.cluster_dir = c.folder; /* no other cluster's profile applies */
        c.bench = (bench_options) { .connections = 16, .seconds = 10, .batch = 1, .reads = 90, .level = "weak" };
        c.s.has_no_script = true;
        c.s.is_damaged = control_copy_is_damaged;
        c.s.json_errors = connection_has_option(argc, argv, "jvh", flags, 'j');
        if (connection_options(argc, argv, &c.s, "jvh", flags, take, &c) < 0)
                return EXIT_OPTIONS;
        session_write_to(&c.s, NULL);
        argv += optind;
        argc -= optind;
        if (argc > 0 && strcmp(argv[0], "help") == 0) {
                c.help = true;
                argc--, argv++;
        }
        if (c.help) {
                const control_task *of = find_named(argc, argv, &words);
                if (of != NULL)
                        print_help_of(of);
                else
                        print_help();
                return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
        }
        const control_task *task = find(&c.s, argc, argv, &words);
        if (task == NULL)
                return EXIT_OPTIONS;
        if (task->no_json != NULL && c.s.style.form == ROWS_JSON) {
                session_usage_error(&c.s, "%s has no --json: %s", task->name, task->no_json);
                return EXIT_OPTIONS;
        }
        const char *misplaced = task->run == control_database_restore && c.as_of == NULL
                ? "database restore needs --as-of, such as --as-of -1h. For a dropped one, use database undrop"
                : misplaced_option(&c, task, (char[MESSAGE_BYTES]) {0}) ?: conflicting_options(&c, task);
        if (misplaced != NULL) {
                session_usage_error(&c.s, "%s", misplaced);
                return EXIT_OPTIONS;
        }
        const control_task of_all = { .name = task->name, .run = task->run_all };
        if (c.all)
                task = &of_all;
        if (c.s.http.database.name[0] != '\0' && (c.all || !takes_database(task))) {
                if (!c.s.database_is_implied && !ignores_database(task, argv[words], c.s.http.database.name)) {
                        session_usage_error(&c.s, "%s takes neither --database nor a URL with /databases/%s. Pass "
                                            "only the address of a node or of rq-proxy",
                                            task->name, c.s.http.database.name);
                        return EXIT_OPTIONS;
                }
                c.s.http.database = (database_choice) {0};
        }
        if (!agreed(&c, task, argv[words]))
                return EXIT_FAILURE;
        (void) sigaction(SIGINT, &(struct sigaction) { .sa_handler = on_cancel }, NULL);
        (void) signal(SIGPIPE, SIG_IGN);
        if (c.s.http.user != NULL && c.s.http.password == NULL)
                c.s.http.password = password_ask("Password: ");
        if (http_open(&c.s.http) < 0) {
                session_error(&c.s, "out of memory");
                return EXIT_FAILURE;
        }
        if (c.as_of != NULL && task->shell != NULL && (!moment_enter(&c.s, c.as_of) || !moment_settle(&c.s)))
                c.s.failed = true;
        else if (task->run != NULL)
                task->run(&c, argc - words + 1, argv + words - 1);
        else
                task->shell(&c.s, argc - words + 1, argv + words - 1);
        const bool has_output = argc > words && strcmp(argv[words], "-") == 0; /* which is nothing but the copy */
        if (task->shell != NULL && !c.s.failed && !has_output && (c.s.style.form == ROWS_JSON || task->done != NULL))
                control_done(&c, "%s", task->done != NULL ? task->done : "");
        if (fflush(stdout) != 0) {
                if (errno != EPIPE && !c.s.failed)
                        session_error(&c.s, "cannot write the output: %s", strerror(errno));
                c.s.failed = true;
        }
        session_done(&c.s);
        if (c.is_misused)
                return EXIT_OPTIONS;
        return http_cancelled && !c.watch ? EXIT_CANCELLED : c.s.failed ? EXIT_FAILURE : EXIT_SUCCESS;
}

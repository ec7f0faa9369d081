#include "task_table.h"

#include <string.h>

#include "access/tasks.h"
#include "archive/tasks.h"
#include "backups/tasks.h"
#include "base/assert.h"
#include "base/cleanup.h"
#include "bench/tasks.h"
#include "client/commands/cluster.h"
#include "client/commands/data.h"
#include "client/options/suggestion.h"
#include "cluster/tasks.h"
#include "databases/tasks.h"
#include "demo/tasks.h"
#include "history/tasks.h"
#include "host/tasks.h"
#include "migrate/tasks.h"
#include "mirror/tasks.h"
#include "setup/tasks.h"
#include "status/tasks.h"

const control_task task_table[] = {
        { "status", "", "show the health of the cluster; exits with 1 if there is a problem", .run = control_status,
          .group = "Monitoring" },
        { "nodes", "", "list the members, and whether they are reachable", .run = control_nodes },
        { "queries", "", "list the requests in progress on the node", .run = control_requests },
        { "requests", "", NULL, .run = control_requests }, /* its older name */
        { "cancel", "REQUEST", "cancel a request in progress", .run = control_cancel, .least = 1, .most = 1 },
        { "consistency", "", "compare the databases of all nodes", .run = control_consistency },

        { "demo", "", "run a temporary three-node cluster on this machine, and try a failover", .run = control_demo,
          .no_json = "it is interactive", .group = "Cluster" },
        { "init", "NODE=ADDRESS...", "create the configuration and certificates for a new cluster",
          .run = control_init, .most = -1 },
        { "install", "[NODE...]", "install the nodes of init through ssh, and wait for them; safe to repeat",
          .run = control_install, .most = -1, .no_json = "its only result is the exit status" },
        { "start", "[NODE|proxy...]", "start the nodes of init and its proxy, and wait for them; installs machines",
          .run = control_start, .most = -1, .no_json = "its only result is the exit status" },
        { "stop", "[NODE|proxy...]", "stop the local nodes and the proxy, or the named ones", .run = control_stop,
          .most = -1, .no_json = "its only result is the exit status" },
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
        { "clock confirm", "", "accept the clock's jumps as elapsed time", .run = control_clock_confirm,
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
        { "database transactions", "NAME [MODE]", "show or choose: " TRANSACTION_MODE_CHOICES,
          .run = control_database_transactions, .least = 1, .most = 2 },
        { "database concurrent", "NAME on|off", "switch the transaction mode concurrent on or off",
          .run = control_database_switch, .least = 2, .most = 2 },
        { "database read-only", "NAME on|off", "reject or allow writes to a database", .run = control_database_switch,
          .least = 2, .most = 2 },
        { "database restore", "[NAME]", "return databases to a past state",
          .run = control_database_restore, .most = 1 },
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

        { "access enable", "", "accept the cluster's users and tokens, and enforce grants",
          .run = control_access_enable, .group = "Access control" },
        { "access disable", "", "accept only the users of the -auth files", .run = control_access_disable,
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
        { "revoke", "ROLE PRIVILEGE,...", "remove privileges or permissions from a role", .run = control_revoke,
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
        { "foreign-keys on", "", "enforce foreign keys on all nodes; asks first if rows violate them",
          .run = control_foreign_keys_on, .changes_database = true },
        { "foreign-keys off", "", "stop enforcing foreign keys", .run = control_foreign_keys_off,
          .changes_database = true,
          .question = "Stop enforcing foreign keys? Actions such as ON DELETE CASCADE will no longer run." },
        { "foreign-keys check", "", "list violations; exits with 1 if there are any",
          .run = control_foreign_keys_check },

        { "backups", "", "list the automatic backups, and the times that can be restored", .run = control_backups,
          .group = "Backup and restore" },
        { "backups now", "", "make a full automatic backup now, and wait for it", .run = control_backups_now },
        { "backups verify", "", "restore the newest backups to temporary files, and check them",
          .run = control_backups_verify },
        { "backups restore", "NAME", "restore a database from the automatic backups, to any time",
          .run = control_backups_restore, .least = 1, .most = 1 },
        { "backup", "FILE", "copy one database to a SQLite file (- for stdout)", .shell = command_backup, .least = 1,
          .most = 1, .run_all = control_backup_all },
        { "dump", "FILE [TABLE,...]", "write the database as SQL (- for stdout)", .shell = command_dump, .least = 1,
          .most = 2 },
        { "load", "FILE", "replace the database with a SQLite file, or run a SQL dump atomically",
          .shell = command_restore, .run_all = control_load_all, .least = 1, .most = 1, .changes_database = true,
          .question = "Load %s? If it is a SQLite file, it replaces the whole database." },
        { "restore", "[DATA_DIR]", "restore an automatic backup or a point in time; rqctl help restore has all options",
          .run = control_restore, .run_all = control_restore, .most = -1,
          .no_json = "its only results are files and the exit status" },
        { "snapshot", "", "write a checkpoint", .shell = command_snapshot, .done = "The checkpoint is written." },

        { "history", "[TABLE]", "list the requests of the last hour that changed the most rows",
          .run = control_history, .most = 1, .group = "History and undo" },
        { "undo", "[REQUEST]", "preview a request's undo, and run it after confirmation", .run = control_undo,
          .most = 1, .changes_database = true },
        { "history on", "", "keep history on all nodes, for undo and past states", .run = control_history_on,
          .changes_database = true },
        { "history off", "", "delete the history, and stop keeping it", .run = control_history_off,
          .changes_database = true,
          .question = "Delete all history, and stop keeping it? Mistakes can then no longer be undone." },
        { "history forget", "", "delete the history and the change stream now", .run = control_history_forget,
          .changes_database = true, .question = "Delete its history and change stream? Writes wait for a VACUUM.",
          .question_for_all = "Delete the history and change stream of all databases, all dropped databases, and the "
                              "files in aside/? Writes wait for a VACUUM." },

        { "mirror", "FILE", "keep a local, readable SQLite file in sync with the database", .run = control_mirror,
          .least = 1, .most = 1, .changes_database = true, .group = "Mirrors" },
        { "mirror status", "FILE", "show a mirror's index, and whether it is being updated",
          .run = control_mirror_status, .least = 1, .most = 1 },
        { "mirror wait", "FILE INDEX", "wait until a mirror has the write with this raft_index",
          .run = control_mirror_wait, .least = 2, .most = 2 },
        { "mirrors", "", "list the mirrors that the cluster has served lately, with their lag",
          .run = control_mirrors },

        { "doctor", "[-- OPTION...]", "check this machine and its node", .run = control_doctor, .most = -1,
          .group = "Troubleshooting" },
        { "logs", "[-- OPTION...]", "show the services' logs, with journalctl's options", .run = control_logs,
          .most = -1 },
        { "bench", "[WORKLOAD]", "measure throughput and latency: insert, queue, read or mixed (default: all)",
          .run = control_bench, .most = 1, .changes_database = true },
        { "debug bundle", "FILE", "collect the status of all voters and this machine's journal for a bug report",
          .run = control_bundle, .least = 1, .most = 1 },
        { 0 },
};

static bool is_same(const char *a, const char *b) { return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0; }

bool task_takes_database(const control_task *task) {
        static const char *const names[] = {
                "foreign-keys", "foreign-keys on", "foreign-keys off", "foreign-keys check", "backup", "dump", "load",
                "restore", "history", "undo", "history on", "history off", "history forget", "mirror", "bench",
                "grant", "revoke", "migrate", "database usage", "mirrors",
        };
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                if (is_same(task->name, names[i]))
                        return true;
        return false;
}

/* The second word of a task's name if its first is word; otherwise NULL. */
static const char *subcommand_of(const control_task *c, const char *word) {
        const size_t size = strlen(word);
        return strncmp(c->name, word, size) == 0 && c->name[size] == ' ' ? c->name + size + 1 : NULL;
}

const control_task *task_named(int count, char **words, int *ret_words) {
        for (*ret_words = count < 2 ? count : 2; *ret_words > 0; --*ret_words)
                for (const control_task *c = task_table; c->name != NULL; c++)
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
        for (const control_task *c = task_table; c->name != NULL; c++) {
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
        rq_assert(count > 0);
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        suggestion close = { .typed = count > 1 ? words[1] : "" };
        for (const control_task *c = task_table; c->name != NULL; c++) {
                const char *subcommand = subcommand_of(c, words[0]);
                if (subcommand == NULL)
                        continue;
                (void) rq_buf_printf(&list, "%s%s", list.size > 0 ? ", " : "", subcommand);
                suggestion_offer(&close, subcommand);
        }
        const char *other = closest_command(count, words);
        if (is_same(words[0], "backup-now") || is_same(words[0], "verify-backup"))
                session_usage_error(s, "unknown command %s. Did you mean rqctl backups %s?", words[0],
                                    is_same(words[0], "backup-now") ? "now" : "verify");
        else if (close.best != NULL)
                session_usage_error(s, "unknown command %s %s. Did you mean rqctl %s %s?", words[0], words[1], words[0],
                                    close.best);
        else if (is_same(words[0], "backups"))
                session_usage_error(s, "backups takes no argument, or one of these subcommands: %s",
                                    (const char *) list.data);
        else if (list.size > 0)
                session_usage_error(s, "%s needs one of these subcommands: %s", words[0], (const char *) list.data);
        else if (other != NULL)
                session_usage_error(s, "unknown command %s. Did you mean rqctl %s?", words[0], other);
        else
                session_usage_error(s, "unknown command %s. rqctl --help lists the commands", words[0]);
}

const control_task *task_find(const control *c, int count, char **words, int *ret_words) {
        const control_task *task = task_named(count, words, ret_words);
        const int arguments = task != NULL ? count - *ret_words : 0;
        if (task != NULL && arguments >= task->least && (task->most < 0 || arguments <= task->most))
                return task;
        for (int i = count - 1; i >= 0; i--)
                if (fleet_refuse_expansion(&c->s, &c->fleet, words[i]))
                        return NULL;
        if (task != NULL && task->run != control_backups)
                session_usage_error(&c->s, "too %s arguments. Usage: rqctl %s%s%s",
                                    arguments < task->least ? "few" : "many", task->name,
                                    task->arguments[0] != '\0' ? " " : "", task->arguments);
        else if (count == 0)
                session_usage_error(&c->s, "missing command. rqctl --help lists the commands");
        else
                refuse_command(&c->s, count, words);
        return NULL;
}

#include "validation.h"

#include <unistd.h>

#include "access/tasks.h"
#include "archive/tasks.h"
#include "backups/tasks.h"
#include "databases/tasks.h"
#include "options.h"
#include "task/tasks.h"

/* Returns the message for a required option that is missing, or NULL. */
static const char *missing_option(const control *c, const control_task *task, const char *argument) {
        if (c->access.with_access && !c->all && task->run_all == control_backup_all &&
            c->s.http.database.name[0] == '\0')
                return "backup --with-access needs --database NAME";
        if (task->run == control_init && argument == NULL && (c->backup == NULL || c->secure))
                return "too few arguments. Usage: rqctl init NODE=ADDRESS..., or rqctl init --backup DESTINATION for "
                       "an existing cluster";
        if (task->run == control_stop && c->kill && !c->leader && argument == NULL)
                return "stop --kill needs a node's name, or --leader";
        if (task->run != control_database_restore)
                return NULL;
        if (argument == NULL && c->fleet.patterns == NULL)
                return "too few arguments. Usage: rqctl database restore NAME, or with --databases PATTERN";
        if (argument != NULL && c->fleet.patterns != NULL)
                return "database restore takes either a name or --databases. Quote a pattern, as in 'shop-*'";
        if (c->as_of != NULL && c->databases.before_migration != NULL)
                return "database restore takes either --as-of or --before-migration";
        if (c->as_of == NULL && (c->databases.before_migration ?: "")[0] == '\0')
                return "database restore needs --as-of, such as --as-of -1h, or --before-migration. For a dropped "
                       "one, use database undrop";
        return NULL;
}

/* Returns the message for options that don't fit together, or for a misused access option, or NULL. */
static const char *conflicting_options(const control *c, const control_task *task) {
        if (c->access.load_mode != NULL && !c->all)
                return "--access applies only to load --all";
        if (c->upgrade && c->replace)
                return "pass either --upgrade, which keeps the data, or --replace, which moves it aside";
        if (c->access.with_access && c->all)
                return "pass either --all, for all databases and users, or --with-access, for one database";
        if (c->access.with_access && c->as_of != NULL)
                return "--with-access takes no --as-of: it saves the current state";
        if (c->access.with_access && strcmp(c->s.http.database.name, "default") == 0)
                return "--with-access needs a named database. Fork the default one, and repeat its grants there";
        if (c->all && c->as_of != NULL)
                return "--all takes no --as-of. For a past state of all databases, use rqctl restore --all --to FILE";
        if (c->all && c->s.http.database.name[0] != '\0' && !c->s.database_is_implied)
                return "--all covers every database, so it takes neither --database nor a URL with /databases/NAME. "
                       "For one database with its users, pass --with-access instead";
        if (c->databases.force && task->run == control_migrate && c->migrate.mode != MIGRATE_BASELINE)
                return "migrate takes --force only with --baseline";
        if (c->s.cluster_dir != NULL && c->s.http.local_socket != NULL && access(c->folder, F_OK) < 0 &&
            task->run != control_init && task->run != control_add && task->run != control_install &&
            task->run != control_renew && task->run != control_start && task->run != control_stop)
                return "--dir names a directory that does not exist";
        return selection_conflict(&c->s, c->fleet.patterns) ?: control_misused_access_option(c, task->run);
}

/* Whether the task works without the chosen database, and the choice cannot mislead. An owner knows only its URL. */
static bool ignores_database(const control_task *task, const char *argument, const char *chosen) {
        return task->run == control_whoami || task->run == control_nodes || task->run == control_database_list ||
               (strstr(task->name, "database ") != NULL && argument != NULL && strcmp(argument, chosen) == 0);
}

static bool check_database(const session *s, const control_task *task, const char *argument) {
        const char *chosen = s->http.database.name;
        if (chosen[0] == '\0' || s->database_is_implied || task->takes_database ||
            ignores_database(task, argument, chosen))
                return true;
        session_usage_error(s, "%s takes neither --database nor a URL with /databases/%s. Pass only the address, "
                            "without that path", task->name, chosen);
        return false;
}

bool check_usage(const control *c, const control_task *task, const char *argument) {
        char text[OPTION_TEXT_BYTES];
        if (task->no_json != NULL && c->s.style.form == ROWS_JSON) {
                session_usage_error(&c->s, "%s has no --json: %s", task->name, task->no_json);
                return false;
        }
        const char *problem = missing_option(c, task, argument) ?: control_misused_backups_option(c, task->run)
                                      ?: options_misplaced(c, task, text) ?: conflicting_options(c, task);
        if (problem != NULL) {
                session_usage_error(&c->s, "%s", problem);
                return false;
        }
        return check_database(&c->s, task, argument);
}

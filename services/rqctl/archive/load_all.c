/* rqctl load --all and --with-access: verifies a whole archive, and then loads its databases one after the other, each
 * atomically. */
#include <sys/stat.h>

#include "archive/load_access.h"
#include "archive/loading.h"
#include "archive/tasks.h"
#include "base/cleanup.h"
#include "client/commands/data.h"
#include "client/session/other_databases.h"
#include "task/tasks.h"

static name_list list_untouched(const loading *l) {
        name_list untouched = {0};
        for (const json_value *d = document_first(l->existing.root, "databases"); d != NULL; d = d->next) {
                char name[ARCHIVE_NAME_BYTES];
                (void) snprintf(name, sizeof name, "%.*s", TEXT_OF(document_text(d, "name")));
                if (archive_find(&l->file.scan.content, name) == NULL)
                        name_list_add(&untouched, rq_bytes_text(name));
        }
        return untouched;
}

static bool is_agreed(loading *l, const char *name) {
        RQ_CLEANUP(rq_buf_done) rq_buf question = {0};
        const archive *a = &l->file.scan.content;
        name_list replaced = {0}, created = {0};
        for (const archive_database *d = a->databases; d < a->databases + a->count; d++)
                if (d->error[0] == '\0')
                        name_list_add(loading_find_existing(l, d->name) != NULL ? &replaced : &created,
                                      rq_bytes_text(d->name));
        return rq_buf_printf(&question, "Load %s? It replaces the data and settings of %s%s%s.%s", name,
                             replaced.count > 0 ? replaced.text : "no database",
                             created.count > 0 ? ", and creates " : "", created.text,
                             load_access_question(l->control, a)) >= 0 &&
               control_agreed(l->control, "load", (const char *) question.data);
}

/* A name that exists is far more likely another tenant's than the remains of an interrupted load. */
static bool may_load_single(loading *l) {
        const archive *a = &l->file.scan.content;
        if (!load_access_may_add(l->control, a))
                return false;
        if (loading_find_existing(l, a->databases[0].name) == NULL || l->control->replace)
                return true;
        session_error(&l->control->s, "nothing was loaded: the database \"%s\" already exists. Choose another name "
                      "with --database. To overwrite it, as after an interrupted load, pass --replace",
                      a->databases[0].name);
        return false;
}

/* Everything that can refuse the command before it changes anything. */
static bool prepare(loading *l, const char *name) {
        session *s = &l->control->s;
        archive *a = &l->file.scan.content;
        const database_choice chosen = RQ_TAKE(s->http.database, (database_choice) {0});
        struct stat st;
        if (stat(name, &st) == 0 && S_ISREG(st.st_mode) && !load_file_is_whole(s, name))
                return false;
        if (!archive_file_open(&l->file, name))
                session_error(s, "nothing was loaded from %s: %s", name, l->file.scan.problem);
        else if ((load_access_replaces(l->control) || a->is_single) && a->access.size == 0)
                session_error(s, "nothing was loaded: %s has no users for %s", name,
                              a->is_single ? "--with-access" : "--access replace");
        else if (loading_list_existing(l) && a->count + list_untouched(l).count > ARCHIVE_DATABASES_MAX)
                session_error(s, "nothing was loaded: the cluster would have more than %d named databases. Drop some "
                              "first", ARCHIVE_DATABASES_MAX - 1);
        if (s->failed)
                return false;
        if (a->is_single && chosen.name[0] != '\0' && !s->database_is_implied)
                (void) snprintf(a->databases[0].name, sizeof a->databases[0].name, "%s", chosen.name);
        if (!a->is_single)
                load_access_warn_of_grants(l->control, a);
        return (!a->is_single || may_load_single(l)) && is_agreed(l, name);
}

void control_load(control *c, int count, char **words) {
        (void) count;
        load_file(&c->s, rq_bytes_text(c->databases.force ? "db/load?force" : "db/load"), words[1], 0,
                  "Database restored successfully.");
        if (!c->s.failed && c->s.style.form == ROWS_JSON)
                control_done(c, "%s", "");
}

static void warn(const loading *l) {
        session *s = &l->control->s;
        const archive *a = &l->file.scan.content;
        const name_list untouched = list_untouched(l);
        if (untouched.count > 0)
                session_warning(s, "these databases are not in the archive, and are unchanged: %s", untouched.text);
        if (!settings_have(&a->databases[0].settings, DB_SETTING_FOREIGN_KEYS) && a->databases[0].error[0] == '\0')
                session_warning(s, "the file has no settings for the default database. Check rqctl foreign-keys");
}

static void load_all(loading *l) {
        control *c = l->control;
        const archive *a = &l->file.scan.content;
        name_list failed = {0};
        bool has_databases = true;
        for (const archive_database *d = a->databases; d < a->databases + a->count; d++)
                if (l->gives_up || http_cancelled || !loading_load(l, d)) {
                        name_list_add(&failed, rq_bytes_text(d->name));
                        has_databases &= d->error[0] != '\0'; /* repeating the command would not bring that one */
                }
        warn(l);
        load_access(c, a, has_databases);
        if (failed.count > 0)
                session_error(&c->s, "only %zu of %zu databases were restored, and these were not: %s",
                              a->count - failed.count, a->count, failed.text);
        else if (!c->s.failed)
                control_done(c, "Restored %zu database%s.", a->count, a->count > 1 ? "s" : "");
}

/* The users come last, in one log entry. So the tenant cannot write to a database that a repeated load would replace,
 * and a database that has its grants is complete. */
static void load_single(loading *l) {
        control *c = l->control;
        const archive *a = &l->file.scan.content;
        const archive_database *d = &a->databases[0];
        if (!loading_load(l, d) || !load_access_add(c, a))
                return;
        if (settings_get(&d->settings, DB_SETTING_CHANGES) != 0)
                session_warning(&c->s, "positions in the source cluster's change stream are not valid here. Consumers "
                                       "must reread the tables, and start a new stream");
        if (c->s.failed)
                return;
        if (settings_get(&d->settings, DB_SETTING_READ_ONLY) != 0)
                control_done(c, "Restored the database %s. It is read-only until you run rqctl database read-only %s "
                             "off.", d->name, d->name);
        else
                control_done(c, "Restored the database %s.", d->name);
}

void control_load_all(control *c, int count, char **words) {
        RQ_CLEANUP(loading_done) loading l = { .control = c, .file.progress.is_quiet = c->s.json_errors,
                                               .file.scan.content.is_single = c->access.with_access };
        if (!prepare(&l, words[count - 1]) || !loading_pass_old_positions(&l))
                c->s.failed = true;
        else if (c->access.with_access)
                load_single(&l);
        else
                load_all(&l);
}

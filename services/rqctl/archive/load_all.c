/* rqctl load --all and --with-access: verifies a whole archive, and then loads its databases one after the other, each
 * atomically. */
#include <inttypes.h>
#include <sys/stat.h>

#include "archive/archive_file.h"
#include "archive/load_access.h"
#include "archive/tasks.h"
#include "base/cleanup.h"
#include "client/commands/data.h"
#include "client/session/other_databases.h"
#include "task/reply.h"

enum { PATH_BYTES = 128, BODY_BYTES = 64 };

typedef struct loading {
        control *control;
        archive_file file;
        reply existing;                  /* GET /databases, from before the first load */
        const archive_database *current;
        bool is_uncertain;               /* the request that failed last may have taken effect */
        bool gives_up;                   /* further requests would fail, too */
} loading;

static void loading_done(loading *l) {
        archive_file_done(&l->file);
        reply_done(&l->existing);
}

static const json_value *find_existing(const loading *l, const char *name) {
        const json_value *d = document_first(l->existing.root, "databases");
        while (d != NULL && !document_is(json_member(d, "name"), name))
                d = d->next;
        return d;
}

/* --- requests. Each returns false after a message. -------------------------------------------- */

static bool perform(loading *l, const http_request *request) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        session *s = &l->control->s;
        const json_value *root = NULL;
        http_send(&s->http, request, &answer);
        progress_clear(&l->file.progress);
        l->gives_up |= answer.status == 0 || answer.status == 401 || answer.error == ERROR_NO_LEADER;
        l->is_uncertain = false;
        if (answer.status != 200 && answer.status != 201) {
                l->is_uncertain = answer.error == ERROR_NONE || error_code_effect(answer.error) == EFFECT_UNKNOWN;
                session_refused(s, &answer, true);
                return false;
        }
        for (size_t i = 0; request->upload != NULL && i < answer.warning_count; i++)
                session_warning(s, "database %s: %s", l->current->name, answer.warnings[i]);
        if (answer.body.size > 0 && answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root) < 0) {
                session_error(s, "the server is not an rq node: its response is not the expected JSON");
                return false;
        }
        const json_value *error = json_member(root, "error") ?: json_member(document_first(root, "results"), "error");
        if (error != NULL)
                session_error(s, "%.*s", TEXT_OF(error->text));
        return error == NULL;
}

/* The default database is named, too, so that no proxy or host name can choose another one. */
static rq_bytes path_of(const loading *l, const char *before, const char *after, char path[static PATH_BYTES]) {
        (void) snprintf(path, PATH_BYTES, "%s/%s%s", before, l->current->name, after);
        return rq_bytes_text(path);
}

static bool ask(loading *l, const char *method, const char *before, const char *after, const char *body) {
        char path[PATH_BYTES];
        return perform(l, &(http_request) { .method = method, .path = path_of(l, before, after, path),
                                         .type = "application/json", .body = rq_bytes_text(body), .endless = true });
}

static bool create(loading *l) {
        return l->current->is_namespace ? ask(l, "POST", "v1/namespaces", "/create", "{}")
                                        : ask(l, "PUT", "databases", "", "{}");
}

static bool set(loading *l, setting_id id, uint64_t value) {
        const setting_row *row = &setting_table[id];
        char body[BODY_BYTES];
        if (row->type == SETTING_TYPE_SWITCH)
                return ask(l, value != 0 ? "PUT" : "DELETE", "databases", row->route, "");
        if (row->type == SETTING_TYPE_MODE)
                (void) snprintf(body, sizeof body, "{\"%s\":\"%s\"}", row->name,
                                transaction_mode_names[settings_transaction_mode(&l->current->settings)]);
        else
                (void) snprintf(body, sizeof body, "{\"%s\":%" PRIu64 "}", row->name,
                                value < INT64_MAX ? value : INT64_MAX);
        return ask(l, "PUT", "databases", row->route, body);
}

/* Skips a setting of the catalog that is off and stays off: the database, or an older cluster, may not have it. */
static bool set_all(loading *l, const json_value *existing) {
        const database_settings *s = &l->current->settings;
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++) {
                const bool is_off = setting_table[id].in_catalog && !switch_is_on_in(existing, id);
                if (settings_have(s, id) && (s->values[id] != 0 || !is_off) && !set(l, id, s->values[id]))
                        return false;
        }
        return true;
}

static bool upload(loading *l, const json_value *existing) {
        const char *action = switch_is_on_in(existing, DB_SETTING_READ_ONLY) ? "/db/load?force" : "/db/load";
        char path[PATH_BYTES];
        FILE *member = archive_file_member(&l->file, l->current);
        if (member == NULL) {
                session_error(&l->control->s, "out of memory");
                return false;
        }
        const http_request request = { .method = "POST", .path = path_of(l, "databases", action, path),
                                       .type = "application/octet-stream", .upload = member, .endless = true };
        const bool is_loaded = perform(l, &request);
        (void) fclose(member);
        return is_loaded;
}

/* --- one database ----------------------------------------------------------------------------- */

/* An empty database must not pass for a restored one, but one whose load may still run is not dropped. Returns the
 * state that it is left in. */
static const char *revert(loading *l, bool was_created, uint64_t old_limit) {
        const sig_atomic_t was_cancelled = http_cancelled;
        const char *state = l->is_uncertain ? "has either its old or its new content" : "is unchanged";
        http_cancelled = 0;
        if (was_created)
                state = !l->is_uncertain && ask(l, "DELETE", "databases", "", "") ? "was not restored"
                                                                                  : "was created, but may be empty";
        else if (old_limit != 0 && !set(l, DB_SETTING_SIZE_LIMIT, old_limit))
                state = "may not be loaded, and may have lost its size limit";
        http_cancelled |= was_cancelled;
        return state;
}

/* The limit is off during the load, because a database may have outgrown it. Returns NULL, or the database's state. */
static const char *load_current(loading *l) {
        const json_value *existing = find_existing(l, l->current->name);
        const uint64_t old_limit = document_number(json_member(existing, "size_limit"));
        if (existing == NULL && !create(l))
                return l->is_uncertain ? "may have been created empty" : "was not restored";
        if ((old_limit != 0 && !set(l, DB_SETTING_SIZE_LIMIT, 0)) || !upload(l, existing))
                return revert(l, existing == NULL, old_limit);
        return set_all(l, existing) ? NULL : "is loaded, but lacks some of its settings";
}

static bool load_one(loading *l, const archive_database *d) {
        session *s = &l->control->s;
        l->current = d;
        if (d->error[0] != '\0') {
                session_error(s, "the database \"%s\" was not backed up, so load it from another backup: %s", d->name,
                              d->error);
                return false;
        }
        const char *state = load_current(l);
        if (state != NULL)
                session_error(s, "the database \"%s\" %s. Remove the cause, and repeat the command%s", d->name, state,
                              l->file.scan.content.is_single ? " with --replace" : "");
        else
                progress_done(&l->file.progress, "Loaded", d->name, d->bytes);
        return state == NULL;
}

/* --- all of them ------------------------------------------------------------------------------ */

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
                        name_list_add(find_existing(l, d->name) != NULL ? &replaced : &created, rq_bytes_text(d->name));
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
        if (find_existing(l, a->databases[0].name) == NULL || l->control->replace)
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
        else if (user_lacks_permission(s, "all", false))
                session_error(s, "nothing was loaded: creating databases and changing their settings needs the "
                                 "permission all. Pass such a user with --user");
        else if (reply_fetch(l->control, "GET", "databases", "", &l->existing) &&
                 a->count + list_untouched(l).count > ARCHIVE_DATABASES_MAX)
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

static void warn(const loading *l) {
        session *s = &l->control->s;
        const archive *a = &l->file.scan.content;
        const name_list untouched = list_untouched(l);
        if (untouched.count > 0)
                session_warning(s, "these databases are not in the archive, and are unchanged: %s", untouched.text);
        if (!settings_have(&a->databases[0].settings, DB_SETTING_FOREIGN_KEYS) && a->databases[0].error[0] == '\0')
                session_warning(s, "the file has no settings for the default database. Check rqctl foreign-keys");
}

/* Consumers may hold positions from the archive's cluster, which this log must never reach. */
static bool pass_old_positions(loading *l) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        session *s = &l->control->s;
        http_send(&s->http, &(http_request) { .method = "POST", .path = rq_bytes_text("log/jump") }, &answer);
        if (answer.status == 404 || answer.error == ERROR_UPGRADE_PENDING)
                session_warning(s, "a member runs a version before 0.7, so the cluster may reuse the log indexes of "
                                   "the archive's cluster. Make all consumers of change streams reread their tables");
        else if (answer.status != 200)
                session_refused(s, &answer, false);
        return !s->failed;
}

static void load_all(loading *l) {
        control *c = l->control;
        const archive *a = &l->file.scan.content;
        name_list failed = {0};
        bool has_databases = true;
        for (const archive_database *d = a->databases; d < a->databases + a->count; d++)
                if (l->gives_up || http_cancelled || !load_one(l, d)) {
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
        if (!load_one(l, d) || !load_access_add(c, a))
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
        if (!prepare(&l, words[count - 1]) || !pass_old_positions(&l))
                c->s.failed = true;
        else if (c->access.with_access)
                load_single(&l);
        else
                load_all(&l);
}

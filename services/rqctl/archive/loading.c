#include "archive/loading.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "client/session/other_databases.h"

enum { PATH_BYTES = 128, BODY_BYTES = 64 };

void loading_done(loading *l) {
        archive_file_done(&l->file);
        reply_done(&l->existing);
}

const json_value *loading_find_existing(const loading *l, const char *name) {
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
        l->index = request->upload != NULL ? answer.index : l->index;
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

/* A restore must accept what was backed up, also into a read-only database. */
static bool upload(loading *l) {
        const char *action = "/db/load?force";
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
        const json_value *existing = loading_find_existing(l, l->current->name);
        const uint64_t old_limit = document_number(json_member(existing, "size_limit"));
        if (existing == NULL && !create(l))
                return l->is_uncertain ? "may have been created empty" : "was not restored";
        if ((old_limit != 0 && !set(l, DB_SETTING_SIZE_LIMIT, 0)) || !upload(l))
                return revert(l, existing == NULL, old_limit);
        return set_all(l, existing) ? NULL : "is loaded, but lacks some of its settings";
}

bool loading_load(loading *l, const archive_database *d) {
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

/* --- before the first load -------------------------------------------------------------------- */

bool loading_list_existing(loading *l) {
        reply_done(&l->existing);
        l->existing = (reply) {0};
        if (!user_lacks_permission(&l->control->s, "all", false))
                return reply_fetch(l->control, "GET", "databases", "", &l->existing);
        session_error(&l->control->s, "nothing was loaded: creating databases and changing their settings needs the "
                                      "permission all. Pass such a user with --user");
        return false;
}

bool loading_pass_old_positions(loading *l) {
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

#include "session/other_databases.h"

#include "base/cleanup.h"
#include "base/database_settings.h"
#include "io/document.h"

enum { LISTED_MAX = 10, NAME_BYTES_MAX = 64 };

#define REMEDY "To save all databases, run rqctl backup --all FILE"

void name_list_add(name_list *list, rq_bytes name) {
        char *end = list->text + list->listed_bytes;
        const size_t space = sizeof list->text - list->listed_bytes;
        if (++list->count > LISTED_MAX)
                (void) snprintf(end, space, " and %zu more", list->count - LISTED_MAX);
        else
                list->listed_bytes += (size_t) snprintf(end, space, "%s%.*s", list->count > 1 ? ", " : "",
                                                        name.size < NAME_BYTES_MAX ? (int) name.size : NAME_BYTES_MAX,
                                                        (const char *) name.data);
}

static rq_bytes switch_name(setting_id id) {
        return rq_bytes_text(setting_table[id].type == SETTING_TYPE_MODE
                                     ? transaction_mode_names[TRANSACTIONS_IMMEDIATE] : setting_table[id].name);
}

bool switch_is_on_in(const json_value *object, setting_id id) {
        const json_value *value = json_member(object, setting_table[id].name);
        return setting_table[id].in_catalog && value != NULL &&
               (value->kind == JSON_TRUE ||
                (value->kind == JSON_STRING && rq_bytes_equal(value->text, switch_name(id))));
}

name_list switches_in(const json_value *object) {
        name_list names = {0};
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++)
                if (switch_is_on_in(object, id))
                        name_list_add(&names, switch_name(id));
        return names;
}

/* NULL: the node has no such document. */
static const json_value *get(session *s, const char *path, http_answer *answer, answer_tree *tree) {
        const json_value *root = NULL;
        return document_ask(&s->http, "GET", path, answer, tree, &root) ? root : NULL;
}

static bool is(const json_value *value, const char *text) {
        return value != NULL && rq_bytes_equal(value->text, rq_bytes_text(text));
}

bool user_lacks_permission(session *s, const char *permission, bool of_file) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *me = get(s, "access/me", &answer, &tree);
        const json_value *permissions = json_member(me, "permissions"), *source = json_member(me, "source");
        if (permissions == NULL || (of_file && !is(source, "file") && !is(source, "anonymous")))
                return false;
        for (const json_value *p = permissions->first; p != NULL; p = p->next)
                if (is(p, permission) || is(p, "all"))
                        return false;
        return true;
}

/* A node refuses a path that names another database than the host name does. */
address_selects ask_what_address_selects(session *s) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        (void) get(s, "databases/default/v2", &answer, &tree);
        return answer.status == 400 ? SELECTS_NAMED : answer.status == 0 ? SELECTS_UNKNOWN : SELECTS_NOTHING;
}

bool is_database_selected(session *s) {
        return s->http.database.name[0] != '\0' || ask_what_address_selects(s) == SELECTS_NAMED;
}

/* rqlite, rq 0.3 and a proxy for one database have no list. */
const json_value *list_databases(session *s, http_answer *answer, answer_tree *tree) {
        return user_lacks_permission(s, "query", true) ? NULL : get(s, "databases?level=none", answer, tree);
}

bool list_named_databases(session *s, name_list *named) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *live = json_member(list_databases(s, &answer, &tree), "databases");
        for (const json_value *d = live != NULL ? live->first : NULL; d != NULL; d = d->next) {
                const json_value *name = json_member(d, "name");
                if (name != NULL && !is(name, "default"))
                        name_list_add(named, name->text);
        }
        return answer.status != 0 && answer.status != 401 && answer.status < 500;
}

bool list_other_databases(session *s, name_list *others) {
        return is_database_selected(s) || list_named_databases(s, others);
}

void warn_of_other_databases(session *s) {
        name_list others = {0};
        const bool is_listed = list_other_databases(s, &others);
        if (others.count > 0)
                session_warning(s, "this copy has only the default database. It leaves out %zu named database%s: %s. "
                                REMEDY, others.count, others.count > 1 ? "s" : "", others.text);
        else if (!is_listed)
                session_warning(s, "this copy has only one database, and any others could not be listed. " REMEDY);
}

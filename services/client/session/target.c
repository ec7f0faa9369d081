#include "session/target.h"

#include "base/cleanup.h"
#include "io/document.h"
#include "session/other_databases.h"

enum { PROBE_MS = 10 * 1000 };

/* The name that a host name or rq-proxy -database selects. An owner's reduced status has it too. */
static void ask_name(session *s, database_choice *ret_database) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *name = NULL;
        if (document_ask(&s->http, "GET", "status?key=store.database_name", &answer, &tree, &name))
                (void) database_choice_read(name->text, ret_database);
}

static bool may_have_named_databases(session *s) {
        name_list named = {0};
        return !list_named_databases(s, &named) || named.count > 0;
}

static target_database find(session *s) {
        target_database t = { .database = s->http.database };
        if (t.database.name[0] == '\0') {
                const address_selects selects = ask_what_address_selects(s);
                if (selects == SELECTS_UNKNOWN)
                        return t;
                t.is_fallback = selects == SELECTS_NOTHING;
                if (t.is_fallback)
                        (void) strcpy(t.database.name, "default");
                else
                        ask_name(s, &t.database);
        }
        if (strcmp(t.database.name, "default") == 0 && !may_have_named_databases(s))
                return (target_database) {0};
        (void) snprintf(t.note, sizeof t.note, " (database: %s%s)",
                        t.database.name[0] != '\0' ? t.database.name : "the one that the address selects",
                        t.is_fallback ? "; for another one, pass --database NAME" : "");
        return t;
}

/* A node that hangs must not stop a command, such as mirror, that would continue with another one. */
target_database target_database_find(session *s) {
        const long timeout_ms = s->http.timeout_ms;
        s->http.timeout_ms = timeout_ms > 0 && timeout_ms < PROBE_MS ? timeout_ms : PROBE_MS;
        const target_database t = s->as_rqlite ? (target_database) {0} : find(s);
        s->http.timeout_ms = timeout_ms;
        return t;
}

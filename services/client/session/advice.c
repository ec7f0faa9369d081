#include "session/advice.h"

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/json_text.h"
#include "hints.h"
#include "session/other_databases.h"
#include "show/text.h"

enum {
        SEARCHED_MAX = 16, /* databases, for one table */
        SEARCHES_MAX = 3,  /* in a script */
        PROBE_MS = 2000,
};

static bool takes_advice(const session *s) { return !s->as_rqlite && !s->json_errors; }

static void say(session *s, const char *text) {
        if (text == NULL || !takes_advice(s))
                return;
        const uint32_t sum = rq_crc32c(0, text, strlen(text));
        if (RQ_TAKE(s->last_hint, sum) == sum && !s->interactive)
                return;
        (void) fputs("Hint: ", stderr);
        text_put_shown(stderr, rq_bytes_text(text), false);
        (void) fputc('\n', stderr);
}

static bool contains(rq_bytes text, const char *part) {
        return text.size > 0 && memmem(text.data, text.size, part, strlen(part)) != NULL;
}

static const char *database_of(const session *s) {
        return s->http.database.name[0] != '\0' ? s->http.database.name : "default";
}

static bool has_table(const session *s, const database_choice *database, const char *table) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        http_client there = s->http;
        there.database = *database;
        there.view[0] = '\0';
        there.timeout_ms = PROBE_MS;
        if (rq_buf_append_text(&body, "[[\"SELECT 'yes' || '!' AS a FROM sqlite_schema WHERE name = ? COLLATE NOCASE "
                                      "AND type IN ('table', 'view')\",") < 0 ||
            json_text_append(&body, rq_bytes_text(table)) < 0 || rq_buf_append_text(&body, "]]") < 0)
                return false;
        http_send(&there, &(http_request) { .method = "POST", .path = rq_bytes_text("db/query?level=none"),
                                            .type = "application/json", .body = rq_buf_bytes(&body),
                                            .one_host = true }, &answer);
        return answer.status == 200 && contains(rq_buf_bytes(&answer.body), "yes!");
}

/* Lists the user's other databases, or those of them that have the table. Returns how many others there are. */
static size_t find_databases(session *s, const char *table, name_list *found) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *all = json_member(list_databases(s, &answer, &tree), "databases");
        size_t count = 0;
        for (const json_value *d = all != NULL ? all->first : NULL; d != NULL && !http_cancelled; d = d->next) {
                const json_value *name = json_member(d, "name");
                database_choice other;
                if (name == NULL || !database_choice_read(name->text, &other) ||
                    strcmp(other.name, database_of(s)) == 0)
                        continue;
                count++;
                if (table == NULL || (count <= SEARCHED_MAX && has_table(s, &other, table)))
                        name_list_add(found, name->text);
        }
        return count;
}

void advice_on_table(session *s, const char *table) {
        name_list found = {0};
        char text[2 * sizeof found.text + 256];
        if (table[0] == '\0' || !takes_advice(s) || (!s->interactive && s->table_searches++ >= SEARCHES_MAX))
                return;
        const size_t others = find_databases(s, table, &found);
        if (found.count > 0)
                (void) snprintf(text, sizeof text, "you are in the database %s, but this table is in %s. Pass "
                                "--database %s", database_of(s), found.text, found.count == 1 ? found.text : "NAME");
        else
                (void) snprintf(text, sizeof text, "you are in the database %s. .tables lists its tables, and "
                                "--database NAME selects another database", database_of(s));
        if (found.count > 0 || (others > 0 && !is_database_selected(s)))
                say(s, text);
}

void advice_on_statement(session *s, rq_bytes error, rq_bytes sql, char ret_table[static ADVICE_TABLE_BYTES]) {
        static const char missing[] = "no such table: ";
        const char *hint = hint_for_statement(sql, HINT_FOR_TOOLS)
                                   ?: hint_for_error(ERROR_NONE, error, HINT_FOR_TOOLS);
        const size_t size = strlen(missing);
        if (hint == NULL && error.size > size && error.size - size < ADVICE_TABLE_BYTES &&
            memcmp(error.data, missing, size) == 0)
                (void) snprintf(ret_table, ADVICE_TABLE_BYTES, "%.*s", (int) (error.size - size),
                                (const char *) error.data + size);
        say(s, hint);
}

/* After "there is no role "NAME"". False: no user has that name. */
static bool advise_on_user(session *s, rq_bytes message) {
        static const char start[] = "there is no role \"";
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        char name[80] = "", path[128], text[256];
        const size_t size = strlen(start);
        if (message.size <= size || memcmp(message.data, start, size) != 0)
                return false;
        (void) snprintf(name, sizeof name, "%.*s", (int) (message.size - size), (const char *) message.data + size);
        name[strcspn(name, "\"")] = '\0';
        (void) snprintf(path, sizeof path, "access/users/%s", name);
        http_send(&s->http, &(http_request) { .method = "GET", .path = rq_bytes_text(path) }, &answer);
        if (answer.status != 200)
                return false;
        (void) snprintf(text, sizeof text, "%s is a user, and privileges belong to roles. Pass one of its roles: rqctl "
                        "user list shows them, and rqctl user roles changes them", name);
        say(s, text);
        return true;
}

void advice_on_refusal(session *s, const http_answer *answer) {
        const rq_bytes message = answer->status == 0 ? rq_bytes_text(answer->problem) : rq_buf_bytes(&answer->body);
        name_list own = {0};
        char text[2 * sizeof own.text + 128];
        if (takes_advice(s) && answer->status == 403 && contains(message, " lacks any privilege in the database ") &&
            find_databases(s, NULL, &own) > 0) {
                (void) snprintf(text, sizeof text, "you have privileges in %s. Pass --database %s", own.text,
                                own.count == 1 ? own.text : "NAME");
                say(s, text);
        } else if (answer->status == 404 && answer->error == ERROR_NOT_FOUND && message.size == 0 &&
                   s->http.prefix[0] != '\0') {
                say(s, "a database's URL ends in /databases/NAME/. Any other path is taken as a proxy's prefix");
        } else if (s->scheme_is_guessed && contains(message, "HTTP request to an HTTPS server")) {
                say(s, "this directory has no profile. Run the command in the directory that contains "
                       PROFILE_DEFAULT_DIR "/, or set RQSQL_PROFILE. Without a profile, use a URL with https://");
        } else if (!takes_advice(s) || !advise_on_user(s, message)) {
                say(s, hint_for_error(answer->error, message, HINT_FOR_TOOLS));
        }
}

bool advice_is_raft_port(const session *s, const http_answer *answer) {
        RQ_CLEANUP(http_answer_done) http_answer probe = {0};
        if (!answer->failed_in_tls || s->http.socket != NULL)
                return false;
        http_client plain = { .connections = s->http.connections, .hosts = { s->http.hosts[s->http.host] },
                              .host_count = 1, .scheme = "http", .prefix = "", .timeout_ms = PROBE_MS };
        http_send(&plain, &(http_request) { .method = "GET", .path = rq_bytes_text("health"), .one_host = true },
                  &probe);
        return probe.status == 400 && contains(rq_buf_bytes(&probe.body), HINT_RAFT_PORT);
}

/* rqctl database create|list|fork|limit|transactions|concurrent|read-only|undrop */
#include "databases/databases.h"

#include <inttypes.h>
#include <stdlib.h>

#include "access/token_file.h"
#include "base/cleanup.h"
#include "client/session/other_databases.h"
#include "client/sql/moments.h"
#include "databases/tasks.h"
#include "status/disk_use.h"
#include "task/documents.h"

enum { PATH_BYTES = 320, BODY_BYTES = 128, BARE_LIMIT_MIN = 100 * 1000 };

#define COLUMNS "\"name\",\"id\",\"state\",\"size\",\"limit\",\"expires\""

static bool read_name(control *c, const char *text, database_choice *ret_name) {
        if (database_choice_read(rq_bytes_text(text), ret_name))
                return true;
        session_error(&c->s, "%s: " DATABASE_CHOICE_RULE, text);
        return false;
}

bool database_fetch(control *c, const char *method, const char *name, const char *action, const char *body, reply *r) {
        database_choice checked;
        char path[PATH_BYTES], by_id[BODY_BYTES] = "";
        if (!read_name(c, name, &checked))
                return false;
        if (c->databases.id != 0)
                (void) snprintf(by_id, sizeof by_id, "{\"id\":%" PRIu64 "}", c->databases.id);
        (void) snprintf(path, sizeof path, "databases/%s%s", checked.name, action);
        return reply_fetch(c, method, path, body != NULL ? body : by_id, r);
}

/* Returns what reply_ask() does. */
static bool change(control *c, const char *method, const char *name, const char *action, const char *body, reply *r) {
        return database_fetch(c, method, name, action, body, r) && reply_needs_words(c, r);
}

/* Scripts pass bytes, but a limit this small was probably meant in a larger unit. */
static void warn_of_missing_unit(const session *s, const char *text, uint64_t bytes) {
        if (bytes > 0 && bytes < BARE_LIMIT_MIN && text[strspn(text, "0123456789")] == '\0')
                session_warning(s, "the limit %s has no unit, so it means %s bytes, and the database can hardly grow. "
                                "For megabytes, write %sMB", text, text, text);
}

bool control_read_size(const session *s, const char *text, uint64_t *ret_bytes) {
        static const struct { const char *suffix; uint64_t bytes; } units[] = {
                { "", 1 },
                { "kB", 1000 },     { "MB", 1000000 },  { "GB", 1000000000 },
                { "KiB", 1 << 10 }, { "MiB", 1 << 20 }, { "GiB", 1 << 30 },
        };
        const size_t digits = strspn(text, "0123456789");
        uint64_t bytes = 0;
        for (size_t i = 0; i < sizeof units / sizeof units[0] && digits > 0; i++) {
                if (strcmp(text + digits, units[i].suffix) != 0 ||
                    __builtin_mul_overflow(strtoull(text, NULL, 10), units[i].bytes, &bytes) || bytes > INT64_MAX)
                        continue;
                warn_of_missing_unit(s, text, bytes);
                *ret_bytes = bytes;
                return true;
        }
        return false;
}

static void put_size(rq_buf *row, uint64_t bytes, bool is_shown) {
        char text[SIZE_TEXT_BYTES];
        cell_put_text(row, is_shown ? size_text(bytes, text) : "");
}

/* The catalog doesn't have it. Like the other sizes, it excludes free pages. 0: unknown. */
static uint64_t size_of_default(control *c) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *pages = NULL;
        if (user_lacks_permission(&c->s, "status", false) ||
            !document_ask(&c->s.http, "GET", "databases/default/status?key=store.sqlite3.mem_stats", &answer, &tree,
                          &pages))
                return 0;
        const uint64_t all = document_number(json_member(pages, "page_count")),
                       unused = document_number(json_member(pages, "freelist_count"));
        return all > unused ? (all - unused) * document_number(json_member(pages, "page_size")) : 0;
}

static bool has_switches(const json_value *list) {
        const json_value *entry = list != NULL ? list->first : NULL;
        while (entry != NULL && switches_in(entry).count == 0)
                entry = entry->next;
        return entry != NULL;
}

static void put_rows(control *c, rq_buf *rows, const json_value *list, bool with_switches) {
        for (const json_value *entry = list != NULL ? list->first : NULL; entry != NULL; entry = entry->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
                const json_value *size = json_member(entry, "bytes");
                const bool is_default = document_is(json_member(entry, "name"), "default");
                const uint64_t bytes = is_default ? size_of_default(c) : document_number(size),
                               limit = document_number(json_member(entry, "size_limit"));
                (void) rq_buf_append_text(&row, "[");
                cell_put(&row, json_member(entry, "name"));
                cell_put(&row, json_member(entry, "id"));
                cell_put(&row, json_member(entry, "state"));
                put_size(&row, bytes, size != NULL || bytes > 0);
                put_size(&row, limit, limit > 0);
                cell_put(&row, json_member(entry, "expires"));
                if (with_switches)
                        cell_put_text(&row, switches_in(entry).text);
                (void) rq_buf_printf(rows, "%s%.*s]", rows->size > 0 ? "," : "", (int) row.size,
                                     (const char *) row.data);
        }
}

void control_database_list(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        (void) count, (void) words;
        if (!reply_ask(c, "GET", "databases", "", &r))
                return;
        const json_value *live = json_member(r.root, "databases"), *dropped = json_member(r.root, "dropped");
        const bool with_switches = has_switches(live) || has_switches(dropped);
        put_rows(c, &rows, live, with_switches);
        put_rows(c, &rows, dropped, with_switches);
        table_show(c, with_switches ? "[" COLUMNS ",\"settings\"]" : "[" COLUMNS "]", rq_buf_bytes(&rows));
}

static void report_url(control *c, const char *verb, const char *name, const reply *r) {
        char place[HTTP_PLACE_BYTES];
        http_client created = c->s.http;
        (void) database_choice_read(rq_bytes_text(name), &created.database);
        if (created.socket != NULL)
                control_done(c, "%s the database %s.", verb, name);
        else
                control_done(c, "%s the database %s: %s/", verb, name, http_place(&created, place, sizeof place));
        reply_show_warnings(c, r);
}

static void report_owner(control *c, const char *name, const reply *r, token_file *file) {
        const json_value *token = json_member(r->root, "owner");
        const rq_bytes id = document_text(token, "id"), secret = document_text(token, "token"),
                       expires = document_text(token, "expires");
        report_url(c, "Created", name, r);
        control_done(c, "Created the user and role %s, with all privileges in this database only.", c->access.owner);
        control_done(c, "Token %.*s (expires: %.*s).%s", TEXT_OF(id),
                     TEXT_OF(expires.size > 0 ? expires : rq_bytes_text("never")),
                     file->path == NULL ? " It is shown only once:" : "");
        token_file_deliver(c, file, secret);
}

/* Begins an object with the settings that options have chosen, unless there are none. */
static rq_err put_settings(rq_buf *body, const database_settings *settings) {
        rq_err r = RQ_OK;
        for (setting_id id = 0; id < DB_SETTING_COUNT && r >= 0; id++)
                if (settings_have(settings, id))
                        r = settings_put_json(settings, id, body);
        return r;
}

void control_database_create(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        RQ_CLEANUP(token_file_done) token_file file = {0};
        const char *owner = c->access.owner;
        database_choice name;
        (void) count;
        const char *text = body_end(c, &body, put_settings(&body, &c->databases.settings)
                                                      ?: body_put_text(&body, "owner", owner)
                                                      ?: body_put_text(&body, "expires", c->access.expires));
        if (text == NULL || !read_name(c, words[1], &name) || !token_file_create(c, &file))
                return;
        if (owner == NULL && change(c, "PUT", words[1], "", text, &r))
                report_url(c, "Created", words[1], &r);
        if (owner != NULL && database_create_owned(c, &name, text, &r) && reply_needs_words(c, &r))
                report_owner(c, words[1], &r, &file);
        if (owner != NULL && reply_may_have_lost_token(c, &r))
                session_error(&c->s, "the database, its user and a token are created together or not at all. If rqctl "
                              "database list shows %s, get a new token with rqctl token create %s --expires never, and "
                              "revoke the lost one", words[1], owner);
}

void control_database_fork(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        database_choice fork;
        char action[PATH_BYTES - sizeof "databases/" - sizeof fork.name];
        (void) count;
        if (!read_name(c, words[1], &c->s.http.database) || !read_name(c, words[2], &fork) ||
            (c->as_of != NULL && (!moment_enter(&c->s, c->as_of) || !moment_settle_if_complete(&c->s))))
                return;
        const char *text = body_end(c, &body, put_settings(&body, &c->databases.settings));
        /* A past state is loaded through the log, which can take longer than the node's default timeout. */
        (void) snprintf(action, sizeof action, "/fork/%s?timeout=%.32s%s%s", fork.name,
                        c->s.timeout != NULL ? c->s.timeout : "24h", c->as_of != NULL ? "&" : "", c->s.http.view);
        if (text != NULL && change(c, "POST", words[1], action, text, &r))
                report_url(c, "Created", fork.name, &r);
}

void control_database_limit(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        char body[BODY_BYTES], text[SIZE_TEXT_BYTES];
        uint64_t bytes = 0;
        (void) count;
        if (!control_read_size(&c->s, words[2], &bytes)) {
                session_error(&c->s, "the limit must be " CONTROL_SIZE_FORM ", not %s", words[2]);
                return;
        }
        (void) snprintf(body, sizeof body, "{\"size_limit\":%" PRIu64 "}", bytes);
        if (!change(c, "PUT", words[1], "/size-limit", body, &r))
                return;
        if (bytes == 0)
                control_done(c, "The database %s has no size limit.", words[1]);
        else
                control_done(c, "The database %s is limited to %s.", words[1], size_text(bytes, text));
}

static void show_transactions(control *c, const char *name) {
        RQ_CLEANUP(reply_done) reply r = {0};
        if (!change(c, "GET", name, "", "", &r))
                return;
        const transaction_mode mode = switch_is_on_in(r.root, DB_SETTING_CONCURRENT)  ? TRANSACTIONS_CONCURRENT
                                      : switch_is_on_in(r.root, DB_SETTING_IMMEDIATE) ? TRANSACTIONS_IMMEDIATE
                                                                                      : TRANSACTIONS_DEFERRED;
        control_done(c, "Transactions in the database %s are %s.", name, transaction_mode_names[mode]);
}

void control_database_transactions(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        const setting_row *row = &setting_table[DB_SETTING_IMMEDIATE];
        char body[BODY_BYTES];
        if (count < 3) {
                show_transactions(c, words[1]);
                return;
        }
        (void) snprintf(body, sizeof body, "{\"%s\":\"%s\"}", row->name, words[2]);
        c->is_misused = !settings_set_transaction_mode(&(database_settings) {0}, words[2]);
        if (c->is_misused)
                session_usage_error(&c->s, "database transactions takes " TRANSACTION_MODE_CHOICES ", not %s",
                                    words[2]);
        else if (change(c, "PUT", words[1], row->route, body, &r))
                control_done(c, "Transactions in the database %s are %s.", words[1], words[2]);
}

/* words[0] ends the route of the setting. */
void control_database_switch(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        char route[BODY_BYTES];
        const bool on = strcmp(words[2], "on") == 0;
        (void) count;
        (void) snprintf(route, sizeof route, "/db/%s", words[0]);
        c->is_misused = !on && strcmp(words[2], "off") != 0;
        if (c->is_misused)
                session_usage_error(&c->s, "database %s takes on or off, not %s", words[0], words[2]);
        else if (change(c, on ? "PUT" : "DELETE", words[1], route, "", &r))
                control_done(c, "The setting %s of the database %s is %s.", words[0], words[1], words[2]);
}

void control_database_undrop(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count;
        if (change(c, "POST", words[1], "/undrop", NULL, &r))
                report_url(c, "Restored", words[1], &r);
}

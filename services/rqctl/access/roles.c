/* rqctl role list|create|drop, grant and revoke */
#include "access/tasks.h"
#include "base/cleanup.h"
#include "task/reply.h"

static void put_scope(rq_buf *row, const json_value *role, const char *database, const json_value *table) {
        if (role != NULL)
                cell_put(row, role);
        cell_put_text(row, database);
        cell_put(row, table);
}

/* The cluster's row is left out if it is empty, unless it is the only one. */
static void put_rights(rq_buf *rows, const json_value *holder, const json_value *role) {
        RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
        const json_value *grant = document_first(holder, "grants");
        json_value audit = { .kind = JSON_STRING, .text = rq_bytes_text("audit"),
                             .next = (json_value *) document_first(holder, "permissions") };
        const json_value list = { .first = document_is_true(json_member(holder, "audit")) ? &audit : audit.next };
        row_end(rows, &row);
        if (list.first != NULL || grant == NULL) {
                put_scope(&row, role, list.first != NULL ? "(cluster)" : "", NULL);
                cell_put_list(&row, &list);
                row_end(rows, &row);
        }
        for (; grant != NULL; grant = grant->next) {
                char database[96];
                (void) snprintf(database, sizeof database, "%.*s%s", TEXT_OF(document_text(grant, "database")),
                                json_member(grant, "dropped") != NULL ? " (dropped)" : "");
                put_scope(&row, role, database, json_member(grant, "table"));
                cell_put_list(&row, json_member(grant, "privileges"));
                row_end(rows, &row);
        }
}

void control_show_rights(control *c, const json_value *first, bool are_roles) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        for (const json_value *holder = first; holder != NULL; holder = holder->next)
                put_rights(&rows, holder, are_roles ? json_member(holder, "name") : NULL);
        table_show(c, are_roles ? "[\"role\",\"database\",\"table\",\"privileges\"]"
                                : "[\"database\",\"table\",\"privileges\"]", rq_buf_bytes(&rows));
}

void control_role_list(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        if (count > 1 && reply_ask_named(c, "GET", "roles", words[1], "", "", &r))
                control_show_rights(c, r.root, true);
        else if (count == 1 && reply_ask(c, "GET", "access/roles", "", &r))
                control_show_rights(c, document_first(r.root, "roles"), true);
}

void control_role_create(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count;
        (void) reply_ask_named(c, "PUT", "roles", words[1], "", "", &r);
        reply_report(c, &r, "Created the role %s.", words[1]);
}

void control_role_drop(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count;
        (void) reply_ask_named(c, "DELETE", "roles", words[1], "", "", &r);
        reply_report(c, &r, "Dropped the role %s.", words[1]);
}

/* --- grants ---------------------------------------------------------------------------- */

static bool is_data_privilege(const char *name) {
        static const char *const names[] = { "select", "insert", "update", "delete", "schema", "past", "branch",
                                             "backup", "load" };
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                if (strcmp(name, names[i]) == 0)
                        return true;
        return false;
}

/* Errors: RQ_EINVAL (the list has a privilege on data), RQ_ENOMEM. */
static rq_err put_permissions(rq_buf *body, const char *list) {
        RQ_CLEANUP(rq_buf_done) rq_buf copy = {0}, others = {0};
        rq_err r = rq_buf_printf(&copy, "%s", list);
        bool has_audit = false;
        for (char *rest = (char *) copy.data, *name; r >= 0 && (name = strsep(&rest, ",")) != NULL;) {
                if (is_data_privilege(name))
                        r = RQ_EINVAL;
                else if (strcmp(name, "audit") == 0)
                        has_audit = true;
                else
                        r = rq_buf_printf(&others, "%s%s", others.size > 0 ? "," : "", name);
        }
        if (r >= 0)
                r = body_put_list(body, "permissions", others.size > 0 ? (const char *) others.data : "");
        return r >= 0 && has_audit ? rq_buf_append_text(body, ",\"audit\":true") : r;
}

static rq_err put_grant(rq_buf *body, const char *database, const char *table, const char *privileges) {
        rq_err r = rq_buf_append_text(body, body->data[body->size - 1] == '[' ? "{" : ",{");
        if (r >= 0)
                r = body_put_text(body, "database", database);
        if (r >= 0)
                r = body_put_text(body, "table", table);
        if (r >= 0)
                r = body_put_list(body, "privileges", privileges);
        return r < 0 ? r : rq_buf_append_text(body, "}");
}

/* An empty table name is sent as it is, for the node to refuse: it must not mean the whole database. */
static rq_err put_grants(rq_buf *body, const char *database, const char *tables, const char *privileges) {
        RQ_CLEANUP(rq_buf_done) rq_buf copy = {0};
        rq_err r = tables != NULL ? rq_buf_printf(&copy, "%s", tables) : RQ_OK;
        if (r >= 0)
                r = rq_buf_append_text(body, "{\"grants\":[");
        if (r >= 0 && tables == NULL)
                r = put_grant(body, database, NULL, privileges);
        for (char *rest = (char *) copy.data, *table; r >= 0 && (table = strsep(&rest, ",")) != NULL;)
                r = put_grant(body, database, table, privileges);
        return r < 0 ? r : rq_buf_append_text(body, "]");
}

/* Only the command line chooses the database: the environment must not decide what is granted. */
static void change_role(control *c, char **words, bool grants) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const database_choice database = c->s.database_is_implied ? (database_choice) {0} : c->s.http.database;
        const bool is_on_data = database.name[0] != '\0';
        c->s.http.database = (database_choice) {0};
        const rq_err built = is_on_data          ? put_grants(&body, database.name, c->tables, words[2])
                             : c->tables != NULL ? RQ_EINVAL
                                                 : put_permissions(&body, words[2]);
        if (built == RQ_EINVAL) {
                session_usage_error(&c->s, "privileges on data need --database NAME, or --database default");
                c->is_misused = true;
                return;
        }
        (void) reply_ask_named(c, "POST", "roles", words[1], grants ? "/grant" : "/revoke", body_end(c, &body, built),
                               &r);
        reply_report(c, &r, "%s %s%s%s%s%s %s the role %s.", grants ? "Granted" : "Revoked", words[2],
                     c->tables != NULL ? " on " : "", c->tables != NULL ? c->tables : "",
                     is_on_data ? " in the database " : "", database.name, grants ? "to" : "from", words[1]);
}

void control_grant(control *c, int count, char **words) {
        (void) count;
        change_role(c, words, true);
}

void control_revoke(control *c, int count, char **words) {
        (void) count;
        change_role(c, words, false);
}

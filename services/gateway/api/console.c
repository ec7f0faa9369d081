/* The web console: its files, which are part of this program, and what leads there.
 *
 *   /console/                 the page
 *   /console/VERSION/FILE     what it is made of
 *   /console/session          who is logged in, and what he may do
 *   /console/rights           the same with grants (api/access_me.c)
 *   /console/figures/S        what the node did since S seconds of its clock, 0 for all that it remembers
 *   /console/login            makes a browser ask for name and password
 */
#include <stdio.h>
#include <stdlib.h>

#include "api/console_files.h"
#include "auth/access.h"
#include "base/cleanup.h"
#include "core/basic_auth.h"
#include "core/database_path.h"
#include "figures/past_watch.h"
#include "json/json_writer.h"
#include "request/endpoint.h"

/* Nothing but the files below /console/ is run or loaded, and no text can become a part of the page. blob: is for
 * pictures in the database, which the page has already. */
#define POLICY                                                                                                         \
        "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; "     \
        "connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; "                            \
        "require-trusted-types-for 'script'; trusted-types 'none'\r\n"                                                 \
        "X-Frame-Options: DENY\r\n"                                                                                    \
        "Referrer-Policy: no-referrer\r\n"
#define FRESH "Cache-Control: no-store\r\n"
#define FOR_EVER "Cache-Control: private, max-age=31536000, immutable\r\n"

static const struct { const char *name; rq_permissions needs; } permissions[] = {
        { "all", RQ_MAY_ALL },       { "query", RQ_MAY_QUERY },   { "execute", RQ_MAY_EXECUTE },
        { "status", RQ_MAY_STATUS }, { "backup", RQ_MAY_BACKUP }, { "load", RQ_MAY_LOAD },
        { "remove", RQ_MAY_REMOVE }, { "ready", RQ_MAY_READY },   { "leader-ops", RQ_MAY_LEADER_OPS },
        { "past", RQ_MAY_PAST },     { "access", RQ_MAY_ACCESS },
};

static void write_user(json_writer *w, rq_bytes header) {
        basic_auth auth;
        if (basic_auth_parse(header, &auth))
                writer_string(w, "user", auth.user);
        explicit_bzero(&auth, sizeof auth);
}

/* The database that the address selects: by its host name, or as that of an rq-proxy with -database. */
static void write_database(json_writer *w, const http_request *request) {
        database_path found;
        if (database_path_read((rq_bytes) {0}, request->namespaces, false, &found) == NULL && found.name.size > 0)
                writer_string(w, "database", found.name);
}

/* Translates the rights in the default database into permissions of the -auth file. */
static rq_permissions permissions_of(identity *who) {
        const database_rights *r = identity_rights(who, DEFAULT_DATABASE, DEFAULT_DATABASE_NAME);
        if (r == NULL)
                return 0;
        const unsigned has = r->now.database;
        return (rights_have_any(&r->now) ? RQ_MAY_QUERY : 0) | (r->may_write ? RQ_MAY_EXECUTE : 0) |
               (has & PRIVILEGE_BACKUP ? RQ_MAY_BACKUP : 0) | (has & PRIVILEGE_LOAD ? RQ_MAY_LOAD : 0) |
               (has & PRIVILEGE_PAST ? RQ_MAY_PAST : 0);
}

static void answer_session(gateway *gw, http_conn *conn) {
        const http_head head = {
                .status = 200, .content_type = API_JSON, .nosniff = true, .fields = FRESH
        };
        const access_client client = access_client_of(gw->access, conn);
        const rq_permissions may = client.may | (client.identity != NULL ? permissions_of(client.identity) : 0);
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        json_writer w = json_writer_of(&document, false);
        writer_open(&w, NULL, '{');
        writer_text(&w, "node", gw->config->node_id);
        writer_text(&w, "version", RQ_VERSION);
        write_database(&w, http_conn_request(conn));
        writer_bool(&w, "users", access_is_on(gw->access));
        writer_bool(&w, "pending", client.is_pending);
        if (client.identity != NULL)
                writer_text(&w, "user", client.identity->name);
        else if (client.is_known)
                write_user(&w, http_conn_request(conn)->authorization);
        writer_open(&w, "may", '{');
        for (size_t i = 0; i < sizeof permissions / sizeof permissions[0]; i++)
                writer_bool(&w, permissions[i].name, rq_permissions_cover(may, permissions[i].needs));
        writer_close(&w, '}');
        writer_close(&w, '}');
        if (w.err < 0)
                http_refuse(conn, 503, ERROR_OVERLOADED, "out of memory, try again");
        else
                http_answer(conn, &head, rq_buf_bytes(&document), (rq_bytes) {0});
}

static void answer_figures(gateway *gw, http_conn *conn, rq_bytes after) {
        const http_head head = { .status = 200, .content_type = API_JSON, .nosniff = true, .fields = FRESH };
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        char text[32] = "";
        if (!rq_permissions_cover(access_client_of(gw->access, conn).may, RQ_MAY_STATUS)) {
                http_refuse(conn, 403, ERROR_FORBIDDEN, "this takes the permission status");
                return;
        }
        if (after.size < sizeof text)
                memcpy(text, after.data, after.size);
        if (past_watch_write(gw, strtod(text, NULL), &document) < 0)
                http_refuse(conn, 503, ERROR_OVERLOADED, "out of memory, try again");
        else
                http_answer(conn, &head, rq_buf_bytes(&document), (rq_bytes) {0});
}

static void answer_login(gateway *gw, http_conn *conn) {
        const access_client client = access_client_of(gw->access, conn);
        const bool is_done = client.is_known || client.is_pending || !access_is_on(gw->access);
        const http_head ask = { .status = 401, .error = ERROR_UNAUTHORIZED, .authenticate = true },
                        back = { .status = 302, .location = "./", .fields = FRESH };
        http_answer(conn, is_done ? &back : &ask, (rq_bytes) {0}, (rq_bytes) {0});
}

static void answer_file(http_conn *conn, rq_bytes name, const char *fields) {
        const console_file *file = console_files;
        while (file->name != NULL && !rq_bytes_equal(name, rq_bytes_text(file->name)))
                file++;
        if (file->name == NULL) {
                http_refuse(conn, 404, ERROR_NOT_FOUND, "404 page not found");
                return;
        }
        const http_head head = { .status = 200, .content_type = file->type, .nosniff = true, .fields = fields };
        http_answer(conn, &head, rq_bytes_of(file->data, file->size), (rq_bytes) {0});
}

/* The rest of text after beginning; size 0: it doesn't begin so. */
static rq_bytes behind(rq_bytes text, const char *beginning) {
        const size_t size = strlen(beginning);
        if (text.size < size || memcmp(text.data, beginning, size) != 0)
                return (rq_bytes) {0};
        return rq_bytes_of(text.data + size, text.size - size);
}

static void answer(gateway *gw, http_conn *conn, rq_bytes path) {
        const http_head moved = { .status = 301, .location = "./" };
        const rq_bytes name = behind(path, "/console/"), file = behind(behind(name, console_version), "/"),
                       after = behind(name, "figures/");
        gw->metrics.http.ui++;
        if (!gw->config->console)
                http_refuse(conn, 404, ERROR_NOT_FOUND, "the console of this node is turned off (-http-console)");
        else if (rq_bytes_equal(path, rq_bytes_text("/console/")))
                answer_file(conn, rq_bytes_text("index.html"), FRESH POLICY);
        else if (file.size > 0)
                answer_file(conn, file, FOR_EVER POLICY);
        else if (rq_bytes_equal(name, rq_bytes_text("session")))
                answer_session(gw, conn);
        else if (after.size > 0)
                answer_figures(gw, conn, after);
        else if (rq_bytes_equal(name, rq_bytes_text("login")))
                answer_login(gw, conn);
        else if (rq_bytes_equal(name, rq_bytes_text("index.html")))
                http_answer(conn, &moved, (rq_bytes) {0}, (rq_bytes) {0});
        else
                http_refuse(conn, 404, ERROR_NOT_FOUND, "404 page not found");
}

/* Both / and /console lead to the same place beside them, also where a proxy has put a path before them. */
static void answer_moved(http_conn *conn, unsigned status, const char *words) {
        bool reads = (http_conn_request(conn)->method & (METHOD_GET | METHOD_HEAD)) != 0;
        http_head head = { .status = status, .error = ERROR_NONE,
                           .location = "console/",
                           .content_type = reads ? "text/html; charset=utf-8" : NULL };
        char link[96];
        (void) snprintf(link, sizeof link, "<a href=\"console/\">%s</a>.\n\n", words);
        http_answer(conn, &head, rq_bytes_text(reads ? link : ""), (rq_bytes) {0});
}

static void answer_root(gateway *gw, http_conn *conn, rq_bytes path) {
        (void) gw;
        (void) path;
        answer_moved(conn, 302, "Found");
}

static void answer_bare(gateway *gw, http_conn *conn, rq_bytes path) {
        (void) gw;
        (void) path;
        answer_moved(conn, 301, "Moved Permanently");
}

const endpoint_functions console_endpoint = { .answer = answer }, console_bare_endpoint = { .answer = answer_bare },
                         home_endpoint = { .answer = answer_root }, root_endpoint = { .answer = answer_root };

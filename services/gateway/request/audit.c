#include "request/audit.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "auth/denial_quota.h"
#include "base/rng.h"
#include "base/sql_shape.h"
#include "base/sql_split.h"
#include "core/basic_auth.h"
#include "load/load_outline.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "log/log_record.h"
#include "messages/statement.h"
#include "request/endpoint.h"

enum {
        TEXT_BYTES_SHOWN   = 200,  /* of a path, a parameter or a body */
        SINGLE_RECORDS_MAX = 1000, /* of a request; then its statements share records */
        LOAD_RECORDS_MAX   = 10000,
        LOAD_SHAPES_MAX    = 4096, /* that a load remembers; then it forgets all */
        ADMINISTERS = RQ_MAY_ALL | RQ_MAY_REMOVE | RQ_MAY_LOAD | RQ_MAY_SNAPSHOT | RQ_MAY_LEADER_OPS |
                      RQ_MAY_PROMOTE | RQ_MAY_DEMOTE | RQ_MAY_ACCESS,
};

/* --- what is acted on ------------------------------------------------------------------- */

/* The parameters that select data, or say what is done to it. */
static const struct { const char *name; size_t at; bool is_flag; } shown_params[] = {
#define VALUE(name) { #name, offsetof(params, name), false }
#define FLAG(name)  { #name, offsetof(params, name), true }
        VALUE(table), VALUE(tables), VALUE(branch), VALUE(as_of), VALUE(from), VALUE(to), FLAG(only), FLAG(strict),
        VALUE(preview), FLAG(force),
#undef VALUE
#undef FLAG
};

static const char *method_of(const http_conn *conn) {
        switch (http_conn_request(conn)->method) {
        case METHOD_GET: return "GET ";
        case METHOD_POST: return "POST ";
        case METHOD_PUT: return "PUT ";
        case METHOD_DELETE: return "DELETE ";
        default: return "";
        }
}

static rq_bytes start_of(rq_bytes text, size_t size) { return text.size > size ? rq_bytes_of(text.data, size) : text; }

/* Appends to a text of this capacity. The client chose the bytes, and a NUL would hide what follows. */
static void put(char *text, size_t capacity, rq_bytes more) {
        size_t size = strlen(text);
        for (size_t i = 0; i < more.size && size + 1 < capacity; i++)
                text[size++] = more.data[i] >= ' ' ? (char) more.data[i] : '?';
        text[size] = '\0';
}

static void put_request(audit_target *t, const char *before, rq_bytes text) {
        put(t->request, sizeof t->request, rq_bytes_text(before));
        put(t->request, sizeof t->request, start_of(text, TEXT_BYTES_SHOWN));
}

static bool take_prefix(rq_bytes *path, const char *prefix) {
        const size_t size = strlen(prefix);
        if (path->size < size || memcmp(path->data, prefix, size) != 0)
                return false;
        *path = rq_bytes_of(path->data + size, path->size - size);
        return true;
}

static rq_bytes database_of(const audit_request *r) {
        rq_bytes path = r->path;
        if (take_prefix(&path, DATABASES_PATH) || take_prefix(&path, "/v1/namespaces/"))
                return database_path_take_name(&path);
        if (r->params->database_name.size > 0)
                return r->params->database_name;
        const bool is_default = r->endpoint->route.rule.kind == RULE_DATABASE || take_prefix(&path, "/db/") ||
                                take_prefix(&path, "/v3/socket");
        return is_default ? rq_bytes_text(DEFAULT_DATABASE_NAME) : (rq_bytes) {0};
}

/* A client may send a whole token where its id belongs. */
static rq_bytes without_secret(rq_bytes path) {
        rq_bytes rest = path;
        if (!take_prefix(&rest, "/access/tokens/rq_"))
                return path;
        return start_of(path, path.size - rest.size + TOKEN_ID_DIGITS);
}

void audit_describe(const audit_request *r, audit_target *ret_target) {
        const char *separator = "?";
        if (!database_name_read(database_of(r), &ret_target->database))
                ret_target->database.text[0] = '\0';
        (void) strcpy(ret_target->request, method_of(r->conn));
        if (r->params->database_name.size > 0)
                put_request(ret_target, DATABASES_PATH, r->params->database_name);
        put_request(ret_target, "", without_secret(r->path));
        for (size_t i = 0; i < sizeof shown_params / sizeof shown_params[0]; i++) {
                const void *member = (const char *) r->params + shown_params[i].at;
                if (shown_params[i].is_flag ? !*(const bool *) member : ((const rq_bytes *) member)->size == 0)
                        continue;
                if (member == &r->params->branch &&
                    memmem(r->path.data, r->path.size, r->params->branch.data, r->params->branch.size) != NULL)
                        continue; /* it was taken from the path */
                put_request(ret_target, separator, rq_bytes_text(shown_params[i].name));
                if (!shown_params[i].is_flag)
                        put_request(ret_target, "=", *(const rq_bytes *) member);
                separator = "&";
        }
}

/* --- who acts --------------------------------------------------------------------------- */

typedef struct actor {
        char user[IDENTITY_LABEL_BYTES], token_id[TOKEN_ID_DIGITS + 1];
        database_name database;
} actor;

static void name_user(actor *a, const identity *who) {
        (void) strcpy(a->user, who->label);
        (void) strcpy(a->token_id, who->token.id);
}

/* conn: NULL if the client has left. */
static void begin_fields(rq_log_fields *f, const char *message_id, const actor *a, const http_conn *conn) {
        http_peer peer = {0};
        if (conn != NULL)
                http_conn_peer(conn, &peer);
        rq_log_fields_begin(f, message_id);
        rq_log_fields_text(f, RQ_FIELD_CLIENT, rq_bytes_text(peer.text));
        rq_log_fields_text(f, RQ_FIELD_USER, rq_bytes_text(a->user));
        rq_log_fields_text(f, RQ_FIELD_TOKEN_ID, rq_bytes_text(a->token_id));
        rq_log_fields_text(f, RQ_FIELD_DATABASE, rq_bytes_text(a->database.text));
        if (conn != NULL)
                rq_log_fields_text(f, RQ_FIELD_REQUEST_ID, http_conn_request(conn)->request_id);
}

enum { ORIGIN_BYTES = IDENTITY_LABEL_BYTES + TOKEN_ID_DIGITS + HTTP_PEER_BYTES + DATABASE_NAME_BYTES_MAX + 48 };

/* "alice (token 9f…) from … in the database shop". Returns text. */
static const char *origin_of(const identity *who, const http_conn *conn, const char *database,
                             char text[static ORIGIN_BYTES]) {
        http_peer peer = {0};
        if (conn != NULL)
                http_conn_peer(conn, &peer);
        (void) snprintf(text, ORIGIN_BYTES, "%s (%s%s)%s%s%s%.63s", who->label,
                        who->kind == IDENTITY_TOKEN ? "token " : who->kind == IDENTITY_JWT ? "JWT" : "password",
                        who->token.id, conn != NULL ? " from " : "", peer.text,
                        database[0] != '\0' ? " in the database " : "", database);
        return text;
}

/* The statements of sessions run in exchanges without a connection. NULL: the client has left. */
static const exchange *client_of(const exchange *ex) {
        const exchange *client = ex->conn != NULL ? ex : exchange_find(&ex->gw->exchanges, ex->admitted_id);
        return client != NULL && client->conn != NULL ? client : NULL;
}

/* --- requests --------------------------------------------------------------------------- */

/* A request that only reads isn't logged, unless it copies the whole database. For an audited role, a request to a
 * database is, unless its statements are. */
static bool is_told(const http_conn *conn, const endpoint *e, const identity *who) {
        const route *r = &e->route;
        const unsigned method = http_conn_request(conn)->method;
        if (r->needs == ROUTE_OPEN || (r->methods & method) == 0)
                return false;
        return r->needs == RQ_MAY_BACKUP ||
               ((method & (METHOD_GET | METHOD_HEAD)) == 0 && (r->needs & ADMINISTERS) != 0) ||
               (who != NULL && who->is_audited && r->rule.kind == RULE_DATABASE && e->body_bytes_max != BODY_SQL);
}

/* The watched bytes are an actor, and then the text of the request. */
__attribute__((cold, noinline)) static void watch(const gateway *gw, const audit_request *r, const identity *who) {
        struct { actor actor; char request[sizeof ((audit_target *) NULL)->request]; } watched = {0};
        audit_target target;
        basic_auth auth;
        audit_describe(r, &target);
        watched.actor.database = target.database;
        if (who != NULL)
                name_user(&watched.actor, who);
        else if (access_has_file(gw->access) && basic_auth_parse(http_conn_request(r->conn)->authorization, &auth))
                put(watched.actor.user, sizeof watched.actor.user, auth.user);
        explicit_bzero(&auth, sizeof auth);
        (void) strcpy(watched.request, target.request);
        http_conn_watch(r->conn, rq_bytes_of(&watched, sizeof watched.actor + strlen(watched.request)));
}

void audit_begin(const gateway *gw, const audit_request *request, const identity *who) {
        if (is_told(request->conn, request->endpoint, who))
                watch(gw, request, who);
}

void audit_detail(const exchange *ex, const char *text) {
        if (http_conn_watched(ex->conn).size == 0)
                return;
        http_conn_watch(ex->conn, rq_bytes_text(" "));
        http_conn_watch(ex->conn, rq_bytes_text(text));
}

void audit_body(const exchange *ex) {
        /* The body of a request for pages has sums, which nobody can read. That of /access may have a password. */
        if (ex->body.size == 0 || http_conn_watched(ex->conn).size == 0 ||
            ex->endpoint->route.needs == RQ_MAY_BACKUP || (ex->endpoint->route.needs & RQ_MAY_ACCESS) != 0)
                return;
        http_conn_watch(ex->conn, rq_bytes_text(" "));
        http_conn_watch(ex->conn, start_of(rq_buf_bytes(&ex->body), TEXT_BYTES_SHOWN));
}

static void log_request(const http_conn *conn, const char *outcome) {
        const rq_bytes watched = http_conn_watched(conn);
        rq_log_fields fields;
        actor a;
        memcpy(&a, watched.data, sizeof a);
        begin_fields(&fields, RQ_MSG_ADMINISTERED, &a, conn);
        rq_log_always(LOG_NOTICE, fields.list, "%s requested %.*s: %s",
                      a.user[0] != '\0' ? a.user : "An anonymous client", (int) (watched.size - sizeof a),
                      (const char *) watched.data + sizeof a, outcome);
}

void audit_on_answer(void *arg, http_conn *conn, unsigned status) {
        char outcome[48] = "the client disconnected before the response";
        (void) arg;
        if (status != 0)
                (void) snprintf(outcome, sizeof outcome, "status %u", status);
        log_request(conn, outcome);
}

/* The error's text is left out, because it may quote the client's data. */
void audit_failure(http_conn *conn) {
        if (http_conn_watched(conn).size > 0)
                log_request(conn, "failed (status 200 with an error in the response)");
        http_conn_unwatch(conn);
}

/* --- denials ---------------------------------------------------------------------------- */

/* there: NULL unless the database's number is known. */
static void log_denial(gateway *gw, const identity *who, const http_conn *conn, const audit_target *target,
                       const database_rights *there, rq_bytes text) {
        char shown[FAILURE_TEXT_BYTES] = "", origin[ORIGIN_BYTES];
        actor a = { .database = there != NULL ? there->name : target->database };
        rq_log_fields fields;
        if (!denial_quota_take(gw->denials, rq_bytes_text(who->label), who->label, who->name))
                return;
        name_user(&a, who);
        begin_fields(&fields, RQ_MSG_ACCESS_DENIED, &a, conn);
        if (there != NULL)
                rq_log_fields_number(&fields, RQ_FIELD_DATABASE_ID, there->number);
        put(shown, sizeof shown, text);
        rq_log_always(LOG_WARNING, fields.list, "Denied to %s: %s (%s)", origin_of(who, conn, a.database.text, origin),
                      shown, target->request);
}

void audit_denied_request(gateway *gw, const audit_request *request, const identity *who, rq_bytes text) {
        audit_target target;
        audit_describe(request, &target);
        gw->metrics.http.auth_fail++;
        log_denial(gw, who, request->conn, &target, NULL, text);
}

void audit_denied_queued_write(gateway *gw, const identity *who, const database_rights *there, rq_bytes text) {
        gw->metrics.http.auth_fail++;
        log_denial(gw, who, NULL, &(audit_target) { .request = "a queued write" }, there, text);
}

/* The rest of a path to a database is left out: it may be the name of a transaction or a session. */
static void log_denial_of(const exchange *ex, rq_bytes text) {
        const exchange *client = client_of(ex);
        const bool is_in_database = ex->rule.kind == RULE_DATABASE;
        audit_target target = { .request = "the client has disconnected" };
        if (client != NULL) {
                rq_bytes path = rq_bytes_text(client->endpoint->route.path);
                const rq_bytes rest = is_in_database ? (rq_bytes) {0}
                                                     : exchange_path_after(client, client->endpoint->route.path);
                if (rest.size > 0)
                        path = rq_bytes_of(rest.data - path.size, path.size + rest.size);
                audit_describe(&(audit_request) { client->conn, client->endpoint, &client->params, path }, &target);
        }
        log_denial(ex->gw, ex->identity, client != NULL ? client->conn : NULL, &target,
                   is_in_database ? ex->rights : NULL, text);
}

void audit_denial(const exchange *ex, rq_bytes text) {
        ex->gw->metrics.http.auth_fail++;
        log_denial_of(ex, text);
}

/* How the messages begin that refuse a pragma to every user. A session provokes one to learn the database's setting. */
static const char not_a_denial[] = "PRAGMA ";

/* The next message with the code SQLITE_AUTH; *rest moves past it. Empty: there is none. The store writes a statement's
 * message just before its code (proto/README.md, Results). */
static rq_bytes take_refusal(rq_bytes *rest) {
        const rq_bytes result = *rest;
        static const char code[] = "\"SQLITE_AUTH\"", member[] = "\"error\":";
        const uint8_t *end = result.size > 0 ? memmem(result.data, result.size, code, strlen(code)) : NULL;
        const uint8_t *text = NULL;
        if (end == NULL)
                return (rq_bytes) {0};
        *rest = rq_bytes_of(end + strlen(code), result.size - (size_t) (end - result.data) - strlen(code));
        for (const uint8_t *at = result.data; (at = memmem(at, (size_t) (end - at), member, strlen(member))) != NULL;)
                text = at += strlen(member);
        if (text == NULL || (text = memchr(text, '"', (size_t) (end - text))) == NULL)
                return rq_bytes_text(not_a_denial); /* a value, or the extended code of the message before */
        size_t size = 1;
        while (text + size < end && text[size] != '"')
                size += text[size] == '\\' ? 2 : 1;
        return rq_bytes_of(text + 1, size - 1);
}

void audit_denied_statements(const exchange *ex, rq_bytes result) {
        bool has_any = false;
        for (rq_bytes text; (text = take_refusal(&result)).size > 0;) {
                rq_bytes rest = text;
                if (take_prefix(&rest, not_a_denial))
                        continue;
                log_denial_of(ex, text);
                has_any = true;
        }
        ex->gw->metrics.http.auth_fail += has_any;
}

/* --- statements ------------------------------------------------------------------------- */

/* The records of one request's statements. */
typedef struct script {
        rq_log_fields fields;
        size_t field_count, field_bytes; /* of the fields that all records have */
        char origin[ORIGIN_BYTES + 2 * TEXT_BYTES_SHOWN];
        char text[SQL_SHAPE_BYTES_MAX];  /* of the next record */
        size_t size, record_count;
        bool continues;                  /* the text begins within a statement */
} script;

static void set_statement_field(script *s) {
        s->fields.count = s->field_count;
        s->fields.used = s->field_bytes;
        s->fields.list[s->field_count] = NULL;
        rq_log_fields_text(&s->fields, RQ_FIELD_STATEMENT, rq_bytes_of(s->text, s->size));
}

static void flush(script *s) {
        if (s->size == 0)
                return;
        set_statement_field(s);
        rq_log_always(LOG_NOTICE, s->fields.list, "Statement of %s%s: %.*s", s->origin,
                      s->continues ? ", continued" : "", (int) s->size, s->text);
        s->size = 0;
        s->record_count++;
}

static void add_part(script *s, const char *part, size_t size, bool is_first) {
        const char *separator = is_first && s->size > 0 && s->text[s->size - 1] != ';' ? "; " : " ";
        if ((is_first && s->record_count < SINGLE_RECORDS_MAX) || s->size + strlen(separator) + size >= sizeof s->text)
                flush(s);
        if (s->size == 0)
                s->continues = !is_first;
        s->size += (size_t) snprintf(s->text + s->size, sizeof s->text - s->size, "%s%s", s->size > 0 ? separator : "",
                                     part);
}

/* A statement that is too long for one record has its lists shortened, and continues in further ones. */
static void add_statement(script *s, rq_bytes sql) {
        char part[SQL_SHAPE_BYTES_MAX];
        sql_shape_cursor cursor = {0};
        for (bool is_first = true; sql_shape_next(sql, &cursor, part); is_first = false) {
                const size_t size = strlen(part);
                const bool is_whole = is_first && (size < 3 || strcmp(part + size - 3, "...") != 0);
                if (!is_whole || strcmp(part, ";") != 0)
                        add_part(s, part, is_whole ? size : sql_shape_fold(part), is_first);
        }
}

static void put_origin(script *s, const char *before, rq_bytes text) {
        if (text.size == 0)
                return;
        put(s->origin, sizeof s->origin, rq_bytes_text(before));
        put(s->origin, sizeof s->origin, start_of(text, TEXT_BYTES_SHOWN / 2));
}

/* s: zeroed. It must not move afterwards. */
static void begin_script(script *s, const exchange *ex) {
        const exchange *client = client_of(ex);
        const http_conn *conn = client != NULL ? client->conn : NULL;
        actor a = { .database = ex->rights->name };
        name_user(&a, ex->identity);
        begin_fields(&s->fields, RQ_MSG_STATEMENT_AUDITED, &a, conn);
        rq_log_fields_number(&s->fields, RQ_FIELD_DATABASE_ID, ex->rights->number);
        s->field_count = s->fields.count;
        s->field_bytes = s->fields.used;
        (void) origin_of(ex->identity, conn, a.database.text, s->origin);
        if (client != NULL) {
                put_origin(s, ", branch ", client->params.branch);
                put_origin(s, ", as of ", client->params.as_of);
        }
}

void audit_statements(const exchange *ex, rq_bytes run, message_step step) {
        script s = {0};
        rq_bytes sql;
        begin_script(&s, ex);
        if (step == STEP_BEGIN)
                add_statement(&s, rq_bytes_text("BEGIN"));
        for (size_t at = 0; statements_next(run, &at, &sql);) {
                while (sql.size > 0) {
                        const size_t size = sql_split_first(sql);
                        add_statement(&s, rq_bytes_of(sql.data, size));
                        sql = rq_bytes_of(sql.data + size, sql.size - size);
                }
        }
        if (step == STEP_COMMIT || step == STEP_ROLLBACK)
                add_statement(&s, rq_bytes_text(step == STEP_COMMIT ? "COMMIT" : "ROLLBACK"));
        flush(&s);
}

/* --- loads ------------------------------------------------------------------------------ */

struct audit_load {
        script script;
        load_outline outline;
        rq_hash_key key;
        rq_table logged;                        /* hashes of shapes */
        uint64_t statements, repeated, omitted; /* omitted: also in part */
};

static uint64_t hash_of_shape(const audit_load *l, rq_bytes sql) {
        char part[SQL_SHAPE_BYTES_MAX];
        sql_shape_cursor cursor = {0};
        uint64_t hash = 0;
        while (sql_shape_next(sql, &cursor, part))
                hash = hash * 31 + rq_keyed_hash(&l->key, rq_bytes_text(part)).low;
        return hash;
}

static void on_load_statement(void *arg, rq_bytes outline, bool is_cut) {
        audit_load *l = arg;
        const uint64_t hash = hash_of_shape(l, outline);
        const bool is_repeated = rq_table_get(&l->logged, hash) != NULL,
                   is_beyond = !is_repeated && l->script.record_count >= LOAD_RECORDS_MAX;
        l->statements++;
        l->repeated += is_repeated && !is_cut;
        l->omitted += is_beyond || is_cut;
        if (is_repeated || is_beyond)
                return;
        if (l->logged.count == LOAD_SHAPES_MAX) {
                rq_table_done(&l->logged);
                l->logged = (rq_table) {0};
        }
        (void) rq_table_put(&l->logged, hash, l); /* else it is logged again */
        add_statement(&l->script, outline);
}

audit_load *audit_load_new(const exchange *client) {
        audit_load *l = calloc(1, sizeof *l);
        if (l == NULL)
                return NULL;
        l->outline.on_statement = on_load_statement;
        l->outline.arg = l;
        rq_random_bytes(&l->key, sizeof l->key);
        begin_script(&l->script, client);
        put_origin(&l->script, ", in ", rq_bytes_text("a load"));
        return l;
}

void audit_load_take(audit_load *l, rq_bytes chunk, bool is_last) {
        load_outline_take(&l->outline, chunk, is_last);
        flush(&l->script);
}

audit_load *audit_load_free(audit_load *l) {
        if (l == NULL)
                return NULL;
        set_statement_field(&l->script);
        rq_log_always(LOG_NOTICE, l->script.fields.list,
                      "Statements of %s: %" PRIu64 " sent, %" PRIu64 " repeated, %" PRIu64 " omitted or truncated",
                      l->script.origin, l->statements, l->repeated, l->omitted);
        rq_table_done(&l->logged);
        free(l);
        return NULL;
}

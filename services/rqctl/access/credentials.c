/* rqctl user, token and jwt-key */
#include <stdlib.h>

#include "access/tasks.h"
#include "access/token_file.h"
#include "base/cleanup.h"
#include "base/utf8.h"
#include "task/reply.h"

enum { TOKEN_ID_DIGITS = 16 };

/* columns: the members to show, ending with NULL. */
static void show_list(control *c, const json_value *first, const char *const *columns) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, row = {0}, names = {0};
        for (const char *const *column = columns; *column != NULL; column++)
                (void) rq_buf_printf(&names, "%s\"%s\"%s", column == columns ? "[" : "", *column,
                                     column[1] != NULL ? "," : "]");
        row_end(&rows, &row);
        for (const json_value *item = first; item != NULL; item = item->next) {
                for (const char *const *column = columns; *column != NULL; column++) {
                        const json_value *value = json_member(item, *column);
                        if (value == NULL)
                                cell_put_text(&row, "never"); /* only "expires" can be absent */
                        else if (value->kind == JSON_ARRAY)
                                cell_put_list(&row, value);
                        else if (value->kind == JSON_TRUE || value->kind == JSON_FALSE)
                                cell_put_text(&row, value->kind == JSON_TRUE ? "yes" : "no");
                        else
                                cell_put(&row, value);
                }
                row_end(&rows, &row);
        }
        table_show(c, names.size > 0 ? (const char *) names.data : "[]", rq_buf_bytes(&rows));
}

/* --- users ----------------------------------------------------------------------------- */

void control_user_list(control *c, int count, char **words) {
        static const char *const columns[] = { "name", "roles", "has_password", NULL };
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count, (void) words;
        if (reply_ask(c, "GET", "access/users", "", &r))
                show_list(c, document_first(r.root, "users"), columns);
}

/* Sends the password, and the roles of --role. */
static void send_user(control *c, const char *method, const char *name, reply *r) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        RQ_CLEANUP(rq_freep) char *password = c->access.no_password ? NULL : control_read_password(c);
        if (password == NULL && !c->access.no_password)
                return;
        /* JSON would replace such bytes, and the password would then never match. */
        if (password != NULL && utf8_valid_prefix(rq_bytes_text(password)) < strlen(password)) {
                session_error(&c->s, "the password is not valid UTF-8");
                return;
        }
        rq_err built = password != NULL ? body_put_text(&body, "password", password)
                                        : rq_buf_append_text(&body, "{\"password\":null");
        if (built >= 0)
                built = body_put_list(&body, "roles", c->access.roles);
        (void) reply_ask_named(c, method, "users", name, "", body_end(c, &body, built), r);
        if (password != NULL)
                explicit_bzero(password, strlen(password));
        if (body.size > 0)
                explicit_bzero(body.data, body.size);
}

void control_user_create(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count;
        send_user(c, "PUT", words[1], &r);
        reply_report(c, &r, "Created the user %s.", words[1]);
}

void control_user_password(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count;
        send_user(c, "POST", words[1], &r);
        reply_report(c, &r, "%s the password of %s. Its tokens remain valid.",
                     c->access.no_password ? "Removed" : "Changed", words[1]);
}

void control_user_roles(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        (void) count;
        const rq_err built = body_put_list(&body, "roles", words[2]);
        (void) reply_ask_named(c, "POST", "users", words[1], "", body_end(c, &body, built), &r);
        reply_report(c, &r, "The roles of %s are now: %s.", words[1], words[2][0] != '\0' ? words[2] : "none");
}

void control_user_drop(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count;
        (void) reply_ask_named(c, "DELETE", "users", words[1], "", "", &r);
        reply_report(c, &r, "Dropped the user %s, and revoked its tokens.", words[1]);
}

/* --- tokens ---------------------------------------------------------------------------- */

void control_token_list(control *c, int count, char **words) {
        static const char *const columns[] = { "id", "user", "created", "expires", "expired", "comment", NULL };
        RQ_CLEANUP(reply_done) reply r = {0};
        if (count > 1 ? reply_ask_named(c, "GET", "users", words[1], "/tokens", "", &r)
                      : reply_ask(c, "GET", "access/tokens", "", &r))
                show_list(c, document_first(r.root, "tokens"), columns);
}

/* Only the token goes to stdout, for $(...). */
void control_token_create(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        RQ_CLEANUP(token_file_done) token_file file = {0};
        (void) count;
        if (!token_file_create(c, &file))
                return;
        rq_err built = body_put_text(&body, "user", words[1]);
        if (built >= 0)
                built = body_put_text(&body, "expires", c->access.expires);
        if (built >= 0)
                built = body_put_text(&body, "comment", c->access.comment);
        const char *text = body_end(c, &body, built);
        if (text != NULL && reply_ask(c, "POST", "access/tokens", text, &r))
                token_file_deliver(c, &file, document_text(r.root, "token"));
        if (text != NULL && reply_may_have_lost_token(c, &r))
                session_error(&c->s, "a token may have been created, but it cannot be shown. Look for it with rqctl "
                              "token list %s, and revoke it", words[1]);
}

/* A whole token may be given. Its secret is not sent. */
void control_token_revoke(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        char *id = words[1] + (strncmp(words[1], "rq_", 3) == 0 ? 3 : 0);
        (void) count;
        if (strspn(id, "0123456789abcdef") != TOKEN_ID_DIGITS ||
            (id[TOKEN_ID_DIGITS] != '\0' && id[TOKEN_ID_DIGITS] != '_')) {
                session_error(&c->s, "that is neither a token nor an id from rqctl token list");
                return;
        }
        id[TOKEN_ID_DIGITS] = '\0';
        (void) reply_ask_named(c, "DELETE", "tokens", id, "", "", &r);
        reply_report(c, &r, "Revoked the token %s.", id);
}

/* --- JWT keys -------------------------------------------------------------------------- */

void control_key_list(control *c, int count, char **words) {
        static const char *const columns[] = { "name", "role", "public_key", "claims", "revoked", NULL };
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count, (void) words;
        if (reply_ask(c, "GET", "access/jwt-keys", "", &r))
                show_list(c, document_first(r.root, "jwt_keys"), columns);
}

void control_key_add(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0}, body = {0};
        (void) count;
        if (!body_read_file(c, words[2], &key))
                return;
        if (strstr((const char *) key.data, "PRIVATE KEY") != NULL) {
                session_error(&c->s, "%s is a private key, and was not sent. Extract the public key with openssl pkey "
                              "-pubout", words[2]);
                return;
        }
        rq_err built = body_put_text(&body, "public_key", (const char *) key.data);
        if (built >= 0)
                built = body_put_text(&body, "role", c->access.roles);
        if (built >= 0)
                built = body_put_list(&body, "claims", c->access.claims);
        (void) reply_ask_named(c, "PUT", "jwt-keys", words[1], "", body_end(c, &body, built), &r);
        reply_report(c, &r, "Added the key %s. Its JWTs have at most the role %s.", words[1], c->access.roles);
}

void control_key_revoke(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        (void) count;
        const rq_err built = body_put_text(&body, "jti", words[2]);
        (void) reply_ask_named(c, "POST", "jwt-keys", words[1], "/revoke", body_end(c, &body, built), &r);
        reply_report(c, &r, "Revoked the JWTs of the key %s with the jti %s.", words[1], words[2]);
}

void control_key_remove(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count;
        (void) reply_ask_named(c, "DELETE", "jwt-keys", words[1], "", "", &r);
        reply_report(c, &r, "Removed the key %s, and so revoked all its JWTs.", words[1]);
}

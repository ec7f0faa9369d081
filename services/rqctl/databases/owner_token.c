/* Gets the token of a new database's owner to the operator, although responses may be lost.
 *
 * Each request has an idempotency key, and is repeated until its outcome is known. The cluster keeps only a hash of a
 * token, so a repeat gets ALREADY_APPLIED with the token's id. That token is revoked, and another one is created. */
#include "base/cleanup.h"
#include "base/rng.h"
#include "client/fleet/retry.h"
#include "databases/databases.h"

enum { REPLACEMENTS_MAX = 4, PATH_BYTES = 128 };

static bool is_settled(const http_answer *a) {
        const error_effect effect = error_code_effect(a->error);
        return a->error == ERROR_NONE ? a->status != 0 && a->status < 500
                                      : effect == EFFECT_REFUSED || a->error == ERROR_ALREADY_APPLIED;
}

/* Repeats a request that is in doubt, or with `insists` any that may succeed later. Unless that settles it, r has the
 * first response: a later refusal says nothing about the first attempt. */
static void send_until_settled(control *c, http_request request, bool insists, reply *r) {
        char key[RQ_UUID_TEXT_BYTES];
        const rq_uuid random = rq_uuid_random();
        request.key = rq_uuid_text(&random, key);
        request.type = request.body.size > 0 ? "application/json" : NULL;
        http_send(&c->s.http, &request, &r->answer);
        if (!insists && !reply_is_in_doubt(r))
                return;
        for (retry pauses = {0}; !is_settled(&r->answer) && retry_wait(&pauses, &c->s.http);) {
                RQ_CLEANUP(http_answer_done) http_answer again = {0};
                http_send(&c->s.http, &request, &again);
                if (is_settled(&again))
                        again = RQ_TAKE(r->answer, again);
        }
}

static bool fetch(control *c, const char *method, const char *path, reply *r) {
        const http_request request = { .method = method, .path = rq_bytes_text(path) };
        send_until_settled(c, request, true, r);
        return reply_read(c, &request, r);
}

static bool revoke_lost(control *c, const http_answer *repeat) {
        RQ_CLEANUP(reply_done) reply r = {0};
        char text[2 * PATH_BYTES], id[64], path[PATH_BYTES];
        (void) snprintf(text, sizeof text, "%.*s", (int) repeat->body.size, (const char *) repeat->body.data);
        const char *named = strstr(text, "the token ");
        if (named == NULL || sscanf(named, "the token %63[0-9a-f]", id) != 1) {
                session_refused(&c->s, repeat, true);
                return false;
        }
        (void) fprintf(stderr, "The response with the token %s was lost. Replacing that token.\n", id);
        (void) snprintf(path, sizeof path, "access/tokens/%s", id);
        return fetch(c, "DELETE", path, &r);
}

static bool create_token(control *c, reply *r) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const char *text = body_end(c, &body, body_put_text(&body, "user", c->access.owner)
                                                      ?: body_put_text(&body, "expires", c->access.expires ?: "never"));
        if (text == NULL)
                return false;
        const http_request request = { .method = "POST", .path = rq_bytes_text("access/tokens"),
                                       .body = rq_bytes_text(text) };
        for (int replacements = 1;; replacements++) {
                send_until_settled(c, request, true, r);
                if (r->answer.error != ERROR_ALREADY_APPLIED || replacements == REPLACEMENTS_MAX)
                        return reply_read(c, &request, r);
                if (!revoke_lost(c, &r->answer))
                        return false;
                http_answer_done(&r->answer);
        }
}

/* Turns the refusal of a repeat into the response that was lost, with another token. */
static bool replace_token(control *c, const char *path, http_answer *repeat) {
        RQ_CLEANUP(reply_done) reply database = {0}, token = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf whole = {0};
        if (!revoke_lost(c, repeat) || !fetch(c, "GET", path, &database) || !create_token(c, &token))
                return false;
        const uint8_t *first = database.json.data, *first_end = memrchr(first, '}', database.json.size),
                      *second = token.json.data, *second_end = memrchr(second, '}', token.json.size);
        if (first_end == NULL || second_end == NULL ||
            rq_buf_printf(&whole, "%.*s,\"owner\":%.*s}}", (int) (first_end - first), (const char *) first,
                          (int) (second_end - second), (const char *) second) < 0)
                return false;
        http_answer_done(repeat);
        *repeat = (http_answer) { .status = 201, .body = RQ_TAKE(whole, (rq_buf) {0}) };
        return true;
}

bool database_create_owned(control *c, const database_choice *database, const char *body, reply *r) {
        char path[PATH_BYTES];
        (void) snprintf(path, sizeof path, "databases/%s", database->name);
        const http_request request = { .method = "PUT", .path = rq_bytes_text(path), .body = rq_bytes_text(body) };
        send_until_settled(c, request, false, r);
        return (r->answer.error != ERROR_ALREADY_APPLIED || replace_token(c, path, &r->answer)) &&
               reply_read(c, &request, r);
}

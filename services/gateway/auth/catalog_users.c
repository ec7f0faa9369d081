#include "auth/catalog_users.h"

#include <stdio.h>

#include "auth/denials.h"
#include "auth/node_date.h"
#include "base/cleanup.h"
#include "base/clock.h"

static const access_answer denied = { .verdict = ACCESS_DENIED },
                           no_memory = { .verdict = ACCESS_UNAVAILABLE,
                                         .problem = "out of memory, nothing was done, try again" },
                           unconfirmed = { .verdict = ACCESS_UNAVAILABLE,
                                           .problem = "this node does not know the token or user, and cannot ask the "
                                                      "leader whether it is new. Nothing was done: try another node, "
                                                      "and check the credentials" },
                           restoring = { .verdict = ACCESS_UNAVAILABLE,
                                         .problem = "this node does not know the token or user yet, because it is "
                                                    "waiting for the cluster to be restored from a backup "
                                                    "(-auto-restore). Nothing was done: try again" };

static const Rq__AccessCatalog *catalog_of(const catalog_users *u) { return u->identities.copy->catalog; }

static access_answer read_catalog(const catalog_users *u, bool linearizable) {
        return (access_answer) { .verdict = ACCESS_LATER, .check = u->hooks.read_catalog(u->hooks.arg, linearizable) };
}

const char *catalog_users_explain(const access_copy *copy, copy_state state) {
        switch (state) {
        case COPY_UNKNOWN:
                return "a service of this node is not available, nothing was done: rq-store does not answer";
        case COPY_STALE:
                return "this node has not confirmed its users with a leader within -access-staleness. Nothing was "
                       "done: try another node, or a user of the -auth file. If no node has a leader, the cluster "
                       "has lost its majority: tell its operator";
        case COPY_DAMAGED:
                return copy->damage;
        case COPY_OFF:
        case COPY_CURRENT:
        case COPY_LOADING:
                break;
        }
        return NULL;
}

static denial_id denial_of(identity_status status) {
        return status == IDENTITY_EXPIRED ? DENIAL_EXPIRED : DENIAL_REVOKED;
}

const char *catalog_users_explain_status(identity_status status) { return denial_cause(denial_of(status)); }

static access_answer deny(denial_id why) {
        return (access_answer) { .verdict = ACCESS_DENIED, .why = (uint8_t) why, .problem = denial_cause(why) };
}

bool catalog_users_are_known(catalog_users *u, uint64_t now_us, access_stage stage, access_answer *ret_answer) {
        const copy_state state = access_copy_state(u->identities.copy, now_us);
        if (state == COPY_CURRENT)
                return true;
        const char *problem = catalog_users_explain(u->identities.copy, state);
        if (state == COPY_STALE && (stage == STAGE_FIRST || stage == STAGE_LOADED))
                *ret_answer = read_catalog(u, true);
        else if (state != COPY_DAMAGED && stage == STAGE_FIRST)
                *ret_answer = read_catalog(u, false);
        else if (problem != NULL)
                *ret_answer = (access_answer) { .verdict = ACCESS_UNAVAILABLE, .problem = problem };
        else
                return true;
        return false;
}

/* One confirmation is enough for passwords and JWTs, which clients also send to a cluster that has only the file. A
 * token can only come from the catalog. */
bool catalog_users_are_absent(catalog_users *u, const client_credentials *c, access_stage stage,
                              access_answer *ret_answer) {
        const access_copy *copy = u->identities.copy;
        const bool is_token = token_text_is_valid(c->basic != NULL ? c->basic->password : c->token);
        if (!copy->awaits_restore && (stage == STAGE_CONFIRMED || (copy->was_confirmed && !is_token)))
                return true;
        *ret_answer = copy->awaits_restore ? restoring : stage == STAGE_FAILED ? unconfirmed : read_catalog(u, true);
        return false;
}

static access_answer answer_of(identity *who) {
        if (who == NULL)
                return no_memory;
        const identity_status status = identity_check(who);
        if (status != IDENTITY_VALID)
                return deny(denial_of(status));
        return (access_answer) { .verdict = ACCESS_GRANTED, .may = who->may, .identity = who };
}

bool catalog_users_check_cached(identity *who, access_answer *ret_answer) {
        *ret_answer = answer_of(who);
        return ret_answer->verdict == ACCESS_GRANTED;
}

static bool is_confirmed(access_stage stage) { return stage == STAGE_CONFIRMED; }

/* Logs the reason, if the answer refuses a token or JWT that is genuine. */
static access_answer log_if_refused(catalog_users *u, const client_credentials *c, const char *name,
                                    access_answer answer) {
        char why[JWT_PROBLEM_BYTES + 32];
        login l;
        if (answer.verdict != ACCESS_DENIED)
                return answer;
        (void) snprintf(why, sizeof why, "Login refused, %s", answer.problem);
        login_init(u->logins, c->shown, rq_bytes_text(name), c->peer, &l);
        login_refuse(u->logins, &l, false, why);
        return answer;
}

/* The token may have been made a moment ago, through another node. */
static access_answer refuse_unknown(catalog_users *u, const client_credentials *c, const char *name, const char *why,
                                    access_stage stage) {
        login l;
        if (!is_confirmed(stage) && !logins_know_wrong(u->logins, c->shown))
                return stage == STAGE_FAILED ? unconfirmed : read_catalog(u, true);
        login_init(u->logins, c->shown, rq_bytes_text(name), c->peer, &l);
        login_refuse(u->logins, &l, true, why);
        return denied;
}

/* A token cannot be guessed, so wrong ones are not slowed down: that would only keep right ones out. */
static access_answer check_token(catalog_users *u, const client_credentials *c, rq_bytes text, access_stage stage) {
        char name[sizeof "token " + TOKEN_ID_DIGITS];
        token_digest digest;
        if (token_text_read(text, &digest) < 0)
                return no_memory;
        const Rq__AccessToken *token = access_find_token(catalog_of(u), rq_bytes_text(digest.id));
        const Rq__AccessUser *user =
                token_digest_matches(&digest, token) ? access_find_user(catalog_of(u), rq_bytes_text(token->user))
                                                     : NULL;
        (void) snprintf(name, sizeof name, "token %s", digest.id);
        if (user != NULL && (c->basic == NULL || rq_bytes_equal(c->basic->user, rq_bytes_text(user->name)))) {
                identity *who = identities_add_token(&u->identities, c->shown, user, &digest);
                return log_if_refused(u, c, name, answer_of(who));
        }
        const char *why = user != NULL    ? "Login refused, the token belongs to another user"
                          : token != NULL ? "Login refused, the token's secret is wrong"
                                          : "Login refused, the token is revoked, expired or unknown";
        return refuse_unknown(u, c, name, why, stage);
}

static access_answer check_jwt(catalog_users *u, const client_credentials *c, access_stage stage) {
        RQ_CLEANUP(jwt_claims_done) jwt_claims claims = {0};
        const Rq__AccessKey *key;
        rq_err r = logins_know_wrong(u->logins, c->shown) ? RQ_ENOENT : jwt_find_signer(c->token, catalog_of(u), &key);
        if (r == RQ_ENOENT)
                return refuse_unknown(u, c, "a JWT", "Login refused, no registered key has signed the token", stage);
        if (r >= 0)
                r = jwt_read_claims(c->token, key, &claims, u->problem);
        if (r < 0 && r != RQ_EINVAL)
                return no_memory;
        if (r < 0)
                return log_if_refused(u, c, key->name, (access_answer) { .verdict = ACCESS_DENIED,
                                                                         .why = DENIAL_JWT_CLAIM,
                                                                         .problem = u->problem });
        if (claims.not_before_us > node_date_us(u->identities.clock_start_us) + JWT_SKEW_S * UINT64_C(1000000))
                return log_if_refused(u, c, key->name, deny(DENIAL_NOT_YET_VALID));
        identity *who = identities_add_jwt(&u->identities, c->shown, key, &claims);
        return who != NULL ? log_if_refused(u, c, who->label, answer_of(who)) : no_memory;
}

/* NULL: there is no such user, or it has no password. */
static const Rq__AccessUser *find_user(const catalog_users *u, const char *name) {
        const Rq__AccessUser *user = access_find_user(catalog_of(u), rq_bytes_text(name));
        return user != NULL && user->password_hash[0] != '\0' ? user : NULL;
}

/* The catalog may have changed meanwhile: the outcome counts only if the hash is the same. */
static void on_hashed(void *arg, uint64_t check, const login *l, const char *stored, bool fits) {
        catalog_users *u = arg;
        const Rq__AccessUser *user = find_user(u, l->name);
        const bool as_now = user != NULL ? stored != NULL && strcmp(user->password_hash, stored) == 0 : stored == NULL;
        if (fits && as_now) {
                login_succeed(u->logins, l);
                (void) identities_add_password(&u->identities, l->shown, user); /* else it is checked again */
        } else {
                login_fail(u->logins, l, as_now);
        }
        u->hooks.on_checked(u->hooks.arg, check, STAGE_CONFIRMED, 0);
}

static const char *find_decoy(const catalog_users *u, const client_credentials *c) {
        const Rq__AccessCatalog *catalog = catalog_of(u);
        for (size_t i = 0; catalog != NULL && i < catalog->n_users; i++)
                if (catalog->users[i]->password_hash[0] != '\0')
                        return catalog->users[i]->password_hash;
        return c->decoy;
}

/* The catalog is confirmed for every name, so that the time doesn't tell which names there are. */
static access_answer check_password(catalog_users *u, const client_credentials *c, access_stage stage) {
        access_answer answer;
        login l;
        if (!is_confirmed(stage) && stage != STAGE_FAILED && !logins_know_wrong(u->logins, c->shown))
                return read_catalog(u, true);
        login_init(u->logins, c->shown, c->basic->user, c->peer, &l);
        if (!login_begin(u->logins, &l, &answer))
                return answer;
        const Rq__AccessUser *user = find_user(u, l.name);
        const char *decoy = find_decoy(u, c);
        if (decoy != NULL)
                return login_hash(u->logins, &l, c->basic->password, user != NULL ? user->password_hash : NULL, decoy,
                                  on_hashed, u);
        login_fail(u->logins, &l, true);
        return denied;
}

access_answer catalog_users_check(catalog_users *u, const client_credentials *c, access_stage stage) {
        const rq_bytes secret = c->basic != NULL ? c->basic->password : c->token;
        if (token_text_is_valid(secret))
                return check_token(u, c, secret, stage);
        return c->basic != NULL ? check_password(u, c, stage) : check_jwt(u, c, stage);
}

#include "auth/access.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
#include "core/access_cache.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "user_hash.h"
#include "users/password.h"
#include "users/users.h"

enum { LOOK_MS = 1000 };

typedef struct file_stamp { dev_t device; ino_t inode; off_t size; struct timespec changed, moved; } file_stamp;

struct access_control {
        rq_loop *loop;
        const char *file;        /* borrowed from the configuration */
        rq_users *users;         /* NULL: no -auth */
        metrics *metrics;
        const access_copy *copy;
        access_hooks hooks;
        void (*on_changed)(void *arg); /* NULL: nobody asks */

        rq_hash_key key;
        access_cache right;      /* headers of the file's users that were found good */
        logins *logins;
        catalog_users catalog;

        file_stamp stamp;        /* of the file that was read, or refused */
        uint64_t file_reads;
        rq_timer look;
};

static const access_answer unchecked = { .verdict = ACCESS_GRANTED, .may = RQ_MAY_ALL, .is_unchecked = true };

bool access_has_file(const access_control *a) { return a->users != NULL; }
void access_set_clock(access_control *a, uint64_t clock_start_us) {
        a->catalog.identities.clock_start_us = clock_start_us;
}

bool access_is_on(const access_control *a) { return a->users != NULL || a->copy->is_enabled; }

static bool is_open(const access_control *a) { return a->users == NULL && access_copy_is_off(a->copy); }
static rq_permissions everybody(const access_control *a) { return a->users != NULL ? rq_users_everybody(a->users) : 0; }

rq_permissions access_everybody(const access_control *a) { return a->users != NULL ? everybody(a) : RQ_MAY_ALL; }

bool access_file_has_user(const access_control *a, const char *name) {
        return a->users != NULL && rq_users_find(a->users, rq_bytes_text(name)) != NULL;
}

bool access_file_has_admin(const access_control *a) {
        for (size_t i = 0; a->users != NULL && i < rq_users_count(a->users); i++)
                if (rq_users_at(a->users, i)->may & RQ_MAY_ALL)
                        return true;
        return false;
}

/* --- users of the file ------------------------------------------------------ */

/* Its key changes with the user's name and password. */
static access_owner owner_of(const access_control *a, const rq_user *user) {
        const rq_hash128 name = rq_keyed_hash(&a->key, rq_bytes_text(user->name)),
                         password = rq_keyed_hash(&a->key, rq_bytes_text(user->password));
        const uint64_t both[] = { name.low, password.low };
        return (access_owner) { .owner = rq_keyed_hash(&a->key, rq_bytes_of(both, sizeof both)).low, .name = user->name,
                                .may = user->may | ROUTE_ANY_USER | ROUTE_NAMED };
}

uint64_t access_file_user(const access_control *a, rq_bytes name, rq_permissions needs) {
        const rq_user *user = a->users != NULL && name.size > 0 ? rq_users_find(a->users, name) : NULL;
        return user != NULL && rq_permissions_cover(user->may | everybody(a), needs) ? owner_of(a, user).owner | 1 : 0;
}

static access_answer answer_of(access_control *a, rq_permissions may, rq_permissions needed) {
        bool covered = rq_permissions_cover(may, needed);
        if (covered)
                a->metrics->http.auth_ok++;
        else
                a->metrics->http.auth_fail++;
        return (access_answer) { .verdict = covered ? ACCESS_GRANTED : ACCESS_DENIED, .may = covered ? may : 0 };
}

static rq_permissions password_was_right(access_control *a, const login *l, const rq_user *user) {
        const access_owner owner = owner_of(a, user);
        login_succeed(a->logins, l);
        access_cache_put(&a->right, l->shown, owner);
        return owner.may | everybody(a);
}

/* The users may have changed meanwhile: the password counts if it fits what the file says now. */
static void on_hashed(void *arg, uint64_t check, const login *l, const char *stored, bool fits) {
        access_control *a = arg;
        const rq_user *user = stored != NULL ? rq_users_find(a->users, rq_bytes_text(l->name)) : NULL;
        const bool as_now = user != NULL ? strcmp(user->password, stored) == 0 : stored == NULL;
        rq_permissions may = everybody(a);
        if (fits && as_now)
                may = password_was_right(a, l, user);
        else
                login_fail(a->logins, l, as_now);
        a->hooks.on_checked(a->hooks.arg, check, STAGE_DECIDED, may);
}

static access_answer check_password(access_control *a, const client_credentials *c, const rq_user *user,
                                    rq_permissions needed) {
        access_answer answer;
        login l;
        login_init(a->logins, c->shown, c->basic->user, c->peer, &l);
        if (!login_begin(a->logins, &l, &answer))
                return answer;
        if (user != NULL ? user->is_hashed : c->decoy != NULL)
                return login_hash(a->logins, &l, c->basic->password, user != NULL ? user->password : NULL, c->decoy,
                                  on_hashed, a);
        if (user != NULL && rq_password_equal(user->password, c->basic->password))
                return answer_of(a, password_was_right(a, &l, user), needed);
        login_fail(a->logins, &l, true);
        return (access_answer) { .verdict = ACCESS_DENIED };
}

/* --- requests --------------------------------------------------------------- */

/* Answers for credentials that are known to be right, or are being checked. False: they are neither. */
static bool check_cached(access_control *a, rq_hash128 shown, rq_permissions needed, uint64_t now_us,
                         access_stage stage, access_answer *ret_answer) {
        rq_permissions may;
        identity *who = access_copy_is_off(a->copy) ? NULL : identities_find(&a->catalog.identities, shown);
        const bool is_token = who != NULL && who->kind != IDENTITY_PASSWORD; /* a new file empties that cache */
        if (!is_token && a->users != NULL && access_cache_find(&a->right, shown, &may)) {
                *ret_answer = answer_of(a, may | everybody(a), needed);
                return true;
        }
        if (who != NULL && (!catalog_users_are_known(&a->catalog, now_us, stage, ret_answer) ||
                            catalog_users_check_cached(who, ret_answer)))
                return true;
        *ret_answer = (access_answer) { .verdict = ACCESS_LATER, .check = logins_find_check(a->logins, shown) };
        return ret_answer->check != 0;
}

/* The file decides for every name that it has. */
static access_answer check_new(access_control *a, client_credentials c, rq_permissions needed, access_stage stage) {
        if (c.basic != NULL && c.basic->user.size == 0 && token_text_is_valid(c.basic->password)) {
                c.token = c.basic->password; /* it names its user */
                c.basic = NULL;
        }
        const bool has_file = a->users != NULL, has_name = c.basic != NULL;
        const rq_user *user = has_file && has_name ? rq_users_find(a->users, c.basic->user) : NULL,
                      *hashed = has_file ? rq_users_any_hashed(a->users) : NULL;
        const bool is_valid = has_name ? c.basic->user.size > 0 && c.basic->user.size < LOGIN_NAME_BYTES
                                       : token_text_is_valid(c.token) || jwt_is_well_formed(c.token);
        access_answer answer;
        c.decoy = hashed != NULL ? hashed->password : NULL;
        if (!is_valid)
                return answer_of(a, everybody(a), needed);
        if (user != NULL)
                return check_password(a, &c, user, needed);
        if (access_copy_is_off(a->copy) && !catalog_users_are_absent(&a->catalog, &c, stage, &answer))
                return answer;
        if (access_copy_is_off(a->copy))
                return has_name ? check_password(a, &c, NULL, needed) : answer_of(a, everybody(a), needed);
        if (!catalog_users_are_known(&a->catalog, rq_clock_mono_us(), stage, &answer))
                return answer;
        return catalog_users_check(&a->catalog, &c, stage);
}

static access_answer check_credentials(access_control *a, const http_conn *conn, rq_bytes header, rq_permissions needs,
                                       uint64_t now_us, access_stage stage) {
        const rq_hash128 shown = rq_keyed_hash(&a->key, header);
        access_answer answer;
        basic_auth auth;
        http_peer peer;
        if (check_cached(a, shown, needs, now_us, stage, &answer))
                return answer;
        const rq_bytes token = basic_auth_bearer_token(header);
        const bool is_basic = !token_text_is_valid(token) && basic_auth_parse(header, &auth);
        http_conn_peer(conn, &peer);
        answer = check_new(a, (client_credentials) { .shown = shown, .basic = is_basic ? &auth : NULL, .token = token,
                                              .peer = &peer }, needs, stage);
        explicit_bzero(&auth, sizeof auth);
        return answer;
}

/* Without a file, while the store cannot say whether there are users. Operators must still see why it can't. */
static access_answer check_undecided(access_control *a, const route *r, access_stage stage) {
        enum { MONITORING = RQ_MAY_READY | RQ_MAY_STATUS | RQ_MAY_UI };
        access_answer answer = { .verdict = ACCESS_GRANTED, .may = MONITORING, .is_unchecked = true };
        if (r == NULL || r->rule.kind != RULE_CLUSTER || !rq_permissions_cover(MONITORING, r->needs))
                (void) catalog_users_are_known(&a->catalog, 0, stage, &answer);
        return answer;
}

static access_answer check_header(access_control *a, const http_conn *conn, rq_bytes header, rq_permissions needs,
                                  uint64_t now_us, access_stage stage) {
        if (header.size == 0)
                return answer_of(a, everybody(a) != 0 ? everybody(a) | ROUTE_ANY_USER : 0, needs);
        if (needs != ROUTE_ANY_USER && rq_permissions_cover(everybody(a), needs))
                return answer_of(a, everybody(a), needs);
        return check_credentials(a, conn, header, needs, now_us, stage);
}

rq_bytes access_token_user(access_control *a, rq_hash128 shown) {
        const char *name = a->users != NULL ? access_cache_name(&a->right, shown) : NULL;
        return name != NULL ? rq_bytes_text(name) : (rq_bytes) {0};
}

rq_bytes access_user(access_control *a, const http_conn *conn) {
        const rq_bytes header = a->users != NULL ? http_conn_request(conn)->authorization : (rq_bytes) {0};
        return header.size > 0 ? access_token_user(a, rq_keyed_hash(&a->key, header)) : header;
}

uint64_t access_key_user(access_control *a, const http_conn *conn) { return user_hash_of(access_user(a, conn)); }

access_answer access_check(access_control *a, http_conn *conn, const route *r, access_stage stage) {
        if (r->needs == ROUTE_OPEN)
                return (access_answer) { .verdict = ACCESS_GRANTED, .may = RQ_MAY_ALL };
        if (is_open(a))
                return unchecked;
        if (a->users == NULL && access_copy_is_undecided(a->copy))
                return check_undecided(a, r, stage);
        const http_request *request = http_conn_request(conn);
        const rq_bytes header = request->authorization;
        const uint64_t now_us = stage == STAGE_FIRST ? request->started_ns / 1000 : rq_clock_mono_us();
        /* The result of a write with a key belongs to its user, so a password is verified even if it is not needed.
         * If it cannot be verified, the request is anonymous. */
        if (request->idempotency_key.size > 0 && header.size > 0 && rq_permissions_cover(everybody(a), r->needs)) {
                const access_answer verified = check_credentials(a, conn, header, r->needs, now_us, stage);
                if (verified.identity == NULL && verified.verdict != ACCESS_DENIED &&
                    verified.verdict != ACCESS_SLOWED && verified.verdict != ACCESS_UNAVAILABLE)
                        return verified;
        }
        return check_header(a, conn, header, r->needs, now_us, stage);
}

enum { BEARER_BYTES_MAX = JWT_BYTES_MAX + 16 };

/* The header that has this token; empty: there is none, or it is too long to be valid. */
static rq_bytes bearer_of(rq_bytes token, char header[static BEARER_BYTES_MAX]) {
        static const char scheme[] = "Bearer ";
        if (token.size == 0 || token.size >= BEARER_BYTES_MAX - sizeof scheme)
                return (rq_bytes) {0};
        memcpy(header, scheme, sizeof scheme - 1);
        memcpy(header + sizeof scheme - 1, token.data, token.size);
        return rq_bytes_of(header, sizeof scheme - 1 + token.size);
}

access_answer access_check_token(access_control *a, const http_conn *conn, rq_bytes token, rq_permissions needs,
                                 access_stage stage) {
        char header[BEARER_BYTES_MAX];
        if (is_open(a))
                return unchecked;
        if (a->users == NULL && access_copy_is_undecided(a->copy))
                return check_undecided(a, NULL, stage);
        const access_answer answer = check_header(a, conn, bearer_of(token, header), needs, rq_clock_mono_us(), stage);
        explicit_bzero(header, sizeof header);
        return answer;
}

rq_hash128 access_token_hash(const access_control *a, rq_bytes token) {
        char header[BEARER_BYTES_MAX];
        const rq_hash128 hash = rq_keyed_hash(&a->key, bearer_of(token, header));
        explicit_bzero(header, sizeof header);
        return hash;
}

rq_hash128 access_identity(const access_control *a, rq_bytes authorization) {
        rq_hash128 owner = {0};
        basic_auth auth;
        if (a->users == NULL || !basic_auth_parse(authorization, &auth))
                return owner;
        owner = rq_keyed_hash(&a->key, rq_bytes_of(auth.text, auth.user.size + 1 + auth.password.size));
        explicit_bzero(&auth, sizeof auth);
        return owner;
}

rq_hash128 access_token_identity(const access_control *a, rq_bytes token) {
        char header[BEARER_BYTES_MAX];
        const rq_hash128 owner = access_identity(a, bearer_of(token, header));
        explicit_bzero(header, sizeof header);
        return owner;
}

rq_permissions access_may_still(access_control *a, rq_hash128 shown) {
        rq_permissions may = 0;
        if (is_open(a))
                return RQ_MAY_ALL;
        (void) access_cache_find(&a->right, shown, &may);
        return may | everybody(a);
}

access_client access_client_of(access_control *a, const http_conn *conn) {
        const rq_bytes header = http_conn_request(conn)->authorization;
        access_client client = { .may = access_is_on(a) ? everybody(a) : RQ_MAY_ALL };
        if (!access_is_on(a) || header.size == 0)
                return client;
        /* Nobody waits, so the copy of the catalog has to do as it is. */
        const access_answer answer = check_credentials(a, conn, header, ROUTE_ANY_USER, rq_clock_mono_us(),
                                                       STAGE_FAILED);
        client.is_pending = answer.verdict == ACCESS_LATER;
        client.identity = answer.identity;
        client.is_known = answer.identity != NULL || access_user(a, conn).size > 0;
        client.may |= answer.may;
        return client;
}

bool access_lacks(access_control *a, const http_conn *conn, const route *r, const char *request, const char *database,
                  char ret_text[static ACCESS_LACKS_BYTES]) {
        const rq_bytes header = http_conn_request(conn)->authorization;
        const rq_hash128 shown = rq_keyed_hash(&a->key, header);
        char names[RQ_PERMISSION_NAMES_BYTES], name[LOGIN_SHOWN_BYTES];
        rq_permissions may;
        http_peer peer;
        if (header.size == 0 || !access_cache_find(&a->right, shown, &may))
                return false;
        (void) rq_permission_names(r->needs & ~(may | everybody(a)), names);
        (void) snprintf(ret_text, ACCESS_LACKS_BYTES, "user %s lacks the permission %s",
                        login_show_name(access_cache_name(&a->right, shown), name), names);
        http_conn_peer(conn, &peer);
        logins_log_denial(a->logins, name, &peer, request, database, ret_text);
        return true;
}

/* --- nodes that join -------------------------------------------------------- */

static rq_permissions join_permission(bool read_replica) {
        return read_replica ? RQ_MAY_JOIN_READ_REPLICA : RQ_MAY_JOIN;
}

bool access_may_join(rq_permissions may, bool read_replica) {
        return rq_permissions_cover(may, join_permission(read_replica));
}

static bool split_credentials(rq_bytes text, basic_auth *ret_auth) {
        const uint8_t *colon = text.size <= sizeof ret_auth->text ? memchr(text.data, ':', text.size) : NULL;
        if (colon == NULL)
                return false;
        const size_t name_size = (size_t) (colon - text.data);
        memcpy(ret_auth->text, text.data, text.size);
        ret_auth->user = rq_bytes_of(ret_auth->text, name_size);
        ret_auth->password = rq_bytes_of(ret_auth->text + name_size + 1, text.size - name_size - 1);
        return memchr(text.data, '\0', text.size) == NULL;
}

/* A node repeats its request, so it need not wait for a read of the catalog. */
access_answer access_check_join(access_control *a, rq_bytes text, const char *address, bool read_replica) {
        const rq_permissions needed = join_permission(read_replica);
        const rq_hash128 shown = rq_keyed_hash(&a->key, text);
        access_answer answer;
        basic_auth auth;
        http_peer peer;
        if (!access_is_on(a) && !a->copy->is_damaged)
                return unchecked;
        if (text.size == 0 || rq_permissions_cover(everybody(a), needed))
                return answer_of(a, everybody(a), needed);
        if (!check_cached(a, shown, needed, rq_clock_mono_us(), STAGE_CONFIRMED, &answer)) {
                http_peer_of(address, &peer);
                const client_credentials c = { .shown = shown, .basic = split_credentials(text, &auth) ? &auth : NULL,
                                        .peer = &peer };
                answer = check_new(a, c, needed, STAGE_CONFIRMED);
                explicit_bzero(&auth, sizeof auth);
        }
        return answer.identity != NULL ? answer_of(a, answer.may, needed) : answer;
}

rq_err access_credentials_of(const access_control *a, const char *user, rq_buf *ret_credentials, rq_buf *problem) {
        return rq_users_credentials(a->users, a->file, user, ret_credentials, problem);
}

void access_catalog_changed(access_control *a) { logins_forget_wrong(a->logins); }

uint64_t access_users_stamp(const access_control *a) {
        const uint64_t state[] = { a->file_reads, access_copy_enforced_index(a->copy), a->copy->is_enabled };
        return access_is_on(a) ? rq_keyed_hash(&a->key, rq_bytes_of(state, sizeof state)).low >> 11 | 1 : 0;
}

void access_watch(access_control *a, void (*on_changed)(void *arg)) { a->on_changed = on_changed; }

/* --- the file --------------------------------------------------------------- */

static file_stamp stamp_of(const char *file) {
        struct stat st;
        if (stat(file, &st) != 0)
                return (file_stamp) {0};
        return (file_stamp) {
                .device = st.st_dev, .inode = st.st_ino, .size = st.st_size, .changed = st.st_mtim, .moved = st.st_ctim
        };
}

static bool same_time(struct timespec a, struct timespec b) { return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec; }

static bool same_stamp(const file_stamp *a, const file_stamp *b) {
        return a->device == b->device && a->inode == b->inode && a->size == b->size &&
               same_time(a->changed, b->changed) && same_time(a->moved, b->moved);
}

/* Forgets the remembered headers, but for users whose entry is as it was: they are served as
 * before. */
static void renew_remembered(access_control *a) {
        const size_t count = rq_users_count(a->users);
        RQ_CLEANUP(rq_freep) access_owner *owners = calloc(count + 1, sizeof *owners);
        for (size_t i = 0; owners != NULL && i < count; i++)
                owners[i] = owner_of(a, rq_users_at(a->users, i));
        access_cache_keep(&a->right, owners, owners != NULL ? count : 0);
        logins_forget_wrong(a->logins);
        identities_clear(&a->catalog.identities); /* the file may have taken one of their names */
}

static rq_err read_users(access_control *a, rq_buf *problem) {
        rq_users *users;
        a->stamp = stamp_of(a->file); /* before reading: a change in between is seen next time */
        rq_err r = rq_users_read(a->file, &users, problem);
        if (r < 0)
                return r;
        (void) rq_users_free(a->users);
        a->users = users;
        a->file_reads++;
        renew_remembered(a);
        if (a->on_changed != NULL)
                a->on_changed(a->hooks.arg);
        return RQ_OK;
}

void access_reload(access_control *a) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        if (a->file[0] == '\0')
                return;
        rq_err r = read_users(a, &problem);
        if (r >= 0)
                rq_log_event(LOG_NOTICE, RQ_MSG_RELOADED, "Users were read again: %zu in %s", rq_users_count(a->users),
                             a->file);
        else
                rq_log_event(LOG_ERR, RQ_MSG_RELOAD_FAILED, "The changed users are not used, the ones before are: %.*s",
                             r == RQ_ECONFIG ? (int) problem.size : 13,
                             r == RQ_ECONFIG ? (const char *) problem.data : "out of memory");
}

static void on_look(void *arg) {
        access_control *a = arg;
        file_stamp now = stamp_of(a->file);
        if (!same_stamp(&now, &a->stamp))
                access_reload(a);
        rq_timer_set(&a->look, LOOK_MS * 1000);
}

static rq_err open_users(access_control *a) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_err r = read_users(a, &problem);
        if (r == RQ_ECONFIG)
                rq_log_event(LOG_ERR, RQ_MSG_BAD_CONFIG, "%.*s", (int) problem.size, (const char *) problem.data);
        if (r >= 0)
                r = rq_timer_init(&a->look, a->loop, on_look, a);
        if (r < 0)
                return r;
        rq_timer_set(&a->look, LOOK_MS * 1000);
        rq_log_info("Users: %zu in %s", rq_users_count(a->users), a->file);
        return RQ_OK;
}

rq_err access_new(rq_loop *loop, const char *file, const access_copy *copy, metrics *counters,
                  const access_hooks *hooks, access_control **ret_access) {
        access_control *a = calloc(1, sizeof *a);
        if (a == NULL)
                return RQ_ENOMEM;
        a->loop = loop;
        a->file = file;
        a->metrics = counters;
        a->copy = copy;
        a->hooks = *hooks;
        rq_random_bytes(&a->key, sizeof a->key);
        a->logins = logins_new(loop, &a->key, counters);
        a->catalog = (catalog_users) { .logins = a->logins, .hooks = *hooks };
        identities_init(&a->catalog.identities, copy);
        const rq_err r = a->logins == NULL ? RQ_ENOMEM : file[0] != '\0' ? open_users(a) : RQ_OK;
        if (r < 0) {
                (void) access_free(a);
                return r;
        }
        *ret_access = a;
        return RQ_OK;
}

access_control *access_free(access_control *a) {
        if (a == NULL)
                return NULL;
        (void) logins_free(a->logins);
        identities_clear(&a->catalog.identities);
        rq_timer_done(&a->look);
        (void) rq_users_free(a->users);
        free(a);
        return NULL;
}

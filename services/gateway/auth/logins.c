#include "auth/logins.h"

#include <stdio.h>
#include <stdlib.h>

#include "auth/denial_quota.h"
#include "auth/password_thread.h"
#include "base/clock.h"
#include "core/access_cache.h"
#include "core/attempts.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "log/log_record.h"

/* How fast passwords may be tried: for one user from one address, and for all users from one
 * address. */
static const attempts_rate user_rate = { .burst = 10, .interval_ms = 1000 },
                           address_rate = { .burst = 50, .interval_ms = 200 };

/* A password that the thread is checking. Several requests may wait for it. */
typedef struct check {
        uint64_t id;             /* 0: free */
        login login;
        char *stored;            /* what it is checked against; NULL: nobody of that name, it never fits */
        login_hashed *done;
        void *arg;
} check;

struct logins {
        rq_loop *loop;
        const rq_hash_key *key;
        metrics *metrics;
        access_cache wrong;      /* a client that shows the same header again isn't guessing */
        attempts attempts;
        known_addresses known;
        password_thread *thread; /* NULL: no hash was ever checked */
        check checks[PASSWORD_JOBS_MAX];
        uint64_t last_check;
        denial_quota *failures;  /* by address */
        denial_quota *denials;   /* of the file's users */
};

logins *logins_new(rq_loop *loop, const rq_hash_key *key, metrics *counters) {
        logins *all = calloc(1, sizeof *all);
        if (all == NULL)
                return NULL;
        all->loop = loop;
        all->key = key;
        all->metrics = counters;
        all->failures = denial_quota_new(loop, DENIALS_OF_LOGINS);
        all->denials = denial_quota_new(loop, DENIALS_OF_USERS);
        return all->failures != NULL && all->denials != NULL ? all : logins_free(all);
}

logins *logins_free(logins *all) {
        if (all == NULL)
                return NULL;
        (void) password_thread_free(all->thread);
        (void) denial_quota_free(all->failures);
        (void) denial_quota_free(all->denials);
        for (size_t i = 0; i < PASSWORD_JOBS_MAX; i++)
                free(all->checks[i].stored);
        free(all);
        return NULL;
}

/* --- wrong passwords -------------------------------------------------------- */

const char *login_show_name(const char *name, char text[static LOGIN_SHOWN_BYTES]) {
        size_t size = 0;
        for (const char *p = name; *p != '\0' && size + 1 < LOGIN_SHOWN_BYTES; p++)
                text[size++] = *p >= ' ' && *p <= '~' ? *p : '?';
        text[size] = '\0';
        return text;
}

/* The address without its port, which is another one each time. "[::1]:4711" is ::1. */
static const char *address_of(const char *peer, char text[static HTTP_PEER_BYTES]) {
        const char *end = strrchr(peer, ':');
        size_t size = end != NULL ? (size_t) (end - peer) : strlen(peer);
        if (end != NULL && size > 2 && peer[0] == '[' && peer[size - 1] == ']') {
                peer++;
                size -= 2;
        }
        (void) snprintf(text, HTTP_PEER_BYTES, "%.*s", (int) size, peer);
        return text;
}

static void log_refused(logins *all, const login *l, const char *what) {
        char name[LOGIN_SHOWN_BYTES], user[LOGIN_SHOWN_BYTES + 16], client[HTTP_PEER_BYTES + 16],
                address[HTTP_PEER_BYTES];
        const char *fields[] = {
                RQ_MSG_LOGIN_REFUSED,
                rq_log_field_text(user, sizeof user, RQ_FIELD_USER, login_show_name(l->name, name)),
                rq_log_field_text(client, sizeof client, RQ_FIELD_CLIENT, address_of(l->peer, address)), NULL,
        };
        all->metrics->http.auth_fail++;
        if (rq_log_is_shown(LOG_WARNING) &&
            denial_quota_take(all->failures, rq_bytes_of(&l->keys[1], sizeof l->keys[1]), address, "other addresses"))
                rq_log_always(LOG_WARNING, fields, "%s: \"%s\" from %s", what, name, l->peer);
}

static void count_keys(logins *all, login *l, const http_peer *peer) {
        uint8_t text[sizeof peer->key + LOGIN_NAME_BYTES];
        size_t name_size = strlen(l->name);
        memcpy(text, peer->key, sizeof peer->key);
        memcpy(text + sizeof peer->key, l->name, name_size);
        l->keys[0] = rq_keyed_hash(all->key, rq_bytes_of(text, sizeof peer->key + name_size)).low;
        l->keys[1] = rq_keyed_hash(all->key, rq_bytes_of(peer->key, sizeof peer->key)).high;
        l->claim = (password_claim) {
                .address = l->keys[1], .user = rq_keyed_hash(all->key, rq_bytes_text(l->name)).low,
                .known = known_addresses_has(&all->known, l->keys[1], rq_clock_mono_us()),
        };
}

/* Counts a password that is to be looked at, and returns how long its client has to wait first.
 * Every password counts as wrong until it is found right. Many people may be behind an address that
 * a right one came from (a proxy, a NAT): there each name is counted alone, so that nobody keeps
 * the others out. */
static uint32_t take_attempt(logins *all, const login *l) {
        uint64_t now_us = rq_clock_mono_us();
        uint32_t wait_ms = attempts_take(&all->attempts, l->keys[0], user_rate, now_us);
        if (wait_ms > 0 || l->claim.known)
                return wait_ms;
        wait_ms = attempts_take(&all->attempts, l->keys[1], address_rate, now_us);
        if (wait_ms > 0)
                attempts_give_back(&all->attempts, l->keys[0], user_rate);
        return wait_ms;
}

static void give_attempt_back(logins *all, const login *l) {
        attempts_give_back(&all->attempts, l->keys[0], user_rate);
        if (!l->claim.known)
                attempts_give_back(&all->attempts, l->keys[1], address_rate);
}

void login_init(logins *all, rq_hash128 shown, rq_bytes name, const http_peer *peer, login *ret_login) {
        *ret_login = (login) { .shown = shown };
        if (name.size > 0)
                memcpy(ret_login->name, name.data, name.size);
        (void) snprintf(ret_login->peer, sizeof ret_login->peer, "%s", peer->text);
        count_keys(all, ret_login, peer);
}

bool logins_know_wrong(logins *all, rq_hash128 shown) {
        rq_permissions nothing;
        return access_cache_find(&all->wrong, shown, &nothing);
}

void logins_forget_wrong(logins *all) { access_cache_clear(&all->wrong); }

bool login_begin(logins *all, const login *l, access_answer *ret_answer) {
        if (logins_know_wrong(all, l->shown)) {
                login_fail(all, l, false);
                *ret_answer = (access_answer) { .verdict = ACCESS_DENIED };
                return false;
        }
        const uint32_t wait_ms = take_attempt(all, l);
        if (wait_ms == 0)
                return true;
        log_refused(all, l, "Too many wrong passwords, to be slowed");
        *ret_answer = (access_answer) { .verdict = ACCESS_SLOWED, .wait_s = wait_ms / 1000 + 1 };
        return false;
}

/* A right password is taken off the attempts, and its address is known from now on. */
void login_succeed(logins *all, const login *l) {
        give_attempt_back(all, l);
        known_addresses_put(&all->known, l->keys[1], rq_clock_mono_us());
}

void login_refuse(logins *all, const login *l, bool is_lasting, const char *why) {
        if (is_lasting)
                access_cache_put(&all->wrong, l->shown, (access_owner) {0});
        log_refused(all, l, why);
}

void login_fail(logins *all, const login *l, bool is_lasting) {
        login_refuse(all, l, is_lasting, "Wrong user name or password");
}

void logins_log_denial(logins *all, const char *name, const http_peer *peer, const char *request, const char *database,
                       const char *text) {
        char address[HTTP_PEER_BYTES];
        rq_log_fields fields;
        if (!denial_quota_take(all->denials, rq_bytes_text(name), name, name))
                return;
        rq_log_fields_begin(&fields, RQ_MSG_ACCESS_DENIED);
        rq_log_fields_text(&fields, RQ_FIELD_USER, rq_bytes_text(name));
        rq_log_fields_text(&fields, RQ_FIELD_CLIENT, rq_bytes_text(address_of(peer->text, address)));
        rq_log_fields_text(&fields, RQ_FIELD_DATABASE, rq_bytes_text(database));
        rq_log_always(LOG_WARNING, fields.list, "Refused %s from %s: %s", request, peer->text, text);
}

/* --- hashes ----------------------------------------------------------------- */

static void on_password(void *arg, uint64_t id, bool fits) {
        logins *all = arg;
        for (size_t i = 0; i < PASSWORD_JOBS_MAX; i++) {
                if (all->checks[i].id != id)
                        continue;
                const check c = all->checks[i];
                all->checks[i] = (check) {0};
                c.done(c.arg, id, &c.login, c.stored, fits && c.stored != NULL);
                if (c.stored != NULL)
                        explicit_bzero(c.stored, strlen(c.stored));
                free(c.stored);
                return;
        }
}

static check *find_place(logins *all, const password_claim *claim) {
        password_claim taken[PASSWORD_JOBS_MAX];
        check *place = NULL;
        size_t count = 0;
        for (size_t i = 0; i < PASSWORD_JOBS_MAX; i++)
                if (all->checks[i].id != 0)
                        taken[count++] = all->checks[i].login.claim;
                else
                        place = &all->checks[i];
        return password_place_allowed(taken, count, claim) ? place : NULL;
}

access_answer login_hash(logins *all, const login *l, rq_bytes password, const char *stored, const char *decoy,
                         login_hashed *done, void *arg) {
        check *place = find_place(all, &l->claim);
        char *copy = stored != NULL ? strdup(stored) : NULL;
        if (place == NULL || (stored != NULL && copy == NULL) ||
            (all->thread == NULL && password_thread_new(all->loop, on_password, all, &all->thread) < 0) ||
            password_thread_check(all->thread, all->last_check + 1, stored != NULL ? stored : decoy, password,
                                  &l->claim) < 0) {
                free(copy);
                give_attempt_back(all, l);
                return (access_answer) { .verdict = ACCESS_BUSY };
        }
        *place = (check) { .id = ++all->last_check, .login = *l, .stored = copy, .done = done, .arg = arg };
        return (access_answer) { .verdict = ACCESS_LATER, .check = place->id };
}

uint64_t logins_find_check(const logins *all, rq_hash128 shown) {
        for (size_t i = 0; i < PASSWORD_JOBS_MAX; i++)
                if (all->checks[i].id != 0 && rq_hash128_equal(all->checks[i].login.shown, shown))
                        return all->checks[i].id;
        return 0;
}

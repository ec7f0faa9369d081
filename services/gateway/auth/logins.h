/* Attempts to log in with a password, for the users of the file and of the catalog alike. Wrong passwords are slowed
 * down, remembered and logged. Hashes are checked on a thread. Only the loop's thread may call. */
#ifndef RQ_GATEWAY_LOGINS_H
#define RQ_GATEWAY_LOGINS_H

#include "auth/access_answer.h"
#include "base/keyed_hash.h"
#include "core/metrics.h"
#include "core/password_places.h"
#include "loop/loop.h"
#include "server/http_conn.h"

enum { LOGIN_NAME_BYTES = 256 }; /* with its NUL */

typedef struct logins logins;

typedef struct login {
        rq_hash128 shown;        /* of the header */
        char name[LOGIN_NAME_BYTES], peer[HTTP_PEER_BYTES];
        uint64_t keys[2];        /* of user and address, of the address */
        password_claim claim;
} login;

/* key and counters are borrowed. NULL: out of memory. */
logins *logins_new(rq_loop *loop, const rq_hash_key *key, metrics *counters);
logins *logins_free(logins *all); /* accepts NULL, returns it */

/* name is shorter than LOGIN_NAME_BYTES. */
void login_init(logins *all, rq_hash128 shown, rq_bytes name, const http_peer *peer, login *ret_login);

/* Counts the attempt. False: the password must not be looked at, and *ret_answer says why. */
bool login_begin(logins *all, const login *l, access_answer *ret_answer);

/* One of these follows login_begin(). */
void login_succeed(logins *all, const login *l);
/* is_lasting: the same header is refused at once, until logins_forget_wrong(). */
void login_fail(logins *all, const login *l, bool is_lasting);
/* The same for a token or JWT. why: what the log says instead of a wrong password. */
void login_refuse(logins *all, const login *l, bool is_lasting, const char *why);

/* Whether the header is remembered as wrong. */
bool logins_know_wrong(logins *all, rq_hash128 shown);
void logins_forget_wrong(logins *all);

/* stored: as given to login_hash(). */
typedef void login_hashed(void *arg, uint64_t check, const login *l, const char *stored, bool fits);

/* Has the thread check the password against `stored`. If that is NULL, it is checked against `decoy` and never fits, so
 * that the time doesn't tell which names there are. Returns ACCESS_LATER, and calls done later; or ACCESS_BUSY. */
access_answer login_hash(logins *all, const login *l, rq_bytes password, const char *stored, const char *decoy,
                         login_hashed *done, void *arg);

/* The check of this header that is under way; 0: there is none. */
uint64_t logins_find_check(const logins *all, rq_hash128 shown);

/* Logs, at a limited rate, that a user of the file lacks a permission. database: "" if there is none. */
void logins_log_denial(logins *all, const char *name, const http_peer *peer, const char *request, const char *database,
                       const char *text);

enum { LOGIN_SHOWN_BYTES = 64 };
/* A name from a stranger, as the log shows it: what would confuse a reader is replaced. Returns text. */
const char *login_show_name(const char *name, char text[static LOGIN_SHOWN_BYTES]);

#endif

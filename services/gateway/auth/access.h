/* Decides whether a request may be served: users and permissions (common/users) for HTTP.
 * Credentials that were found good are remembered. Hashed passwords are checked on a thread. Wrong
 * passwords are slowed down and logged. The file of users is read again when it changes. */
#ifndef RQ_GATEWAY_ACCESS_H
#define RQ_GATEWAY_ACCESS_H

#include <stdint.h>

#include "base/keyed_hash.h"
#include "core/metrics.h"
#include "core/route.h"
#include "server/http_conn.h"
#include "loop/loop.h"

typedef struct access_control access_control;

typedef enum access_verdict {
        ACCESS_GRANTED,
        ACCESS_DENIED,           /* credentials are missing, wrong, or not enough for this */
        ACCESS_LATER,            /* on_checked() will tell */
        ACCESS_SLOWED,           /* too many wrong passwords came lately: this one isn't looked at */
        ACCESS_BUSY,             /* too many passwords wait to be checked */
} access_verdict;

typedef struct access_answer {
        access_verdict verdict;
        rq_permissions may;      /* for ACCESS_GRANTED: all that it may do */
        uint64_t check;          /* for ACCESS_LATER: the number that on_checked() will name */
        uint32_t wait_s;         /* for ACCESS_SLOWED */
} access_answer;

/* file: "": everybody may do everything. on_checked: tells with `may` what the requests that wait
 * for `check` are allowed now. Errors: RQ_ECONFIG (the file; logged), RQ_ENOMEM. */
rq_err access_new(rq_loop *loop, const char *file, metrics *counters,
                  void (*on_checked)(void *arg, uint64_t check, rq_permissions may), void *arg,
                  access_control **ret_access);
access_control *access_free(access_control *a); /* accepts NULL, returns it */

/* Checks the request at hand of conn. */
access_answer access_check(access_control *a, http_conn *conn, const route *r);

/* The same, as if token had come as Authorization: Bearer. */
access_answer access_check_token(access_control *a, const http_conn *conn, rq_bytes token, rq_permissions needs);

/* Why the request at hand was denied, if its client is a user who lacks a permission; the log says so, too. Of a wrong
 * password, or none, nothing is told. False: that is it. */
enum { ACCESS_LACKS_BYTES = 160 };
bool access_lacks(access_control *a, const http_conn *conn, const route *r, char ret_text[static ACCESS_LACKS_BYTES]);

/* What a client that showed such a token may do now, as far as it is remembered that it was good. shown: of
 * access_token_hash(). */
rq_hash128 access_token_hash(const access_control *a, rq_bytes token);
rq_permissions access_may_still(access_control *a, rq_hash128 shown);

/* Tells users apart: the same for one name and password, in whatever form they come; 0: nobody is named. */
rq_hash128 access_identity(const access_control *a, rq_bytes authorization);
rq_hash128 access_token_identity(const access_control *a, rq_bytes token);

/* The user of a request or a token that was just granted, borrowed until the loop continues. Empty: no password was
 * verified. */
rq_bytes access_user(access_control *a, const http_conn *conn);
rq_bytes access_token_user(access_control *a, rq_hash128 shown);
/* That user as key_use.user (proto/key_use.h): the same on all nodes, and after a change of the password. 0: none. */
uint64_t access_key_user(access_control *a, const http_conn *conn);

/* Who asks, and what he may do. */
typedef struct access_client {
        bool is_pending;         /* the password is being checked: what follows holds for everybody */
        bool is_known;           /* name and password are those of a user */
        rq_permissions may;
} access_client;
access_client access_client_of(access_control *a, const http_conn *conn);

/* Checks a node that wants to join as a voter or as a read replica. credentials: "user:password",
 * from a stranger; empty: none. address: numeric host:port; wrong passwords are counted with it. */
access_answer access_check_join(access_control *a, rq_bytes credentials, const char *address, bool read_replica);
bool access_may_join(rq_permissions may, bool read_replica);

/* The credentials "user:password" of the user as whom this node joins; the caller wipes them. Only
 * if access_is_on(). Errors: those of rq_users_credentials(). */
rq_err access_credentials_of(const access_control *a, const char *user, rq_buf *ret_credentials, rq_buf *problem);

/* on_changed is called when other users were read. */
void access_watch(access_control *a, void (*on_changed)(void *arg));

/* Reads the file again. If it has a fault, that is logged, and the users stay as they are. */
void access_reload(access_control *a);

bool access_is_on(const access_control *a);

#endif

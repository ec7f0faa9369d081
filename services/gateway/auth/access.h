/* Authenticates requests. The -auth file (common/users) is consulted first, and its permissions are checked here. Any
 * other client is looked up in the access catalog (catalog_users.h). Credentials that were found good are remembered.
 * The file is read again when it changes. */
#ifndef RQ_GATEWAY_ACCESS_H
#define RQ_GATEWAY_ACCESS_H

#include <stdint.h>

#include "auth/catalog_users.h"
#include "base/keyed_hash.h"
#include "core/metrics.h"
#include "core/route.h"
#include "server/http_conn.h"
#include "loop/loop.h"

typedef struct access_control access_control;

/* file: "": there is none, and everybody may do everything unless access control is enabled. copy is borrowed.
 * Errors: RQ_ECONFIG (the file; logged), RQ_ENOMEM. */
rq_err access_new(rq_loop *loop, const char *file, const access_copy *copy, metrics *counters,
                  const access_hooks *hooks, access_control **ret_access);
access_control *access_free(access_control *a); /* accepts NULL, returns it; after all identities have ended */

/* Checks the request at hand of conn. */
access_answer access_check(access_control *a, http_conn *conn, const route *r, access_stage stage);

/* The same, as if token had come as Authorization: Bearer. */
access_answer access_check_token(access_control *a, const http_conn *conn, rq_bytes token, rq_permissions needs,
                                 access_stage stage);

/* Why the request at hand was denied, if its client is a user who lacks a permission; the log says so, too. Of a wrong
 * password, or none, nothing is told. False: that is it. request, database: for the log. */
enum { ACCESS_LACKS_BYTES = 160 };
bool access_lacks(access_control *a, const http_conn *conn, const route *r, const char *request, const char *database,
                  char ret_text[static ACCESS_LACKS_BYTES]);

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
        identity *identity;      /* NULL: it is no user of the catalog. Borrowed until the next check */
} access_client;
access_client access_client_of(access_control *a, const http_conn *conn);

/* Checks a node that wants to join as a voter or as a read replica. text: "user:password",
 * from a stranger; empty: none. address: numeric host:port; wrong passwords are counted with it. */
access_answer access_check_join(access_control *a, rq_bytes text, const char *address, bool read_replica);
bool access_may_join(rq_permissions may, bool read_replica);

/* The credentials "user:password" of the user as whom this node joins; the caller wipes them. Only
 * if access_has_file(). Errors: those of rq_users_credentials(). */
rq_err access_credentials_of(const access_control *a, const char *user, rq_buf *ret_credentials, rq_buf *problem);

/* An opaque number that changes with the file and the catalog. 0: there are no users. */
uint64_t access_users_stamp(const access_control *a);

/* on_changed is called when other users were read. */
void access_watch(access_control *a, void (*on_changed)(void *arg));

/* Reads the file again. If it has a fault, that is logged, and the users stay as they are. */
void access_reload(access_control *a);

/* The copy of the catalog has changed. */
void access_catalog_changed(access_control *a);

void access_set_clock(access_control *a, uint64_t clock_start_us); /* for node_date_us() */
bool access_is_on(const access_control *a); /* there is a file, or access control is enabled */
bool access_has_file(const access_control *a);
bool access_file_has_admin(const access_control *a);      /* a named user with `all` */
bool access_file_has_user(const access_control *a, const char *name);
/* Changes with the password of this user of the file. 0: there is no such user, or it lacks these permissions. */
uint64_t access_file_user(const access_control *a, rq_bytes name, rq_permissions needs);
rq_permissions access_everybody(const access_control *a); /* what "*" may; without a file, all */

#endif

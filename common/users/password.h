/* Hashes passwords, and tells whether a password fits a stored one. */
#ifndef RQ_USERS_PASSWORD_H
#define RQ_USERS_PASSWORD_H

#include <stdbool.h>

#include "base/bytes.h"

typedef enum rq_password_form {
        RQ_PASSWORD_PLAIN,
        RQ_PASSWORD_HASHED,      /* a hash that rq_password_fits_hash() can check */
        RQ_PASSWORD_UNKNOWN,     /* it looks like a hash ("$name$…"), but its kind isn't known, or isn't good enough */
        RQ_PASSWORD_CUT,         /* a hash of a known kind that lacks characters, or has more */
        RQ_PASSWORD_NO_LIBRARY,  /* a hash, and this machine has no libcrypt */
} rq_password_form;

rq_password_form rq_password_form_of(const char *text);

/* Compares in a time that depends on given's size alone. */
bool rq_password_equal(const char *stored, rq_bytes given);

/* Compares by crypt(3). That takes 1 to some 100 ms, and as much memory as the hash was made with.
 * So it is for a thread of its own. False also if the hash can't be computed, or given has a zero
 * byte. */
bool rq_password_fits_hash(const char *stored, rq_bytes given);

enum { RQ_PASSWORD_HASH_BYTES = 384 };

/* Hashes with yescrypt and a random salt, which takes as long. False: there is no libcrypt with yescrypt, or the
 * password is too long or has a zero byte. */
bool rq_password_hash(rq_bytes password, char ret_hash[static RQ_PASSWORD_HASH_BYTES]);

#endif

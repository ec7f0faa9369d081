/* Why credentials were refused, and what to do about it. docs/http-api.md lists where a client finds the text.
 *
 * Only the holder of a genuine token or JWT learns anything from the catalog: the check then names the reason. Any
 * other reason follows from the credentials' form alone, so it cannot reveal which users or tokens exist. */
#ifndef RQ_GATEWAY_DENIALS_H
#define RQ_GATEWAY_DENIALS_H

#include "auth/access_answer.h"
#include "base/bytes.h"

enum { DENIAL_TEXT_BYTES = 256 };

typedef struct denial_text {
        char reason[DENIAL_TEXT_BYTES]; /* cause and remedy, in printable ASCII */
        int body_size;                  /* this much of it is the body of the 401; released bodies stay as they were */
} denial_text;

/* answer: ACCESS_DENIED. is_enabled: access control is. */
denial_text denial_of_header(const access_answer *answer, rq_bytes authorization, bool is_enabled);
denial_text denial_of_token(const access_answer *answer, rq_bytes token, bool is_enabled);

const char *denial_cause(denial_id why);

#endif

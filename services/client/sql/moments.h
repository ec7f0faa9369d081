/* Moments of the past, as people name them, and a session that is for one of them, or for a branch. */
#ifndef RQ_CLIENT_SQL_MOMENTS_H
#define RQ_CLIENT_SQL_MOMENTS_H

#include "session/session.h"

enum { MOMENT_BYTES = 64 };

/* Whether text is a request number or a time. If not, reports an error that names the option. */
bool moment_check(session *s, const char *option, const char *text);

/* All requests of the session are for this moment from now on. False: it is invalid, which was reported. */
bool moment_enter(session *s, const char *text);

/* Whether a request with the parameter "complete" is worth repeating without it: no node has all of that history, or
 * the node is older than 0.7, and refuses the parameter. */
static inline bool moment_is_lacking(const http_answer *answer) {
        return answer->status == 410 || answer->status == 400;
}

/* Sends a read of a past state to a node that has exactly that state. False: it was sent again, to accept an earlier
 * one. The path must have a parameter. */
bool moment_send(http_client *http, const http_request *request, http_answer *answer);

/* Asks which state that is, says so, and stays with it: -10m would be another one with each statement. False: it was
 * said why there is none. */
bool moment_settle(session *s);

/* The same, but if the node has only an earlier state, the session stays with the point that was requested. */
bool moment_settle_if_complete(session *s);

/* Warns if the response is a copy of an earlier state than the session has settled on, as another node's may be. */
void moment_check_copy(const session *s, const http_answer *answer);

/* All requests of the session are for this branch from now on. id "new": one is made, as of that moment unless it is
 * NULL. False: it was said why not. */
bool moment_enter_branch(session *s, const char *id, const char *as_of);

#endif

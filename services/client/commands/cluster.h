/* The cluster commands that both programs have. In each command, words[0] is its name,
 * and words[count] is NULL. Failures are reported through session_error(). */
#ifndef RQ_CLIENT_COMMANDS_CLUSTER_H
#define RQ_CLIENT_COMMANDS_CLUSTER_H

#include "session/session.h"

void command_remove(session *s, int count, char **words);
void command_stepdown(session *s, int count, char **words);
void command_snapshot(session *s, int count, char **words);
void command_sysdump(session *s, int count, char **words);

/* Sends a request with a JSON body, which may be empty. Returns whether the status is 2xx, and reports any other. */
bool cluster_request(session *s, const char *method, rq_bytes path, rq_bytes body, http_answer *answer);

#endif

/* What a roll call means for access control. */
#ifndef RQ_GATEWAY_ACCESS_MEMBERS_H
#define RQ_GATEWAY_ACCESS_MEMBERS_H

#include <jansson.h>

#include "cluster/roll_call.h"

/* The ids of the members that have not confirmed. NULL: out of memory. */
json_t *access_members_unconfirmed(const roll *result);

/* Why access control must not be enabled, or disabled, with this member. Returns the kind of problem, and describes it;
 * NULL: there is none. */
const char *access_member_problem(const roll_member *m, bool enables, char ret_text[static FAILURE_TEXT_BYTES]);

/* The first such problem of any member. False: there is none. */
bool access_members_refuse(const roll *result, bool enables, failure_answer *ret_refusal);

#endif

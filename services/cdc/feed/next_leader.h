/* Chooses the node that is to lead in the place of a node that lacks changes. Pure: the status of rq-consensus in, a
 * name out. */
#ifndef RQ_CDC_NEXT_LEADER_H
#define RQ_CDC_NEXT_LEADER_H

#include "core/noted_place.h"

/* A voter that answers, and isn't known to lack them: another one at each try, while there are more. *ret_id: its node
 * id, which the caller frees; NULL: there is none, or no memory. */
void next_leader_find(rq_bytes status, const char *self, const noted_place *noted, unsigned tries, char **ret_id);

#endif

/* Users and joining. When this node leads, its consensus asks whether a node may join with the
 * credentials that it shows. When this node joins a cluster itself, its consensus is told what to
 * show (-join-as). Clients have nothing to do with either. */
#ifndef RQ_GATEWAY_JOIN_USERS_H
#define RQ_GATEWAY_JOIN_USERS_H

#include "state/gateway.h"

rq_err join_users_on_check(void *arg, ipc_link *link, const ipc_frame *frame); /* IPC_JOIN_CHECK; arg: the gateway */
void join_users_on_access(gateway *gw, uint64_t check, access_stage stage, rq_permissions may);
void join_users_on_link_down(gateway *gw);
void join_users_tell(gateway *gw); /* tells consensus; to be called when it is there, and when the users have changed */

#endif

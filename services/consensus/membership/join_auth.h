/* Decides with -auth whether a node may join. The users are the gateway's, which alone reads their
 * file. So the leader's consensus asks its gateway, and the joining node's gateway tells its
 * consensus what to show (-join-as). Nothing waits: as long as there is no response, the joining node
 * is told to ask again. */
#ifndef RQ_CONSENSUS_JOIN_AUTH_H
#define RQ_CONSENSUS_JOIN_AUTH_H

#include "context/part.h"

struct join_auth;
extern const part join_auth_part;
rq_err join_auth_init(struct join_auth *a, node_context *node);

typedef enum join_auth_verdict {
        JOIN_AUTH_GRANTED,
        JOIN_AUTH_DENIED,
        JOIN_AUTH_LATER,   /* the question is on its way to the gateway */
} join_auth_verdict;

/* Judges a node that asks this leader. Without -auth every node is granted. why: a constant text,
 * unless granted. */
join_auth_verdict join_auth_ask(struct join_auth *a, const peer_hello *from, const peers_join *join,
                                const char **ret_why);

/* The credentials that this node shows; see joining.h. */
bool join_auth_credentials(const struct join_auth *a, rq_bytes *ret_credentials);

/* A gateway is gone: the questions that it had are asked again. */
void join_auth_gateway_gone(struct join_auth *a);

/* Handlers of IPC_JOIN_CHECKED and IPC_JOIN_CREDENTIALS. Errors: RQ_EPROTO, RQ_ENOMEM. */
rq_err join_auth_on_checked(struct join_auth *a, ipc_link *link, const ipc_frame *frame);
rq_err join_auth_on_credentials(struct join_auth *a, ipc_link *link, const ipc_frame *frame);

#endif

/* Decides with -auth whether a node may join. The users are the gateway's, which alone reads their
 * file. So the leader's consensus asks its gateway, and the joining node's gateway tells its
 * consensus what to show (-join-as). Nothing waits: as long as there is no answer, the joining node
 * is told to ask again. */
#ifndef RQ_CONSENSUS_ADMISSION_H
#define RQ_CONSENSUS_ADMISSION_H

#include "node/consensus.h"

typedef struct admission admission;
rq_err admission_new(admission **ret_admission); /* RQ_ENOMEM */
admission *admission_free(admission *a);         /* wipes the credentials that it was told; accepts NULL, returns it */

typedef enum admission_verdict {
        ADMISSION_GRANTED,
        ADMISSION_DENIED,
        ADMISSION_LATER,   /* the question is on its way to the gateway */
} admission_verdict;

/* Judges a node that asks this leader. Without -auth every node is granted. why: a constant text,
 * unless granted. */
admission_verdict admission_ask(consensus *c, const peer_hello *from, const peers_join *join, const char **ret_why);

/* The credentials that this node shows; see joining.h. arg: the consensus. */
bool admission_credentials(void *arg, rq_bytes *ret_credentials);

/* A gateway is gone: the questions that it had are asked anew. */
void admission_gateway_gone(admission *a);

/* Handlers of IPC_JOIN_CHECKED and IPC_JOIN_CREDENTIALS. Errors: RQ_EPROTO, RQ_ENOMEM. */
rq_err admission_on_checked(void *arg, ipc_link *link, const ipc_frame *frame);
rq_err admission_on_credentials(void *arg, ipc_link *link, const ipc_frame *frame);

/* A witness has no gateway, and reads the password of -join-as itself, at its start. Errors, logged: RQ_ECONFIG,
 * RQ_ENOMEM. */
rq_err admission_read_own(consensus *c);

#endif

/* Asks the members of a cluster whether they are there, without being one of them: for rqd recover, while this node is
 * stopped. A node says who it is to whoever connects (HELLO). */
#ifndef RQ_CONSENSUS_ROLL_CALL_H
#define RQ_CONSENSUS_ROLL_CALL_H

#include "core/membership.h"
#include "tls/tls.h"

typedef enum roll_answer {
        ROLL_ABSENT,  /* nobody responds, or a node that is in another cluster or none */
        ROLL_PRESENT, /* a node of the cluster answers */
        ROLL_MUTE,    /* somebody accepts the connection, but is silent, or the TLS handshake fails */
} roll_answer;

/* What the witness says of its log. All is 0 if none answers. */
typedef struct roll_witness {
        uint32_t place; /* among the members */
        raft_index log_base, log_last;
} roll_witness;

/* Takes up to two seconds, and longer only to resolve names. The own address is called, too: this node is stopped, so
 * whoever answers there has the original of this folder. tls and ret_witness may be NULL. */
void roll_call(const membership *members, const rq_uuid *cluster_id, rq_tls *tls,
               roll_answer ret_roll[static MEMBERSHIP_COUNT_MAX], roll_witness *ret_witness);

/* Whether a majority of the voters can be there, once this node is started, too. */
bool roll_is_majority(const membership *members, raft_id self, const roll_answer roll[static MEMBERSHIP_COUNT_MAX]);

#endif

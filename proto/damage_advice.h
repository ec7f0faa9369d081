/* How a node ends the text of DATABASE_DAMAGED. The proxy also looks for it in the text of NOT_COMMITTED, which is the
 * code if the damage has ended a transaction. */
#ifndef RQ_PROTO_DAMAGE_ADVICE_H
#define RQ_PROTO_DAMAGE_ADVICE_H

#define DAMAGE_ADVICE "Use another node until this one has repaired it"
#define DAMAGE_ADVICE_IN_FULL                                                                                          \
        DAMAGE_ADVICE ". On a single node, salvage the database or restore a backup, as the manual describes"

#endif

/* The error of a statement whose transaction was lost in a failover, with a baton or a session token. A node reports
 * it, and rq-proxy counts it. */
#ifndef RQ_HRANA_LOST_TRANSACTION_H
#define RQ_HRANA_LOST_TRANSACTION_H

#define LOST_TRANSACTION_TEXT                                                                                          \
        "database is locked: the transaction was lost with the connection to its node, and none of it was committed. " \
        "Roll it back, and run it again"

#endif

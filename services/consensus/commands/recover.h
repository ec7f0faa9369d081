/* "rqd recover", on the directory of a stopped node. It shows what a cluster of this node alone would keep, asks which
 * members still run, and then recovers (membership/recovery.h), or prepares the node to join again (rejoining.h). */
#ifndef RQ_CONSENSUS_RECOVER_H
#define RQ_CONSENSUS_RECOVER_H

int recovery_main(int argc, char **argv); /* returns the exit code */

#endif

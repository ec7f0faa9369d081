/* rqd recover --rejoin: a node that was left behind by a recovery (left_behind.h) is to join the recovered cluster. All
 * that it has goes to DATA/before-TIME. In place of it there is a folder that says where to join. */
#ifndef RQ_CONSENSUS_REJOINING_H
#define RQ_CONSENSUS_REJOINING_H

#include "membership/founding.h"

/* dir_fd: of DATA/consensus. The node is stopped, and both are locked. Errors, logged: RQ_ECONFIG (it wasn't left
 * behind), RQ_EIO and the like; the node is whole then, or the command can be repeated. */
rq_err rejoining_prepare(int data_fd, int dir_fd, const char *data_dir);

/* rqd recover --rebuild: the same for a member whose cluster is well. f: what the folder knows; it isn't used any more
 * by the node that starts there, which joins as a new member. */
rq_err rejoining_rebuild(int data_fd, int dir_fd, const char *data_dir, const founding *f);

#endif

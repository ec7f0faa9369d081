/* The folder of a node that doesn't run, from a backup file (archive.h): a log that creates and loads each of its
 * databases, which the node applies at its first start. The node founds a cluster of its own. Blocks. */
#ifndef RQ_BACKUP_NODE_FOLDER_H
#define RQ_BACKUP_NODE_FOLDER_H

#include "base/bytes.h"
#include "base/err.h"
#include "full/fetch.h"

/* data_dir: is made if it isn't there; must not hold a node, nor an open file of it. After an error nothing of this is
 * left there. Errors: RQ_EEXIST, and others, with a sentence in *problem that says what to do. */
rq_err node_folder_make(const char *database, const fetched *f, const char *data_dir, rq_buf *problem);

#endif

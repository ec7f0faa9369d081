/* Commands that look at a node use its configuration. rqd writes what it was started with to RUN/rqd.conf. */
#ifndef RQ_CONFIG_LAST_RUN_H
#define RQ_CONFIG_LAST_RUN_H

#include "config/config.h"

#define RQ_PACKAGED_CONFIG   "/etc/rq/rq.conf"
#define RQ_PACKAGED_RUN_DIR  "/run/rq"
#define RQ_PACKAGED_DATA_DIR "/var/lib/rq"

/* Like rq_config_load(). Without -config, it reads that file first, and *argv becomes the words that do so. They are
 * valid until the next call. */
rq_err rq_config_load_last_run(const char *program, int argc, char ***argv, rq_config **ret_config,
                               rq_config_action *ret_action, rq_buf *ret_problem);

#endif

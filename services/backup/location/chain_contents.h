/* Finds out which databases a continuous backup holds, without restoring it. Blocks. */
#ifndef RQ_BACKUP_CHAIN_CONTENTS_H
#define RQ_BACKUP_CHAIN_CONTENTS_H

#include "point_in_time/moment.h"

typedef struct backup_contents {
        database_names names;
        bool is_empty; /* no database was written to */
} backup_contents;

/* As of the end of the log that follows `base`. Errors, with a sentence: RQ_ECORRUPT, those of sealed_get(). */
rq_err chain_contents_read(const chain_source *source, const chain_name *base, backup_contents *ret_contents,
                           rq_buf *problem);

/* As of the target. Stops reading at the first sign of data. False also if the backup can't be read. */
bool chain_is_empty(const chain_source *source, const chain_name *base, const moment_target *target);

#endif

/* The proof of a continuous backup: its latest moment is restored to a scratch folder, by the code that restores a lost
 * node, and the database is checked. So the copy is whole, and so is each segment of the log behind it. Blocks. */
#ifndef RQ_BACKUP_MOMENT_PROOF_H
#define RQ_BACKUP_MOMENT_PROOF_H

#include <stdatomic.h>

#include "point_in_time/moment.h"

/* scratch: a path that is free; nothing stays there. stop: as in database_check.h. Errors: RQ_ENOENT (there is no such
 * backup), RQ_ENOSPC (a tenth of the disk would not stay free), those of moment_restore() and database_check(). */
rq_err moment_prove(const chain_source *source, const char *chain, const char *scratch,
                    const atomic_bool *stop, moment_found *ret_found, rq_buf *problem);

#endif

/* Finds the request that applied a migration to a database. */
#ifndef RQ_RQCTL_HISTORY_MIGRATION_POINT_H
#define RQ_RQCTL_HISTORY_MIGRATION_POINT_H

#include "client/fleet/fleet.h"

/* migration: a version or a file's name, as rq_migrations has it. *ret_index: the entry before that request; 0: the
 * database doesn't have the migration. False: job->error says why it is unknown. */
bool migration_point_find(fleet_job *job, const char *migration, uint64_t *ret_index);

#endif

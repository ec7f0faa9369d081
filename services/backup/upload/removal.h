/* Retention of timestamped full backups. It counts and deletes only those of this cluster. The loop's, but for a thread
 * of its own. */
#ifndef RQ_BACKUP_REMOVAL_H
#define RQ_BACKUP_REMOVAL_H

#include <jansson.h>

#include "base/steady_clock.h"
#include "config/backup_file.h"
#include "loop/loop.h"

typedef struct removal removal;

/* config: borrowed. */
rq_err removal_new(rq_loop *loop, const backup_config *config, removal **ret_removal);
removal *removal_free(removal *r);
void removal_stop(removal *r); /* it ends soon; only removal_free() may follow */

/* good: the object that was just made and, if backups are proven, proven. It is the first that counts: later ones may
 * be no good, and stay. */
void removal_begin(removal *r, const char *good, const steady_clock *clock);

/* Adds its counter to those of uploads. */
void removal_put_figures(const removal *r, json_t *to);

#endif

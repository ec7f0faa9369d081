/* Proves each backup that this node has made: finds it as a restore would, fetches it to a scratch file, checks that,
 * and compares its content with what was uploaded. One at a time; of those that wait, the newest. The loop's, but for
 * a thread of its own. The outcome is logged, and told in /status and the metrics. */
#ifndef RQ_BACKUP_PROVER_H
#define RQ_BACKUP_PROVER_H

#include <jansson.h>

#include "config/backup_file.h"
#include "full/content_digest.h"
#include "loop/loop.h"

typedef struct prover prover;

/* Older backups may now expire. is_verified is false only as proof_lacks_space() allows. */
typedef void prover_good(void *arg, const char *key, bool is_verified);

/* folder: of the service, borrowed, as target is. */
rq_err prover_new(rq_loop *loop, const backup_target *target, const char *folder,
                  prover_good *on_good, void *arg, prover **ret_prover);
prover *prover_free(prover *p);
void prover_stop(prover *p); /* it ends soon; only prover_free() may follow */

/* An object of that name was just uploaded. digest: of the database file in it. */
void prover_take(prover *p, const char *key, const uint8_t digest[static CONTENT_DIGEST_BYTES]);

/* Adds its fields to what is told of backups. */
void prover_put_status(const prover *p, json_t *to);
/* other_failures: of the continuous backup, which count in the same figure. */
void prover_put_figures(const prover *p, uint64_t other_failures, json_t *to);

#endif

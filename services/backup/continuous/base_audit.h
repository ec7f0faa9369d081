/* Checks that a base copy is still stored, because uploads of segments also succeed in an emptied bucket or directory.
 * Belongs to the loop's thread. */
#ifndef RQ_BACKUP_BASE_AUDIT_H
#define RQ_BACKUP_BASE_AUDIT_H

#include "chain/chain_id.h"
#include "objects/worker.h"

typedef struct base_audit base_audit;

typedef struct base_audit_options {
        rq_loop *loop;
        worker *worker;
        const char *key;                               /* outlives it */
        void (*on_missing)(void *arg, uint64_t index); /* the audit has then stopped */
        void *arg;
} base_audit_options;

rq_err base_audit_new(const base_audit_options *options, base_audit **ret_audit);
base_audit *base_audit_free(base_audit *a); /* after its worker */

/* From now on, the chain must have a base copy of this entry, or a later one. */
void base_audit_watch(base_audit *a, const chain_id *chain, uint64_t index);
void base_audit_stop(base_audit *a);
/* A segment was stored, so the next check comes within seconds instead of minutes. */
void base_audit_note_segment(base_audit *a);

#endif

/* The gateways that are connected to this service, and rq-backup, which reads as they do. Each has
 * a number, by which its requests are known. */
#ifndef RQ_CONSENSUS_GATEWAYS_H
#define RQ_CONSENSUS_GATEWAYS_H

#include "ipc/ipc_link.h"

enum { GATEWAYS_MAX = 64 };

typedef struct gateways gateways;
gateways *gateways_new(void); /* NULL: no memory. free() ends it */

bool gateways_add(gateways *g, ipc_link *link);   /* false: there are too many */
uint32_t gateways_number(const ipc_link *link);   /* never used twice; 0: there was no place for this link */
void gateways_remove(gateways *g, ipc_link *link);

ipc_link *gateways_find(const gateways *g, uint32_t number); /* NULL: gone */

/* Walks over all: *cursor starts at 0; NULL at the end. */
ipc_link *gateways_next(const gateways *g, size_t *cursor);

#endif

/* Passes the events of the databases (registry/) to the other parts of the service. */
#ifndef RQ_STORE_DATABASES_H
#define RQ_STORE_DATABASES_H

#include "state/store.h"

/* Makes s->router, s->registry and s->db, which is closed. Errors: RQ_ENOMEM. */
rq_err store_databases_new(store *s);

/* Ends a service that is stopping, once its reads and writers have finished. */
void store_stop_if_done(store *s);

#endif

/* Joins the named databases (registry/) to the service: their results, conditions and sizes. */
#ifndef RQ_STORE_DATABASES_H
#define RQ_STORE_DATABASES_H

#include "state/store.h"

/* Makes s->router and s->registry. The default database must be running. Errors: RQ_ENOMEM. */
rq_err store_databases_new(store *s);

#endif

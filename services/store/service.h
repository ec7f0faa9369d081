/* Starts and stops the store service. */
#ifndef RQ_STORE_SERVICE_H
#define RQ_STORE_SERVICE_H

#include "state/store.h"

extern const rq_service_def store_service;

#endif

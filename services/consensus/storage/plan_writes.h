/* The writes in which a driver's plan brings its entries to the log: those that lie next to each
 * other in memory go in one. */
#ifndef RQ_CONSENSUS_PLAN_WRITES_H
#define RQ_CONSENSUS_PLAN_WRITES_H

#include <stdbool.h>

#include "core/driver.h"
#include "io/log_place.h"

/* *write: {0} before the first one, then the one before. hard: what the first one carries besides its
 * entries. Records are borrowed as driver_entry_piece() says. False: there are no more. */
bool plan_next_write(const driver *d, const driver_plan *plan, const log_write *hard, log_write *write);

#endif

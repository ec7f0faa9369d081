/* Logs long writes, and ends the process when one exceeds -write-time-limit. */
#ifndef RQ_STORE_WATCHDOG_H
#define RQ_STORE_WATCHDOG_H

#include "state/store.h"

void watchdog_tick(store *s); /* to be called about each second */

#endif

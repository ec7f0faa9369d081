/* The state of the store in one line, for /status and the supervisor. */
#ifndef RQ_STORE_CONDITION_H
#define RQ_STORE_CONDITION_H

#include "state/store.h"

char *store_condition(store *s, char *text, size_t size); /* returns text */
void store_tell_condition(store *s);                      /* tells the supervisor if it has changed */

#endif

/* Tells an operator, once, that foreign keys are made and not enforced. Who comes from libSQL expects them to be. */
#ifndef RQ_STORE_UNENFORCED_KEYS_H
#define RQ_STORE_UNENFORCED_KEYS_H

#include "execute/applier_entry.h"

/* To be called behind a statement that has changed the schema. */
void unenforced_keys_look(const entry_context *c, const char *sql);

#endif

/* Recognizes the log entries that need ACCESS_LEVEL. Version 0.4 would ignore their rights, and apply them without
 * restrictions. Pure. */
#ifndef RQ_PROTO_ACCESS_RECORD_H
#define RQ_PROTO_ACCESS_RECORD_H

#include "record.h"

/* Whether a record of this kind changes the access catalog, or carries a user's rights. */
bool record_uses_access(uint8_t kind, rq_bytes body);

#endif

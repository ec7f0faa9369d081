/* Names the database that a command changes, in its prompt and its result. */
#ifndef RQ_CLIENT_SESSION_TARGET_H
#define RQ_CLIENT_SESSION_TARGET_H

#include "session/session.h"

typedef struct target_database {
        database_choice database; /* empty: the cluster has no named databases, or the name is unavailable */
        bool is_fallback;         /* it is the default database, because nothing selects one */
        char note[128];           /* to append to a result, such as " (database: shop)"; or "" */
} target_database;

/* Finds the database that the session's requests reach. Unless an option names it, this asks the node, and reports no
 * errors. A user who cannot list the databases is told the name too, since there may be others. */
target_database target_database_find(session *s);

#endif

/* A session's temporary tables on the connection of a transaction (docs/internals/sessions.md#temporary-tables). SQLite
 * parses the whole schema of the database again whenever they are loaded or dropped. So the connection may hold them
 * for the session's next request, and is given to nobody else meanwhile (docs/internals/sessions.md#spares). One thread
 * at a time. */
#ifndef RQ_STORE_SESSION_TABLES_H
#define RQ_STORE_SESSION_TABLES_H

#include <stdatomic.h>

#include "execute/temporaries.h"
#include "value.pb-c.h"

enum { SESSION_TABLES_HELD_MAX = 32 }; /* connections of a node that hold some */

typedef struct session_tables {
        struct entry_context *context;
        temporaries *all;         /* NULL: the store keeps none */
        atomic_uint *held_count;  /* the node's */
        rq_buf image;             /* when the transaction began; empty: there were none */
        uint64_t version;         /* of that image */
        uint64_t saved_version;   /* what session_tables_save() has made of it; 0: nothing */
        uint64_t held_id, held_version; /* what the connection has outside of a transaction; id 0: nothing */
} session_tables;

void session_tables_done(session_tables *s);

/* Makes the tables with this number those of the connection, whose transaction has not used any. held_id must be 0 or
 * id. Errors: RQ_ENOENT: they are lost; those of temporary_image_put(). */
rq_err session_tables_enter(session_tables *s, uint64_t id);

/* Stores them for the session as they are now, if they were changed. Errors: RQ_ENOMEM, RQ_EIO, RQ_ENOSPC. */
rq_err session_tables_save(session_tables *s, uint64_t id, uint64_t clock_us);

/* To be called right before the transaction is rolled back. may_hold: it has changed no schema, and met no failure.
 * Unless the tables are held, context->has_temporary tells the caller to drop them. */
void session_tables_leave(session_tables *s, bool may_hold);

/* Whether the text could use one of the tables, or fire a temporary trigger. False only for a single statement. */
bool session_tables_may_concern(const session_tables *s, const Rq__Statement *text);

#endif

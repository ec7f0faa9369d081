/* The idle read connections of a database. A read borrows one, so no thread keeps a connection to a database
 * that is to be closed. Each database keeps one. Further ones expire, and all databases share a limit for them.
 * Any thread may call. */
#ifndef RQ_STORE_READER_CACHE_H
#define RQ_STORE_READER_CACHE_H

#include "read/db_read.h"

typedef struct reader_cache reader_cache;

reader_cache *reader_cache_new(void);               /* NULL: out of memory */
reader_cache *reader_cache_free(reader_cache *c);   /* closes the connections; none may be borrowed */

db_reader *reader_cache_take(reader_cache *c);      /* NULL: none is idle */
void reader_cache_put(reader_cache *c, db_reader *take_reader); /* closes it if enough are idle */

/* Closes connections that have been idle for some seconds. To be called about each second. */
void reader_cache_tick(reader_cache *c);

#endif

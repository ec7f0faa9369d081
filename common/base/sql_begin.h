/* The mode of a BEGIN statement. SQLite never sees a BEGIN that starts a transaction of several requests. */
#ifndef RQ_BASE_SQL_BEGIN_H
#define RQ_BASE_SQL_BEGIN_H

#include <stdbool.h>

#include "base/bytes.h"

/* Read-only is libSQL's READONLY, or the standard's READ ONLY. */
typedef enum sql_begin_mode {
        SQL_BEGINS_DEFERRED, SQL_BEGINS_READ_ONLY, SQL_BEGINS_IMMEDIATE, SQL_BEGINS_EXCLUSIVE, SQL_BEGINS_CONCURRENT
} sql_begin_mode;

enum { SQL_BEGIN_ERROR_BYTES = 160 };

sql_begin_mode sql_begin_mode_of(rq_bytes sql);
static inline bool sql_begins_to_write(sql_begin_mode mode) { return mode >= SQL_BEGINS_IMMEDIATE; }

/* Whether it has a mistyped mode, which would silently mean DEFERRED, or a second mode. Other words are ignored. */
bool sql_begin_has_error(rq_bytes sql, char ret_message[static SQL_BEGIN_ERROR_BYTES]);

#endif

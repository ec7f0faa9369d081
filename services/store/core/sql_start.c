#include "core/sql_start.h"

#include "core/sql_text.h"

rq_bytes sql_start(rq_bytes sql) {
        if (sql.size == 0) /* sql.data may be NULL then */
                return sql;
        size_t at = sql_scan_skip_space(sql, 0);
        while (at < sql.size && sql.data[at] == ';')
                at = sql_scan_skip_space(sql, at + 1);
        return rq_bytes_of(sql.data + at, sql.size - at);
}

/* A statement's result with the type of each value, as the protocol Hrana has it (its StmtResult).
 * It is written piece by piece for core/json_rows. Each head, row and end is a line of its own, and
 * there are no other line ends. So code that passes a result on needs no JSON parser to take it
 * apart (proto/README.md, Results).
 *
 *   {"cols":[{"name":"id","decltype":"INTEGER"}],"rows":[
 *   [{"type":"integer","value":"1"}],
 *   [{"type":"integer","value":"2"}]
 *   ],"affected_row_count":0,"last_insert_rowid":null}
 *
 * A result that failed is {"error":"...","code":"SQLITE_CONSTRAINT","extended_code":"..."}, or has
 * these members behind its rows. "offset":7 follows them if SQLite says where in the text the mistake is.
 * Errors of all functions: RQ_ENOMEM. */
#ifndef RQ_STORE_TYPED_ROWS_H
#define RQ_STORE_TYPED_ROWS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

rq_err typed_null(rq_buf *out);
rq_err typed_integer(rq_buf *out, int64_t value);
rq_err typed_real(rq_buf *out, double value);
rq_err typed_text(rq_buf *out, rq_bytes value);
rq_err typed_text_bytes(rq_buf *out, rq_bytes value); /* text that isn't UTF-8: a BLOB with "is_text":true */
rq_err typed_blob(rq_buf *out, rq_bytes value);

/* One member of "cols". type: as declared; NULL: there is none. */
rq_err typed_column(rq_buf *out, const char *name, const char *type);

/* What follows "rows". inserted: last_id is shown. */
rq_err typed_changes(rq_buf *out, int64_t changes, bool inserted, int64_t last_id);
/* extended_code: NULL: it is left out. offset: where it is in the statement's text, or -1. */
rq_err typed_error(rq_buf *out, const char *text, const char *code, const char *extended_code, int64_t offset);

#endif

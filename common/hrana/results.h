/* Results with types, as the store writes them (services/store/core/typed_rows.h): taken apart by their lines. */
#ifndef RQ_HRANA_RESULTS_H
#define RQ_HRANA_RESULTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "error_code.h"

typedef struct hrana_result {
        bool failed;
        rq_bytes whole;          /* if not failed: all of it, a StmtResult */
        rq_bytes head, rows, end; /* likewise: its parts; rows: each a line */
        rq_bytes error;          /* if failed: "error":"...","code":"..." */
} hrana_result;

/* Walks the results of a document; *at starts at 0. false: there are no more, and *ret_result.error, if it isn't empty,
 * is that of the request as a whole, "error":"...". */
bool hrana_results_next(rq_bytes document, size_t *at, hrana_result *ret_result);

/* Appends the result without its rows, if drops_rows. Errors: RQ_ENOMEM. */
rq_err hrana_result_append(rq_buf *out, const hrana_result *result, bool drops_rows);

/* Appends what a cursor gives for a step: its columns, each row, its end, a line each. result: NULL: the statement
 * answers nothing. Errors: RQ_ENOMEM. */
rq_err hrana_entries_append(rq_buf *out, uint32_t step, const hrana_result *result, bool drops_rows);

/* Appends {"message":"...","code":"...","extended_code":"..."},
which clients get. error: as above. Errors: RQ_ENOMEM. */
rq_err hrana_error_append(rq_buf *out, rq_bytes error);
/* Likewise, of a text of ours. extended: ERROR_NONE: there is no "extended_code". */
rq_err hrana_error_append_text(rq_buf *out, rq_bytes message, const char *code, error_code extended);

extern const char hrana_empty_result[]; /* of a statement that answers nothing */

#endif

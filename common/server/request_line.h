/* Lets people send more than ASCII in a request's target. curl does so with the text of a query,
 * and Go's server takes it, but our parser takes only ASCII. So the parser is shown another
 * character in place of each such byte. */
#ifndef RQ_REQUEST_LINE_H
#define RQ_REQUEST_LINE_H

#include "base/bytes.h"

/* The parser's view of data, which begins before the end of a request line. That is data
 * itself. If the line has more than ASCII, it is a copy of that line alone, and *size is the size
 * of the copy. NULL: out of memory. */
const char *request_line_shown(rq_buf *copy, const char *data, size_t *size);

#endif

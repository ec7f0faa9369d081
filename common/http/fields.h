/* Header fields and URL components. No I/O. */
#ifndef RQ_HTTP_FIELDS_H
#define RQ_HTTP_FIELDS_H

#include <stdbool.h>
#include <time.h>

#include "base/bytes.h"

/* Appends to the headers of a request. An empty value removes a header that libcurl would add. Errors: RQ_ENOMEM. */
rq_err rq_http_add_header(rq_buf *headers, const char *name, const char *value);

/* Copies a header's value from the headers of a response, without surrounding blanks. Returns false if the header is
 * missing, or if the value had to be truncated. */
bool rq_http_header(const rq_buf *headers, const char *name, char *value, size_t size);
/* The same for a header that is repeated. skipped: how many of its occurrences to pass over. */
bool rq_http_nth_header(const rq_buf *headers, const char *name, size_t skipped, char *value, size_t size);

/* Parses the value of a header such as Date. Returns -1 if it is not a date. */
time_t rq_http_date(const char *text);

/* Append percent-encoded text, followed by a NUL. The second keeps slashes. Errors: RQ_ENOMEM. */
rq_err rq_url_escape(rq_buf *out, rq_bytes text);
rq_err rq_url_escape_path(rq_buf *out, rq_bytes text);

#endif

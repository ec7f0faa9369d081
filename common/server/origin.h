/* Protection against requests that a web page of another origin makes through a visitor's browser. The browser adds
 * the credentials it knows, and reaches addresses that the page's author cannot. Pure functions of the header fields;
 * an absent field is empty. */
#ifndef RQ_ORIGIN_H
#define RQ_ORIGIN_H

#include <stdbool.h>

#include "base/bytes.h"

typedef struct origin_fields {
        rq_bytes origin, fetch_site;   /* Origin, Sec-Fetch-Site */
        rq_bytes host, forwarded_host; /* Host, X-Forwarded-Host */
} origin_fields;

/* Whether a browser sends a POST with this Content-Type to any server, without a CORS preflight. */
bool origin_skips_preflight(rq_bytes content_type);

/* Whether the request comes from a page that is neither the node's own nor covered by allowed, the value of
 * -http-allow-origin. A request with neither Origin nor Sec-Fetch-Site comes from a program, and is not foreign. */
bool origin_is_foreign(const origin_fields *fields, const char *allowed);

#endif

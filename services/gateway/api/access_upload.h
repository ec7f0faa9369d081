/* Receives the body of an import, a diff or a restore, and refuses it as soon as it cannot be within the limits. */
#ifndef RQ_GATEWAY_ACCESS_UPLOAD_H
#define RQ_GATEWAY_ACCESS_UPLOAD_H

#include "json/json_reader.h"

typedef struct access_upload access_upload;

/* NULL: out of memory. */
access_upload *access_upload_new(void);
access_upload *access_upload_free(access_upload *u);

/* Looks at the next part of the body. False: it describes more than ACCESS_OPERATIONS_MAX operations. Whatever else is
 * wrong with the body is left to its parser. */
bool access_upload_fits(access_upload *u, rq_bytes piece);

#endif

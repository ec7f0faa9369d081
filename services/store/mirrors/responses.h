/* The responses to mirrors. Each function leaves the end of its response in the job's `out`.
 * Errors of both: RQ_ENOMEM, and those of mirror_job.h. */
#ifndef RQ_STORE_MIRRORS_RESPONSES_H
#define RQ_STORE_MIRRORS_RESPONSES_H

#include "database/page_stream.h"
#include "mirrors/mirror_job.h"

/* response.c. Only MIRROR_WHOLE sends anything by itself. */
rq_err mirror_respond(mirror_job *j, const mirror_request *request);

/* response_0_6.c, for mirrors before version 0.7 */
rq_err mirror_respond_0_6(mirror_job *j, const page_question *question);
rq_uuid mirror_notes_0_6(uint64_t source); /* page_answer.notes */

#endif

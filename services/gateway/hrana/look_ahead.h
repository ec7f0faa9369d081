/* Looks at the statements that a request of Hrana has for its session, before it runs. */
#ifndef RQ_GATEWAY_HRANA_LOOK_AHEAD_H
#define RQ_GATEWAY_HRANA_LOOK_AHEAD_H

#include "hrana/run.h"

/* Whether the request has a statement that settings or a transaction may matter to. */
bool hrana_request_heeds(const hrana_stream *s, const hrana_request *request);
/* Whether it may write. */
bool hrana_request_writes(const hrana_stream *s, const hrana_request *request);
/* Whether one of its statements refers to SQL that the stream has not stored. */
bool hrana_request_lacks_text(const hrana_stream *s, const hrana_request *request);
/* Whether all of its statements are certain to be reads. */
bool hrana_request_only_reads(const hrana_stream *s, const hrana_request *request);
/* Whether it has no statement but COMMIT and ROLLBACK. */
bool hrana_request_only_ends(const hrana_stream *s, const hrana_request *request);

/* Whether such a statement may come from this step of the request on, or in a later request. */
bool hrana_is_followed(const hrana_run *run, uint32_t step);

#endif

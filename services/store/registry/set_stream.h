/* Turns a set of images into one sequence of chunks (core/set_format.h), so that consensus carries it like one image,
 * and small databases need no round trip each. The chunks that the receiver hasn't written yet stay in memory, because
 * their images may be closed when they are asked for again. All calls are the loop's. */
#ifndef RQ_STORE_SET_STREAM_H
#define RQ_STORE_SET_STREAM_H

#include "registry/set_source.h"

typedef struct set_stream set_stream;

/* source: borrowed, with its first part open. Errors: RQ_ENOMEM. */
rq_err set_stream_new(set_source *source, set_stream **ret_stream);
set_stream *set_stream_free(set_stream *s); /* accepts NULL */

/* About how long the sequence will be. It is known exactly only at its end. */
uint64_t set_stream_estimate(const set_stream *s);

/* As image_pump_read(). Errors: RQ_EINVAL (no chunk that is kept begins at from). */
rq_err set_stream_read(set_stream *s, uint64_t from, uint64_t until, uint64_t released);

/* The next chunk, borrowed until the next call. NULL: none is ready, or wanted.
 * Errors: RQ_EAGAIN (call again in a few milliseconds), RQ_ENOMEM, those of set_source_next(). */
rq_err set_stream_take(set_stream *s, const snapshot_chunk **ret_chunk);

#endif

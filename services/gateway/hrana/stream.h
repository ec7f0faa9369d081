/* A stream of Hrana: a session, and texts that its client has stored. */
#ifndef RQ_GATEWAY_HRANA_STREAM_H
#define RQ_GATEWAY_HRANA_STREAM_H

#include <stdbool.h>
#include <stdint.h>

#include "hrana/texts.h"
#include "session/session.h"

typedef struct hrana_stream {
        session session;
        uint32_t batons;         /* given so far (streams.h) */
        hrana_texts texts;
} hrana_stream;

/* Ends its transaction, if it has one, as by ROLLBACK; nothing is left of it but gw. */
void hrana_stream_end(hrana_stream *s);

/* Is there anything to remember until the next request? */
bool hrana_stream_is_idle(const hrana_stream *s);

/* false: it is neither given nor stored. */
static inline bool hrana_stream_sql(const hrana_stream *s, const hrana_sql *sql, rq_bytes *ret_text) {
        return hrana_texts_sql(&s->texts, sql, ret_text);
}

#endif

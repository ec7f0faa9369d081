#include "hrana/stream.h"

void hrana_stream_end(hrana_stream *s) {
        hrana_texts_done(&s->texts);
        session_end(&s->session);
        *s = (hrana_stream) { .session = { .gw = s->session.gw } };
}

bool hrana_stream_is_idle(const hrana_stream *s) {
        return !session_in_transaction(&s->session) && s->texts.count == 0;
}

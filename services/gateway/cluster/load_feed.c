/* The input of a load that the gateway itself provides: the plan of an undo, or the file of a past state. */
#include "cluster/load_private.h"

#include <stdio.h>

#include "load_chunk.h"
#include "request/tally.h"

typedef enum feed_state {
        FEED_IDLE,     /* it is asked when all that it gave is in chunks */
        FEED_ASKED,
        FEED_FLUSHING, /* what it gave is to be sent, even in an empty chunk */
        FEED_FLUSHED,  /* that chunk is in progress */
        FEED_COMPLETE,
} feed_state;

typedef struct fed_load {
        load load;
        void (*ask)(exchange *ex);
        feed_state state;
        rq_buf given;
        size_t taken_bytes; /* of those, what is in chunks already */
} fed_load;

static fed_load *fed_load_of(exchange *ex) { return (fed_load *) load_of(ex); }

static rq_err gather(fed_load *f) {
        load *l = &f->load;
        const size_t space = l->data.size < LOAD_CHUNK_DATA_BYTES ? LOAD_CHUNK_DATA_BYTES - l->data.size : 0,
                     left = f->given.size - f->taken_bytes, size = left < space ? left : space;
        const rq_err r = size > 0 ? rq_buf_append(&l->data, f->given.data + f->taken_bytes, size) : RQ_OK;
        if (r < 0)
                return r;
        /* One row can have a gigabyte: moving the rest after every chunk would take quadratic time. */
        f->taken_bytes += size;
        if (f->taken_bytes == f->given.size)
                f->taken_bytes = f->given.size = 0;
        l->is_gathered = f->state == FEED_COMPLETE && f->given.size == 0;
        return RQ_OK;
}

static void pump(load *l) {
        fed_load *f = (fed_load *) l;
        char text[96];
        if (l->phase == LOAD_SKIPPING) {
                load_succeed(l, rq_buf_bytes(&l->recorded));
                return;
        }
        if (gather(f) < 0) {
                (void) snprintf(text, sizeof text, "%s: out of memory", l->nothing_done);
                load_fail_busy(l, text);
                return;
        }
        if (f->state == FEED_FLUSHED && l->phase == LOAD_GATHERING)
                f->state = FEED_IDLE;
        if (f->state == FEED_IDLE && f->given.size == 0) {
                f->state = FEED_ASKED;
                f->ask(l->client);
        }
        const bool flushes = f->state == FEED_FLUSHING && f->given.size == 0;
        if (!load_is_due(l, flushes))
                return;
        if (flushes)
                f->state = FEED_FLUSHED;
        if (l->number == 0 && l->kind == LOAD_DATABASE)
                l->expected_bytes = load_file_bytes(rq_buf_bytes(&l->data));
        if (load_fits(l))
                load_send_next(l);
}

static bool release(load *l) {
        rq_buf_done(&((fed_load *) l)->given);
        return true;
}

void load_begin_fed(exchange *ex, const load_feed *feed) {
        static const load_input input = { .pump = pump, .release = release };
        load *l = load_new(ex, &input, sizeof(fed_load), feed->ignores_read_only ? LOAD_FORCED : LOAD_PLAIN);
        if (l == NULL)
                return;
        tally_write(ex);
        ((fed_load *) l)->ask = feed->ask;
        l->is_fed = true;
        l->nothing_done = feed->nothing_done;
        l->on_loaded = feed->on_loaded;
        l->kind = feed->on_loaded != NULL ? LOAD_DATABASE : LOAD_TEXT;
        if (l->kind == LOAD_DATABASE)
                l->key.size = 0;
        if (load_fed(ex, feed->begin) < 0)
                load_fail_busy(l, "out of memory, nothing was done");
        else
                pump(l);
}

rq_err load_fed(exchange *ex, rq_bytes data) { return rq_buf_append_bytes(&fed_load_of(ex)->given, data); }

void load_set_growth(exchange *ex, uint64_t bytes) { load_limit_set_growth(&load_of(ex)->limit, bytes); }

void load_go_on(exchange *ex, load_next next) {
        fed_load_of(ex)->state = next == LOAD_COMPLETE ? FEED_COMPLETE : next == LOAD_FLUSH ? FEED_FLUSHING : FEED_IDLE;
        pump(load_of(ex));
}

void load_give_up(exchange *ex, unsigned status, error_code error, const char *text) {
        load_fail_with(load_of(ex), status, error, text);
}

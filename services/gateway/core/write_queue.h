/* Queued writes: requests that are answered before they are done. Keeps them in order, and decides
 * when the next entry of the log is made, and of which of them. One batch is on its way at a time,
 * so that later writes can't overtake. Knows no clock and no messages: times are passed in, batches
 * are handed out. */
#ifndef RQ_GATEWAY_WRITE_QUEUE_H
#define RQ_GATEWAY_WRITE_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/list.h"
#include "core/request_scope.h"
#include "key_use.h"

typedef struct write_queue_limits {
        size_t count_max;        /* requests in the queue, including those on their way */
        size_t bytes_max;        /* bytes of their statements; a single one may be larger */
        size_t batch_bytes_max;  /* the same for one batch */
        size_t batch_count;      /* so many are sent at once, without waiting for more */
        uint64_t batch_wait_us;  /* how long writes wait until there are so many */
} write_queue_limits;

typedef struct queued_write {
        rq_list node;
        uint64_t sequence, queued_us;
        rq_buf statements;       /* owned; a run of messages/statement.h */
        rq_buf key;              /* owned; empty: none */
        uint32_t keep_s;         /* how long that is known; 0: as long as others */
        key_use use;             /* of the key */
        uint32_t statement_count; /* 0: it is a mark; whoever waits for it waits for all writes before it */
        request_scope scope;
        bool in_doubt;           /* the caller's: an earlier attempt may have been committed */
        bool is_unchecked;       /* the caller's, like the two that follow */
        struct identity *identity;
        struct database_rights *rights;
        uint64_t waiter;         /* the caller's id for the request that waits; 0: none does */
} queued_write;

typedef struct write_queue {
        write_queue_limits limits;
        rq_list waiting, in_flight;
        size_t count, in_flight_count, bytes; /* count: of both lists */
        uint64_t next_sequence, done_sequence; /* done: the last one whose batch has ended; 0: none has */
        uint64_t flush_to;       /* writes up to this sequence don't wait for more */
        uint64_t alone_to; /* writes up to this sequence go one by one, since their batch was refused as a whole */
        bool flushing;           /* from now on no write waits for more */
} write_queue;

/* Sequence numbers start above first_sequence. */
void write_queue_init(write_queue *q, const write_queue_limits *limits, uint64_t first_sequence);
void write_queue_done(write_queue *q); /* writes that are still in it are lost */

static inline bool write_queue_empty(const write_queue *q) { return q->count == 0; }

/* Whether there is room for a write of so many bytes. For a mark there always is. */
bool write_queue_has_room(const write_queue *q, size_t bytes);

/* Adds a write at the end. The caller has made sure that there is room. Takes *take_statements. The
 * write is borrowed until its batch ends. Errors: RQ_ENOMEM. */
rq_err write_queue_add(write_queue *q, rq_buf *take_statements, uint32_t statement_count, request_scope scope,
                       uint64_t now_us, queued_write **ret_write);

/* The writes that are there now don't wait for more any longer. */
void write_queue_flush(write_queue *q);

/* When the next batch is to be sent; 0: now; UINT64_MAX: nothing waits, or a batch is on its way. */
uint64_t write_queue_due_us(const write_queue *q);

/* Makes the next batch of the writes that wait, whether it is due or not. They are then in
 * q->in_flight, in order. No batch may be on its way. Returns how many they are. */
size_t write_queue_take(write_queue *q);

/* The batch did not happen, and may be tried again. Its writes wait as if they had never been
 * taken. alone: they go one by one. */
void write_queue_put_back(write_queue *q, bool alone);

/* Takes out a write that waits, and frees it. */
void write_queue_cancel(write_queue *q, queued_write *w);

/* The batch has ended. Returns its writes, one after the other, for the caller to free; NULL: there
 * are no more. */
queued_write *write_queue_next_ended(write_queue *q);
void write_queue_free_write(queued_write *w);

/* Why a queued write failed: JSON strings with their quotes. Both are empty if it didn't. A store of version 0.3 sends
 * no code. */
typedef struct write_error { rq_bytes text, code; } write_error;

/* Reads the answer to a batch: {"results":[{},{"error":"...","code":"..."},… It reads the result at *at, and
 * advances that. False: there is no further result. */
bool write_queue_next_result(rq_bytes answer, size_t *at, write_error *ret_error);

/* The end of that answer, which lists the writes whose keys were first used with other statements; empty: none. */
rq_bytes write_queue_reused_list(rq_bytes answer);
/* Whether the list begins with this write, counted from 0 without marks. If so, the write is taken from it. */
bool write_queue_take_reused(rq_bytes *list, size_t number);

#endif

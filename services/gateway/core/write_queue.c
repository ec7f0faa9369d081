#include "core/write_queue.h"

#include <stdlib.h>

#include "base/assert.h"

void write_queue_init(write_queue *q, const write_queue_limits *limits, uint64_t first_sequence) {
        *q = (write_queue) { .limits = *limits, .next_sequence = first_sequence + 1 };
        rq_list_init(&q->waiting);
        rq_list_init(&q->in_flight);
}

static queued_write *first_of(const rq_list *list) {
        return rq_list_empty(list) ? NULL : RQ_LIST_ENTRY(list->next, queued_write, node);
}

void write_queue_free_write(queued_write *w) {
        rq_buf_done(&w->statements);
        rq_buf_done(&w->key);
        free(w);
}

static void drop_all(rq_list *list) {
        for (queued_write *w; (w = first_of(list)) != NULL;) {
                rq_list_remove(&w->node);
                write_queue_free_write(w);
        }
}

void write_queue_done(write_queue *q) {
        drop_all(&q->in_flight);
        drop_all(&q->waiting);
        q->count = q->in_flight_count = q->bytes = 0;
}

bool write_queue_has_room(const write_queue *q, size_t bytes) {
        return q->count < q->limits.count_max && (q->bytes == 0 || q->bytes + bytes <= q->limits.bytes_max);
}

rq_err write_queue_add(write_queue *q, rq_buf *take_statements, uint32_t statement_count, request_scope scope,
                       uint64_t now_us, queued_write **ret_write) {
        queued_write *w = malloc(sizeof *w);
        if (w == NULL)
                return RQ_ENOMEM;
        *w = (queued_write) {
                .sequence = q->next_sequence++, .queued_us = now_us, .statements = *take_statements,
                .statement_count = statement_count, .scope = scope,
        };
        *take_statements = (rq_buf) {0};
        rq_list_append(&q->waiting, &w->node);
        q->count++;
        q->bytes += w->statements.size;
        if (statement_count == 0)
                write_queue_flush(q);
        *ret_write = w;
        return RQ_OK;
}

void write_queue_flush(write_queue *q) { q->flush_to = q->next_sequence - 1; }

uint64_t write_queue_due_us(const write_queue *q) {
        const queued_write *w = first_of(&q->waiting);
        if (w == NULL || q->in_flight_count > 0)
                return UINT64_MAX;
        if (q->flushing || w->sequence <= q->flush_to || w->sequence <= q->alone_to ||
            q->count >= q->limits.batch_count)
                return 0;
        return w->queued_us + q->limits.batch_wait_us;
}

size_t write_queue_take(write_queue *q) {
        size_t bytes = 0;
        rq_assert(q->in_flight_count == 0);
        for (queued_write *w; (w = first_of(&q->waiting)) != NULL;) {
                bool follows = q->in_flight_count > 0;
                if (follows &&
                    (bytes + w->statements.size > q->limits.batch_bytes_max || w->sequence <= q->alone_to + 1))
                        break;
                rq_list_remove(&w->node);
                rq_list_append(&q->in_flight, &w->node);
                q->in_flight_count++;
                bytes += w->statements.size;
        }
        return q->in_flight_count;
}

void write_queue_put_back(write_queue *q, bool alone) {
        if (alone && !rq_list_empty(&q->in_flight))
                q->alone_to = RQ_LIST_ENTRY(q->in_flight.prev, queued_write, node)->sequence;
        while (!rq_list_empty(&q->in_flight)) {
                rq_list *last = q->in_flight.prev;
                rq_list_remove(last);
                rq_list_append(q->waiting.next, last); /* before the first */
        }
        q->in_flight_count = 0;
}

void write_queue_cancel(write_queue *q, queued_write *w) {
        rq_list_remove(&w->node);
        q->count--;
        q->bytes -= w->statements.size;
        write_queue_free_write(w);
}

queued_write *write_queue_next_ended(write_queue *q) {
        queued_write *w = first_of(&q->in_flight);
        if (w == NULL)
                return NULL;
        rq_list_remove(&w->node);
        q->in_flight_count--;
        q->count--;
        q->bytes -= w->statements.size;
        q->done_sequence = w->sequence;
        return w;
}

/* Advances *at if this text is there. */
static bool take(rq_bytes json, size_t *at, const char *text) {
        const size_t size = strlen(text);
        const bool is_there = json.size - *at >= size && memcmp(json.data + *at, text, size) == 0;
        *at += is_there ? size : 0;
        return is_there;
}

/* The string at *at, with its quotes. False: there is none, or it has no end. */
static bool take_string(rq_bytes json, size_t *at, rq_bytes *ret_string) {
        const size_t start = *at;
        if (!take(json, at, "\""))
                return false;
        while (*at + 1 < json.size && json.data[*at] != '"')
                *at += json.data[*at] == '\\' ? 2 : 1;
        *ret_string = rq_bytes_of(json.data + start, *at + 1 - start);
        return take(json, at, "\"");
}

bool write_queue_next_result(rq_bytes answer, size_t *at, write_error *ret_error) {
        write_error error = {0};
        if (*at == 0 && !take(answer, at, "{\"results\":["))
                return false;
        (void) take(answer, at, ",");
        if (!take(answer, at, "{") || (take(answer, at, "\"error\":") && !take_string(answer, at, &error.text)) ||
            (take(answer, at, ",\"code\":") && !take_string(answer, at, &error.code)) || !take(answer, at, "}"))
                return false;
        *ret_error = error;
        return true;
}

rq_bytes write_queue_reused_list(rq_bytes answer) {
        write_error error;
        size_t at = 0;
        if (answer.size < 2 || answer.data[answer.size - 2] == '}') /* it ends with its last result */
                return (rq_bytes) {0};
        while (write_queue_next_result(answer, &at, &error))
                continue;
        return take(answer, &at, "],\"reused\":[") ? rq_bytes_of(answer.data + at, answer.size - at) : (rq_bytes) {0};
}

bool write_queue_take_reused(rq_bytes *list, size_t number) {
        size_t digits = 0, first = 0;
        while (digits < list->size && list->data[digits] >= '0' && list->data[digits] <= '9')
                first = first * 10 + (size_t) (list->data[digits++] - '0');
        if (digits == 0 || digits == list->size || first != number)
                return false;
        *list = rq_bytes_of(list->data + digits + 1, list->size - digits - 1);
        return true;
}

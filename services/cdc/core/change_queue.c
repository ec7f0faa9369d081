#include "core/change_queue.h"

#include <string.h>

#include "base/assert.h"
#include "base/json_text.h"

enum {
        KEPT_BYTES = 1024 * 1024, /* of an empty queue */
        MORE_BYTES = 1024 * 1024, /* the store never gives much more at once */
};

typedef struct queued_line {
        change_place next; /* what follows it */
        uint64_t end;      /* behind its comma, counted from the first byte of all */
} queued_line;

void change_queue_done(change_queue *q) {
        rq_buf_done(&q->lines);
        rq_buf_done(&q->ends);
        *q = (change_queue) {0};
}

/* --- what a line begins with ----------------------------------------------------------------- */

typedef struct line_head {
        change_place place;
        uint64_t ms;
        bool is_write;
        size_t size; /* up to the first event */
} line_head;

static bool read_text(rq_bytes line, size_t *at, const char *text) {
        const size_t size = strlen(text);
        if (line.size - *at < size || memcmp(line.data + *at, text, size) != 0)
                return false;
        *at += size;
        return true;
}

static bool read_number(rq_bytes line, size_t *at, const char *key, uint64_t *ret_number) {
        if (!read_text(line, at, key))
                return false;
        for (*ret_number = 0; *at < line.size && line.data[*at] >= '0' && line.data[*at] <= '9'; ++*at)
                *ret_number = *ret_number * 10 + (line.data[*at] - '0');
        return true;
}

/* {"index":5,"database":"shop","sequence":2,"commit_timestamp":17,"events":[ of which the middle three are optional. */
static bool read_head(rq_bytes line, line_head *ret) {
        *ret = (line_head) {0};
        if (!read_number(line, &ret->size, "{\"index\":", &ret->place.index))
                return false;
        if (read_text(line, &ret->size, ",\"database\":\""))
                while (ret->size < line.size && line.data[ret->size++] != '"')
                        continue;
        (void) read_number(line, &ret->size, ",\"sequence\":", &ret->place.sequence);
        ret->is_write = read_number(line, &ret->size, ",\"commit_timestamp\":", &ret->ms);
        return read_text(line, &ret->size, ",\"events\":[");
}

/* --- lines in --------------------------------------------------------------------------------- */

static size_t line_count(const change_queue *q) { return q->ends.size / sizeof(queued_line) - q->first; }

static queued_line *line_at(const change_queue *q, size_t number) {
        return (queued_line *) (void *) q->ends.data + number;
}

/* Drops the taken bytes once they are more than the rest: so each byte moves once at the most. */
static void drop_taken(change_queue *q) {
        const size_t count = line_count(q);
        if (q->sent < change_queue_bytes(q) || q->sent == 0)
                return;
        rq_buf_consume(&q->lines, q->sent);
        rq_buf_consume(&q->ends, q->first * sizeof(queued_line));
        q->last_at -= count > 0 ? q->sent : q->last_at;
        q->dropped += q->sent;
        q->sent = q->first = 0;
}

/* Notes the place after the last line, as far as is known. */
static void set_next(change_queue *q, change_place next) {
        if (line_count(q) > 0)
                line_at(q, q->first + line_count(q) - 1)->next = next;
}

/* Whether what is of this entry belongs to the last line, and there is room for so much more. Lines as rqlite has them
 * lack the sequence: the index tells. */
static bool continues(const change_queue *q, uint64_t index, size_t more) {
        return line_count(q) > 0 && q->last_index == index &&
               q->lines.size - q->last_at + more <= CHANGE_QUEUE_ENTRY_BYTES;
}

static rq_err add_line(change_queue *q, rq_bytes line) {
        static const char end[] = "]},";
        line_head head;
        queued_line added = {0};
        if (!read_head(line, &head))
                return RQ_EPROTO;
        rq_err r = rq_buf_reserve(&q->lines, line.size + 1);
        if (r < 0)
                return r;
        if (head.is_write && continues(q, head.place.index, line.size)) {
                q->lines.size -= sizeof end - 1;
                q->lines.data[q->lines.size++] = ',';
                line = rq_bytes_of(line.data + head.size, line.size - head.size);
        } else {
                set_next(q, head.place);
                r = rq_buf_append(&q->ends, &added, sizeof added);
                q->last_at = q->lines.size;
                q->last_index = head.is_write ? head.place.index : 0;
        }
        if (r >= 0)
                r = rq_buf_append_bytes(&q->lines, line);
        if (r >= 0)
                r = rq_buf_append_text(&q->lines, ",");
        if (r >= 0)
                line_at(q, q->first + line_count(q) - 1)->end = q->dropped + q->lines.size;
        return r;
}

rq_err change_queue_add(change_queue *q, rq_bytes lines, change_place next) {
        drop_taken(q);
        rq_err r = rq_buf_reserve(&q->lines, lines.size);
        while (r >= 0 && lines.size > 0) {
                const uint8_t *end = memchr(lines.data, '\n', lines.size);
                if (end == NULL)
                        return RQ_EPROTO;
                const size_t size = (size_t) (end - lines.data);
                r = add_line(q, rq_bytes_of(lines.data, size));
                lines = rq_bytes_of(lines.data + size + 1, lines.size - size - 1);
        }
        set_next(q, next);
        q->goes_on = continues(q, next.index, MORE_BYTES);
        return r;
}

/* --- bodies out ------------------------------------------------------------------------------- */

size_t change_queue_count(const change_queue *q) { return line_count(q) - q->goes_on; }

static rq_err put_head(const char *service_id, const char *node_id, rq_buf *body) {
        rq_err r = rq_buf_append_text(body, "{");
        if (r >= 0 && service_id != NULL) {
                r = rq_buf_append_text(body, "\"service_id\":");
                if (r >= 0)
                        r = json_text_append(body, rq_bytes_text(service_id));
                if (r >= 0)
                        r = rq_buf_append_text(body, ",");
        }
        if (r >= 0)
                r = rq_buf_append_text(body, "\"node_id\":");
        if (r >= 0)
                r = json_text_append(body, rq_bytes_text(node_id));
        return r < 0 ? r : rq_buf_append_text(body, ",\"payload\":[");
}

rq_err change_queue_take(change_queue *q, size_t count, const char *service_id, const char *node_id, rq_buf *body,
                         change_place *ret_end) {
        const size_t most = change_queue_count(q), taken = count < most ? count : most;
        rq_assert(taken > 0);
        const queued_line *last = line_at(q, q->first + taken - 1);
        const rq_bytes lines = rq_bytes_of(q->lines.data + q->sent, (size_t) (last->end - q->dropped) - q->sent);
        rq_err r = put_head(service_id, node_id, body);
        if (r >= 0)
                r = rq_buf_reserve(body, lines.size + 2);
        if (r >= 0)
                r = rq_buf_append(body, lines.data, lines.size - 1);
        if (r >= 0)
                r = rq_buf_append_text(body, "]}");
        if (r < 0)
                return r;
        *ret_end = last->next;
        q->sent += lines.size;
        q->first += taken;
        if (line_count(q) == 0 && q->lines.capacity > KEPT_BYTES) /* after a large row */
                change_queue_done(q);
        return RQ_OK;
}

uint64_t change_queue_oldest_ms(const change_queue *q) {
        line_head head = {0};
        if (line_count(q) > 0)
                (void) read_head(rq_bytes_of(q->lines.data + q->sent, change_queue_bytes(q)), &head);
        return head.ms;
}

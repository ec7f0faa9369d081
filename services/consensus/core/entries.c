#include "core/entries.h"

#include <stdlib.h>

#include "base/assert.h"

enum {
        CHUNK_BYTES = 1024 * 1024,
        PLACES_KEPT = 64, /* for entries_append(): a new term must not need a confirmation to begin, nor the other way
                             round */
};

/* Memory that entries lie in. It is filled from the front and never reused before it is freed, so
 * that a reader needs no copy. */
typedef struct chunk {
        struct chunk *next;
        uint32_t entry_count; /* held or staged */
        uint64_t wanted_until; /* 0, or the accepted term whose persist must be confirmed before the chunk goes */
        size_t size, used;
        uint8_t bytes[];
} chunk;

typedef struct slot {
        chunk *in;
        uint32_t offset, bytes;
} slot;

struct entries {
        slot slots[ENTRIES_COUNT_MAX]; /* ring by position: held, then staged */
        uint64_t head, tail;           /* the positions of the held ones are head .. tail - 1 */
        uint64_t first, last;          /* their indexes are first .. last */
        uint32_t staged;
        uint64_t bytes;                /* held and staged */
        uint64_t replaced_bytes;       /* in chunks that are wanted until a confirmation */
        uint64_t kept_bytes;
        uint64_t confirmed_term;
        bool has_gaps;                 /* chunks that aren't the oldest may be free */
        chunk *oldest, *newest;
};

entries *entries_new(uint64_t last_index) {
        entries *e = calloc(1, sizeof *e);
        if (e != NULL) {
                e->first = last_index + 1;
                e->last = last_index;
                e->kept_bytes = ENTRIES_BYTES;
        }
        return e;
}

entries *entries_free(entries *e) {
        if (e == NULL)
                return NULL;
        for (chunk *c = e->oldest, *next; c != NULL; c = next) {
                next = c->next;
                free(c);
        }
        free(e);
        return NULL;
}

static slot *slot_of(const entries *e, uint64_t position) {
        return (slot *) (uintptr_t) &e->slots[position & (ENTRIES_COUNT_MAX - 1)];
}

static const uint8_t *record_at(const entries *e, uint64_t position) {
        const slot *s = slot_of(e, position);
        return s->in->bytes + s->offset;
}

/* Of the held entry that has this index, or skips it. */
static uint64_t position_of(const entries *e, uint64_t index) {
        if (e->last + 1 - e->first == e->tail - e->head) /* none is a jump */
                return e->head + (index - e->first);
        uint64_t low = e->head, high = e->tail - 1;
        while (low < high) {
                const uint64_t middle = low + (high - low) / 2;
                if (record_peek_index(record_at(e, middle)) < index)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

static chunk *chunk_for(entries *e, size_t size) {
        if (e->newest != NULL && e->newest->size - e->newest->used >= size)
                return e->newest;
        chunk *c = malloc(sizeof *c + (size > CHUNK_BYTES ? size : CHUNK_BYTES));
        if (c == NULL)
                return NULL;
        *c = (chunk) { .size = size > CHUNK_BYTES ? size : CHUNK_BYTES };
        if (e->newest != NULL)
                e->newest->next = c;
        else
                e->oldest = c;
        e->newest = c;
        return c;
}

/* Notes that an entry lies at the end of the chunk, which has room for it. */
static void put_slot(entries *e, uint64_t position, chunk *c, size_t size) {
        *slot_of(e, position) = (slot) { .in = c, .offset = (uint32_t) c->used, .bytes = (uint32_t) size };
        c->used += size;
        c->entry_count++;
        e->bytes += size;
}

static uint64_t count_of(const entries *e) { return e->tail - e->head + e->staged; }

rq_err entries_stage(entries *e, rq_bytes body) {
        if (count_of(e) + PLACES_KEPT >= ENTRIES_COUNT_MAX)
                return RQ_EFULL;
        size_t size = RECORD_HEADER_BYTES + body.size;
        chunk *c = chunk_for(e, size);
        if (c == NULL)
                return RQ_ENOMEM;
        if (body.size > 0)
                memcpy(c->bytes + c->used + RECORD_HEADER_BYTES, body.data, body.size);
        put_slot(e, e->tail + e->staged, c, size);
        e->staged++;
        return RQ_OK;
}

uint32_t entries_staged(const entries *e) { return e->staged; }

static rq_bytes body_of(const slot *s) {
        return rq_bytes_of(s->in->bytes + s->offset + RECORD_HEADER_BYTES, s->bytes - RECORD_HEADER_BYTES);
}

rq_bytes entries_staged_body(const entries *e, uint32_t place) {
        rq_assert(place < e->staged);
        return body_of(slot_of(e, e->tail + place));
}

void entries_accept(entries *e, record_header *header) {
        rq_assert(e->staged > 0 && record_previous_index(header) == e->last);
        const slot *s = slot_of(e, e->tail++);
        record_header_encode(s->in->bytes + s->offset, header, body_of(s));
        e->last = header->index;
        e->staged--;
}

static void free_oldest(entries *e) {
        while (e->oldest != e->newest && e->oldest->entry_count == 0 && e->oldest->wanted_until == 0) {
                chunk *next = e->oldest->next;
                free(e->oldest);
                e->oldest = next;
        }
}

static chunk *forget(entries *e, uint64_t position) {
        slot *s = slot_of(e, position);
        chunk *c = s->in;
        e->bytes -= s->bytes;
        c->entry_count--;
        *s = (slot) {0};
        return c;
}

void entries_unstage(entries *e) {
        for (; e->staged > 0; e->staged--)
                (void) forget(e, e->tail + e->staged - 1);
}

rq_err entries_reserve(entries *e, uint32_t count, size_t bytes) {
        if (count > 0 && count_of(e) + count + PLACES_KEPT > ENTRIES_COUNT_MAX)
                return RQ_EFULL;
        return chunk_for(e, bytes) == NULL ? RQ_ENOMEM : RQ_OK;
}

void entries_append(entries *e, record_header *header, rq_bytes body) {
        size_t size = RECORD_HEADER_BYTES + body.size;
        chunk *c = e->newest;
        rq_assert(c != NULL && c->size - c->used >= size && count_of(e) < ENTRIES_COUNT_MAX &&
                  record_previous_index(header) == e->last);
        for (uint64_t place = e->staged; place > 0; place--)
                *slot_of(e, e->tail + place) = *slot_of(e, e->tail + place - 1);
        uint8_t *record = c->bytes + c->used;
        if (body.size > 0)
                memcpy(record + RECORD_HEADER_BYTES, body.data, body.size);
        record_header_encode(record, header, rq_bytes_of(record + RECORD_HEADER_BYTES, body.size));
        put_slot(e, e->tail++, c, size);
        e->last = header->index;
}

void entries_take(entries *e, uint64_t index, rq_bytes records) {
        chunk *c = e->newest;
        rq_assert(e->staged == 0 && index == e->last + 1 && c != NULL && c->size - c->used >= records.size);
        memcpy(c->bytes + c->used, records.data, records.size);
        for (size_t at = 0, size; at < records.size; at += size) {
                size = record_peek_bytes(records.data + at);
                put_slot(e, e->tail++, c, size);
                e->last = record_peek_index(records.data + at);
        }
        rq_assert(count_of(e) <= ENTRIES_COUNT_MAX);
}

void entries_truncate(entries *e, uint64_t index, uint64_t accepted_term) {
        rq_assert(e->staged == 0 && index > 0);
        while (e->last >= index && e->tail > e->head) {
                e->last = record_peek_previous_index(record_at(e, --e->tail));
                chunk *c = forget(e, e->tail);
                if (accepted_term <= e->confirmed_term)
                        continue;
                if (c->wanted_until == 0)
                        e->replaced_bytes += c->size;
                c->wanted_until = accepted_term;
        }
        e->has_gaps = true;
        if (e->first > index)
                e->first = index;
        if (e->last >= index)
                e->last = index - 1;
}

void entries_confirmed(entries *e, uint64_t accepted_term) {
        if (accepted_term <= e->confirmed_term)
                return;
        e->confirmed_term = accepted_term;
        e->has_gaps |= e->replaced_bytes > 0;
}

/* Frees chunks without entries, also those in the middle: older ones may stay for long. */
static void free_gaps(entries *e) {
        chunk **at = &e->oldest, *before = NULL;
        while (*at != NULL) {
                chunk *c = *at;
                if (c->wanted_until != 0 && c->wanted_until <= e->confirmed_term) {
                        e->replaced_bytes -= c->size;
                        c->wanted_until = 0;
                }
                if (c->entry_count == 0 && c->wanted_until == 0 && c != e->newest) {
                        *at = c->next;
                        free(c);
                        continue;
                }
                before = c;
                at = &c->next;
        }
        e->newest = before;
        e->has_gaps = false;
}

void entries_keep(entries *e, uint64_t bytes) { e->kept_bytes = bytes; }

void entries_trim(entries *e, uint64_t durable_index) {
        /* Half of the places stay free for new entries. */
        while (e->first <= e->last && e->first <= durable_index &&
               (e->bytes > e->kept_bytes || e->tail - e->head > ENTRIES_COUNT_MAX / 2)) {
                e->first = record_peek_index(record_at(e, e->head)) + 1;
                (void) forget(e, e->head++);
        }
        if (e->has_gaps)
                free_gaps(e);
        else
                free_oldest(e);
}

uint64_t entries_first(const entries *e) { return e->first; }
uint64_t entries_last(const entries *e) { return e->last; }
uint32_t entries_count(const entries *e, uint64_t first_index, uint64_t last_index) {
        return first_index > last_index ? 0 : (uint32_t) (position_of(e, last_index) + 1 - position_of(e, first_index));
}
uint64_t entries_bytes(const entries *e) { return e->bytes; }
uint64_t entries_replaced_bytes(const entries *e) { return e->replaced_bytes; }

rq_bytes entries_piece(const entries *e, uint64_t first_index, uint64_t last_index, size_t bytes_max,
                       uint64_t *ret_last_index) {
        rq_assert(first_index >= e->first && first_index <= last_index && last_index <= e->last);
        uint64_t position = position_of(e, first_index);
        const uint64_t last_position = position_of(e, last_index);
        const slot *s = slot_of(e, position);
        rq_bytes piece = rq_bytes_of(s->in->bytes + s->offset, s->bytes);
        for (; position < last_position; position++) {
                const slot *next = slot_of(e, position + 1);
                if (next->in != s->in || next->offset != s->offset + piece.size || piece.size + next->bytes > bytes_max)
                        break;
                piece.size += next->bytes;
        }
        *ret_last_index = record_peek_index(record_at(e, position));
        return piece;
}

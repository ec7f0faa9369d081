#include "core/mirror_table.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/keyed_hash.h"
#include "base/utf8.h"

/* A row:  0 u64 key   8 u64 database   16 u64 index   24 u64 silence   32 u64 lag   40 u8 phase
 *        41 for each label: u8 size, its bytes */
enum { ROW_HEAD_BYTES = 41, LABELS_BYTES_MAX = LABEL_COUNT * (1 + MIRROR_TEXT_BYTES_MAX) };

#define SECOND_US UINT64_C(1000000)

typedef struct mirrored_database {
        uint64_t number;
        rq_list mirrors;                    /* the longest silent first */
        size_t count, visits;
        uint64_t current_index, current_us; /* a mirror with this index was current then, so all such mirrors were */
} mirrored_database;

typedef struct entry {
        rq_list in_all, in_database;
        mirrored_database *database;
        uint64_t key, serial;
        uint64_t visit;      /* the serial number of its last request; 0: that has ended */
        mirror_phase phase;
        uint64_t index, asked_us;
        uint64_t served_us;  /* of its last whole response; 0: none */
        uint64_t current_us; /* 0: not known */
        uint64_t sent_index; /* it has this state as of served_us, unless its next request says otherwise */
        rq_buf labels;
} entry;

const char *mirror_phase_name(mirror_phase phase) {
        static const char *const names[MIRROR_PHASES] = { "current", "catching_up", "first_copy", "silent" };
        return names[phase];
}

/* --- entries ------------------------------------------------------------------ */

static void release_if_unused(mirror_table *t, mirrored_database *d) {
        if (d->count + d->visits == 0)
                free(rq_table_remove(&t->databases, d->number));
}

/* Leaves its database to release_if_unused(). */
static void remove_entry(mirror_table *t, entry *e) {
        e->database->count--;
        rq_list_remove(&e->in_all);
        rq_list_remove(&e->in_database);
        (void) rq_table_remove(&t->by_key, e->key);
        rq_buf_done(&e->labels);
        free(e);
}

static void remove_all(mirror_table *t, mirrored_database *d) {
        for (rq_list *at = d->mirrors.next, *next; at != &d->mirrors; at = next) {
                next = at->next;
                remove_entry(t, RQ_LIST_ENTRY(at, entry, in_database));
        }
}

static void make_space(mirror_table *t, mirrored_database *own) {
        mirrored_database *largest = own, *d;
        uint64_t number;
        if (own->count < MIRRORS_OF_DATABASE_MAX && t->by_key.count < MIRRORS_MAX)
                return;
        for (size_t cursor = 0; own->count < MIRRORS_OF_DATABASE_MAX &&
                                (d = rq_table_next(&t->databases, &cursor, &number)) != NULL;)
                if (d->count > largest->count)
                        largest = d;
        rq_assert(!rq_list_empty(&largest->mirrors));
        remove_entry(t, RQ_LIST_ENTRY(largest->mirrors.next, entry, in_database));
        release_if_unused(t, largest);
}

static entry *add_entry(mirror_table *t, mirrored_database *d, uint64_t key) {
        make_space(t, d);
        entry *e = calloc(1, sizeof *e);
        if (e == NULL || rq_table_put(&t->by_key, key, e) < 0) {
                free(e);
                return NULL;
        }
        *e = (entry) { .database = d, .key = key, .serial = ++t->serial };
        rq_list_append(&t->all, &e->in_all);
        rq_list_append(&d->mirrors, &e->in_database);
        d->count++;
        return e;
}

static mirrored_database *find_or_add_database(mirror_table *t, uint64_t number) {
        mirrored_database *d = rq_table_get(&t->databases, number);
        if (d != NULL)
                return d;
        d = calloc(1, sizeof *d);
        if (d == NULL || rq_table_put(&t->databases, number, d) < 0) {
                free(d);
                return NULL;
        }
        d->number = number;
        rq_list_init(&d->mirrors);
        return d;
}

static void remove_expired(mirror_table *t, uint64_t now_us) {
        for (rq_list *at = t->all.next, *next; at != &t->all; at = next) {
                entry *e = RQ_LIST_ENTRY(at, entry, in_all);
                mirrored_database *d = e->database;
                next = at->next;
                if (e->visit != 0 || now_us - e->asked_us < MIRROR_KEPT_S * SECOND_US)
                        continue;
                remove_entry(t, e);
                release_if_unused(t, d);
        }
}

void mirror_table_drop(mirror_table *t, uint64_t database) {
        mirrored_database *d = rq_table_get(&t->databases, database);
        if (d == NULL)
                return;
        remove_all(t, d);
        release_if_unused(t, d);
}

void mirror_table_init(mirror_table *t) {
        *t = (mirror_table) {0};
        rq_list_init(&t->all);
}

void mirror_table_done(mirror_table *t) {
        mirrored_database *d;
        uint64_t number;
        for (size_t cursor = 0; (d = rq_table_next(&t->databases, &cursor, &number)) != NULL; free(d))
                remove_all(t, d);
        rq_table_done(&t->databases);
        rq_table_done(&t->by_key);
}

/* --- requests ----------------------------------------------------------------- */

/* Replaces control characters, and bytes that are not UTF-8. Returns the end. */
static uint8_t *put_label(uint8_t *out, rq_bytes text) {
        size_t at = 0;
        while (at < text.size) {
                const size_t size = utf8_sequence(text.data + at, text.size - at);
                const bool is_shown = size > 0 && text.data[at] >= ' ' && text.data[at] != 0x7f;
                if (at + (is_shown ? size : 1) > MIRROR_TEXT_BYTES_MAX)
                        break;
                memcpy(out + 1 + at, is_shown ? text.data + at : (const uint8_t *) "?", is_shown ? size : 1);
                at += is_shown ? size : 1;
        }
        out[0] = (uint8_t) at;
        return out + 1 + at;
}

/* A mirror with a name stays the same when its address or token changes. Another user cannot pass for it. */
static uint64_t key_of(const mirror_row *request) {
        const rq_bytes *labels = request->labels;
        uint8_t text[8 + LABELS_BYTES_MAX];
        rq_put_u64(text, request->database);
        uint8_t *end = put_label(put_label(text + 8, labels[LABEL_USER]), labels[LABEL_NAME]);
        if (labels[LABEL_NAME].size == 0)
                end = put_label(put_label(end, labels[LABEL_TOKEN]), labels[LABEL_ADDRESS]);
        return rq_keyed_hash(&(rq_hash_key) {0}, rq_bytes_of(text, (size_t) (end - text))).low;
}

static rq_err set_labels(entry *e, const mirror_row *request) {
        uint8_t text[LABELS_BYTES_MAX], *end = text;
        for (size_t i = 0; i < LABEL_COUNT; i++)
                end = put_label(end, request->labels[i]);
        e->labels.size = 0;
        return rq_buf_append(&e->labels, text, (size_t) (end - text));
}

mirror_visit mirror_table_begin(mirror_table *t, const mirror_row *request, uint64_t now_us) {
        const uint64_t key = key_of(request);
        mirrored_database *d = find_or_add_database(t, request->database);
        if (d == NULL)
                return (mirror_visit) {0};
        d->visits++;
        entry *e = rq_table_get(&t->by_key, key);
        const mirror_visit visit = { .database = d->number, .key = key, .serial = ++t->serial, .is_known = e != NULL };
        e = e ?: add_entry(t, d, key);
        if (e == NULL || e->database != d)
                return visit;
        if (set_labels(e, request) < 0) {
                remove_entry(t, e);
                return visit;
        }
        if (request->phase == MIRROR_FIRST_COPY)
                e->current_us = 0;
        else if (request->index > e->index && e->served_us > e->current_us) /* it has applied the last response */
                e->current_us = e->served_us;
        e->visit = visit.serial;
        e->phase = request->phase;
        e->index = request->index;
        e->asked_us = now_us;
        e->sent_index = 0;
        rq_list_remove(&e->in_database);
        rq_list_append(&d->mirrors, &e->in_database);
        return visit;
}

void mirror_table_end(mirror_table *t, mirror_visit visit, mirror_outcome outcome, uint64_t now_us) {
        if (visit.serial == 0)
                return;
        mirrored_database *d = rq_table_get(&t->databases, visit.database);
        entry *e = rq_table_get(&t->by_key, visit.key);
        if (e != NULL && e->visit == visit.serial) { /* else it has given up on this request, and sent another */
                e->visit = 0;
                e->sent_index = outcome.sent_index;
                if (outcome.was_current) {
                        e->current_us = d->current_us = now_us;
                        d->current_index = e->index;
                }
                if (outcome.was_served)
                        e->served_us = now_us;
                else
                        e->phase = MIRROR_SILENT;
        }
        d->visits--;
        release_if_unused(t, d);
}

size_t mirror_table_visits(const mirror_table *t, uint64_t database) {
        const mirrored_database *d = rq_table_get(&t->databases, database);
        return d != NULL ? d->visits : 0;
}

/* --- reports ------------------------------------------------------------------ */

static mirror_phase phase_of(const entry *e, uint64_t now_us) {
        return e->visit == 0 && now_us - e->served_us > MIRROR_SILENT_S * SECOND_US ? MIRROR_SILENT : e->phase;
}

static uint64_t index_of(const entry *e) { return e->sent_index != 0 ? e->sent_index : e->index; }

static uint64_t lag_of(const entry *e, uint64_t now_us) {
        const mirrored_database *d = e->database;
        uint64_t current_us = e->sent_index != 0 ? e->served_us : e->current_us;
        if (e->visit != 0 && e->phase == MIRROR_CURRENT)
                return 0;
        if (index_of(e) != 0 && index_of(e) == d->current_index && d->current_us > current_us)
                current_us = d->current_us;
        return current_us != 0 ? now_us - current_us : MIRROR_LAG_UNKNOWN;
}

void mirror_table_count(mirror_table *t, uint64_t now_us, size_t ret_counts[static MIRROR_PHASES]) {
        remove_expired(t, now_us);
        memset(ret_counts, 0, MIRROR_PHASES * sizeof *ret_counts);
        for (const rq_list *at = t->all.next; at != &t->all; at = at->next)
                ret_counts[phase_of(RQ_LIST_ENTRY(at, entry, in_all), now_us)]++;
}

size_t mirror_table_write(mirror_table *t, uint64_t *first, uint64_t database, uint64_t now_us, uint8_t *out,
                          size_t bytes_max) {
        size_t size = 0;
        if (*first <= 1)
                remove_expired(t, now_us);
        for (const rq_list *at = t->all.next; at != &t->all; at = at->next) {
                const entry *e = RQ_LIST_ENTRY(at, entry, in_all);
                if (e->serial < *first || (database != MIRRORS_EVERYWHERE && e->database->number != database))
                        continue;
                if (size + ROW_HEAD_BYTES + e->labels.size > bytes_max) {
                        *first = e->serial;
                        return size;
                }
                uint8_t *p = out + size;
                rq_put_u64(p, e->key);
                rq_put_u64(p + 8, e->database->number);
                rq_put_u64(p + 16, index_of(e));
                rq_put_u64(p + 24, now_us - e->asked_us);
                rq_put_u64(p + 32, lag_of(e, now_us));
                p[40] = (uint8_t) phase_of(e, now_us);
                memcpy(p + ROW_HEAD_BYTES, e->labels.data, e->labels.size);
                size += ROW_HEAD_BYTES + e->labels.size;
        }
        *first = 0;
        return size;
}

bool mirror_row_take(rq_bytes *rows, mirror_row *ret_row) {
        const uint8_t *p = rows->data;
        size_t at = ROW_HEAD_BYTES;
        if (rows->size < ROW_HEAD_BYTES || p[40] >= MIRROR_PHASES)
                return false;
        mirror_row row = { .key = rq_get_u64(p), .database = rq_get_u64(p + 8), .index = rq_get_u64(p + 16),
                           .silence_us = rq_get_u64(p + 24), .lag_us = rq_get_u64(p + 32),
                           .phase = (mirror_phase) p[40] };
        for (size_t i = 0; i < LABEL_COUNT; i++) {
                if (at >= rows->size || p[at] >= rows->size - at)
                        return false;
                row.labels[i] = rq_bytes_of(p + at + 1, p[at]);
                at += 1 + (size_t) p[at];
        }
        *rows = rq_bytes_of(p + at, rows->size - at);
        *ret_row = row;
        return true;
}

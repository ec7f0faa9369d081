#include "replication/outcomes.h"

#include "base/assert.h"
#include "consensus.pb-c.h"
#include "disk/catalog_file.h"
#include "replication/relay.h"

enum { OLD_MARKS_MAX = 8 }; /* in one APPLIED, before IPC_MINOR_DATABASE_MARKS */

static uint64_t number_after(const database_catalog *c, uint64_t number) {
        for (size_t i = 0; i < c->count; i++)
                if (c->entries[i].number > number)
                        return c->entries[i].number;
        return DEFAULT_DATABASE;
}

/* A database that a majority has refuted takes no part in comparisons until it is repaired. */
static bool abstains(const store *s, uint64_t number) { return registry_refuses(s->registry, number); }

void store_digested(store *s, digest_result *result) {
        uint8_t packed[2 * CONTENT_NAME_BYTES_MAX + DATABASE_NAME_BYTES_MAX + DAMAGE_TEXT_BYTES + 150];
        const catalog_entry *entry = catalog_find(router_catalog(s->router), result->database);
        const content_piece *piece = &result->piece;
        Rq__Digest body = RQ__DIGEST__INIT;
        body.index = result->index;
        body.hash = abstains(s, result->database) ? 0 : piece->hash;
        body.rows = piece->rows;
        body.end = piece->end;
        body.cpu_us = result->cpu_us;
        body.took_us = result->took_us;
        body.first = (char *) (uintptr_t) piece->first;
        body.tag = result->tag;
        body.damage = result->damage;
        body.is_checking = result->is_checking;
        body.bytes = piece->bytes;
        if (result->tag != 0)
                body.table = (char *) (uintptr_t) piece->table;
        body.database = result->database;
        body.next_database = number_after(router_catalog(s->router), result->database);
        if (entry != NULL)
                body.database_name = (char *) (uintptr_t) entry->name;
        if (repairs_damage_of(s->repairs, result->database) != NULL)
                body.damage = (char *) (uintptr_t) repairs_damage_of(s->repairs, result->database);
        rq_assert(rq__digest__get_packed_size(&body) <= sizeof packed);
        const size_t size = rq__digest__pack(&body, packed);
        if (body.hash != 0)
                s->marks.digests[s->marks.digest_count++ % OUTCOME_MARKS_MAX] =
                        (database_mark) { result->database, result->index, body.hash };
        /* If a digest gets lost, nothing is concluded from that, and the next ones will arrive. */
        if (s->consensus != NULL && ipc_link_protocol_minor(s->consensus) >= IPC_MINOR_DIGEST)
                (void) ipc_link_send(s->consensus, IPC_DIGEST, 0, rq_bytes_of(packed, size),
                                     rq_buf_bytes(&piece->next));
        content_piece_done(&result->piece);
}

/* --- marks (docs/internals/repair.md#comparison) ------------------------------------------------------------------ */

static void note_position(store *s, uint64_t number, const store_state *state) {
        if (!abstains(s, number))
                mark_table_advance(&s->marks.table, (database_mark) { number, state->index, state->outcome_hash });
}

void outcomes_note(store *s, database *d, const apply_output *out) {
        for (size_t i = 0; i < out->marks.count && !abstains(s, d->options.number); i++)
                mark_table_add(&s->marks.table,
                               (database_mark) { d->options.number, out->marks.v[i].index, out->marks.v[i].hash });
}

static bool exists(const store *s, uint64_t number) {
        return number == DEFAULT_DATABASE || catalog_find(router_catalog(s->router), number) != NULL;
}

static void note_open(void *arg, database *d) {
        if (exists(arg, d->options.number))
                note_position(arg, d->options.number, &d->state);
}

/* Databases that were closed since the last tick, or that this process has never opened. Entries and rows are both
 * ordered by number. */
static void note_closed(store *s) {
        const database_catalog *c = router_catalog(s->router);
        const mark_table *t = &s->marks.table;
        for (size_t i = 0, at = 0; i < c->count; i++) {
                const catalog_entry *e = &c->entries[i];
                store_state state;
                while (at < t->count && t->rows[at].database < e->number)
                        at++;
                const bool has_row = at < t->count && t->rows[at].database == e->number;
                if (e->durable_index > (has_row ? mark_row_last(&t->rows[at])->index : 0) &&
                    !registry_awaits_opening(s->registry, e->number) &&
                    database_directory_position(registry_directory_fd(s->registry), e->number, &state))
                        note_position(s, e->number, &state);
        }
}

static void note_purged(store *s) {
        const database_catalog *c = router_catalog(s->router);
        mark_table *t = &s->marks.table;
        for (size_t i = 0, at = 0; i < t->count; i++) {
                const uint64_t number = t->rows[i].database;
                while (at < c->count && c->entries[at].number < number)
                        at++;
                if (number != DEFAULT_DATABASE && (at == c->count || c->entries[at].number != number) &&
                    mark_row_last(&t->rows[i])->index != MARK_PURGED)
                        mark_table_add(t, (database_mark) { number, MARK_PURGED, 0 });
        }
}

bool outcomes_tick(store *s) {
        mark_table *t = &s->marks.table;
        /* Until then, the files may have entries of another log. */
        if (s->stream.phase != STREAM_RUNNING || s->replacing || s->stream.index < s->furthest.index)
                return false;
        registry_visit(s->registry, note_open, s);
        if (t->sequence != t->sealed || s->marks.floor_index != router_floor_index(s->router)) {
                s->marks.floor_index = router_floor_index(s->router);
                note_closed(s);
                note_purged(s);
        }
        mark_table_seal(t);
        return outcomes_are_pending(s);
}

void outcomes_on_fetch(store *s) { s->marks.told = (mark_cursor) {0}; }

bool outcomes_are_pending(const store *s) {
        return s->stream.phase == STREAM_RUNNING && mark_table_has_unread(&s->marks.table, &s->marks.told);
}

size_t outcomes_take_marks(store *s, database_mark ret_marks[static APPLIED_MARKS_MAX]) {
        const bool is_old = ipc_link_protocol_minor(s->consensus) < IPC_MINOR_DATABASE_MARKS;
        size_t count = mark_table_read(&s->marks.table, &s->marks.told, ret_marks,
                                       is_old ? OLD_MARKS_MAX : APPLIED_MARKS_MAX);
        while (is_old && count > 0 && ret_marks[count - 1].database != DEFAULT_DATABASE)
                count--;
        return count;
}

bool outcomes_lookup(const store *s, outcome_mark own, uint64_t *ret_database, bool *ret_is_content) {
        const mark_row *row = mark_table_search(&s->marks.table, own);
        *ret_is_content = false;
        *ret_database = row != NULL ? row->database : DEFAULT_DATABASE;
        for (size_t i = 0; i < s->marks.digest_count && i < OUTCOME_MARKS_MAX; i++) {
                const database_mark *digest = &s->marks.digests[i];
                if (digest->index == own.index && digest->hash == own.hash) {
                        *ret_is_content = true;
                        *ret_database = digest->database;
                }
        }
        return *ret_is_content || row != NULL;
}

void outcomes_withdraw(store *s, uint64_t number) {
        mark_table_remove(&s->marks.table, number);
        mark_table_keep_last(&s->marks.table); /* the rest is sent to every member again */
        mark_table_seal(&s->marks.table);
        s->marks.told = (mark_cursor) {0};
        s->marks.digest_count = 0;
        relay_tell_state(s, true);
}

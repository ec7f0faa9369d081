#include "replication/outcomes.h"

#include "base/assert.h"
#include "consensus.pb-c.h"

static uint64_t number_after(const database_catalog *c, uint64_t number) {
        for (size_t i = 0; i < c->count; i++)
                if (c->entries[i].number > number)
                        return c->entries[i].number;
        return DEFAULT_DATABASE;
}

void store_digested(store *s, digest_result *result) {
        uint8_t packed[2 * CONTENT_NAME_BYTES_MAX + DATABASE_NAME_BYTES_MAX + 140];
        const catalog_entry *entry = catalog_find(router_catalog(s->router), result->database);
        const content_piece *piece = &result->piece;
        Rq__Digest body = RQ__DIGEST__INIT;
        body.index = result->index;
        body.hash = piece->hash;
        body.rows = piece->rows;
        body.end = piece->end;
        body.cpu_us = result->cpu_us;
        body.took_us = result->took_us;
        body.first = (char *) (uintptr_t) piece->first;
        body.tag = result->tag;
        body.bytes = piece->bytes;
        if (result->tag != 0)
                body.table = (char *) (uintptr_t) piece->table;
        body.database = result->database;
        body.next_database = number_after(router_catalog(s->router), result->database);
        if (entry != NULL)
                body.database_name = (char *) (uintptr_t) entry->name;
        rq_assert(rq__digest__get_packed_size(&body) <= sizeof packed);
        const size_t size = rq__digest__pack(&body, packed);
        if (piece->hash != 0)
                outcome_marks_add(&s->db.digests, (outcome_mark) { .index = result->index, .hash = piece->hash });
        /* If a digest gets lost, nothing is concluded from that, and the next ones will arrive. */
        if (s->consensus != NULL && ipc_link_protocol_minor(s->consensus) >= IPC_MINOR_DIGEST)
                (void) ipc_link_send(s->consensus, IPC_DIGEST, 0, rq_bytes_of(packed, size),
                                     rq_buf_bytes(&piece->next));
        content_piece_done(&result->piece);
}

void outcomes_note(store *s, database *d, const apply_output *out) {
        (void) s;
        for (size_t i = 0; i < out->marks.count; i++) {
                outcome_marks_add(&d->marks, out->marks.v[i]);
                outcome_marks_add(&d->marks_made, out->marks.v[i]);
        }
}

bool outcomes_are_own(const store *s, uint64_t index, uint64_t own_hash, bool *ret_is_content) {
        uint64_t hash;
        *ret_is_content = outcome_marks_find(&s->db.digests, index, &hash) && hash == own_hash;
        return *ret_is_content || (outcome_marks_find(&s->db.marks_made, index, &hash) && hash == own_hash);
}

#include "replication/size_limits.h"

#include "base/cleanup.h"
#include "wire.h"

enum { NUMBERS_FIELD = 1 };

void store_tell_full_databases(store *s, bool again) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const database_catalog *c = router_catalog(s->router);
        if ((!again && c->full_hash == s->told_full_hash) || s->consensus == NULL ||
            ipc_link_protocol_minor(s->consensus) < IPC_MINOR_DATABASES)
                return;
        for (size_t i = 0; i < c->count; i++) {
                const catalog_entry *e = &c->entries[i];
                uint8_t field[1 + WIRE_VARINT_BYTES_MAX];
                if (!catalog_entry_is_full(e))
                        continue;
                const uint8_t *end = wire_put_number(field, NUMBERS_FIELD, e->number);
                if (rq_buf_append(&body, field, (size_t) (end - field)) < 0)
                        return;
        }
        if (ipc_link_send(s->consensus, IPC_DATABASES_FULL, 0, rq_buf_bytes(&body), (rq_bytes) {0}) >= 0)
                s->told_full_hash = c->full_hash;
}

void store_note_size(store *s, const database *d) {
        const catalog_entry *e = catalog_find(router_catalog(s->router), d->options.number);
        registry_note_size(s->registry, d);
        if (e == NULL || e->size_limit == 0)
                return;
        if (e->bytes <= e->size_limit && d->transactions != NULL)
                transactions_reset_trials(d->transactions);
        store_tell_full_databases(s, false);
}

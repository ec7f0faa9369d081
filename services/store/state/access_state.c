#include "state/access_state.h"

#include "catalog_names.h"
#include "wire.h"

static size_t list_concurrent(const database_catalog *c, uint64_t numbers[static DATABASES_MAX + 1]) {
        const uint32_t bit = setting_bit(DB_SETTING_CONCURRENT);
        size_t count = 0;
        if ((c->default_switches & bit) != 0)
                numbers[count++] = DEFAULT_DATABASE;
        for (size_t i = 0; i < c->count && count <= DATABASES_MAX; i++)
                if (c->entries[i].state == DATABASE_LIVE && (c->entries[i].switches & bit) != 0)
                        numbers[count++] = c->entries[i].number;
        return count;
}

static size_t list_present(const database_catalog *c, uint64_t numbers[static DATABASES_MAX]) {
        size_t count = 0;
        for (size_t i = 0; i < c->count && count < DATABASES_MAX; i++)
                if (c->entries[i].state != DATABASE_DROPPED)
                        numbers[count++] = c->entries[i].number;
        return count;
}

void store_tell_access(store *s, ipc_link *new_link) {
        const database_catalog *c = router_catalog(s->router);
        const Rq__AccessState *told = &s->told_access;
        Rq__AccessState state = RQ__ACCESS_STATE__INIT;
        uint64_t concurrent[DATABASES_MAX + 1], present[DATABASES_MAX];
        uint8_t body[8 * (1 + WIRE_VARINT_BYTES_MAX) + sizeof s->misfit +
                     (2 * DATABASES_MAX + 1) * WIRE_VARINT_BYTES_MAX];
        state.index = access_catalog_index(c->access);
        state.enabled = c->access != NULL && access_catalog_content(c->access)->enabled;
        state.damaged = s->misfit[0] != '\0';
        state.damage = s->misfit;
        state.catching_up = s->first_commit_index == 0 || c->index < s->first_commit_index;
        const bool is_news = state.index != told->index || state.enabled != told->enabled ||
                             state.damaged != told->damaged || state.catching_up != told->catching_up ||
                             catalog_names_version(c) != s->told_names.version ||
                             c->switches_hash != s->told_switches_hash || c->present_hash != s->told_present_hash;
        if (!is_news && new_link == NULL)
                return;
        s->told_access = state;
        s->told_switches_hash = c->switches_hash;
        s->told_present_hash = c->present_hash;
        state.default_is_read_only = catalog_has_switch(c, DEFAULT_DATABASE, DB_SETTING_READ_ONLY);
        state.catalog_index = c->index;
        state.present = present;
        state.n_present = list_present(c, present);
        state.concurrent = concurrent;
        state.n_concurrent = list_concurrent(c, concurrent);
        const rq_bytes names = catalog_names_update(&s->told_names, c);
        const rq_bytes packed = rq_bytes_of(body, rq__access_state__pack(&state, body));
        for (rq_list *node = s->gateways.all.next; node != &s->gateways.all; node = node->next) {
                ipc_link *link = RQ_LIST_ENTRY(node, gateway, node)->link;
                if ((is_news || link == new_link) && ipc_link_role(link) == IPC_GATEWAY &&
                    ipc_link_protocol_minor(link) >= IPC_MINOR_ACCESS &&
                    ipc_link_send(link, IPC_ACCESS_STATE, 0, packed, names) < 0)
                        s->told_access.index = UINT64_MAX; /* the next tick sends it again */
        }
}

#include "state/access_state.h"

#include "catalog_names.h"
#include "wire.h"

void store_tell_access(store *s, ipc_link *new_link) {
        const database_catalog *c = router_catalog(s->router);
        const Rq__AccessState *told = &s->told_access;
        Rq__AccessState state = RQ__ACCESS_STATE__INIT;
        uint8_t body[5 * (1 + WIRE_VARINT_BYTES_MAX) + sizeof s->misfit];
        state.index = access_catalog_index(c->access);
        state.enabled = c->access != NULL && access_catalog_content(c->access)->enabled;
        state.damaged = s->misfit[0] != '\0';
        state.damage = s->misfit;
        state.catching_up = s->first_commit_index == 0 || c->index < s->first_commit_index;
        const bool is_news = state.index != told->index || state.enabled != told->enabled ||
                             state.damaged != told->damaged || state.catching_up != told->catching_up ||
                             catalog_names_version(c) != s->told_names.version;
        if (!is_news && new_link == NULL)
                return;
        s->told_access = state;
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

#include "request/holding.h"

void holding_acquire(holding *h, const holding_kind *kind, const exchange *client) {
        holding_return(h);
        if (!holding_can_end(client))
                return;
        *h = (holding) { .kind = kind, .database = client->params.database, .rights = client->rights,
                         .identity = client->identity != NULL ? identity_ref(client->identity) : NULL };
        if (h->rights != NULL)
                h->rights->holders++;
        rq_list_append(&client->gw->holdings, &h->node);
}

void holding_return(holding *h) {
        if (h->kind == NULL)
                return;
        rq_list_remove(&h->node);
        if (h->rights != NULL)
                h->rights->holders--;
        (void) identity_unref(h->identity);
        *h = (holding) {0};
}

/* A copy of the catalog that is stale ends nothing, as it may only be late. */
bool holding_has_lost_user(const gateway *gw, holding *h, uint64_t now_us) {
        if (h->identity == NULL)
                return false;
        if (access_copy_state(&gw->access_copy, now_us) == COPY_OFF)
                return true;
        const identity_status status = identity_check(h->identity);
        const bool is_excused = h->identity->kind == IDENTITY_JWT && h->kind->outlives_jwt;
        if (status == IDENTITY_REVOKED || (status == IDENTITY_EXPIRED && !is_excused))
                return true;
        return h->rights != NULL && h->rights->number == h->database &&
               identity_update_rights(h->identity, h->rights) >= 0 && !rights_have_any(&h->rights->now);
}

#include "cluster/documents.h"

#include "cluster/backend.h"
#include "consensus.pb-c.h"

static json_t **place_of(documents *d, unsigned whose) {
        return whose == DOCUMENT_OF_CONSENSUS ? &d->of_consensus
               : whose == DOCUMENT_OF_STORE   ? &d->of_store
                                              : &d->of_backup;
}

static unsigned whose_of(ipc_role role) {
        return role == IPC_CONSENSUS ? DOCUMENT_OF_CONSENSUS
               : role == IPC_STORE   ? DOCUMENT_OF_STORE
                                     : DOCUMENT_OF_BACKUP;
}

json_t *documents_of(const exchange *ex, unsigned whose) { return *place_of(&ex->op->documents, whose); }

static rq_err on_status(exchange *ex, ipc_link *link, const ipc_frame *frame) {
        documents *d = &ex->op->documents;
        const unsigned whose = whose_of(ipc_link_role(link));
        if ((d->asked & whose) == 0)
                return RQ_OK;
        d->asked &= ~whose;
        json_t *document = json_loadb((const char *) frame->payload.data, frame->payload.size, JSON_ALLOW_NUL, NULL);
        if (!json_is_object(document)) {
                json_decref(document);
                document = json_pack("{s:s}", "error", "the service sent no valid status");
        }
        *place_of(d, whose) = document;
        if (d->asked == 0)
                exchange_go_on(ex);
        return RQ_OK;
}

static void on_link_down(exchange *ex, ipc_role role) {
        const unsigned whose = whose_of(role);
        if ((ex->op->documents.asked & whose) == 0)
                return;
        ex->op->documents.asked &= ~whose;
        if (ex->op->documents.asked == 0)
                exchange_go_on(ex);
}

static const exchange_wait documents_wait = {
        .on_deadline = exchange_go_on, .reply = IPC_STATUS, .on_reply = on_status, .on_link_down = on_link_down,
};

static bool ask(const exchange *ex, const ipc_connector *service, rq_bytes body) {
        ipc_link *link = ipc_connector_link(service);
        return link != NULL && ipc_link_send(link, IPC_STATUS_GET, ex->id, body, (rq_bytes) {0}) >= 0;
}

void documents_ask(exchange *ex, unsigned whose, void (*then)(exchange *ex)) {
        gateway *gw = ex->gw;
        Rq__StatusGet get = RQ__STATUS_GET__INIT, of_store = RQ__STATUS_GET__INIT;
        uint8_t packed[8], packed_of_store[24];
        const uint64_t limit_us = STATUS_WAIT_MS * 1000, patience_us = exchange_timeout_us(ex);

        operation_drop_documents(ex->op);
        get.probe = (whose & DOCUMENT_PROBE) != 0 && !ex->params.noprobe;
        get.figures = of_store.figures = (whose & DOCUMENT_FIGURES) != 0;
        if ((whose & DOCUMENT_OF_CONSENSUS) != 0 &&
            ask(ex, gw->consensus, rq_bytes_of(packed, rq__status_get__pack(&get, packed))))
                ex->op->documents.asked |= DOCUMENT_OF_CONSENSUS;
        of_store.statements = (whose & DOCUMENT_STATEMENTS) != 0;
        of_store.forget = (whose & DOCUMENT_FORGET) != 0;
        of_store.branches = (whose & DOCUMENT_BRANCHES) != 0;
        of_store.database = ex->params.database;
        const ipc_link *store = ipc_connector_link(gw->store);
        const bool understands = of_store.database == 0 || !of_store.statements ||
                                 (store != NULL && ipc_link_protocol_minor(store) >= IPC_MINOR_DATABASES);
        if ((whose & DOCUMENT_OF_STORE) != 0 && understands &&
            ask(ex, gw->store, rq_bytes_of(packed_of_store, rq__status_get__pack(&of_store, packed_of_store))))
                ex->op->documents.asked |= DOCUMENT_OF_STORE;
        if ((whose & DOCUMENT_OF_BACKUP) != 0 && gw->backup != NULL && ask(ex, gw->backup, (rq_bytes) {0}))
                ex->op->documents.asked |= DOCUMENT_OF_BACKUP;
        ex->go_on = then;
        if (ex->op->documents.asked != 0)
                exchange_hold(ex, &documents_wait, patience_us < limit_us ? patience_us : limit_us);
        else
                then(ex);
}

void documents_ask_internal(gateway *gw, unsigned whose, void (*then)(exchange *ex)) {
        exchange *ex = gw->stopping ? NULL : exchange_open_internal(gw, STATUS_WAIT_MS * 1000);
        if (ex != NULL)
                documents_ask(ex, whose, then);
}

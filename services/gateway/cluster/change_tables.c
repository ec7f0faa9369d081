#include "cluster/change_tables.h"

#include "cluster/backend.h"
#include "request/permit.h"
#include "server/fields.h"

bool change_tables_fit(rq_bytes text) {
        size_t count = 1;
        for (size_t i = 0; i < text.size; i++)
                count += text.data[i] == ',';
        return count <= CHANGE_TABLES_MAX && text.size <= CHANGE_TABLES_BYTES_MAX;
}

static ProtobufCBinaryData borrow(rq_bytes bytes) {
        return (ProtobufCBinaryData) { bytes.size, (uint8_t *) bytes.data };
}

rq_err change_tables_ask(const exchange *ex, ipc_link *store, Rq__ChangesRead question) {
        ProtobufCBinaryData tables[CHANGE_TABLES_MAX];
        if (ex->params.database != DEFAULT_DATABASE && ipc_link_protocol_minor(store) < IPC_MINOR_DATABASES)
                return RQ_EVERSION;
        question.database = ex->params.database;
        question.branch = borrow(ex->params.branch);
        question.rights = borrow(permit_rights(ex));
        question.tables = tables;
        for (rq_bytes rest = ex->params.tables; rest.size > 0 && question.n_tables < CHANGE_TABLES_MAX;) {
                const rq_bytes name = field_take(&rest, ',');
                if (name.size > 0)
                        tables[question.n_tables++] = borrow(name);
        }
        rq_buf body = {0};
        rq_err r = rq_buf_reserve(&body, rq__changes_read__get_packed_size(&question));
        if (r >= 0) {
                body.size = rq__changes_read__pack(&question, body.data);
                r = ipc_link_send(store, IPC_CHANGES_READ, ex->id, rq_buf_bytes(&body), (rq_bytes) {0});
        }
        rq_buf_done(&body);
        return r;
}

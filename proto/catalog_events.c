#include "catalog_events.h"

#include <stdio.h>
#include <string.h>

rq_err catalog_events_add(database_catalog *c, uint64_t index, Rq__CatalogChange__Operation operation, uint64_t number,
                          const char *name) {
        catalog_event event = { .index = index, .number = number, .operation = operation };
        if (operation != RQ__CATALOG_CHANGE__OPERATION__DROP && operation != RQ__CATALOG_CHANGE__OPERATION__UNDROP &&
            operation != RQ__CATALOG_CHANGE__OPERATION__PUBLISH)
                return RQ_OK;
        if (catalog_event_count(c) == CATALOG_EVENTS_MAX)
                rq_buf_consume(&c->events, sizeof event);
        (void) snprintf(event.name, sizeof event.name, "%s", name);
        return rq_buf_append(&c->events, &event, sizeof event);
}

rq_err catalog_events_pack(const database_catalog *c, rq_buf *out) {
        for (size_t i = 0; i < catalog_event_count(c); i++) {
                catalog_event event = *catalog_event_at(c, i);
                Rq__CatalogEvent m = RQ__CATALOG_EVENT__INIT, *list = &m;
                Rq__Catalog part = RQ__CATALOG__INIT;
                m.index = event.index;
                m.operation = event.operation;
                m.number = event.number;
                m.name = event.name;
                part.events = &list;
                part.n_events = 1;
                const rq_err r = rq_buf_reserve(out, rq__catalog__get_packed_size(&part));
                if (r < 0)
                        return r;
                out->size += rq__catalog__pack(&part, out->data + out->size);
        }
        return RQ_OK;
}

rq_err catalog_events_unpack(database_catalog *c, const Rq__Catalog *message) {
        rq_err r = RQ_OK;
        for (size_t i = 0; i < message->n_events && r >= 0; i++) {
                const Rq__CatalogEvent *m = message->events[i];
                r = database_name_is_valid(m->name) && m->index > (i > 0 ? message->events[i - 1]->index : 0)
                            ? catalog_events_add(c, m->index, m->operation, m->number, m->name)
                            : RQ_ECORRUPT;
        }
        return r;
}

#include "state/access_state.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "catalog_names.h"
#include "disk/repaired_files.h"
#include "sqlite/connection.h"

enum { LOOK_AGAIN_US = 1000 * 1000 };

/* The numbers of the live databases with this switch, from the position `first` on. NULL: out of memory. */
static uint64_t *list_with_switch(const database_catalog *c, size_t first, setting_id id, size_t *count) {
        uint64_t *numbers = calloc(c->count - first + 1, sizeof *numbers);
        if (numbers != NULL && first == 0 && (c->default_switches & setting_bit(id)) != 0)
                numbers[(*count)++] = DEFAULT_DATABASE;
        for (size_t i = first; numbers != NULL && i < c->count; i++)
                if (c->entries[i].state == DATABASE_LIVE && (c->entries[i].switches & setting_bit(id)) != 0)
                        numbers[(*count)++] = c->entries[i].number;
        return numbers;
}

/* With the databases from the position `first` on. */
static rq_err send_state(ipc_link *link, Rq__AccessState state, const database_catalog *c, size_t first) {
        RQ_CLEANUP(rq_freep) uint64_t *concurrent = list_with_switch(c, first, DB_SETTING_CONCURRENT,
                                                                     &state.n_concurrent);
        RQ_CLEANUP(rq_freep) uint64_t *immediate = list_with_switch(c, first, DB_SETTING_IMMEDIATE, &state.n_immediate);
        RQ_CLEANUP(rq_freep) uint64_t *present = calloc(c->count - first + 1, sizeof *present);
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        if (concurrent == NULL || immediate == NULL || present == NULL)
                return RQ_ENOMEM;
        state.default_is_read_only = catalog_has_switch(c, DEFAULT_DATABASE, DB_SETTING_READ_ONLY);
        state.catalog_index = c->index;
        state.only_new = first > 0;
        for (size_t i = first; i < c->count; i++)
                if (c->entries[i].state != DATABASE_DROPPED)
                        present[state.n_present++] = c->entries[i].number;
        if (catalog_names_pack(c, first, &names) < 0)
                return RQ_ENOMEM;
        state.concurrent = concurrent;
        state.immediate = immediate;
        state.present = present;
        if (rq_buf_reserve(&body, rq__access_state__get_packed_size(&state) + 1) < 0)
                return RQ_ENOMEM;
        body.size = rq__access_state__pack(&state, body.data);
        return ipc_link_send(link, IPC_ACCESS_STATE, 0, rq_buf_bytes(&body), rq_buf_bytes(&names));
}

/* Reading a large schema takes long, so one that has tables is read at most once a second. */
static bool default_is_empty(store *s) {
        static const char sql[] = "SELECT NOT EXISTS (SELECT 1 FROM sqlite_schema "
                                  "WHERE tbl_name NOT LIKE 'sqlite!_%' ESCAPE '!')";
        const database *d = s->db;
        auto seen = &s->default_schema;
        const bool is_current = seen->again_us != 0 && seen->opened_index == d->opened_index &&
                                applier_schema_index(d->applier) <= seen->schema_index;
        if (is_current || (!seen->is_empty && rq_clock_mono_us() < seen->again_us))
                return seen->is_empty;
        seen->schema_index = applier_lo(d->applier);
        seen->opened_index = d->opened_index;
        seen->again_us = rq_clock_mono_us() + LOOK_AGAIN_US;
        seen->is_empty = connection_get_number(d->status_db, sql) == 1 &&
                         !repaired_files_are_placeholder(d->options.folder_fd);
        return seen->is_empty;
}

/* The catalog may be ahead of the default database, which then lacks tables that are older than all named databases. */
static bool default_is_unused(store *s, const database_catalog *c) {
        size_t live = 0;
        while (live < c->count && c->entries[live].state != DATABASE_LIVE)
                live++;
        return live < c->count && s->db->writer != NULL && default_is_empty(s) &&
               (s->told_access.default_is_unused || router_applied_index(s->router) + 1 >= c->entries[live].number);
}

/* A gateway may ignore the lists of a store that is catching up or damaged, so it gets whole ones afterwards. */
void store_tell_access(store *s, ipc_link *new_link) {
        const database_catalog *c = router_catalog(s->router);
        const Rq__AccessState *told = &s->told_access;
        Rq__AccessState state = RQ__ACCESS_STATE__INIT;
        state.index = access_catalog_index(c->access);
        state.enabled = c->access != NULL && access_catalog_content(c->access)->enabled;
        state.damaged = s->misfit[0] != '\0';
        state.damage = s->misfit;
        state.catching_up = s->first_commit_index == 0 || c->index < s->first_commit_index;
        state.default_is_unused = !state.damaged && !state.catching_up && default_is_unused(s, c);
        const bool extends = state.damaged == told->damaged && state.catching_up == told->catching_up &&
                             told->index != UINT64_MAX && catalog_extends(c, &s->told_catalog);
        const size_t known_count = extends ? s->told_catalog.count : 0;
        const bool is_news = !extends || known_count < c->count || state.index != told->index ||
                             state.enabled != told->enabled || state.default_is_unused != told->default_is_unused;
        if (!is_news && new_link == NULL)
                return;
        s->told_access = state;
        s->told_catalog = catalog_stamp_of(c);
        for (rq_list *node = s->gateways.all.next; node != &s->gateways.all; node = node->next) {
                ipc_link *link = RQ_LIST_ENTRY(node, gateway, node)->link;
                const uint16_t minor = ipc_link_protocol_minor(link);
                const size_t first = link != new_link && minor >= IPC_MINOR_NEW_DATABASES ? known_count : 0;
                if ((is_news || link == new_link) && ipc_link_role(link) == IPC_GATEWAY && minor >= IPC_MINOR_ACCESS &&
                    send_state(link, state, c, first) < 0)
                        s->told_access.index = UINT64_MAX; /* the next tick sends all of it again */
        }
}

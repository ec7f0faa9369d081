#include "databases.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "catalog_names.h"
#include "disk/catalog_file.h"
#include "disk/incoming.h"
#include "disk/wanted.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "transfer/cuts.h"
#include "wire.h"

enum { FULL_MINOR = 17, ACCESS_MINOR = 18, NUMBERS_FIELD = 1 };

static void on_output(void *arg, apply_output *out) {
        store *s = arg;
        results_deliver(s->results, out);
        if (out->shortage.group != 0)
                s->shortage = out->shortage;
}

static void on_digest(void *arg, digest_result *take_result) { store_digested(arg, take_result); }

_Static_assert(TRANSACTION_DATABASES_MAX + CUTS_MAX * (CUT_KEPT_OPEN_MAX + 1) < REGISTRY_OPEN_MAX,
               "transactions and backups never keep all slots");

static void share_transactions(store *s) {
        atomic_store(&s->transaction_budget.is_shared, router_catalog(s->router)->count > 0);
}

static void on_progress(void *arg) {
        store *s = arg;
        share_transactions(s);
        router_progress(s->router);
        reads_routed(s->reads);
        store_progressed(s);
}

void store_database_damaged(store *s, uint64_t number, const char *why) {
        const catalog_entry *entry = catalog_find(router_catalog(s->router), number);
        rq_log_event(LOG_ERR, RQ_MSG_STORE_MISMATCH,
                     "Cannot use the database \"%s\" in %s/" DATABASES_DIRECTORY "/%" PRIu64 ": %s. This node refuses "
                     "its requests until another node has sent a snapshot. The log grows meanwhile. Without "
                     "another node, restore a backup, or drop and purge the database",
                     entry != NULL ? entry->name : "", rq_service_folder_path(s->service), number, why);
}

static void on_damaged(void *arg, uint64_t number, const char *why) { store_database_damaged(arg, number, why); }

static void on_broken(void *arg) {
        const store *s = arg;
        rq_service_fail(s->service, RQ_EXIT_FAILURE);
}

rq_err store_databases_new(store *s) {
        const registry_options options = {
                .loop = rq_service_loop(s->service), .main = &s->db,
                .events = { on_output, on_digest, on_progress, on_damaged, on_broken, s },
        };
        const rq_err r = router_new(&options, &s->router);
        if (r >= 0)
                s->registry = router_registry(s->router);
        return r;
}

rq_err store_finish_install(const store *s) {
        const rq_err r = incoming_finish(&files_io_kernel, rq_service_folder_fd(s->service));
        return r >= 0 ? r
                      : rq_log_error(r, "Cannot install the snapshot in %s/" INSTALLING_DIRECTORY "; the next start "
                                        "tries again", rq_service_folder_path(s->service));
}

void store_read_wanted(store *s) {
        const int folder_fd = rq_service_folder_fd(s->service);
        s->db.wanted_index = wanted_read(folder_fd, NULL);
        if (s->db.wanted_index == 0 || router_applied_index(s->router) < s->db.wanted_index)
                return;
        wanted_remove(folder_fd);
        s->db.wanted_index = 0;
}

rq_err store_open_databases(store *s) {
        const rq_err r = router_open(s->router);
        if (r < 0)
                return r;
        share_transactions(s);
        store_read_wanted(s);
        s->furthest = (store_state) {0};
        if (router_is_active(s->router)) {
                s->furthest = s->db.state;
                database_directories_raise(&files_io_kernel, registry_directory_fd(s->registry), &s->furthest);
        }
        return RQ_OK;
}

/* A log that has the furthest entry has all earlier ones of the databases, too. Terms never fall, so a higher one
 * shows the difference before the log gets that far. An outdated copy of a log may reuse a term, which the entry
 * clock shows. Clocks are compared only within a term, because a forced recovery may lower them. */
static bool contradicts(const store_state *furthest, const uint8_t *record) {
        const uint64_t index = record_peek_index(record), term = record_peek_term(record),
                       clock_us = record_peek_clock_us(record);
        if (index < furthest->index)
                return term > furthest->term || (term == furthest->term && clock_us > furthest->clock_us);
        return index == furthest->index && (term != furthest->term || clock_us != furthest->clock_us);
}

bool store_rejects_records(store *s, rq_bytes records) {
        char reason[160];
        size_t at = 0;
        if (router_catalog(s->router)->index >= s->furthest.index)
                return false;
        while (at < records.size && !contradicts(&s->furthest, records.data + at))
                at += record_peek_bytes(records.data + at);
        if (at == records.size)
                return false;
        (void) snprintf(reason, sizeof reason,
                        "a database has applied entries up to index %" PRIu64 ", which the log has lost. Recover "
                        "another node, or restore a backup", s->furthest.index);
        store_reseed(s, record_peek_index(records.data + at), rq_bytes_text(reason));
        return true;
}

bool store_has_all_before(const store *s, uint64_t index) {
        registry_summary named;
        registry_summarize(s->registry, &named);
        return s->db.state.index >= index - 1 && named.unstuck_index >= index - 1;
}

void store_close_databases(store *s) {
        reads_end_running(s->reads);
        router_close(s->router, false);
        s->named = (registry_summary) {0};
}

void store_tell_full_databases(store *s, bool again) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const database_catalog *c = router_catalog(s->router);
        for (size_t i = 0; i < c->count; i++) {
                const catalog_entry *e = &c->entries[i];
                uint8_t field[1 + WIRE_VARINT_BYTES_MAX];
                if (e->state == DATABASE_DROPPED || e->size_limit == 0 || e->bytes <= e->size_limit)
                        continue;
                const uint8_t *end = wire_put_number(field, NUMBERS_FIELD, e->number);
                if (rq_buf_append(&body, field, (size_t) (end - field)) < 0)
                        return;
        }
        const bool is_told = !again && body.size == s->told_full.size &&
                             (body.size == 0 || memcmp(body.data, s->told_full.data, body.size) == 0);
        if (is_told || s->consensus == NULL || ipc_link_protocol_minor(s->consensus) < FULL_MINOR ||
            ipc_link_send(s->consensus, IPC_DATABASES_FULL, 0, rq_buf_bytes(&body), (rq_bytes) {0}) < 0)
                return;
        rq_buf_done(&s->told_full);
        s->told_full = RQ_TAKE(body, (rq_buf) {0});
}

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
                             catalog_names_version(c) != s->told_names;
        if (!is_news && new_link == NULL)
                return;
        s->told_access = state;
        s->told_names = catalog_names_version(c);
        uint8_t payload[CATALOG_NAMES_BYTES_MAX];
        const rq_bytes names = catalog_names_pack(c, payload);
        const rq_bytes packed = rq_bytes_of(body, rq__access_state__pack(&state, body));
        for (rq_list *node = s->gateways.all.next; node != &s->gateways.all; node = node->next) {
                ipc_link *link = RQ_LIST_ENTRY(node, gateway, node)->link;
                if ((is_news || link == new_link) && ipc_link_role(link) == IPC_GATEWAY &&
                    ipc_link_protocol_minor(link) >= ACCESS_MINOR &&
                    ipc_link_send(link, IPC_ACCESS_STATE, 0, packed, names) < 0)
                        s->told_access.index = UINT64_MAX; /* the next tick sends it again */
        }
}

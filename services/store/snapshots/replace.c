#include "snapshots/replace.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "change_readers/change_links.h"
#include "disk/catalog_file.h"
#include "disk/incoming.h"
#include "execute/crash.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "replication/repair.h"
#include "replication/stream.h"
#include "snapshots/snapshots.h"
#include "state/access_state.h"

enum {
        POLL_US       = 2 * 1000,
        READS_WAIT_US = 2 * 1000 * 1000, /* so long running reads may take; then they are interrupted */
};

rq_err store_open_database(store *s) {
        const rq_config *config = rq_service_config(s->service);
        const rq_err r = database_open(&s->db);
        if (r < 0)
                return r;
        crash_watch(files_notes(s->db.files));
        return database_check_extensions(&s->db, rq_config_is_set(config, "extensions-path") &&
                                                         rq_config_string(config, "extensions-path")[0] == '\0');
}

rq_err store_finish_install(const store *s) {
        const rq_err r = incoming_finish(&files_io_kernel, rq_service_folder_fd(s->service));
        return r >= 0 ? r
                      : rq_log_error(r, "Cannot install the snapshot in %s/" INSTALLING_DIRECTORY "; the next start "
                                        "tries again", rq_service_folder_path(s->service));
}

rq_err store_open_databases(store *s) {
        const rq_err r = router_open(s->router);
        if (r < 0)
                return r;
        store_share_transactions(s);
        store_read_wanted(s);
        s->furthest = (store_state) {0};
        if (router_is_active(s->router)) {
                s->furthest = s->db.state;
                database_directories_raise(&files_io_kernel, registry_directory_fd(s->registry), &s->furthest);
        }
        return RQ_OK;
}

void store_close_databases(store *s) {
        reads_end_running(s->reads);
        router_close(s->router, false);
        s->named = (registry_summary) {0};
}

static void close_all(store *s) {
        change_links_close(s->change_links);
        reads_close(s->reads, &s->db);
        snapshots_files_close(s->snapshots);
        if (s->replacing)
                store_close_databases(s);
        database_stop(&s->db);
        crash_watch(NULL);
        database_close(&s->db);
}

static rq_err open_all(store *s) {
        rq_err r = s->replacing ? store_finish_install(s) : RQ_OK;
        if (r >= 0)
                r = store_open_database(s);
        if (r >= 0)
                r = database_start(&s->db);
        if (r >= 0 && s->replacing)
                r = store_open_databases(s);
        else if (r >= 0)
                store_read_wanted(s);
        if (r >= 0)
                reads_open(s->reads, &s->db);
        if (r >= 0)
                r = change_links_open(s->change_links);
        for (rq_list *node = s->gateways.all.next; r >= 0 && node != &s->gateways.all; node = node->next)
                apply_thread_gateway(s->db.writer, &RQ_LIST_ENTRY(node, gateway, node)->incarnation, true);
        return r;
}

static void on_reopen(void *arg) {
        store *s = arg;
        if (s->stopping)
                return;
        if (reads_running(s->reads) > 0 && rq_clock_mono_us() < s->reopen_by_us) {
                rq_timer_set(&s->reopen, POLL_US);
                return;
        }
        const uint64_t began_us = rq_clock_mono_us();
        RQ_CLEANUP(rq_buf_done) rq_buf lost = {0};
        (void) transactions_list(s->db.transactions, &lost); /* without memory, their clients get a general message */
        RQ_CLEANUP(rq_buf_done) rq_buf queued = {0};
        /* After a load, the stream continues for the other databases. */
        const bool is_routed = router_is_active(s->router) && !s->replacing;
        rq_err r = is_routed ? apply_thread_take_queue(s->db.writer, &queued) : RQ_OK;
        close_all(s);
        if (r >= 0)
                r = open_all(s);
        if (r >= 0 && is_routed)
                r = router_resume_main(s->router, rq_buf_bytes(&queued));
        if (r < 0) {
                (void) rq_log_error(r, "The database's files cannot be opened anew: restarting");
                rq_service_fail(s->service, RQ_EXIT_FAILURE);
                return;
        }
        transactions_remember(s->db.transactions, rq_buf_bytes(&lost),
                              "it was rolled back because a load, or a snapshot from another node, replaced the "
                              "database");
        s->reopening = s->replacing = false;
        store_tell_access(s, NULL);
        s->told_checkpoint_index = router_floor_index(s->router);
        char index[48];
        const char *fields[] = { RQ_MSG_DATABASE_REPLACED,
                                 rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, s->db.state.index), NULL };
        rq_log_write(LOG_NOTICE, fields, "The database was replaced, at index %llu; %llu us without reads",
                     (unsigned long long) s->db.state.index, (unsigned long long) (rq_clock_mono_us() - began_us));
        snapshots_files_open(s->snapshots);
        if (is_routed && !s->fetch_wanted)
                stream_tell_applied_soon(s, true);
        else
                store_fetch(s);
}

rq_err store_reopen_init(store *s) { return rq_timer_init(&s->reopen, rq_service_loop(s->service), on_reopen, s); }

void store_reopen(store *s) {
        if (s->reopening || s->stopping)
                return;
        s->reopening = true;
        s->reopen_by_us = rq_clock_mono_us() + READS_WAIT_US;
        if (!router_is_active(s->router) || s->replacing) {
                /* Batches of this stream may still be on their way when the next one is asked for. */
                const rq_uuid id = s->stream.id;
                commit_stream_reset(&s->stream);
                s->stream.id = id;
        }
        reads_pause(s->reads);
        rq_timer_set(&s->reopen, 0);
}

void store_replace_all(store *s) {
        s->replacing = true;
        store_reopen(s);
}

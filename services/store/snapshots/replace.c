#include "snapshots/replace.h"

#include "change_readers/change_links.h"
#include "disk/catalog_file.h"
#include "disk/incoming.h"
#include "log/log.h"
#include "replication/repair.h"
#include "state/access_state.h"

rq_err store_open_databases(store *s) {
        rq_err r = incoming_finish(&files_io_kernel, rq_service_folder_fd(s->service));
        if (r < 0)
                return rq_log_error(r, "Cannot install the snapshot in %s/" INSTALLING_DIRECTORY "; the next start "
                                       "tries again", rq_service_folder_path(s->service));
        r = s->replacing ? RQ_OK : database_quarantine_if_marked(s->db);
        if (r >= 0)
                r = registry_open_default(s->registry);
        if (r >= 0)
                r = router_open(s->router);
        if (r < 0)
                return r;
        store_read_wanted(s);
        s->furthest = (store_state) {0};
        if (router_is_active(s->router)) {
                s->furthest = s->db->state;
                database_directories_raise(registry_directory_fd(s->registry), &s->furthest);
        }
        return RQ_OK;
}

/* Batches of this stream may still be on their way when the next one is asked for. */
void store_begin_replacing(store *s) {
        const rq_uuid id = s->stream.id;
        commit_stream_reset(&s->stream);
        s->stream.id = id;
        s->replacing = true;
        repairs_cancel(s->repairs);
        registry_retire_default(s->registry);
}

rq_err store_finish_replacing(store *s) {
        reads_end_running(s->reads);
        router_close(s->router, false);
        mark_table_done(&s->marks.table);
        s->marks.digest_count = 0;
        s->all = (registry_summary) {0};
        const rq_err r = store_open_databases(s);
        if (r < 0)
                return r;
        s->replacing = false;
        repairs_note_snapshot(s->repairs);
        store_tell_access(s, NULL);
        change_links_replaced(s->change_links);
        return RQ_OK;
}

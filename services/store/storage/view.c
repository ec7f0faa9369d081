#include "storage/view.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "disk/vfs.h"
#include "sqlite/connection.h"
#include "sqlite/extensions.h"
#include "sqlite/sqlite_memory.h"

/* Small, since there may be hundreds of views; what doesn't fit is in the view's file. */
enum { CACHE_KIBIBYTES = 2048 };

struct view {
        vfs *vfs;
        sqlite3 *db;
        uint64_t memory_failures; /* of the thread at work, when last forgiven */
};

static void view_freep(view **v) { *v = view_free(*v); }

rq_err view_new(files *f, view **ret_view) {
        RQ_CLEANUP(view_freep) view *v = calloc(1, sizeof *v);
        if (v == NULL)
                return RQ_ENOMEM;
        rq_err r = vfs_new_view(files_vfs(f), &v->vfs);
        if (r >= 0)
                r = vfs_view_begin(v->vfs);
        if (r >= 0)
                r = connection_open(files_database_path(f), vfs_writer_name(v->vfs), CONNECTION_WRITER, &v->db);
        if (r >= 0)
                r = extensions_load(files_extensions(f), v->db);
        if (r >= 0)
                r = files_share_regexp_rules(f, v->db);
        if (r < 0)
                return r;
        connection_set_cache(v->db, -CACHE_KIBIBYTES);
        view_forgive(v);
        *ret_view = RQ_TAKE(v, NULL);
        return RQ_OK;
}

view *view_free(view *v) {
        if (v == NULL)
                return NULL;
        if (v->db != NULL)
                (void) sqlite3_close(v->db);
        (void) vfs_free(v->vfs);
        free(v);
        return NULL;
}

rq_err view_begin(view *v) { return vfs_view_begin(v->vfs); }
void view_end(view *v) { vfs_view_end(v->vfs); }
sqlite3 *view_connection(const view *v) { return v->db; }
void view_set_clock(view *v, uint64_t clock_us) { vfs_set_clock(v->vfs, clock_us); }
void view_leave_free(view *v, uint64_t bytes) { vfs_leave_free(v->vfs, bytes); }
uint64_t view_bytes(const view *v) { return vfs_view_bytes(v->vfs); }

rq_err view_failure(view *v) {
        switch (vfs_failed(v->vfs, false)) {
        case VFS_TOO_MUCH: return RQ_ETOOBIG;
        case VFS_FULL: return RQ_ENOSPC;
        case VFS_IO:   return RQ_EIO;
        case VFS_DAMAGED: return RQ_ECORRUPT;
        case VFS_OK:   break;
        }
        return sqlite_memory_failures() != v->memory_failures ? RQ_ENOMEM : RQ_OK;
}

void view_forgive(view *v) {
        (void) vfs_failed(v->vfs, true);
        v->memory_failures = sqlite_memory_failures();
}

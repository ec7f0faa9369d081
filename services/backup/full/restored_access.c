#include "full/restored_access.h"

#include "access_archive.h"
#include "access_text.h"
#include "base/cleanup.h"

bool restored_access_fill(restored_access *r, const archive *a) {
        static char author[] = "restore of a backup";
        *r = (restored_access) { RQ__CATALOG_CHANGE__INIT, RQ__ACCESS_CHANGE__INIT, RQ__ACCESS_OPERATION__INIT,
                                 RQ__ACCESS_OPERATION__INIT, { &r->restore, &r->enable } };
        r->restore.kind = RQ__ACCESS_OPERATION__KIND__RESTORE;
        r->restore.catalog = (ProtobufCBinaryData) { a->access.size, a->access.data };
        r->enable.kind = RQ__ACCESS_OPERATION__KIND__ENABLE;
        r->access.author = author;
        r->access.operations = r->operations;
        r->access.n_operations = a->access_enabled ? 2 : 1;
        r->change.operation = RQ__CATALOG_CHANGE__OPERATION__ACCESS;
        r->change.access = &r->access;
        return a->access.size > 0;
}

const char *restored_access_notice(const archive *a) {
        if (a->access.size > 0)
                return a->access_enabled ? "access control is enabled, and " ACCESS_RESTORED_WARNING
                                         : "access control is disabled, and " ACCESS_RESTORED_WARNING;
        return a->omits_users ? "this backup was made without the cluster's users, roles and tokens, so access control "
                                "is now disabled: run the node with -auth, then rqctl access enable and rqctl access "
                                "import"
                              : NULL;
}

rq_err restored_access_omitted(const database_catalog *c, const char *database, rq_buf *notices) {
        RQ_CLEANUP(rq_buf_done) rq_buf roles = {0};
        const bool is_default = database == NULL || strcmp(database, DEFAULT_DATABASE_NAME) == 0;
        const catalog_entry *e = is_default ? NULL : catalog_find_live(c, database);
        if (!is_default && e == NULL)
                return RQ_OK;
        const rq_err r =
                access_text_roles(access_catalog_content(c->access), is_default ? DEFAULT_DATABASE : e->number, &roles);
        if (r < 0 || roles.size == 0)
                return r;
        return rq_buf_printf(notices, "Grants are not in the file. If you load it into a new database, use rqctl grant "
                             "to give these roles access again: %s\n",
                             (const char *) roles.data);
}

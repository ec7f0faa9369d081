#include "api/access_restore.h"

#include <stdio.h>

#include "access_archive.h"
#include "access_text.h"
#include "api/access_documents.h"
#include "base/base64.h"
#include "base/cleanup.h"

static void read_database(access_order *o, const json_t *body, Rq__AccessOperation *op) {
        if (json_object_get(body, "database") == NULL)
                return;
        op->database = access_order_text(o, body_text(o, body, "database", true));
        if (!database_name_is_valid(op->database) || strcmp(op->database, DEFAULT_DATABASE_NAME) == 0)
                access_order_complain(o, "\"database\" must be the name of a database, other than the default one");
        if (op->replaces)
                access_order_complain(o, "\"database\" only adds users, so it cannot be combined with \"replace\"");
}

static void read_body(access_order *o, const json_t *body, database_catalog *ret_archived) {
        static const char *const members[] = { "catalog", "replace", "database", NULL };
        const json_t *catalog = json_object_get(body, "catalog"), *replace = json_object_get(body, "replace");
        const rq_bytes text = rq_bytes_of(json_string_value(catalog), json_string_length(catalog));
        Rq__AccessOperation *op = access_order_add(o, ACCESS_KIND(RESTORE), "");
        rq_err r = RQ_ECORRUPT;
        body_check_members(o, body, members);
        if (replace != NULL && !json_is_boolean(replace))
                access_order_complain(o, "\"replace\" must be true or false");
        op->replaces = json_is_true(replace);
        read_database(o, body, op);
        op->catalog.data = access_order_alloc(o, text.size + 1);
        if (op->catalog.data != NULL && base64_decode(text, op->catalog.data, text.size, &op->catalog.len))
                r = catalog_decode(rq_bytes_of(op->catalog.data, op->catalog.len), ret_archived);
        o->lacks_memory |= r == RQ_ENOMEM;
        if (r == RQ_EVERSION)
                access_order_complain(o, "a newer version of rq wrote this catalog: restore it with that version");
        else if (ret_archived->access == NULL)
                access_order_complain(o, "\"catalog\" must be the file access.catalog of an archive, in base64");
}

static bool has_grant_on(const Rq__AccessCatalog *c, uint64_t database) {
        for (size_t i = 0; i < c->n_roles; i++)
                if (access_role_reaches(c->roles[i], database))
                        return true;
        return false;
}

json_t *access_restore_plan(access_order *o, const json_t *body, const Rq__AccessCatalog *access,
                            const database_catalog *databases) {
        RQ_CLEANUP(catalog_done) database_catalog archived = {0};
        read_body(o, body, &archived);
        if (access_order_failed(o))
                return NULL;
        const Rq__AccessCatalog *restored = access_catalog_content(archived.access);
        json_t *warnings = json_pack("[s]", ACCESS_RESTORED_WARNING);
        if (o->change.operations[0]->database[0] != '\0')
                return warnings;
        for (const catalog_entry *e = archived.entries; e < archived.entries + archived.count; e++)
                if (e->state == DATABASE_LIVE && catalog_find_live(databases, e->name) == NULL &&
                    has_grant_on(restored, e->number))
                        warnings = document_append(warnings, json_sprintf("there is no database \"%s\", so the grants "
                                                                          "on it were not restored", e->name));
        if (restored->enabled && !access->enabled)
                warnings = document_append(warnings, json_string("access control is disabled in this cluster, so the "
                                                                 "restored users have no effect: run rqctl access "
                                                                 "enable"));
        return warnings;
}

void access_restore_assume_database(access_order *o, database_catalog *databases) {
        if (access_order_failed(o))
                return;
        const char *name = o->change.operations[0]->database;
        catalog_entry entry = { .number = databases->index + 1, .state = DATABASE_LIVE };
        if (name[0] == '\0' || catalog_find_live(databases, name) != NULL)
                return;
        (void) snprintf(entry.name, sizeof entry.name, "%s", name);
        if (catalog_reserve(databases, 1) < 0)
                o->lacks_memory = true;
        else
                catalog_append(databases, &entry);
}

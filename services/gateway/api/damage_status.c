#include "api/damage_status.h"

#include "api/database_request.h"
#include "catalog.h"
#include "cluster/documents.h"
#include "request/permit.h"

static bool sees(const exchange *ex, const json_t *id, const json_t *name) {
        return permit_sees_name(ex, (uint64_t) json_integer_value(id),
                                json_string_length(name) > 0 ? json_string_value(name) : NULL);
}

/* keys: ends with NULL. */
static json_t *pick(const json_t *from, const char *const *keys) {
        json_t *picked = json_object();
        for (; *keys != NULL; keys++)
                (void) json_object_set(picked, *keys, json_object_get(from, *keys));
        return picked;
}

static void replace(json_t *object, const char *key, json_t *take_value) {
        if (json_object_set_new(object, key, take_value) < 0)
                (void) json_object_del(object, key);
}

static json_t *restricted_scrub(const exchange *ex, json_t *original) {
        json_t *scrub = json_copy(original);
        if (!sees(ex, json_object_get(scrub, "database_id"), json_object_get(scrub, "database")))
                replace(scrub, "database", json_string(""));
        (void) json_object_del(scrub, "database_id");
        return scrub;
}

/* As in alarms, a database that the reader may not know appears by its id. */
static json_t *restricted_repairs(const exchange *ex, json_t *original) {
        static const char *const of_node[] = { "id", "state", "cause", "found_timestamp", "found", "repaired", NULL },
                          *const of_repair[] = { "timestamp", "source", "confirmed", NULL };
        json_t *repairs = json_copy(original), *databases = json_array(), *note;
        size_t i;
        json_array_foreach(json_object_get(original, "databases"), i, note) {
                const json_t *id = json_object_get(note, "id"), *last = json_object_get(note, "last_repair");
                if (sees(ex, id, json_object_get(note, "name"))) {
                        (void) json_array_append(databases, note);
                        continue;
                }
                json_t *picked = pick(note, of_node);
                if (json_integer_value(id) == DEFAULT_DATABASE)
                        (void) json_object_set_new(picked, "name", json_string(DEFAULT_DATABASE_NAME));
                if (last != NULL)
                        (void) json_object_set_new(picked, "last_repair", pick(last, of_repair));
                (void) json_array_append_new(databases, picked);
        }
        replace(repairs, "databases", databases);
        return repairs;
}

json_t *damage_status_restricted_comparison(const exchange *ex, json_t *original) {
        static const char *const of_node[] = { "node", "database_id", "repair", NULL };
        json_t *comparison = json_copy(original), *found;
        if (json_object_get(original, "damaged") == NULL)
                return comparison;
        json_t *damaged = json_array();
        json_auto_t *default_name = json_string(DEFAULT_DATABASE_NAME);
        size_t i;
        json_array_foreach(json_object_get(original, "damaged"), i, found) {
                const json_t *id = json_object_get(found, "database_id");
                const bool is_default = json_integer_value(id) == DEFAULT_DATABASE;
                if (sees(ex, id, is_default ? default_name : json_object_get(found, "database"))) {
                        (void) json_array_append(damaged, found);
                        continue;
                }
                json_t *picked = pick(found, of_node);
                (void) json_object_set_new(picked, "cause", json_string("the details need the privilege select on it"));
                (void) json_array_append_new(damaged, picked);
        }
        replace(comparison, "damaged", damaged);
        return comparison;
}

bool damage_status_may_see(const exchange *ex) {
        return permit_sees_name(ex, ex->params.database, database_request_name(ex));
}

void damage_status_restrict(const exchange *ex, json_t *store) {
        replace(store, "scrub", restricted_scrub(ex, json_object_get(store, "scrub")));
        replace(store, "repairs", restricted_repairs(ex, json_object_get(store, "repairs")));
        replace(store, "comparison", damage_status_restricted_comparison(ex, json_object_get(store, "comparison")));
        if (!damage_status_may_see(ex))
                (void) json_object_del(store, "damage");
}

json_t *damage_status_for_tenant(const exchange *ex) {
        static const char *const of_database[] = { "state", "cause", "detail", "found_timestamp", "found", "repaired",
                                                   NULL },
                          *const of_repair[] = { "timestamp", NULL };
        const json_t *note = json_object_get(documents_of(ex, DOCUMENT_OF_STORE), "damage"),
                     *last = json_object_get(note, "last_repair");
        json_t *picked = note != NULL ? pick(note, of_database) : json_pack("{s:s}", "state", "unknown");
        if (last != NULL)
                (void) json_object_set_new(picked, "last_repair", pick(last, of_repair));
        return picked;
}

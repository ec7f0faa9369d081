/* The catalog of databases.
 *
 *   GET    /databases                  lists them
 *   GET    /databases/NAME             describes one
 *   PUT    /databases/NAME             creates it, optionally with a user who is confined to it
 *   DELETE /databases/NAME             drops it, optionally with its owner
 *   POST   /databases/NAME/fork/NEW    copies it, optionally as of a point in time
 *   POST   /databases/NAME/undrop      restores a dropped one
 *   POST   /databases/NAME/purge       deletes the dropped ones of this name for good
 *   PUT    /databases/NAME/size-limit
 */
#include <jansson.h>
#include <stdio.h>

#include "access_text.h"
#include "api/access_bodies.h"
#include "api/access_documents.h"
#include "api/access_request.h"
#include "api/management.h"
#include "base/cleanup.h"
#include "cluster/database_names.h"
#include "cluster/lifecycle.h"
#include "request/audit.h"
#include "request/endpoint.h"
#include "request/permit.h"

#define OPERATION(name) RQ__CATALOG_CHANGE__OPERATION__##name

enum { PROBLEM_BYTES = 224 };

/* --- responses ------------------------------------------------------------------------ */

/* Lists only those that differ from their initial value. */
static json_t *with_switches(json_t *take_object, uint32_t switches) {
        const database_settings s = catalog_entry_settings(&(catalog_entry) { .switches = switches });
        const transaction_mode mode = settings_transaction_mode(&s);
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++) {
                const setting_row *row = &setting_table[id];
                if (row->type == SETTING_TYPE_MODE && mode != TRANSACTIONS_DEFERRED)
                        take_object = document_set(take_object, row->name, json_string(transaction_mode_names[mode]));
                else if ((switches & setting_bit(id)) != 0)
                        take_object = document_set(take_object, row->name, json_true());
        }
        return take_object;
}

static json_t *describe_default(const database_catalog *c) {
        return with_switches(json_pack("{s:s,s:i,s:s}", "name", DEFAULT_DATABASE_NAME, "id", 0, "state", "live"),
                             c->default_switches);
}

static json_t *describe(const exchange *ex, const catalog_entry *e) {
        const char *state = e->state == DATABASE_LIVE ? "live" : e->state == DATABASE_DROPPED ? "dropped" : "staged";
        json_t *object = json_pack("{s:s,s:I,s:s,s:I,s:I}", "name", e->name, "id", (json_int_t) e->number, "state",
                                   state, "bytes", (json_int_t) e->bytes, "size_limit", (json_int_t) e->size_limit);
        management_put_time(object, "created", e->created_us);
        if (e->is_fork)
                (void) json_object_set_new(object, "forked_from", json_integer((json_int_t) e->source));
        management_put_time(object, "dropped", e->dropped_us);
        management_put_time(object, "expires", catalog_entry_due_us(e, &ex->gw->node.clock));
        return with_switches(object, e->switches);
}

/* Returns the caller's array, with this sentence and the roles added if any has a grant in the database. */
static json_t *warn_of_roles(json_t *take_warnings, const exchange *ex, uint64_t database, const char *sentence) {
        RQ_CLEANUP(rq_buf_done) rq_buf roles = {0};
        if (access_text_roles(ex->gw->access_copy.catalog, database, &roles) < 0)
                return document_append(take_warnings, NULL);
        return roles.size == 0 ? take_warnings
                               : document_append(take_warnings, json_sprintf("%s: %s", sentence, (char *) roles.data));
}

/* Grants belong to a database, not to its name or content. Says where that matters. */
static json_t *with_warnings(json_t *take_object, exchange *ex, const Rq__CatalogResult *result) {
        const Rq__CatalogChange__Operation asked = lifecycle_order_of(ex)->operation;
        const bool is_new = asked == OPERATION(CREATE) || asked == OPERATION(FORK);
        if (!ex->gw->access_copy.is_enabled || result->repeated)
                return take_object;
        json_auto_t *warnings = json_array();
        if (asked == OPERATION(FORK))
                warnings = warn_of_roles(warnings, ex, lifecycle_source_of(ex),
                                         "these roles have grants on the source, but not on the fork");
        if (asked == OPERATION(UNDROP))
                warnings = warn_of_roles(warnings, ex, result->database->number,
                                         "the grants of these roles on the database apply again");
        const access_order *owner = is_new ? lifecycle_order_of(ex)->owner : NULL;
        if (owner != NULL && access_file_has_user(ex->gw->access, owner->change.operations[0]->name))
                warnings = document_append(warnings, json_string("the owner " ACCESS_SHADOWED));
        if (is_new && result->database->took_name_index != 0)
                warnings = document_append(warnings, json_string("grants on the dropped database of this name do not "
                                                                 "apply to the new one: rqctl access check lists any"));
        return warnings != NULL && json_array_size(warnings) == 0
                       ? take_object : document_set(take_object, "warnings", json_incref(warnings));
}

static json_t *names_of(const access_order *o, Rq__AccessOperation__Kind kind) {
        json_t *names = json_array();
        for (size_t i = 0; o != NULL && i < o->change.n_operations; i++)
                if (o->change.operations[i]->kind == kind)
                        names = document_append(names, json_string(o->change.operations[i]->name));
        return names;
}

/* A repeated request doesn't know what the first one has removed. */
static json_t *with_removed(json_t *take_object, exchange *ex, const Rq__CatalogResult *result) {
        const lifecycle_order *order = lifecycle_order_of(ex);
        if (!order->with_owner || result->repeated)
                return take_object;
        return document_set(take_object, "removed",
                            json_pack("{s:o,s:o}", "users", names_of(order->owner, ACCESS_KIND(DROP_USER)), "roles",
                                      names_of(order->owner, ACCESS_KIND(DROP_ROLE))));
}

static json_t *describe_result(exchange *ex, const Rq__CatalogResult *result) {
        const Rq__CatalogEntry *m = result->database;
        if (result->purged_number != 0)
                return json_pack("{s:s,s:I,s:s}", "name", lifecycle_order_of(ex)->name.text, "id",
                                 (json_int_t) result->purged_number, "state", "purged");
        if (m == NULL)
                return json_object();
        catalog_entry e = { .number = m->number, .state = (database_state) m->state, .is_fork = m->is_fork,
                            .source = m->source, .created_us = m->created_us, .dropped_us = m->dropped_us,
                            .expires_us = m->expires_us, .size_limit = m->size_limit, .bytes = m->bytes,
                            .switches = m->switches };
        (void) snprintf(e.name, sizeof e.name, "%s", m->name);
        return with_warnings(with_removed(describe(ex, &e), ex, result), ex, result);
}

/* --- checks --------------------------------------------------------------------------- */

static void refuse_path(exchange *ex) {
        api_refuse(ex, 404, ERROR_NOT_FOUND,
                   "no such path. /databases/NAME takes GET, PUT and DELETE; below it are POST fork/NEW, undrop and "
                   "purge, and PUT size-limit. As a base URL it needs the final slash");
}

/* --- reads ---------------------------------------------------------------------------- */

static read_level level_of(const exchange *ex) {
        const rq_bytes level = ex->params.level;
        return level.size > 0 ? read_level_resolve(read_level_of(level), false, ex->gw->node.role) : READ_LINEARIZABLE;
}

static void read_catalog(exchange *ex, const char *name, catalog_read_done *done) {
        if (management_check_session(ex))
                catalog_read_granted(ex, name, level_of(ex), done);
}

/* A user of the catalog sees the databases in which it has a privilege. */
static bool is_visible(const exchange *ex, uint64_t number, const char *name) {
        const database_rights *r = ex->identity != NULL ? identity_rights(ex->identity, number, name) : NULL;
        return ex->identity == NULL || rq_permissions_cover(ex->may, RQ_MAY_ACCESS) ||
               (r != NULL && rights_have_any(&r->now));
}

/* The size depends on every table. */
static json_t *describe_for(const exchange *ex, const catalog_entry *e) {
        const database_rights *r = ex->identity != NULL ? identity_rights(ex->identity, e->number, e->name) : NULL;
        json_t *object = describe(ex, e);
        if (ex->identity != NULL && (r == NULL || (r->now.database & PRIVILEGE_SELECT) == 0))
                (void) json_object_del(object, "bytes");
        return object;
}

static void on_listed(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        if (refusal != NULL) {
                api_refuse_failed(ex, refusal);
                return;
        }
        json_t *live = json_array(), *others = json_array();
        bool is_whole = !is_visible(ex, DEFAULT_DATABASE, DEFAULT_DATABASE_NAME) ||
                        json_array_append_new(live, describe_default(catalog)) == 0;
        for (size_t i = 0; i < catalog->count; i++) {
                const catalog_entry *e = &catalog->entries[i];
                if (is_visible(ex, e->number, e->name))
                        is_whole &= json_array_append_new(e->state == DATABASE_LIVE ? live : others,
                                                          describe_for(ex, e)) == 0;
        }
        json_auto_t *document = json_pack("{s:o,s:o}", "databases", live, "dropped", others);
        management_respond(ex, 200, catalog->index, is_whole ? json_incref(document) : NULL);
}

static void list(exchange *ex) {
        /* rqctl load --all begins with it, and may take the place of -auto-restore. */
        operation_prepare(ex)->ignores_restore = true;
        read_catalog(ex, "", on_listed);
}

static void on_found(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        const char *name = ex->database_name.text;
        const catalog_entry *entry = refusal == NULL ? catalog_find_live(catalog, name) : NULL;
        const failure_answer missing = catalog_refuse_missing(name);
        if (refusal != NULL || (entry == NULL && !database_name_is_default(rq_bytes_text(name)))) {
                api_refuse_failed(ex, refusal != NULL ? refusal : &missing);
        } else if (is_visible(ex, entry != NULL ? entry->number : DEFAULT_DATABASE, name)) {
                management_respond(ex, 200, catalog->index,
                                   entry != NULL ? describe_for(ex, entry) : describe_default(catalog));
        } else {
                const failure_answer denial = permit_deny(ex->identity, "any privilege in the database %s", name);
                audit_denial(ex, rq_bytes_text(denial.text));
                api_refuse_failed(ex, &denial);
        }
}

static void on_looked_up(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        const char *name = ex->database_name.text;
        if (refusal == NULL && level_of(ex) == READ_NONE && catalog_find_live(catalog, name) == NULL &&
            !database_name_is_default(rq_bytes_text(name)) && database_may_be_unknown(ex->gw))
                catalog_read(ex, name, READ_LINEARIZABLE, on_found);
        else
                on_found(ex, refusal, catalog);
}

static void show(exchange *ex) {
        if (database_name_read(exchange_path_after(ex, DATABASES_PATH), &ex->database_name))
                read_catalog(ex, ex->database_name.text, on_looked_up);
        else
                refuse_path(ex);
}

/* --- changes -------------------------------------------------------------------------- */

enum { TAKES_ID = 1, TAKES_OWNER = 2, TAKES_WITH_OWNER = 4 };

typedef struct action {
        unsigned method;
        const char *path; /* after the name; one that ends in a slash is followed by a second name */
        Rq__CatalogChange__Operation operation;
        unsigned members;
} action;

static const action actions[] = {
        { METHOD_PUT, "", OPERATION(CREATE), TAKES_OWNER },
        { METHOD_DELETE, "", OPERATION(DROP), TAKES_ID | TAKES_WITH_OWNER },
        { METHOD_POST, "/fork/", OPERATION(FORK), 0 },
        { METHOD_POST, "/undrop", OPERATION(UNDROP), TAKES_ID },
        { METHOD_POST, "/purge", OPERATION(PURGE), TAKES_ID },
        { METHOD_PUT, "/size-limit", OPERATION(SET_LIMIT), 0 },
};

/* NULL: there is no such action. Otherwise *rest keeps what follows its path. */
static const action *find_action(unsigned method, rq_bytes *rest) {
        for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
                const action *a = &actions[i];
                const size_t size = strlen(a->path);
                const bool fits = a->operation == OPERATION(FORK) ? rest->size >= size : rest->size == size;
                if (a->method == method && fits && (size == 0 || memcmp(rest->data, a->path, size) == 0)) {
                        *rest = size > 0 ? rq_bytes_of(rest->data + size, rest->size - size) : *rest;
                        return a;
                }
        }
        return NULL;
}

static bool takes_setting(const action *a, setting_id id) {
        if (a->operation == OPERATION(CREATE) || a->operation == OPERATION(FORK))
                return setting_is_option(id, a->operation == OPERATION(FORK));
        return strcmp(a->path, setting_table[id].route) == 0;
}

/* Returns the problem, or NULL; so does read_options(). */
static const char *read_member(const action *a, const char *name, const json_t *value, lifecycle_order *order) {
        const json_int_t number = json_is_integer(value) ? json_integer_value(value) : -1;
        const setting_id id = setting_named(name);
        if (id != DB_SETTING_COUNT && takes_setting(a, id)) {
                if (setting_table[id].type == SETTING_TYPE_MODE)
                        return settings_set_transaction_mode(&order->settings, json_string_value(value))
                                       ? NULL : "must be " TRANSACTION_MODE_CHOICES;
                if (setting_table[id].type == SETTING_TYPE_SWITCH) {
                        settings_set(&order->settings, id, json_is_true(value));
                        return json_is_boolean(value) ? NULL : "must be true or false";
                }
                settings_set(&order->settings, id, (uint64_t) number);
                return number >= 0 ? NULL : "must be a number of bytes, or 0 for no limit";
        }
        if (strcmp(name, "id") == 0 && (a->members & TAKES_ID) != 0) {
                order->number = (uint64_t) number;
                return number > 0 ? NULL : "must be an id that GET /databases lists";
        }
        if (strcmp(name, "with_owner") == 0 && (a->members & TAKES_WITH_OWNER) != 0) {
                order->with_owner = json_is_true(value);
                return json_is_boolean(value) ? NULL : "must be true or false";
        }
        if ((strcmp(name, "owner") == 0 || strcmp(name, "expires") == 0) && (a->members & TAKES_OWNER) != 0)
                return NULL; /* for plan_owner() */
        return "is not an option of this request";
}

static const char *read_options(const action *a, json_t *options, lifecycle_order *order,
                                char room[static PROBLEM_BYTES]) {
        if (!json_is_object(options))
                return "the body must be empty or a JSON object";
        for (void *at = json_object_iter(options); at != NULL; at = json_object_iter_next(options, at)) {
                const char *name = json_object_iter_key(at),
                           *problem = read_member(a, name, json_object_iter_value(at), order);
                if (problem != NULL) {
                        (void) snprintf(room, PROBLEM_BYTES, "\"%.64s\" in the body %s", name, problem);
                        return room;
                }
        }
        if (a->operation == OPERATION(SET_LIMIT) && order->settings.known == 0)
                return "the body must be {\"size_limit\":BYTES}, with 0 for no limit";
        const json_t *concurrent = json_object_get(options, setting_table[DB_SETTING_CONCURRENT].name);
        const char *mode = json_string_value(json_object_get(options, setting_table[DB_SETTING_IMMEDIATE].name));
        if (concurrent != NULL && mode != NULL &&
            json_is_true(concurrent) != (strcmp(mode, transaction_mode_names[TRANSACTIONS_CONCURRENT]) == 0))
                return "\"concurrent\" in the body contradicts \"transactions\": remove \"concurrent\"";
        if (json_object_get(options, "expires") != NULL && json_object_get(options, "owner") == NULL)
                return "\"expires\" in the body applies to the token of \"owner\", which is missing";
        return NULL;
}

/* A role with every privilege in the new database, a user of the same name, and last its token. False: the request was
 * refused. */
static bool plan_owner(exchange *ex, const json_t *options, lifecycle_order *order) {
        if (!ex->gw->access_copy.is_enabled) {
                api_refuse(ex, 409, ERROR_CONFLICT, "nothing was created: an owner needs access control, which is not "
                           "enabled. Run rqctl access enable");
                return false;
        }
        access_order *o = access_order_new(ex);
        if (o == NULL) {
                api_refuse_busy(ex);
                return false;
        }
        const char *name = body_text(o, options, "owner", true);
        body_check_name(o, "user", name);
        Rq__AccessOperation *role = access_order_add(o, ACCESS_KIND(CREATE_ROLE), name),
                            *grant = access_order_add(o, ACCESS_KIND(GRANT), name),
                            *user = access_order_add(o, ACCESS_KIND(CREATE_USER), name);
        grant->database = access_order_text(o, order->name.text);
        grant->privileges = PRIVILEGES_OF_DATABASE;
        user->roles = &role->name;
        user->n_roles = 1;
        (void) access_order_add_token(o, name, json_object_get(options, "expires") ? body_expiry(o, options) : 0);
        if (access_order_failed(o)) {
                access_order_refuse(o, ex);
                o = access_order_free(o);
        }
        order->owner = o;
        return o != NULL;
}

static void respond_to_change(exchange *ex, unsigned status, const failure_answer *refusal,
                              const Rq__CatalogResult *result) {
        if (refusal != NULL)
                api_refuse_failed(ex, refusal);
        else
                management_respond(ex, status, ex->op->outcome.index, describe_result(ex, result));
}

/* The owner of a dropped database remains, because the database can be undropped. */
static void refuse_taken_owner(exchange *ex, const failure_answer *refusal, const char *name) {
        failure_answer answer = *refusal;
        (void) snprintf(answer.text, sizeof answer.text,
                        "%.128s, so nothing was created. Choose another owner; or create the database without one, and "
                        "use rqctl grant; or first run rqctl user drop %.64s and rqctl role drop %.64s",
                        refusal->text, name, name);
        api_refuse_failed(ex, &answer);
}

static void on_created(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        const access_order *owner = lifecycle_order_of(ex)->owner;
        if (refusal != NULL && owner != NULL && refusal->error == ERROR_CONFLICT &&
            strstr(refusal->text, "already exists") != NULL) {
                refuse_taken_owner(ex, refusal, owner->change.operations[0]->name);
        } else if (refusal != NULL || owner == NULL) {
                respond_to_change(ex, 201, refusal, result);
        } else if (result->repeated) {
                access_order_refuse_repeated(ex, result->token);
        } else {
                json_t *token = document_of_new_token(owner->change.operations[owner->change.n_operations - 1],
                                                      owner->token);
                management_respond(ex, 201, ex->op->outcome.index,
                                   document_set(describe_result(ex, result), "owner", token));
        }
}

static void on_changed(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        respond_to_change(ex, 200, refusal, result);
}

static void change(exchange *ex) {
        rq_bytes rest = exchange_path_after(ex, DATABASES_PATH);
        const rq_bytes name = database_path_take_name(&rest);
        const action *a = find_action(http_conn_request(ex->conn)->method, &rest);
        if (a == NULL) {
                refuse_path(ex);
                return;
        }
        const bool forks = a->operation == OPERATION(FORK), creates = a->operation == OPERATION(CREATE);
        lifecycle_order order = { .operation = a->operation,
                                  .as_of_index = ex->params.as_of_index, .as_of_us = ex->params.as_of_us };
        char room[PROBLEM_BYTES];
        json_auto_t *options = ex->body.size == 0 ? json_object()
                                                  : json_loadb((const char *) ex->body.data, ex->body.size,
                                                               JSON_REJECT_DUPLICATES, NULL);
        const char *problem = read_options(a, options, &order, room);
        if (!database_name_read(forks ? rest : name, &order.name) ||
            (forks && !database_name_read(name, &order.source)))
                problem = DATABASE_NAME_RULE;
        if (ex->params.has_as_of && !forks)
                problem = "this request does not take the parameter 'as_of'";
        if (problem != NULL)
                api_refuse_invalid(ex, problem);
        else if (management_check_session(ex) &&
                 (json_object_get(options, "owner") == NULL || plan_owner(ex, options, &order)))
                lifecycle_start(ex, &order, forks || creates ? on_created : on_changed);
}

const endpoint_functions database_list_endpoint = { .complete = list }, database_show_endpoint = { .complete = show },
                         database_change_endpoint = { .complete = change, .gone = lifecycle_gone };

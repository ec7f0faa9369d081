/* The requests below /access that change the catalog. Each is one log entry:
 *
 *   read the body ─► check the members or the catalog, or hash the password ─► propose ─► roll call ─► respond
 */
#include <stdio.h>

#include "api/access_diff.h"
#include "api/access_documents.h"
#include "api/access_import.h"
#include "api/access_keys.h"
#include "api/access_members.h"
#include "api/access_request.h"
#include "api/access_restore.h"
#include "api/access_revoke.h"
#include "api/access_tables.h"
#include "api/access_upload.h"
#include "auth/password_thread.h"
#include "base/cleanup.h"
#include "base/keyed_hash.h"
#include "cluster/idempotency.h"
#include "request/endpoint.h"
#include "request/parsing.h"

enum { REMOVAL_WAIT_US = 5000000, ADDITION_WAIT_US = 1000000, MEMBERS_WAIT_US = 3000000, TABLES_WAIT_US = 1000000 };

typedef struct action action;

typedef struct job {
        access_request_then *then; /* for access_request_load() */
        const action *action;
        access_order *order;
        json_t *body, *response;
        union {
                Rq__AccessOperation *user; /* waits for the hash of its password */
                uint64_t index;            /* of the catalog that was compared, then of the change */
        };
        table_check *tables;
        access_upload *upload;     /* NULL: the endpoint takes only small bodies */
} job;

_Static_assert(sizeof(job) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

struct action {
        unsigned method;
        const char *collection;
        const char *what;       /* the kind of name that follows; NULL: none does */
        const char *verb;       /* follows the name */
        Rq__AccessOperation__Kind kind;
        enum { CREATES, ADDS, REMOVES } effect;
        void (*start)(exchange *ex, const char *name);
};

static job *job_of(exchange *ex) { return exchange_own(ex); }

static void on_free(exchange *ex) {
        job *j = job_of(ex);
        const json_t *password = json_object_get(j->body, "password");
        if (json_is_string(password))
                explicit_bzero((char *) json_string_value(password), json_string_length(password));
        json_decref(j->body);
        json_decref(j->response);
        (void) access_order_free(j->order);
        (void) access_upload_free(j->upload);
        (void) table_check_free(j->tables);
}

/* --- proposing ------------------------------------------------------------------------- */

static void on_confirmed(exchange *ex, const roll *result) {
        job *j = job_of(ex);
        json_t *response = document_set(RQ_TAKE(j->response, NULL), "index", json_integer((json_int_t) j->index));
        if (j->action->effect == REMOVES && result->count == 0) {
                json_decref(response);
                api_refuse(ex, 503, ERROR_RESULT_LOST, "the change was applied, but this node could not ask the other "
                           "members whether they enforce it: GET /access/check shows that");
                return;
        }
        if (j->action->effect == REMOVES)
                response = document_set(response, "unconfirmed", access_members_unconfirmed(result));
        if (j->order->effect != NULL)
                access_request_respond_after(ex, j->index, j->order->effect, response);
        else
                access_request_respond(ex, j->action->effect == CREATES ? 201 : 200, j->index, response);
}

/* An addition waits, too, so that the client's next request finds it on any node that is up. */
static void confirm(exchange *ex, uint64_t index) {
        const bool removes = job_of(ex)->action->effect == REMOVES;
        job_of(ex)->index = index;
        roll_call_start(ex, (roll_question) { .index = index, .wait_us = removes ? REMOVAL_WAIT_US : ADDITION_WAIT_US,
                                              .skips_unreachable = !removes }, on_confirmed);
}

static void on_applied(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        if (refusal != NULL)
                api_refuse_failed(ex, refusal);
        else if (result->repeated && job_of(ex)->order->token[0] != '\0')
                access_order_refuse_repeated(ex, result->token);
        else
                confirm(ex, result->access_index);
}

/* True: the order has a problem, and the request was refused. */
static bool refuses(exchange *ex) {
        const access_order *o = job_of(ex)->order;
        if (!access_order_failed(o) && job_of(ex)->response != NULL)
                return false;
        access_order_refuse(o, ex);
        return true;
}

static void propose_then(exchange *ex, catalog_change_done *done) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        change.operation = RQ__CATALOG_CHANGE__OPERATION__ACCESS;
        change.access = &job_of(ex)->order->change;
        if (!refuses(ex))
                catalog_change(ex, &change, done);
}

static void propose(exchange *ex) { propose_then(ex, on_applied); }

static void load(exchange *ex, access_request_then *then) {
        if (!refuses(ex))
                access_request_load(ex, &job_of(ex)->then, then);
}

static Rq__AccessOperation *add(exchange *ex, const char *name, const char *const *members) {
        const job *j = job_of(ex);
        body_check_members(j->order, j->body, members);
        return access_order_add(j->order, j->action->kind, name);
}

static const char *const no_members[] = { NULL };

static void propose_plain(exchange *ex, const char *name) {
        (void) add(ex, name, no_members);
        propose(ex);
}

/* --- enabling and disabling ------------------------------------------------------------ */

static void on_members_known(exchange *ex, const roll *result) {
        failure_answer refusal;
        if (access_members_refuse(result, job_of(ex)->action->kind == ACCESS_KIND(ENABLE), &refusal))
                api_refuse_failed(ex, &refusal);
        else
                propose_plain(ex, "");
}

static void on_state_known(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases) {
        (void) databases;
        if ((access->enabled != 0) == (job_of(ex)->action->kind == ACCESS_KIND(ENABLE)))
                confirm(ex, access->index);
        else
                roll_call_start(ex, (roll_question) { .wait_us = MEMBERS_WAIT_US }, on_members_known);
}

static void on_level_tried(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        (void) result;
        if (refusal != NULL && refusal->error == ERROR_UPGRADE_PENDING)
                api_refuse_failed(ex, refusal);
        else
                load(ex, on_state_known);
}

static void switch_over(exchange *ex, const char *name) {
        job *j = job_of(ex);
        (void) name;
        body_check_members(j->order, j->body, no_members);
        /* Consensus knows which member is older, and names it when it refuses a change without operations. */
        if (ex->gw->node.feature_level < ACCESS_LEVEL) {
                j->order->change.key = 0;
                propose_then(ex, on_level_tried);
        } else {
                load(ex, on_state_known);
        }
}

/* --- roles ----------------------------------------------------------------------------- */

/* The member is absent if there are none. */
static void warn(job *j, json_t *take_warnings) {
        if (take_warnings == NULL || json_array_size(take_warnings) > 0)
                j->response = document_set(j->response, "warnings", take_warnings);
        else
                json_decref(take_warnings);
}

/* Lists the tables of the order's grants. An unknown database is left for the catalog to refuse. */
static table_check *list_tables(const access_order *o, const database_catalog *databases) {
        table_check *tables = table_check_new();
        for (size_t i = 0; !access_order_failed(o) && i < o->change.n_operations; i++) {
                const Rq__AccessOperation *op = o->change.operations[i];
                if (op->kind != ACCESS_KIND(GRANT) || op->table[0] == '\0')
                        continue;
                const catalog_entry *entry = catalog_find_live(databases, op->database);
                if (entry != NULL || strcmp(op->database, DEFAULT_DATABASE_NAME) == 0)
                        table_check_add(tables, op->name, entry != NULL ? entry->number : DEFAULT_DATABASE,
                                        op->database, op->table);
        }
        return tables;
}

/* A grant may precede the migration that creates its table, so this never refuses it, and delays it only briefly. */
static void check_tables(exchange *ex, table_check_done *done) {
        const uint64_t half_us = exchange_time_left_us(ex) / 2;
        table_check_start(job_of(ex)->tables, ex, half_us < TABLES_WAIT_US ? half_us : TABLES_WAIT_US, done);
}

static void warn_of_tables(job *j, const json_t *problems) {
        json_t *warnings = json_array();
        for (size_t i = 0; i < json_array_size(problems); i++)
                if (json_object_get(json_array_get(problems, i), "table") != NULL)
                        warnings = document_append(warnings, json_incref(json_object_get(json_array_get(problems, i),
                                                                                         "message")));
        warn(j, warnings);
}

static void on_grants_checked(exchange *ex, json_t *problems) {
        warn_of_tables(job_of(ex), problems);
        propose(ex);
}

static void on_grants_loaded(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases) {
        (void) access;
        job_of(ex)->tables = list_tables(job_of(ex)->order, databases);
        check_tables(ex, on_grants_checked);
}

static bool names_tables(const Rq__AccessChange *change) {
        for (size_t i = 0; i < change->n_operations; i++)
                if (change->operations[i]->table[0] != '\0')
                        return true;
        return false;
}

static void on_revocation_loaded(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases) {
        job *j = job_of(ex);
        j->response = document_set(j->response, "warnings", access_revoke_warnings(&j->order->change, access,
                                                                                    databases));
        propose(ex);
}

static void change_role(exchange *ex, const char *name) {
        static const char *const members[] = { "permissions", "audit", "grants", NULL };
        const job *j = job_of(ex);
        const Rq__AccessOperation__Kind kind = j->action->kind;
        if (kind != ACCESS_KIND(CREATE_ROLE) && json_object_get(j->body, "privileges") != NULL) {
                body_read_grant(j->order, j->body, kind, name);
        } else {
                body_check_members(j->order, j->body, members);
                body_read_role(j->order, j->body, kind, name);
        }
        if (j->order->change.n_operations == 0)
                access_order_complain(j->order, "the body must have \"privileges\" with \"database\", or \"grants\", "
                                      "\"permissions\" or \"audit\"");
        if (kind == ACCESS_KIND(REVOKE))
                load(ex, on_revocation_loaded);
        else if (names_tables(&j->order->change))
                load(ex, on_grants_loaded);
        else
                propose(ex);
}

/* --- users ----------------------------------------------------------------------------- */

static const exchange_wait for_hash = { .on_deadline = api_refuse_busy };

static void on_hashed(void *arg, uint64_t id, const char *hash) {
        exchange *ex = exchange_find(&((gateway *) arg)->exchanges, id);
        if (ex == NULL || !exchange_waits_for(ex, &for_hash))
                return;
        exchange_end_wait(ex);
        if (hash == NULL) {
                api_refuse(ex, 501, ERROR_UNSUPPORTED, "this node cannot hash passwords: install libcrypt with "
                           "yescrypt, or use tokens");
                return;
        }
        job_of(ex)->user->password_hash = access_order_text(job_of(ex)->order, hash);
        propose(ex);
}

static void hash_password(exchange *ex, rq_bytes password) {
        gateway *gw = ex->gw;
        if (token_text_is_valid(password))
                access_order_complain(job_of(ex)->order, "a password must not have the form of a token");
        if (refuses(ex))
                return;
        if ((gw->hashing == NULL && password_thread_new(gw->loop, NULL, gw, &gw->hashing) < 0) ||
            password_thread_hash(gw->hashing, ex->id, password, on_hashed) < 0)
                api_refuse_busy(ex);
        else
                exchange_hold(ex, &for_hash, exchange_time_left_us(ex));
}

static void change_user(exchange *ex, const char *name) {
        static const char *const members[] = { "password", "roles", NULL };
        job *j = job_of(ex);
        access_order *o = j->order;
        const json_t *password = json_object_get(j->body, "password");
        body_check_members(o, j->body, members);
        if (j->action->effect == CREATES) {
                j->user = access_order_add(o, ACCESS_KIND(CREATE_USER), name);
                body_read_roles(o, j->body, j->user);
                if (access_file_has_user(ex->gw->access, name))
                        j->response = document_set(j->response, "warnings",
                                                   json_pack("[s+]", name, " " ACCESS_SHADOWED));
        } else {
                if (json_object_get(j->body, "roles") != NULL)
                        body_read_roles(o, j->body, access_order_add(o, ACCESS_KIND(SET_ROLES), name));
                if (password != NULL)
                        j->user = access_order_add(o, ACCESS_KIND(SET_PASSWORD), name);
        }
        if (o->change.n_operations == 0)
                access_order_complain(o, "the body must have \"password\" or \"roles\"");
        if (password == NULL || json_is_null(password))
                propose(ex);
        else
                hash_password(ex, rq_bytes_text(body_text(o, j->body, "password", true)));
}

/* --- tokens and keys ------------------------------------------------------------------- */

static void create_token(exchange *ex, const char *name) {
        static const char *const members[] = { "user", "expires", "comment", NULL };
        job *j = job_of(ex);
        const json_t *comment = json_object_get(j->body, "comment");
        body_check_members(j->order, j->body, members);
        name = body_text(j->order, j->body, "user", true);
        body_check_name(j->order, "user", name);
        Rq__AccessOperation *op = access_order_add_token(j->order, name, body_expiry(j->order, j->body));
        if (!json_is_string(comment) || json_string_length(comment) > 0)
                op->comment = access_order_text(j->order, body_text(j->order, j->body, "comment", false));
        json_decref(j->response);
        j->response = document_of_new_token(op, j->order->token);
        propose(ex);
}

/* The catalog's refusal and the journal would quote a whole token. */
static void revoke_token(exchange *ex, const char *id) {
        if (strlen(id) != TOKEN_ID_DIGITS || strspn(id, "0123456789abcdef") != TOKEN_ID_DIGITS)
                access_order_complain(job_of(ex)->order, "a token's id is the %d hex digits after rq_",
                                      TOKEN_ID_DIGITS);
        propose_plain(ex, id);
}

static void on_keys_known(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases) {
        (void) databases;
        warn(job_of(ex), access_keys_plan(job_of(ex)->order, access));
        propose(ex);
}

static void create_key(exchange *ex, const char *name) {
        static const char *const members[] = { "public_key", "role", "claims", NULL };
        body_read_key(job_of(ex)->order, job_of(ex)->body, add(ex, name, members));
        load(ex, on_keys_known);
}

static void drop_key(exchange *ex, const char *name) {
        warn(job_of(ex), access_keys_not_covered(ex->gw->access_copy.catalog, name));
        propose_plain(ex, name);
}

static void revoke_jwt(exchange *ex, const char *name) {
        static const char *const members[] = { "jti", NULL };
        job *j = job_of(ex);
        warn(j, access_keys_not_covered(ex->gw->access_copy.catalog, name));
        Rq__AccessOperation *op = add(ex, name, members);
        op->jtis = access_order_alloc(j->order, sizeof(char *));
        if (op->jtis != NULL)
                op->jtis[op->n_jtis++] = access_order_text(j->order, body_text(j->order, j->body, "jti", true));
        propose(ex);
}

/* --- imports and restores -------------------------------------------------------------- */

typedef enum plan_kind { PLAN_DIFF, PLAN_IMPORT, PLAN_RESTORE } plan_kind;

/* A comparison of the body with the catalog. Either may be large, so the background thread makes it. */
typedef struct planning {
        parsing parsing;
        plan_kind kind;
        uint16_t feature_level;
        bool pretty;
        access_catalog *share; /* keeps `access` */
        const Rq__AccessCatalog *access;
        database_catalog databases;
        access_order *order;
        json_t *body, *warnings;
        table_check *tables;
} planning;

static void plan(parsing *work) {
        planning *p = RQ_LIST_ENTRY(work, planning, parsing);
        access_order *o = p->order;
        access_outcome outcome = {0};
        if (p->kind == PLAN_RESTORE) {
                p->warnings = access_restore_plan(o, p->body, p->access, &p->databases);
        } else if (p->kind == PLAN_DIFF && json_object_get(p->body, "catalog") != NULL) {
                json_decref(access_restore_plan(o, p->body, p->access, &p->databases));
                access_restore_assume_database(o, &p->databases);
        } else {
                access_import_plan(o, p->body, p->access, &p->databases);
        }
        json_decref(RQ_TAKE(p->body, NULL));
        p->tables = p->kind != PLAN_RESTORE ? list_tables(o, &p->databases) : NULL;
        /* A restore into an empty catalog adds everything, as the client has asked. */
        if (access_order_failed(o) || (p->kind == PLAN_RESTORE && p->access->n_roles + p->access->n_users == 0))
                return;
        json_auto_t *effect = access_diff(p->access, &p->databases, &o->change, p->feature_level, &outcome);
        o->effect = access_request_dump(effect, p->pretty);
        if (outcome.error != ERROR_NONE && p->kind == PLAN_DIFF) /* otherwise the log decides whether it is refused */
                access_order_complain(o, "%s", outcome.text);
        o->lacks_memory |= o->effect == NULL;
}

static void on_import_checked(exchange *ex, json_t *problems) {
        job *j = job_of(ex);
        warn_of_tables(j, problems);
        if (j->action->effect != REMOVES) /* a diff */
                access_request_respond_after(ex, 0, j->order->effect, RQ_TAKE(j->response, NULL));
        else if (j->order->change.n_operations == 0)
                confirm(ex, j->index);
        else
                propose(ex);
}

static void on_planned(parsing *work, exchange *ex) {
        RQ_CLEANUP(rq_freep) planning *p = RQ_LIST_ENTRY(work, planning, parsing);
        const uint64_t index = p->access->index;
        (void) access_catalog_release(p->share);
        catalog_done(&p->databases);
        json_decref(p->body);
        if (ex == NULL) {
                json_decref(p->warnings);
                (void) access_order_free(p->order);
                (void) table_check_free(p->tables);
                return;
        }
        job *j = job_of(ex);
        j->order = p->order;
        j->tables = p->tables;
        j->index = index;
        if (p->kind == PLAN_RESTORE)
                j->response = document_set(j->response, "warnings", p->warnings);
        if (refuses(ex))
                return;
        if (p->kind == PLAN_RESTORE)
                propose(ex);
        else
                check_tables(ex, on_import_checked);
}

static void start_planning(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases) {
        job *j = job_of(ex);
        /* An older member would ignore the database, and replace all users. */
        if (json_object_get(j->body, "database") != NULL && ex->gw->node.feature_level < MOVE_LEVEL) {
                api_refuse(ex, 409, ERROR_UPGRADE_PENDING, "this needs version 0.7 on all members: upgrade them first");
                return;
        }
        planning *p = calloc(1, sizeof *p);
        if (p == NULL || catalog_copy(databases, &p->databases) < 0) {
                free(p);
                api_refuse_busy(ex);
                return;
        }
        p->parsing = (parsing) { .run = plan, .done = on_planned };
        p->kind = j->action->kind == ACCESS_KIND(RESTORE) ? PLAN_RESTORE
                  : j->action->effect == REMOVES          ? PLAN_IMPORT
                                                          : PLAN_DIFF;
        p->feature_level = (uint16_t) ex->gw->node.feature_level;
        p->pretty = ex->params.pretty;
        p->share = access_catalog_share(ex->gw->access_copy.owner);
        p->access = access;
        p->order = RQ_TAKE(j->order, NULL);
        p->body = RQ_TAKE(j->body, NULL);
        parsing_start(&p->parsing, ex);
}

static void compare(exchange *ex, const char *name) {
        (void) name;
        load(ex, start_planning);
}

/* --- the request ----------------------------------------------------------------------- */

static const action actions[] = {
        { METHOD_PUT,    "",         NULL,    "",       ACCESS_KIND(ENABLE),       REMOVES, switch_over },
        { METHOD_DELETE, "",         NULL,    "",       ACCESS_KIND(DISABLE),      REMOVES, switch_over },
        { METHOD_PUT,    "roles",    "role",  "",       ACCESS_KIND(CREATE_ROLE),  CREATES, change_role },
        { METHOD_POST,   "roles",    "role",  "grant",  ACCESS_KIND(GRANT),        ADDS,    change_role },
        { METHOD_POST,   "roles",    "role",  "revoke", ACCESS_KIND(REVOKE),       REMOVES, change_role },
        { METHOD_DELETE, "roles",    "role",  "",       ACCESS_KIND(DROP_ROLE),    REMOVES, propose_plain },
        { METHOD_PUT,    "users",    "user",  "",       ACCESS_KIND(CREATE_USER),  CREATES, change_user },
        { METHOD_POST,   "users",    "user",  "",       ACCESS_KIND(SET_ROLES),    REMOVES, change_user },
        { METHOD_DELETE, "users",    "user",  "",       ACCESS_KIND(DROP_USER),    REMOVES, propose_plain },
        { METHOD_POST,   "tokens",   NULL,    "",       ACCESS_KIND(CREATE_TOKEN), CREATES, create_token },
        { METHOD_DELETE, "tokens",   "token", "",       ACCESS_KIND(REVOKE_TOKEN), REMOVES, revoke_token },
        { METHOD_PUT,    "jwt-keys", "key",   "",       ACCESS_KIND(CREATE_KEY),   CREATES, create_key },
        { METHOD_POST,   "jwt-keys", "key",   "revoke", ACCESS_KIND(REVOKE_JWT),   REMOVES, revoke_jwt },
        { METHOD_DELETE, "jwt-keys", "key",   "",       ACCESS_KIND(DROP_KEY),     REMOVES, drop_key },
        { METHOD_POST,   "diff",     NULL,    "",       ACCESS_KIND(NONE),         ADDS,    compare },
        { METHOD_POST,   "import",   NULL,    "",       ACCESS_KIND(NONE),         REMOVES, compare },
        { METHOD_POST,   "restore",  NULL,    "",       ACCESS_KIND(RESTORE),      REMOVES, compare },
};

static const action *find_action(unsigned method, const access_path *path) {
        for (const action *a = actions; a < actions + sizeof actions / sizeof actions[0]; a++)
                if (a->method == method && strcmp(a->collection, path->collection) == 0 &&
                    (a->what != NULL) == (path->name[0] != '\0') && strcmp(a->verb, path->action) == 0)
                        return a;
        return NULL;
}

/* A request's body on its way through the parser. */
typedef struct reading {
        parsing parsing;
        access_path path;
        access_order *order;
        rq_buf text;
        json_t *body;
        rq_hash128 key; /* of all but the body; {0}: there is no Idempotency-Key */
} reading;

static rq_hash128 add_to_hash(rq_hash128 hash, rq_bytes part) {
        return rq_keyed_hash(&(rq_hash_key) { hash.low, hash.high }, part);
}

/* The same on every node, and never 0. The catalog keeps it, so this fast hash must not cover the password. */
static uint64_t key_of(const reading *r) {
        json_auto_t *body = json_copy(r->body);
        (void) json_object_del(body, "password");
        RQ_CLEANUP(rq_freep) char *text = json_dumps(body, JSON_COMPACT | JSON_SORT_KEYS);
        r->order->lacks_memory |= text == NULL;
        return add_to_hash(r->key, rq_bytes_text(text != NULL ? text : "")).low | 1;
}

static void parse(parsing *p) {
        reading *r = RQ_LIST_ENTRY(p, reading, parsing);
        r->body = body_parse(r->order, rq_buf_bytes(&r->text));
        if (r->body != NULL && (r->key.low | r->key.high) != 0)
                r->order->change.key = key_of(r);
}

static void on_parsed(parsing *p, exchange *ex) {
        RQ_CLEANUP(rq_freep) reading *r = RQ_LIST_ENTRY(p, reading, parsing);
        if (r->text.size > 0)
                explicit_bzero(r->text.data, r->text.size);
        rq_buf_done(&r->text);
        if (ex == NULL) {
                json_decref(r->body);
                (void) access_order_free(r->order);
                return;
        }
        job *j = job_of(ex);
        j->order = r->order;
        j->body = r->body;
        j->response = json_object();
        if (j->action->what != NULL && j->action->start != revoke_token)
                body_check_name(j->order, j->action->what, r->path.name);
        if (http_conn_request(ex->conn)->idempotency_key.size > HTTP_KEY_BYTES_MAX)
                access_order_complain(j->order, API_KEY_TOO_LONG);
        if (!refuses(ex))
                j->action->start(ex, r->path.name);
}

static void start(exchange *ex, const access_path *path, rq_bytes key) {
        reading *r = calloc(1, sizeof *r);
        if (r == NULL || (r->order = access_order_new(ex)) == NULL) {
                free(r);
                api_refuse_busy(ex);
                return;
        }
        r->parsing = (parsing) { .run = parse, .done = on_parsed };
        r->path = *path;
        r->text = RQ_TAKE(ex->body, (rq_buf) {0});
        if (key.size > 0) {
                const rq_hash128 seed = { .low = ex->key.use.user, .high = job_of(ex)->action->method };
                r->key = add_to_hash(add_to_hash(seed, key), rq_bytes_of(path, sizeof *path));
        }
        if (r->text.size > PARSING_LOOP_BYTES_MAX) {
                parsing_start(&r->parsing, ex);
        } else {
                parse(&r->parsing);
                on_parsed(&r->parsing, ex);
        }
}

static void check_piece(exchange *ex, rq_bytes piece) {
        job *j = job_of(ex);
        ex->on_free = on_free;
        if (ex->endpoint->body_bytes_max <= PARSING_LOOP_BYTES_MAX) /* no copy of their passwords may be left */
                return;
        if (j->upload == NULL && (j->upload = access_upload_new()) == NULL) {
                api_refuse_busy(ex);
        } else if (!access_upload_fits(j->upload, piece)) {
                char text[64];
                (void) snprintf(text, sizeof text, ACCESS_OPERATIONS_FORMAT, ACCESS_OPERATIONS_MAX);
                api_refuse_invalid(ex, text);
        }
}

static void complete(exchange *ex) {
        const http_request *request = http_conn_request(ex->conn);
        job *j = job_of(ex);
        access_path path;
        if (!access_request_read(ex, &path))
                return;
        ex->on_free = on_free;
        http_conn_keep_on_eof(ex->conn);
        if ((j->action = find_action(request->method, &path)) == NULL)
                access_request_refuse_path(ex);
        else if (request->idempotency_key.size > 0 && idempotency_clock_us(ex->gw) > ex->key.deadline_us)
                api_refuse_failed(ex, idempotency_refusal(ERROR_DEADLINE_PASSED));
        else
                start(ex, &path, request->idempotency_key);
}

const endpoint_functions access_change_endpoint = { .gathered = check_piece, .complete = complete };

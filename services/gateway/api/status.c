/* /status and /debug/vars: the documents of consensus and store (documents.c) with what the gateway
 * knows itself. services/gateway/README.md says what these documents promise. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <time.h>

#include "alarms/alarm_watch.h"
#include "alarms/cluster_alarms.h"
#include "api/damage_status.h"
#include "api/database_request.h"
#include "api/database_status.h"
#include "api/familiar.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"
#include "build_info.h"
#include "cluster/database_names.h"
#include "cluster/documents.h"
#include "cluster/queue.h"
#include "server/fields.h"
#include "json/run_file.h"
#include "request/endpoint.h"
#include "request/permit.h"
#include "session/response_budget.h"
#include "share/report.h"

#define NO_ANSWER "no answer from the service"

static void set_text(json_t *object, const char *key, const char *text) {
        (void) json_object_set_new(object, key, json_string(text));
}

static void set_number(json_t *object, const char *key, uint64_t value) {
        (void) json_object_set_new(object, key, json_integer((json_int_t) value));
}

/* Creates an object under a key and returns it. NULL, which all setters accept: there is no memory. */
static json_t *add_object(json_t *object, const char *key) {
        json_t *child = json_object();
        return json_object_set_new(object, key, child) == 0 ? child : NULL;
}

static void set_time(json_t *object, const char *key, uint64_t wall_us) {
        char text[64];
        time_t seconds = (time_t) (wall_us / 1000000);
        struct tm tm;
        (void) gmtime_r(&seconds, &tm);
        size_t n = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &tm);
        (void) snprintf(text + n, sizeof text - n, ".%06uZ", (unsigned) (wall_us % 1000000));
        set_text(object, key, text);
}

/* --- sections --------------------------------------------------------------- */

static void add_build(json_t *root) {
        json_t *build = add_object(root, "build");
        set_text(build, "version", RQ_VERSION);
        set_text(build, "commit", BUILD_COMMIT);
        set_text(build, "build_time", BUILD_TIME);
        set_text(build, "compiler_command", "cc");
        set_text(build, "compiler_toolchain", BUILD_COMPILER);
}

static void add_cluster(json_t *root, const gateway *gw) {
        json_t *cluster = add_object(root, "cluster");
        set_text(cluster, "addr", gw->config->raft_adv_addr);
        set_text(cluster, "api_addr", gw->config->http_adv_addr);
        set_text(cluster, "https", gw->tls != NULL ? "true" : "false");
}

static void add_tls(json_t *http, const gateway *gw) {
        const rq_tls_options *options = &gw->config->tls;
        json_t *tls = add_object(http, "tls");
        set_text(tls, "enabled", gw->tls != NULL ? "true" : "false");
        if (gw->tls == NULL)
                return;
        set_text(tls, "cert_file", options->cert_file);
        set_text(tls, "key_file", options->key_file);
        set_text(tls, "ca_file", options->ca_file);
        set_text(tls, "client_auth", options->verify_client ? "RequireAndVerifyClientCert" : "NoClientCert");
        set_text(tls, "next_protos", "[http/1.1]");
        set_time(tls, "valid_from", (uint64_t) rq_tls_valid_from_s(gw->tls) * 1000000);
        set_time(tls, "expires", (uint64_t) rq_tls_expires_s(gw->tls) * 1000000);
}

static void add_http(json_t *root, const gateway *gw) {
        json_t *http = add_object(root, "http"), *cluster;
        char text[32];
        set_text(http, "bind_addr", http_server_address(gw->http));
        set_text(http, "auth", access_is_on(gw->access) ? "enabled" : "disabled");
        if (gw->config->http_allow_origin[0] != '\0')
                set_text(http, "allow_origin", gw->config->http_allow_origin);
        cluster = add_object(http, "cluster");
        set_text(cluster, "local_node_addr", gw->config->raft_adv_addr);
        set_text(cluster, "timeout", rq_duration_text(TIMEOUT_DEFAULT_S * INT64_C(1000000000), text, sizeof text));
        queue_status(gw, add_object(add_object(http, "queue"), "_default"));
        add_tls(http, gw);
        (void) json_object_set_new(http, "draining", json_boolean(gw->drain.on));
        set_number(http, "connections", gw->metrics.server.connections_open);
        set_number(http, "connections_max", gw->config->max_connections);
        set_number(http, "requests_in_flight", gw->metrics.gateway.requests_in_flight);
        set_number(http, "requests_in_flight_max", gw->config->max_inflight);
        set_number(http, "body_bytes_max", gw->config->max_body_bytes);
}

/* A holder without a name is a client whose database isn't known yet, or a dropped database. */
static bool name_holder(const void *client, uint64_t owner, const char **ret_name) {
        const exchange *ex = client;
        const database_usage *d = usage_of(&ex->gw->usage, owner);
        *ret_name = d != NULL ? d->name.text : NULL;
        return permit_sees_database(ex, d);
}

/* The gateway's rows of share/resources.h. Those of the other services are in `store` already. */
static void add_resources(json_t *root, const exchange *ex) {
        json_t *own = add_object(root, "resources");
        response_budget_measure(ex->gw);
        for (resource_id id = 0; id <= RESOURCE_LAST_OF_GATEWAY; id++) {
                quota_summary summary;
                quota_summarize(&ex->gw->quotas[id], &summary);
                share_report_add(own, &summary);
        }
        share_report_name_holders(own, name_holder, ex);
        share_report_name_holders(json_object_get(json_object_get(root, "store"), "resources"), name_holder, ex);
}

static void add_node(json_t *root, const gateway *gw) {
        json_t *node = add_object(root, "node");
        char text[32];
        set_time(node, "start_time", gw->started_wall_us);
        set_time(node, "current_time", rq_clock_wall_us());
        if (gw->last_backup_wall_us > 0)
                set_time(root, "last_backup_time", gw->last_backup_wall_us);
        set_text(node, "uptime",
                 rq_duration_text((int64_t) (rq_clock_mono_us() - gw->started_mono_us) * 1000, text, sizeof text));
}

static void add_os(json_t *root) {
        json_t *os = add_object(root, "os"), *runtime = add_object(root, "runtime");
        char path[4096], host[256] = "";
        struct utsname name;
        ssize_t size = readlink("/proc/self/exe", path, sizeof path - 1);
        path[size > 0 ? size : 0] = '\0';
        (void) gethostname(host, sizeof host - 1);
        set_text(os, "executable", path);
        set_text(os, "hostname", host);
        set_number(os, "page_size", (uint64_t) sysconf(_SC_PAGESIZE));
        set_number(os, "pid", (uint64_t) getpid());
        set_number(os, "ppid", (uint64_t) getppid());
        if (uname(&name) == 0) {
                set_text(runtime, "GOOS", "linux");
                set_text(runtime, "GOARCH",
                         strcmp(name.machine, "x86_64") == 0    ? "amd64"
                         : strcmp(name.machine, "aarch64") == 0 ? "arm64"
                                                                : name.machine);
                set_text(runtime, "kernel", name.release);
        }
        set_number(runtime, "num_cpu", (uint64_t) get_nprocs());
        set_text(runtime, "version", "gcc " __VERSION__);
}

static void add_links(json_t *services, const gateway *gw) {
        json_t *links = add_object(services, "links");
        set_text(links, "rq-consensus", ipc_connector_link(gw->consensus) != NULL ? "up" : "down");
        set_text(links, "rq-store", ipc_connector_link(gw->store) != NULL ? "up" : "down");
        if (gw->backup != NULL)
                set_text(links, "rq-backup", ipc_connector_link(gw->backup) != NULL ? "up" : "down");
}

/* Adds the processes that this node is made of, as their launcher knows them. */
static void add_services(json_t *root, const gateway *gw) {
        json_t *services = run_file_json(gw->run_dir_fd, "launcher.json");
        if (services == NULL)
                services = json_object();
        if (json_object_set_new(root, "services", services) == 0)
                add_links(services, gw);
}

static void merge_document(json_t *store, json_t *root, const char *service, json_t *document) {
        const char *error = json_string_value(json_object_get(document, "error"));
        if (document == NULL)
                error = NO_ANSWER;
        if (error != NULL)
                set_text(add_object(json_object_get(root, "services"), service), "error", error);
        else {
                (void) json_object_del(document, "stages"); /* for /metrics */
                (void) json_object_del(document, "process");
                (void) json_object_del(document, "next_start"); /* alarms */
                (void) json_object_del(document, "folder_fault");
                (void) json_object_del(document, "alarm_databases"); /* it has names that the reader may not know */
                (void) json_object_update_recursive(store, document);
        }
}

/* The keys by which clients find the leader are always there, and current: the documents may be older than the last
 * change. */
static void add_leader(json_t *store, const gateway *gw) {
        const node_view *view = &gw->node;
        set_text(store, "node_id", gw->config->node_id);
        set_text(store, "addr", gw->config->raft_adv_addr);
        json_t *leader = add_object(store, "leader");
        set_text(leader, "node_id", view->known ? view->leader_id : "");
        set_text(leader, "addr", view->known ? view->leader_raft_addr : "");
        (void) json_object_set_new(store, "ready", json_boolean(view->known && view->ready));
}

static void add_store(json_t *root, const exchange *ex) {
        const gateway *gw = ex->gw;
        json_t *store = add_object(root, "store"), *extensions;

        merge_document(store, root, "consensus", documents_of(ex, DOCUMENT_OF_CONSENSUS));
        merge_document(store, root, "store", documents_of(ex, DOCUMENT_OF_STORE));
        damage_status_restrict(ex, store);
        const bool is_described = database_status_select(ex, store);
        /* The mode that this gateway applies to transactions. */
        const transaction_mode mode = database_transaction_mode(gw, ex->params.database);
        json_t *settings = json_object_get(store, "settings");
        (void) json_object_set_new(settings, setting_table[DB_SETTING_CONCURRENT].name,
                                   json_boolean(mode == TRANSACTIONS_CONCURRENT));
        (void) json_object_set_new(settings, setting_table[DB_SETTING_IMMEDIATE].name,
                                   json_string(transaction_mode_names[mode]));
        familiar_status(gw, store);
        static const char *const derived[] = { "db_conf", "dir_size", "dir_size_friendly", "snapshot_store" };
        for (size_t i = 0; !is_described && i < sizeof derived / sizeof derived[0]; i++)
                (void) json_object_del(store, derived[i]);
        add_leader(store, gw);
        if (json_object_get(store, "nodes") == NULL)
                (void) json_object_set_new(store, "nodes", json_array());
        if (json_object_get(store, "open") == NULL)
                (void) json_object_set_new(store, "open",
                                           documents_of(ex, DOCUMENT_OF_STORE) != NULL ? json_object() : json_false());
        if (json_object_get(store, "sqlite3") == NULL)
                set_text(add_object(store, "sqlite3"), "error", NO_ANSWER);
        if (json_object_get(store, "raft") == NULL)
                set_text(add_object(store, "raft"), "error", NO_ANSWER);

        extensions = json_object_get(json_object_get(documents_of(ex, DOCUMENT_OF_STORE), "sqlite3"), "extensions");
        json_t *section = add_object(root, "extensions");
        set_text(section, "dir", gw->config->extensions_path);
        (void) json_object_set_new(section, "names",
                                   json_is_array(extensions) ? json_incref(extensions) : json_array());
        if (json_object_get(store, "dir") == NULL)
                set_text(store, "dir", "");
}

/* There from the first answer on, though rq-backup is only starting, or first decides on a restore: who reads the
 * counts by rqlite's names expects them. */
static void add_uploader(json_t *root, const exchange *ex) {
        json_t *told = json_object_get(documents_of(ex, DOCUMENT_OF_BACKUP), "uploader");
        if (told != NULL)
                (void) json_object_set(root, "uploader", told);
        else if (ex->gw->config->has_backups)
                (void) json_object_set_new(root, "uploader",
                                           json_pack("{s:i, s:i, s:i, s:i, s:i, s:i, s:i}", "num_uploads_ok", 0,
                                                     "num_uploads_fail", 0, "num_uploads_skipped", 0,
                                                     "num_uploads_skipped_id", 0, "num_sum_get_fail", 0,
                                                     "total_upload_bytes", 0, "last_upload_bytes", 0));
}

static void add_backups(json_t *root, const exchange *ex) {
        json_t *backups = json_object_get(documents_of(ex, DOCUMENT_OF_BACKUP), "auto_backups");
        json_t *restore = json_object_get(documents_of(ex, DOCUMENT_OF_BACKUP), "auto_restore");
        json_t *push = json_object_get(documents_of(ex, DOCUMENT_OF_BACKUP), "otlp_metrics");
        if (push != NULL)
                (void) json_object_set(root, "otlp_metrics", push);
        if (restore != NULL)
                (void) json_object_set(root, "auto_restore", restore);
        if (backups != NULL)
                (void) json_object_set(root, "auto_backups", backups);
        else if (ex->gw->config->has_backups)
                set_text(add_object(root, "auto_backups"), "error",
                         restore == NULL ? NO_ANSWER : "they begin once the restore is decided");
        add_uploader(root, ex);
}

/* Adds the status that a service has written to a file, by rqlite's keys. */
static void add_file(json_t *root, const char *key, bool is_there, const gateway *gw, const char *name) {
        json_t *found = is_there ? run_file_json(gw->run_dir_fd, name) : NULL;
        if (found != NULL)
                (void) json_object_set_new(root, key, found);
}

/* Finds a.b.c in a document. A scalar on the way ends the search. */
static json_t *find_key(json_t *root, rq_bytes key) {
        while (key.size > 0 && json_is_object(root)) {
                const rq_bytes name = field_take(&key, '.');
                root = json_object_getn(root, (const char *) name.data, name.size);
        }
        return root;
}

static bool may_know(const void *ex, uint64_t id, const char *name) { return permit_sees_name(ex, id, name); }

static void add_alarms(json_t *root, const exchange *ex) {
        node_alarm list[ALARMS_MAX], by_id[ALARMS_MAX];
        const size_t count = alarm_watch_judge(ex, (alarm_reader) { may_know, ex }, list),
                     by_id_count = alarm_watch_judge(ex, (alarm_reader) {0}, by_id);
        json_auto_t *own = alarms_json(list, count, ALARMS_ALL);
        json_t *all = cluster_alarms(own, ex->gw->config->node_id,
                                     json_object_get(documents_of(ex, DOCUMENT_OF_CONSENSUS), "nodes"));
        cluster_alarms_name_databases(all, list, by_id, count < by_id_count ? count : by_id_count);
        (void) json_object_set_new(root, "alarms", alarms_json(list, count, ALARMS_PROBLEMS));
        (void) json_object_set_new(root, "notices", alarms_json(list, count, ALARMS_NOTICES));
        (void) json_object_set_new(root, "cluster_alarms", all);
        set_text(root, "settings_for_restart", alarm_watch_changed_settings(ex->gw));
}

static void begin(exchange *ex) { ex->gw->metrics.http.num_status++; }

static void respond(exchange *ex) {
        json_auto_t *root = json_object();
        json_auto_t *nothing = json_object();
        (void) json_object_set_new(root, "access", json_pack("{s:b}", "enabled", ex->gw->access_copy.is_enabled));
        add_alarms(root, ex);
        add_build(root);
        add_cluster(root, ex->gw);
        add_http(root, ex->gw);
        add_node(root, ex->gw);
        add_os(root);
        add_services(root, ex->gw);
        add_store(root, ex);
        add_resources(root, ex);
        add_backups(root, ex);
        add_file(root, "disco", ex->gw->config->discovers, ex->gw, "discovery.json");
        add_file(root, "cdc", ex->gw->config->sends_changes, ex->gw, "cdc.json");

        json_t *found = ex->params.has_key && ex->params.key.size > 0 ? find_key(root, ex->params.key) : root;
        api_answer_tree(ex, found != NULL ? found : nothing, JSON_ENCODE_ANY | JSON_SORT_KEYS);
}

/* Clients read the status to connect. That must not wait for the store, so a tenant has to ask for this member. */
static bool asks_for_damage(const exchange *ex) {
        rq_bytes key = ex->params.key;
        return ex->params.has_key && rq_bytes_equal(field_take(&key, '.'), rq_bytes_text("store")) &&
               rq_bytes_equal(field_take(&key, '.'), rq_bytes_text("damage")) && damage_status_may_see(ex);
}

/* A tenant gets only the fields that clients need to connect, and the damage of its database. Each is picked by name,
 * so no new field can leak. rqsql recognizes rq by `services`. */
static void respond_to_tenant(exchange *ex) {
        json_auto_t *root = json_pack("{s:b,s:{s:s}}", "reduced", true, "build", "version", RQ_VERSION);
        json_t *store = add_object(root, "store");
        add_leader(store, ex->gw);
        if (ex->params.database_name.size > 0)
                set_text(store, "database_name", database_request_name(ex));
        add_links(add_object(root, "services"), ex->gw);
        if (asks_for_damage(ex))
                (void) json_object_set_new(store, "damage", damage_status_for_tenant(ex));

        json_t *found = ex->params.has_key ? find_key(root, ex->params.key) : root;
        if (found != NULL) {
                api_answer_tree(ex, found, JSON_ENCODE_ANY | JSON_SORT_KEYS);
                return;
        }
        const failure_answer refusal = permit_deny(ex->identity, "the permission status");
        api_refuse_failed(ex, &refusal);
}

static void on_documents(exchange *ex) { database_status_await(ex, respond); }

static void complete(exchange *ex) {
        if (!permit_is_tenant(ex))
                database_status_ask(ex, on_documents);
        else if (asks_for_damage(ex))
                documents_ask(ex, DOCUMENT_OF_STORE | DOCUMENT_FIGURES, respond_to_tenant);
        else
                respond_to_tenant(ex);
}

const endpoint_functions status_endpoint = { .begin = begin, .complete = complete };

/* --- /debug/vars ------------------------------------------------------------ */

typedef const char *counter_at(const metrics *m, unsigned place, uint64_t *ret_value);

static void add_counters(json_t *root, const char *key, const metrics *m, counter_at *at) {
        json_t *section = add_object(root, key);
        uint64_t value;
        const char *name;
        for (unsigned i = 0; (name = at(m, i, &value)) != NULL; i++)
                set_number(section, name, value);
}

/* Writes one line for each top-level key, as expvar has it. */
static rq_err print_vars(const json_t *root, rq_bytes only, bool has_only, rq_buf *out) {
        const char *separator = "";
        const char *key;
        json_t *value;
        rq_err r = rq_buf_append_text(out, "{\n");
        for (void *i = json_object_iter((json_t *) root); i != NULL && r >= 0;
             i = json_object_iter_next((json_t *) root, i)) {
                key = json_object_iter_key(i);
                value = json_object_iter_value(i);
                if (has_only && !rq_bytes_equal(only, rq_bytes_text(key)))
                        continue;
                RQ_CLEANUP(rq_freep) char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_SORT_KEYS);
                if (text == NULL)
                        return RQ_ENOMEM;
                r = rq_buf_printf(out, "%s\"%s\": %s", separator, key, text);
                separator = ",\n";
        }
        return r < 0 ? r : rq_buf_append_text(out, "\n}\n");
}

static void complete_vars(exchange *ex) {
        json_auto_t *root = json_object();
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        metrics *m = &ex->gw->metrics;
        m->gateway.link_consensus_up = ipc_connector_link(ex->gw->consensus) != NULL;
        m->gateway.link_store_up = ipc_connector_link(ex->gw->store) != NULL;
        m->http.auth_ok = m->server.requests_received; /* as rqlite counts without users */

        /* Not the command line itself: it may hold what is nobody's business. */
        (void) json_object_set_new(root, "cmdline", json_pack("[s]", "rq-gateway"));
        add_counters(root, "http", m, metrics_http_at);
        add_counters(root, "gateway", m, metrics_gateway_at);
        add_counters(root, "queue", m, metrics_queue_at);
        (void) add_object(root, "cluster");
        (void) json_object_update(json_object_get(root, "cluster"),
                                  json_object_get(documents_of(ex, DOCUMENT_OF_CONSENSUS), "cluster"));
        (void) add_object(root, "db");
        (void) add_object(root, "store");
        (void) json_object_update(json_object_get(root, "db"),
                                  json_object_get(documents_of(ex, DOCUMENT_OF_STORE), "counters"));
        (void) json_object_update(json_object_get(root, "store"),
                                  json_object_get(documents_of(ex, DOCUMENT_OF_STORE), "checkpoints"));
        (void) json_object_update(json_object_get(root, "store"),
                                  json_object_get(documents_of(ex, DOCUMENT_OF_CONSENSUS), "counters"));
        add_uploader(root, ex);
        familiar_vars(json_object_get(root, "db"), json_object_get(root, "store"), documents_of(ex, DOCUMENT_OF_STORE));

        rq_err r = print_vars(root, ex->params.key, ex->params.has_key && ex->params.key.size > 0, &document);
        api_answer_json(ex, r, &document);
}

const endpoint_functions vars_endpoint = { .complete = complete_vars };

#include "api/misplaced_name.h"

#include "catalog_names.h"
#include "cluster/database_names.h"
#include "core/param_warnings.h"
#include "request/endpoint.h"
#include "server/fields.h"
#include "server/namespace.h"

static bool is(rq_bytes text, const char *word) { return rq_bytes_equal(text, rq_bytes_text(word)); }

/* "main" is SQLite's name for any database. A file name with an extension is no valid name. */
static bool may_name_another(rq_bytes text) {
        return database_name_read(text, &(database_name) {0}) && !database_name_is_default(text) && !is(text, "main");
}

/* Other values stay ignored: programs of version 0.3 may send any. */
static bool is_in_parameter(const exchange *ex, rq_bytes names) {
        const params *p = &ex->params;
        const bool is_whole = endpoint_has(ex->endpoint, TRAIT_WHOLE_DATABASE);
        if (catalog_names_have(names, p->misplaced_name) || (p->databases.size > 0 && is_whole))
                return true;
        if (p->unknown_count == 0 || !is_whole)
                return false;
        for (size_t i = 0; i < p->unknown_count; i++) {
                const rq_bytes key = p->unknown[i], value = p->unknown_values[i];
                if (!param_is_without_effect(key) && (catalog_names_have(names, key) ||
                    catalog_names_have(names, value) || (is(key, "name") && may_name_another(value))))
                        return true;
        }
        return p->misplaced_name.size > 0 && !is(p->misplaced_name, "main");
}

static bool is_in_path(const exchange *ex, rq_bytes names, rq_bytes path) {
        const endpoint *e = ex->endpoint;
        const size_t size = strlen(e->route.path);
        if (path.size <= size || !endpoint_has(e, TRAIT_IGNORES_FILE_NAME))
                return false;
        for (rq_bytes rest = rq_bytes_of(path.data + size, path.size - size); rest.size > 0;) {
                const rq_bytes segment = field_take(&rest, '/');
                if (catalog_names_have(names, segment) && !rq_bytes_equal(segment, ex->params.database_name))
                        return true;
        }
        return false;
}

/* The node's own name is exempt, so that a tenant's name cannot block it. */
static bool is_in_host(const gateway_config *config, rq_bytes names, rq_bytes host) {
        const rq_bytes whole = namespace_host_name(host);
        rq_bytes domain = whole;
        const rq_bytes label = field_take(&domain, '.');
        return domain.size > 0 && catalog_names_have_namespace(names, label) &&
               !field_equals_ignoring_case(whole, namespace_host_name(rq_bytes_text(config->http_adv_addr))) &&
               !field_equals_ignoring_case(whole, rq_bytes_text(config->database_domain));
}

/* The Host of a request from rq-proxy is the node's. */
static bool is_in_hosts(const gateway_config *config, rq_bytes names, const http_request *request) {
        rq_bytes forwarded = request->page.forwarded_host;
        bool is_found = (forwarded.size == 0 || request->attempt.size == 0) &&
                        is_in_host(config, names, request->page.host);
        while (!is_found && forwarded.size > 0)
                is_found = is_in_host(config, names, field_take(&forwarded, ','));
        return is_found;
}

static const char *find_problem(const exchange *ex, rq_bytes names, rq_bytes path) {
        const http_request *request = http_conn_request(ex->conn);
        const gateway_config *config = ex->gw->config;
        if (is_in_parameter(ex, names))
                return "nothing was done: a query parameter cannot select a database. Remove it, and use the base URL "
                       "/databases/NAME/";
        if (is_in_path(ex, names, path))
                return "nothing was done: the end of the path cannot select a database. Use the base URL "
                       "/databases/NAME/. If curl -T appended a file name, remove the URL's final slash";
        if (ex->params.database_name.size == 0 && request->namespaces.size == 0 && is_in_hosts(config, names, request))
                return "nothing was done: the host name begins with the name of a database, but does not select it. "
                       "Set -http-database-domain to the rest of the host name, or use the base URL /databases/NAME/ "
                       "(/databases/default/ for the default database)";
        return NULL;
}

bool misplaced_name_check(exchange *ex, rq_bytes path) {
        const rq_bytes names = database_names_announced(ex->gw->names);
        if (names.size == 0 && ex->params.unknown_count == 0 && path.size <= strlen(ex->endpoint->route.path))
                return true;
        const endpoint_scope scope = ex->endpoint->scope;
        const bool has_data = scope == SCOPE_STATEMENTS || scope == SCOPE_DATABASE;
        const char *problem = has_data ? find_problem(ex, names, path) : NULL;
        if (problem != NULL)
                api_refuse_invalid(ex, problem);
        return problem == NULL;
}

#include "api/misplaced_name.h"

#include "catalog_names.h"
#include "cluster/database_names.h"
#include "request/endpoint.h"
#include "server/fields.h"
#include "server/namespace.h"

static bool is_in_path(const exchange *ex, rq_bytes names, rq_bytes path) {
        const endpoint *e = ex->endpoint;
        const size_t size = strlen(e->route.path);
        if (path.size <= size || !endpoint_has(e, TRAIT_IGNORES_FILE_NAME))
                return false;
        for (rq_bytes rest = rq_bytes_of(path.data + size, path.size - size); rest.size > 0;) {
                rq_bytes segment = field_take(&rest, '/');
                if (catalog_names_have(names, segment) && !rq_bytes_equal(segment, ex->params.database_name))
                        return true;
                if (ex->params.is_unnamed && catalog_names_have(names, field_take(&segment, '.'))) /* shop.db */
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
        if (is_in_path(ex, names, path))
                return "nothing was done: the end of the path cannot select a database. Use the base URL "
                       "/databases/NAME/. If curl -T appended a file name, remove the URL's final slash";
        if (ex->params.is_unnamed && is_in_hosts(config, names, request))
                return "nothing was done: the host name begins with the name of a database, but does not select it. "
                       "Set -http-database-domain to the rest of the host name, or use the base URL /databases/NAME/ "
                       "(/databases/default/ for the default database)";
        return NULL;
}

bool misplaced_name_check(exchange *ex, rq_bytes path) {
        const rq_bytes names = database_names_announced(ex->gw->names);
        if (names.size == 0)
                return true;
        const endpoint_scope scope = ex->endpoint->scope;
        const bool has_data = scope == SCOPE_STATEMENTS || scope == SCOPE_DATABASE;
        const char *problem = has_data ? find_problem(ex, names, path) : NULL;
        if (problem != NULL)
                api_refuse_invalid(ex, problem);
        return problem == NULL;
}

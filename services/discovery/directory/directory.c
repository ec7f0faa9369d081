#include "directory/directory.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "directory/directory_kinds.h"
#include "json/json_file.h"

struct directory {
        const disco_config *config;
        const record_functions *functions;
        record_store store;
};

bool directory_has_records(const disco_config *config) {
        return config->mode == DISCO_CONSUL || config->mode == DISCO_ETCD;
}

rq_err directory_new(const disco_config *config, const atomic_bool *cancelled, directory **ret_directory) {
        directory *d = calloc(1, sizeof *d);
        if (d == NULL)
                return RQ_ENOMEM;
        d->config = d->store.config = config;
        d->functions = config->mode == DISCO_CONSUL ? &consul_functions : &etcd_functions;
        const rq_err r = directory_has_records(config) ? http_call_open(&d->store.http, config, cancelled) : RQ_OK;
        if (r < 0) {
                (void) directory_free(d);
                return r;
        }
        *ret_directory = d;
        return RQ_OK;
}

directory *directory_free(directory *d) {
        if (d == NULL)
                return NULL;
        http_call_close(&d->store.http);
        json_file_wipe(&d->store.token);
        free(d);
        return NULL;
}

/* --- names ---------------------------------------------------------------------------- */

rq_err directory_addresses(directory *d, char (*ret_addresses)[RQ_ADDRESS_BYTES_MAX], size_t *ret_count,
                           rq_buf *problem) {
        *ret_count = 0;
        const rq_err r = d->config->mode == DISCO_DNS ? dns_addresses(d->config, ret_addresses, ret_count, problem)
                                                      : dns_srv_addresses(d->config, ret_addresses, ret_count, problem);
        if (r < 0)
                return r;
        *ret_count = plan_sort(ret_addresses, *ret_count);
        if (*ret_count == 0)
                return rq_buf_printf(problem, "DNS answers, but with no address for %s", d->config->name) < 0
                               ? RQ_ENOMEM : RQ_ENOENT;
        return RQ_OK;
}

/* --- records ---------------------------------------------------------------------------- */

/* Takes texts out of a record that anybody may have written. False: it isn't such a record. */
static bool take(rq_bytes value, const char *key, char *text, size_t size) {
        json_auto_t *root = json_loadb((const char *) value.data, value.size, 0, NULL);
        const char *found = json_string_value(json_object_get(root, key));
        return found != NULL && found[0] != '\0' && (size_t) snprintf(text, size, "%s", found) < size;
}

static rq_err complain(const directory *d, const char *name, rq_buf *problem) {
        return rq_buf_printf(problem, "the record %s/%s can't be read: remove it, or choose another -disco-key",
                             d->config->prefix, name) < 0 ? RQ_ENOMEM : RQ_EPROTO;
}

rq_err directory_look(directory *d, plan_records *ret_records, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf leader = {0}, cluster = {0};
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        *ret_records = (plan_records) {0};
        /* The cluster first: it is there before its leader is. */
        rq_err r = d->functions->read(&d->store, "cluster", &cluster, problem);
        if (r >= 0) {
                ret_records->founded = true;
                if (!take(rq_buf_bytes(&cluster), "id", ret_records->founder, sizeof ret_records->founder) ||
                    !take(rq_buf_bytes(&cluster), "disk", ret_records->disk, sizeof ret_records->disk))
                        return complain(d, "cluster", problem);
        } else if (r != RQ_ENOENT) {
                return r;
        }
        r = d->functions->read(&d->store, "leader", &leader, problem);
        if (r == RQ_ENOENT)
                return RQ_OK;
        if (r >= 0 && (!take(rq_buf_bytes(&leader), "addr", ret_records->leader, sizeof ret_records->leader) ||
                       rq_address_split(ret_records->leader, host, port) < 0))
                return complain(d, "leader", problem);
        return r;
}

static rq_err put_field(rq_buf *out, const char *name, const char *text) {
        const rq_err r = rq_buf_printf(out, "%s\"%s\":", out->size > 0 ? "," : "{", name);
        return r < 0 ? r : json_text_append(out, rq_bytes_text(text));
}

rq_err directory_claim(directory *d, const directory_node *node, bool *ret_won, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf value = {0};
        rq_err r = put_field(&value, "id", node->id);
        if (r >= 0)
                r = put_field(&value, "disk", node->disk);
        if (r >= 0)
                r = rq_buf_append_text(&value, "}");
        return r < 0 ? r : d->functions->create(&d->store, "cluster", rq_buf_bytes(&value), ret_won, problem);
}

rq_err directory_report(directory *d, const directory_node *node, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf value = {0};
        bool created;
        rq_err r = put_field(&value, "id", node->id);
        if (r >= 0)
                r = put_field(&value, "api_addr", node->api_url);
        if (r >= 0)
                r = put_field(&value, "addr", node->raft_addr);
        if (r >= 0)
                r = rq_buf_append_text(&value, "}");
        if (r >= 0)
                r = d->functions->put(&d->store, "leader", rq_buf_bytes(&value), problem);
        /* A cluster that was formed in another way is to be known, too. */
        return r < 0 ? r : directory_claim(d, node, &created, problem);
}

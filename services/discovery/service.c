#include "service.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/edit_distance.h"
#include "config/disco_config.h"
#include "consensus.pb-c.h"
#include "directory/directory.h"
#include "ipc/ipc_dealer.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "seeker.h"

#define STATUS_NAME "discovery.json" /* in the runtime directory, for rq-gateway's /status */

enum { NODE_STATE_BYTES_MAX = 2048 };

typedef struct discovery {
        rq_service *service;
        disco_config *config;
        char *api_url;
        seeker *seeker;
        ipc_dealer *consensus;
        rq_wake wake;
        plan_node node;
        seeker_view said;        /* what was logged last */
        char sent[SEEKER_LIST_BYTES]; /* to rq-consensus, on this link */
        bool sent_alone;
        rq_log_limit limit;
} discovery;

/* --- to rq-consensus ------------------------------------------------------------------ */

static void send_addresses(discovery *d, const seeker_view *view) {
        uint8_t packed[SEEKER_LIST_BYTES + 16];
        Rq__Addresses body = RQ__ADDRESSES__INIT;
        if (!ipc_dealer_is_up(d->consensus) || (view->list[0] == '\0' && !view->alone) ||
            (strcmp(view->list, d->sent) == 0 && view->alone == d->sent_alone))
                return;
        body.list = (char *) (uintptr_t) view->list;
        body.alone = view->alone;
        if (ipc_dealer_send(d->consensus, IPC_ADDRESSES, 0, rq_bytes_of(packed, rq__addresses__pack(&body, packed)),
                            (rq_bytes) {0}) < 0)
                return; /* the link breaks, or is made again */
        memcpy(d->sent, view->list, sizeof d->sent);
        d->sent_alone = view->alone;
}

static rq_err on_node_state(void *arg, const ipc_frame *frame) {
        discovery *d = arg;
        Rq__NodeState *m = rq__node_state__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        d->node.known = m->disk_uuid.len == RQ_UUID_BYTES;
        d->node.leads = m->role == RQ__NODE_STATE__ROLE__LEADER && m->ready;
        d->node.led = m->leader_id[0] != '\0';
        d->node.formed = false;
        for (size_t i = 0; i < m->cluster_id.len; i++)
                d->node.formed = d->node.formed || m->cluster_id.data[i] != 0;
        if (d->node.known)
                (void) rq_uuid_text((const rq_uuid *) m->disk_uuid.data, d->node.disk);
        rq__node_state__free_unpacked(m, NULL);
        seeker_set_node(d->seeker, &d->node);
        return RQ_OK;
}

static void on_up(void *arg, ipc_role peer) {
        discovery *d = arg;
        (void) peer;
        d->sent[0] = '\0';
        d->sent_alone = false;
}

static void on_down(void *arg, ipc_role peer) {
        discovery *d = arg;
        (void) peer;
        d->node.known = d->node.leads = d->node.led = false;
        if (d->seeker != NULL)
                seeker_set_node(d->seeker, &d->node);
}

/* --- to people --------------------------------------------------------------------------- */

static void put_text(json_t *object, const char *key, const char *text) {
        if (text != NULL)
                (void) json_object_set_new(object, key, json_string(text));
}

/* rqlite's keys, and the words of what is waited for. */
static json_t *make_status(const discovery *d, const seeker_view *view) {
        char address[RQ_ADDRESS_BYTES_MAX], when[32] = "";
        const time_t seconds = (time_t) (view->answered_wall_us / 1000000);
        struct tm tm;
        json_t *root = json_object(), *addresses = json_array();
        for (size_t at = 0; rq_address_next(view->list, &at, address);)
                (void) json_array_append_new(addresses, json_string(address));
        if (view->answered_wall_us > 0 && gmtime_r(&seconds, &tm) != NULL)
                (void) strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &tm);
        put_text(root, "mode", d->config->mode_name);
        put_text(root, "name", d->config->name);
        put_text(root, "service", d->config->service);
        put_text(root, "key", d->config->prefix);
        put_text(root, "last_contact", when);
        put_text(root, "last_error", view->problem);
        put_text(root, "waits_for", view->waits_for);
        put_text(root, "config_warning", rq_reports_misspelling(d->config->warning) ? d->config->warning : NULL);
        (void) json_object_set_new(root, "last_addresses", addresses);
        return root;
}

static void write_status(const discovery *d, const seeker_view *view) {
        json_auto_t *root = make_status(d, view);
        RQ_CLEANUP(rq_freep) char *text = json_dumps(root, JSON_COMPACT);
        if (text != NULL)
                rq_service_publish(d->service, STATUS_NAME, text);
}

static void log_changes(discovery *d, const seeker_view *view) {
        uint32_t suppressed;
        const bool runs = d->node.formed && d->node.led;
        if (view->problem[0] != '\0' &&
            (d->said.problem[0] == '\0' || (!runs && rq_log_allowed(&d->limit, &suppressed))))
                rq_log_event(LOG_WARNING, RQ_MSG_DISCOVERY_FAILED, "%s: %s%s", d->config->mode_name, view->problem,
                             runs ? " (the cluster goes on without it)" : "; trying on");
        else if (view->problem[0] == '\0' && d->said.problem[0] != '\0')
                rq_log_info("%s answers again", d->config->mode_name);
        if (view->waits_for[0] != '\0' && strcmp(view->waits_for, d->said.waits_for) != 0)
                rq_log_notice("Waiting: %s", view->waits_for);
        if (strcmp(view->list, d->said.list) != 0)
                rq_log_info("Nodes are found at %s", view->list);
        if (view->alone && !d->said.alone)
                rq_log_notice("There is no cluster yet: this node founds one");
        d->said = *view;
}

static void on_wake(void *arg) {
        discovery *d = arg;
        seeker_view view;
        seeker_look(d->seeker, &view);
        log_changes(d, &view);
        send_addresses(d, &view);
        write_status(d, &view);
        rq_service_status(d->service, "%s",
                          view.problem[0] != '\0'     ? view.problem
                          : view.waits_for[0] != '\0' ? "waiting for a leader"
                                                      : "the directory answers");
}

/* --- life ---------------------------------------------------------------------------------- */

static void free_service(void *arg) {
        discovery *d = arg;
        d->consensus = ipc_dealer_free(d->consensus);
        if (!seeker_free(RQ_TAKE(d->seeker, NULL)))
                return; /* its thread still reads what is here, and ends with the process */
        rq_wake_done(&d->wake);
        (void) disco_config_free(d->config);
        free(d->api_url);
        free(d);
}

static rq_err check(const rq_config *config, char *const *argv, rq_buf *problem) {
        disco_config *read = NULL;
        (void) argv;
        const rq_err r = rq_config_string(config, "disco-mode")[0] != '\0' ? disco_config_read(config, &read, problem)
                                                                          : RQ_OK;
        rq_program_check_warn(read != NULL ? read->warning : NULL);
        (void) disco_config_free(read);
        return r;
}

static rq_err open_parts(discovery *d) {
        static const ipc_dealer_rule rules[] = {
                { IPC_NODE_STATE, IPC_CONSENSUS, NODE_STATE_BYTES_MAX, 0, on_node_state },
        };
        rq_service *service = d->service;
        const rq_config *config = rq_service_config(service);
        const char *api = rq_config_api_addr(config);
        const ipc_identity self = { .role = IPC_DISCOVERY, .incarnation = *rq_service_incarnation(service) };
        const ipc_dealer_handlers handlers = {
                .rules = rules, .rule_count = sizeof rules / sizeof rules[0], .on_up = on_up, .on_down = on_down,
                .arg = d,
        };
        rq_err r = rq_wake_init(&d->wake, rq_service_loop(service), on_wake, d);
        if (r >= 0 && asprintf(&d->api_url, "%s%s", strstr(api, "://") != NULL ? "" : "http://", api) < 0)
                r = RQ_ENOMEM;
        const seeker_options options = {
                .config = d->config, .node_id = rq_config_node_id(config), .raft_addr = rq_config_raft_adv_addr(config),
                .api_url = d->api_url, .wake = &d->wake,
        };
        if (r >= 0)
                r = seeker_new(&options, &d->seeker);
        return r < 0 ? r : ipc_dealer_new(rq_service_loop(service), rq_service_run_dir_fd(service), IPC_CONSENSUS,
                                          &self, &handlers, &d->consensus);
}

static rq_err start(rq_service *service, void **ret_state) {
        const rq_config *config = rq_service_config(service);
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        if (rq_config_string(config, "disco-mode")[0] == '\0') {
                rq_log_event(LOG_ERR, RQ_MSG_BAD_CONFIG, "There is nothing to do: set -disco-mode");
                return RQ_ECONFIG;
        }
        discovery *d = calloc(1, sizeof *d);
        if (d == NULL)
                return rq_log_error(RQ_ENOMEM, "Cannot start");
        d->service = service;
        d->limit = (rq_log_limit) { .interval_ms = 60000, .burst = 1 };
        d->node.voter = !rq_config_bool(config, "raft-non-voter");
        rq_err r = disco_config_read(config, &d->config, &problem);
        if (r >= 0)
                r = open_parts(d);
        if (r < 0) {
                free_service(d);
                return rq_service_cannot_start(r, &problem);
        }
        if (d->config->warning != NULL)
                rq_log_warning("%s", d->config->warning);
        *ret_state = d;
        rq_service_ready(service, "asking the directory");
        return RQ_OK;
}

/* A stop gives up open requests: the record of a leader that stops goes by itself. */
const rq_service_def discovery_service = {
        .name = "rq-discovery", .start = start, .check = check, .begins_anew = true, .free = free_service,
};

#include "service.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/edit_distance.h"
#include "config/cdc_config.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "sender.h"

#define STATUS_NAME "cdc.json" /* in the runtime directory, for rq-gateway's /status */

typedef struct cdc {
        rq_service *service;
        cdc_config *config;
        sender *sender;
} cdc;

static void put_number(json_t *object, const char *key, uint64_t value) {
        (void) json_object_set_new(object, key, json_integer((json_int_t) value));
}

/* rqlite's keys, and a few more. */
static json_t *make_status(const cdc *c, const sender_view *view) {
        json_t *root = json_object(), *fifo = json_object();
        const uint64_t now_ms = rq_clock_wall_us() / 1000, place = view->delivered.index;
        (void) json_object_set_new(root, "node_id", json_string(rq_config_node_id(rq_service_config(c->service))));
        (void) json_object_set_new(root, "service_id",
                                   json_string(c->config->service_id != NULL ? c->config->service_id : ""));
        (void) json_object_set_new(root, "dir", json_sprintf("%s/store/changes", /* rq-store keeps them */
                                                             rq_config_data_dir(rq_service_config(c->service))));
        (void) json_object_set_new(root, "sink", json_string(c->config->shown));
        (void) json_object_set_new(root, "is_leader", json_boolean(view->leads));
        (void) json_object_set_new(root, "is_settled", json_boolean(view->settled));
        put_number(root, "highwater_mark", place > 0 ? place - 1 : 0);
        (void) json_object_set_new(fifo, "has_next", json_boolean(view->waiting > 0));
        put_number(fifo, "length", view->waiting);
        (void) json_object_set_new(root, "fifo", fifo);
        put_number(root, "lag_entries", view->sends && view->applied >= place ? view->applied + 1 - place : 0);
        put_number(root, "lag_seconds",
                   view->oldest_ms > 0 && now_ms > view->oldest_ms ? (now_ms - view->oldest_ms) / 1000 : 0);
        put_number(root, "missing_entries", view->missing);
        put_number(root, "dropped_failed_to_send", view->given_up);
        (void) json_object_set_new(root, "last_error", json_string(view->problem));
        if (rq_reports_misspelling(c->config->warning))
                (void) json_object_set_new(root, "config_warning", json_string(c->config->warning));
        return root;
}

static void on_change(void *arg) {
        const cdc *c = arg;
        sender_view view;
        if (c->sender == NULL)
                return;
        sender_look(c->sender, &view);
        json_auto_t *root = make_status(c, &view);
        RQ_CLEANUP(rq_freep) char *text = json_dumps(root, JSON_COMPACT);
        if (text != NULL)
                rq_service_publish(c->service, STATUS_NAME, text);
        rq_service_status(c->service, "%s",
                          view.problem[0] != '\0' ? view.problem
                          : view.sends            ? "sending changes"
                                                  : "waiting: another node leads");
}

static void free_service(void *arg) {
        cdc *c = arg;
        if (!sender_free(RQ_TAKE(c->sender, NULL)))
                return; /* its thread still reads the configuration, and ends with the process */
        (void) cdc_config_free(c->config);
        free(c);
}

static rq_err check(const rq_config *config, char *const *argv, rq_buf *problem) {
        cdc_config *read = NULL;
        const char *given = rq_config_string(config, "cdc-config");
        (void) argv;
        const rq_err r = given[0] != '\0' ? cdc_config_read(given, &read, problem) : RQ_OK;
        rq_program_check_warn(read != NULL ? read->warning : NULL);
        (void) cdc_config_free(read);
        return r;
}

static rq_err open_parts(cdc *c) {
        const sender_options options = {
                .loop = rq_service_loop(c->service), .run_dir_fd = rq_service_run_dir_fd(c->service),
                .config = c->config, .node_id = rq_config_node_id(rq_service_config(c->service)),
                .on_change = on_change, .arg = c,
        };
        if (c->config->warning != NULL)
                rq_log_warning("%s", c->config->warning);
        return sender_new(&options, &c->sender);
}

static rq_err start(rq_service *service, void **ret_state) {
        const char *given = rq_config_string(rq_service_config(service), "cdc-config");
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        if (given[0] == '\0') {
                rq_log_event(LOG_ERR, RQ_MSG_BAD_CONFIG, "There is nothing to do: set -cdc-config");
                return RQ_ECONFIG;
        }
        cdc *c = calloc(1, sizeof *c);
        if (c == NULL)
                return rq_log_error(RQ_ENOMEM, "Cannot start");
        c->service = service;
        rq_err r = cdc_config_read(given, &c->config, &problem);
        if (r >= 0)
                r = open_parts(c);
        if (r < 0) {
                free_service(c);
                return rq_service_cannot_start(r, &problem);
        }
        *ret_state = c;
        rq_service_ready(service, "waiting for a leader");
        on_change(c);
        return RQ_OK;
}

/* A stop gives up the delivery in progress: the next leader, or the next start, sends it again. */
const rq_service_def cdc_service = {
        .name = "rq-cdc", .start = start, .check = check, .begins_anew = true, .free = free_service,
};

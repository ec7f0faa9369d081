#include "alarms/alarm_watch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/reach.h"
#include "cluster/documents.h"
#include "json/run_file.h"
#include "log/log_fields.h"
#include "service/service.h"
#include "state/gateway.h"

enum {
        LOOK_US = 300 * 1000 * 1000, /* the services tell the journal at once what they find themselves */
        AGAIN_US = 30 * 1000 * 1000, /* while something is raised that the journal doesn't know yet */
        ANSWER_BYTES_MAX = 8 * 1024, /* consensus passes on no more */
        LASTS   = 2,    /* what is gone before the second look, as behind a restart, isn't worth a line */
};

typedef struct alarm_watch {
        rq_timer timer;
        /* By their rank: at how many looks in a row each was raised, and whether the journal knows. */
        unsigned seen[ALARMS_MAX];
        bool told[ALARMS_MAX];
        rq_buf sockets; /* paths of the unix sockets for clients, each with a NUL behind it */
} alarm_watch;

const char *alarm_watch_changed_settings(const gateway *gw) {
        return gw->service != NULL ? rq_service_next_start(gw->service).changed : "";
}

static const char *service_down(const gateway *gw) {
        return ipc_connector_link(gw->consensus) == NULL                         ? "rq-consensus"
               : ipc_connector_link(gw->store) == NULL                          ? "rq-store"
               : gw->backup != NULL && ipc_connector_link(gw->backup) == NULL ? "rq-backup"
                                                                               : NULL;
}

/* If every user of the machine can read a file, this process can see that. */
static const char *exposed_file(const gateway *gw, char text[static ALARM_TEXT_BYTES]) {
        static const char *const secrets[] = { "auth", "http-key", "node-key" };
        struct stat st;
        text[0] = '\0';
        for (size_t i = 0; gw->service != NULL && i < sizeof secrets / sizeof secrets[0]; i++) {
                const char *path = rq_config_string(rq_service_config(gw->service), secrets[i]);
                if (path[0] != '\0' && stat(path, &st) == 0 && (st.st_mode & 007) != 0 &&
                    rq_reach_is_open(path, S_IXOTH))
                        (void) snprintf(text, ALARM_TEXT_BYTES,
                                        "every user of the machine can %s %.200s, the file of -%s",
                                        (st.st_mode & 002) != 0 ? "change" : "read", path, secrets[i]);
        }
        return text;
}

static bool is_gone(const gateway *gw, const char *path) {
        struct stat st;
        return fstatat(gw->run_dir_fd, path, &st, 0) < 0 && errno == ENOENT;
}

/* Connections that stand go on without the socket's file, and so nobody else notices. */
static const char *lost_socket(const gateway *gw) {
        const rq_buf *paths = &gw->alarms->sockets;
        for (size_t at = 0; !gw->stopping && at < paths->size; at += strlen((const char *) paths->data + at) + 1)
                if (is_gone(gw, (const char *) paths->data + at))
                        return (const char *) paths->data + at;
        if (service_down(gw) != NULL || gw->stopping)
                return "";
        return is_gone(gw, IPC_SOCKET_CONSENSUS) ? IPC_SOCKET_CONSENSUS
               : is_gone(gw, IPC_SOCKET_STORE)   ? IPC_SOCKET_STORE
                                                 : "";
}

/* Only those count that are there at the start: the sandbox of a unit may hide one. */
static rq_err note_sockets(gateway *gw) {
        static const char of_units[] = "http.sock";
        char address[RQ_ADDRESS_BYTES_MAX];
        const char *path;
        rq_err r = is_gone(gw, of_units) ? RQ_OK : rq_buf_append(&gw->alarms->sockets, of_units, sizeof of_units);
        for (size_t at = 0; r >= 0 && rq_address_next(gw->config->http_place.addresses, &at, address);)
                if (rq_address_is_unix(address, &path) && !is_gone(gw, path))
                        r = rq_buf_append(&gw->alarms->sockets, path, strlen(path) + 1);
        return r;
}

static uint64_t open_files(void) {
        struct rlimit files;
        return getrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_max : 0;
}

size_t alarm_watch_judge(const exchange *ex, alarm_reader reader, node_alarm list[static ALARMS_MAX]) {
        const gateway *gw = ex->gw;
        const int64_t now_s = (int64_t) (rq_clock_wall_us() / 1000000);
        char exposed[ALARM_TEXT_BYTES];
        json_auto_t *cdc = gw->config->sends_changes ? run_file_json(gw->run_dir_fd, "cdc.json") : NULL;
        json_auto_t *discovery = gw->config->discovers ? run_file_json(gw->run_dir_fd, "discovery.json") : NULL;
        const alarm_facts facts = {
                .reader = reader,
                .exposed = exposed_file(gw, exposed),
                .lost_socket = lost_socket(gw),
                .open_files = open_files(),
                .consensus = documents_of(ex, DOCUMENT_OF_CONSENSUS),
                .store = documents_of(ex, DOCUMENT_OF_STORE),
                .backup = documents_of(ex, DOCUMENT_OF_BACKUP),
                .cdc = cdc,
                .discovery = discovery,
                .down = service_down(gw),
                .next_start = gw->service != NULL ? rq_service_next_start(gw->service).refusal : NULL,
                .ready = (gw->node.known && gw->node.ready) || gw->drain.on || gw->stopping,
                .now_s = now_s,
                .valid_from_s = gw->tls != NULL ? rq_tls_valid_from_s(gw->tls) : 0,
                .expires_s = gw->tls != NULL ? rq_tls_expires_s(gw->tls) : 0,
                .authority = gw->tls != NULL ? rq_tls_worst_authority(gw->tls, now_s) : NULL,
        };
        return alarms_judge(&facts, list);
}

static bool journal_may_know(const void *arg, uint64_t database, const char *name) {
        (void) arg, (void) database, (void) name;
        return true;
}

static void tell(exchange *ex) {
        node_alarm list[ALARMS_MAX];
        alarm_watch *w = ex->gw->alarms;
        const size_t count = alarm_watch_judge(ex, (alarm_reader) { .may_know = journal_may_know }, list);
        for (size_t i = 0; i < count; i++) {
                const node_alarm *a = &list[i];
                w->seen[a->rank] = a->raised ? w->seen[a->rank] + 1 : 0;
                if (w->seen[a->rank] > 0 && w->seen[a->rank] < LASTS)
                        rq_timer_set(&w->timer, AGAIN_US);
                if (w->seen[a->rank] >= LASTS && !w->told[a->rank]) {
                        w->told[a->rank] = true;
                        rq_log_event(a->level == RQ_HEALTH_CRITICAL ? LOG_ERR : LOG_WARNING, RQ_MSG_ALARM,
                                     "Alarm %s: %s. What to do: %s", a->name, a->text, a->remedy);
                } else if (!a->raised && w->told[a->rank]) {
                        w->told[a->rank] = false;
                        rq_log_event(LOG_NOTICE, RQ_MSG_ALARM, "Alarm %s is over", a->name);
                }
        }
        exchange_free(ex);
}

static void look(void *arg) {
        gateway *gw = arg;
        rq_timer_set(&gw->alarms->timer, LOOK_US);
        documents_ask_internal(gw, DOCUMENTS_FOR_FIGURES, tell);
}

/* The least bad ones are left out if there are too many. The other member's readers are unknown here, so databases
 * appear by their ids. */
static void answer(exchange *ex) {
        node_alarm list[ALARMS_MAX];
        ipc_link *link = ipc_connector_link(ex->gw->consensus);
        json_auto_t *json = alarms_json(list, alarm_watch_judge(ex, (alarm_reader) {0}, list), ALARMS_ALL);
        char *text = json_dumps(json, JSON_COMPACT);
        while (text != NULL && strlen(text) > ANSWER_BYTES_MAX &&
               json_array_remove(json, json_array_size(json) - 1) == 0) {
                free(text);
                text = json_dumps(json, JSON_COMPACT);
        }
        if (text != NULL && link != NULL)
                (void) ipc_link_send(link, IPC_ALARMS, 0, (rq_bytes) {0}, rq_bytes_text(text));
        free(text);
        exchange_free(ex);
}

rq_err alarm_watch_on_ask(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link, (void) frame;
        documents_ask_internal(arg, DOCUMENTS_FOR_FIGURES, answer);
        return RQ_OK;
}

rq_err alarm_watch_init(gateway *gw) {
        gw->alarms = calloc(1, sizeof *gw->alarms);
        const rq_err r = gw->alarms != NULL ? rq_timer_init(&gw->alarms->timer, gw->loop, look, gw) : RQ_ENOMEM;
        if (r < 0)
                return r;
        rq_timer_set(&gw->alarms->timer, LOOK_US);
        return note_sockets(gw);
}

void alarm_watch_done(gateway *gw) {
        if (gw->alarms == NULL)
                return;
        rq_timer_done(&gw->alarms->timer);
        rq_buf_done(&gw->alarms->sockets);
        free(gw->alarms);
        gw->alarms = NULL;
}

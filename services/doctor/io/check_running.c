#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <jansson.h>

#include "base/cleanup.h"
#include "io/checks.h"
#include "io/http_get.h"

static const char check[] = "running";

enum { LAUNCHER_BYTES_MAX = 64 * 1024 };

/* rqd writes down what became of its services (launcher.json). Under systemd there is
 * no such file: then a node that doesn't run is one that should. */
static bool was_stopped(const rq_config *config) {
        char path[PATH_MAX];
        struct stat st;
        size_t i;
        json_t *child;
        if ((size_t) snprintf(path, sizeof path, "%s/launcher.json", rq_config_run_dir(config)) >= sizeof path ||
            lstat(path, &st) < 0 || !S_ISREG(st.st_mode) || st.st_size > LAUNCHER_BYTES_MAX)
                return false;
        RQ_CLEANUP(json_decrefp) json_t *launcher = json_load_file(path, 0, NULL);
        const json_t *children = json_object_get(launcher, "children");
        json_array_foreach(children, i, child) {
                const char *state = json_string_value(json_object_get(child, "state"));
                if (state == NULL || strcmp(state, "stopped") != 0)
                        return false;
        }
        return json_array_size(children) > 0;
}

/* Does the table have a file system for this folder, or, if there is room for its place, for one above it? */
static bool is_in_table(const char *table, const char *folder, char *ret_place) {
        FILE *file = setmntent(table, "re");
        const struct mntent *entry;
        bool found = false;
        while (file != NULL && !found && (entry = getmntent(file)) != NULL) {
                const size_t size = strlen(entry->mnt_dir);
                found = size > 1 && size < PATH_MAX && strncmp(folder, entry->mnt_dir, size) == 0 &&
                        (folder[size] == '\0' || (ret_place != NULL && folder[size] == '/')) &&
                        hasmntopt(entry, "noauto") == NULL;
                if (found && ret_place != NULL)
                        (void) strcpy(ret_place, entry->mnt_dir);
        }
        if (file != NULL)
                (void) endmntent(file);
        return found;
}

static void check_absent(findings *f, const rq_config *config) {
        char path[PATH_MAX], place[PATH_MAX];
        struct stat st;
        /* Below the place of the disk may be what the node had before it got that. */
        if (is_in_table("/etc/fstab", rq_config_data_dir(config), place) &&
            !is_in_table("/proc/self/mounts", place, NULL)) {
                finding_remedy(findings_add(f, check, CRITICAL_AS(node_down),
                                            "the node is waiting for its disk: %s is not mounted", place),
                               "mount %s; journalctl -b shows why it was not mounted", place);
                return;
        }
        if ((size_t) snprintf(path, sizeof path, "%s/consensus", rq_config_data_dir(config)) >= sizeof path ||
            stat(path, &st) < 0)
                return; /* there is no node yet, or one that check_folders() can't look at either */
        if (was_stopped(config)) {
                finding_remedy(findings_add(f, check, FINDING_WARNING, "the node is stopped"),
                               "start it if it should be running");
        } else {
                finding *found = findings_add(f, check, CRITICAL_AS(node_down),
                                              "the node in %s is not running", rq_config_data_dir(config));
                finding_remedy(found,
                               "start it (systemctl start rq.target, or rqd); its last log lines show why it exited");
        }
}

/* The line of /readyz that says what is missing: the last one, behind its mark. */
static void last_line(const rq_buf *body, char *ret, size_t ret_size) {
        size_t end = body->size, begin;
        while (end > 0 && body->data[end - 1] == '\n')
                end--;
        for (begin = end; begin > 0 && body->data[begin - 1] != '\n'; begin--)
                ;
        if (end - begin > 3 && memcmp(body->data + begin, "[+]", 3) == 0)
                begin += 3;
        (void) snprintf(ret, ret_size, "%.*s", (int) (end - begin < ret_size ? end - begin : ret_size - 1),
                        (const char *) body->data + begin);
}

/* False: it says that it is in no cluster, or can't say. */
static bool is_member(findings *f, const json_t *status) {
        const json_t *alarms = json_object_get(json_object_get(status, "store"), "alarms");
        if (own_node_lacks_consensus(status)) {
                finding_remedy(findings_add(f, check, CRITICAL_AS(service_down),
                                            "rq-consensus is not responding: it is starting, or cannot start"),
                               "if this persists, see journalctl -t rq-consensus, or its standard error");
                return false;
        }
        return !json_is_true(json_object_get(alarms, "no_cluster")) &&
               !json_is_true(json_object_get(alarms, "removed"));
}

bool check_running(findings *f, const rq_config *config, const http_user *user, const own_node *own,
                   const json_t *status) {
        char url[OWN_NODE_URL_BYTES], problem[HTTP_GET_PROBLEM_BYTES], reason[200];
        http_got got = {0};
        if (!own->running) {
                check_absent(f, config);
                return true;
        }
        if (!is_member(f, status))
                return false;
        own_node_url(config, own, "/readyz?timeout=2s", url);
        rq_err r = http_get(url, own->way, user, &got, problem);
        if (r == RQ_ETLS) {
                finding_remedy(findings_add(f, check, FINDING_UNKNOWN, "this node cannot be queried: %s", problem),
                               HTTP_GET_DATES_REMEDY);
        } else if (own->wants_certificate || r == RQ_EACCES) {
                finding *found = findings_add(
                        f, check, FINDING_UNKNOWN,
                        "this node requires a client certificate (-http-verify-client), so it cannot be queried");
                finding_remedy(found,
                               "pass --client-cert FILE --client-key FILE, or add unix:/PATH to -http-addr, which "
                               "needs no certificate");
        } else if (r == RQ_ECONFIG || r == RQ_EINVAL) {
                finding_remedy(findings_add(f, check, FINDING_UNKNOWN, "this node cannot be queried: %s", problem),
                               HTTP_GET_FILES_REMEDY);
        } else if (r < 0) {
                (void) findings_add(f, check, CRITICAL_AS(node_down), "this node is not responding at %s: %s", url,
                                    problem);
        } else if (got.status == 200) {
                (void) findings_add(f, check, FINDING_OK, "this node is ready");
        } else if (got.status != 401) { /* who may "status" needn't be one who may "ready" */
                last_line(&got.body, reason, sizeof reason);
                finding *found = findings_add(f, check, CRITICAL_AS(not_ready), "this node is not ready: %s", reason);
                finding_remedy(found,
                               "see journalctl -p warning -t rq-consensus -t rq-store -t rq-gateway, or its standard "
                               "error");
        }
        rq_buf_done(&got.body);
        return true;
}

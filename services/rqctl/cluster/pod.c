#include "cluster/pod.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "task/documents.h"

#define ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"

enum { TOKEN_BYTES_MAX = 64 * 1024, ANSWER_MS = 10000 };

const char *pod_name(control *c) {
        const char *name = getenv("POD_NAME"), *dash = name != NULL ? strrchr(name, '-') : NULL;
        if (dash != NULL && dash > name && dash[1] != '\0' && strspn(dash + 1, "0123456789") == strlen(dash + 1))
                return name;
        session_error(&c->s,
                      "POD_NAME is %s: --pod is for a pod of a StatefulSet, whose manifest sets it as rq's chart does",
                      name != NULL ? name : "missing");
        return NULL;
}

/* The first line of a file of the pod's account. NULL after a message. */
static char *read_line(control *c, const char *path) {
        char *line = NULL;
        size_t capacity = 0;
        FILE *file = fopen(path, "re");
        const ssize_t size = file != NULL ? getline(&line, &capacity, file) : -1;
        if (size <= 0 || size > TOKEN_BYTES_MAX) {
                session_error(&c->s, "%s: %s; the pod needs an account that may read its StatefulSet", path,
                              file == NULL ? strerror(errno) : "there is no line to read");
                free(line);
                line = NULL;
        } else {
                line[strcspn(line, "\r\n")] = '\0';
        }
        if (file != NULL)
                (void) fclose(file);
        return line;
}

/* Asks Kubernetes for the scale of the set. *ret_replicas: how many pods it is to have. False after a message; a set
 * that is gone has said nothing. */
static bool ask_replicas(control *c, http_client *api, const char *path, unsigned long *ret_replicas) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL, *replicas = NULL;
        char text[24] = "";
        if (document_ask(api, "GET", path, &answer, &tree, &root))
                replicas = document_find(root, "spec.replicas");
        if (root != NULL && replicas == NULL) { /* Kubernetes leaves a 0 out */
                *ret_replicas = 0;
                return true;
        }
        if (replicas != NULL && replicas->kind == JSON_NUMBER) {
                (void) snprintf(text, sizeof text, "%.*s", (int) replicas->text.size,
                                (const char *) replicas->text.data);
                *ret_replicas = strtoul(text, NULL, 10);
                return true;
        }
        if (answer.status != 404)
                session_error(&c->s,
                              "Kubernetes did not report the desired number of pods, so the node stays a member: %s "
                              "(%ld)",
                              answer.status == 0 ? answer.problem : http_reason(answer.status), answer.status);
        return false;
}

bool pod_is_dismissed(control *c, const char *name) {
        RQ_CLEANUP(rq_freep) char *token = NULL, *namespace = NULL, *address = NULL, *path = NULL;
        const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT"),
                   *dash = strrchr(name, '-');
        unsigned long replicas;
        if (host == NULL || port == NULL) {
                session_error(&c->s,
                              "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set: this is not a pod");
                return false;
        }
        if ((token = read_line(c, ACCOUNT "token")) == NULL || (namespace = read_line(c, ACCOUNT "namespace")) == NULL)
                return false;
        if (asprintf(&address, strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host, port) < 0 ||
            asprintf(&path, "apis/apps/v1/namespaces/%s/statefulsets/%.*s/scale", namespace, (int) (dash - name),
                     name) < 0) {
                session_error(&c->s, "out of memory");
                return false;
        }
        http_client api = { .connections = c->s.http.connections, .hosts = { address }, .host_count = 1,
                            .scheme = "https", .prefix = "", .ca_file = ACCOUNT "ca.crt", .token = token,
                            .timeout_ms = ANSWER_MS };
        return ask_replicas(c, &api, path, &replicas) && replicas > 0 && strtoul(dash + 1, NULL, 10) >= replicas;
}

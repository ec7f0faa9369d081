#include "state/config.h"

#include <ctype.h>
#include <fcntl.h>
#include <inttypes.h>
#include <strings.h>

#include "base/base64.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "base/edit_distance.h"
#include "base/temporary.h"
#include "catalog.h"
#include "core/lineage.h"
#include "core/query.h"
#include "server/fields.h"
#include "server/namespace.h"
#include "state/config_file.h"
#include "state/flag_table.h"

enum { SECRET_BYTES_MAX = 512, VARIABLE_BYTES = 48, UNIX_PATH_BYTES_MAX = 107 };

typedef enum flag_id {
#define X(id, ...) FLAG_##id,
        PROXY_FLAGS(X)
#undef X
        FLAG_COUNT
} flag_id;

static const struct flag { const char *name, *value_name, *initial, *help; } flags[FLAG_COUNT] = {
#define X(id, ...) { __VA_ARGS__ },
        PROXY_FLAGS(X)
#undef X
};

static const struct action { config_action action; const char *name, *help; } actions[] = {
#define X(id, ...) { CONFIG_##id, __VA_ARGS__ },
        PROXY_ACTIONS(X)
#undef X
        { CONFIG_HELP, "h", NULL },
};

typedef struct reader {
        const char *values[FLAG_COUNT];
        rq_buf nodes; /* of all -nodes flags */
        proxy_config *config;
        rq_buf *problem;
} reader;

#define complain(in, ...) (rq_buf_printf((in)->problem, __VA_ARGS__) < 0 ? RQ_ENOMEM : RQ_ECONFIG)

void proxy_config_print_help(FILE *out) {
        (void) fputs("Usage: rq-proxy -nodes URL,URL [-listen localhost:4000] [OPTION...]\n"
                     "       rq-proxy -config FILE [OPTION...]\n\n"
                     "Gives an application one address for an rq cluster. If a node fails, the proxy\n"
                     "retries requests on another node, and never applies a write twice.\n\n", out);
        for (size_t i = 0; i < FLAG_COUNT; i++) {
                const struct flag *f = &flags[i];
                (void) fprintf(out, "  -%s %s\n        %s", f->name, f->value_name, f->help);
                (void) fprintf(out, f->initial[0] != '\0' ? " (default %s)\n" : "%s\n", f->initial);
        }
        for (const struct action *a = actions; a->help != NULL; a++)
                (void) fprintf(out, "  --%s\n        %s\n", a->name, a->help);
        (void) fputs("\nEach option can also be set in the environment: -ca-cert is RQ_PROXY_CA_CERT.\n", out);
}

/* --- sources ------------------------------------------------------------------ */

static const char *variable_of(size_t id, char name[static VARIABLE_BYTES]) {
        (void) snprintf(name, VARIABLE_BYTES, VARIABLE_PREFIX "%s", flags[id].name);
        for (char *p = name; *p != '\0'; p++)
                *p = *p == '-' ? '_' : (char) toupper((unsigned char) *p);
        return name;
}

static variable_kind kind_of_variable(const char *name) {
        for (size_t i = 0; i < FLAG_COUNT; i++)
                if (i != FLAG_CONFIG && strcmp(name, variable_of(i, (char[VARIABLE_BYTES]) {0})) == 0)
                        return strcmp(flags[i].value_name, "FILE") == 0 || strcmp(flags[i].value_name, "DIR") == 0
                                       ? VARIABLE_PATH : VARIABLE_TEXT;
        return strcmp(name, VARIABLE_PREFIX "PASSWORD") == 0 ? VARIABLE_TEXT : VARIABLE_UNKNOWN;
}

/* Gives a value to each flag that the command line has not set. */
static rq_err read_environment(reader *in) {
        const char *file = in->values[FLAG_CONFIG] ?: getenv(VARIABLE_PREFIX "CONFIG") ?: "";
        const rq_err r = file[0] != '\0' ? config_file_apply(file, kind_of_variable, in->problem) : RQ_OK;
        for (size_t i = 0; i < FLAG_COUNT; i++) {
                const char *value = getenv(variable_of(i, (char[VARIABLE_BYTES]) {0}));
                if (in->values[i] == NULL)
                        in->values[i] = value != NULL && value[0] != '\0' ? value : flags[i].initial;
        }
        return r;
}

static rq_err complain_unknown(reader *in, rq_bytes name) {
        const char *best = NULL;
        size_t distance, best_distance = SIZE_MAX;
        if (rq_bytes_equal(name, rq_bytes_text("password")))
                return complain(in, "unknown flag -password: use -password-file or RQ_PROXY_PASSWORD, because other "
                                    "users can read a command line");
        for (size_t i = 0; i < FLAG_COUNT; i++) {
                if (rq_is_mistyped(name, rq_bytes_text(flags[i].name), &distance) && distance < best_distance) {
                        best = flags[i].name;
                        best_distance = distance;
                }
        }
        if (best != NULL)
                return complain(in, "unknown flag -%.*s; did you mean -%s?", (int) name.size, name.data, best);
        return complain(in, "unknown flag -%.*s; rq-proxy --help lists the flags", (int) name.size, name.data);
}

/* Reads the flag at argv[*at], and its value. */
static rq_err read_flag(reader *in, int argc, char **argv, int *at) {
        const char *word = argv[*at];
        if (word[0] != '-')
                return complain(in, "unexpected argument \"%s\": list the nodes with commas, as in -nodes URL,URL",
                                strchr(word, '@') != NULL ? "..." : word);
        word += word[1] == '-' ? 2 : 1;
        const rq_bytes name = rq_bytes_of(word, strcspn(word, "="));
        for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
                if (rq_bytes_equal(name, rq_bytes_text(actions[i].name))) {
                        if (actions[i].action > in->config->action)
                                in->config->action = actions[i].action;
                        return RQ_OK;
                }
        }
        size_t id = 0;
        while (id < FLAG_COUNT && !rq_bytes_equal(name, rq_bytes_text(flags[id].name)))
                id++;
        if (id == FLAG_COUNT)
                return complain_unknown(in, name);
        const bool has_value = word[name.size] == '=';
        if (!has_value && (*at + 1 == argc || argv[*at + 1][0] == '-'))
                return complain(in, "-%s needs a value: -%s %s", flags[id].name, flags[id].name, flags[id].value_name);
        in->values[id] = has_value ? word + name.size + 1 : argv[++*at];
        return id == FLAG_NODES ? rq_buf_printf(&in->nodes, "%s,", in->values[id]) : RQ_OK;
}

/* --- values ------------------------------------------------------------------- */

static bool is_given(const reader *in, flag_id id) { return in->values[id][0] != '\0'; }

/* Removes the next element from a list with commas or blanks. Empty: there is none. */
static rq_bytes take_element(const char **list) {
        const char *start = *list + strspn(*list, ", \t\n");
        *list = start + strcspn(start, ", \t\n");
        return rq_bytes_of(start, (size_t) (*list - start));
}

static rq_err add_node(reader *in, rq_bytes text, bool default_tls) {
        proxy_config *c = in->config;
        node_url url;
        const char *why = node_url_parse(text, default_tls, &url);
        if (why != NULL && memchr(text.data, '@', text.size) != NULL) /* may contain a password */
                return complain(in, "-nodes: %s", why);
        if (why != NULL)
                return complain(in, "-nodes: \"%.*s\": %s", (int) text.size, text.data, why);
        for (size_t i = 0; i < c->node_count; i++)
                if (strcmp(c->nodes[i].text, url.text) == 0)
                        return RQ_OK;
        if (c->node_count == CONFIG_NODES_MAX)
                return complain(in, "-nodes: at most %d nodes can be listed; the proxy discovers the others",
                                CONFIG_NODES_MAX);
        if (url.is_tls != default_tls)
                return complain(in, "-nodes: %s is plain HTTP, but another URL or a TLS flag asks for HTTPS; write "
                                    "https:// for all nodes", url.text);
        c->nodes[c->node_count++] = url;
        return RQ_OK;
}

static rq_err read_nodes(reader *in) {
        const char *list = in->nodes.size > 0 ? (const char *) in->nodes.data : in->values[FLAG_NODES];
        const bool is_tls = strcasestr(list, "https://") != NULL || is_given(in, FLAG_CA_CERT) ||
                            is_given(in, FLAG_SERVER_NAME) || is_given(in, FLAG_NODE_CERT) ||
                            is_given(in, FLAG_NODE_KEY);
        rq_err r = RQ_OK;
        for (rq_bytes text; r >= 0 && (text = take_element(&list)).size > 0;)
                r = add_node(in, text, is_tls);
        if (r >= 0 && in->config->node_count == 0)
                return complain(in, "-nodes is missing: list one or more nodes, as in -nodes "
                                    "http://db1:4001,http://db2:4001");
        return r;
}

/* Accepts what http_listen() does, a bare port, an absolute path, and the URL that clients will use. */
static rq_err add_listener(reader *in, rq_bytes text) {
        char address[RQ_ADDRESS_BYTES_MAX], host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        const char *path;
        uint64_t number;
        if (query_take_prefix(&text, is_given(in, FLAG_CERT) ? "https://" : "http://") && text.size > 0)
                text.size -= text.data[text.size - 1] == '/';
        const char *start = query_number(text, &number) ? "localhost:" : text.size > 0 && text.data[0] == '/' ? "unix:"
                                                                                                              : "";
        const bool fits = snprintf(address, sizeof address, "%s%.*s", start, (int) text.size, text.data) <
                          (int) sizeof address;
        if (rq_address_is_unix(address, &path)) {
                if (path[0] == '\0' || strlen(path) > UNIX_PATH_BYTES_MAX)
                        return complain(in, "-listen: the path of a Unix socket has 1 to %d bytes",
                                        UNIX_PATH_BYTES_MAX);
        } else if (strstr(address, "://") != NULL) {
                return complain(in, "-listen: \"%s\": write host:port; -cert and -key turn HTTPS on", address);
        } else if (!fits || rq_address_split(address, host, port) < 0) {
                return complain(in, "-listen: \"%s\" is not host:port or unix:/path", address);
        } else if (!host_is_loopback(host) && !is_given(in, FLAG_CERT)) {
                return complain(in, "-listen: other machines can reach %s, which requires HTTPS: add -cert and -key, "
                                    "or listen on localhost:%s", address, port);
        }
        return rq_buf_printf(&in->config->listen, "%s%s", in->config->listen.size > 0 ? "," : "", address);
}

static rq_err read_listeners(reader *in) {
        const char *mode = in->values[FLAG_UNIX_MODE];
        rq_err r = RQ_OK;
        for (rq_bytes list = rq_bytes_text(in->values[FLAG_LISTEN]); r >= 0 && list.size > 0;)
                r = add_listener(in, field_trim(field_take(&list, ',')));
        if (r < 0)
                return r;
        if (in->config->listen.size == 0)
                return complain(in, "-listen is empty: write host:port or unix:/path");
        const unsigned long bits = strtoul(mode, NULL, 8);
        if (mode[0] == '\0' || strspn(mode, "01234567") != strlen(mode) || bits > 0777)
                return complain(in, "-unix-mode: \"%s\" is not an octal mode such as 0660", mode);
        in->config->unix_mode = (uint32_t) bits;
        in->config->unix_group = in->values[FLAG_UNIX_GROUP];
        return rq_buf_append(&in->config->listen, "", 1);
}

static rq_err read_duration(reader *in, flag_id id, const char *min, const char *max, uint64_t *ret_us) {
        int64_t ns, min_ns = 0, max_ns = 0;
        (void) rq_duration_parse(rq_bytes_text(min), &min_ns);
        (void) rq_duration_parse(rq_bytes_text(max), &max_ns);
        if (rq_duration_parse(rq_bytes_text(in->values[id]), &ns) < 0 || ns < min_ns || ns > max_ns)
                return complain(in, "-%s: \"%s\" is not a duration from %s to %s, such as %s", flags[id].name,
                                in->values[id], min, max, flags[id].initial);
        *ret_us = (uint64_t) ns / 1000;
        return RQ_OK;
}

/* The position of the flag's value in a list that ends with NULL; -1: it has another. */
static int find_choice(const reader *in, flag_id id, const char *const *choices) {
        for (int i = 0; choices[i] != NULL; i++)
                if (strcasecmp(in->values[id], choices[i]) == 0)
                        return i;
        return -1;
}

static rq_err read_site(reader *in) {
        static const char *const modes[] = { [LOCAL_READS_AUTO] = "auto", [LOCAL_READS_ON] = "on",
                                             [LOCAL_READS_OFF] = "off", NULL },
                          *const levels[] = { "", "none", "auto", "weak", "linearizable", NULL };
        proxy_config *c = in->config;
        const int mode = find_choice(in, FLAG_LOCAL_READS, modes), level = find_choice(in, FLAG_READ_LEVEL, levels);
        uint64_t freshness_us = 0;
        if (mode < 0)
                return complain(in, "-local-reads: \"%s\" is not on, off or auto", in->values[FLAG_LOCAL_READS]);
        if (level < 0)
                return complain(in, "-read-level: \"%s\" is not none, auto, weak or linearizable",
                                in->values[FLAG_READ_LEVEL]);
        c->local_reads = (local_reads) mode;
        c->read_level = levels[level];
        rq_err r = read_duration(in, FLAG_IDLE_PROBE_INTERVAL, "0s", "90s", &c->idle_probe_interval_us);
        if (r >= 0)
                r = read_duration(in, FLAG_READ_FRESHNESS, "0s", "8760h", &freshness_us);
        /* Without -read-level, the freshness applies to the nodes' own -read-level. */
        if (freshness_us > 0 && (strcmp(c->read_level, "weak") == 0 || strcmp(c->read_level, "linearizable") == 0))
                c->warning = "Setting without effect: -read-freshness applies only with -read-level none or auto";
        if (r >= 0 && level > 0)
                r = rq_buf_printf(&c->read_default, "X-Rq-Read-Level: %s\r\n", c->read_level);
        if (r >= 0 && freshness_us > 0)
                r = rq_buf_printf(&c->read_default, "X-Rq-Read-Freshness: %" PRIu64 "us\r\n", freshness_us);
        return r;
}

static rq_err read_log(reader *in) {
        static const struct { const char *name; int level; } levels[] = {
                { "debug", LOG_DEBUG }, { "info", LOG_INFO }, { "warn", LOG_WARNING }, { "warning", LOG_WARNING },
                { "error", LOG_ERR },
        };
        const char *level = in->values[FLAG_LOG_LEVEL], *format = in->values[FLAG_LOG_FORMAT];
        const bool is_json = strcasecmp(format, "json") == 0;
        if (!is_json && strcasecmp(format, "plain") != 0)
                return complain(in, "-log-format: \"%s\" is not plain or json", format);
        in->config->log_format = is_json ? RQ_LOG_JSON : RQ_LOG_PLAIN;
        for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
                if (strcasecmp(level, levels[i].name) == 0) {
                        in->config->log_level = levels[i].level;
                        return RQ_OK;
                }
        }
        return complain(in, "-log-level: \"%s\" is not debug, info, warn or error", level);
}

/* Reads the file's first line. */
static rq_err read_password(reader *in, char password[static SECRET_BYTES_MAX + 1]) {
        const char *path = in->values[FLAG_PASSWORD_FILE];
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
        const ssize_t size = fd >= 0 ? read(fd, password, SECRET_BYTES_MAX) : -1;
        if (size < 0)
                return complain(in, "-password-file: cannot read %s: %s", path, strerror(errno));
        password[size] = '\0';
        password[strcspn(password, "\r\n")] = '\0';
        return password[0] == '\0' ? complain(in, "-password-file: the first line of %s is empty", path) : RQ_OK;
}

static rq_err read_user(reader *in) {
        const char *user = in->values[FLAG_USER], *password = getenv("RQ_PROXY_PASSWORD");
        char from_file[SECRET_BYTES_MAX + 1], pair[SECRET_BYTES_MAX];
        uint8_t encoded[BASE64_SIZE(sizeof pair)];
        const bool has_password = is_given(in, FLAG_PASSWORD_FILE) || (password != NULL && password[0] != '\0');
        if (user[0] == '\0')
                return has_password ? complain(in, "a password is given, but -user is missing") : RQ_OK;
        if (strchr(user, ':') != NULL)
                return complain(in, "-user takes only a name; put the password in -password-file or RQ_PROXY_PASSWORD");
        if (!has_password)
                return complain(in, "-user %s needs a password: use -password-file or RQ_PROXY_PASSWORD", user);
        if (is_given(in, FLAG_PASSWORD_FILE)) {
                const rq_err r = read_password(in, from_file);
                if (r < 0)
                        return r;
                password = from_file;
        }
        const int size = snprintf(pair, sizeof pair, "%s:%s", user, password);
        if (size >= (int) sizeof pair)
                return complain(in, "-user and its password must be shorter than %d bytes together", SECRET_BYTES_MAX);
        return rq_buf_printf(&in->config->authorization, "Authorization: Basic %.*s\r\n",
                             (int) base64_encode(rq_bytes_of(pair, (size_t) size), encoded), encoded);
}

static rq_err read_values(reader *in) {
        proxy_config *c = in->config;
        const char *const *v = in->values;
        c->listen_tls = (rq_tls_options) { .flag_names = { "cert", "key" }, .cert_file = v[FLAG_CERT],
                                           .key_file = v[FLAG_KEY], .resumption = true };
        c->node_tls = (rq_tls_options) { .flag_names = { "node-cert", "node-key", "ca-cert" }, .only_connects = true,
                                         .cert_file = v[FLAG_NODE_CERT], .key_file = v[FLAG_NODE_KEY],
                                         .ca_file = v[FLAG_CA_CERT], .server_name = v[FLAG_SERVER_NAME] };
        c->buffer_dir = is_given(in, FLAG_BUFFER_DIR) ? v[FLAG_BUFFER_DIR] : rq_temporary_directory();
        if (is_given(in, FLAG_CERT) != is_given(in, FLAG_KEY))
                return complain(in, "-cert and -key are both needed");
        if (is_given(in, FLAG_CLUSTER_ID) && !lineage_read_id(rq_bytes_text(v[FLAG_CLUSTER_ID]), &c->cluster_id))
                return complain(in, "-cluster-id: \"%s\" is not 32 hexadecimal digits; /proxy/status shows the id",
                                v[FLAG_CLUSTER_ID]);
        c->database = v[FLAG_DATABASE];
        if (is_given(in, FLAG_DATABASE) && !database_name_is_valid(c->database))
                return complain(in, "-database: \"%s\" is not a database name; GET /databases lists them", c->database);
        c->database_domain = v[FLAG_DATABASE_DOMAIN];
        if (!namespace_domain_is_valid(c->database_domain))
                return complain(in, "-database-domain: \"%s\" " NAMESPACE_DOMAIN_RULE, c->database_domain);
        rq_err r = read_nodes(in);
        if (r >= 0)
                r = read_listeners(in);
        if (r >= 0)
                r = read_duration(in, FLAG_TIMEOUT, "100ms", "1h", &c->timeout_us);
        if (r >= 0)
                r = read_duration(in, FLAG_PROBE_TIMEOUT, "50ms", "1m", &c->probe_timeout_us);
        if (r >= 0)
                r = read_site(in);
        if (r >= 0)
                r = read_log(in);
        return r < 0 ? r : read_user(in);
}

rq_err proxy_config_load(int argc, char **argv, proxy_config *config, rq_buf *problem) {
        reader in = { .config = config, .problem = problem };
        rq_err r = RQ_OK;
        for (int at = 1; r >= 0 && at < argc; at++)
                r = read_flag(&in, argc, argv, &at);
        if (r >= 0 && in.nodes.size > 0)
                r = rq_buf_append(&in.nodes, "", 1);
        if (r >= 0 && config->action <= CONFIG_CHECK_CONFIG)
                r = read_environment(&in) ?: read_values(&in);
        rq_buf_done(&in.nodes);
        return r;
}

void proxy_config_done(proxy_config *config) {
        rq_buf_done(&config->listen);
        rq_buf_done(&config->authorization);
        rq_buf_done(&config->read_default);
}

#include "session/profile.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "config/admin_files.h"
#include "config/line.h"

enum { PROFILE_BYTES_MAX = 64 * 1024 };

static bool is_in(profile *p, const char *directory) {
        (void) snprintf(p->path, sizeof p->path, "%s/" PROFILE_NAME, directory);
        return access(p->path, F_OK) == 0;
}

static bool find_reminder(char path[static PATH_MAX]) {
        const char *config = getenv("XDG_CONFIG_HOME");
        const bool has_config = config != NULL && config[0] == '/';
        const char *base = has_config ? config : getenv("HOME");
        return base != NULL && snprintf(path, PATH_MAX, "%s%s/rq/installed", base, has_config ? "" : "/.config") > 0;
}

bool profile_remember(const profile *p) {
        char link[PATH_MAX], real[PATH_MAX];
        errno = ENOENT;
        if (!find_reminder(link) || realpath(p->path, real) == NULL)
                return false;
        for (char *slash = strchr(link + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
                *slash = '\0';
                (void) mkdir(link, 0700);
                *slash = '/';
        }
        (void) unlink(link);
        return symlink(real, link) == 0;
}

/* The package starts a node on the operator's machine too. In the wrong directory, a backup must not come from it. */
static void remind(profile *p) {
        char link[PATH_MAX], real[PATH_MAX];
        p->is_elsewhere = find_reminder(link) && realpath(link, real) != NULL;
        if (p->is_elsewhere)
                (void) snprintf(p->problem, sizeof p->problem,
                                "this directory has no profile. For the cluster that you installed, export "
                                "RQSQL_PROFILE='%.2000s'. For this machine's node, pass -H localhost, or delete "
                                "%.2000s", real, link);
}

void profile_find(profile *p, const char *file, const char *directory) {
        const char *named = file ?: getenv("RQSQL_PROFILE");
        if (file == NULL && directory != NULL) {
                p->origin = is_in(p, directory) ? PROFILE_OPTION : PROFILE_NONE;
        } else if (named != NULL) {
                (void) snprintf(p->path, sizeof p->path, "%s", named);
                p->origin = file != NULL ? PROFILE_OPTION : named[0] != '\0' ? PROFILE_ENVIRONMENT : PROFILE_NONE;
        } else if (is_in(p, PROFILE_DEFAULT_DIR) || is_in(p, ADMIN_NODE_DIR)) {
                p->origin = PROFILE_SEARCH;
        } else {
                remind(p);
        }
}

/* line: 0 for the whole file. Returns false. */
__attribute__((format(printf, 3, 4))) static bool refuse(profile *p, unsigned line, const char *format, ...) {
        char text[200], number[24] = "";
        va_list args;
        va_start(args, format);
        (void) vsnprintf(text, sizeof text, format, args);
        va_end(args);
        if (line > 0)
                (void) snprintf(number, sizeof number, ", line %u", line);
        (void) snprintf(p->problem, sizeof p->problem, "profile %s%s: %s", p->path, number, text);
        return false;
}

/* A relative path starts in the profile's directory, even if a link leads to the profile. NULL: out of memory. */
static char *resolve(const profile *p, const char *path) {
        RQ_CLEANUP(rq_freep) char *real = realpath(p->path, NULL);
        char *whole = NULL;
        if (path[0] == '/' || real == NULL)
                return strdup(path);
        return asprintf(&whole, "%.*s/%s", (int) (strrchr(real, '/') - real), real, path) >= 0 ? whole : NULL;
}

static bool read_nodes(profile *p, unsigned line) {
        char url[RQ_ADDRESS_BYTES_MAX], host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        for (size_t at = 0; rq_address_next(p->nodes, &at, url);) {
                const char *scheme = strncasecmp(url, "https://", 8) == 0  ? "https"
                                     : strncasecmp(url, "http://", 7) == 0 ? "http" : NULL;
                const char *address = scheme != NULL ? url + strlen(scheme) + strlen("://") : "";
                if (address[0] != '\0' && url[strlen(url) - 1] == '/')
                        url[strlen(url) - 1] = '\0';
                if (scheme == NULL || strpbrk(address, "/@ ") != NULL || rq_address_split(address, host, port) < 0)
                        return refuse(p, line, "write each node as https://HOST:PORT, with commas between them");
                if (p->host_count > 0 && strcmp(scheme, p->scheme) != 0)
                        return refuse(p, line, "all nodes must use the same scheme");
                if (p->host_count == HTTP_HOSTS_MAX)
                        return refuse(p, line, "list at most %d nodes", HTTP_HOSTS_MAX);
                p->scheme = scheme;
                p->hosts[p->host_count] = strdup(address);
                if (p->hosts[p->host_count++] == NULL)
                        return refuse(p, line, "out of memory");
        }
        return true;
}

/* No message quotes the line: the file may be a password that was passed by mistake. */
static bool read_line(profile *p, char *text, unsigned number) {
        const struct { const char *name, **value; bool is_path; } keys[] = {
                { "nodes", &p->nodes, false },                { "socket", &p->socket, true },
                { "ca-cert", &p->ca_cert, true },             { "client-cert", &p->client_cert, true },
                { "client-key", &p->client_key, true },       { "user", &p->user, false },
                { "password-file", &p->password_file, true }, { "token-file", &p->token_file, true },
        };
        const config_line line = config_line_split(text);
        if (line.kind == CONFIG_LINE_BLANK)
                return true;
        if (line.kind != CONFIG_LINE_SETTING || line.value[0] == '\0' || line.doubt != NULL)
                return refuse(p, number, "%s", line.doubt ?: "expected 'name = value'");
        for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
                if (strcmp(line.name, keys[i].name) != 0)
                        continue;
                if (*keys[i].value != NULL)
                        return refuse(p, number, "%s is set twice", keys[i].name);
                *keys[i].value = keys[i].is_path ? resolve(p, line.value) : strdup(line.value);
                if (*keys[i].value == NULL)
                        return refuse(p, number, "out of memory");
                return keys[i].value != &p->nodes || read_nodes(p, number);
        }
        return refuse(p, number, "unknown setting. Use nodes, socket, ca-cert, client-cert, client-key, user, "
                                 "password-file or token-file");
}

static bool read_text(profile *p, char text[static PROFILE_BYTES_MAX + 1]) {
        struct stat st;
        /* Otherwise a download or a shared directory could redirect the user's commands and tokens. */
        if (p->origin == PROFILE_SEARCH &&
            (lstat(p->path, &st) < 0 || st.st_uid != geteuid() || (st.st_mode & 077) != 0))
                return refuse(p, 0, "it must belong to you and have mode 0600. If you trust it, correct that, or pass "
                                    "it with --profile");
        FILE *file = fopen(p->path, "re");
        if (file == NULL)
                return refuse(p, 0, "%s", strerror(errno));
        const size_t size = fread(text, 1, PROFILE_BYTES_MAX, file);
        const int error = ferror(file) ? errno : 0;
        (void) fclose(file);
        text[size] = '\0';
        if (error != 0)
                return refuse(p, 0, "%s", strerror(error));
        return (size < PROFILE_BYTES_MAX && strlen(text) == size) || refuse(p, 0, "it must be UTF-8 text below 64 KiB");
}

bool profile_read(profile *p) {
        char text[PROFILE_BYTES_MAX + 1] = "";
        p->scheme = "http";
        if (!read_text(p, text))
                return false;
        char *rest = text;
        for (unsigned number = 1; *rest != '\0'; number++) {
                char *line = rest, *end = line + strcspn(line, "\r\n");
                rest = end + (end[0] != '\0') + (end[0] == '\r' && end[1] == '\n');
                *end = '\0';
                if (!read_line(p, line, number))
                        return false;
        }
        if (p->host_count == 0 && p->socket == NULL)
                return refuse(p, 0, "set nodes or socket");
        if (p->user != NULL ? p->token_file != NULL : p->password_file != NULL)
                return refuse(p, 0, "set either user and password-file, or token-file");
        return true;
}

bool profile_has_host(const profile *p, const char *host) {
        for (size_t i = 0; i < p->host_count; i++)
                if (strcasecmp(p->hosts[i], host) == 0)
                        return true;
        return false;
}

bool profile_has_ca(const profile *p, const char *file) {
        struct stat own, other;
        return p->ca_cert != NULL && stat(p->ca_cert, &own) == 0 && stat(file, &other) == 0 &&
               own.st_dev == other.st_dev && own.st_ino == other.st_ino;
}

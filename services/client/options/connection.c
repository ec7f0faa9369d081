#include "options/connection.h"

#include <limits.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "options/connection_table.h"
#include "options/suggestion.h"

enum { OPTIONS_MAX = 160 };

typedef struct wanted {
        const char *host, *port, *alternatives, *password_file, *token_file, *profile;
        bool scheme, tls;
} wanted;

static const char *program(void) { return program_invocation_short_name; }

void connection_print_help(void) { option_print_table(connection_table); }

/* rqlite's NAME:PASSWORD, too. The password goes out of the list of processes. */
static void take_user(session *s, char *user) {
        char *colon = strchr(user, ':');
        s->http.user = user;
        if (colon == NULL)
                return;
        *colon = '\0';
        s->http.password = strdup(colon + 1);
        explicit_bzero(colon + 1, strlen(colon + 1));
}

static rq_err take_timeout(session *s, const char *text) {
        int64_t ns;
        if (rq_duration_parse(rq_bytes_text(text), &ns) < 0 || ns < 0) {
                session_usage_error(s, "--http-timeout takes a duration such as 30s or 5m, not %s", text);
                return RQ_EINVAL;
        }
        s->timeout = ns > 0 ? text : NULL;
        s->http.timeout_ms = ns > 0 ? (long) (ns / 1000000) + 1000
                                    : 0; /* the node says first that time is up, and what came of it */
        return RQ_OK;
}

/* scheme://host, or host:port. Other words are SQL, or a mistake. */
static bool is_address(const char *word) {
        const char *colon = strrchr(word, ':');
        const char *scheme_end = word + strspn(word, "abcdefghijklmnopqrstuvwxyzHTPS+");
        if (scheme_end != word && strncmp(scheme_end, "://", 3) == 0)
                return true;
        return colon != NULL && colon != word && colon[1] != '\0' &&
               strspn(colon + 1, "0123456789") == strlen(colon + 1) && strpbrk(word, " \t\r\n;'\"(/") == NULL;
}

/* All places on the command line that name a database must agree. */
static rq_err choose_database(session *s, rq_bytes name) {
        database_choice choice;
        if (!database_choice_read(name, &choice)) {
                session_usage_error(s, "invalid database \"%.*s\": " DATABASE_CHOICE_RULE "%s", (int) name.size,
                                    (const char *) name.data,
                                    memchr(name.data, '*', name.size) != NULL ? ". --databases takes a pattern" : "");
                return RQ_EINVAL;
        }
        if (s->http.database.name[0] != '\0' && !s->database_is_implied &&
            strcmp(s->http.database.name, choice.name) != 0) {
                session_usage_error(s, "the options name two databases, %s and %s", s->http.database.name, choice.name);
                return RQ_EINVAL;
        }
        s->http.database = choice;
        s->database_is_implied = false;
        return RQ_OK;
}

/* Removes a database's base URL from the end of the path, and chooses that database. A path from the environment
 * (is_implied) yields to the options. */
static rq_err take_base_url(session *s, rq_bytes *path, bool is_implied) {
        const rq_bytes name = database_choice_take_from_path(path);
        if (name.size == 0 || (is_implied && s->http.database.name[0] != '\0'))
                return RQ_OK;
        const rq_err r = choose_database(s, name);
        s->database_is_implied = is_implied;
        s->database_is_in_url = !is_implied;
        return r;
}

static rq_bytes path_of(const char *text, const char *ends) { return rq_bytes_of(text, strcspn(text, ends)); }

/* Errors: RQ_ENOENT (a flag of the program's own), RQ_EINVAL (after a message). */
static rq_err take(session *s, wanted *w, int flag) {
        if (flag == CONNECTION_WORD && w->host == NULL && is_address(optarg))
                flag = OPTION_HOST;
        switch ((connection_option) flag) {
        case OPTION_ALTERNATIVES: w->alternatives = optarg; return RQ_OK;
        case OPTION_HOST: s->http.hosts[0] = w->host = optarg; return RQ_OK;
        case OPTION_PORT: w->port = optarg; return RQ_OK;
        case OPTION_PREFIX: s->http.prefix = optarg; return RQ_OK;
        case OPTION_INSECURE: s->http.insecure = true; return RQ_OK;
        case OPTION_CA_CERT: s->http.ca_file = optarg; w->tls = true; return RQ_OK;
        case OPTION_CLIENT_CERT: s->http.cert_file = optarg; w->tls = true; return RQ_OK;
        case OPTION_CLIENT_KEY: s->http.key_file = optarg; w->tls = true; return RQ_OK;
        case OPTION_USER: take_user(s, optarg); return RQ_OK;
        case OPTION_HTTP_TIMEOUT: return take_timeout(s, optarg);
        case OPTION_SOCKET: s->http.socket = optarg; return RQ_OK;
        case OPTION_DATABASE: return choose_database(s, rq_bytes_text(optarg));
        case OPTION_PASSWORD_FILE: w->password_file = optarg; return RQ_OK;
        case OPTION_TOKEN_FILE: w->token_file = optarg; return RQ_OK;
        case OPTION_PROFILE: w->profile = optarg; return RQ_OK;
        case OPTION_SCHEME:
                s->http.scheme = optarg;
                w->scheme = true;
                return RQ_OK;
        }
        return RQ_ENOENT;
}

/* "name", "name:port", "::1", "[::1]:port". The answer lives as long as the program. */
static const char *host_port(const char *host, size_t size, const char *port) {
        const char *colon = memrchr(host, ':', size), *first = memchr(host, ':', size),
                   *bracket = memchr(host, ']', size);
        const bool has_port = colon != NULL && (bracket != NULL ? colon > bracket : colon == first),
                   bare_v6 = colon != NULL && bracket == NULL && colon != first;
        char *text = NULL;
        if (has_port)
                return strndup(host, size);
        return asprintf(&text, "%s%.*s%s:%s", bare_v6 ? "[" : "", (int) size, host, bare_v6 ? "]" : "", port) >= 0
                       ? text
                       : NULL;
}

/* Of a path, only the database counts. Only the first host may choose one. */
static rq_err add_hosts(session *s, const char *list, const char *port) {
        while (list != NULL && *list != '\0' && s->http.host_count < HTTP_HOSTS_MAX) {
                const char *scheme_end = strstr(list, "//");
                if (scheme_end != NULL && scheme_end < list + strcspn(list, ","))
                        list = scheme_end + 2; /* that of the first node counts */
                const size_t size = strcspn(list, ",");
                const size_t name_size = strcspn(list, ",/");
                rq_bytes path = path_of(list + name_size, ",?#");
                const database_choice before = s->http.database;
                if (take_base_url(s, &path, false) < 0)
                        return RQ_EINVAL;
                if (s->http.host_count > 0 && strcmp(before.name, s->http.database.name) != 0) {
                        session_usage_error(s, "an alternative names the database %s, but the first node does not: "
                                               "pass --database", s->http.database.name);
                        return RQ_EINVAL;
                }
                const char *host = name_size > 0 ? host_port(list, name_size, port) : NULL;
                if (host != NULL)
                        s->http.hosts[s->http.host_count++] = host;
                list += size + (list[size] == ',');
        }
        return RQ_OK;
}

/* The copy lives as long as the program. */
static rq_err set_prefix(session *s, rq_bytes path) {
        if (path.size > 0 && path.data[path.size - 1] == '/') /* rqlite's default is "/" */
                path.size--;
        const char *prefix = path.size > 0 ? strndup((const char *) path.data, path.size) : "";
        if (prefix == NULL) {
                session_usage_error(s, "out of memory");
                return RQ_EINVAL;
        }
        s->http.prefix = prefix;
        return RQ_OK;
}

/* https://user:password@host:port/prefix, //host:port, host:port. Whatever it doesn't name is left to flags and
 * defaults. is_implied: the text is from the environment. */
static rq_err take_url(session *s, wanted *w, const char *text, bool is_implied) {
        const char *rest = strstr(text, "//");
        const bool has_scheme = rest != NULL && rest != text, is_https = strncasecmp(text, "https://", 8) == 0;
        if (has_scheme && !is_https && strncasecmp(text, "http://", 7) != 0) {
                session_usage_error(s, "%s begins with %.*s//, but must have the form http://HOST:PORT, or https:// "
                                    "if it has TLS. Change the scheme, and keep the rest",
                                    is_implied ? "RQLITE_HOST" : "the URL", (int) (rest - text), text);
                return RQ_EINVAL;
        }
        if (has_scheme && !w->scheme)
                s->http.scheme = is_https ? "https" : "http";
        w->scheme |= has_scheme;
        rest = rest != NULL ? rest + 2 : text;
        size_t size = strcspn(rest, "/?#");
        const char *at = memrchr(rest, '@', size);
        rq_bytes path = path_of(rest + size, "?#");
        if (at != NULL && s->http.user == NULL) {
                char *user = strndup(rest, (size_t) (at - rest));
                if (user != NULL)
                        take_user(s, user);
                explicit_bzero((char *) (uintptr_t) rest, (size_t) (at - rest)); /* out of the list of processes */
        }
        size -= at != NULL ? (size_t) (at + 1 - rest) : 0;
        rest = at != NULL ? at + 1 : rest;
        if (take_base_url(s, &path, is_implied) < 0 || (s->http.prefix[0] == '\0' && set_prefix(s, path) < 0))
                return RQ_EINVAL;
        s->http.hosts[0] = size > 0 ? host_port(rest, size, w->port != NULL ? w->port : "4001") : NULL;
        s->http.host_count = s->http.hosts[0] != NULL;
        return RQ_OK;
}

static rq_err take_environment(session *s, wanted *w) {
        const char *text = getenv("RQLITE_HOST");
        if (text == NULL || text[0] == '\0' || w->host != NULL || w->port != NULL || w->scheme ||
            s->http.socket != NULL)
                return RQ_OK;
        return take_url(s, w, text, true);
}

/* what: "password" or "token". The line lives as long as the program. */
static rq_err read_secret(session *s, const char *what, const char *name, const char **ret_secret) {
        RQ_CLEANUP(rq_freep) char *line = NULL;
        struct stat st;
        size_t capacity = 0;
        FILE *file = fopen(name, "re");
        if (file == NULL && errno == ENOENT && strchr("/.", name[0]) == NULL) { /* as in --token SECRET */
                session_usage_error(s, "--%s-file: no such file. Pass a file's name, not the %s itself", what, what);
                return RQ_EINVAL;
        }
        if (file == NULL || getline(&line, &capacity, file) < 0) {
                session_usage_error(s, "--%s-file %s: %s", what, name, file == NULL ? strerror(errno) : "it is empty");
                if (file != NULL)
                        (void) fclose(file);
                return RQ_EINVAL;
        }
        if (fstat(fileno(file), &st) == 0 && S_ISREG(st.st_mode) && (st.st_mode & 077) != 0)
                (void) fprintf(stderr, "%s: others can read the %s in %s: chmod 0600 %s\n", program(), what, name,
                               name);
        (void) fclose(file);
        line[strcspn(line, "\r\n")] = '\0';
        *ret_secret = RQ_TAKE(line, NULL);
        return RQ_OK;
}

static rq_err choose_token(session *s, const wanted *w) {
        const char *token = s->http.user == NULL ? getenv("RQSQL_TOKEN") : NULL;
        if (w->token_file != NULL && s->http.user != NULL) {
                session_usage_error(s, "--token-file cannot be combined with a user name: the token names its user");
                return RQ_EINVAL;
        }
        if (w->token_file != NULL && read_secret(s, "token", w->token_file, &token) < 0)
                return RQ_EINVAL;
        if (token == NULL || (token[0] == '\0' && w->token_file == NULL))
                return RQ_OK;
        const char *end = token;
        while (*end > ' ' && *end < 0x7f)
                end++;
        if (end == token || *end != '\0') { /* it becomes part of a header */
                session_usage_error(s, "%s is not a token: it must be one word of ASCII characters",
                                    w->token_file != NULL ? "the first line of --token-file" : "$RQSQL_TOKEN");
                return RQ_EINVAL;
        }
        s->http.token = token;
        s->http.token_file = w->token_file;
        return RQ_OK;
}

/* People who know sqlite3 or psql give SQL by -c. */
static rq_err check_file(const session *s, const char *flag, const char *name) {
        if (name == NULL || s->as_rqlite || access(name, R_OK) == 0)
                return RQ_OK;
        session_usage_error(s, "%s %s: %s. It takes a file with certificates or a key%s", flag, name, strerror(errno),
                            strcmp(program(), "rqsql") == 0 ? "; pass SQL with -e" : "");
        return RQ_EINVAL;
}

static rq_err check(const session *s, const wanted *w) {
        const char *problem = NULL;
        if (strcmp(s->http.scheme, "http") != 0 && strcmp(s->http.scheme, "https") != 0)
                problem = "--scheme must be http or https";
        else if (s->http.prefix[0] != '\0' && s->http.prefix[0] != '/')
                problem = "--prefix must begin with a slash";
        else if (w->port != NULL &&
                 (w->port[0] == '\0' || strspn(w->port, "0123456789") != strlen(w->port) || strlen(w->port) > 5))
                problem = "--port must be a number";
        else if (s->http.host_count == 0)
                problem = "--host is empty";
        if (problem != NULL)
                session_usage_error(s, "%s", problem);
        return problem != NULL || check_file(s, "--ca-cert (-c)", s->http.ca_file) < 0 ||
                               check_file(s, "--client-cert (-d)", s->http.cert_file) < 0 ||
                               check_file(s, "--client-key (-k)", s->http.key_file) < 0
                       ? RQ_EINVAL
                       : RQ_OK;
}

static rq_err choose_nodes(session *s, wanted *w, bool reads_environment) {
        const bool is_url = w->host != NULL && strstr(w->host, "//") != NULL;
        rq_bytes prefix = rq_bytes_text(s->http.prefix);
        if (take_base_url(s, &prefix, false) < 0 || set_prefix(s, prefix) < 0 ||
            (is_url && take_url(s, w, w->host, false) < 0) || (reads_environment && take_environment(s, w) < 0))
                return RQ_EINVAL;
        if (w->tls && !w->scheme && s->http.socket == NULL) /* a local socket has no HTTPS */
                s->http.scheme = "https";
        if (s->http.host_count == 0 && w->host == NULL && w->port == NULL && w->alternatives == NULL &&
            s->http.prefix[0] == '\0' && !s->as_rqlite)
                s->http.local_socket = LOCAL_SOCKET;
        const char *port = w->port != NULL ? w->port : "4001";
        if (s->http.host_count == 0 && !is_url && add_hosts(s, w->host != NULL ? w->host : "127.0.0.1", port) < 0)
                return RQ_EINVAL;
        return add_hosts(s, w->alternatives, port);
}

static rq_err choose_login(session *s, const wanted *w) {
        if (s->http.user != NULL && s->http.password == NULL && w->password_file != NULL &&
            read_secret(s, "password", w->password_file, &s->http.password) < 0)
                return RQ_EINVAL;
        if (s->http.password == NULL)
                s->http.password = getenv("RQSQL_PASSWORD");
        return choose_token(s, w);
}

/* Whether the options name only the profile's nodes, and verify them as the profile does. */
static bool stays_in_profile(const http_client *http, const wanted *w, const profile *p) {
        if (http->insecure || (w->scheme && strcmp(http->scheme, p->scheme) != 0))
                return false;
        if (http->socket != NULL)
                return p->socket != NULL && strcmp(http->socket, p->socket) == 0;
        for (size_t i = 0; i < http->host_count; i++)
                if (!profile_has_host(p, http->hosts[i]))
                        return false;
        return http->ca_file == NULL || profile_has_ca(p, http->ca_file);
}

static void take_profile_nodes(session *s, const profile *p) {
        s->http.socket = p->socket;
        s->http.local_socket = NULL;
        s->http.hosts_are_implied = p->socket == NULL;
        if (s->http.hosts_are_implied) {
                free((char *) (uintptr_t) s->http.hosts[0]); /* the default, from host_port() */
                memcpy((void *) s->http.hosts, (const void *) p->hosts, sizeof p->hosts);
                s->http.host_count = p->host_count;
        }
}

/* Any other credentials win. An empty $RQSQL_TOKEN counts, so that a script's missing token never means "admin". */
static void take_profile_login(session *s, wanted *w, const profile *p) {
        if (s->http.user != NULL || w->token_file != NULL || getenv("RQSQL_TOKEN") != NULL ||
            (p->user == NULL && p->token_file == NULL))
                return;
        s->http.user = p->user;
        s->login_is_implied = true;
        w->password_file = w->password_file ?: p->password_file;
        w->token_file = p->token_file;
}

/* After choose_nodes(). */
static bool names_node(const session *s, const wanted *w) {
        return s->http.local_socket == NULL || s->http.socket != NULL || w->scheme;
}

/* Unless an option has named the profile, its credentials go only to its own nodes. */
static rq_err take_profile(session *s, wanted *w, profile *p) {
        const bool is_optional = names_node(s, w) && p->origin != PROFILE_OPTION, is_valid = profile_read(p);
        if (is_optional && (!is_valid || !stays_in_profile(&s->http, w, p)))
                return RQ_OK;
        if (!is_valid) {
                session_usage_error(s, "%s", p->problem);
                return RQ_EINVAL;
        }
        if (s->http.socket == NULL && w->host == NULL && w->port == NULL && w->alternatives == NULL && !is_optional)
                take_profile_nodes(s, p);
        if (!w->scheme)
                s->http.scheme = s->http.socket != NULL ? "http" : w->tls ? "https" : p->scheme;
        s->http.ca_file = s->http.ca_file ?: p->ca_cert;
        s->http.cert_file = s->http.cert_file ?: p->client_cert;
        s->http.key_file = s->http.key_file ?: p->client_key;
        take_profile_login(s, w, p);
        return RQ_OK;
}

static rq_err use(session *s, wanted *w) {
        profile *p = &s->profile;
        if (!s->as_rqlite || w->profile != NULL)
                profile_find(p, w->profile, s->cluster_dir);
        if (choose_nodes(s, w, p->origin != PROFILE_OPTION) < 0 ||
            (p->origin != PROFILE_NONE && take_profile(s, w, p) < 0) || choose_login(s, w) < 0)
                return RQ_EINVAL;
        s->scheme_is_guessed = p->origin == PROFILE_NONE && !w->scheme && !w->tls;
        if (p->is_elsewhere && !names_node(s, w))
                s->http.refusal = p->problem;
        return check(s, w);
}

/* sqlite3 has -csv for --csv. Other words with one dash are letters, as ever: -p4001. */
static char *with_two_dashes(char *word, const struct option *all) {
        char *longer = NULL;
        if (word[0] != '-' || word[1] == '-' || word[1] == '\0' || word[2] == '\0')
                return word;
        while (all->name != NULL && strcmp(all->name, word + 1) != 0)
                all++;
        return all->name != NULL && asprintf(&longer, "-%s", word) >= 0 ? longer : word;
}

/* The arguments of getopt_long(): the shared options and the program's own. */
typedef struct grammar {
        const option_row *rows[OPTIONS_MAX]; /* of the options, in the same order */
        struct option options[OPTIONS_MAX + 1];
        size_t count;
        char letters[128];
} grammar;

static const option_row *find_row(const grammar *g, int id) {
        for (size_t i = 0; i < g->count; i++)
                if (g->rows[i]->id == id)
                        return g->rows[i];
        return NULL;
}

static void add_options(grammar *g, const option_row *rows) {
        for (const option_row *row = rows; row->name != NULL; row++) {
                if (find_row(g, row->id) != NULL) /* another meaning of the same option */
                        continue;
                const size_t size = strlen(g->letters);
                rq_assert(g->count < OPTIONS_MAX && size + sizeof "x:" <= sizeof g->letters);
                g->rows[g->count] = row;
                g->options[g->count++] = (struct option) {
                        row->name, row->value != NULL ? required_argument : no_argument, NULL, row->id
                };
                if (row->id < OPTION_LETTERS_END)
                        (void) snprintf(g->letters + size, sizeof "x:", "%c%s", row->id, row->value != NULL ? ":" : "");
        }
}

/* in_order: words that are no options are returned in their place, and argv is not permuted. */
static void make_grammar(grammar *g, const option_row *own, bool in_order) {
        *g = (grammar) {0};
        (void) snprintf(g->letters, sizeof g->letters, "%s:", in_order ? "-" : "");
        add_options(g, connection_table);
        add_options(g, own);
}

/* The newest version before this one that added an option; 0: none. */
static unsigned version_before(const grammar *g, unsigned version) {
        unsigned newest = 0;
        for (size_t i = 0; i < g->count; i++)
                if (g->rows[i]->since < version && g->rows[i]->since > newest)
                        newest = g->rows[i]->since;
        return newest;
}

/* A new option must not make the abbreviation of an older one ambiguous. So an abbreviation that fails is tried again
 * without the options of the newest version, then also without those of the one before, and so on. */
static int next_option(int argc, char **argv, const grammar *g) {
        const int next = optind ?: 1;
        if (g->letters[0] == '-' && next < argc) /* in order. A later pass that permutes argv finds the words changed */
                argv[next] = with_two_dashes(argv[next], g->options);
        int flag = getopt_long(argc, argv, g->letters, g->options, NULL);
        for (unsigned version = UINT_MAX; flag == '?' && optopt == 0 && (version = version_before(g, version)) > 0;) {
                struct option older[OPTIONS_MAX + 1] = {0};
                for (size_t i = 0, count = 0; i < g->count; i++)
                        if (g->rows[i]->since < version)
                                older[count++] = g->options[i];
                optind--;
                flag = getopt_long(argc, argv, g->letters, older, NULL);
        }
        return flag;
}

bool connection_has_option(int argc, char **argv, const option_row *own, int sought) {
        grammar g;
        bool found = false;
        make_grammar(&g, own, true);
        for (int flag; (flag = next_option(argc, argv, &g)) >= 0;)
                found = found || flag == sought;
        optind = 0; /* resets getopt */
        return found;
}

const char *connection_first_word(int argc, char **argv, const option_row *own) {
        grammar g;
        int flag = 0;
        make_grammar(&g, own, true);
        while (flag >= 0 && flag != CONNECTION_WORD)
                flag = next_option(argc, argv, &g);
        const char *word = flag == CONNECTION_WORD ? optarg : optind < argc ? argv[optind] : NULL;
        optind = 0; /* resets getopt */
        return word;
}

/* After getopt_long() has returned '?' or ':'. word: the last one that it has consumed. The value of an option is
 * never shown: it may be a password. */
static void refuse_option(const session *s, const grammar *g, int flag, const char *word) {
        RQ_CLEANUP(rq_freep) char *name = strndup(word, strcspn(word, "="));
        const option_row *known = find_row(g, optopt);
        if (flag == ':') {
                session_usage_error(s, "%s requires a value", word);
        } else if (known != NULL && strchr(word, '=') != NULL) {
                session_usage_error(s, "--%s does not take a value", known->name);
        } else if (optopt != 0 || name == NULL) {
                session_usage_error(s, "unknown option -%c. %s --help lists the options", optopt, program());
        } else {
                suggestion close = { .typed = name + strspn(name, "-") };
                for (const struct option *o = g->options; o->name != NULL; o++)
                        suggestion_offer(&close, o->name);
                if (close.best != NULL)
                        session_usage_error(s, "unknown option %s. Did you mean --%s?", name, close.best);
                else
                        session_usage_error(s, "unknown option %s. %s --help lists the options", name, program());
        }
}

rq_err connection_options(int argc, char **argv, session *s, const option_row *own, bool takes_words,
                          rq_err (*take_own)(void *arg, int flag), void *arg) {
        grammar g;
        wanted w = {0};
        make_grammar(&g, own, takes_words);
        for (;;) {
                int flag = next_option(argc, argv, &g);
                if (flag < 0)
                        break;
                if ((flag == '?' || flag == ':') && !s->as_rqlite) {
                        refuse_option(s, &g, flag, argv[optind - 1]);
                        return RQ_EINVAL;
                }
                const option_row *row = find_row(&g, flag);
                if (row != NULL && row->short_for != 0) {
                        optarg = (char *) row->name;
                        flag = row->short_for;
                }
                rq_err r = take(s, &w, flag);
                if (r == RQ_ENOENT)
                        r = take_own(arg, flag);
                if (r < 0)
                        return r;
        }
        return use(s, &w);
}

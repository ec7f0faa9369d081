/* A load generator for bench_hrana.py and delays.py: runs a pgbench script over Hrana, with one thread and one
 * connection for each client. It waits for each statement's result, but sends BEGIN with the first statement, as
 * libSQL's clients do. After a conflict the script is retried with the same values, and its latency includes that.
 *
 *   hrana_load http|websocket SCRIPT CLIENTS WARM_UP_SECONDS SECONDS HOST BASE_PATH PORT...
 *
 * A line of the script is "\set NAME random(LOW, HIGH)", "\sleep :NAME us", "\if CONDITION", "\endif", or one statement
 * with :NAME. "\gset" after a statement stores the first value of its result in :id. Only the script's first statement
 * may be BEGIN. Conditions don't nest. They have the operators +, % and <, and are evaluated from left to right.
 * Prints a line of JSON. Any error but a conflict ends it with exit code 1. */
#include <arpa/inet.h>
#include <ctype.h>
#include <err.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

enum { LINES_MAX = 64, NAME_BYTES = 32, TEXT_BYTES = 8192, CLIENTS_MAX = 1024, PATIENCE_S = 60 };

typedef struct variable { char name[NAME_BYTES]; int64_t low, high; } variable;

typedef struct step {
        char *sql;             /* NULL: a pause */
        size_t pause_variable;
        const char *condition; /* NULL: it always runs */
        bool sets_id, commits;
} step;

typedef struct load {
        bool websocket;
        const char *host, *base;
        variable variables[LINES_MAX]; /* the first is :id */
        step steps[LINES_MAX];
        size_t variable_count, step_count;
        uint64_t from_us, until_us;    /* the measured period */
} load;

typedef struct samples { uint64_t *us; size_t count, capacity; } samples;

typedef struct text { char data[TEXT_BYTES]; size_t size; } text;

typedef struct client {
        const load *load;
        pthread_t thread;
        FILE *in;
        int fd;
        unsigned short seed[3];
        unsigned request_id;
        int64_t values[LINES_MAX];
        text baton; /* as JSON; empty: there is no stream */
        samples of_script, of_steps[LINES_MAX];
        size_t committed, attempts, most_attempts; /* also outside the measured period */
        size_t conflicts;
} client;

static uint64_t now_us(void) {
        struct timespec t;
        (void) clock_gettime(CLOCK_MONOTONIC, &t);
        return (uint64_t) t.tv_sec * 1000000 + (uint64_t) t.tv_nsec / 1000;
}

static bool is_measured(const load *l, uint64_t time_us) { return time_us >= l->from_us && time_us < l->until_us; }

static void add_sample(samples *s, uint64_t us) {
        if (s->count == s->capacity) {
                s->capacity = 2 * s->capacity + 1024;
                /* NOLINTNEXTLINE(bugprone-suspicious-realloc-usage): a failure ends the program */
                s->us = realloc(s->us, s->capacity * sizeof *s->us);
                if (s->us == NULL)
                        errx(1, "out of memory");
        }
        s->us[s->count++] = us;
}

static void record_latency(const load *l, samples *s, uint64_t begun_us) {
        const uint64_t ended_us = now_us();
        if (is_measured(l, ended_us))
                add_sample(s, ended_us - begun_us);
}

static void clear(text *t) { t->data[t->size = 0] = '\0'; }

__attribute__((format(printf, 2, 3)))
static void add(text *t, const char *format, ...) {
        va_list args;
        va_start(args, format);
        const int size = vsnprintf(t->data + t->size, TEXT_BYTES - t->size, format, args);
        va_end(args);
        if (size < 0 || (size_t) size >= TEXT_BYTES - t->size)
                errx(1, "a message is too long");
        t->size += (size_t) size;
}

static void transmit(const client *c, const text *t) {
        if (send(c->fd, t->data, t->size, MSG_NOSIGNAL) != (ssize_t) t->size)
                err(1, "cannot send");
}

static void receive(client *c, text *t, size_t size) {
        if (size >= TEXT_BYTES - t->size || fread(t->data + t->size, 1, size, c->in) != size)
                errx(1, "a response is too long, incomplete or late");
        t->data[t->size += size] = '\0';
}

static const char *receive_line(client *c, char line[static TEXT_BYTES]) {
        if (fgets(line, TEXT_BYTES, c->in) == NULL)
                errx(1, "the server has closed the connection, or is silent");
        return line;
}

static void receive_http(client *c, long status, text *body) {
        char line[TEXT_BYTES];
        const long got = strtol(receive_line(c, line) + strlen("HTTP/1.1"), NULL, 10);
        size_t length = 0;
        bool chunked = false;
        while (strcmp(receive_line(c, line), "\r\n") != 0) {
                if (strncasecmp(line, "content-length:", 15) == 0)
                        length = strtoul(line + 15, NULL, 10);
                chunked |= strncasecmp(line, "transfer-encoding:", 18) == 0;
        }
        clear(body);
        receive(c, body, length);
        while (chunked) {
                length = strtoul(receive_line(c, line), NULL, 16);
                receive(c, body, length);
                (void) receive_line(c, line);
                chunked = length > 0;
        }
        if (got != status)
                errx(1, "HTTP status %ld: %s", got, body->data);
}

/* The mask is zero, which leaves the payload as it is. */
static void add_frame(text *out, int opcode, const text *payload) {
        const int size = (int) payload->size;
        if (size < 126)
                add(out, "%c%c", 0x80 | opcode, 0x80 | size);
        else
                add(out, "%c%c%c%c", 0x80 | opcode, 0x80 | 126, size >> 8, size & 0xff);
        add(out, "%c%c%c%c%s", 0, 0, 0, 0, payload->data);
}

/* Appends the next message. */
static void receive_message(client *c, text *messages) {
        enum { CLOSE = 8, PING = 9, PONG = 10 };
        for (bool last = false; !last;) {
                text part;
                clear(&part);
                receive(c, &part, 2);
                const uint8_t first = (uint8_t) part.data[0];
                size_t size = (uint8_t) part.data[1];
                if (size > 126 || (first & 15) == CLOSE)
                        errx(1, "the server has closed the WebSocket, or sent too much");
                if (size == 126) {
                        receive(c, &part, 2);
                        size = (size_t) (uint8_t) part.data[2] << 8 | (uint8_t) part.data[3];
                }
                if ((first & 15) != PING) {
                        receive(c, messages, size);
                        last = (first & 0x80) != 0;
                        continue;
                }
                text pong;
                clear(&part);
                clear(&pong);
                receive(c, &part, size);
                add_frame(&pong, PONG, &part);
                transmit(c, &pong);
        }
}

static bool uses(const char *sql, const char *name) {
        for (const char *at = sql; (at = strchr(at, ':')) != NULL; at++)
                if (strncmp(at + 1, name, strlen(name)) == 0 && !isalnum((unsigned char) at[1 + strlen(name)]))
                        return true;
        return false;
}

/* The fields of an execute request. */
static void add_execute(const client *c, text *t, size_t number) {
        const load *l = c->load;
        const char *comma = "";
        add(t, "\"type\":\"execute\",\"stmt\":{\"sql\":\"%s\",\"named_args\":[", l->steps[number].sql);
        for (size_t i = 0; i < l->variable_count; i++) {
                if (!uses(l->steps[number].sql, l->variables[i].name))
                        continue;
                add(t, "%s{\"name\":\":%s\",\"value\":{\"type\":\"integer\",\"value\":\"%" PRId64 "\"}}", comma,
                    l->variables[i].name, c->values[i]);
                comma = ",";
        }
        add(t, "]}");
}

static void exchange_http(client *c, size_t first, size_t end, text *response) {
        static const char key[] = "\"baton\":\"";
        text body, out;
        clear(&body);
        clear(&out);
        add(&body, "{\"baton\":%s,\"requests\":[", c->baton.size > 0 ? c->baton.data : "null");
        for (size_t i = first; i < end; i++) {
                add(&body, "%s{", i > first ? "," : "");
                add_execute(c, &body, i);
                add(&body, "}");
        }
        const bool closes = c->load->steps[end - 1].commits || end == c->load->step_count;
        add(&body, "%s]}", closes ? ",{\"type\":\"close\"}" : "");
        add(&out, "POST %s/v3/pipeline HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\n"
                  "Content-Length: %zu\r\n\r\n%s", c->load->base, c->load->host, body.size, body.data);
        transmit(c, &out);
        receive_http(c, 200, response);
        const char *baton = strstr(response->data, key);
        clear(&c->baton);
        if (baton != NULL)
                add(&c->baton, "\"%.*s\"", (int) strcspn(baton + strlen(key), "\""), baton + strlen(key));
}

static void exchange_websocket(client *c, size_t first, size_t end, text *response) {
        text message, out;
        clear(&out);
        for (size_t i = first; i < end; i++) {
                clear(&message);
                add(&message, "{\"type\":\"request\",\"request_id\":%u,\"request\":{\"stream_id\":1,", ++c->request_id);
                add_execute(c, &message, i);
                add(&message, "}}");
                add_frame(&out, 1, &message);
        }
        transmit(c, &out);
        clear(response);
        for (size_t i = first; i < end; i++)
                receive_message(c, response);
}

static void open_websocket(client *c) {
        static const char *const messages[] = {
                "{\"type\":\"hello\",\"jwt\":null}",
                "{\"type\":\"request\",\"request_id\":0,\"request\":{\"type\":\"open_stream\",\"stream_id\":1}}",
        };
        text out, message;
        clear(&out);
        add(&out, "GET %s/ HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                  "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
                  "Sec-WebSocket-Protocol: hrana3\r\n\r\n", c->load->base, c->load->host);
        transmit(c, &out);
        receive_http(c, 101, &message);
        for (size_t i = 0; i < sizeof messages / sizeof messages[0]; i++) {
                clear(&out);
                clear(&message);
                add(&message, "%s", messages[i]);
                add_frame(&out, 1, &message);
                transmit(c, &out);
                clear(&message);
                receive_message(c, &message);
                if (strstr(message.data, "_ok\"") == NULL)
                        errx(1, "%s", message.data);
        }
}

static size_t variable_index(const load *l, const char *name) {
        for (size_t i = 0; i < l->variable_count; i++)
                if (strcmp(l->variables[i].name, name) == 0)
                        return i;
        errx(1, "the script has no variable %s", name);
}

static bool holds(const client *c, const char *condition) {
        char operand[NAME_BYTES], operator = '+';
        int64_t result = 0;
        for (const char *at = condition; operator != '\0'; operator = *at++) {
                int size;
                if (sscanf(at + strspn(at, " ("), "%31[:a-z0-9]%n", operand, &size) != 1)
                        errx(1, "cannot evaluate %s", condition);
                const int64_t value = operand[0] == ':' ? c->values[variable_index(c->load, operand + 1)]
                                                        : strtoll(operand, NULL, 10);
                if (operator == '+')
                        result += value;
                else if (operator == '%' && value != 0)
                        result %= value;
                else if (operator == '<')
                        result = result < value;
                else
                        errx(1, "cannot evaluate %s", condition);
                at += strspn(at, " (") + (size_t) size;
                at += strspn(at, " )");
        }
        return result != 0;
}

/* False: the commit has conflicted. */
static bool attempt(client *c) {
        static const char value_key[] = "\"value\":\"";
        const load *l = c->load;
        text response;
        for (size_t first = 0, last; first < l->step_count; first = last + 1) {
                const char *sql = l->steps[first].sql;
                last = first + (sql != NULL && strncmp(sql, "BEGIN", 5) == 0 && l->steps[first + 1].sql != NULL);
                const step *s = &l->steps[last];
                if (s->condition != NULL && !holds(c, s->condition))
                        continue;
                if (sql == NULL) {
                        (void) usleep((useconds_t) c->values[s->pause_variable]);
                        continue;
                }
                const uint64_t begun_us = now_us();
                (l->websocket ? exchange_websocket : exchange_http)(c, first, last + 1, &response);
                record_latency(l, &c->of_steps[last], begun_us);
                const bool failed = strstr(response.data, "\"error\"") != NULL;
                if (failed && s->commits && strstr(response.data, "SQLITE_BUSY") != NULL)
                        return false;
                const char *value = s->sets_id ? strstr(response.data, value_key) : NULL;
                if (failed || (s->sets_id && value == NULL))
                        errx(1, "%s: %s", s->sql, response.data);
                if (value != NULL)
                        c->values[0] = strtoll(value + strlen(value_key), NULL, 10);
        }
        return true;
}

static void *run_client(void *arg) {
        client *c = arg;
        const load *l = c->load;
        for (uint64_t begun_us; (begun_us = now_us()) < l->until_us;) {
                for (size_t i = 0; i < l->variable_count; i++) {
                        const variable *v = &l->variables[i];
                        const uint64_t high_bits = (uint64_t) nrand48(c->seed) << 31;
                        const uint64_t drawn = high_bits | (uint64_t) nrand48(c->seed);
                        c->values[i] = v->low + (int64_t) (drawn % (uint64_t) (v->high - v->low + 1));
                }
                bool done;
                size_t attempts = 1;
                for (; !(done = attempt(c)) && now_us() < l->until_us; attempts++)
                        c->conflicts += is_measured(l, now_us());
                c->attempts += attempts;
                c->most_attempts = MAX(c->most_attempts, attempts);
                if (!done)
                        break;
                c->committed++;
                record_latency(l, &c->of_script, begun_us);
        }
        return NULL;
}

static void connect_client(client *c, const char *port) {
        const struct timeval patience = { .tv_sec = PATIENCE_S };
        struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons((uint16_t) strtoul(port, NULL, 10)) };
        const int on = 1;
        c->fd = socket(AF_INET, SOCK_STREAM, 0);
        if (inet_pton(AF_INET, c->load->host, &address.sin_addr) != 1 ||
            connect(c->fd, (const struct sockaddr *) &address, sizeof address) < 0 ||
            setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) < 0 ||
            setsockopt(c->fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) < 0 ||
            (c->in = fdopen(c->fd, "r")) == NULL || getrandom(c->seed, sizeof c->seed, 0) < 0)
                err(1, "cannot connect to port %s", port);
        if (c->load->websocket)
                open_websocket(c);
}

static bool read_variable(const char *line, variable *v) {
        char low[NAME_BYTES], high[NAME_BYTES];
        if (sscanf(line, "\\set %31s random(%31[-0-9], %31[-0-9])", v->name, low, high) != 3)
                return false;
        v->low = strtoll(low, NULL, 10);
        v->high = strtoll(high, NULL, 10);
        return v->low <= v->high;
}

static char *copy_until(const char *line, const char *delimiters) {
        char *copy = strndup(line, strcspn(line, delimiters));
        if (copy == NULL)
                errx(1, "out of memory");
        return copy;
}

static step read_step(const load *l, const char *line, const char *condition) {
        char name[NAME_BYTES];
        if (sscanf(line, "\\sleep :%31s us", name) == 1)
                return (step) { .pause_variable = variable_index(l, name), .condition = condition };
        char *sql = copy_until(line, ";\\\n");
        return (step) { .sql = sql, .condition = condition, .sets_id = strstr(line, "\\gset") != NULL,
                        .commits = strcmp(sql, "COMMIT") == 0 };
}

static void read_script(load *l, const char *path) {
        char line[TEXT_BYTES];
        const char *condition = NULL;
        FILE *f = fopen(path, "r");
        if (f == NULL)
                err(1, "%s", path);
        l->variables[l->variable_count++] = (variable) { .name = "id" };
        while (fgets(line, sizeof line, f) != NULL) {
                if (l->variable_count == LINES_MAX || l->step_count + 1 == LINES_MAX)
                        errx(1, "%s has too many lines", path);
                if (read_variable(line, &l->variables[l->variable_count]))
                        l->variable_count++;
                else if (strncmp(line, "\\if ", 4) == 0)
                        condition = copy_until(line + 4, "\n");
                else if (strcmp(line, "\\endif\n") == 0)
                        condition = NULL;
                else
                        l->steps[l->step_count++] = read_step(l, line, condition);
        }
        (void) fclose(f); /* NOLINT(clang-analyzer-unix.Malloc): conditions last until the program ends */
        if (l->step_count == 0)
                errx(1, "%s has no statement", path);
}

static int by_value(const void *a, const void *b) {
        const uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;
        return (x > y) - (x < y);
}

static double percentile_ms(samples *s, size_t percent) {
        if (s->count == 0)
                return 0;
        qsort(s->us, s->count, sizeof *s->us, by_value);
        const size_t index = s->count * percent / 100;
        return (double) s->us[index] / 1000;
}

static void merge(samples *to, const samples *from) {
        for (size_t i = 0; i < from->count; i++)
                add_sample(to, from->us[i]);
}

static void report(const load *l, const client *clients, size_t count) {
        static client all;
        for (const client *c = clients; c < clients + count; c++) {
                all.committed += c->committed;
                all.attempts += c->attempts;
                all.most_attempts = MAX(all.most_attempts, c->most_attempts);
                all.conflicts += c->conflicts;
                merge(&all.of_script, &c->of_script);
                for (size_t i = 0; i < l->step_count; i++)
                        merge(&all.of_steps[i], &c->of_steps[i]);
        }
        if (all.committed == 0)
                errx(1, "no transaction has committed");
        const double rate = (double) all.of_script.count * 1e6 / (double) (l->until_us - l->from_us);
        (void) printf("{\"rate\":%.1f,\"committed\":%zu,\"measured\":%zu,\"conflicts\":%zu,\"attempts\":%zu,"
                      "\"most_attempts\":%zu,\"median_ms\":%.3f,\"p99_ms\":%.3f,\"requests_ms\":[",
                      rate, all.committed, all.of_script.count, all.conflicts, all.attempts, all.most_attempts,
                      percentile_ms(&all.of_script, 50), percentile_ms(&all.of_script, 99));
        for (size_t i = 0, printed = 0; i < l->step_count; i++)
                if (all.of_steps[i].count > 0)
                        (void) printf("%s%.3f", printed++ > 0 ? "," : "", percentile_ms(&all.of_steps[i], 50));
        (void) puts("]}");
}

int main(int argc, char **argv) {
        enum { FIRST_PORT = 8 };
        static load l;
        static client clients[CLIENTS_MAX];
        const size_t count = argc > FIRST_PORT ? strtoul(argv[3], NULL, 10) : 0;
        if (count == 0 || count > CLIENTS_MAX)
                errx(2, "usage: hrana_load http|websocket SCRIPT CLIENTS WARM_UP_SECONDS SECONDS HOST BASE_PATH "
                        "PORT...");
        l.websocket = strcmp(argv[1], "websocket") == 0;
        l.host = argv[6];
        l.base = argv[7];
        read_script(&l, argv[2]);
        for (size_t i = 0; i < count; i++) {
                clients[i].load = &l;
                connect_client(&clients[i], argv[FIRST_PORT + i % (size_t) (argc - FIRST_PORT)]);
        }
        l.from_us = now_us() + strtoul(argv[4], NULL, 10) * 1000000;
        l.until_us = l.from_us + strtoul(argv[5], NULL, 10) * 1000000;
        for (size_t i = 0; i < count; i++)
                if (pthread_create(&clients[i].thread, NULL, run_client, &clients[i]) != 0)
                        errx(1, "cannot start a thread");
        for (size_t i = 0; i < count; i++)
                (void) pthread_join(clients[i].thread, NULL);
        report(&l, clients, count);
        return 0;
}

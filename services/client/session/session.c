#include "session/session.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "hints.h"
#include "session/advice.h"
#include "show/text.h"

static bool takes_colour(int fd) {
        const char *kind = getenv("TERM");
        return isatty(fd) && getenv("NO_COLOR") == NULL && kind != NULL && strcmp(kind, "dumb") != 0;
}

static void put_json_error(const char *text, error_code code) {
        RQ_CLEANUP(rq_buf_done) rq_buf quoted = {0};
        if (text == NULL || json_text_append(&quoted, rq_bytes_text(text)) < 0)
                (void) fputs("{\"error\":\"out of memory\"}\n", stderr);
        else if (code == ERROR_NONE)
                (void) fprintf(stderr, "{\"error\":%.*s}\n", (int) quoted.size, (const char *) quoted.data);
        else
                (void) fprintf(stderr, "{\"error\":%.*s,\"code\":\"%s\"}\n", (int) quoted.size,
                               (const char *) quoted.data, error_code_name(code));
}

/* Always one line: the text may quote a trigger's message or a file name, which could pass for another error. */
static void put_error(const char *prefix, const char *text) {
        (void) fprintf(stderr, "%s ", prefix);
        if (text != NULL)
                text_put_shown(stderr, rq_bytes_text(text), false);
        (void) fputc('\n', stderr);
}

void session_usage_error(const session *s, const char *format, ...) {
        RQ_CLEANUP(rq_freep) char *text = NULL;
        char prefix[64];
        va_list args;
        va_start(args, format);
        if (vasprintf(&text, format, args) < 0)
                text = NULL;
        va_end(args);
        (void) snprintf(prefix, sizeof prefix, "%.60s:", program_invocation_short_name);
        if (s->json_errors)
                put_json_error(text, ERROR_NONE);
        else
                put_error(prefix, text);
}

void session_warning(const session *s, const char *format, ...) {
        RQ_CLEANUP(rq_freep) char *text = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf quoted = {0};
        va_list args;
        va_start(args, format);
        if (vasprintf(&text, format, args) < 0)
                text = NULL;
        va_end(args);
        (void) fflush(s->out);
        if (s->json_errors && text != NULL && json_text_append(&quoted, rq_bytes_text(text)) >= 0)
                (void) fprintf(stderr, "{\"warning\":%.*s}\n", (int) quoted.size, (const char *) quoted.data);
        else
                put_error("Warning:", text);
}

rq_err session_put_advice(const session *s, rq_bytes text, rq_buf *out) {
        const http_client *h = &s->http;
        char option[1024] = "";
        if (h->database.name[0] != '\0' && s->database_is_in_url && h->host_count > 0)
                (void) snprintf(option, sizeof option, "-H %s://%s%s/databases/%s/", h->scheme, h->hosts[0], h->prefix,
                                h->database.name);
        else if (h->database.name[0] != '\0')
                (void) snprintf(option, sizeof option, "--database %s", h->database.name);
        return database_choice_put_advice(option, text, out);
}

/* Returns a copy to free, or NULL. */
static char *with_database(const session *s, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf advice = {0};
        if (session_put_advice(s, rq_bytes_text(text), &advice) < 0 || rq_buf_append(&advice, "", 1) < 0)
                return NULL;
        return strdup((const char *) advice.data);
}

void session_advise(const session *s, FILE *to, const char *text) {
        RQ_CLEANUP(rq_freep) char *advice = with_database(s, text);
        if (advice != NULL)
                text_put_shown(to, rq_bytes_text(advice), true);
}

static bool is_typed(const session *s) { return s->interactive && s->source == NULL; }

void session_error_with_code(session *s, error_code code, const char *format, ...) {
        RQ_CLEANUP(rq_freep) char *plain = NULL;
        const bool colour = takes_colour(STDERR_FILENO);
        va_list args;
        va_start(args, format);
        if (vasprintf(&plain, format, args) < 0)
                plain = NULL;
        va_end(args);
        RQ_CLEANUP(rq_freep) char *text = plain != NULL ? with_database(s, plain) : NULL;
        s->failed = true;
        if (s->as_rqlite) {
                (void) printf("%sERR!%s %s\n", s->style.colour ? "\033[31m" : "", s->style.colour ? "\033[0m" : "",
                              text != NULL ? text : "");
                return;
        }
        (void) fflush(s->out); /* in the order in which it happened */
        if (s->source != NULL) {
                text_put_shown(stderr, rq_bytes_text(s->source), false);
                (void) fprintf(stderr, ":%zu: ", s->line);
        }
        if (s->json_errors)
                put_json_error(text, code);
        else
                put_error(colour ? "\033[31mError:\033[0m" : "Error:", text);
        s->abandon = s->abandon || (s->bail && (s->bail_is_chosen || !is_typed(s)));
        s->stop = s->stop || (s->bail && !s->interactive);
}

void session_stop_script(session *s) {
        if (s->as_rqlite || s->has_no_script || is_typed(s) || s->abandon || s->stop)
                return;
        session_error(s, "stopped here: sqlite3 would have done it, and what follows may rely on that");
        s->abandon = true;
        s->stop = !s->interactive;
}

void session_refused(session *s, const http_answer *answer, bool may_write) {
        const error_code code = http_answer_error(answer);
        int size = (int) answer->body.size;
        if (s->as_rqlite) {
                if (answer->status == 0)
                        session_error(s, "no host available to perform the request");
                else
                        session_error(s, "server responded with %ld %s: %.*s", answer->status,
                                      http_reason(answer->status), size,
                                      size > 0 ? (const char *) answer->body.data : "");
                return;
        }
        if (answer->cancelled) {
                session_error(s, "cancelled%s", may_write ? "; a write may still have been applied" : "");
        } else if (advice_is_raft_port(s, answer)) {
                session_error(s, "%s: " HINT_RAFT_PORT, s->http.hosts[s->http.host]);
        } else if (answer->status == 0) {
                session_error(s, "%s%s", answer->problem,
                              answer->sent && may_write ? "; it is unknown whether a write was applied" : "");
        } else if (answer->status == 401 && answer->reason[0] != '\0' &&
                   (s->http.token != NULL || s->http.user != NULL)) {
                session_error_with_code(s, code, "%s%s%s (401)", answer->reason,
                                        s->login_is_implied ? ". The credentials are from the profile " : "",
                                        s->login_is_implied ? s->profile.path : "");
        } else if (answer->status == 401 && size == 0 && s->login_is_implied) {
                session_error_with_code(s, code, "the credentials in the profile %s are wrong, or lack the permission "
                                        "(401)", s->profile.path);
        } else if (answer->status == 401 && size == 0) {
                session_error_with_code(
                        s, code,
                        s->http.token != NULL  ? "the token is wrong, expired or revoked (401)"
                        : s->http.user != NULL ? "wrong user name or password, or the user lacks the permission (401)"
                                               : "the node requires authentication: pass --user NAME (401). For a "
                                                 "token, pass --token-file FILE");
        } else if (answer->status >= 300 && answer->status < 400) {
                session_error(s,
                              "the node redirects to another address (%ld): pass that address with --host, or use "
                              "--scheme https",
                              answer->status);
        } else if (answer->status == 404 && size == 0 && s->http.database.name[0] != '\0') {
                session_error_with_code(s, code, "path not found (404): named databases need rq 0.4 or later");
        } else if (answer->status == 404 && size == 0) {
                session_error_with_code(s, code,
                                        "path not found (404): the server is not an rq node, runs another version, or "
                                        "needs --prefix");
        } else {
                while (size > 0 && (answer->body.data[size - 1] == '\n' || answer->body.data[size - 1] == '\r'))
                        size--;
                session_error_with_code(s, code, "%.*s%s(%ld)", size, (const char *) answer->body.data,
                                        size > 0 ? " " : "the node refused ", answer->status);
        }
        advice_on_refusal(s, answer);
        s->abandon = s->abandon || answer->cancelled;
        s->stop = s->stop || (answer->cancelled && !s->interactive);
        if (may_write)
                session_stop_script(s);
}

FILE *session_notes(const session *s) { return s->as_rqlite ? stdout : s->interactive ? s->out : stderr; }

/* The program is told when nobody reads what it writes, as any other. */
FILE *session_start_program(const char *command, const char *mode) {
        (void) fflush(stdout);
        (void) signal(SIGPIPE, SIG_DFL);
        FILE *program = popen(command, mode);
        (void) signal(SIGPIPE, SIG_IGN);
        return program;
}

static void close_output(session *s) {
        FILE *const out = s->out;
        const bool is_program = s->out_is_program;
        s->out = stdout; /* errors are said behind it */
        s->out_is_program = s->once = false;
        if (out == NULL || out == stdout)
                return;
        const int status = is_program ? pclose(out) : fclose(out);
        if (status != 0 && is_program)
                session_error(s, "the program that took the output has failed");
        else if (status != 0)
                session_error(s, "the output is incomplete: %s", strerror(errno));
}

bool session_write_to_name(session *s, const char *name) {
        const bool is_program = name[0] == '|';
        close_output(s); /* first: it may be the same file */
        FILE *file = is_program ? session_start_program(name + 1, "we") : fopen(name, "we");
        if (file == NULL)
                session_error(s, "%s: %s", name, strerror(errno));
        session_write_to(s, file);
        s->out_is_program = file != NULL && is_program;
        return file != NULL;
}

void session_end_once(session *s) {
        if (s->once)
                session_write_to(s, NULL);
}

void session_write_to(session *s, FILE *file) {
        close_output(s);
        s->out = file != NULL ? file : stdout;
        (void) __fsetlocking(s->out, FSETLOCKING_BYCALLER); /* there is one thread */
        s->style.terminal = isatty(fileno(s->out));
        s->style.colour = takes_colour(fileno(s->out));
}

bool session_set_mode(session *s, const char *name) {
        const bool is_tabs = strcasecmp(name, "tabs") == 0;
        if (row_form_named(is_tabs ? "list" : name, &s->style.form) < 0)
                return false;
        s->style.separator = s->style.row_end = NULL;
        return !is_tabs || session_set_separators(s, "\t", NULL);
}

void session_set_null(session *s, const char *text) {
        (void) snprintf(s->null_text, sizeof s->null_text, "%s", text);
        s->style.list_null = s->null_text;
}

/* \t and the like are written so, since a line end and a tab can't be typed. */
static bool take_sign(session *s, char *to, size_t size, const char *text) {
        static const char letters[] = "nrt0", meanings[] = "\n\r\t";
        size_t used = 0;
        for (; *text != '\0' && used + 1 < size; text++) {
                const char *found = *text == '\\' && text[1] != '\0' ? strchr(letters, text[1]) : NULL;
                text += *text == '\\' && text[1] != '\0';
                to[used++] = found != NULL ? meanings[found - letters] : *text;
        }
        to[used] = '\0';
        if (*text != '\0')
                session_error(s, ".separator takes up to %zu characters", size - 1);
        return *text == '\0';
}

bool session_set_separators(session *s, const char *separator, const char *row_end) {
        char between[sizeof s->separator], end[sizeof s->row_end];
        if ((separator != NULL && !take_sign(s, between, sizeof between, separator)) ||
            (row_end != NULL && !take_sign(s, end, sizeof end, row_end)))
                return false;
        if (separator != NULL) {
                (void) strcpy(s->separator, between);
                s->style.separator = s->separator;
        }
        if (row_end != NULL) {
                (void) strcpy(s->row_end, end);
                s->style.row_end = s->row_end;
        }
        if (row_form_is_for_people(s->style.form)) /* they have none, and sqlite3 begins with this one */
                s->style.form = ROWS_LIST;
        return true;
}

void session_done(session *s) {
        (void) parameters_unset(&s->parameters, NULL);
        rq_buf_done(&s->last);
        http_close(&s->http);
}

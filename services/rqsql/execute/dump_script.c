#include "execute/dump_script.h"

#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/sql_split.h"
#include "client/commands/data.h"
#include "client/core/answer_tree.h"
#include "client/core/statements.h"

enum { LOOK_BYTES = 256 * 1024 }; /* people write migrations with the same head, but shorter ones */

struct dump_format {
        const char *head[2];       /* its first lines; the second may be NULL */
        const char *statements[9]; /* how its statements begin, up to a NULL */
        bool has_commit;           /* otherwise it ends with the input, or before the first other statement */
};

static const dump_format formats[] = {
        { /* sqlite3, libSQL and rq */
                .head = { "PRAGMA foreign_keys=OFF;", "BEGIN TRANSACTION;" },
                .statements = { "create", "insert", "delete from", "analyze", "pragma writable_schema",
                                "pragma user_version", "pragma application_id" },
                .has_commit = true,
        },
        { /* D1. Foreign keys stay on, and a load runs no cascades, so DELETE and REPLACE are not among these. */
                .head = { "PRAGMA defer_foreign_keys=TRUE;" },
                .statements = { "insert into", "create table", "create index", "create unique", "create view",
                                "create trigger", "delete from sqlite_sequence", "analyze" },
        },
};

static size_t head_lines(const dump_format *format) { return format->head[1] != NULL ? 2 : 1; }

static ssize_t take_ahead(script_lines *l) {
        const uint8_t *end = memchr(l->ahead.data, '\n', l->ahead.size);
        const size_t size = end != NULL ? (size_t) (end - l->ahead.data) + 1 : l->ahead.size;
        if (size >= l->capacity) {
                char *line = realloc(l->line, size + 1);
                if (line == NULL)
                        return -1;
                l->line = line;
                l->capacity = size + 1;
        }
        memcpy(l->line, l->ahead.data, size);
        l->line[size] = '\0';
        rq_buf_consume(&l->ahead, size);
        return (ssize_t) size;
}

ssize_t script_next_line(script_lines *l) {
        return l->ahead.size > 0 ? take_ahead(l) : getline(&l->line, &l->capacity, l->file);
}

void script_lines_done(script_lines *l) {
        free(l->line);
        rq_buf_done(&l->ahead);
}

/* --- what is a dump ---------------------------------------------------------------- */

static bool is_line(const char *line, const char *wanted) {
        const size_t size = strlen(wanted);
        return strncmp(line, wanted, size) == 0 && strspn(line + size, "\r\n") == strlen(line + size);
}

typedef enum part { PART_INSIDE, PART_OF_DUMP, PART_LAST, PART_OF_OTHERS } part;

/* Where the lines of a dump are looked at one by one. */
typedef struct dump_scan { const dump_format *format; sql_split scan; rq_buf statement; } dump_scan;

static bool belongs_to(const dump_format *format, rq_bytes text) {
        while (text.size > 0 && strchr(" \t\r\n", text.data[0]) != NULL)
                text = rq_bytes_of(text.data + 1, text.size - 1);
        for (const char *const *start = format->statements; *start != NULL; start++)
                if (text.size >= strlen(*start) && strncasecmp((const char *) text.data, *start, strlen(*start)) == 0)
                        return true;
        return false;
}

/* The kind of the statement that ends with this line. */
static part look_at(dump_scan *d, rq_bytes line) {
        if (d->statement.size == 0 && line.size > 0 && (line.data[0] == '.' || line.data[0] == '\\'))
                return PART_OF_OTHERS;
        if (rq_buf_append_bytes(&d->statement, line) < 0)
                return PART_OF_OTHERS;
        size_t size;
        while ((size = sql_split_next(&d->scan, rq_buf_bytes(&d->statement))) > 0) {
                const rq_bytes text = rq_bytes_of(d->statement.data, size);
                const statement_kind kind = statement_kind_of(text);
                if (d->format->has_commit && (kind == STATEMENT_COMMIT || kind == STATEMENT_ROLLBACK))
                        return PART_LAST;
                if (kind != STATEMENT_EMPTY && !belongs_to(d->format, text))
                        return PART_OF_OTHERS;
                rq_buf_consume(&d->statement, size);
        }
        if (sql_split_is_open(&d->scan))
                return PART_INSIDE;
        d->statement.size = 0; /* blanks */
        d->scan = (sql_split) {0};
        return PART_OF_DUMP;
}

/* Whether the input ends with another statement that lacks its semicolon, and not with a truncated one of the dump. */
static bool ends_with_other(const dump_scan *d) {
        const rq_bytes text = rq_buf_bytes(&d->statement);
        if (!sql_split_has_begun(&d->scan) || belongs_to(d->format, text))
                return false;
        for (const char *const *start = d->format->statements; *start != NULL; start++)
                if (strncasecmp((const char *) text.data, *start, text.size) == 0)
                        return false;
        return true;
}

/* Reads ahead until something tells. */
static bool only_dump_follows(script_lines *l) {
        RQ_CLEANUP(rq_freep) char *line = NULL;
        size_t capacity = 0, looked = 0;
        dump_scan d = { .format = l->format };
        part found = PART_INSIDE;
        while (found < PART_LAST && looked < LOOK_BYTES) {
                if (looked == l->ahead.size) {
                        const ssize_t size = getline(&line, &capacity, l->file);
                        if (size < 0 || rq_buf_append(&l->ahead, line, (size_t) size) < 0)
                                break;
                }
                const uint8_t *at = l->ahead.data + looked, *end = memchr(at, '\n', l->ahead.size - looked);
                const size_t size = end != NULL ? (size_t) (end - at) + 1 : l->ahead.size - looked;
                found = look_at(&d, rq_bytes_of(at, size));
                looked += size;
        }
        if (found < PART_LAST && !l->format->has_commit && looked > 0 && !ends_with_other(&d))
                found = PART_LAST;
        rq_buf_done(&d.statement);
        return found == PART_LAST || (found != PART_OF_OTHERS && looked >= LOOK_BYTES);
}

bool dump_script_begins(script_lines *l) {
        const bool continues = RQ_TAKE(l->in_head, false) && is_line(l->line, l->format->head[1]);
        if (continues)
                return only_dump_follows(l);
        for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
                if (!is_line(l->line, formats[i].head[0]))
                        continue;
                l->format = &formats[i];
                l->in_head = head_lines(l->format) > 1;
                return !l->in_head && only_dump_follows(l);
        }
        return false;
}

/* --- the load ---------------------------------------------------------------------- */

typedef struct upload {
        script_lines *lines;
        rq_buf text;            /* that the request hasn't taken yet */
        rq_buf held;            /* lines of a statement that may turn out not to belong to the dump */
        size_t held_count;
        dump_scan scan;
        size_t count;           /* lines read */
        bool ended, failed;
} upload;

/* Ends the dump before the held lines, which the script then reads again. */
static void return_held(upload *u) {
        u->failed |= rq_buf_append_bytes(&u->held, rq_buf_bytes(&u->lines->ahead)) < 0;
        rq_buf_done(&u->lines->ahead);
        u->lines->ahead = RQ_TAKE(u->held, (rq_buf) {0});
        u->ended = true;
}

static void take_line(upload *u) {
        const ssize_t size = script_next_line(u->lines);
        part found;
        if (size < 0) {
                u->failed |= !feof(u->lines->file) || http_cancelled;
                found = ends_with_other(&u->scan) ? PART_OF_OTHERS : PART_LAST;
        } else {
                const rq_bytes line = rq_bytes_of(u->lines->line, (size_t) size);
                u->failed |= rq_buf_append_bytes(&u->held, line) < 0;
                u->held_count++;
                found = look_at(&u->scan, line);
        }
        if (found == PART_OF_OTHERS && !u->lines->format->has_commit) {
                return_held(u);
        } else if (found != PART_INSIDE) {
                u->failed |= rq_buf_append_bytes(&u->text, rq_buf_bytes(&u->held)) < 0;
                u->count += RQ_TAKE(u->held_count, 0);
                u->held.size = 0;
                u->ended = size < 0 || found == PART_LAST;
        }
}

static ssize_t on_read(void *arg, char *to, size_t size) {
        upload *u = arg;
        while (u->text.size < size && !u->ended)
                take_line(u);
        if (u->failed) /* without a COMMIT, the node could not tell a part from the whole */
                return -1;
        size = u->text.size < size ? u->text.size : size;
        memcpy(to, u->text.data, size);
        rq_buf_consume(&u->text, size);
        return (ssize_t) size;
}

/* The node names the line of the text that it got, which is that of the script. */
static void say_error(session *s, const json_value *error) {
        static const char word[] = "line ";
        const size_t begun = s->line;
        char *text = strndup((const char *) error->text.data, error->text.size), *end = text;
        const char *said = text;
        if (text != NULL && strncmp(text, word, sizeof word - 1) == 0) {
                const unsigned long line = strtoul(text + sizeof word - 1, &end, 10);
                if (line > 0 && strncmp(end, ": ", 2) == 0) {
                        s->line = line;
                        said = end + 2;
                }
        }
        session_error(s, "nothing of the dump was loaded: %s", said != NULL ? said : "out of memory");
        s->line = begun;
        free(text);
}

static void say_result(session *s, http_answer *answer) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        if (answer->status != 200 && !load_has_results(answer)) {
                session_refused(s, answer, true);
                return;
        }
        if (answer->body.size > 0 && answer_tree_read(&tree, &answer->body, JSON_NO_BLOBS, &root) < 0) {
                session_error(s, "what answers there is no node: its answer isn't JSON as it should be");
                return;
        }
        const json_value *results = json_member(root, "results"), *result = results != NULL ? results->first : NULL;
        for (; result != NULL; result = result->next)
                if (json_member(result, "error") != NULL) {
                        say_error(s, json_member(result, "error"));
                        return;
                }
        if (s->interactive)
                (void) fputs("OK\n", s->out);
}

/* The text begins with empty lines, so that the node counts as the script does. */
static rq_err put_head(upload *u, size_t line) {
        const dump_format *format = u->lines->format;
        rq_err r = RQ_OK;
        for (size_t i = head_lines(format); i < line && r >= 0; i++)
                r = rq_buf_append(&u->text, "\n", 1);
        for (size_t i = 0; i < head_lines(format) && r >= 0; i++)
                r = rq_buf_printf(&u->text, "%s\n", format->head[i]);
        return r;
}

size_t dump_script_load(session *s, script_lines *l) {
        static const cookie_io_functions_t functions = { .read = on_read };
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        upload u = { .lines = l, .scan.format = l->format };
        FILE *file = put_head(&u, s->line) >= 0 ? fopencookie(&u, "r", functions) : NULL;
        if (file == NULL) {
                session_error(s, "out of memory");
        } else {
                http_send(&s->http,
                          &(http_request) { .method = "POST",
                                            .path = rq_bytes_text("db/load"),
                                            .type = "application/octet-stream",
                                            .upload = file,
                                            .endless = true },
                          &answer);
                (void) fclose(file);
                say_result(s, &answer);
                for (size_t i = 0; i < answer.warning_count; i++)
                        session_warning(s, "%s", answer.warnings[i]);
        }
        while (!u.ended && !http_cancelled) { /* a request that was refused hasn't taken all */
                take_line(&u);
                u.text.size = 0;
        }
        rq_buf_done(&u.text);
        rq_buf_done(&u.held);
        rq_buf_done(&u.scan.statement);
        s->schema_version++;
        return u.count;
}

#include "dump_script.h"

#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "core/answer_tree.h"
#include "core/statements.h"

enum { LOOK_BYTES = 256 * 1024 }; /* people write migrations with the same head, but shorter ones */

static const char *const head[] = { "PRAGMA foreign_keys=OFF;", "BEGIN TRANSACTION;" };
enum { HEAD_LINES = sizeof head / sizeof head[0] };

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
typedef struct dump_scan { statement_scan scan; rq_buf statement; } dump_scan;

/* The kind of the statement that ends with this line. */
static part look_at(dump_scan *d, rq_bytes line) {
        static const char *const words[] = { "create", "insert", "delete from", "analyze", "pragma writable_schema",
                                             "pragma user_version", "pragma application_id" };
        if (d->statement.size == 0 && line.size > 0 && (line.data[0] == '.' || line.data[0] == '\\'))
                return PART_OF_OTHERS;
        if (rq_buf_append_bytes(&d->statement, line) < 0)
                return PART_OF_OTHERS;
        size_t size;
        while ((size = statement_end(&d->scan, rq_buf_bytes(&d->statement))) > 0) {
                rq_bytes text = rq_bytes_of(d->statement.data, size);
                const statement_kind kind = statement_kind_of(text);
                size_t i = 0;
                while (text.size > 0 && strchr(" \t\r\n", text.data[0]) != NULL)
                        text = rq_bytes_of(text.data + 1, text.size - 1);
                while (i < sizeof words / sizeof words[0] &&
                       (text.size < strlen(words[i]) ||
                        strncasecmp((const char *) text.data, words[i], strlen(words[i])) != 0))
                        i++;
                if (kind == STATEMENT_COMMIT || kind == STATEMENT_ROLLBACK)
                        return PART_LAST;
                if (i == sizeof words / sizeof words[0] && kind != STATEMENT_EMPTY)
                        return PART_OF_OTHERS;
                rq_buf_consume(&d->statement, size);
        }
        if (d->scan.begun || d->scan.inside != 0)
                return PART_INSIDE;
        d->statement.size = 0; /* blanks */
        d->scan = (statement_scan) {0};
        return PART_OF_DUMP;
}

/* Reads ahead until something tells. */
static bool only_dump_follows(script_lines *l) {
        RQ_CLEANUP(rq_freep) char *line = NULL;
        size_t capacity = 0, looked = 0;
        dump_scan d = {0};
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
        rq_buf_done(&d.statement);
        return found == PART_LAST || (found != PART_OF_OTHERS && looked >= LOOK_BYTES);
}

bool dump_script_begins(script_lines *l) {
        l->head = is_line(l->line, head[l->head]) ? l->head + 1 : is_line(l->line, head[0]);
        if (l->head < HEAD_LINES)
                return false;
        l->head = 0;
        return only_dump_follows(l);
}

/* --- the load ---------------------------------------------------------------------- */

typedef struct upload {
        script_lines *lines;
        rq_buf text;            /* that the request hasn't taken yet */
        dump_scan scan;
        size_t count;           /* lines read */
        bool ended;
} upload;

static void take_line(upload *u) {
        const ssize_t size = script_next_line(u->lines);
        if (size < 0) {
                u->ended = true;
                return;
        }
        const rq_bytes line = rq_bytes_of(u->lines->line, (size_t) size);
        u->count++;
        u->ended = rq_buf_append_bytes(&u->text, line) < 0 || look_at(&u->scan, line) == PART_LAST;
}

static ssize_t on_read(void *arg, char *to, size_t size) {
        upload *u = arg;
        while (u->text.size < size && !u->ended)
                take_line(u);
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
        if (answer->status != 200) {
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
        rq_err r = RQ_OK;
        for (size_t i = HEAD_LINES; i < line && r >= 0; i++)
                r = rq_buf_append(&u->text, "\n", 1);
        for (size_t i = 0; i < HEAD_LINES && r >= 0; i++)
                r = rq_buf_printf(&u->text, "%s\n", head[i]);
        return r;
}

size_t dump_script_load(session *s, script_lines *l) {
        static const cookie_io_functions_t functions = { .read = on_read };
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        upload u = { .lines = l };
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
        }
        while (!u.ended && !http_cancelled) { /* a request that was refused hasn't taken all */
                take_line(&u);
                u.text.size = 0;
        }
        rq_buf_done(&u.text);
        rq_buf_done(&u.scan.statement);
        s->schema_version++;
        return u.count;
}

#include "migrate/migration_text.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/sql_scan.h"
#include "base/utf8.h"

enum { COMMENT_BYTES = 64, DELIMITER_BYTES = 64 };

/* The comments of goose, sql-migrate, micrate, dbmate, Play, MyBatis, tern, and several tools for Node.js. They count
 * under every convention. Patterns apply to a comment without its blanks and dashes. */
#define ANY_UP "@(+gooseup|+mi[gc]rateup*|migrate:up*|!ups|up|upmigration)"
#define ANY_DOWN "@(+goosedown*|+mi[gc]ratedown*|migrate:down*|!downs|//@undo|createabove/dropbelow)"
#define BARE_DOWN "@(down|downmigration)"
/* These apply to a comment's letters alone. */
#define UP_HEADING "?(migrate|migration)up?(migration|sql|script)"
#define DOWN_HEADING "?(migrate|migration)down?(migration|sql|script)"
#define REVERT_HEADING "?(migrate|migration|begin|start|goose|to|for|name)@(down|downgrade|teardown|rollback|undo|" \
                       "revert|reverse|backward)*(migration|script|section|sql|step|statement|change|s|this|here|below)"
/* A tool's annotation that is none of the known ones may be a misspelled down marker. */
#define UNKNOWN_MARKER "@(+goose|+migrate|migrate:)!(up*|statement@(begin|end)|notransaction|envsub*)"

typedef struct reader {
        migration_text *text;
        const migration_rules *rules;
        const char *file;
        size_t size, at, line;
        rq_buf *section;      /* where SQL goes, or NULL in a section that does not run */
        bool begins_line;     /* it has only blanks before `at` */
        bool has_sql, has_up; /* so far */
        bool is_open;         /* a statement lacks its semicolon */
        bool is_archive;      /* an Atlas file with named sections */
        bool substitutes;
        size_t doubt_line;    /* of a comment that may begin a down section, until SQL follows it; or 0 */
        bool is_doubt_grave;  /* any SQL after it refuses the file */
        size_t heading_line;  /* of the first such comment that refuses the file if a DROP or DELETE follows; or 0 */
        size_t remark_line;   /* of one that does so only if that is the next statement; or 0 */
        char delimiter[DELIMITER_BYTES]; /* ends a statement, or "" */
        rq_err error;
} reader;

rq_err migration_text_refuse(migration_text *text, size_t line, const char *format, ...) {
        if (text->problem != NULL)
                return RQ_OK;
        va_list args;
        va_start(args, format);
        if (vasprintf(&text->problem, format, args) < 0)
                text->problem = NULL;
        va_end(args);
        text->line = line;
        return text->problem != NULL ? RQ_OK : RQ_ENOMEM;
}

rq_err migration_text_warn(migration_text *text, const char *format, ...) {
        RQ_CLEANUP(rq_freep) char *warning = NULL;
        va_list args;
        va_start(args, format);
        if (vasprintf(&warning, format, args) < 0)
                warning = NULL;
        va_end(args);
        return warning != NULL ? rq_buf_append(&text->warnings, warning, strlen(warning) + 1) : RQ_ENOMEM;
}

#define refuse(r, line, ...) ((r)->error = (r)->error ?: migration_text_refuse((r)->text, line, __VA_ARGS__))
#define warn(r, line, message) \
        ((r)->error = (r)->error ?: migration_text_warn((r)->text, "%s:%zu: " message, (r)->rules->name, line))

static size_t count_lines(const void *data, size_t size) {
        size_t count = 0;
        for (size_t i = 0; i < size; i++)
                count += ((const char *) data)[i] == '\n';
        return count;
}

size_t migration_line_at(rq_bytes text, size_t offset) {
        return 1 + (text.size > 0 ? count_lines(text.data, offset < text.size ? offset : text.size - 1) : 0);
}

static void put(reader *r, const char *data, size_t size) {
        if (r->section != NULL)
                r->error = r->error ?: rq_buf_append(r->section, data, size);
}

static void copy_to(reader *r, size_t end) {
        put(r, r->file + r->at, end - r->at);
        r->line += count_lines(r->file + r->at, end - r->at);
        r->at = end;
}

static void end_statement(reader *r) {
        if (RQ_TAKE(r->is_open, false))
                put(r, ";", 1);
}

static void begin_section(reader *r, rq_buf *section) {
        if (section == r->section)
                return;
        end_statement(r);
        r->section = section;
        r->doubt_line = 0;
        for (size_t n = section != NULL ? 1 + count_lines(section->data, section->size) : r->line; n < r->line; n++)
                put(r, "\n", 1);
}

static const char *placeholder_value(const reader *r, const char *name) {
        const char *value = r->rules->convention->placeholders == PLACEHOLDERS_ENVIRONMENT ? getenv(name) : NULL;
        for (const char *const *given = r->rules->placeholders; *given != NULL; given++)
                if (strncasecmp(*given, name, strlen(name)) == 0 && (*given)[strlen(name)] == '=')
                        value = *given + strlen(name) + 1;
        return value;
}

/* Replaces the placeholder that begins at a dollar sign. Returns its size, or 0 if there is none. */
static size_t substitute(reader *r) {
        const char *start = r->file + r->at, *name_start = start + 1 + (start[1] == '{');
        const bool is_shell = r->rules->convention->placeholders == PLACEHOLDERS_ENVIRONMENT;
        const bool has_braces = start[1] == '{';
        size_t name_size = 0;
        if (is_shell && start[1] == '$')
                return put(r, "$", 1), 2;
        if (!has_braces && !(is_shell && isalpha((uint8_t) start[1])))
                return 0;
        while (is_shell && (isalnum((uint8_t) name_start[name_size]) || name_start[name_size] == '_'))
                name_size++;
        const char *end = has_braces ? name_start + strcspn(name_start, "}\n") : name_start + name_size;
        char name[COMMENT_BYTES * 2];
        (void) snprintf(name, sizeof name, "%.*s", (int) (is_shell ? name_size : (size_t) (end - name_start)),
                        name_start);
        /* ${NAME-default} applies if it is unset, and ${NAME:-default} also if it is empty. */
        const char *rest = is_shell ? name_start + name_size : end, *value = placeholder_value(r, name);
        const char *fallback = rest == end ? NULL : rest + (rest[0] == ':') + 1;
        if ((has_braces && *end != '}') ||
            (fallback != NULL && (fallback[-1] != '-' || memchr(rest, '$', (size_t) (end - rest)) != NULL)))
                refuse(r, r->line, "this form of placeholder is not supported. Write ${NAME}");
        else if (fallback != NULL && (value == NULL || (rest[0] == ':' && value[0] == '\0')))
                put(r, fallback, (size_t) (end - fallback));
        else if (value != NULL)
                put(r, value, strlen(value));
        else
                refuse(r, r->line, "the placeholder %s has no value. Pass --placeholder %s=VALUE", name, name);
        return (size_t) (end - start) + (has_braces && *end == '}');
}

/* A placeholder outside quotes extends beyond the lexeme's end. */
static void copy_sql_to(reader *r, size_t end) {
        for (const char *dollar; r->substitutes && r->at < end &&
                                 (dollar = memchr(r->file + r->at, '$', end - r->at)) != NULL;) {
                const bool is_escaped = r->rules->convention->placeholders == PLACEHOLDERS_ENVIRONMENT &&
                                        dollar > r->file + r->at && dollar[-1] == '\\';
                copy_to(r, (size_t) (dollar - r->file) - is_escaped);
                const size_t size = is_escaped ? 0 : substitute(r);
                r->at += size + is_escaped;
                if (size == 0)
                        copy_to(r, r->at + 1);
        }
        if (r->at < end)
                copy_to(r, end);
}

typedef struct comment {
        char text[COMMENT_BYTES];    /* without blanks and dashes */
        char letters[COMMENT_BYTES]; /* alone */
        rq_bytes first_word;
} comment;

static comment comment_of(const char *data, size_t size) {
        comment c = {0};
        size_t text_size = 0, letter_count = 0;
        for (size_t i = 0; i < size && text_size < COMMENT_BYTES - 1; i++) {
                const uint8_t byte = (uint8_t) data[i];
                if (byte != '-' && !sql_scan_is_space(byte))
                        c.text[text_size++] = data[i];
                if (isalpha(byte) && letter_count == 0)
                        c.first_word = rq_bytes_of(data + i, sql_scan_skip_word(rq_bytes_of(data, size), i) - i);
                if (isalpha(byte))
                        c.letters[letter_count++] = data[i];
        }
        return c;
}

static bool is(const char *text, const char *pattern) {
        return pattern != NULL && fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static void read_delimiter(reader *r, const char *value) {
        size_t size = 0;
        for (value += strspn(value, " "); strchr("\r\n", *value) == NULL && size < DELIMITER_BYTES - 1; value++) {
                const bool is_newline = value[0] == '\\' && value[1] == 'n';
                r->delimiter[size++] = is_newline ? '\n' : *value;
                value += is_newline;
        }
        r->delimiter[size] = '\0';
}

/* Returns whether the comment is one of Atlas's. */
static bool take_directive(reader *r, const comment *c, rq_bytes line) {
        static const char delimiter[] = "-- atlas:delimiter ";
        const bool is_name = r->is_archive && is(c->text, "*.sql") && memmem(line.data, line.size, " --", 3) != NULL;
        if (is(c->text, "atlas:txtar")) {
                r->is_archive = true;
        } else if (strncmp((const char *) line.data, delimiter, strlen(delimiter)) == 0) {
                read_delimiter(r, (const char *) line.data + strlen(delimiter));
        } else if (is(c->text, "atlas:assertany") && r->section == &r->text->checks) {
                if (!r->rules->is_allowed)
                        refuse(r, r->line, "atlas:assert any is not supported. To run the file without this section's "
                               "checks, pass --allow %s", r->rules->name);
                begin_section(r, NULL);
        } else if (is_name && is(c->text, "checks*")) {
                begin_section(r, &r->text->checks);
        } else if (is_name && !is(c->text, r->rules->convention->up) && !is(c->text, r->rules->convention->down)) {
                refuse(r, r->line, "this section is unknown. Name it migration.sql, checks.sql or down.sql");
        } else {
                return false;
        }
        return true;
}

static void take_down(reader *r, const comment *c) {
        const convention *own = r->rules->convention;
        const bool is_known = is(c->text, own->down) || is(c->text, ANY_DOWN) || (r->has_up && is(c->text, BARE_DOWN));
        if (r->begins_line && (is_known || (r->has_up && is(c->letters, DOWN_HEADING)))) {
                if (!is_known || (own != CONVENTION_PLAIN && !is(c->text, own->down)))
                        warn(r, r->line, "this comment begins a down section, so the rest of the file does not run");
                begin_section(r, NULL);
                return;
        }
        if (r->is_open)
                return;
        const bool is_heading = is_known || is(c->letters, REVERT_HEADING) || is(c->text, UNKNOWN_MARKER);
        const bool is_remark = sql_word_is(c->first_word, "down") || sql_word_is(c->first_word, "rollback");
        if (r->doubt_line == 0 && (is_heading || (r->begins_line && (is_remark || sql_word_is(c->first_word, "undo")))))
                r->doubt_line = r->line;
        r->is_doubt_grave |= r->begins_line && is(c->text, BARE_DOWN);
        if (is_heading && r->has_sql && r->heading_line == 0)
                r->heading_line = r->line;
        if (is_remark && r->has_sql && r->begins_line)
                r->remark_line = r->line;
}

/* Acts on a comment that has a line of its own. */
static void take_comment(reader *r, size_t end) {
        const convention *own = r->rules->convention;
        const comment c = comment_of(r->file + r->at, end - r->at);
        if (own->has_directives && take_directive(r, &c, rq_bytes_of(r->file + r->at, end - r->at)))
                return;
        if (is(c.text, own->up) && r->has_sql && !r->has_up)
                warn(r, r->line, "the SQL before this comment runs too");
        if (is(c.text, own->up) && own->has_many_sections) {
                begin_section(r, &r->text->up);
                r->has_up = true;
        } else if (is(c.text, ANY_UP) && r->section == NULL) {
                refuse(r, r->line, "an up section must come before the down section");
        } else if (r->section == NULL) {
                return;
        } else if (is(c.text, ANY_UP) || is(c.letters, UP_HEADING)) {
                r->has_up = true;
        } else if (is(c.text, own->end_comment)) {
                end_statement(r);
        } else if (is(c.text, "+gooseenvsub@(on|off)") && own->placeholders == PLACEHOLDERS_ENVIRONMENT) {
                r->substitutes = is(c.text, "*on");
        } else if (is(c.text, "+gooseenvsubon")) {
                refuse(r, r->line, "environment variables are substituted only with --convention goose");
        } else {
                take_down(r, &c);
        }
}

/* Decides about the comments that may begin a down section, now that SQL follows them. */
static void take_sql(reader *r, rq_bytes lexeme) {
        const bool removes = sql_word_is(lexeme, "drop") || (!r->is_open && sql_word_is(lexeme, "delete"));
        const size_t line = r->is_doubt_grave ? r->doubt_line : !removes ? 0 : r->heading_line ?: r->remark_line;
        if (line > 0 && !r->rules->is_allowed)
                refuse(r, line, "this comment may begin a down section. If it does, write -- migrate:down; otherwise "
                       "reword it, or pass --allow %s", r->rules->name);
        if (r->doubt_line > 0)
                warn(r, r->doubt_line, "this comment looks like the start of a down section, but the SQL after it "
                     "runs. To leave that out, write -- migrate:down");
        r->doubt_line = 0;
        r->is_open = lexeme.data[0] != ';';
        if (!r->is_open)
                r->remark_line = 0;
        r->has_sql |= r->is_open && r->section == &r->text->up;
}

static void read_lexeme(reader *r) {
        const sql_lexeme lexeme = sql_scan(rq_bytes_of(r->file, r->size), r->at);
        if (lexeme.open != 0 && lexeme.open != '\n')
                refuse(r, r->line, "this quote or comment is never closed");
        if (lexeme.kind == SQL_LEXEME_COMMENT && r->begins_line) {
                take_comment(r, lexeme.end);
        } else if (lexeme.kind == SQL_LEXEME_COMMENT) {
                const comment c = comment_of(r->file + r->at, lexeme.end - r->at);
                take_down(r, &c);
        }
        if (lexeme.kind == SQL_LEXEME_COMMENT || lexeme.kind == SQL_LEXEME_BLANK) {
                copy_to(r, lexeme.end);
        } else {
                take_sql(r, rq_bytes_of(r->file + r->at, lexeme.end - r->at));
                copy_sql_to(r, lexeme.end);
        }
        r->begins_line = r->file[r->at - 1] == '\n' || (r->begins_line && lexeme.kind == SQL_LEXEME_BLANK);
}

/* A section that does not run need not be valid SQL. */
static void skip_line(reader *r) {
        r->begins_line = true;
        r->at += strspn(r->file + r->at, " \t");
        const size_t end = r->at + strcspn(r->file + r->at, "\n");
        if (strncmp(r->file + r->at, "--", 2) == 0)
                take_comment(r, end);
        copy_to(r, end < r->size ? end + 1 : end);
}

static void skip_delimiter(reader *r) {
        end_statement(r);
        for (const char *at = r->delimiter; *at != '\0'; at++, r->at++) {
                put(r, *at == '\n' ? "\n" : " ", 1);
                r->line += *at == '\n';
                r->begins_line |= *at == '\n';
        }
}

rq_err migration_text_read(migration_text *text, const migration_rules *rules, rq_bytes file) {
        reader r = { .text = text, .rules = rules, .file = (const char *) file.data, .size = file.size, .line = 1,
                     .section = &text->up, .begins_line = true,
                     .substitutes = rules->convention->placeholders == PLACEHOLDERS_BRACES };
        (void) snprintf(r.delimiter, sizeof r.delimiter, "%s", rules->convention->end_text ?: "");
        if (utf8_valid_prefix(file) < file.size)
                refuse(&r, migration_line_at(file, utf8_valid_prefix(file)),
                       "the text is not UTF-8. Convert the file with iconv");
        size_t hidden;
        if (sql_scan_find_cr_comment(file, &hidden))
                refuse(&r, migration_line_at(file, hidden), "its lines end in CR, which does not end a comment. Use LF "
                       "or CRLF");
        while (r.at < r.size && r.error >= 0 && text->problem == NULL) {
                if (r.section == NULL)
                        skip_line(&r);
                else if (r.delimiter[0] != '\0' && strncmp(r.file + r.at, r.delimiter, strlen(r.delimiter)) == 0)
                        skip_delimiter(&r);
                else
                        read_lexeme(&r);
        }
        if (!r.has_sql && text->problem == NULL)
                r.error = r.error ?: migration_text_warn(text, "%s is empty: it has no SQL to run. It is recorded as "
                                                         "applied, so put later changes in a new file", rules->name);
        return r.error;
}

void migration_text_done(migration_text *text) {
        rq_buf_done(&text->up);
        rq_buf_done(&text->checks);
        rq_buf_done(&text->warnings);
        free(text->problem);
        *text = (migration_text) {0};
}

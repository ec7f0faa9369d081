#include "core/first_line.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"

enum { LOOK_LINES = 31, MARK_BYTES = 4 }; /* a load passes over a title of up to 30 lines */
enum { LOOK_BYTES = 2 * 1024 * 1024 };    /* the longest header that a load accepts */

/* Compressed, or UTF-16. */
static bool is_plain(const uint8_t start[static MARK_BYTES]) {
        static const uint8_t marks[][2] = { { 0x1f, 0x8b }, { 0x28, 0xb5 }, { 0xff, 0xfe }, { 0xfe, 0xff } };
        for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
                if (memcmp(start, marks[i], 2) == 0)
                        return false;
        return start[0] != '\0' && start[1] != '\0';
}

static FILE *open_plain(const char *name, bool *ret_plain) {
        uint8_t start[MARK_BYTES] = { ' ', ' ', ' ', ' ' };
        FILE *file = fopen(name, "re");
        if (file == NULL)
                return NULL;
        const size_t size = fread(start, 1, sizeof start, file);
        *ret_plain = is_plain(start);
        const bool marked = size > 2 && memcmp(start, "\xEF\xBB\xBF", 3) == 0;
        if (fseeko(file, marked ? 3 : 0, SEEK_SET) < 0)
                *ret_plain = false; /* a pipe: what was read is gone */
        return file;
}

#define SEPARATORS ",;|\t"
#define AROUND     " \"'`"

/* The end of the field that begins with this name, whose quotes may be doubled. NULL: the field is something else. */
static const char *skip_name(const char *text, rq_bytes name) {
        for (size_t i = 0; i < name.size; i++) {
                if (*text == '\0' || tolower((unsigned char) *text) != tolower(name.data[i]))
                        return NULL;
                text += text[0] == '"' && text[1] == '"' ? 2 : 1;
        }
        text += strspn(text, AROUND);
        return name.size > 0 && strchr(SEPARATORS "\r\n", *text) != NULL ? text : NULL;
}

/* Likewise for any column. The longest name wins, because a name may contain a separator. */
static const char *skip_column(const char *text, const json_value *columns) {
        const char *longest = NULL;
        for (const json_value *row = columns != NULL ? columns->first : NULL; row != NULL; row = row->next) {
                const char *end = row->first != NULL ? skip_name(text, row->first->text) : NULL;
                if (end != NULL && (longest == NULL || end > longest))
                        longest = end;
        }
        return longest;
}

typedef struct fields { size_t names, others; } fields;

/* Counts the fields that are names of columns and those that aren't, whatever separates them. */
static fields count_fields(const char *line, const json_value *columns) {
        fields found = {0};
        while (strchr("\r\n", *line) == NULL) {
                const char *end = skip_column(line, columns);
                if (end != NULL) {
                        found.names++;
                        line = end;
                } else if (strchr(SEPARATORS AROUND, *line) != NULL) {
                        line++;
                } else {
                        found.others++;
                        line += strcspn(line, SEPARATORS "\r\n");
                }
        }
        return found;
}

first_line first_line_look(const char *name, const json_value *columns) {
        RQ_CLEANUP(rq_freep) char *text = calloc(1, LOOK_BYTES + 1);
        bool plain = false;
        FILE *file = text != NULL ? open_plain(name, &plain) : NULL;
        first_line found = plain ? FIRST_LINE_IS_ROW : FIRST_LINE_UNKNOWN;
        const char *line = plain && fread(text, 1, LOOK_BYTES, file) > 0 ? text : "";
        for (int i = 0; i < LOOK_LINES && found == FIRST_LINE_IS_ROW && *line != '\0'; i++) {
                const fields f = count_fields(line, columns);
                if (f.names > 0 && f.others == 0)
                        found = i == 0 ? FIRST_LINE_IS_NAMES : FIRST_LINE_UNKNOWN;
                else if (i == 0 && f.names > f.others)
                        found = FIRST_LINE_UNKNOWN;
                line += strcspn(line, "\r\n");
                line += strspn(line, "\r\n");
        }
        if (file != NULL)
                (void) fclose(file);
        return found;
}

/* --- without the first rows --------------------------------------------------------- */

typedef struct rest { FILE *file; size_t lines; } rest;

static ssize_t on_read(void *arg, char *to, size_t size) {
        rest *r = arg;
        if (r->lines == 0)
                return ferror(r->file) ? -1 : (ssize_t) fread(to, 1, size, r->file);
        size = size < r->lines ? size : r->lines;
        memset(to, '\n', size);
        r->lines -= size;
        return (ssize_t) size;
}

static int on_close(void *arg) {
        rest *r = arg;
        const int result = fclose(r->file);
        free(r);
        return result;
}

FILE *first_lines_skip(const char *name, unsigned long rows) {
        static const cookie_io_functions_t functions = { .read = on_read, .close = on_close };
        bool plain = false, in_quotes = false;
        FILE *file = open_plain(name, &plain);
        if (file == NULL)
                return NULL;
        rest *r = plain ? calloc(1, sizeof *r) : NULL;
        for (int c; r != NULL && rows > 0 && (c = getc_unlocked(file)) != EOF;) {
                in_quotes ^= c == '"';
                r->lines += c == '\n';
                rows -= c == '\n' && !in_quotes;
        }
        FILE *stream = NULL;
        if (r != NULL) {
                r->file = file;
                stream = fopencookie(r, "r", functions);
        }
        if (stream == NULL) {
                (void) fclose(file);
                free(r);
                errno = plain ? ENOMEM : EILSEQ;
        }
        return stream;
}

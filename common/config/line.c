#include "config/line.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

/* Returns the size of the blank at p. 0: there is none. A blank that isn't ASCII counts, too, as it
 * comes with text from a web page. */
static size_t blank_size(const char *p) {
        static const char *const others[] = { "\xC2\xA0",     "\xE2\x80\x89", "\xE2\x80\x8B",
                                              "\xE2\x80\xAF", "\xE3\x80\x80", "\xEF\xBB\xBF" };
        if (isspace((unsigned char) *p))
                return 1;
        for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
                if (strncmp(p, others[i], strlen(others[i])) == 0)
                        return strlen(others[i]);
        return 0;
}

char *config_trim(char *text) {
        char *end;
        while (blank_size(text) > 0)
                text += blank_size(text);
        end = text;
        for (char *p = text; *p != '\0';) {
                size_t blank = blank_size(p);
                p += blank > 0 ? blank : 1;
                if (blank == 0)
                        end = p;
        }
        *end = '\0';
        return text;
}

/* Cuts off a comment. A '#' at the start or behind a blank begins one. */
static void cut_comment(char *text) {
        for (size_t blank = 1; *text != '\0'; text += blank > 0 ? blank : 1) {
                if (*text == '#' && blank > 0) {
                        *text = '\0';
                        return;
                }
                blank = blank_size(text);
        }
}

/* Returns what stands between the quotes of a value. Only a comment may follow them. NULL: it isn't
 * so. */
static char *unquote(char *value) {
        char *end = strchr(value + 1, *value);
        if (end == NULL)
                return NULL;
        *end = '\0';
        cut_comment(end + 1);
        return *config_trim(end + 1) == '\0' ? value + 1 : NULL;
}

/* Another reading of a value without quotes: a comment of other programs behind it, or quotes that a
 * word processor has made. NULL: nothing else. */
static const char *other_meaning(const char *value) {
        static const char *const quotes[] = { "“", "”", "„", "«", "»", "‘", "’", "‚", "`" };
        for (size_t i = 0; i < sizeof quotes / sizeof quotes[0]; i++)
                if (strncmp(value, quotes[i], strlen(quotes[i])) == 0)
                        return "quote a value with plain \" or ' characters";
        for (const char *p = value; *value != '{' && *value != '[' && *p != '\0'; p++) /* JSON is more than a value */
                if (blank_size(p) > 0 && (p[1] == ';' || strncmp(p + 1, "//", 2) == 0))
                        return "a comment begins with #";
        return NULL;
}

config_line config_line_split(char *line) {
        line = config_trim(line);
        if (*line == '\0' || *line == '#')
                return (config_line) { .kind = CONFIG_LINE_BLANK, .name = "" };
        char *equals = strchr(line, '=');
        if (equals == NULL)
                return (config_line) { .kind = CONFIG_LINE_NO_VALUE, .name = line };
        *equals = '\0';
        char *name = config_trim(line), *value = config_trim(equals + 1);
        if (*value == '"' || *value == '\'') {
                value = unquote(value);
                return (config_line) { .kind = value != NULL ? CONFIG_LINE_SETTING : CONFIG_LINE_OPEN_QUOTE,
                                       .name = name, .value = value };
        }
        cut_comment(value);
        value = config_trim(value);
        return (config_line) { CONFIG_LINE_SETTING, name, value, other_meaning(value) };
}

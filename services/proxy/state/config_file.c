#include "state/config_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "config/line.h"

#define INSTALLED_DIRECTORY "/etc/rq-proxy/"
#define complain(problem, ...) (rq_buf_printf(problem, __VA_ARGS__) < 0 ? RQ_ENOMEM : RQ_ECONFIG)

enum { FILE_BYTES_MAX = 64 * 1024, VARIABLES_MAX = 256 };

typedef struct variable { const char *name, *value; variable_kind kind; } variable;

/* Returns what is wrong with the line, or NULL. No message repeats a value, which may be a password. */
static const char *split(char *line, variable_lookup lookup, variable *ret_variable) {
        char *equals = strchr(line, '=');
        if (equals == NULL)
                return "write NAME=VALUE, as in " VARIABLE_PREFIX "NODES=http://db1:4001";
        *equals = '\0';
        char *name = config_trim(line), *value = config_trim(equals + 1);
        const size_t size = strlen(value);
        const bool is_quoted = value[0] == '"' || value[0] == '\'';
        if (name[0] == '\0' || name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")] != '\0')
                return "write only a variable's name before the =. For example, -ca-cert is " VARIABLE_PREFIX "CA_CERT";
        if (is_quoted && strchr(value + 1, value[0]) != value + size - 1)
                return "the closing quote must end the line";
        if (value[0] != '\'' && strchr(value, '\\') != NULL)
                return "put a value with a backslash in single quotes, on one line";
        if (is_quoted)
                value[size - 1] = '\0';
        const bool is_ours = strncmp(name, VARIABLE_PREFIX, strlen(VARIABLE_PREFIX)) == 0;
        *ret_variable = (variable) { name, value + is_quoted, is_ours ? lookup(name) : VARIABLE_TEXT };
        return ret_variable->kind == VARIABLE_UNKNOWN ? "no flag has this variable. See rq-proxy --help" : NULL;
}

static rq_err apply(const char *path, const variable *v) {
        RQ_CLEANUP(rq_freep) char *nearby = NULL;
        const char *slash = strrchr(path, '/'), *value = v->value;
        const bool is_installed = strncmp(value, INSTALLED_DIRECTORY, strlen(INSTALLED_DIRECTORY)) == 0;
        if (v->kind == VARIABLE_PATH && value[0] != '\0' && (value[0] != '/' || is_installed)) {
                if (asprintf(&nearby, "%.*s%s", slash != NULL ? (int) (slash + 1 - path) : 0, path,
                             value + (is_installed ? strlen(INSTALLED_DIRECTORY) : 0)) < 0) {
                        nearby = NULL;
                        return RQ_ENOMEM;
                }
                if (!is_installed || access(nearby, F_OK) == 0)
                        value = nearby;
        }
        return setenv(v->name, value, 1) == 0 ? RQ_OK : RQ_ENOMEM;
}

static const char *read_text(const char *path, char text[static FILE_BYTES_MAX + 1]) {
        FILE *file = fopen(path, "re");
        if (file == NULL)
                return strerror(errno);
        const size_t size = fread(text, 1, FILE_BYTES_MAX, file);
        const int error = ferror(file) ? errno : 0;
        (void) fclose(file);
        text[size] = '\0';
        return error != 0                                       ? strerror(error)
               : size == FILE_BYTES_MAX || strlen(text) != size ? "it is not UTF-8 text of less than 64 KiB" : NULL;
}

rq_err config_file_apply(const char *path, variable_lookup lookup, rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *text = calloc(1, FILE_BYTES_MAX + 1);
        variable variables[VARIABLES_MAX];
        size_t count = 0, number = 1;
        if (text == NULL)
                return RQ_ENOMEM;
        const char *why = read_text(path, text);
        if (why != NULL)
                return complain(problem, "-config: cannot read %s: %s", path, why);
        char *rest = text + (strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0);
        for (char *line; (line = strsep(&rest, "\n")) != NULL; number++) {
                line = config_trim(line);
                if (line[0] == '\0' || line[0] == '#' || line[0] == ';')
                        continue;
                why = count < VARIABLES_MAX ? split(line, lookup, &variables[count++]) : "more than 256 variables";
                if (why != NULL)
                        return complain(problem, "%s, line %zu: %s", path, number, why);
                if ((getenv(variables[count - 1].name) ?: "")[0] != '\0')
                        count--;
        }
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < count; i++)
                r = apply(path, &variables[i]);
        return r;
}

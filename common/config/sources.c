/* Where values come from: defaults, the command line, the environment, and the file of -config. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "config/line.h"
#include "config/values.h"

/* --- values --------------------------------------------------------------- */

enum { LINE_BYTES_MAX = 64 * 1024 }; /* in the file */

void config_environment_name(const char *name, char *out, size_t size) {
        size_t used = (size_t) snprintf(out, size, "RQ_%s", name);
        for (size_t i = 3; i < used && i + 1 < size; i++)
                out[i] = out[i] == '-' ? '_' : (char) toupper((unsigned char) out[i]);
}

void config_where_text(const rq_config *config, const rq_flag *flag, origin from, uint32_t line, char *out,
                       size_t size) {
        switch (from) {
        case ORIGIN_DEFAULT:
        case ORIGIN_COMMAND_LINE: (void) snprintf(out, size, "-%s", flag->name); break;
        case ORIGIN_ENVIRONMENT: config_environment_name(flag->name, out, size); break;
        case ORIGIN_FILE: (void) snprintf(out, size, "%s:%u: %s", text_of(config, "config"), line, flag->name); break;
        }
}

/* Sets a value from one of the sources. It also checks a value that a stronger origin has overruled
 * already: a mistake in the file must not show up only when a flag is taken off. */
static rq_err config_set_value(loader *l, size_t index, const char *text, origin from, uint32_t line) {
        const rq_flag *flag = rq_flag_at(index);
        flag_value *value = &l->config->values[index];
        char where[WHERE_BYTES], complaint[PATH_MAX + 256];
        int64_t number;

        if (config_read_flag(flag, text, &number, complaint, sizeof complaint) < 0) {
                config_where_text(l->config, flag, from, line, where, sizeof where);
                return complain(&l->problem, "%s: %s", where, complaint);
        }
        if (from < value->from)
                return RQ_OK;
        char *copy = strdup(text);
        if (copy == NULL)
                return RQ_ENOMEM;
        free(value->text);
        *value = (flag_value) { .text = copy, .number = number, .from = from, .line = line };
        return RQ_OK;
}

rq_err config_set_defaults(loader *l) {
        rq_err r = RQ_OK;
        for (size_t i = 0; i < rq_flag_count() && r == RQ_OK; i++) {
                r = config_set_value(l, i, rq_flag_at(i)->initial, ORIGIN_DEFAULT, 0);
                rq_assert(r != RQ_ECONFIG); /* the catalog would be wrong */
        }
        return r;
}

/* --- sources -------------------------------------------------------------- */

static rq_err unknown_flag(loader *l, const char *where, const char *prefix, rq_bytes name) {
        while (name.size > 0 && name.data[0] == '-')
                name = rq_bytes_of(name.data + 1, name.size - 1);
        const rq_flag *nearest = rq_flag_nearest(name);
        char wanted[64];
        if (nearest == NULL)
                return complain(&l->problem, "%s: no such flag (see --help-all)", where);
        (void) snprintf(wanted, sizeof wanted, "%s%s", prefix, nearest->name);
        if (strcmp(prefix, "RQ_") == 0)
                config_environment_name(nearest->name, wanted, sizeof wanted);
        return complain(&l->problem, "%s: no such flag; did you mean %s?", where, wanted);
}

/* Reads the flag argv[*i] and its value. Leaves *i at the last word used. */
static rq_err read_flag(loader *l, int argc, char **argv, int *i) {
        const char *word = argv[*i];
        const char *name = word + (word[1] == '-' ? 2 : 1);
        const char *equals = strchr(name, '=');
        size_t name_size = equals != NULL ? (size_t) (equals - name) : strlen(name);

        if (name_size == 0 || name[0] == '-')
                return complain(&l->problem, "bad flag syntax: %s", word);
        if (name_size == 1 && name[0] == 'h' && equals == NULL)
                name = "help", name_size = 4;
        size_t index = rq_flag_find(rq_bytes_of(name, name_size));
        if (index == rq_flag_count())
                return unknown_flag(l, word, "-", rq_bytes_of(name, name_size));

        const char *value = equals != NULL ? equals + 1 : "true";
        if (equals == NULL && rq_flag_at(index)->type != RQ_FLAG_BOOL) {
                if (*i + 1 >= argc)
                        return complain(&l->problem, "flag needs an argument: -%s", rq_flag_at(index)->name);
                value = argv[++*i];
        }
        return config_set_value(l, index, value, ORIGIN_COMMAND_LINE, 0);
}

rq_err config_read_command_line(loader *l, int argc, char **argv) {
        int i = 1;
        for (; i < argc && argv[i][0] == '-' && argv[i][1] != '\0'; i++) {
                if (strcmp(argv[i], "--") == 0) {
                        i++;
                        break;
                }
                rq_err r = read_flag(l, argc, argv, &i);
                if (r < 0)
                        return r;
        }
        if (i >= argc)
                return RQ_OK;
        if (i + 1 < argc) {
                rq_err r = complain(&l->problem, "arguments after data directory (%s) are not accepted ([", argv[i]);
                for (int k = i + 1; k < argc && r == RQ_ECONFIG; k++)
                        r = complain(&l->problem, "%s%s", argv[k], k + 1 < argc ? " " : "])");
                return r;
        }
        if (value_of(l->config, "data-dir")->from == ORIGIN_COMMAND_LINE)
                return complain(&l->problem, "data directory given twice: -data-dir %s and %s",
                                text_of(l->config, "data-dir"), argv[i]);
        return config_set_value(l, flag_index("data-dir"), argv[i], ORIGIN_COMMAND_LINE, 0);
}

/* Whether the platform has set this variable. Kubernetes and Docker describe each service to all
 * others in variables that begin with its name. For a service called "rq", or "rq-http", these are
 * RQ_SERVICE_HOST, RQ_SERVICE_PORT_API, RQ_PORT=tcp://10.0.0.1:4001, RQ_PORT_4001_TCP_ADDR,
 * RQ_ENV_PATH, RQ_NAME=/app/rq. */
static bool is_of_platform(const char *variable) {
        const char *value = strchr(variable, '=') + 1;
        RQ_CLEANUP(rq_freep) char *name = strndup(variable, (size_t) (value - 1 - variable));
        if (name == NULL)
                return false;
        const size_t size = strlen(name);
        for (const char *port = name; (port = strstr(port, "_PORT_")) != NULL; port++)
                if (isdigit((unsigned char) port[6]))
                        return true;
        return strstr(name, "_SERVICE_HOST") != NULL || strstr(name, "_SERVICE_PORT") != NULL ||
               strstr(name, "_ENV_") != NULL ||
               (size > 5 && strcmp(name + size - 5, "_PORT") == 0 && strstr(value, "://") != NULL) ||
               (size > 5 && strcmp(name + size - 5, "_NAME") == 0 && value[0] == '/');
}

static bool is_no_configuration(const char *variable) {
        return strncmp(variable, "RQ_INTERNAL_", 12) == 0 || strncmp(variable, "RQ_TEST_", 8) == 0 ||
               strncmp(variable, "RQ_PROXY_", 9) == 0;
}

rq_err config_read_environment(loader *l) {
        for (char **entry = environ; entry != NULL && *entry != NULL; entry++) {
                const char *equals = strchr(*entry, '=');
                if (strncmp(*entry, "RQ_", 3) != 0 || equals == NULL || is_no_configuration(*entry))
                        continue;
                char where[128], name[128];
                (void) snprintf(where, sizeof where, "%.*s", (int) (equals - *entry), *entry);
                (void) snprintf(name, sizeof name, "%s", where + 3);
                for (char *p = name; *p != '\0'; p++)
                        *p = *p == '_' ? '-' : (char) tolower((unsigned char) *p);

                size_t index = rq_flag_find(rq_bytes_text(name));
                if (index == rq_flag_count() && is_of_platform(*entry))
                        continue;
                if (index == rq_flag_count())
                        return unknown_flag(l, where, "RQ_", rq_bytes_text(name));
                if (rq_flag_at(index)->command_line_only)
                        return complain(&l->problem, "%s: allowed only on the command line", where);
                rq_err r = config_set_value(l, index, equals + 1, ORIGIN_ENVIRONMENT, 0);
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}

static rq_err read_file_line(loader *l, char *line, uint32_t number, uint32_t *seen) {
        char where[WHERE_BYTES];
        const config_line parts = config_line_split(line);
        const char *name = parts.name, *value = parts.value;
        if (parts.kind == CONFIG_LINE_BLANK)
                return RQ_OK;
        if (parts.kind == CONFIG_LINE_NO_VALUE)
                return complain(&l->problem, "%s:%u: expected 'name = value', found \"%s\"", l->file, number, name);
        (void) snprintf(where, sizeof where, "%s:%u: %s", l->file, number, name);
        if (parts.kind == CONFIG_LINE_OPEN_QUOTE)
                return complain(&l->problem, "%s: the value has no closing quote at its end", where);
        size_t index = rq_flag_find(rq_bytes_text(name));
        if (index == rq_flag_count())
                return unknown_flag(l, where, "", rq_bytes_text(name));
        if (rq_flag_at(index)->command_line_only || rq_flag_at(index)->not_in_file)
                return complain(&l->problem, "%s: not allowed in a configuration file", where);
        if (seen[index] != 0)
                return complain(&l->problem, "%s: already set in line %u", where, seen[index]);
        seen[index] = number;
        const char *other = parts.doubt;
        const rq_flag *flag = rq_flag_at(index);
        if (other != NULL && (flag->type != RQ_FLAG_STRING || flag->choices != NULL))
                return complain(&l->problem, "%s: %s", where, other);
        /* In 0.1 it was the value, and a node may be called so. */
        rq_buf *doubts = &l->config->doubts;
        if (other != NULL && rq_buf_printf(doubts, "%s%s", doubts->size > 0 ? ", " : "", where) < 0)
                return RQ_ENOMEM;
        return config_set_value(l, index, value, ORIGIN_FILE, number);
}

static void fclosep(FILE **file) {
        if (*file != NULL)
                (void) fclose(*file);
}

/* Reads a line with what ends it (a line feed, or a carriage return alone), and puts a NUL behind
 * it. Returns its size. 0: nothing is left. LINE_BYTES_MAX: the line is longer than that. */
static size_t read_line(FILE *file, char line[static LINE_BYTES_MAX + 1]) {
        size_t size = 0;
        int c = 0;
        while (size < LINE_BYTES_MAX && c != '\n' && (c = getc(file)) != EOF) {
                line[size++] = (char) c;
                if (c == '\r' && ungetc(getc(file), file) != '\n')
                        break;
        }
        line[size] = '\0';
        return size;
}

rq_err config_read_file(loader *l) {
        RQ_CLEANUP(fclosep) FILE *file = NULL;
        RQ_CLEANUP(rq_freep) char *line = malloc(LINE_BYTES_MAX + 1);
        RQ_CLEANUP(rq_freep) uint32_t *seen = calloc(rq_flag_count(), sizeof *seen);
        size_t size;
        rq_err r = RQ_OK;

        l->file = text_of(l->config, "config");
        if (l->file[0] == '\0')
                return RQ_OK;
        if (seen == NULL || line == NULL)
                return RQ_ENOMEM;
        file = fopen(l->file, "re");
        if (file == NULL)
                return complain(&l->problem, "cannot read configuration file %s: %s", l->file, strerror(errno));
        errno = 0;
        for (uint32_t number = 1; r == RQ_OK && (size = read_line(file, line)) > 0; number++) {
                if (number == 1 && (strncmp(line, "\xFF\xFE", 2) == 0 || strncmp(line, "\xFE\xFF", 2) == 0))
                        return complain(&l->problem, "%s: the file is UTF-16: save it as UTF-8", l->file);
                if (strlen(line) != size)
                        return complain(&l->problem, "%s:%u: not a text file", l->file, number);
                if (size == LINE_BYTES_MAX)
                        return complain(&l->problem, "%s:%u: a line of %d bytes or more", l->file, number,
                                        LINE_BYTES_MAX);
                /* Some editors begin a text with this mark. */
                bool marked = number == 1 && strncmp(line, "\xEF\xBB\xBF", 3) == 0;
                r = read_file_line(l, marked ? line + 3 : line, number, seen);
        }
        if (r == RQ_OK && ferror(file))
                return complain(&l->problem, "cannot read configuration file %s: %s", l->file, strerror(errno));
        return r;
}

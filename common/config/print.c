/* The output of --help, --version, --print-config; and the file that rq_config_text() writes. */
#include <ctype.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "config/rqd_commands.h"
#include "config/values.h"

/* Tells whose flags a program shows. A service shows the flags that it uses. The launcher shows
 * all, since it passes them on. */
uint32_t config_users_of(const char *program) {
        static const struct { const char *program; uint32_t user; } users[] = {
                { "rq-gateway", RQ_USED_GATEWAY }, { "rq-consensus", RQ_USED_CONSENSUS }, { "rq-store", RQ_USED_STORE },
                { "rq-backup", RQ_USED_BACKUP }, { "rq-discovery", RQ_USED_DISCOVERY },
                { "rq-cdc", RQ_USED_CDC },
        };
        for (size_t i = 0; i < sizeof users / sizeof users[0]; i++)
                if (strcmp(program, users[i].program) == 0)
                        return users[i].user;
        return 0;
}

bool config_has_default(const rq_config *c, size_t index) {
        const rq_flag *flag = rq_flag_at(index);
        const flag_value *value = &c->values[index];
        int64_t number = 0;
        char complaint[256];
        if (flag->type == RQ_FLAG_STRING)
                return flag->choices != NULL ? strcasecmp(value->text, flag->initial) == 0
                                             : strcmp(value->text, flag->initial) == 0;
        if (config_read_flag(flag, flag->initial, &number, complaint, sizeof complaint) < 0)
                rq_assert(false);
        return value->number == number;
}

/* Makes a path absolute, without "//", "/./" and a last '/'. ".." stays, since a link may be before
 * it. */
rq_err config_absolute_path(const char *path, char **ret_path, rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *base = NULL;
        RQ_CLEANUP(rq_freep) char *joined = NULL;
        if (path[0] != '/') {
                base = getcwd(NULL, 0);
                if (base == NULL)
                        return complain(problem, "%s: the current directory is unknown: %s", path, strerror(errno));
        }
        if (asprintf(&joined, "%s/%s", base != NULL ? base : "", path) < 0) {
                joined = NULL;
                return RQ_ENOMEM;
        }

        char *out = joined;
        for (const char *p = joined; *p != '\0';) {
                size_t size = strcspn(p + 1, "/") + 1; /* "/part" */
                if (size > 1 && !(size == 2 && p[1] == '.')) {
                        memmove(out, p, size);
                        out += size;
                }
                p += size;
        }
        if (out == joined)
                *out++ = '/';
        *out = '\0';
        *ret_path = RQ_TAKE(joined, NULL);
        return RQ_OK;
}

bool config_is_file(const rq_flag *flag, const char *value) {
        if (flag->value == NULL)
                return false;
        return strcmp(flag->value, "FILE") == 0 || strcmp(flag->value, "PATHS") == 0 ||
               (strcmp(flag->value, "JSON") == 0 && value[strspn(value, " \t\r\n")] != '{') ||
               (strcmp(flag->value, "FILE|URL") == 0 && strcmp(value, "stdout") != 0 && strstr(value, "://") == NULL);
}

/* --- on a terminal ---------------------------------------------------------- */

/* Returns the value that counts: a default that depends on other flags is filled in. */
static const char *effective_text(const rq_config *c, const char *name) {
        if (strcmp(name, "data-dir") == 0 && c->data_dir != NULL)
                return c->data_dir;
        if (strcmp(name, "run-dir") == 0 && c->run_dir != NULL)
                return c->run_dir;
        if (strcmp(name, "node-id") == 0)
                return rq_config_node_id(c);
        if (strcmp(name, "http-adv-addr") == 0)
                return rq_config_http_adv_addr(c);
        if (strcmp(name, "raft-adv-addr") == 0)
                return rq_config_raft_adv_addr(c);
        return text_of(c, name);
}

/* Prints a file that -config takes, without what is secret. */
void config_print(const rq_config *c) {
        for (size_t i = 0; i < rq_flag_count(); i++) {
                const rq_flag *flag = rq_flag_at(i);
                const flag_value *value = &c->values[i];
                char variable[128];
                if (flag->command_line_only)
                        continue;
                const char *text = effective_text(c, flag->name);
                if (flag->secret && text[0] != '\0')
                        text = "(not shown)";
                (void) printf("%s%s = %s  # ", flag->not_in_file ? "# " : "", flag->name, text);
                switch (value->from) {
                case ORIGIN_DEFAULT: (void) printf("default"); break;
                case ORIGIN_FILE: (void) printf("%s:%u", text_of(c, "config"), value->line); break;
                case ORIGIN_ENVIRONMENT:
                        config_environment_name(flag->name, variable, sizeof variable);
                        (void) printf("%s in the environment", variable);
                        break;
                case ORIGIN_COMMAND_LINE: (void) printf("command line"); break;
                }
                (void) printf("%s\n", flag->status == RQ_FLAG_NO_EFFECT ? " [no effect yet]" : "");
        }
}

void config_print_version(const char *program) {
        const uint32_t user = config_users_of(program);
        struct utsname system = {0};
        (void) uname(&system);
        (void) printf("%s %s %s %s", program, RQ_VERSION, system.sysname, system.machine);
        if (user == 0 || user == RQ_USED_STORE) /* the launcher answers for the store */
                (void) printf(" sqlite%s", SQLITE_VERSION);
#ifdef __clang__
        (void) printf(" (compiler %s)\n", __VERSION__);
#else
        (void) printf(" (compiler gcc %s)\n", __VERSION__);
#endif
}

enum { HELP_INDENT = 30, HELP_COLUMNS = 80 };

/* Continues a line at *column, and wraps between words. */
static void print_words(const char *text, int *column) {
        while (*text != '\0') {
                const int size = (int) strcspn(text, " ");
                if (*column + 1 + size > HELP_COLUMNS)
                        *column = printf("\n%*s", HELP_INDENT - 1, "") - 1;
                *column += printf(" %.*s", size, text);
                text += size + (text[size] == ' ');
        }
}

static void print_flag(const rq_flag *flag) {
        char initial[64];
        int column = printf("  %s%s", flag->group == RQ_GROUP_ACTIONS ? "--" : "-", flag->name);
        if (flag->value != NULL)
                column += printf(" %s", flag->value);
        if (column > HELP_INDENT - 2)
                column = printf("\n") - 1;
        column += printf("%*s", HELP_INDENT - 1 - column, "");
        print_words(flag->help, &column);
        (void) snprintf(initial, sizeof initial, "(default: %s)", flag->initial);
        if (flag->initial[0] != '\0' && flag->group != RQ_GROUP_ACTIONS)
                print_words(initial, &column);
        if (flag->status == RQ_FLAG_LATER)
                print_words("[not available yet]", &column);
        if (flag->status == RQ_FLAG_IGNORED)
                print_words("[accepted and ignored]", &column);
        if (flag->status == RQ_FLAG_NO_EFFECT)
                print_words("[no effect yet]", &column);
        (void) printf("\n");
}

/* Prints flags in groups, with their defaults. users: RQ_USED_...; 0: all. */
static void print_flags(uint32_t users, bool only_common) {
        for (rq_flag_group group = 0; group < RQ_GROUP_COUNT; group++) {
                bool titled = false;
                for (size_t i = 0; i < rq_flag_count(); i++) {
                        const rq_flag *flag = rq_flag_at(i);
                        if (flag->group != group || (users != 0 && (flag->used_by & users) == 0) ||
                            (only_common && !flag->common))
                                continue;
                        if (!titled)
                                (void) printf("\n%s:\n", rq_flag_group_title(group));
                        titled = true;
                        print_flag(flag);
                }
        }
}

void config_print_help(const char *program, bool all) {
        const uint32_t users = config_users_of(program);
        const bool only_common = !all && users == 0; /* a service lists all of its own flags */
        (void) printf("Usage: %s [flags] DATA_DIR\n", program);
        if (strcmp(program, "rqd") == 0)
                (void) printf("       rqd COMMAND [ARGUMENTS]\n"
                              "\n"
                              "Runs a node of rq, a SQLite database replicated with Raft, in DATA_DIR.\n"
                              "\n"
                              "Commands (see rqd COMMAND --help):\n"
                              "%s", RQD_COMMANDS_HELP);
        if (users != 0)
                (void) printf("\nAll programs of a node accept the same flags. %s uses these:\n", program);
        print_flags(users, only_common);
        (void) printf("\n"
                      "A flag can also be set in the environment (RQ_HTTP_ADDR) or in the -config file\n"
                      "(http-addr = localhost:4001). The command line overrides the environment, which\n"
                      "overrides the file. Durations: 300ms, 5s, 1h30m. Sizes: 4096, 512KiB, 64MiB.\n");
        if (only_common)
                (void) printf("\nThese are the common flags. rqd --help-all lists all of them.\n");
}

/* --- a file ----------------------------------------------------------------- */

static bool fits_a_line(const char *text) {
        return strpbrk(text, "#\r\n") == NULL && !isspace((unsigned char) text[0]) && text[0] != '"' && text[0] != '\'';
}

/* Marks around a value that could be taken for more than one (rq_config_doubts()). */
static const char *marks_around(const char *text) {
        bool is_plain = true;
        for (const char *p = text; *p != '\0'; p++)
                is_plain = is_plain && *p > ' ' && *p != '`';
        return is_plain || strchr(text, '"') != NULL ? "" : "\"";
}

/* Appends the path of one file, whose name may have a comma, or those of several, with commas
 * between them. */
static rq_err append_paths(const rq_flag *flag, const char *list, rq_buf *text, rq_buf *problem) {
        const char *separator = strcmp(flag->value, "PATHS") == 0 ? "," : "";
        RQ_CLEANUP(rq_freep) char *copy = strdup(list);
        rq_err r = copy != NULL ? RQ_OK : RQ_ENOMEM;
        const char *one, *comma = "";
        for (char *rest = copy; r >= 0 && (one = strsep(&rest, separator)) != NULL; comma = ",") {
                RQ_CLEANUP(rq_freep) char *path = NULL;
                if (one[0] != '\0')
                        r = config_absolute_path(one, &path, problem);
                if (r >= 0)
                        r = rq_buf_printf(text, "%s%s", comma, path != NULL ? path : "");
        }
        return r;
}

rq_err rq_config_text(const rq_config *config, rq_buf *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_err r = RQ_OK;
        for (size_t i = 0; i < rq_flag_count() && r >= 0; i++) {
                const rq_flag *flag = rq_flag_at(i);
                const char *value = config->values[i].text;
                bool place = strcmp(flag->name, "data-dir") == 0 || strcmp(flag->name, "run-dir") == 0;
                const bool is_file = config_is_file(flag, value);
                /* Giving -fk is a choice, even with its default. */
                const bool is_choice = strcmp(flag->name, "fk") == 0 && rq_config_is_set(config, "fk");
                if (place || flag->command_line_only || flag->not_in_file || (flag->secret && !is_file) ||
                    (config_has_default(config, i) && !is_choice) || !fits_a_line(value))
                        continue;
                r = rq_buf_printf(text, "%s = ", flag->name);
                if (r >= 0 && is_file)
                        r = append_paths(flag, value, text, &problem);
                else if (r >= 0)
                        r = rq_buf_printf(text, "%s%s%s", marks_around(value), value, marks_around(value));
                if (r >= 0)
                        r = rq_buf_append_text(text, "\n");
        }
        return r;
}

rq_err rq_config_changed(const rq_config *config, const rq_config *now, rq_buf *ret_names) {
        rq_err r = RQ_OK;
        for (size_t i = 0; i < rq_flag_count() && r >= 0; i++) {
                const rq_flag *flag = rq_flag_at(i);
                const flag_value *a = &config->values[i], *b = &now->values[i];
                const bool same = flag->type == RQ_FLAG_STRING ? strcmp(a->text, b->text) == 0 : a->number == b->number;
                if (!same && !flag->command_line_only && strcmp(flag->name, "log-level") != 0)
                        r = rq_buf_printf(ret_names, "%s%s", ret_names->size > 0 ? ", " : "", flag->name);
        }
        return r;
}

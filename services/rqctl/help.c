#include "help.h"

#include <ctype.h>

#include "backups/tasks.h"
#include "base/assert.h"
#include "client/options/connection.h"
#include "client/show/text.h"
#include "databases/tasks.h"
#include "history/tasks.h"
#include "host/tasks.h"
#include "options.h"
#include "setup/tasks.h"

/* Whether a later row has an option of the same name. The general help lists only the last one. */
static bool is_repeated(size_t row) {
        const size_t size = strcspn(option_table[row].name, " ");
        for (size_t i = row + 1; i < option_count; i++)
                if (strcspn(option_table[i].name, " ") == size &&
                    strncmp(option_table[i].name, option_table[row].name, size) == 0)
                        return true;
        return false;
}

static void print_option(const char *name, const char *help) {
        char indented[64];
        (void) snprintf(indented, sizeof indented, "      %s", name);
        text_put_entry(stdout, indented, help);
}

static void print_heading(const char *text) {
        enum { WIDTH = 79 };
        (void) putchar('\n');
        for (const char *end; strlen(text) > WIDTH && (end = memrchr(text, ',', WIDTH)) != NULL; text = end + 2)
                (void) printf("%.*s,\n", (int) (end - text), text);
        (void) printf("%s:\n", text);
}

static void print_general_options(bool has_json, bool asks) {
        if (has_json)
                text_put_entry(stdout, "  -j, --json", "print results, and errors on stderr, as JSON");
        if (asks)
                print_option("--yes", "do not ask for confirmation");
        text_put_entry(stdout, "  -h, --help", "print this help");
}

void help_print(void) {
        (void) puts("Usage: rqctl [options] COMMAND [ARGUMENTS]\n\n"
                    "Administers an rq cluster. rqctl COMMAND --help describes one command.");
        for (const control_task *c = task_table; c->name != NULL; c++) {
                char call[64];
                if (c->group != NULL)
                        (void) printf("\n%s:\n", c->group);
                (void) snprintf(call, sizeof call, "  %s %s", c->name, c->arguments);
                if (c->help != NULL)
                        text_put_entry(stdout, call, c->help);
        }
        (void) puts("\nGeneral options:");
        print_general_options(true, true);
        text_put_entry(stdout, "  -v, --version", "print the version");
        (void) puts("\nConnection options:");
        connection_print_help();
        char heading[OPTION_TEXT_BYTES], last_heading[OPTION_TEXT_BYTES] = "";
        for (size_t i = 0; i < option_count; i++) {
                if (is_repeated(i))
                        continue;
                if (strcmp(option_list_tasks("Options for", i, heading), last_heading) != 0)
                        print_heading(heading);
                memcpy(last_heading, heading, sizeof heading);
                print_option(option_table[i].name, option_table[i].help);
        }
        (void) puts("\n$RQLITE_HOST (http://HOST:PORT) applies if none of -H, -p and -s is given.\n\n"
                    "Exit status: 0 success, 1 a failure or a problem in the cluster, 2 wrong usage.");
}

void help_print_task(const control_task *task) {
        rq_assert(task->help != NULL || task > task_table);
        const char *help = task->help != NULL ? task->help : task[-1].help; /* an older name follows its task */
        (void) printf("Usage: rqctl [options] %s %s\n\n%c%s.\n\nOptions:\n", task->name, task->arguments,
                      toupper((unsigned char) help[0]), help + 1);
        for (size_t i = 0; i < option_count; i++)
                if (option_applies_to(i, task))
                        print_option(option_table[i].name, option_table[i].help);
        if (task_takes_database(task))
                print_option("--database NAME", "use this database");
        print_general_options(task->no_json == NULL,
                              task->question != NULL || task->run == control_undo || task->run == control_recover ||
                                      task->run == control_foreign_keys_on || task->run == control_install ||
                                      task->run == control_database_restore || task->run == control_backups_restore);
        (void) puts("\nrqctl --help lists the connection options. See also man rqctl.");
}

#include "help.h"

#include <ctype.h>

#include "base/assert.h"
#include "client/options/connection.h"
#include "client/show/text.h"
#include "options.h"
#include "task/tasks.h"

/* Whether a later row has the same option. The general help lists only the last one. */
static bool is_repeated(const option_row *row) {
        for (const option_row *later = row + 1; later->name != NULL; later++)
                if (later->id == row->id)
                        return true;
        return false;
}

static void print_heading(const char *text) {
        enum { WIDTH = 79 };
        (void) putchar('\n');
        for (const char *end; strlen(text) > WIDTH && (end = memrchr(text, ',', WIDTH)) != NULL; text = end + 2)
                (void) printf("%.*s,\n", (int) (end - text), text);
        (void) printf("%s:\n", text);
}

static bool is_useful_for(const option_row *row, const control_task *task) {
        switch (row->id) {
        case OPTION_JSON: return task->no_json == NULL;
        case OPTION_YES: return task->asks;
        default: return row->id != OPTION_VERSION;
        }
}

/* task: NULL for the general help. */
static void print_general_options(const control_task *task) {
        for (const option_row *row = option_table; row->name != NULL; row++)
                if (row->tasks == NULL && (task == NULL || is_useful_for(row, task)))
                        option_print_help(row);
}

static void print_command(const control_task *task) {
        char call[64];
        (void) snprintf(call, sizeof call, "  %s %s", task->name, task->arguments);
        if (task->help != NULL)
                text_put_entry(stdout, call, task->help);
}

void help_print(void) {
        (void) puts("Usage: rqctl [options] COMMAND [ARGUMENTS]\n\n"
                    "Administers an rq cluster. rqctl COMMAND --help describes one command.");
        for (const control_task *c = task_table; c->name != NULL; c++) {
                if (c->group != NULL)
                        (void) printf("\n%s:\n", c->group);
                print_command(c);
        }
        (void) puts("\nGeneral options:");
        print_general_options(NULL);
        (void) puts("\nConnection options:");
        connection_print_help();
        char heading[OPTION_TEXT_BYTES], last_heading[OPTION_TEXT_BYTES] = "";
        for (const option_row *row = option_table; row->name != NULL; row++) {
                if (row->tasks == NULL || is_repeated(row))
                        continue;
                if (strcmp(option_list_tasks("Options for", row->tasks, heading), last_heading) != 0)
                        print_heading(heading);
                memcpy(last_heading, heading, sizeof heading);
                option_print_help(row);
        }
        (void) puts("\n$RQLITE_HOST (http://HOST:PORT) applies if none of -H, -p and -s is given.\n\n"
                    "Exit status: 0 success, 1 a failure or a problem in the cluster, 2 wrong usage.");
}

bool help_print_subcommands(const char *word) {
        bool has_any = false;
        for (const control_task *c = task_table; c->name != NULL; c++) {
                if (task_subcommand(c, word) == NULL)
                        continue;
                if (!has_any)
                        (void) printf("Usage: rqctl [options] %s SUBCOMMAND [ARGUMENTS]\n\n", word);
                has_any = true;
                print_command(c);
        }
        if (has_any)
                (void) printf("\nrqctl %s SUBCOMMAND --help describes one of them.\n", word);
        return has_any;
}

void help_print_task(const control_task *task) {
        rq_assert(task->help != NULL || task > task_table);
        const char *help = task->help != NULL ? task->help : task[-1].help; /* an older name follows its task */
        (void) printf("Usage: rqctl [options] %s %s\n\n%c%s.\n\nOptions:\n", task->name, task->arguments,
                      toupper((unsigned char) help[0]), help + 1);
        for (const option_row *row = option_table; row->name != NULL; row++)
                if (option_applies_to(row, task))
                        option_print_help(row);
        if (task->takes_database)
                text_put_entry(stdout, "      --database NAME", "use this database");
        print_general_options(task);
        (void) puts("\nrqctl --help lists the connection options. See also man rqctl.");
}

#include "options/option.h"

#include <stdio.h>

#include "base/assert.h"
#include "show/text.h"

void option_print_help(const option_row *row) {
        char letter[] = "   ", name[80];
        rq_assert(row->help != NULL);
        if (row->id < OPTION_LETTERS_END)
                (void) snprintf(letter, sizeof letter, "-%c,", row->id);
        (void) snprintf(name, sizeof name, "  %s --%s%s%s", letter, row->name, row->value != NULL ? " " : "",
                        row->value ?: "");
        text_put_entry(stdout, name, row->help);
}

void option_print_table(const option_row *rows) {
        for (const option_row *row = rows; row->name != NULL; row++) {
                if (row->heading != NULL)
                        (void) printf("\n%s:\n", row->heading);
                if (row->help != NULL)
                        option_print_help(row);
        }
}

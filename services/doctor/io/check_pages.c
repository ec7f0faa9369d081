#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "io/checks.h"
#include "io/own_program.h"

static const char check[] = "pages";

/* The lines are those of verify_pages_main() in the store. */
static void add_line(findings *f, const char *data_dir, const char *line) {
        const char *space = strchr(line, ' '), *text = space != NULL ? space + 1 : line;
        if (strncmp(line, "verified ", strlen("verified ")) == 0)
                (void) findings_add(f, check, FINDING_OK, "%s", text);
        else if (strncmp(line, "damaged ", strlen("damaged ")) == 0)
                finding_remedy(findings_add(f, check, CRITICAL_AS(node_down), "%s", text),
                               "check the disk of %s. A cluster member repairs itself once it runs. On a single node, "
                               "restore a backup, or see rqd accept-damage --help", data_dir);
        else
                (void) findings_add(f, check, FINDING_UNKNOWN, "%s", text);
}

void check_pages(findings *f, const rq_config *config) {
        RQ_CLEANUP(rq_freep) char *said = malloc(OWN_PROGRAM_SAID_BYTES);
        char *data_dir = (char *) (uintptr_t) rq_config_data_dir(config), *rest;
        char *const words[] = { data_dir /* takes the place of a program's name */, data_dir, NULL };
        int status;
        if (said == NULL || !own_program_run("rq-store", "verify-pages", words, said, &status) ||
            WEXITSTATUS(status) != 0) {
                (void) findings_add(f, check, FINDING_UNKNOWN, "rq-store could not verify the page checksums");
                return;
        }
        for (char *line = strtok_r(said, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
                add_line(f, data_dir, line);
}

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "io/checks.h"
#include "io/own_program.h"

static const char check[] = "log";

void check_log(findings *f, const rq_config *config) {
        RQ_CLEANUP(rq_freep) char *said = malloc(OWN_PROGRAM_SAID_BYTES);
        char *data_dir = (char *) (uintptr_t) rq_config_data_dir(config);
        char *const words[] = { data_dir /* takes the place of a program's name */, data_dir, NULL };
        int status;
        if (said == NULL || !own_program_run("rq-consensus", "verify-log", words, said, &status)) {
                (void) findings_add(f, check, FINDING_UNKNOWN, "rq-consensus could not verify the log");
                return;
        }
        said[strcspn(said, "\n")] = '\0';
        const char *error = strstr(said, "Cannot ");
        if (WEXITSTATUS(status) != 0)
                finding_remedy(findings_add(f, check, CRITICAL_AS(node_down), "%s", error != NULL ? error : said),
                               "check the disk. If the other members are running, use rqd recover --rebuild %s. "
                               "Otherwise rqd recover %s shows what can be kept", data_dir, data_dir);
        else if (error != NULL)
                (void) findings_add(f, check, FINDING_UNKNOWN, "%s", error);
        else if (said[0] != '\0')
                (void) findings_add(f, check, FINDING_OK, "%s", said);
}

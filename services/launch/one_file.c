/* main() of the one file (packaging/one-file): runs the program that argv[0] names. Under any other name, such as that
 * of a download, it is rqd. */
#include <errno.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "core/programs.h"

#define DECLARE(name, function) int function(int argc, char **argv);
RQ_PROGRAMS(DECLARE)

typedef struct program {
        const char *name;
        int (*run)(int argc, char **argv);
} program;

#define ROW(name, function) { name, function },
static const program programs[] = { RQ_PROGRAMS(ROW) ROW("rqlite", rqsql_main) /* a link that users create */ };

static const program *program_named(const char *name) {
        for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++)
                if (strcmp(name, programs[i].name) == 0)
                        return &programs[i];
        return &programs[0];
}

int main(int argc, char **argv) {
        const program *p = program_named(program_invocation_short_name);
        (void) prctl(PR_SET_NAME, p->name); /* after rq_sibling_exec(), ps would show "exe" */
        /* The system's openssl.cnf is written for another OpenSSL, and may load its modules. */
        if (getenv("OPENSSL_CONF") == NULL)
                (void) OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
        return p->run(argc, argv);
}

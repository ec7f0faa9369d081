/* A node's machine, as rqctl install sees and changes it through ssh. Functions that return false have printed a
 * message, unless the user has interrupted them. */
#ifndef RQ_RQCTL_SETUP_MACHINE_H
#define RQ_RQCTL_SETUP_MACHINE_H

#include "setup/cluster_directory.h"
#include "setup/program_file.h"
#include "task/control.h"

typedef enum machine_software {
        SOFTWARE_FOREIGN, /* a package, or units that somebody else has installed */
        SOFTWARE_COPIED,  /* the one file, from rqctl install */
        SOFTWARE_MISSING, /* also after an interrupted first installation */
} machine_software;

typedef struct machine {
        const cluster_member *node;
        machine_state state;
        machine_software software;
        char architecture[32];
        const program_file *program; /* what it is to get, or NULL */
} machine;

/* The files that can be copied: --program, and this program if it is the one file of the same version. */
typedef struct machine_programs { program_file given, own; } machine_programs;

bool machine_programs_read(control *c, machine_programs *programs);
void machine_programs_done(machine_programs *programs);

/* These change nothing. The first fills in the machine of m->node. The second chooses m->program, and checks that the
 * machine can run it. */
bool machine_inspect(control *c, machine *m);
bool machine_choose_program(control *c, machine *m, const machine_programs *programs);
/* Whether m->program is installed, and no service still runs another. */
bool machine_is_current(control *c, const machine *m, bool *ret_is_current);

/* Copies m->program to the machine, where nothing uses it yet. */
bool machine_stage(control *c, const machine *m);
/* Installs the staged program with its users and units, and restarts the services that run. */
bool machine_activate(control *c, const machine *m);
bool machine_start(control *c, const machine *m);
/* Runs the node's install.sh, which only starts a node that is installed already. */
bool machine_install_node(control *c, const machine *m);

void machine_error(control *c, const machine *m, const char *format, ...) __attribute__((format(printf, 3, 4)));

#endif

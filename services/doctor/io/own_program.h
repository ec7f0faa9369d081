/* Asks another program of the package, which is beside this one, about the node that is checked. */
#ifndef RQ_DOCTOR_IO_OWN_PROGRAM_H
#define RQ_DOCTOR_IO_OWN_PROGRAM_H

#include <stdbool.h>

enum { OWN_PROGRAM_SAID_BYTES = 16 * 1024 };

/* Output and exit status of "PROGRAM WORD ..." with the words of argv behind its first; false: it can't be run. */
bool own_program_run(const char *program, const char *word, char *const *argv, char said[static OWN_PROGRAM_SAID_BYTES],
                     int *ret_status);

#endif

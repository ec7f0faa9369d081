/* Output that is larger than the window goes through a pager, $PAGER or less. */
#ifndef RQ_CLIENT_IO_PAGER_H
#define RQ_CLIENT_IO_PAGER_H

#include <stdio.h>

/* A file for what is to be shown, on disk and without a name; NULL: there is no place. */
FILE *pager_file(void);

/* Shows the file's content on the terminal, and returns when people have left the pager. */
void pager_show(FILE *file);

#endif

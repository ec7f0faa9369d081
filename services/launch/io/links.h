/* "rqd links [DIR]": creates the symbolic links through which the one file is each of rq's programs. */
#ifndef LAUNCH_LINKS_H
#define LAUNCH_LINKS_H

/* words: those after "links", up to a NULL. Replaces nothing, and creates no link if one of the names belongs to
 * another file. Reports what it did or why it failed, and returns the exit code. */
int links_command(char *const *words);

#endif

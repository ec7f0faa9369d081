/* Which node, and as whom: flags and environment that rqsql and rqctl have in common. They are those of rqlite's shell,
 * and some more. */
#ifndef RQ_CLIENT_OPTIONS_CONNECTION_H
#define RQ_CLIENT_OPTIONS_CONNECTION_H

#include <getopt.h>

#include "options/option.h"
#include "session/session.h"

#define LOCAL_SOCKET "/run/rq/http.sock" /* of the package's node */

/* The flag of a word that is no option, with takes_words. The first URL or HOST:PORT names the node. */
enum { CONNECTION_WORD = 1 };

/* Reads all options, and sets the session's client. take_own gets the id of each of the program's own options, with its
 * value in optarg. argv stays in use; a password in it is hidden from the list of processes. optind is the first word
 * that is no option. Errors: RQ_EINVAL, after a message, and what take_own returns. */
rq_err connection_options(int argc, char **argv, session *s, const option_row *own, bool takes_words,
                          rq_err (*take_own)(void *arg, int flag), void *arg);

/* Whether the command line has the option with the value sought, even after a wrong one. Prints nothing. Call it before
 * connection_options(). */
bool connection_has_option(int argc, char **argv, const option_row *own, int sought);

/* The first word that is neither an option nor its value, or NULL. Call it before connection_options(). */
const char *connection_first_word(int argc, char **argv, const option_row *own);

/* The lines of --help about them. */
void connection_print_help(void);

#endif

/* Commands that download a database or upload a file. In each command, words[0] is its name,
 * and words[count] is NULL. Failures are reported through session_error(). */
#ifndef RQ_CLIENT_COMMANDS_DATA_H
#define RQ_CLIENT_COMMANDS_DATA_H

#include "session/session.h"

void command_backup(session *s, int count, char **words);
void command_dump(session *s, int count, char **words);
void command_restore(session *s, int count, char **words);
void command_boot(session *s, int count, char **words);
bool node_can_import(session *s);
/* Refuses a name whose WAL or journal SQLite would apply to a new file. False after a message. */
bool backup_may_replace(session *s, const char *name);
/* Refuses a SQLite file whose WAL or journal has part of its database. False after a message. As rqlite's shell, which
 * loads such a file, it only warns. */
bool load_file_is_whole(session *s, const char *name);
/* Whether this is the response to a load in which a statement has failed: status 400, with the error in the results. */
bool load_has_results(const http_answer *answer);
/* Sends a file to path of the node, without its first rows (skip), and shows the answer. */
void load_file(session *s, rq_bytes path, const char *name, unsigned long skip, const char *done);

#endif

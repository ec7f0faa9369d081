/* What begins with a dot: rqlite's commands, and some of sqlite3's and psql's. */
#ifndef RQ_RQSQL_INTERPRETER_COMMANDS_H
#define RQ_RQSQL_INTERPRETER_COMMANDS_H

#include "client/session/session.h"

enum { COMMAND_WORDS_MAX = 16 };

typedef struct command {
        const char *name;       /* without its dot */
        const char *arguments, *help;
        void (*run)(session *s, int count, char **words); /* words[0] is the name; there are count and a NULL */
        int least;              /* so many arguments, or more */
        const char *choices;    /* for completion: words with blanks between them; FILE, TABLE, FILE TABLE; or NULL */
} command;

/* Runs a line such as ".mode csv". */
void command_run(session *s, rq_bytes line);

/* The table of those with a dot; the last has no name. */
extern const command commands[];

/* Finds one by what people type: .mode, .mod, \dt. NULL: there is none. */
const command *command_named(const char *typed);

/* Appends the names that begin so, with their dot or backslash, and a NUL behind each. */
void command_add_names(rq_buf *to, rq_bytes typed);

/* --- in commands_output.c */
void command_output(session *s, int count, char **words);
void command_once(session *s, int count, char **words);
void command_separator(session *s, int count, char **words);
void command_width(session *s, int count, char **words);

/* --- in commands_copy.c: text is all that follows \copy */
void command_copy(session *s, rq_bytes text);

/* --- in commands_database.c */
void command_databases(session *s, int count, char **words);
void command_use(session *s, int count, char **words);
/* After a failed .use: the rest of a script is meant for another database. */
void database_stop_script(session *s);

/* --- in commands_psql.c */
void command_expanded(session *s, int count, char **words); /* \x */
void command_edit(session *s, int count, char **words);
void command_connection(session *s, int count, char **words);

/* --- in commands_import.c */
void command_import(session *s, int count, char **words);

/* --- in commands_sql.c */
void command_parameter(session *s, int count, char **words);
void command_watch(session *s, int count, char **words);
void command_shell(session *s, const char *line); /* all behind the name */

/* --- in commands_schema.c */
void command_tables(session *s, int count, char **words);
void command_indexes(session *s, int count, char **words);
void command_schema(session *s, int count, char **words);
void command_views(session *s, int count, char **words);
void command_describe(session *s, int count, char **words);

/* --- in commands_cluster.c */
void command_document(session *s, int count, char **words); /* .status, .nodes, .leader, .expvar */
void command_ready(session *s, int count, char **words);
void command_extensions(session *s, int count, char **words);
void command_reap(session *s, int count, char **words);

#endif

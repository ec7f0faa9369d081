/* The state of the shell between two statements. */
#ifndef RQ_CLIENT_SESSION_SESSION_H
#define RQ_CLIENT_SESSION_SESSION_H

#include <stdio.h>

#include "core/statements.h"
#include "io/http.h"
#include "session/parameters.h"
#include "session/profile.h"
#include "show/rows.h"

enum { WIDTHS_MAX = 64 };

/* Statements that are to be sent together (node_sql.h). */
typedef struct statement_list {
        rq_buf json;                    /* with commas between them */
        size_t *lines, count;           /* where each begins */
        size_t *ends;                   /* where each ends in json */
} statement_list;

/* row_group.h */
typedef struct row_batch {
        statement_list rows;
        struct node_sql_ahead *ahead;   /* their request; NULL: there are none */
        bool whole;                     /* it is one transaction */
} row_batch;

typedef struct row_group {
        statement_list waiting;
        row_batch sent;
        enum { ROWS_UNDECIDED, ROWS_WHOLE, ROWS_SINGLY } way; /* of large groups, until another statement comes */
        bool defers;                    /* a statement of the session may have made a deferred foreign key */
} row_group;

/* transaction.h */
typedef struct open_transaction {
        bool open;                      /* since BEGIN */
        statement_list waiting;         /* its statements, unless the node's session has it open */
        bool spoiled;                   /* one of them couldn't be taken */
        bool is_read_only;              /* BEGIN TRANSACTION READONLY */
} open_transaction;

typedef struct session {
        http_client http;
        bool database_is_implied;       /* http.database is from $RQLITE_HOST, not from an option */
        const char *cluster_dir;        /* rqctl's --dir, or NULL */
        bool database_is_in_url;        /* of the command line */
        profile profile;
        bool scheme_is_guessed;         /* there is no profile, and no option chooses HTTP or HTTPS */
        bool login_is_implied;          /* the credentials are the profile's */
        row_style style;
        char null_text[64], table[256], separator[16], row_end[16]; /* the texts that style points to */
        FILE *out;                      /* stdout, or the file of .output */
        bool out_is_program;            /* it is a pipe to one, as in .output |less */
        bool once;                      /* .once: out is for the next result only */
        const char *level;              /* how current reads are, or NULL: the node's default */
        const char *timeout;            /* of --http-timeout, as it was written, or NULL */
        bool timer, changes, force_writes;
        bool bail;                      /* an error ends a script */
        bool bail_is_chosen;            /* by --bail or .bail: then it also ends a typed line */
        bool echo;                      /* show what is run, before it runs */
        int widths[WIDTHS_MAX];         /* of .width */
        int exit_code;                  /* of .exit, or 0 */
        row_form narrow;                /* the mode before \x */
        bool explain;                   /* .eqp: show the plan of each statement, too */
        bool interactive;               /* people type, and see a prompt */
        bool failed;                    /* a statement or command has failed: the exit status tells */
        bool stop;                      /* .quit, or an error that ends the script */
        bool abandon;                   /* Ctrl-C, or such an error: the rest of the file or line isn't run */
        const char *source;             /* name of the file that is read, for messages; NULL: what is typed */
        FILE *reading;                  /* that file, from which \copy takes its rows; NULL: people type */
        size_t rows_read;               /* so many lines of it were rows */
        size_t line;                    /* where the statement at hand begins */
        open_transaction transaction;
        row_group rows;                 /* row_group.h */
        parameter *parameters;
        char at_node[192];              /* "session" of the node's last answer: the notes of this session */
        size_t at_host;                 /* which node that was, of http.hosts */
        bool has_sessions;              /* a node has answered with such notes, */
        bool has_no_sessions;           /* or has refused them, since a member is old */
        bool has_no_atomic;             /* a node has refused the parameter atomic */
        bool has_written;               /* a statement that may write has been run */
        bool is_past;                   /* it reads a past state (moments.h) */
        bool is_branch;                 /* it works on a branch, where a transaction is one request */
        rq_buf last;                    /* the statement that ran last, for .watch */
        bool as_rqlite;                 /* as_rqlite/: messages have the words of rqlite's shell */
        bool json_errors;               /* rqctl --json: an error is a line {"error":"..."} on stderr */
        bool has_no_script;             /* rqctl: no statement follows a command */
        bool unpaged;                   /* .watch shows one result after the other */
        unsigned schema_version;        /* rises when tables may have changed */
        uint32_t last_hint;             /* advice.h: its checksum */
        unsigned table_searches;        /* likewise */
        bool (*is_damaged)(const char *path, rq_buf *finding); /* checks the file of a backup; NULL: nothing does */
} session;

/* Says on the terminal or in the log of a script what failed, and where; the text may come from anywhere. */
#define session_error(s, ...) session_error_with_code(s, ERROR_NONE, __VA_ARGS__)

/* The same. With --json, the error includes the code unless it is ERROR_NONE. */
void session_error_with_code(session *s, error_code code, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Prints a line on stderr, as JSON if errors are. It does not change the exit status. */
void session_warning(const session *s, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints text that suggests a command. As in errors, the command gets the option for the session's database. */
void session_advise(const session *s, FILE *to, const char *text);
/* Appends the same. Errors: RQ_ENOMEM. */
rq_err session_put_advice(const session *s, rq_bytes text, rq_buf *out);

/* Reports a wrong command line: the name of the program, and the text. */
void session_usage_error(const session *s, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* To be called when a statement wasn't done that sqlite3 would have done. The rest of a file or a pipe isn't run
 * then, even after .bail off: it may drop a table whose rows should have been copied before. */
void session_stop_script(session *s);

/* Says why a request has no result: no answer, or another status than 200. */
void session_refused(session *s, const http_answer *answer, bool may_write);

/* The output goes to file from now on; NULL: to stdout. */
void session_write_to(session *s, FILE *file);

/* The same for a name, or for a program if that begins with |. False: it can't be opened, which was said. */
bool session_write_to_name(session *s, const char *name);

/* To be called after a result: the file of .once is complete. */
void session_end_once(session *s);

/* Sets the mode, with its own separators: those of rows.h, and tabs. False: there is none of this name. */
bool session_set_mode(session *s, const char *name);

/* Sets the text that stands for NULL, for people and in lists. */
void session_set_null(session *s, const char *text);

/* Sets the texts between values and at the end of a row; NULL: that one stays. \t, \n, \r and \0 have their
 * meanings. False: a text is too long, which was said. */
bool session_set_separators(session *s, const char *separator, const char *row_end);

/* Starts a program of the user, with a pipe from (r) or to it (w). NULL: errno says why. */
FILE *session_start_program(const char *command, const char *mode);

/* The stream for messages to people, which a program that wants rows doesn't read. */
FILE *session_notes(const session *s);

void session_done(session *s);

#endif

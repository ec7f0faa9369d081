/* rqctl: one command for each task of an administrator. */
#ifndef RQ_SHELL_CONTROL_CONTROL_H
#define RQ_SHELL_CONTROL_CONTROL_H

#include "session.h"

/* Of bench. */
typedef struct bench_options {
        unsigned connections, seconds, batch, reads; /* batch: rows of a write; reads: percent of MIXED */
        double rate;            /* requests a second; 0: as many as the node answers */
        const char *level;      /* of reads */
        bool skewed;            /* a few keys are asked for most */
        const char *plot;       /* a file for a picture, or NULL */
} bench_options;

/* Which backup to restore. The strings may be NULL. */
typedef struct restore_choice {
        const char *to_time, *to_index, *object, *extensions;
        bool latest;
} restore_choice;

/* Of the database commands. */
typedef struct database_options {
        uint64_t size_limit, id; /* 0: none */
        bool has_size_limit, no_foreign_keys;
} database_options;

typedef struct control {
        session s;              /* the node that is asked, and how results look */
        bool yes;               /* --yes: nobody is asked whether to go on */
        bool watch;             /* --watch */
        bool help;              /* --help */
        bool pod;               /* --pod */
        const char *folder;     /* --dir */
        const char *from, *to, *tables; /* --from, --to, --table; or NULL */
        const char *as_of;      /* --as-of, or NULL */
        bool once, replace;     /* of mirror; replace also of restore */
        restore_choice restore;
        database_options databases;
        bench_options bench;
} control;

/* words[0] is the last word of the command's name; there are count and a NULL. What fails is told by session_error().
 */
typedef void (*control_run)(control *c, int count, char **words);

/* Says what was done; for scripts as JSON: {"done":true}. */
void control_done(control *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* main.c: asks for a yes on the terminal, unless --yes was given. task: its name. False: it isn't to be done. */
bool control_agreed(const control *c, const char *task, const char *question);

/* status.c */
void control_status(control *c, int count, char **words);
/* nodes.c */
void control_nodes(control *c, int count, char **words);
void control_remove(control *c, int count, char **words);
void control_promote(control *c, int count, char **words);
void control_transfer(control *c, int count, char **words);
void control_drain(control *c, int count, char **words);
void control_undrain(control *c, int count, char **words);
/* consistency.c */
void control_consistency(control *c, int count, char **words);
/* requests.c */
void control_requests(control *c, int count, char **words);
void control_cancel(control *c, int count, char **words);
/* databases.c */
#define CONTROL_SIZE_FORM "a size such as 500MB or 2GiB, or 0 for no limit"
bool control_read_size(const char *text, uint64_t *ret_bytes);
void control_database_list(control *c, int count, char **words);
void control_database_create(control *c, int count, char **words);
void control_database_fork(control *c, int count, char **words);
void control_database_limit(control *c, int count, char **words);
void control_database_drop(control *c, int count, char **words);
void control_database_undrop(control *c, int count, char **words);
void control_database_purge(control *c, int count, char **words);
/* foreign_keys.c */
void control_foreign_keys(control *c, int count, char **words);
void control_foreign_keys_on(control *c, int count, char **words);
void control_foreign_keys_off(control *c, int count, char **words);
void control_foreign_keys_check(control *c, int count, char **words);
/* history.c */
void control_history_on(control *c, int count, char **words);
void control_history_off(control *c, int count, char **words);
void control_history_forget(control *c, int count, char **words);

/* undo.c */
void control_history(control *c, int count, char **words);
void control_undo(control *c, int count, char **words);
/* bench.c */
void control_bench(control *c, int count, char **words);
/* host.c: what other programs of this machine do */
void control_logs(control *c, int count, char **words);
void control_doctor(control *c, int count, char **words);
void control_bundle(control *c, int count, char **words);
void control_restore(control *c, int count, char **words);
void control_recover(control *c, int count, char **words);
void control_rebuild(control *c, int count, char **words);
/* mirror.c */
void control_mirror(control *c, int count, char **words);
/* mirror_index.c */
void control_mirror_wait(control *c, int count, char **words);
void control_mirror_status(control *c, int count, char **words);
/* passwords.c */
void control_hash_password(control *c, int count, char **words);
/* new_cluster.c */
void control_init(control *c, int count, char **words);
void control_add(control *c, int count, char **words);

#endif

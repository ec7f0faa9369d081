/* The state that every task receives: the session, and the parsed options. */
#ifndef RQ_RQCTL_TASK_CONTROL_H
#define RQ_RQCTL_TASK_CONTROL_H

#include "base/database_settings.h"
#include "client/core/answer_tree.h"
#include "client/fleet/fleet.h"
#include "client/options/option.h"
#include "client/session/session.h"
#include "client/session/target.h"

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
        const char *to_time, *to_index, *object, *extensions, *cluster;
        const char *as; /* the name of a new database */
        bool latest, list;
} restore_choice;

/* Of the database commands. */
typedef struct database_options {
        database_settings settings; /* those that an option has chosen */
        uint64_t id;                /* 0: none */
        const char *sort;           /* of usage, or NULL */
        const char *before_migration; /* of restore, or NULL */
        bool force, with_owner;     /* of restore and undo; of drop */
} database_options;

/* Of the access commands. The strings may be NULL. */
typedef struct access_options {
        const char *roles, *claims;   /* separated by commas */
        const char *expires, *comment, *owner;
        const char *token_file;       /* --save-token */
        const char *load_mode;        /* --access: "replace" or "skip" */
        bool with_access;             /* of backup and load: the file is an archive of one database */
        bool no_password;
        bool repeats_list;            /* --role, --claims or --table was given twice */
} access_options;

typedef enum migrate_mode { MIGRATE_APPLY, MIGRATE_STATUS, MIGRATE_DRY_RUN, MIGRATE_BASELINE } migrate_mode;

enum { OPTION_WORDS_MAX = 256 };

/* The arguments of an option that may be repeated. NULL ends them. */
typedef struct option_words {
        const char *words[OPTION_WORDS_MAX + 1];
} option_words;

typedef struct migrate_options {
        migrate_mode mode;
        const char *baseline;   /* a version, a file's name or "none"; or NULL */
        const char *convention; /* or NULL */
        bool is_out_of_order;
        option_words skipped, allowed, placeholders;
} migrate_options;

enum { MIRROR_NAME_BYTES_MAX = 100 };

typedef struct mirror_options {
        uint64_t interval_us, heartbeat_us;
        const char *name; /* NULL: it is derived from the host and the file */
} mirror_options;

typedef struct control {
        session s;              /* the node that is asked, and how results look */
        target_database target; /* empty unless the task's row has changes_database */
        bool yes;               /* --yes: nobody is asked whether to go on */
        bool watch;             /* --watch */
        bool help;              /* --help */
        bool is_misused;        /* a task has reported wrong usage */
        bool all;               /* --all */
        bool pod;               /* --pod */
        const char *folder;     /* --dir */
        bool secure;            /* of init */
        const char *backup;     /* of init: the destination, or NULL */
        const char *program;    /* of install and start, or NULL */
        bool upgrade;           /* of install */
        bool leader, kill;      /* of stop */
        bool replica;           /* of node add */
        const char *ssh;        /* of the tasks that log in to machines, or NULL */
        uint64_t wait_us;       /* of those and migrate; 0: the default */
        const char *from, *to, *tables; /* --from, --to, --table; or NULL */
        bool dry_run;           /* of undo and database restore */
        bool strict;            /* of undo */
        const char *as_of;      /* --as-of, or NULL */
        bool once, replace;     /* of mirror; replace also of restore, install and load */
        mirror_options mirror;
        restore_choice restore;
        database_options databases;
        access_options access;
        bench_options bench;
        fleet_options fleet;
        migrate_options migrate;
        bool has_option[OPTION_OWN_IDS_END]; /* by id: whether it was given */
} control;

/* How long a task waits for nodes or for the backup: --wait, or two minutes. */
static inline uint64_t control_wait_us(const control *c) { return c->wait_us ?: 120 * UINT64_C(1000000); }

/* Whether the task's run_all runs, which asks its own question, and names its databases itself. */
static inline bool control_uses_archive(const control *c) { return c->all || c->access.with_access; }

/* words[0] is the last word of the command's name; there are count and a NULL. What fails is told by session_error().
 */
typedef void (*control_run)(control *c, int count, char **words);

/* Says what was done, and in which database (c->target); for scripts as JSON: {"done":true}. */
void control_done(control *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints a JSON object that has members as one line, and adds "database" if c->target has a name. */
void control_put_json(const control *c, rq_bytes object);

/* Asks for a yes on the terminal, unless --yes was given. task: its name. False: it isn't to be done. */
bool control_agreed(const control *c, const char *task, const char *question);

#endif

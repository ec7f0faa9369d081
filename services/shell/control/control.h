/* rqctl: one command for each task of an administrator. */
#ifndef RQ_SHELL_CONTROL_CONTROL_H
#define RQ_SHELL_CONTROL_CONTROL_H

#include "base/database_settings.h"
#include "core/answer_tree.h"
#include "fleet/fleet.h"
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
        const char *to_time, *to_index, *object, *extensions, *cluster;
        bool latest, list;
} restore_choice;

/* Of the database commands. */
typedef struct database_options {
        database_settings settings; /* those that an option has chosen */
        uint64_t id;                /* 0: none */
        const char *sort;           /* of usage, or NULL */
        bool force, with_owner;     /* of restore; of drop */
} database_options;

/* Of the access commands. The strings may be NULL. */
typedef struct access_options {
        const char *roles, *claims;   /* separated by commas */
        const char *expires, *comment, *owner;
        const char *load_mode;        /* --access: "replace" or "skip" */
        bool no_password;
        bool repeats_list;            /* --role, --claims or --table was given twice */
} access_options;

typedef enum migrate_mode { MIGRATE_APPLY, MIGRATE_STATUS, MIGRATE_DRY_RUN, MIGRATE_BASELINE } migrate_mode;

typedef struct migrate_options {
        migrate_mode mode;
        const char *baseline; /* a version */
} migrate_options;

typedef struct control {
        session s;              /* the node that is asked, and how results look */
        bool yes;               /* --yes: nobody is asked whether to go on */
        bool watch;             /* --watch */
        bool help;              /* --help */
        bool is_misused;        /* a task has reported wrong usage */
        bool all;               /* --all */
        bool pod;               /* --pod */
        const char *folder;     /* --dir */
        bool secure;            /* of init */
        const char *ssh;        /* of install and certificates renew, or NULL */
        uint64_t wait_us;       /* of those and migrate; 0: the default */
        const char *from, *to, *tables; /* --from, --to, --table; or NULL */
        bool strict;            /* of undo */
        const char *as_of;      /* --as-of, or NULL */
        bool once, replace;     /* of mirror; replace also of restore and install */
        restore_choice restore;
        database_options databases;
        access_options access;
        bench_options bench;
        fleet_options fleet;
        migrate_options migrate;
        uint64_t checked_options; /* which were given, of those that only some tasks accept (main.c) */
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
void control_demote(control *c, int count, char **words);
void control_promote(control *c, int count, char **words);
void control_transfer(control *c, int count, char **words);
void control_drain(control *c, int count, char **words);
void control_undrain(control *c, int count, char **words);
/* clock.c */
void control_clock(control *c, int count, char **words);
void control_clock_reset(control *c, int count, char **words);
void control_clock_confirm(control *c, int count, char **words);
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
void control_database_switch(control *c, int count, char **words); /* words[0] ends the route of the setting */
void control_database_restore(control *c, int count, char **words);
void control_database_undrop(control *c, int count, char **words);

/* offboarding.c */
void control_database_drop(control *c, int count, char **words);
void control_database_purge(control *c, int count, char **words);

/* usage.c */
void control_database_usage(control *c, int count, char **words);
/* access.c. An ignored option must not leave a credential with more rights or a longer life than was meant. Returns the
 * message for such an option, or for a missing one; otherwise NULL. */
const char *control_misused_access_option(const control *c, control_run run);
void control_access_enable(control *c, int count, char **words);
void control_access_disable(control *c, int count, char **words);
void control_access_status(control *c, int count, char **words);
void control_access_check(control *c, int count, char **words);
void control_access_export(control *c, int count, char **words);
void control_access_diff(control *c, int count, char **words);
void control_access_import(control *c, int count, char **words);
void control_whoami(control *c, int count, char **words);
/* roles.c. first: an object with "permissions" and "grants"; those after it are shown, too. */
void control_show_rights(control *c, const json_value *first, bool are_roles);
void control_role_list(control *c, int count, char **words);
void control_role_create(control *c, int count, char **words);
void control_role_drop(control *c, int count, char **words);
void control_grant(control *c, int count, char **words);
void control_revoke(control *c, int count, char **words);
/* credentials.c */
void control_user_list(control *c, int count, char **words);
void control_user_create(control *c, int count, char **words);
void control_user_roles(control *c, int count, char **words);
void control_user_password(control *c, int count, char **words);
void control_user_drop(control *c, int count, char **words);
void control_token_list(control *c, int count, char **words);
void control_token_create(control *c, int count, char **words);
void control_token_revoke(control *c, int count, char **words);
void control_key_list(control *c, int count, char **words);
void control_key_add(control *c, int count, char **words);
void control_key_revoke(control *c, int count, char **words);
void control_key_remove(control *c, int count, char **words);
/* foreign_keys.c */
void control_foreign_keys(control *c, int count, char **words);
void control_foreign_keys_on(control *c, int count, char **words);
void control_foreign_keys_off(control *c, int count, char **words);
void control_foreign_keys_check(control *c, int count, char **words);
/* backup_all.c, load_all.c */
void control_backup_all(control *c, int count, char **words);
void control_load_all(control *c, int count, char **words);
/* copy_check.c: for session.is_damaged. */
bool control_copy_is_damaged(const char *path, rq_buf *finding);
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
/* migrate.c, database_urls.c */
void control_migrate(control *c, int count, char **words);
void control_database_urls(control *c, int count, char **words);
/* mirror.c */
void control_mirror(control *c, int count, char **words);
/* mirror_index.c */
void control_mirror_wait(control *c, int count, char **words);
void control_mirror_status(control *c, int count, char **words);
/* passwords.c */
/* From the terminal, twice; or the first line of stdin. The caller wipes and frees it. NULL after a message. */
char *control_read_password(control *c);
void control_hash_password(control *c, int count, char **words);
/* install.c */
void control_install(control *c, int count, char **words);
/* renewal.c */
void control_renew(control *c, int count, char **words);
/* new_cluster.c */
void control_init(control *c, int count, char **words);
void control_add(control *c, int count, char **words);

#endif

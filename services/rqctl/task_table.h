/* All tasks, and their lookup by name. */
#ifndef RQ_RQCTL_TASK_TABLE_H
#define RQ_RQCTL_TASK_TABLE_H

#include "task/control.h"

typedef struct control_task {
        const char *name;       /* one word, or two */
        const char *arguments, *help;
        control_run run;
        void (*shell)(session *s, int count, char **words); /* or a command of rqsql does it */
        control_run run_all;    /* does it with --all or --with-access, and asks its own question; may be NULL */
        int least, most;        /* arguments; most < 0: any number */
        const char *question;   /* asked before something is lost: %s is the first argument */
        const char *question_for_all; /* replaces it if no database is selected: the task then changes all */
        bool asks;              /* for confirmation: with question, or in its own function */
        bool takes_database;    /* --database. Others concern the cluster or a machine, or have it as an argument */
        bool changes_database;  /* its prompt and result name the database, from control.target */
        const char *done;       /* what a command of rqsql leaves unsaid; NULL: nothing */
        const char *no_json;    /* why it has none */
        const char *group;      /* the heading in the help, on the first task of a group */
} control_task;

/* Generated from commands.toml, in the order of the help. The last row has no name. */
extern const control_task task_table[];

/* The second word of a task's name if its first is word; otherwise NULL. */
const char *task_subcommand(const control_task *c, const char *word);

/* Returns the task whose name begins the words, or NULL. *ret_words: the words in its name; two win over one. */
const control_task *task_named(int count, char **words, int *ret_words);

/* The same, but also checks the number of arguments. NULL after a message. */
const control_task *task_find(const control *c, int count, char **words, int *ret_words);

/* Says on stderr that the words name no task, and suggests the closest one. count: at least 1. */
void task_report_unknown(const session *s, int count, char **words);

#endif

/* Private to this directory: the state of one task. Its functions block, and describe an error in task.problem. */
#ifndef RQ_BACKUP_TASKS_TASK_H
#define RQ_BACKUP_TASKS_TASK_H

#include <jansson.h>
#include <limits.h>

#include "config/backup_file.h"
#include "config/config.h"
#include "location/choice.h"

typedef struct task {
        json_t *request, *response;
        rq_buf problem;
        rq_config *node;          /* NULL: no node's flags were given */
        restore_config *config;
        bool is_continuous, verifies; /* as configured */
        fetch_source source;
        inventory inventory;
        char directory[PATH_MAX]; /* private and temporary; "": not created */
        char scratch[PATH_MAX + 8]; /* a free name in it */
} task;

/* Members of the request. NULL and 0: not given. */
static inline const char *task_text(const task *t, const char *name) {
        return json_string_value(json_object_get(t->request, name));
}
static inline uint64_t task_number(const task *t, const char *name) {
        return (uint64_t) json_integer_value(json_object_get(t->request, name));
}

void task_done(task *t);
void task_put(task *t, const char *name, json_t *take_value);
void task_warn(task *t, const char *text); /* accepts NULL */

/* Reads the configuration, opens the store, and creates the directory, which is removed however the process ends. */
rq_err task_open(task *t);
rq_err task_read_inventory(task *t);

/* The point that the request names. */
moment_target task_target(const task *t);

/* The location's newest full backup, if it records no cluster and the request names none; or NULL. It may be the
 * running cluster's: a file loses its metadata if it is copied, or truncated. */
const full_backup *task_unowned_backup(const task *t);

/* Chooses a backup, by default of the running cluster, and first waits until its archive covers the target.
 * *ret_is_current: the archive has every write that was acknowledged before the request. */
rq_err task_choose(task *t, backup_choice *ret_choice, bool *ret_is_current);

/* extract.c */
rq_err task_extract(task *t);

#endif

#include "tasks/command.h"

#include <stdio.h>
#include <stdlib.h>

#include "backup_task.h"
#include "base/cleanup.h"
#include "ipc/ipc_frame.h"
#include "location/listing.h"
#include "log/log.h"
#include "point_in_time/moment_proof.h"
#include "restore/proof.h"
#include "tasks/task.h"
#include "upload/service_call.h"
#include "upload/uploader.h"

enum { NOW_ATTEMPTS_MAX = 3 };

static rq_err list(task *t) {
        json_t *clusters = NULL;
        const rq_err r = task_open(t) ?: task_read_inventory(t)
                                 ?: listing_json(&t->inventory, task_text(t, "cluster"), t->scratch, &clusters,
                                                 &t->problem);
        task_put(t, "clusters", clusters);
        return r;
}

static rq_err verify_full(task *t, const char *key) {
        fetch_source source = t->source;
        proof p;
        source.key = key;
        const rq_err r = proof_run(&source, t->scratch, NULL, NULL, &p, &t->problem);
        if (r < 0)
                return r;
        task_put(t, "full", json_pack("{s:o,s:I,s:s,s:b}", "object", json_string_nocheck(key), "time_us",
                                      (json_int_t) full_backup_time_us(t->source.key, key, &p.fetched.meta),
                                      "databases", database_names_text(&p.fetched.names), "has_digest", p.is_proven));
        return RQ_OK;
}

static rq_err verify_continuous(task *t, const char *chain) {
        const chain_source source = inventory_chains(&t->inventory);
        moment_found found;
        const rq_err r = moment_prove(&source, chain, t->scratch, NULL, &found, &t->problem);
        if (r < 0)
                return r;
        task_put(t, "continuous", json_pack("{s:I,s:I,s:s}", "index", (json_int_t) found.index, "time_us",
                                            (json_int_t) found.clock_us, "databases",
                                            database_names_text(&found.names)));
        return RQ_OK;
}

/* Only a verification of the running cluster's newest backups appears in its status. */
static void record_verification(task *t, const char *verified) {
        RQ_CLEANUP(rq_buf_done) rq_buf why = {0}, warning = {0};
        const char *own = task_text(t, "own_cluster");
        service_answer answer;
        if (t->node == NULL || task_text(t, "from") != NULL || own == NULL || !chain_id_is_of(verified, own) ||
            service_call(t->node, IPC_BACKUP_VERIFIED, &answer, &why) >= 0)
                return;
        (void) rq_buf_printf(&warning, "rqctl status will not show this verification: %.*s", (int) why.size,
                             (const char *) why.data);
        task_warn(t, (const char *) warning.data);
}

static rq_err verify(task *t) {
        backup_choice choice = {0};
        bool is_current;
        rq_err r = task_open(t);
        if (r >= 0 && task_text(t, "object") != NULL)
                return verify_full(t, task_text(t, "object"));
        if (r >= 0)
                r = task_read_inventory(t);
        if (r >= 0 && task_unowned_backup(t) != NULL)
                r = verify_full(t, task_unowned_backup(t)->key);
        if (r >= 0)
                r = task_choose(t, &choice, &is_current);
        if (r >= 0 && choice.full != NULL && choice.full != task_unowned_backup(t))
                r = verify_full(t, choice.full->key);
        if (r >= 0 && choice.base != NULL)
                r = verify_continuous(t, choice.base->chain);
        if (r < 0)
                return r;
        task_put(t, "cluster", json_string(choice.cluster->id));
        record_verification(t, choice.cluster->id);
        return RQ_OK;
}

/* A restart or a reload of the service interrupts a backup. */
static rq_err request_backup(task *t, service_answer *ret_answer) {
        for (int attempt = 1;; attempt++) {
                const rq_err r = service_call(t->node, IPC_BACKUP_NOW, ret_answer, &t->problem);
                if (r >= 0 || attempt == NOW_ATTEMPTS_MAX ||
                    (r != RQ_EPIPE && strstr((const char *) t->problem.data ?: "", UPLOADER_INTERRUPTED) == NULL))
                        return r;
                t->problem.size = 0;
        }
}

/* The service verifies it too, but doesn't report the result to the caller. */
static rq_err verify_new_backup(task *t) {
        const choice_request request = { .cluster = task_text(t, "own_cluster"), .scratch = t->scratch };
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        backup_choice choice = {0};
        const rq_err r = task_read_inventory(t) ?: backup_choose(&t->inventory, &request, &choice, &ignored,
                                                                 &t->problem);
        if (r < 0)
                return r;
        if (choice.full == NULL)
                return rq_buf_printf(&t->problem, "the destination does not list it") ?: RQ_ENOENT;
        return verify_full(t, choice.full->key);
}

static rq_err back_up_now(task *t) {
        service_answer answer;
        rq_err r = t->node != NULL ? task_open(t) : RQ_EINVAL;
        if (r >= 0)
                r = request_backup(t, &answer);
        if (r < 0)
                return r;
        task_put(t, "destination", json_string_nocheck(answer.destination));
        task_put(t, "bytes", json_integer((json_int_t) answer.bytes));
        if (t->verifies && (r = verify_new_backup(t)) < 0)
                (void) rq_buf_printf(&t->problem, ". So the backup to %s was made, but is not verified",
                                     answer.destination);
        return r;
}

static const struct { const char *name; rq_err (*run)(task *t); } tasks[] = {
        { "list", list }, { "now", back_up_now }, { "verify", verify }, { "extract", task_extract },
};

static rq_err run(task *t, int argc, char **argv) {
        rq_config_action action = RQ_CONFIG_RUN;
        const rq_err r = argc > 1 ? rq_config_load("rqd", argc, argv, &t->node, &action, &t->problem) : RQ_OK;
        for (size_t i = 0; r >= 0 && i < sizeof tasks / sizeof tasks[0]; i++)
                if (strcmp(tasks[i].name, task_text(t, "task") ?: "") == 0)
                        return tasks[i].run(t);
        return r < 0 ? r : rq_buf_printf(&t->problem, "rqd " RQ_VERSION " does not know this task: upgrade it")
                                   ?: RQ_EVERSION;
}

int task_command(int argc, char **argv) {
        RQ_CLEANUP(task_done) task t = { .request = json_loads(argv[0], 0, NULL), .response = json_object() };
        rq_log_open("rqd", RQ_LOG_PLAIN, LOG_WARNING);
        const rq_err r = run(&t, argc, argv);
        if (r < 0)
                task_put(&t, "error", json_string_nocheck(t.problem.size > 0 ? (const char *) t.problem.data
                                                                             : rq_err_text(r)));
        RQ_CLEANUP(rq_freep) char *text = json_dumps(t.response, JSON_COMPACT);
        if (text == NULL || printf("%s%0*zu", text, BACKUP_TASK_SIZE_BYTES, strlen(text)) < 0 || fflush(stdout) != 0) {
                (void) fprintf(stderr, "rqd: cannot write the result: %s\n", rq_err_text(r < 0 ? r : RQ_EIO));
                return RQ_EXIT_FAILURE;
        }
        return r < 0 ? RQ_EXIT_FAILURE : RQ_EXIT_OK;
}

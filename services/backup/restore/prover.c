#include "restore/prover.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "restore/fetch_thread.h"
#include "restore/proof.h"
#include "time/restore_time.h"

#define FILE_NAME "proof.part"

enum { KEY_BYTES = 1025, PROBLEM_BYTES = 600 }; /* KEY_BYTES: what S3 takes */

typedef struct task {
        char key[KEY_BYTES]; /* "": none */
        uint8_t digest[CONTENT_DIGEST_BYTES];
} task;

struct prover {
        rq_loop *loop;
        const backup_target *target;
        prover_good *on_good;
        void *arg;
        char path[PATH_MAX];
        task current, next;
        fetch_thread *fetch;
        rq_timer turn;               /* begins what is next: not from the thread's last word */
        uint64_t begun_us;
        uint64_t proven, failed, last_wall_us;
        char last_key[KEY_BYTES], last_error[PROBLEM_BYTES];
};

static void tell(prover *p, rq_err error, const char *problem) {
        p->last_wall_us = rq_clock_wall_us();
        (void) snprintf(p->last_key, sizeof p->last_key, "%s", p->current.key);
        (void) snprintf(p->last_error, sizeof p->last_error, "%s", problem);
        if (problem[0] == '\0') {
                p->proven++;
                rq_log_info("Verified the backup %s: its downloaded copy is intact and matches the upload (%llu ms)",
                            p->current.key, (unsigned long long) (rq_clock_mono_us() - p->begun_us) / 1000);
                return;
        }
        if (error == RQ_ENOSPC) {
                if (proof_lacks_space(&p->target->place, p->path, problem))
                        p->on_good(p->arg, p->current.key, false);
                return;
        }
        p->failed++;
        rq_log_event(LOG_ERR, RQ_MSG_BACKUP_UNPROVEN, "The new backup failed verification: %s", problem);
}

static void on_fetched(void *arg, const fetch_result *result) {
        prover *p = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const fetch_source source = { .place = &p->target->place, .key = p->current.key };
        const rq_err r = result->error < 0 ? result->error
                                           : proof_compare(&source, &result->fetched, p->current.digest, &problem);
        (void) unlink(p->path);
        if (r != RQ_ECANCELED)
                tell(p, r, r >= 0 ? "" : problem.size > 0 ? (const char *) problem.data : result->problem);
        if (r >= 0)
                p->on_good(p->arg, p->current.key, true);
        p->current.key[0] = '\0';
        rq_timer_set(&p->turn, 0);
}

static void on_turn(void *arg) {
        prover *p = arg;
        p->fetch = fetch_thread_free(p->fetch);
        if (p->next.key[0] == '\0')
                return;
        p->current = p->next;
        p->next.key[0] = '\0';
        p->begun_us = rq_clock_mono_us();
        const fetch_source source = { .place = &p->target->place, .key = p->target->key,
                                      .key_file = p->target->encryption_key_file, .scratch = true };
        const fetch_wish wish = { .name = p->current.key };
        const rq_err r = fetch_thread_new(p->loop, &source, p->path, wish, 0, on_fetched, p, &p->fetch);
        if (r < 0) {
                tell(p, r, rq_err_text(r));
                p->current.key[0] = '\0';
        }
}

void prover_take(prover *p, const char *key, const uint8_t digest[static CONTENT_DIGEST_BYTES]) {
        (void) snprintf(p->next.key, sizeof p->next.key, "%s", key);
        memcpy(p->next.digest, digest, sizeof p->next.digest);
        if (p->current.key[0] == '\0')
                rq_timer_set(&p->turn, 0);
}

rq_err prover_new(rq_loop *loop, const backup_target *target, const char *folder,
                  prover_good *on_good, void *arg, prover **ret_prover) {
        prover *p = calloc(1, sizeof *p);
        if (p == NULL)
                return RQ_ENOMEM;
        p->loop = loop;
        p->target = target;
        p->on_good = on_good;
        p->arg = arg;
        (void) snprintf(p->path, sizeof p->path, "%s/" FILE_NAME, folder);
        (void) unlink(p->path); /* of a run that was killed */
        const rq_err r = rq_timer_init(&p->turn, loop, on_turn, p);
        if (r < 0) {
                free(p);
                return r;
        }
        *ret_prover = p;
        return RQ_OK;
}

void prover_stop(prover *p) {
        if (p != NULL && p->fetch != NULL)
                fetch_thread_stop(p->fetch);
}

prover *prover_free(prover *p) {
        if (p == NULL)
                return NULL;
        p->fetch = fetch_thread_free(p->fetch);
        (void) unlink(p->path);
        rq_timer_done(&p->turn);
        free(p);
        return NULL;
}

void prover_put_status(const prover *p, json_t *to) {
        char text[UTC_TEXT_BYTES] = "0001-01-01T00:00:00Z"; /* as rqlite says never */
        if (p->last_wall_us > 0)
                (void) utc_text(p->last_wall_us, text);
        (void) json_object_set_new(to, "last_proof_time", json_string(text));
        (void) json_object_set_new(to, "last_proof_object", json_string(p->last_key));
        (void) json_object_set_new(to, "last_proof_error", json_string(p->last_error));
}

void prover_put_figures(const prover *p, uint64_t other_failures, json_t *to) {
        (void) json_object_set_new(to, "num_proofs_ok", json_integer((json_int_t) p->proven));
        (void) json_object_set_new(to, "num_proofs_fail", json_integer((json_int_t) (p->failed + other_failures)));
}

#include "upload/service_call.h"

#include <fcntl.h>
#include <stdio.h>

#include "backup.pb-c.h"
#include "base/cleanup.h"
#include "ipc/ipc_dealer.h"

enum { CONNECT_US = 10 * 1000 * 1000 /* the node may be starting */, DONE_BYTES_MAX = 4096 };

typedef struct call {
        uint16_t type;
        service_answer *answer;
        rq_buf *problem;
        rq_loop *loop;
        ipc_dealer *link;
        rq_timer patience;
        bool is_sent, has_ended;
        rq_err result;
} call;

static void end(call *c, rq_err result, const char *text, const char *cause) {
        if (RQ_TAKE(c->has_ended, true))
                return;
        c->result = result;
        if (result < 0)
                (void) rq_buf_printf(c->problem, "%s%s", text, cause);
        rq_loop_stop(c->loop);
}

static rq_err on_done(void *arg, const ipc_frame *frame) {
        call *c = arg;
        Rq__BackupDone *done = rq__backup_done__unpack(NULL, frame->body.size, frame->body.data);
        if (done == NULL)
                return RQ_EPROTO;
        (void) snprintf(c->answer->destination, sizeof c->answer->destination, "%s", done->destination);
        c->answer->bytes = done->bytes;
        end(c, done->done ? RQ_OK : RQ_EIO, "the backup failed: ", done->text);
        rq__backup_done__free_unpacked(done, NULL);
        return RQ_OK;
}

static void on_up(void *arg, ipc_role peer) {
        call *c = arg;
        (void) peer;
        if (RQ_TAKE(c->is_sent, true))
                return;
        if (c->type == IPC_BACKUP_NOW) /* a large database takes its time */
                rq_timer_cancel(&c->patience);
        (void) ipc_dealer_send(c->link, c->type, 1, (rq_bytes) {0}, (rq_bytes) {0});
}

static void on_down(void *arg, ipc_role peer) {
        (void) peer;
        end(arg, RQ_EPIPE, "rq-backup exited before the backup was complete", "");
}

static void on_patience(void *arg) {
        end(arg, RQ_ETIMEOUT, "rq-backup is not running. Check that -auto-backup is set and the node is started", "");
}

rq_err service_call(const rq_config *node, uint16_t type, service_answer *ret_answer, rq_buf *problem) {
        static const ipc_dealer_rule rules[] = { { IPC_BACKUP_DONE, IPC_BACKUP, DONE_BYTES_MAX, 0, on_done } };
        call c = { .type = type, .answer = ret_answer, .problem = problem };
        const ipc_identity self = { .role = IPC_BACKUP, .incarnation = rq_uuid_random() };
        const ipc_dealer_handlers handlers = {
                .rules = rules, .rule_count = 1, .on_up = on_up, .on_down = on_down, .arg = &c,
        };
        RQ_CLEANUP(rq_closep) int run_dir_fd = open(rq_config_run_dir(node), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        rq_err r = run_dir_fd < 0 ? rq_err_from_errno(errno) : RQ_OK;
        if (r < 0) {
                (void) rq_buf_printf(problem, "no node is running there: %s: %s. Pass the node's data directory and, "
                                     "if it has one, its -run-dir", rq_config_run_dir(node), rq_err_text(r));
                return r;
        }
        r = rq_loop_new(&c.loop);
        if (r >= 0)
                r = rq_timer_init(&c.patience, c.loop, on_patience, &c);
        if (r >= 0)
                r = ipc_dealer_new(c.loop, run_dir_fd, IPC_BACKUP, &self, &handlers, &c.link);
        if (r >= 0) {
                rq_timer_set(&c.patience, CONNECT_US);
                rq_loop_run(c.loop);
        } else {
                (void) rq_buf_printf(problem, "%s", rq_err_text(r));
        }
        c.has_ended = true;
        (void) ipc_dealer_free(c.link);
        if (c.patience.event != NULL)
                rq_timer_done(&c.patience);
        (void) rq_loop_free(c.loop);
        return r < 0 ? r : c.result;
}

#include "setup/machine.h"

#include <stdarg.h>

#include "base/cleanup.h"
#include "base/sibling.h"
#include "config/admin_files.h"
#include "setup/ssh.h"
#include "task/documents.h"

#define HOME "/usr/local/lib/rq"
enum { SETUP_NOT_CURRENT = 3 };

void machine_error(control *c, const machine *m, const char *format, ...) {
        char text[1024];
        va_list arguments;
        va_start(arguments, format);
        (void) vsnprintf(text, sizeof text, format, arguments);
        va_end(arguments);
        session_error(&c->s, "%s (%s): %s", m->node->id, m->node->host, text);
}

static ssh_job job_for(const control *c, const machine *m, const char *command, rq_buf *output) {
        return (ssh_job) { .ssh = c->ssh ?: "ssh", .host = m->node->host, .command = command, .output = output };
}

/* A value that a script has printed. A login script may print lines too, hence the mark. */
static rq_bytes said(const rq_buf *output, const char *name) {
        char mark[32];
        (void) snprintf(mark, sizeof mark, "\nrq-install %s ", name);
        const char *line = output->size > 0 ? strstr((const char *) output->data, mark) : NULL;
        const char *value = line != NULL ? line + strlen(mark) : "";
        return rq_bytes_of(value, strcspn(value, "\r\n"));
}

static bool fail(control *c, const machine *m, int code, const char *otherwise) {
        if (code >= 0 && !http_cancelled)
                machine_error(c, m, "%s", code == SSH_FAILED ? SSH_FAILED_TEXT : otherwise);
        return false;
}

/* --- the node's install.sh ------------------------------------------------------------- */

static bool is_for_check(const char *name) { return strcmp(name, "install.sh") == 0 || strcmp(name, "node.pem") == 0; }
static bool is_for_witness(const char *name) { return strcmp(name, ADMIN_PASSWORD_FILE) != 0; }
static bool is_any(const char *name) { return name != NULL; }

/* A machine without rq may have the data of an earlier installation. install.sh, which may be from rq 0.5, can judge
 * that, but first asks rqctl whether it knows profiles. */
static const char inspect[] =
        "has_unit() { [ -f \"$1/systemd/system/rq.target\" ]; }\n"
        "if has_unit /usr/lib || has_unit /lib || has_unit /etc; then software=foreign\n"
        "elif [ -e " HOME "/installed ]; then software=copied\n"
        "elif has_unit /usr/local/lib && [ ! -e " HOME "/setup ]; then software=foreign\n"
        "else software=missing\n"
        "fi\n"
        "printf '\\nrq-install %s %s\\n' architecture \"$(uname -m)\" software $software\n"
        "if [ $software != missing ]; then\n"
        "  sh install.sh --check\n"
        "elif [ -z \"$(find /var/lib/rq/store/ /var/lib/rq/consensus/ -mindepth 1 -print -quit 2>/dev/null)\" ]; then\n"
        "  exit 10\n"
        "elif [ ! -e /etc/rq/rq.conf ] || [ ! -d /etc/rq/credentials ]; then\n"
        "  exit 13\n"
        "else\n"
        "  sh -c 'rqctl() { [ \"$1\" = --help ] && echo --profile; }; . ./install.sh' ./install.sh --check\n"
        "fi";
_Static_assert(MACHINE_EMPTY == 10 && MACHINE_MAY_HAVE_DATA == 13, "the script has these exit codes");

bool machine_inspect(control *c, machine *m) {
        RQ_CLEANUP(rq_buf_done) rq_buf output = {0};
        ssh_job job = job_for(c, m, inspect, &output);
        job.directory = m->node->directory;
        job.sends = is_for_check;
        const int code = ssh_run(&c->s, &job);
        if (code < MACHINE_EMPTY || code > MACHINE_OTHER_MEMBER)
                return fail(c, m, code, "the check failed. The machine needs an ssh login with root or passwordless "
                                        "sudo");
        const rq_bytes software = said(&output, "software");
        m->state = (machine_state) code;
        m->software = rq_bytes_equal(software, rq_bytes_text("missing"))  ? SOFTWARE_MISSING
                      : rq_bytes_equal(software, rq_bytes_text("copied")) ? SOFTWARE_COPIED
                                                                          : SOFTWARE_FOREIGN;
        (void) snprintf(m->architecture, sizeof m->architecture, "%.*s", TEXT_OF(said(&output, "architecture")));
        return true;
}

/* --replace never reaches an installed node, so repeating the whole command line keeps the cluster's data. */
bool machine_install_node(control *c, const machine *m) {
        ssh_job job = job_for(c, m, m->state == MACHINE_OTHER_MEMBER ? "sh install.sh --replace" : "sh install.sh",
                              NULL);
        job.directory = m->node->directory;
        job.sends = m->state == MACHINE_INSTALLED ? is_for_check : m->node->is_witness ? is_for_witness : is_any;
        const int code = ssh_run(&c->s, &job);
        return code == 0 || fail(c, m, code, "its install.sh failed");
}

/* --- the one file's setup script ------------------------------------------------------- */

/* Returns the exit code. Only 0 and `expected` are without a message. */
static int run_setup(control *c, const machine *m, const char *step, const char *argument, int expected) {
        RQ_CLEANUP(rq_buf_done) rq_buf script = {0}, output = {0};
        char problem[512];
        if (rq_buf_printf(&script, "setup=$(mktemp -p /run)\ntrap 'rm -f \"$setup\"' EXIT\n"
                                   "cat >\"$setup\" <<'END_OF_SETUP'\n%sEND_OF_SETUP\nsh \"$setup\" %s %s",
                          m->program->setup, step, argument) < 0) {
                session_error(&c->s, "out of memory");
                return -1;
        }
        const ssh_job job = job_for(c, m, (const char *) script.data, &output);
        const int code = ssh_run(&c->s, &job);
        if (snprintf(problem, sizeof problem, "%.*s", TEXT_OF(said(&output, "problem"))) == 0)
                (void) snprintf(problem, sizeof problem, "the setup step \"%s\" failed", step);
        if (code != 0 && code != expected)
                (void) fail(c, m, code, problem);
        return code;
}

bool machine_programs_read(control *c, machine_programs *programs) {
        if (c->program != NULL && !program_file_read(&c->s, c->program, &programs->given))
                return false;
        return !rq_is_one_file() || (c->program != NULL && strcmp(programs->given.version, RQ_VERSION) != 0) ||
               program_file_read(&c->s, "/proc/self/exe", &programs->own);
}

void machine_programs_done(machine_programs *programs) {
        program_file_done(&programs->given);
        program_file_done(&programs->own);
}

static bool fits(const program_file *program, const machine *m) {
        return program->setup != NULL && strcmp(program->architecture, m->architecture) == 0;
}

bool machine_choose_program(control *c, machine *m, const machine_programs *programs) {
        const program_file *first = programs->given.setup != NULL ? &programs->given : &programs->own;
        m->program = fits(first, m) ? first : fits(&programs->own, m) ? &programs->own : NULL;
        if (m->program != NULL)
                return run_setup(c, m, "check", "", 0) == 0;
        if (first->setup == NULL)
                machine_error(c, m, "%sthis rqctl is not the one file, so it cannot copy itself. Pass --program with "
                              "bin/rqd from the tarball%s", c->upgrade ? "" : "it has no rq, and ",
                              c->upgrade ? "" : ", or install the package rq-server there");
        else
                machine_error(c, m, "its architecture is %s, but %s is for %s. Pass --program with the file for that "
                              "machine. rq runs on x86_64 (amd64) and aarch64 (arm64)", m->architecture,
                              c->program ?: "this program", first->architecture);
        return false;
}

bool machine_is_current(control *c, const machine *m, bool *ret_is_current) {
        const int code = run_setup(c, m, "is-current", m->program->sha256, SETUP_NOT_CURRENT);
        if (code != 0 && code != SETUP_NOT_CURRENT)
                return false;
        *ret_is_current = code == 0;
        return true;
}

/* The old upload is unlinked, because an abandoned connection may still write to it. */
bool machine_stage(control *c, const machine *m) {
        const ssh_job job = job_for(c, m, "umask 022; mkdir -p " HOME " && cd " HOME " && rm -f upload && cat >upload",
                                    NULL);
        const int code = ssh_pipe(&c->s, &job, rq_buf_bytes(&m->program->content));
        if (code != 0)
                return fail(c, m, code, "cannot copy the program to " HOME);
        return run_setup(c, m, "stage", m->program->sha256, 0) == 0 && !http_cancelled;
}

bool machine_activate(control *c, const machine *m) { return run_setup(c, m, "activate", m->program->sha256, 0) == 0; }

bool machine_start(control *c, const machine *m) {
        const ssh_job job = job_for(c, m, "systemctl start rq.target", NULL);
        const int code = ssh_run(&c->s, &job);
        return code == 0 || fail(c, m, code, "its node does not start. See rqctl logs there");
}

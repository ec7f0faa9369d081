#include "setup/backup_machine.h"

#include "base/cleanup.h"
#include "base/rng.h"
#include "setup/ssh.h"

/* The scripts' exit codes. */
enum { IS_OUTDATED = 10, IS_FOREIGN = 11, IS_UNWRITABLE = 12, IS_UNSHARED = 13, IS_UNREADABLE = 14, IS_INVALID = 15 };

/* $record is the backup.json that rqctl wrote last. It tells an edit on the machine from an edit of the plan. */
static const char preamble[] =
        "to=" BACKUP_NODE_DIR " record=/etc/rq/credentials/backup.installed\n"
        "drop_in=/etc/systemd/system/rq-backup.service.d/backup-dir.conf\n"
        "setting='^[[:space:]]*auto-backup[[:space:]]*='\n"
        "used=$(sed -n \"s/$setting//p\" /etc/rq/rq.conf | sed 's/[[:space:]]#.*//' | tr -d ' \\t\\r\"'\\')\n"
        "as_service() { runuser -u rq-backup -- \"$@\"; }\n"
        "copy=$(mktemp -d -p /run)\n"
        "trap 'rm -rf \"$copy\"' EXIT\n"
        "cd \"$copy\"\n";

static const char inspect[] =
        "[ -n \"$used\" ] || exit 10\n"
        "if [ -s \"$used\" ] && ! cmp -s \"$used\" backup.json && ! cmp -s \"$used\" $record; then exit 11; fi\n"
        "[ \"$used\" = $to/backup.json ] && cmp -s backup.json $record || exit 10\n"
        "for file in *; do cmp -s \"./$file\" \"$to/$file\" || exit 10; done\n";

/* A directory that has other files keeps its owner. */
static const char prepare[] =
        "(umask 022; mkdir -p \"$directory\") || exit 12\n"
        "if ! as_service test -w \"$directory\" && [ \"$(stat -Lc %u \"$directory\")\" = 0 ] &&\n"
        "  ! ls -A \"$directory\" | grep -vqx lost+found; then\n"
        "  chown rq-backup \"$directory\" || exit 12\n"
        "fi\n";

static const char write_probe[] = "as_service sh -c 'umask 077; echo probe >\"$1\"' sh \"$probe\" || exit 12\n";

/* NFS caches a directory's entries for some seconds, but not past a change of our own. */
static const char read_probe[] =
        "as_service sh -c ': >\"$1\" && rm \"$1\"' sh \"$probe.2\" 2>/dev/null && writes=yes || writes=no\n"
        "as_service test -r \"$probe\" || { [ -e \"$probe\" ] && exit 14 || exit 13; }\n"
        "[ $writes = yes ] || exit 12\n";

static const char remove_probe[] = "as_service rm -f \"$probe\"\n";

/* The copy may be the last one of an older key. The record is written last, so an interrupted run repeats. */
static const char install[] =
        "if [ -n \"$(ls -A $to)\" ]; then cp -aT $to \"$(mktemp -d $to.before-$(date +%Y%m%d-%H%M%S)-XXX)\"; fi\n"
        "place() { install -m 0600 \"./$1\" $to/.new; mv $to/.new \"$to/$1\"; }\n"
        "for file in *; do [ \"$file\" = backup.json ] || place \"$file\"; done\n"
        "rqd --check-config -auto-backup \"$copy/backup.json\" \"$copy\" >/dev/null || exit 15\n"
        "place backup.json\n"
        "if [ -n \"$directory\" ]; then\n"
        "  escaped=$(printf %s \"$directory\" | sed 's/%/%%/g')\n"
        "  (umask 022; mkdir -p \"${drop_in%/*}\"\n"
        "   printf '[Unit]\\nRequiresMountsFor=\"%s\"\\n[Service]\\nReadWritePaths=\"%s\"\\n' \"$escaped\" "
        "\"$escaped\" >$drop_in)\n"
        "else\n"
        "  rm -f $drop_in\n"
        "fi\n"
        "sed -i -e \"\\$a auto-backup = $to/backup.json\" -e \"/$setting/d\" /etc/rq/rq.conf\n"
        "systemctl daemon-reload\n"
        "systemctl start rq-credentials@backup.service\n"
        "[ -z \"$used\" ] || systemctl restart rq-backup\n"
        "cp backup.json $record\n";

static rq_err put_plan(rq_buf *script, const backup_plan *plan) {
        rq_err r = shell_put_file(script, BACKUP_FILE, rq_buf_bytes(&plan->text));
        for (size_t i = 0; r >= 0 && i < plan->key_count; i++)
                r = shell_put_file(script, plan->keys[i].name, rq_buf_bytes(&plan->keys[i].content));
        return r;
}

static int run_command(control *c, const cluster_member *node, const char *command) {
        return ssh_run(&c->s, &(ssh_job) { .ssh = c->ssh ?: "ssh", .host = node->host, .command = command });
}

/* Runs the two parts where the plan's files are. probe: a file name in the plan's directory. */
static int run(control *c, const backup_plan *plan, const cluster_member *node, const char *probe, const char *first,
               const char *second) {
        RQ_CLEANUP(rq_buf_done) rq_buf script = {0};
        char word[SHELL_WORD_BYTES];
        if ((rq_buf_printf(&script, "%sdirectory=%s\nprobe=$directory/.probe-%s\n", preamble,
                           shell_word(plan->directory, word), probe)
             ?: put_plan(&script, plan) ?: rq_buf_printf(&script, "%s%s", first, second)) >= 0)
                return run_command(c, node, (const char *) script.data);
        session_error(&c->s, "out of memory");
        return -1;
}

static bool has_succeeded(control *c, const cluster_member *node, int code) {
        static const char *const problems[] = {
                [IS_FOREIGN] = "its backup settings were made or edited on the machine. To keep them, copy the file of "
                               "auto-backup in its /etc/rq/rq.conf to the cluster directory, as " BACKUP_FILE ". To "
                               "replace them, remove that line",
                [IS_UNWRITABLE] = "the user rq-backup cannot write to the backup directory. Make it that user's",
                [IS_UNSHARED] = "the machines do not share the backup directory, so no one of them would have all "
                                "backups. Mount the same storage there on each, or use an object store",
                [IS_UNREADABLE] = "the user rq-backup cannot read another machine's files in the backup directory. "
                                  "Give it the same UID on all machines",
                [IS_INVALID] = "rq-backup rejects " BACKUP_FILE ", for the reason above. Correct that file",
        };
        if (code > 0 && !http_cancelled)
                session_error(&c->s, "%s (%s): %s. Then run this command again", node->id, node->host,
                              code == SSH_FAILED                         ? SSH_FAILED_TEXT
                              : code >= IS_FOREIGN && code <= IS_INVALID ? problems[code]
                                                                         : "its backups were not set up. See above");
        return code == 0;
}

bool backup_machine_inspect(control *c, const backup_plan *plan, const cluster_member *node, bool *ret_is_current) {
        const int code = run(c, plan, node, "", inspect, "");
        *ret_is_current = code == 0;
        return code == IS_OUTDATED || has_succeeded(c, node, code);
}

bool backup_machine_share(control *c, const backup_plan *plan, const cluster_member *writer,
                          const cluster_member *const *nodes, size_t count) {
        char probe[RQ_UUID_TEXT_BYTES];
        const rq_uuid random = rq_uuid_random();
        (void) rq_uuid_text(&random, probe);
        if (!has_succeeded(c, writer, run(c, plan, writer, probe, prepare, write_probe)))
                return false;
        bool ok = true;
        for (size_t i = 0; ok && i < count; i++)
                ok = nodes[i] == writer ||
                     has_succeeded(c, nodes[i], run(c, plan, nodes[i], probe, prepare, read_probe));
        return has_succeeded(c, writer, run(c, plan, writer, probe, remove_probe, "")) && ok;
}

bool backup_machine_install(control *c, const backup_plan *plan, const cluster_member *node) {
        return has_succeeded(c, node, run(c, plan, node, "", install, ""));
}

bool backup_machine_restart_node(control *c, const cluster_member *node) {
        return has_succeeded(c, node, run_command(c, node, "systemctl restart rq.target"));
}

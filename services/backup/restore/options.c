#include "restore/options.h"

#include <stddef.h>

const char restore_usage[] =
        "Usage: rqd restore --from CONFIG [BACKUP] [--replace] DATA_DIR\n"
        "       rqd restore --from CONFIG [BACKUP] [--database NAME] --to FILE.db\n"
        "       rqd restore --from CONFIG [BACKUP] --all --to FILE.tar\n"
        "       rqd restore --from CONFIG --list\n"
        "\n"
        "Restores a backup to the data directory of a stopped node, or to a file.\n"
        "\n"
        "  --from CONFIG    the configuration file of -auto-backup or -auto-restore\n"
        "  --list           show each cluster that has backups there, with its time\n"
        "                   ranges and databases\n"
        "  --cluster ID     use this cluster's backups; a prefix of the ID is enough.\n"
        "                   Default: the newest cluster that has data\n"
        "  --replace        replace the node in DATA_DIR, and keep the old one in\n"
        "                   DATA_DIR/before-TIME\n"
        "  --to FILE.db     write a new SQLite file instead of a data directory\n"
        "  --database NAME  with --to: the database that had this name at that point in\n"
        "                   time. A data directory gets all databases\n"
        "  --all            with --to: an archive of all databases, for rqctl load --all\n"
        "                   (gzipped if the name ends in .gz or .tgz)\n"
        "  --extensions-path PATHS\n"
        "                   with --to: the cluster's SQLite extensions, which are needed\n"
        "                   to replay a continuous backup\n"
        "\n"
        "BACKUP is one of:\n"
        "  --latest         the newest state (default)\n"
        "  --object NAME    the full backup with this name in the object store\n"
        "  --to-time TIME   a point in time of a continuous backup: 16:05 (local time),\n"
        "                   -10m, or 2026-01-31T12:00:00Z (UTC if it has no zone)\n"
        "  --to-index N     the state of a continuous backup after this log entry\n";

const char verify_usage[] =
        "Usage: rqd verify-backup CONFIG [--cluster ID | --object NAME]\n"
        "\n"
        "Restores a backup to a temporary file in $TMPDIR (default: /var/tmp), checks its\n"
        "integrity, and compares its content with the digest recorded at backup time.\n"
        "Also restores the latest state of the continuous backup, if there is one.\n";

typedef struct flag {
        const char *name;
        size_t place; /* of its value in restore_options */
} flag;

static const flag flags[] = {
        { "from", offsetof(restore_options, from) },
        { "object", offsetof(restore_options, object) },
        { "cluster", offsetof(restore_options, cluster) },
        { "to", offsetof(restore_options, to) },
        { "database", offsetof(restore_options, database) },
        { "to-time", offsetof(restore_options, to_time) },
        { "to-index", offsetof(restore_options, to_index) },
        { "extensions-path", offsetof(restore_options, extensions) },
};

static rq_err complain(rq_buf *problem, const char *text) {
        return rq_buf_printf(problem, "%s", text) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
}

static const flag *find(const char *name, size_t size) {
        for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
                if (strlen(flags[i].name) == size && strncmp(flags[i].name, name, size) == 0)
                        return &flags[i];
        return NULL;
}

/* *at is that of the word; moved on over a value of its own. */
static rq_err read_flag(int argc, char **argv, int *at, restore_options *o, rq_buf *problem) {
        const char *word = argv[*at], *name = word + strspn(word, "-"), *equals = strchr(name, '=');
        const size_t size = equals != NULL ? (size_t) (equals - name) : strlen(name);
        if (strcmp(name, "help") == 0 || strcmp(name, "h") == 0) {
                o->help = true;
                return RQ_OK;
        }
        if (strcmp(name, "latest") == 0) { /* which is what happens anyway */
                o->latest = true;
                return RQ_OK;
        }
        if (strcmp(name, "list") == 0 && !o->verify) {
                o->list = true;
                return RQ_OK;
        }
        if (strcmp(name, "all") == 0) {
                o->all = true;
                return RQ_OK;
        }
        if (strcmp(name, "replace") == 0) {
                o->replace = true;
                return RQ_OK;
        }
        const flag *f = find(name, size);
        if (f == NULL)
                return rq_buf_printf(problem, "unknown option %s", word) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        const char *value = equals != NULL ? equals + 1 : *at + 1 < argc ? argv[++*at] : "";
        const bool may_be_empty = equals != NULL && f->place == offsetof(restore_options, extensions);
        if (value[0] == '\0' && !may_be_empty)
                return rq_buf_printf(problem, "--%s needs a value", f->name) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        *(const char **) (void *) ((char *) o + f->place) = value;
        return RQ_OK;
}

static rq_err check_destination(const restore_options *o, rq_buf *problem) {
        if ((o->to != NULL) == (o->data_dir != NULL))
                return complain(problem, "pass either a data directory, or a SQLite file with --to");
        if (o->to != NULL && o->replace)
                return complain(problem, "--replace applies only to a data directory. Delete the existing file");
        if (o->to != NULL && strcmp(o->to, "-") == 0)
                return complain(problem, "--to cannot write to stdout: pass a file name");
        return RQ_OK;
}

static rq_err check(const restore_options *o, rq_buf *problem) {
        const int chosen = o->latest + (o->object != NULL) + (o->to_time != NULL) + (o->to_index != NULL);
        if (o->help)
                return RQ_OK;
        if (o->from == NULL)
                return complain(problem, o->verify ? "CONFIG is missing: pass the backup configuration file"
                                                   : "--from is missing: pass the backup configuration file");
        if (chosen > 1)
                return complain(problem, "only one of --latest, --object, --to-time and --to-index is allowed");
        if (o->cluster != NULL && o->object != NULL)
                return complain(problem, "only one of --cluster and --object is allowed");
        if (o->extensions != NULL && o->to == NULL)
                return complain(problem, "--extensions-path requires --to. For a data directory, pass it to the node");
        if (o->database != NULL && o->to == NULL)
                return complain(problem, "--database requires --to. A data directory gets all databases");
        if (o->all && (o->to == NULL || o->database != NULL))
                return complain(problem, "--all requires --to, and excludes --database");
        if (o->verify)
                return o->to_time == NULL && o->to_index == NULL && o->to == NULL && o->data_dir == NULL && !o->replace
                               ? RQ_OK
                               : complain(problem, "verify-backup takes one file, and --cluster or --object");
        if (o->list)
                return chosen == 0 && o->to == NULL && o->data_dir == NULL && !o->replace
                               ? RQ_OK : complain(problem, "--list restores nothing: pass only --from and --cluster");
        return check_destination(o, problem);
}

rq_err restore_options_read(int argc, char **argv, restore_options *ret_options, rq_buf *problem) {
        restore_options o = { .verify = strcmp(argv[0], "verify-backup") == 0 };
        for (int i = 1; i < argc; i++) {
                const char **place = o.verify && o.from == NULL ? &o.from : &o.data_dir;
                if (argv[i][0] == '-') {
                        rq_err r = read_flag(argc, argv, &i, &o, problem);
                        if (r < 0)
                                return r;
                } else if (*place == NULL && argv[i][0] != '\0') {
                        *place = argv[i];
                } else {
                        return rq_buf_printf(problem, "unexpected argument \"%s\"", argv[i]) < 0 ? RQ_ENOMEM
                                                                                                  : RQ_ECONFIG;
                }
        }
        rq_err r = check(&o, problem);
        if (r >= 0)
                *ret_options = o;
        return r;
}

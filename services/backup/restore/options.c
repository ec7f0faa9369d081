#include "restore/options.h"

#include <stddef.h>

#include "config/rqd_commands.h"

typedef struct flag {
        const char *name;
        size_t offset; /* of its member in restore_options */
        bool has_value;
} flag;

/* verify-backup reads these, too. check() refuses the combinations that don't apply to it. */
static const flag flags[] = {
#define SWITCH(member, name) { name, offsetof(restore_options, member), false },
#define VALUE(member, name) { name, offsetof(restore_options, member), true },
        RQD_RESTORE_SWITCHES(SWITCH) RQD_RESTORE_VALUES(VALUE)
#undef SWITCH
#undef VALUE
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
        const flag *f = find(name, size);
        if (f == NULL || (!f->has_value && equals != NULL) ||
            (o->verify && f->offset == offsetof(restore_options, list)))
                return rq_buf_printf(problem, "unknown option %s", word) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        void *member = (char *) o + f->offset;
        if (!f->has_value) {
                *(bool *) member = true;
                return RQ_OK;
        }
        const char *value = equals != NULL ? equals + 1 : *at + 1 < argc ? argv[++*at] : "";
        const bool may_be_empty = equals != NULL && f->offset == offsetof(restore_options, extensions_path);
        if (value[0] == '\0' && !may_be_empty)
                return rq_buf_printf(problem, "--%s needs a value", f->name) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        *(const char **) member = value;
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
        if (o->extensions_path != NULL && o->to == NULL)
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
        restore_options o = { .verify = strcmp(argv[0], RQD_VERIFY_BACKUP) == 0 };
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

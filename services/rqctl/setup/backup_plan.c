#include "setup/backup_plan.h"

#include <errno.h>
#include <fcntl.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/json_text.h"

#define OBJECT_NAME "db.sqlite.gz"
#define FORMS "--backup takes a directory, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, or a backup.json"

static bool has_memory(session *s, rq_err r) {
        if (r < 0)
                session_error(s, "cannot prepare " BACKUP_FILE ": %s", rq_err_text(r));
        return r >= 0;
}

void backup_plan_done(backup_plan *plan) {
        rq_buf_done(&plan->text);
        for (size_t i = 0; i < BACKUP_KEYS_MAX; i++)
                rq_buf_done(&plan->keys[i].content);
}

/* A JSON string in which rq-backup expands no variable. */
static rq_err put_string(rq_buf *text, const char *value) {
        RQ_CLEANUP(rq_buf_done) rq_buf quoted = {0};
        rq_err r = json_text_append(&quoted, rq_bytes_text(value));
        for (size_t i = 0; r >= 0 && i < quoted.size; i++)
                r = quoted.data[i] == '$' ? rq_buf_append_text(text, "$$") : rq_buf_append(text, &quoted.data[i], 1);
        return r;
}

/* --- reading --------------------------------------------------------------------------- */

/* Replaces the text's string `from`, and leaves all else as the user wrote it. RQ_ENOENT: it is written otherwise. */
static rq_err replace_string(rq_buf *text, const char *from, const char *to) {
        RQ_CLEANUP(rq_buf_done) rq_buf old = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf changed = {0};
        rq_err r = put_string(&old, from);
        const uint8_t *at = r >= 0 && old.size > 0 ? memmem(text->data, text->size, old.data, old.size) : NULL;
        if (at == NULL)
                return r < 0 ? r : RQ_ENOENT;
        const size_t before = (size_t) (at - text->data);
        r = rq_buf_append(&changed, text->data, before) ?: put_string(&changed, to)
            ?: rq_buf_append(&changed, at + old.size, text->size - before - old.size);
        if (r >= 0)
                changed = RQ_TAKE(*text, changed);
        return r;
}

/* A file that is not on this machine, or is named through a variable, must be on the nodes. */
static bool take_key_file(session *s, const char *path, backup_plan *plan) {
        char place[sizeof BACKUP_NODE_DIR + NAME_MAX + 1];
        if (path[0] != '\0' && path[0] != '/') {
                session_error(s, BACKUP_FILE " names the file %s: write its absolute path", path);
                return false;
        }
        if (access(path, F_OK) < 0)
                return true;
        backup_key_file *key = &plan->keys[plan->key_count];
        (void) snprintf(key->name, sizeof key->name, "%.*s", NAME_MAX, basename(path));
        bool is_usable = key->name[0] != '.' && strcmp(key->name, BACKUP_FILE) != 0;
        for (size_t i = 0; i < plan->key_count; i++)
                is_usable &= strcmp(plan->keys[i].name, key->name) != 0;
        if (!is_usable) {
                session_error(s, "%s cannot be copied to " BACKUP_NODE_DIR ", because its name is hidden or taken. "
                              "Rename it", path);
                return false;
        }
        (void) snprintf(place, sizeof place, BACKUP_NODE_DIR "/%s", key->name);
        const rq_err r = replace_string(&plan->text, path, place);
        plan->key_count += r >= 0;
        return r == RQ_ENOENT || (has_memory(s, r) && cluster_file_read(s, AT_FDCWD, path, &key->content));
}

/* Returns why the service rq-backup could not use the directory, or NULL. */
static const char *objection_to(const char *directory) {
        static const char *const hidden[] = { "/home", "/root", "/tmp", "/var/tmp", "/run", "/dev", "/proc", "/sys" };
        if (directory[0] != '/' || directory[strspn(directory, "/")] == '\0')
                return "for other machines, name the absolute path of a mount that they share, such as /srv/backups";
        for (size_t i = 0; i < sizeof hidden / sizeof hidden[0]; i++)
                if (strncmp(directory, hidden[i], strlen(hidden[i])) == 0 &&
                    strchr("/", directory[strlen(hidden[i])]) != NULL)
                        return "the sandbox of rq-backup hides this directory. Use another, such as /srv/backups";
        if (strpbrk(directory, "\"\\\n\r\t") != NULL || strstr(directory, "/../") != NULL)
                return "systemd cannot open a sandbox to a path with .., quotes, backslashes or line breaks";
        return NULL;
}

/* plan->text has the text of the file `name`. rq-backup checks the rest of it. */
static bool understand(session *s, const char *name, bool is_remote, backup_plan *plan) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        backup_fields fields;
        const rq_err r = backup_fields_read(name, rq_buf_bytes(&plan->text), &fields, &problem);
        if (r == RQ_ECONFIG)
                session_error(s, "%.*s", (int) problem.size, (const char *) problem.data);
        if (r == RQ_ECONFIG || !has_memory(s, r))
                return false;
        const char *objection = is_remote && fields.is_directory ? objection_to(fields.directory) : NULL;
        if (objection != NULL)
                session_error(s, "cannot back up to %s: %s", fields.directory, objection);
        memcpy(plan->directory, fields.directory, sizeof plan->directory);
        bool ok = objection == NULL;
        for (size_t i = 0; ok && i < BACKUP_KEYS_MAX; i++)
                ok = take_key_file(s, fields.key_files[i], plan);
        return ok;
}

bool backup_plan_is_managed(const char *directory) {
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/" BACKUP_STATE_FILE, directory);
        return access(path, F_OK) == 0;
}

bool backup_plan_read(session *s, const char *directory, bool is_remote, backup_plan *plan) {
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/" BACKUP_FILE, directory);
        if (access(path, F_OK) == 0)
                return cluster_file_read(s, AT_FDCWD, path, &plan->text) && understand(s, path, is_remote, plan);
        session_error(s, "%s is missing. Create it with rqctl init --backup DESTINATION, or delete %s/"
                      BACKUP_STATE_FILE " to configure each node's backups yourself", path, directory);
        return false;
}

/* --- --backup -------------------------------------------------------------------------- */

static const char *variable(const char *name) { return (getenv(name) ?: "")[0] != '\0' ? getenv(name) : NULL; }

/* Adds a member to "sub", unless the value is NULL. */
static rq_err put_member(rq_buf *text, const char *name, const char *value) {
        if (value == NULL)
                return RQ_OK;
        return rq_buf_printf(text, "%s\n    \"%s\": ", text->data[text->size - 1] == '{' ? "" : ",", name)
               ?: put_string(text, value);
}

static rq_err put_path(rq_buf *text, const char *name, const char *path) {
        char real[PATH_MAX];
        return put_member(text, name, path != NULL ? realpath(path, real) ?: path : NULL);
}

/* Services don't inherit the shell's variables, so their values go into the file. */
static rq_err put_s3_settings(session *s, rq_buf *text) {
        const char *endpoint = variable("AWS_ENDPOINT_URL_S3") ?: variable("AWS_ENDPOINT_URL"),
                   *id = variable("AWS_ACCESS_KEY_ID"), *secret = variable("AWS_SECRET_ACCESS_KEY");
        const bool has_key = id != NULL && secret != NULL && variable("AWS_SESSION_TOKEN") == NULL;
        if (has_key)
                (void) fputs("Copying AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to " BACKUP_FILE ".\n", stderr);
        else
                session_warning(s, "the environment has no permanent AWS key, so the nodes need credentials of their "
                                   "own, such as an instance role. Or add a key to " BACKUP_FILE);
        return put_member(text, "region", variable("AWS_REGION") ?: variable("AWS_DEFAULT_REGION"))
               ?: put_member(text, "endpoint", endpoint)
               ?: rq_buf_append_text(text, endpoint != NULL ? ",\n    \"force_path_style\": true" : "")
               ?: put_path(text, "ca_file", variable("AWS_CA_BUNDLE"))
               ?: put_member(text, "access_key_id", has_key ? id : NULL)
               ?: put_member(text, "secret_access_key", has_key ? secret : NULL);
}

/* location: BUCKET or BUCKET/PREFIX. */
static bool put_bucket(session *s, const char *location, bool is_s3, rq_buf *text) {
        char bucket[256], object[PATH_MAX];
        const size_t size = strcspn(location, "/");
        const char *prefix = location + size + strspn(location + size, "/");
        size_t prefix_size = strlen(prefix);
        while (prefix_size > 0 && prefix[prefix_size - 1] == '/')
                prefix_size--;
        if (size == 0 || size >= sizeof bucket || prefix_size > 900 || strcspn(location, ":@?# ") < size ||
            strchr(location, '?') != NULL) {
                session_error(s, FORMS ". For an endpoint, a region or a key, set AWS_ENDPOINT_URL, AWS_REGION, "
                                       "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
                return false;
        }
        (void) snprintf(bucket, sizeof bucket, "%.*s", (int) size, location);
        (void) snprintf(object, sizeof object, "%.*s%s" OBJECT_NAME, (int) prefix_size, prefix,
                        prefix_size > 0 ? "/" : "");
        return has_memory(s, put_member(text, "bucket", bucket) ?: put_member(text, is_s3 ? "path" : "name", object)
                             ?: is_s3 ? put_s3_settings(s, text)
                                      : put_path(text, "credentials_path", variable("GOOGLE_APPLICATION_CREDENTIALS")));
}

static bool put_directory(session *s, const char *directory, bool is_remote, rq_buf *text) {
        char current[PATH_MAX], absolute[2 * PATH_MAX];
        const bool is_relative = directory[0] != '/' && !is_remote && getcwd(current, sizeof current) != NULL;
        (void) snprintf(absolute, sizeof absolute, "%s%s%s", is_relative ? current : "", is_relative ? "/" : "",
                        directory);
        return has_memory(s, put_member(text, "dir", absolute) ?: put_member(text, "name", OBJECT_NAME));
}

static bool put_destination(session *s, const char *destination, bool is_remote, rq_buf *text) {
        const char *separator = strstr(destination, "://");
        const bool is_s3 = strncasecmp(destination, "s3://", 5) == 0,
                   is_gcs = strncasecmp(destination, "gs://", 5) == 0 || strncasecmp(destination, "gcs://", 6) == 0,
                   is_file_url = strncasecmp(destination, "file:///", 8) == 0;
        /* host:path and s3:bucket are no directories. Neither is a node, which follows if the value is missing. */
        const bool is_path = destination[0] != '\0' && destination[0] != '~' &&
                             strcspn(destination, ":=") >= strcspn(destination, "/");
        if (!is_s3 && !is_gcs && !is_file_url && !is_path) {
                session_error(s, FORMS ", not \"%s\"", strchr(destination, '@') != NULL ? "..." : destination);
                return false;
        }
        return has_memory(s, rq_buf_printf(text, "{\n  \"type\": \"%s\",\n  \"interval\": \"24h\",\n"
                                                 "  \"timestamp\": true,\n  \"continuous\": true,\n"
                                                 "  \"retention\": {\"age\": \"30d\"},\n  \"sub\": {",
                                           is_s3 ? "s3" : is_gcs ? "gcs" : "file")) &&
               (is_s3 || is_gcs ? put_bucket(s, separator + 3, is_s3, text)
                                : put_directory(s, is_file_url ? separator + 3 : destination, is_remote, text)) &&
               has_memory(s, rq_buf_append_text(text, "\n  }\n}\n"));
}

bool backup_plan_compose(session *s, const char *destination, bool is_remote, rq_buf *text) {
        RQ_CLEANUP(backup_plan_done) backup_plan plan = {0};
        struct stat st;
        const char *suffix = strrchr(destination, '.');
        const bool is_file = stat(destination, &st) == 0 ? !S_ISDIR(st.st_mode)
                                                         : suffix != NULL && strcasecmp(suffix, ".json") == 0;
        return (is_file ? cluster_file_read(s, AT_FDCWD, destination, text)
                        : put_destination(s, destination, is_remote, text)) &&
               has_memory(s, rq_buf_append(&plan.text, text->data, text->size)) &&
               understand(s, destination, is_remote, &plan);
}

/* --- writing --------------------------------------------------------------------------- */

static bool is_same_file(const char *a, const char *b) {
        struct stat first, second;
        return stat(a, &first) == 0 && stat(b, &second) == 0 && first.st_dev == second.st_dev &&
               first.st_ino == second.st_ino;
}

static bool write_file(session *s, const char *path, rq_bytes text) {
        FILE *file = cluster_file_create(s, AT_FDCWD, path, 0600);
        if (file != NULL && text.size > 0)
                (void) fwrite(text.data, 1, text.size, file);
        return file != NULL && cluster_file_close(s, path, file);
}

/* A setting may not be repeated, so the user removes an older one. */
static bool has_no_other_backups(session *s, const cluster_member *node, const char *path) {
        char current[SETTING_BYTES];
        if (member_setting(node->directory, "auto-backup", current)[0] == '\0' || strcmp(current, path) == 0)
                return true;
        session_error(s, "%s/rq.conf already has auto-backup = %s. Remove that line from each node, and run this "
                      "command again. To keep those settings, pass that file to --backup", node->directory, current);
        return false;
}

static bool point_at(session *s, const cluster_member *node, const char *directory) {
        char config[PATH_MAX + 16];
        if (member_setting(node->directory, "auto-backup", (char[SETTING_BYTES]) {0})[0] != '\0')
                return true;
        (void) snprintf(config, sizeof config, "%s/rq.conf", node->directory);
        FILE *file = fopen(config, "a+e");
        if (file == NULL) {
                session_error(s, "%s: %s", config, strerror(errno));
                return false;
        }
        const bool ends_line = fseek(file, -1, SEEK_END) == 0 && fgetc(file) == '\n';
        (void) fseek(file, 0, SEEK_END);
        (void) fputs(ends_line ? "" : "\n", file);
        cluster_file_put_path(file, "auto-backup", directory, BACKUP_FILE);
        return cluster_file_close(s, config, file);
}

bool backup_plan_write(session *s, const char *directory, const char *destination, rq_bytes text) {
        RQ_CLEANUP(cluster_members_done) cluster_members members = {0};
        char real[PATH_MAX], path[PATH_MAX + 32], state[PATH_MAX + 32];
        if (!cluster_members_read(s, directory, &members) || realpath(directory, real) == NULL)
                return false;
        (void) snprintf(path, sizeof path, "%s/" BACKUP_FILE, real);
        (void) snprintf(state, sizeof state, "%s/" BACKUP_STATE_FILE, real);
        const bool is_adopted = is_same_file(destination, path);
        if (!is_adopted && access(path, F_OK) == 0) {
                session_error(s, "%s/" BACKUP_FILE " exists. Edit it and run rqctl install, or move it away and run "
                              "this command again. Keep it for as long as you need its backups", directory);
                return false;
        }
        bool ok = true;
        for (const cluster_member *m = members.all; ok && m < members.all + members.count; m++)
                ok = m->is_packaged || !backup_plan_covers(m) || has_no_other_backups(s, m, path);
        ok = ok && (is_adopted || write_file(s, path, text));
        for (const cluster_member *m = members.all; ok && m < members.all + members.count; m++)
                ok = m->is_packaged || !backup_plan_covers(m) || point_at(s, m, real);
        return ok && (access(state, F_OK) == 0 || write_file(s, state, (rq_bytes) {0}));
}

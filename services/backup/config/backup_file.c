#include "config/backup_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "json/settings.h"
#include "objects/encryption.h"
#include "objects/endpoint.h"
#include "objects/store_notes.h"

/* Texts that rqlite's users know stay as they are there. */
#define complain(problem, ...) (rq_buf_printf(problem, __VA_ARGS__) < 0 ? RQ_ENOMEM : RQ_ECONFIG)

static const char shape[] = "\"version\": 1, \"type\": \"s3\", …";

static void target_done(backup_target *t) {
        object_place_done(&t->place);
        free(t->key);
        free(t->encryption_key_file);
        free(t->warning);
}

enum { CONTINUOUS_LOG_LIMIT = 1024 * 1024 * 1024 };

/* --- where to ------------------------------------------------------------------ */

/* The bucket has a name of its own, and isn't part of a path or an address. */
static rq_err read_bucket(values *v, object_place *p) {
        const rq_err r = value_needed_text(v, "bucket", "my-backups", &p->bucket);
        return r >= 0 && strpbrk(p->bucket, "/: ") != NULL
                       ? value_complain(v, "bucket", "is \"%.64s\", but must be only a bucket name", p->bucket)
                       : r;
}

static rq_err read_s3(values *v, backup_target *t) {
        object_place *p = &t->place;
        endpoint server;
        p->kind = OBJECT_S3;
        rq_err r = read_bucket(v, p);
        if (r >= 0)
                r = value_needed_text(v, "path", "backups/db.sqlite.gz", &t->key);
        if (r >= 0)
                r = value_text(v, "endpoint", &p->endpoint);
        if (r >= 0 && p->endpoint != NULL && !endpoint_read(p->endpoint, false, &server))
                return value_complain(v, "endpoint", ENDPOINT_RULE ": set \"bucket\" and \"path\" separately");
        if (r >= 0)
                r = value_text(v, "region", &p->region);
        if (r >= 0)
                r = value_text(v, "access_key_id", &p->access_key_id);
        if (r >= 0)
                r = value_text(v, "secret_access_key", &p->secret_access_key);
        if (r >= 0)
                r = value_text(v, "ca_file", &p->ca_file);
        if (r >= 0)
                r = value_bool(v, "force_path_style", &p->force_path_style);
        if (r >= 0 && (p->access_key_id == NULL) != (p->secret_access_key == NULL))
                return value_complain(v, p->access_key_id == NULL ? "access_key_id" : "secret_access_key",
                                      "is missing or empty: set both keys, or omit both to use credentials from the "
                                      "environment or the instance");
        return r;
}

static rq_err read_gcs(values *v, backup_target *t) {
        object_place *p = &t->place;
        char *project = NULL;
        endpoint server;
        p->kind = OBJECT_GCS;
        rq_err r = read_bucket(v, p);
        if (r >= 0)
                r = value_needed_text(v, "name", "db.sqlite.gz", &t->key);
        if (r >= 0)
                r = value_text(v, "endpoint", &p->endpoint);
        if (r >= 0 && p->endpoint != NULL && !endpoint_read(p->endpoint, true, &server))
                return value_complain(v, "endpoint", "must be an address, such as \"https://storage.googleapis.com\"");
        if (r >= 0)
                r = value_text(v, "credentials_path", &p->credentials_path);
        if (r >= 0)
                r = value_text(v, "ca_file", &p->ca_file);
        if (r >= 0)
                r = value_text(v, "project_id", &project); /* buckets have one name in all projects */
        free(project);
        return r;
}

static rq_err read_file(values *v, backup_target *t) {
        object_place *p = &t->place;
        p->kind = OBJECT_FILE;
        rq_err r = value_needed_text(v, "dir", "/var/backups/rq", &p->dir);
        if (r >= 0)
                r = value_needed_text(v, "name", "db.sqlite.gz", &t->key);
        if (r < 0)
                return r;
        if (p->dir[0] != '/')
                return complain(v->problem, "%s: \"sub.dir\": directory path must be absolute: %s", v->file, p->dir);
        if (strchr(t->key, '/') != NULL || strcmp(t->key, ".") == 0 || strcmp(t->key, "..") == 0)
                return complain(v->problem,
                                "%s: \"sub.name\": invalid file parameter: %s (must be a simple filename without path "
                                "separators)",
                                v->file, t->key);
        return RQ_OK;
}

/* Nothing leaves in the clear because of a variable that isn't set. */
static rq_err read_key_file(values *v, char **ret_file) {
        const rq_err r = value_text(v, "encryption_key_file", ret_file);
        if (r < 0 || *ret_file != NULL || !value_is_given(v, "encryption_key_file"))
                return r;
        return value_complain(v, "encryption_key_file", "is empty%s%s: name the file, or remove the key to have no "
                                                        "encryption",
                              v->unset[0] != '\0' ? "; these variables of the file aren't set: " : "", v->unset);
}

static const char *const backup_keys[] = { "interval",   "no_compress",          "vacuum", "timestamp",
                                           "continuous", "continuous_log_limit", "verify", "retention", NULL };

static rq_err read_target(values *v, backup_target *t) {
        static const struct { const char *name; rq_err (*read)(values *v, backup_target *t);
        } types[] = { { "s3", read_s3 }, { "gcs", read_gcs }, { "file", read_file } };
        RQ_CLEANUP(rq_freep) char *type = NULL;
        const json_t *sub = NULL;
        uint64_t version = 1;
        rq_err r = value_count(v, "version", &version);
        if (r >= 0 && version > 1)
                return value_complain(v, "version", "is %llu: invalid version, there is only 1",
                                      (unsigned long long) version);
        if (r >= 0)
                r = value_needed_text(v, "type", "s3", &type);
        if (r >= 0)
                r = read_key_file(v, &t->encryption_key_file);
        if (r >= 0)
                r = value_object(v, "sub", &sub);
        if (r < 0)
                return r;
        if (sub == NULL)
                return value_complain(v, "sub", "is missing: it specifies the backup location");
        for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
                if (strcmp(type, types[i].name) != 0)
                        continue;
                values inner = values_inside(v, sub, "sub.");
                inner.outer_keys = backup_keys;
                t->place.notes = store_notes_new();
                if (t->place.notes == NULL)
                        return RQ_ENOMEM;
                r = types[i].read(&inner, t);
                return r < 0 ? r : values_unknown(&inner);
        }
        return value_complain(v, "type", "is \"%.64s\": unsupported storage type; there are s3, gcs and file", type);
}

/* Somebody who wrote such a key wants no backup in the clear. */
static rq_err make_warning(settings *s, const values *v, backup_target *t) {
        const rq_err r = values_unknown(v);
        const char *unknown = s->unknown.size > 0 ? (const char *) s->unknown.data : "";
        if (r >= 0 && (strcasestr(unknown, "crypt") != NULL || strcasestr(unknown, "key_file") != NULL))
                return complain(s->problem, "%s: unknown keys: %s; for encryption write \"encryption_key_file\", next "
                                "to \"sub\"", s->file, unknown);
        return r < 0 ? r : settings_warning(s, &t->warning);
}

/* --- the two files: one may serve as both ------------------------------------------ */

static void skip_all(values *v, const char *const *keys) {
        for (; *keys != NULL; keys++)
                value_skip(v, *keys);
}

static rq_err read_retention(values *v, backup_config *config) {
        const json_t *retention = NULL;
        rq_err r = value_object(v, "retention", &retention);
        if (r < 0 || retention == NULL)
                return r;
        values inner = values_inside(v, retention, "retention.");
        r = value_count(&inner, "count", &config->keep_count);
        if (r >= 0)
                r = value_duration(&inner, "age", &config->keep_age_us);
        if (r >= 0)
                r = values_unknown(&inner);
        if (r < 0)
                return r;
        if (config->keep_count == 0 && config->keep_age_us == 0)
                return value_complain(v, "retention",
                                      "must specify what to keep: { \"count\": 7 }, { \"age\": \"30d\" }, or both");
        if (!config->timestamp && !config->continuous)
                return value_complain(v, "retention", "has no effect on one object that each backup replaces: add "
                                                      "\"timestamp\": true, or remove it");
        return RQ_OK;
}

static rq_err read_backup(settings *s, values *v, backup_config *config) {
        static const char *const of_restore[] = { "timeout", "continue_on_failure", "cluster", NULL };
        skip_all(v, of_restore);
        rq_err r = read_target(v, &config->target);
        if (r >= 0)
                r = value_duration(v, "interval", &config->interval_us);
        if (r >= 0 && config->interval_us == 0)
                return value_complain(v, "interval", "is missing: invalid interval; write, for example, \"interval\": "
                                                     "\"5m\"");
        if (r >= 0)
                r = value_bool(v, "no_compress", &config->no_compress);
        if (r >= 0)
                r = value_bool(v, "vacuum", &config->vacuum);
        if (r >= 0)
                r = value_bool(v, "timestamp", &config->timestamp);
        if (r >= 0)
                r = value_bool(v, "continuous", &config->continuous);
        config->continuous_log_limit = CONTINUOUS_LOG_LIMIT;
        if (r >= 0)
                r = value_count(v, "continuous_log_limit", &config->continuous_log_limit);
        config->verify = true;
        if (r >= 0)
                r = value_bool(v, "verify", &config->verify);
        if (r >= 0)
                r = read_retention(v, config);
        return r < 0 ? r : make_warning(s, v, &config->target);
}

static rq_err read_restore(settings *s, values *v, restore_config *config) {
        skip_all(v, backup_keys);
        rq_err r = read_target(v, &config->target);
        if (r >= 0)
                r = value_duration(v, "timeout", &config->timeout_us);
        if (r >= 0)
                r = value_bool(v, "continue_on_failure", &config->continue_on_failure);
        if (r >= 0)
                r = value_text(v, "cluster", &config->cluster);
        return r < 0 ? r : make_warning(s, v, &config->target);
}

backup_config *backup_config_free(backup_config *config) {
        if (config != NULL)
                target_done(&config->target);
        free(config);
        return NULL;
}

restore_config *restore_config_free(restore_config *config) {
        if (config == NULL)
                return NULL;
        target_done(&config->target);
        free(config->cluster);
        free(config);
        return NULL;
}

static void backup_freep(backup_config **config) { *config = backup_config_free(*config); }
static void restore_freep(restore_config **config) { *config = restore_config_free(*config); }

rq_err backup_config_read(const char *file, backup_config **ret_config, rq_buf *problem) {
        RQ_CLEANUP(settings_done) settings s = { .file = file, .problem = problem };
        RQ_CLEANUP(backup_freep) backup_config *config = calloc(1, sizeof *config);
        rq_err r = config == NULL ? RQ_ENOMEM : settings_read(&s, "-auto-backup", shape);
        values v = settings_values(&s);
        if (r >= 0)
                r = read_backup(&s, &v, config);
        if (r >= 0)
                *ret_config = RQ_TAKE(config, NULL);
        return r;
}

/* People pass the backup itself where its configuration is expected. */
static rq_err check_not_backup(const char *file, rq_buf *problem) {
        char start[32] = "";
        RQ_CLEANUP(rq_closep) int fd = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        if (fd < 0)
                return RQ_OK;
        if (pread(fd, start, sizeof start - 1, 0) < 0 && errno == EISDIR)
                return complain(problem, "%s is a directory, not a backup configuration. Pass the JSON file that "
                                         "-auto-backup uses", file);
        if (strcmp(start, "SQLite format 3") != 0 && strcmp(start, "default.sqlite") != 0 &&
            strncmp(start, "\x1f\x8b", 2) != 0 && !encryption_is_sealed(rq_bytes_of(start, sizeof start)))
                return RQ_OK;
        return complain(problem, "%s is a database or a backup, not a backup configuration. Load it into a running "
                                 "cluster with rqctl load, or pass a JSON file such as {\"type\": \"file\", \"sub\": "
                                 "{\"dir\": \"/DIRECTORY\", \"name\": \"FILE\"}}", file);
}

rq_err restore_config_read(const char *flag, const char *file, restore_config **ret_config, rq_buf *problem) {
        RQ_CLEANUP(settings_done) settings s = { .file = file, .problem = problem };
        RQ_CLEANUP(restore_freep) restore_config *config = calloc(1, sizeof *config);
        rq_err r = config == NULL ? RQ_ENOMEM : check_not_backup(file, problem);
        if (r >= 0)
                r = settings_read(&s, flag, shape);
        values v = settings_values(&s);
        if (r >= 0)
                r = read_restore(&s, &v, config);
        if (r >= 0)
                *ret_config = RQ_TAKE(config, NULL);
        return r;
}

#include "config/cdc_config.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "catalog.h"
#include "config/pattern.h"
#include "database_pattern.h"
#include "json/settings.h"

#define complain(problem, ...) (rq_buf_printf(problem, __VA_ARGS__) < 0 ? RQ_ENOMEM : RQ_ECONFIG)
#define MS UINT64_C(1000)

enum { BATCH_SIZE_MAX = 100000 };

static const char flag[] = "-cdc-config";

/* --- where to ------------------------------------------------------------------------- */

/* The URL that people see has no password: rqlite masks it in this way, too. Nor has it what stands behind a '?', which
 * is often a token. */
static rq_err show(cdc_config *c) {
        const char *host = c->sink == CDC_WEBHOOK ? strstr(c->endpoint, "://") + 3 : c->endpoint;
        const size_t before_path = c->sink == CDC_WEBHOOK ? strcspn(host, "/") : 0;
        const char *at = memrchr(host, '@', before_path), *colon = host + strcspn(host, ":?#");
        if (at == NULL || colon > at)
                colon = NULL;
        /* With a '?' or '#' amid them nobody can say where the secret ends. */
        const char *rest = colon == NULL                                         ? host
                           : colon + strcspn(colon, "?#") < at ? at + strlen(at) : at;
        const size_t open = c->sink == CDC_WEBHOOK ? strcspn(rest, "?") : strlen(rest);
        if (asprintf(&c->shown, "%.*s%s%.*s%s", (int) ((colon != NULL ? colon : host) - c->endpoint), c->endpoint,
                     colon != NULL ? ":xxxxx" : "", (int) open, rest, rest[open] != '\0' ? "?xxxxx" : "") < 0)
                c->shown = NULL;
        return c->shown != NULL ? RQ_OK : RQ_ENOMEM;
}

static rq_err set_endpoint(cdc_config *c, const char *endpoint, const char *where, rq_buf *problem) {
        static const char file[] = "file://";
        if (strcmp(endpoint, "stdout") == 0)
                c->sink = CDC_STDOUT;
        else if (strncmp(endpoint, file, sizeof file - 1) == 0)
                c->sink = CDC_FILE;
        else if (strncmp(endpoint, "http://", 7) == 0 || strncmp(endpoint, "https://", 8) == 0)
                c->sink = CDC_WEBHOOK;
        else
                return complain(problem, "%s: the endpoint \"%s\" is none: write an http:// or https:// URL, "
                                         "file:///PATH, or stdout", where, endpoint);
        c->endpoint = strdup(c->sink == CDC_FILE ? endpoint + sizeof file - 1 : endpoint);
        if (c->endpoint == NULL)
                return RQ_ENOMEM;
        if (c->sink == CDC_FILE && c->endpoint[0] != '/')
                return complain(problem, "%s: the endpoint needs the whole path: file:///PATH", where);
        return show(c);
}

/* --- the file --------------------------------------------------------------------------- */

static rq_err read_filter(values *v, cdc_config *c) {
        RQ_CLEANUP(rq_freep) char *text = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
        rq_err r = value_text(v, "table_filter", &text);
        if (r < 0 || text == NULL)
                return r;
        r = pattern_compile(text, &c->table_filter, &why);
        if (r == RQ_ECONFIG)
                return value_complain(v, "table_filter", "is no regular expression: %.*s", (int) why.size,
                                      (const char *) why.data);
        c->filters = r >= 0;
        return r;
}

/* Without all events, a load or a drop would go unnoticed. */
static rq_err read_events(values *v, cdc_config *c) {
        rq_err r = value_text(v, "databases", &c->databases);
        c->all_events = c->databases != NULL;
        if (r >= 0)
                r = value_bool(v, "all_events", &c->all_events);
        if (r < 0 || c->databases == NULL)
                return r;
        if (!database_pattern_is_valid(rq_bytes_text(c->databases)))
                return value_complain(v, "databases", DATABASE_PATTERN_RULE);
        return c->all_events ? RQ_OK : value_complain(v, "all_events", "cannot be false with \"databases\"");
}

static rq_err read_database(values *v, cdc_config *c) {
        const rq_err r = value_text(v, "database", &c->database);
        if (r < 0 || c->database == NULL)
                return r;
        if (c->databases != NULL)
                return value_complain(v, "database", "cannot be combined with \"databases\": remove one of them");
        if (!database_name_is_valid(c->database))
                return value_complain(v, "database", "must have 1 to %d of the characters a-z, 0-9, - and _",
                                      DATABASE_NAME_BYTES_MAX);
        if (strcmp(c->database, DEFAULT_DATABASE_NAME) == 0)
                free(RQ_TAKE(c->database, NULL));
        return RQ_OK;
}

static rq_err read_tls(values *outer, cdc_config *c) {
        const json_t *object = NULL;
        rq_err r = value_object(outer, "tls", &object);
        if (r < 0 || object == NULL)
                return r;
        values v = values_inside(outer, object, "tls.");
        const struct { const char *key; char **text; } texts[] = {
                { "ca_cert_file", &c->ca_file }, { "cert_file", &c->cert_file }, { "key_file", &c->key_file },
                { "server_name", &c->server_name },
        };
        for (size_t i = 0; i < sizeof texts / sizeof texts[0] && r >= 0; i++)
                r = value_text(&v, texts[i].key, texts[i].text);
        if (r >= 0)
                r = value_bool(&v, "insecure_skip_verify", &c->no_verify);
        if (r >= 0 && (c->cert_file == NULL) != (c->key_file == NULL))
                return value_complain(&v, c->cert_file == NULL ? "cert_file" : "key_file", "is missing");
        return r < 0 ? r : values_unknown(&v);
}

/* rqlite reads 0 and 1; its manual has the long names. */
static rq_err read_policy(values *v, cdc_config *c) {
        static const char *const names[] = { "linear", "LinearRetryPolicy", "exponential", "ExponentialRetryPolicy" };
        const char *given = json_string_value(json_object_get(v->object, "transmit_retry_policy"));
        uint64_t number = 0;
        for (size_t i = 0; given != NULL && i < sizeof names / sizeof names[0]; i++) {
                if (strcasecmp(given, names[i]) == 0) {
                        value_skip(v, "transmit_retry_policy");
                        c->grows = i >= 2;
                        return RQ_OK;
                }
        }
        const rq_err r = given == NULL ? value_count(v, "transmit_retry_policy", &number) : RQ_OK;
        c->grows = number == 1;
        return r < 0 || (given == NULL && number <= 1)
                       ? r
                       : value_complain(v, "transmit_retry_policy", "must be \"linear\" or \"exponential\"");
}

static rq_err read_numbers(values *v, cdc_config *c) {
        const struct { const char *key; uint64_t *us; } durations[] = {
                { "max_batch_delay", &c->batch_delay_us }, { "high_watermark_interval", &c->watermark_us },
                { "transmit_timeout", &c->timeout_us }, { "transmit_min_backoff", &c->backoff_min_us },
                { "transmit_max_backoff", &c->backoff_max_us },
        };
        rq_err r = value_count(v, "max_batch_size", &c->batch_size);
        if (r >= 0)
                r = value_count(v, "transmit_max_retries", &c->attempts_max);
        for (size_t i = 0; i < sizeof durations / sizeof durations[0] && r >= 0; i++)
                r = value_duration(v, durations[i].key, durations[i].us);
        if (r < 0)
                return r;
        if (c->batch_size == 0 || c->batch_size > BATCH_SIZE_MAX)
                return value_complain(v, "max_batch_size", "must be from 1 to %d", BATCH_SIZE_MAX);
        if (c->timeout_us < MS || c->watermark_us < MS)
                return value_complain(v, c->timeout_us < MS ? "transmit_timeout" : "high_watermark_interval",
                                      "is too short");
        return RQ_OK;
}

static rq_err read_keys(values *v, cdc_config *c) {
        RQ_CLEANUP(rq_freep) char *endpoint = NULL;
        rq_err r = value_needed_text(v, "endpoint", "https://example.com/changes", &endpoint);
        if (r >= 0)
                r = set_endpoint(c, endpoint, v->file, v->problem);
        if (r >= 0)
                r = value_text(v, "service_id", &c->service_id);
        if (r >= 0)
                r = value_bool(v, "row_ids_only", &c->row_ids_only);
        if (r >= 0)
                r = read_events(v, c);
        if (r >= 0)
                r = value_text(v, "signature_key_file", &c->signature_key_file);
        if (r >= 0)
                r = read_database(v, c);
        if (r >= 0)
                r = read_filter(v, c);
        if (r >= 0)
                r = read_tls(v, c);
        if (r >= 0)
                r = read_policy(v, c);
        return r < 0 ? r : read_numbers(v, c);
}

static rq_err read_file(const char *file, cdc_config *c, rq_buf *problem) {
        RQ_CLEANUP(settings_done) settings s = { .file = file, .problem = problem };
        rq_err r = settings_read(&s, flag, "\"endpoint\": …");
        values v = settings_values(&s);
        if (r >= 0)
                r = read_keys(&v, c);
        if (r >= 0)
                r = values_unknown(&v);
        return r < 0 ? r : settings_warning(&s, &c->warning);
}

rq_err cdc_config_read(const char *given, cdc_config **ret_config, rq_buf *problem) {
        cdc_config *c = calloc(1, sizeof *c);
        if (c == NULL)
                return RQ_ENOMEM;
        c->batch_size = 10;
        c->batch_delay_us = 200 * MS;
        c->watermark_us = c->backoff_min_us = 1000 * MS;
        c->timeout_us = 5000 * MS;
        c->backoff_max_us = 30000 * MS;
        const rq_err r = strcmp(given, "stdout") == 0 || strstr(given, "://") != NULL
                                 ? set_endpoint(c, given, flag, problem)
                                 : read_file(given, c, problem);
        if (r < 0) {
                (void) cdc_config_free(c);
                return r;
        }
        *ret_config = c;
        return RQ_OK;
}

cdc_config *cdc_config_free(cdc_config *c) {
        if (c == NULL)
                return NULL;
        char *const texts[] = { c->endpoint, c->shown, c->warning, c->service_id, c->ca_file, c->cert_file,
                                c->key_file, c->server_name, c->signature_key_file, c->database, c->databases };
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
                free(texts[i]);
        if (c->filters)
                regfree(&c->table_filter);
        free(c);
        return NULL;
}

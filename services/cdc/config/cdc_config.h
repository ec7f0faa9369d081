/* What -cdc-config says: where changes of rows go, and how. The keys are rqlite's, and a few more. */
#ifndef RQ_CDC_CDC_CONFIG_H
#define RQ_CDC_CDC_CONFIG_H

#include <regex.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

typedef enum cdc_sink { CDC_WEBHOOK, CDC_STDOUT, CDC_FILE } cdc_sink;

/* Text is owned; NULL: not given. */
typedef struct cdc_config {
        cdc_sink sink;
        char *endpoint;              /* of a webhook: its URL; of a file: its path */
        char *shown;                 /* the same without what is secret */
        char *warning;               /* for the log; NULL: none */
        char *service_id;
        char *database;              /* its name; NULL: the default database */
        char *databases;             /* a pattern, in place of that */
        bool row_ids_only, all_events;
        bool filters;                /* only tables that table_filter matches */
        regex_t table_filter;
        char *ca_file, *cert_file, *key_file, *server_name, *signature_key_file;
        bool no_verify;
        uint64_t batch_size, batch_delay_us, watermark_us;
        uint64_t timeout_us, attempts_max; /* attempts_max 0: without end */
        bool grows;                  /* pauses between attempts double */
        uint64_t backoff_min_us, backoff_max_us;
} cdc_config;

/* given: "stdout", a URL, or the name of a file. Errors: RQ_ECONFIG (problem has one line), RQ_ENOMEM. */
rq_err cdc_config_read(const char *given, cdc_config **ret_config, rq_buf *problem);
cdc_config *cdc_config_free(cdc_config *c); /* accepts NULL, returns it */

#endif

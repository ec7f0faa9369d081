/* The file of -config. It has the format of systemd's EnvironmentFile=, so rq-proxy@.service can read it too. */
#ifndef RQ_PROXY_CONFIG_FILE_H
#define RQ_PROXY_CONFIG_FILE_H

#include "base/bytes.h"

#define VARIABLE_PREFIX "RQ_PROXY_"

typedef enum variable_kind { VARIABLE_UNKNOWN, VARIABLE_TEXT, VARIABLE_PATH } variable_kind;

/* Classifies a name that begins with VARIABLE_PREFIX. */
typedef variable_kind (*variable_lookup)(const char *name);

/* Adds the file's variables to the environment, except those that have a value there. A relative path starts at the
 * file's directory, and so does one in /etc/rq-proxy if that directory has the file: the directory that rqctl init
 * writes then works wherever it is. Call it before any thread starts. Errors: RQ_ECONFIG (problem has one line),
 * RQ_ENOMEM. */
rq_err config_file_apply(const char *path, variable_lookup lookup, rq_buf *problem);

#endif

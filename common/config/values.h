/* Private to this folder: the values of all flags, and what the sources of values share. */
#ifndef RQ_CONFIG_VALUES_H
#define RQ_CONFIG_VALUES_H

#include <limits.h>

#include "base/address.h"
#include "base/assert.h"
#include "config/catalog.h"
#include "config/config.h"

/* In order of precedence. */
typedef enum origin { ORIGIN_DEFAULT, ORIGIN_FILE, ORIGIN_ENVIRONMENT, ORIGIN_COMMAND_LINE } origin;

typedef struct flag_value {
        char *text;
        int64_t number;
        origin from;
        uint32_t line; /* in the file */
} flag_value;

struct rq_config {
        flag_value *values; /* one for each flag of the catalog */
        char *data_dir, *run_dir;
        char http_adv_addr[RQ_ADDRESS_BYTES_MAX]; /* used without -http-adv-addr */
        char api_addr[RQ_ADDRESS_BYTES_MAX + 8];
        rq_buf doubts; /* rq_config_doubts() */
};

typedef struct loader {
        rq_config *config;
        rq_buf problem;
        const char *file; /* the file that is being read; borrowed from config */
} loader;

static inline size_t flag_index(const char *name) {
        size_t i = rq_flag_find(rq_bytes_text(name));
        rq_assert(i < rq_flag_count());
        return i;
}

static inline const flag_value *value_of(const rq_config *config, const char *name) {
        return &config->values[flag_index(name)];
}

static inline const char *text_of(const rq_config *config, const char *name) { return value_of(config, name)->text; }
static inline int64_t number_of(const rq_config *config, const char *name) { return value_of(config, name)->number; }

/* Writes the one line that the caller shows into problem. */
#define complain(problem, ...) (rq_buf_printf(problem, __VA_ARGS__) < 0 ? RQ_ENOMEM : RQ_ECONFIG)

enum { WHERE_BYTES = PATH_MAX + 128 };

/* sources.c. After RQ_ECONFIG l->problem says what is wrong. */
rq_err config_set_defaults(loader *l);
rq_err config_read_command_line(loader *l, int argc, char **argv);
rq_err config_read_environment(loader *l);
rq_err config_read_file(loader *l);
void config_environment_name(const char *name, char *out, size_t size); /* the variable of a flag: RQ_HTTP_ADDR */
void config_where_text(const rq_config *config, const rq_flag *flag, origin from, uint32_t line, char *out,
                       size_t size);

/* flag_read.c. Reads a value of the flag's type and checks its limits. For a string *ret_number is 0.
 * After RQ_ECONFIG complaint says what is wrong, without the flag's name: "\"abc\" is not a whole
 * number". Errors: RQ_ECONFIG. */
rq_err config_read_flag(const rq_flag *flag, const char *text, int64_t *ret_number, char *complaint,
                        size_t complaint_size);

/* rules.c. Checks the rules between flags. problem gets one line. Errors: RQ_ECONFIG, RQ_ENOMEM. */
rq_err config_check_rules(const rq_config *config, rq_buf *problem);

/* print.c */
void config_print(const rq_config *c);
void config_print_version(const char *program);
void config_print_help(const char *program, bool all);
uint32_t config_users_of(const char *program); /* RQ_USED_...; 0: all flags */
bool config_has_default(const rq_config *c, size_t index);
bool config_is_file(const rq_flag *flag, const char *value); /* value names a file, or several */
rq_err config_absolute_path(const char *path, char **ret_path, rq_buf *problem);

#endif

#include "config/config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <syslog.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/own_address.h"
#include "config/line.h"
#include "config/values.h"

/* --- what follows from the flags ---------------------------------------------- */

/* Refuses flags that are not built yet: a flag that silently does nothing (-auth!) would be worse
 * than none. */
static rq_err check_available(const rq_config *c, rq_buf *problem) {
        char where[WHERE_BYTES];
        for (size_t i = 0; i < rq_flag_count(); i++) {
                const rq_flag *flag = rq_flag_at(i);
                config_where_text(c, flag, c->values[i].from, c->values[i].line, where, sizeof where);
                if (flag->status == RQ_FLAG_LATER && !config_has_default(c, i))
                        return complain(problem, "%s: not available yet", where);
        }
        return RQ_OK;
}

static rq_err derive_folders(rq_config *config, rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *data_dir = strdup(text_of(config, "data-dir"));
        if (data_dir == NULL)
                return RQ_ENOMEM;
        const char *trimmed = config_trim(data_dir), *run_dir = text_of(config, "run-dir");
        if (trimmed[0] == '\0')
                return complain(problem, "data directory path is required");

        rq_err r = config_absolute_path(trimmed, &config->data_dir, problem);
        if (r == RQ_OK && run_dir[0] != '\0')
                r = config_absolute_path(run_dir, &config->run_dir, problem);
        else if (r == RQ_OK && asprintf(&config->run_dir, "%s/run", config->data_dir) < 0) {
                config->run_dir = NULL;
                r = RQ_ENOMEM;
        }
        return r;
}

/* Up to 0.1 the units handed root's files over as /run/credentials/rq-gateway.service/gateway_NAME, a copy of when the
 * service started. The same file has its own name for the service now, and is as new as it is. */
static rq_err rename_credentials(rq_config *config) {
        static const char *const services[] = { "gateway", "consensus" };
        for (size_t i = 0; i < rq_flag_count(); i++) {
                char *path = config->values[i].text, *now = NULL;
                const char *name = strncmp(path, "/run/credentials/rq-", 20) == 0 ? strrchr(path, '/') + 1 : "";
                for (size_t k = 0; k < 2; k++) {
                        const size_t size = strlen(services[k]);
                        if (strncmp(name, services[k], size) == 0 && name[size] == '_' &&
                            asprintf(&now, "/etc/rq/credentials/%s/%s", services[k], name + size + 1) < 0)
                                return RQ_ENOMEM;
                }
                if (now == NULL || access(now, F_OK) != 0) {
                        free(now);
                        continue;
                }
                free(path);
                config->values[i].text = now;
        }
        return RQ_OK;
}

/* "+:PORT" is the image's default. It stays IPv4-only wherever IPv4 exists: a firewall may not cover IPv6. */
static rq_err choose_wildcard(rq_config *config, const char *flag) {
        char **text = &config->values[flag_index(flag)].text, *chosen = NULL;
        if (strncmp(*text, "+:", 2) != 0)
                return RQ_OK;
        if (asprintf(&chosen, "%s%s", rq_machine_has_ipv4() ? "0.0.0.0" : "", *text + 1) < 0)
                return RQ_ENOMEM;
        free(*text);
        *text = chosen;
        return RQ_OK;
}

/* Clients are told the first TCP address: they can't call a socket of this machine. */
static void derive_http_adv_addr(rq_config *config) {
        char address[RQ_ADDRESS_BYTES_MAX];
        const char *path;
        for (size_t at = 0; rq_address_next(text_of(config, "http-addr"), &at, address);)
                if (!rq_address_is_unix(address, &path)) {
                        (void) strcpy(config->http_adv_addr, address);
                        break;
                }
        (void) snprintf(config->api_addr, sizeof config->api_addr, "%s%s",
                        text_of(config, "http-cert")[0] != '\0' ? "https://" : "", rq_config_http_adv_addr(config));
}

/* Reads and checks everything, unless an action that needs less was asked for, and is done by
 * printing. */
static rq_err load(loader *l, const char *program, int argc, char **argv, rq_config_action *ret_action) {
        rq_config *c = l->config;
        rq_err r = config_set_defaults(l);
        if (r == RQ_OK)
                r = config_read_command_line(l, argc, argv);
        const bool help_all = r == RQ_OK && number_of(c, "help-all") != 0;
        if (r == RQ_OK && (help_all || number_of(c, "help") != 0 || number_of(c, "version") != 0)) {
                if (help_all || number_of(c, "help") != 0)
                        config_print_help(program, help_all);
                else
                        config_print_version(program);
                *ret_action = RQ_CONFIG_DONE;
                return RQ_OK;
        }
        if (r == RQ_OK)
                r = config_read_environment(l);
        if (r == RQ_OK)
                r = config_read_file(l);
        if (r == RQ_OK)
                r = rename_credentials(c);
        if (r == RQ_OK)
                r = choose_wildcard(c, "http-addr");
        if (r == RQ_OK)
                r = choose_wildcard(c, "raft-addr");
        if (r == RQ_OK)
                r = derive_folders(c, &l->problem);
        derive_http_adv_addr(c);
        if (r == RQ_OK)
                r = config_check_rules(c, &l->problem);
        if (r == RQ_OK)
                r = check_available(c, &l->problem);
        if (r < 0)
                return r;

        *ret_action = RQ_CONFIG_RUN;
        if (number_of(c, "print-config") != 0) {
                config_print(c);
                *ret_action = RQ_CONFIG_DONE;
        } else if (number_of(c, "check-config") != 0) {
                *ret_action = RQ_CONFIG_CHECK;
        }
        return RQ_OK;
}

static void config_freep(rq_config **config) { *config = rq_config_free(*config); }

rq_err rq_config_load(const char *program, int argc, char **argv,
                      rq_config **ret_config, rq_config_action *ret_action, rq_buf *ret_problem) {
        RQ_CLEANUP(config_freep) rq_config *config = calloc(1, sizeof *config);
        if (config == NULL)
                return RQ_ENOMEM;
        config->values = calloc(rq_flag_count(), sizeof *config->values);
        if (config->values == NULL)
                return RQ_ENOMEM;

        loader l = { .config = config };
        rq_config_action action = RQ_CONFIG_RUN;
        rq_err r = load(&l, program, argc, argv, &action);
        if (r == RQ_OK) {
                *ret_action = action;
                *ret_config = action != RQ_CONFIG_DONE ? RQ_TAKE(config, NULL) : NULL;
                (void) fflush(stdout);
        } else if (r == RQ_ECONFIG) {
                *ret_problem = RQ_TAKE(l.problem, (rq_buf) {0});
        }
        rq_buf_done(&l.problem);
        return r;
}

rq_config *rq_config_free(rq_config *config) {
        if (config == NULL)
                return NULL;
        for (size_t i = 0; config->values != NULL && i < rq_flag_count(); i++)
                free(config->values[i].text);
        free(config->values);
        free(config->data_dir);
        free(config->run_dir);
        rq_buf_done(&config->doubts);
        free(config);
        return NULL;
}

/* --- values for the programs ----------------------------------------------- */

static const flag_value *typed(const rq_config *config, const char *name, rq_flag_type type) {
        size_t i = flag_index(name);
        rq_assert(rq_flag_at(i)->type == type || (type == RQ_FLAG_INT && rq_flag_at(i)->type == RQ_FLAG_SIZE));
        return &config->values[i];
}

const char *rq_config_string(const rq_config *config, const char *name) {
        return typed(config, name, RQ_FLAG_STRING)->text;
}
bool rq_config_bool(const rq_config *config, const char *name) {
        return typed(config, name, RQ_FLAG_BOOL)->number != 0;
}
int64_t rq_config_int(const rq_config *config, const char *name) { return typed(config, name, RQ_FLAG_INT)->number; }

int64_t rq_config_duration_us(const rq_config *config, const char *name) {
        return typed(config, name, RQ_FLAG_DURATION)->number / 1000;
}

rq_raft_times rq_config_raft_times(const rq_config *config) {
        uint64_t heartbeat_us = (uint64_t) rq_config_duration_us(config, "raft-commit-timeout");
        uint64_t election_us = (uint64_t) rq_config_duration_us(config, "raft-heartbeat-timeout");
        uint64_t lease_us = (uint64_t) rq_config_duration_us(config, "raft-leader-lease-timeout");
        if (lease_us == 0)
                lease_us = election_us / 4 * 3;
        return (rq_raft_times) {
                .heartbeat_us = heartbeat_us < election_us / 5 ? heartbeat_us : election_us / 5,
                .election_us = election_us,
                .lease_us = lease_us < election_us / 10 * 9 ? lease_us : election_us / 10 * 9,
        };
}

bool rq_config_is_set(const rq_config *config, const char *name) {
        return value_of(config, name)->from != ORIGIN_DEFAULT;
}

rq_err rq_config_without_effect(const rq_config *config, const char *program, rq_buf *ret_names) {
        uint32_t users = config_users_of(program);
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        rq_err r = RQ_OK;
        for (size_t i = 0; i < rq_flag_count() && r >= 0; i++) {
                const rq_flag *flag = rq_flag_at(i);
                if (flag->status == RQ_FLAG_NO_EFFECT && (users == 0 || (flag->used_by & users) != 0) &&
                    !config_has_default(config, i))
                        r = rq_buf_printf(&names, "%s-%s", names.size > 0 ? ", " : "", flag->name);
        }
        if (r >= 0)
                *ret_names = RQ_TAKE(names, (rq_buf) {0});
        return r;
}

const char *rq_config_doubts(const rq_config *config) {
        return config->doubts.size > 0 ? (const char *) config->doubts.data : "";
}

bool rq_config_names_files(const rq_config *config) {
        for (size_t i = 0; i < rq_flag_count(); i++) {
                const rq_flag *flag = rq_flag_at(i);
                const char *value = config->values[i].text;
                if ((config_is_file(flag, value) || flag->secret) && flag->status == RQ_FLAG_AVAILABLE &&
                    !flag->not_in_file && value[0] != '\0')
                        return true;
        }
        return false;
}

int rq_config_log_level(const rq_config *config) {
        static const struct { const char *name; int priority; } levels[] = {
                { "error", LOG_ERR }, { "warning", LOG_WARNING }, { "notice", LOG_NOTICE },
                { "info", LOG_INFO }, { "debug", LOG_DEBUG },
        };
        for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++)
                if (strcasecmp(text_of(config, "log-level"), levels[i].name) == 0)
                        return levels[i].priority;
        rq_assert(false); /* the catalog lets nothing else pass */
        return LOG_INFO;
}

static const char *first_given(const rq_config *config, const char *name, const char *otherwise) {
        const char *text = text_of(config, name);
        return text[0] != '\0' ? text : text_of(config, otherwise);
}

const char *rq_config_data_dir(const rq_config *config) { return config->data_dir; }
const char *rq_config_run_dir(const rq_config *config) { return config->run_dir; }
const char *rq_config_http_adv_addr(const rq_config *config) {
        const char *given = text_of(config, "http-adv-addr");
        return given[0] != '\0' ? given : config->http_adv_addr;
}
const char *rq_config_api_addr(const rq_config *config) { return config->api_addr; }
const char *rq_config_raft_adv_addr(const rq_config *config) {
        return first_given(config, "raft-adv-addr", "raft-addr");
}

bool rq_config_is_same_node(const char *given, const char *own) {
        const size_t size = strlen(given);
        const bool in_quotes = (own[0] == '"' || own[0] == '\'') && strlen(own) == size + 2 && own[size + 1] == own[0];
        return strcmp(given, own) == 0 || (in_quotes && memcmp(own + 1, given, size) == 0);
}

const char *rq_config_node_id(const rq_config *config) {
        const char *id = text_of(config, "node-id");
        return id[0] != '\0' ? id : rq_config_raft_adv_addr(config);
}

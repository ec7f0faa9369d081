/* rqd-doctor: is this host, and what runs on it, fit for a node? rqd doctor runs it. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/edit_distance.h"
#include "config/admin_files.h"
#include "config/catalog.h"
#include "config/last_run.h"
#include "io/checks.h"
#include "io/print.h"
#include "log/log.h"
#include "option_table.h"

typedef enum option_id {
#define X(id, ...) OPTION_##id,
        DOCTOR_OPTIONS(X)
#undef X
        OPTION_COUNT
} option_id;

static const struct { const char *name, *value_name; } options[OPTION_COUNT] = {
#define X(id, ...) { __VA_ARGS__ },
        DOCTOR_OPTIONS(X)
#undef X
};

typedef struct wishes { bool json, quick, help; const char *credentials, *ca, *cert, *key; } wishes;

static void config_freep(rq_config **config) { *config = rq_config_free(*config); }

static bool is_flag(const char *word, const char *name) {
        return word[0] == '-' && (strcmp(word + 1, name) == 0 || (word[1] == '-' && strcmp(word + 2, name) == 0));
}

/* "--name VALUE" or "--name=VALUE"; *i moves behind the value. */
static const char *value_of(char **argv, int *i, const char *name) {
        const char *word = argv[*i] + (argv[*i][0] == '-') + (argv[*i][0] == '-' && argv[*i][1] == '-');
        size_t size = strlen(name);
        if (word == argv[*i] || strncmp(word, name, size) != 0)
                return NULL;
        if (word[size] == '=')
                return word + size + 1;
        return word[size] == '\0' && argv[*i + 1] != NULL ? argv[++*i] : NULL;
}

/* Whether argv[*i] is one of the doctor's options. If so, its entry in values is no longer NULL. */
static bool take_option(char **argv, int *i, const char *values[static OPTION_COUNT]) {
        for (size_t id = 0; id < OPTION_COUNT; id++) {
                const char *value = options[id].value_name[0] != '\0'     ? value_of(argv, i, options[id].name)
                                    : is_flag(argv[*i], options[id].name) ? ""
                                                                          : NULL;
                if (value != NULL) {
                        values[id] = value;
                        return true;
                }
        }
        return false;
}

/* Takes our own flags out of argv. */
static void take_wishes(int *argc, char **argv, wishes *w) {
        const char *values[OPTION_COUNT] = {0};
        bool help = false;
        int kept = 1;
        for (int i = 1; i < *argc; i++) {
                if (is_flag(argv[i], "help") || is_flag(argv[i], "h"))
                        help = true;
                else if (!take_option(argv, &i, values))
                        argv[kept++] = argv[i];
        }
        argv[kept] = NULL;
        *argc = kept;
        *w = (wishes) { .json = values[OPTION_JSON] != NULL, .quick = values[OPTION_QUICK] != NULL, .help = help,
                        .credentials = values[OPTION_CREDENTIALS], .ca = values[OPTION_CA_CERT],
                        .cert = values[OPTION_CLIENT_CERT], .key = values[OPTION_CLIENT_KEY] };
}

/* Among the words that are left for the node's flags, finds an own option that is mistyped or lacks its value.
 * Returns OPTION_COUNT if there is none. */
static option_id find_meant_option(char *const *words) {
        for (; *words != NULL; words++) {
                const char *text = *words + strspn(*words, "-");
                const rq_bytes name = rq_bytes_of(text, strcspn(text, "="));
                size_t distance;
                if (text == *words || rq_flag_find(name) < rq_flag_count())
                        continue;
                for (option_id id = 0; id < OPTION_COUNT; id++)
                        if (rq_is_mistyped(name, rq_bytes_text(options[id].name), &distance))
                                return id;
        }
        return OPTION_COUNT;
}

static void print_help(void) {
        (void) printf("Usage: rqd doctor [options] [flags] [DATA_DIR]\n"
                      "\n"
                      "Checks a node's configuration, directories, disk, clock, limits, ports and\n"
                      "certificates, and the other members of its cluster. On a stopped node, it also\n"
                      "verifies the log and the page checksums of all databases. Changes nothing.\n"
                      "\n"
                      "Takes the same flags, configuration file and environment as the node (rqd\n"
                      "--help). Without any, it checks the packaged node: /etc/rq/rq.conf, /run/rq and\n"
                      "/var/lib/rq.\n"
                      "\n%s\n"
                      "Exit codes: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN\n", options_help);
}

static void check_config(findings *f, const rq_config *config) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0}, misplaced = {0};
        (void) findings_add(f, "config", FINDING_OK, "the configuration is valid");
        if (rq_config_without_effect(config, "rqd", &names) >= 0 && names.size > 0)
                (void) findings_add(f, "config", FINDING_WARNING, "these flags have no effect: %.*s", (int) names.size,
                                    (const char *) names.data);
        if (rq_config_misplaced(config, "rqd", &misplaced) >= 0 && misplaced.size > 0)
                finding_remedy(findings_add(f, "config", FINDING_WARNING, "%.*s", (int) misplaced.size,
                                            (const char *) misplaced.data),
                               "remove the setting, which has no effect here");
        if (rq_config_doubts(config)[0] != '\0')
                finding_remedy(findings_add(f, "config", FINDING_WARNING, "these values are taken literally: %s",
                                            rq_config_doubts(config)),
                               "only # starts a comment, and only \" and ' are quotes; if the value is correct, quote "
                               "it");
}

/* A password on the command line would be in the list of processes. */
static void read_credentials(findings *f, const char *file_name, http_user *user) {
        struct stat st;
        if (file_name == NULL)
                return;
        FILE *file = fopen(file_name, "re");
        const int error = errno;
        bool got = file != NULL && fgets(user->name_password, sizeof user->name_password, file) != NULL;
        if (got && fstat(fileno(file), &st) == 0 && (st.st_mode & 077) != 0)
                finding_remedy(findings_add(f, "files", CRITICAL_AS(own_arguments),
                                            "--credentials %s has mode %04o: other users can read the password",
                                            file_name,
                                            st.st_mode & 07777u),
                               "chmod 0600 %s", file_name);
        if (file != NULL)
                (void) fclose(file);
        user->name_password[strcspn(user->name_password, "\r\n")] = '\0';
        if (file == NULL) {
                (void) findings_add(f, "files", CRITICAL_AS(own_arguments), "--credentials %s: %s", file_name,
                                    strerror(error));
        } else if (!got || strchr(user->name_password, ':') == NULL) {
                (void) findings_add(f, "files", CRITICAL_AS(own_arguments),
                                    "--credentials %s: expected a line name:password", file_name);
                user->name_password[0] = '\0';
        }
}

/* The login that rqctl install has left for root, if this is the node that it installed. */
static void read_administrator(const rq_config *config, http_user *user) {
        char password[256];
        if (strcmp(rq_config_string(config, "auth"), "/etc/rq/credentials/gateway/users.json") != 0 ||
            user->own_file[0] == '\0')
                return;
        FILE *file = fopen(ADMIN_NODE_DIR "/" ADMIN_PASSWORD_FILE, "re");
        if (file == NULL)
                return;
        if (fgets(password, sizeof password, file) != NULL)
                (void) snprintf(user->name_password, sizeof user->name_password, "admin:%.*s",
                                (int) strcspn(password, "\r\n"), password);
        (void) fclose(file);
        explicit_bzero(password, sizeof password);
        if (user->ca_file[0] == '\0')
                user->ca_file = ADMIN_NODE_DIR "/clients-ca.pem";
}

static void check_as_witness(findings *f, const rq_config *config, const http_user *user) {
        RQ_CLEANUP(json_decrefp) json_t *consensus = witness_status(config);
        const own_node own = { .running = consensus != NULL };
        check_peers(f, config, NULL);
        check_ports(f, config, &own, NULL);
        if (own.running)
                check_witness(f, consensus);
        else
                (void) check_running(f, config, user, &own, NULL);
        check_certificates(f, config, NULL);
}

static void check_all(findings *f, const rq_config *config, char *const *argv, const wishes *w) {
        http_user user = {
                .ca_file = w->ca != NULL ? w->ca : rq_config_string(config, "http-ca-cert"),
                .own_file = rq_config_string(config, "http-cert"),
                .cert_file = w->cert,
                .key_file = w->key,
        };
        read_credentials(f, w->credentials, &user);
        if (w->credentials == NULL)
                read_administrator(config, &user);
        check_config(f, config);
        check_start(f, config, argv);
        check_folders(f, config);
        check_disk(f, config, w->quick);
        check_host(f, config);
        if (!w->quick)
                check_log(f, config);
        if (rq_config_bool(config, "witness")) {
                explicit_bzero(user.name_password, sizeof user.name_password);
                check_as_witness(f, config, &user);
                return;
        }
        const own_node own = own_node_find(config, &user);
        RQ_CLEANUP(json_decrefp) json_t *status = own_node_status(config, &user, &own);
        check_peers(f, config, status);
        check_alarms(f, status);
        check_ports(f, config, &own, status);
        if (check_running(f, config, &user, &own, status) && own.running && !own.wants_certificate)
                check_nodes(f, config, &user, &own);
        if (!own.running && !w->quick)
                check_pages(f, config);
        check_certificates(f, config, status);
        check_backup(f, config, argv, status);
        check_writes(f, json_object_get(json_object_get(status, "store"), "raft"));
        check_undo(f, status);
        check_foreign_keys(f, status);
        check_discovery(f, config, argv, status);
        explicit_bzero(user.name_password, sizeof user.name_password);
}

/* Returns false if there is nothing more to do: an action was printed, or the
 * configuration isn't valid, which is a finding. */
static bool configure(int argc, char ***argv_place, findings *f, rq_config **ret_config, bool *ret_done) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_config_action action = RQ_CONFIG_RUN;
        static char config_flag[] = "-config", run_flag[] = "-run-dir", run_dir[] = RQ_PACKAGED_RUN_DIR,
                    data_dir[] = RQ_PACKAGED_DATA_DIR, file[] = RQ_PACKAGED_CONFIG;
        static char *as_packaged[] = {
                run_dir, config_flag, file, run_flag, run_dir, data_dir, NULL
        }; /* what the units say; the first is nobody's */
        bool nothing_said = argc == 1 && getenv("RQ_CONFIG") == NULL && getenv("RQ_DATA_DIR") == NULL;
        bool is_lost = access(file, F_OK) != 0 && access("/var/lib/rq/consensus", F_OK) == 0;
        if (nothing_said && (is_lost || access(file, F_OK) == 0)) {
                argc = sizeof as_packaged / sizeof as_packaged[0] - 1;
                *argv_place = as_packaged;
        }
        rq_err r = rq_config_load_last_run("rqd doctor", argc, argv_place, ret_config, &action, &problem);
        *ret_done = r == RQ_OK && action == RQ_CONFIG_DONE;
        if (r == RQ_OK)
                return !*ret_done;
        finding *found = findings_add(f, "config", r == RQ_ECONFIG ? CRITICAL_AS(config_invalid) : FINDING_UNKNOWN,
                                      "%.*s", r == RQ_ECONFIG ? (int) problem.size : (int) strlen(rq_err_text(r)),
                                      r == RQ_ECONFIG ? (const char *) problem.data : rq_err_text(r));
        const option_id meant = find_meant_option(*argv_place + 1);
        if (meant < OPTION_COUNT)
                finding_remedy(found, "did you mean --%s%s%s? See rqd doctor --help", options[meant].name,
                               options[meant].value_name[0] != '\0' ? " " : "", options[meant].value_name);
        else if (nothing_said && is_lost)
                finding_remedy(found, "restore the file: it defines access control for the data in /var/lib/rq");
        else if (r == RQ_ECONFIG && argc > 1)
                finding_remedy(found, "correct the flags or the configuration file: a node can't start with them");
        else
                finding_remedy(found,
                               "pass rqd doctor the node's flags, its configuration file (-config FILE), or its data "
                               "directory");
        return false;
}

int main(int argc, char **argv) {
        RQ_CLEANUP(config_freep) rq_config *config = NULL;
        RQ_CLEANUP(rq_freep) findings *f = calloc(1, sizeof *f);
        wishes w = {0};
        bool done = false;
        if (f == NULL)
                return FINDING_UNKNOWN;
        rq_log_open("rqd-doctor", RQ_LOG_PLAIN, LOG_ERR);
        take_wishes(&argc, argv, &w);
        if (w.help) {
                print_help();
                return FINDING_OK;
        }
        if (configure(argc, &argv, f, &config, &done))
                check_all(f, config, argv, &w);
        if (done)
                return FINDING_OK;
        const print_head head = {
                .node_id = config != NULL ? rq_config_node_id(config) : NULL,
                .data_dir = config != NULL ? rq_config_data_dir(config) : NULL,
        };
        if (w.json && print_json(f, &head) < 0)
                return FINDING_UNKNOWN;
        if (!w.json) {
                findings_sort(f);
                print_text(f, &head);
        }
        return (int) findings_worst(f);
}

#include <string.h>

#include <jansson.h>

#include "io/checks.h"

/* Under which name an alarm of the node stands here: that of the check which looks at the same. NULL: that check says
 * it itself, of nodes that don't run, too. */
static const struct { const char *alarm, *check; } names[] = {
        { "no_cluster", "running" },          { "removed", "running" },
        { "left_behind", "running" },         { "runs_elsewhere", "running" },
        { "old_copy", "running" },            { "two_clusters", "running" },
        { "backups_late", "backup" },         { "backup_unproven", "backup" },
        { "backup_failed", "backup" },        { "clock_off", "clock" },
        { "clock_jumped", "clock" },
        { "sql_time_stands", "clock" },       { "no_leader", "cluster" },
        { "service_down", NULL },             { "not_ready", NULL },
        { "disk_low", NULL },                 { "certificate_expires", NULL },
        { "node_certificate_expires", NULL }, { "member_away", NULL },
        { "config_invalid", NULL },           { "secret_readable", NULL },
        { "disk_unfit", NULL },               { "few_open_files", NULL },
        { "log_slow", "disk.sync" },          { "authority_expires", NULL },
        { "node_certificate_misfit", NULL },  { "folder_unusable", "folders" },
        { "socket_missing", "sockets" },      { "log_ahead", "running" },
        { "one_disk", NULL },                 { "config_misspelled", NULL },
        { "replica_offline", NULL },
};

static const char *check_of(const char *alarm) {
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                if (strcmp(names[i].alarm, alarm) == 0)
                        return names[i].check;
        return "alarm";
}

void check_alarms(findings *f, const json_t *status) {
        const json_t *alarms = json_object_get(status, "alarms"), *one;
        size_t i;
        json_array_foreach(alarms, i, one) {
                const char *name = json_string_value(json_object_get(one, "name")),
                           *text = json_string_value(json_object_get(one, "text")),
                           *level = json_string_value(json_object_get(one, "level")),
                           *remedy = json_string_value(json_object_get(one, "remedy"));
                const char *check = name != NULL ? check_of(name) : NULL;
                if (check != NULL && text != NULL && level != NULL && remedy != NULL)
                        finding_remedy(findings_add(f, check,
                                                    strcmp(level, "critical") == 0 ? FINDING_CRITICAL : FINDING_WARNING,
                                                    "%s", text),
                                       "%s", remedy);
        }
}

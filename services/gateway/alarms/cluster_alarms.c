#include "alarms/cluster_alarms.h"

#include <stdbool.h>
#include <string.h>

static const char *text_of(const json_t *alarm, const char *key) {
        const char *text = json_string_value(json_object_get(alarm, key));
        return text != NULL ? text : "";
}

static bool is_told(const json_t *all, const char *name) {
        const json_t *one;
        size_t i;
        json_array_foreach(all, i, one)
                if (text_of(one, "node")[0] == '\0' && strcmp(text_of(one, "name"), name) == 0)
                        return true;
        return false;
}

/* A read replica raises these alarms while its link is down or slow. The leader reports that as a warning. */
static bool is_of_link(const char *name) { return strcmp(name, "no_leader") == 0 || strcmp(name, "not_ready") == 0; }

/* A member may have sent anything: what has no words is left out. */
static void add(json_t *all, const json_t *list, const char *node, bool is_replica, const char *level) {
        const json_t *alarm;
        size_t i;
        json_array_foreach(list, i, alarm) {
                const bool of_cluster = json_is_true(json_object_get(alarm, "of_cluster"));
                const char *name = text_of(alarm, "name"), *text = text_of(alarm, "text");
                if (strcmp(text_of(alarm, "level"), level) != 0 || name[0] == '\0' || text[0] == '\0' ||
                    (of_cluster && is_told(all, name)) || (is_replica && is_of_link(name)))
                        continue;
                (void) json_array_append_new(all, json_pack("{s:s, s:s, s:s, s:s, s:s}", "node", of_cluster ? "" : node,
                                                            "name", name, "level", level, "text", text, "remedy",
                                                            text_of(alarm, "remedy")));
        }
}

json_t *cluster_alarms(const json_t *own, const char *own_id, const json_t *nodes) {
        static const char *const levels[] = { "critical", "warning" };
        json_t *all = json_array();
        const json_t *node;
        size_t n;
        for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
                add(all, own, json_array_size(nodes) > 1 ? own_id : "", false, levels[i]);
                json_array_foreach(nodes, n, node)
                        add(all, json_object_get(node, "alarms"), text_of(node, "id"),
                            json_is_true(json_object_get(node, "read_replica")), levels[i]);
        }
        return all;
}

void cluster_alarms_name_databases(json_t *all, const node_alarm *named, const node_alarm *by_id, size_t count) {
        json_t *one;
        size_t i;
        json_array_foreach(all, i, one)
                for (size_t k = 0; k < count; k++)
                        if (by_id[k].raised && by_id[k].rank == named[k].rank &&
                            strcmp(text_of(one, "text"), by_id[k].text) == 0)
                                (void) json_object_set_new(one, "text", json_string(named[k].text));
}

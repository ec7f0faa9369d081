#include "compare/damage_list.h"

#include <stdio.h>

void damage_list_add(damage_list *list, raft_id node, uint64_t database, const char *name,
                     const repair_report *report) {
        const report_cause *cause = repair_report_cause(report, database);
        if (list->count == DAMAGE_LIST_MAX) {
                list->more_count++;
                return;
        }
        damage_finding *found = &list->v[list->count++];
        *found = (damage_finding) { .node = node, .database = database,
                                    .state = repair_report_state(report, database) };
        (void) snprintf(found->name, sizeof found->name, "%s", name);
        (void) snprintf(found->cause, sizeof found->cause, "%s", cause != NULL ? cause->text : "it is stopped");
}

void damage_list_note_source(damage_list *list, uint64_t database) {
        for (size_t i = list->count; i > 0 && list->v[i - 1].database == database; i--)
                list->v[i - 1].has_source = true;
}

static const char *repair_of(const damage_finding *found) {
        return found->state == REPORT_DISABLED ? "disabled" : found->has_source ? "running" : "no_source";
}

json_t *damage_list_describe(const damage_list *list, const node_context *node) {
        json_t *all = json_array();
        for (size_t i = 0; i < list->count; i++) {
                const damage_finding *found = &list->v[i];
                json_t *one = json_object();
                (void) json_object_set_new(one, "node", json_string(node_member_name(node, found->node)));
                if (found->name[0] != '\0')
                        (void) json_object_set_new(one, "database", json_string(found->name));
                (void) json_object_set_new(one, "database_id", json_integer((json_int_t) found->database));
                /* The text may have been cut within a UTF-8 character. */
                (void) json_object_set_new(one, "cause", json_string(found->cause) ?: json_string("see its log"));
                (void) json_object_set_new(one, "repair", json_string(repair_of(found)));
                (void) json_array_append_new(all, one);
        }
        return all;
}

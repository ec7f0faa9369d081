/* rq-tables: prints the programs' tables of flags, metrics, alarms, shared resources and error codes, for the
 * generator of docs/reference. Each line is one row: a JSON object whose "table" names its table. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "alarms/alarms.h"
#include "base/assert.h"
#include "config/catalog.h"
#include "error_code.h"
#include "figures/metric_table.h"
#include "share/resources.h"

/* Takes ownership of the row. */
static void print_row(const char *table, json_t *row) {
        const int result = json_object_set_new(row, "table", json_string(table));
        rq_assert(result == 0);
        (void) json_dumpf(row, stdout, JSON_COMPACT);
        (void) putchar('\n');
        json_decref(row);
}

static void print_flags(void) {
        static const char *const types[] = {
                [RQ_FLAG_BOOL] = "bool", [RQ_FLAG_STRING] = "string", [RQ_FLAG_INT] = "count",
                [RQ_FLAG_SIZE] = "size", [RQ_FLAG_DURATION] = "duration",
        };
        static const char *const statuses[] = {
                [RQ_FLAG_AVAILABLE] = "available", [RQ_FLAG_LATER] = "later", [RQ_FLAG_IGNORED] = "ignored",
                [RQ_FLAG_NO_EFFECT] = "no_effect",
        };
        for (size_t i = 0; i < rq_flag_count(); i++) {
                const rq_flag *f = rq_flag_at(i);
                print_row("flags", json_pack("{s:s, s:s?, s:s, s:s, s:s?, s:s, s:s, s:s, s:I, s:I, s:b, s:b, s:b, s:b}",
                                             "name", f->name, "value", f->value, "default", f->initial,
                                             "help", f->help, "choices", f->choices, "type", types[f->type],
                                             "status", statuses[f->status], "group", rq_flag_group_title(f->group),
                                             "min", (json_int_t) f->min, "max", (json_int_t) f->max,
                                             "zero_off", (int) f->zero_off, "common", (int) f->common,
                                             "command_line_only", (int) f->command_line_only,
                                             "not_in_file", (int) f->not_in_file));
        }
}

static void print_metrics(void) {
        static const struct { const char *group, *name, *type, *labels, *help; } rows[] = {
#define GROUP(heading) { .group = (heading) },
#define X(name, type, labels, help) { NULL, #name, #type, labels, help },
                METRICS(GROUP, X)
#undef X
#undef GROUP
        };
        const char *group = NULL;
        for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
                if (rows[i].group != NULL)
                        group = rows[i].group;
                else
                        print_row("metrics", json_pack("{s:s, s:s, s:s, s:s, s:s}", "group", group,
                                                       "name", rows[i].name, "type", rows[i].type,
                                                       "labels", rows[i].labels, "help", rows[i].help));
        }
}

static void print_alarms(void) {
        alarm_description a;
        for (size_t i = 0; alarm_describe(i, &a); i++)
                print_row("alarms", json_pack("{s:s, s:s, s:s, s:s?, s:s}", "name", a.name, "problem", a.problem,
                                              "remedy", a.remedy, "detail", a.detail,
                                              "level", alarm_level_text(a.level)));
}

static void print_resources(void) {
        for (resource_id id = 0; id < RESOURCE_COUNT; id++) {
                const resource *r = &resource_table[id];
                print_row("resources", json_pack("{s:s, s:s, s:b, s:I, s:I, s:i, s:s?}", "name", r->name,
                                                 "what", r->what, "is_bytes", (int) r->is_bytes,
                                                 "limit", (json_int_t) r->limit,
                                                 "reserve", (json_int_t) resource_reserve(id, r->limit),
                                                 "reserve_percent", (int) r->reserve_percent, "flag", r->flag));
        }
}

static void print_errors(void) {
        static const char *const effects[] = {
                [EFFECT_STATEMENT] = "statement", [EFFECT_RETRY] = "retry", [EFFECT_REFUSED] = "refused",
                [EFFECT_UNKNOWN] = "unknown", [EFFECT_APPLIED] = "applied",
        };
        for (error_code code = ERROR_NONE + 1; code < ERROR_CODE_COUNT; code++)
                print_row("errors", json_pack("{s:s, s:s}", "name", error_code_name(code),
                                              "effect", effects[error_code_effect(code)]));
}

int main(void) {
        print_flags();
        print_metrics();
        print_alarms();
        print_resources();
        print_errors();
        return fflush(stdout) == 0 && !ferror(stdout) ? EXIT_SUCCESS : EXIT_FAILURE;
}

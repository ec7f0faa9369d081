#include "share/report.h"

void share_report_add(json_t *report, const quota_summary *summary) {
        json_t *holders = json_array();
        for (const quota_holder *h = summary->holders; h < summary->holders + summary->holder_count; h++)
                (void) json_array_append_new(holders, json_pack("{s:I, s:I}", "owner", (json_int_t) h->owner,
                                                                "used", (json_int_t) h->held));
        (void) json_object_set_new(report, resource_table[summary->resource].name,
                                   json_pack("{s:I, s:I, s:I, s:I, s:o}", "limit", (json_int_t) summary->limit,
                                             "reserve", (json_int_t) summary->reserve,
                                             "used", (json_int_t) summary->used,
                                             "refusals", (json_int_t) summary->refusals, "holders", holders));
}

static bool name_holder(json_t *holder, share_report_namer *name_of, const void *arg) {
        const uint64_t owner = (uint64_t) json_integer_value(json_object_get(holder, "owner"));
        const char *name = NULL;
        return json_object_del(holder, "owner") == 0 && name_of(arg, owner, &name) &&
               json_object_set_new(holder, "database", name != NULL ? json_string(name) : json_null()) == 0;
}

void share_report_name_holders(json_t *report, share_report_namer *name_of, const void *arg) {
        for (void *at = json_object_iter(report); at != NULL; at = json_object_iter_next(report, at)) {
                json_t *holders = json_object_get(json_object_iter_value(at), "holders");
                for (size_t i = json_array_size(holders); i-- > 0;)
                        if (!name_holder(json_array_get(holders, i), name_of, arg))
                                (void) json_array_remove(holders, i);
        }
}

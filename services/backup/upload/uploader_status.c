/* What /status and the metrics tell of automatic backups. */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/clock.h"
#include "base/duration.h"
#include "upload/uploader_state.h"

#define NEVER "0001-01-01T00:00:00Z" /* as rqlite says it */

static void put(json_t *o, const char *key, json_t *value) { (void) json_object_set_new(o, key, value); }

static json_t *moment(uint64_t wall_us) {
        char text[40];
        const time_t seconds = (time_t) (wall_us / 1000000);
        struct tm utc;
        (void) gmtime_r(&seconds, &utc);
        return json_string(wall_us > 0 && strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &utc) > 0 ? text : NEVER);
}

static json_t *duration(uint64_t us) {
        char text[32];
        return json_string(rq_duration_text((int64_t) us * 1000, text, sizeof text));
}

static json_t *number(uint64_t value) { return json_integer((json_int_t) value); }

/* The writes that would be lost with all nodes: none, or those since the newest backup. */
static void put_lag(const uploader *u, json_t *o) {
        const bool behind = u->changed_index > 0 && !(u->has_newest && u->newest_id == u->changed_index);
        const uint64_t now_us = rq_clock_wall_us(), from = u->has_newest ? u->newest_id : 0;
        put(o, "lag_entries", number(behind && u->changed_index > from ? u->changed_index - from : 0));
        if (!behind)
                put(o, "lag_seconds", json_integer(0));
        else if (u->newest_wall_us > 0) /* else all of it: no number says that */
                put(o, "lag_seconds", number(now_us > u->newest_wall_us ? (now_us - u->newest_wall_us) / 1000000 : 0));
}

json_t *uploader_figures(const uploader *u) {
        const upload_figures *f = &u->figures;
        const struct { const char *name; uint64_t value; } list[] = {
                { "num_uploads_ok", f->ok }, { "num_uploads_fail", f->failed }, { "num_uploads_skipped", f->skipped },
                { "num_uploads_skipped_id", f->skipped_by_id }, { "num_sum_get_fail", f->look_failed },
                { "total_upload_bytes", f->bytes }, { "last_upload_bytes", f->last_bytes },
        };
        json_t *o = json_object();
        for (size_t i = 0; i < sizeof list / sizeof list[0]; i++)
                put(o, list[i].name, number(list[i].value));
        return o;
}

json_t *uploader_status(const uploader *u) {
        static const char *const steps[] = {
                [STEP_IDLE] = "waiting", [STEP_COMPARING] = "comparing", [STEP_LOOKING] = "comparing",
                [STEP_COPYING] = "copying", [STEP_DATING] = "copying", [STEP_SENDING] = "uploading",
                [STEP_STOPPING] = "stopping",
        };
        char index[24];
        const uint64_t now_us = rq_clock_mono_us(), due_us = u->schedule.due_us;
        json_t *o = json_object();
        (void) snprintf(index, sizeof index, "%" PRIu64, u->has_newest ? u->newest_id : 0);
        put(o, "upload_destination", json_string(u->destination));
        put(o, "upload_interval", duration(u->schedule.interval_us));
        put(o, "last_upload_time", moment(u->last_wall_us));
        put(o, "last_upload_duration", duration(u->last_took_us));
        put(o, "last_index", json_string(index));
        put(o, "newest_backup_time", moment(u->newest_wall_us));
        const bool standby = u->step == STEP_IDLE && !u->led;
        put(o, "standby", json_boolean(standby));
        put(o, "state", json_string(standby ? "another node's task" : steps[u->step]));
        if (u->step == STEP_SENDING) { /* how far it is: of the database, and of the object, which may be packed */
                put(o, "copied_bytes", number(u->copied_bytes));
                put(o, "uploaded_bytes", number(transfer_sent(u->transfer)));
        }
        if (u->led) {
                put_lag(u, o);
                put(o, "next_run", moment(rq_clock_wall_us() + (due_us > now_us ? due_us - now_us : 0)));
        }
        const char *silence = object_place_silence(&u->o.config->target.place);
        put(o, "last_error", json_string(silence[0] != '\0' ? silence : u->last_error));
        if (silence[0] != '\0' || u->last_error[0] != '\0')
                put(o, "last_error_time", moment(silence[0] != '\0' ? rq_clock_wall_us() : u->last_error_wall_us));
        return o;
}

#include "json/settings.h"

#include "base/cleanup.h"
#include "base/edit_distance.h"
#include "json/json_file.h"
#include "json/variables.h"

rq_err settings_parse(settings *s, rq_bytes text, const char *shape) {
        RQ_CLEANUP(json_file_wipe) rq_buf expanded = {0};
        rq_err r = variables_expand(text, &expanded, &s->unset);
        if (r >= 0)
                r = json_file_parse(s->file, rq_buf_bytes(&expanded), &s->root, s->problem);
        if (r < 0 || json_is_object(s->root))
                return r;
        return rq_buf_printf(s->problem, "%s: must be an object: { %s }", s->file, shape) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
}

rq_err settings_read(settings *s, const char *flag, const char *shape) {
        RQ_CLEANUP(json_file_wipe) rq_buf text = {0};
        const rq_err r = json_file_text(flag, s->file, &text, s->problem);
        return r < 0 ? r : settings_parse(s, rq_buf_bytes(&text), shape);
}

void settings_done(settings *s) {
        rq_buf_done(&s->unset);
        rq_buf_done(&s->unknown);
        rq_buf_done(&s->misspelled);
        json_decref(s->root);
        s->root = NULL;
}

values settings_values(settings *s) {
        return (values) {
                .file = s->file, .prefix = "", .object = s->root, .problem = s->problem, .unknown = &s->unknown,
                .misspelled = &s->misspelled, .unset = s->unset.size > 0 ? (const char *) s->unset.data : "",
        };
}

rq_err settings_warning(const settings *s, char **ret_warning) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        if (s->unset.size == 0 && s->unknown.size == 0)
                return RQ_OK;
        rq_err r = rq_buf_printf(&text, "%s:", s->file);
        if (r >= 0 && s->unset.size > 0)
                r = rq_buf_printf(&text, " unset variables, which expand to nothing: %s%s",
                                  (const char *) s->unset.data, s->unknown.size > 0 ? ";" : "");
        if (r >= 0 && s->unknown.size > 0)
                r = rq_buf_printf(&text, " unknown keys: %s", (const char *) s->unknown.data);
        if (r >= 0 && s->misspelled.size > 0)
                r = rq_buf_printf(&text, RQ_MISSPELLED_MARK "%s", (const char *) s->misspelled.data);
        if (r >= 0)
                *ret_warning = (char *) RQ_TAKE(text, (rq_buf) {0}).data;
        return r;
}

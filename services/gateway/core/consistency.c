#include "core/consistency.h"

#include "base/duration.h"
#include "server/fields.h"

static const char *const names[] = {
        [READ_NONE] = "none", [READ_WEAK] = "weak", [READ_LINEARIZABLE] = "linearizable", [READ_STRONG] = "strong",
        [READ_AUTO] = "auto",
};

const char *read_level_name(read_level level) { return names[level]; }

read_level read_level_of(rq_bytes text) {
        for (size_t i = 0; i < sizeof names / sizeof names[0] && text.size > 0; i++)
                if (field_equals_ignoring_case(text, rq_bytes_text(names[i])))
                        return (read_level) i;
        return READ_WEAK;
}

bool read_default_override(read_default *d, rq_bytes level, rq_bytes freshness) {
        if (level.size > 0) {
                const read_level named = read_level_of(field_trim(level));
                if (!field_equals_ignoring_case(field_trim(level), rq_bytes_text(names[named])))
                        return false;
                *d = (read_default) { .is_set = named != READ_WEAK, .level = named };
        }
        return freshness.size == 0 ||
               (rq_duration_parse(field_trim(freshness), &d->freshness_ns) == RQ_OK && d->freshness_ns >= 0);
}

read_level read_level_resolve(read_level level, bool fresh, node_role role) {
        if (level == READ_AUTO)
                level = role == ROLE_LEARNER ? READ_NONE : READ_WEAK;
        if (level == READ_NONE && fresh)
                level = READ_LINEARIZABLE;
        return level;
}

#include "server/fields.h"

#include <strings.h>

rq_bytes field_take(rq_bytes *rest, char separator) {
        const rq_bytes all = *rest;
        const uint8_t *end = all.size > 0 ? memchr(all.data, separator, all.size) : NULL;
        const size_t size = end != NULL ? (size_t) (end - all.data) : all.size;
        *rest = end != NULL ? rq_bytes_of(end + 1, all.size - size - 1) : (rq_bytes) {0};
        return rq_bytes_of(all.data, size);
}

static bool is_among(uint8_t c, const char *set) {
        while (*set != '\0' && (uint8_t) *set != c)
                set++;
        return *set != '\0';
}

rq_bytes field_trim_any(rq_bytes text, const char *set) {
        while (text.size > 0 && is_among(text.data[0], set))
                text = rq_bytes_of(text.data + 1, text.size - 1);
        while (text.size > 0 && is_among(text.data[text.size - 1], set))
                text.size--;
        return text;
}

rq_bytes field_trim(rq_bytes text) { return field_trim_any(text, " \t"); }

bool field_equals_ignoring_case(rq_bytes a, rq_bytes b) {
        return a.size == b.size &&
               (a.size == 0 || strncasecmp((const char *) a.data, (const char *) b.data, a.size) == 0);
}

flag_value field_flag(rq_bytes text) {
        static const char *const words[] = { "true", "false", "1", "0", "yes", "no", "on", "off" };
        if (text.size == 0)
                return FLAG_ON;
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
                if (field_equals_ignoring_case(text, rq_bytes_text(words[i])))
                        return i % 2 == 0 ? FLAG_ON : FLAG_OFF;
        return FLAG_INVALID;
}

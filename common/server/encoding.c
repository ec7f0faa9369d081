#include "server/encoding.h"

#include "server/fields.h"

static bool is_word(rq_bytes text, const char *word) { return field_equals_ignoring_case(text, rq_bytes_text(word)); }

body_encoding body_encoding_of(rq_bytes value) {
        value = field_trim(value);
        if (value.size == 0 || is_word(value, "identity"))
                return BODY_AS_IT_IS;
        return is_word(value, "gzip") || is_word(value, "x-gzip") ? BODY_GZIP : BODY_UNKNOWN;
}

/* Whether a weight is zero, as in "q=0", "q=0.", "q=0.000". */
static bool is_zero(rq_bytes weight) {
        if (weight.size < 3 || (weight.data[0] | 0x20) != 'q' || weight.data[1] != '=')
                return false;
        for (size_t i = 2; i < weight.size; i++)
                if (weight.data[i] != '0' && weight.data[i] != '.')
                        return false;
        return true;
}

bool accepts_gzip(rq_bytes value) {
        bool any = false;
        while (value.size > 0) {
                rq_bytes item = field_take(&value, ',');
                rq_bytes name = field_trim(field_take(&item, ';'));
                bool wanted = !is_zero(field_trim(item));
                if (is_word(name, "gzip") || is_word(name, "x-gzip"))
                        return wanted; /* an encoding that is named counts more than "*" */
                any = any || (is_word(name, "*") && wanted);
        }
        return any;
}

/* Lists with a separator, as in parameters and header values. Results are borrowed from the text. */
#ifndef RQ_FIELDS_H
#define RQ_FIELDS_H

#include "base/bytes.h"

/* Returns the text before the first separator, or all of it. *rest becomes the text after the separator. */
rq_bytes field_take(rq_bytes *rest, char separator);

/* Without these characters at either end. */
rq_bytes field_trim_any(rq_bytes text, const char *set);
/* The same for spaces and tabs. */
rq_bytes field_trim(rq_bytes text);

bool field_equals_ignoring_case(rq_bytes a, rq_bytes b);

/* The value of a Boolean query parameter. An empty one turns it on. */
typedef enum flag_value { FLAG_INVALID, FLAG_OFF, FLAG_ON } flag_value;
flag_value field_flag(rq_bytes text);

#endif

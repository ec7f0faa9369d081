/* Values for :name, @name and $name in statements, set by .parameter. */
#ifndef RQ_CLIENT_SESSION_PARAMETERS_H
#define RQ_CLIENT_SESSION_PARAMETERS_H

#include <stdio.h>

#include "base/bytes.h"

typedef struct parameter {
        struct parameter *next;
        char *value; /* as JSON */
        char name[]; /* without its first character, as the node wants it */
} parameter;

/* value is written as in SQL: 5, 1.5, NULL, 'text', x'00ff'. Anything else is text, too. Errors: RQ_ENOMEM. */
rq_err parameters_set(parameter **list, const char *name, const char *value);

/* NULL: all of them. Returns whether there was one. */
bool parameters_unset(parameter **list, const char *name);

/* Appends {"name":value,...}. Errors: RQ_ENOMEM. */
rq_err parameters_put(const parameter *list, rq_buf *json);

#endif

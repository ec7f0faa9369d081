/* Warnings about query parameters that are accepted but probably do not do what the client intended. */
#ifndef RQ_GATEWAY_PARAM_WARNINGS_H
#define RQ_GATEWAY_PARAM_WARNINGS_H

#include "core/params.h"

enum { PARAM_WARNING_BYTES = 224 };

/* text: borrowed for the call. It consists of printable ASCII without '"' and '\\', whatever the client sent. */
typedef void param_warn(void *arg, const char *text);

/* Calls warn once for each problem. is_backup: `fmt` names the format of a backup. */
void param_warnings_find(const params *p, bool is_backup, param_warn *warn, void *arg);

/* For routes that refuse such a request: describes the first problem. False: there is none. */
bool param_warnings_refuse(const params *p, bool is_backup, char ret_text[static PARAM_WARNING_BYTES]);

/* Whether rqlite's clients send this unknown parameter. */
bool param_is_without_effect(rq_bytes name);

#endif

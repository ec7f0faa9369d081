/* Looks at the alarms again and again, though nobody asks, and tells the journal of each once, and of its end. */
#ifndef RQ_GATEWAY_ALARM_WATCH_H
#define RQ_GATEWAY_ALARM_WATCH_H

#include "alarms/alarms.h"
#include "base/err.h"
#include "ipc/ipc_link.h"

typedef struct gateway gateway;
typedef struct exchange exchange;

rq_err alarm_watch_init(gateway *gw);
void alarm_watch_done(gateway *gw);

/* ALARMS, from consensus: another member asks, since somebody there looks at the whole cluster. arg: the gateway. */
rq_err alarm_watch_on_ask(void *arg, ipc_link *link, const ipc_frame *frame);

/* ex has the documents of the other services. */
size_t alarm_watch_judge(const exchange *ex, alarm_reader reader, node_alarm list[static ALARMS_MAX]);

/* Settings that have been changed and wait for a restart: "join, http-addr"; "": none. */
const char *alarm_watch_changed_settings(const gateway *gw);

#endif

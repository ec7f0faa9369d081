/* Asks the members of a cluster directory whether they are ready, over HTTPS. */
#ifndef RQ_RQCTL_SETUP_READINESS_H
#define RQ_RQCTL_SETUP_READINESS_H

#include "setup/cluster_directory.h"
#include "task/control.h"

http_client readiness_client(const control *c, const cluster_member *node);

/* path: readyz, with any parameters. A refusal of the credentials also fails the session. */
bool readiness_check(control *c, const cluster_members *members, const cluster_member *node, const char *path,
                     char why[static HTTP_PROBLEM_BYTES]);

/* The pacing of a loop that waits for something. */
typedef struct readiness_timer { uint64_t deadline_us, notice_us; } readiness_timer;

readiness_timer readiness_timer_start(uint64_t wait_us);
/* Pauses, and now and then prints what it waits for. False: the time is up. */
bool readiness_timer_pause(readiness_timer *timer, control *c, const char *id, const char *why);

/* Waits for all of them, until --wait is over. False after a message, or an interruption. */
bool readiness_wait(control *c, const cluster_members *members, const cluster_member *const *nodes, size_t count);

#endif

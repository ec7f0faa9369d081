/* The settings that a joining node takes over from a member: the lines of its rq.conf that aren't about the member
 * itself, and the files that they name. */
#ifndef RQ_RQCTL_SETUP_MEMBER_SETTINGS_H
#define RQ_RQCTL_SETUP_MEMBER_SETTINGS_H

#include <stdbool.h>

#include "base/bytes.h"

typedef struct member_settings {
        rq_buf lines;    /* of rq.conf */
        rq_buf install;  /* lines of a script that puts the files in their places */
        rq_buf missing;  /* what somebody has to do by hand: a line each */
} member_settings;
void member_settings_done(member_settings *m);

/* "key = value" of FOLDER/rq.conf; "": it isn't there. */
enum { SETTING_BYTES = 1024 };
const char *member_setting(const char *folder, const char *key, char value[static SETTING_BYTES]);

/* folder has the member's rq.conf, and its files next to it. They are copied into to_fd, unless the node is to run on
 * this machine, too. Errors: RQ_ENOENT (no rq.conf), RQ_ENOMEM. */
rq_err member_settings_read(const char *folder, int to_fd, bool here, bool is_replica, member_settings *ret);

#endif

/* Where rqctl init --secure and rqctl install keep the administrator's login. */
#ifndef RQ_CONFIG_ADMIN_FILES_H
#define RQ_CONFIG_ADMIN_FILES_H

#define ADMIN_NODE_DIR "/etc/rq/credentials/admin"
#define ADMIN_PASSWORD_FILE "admin.password"

#endif

#include "ipc/ipc_frame.h"

const char *ipc_role_text(ipc_role role) {
        switch (role) {
        case IPC_GATEWAY: return "rq-gateway";
        case IPC_CONSENSUS: return "rq-consensus";
        case IPC_STORE: return "rq-store";
        case IPC_BACKUP: return "rq-backup";
        case IPC_DISCOVERY: return "rq-discovery";
        case IPC_CDC: return "rq-cdc";
        case IPC_TOOL: return "a ZeroMQ client";
        }
        return "unknown service";
}

bool ipc_type_is_known(uint16_t type) {
        switch ((ipc_type) type) {
        case IPC_HELLO:
        case IPC_STATUS_GET:
        case IPC_STATUS:
        case IPC_PROPOSE:
        case IPC_READ:
        case IPC_REQUEST_FAILED:
        case IPC_NODE_STATE:
        case IPC_TRANSFER:
        case IPC_TRANSFER_DONE:
        case IPC_ADDRESSES:
        case IPC_REMOVE:
        case IPC_REMOVE_DONE:
        case IPC_JOIN_CREDENTIALS:
        case IPC_JOIN_CHECK:
        case IPC_JOIN_CHECKED:
        case IPC_PROMOTE:
        case IPC_DEMOTE:
        case IPC_HANDOVER:
        case IPC_COMPARE:
        case IPC_TURN:
        case IPC_COMMITTED:
        case IPC_READ_AT:
        case IPC_FETCH:
        case IPC_APPLIED:
        case IPC_SET_ASIDE:
        case IPC_MISFIT:
        case IPC_RESEED:
        case IPC_DIGEST:
        case IPC_STUCK:
        case IPC_LEAVE_OUT:
        case IPC_HORIZON:
        case IPC_VISIBLE:
        case IPC_DATABASES_FULL:
        case IPC_RELAY:
        case IPC_RELAY_PEERS:
        case IPC_REPAIR_STATE:
        case IPC_COPY_CONFIRMED:
        case IPC_ACCESS_STATE:
        case IPC_QUERY:
        case IPC_CREDIT:
        case IPC_CANCEL:
        case IPC_RESULT:
        case IPC_CHECKPOINT:
        case IPC_CHANGES_READ:
        case IPC_CHANGES:
        case IPC_SUBSCRIBE:
        case IPC_UNSUBSCRIBE:
        case IPC_SNAPSHOT_OPEN:
        case IPC_SNAPSHOT_HEAD:
        case IPC_SNAPSHOT_READ:
        case IPC_SNAPSHOT_CHUNK:
        case IPC_SNAPSHOT_CLOSE:
        case IPC_SNAPSHOT_FAILED:
        case IPC_INSTALL_BEGIN:
        case IPC_INSTALL_CHUNK:
        case IPC_INSTALL_COMMIT:
        case IPC_INSTALL_STATE:
        case IPC_LOG_FETCH:
        case IPC_LOG_RECORDS:
        case IPC_LOG_SHIPPED:
        case IPC_LOG_LOST:
        case IPC_BACKUP_DONE:
        case IPC_BACKUP_NOW:
        case IPC_BACKUP_VERIFIED:
        case IPC_METRICS:
        case IPC_BACKUP_STATE:
        case IPC_ALARMS:
                return true;
        }
        return false;
}
